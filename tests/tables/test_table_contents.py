"""GET tables/contents: a table's metadata, and its files by size and partition."""

import collections
import decimal
import uuid

import pytest
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.transforms import parse_transform
from pyiceberg.typedef import Record

from harness.catalog import append_commit, table_path
from harness.table_admin import AdminError, TableAdmin
from harness.table_reader import File
from harness.table_writer import TableWriter, column

TOTALS = ("data_files", "data_bytes", "records", "delete_files", "delete_bytes")


class Table(TableWriter):
    def connect(self, server):
        super().connect(server)
        self.admin = TableAdmin(server)


def contents(table, **options):
    return table.admin.call("GET", "tables/contents", table=table.full_name, **options)


def files(table, **options):
    return contents(table, part="files", **options)


def values_of(described):
    return [tuple(each["value"] for each in row["values"]) for row in described["partitions"]["rows"]]


def entry(table, number, partition, size=1, spec_id=0):
    """A manifest entry for a file in another bucket, which need not exist."""
    names = [field["name"] for field in table.spec(spec_id)]
    return File({"content": 0, "file_path": f"s3://elsewhere/{number}.parquet", "file_format": "PARQUET",
                 "partition": dict(zip(names, partition, strict=True)), "record_count": 2, "file_size_in_bytes": size},
                spec_id)


@pytest.mark.parametrize("format_version", [2, 3])
def test_totals_count_the_live_files_of_each_partition_and_spec(server, warehouse, format_version):
    table = Table(server, warehouse, "t").create(format_version)
    empty = files(table)
    assert (empty["snapshot_id"], empty["data_files"], empty["sizes"], values_of(empty)) == (None, 0, [], [])
    table.append([{"id": 0, "region": "eu"}])
    table.partition_by("region")
    table.refresh()
    for first in (10, 20):
        table.append([{"id": first + i, "region": region} for i, region in enumerate(["eu", "eu", "us", None])])
    table.commit([], [file for file in table.files_at(table.refresh().snapshot()) if file.partition[1] == ("us",)][:1])
    table.upsert([{"id": 13, "region": None}])
    table.delete_where(lambda row: row["id"] == 10)
    table.append([{"id": 99, "region": "branch"}], branch="other")

    expected = collections.defaultdict(collections.Counter)
    for file in table.files_at(table.refresh().snapshot()):
        size = file.fields.get("content_size_in_bytes") or file.fields["file_size_in_bytes"]
        data = {"data_files": 1, "data_bytes": size, "records": file.fields["record_count"]}
        expected[file.partition].update({"delete_files": 1, "delete_bytes": size} if file.content else data)
    found = files(table)
    listed = zip(found["partitions"]["rows"], values_of(found), strict=True)
    rows = {(row["spec_id"], values): row for row, values in listed}
    assert list(rows) == [(1, ("us",)), (1, ("eu",)), (1, (None,)), (0, ())]
    shown = table.admin.show(table.full_name)["files"]
    for name in TOTALS:
        assert {key: row[name] for key, row in rows.items()} == {key: each[name] for key, each in expected.items()}
        assert found[name] == sum(each[name] for each in expected.values()) == shown.get(name, found[name])
    assert found["delete_files"] == 2 and found["snapshot_id"] == table.snapshot()["snapshot-id"]


def write_typed(catalog, kind, transform, values):
    """PyIceberg writes a manifest with one file for each partition value."""
    schema = Schema.model_validate({"type": "struct", "fields": [column(1, "c", kind)]})
    spec = PartitionSpec(PartitionField(1, 1000, parse_transform(transform), "p"))
    table = catalog.create_table(f"db.t{uuid.uuid4().hex}", schema, partition_spec=spec)
    with table.transaction() as transaction, transaction.update_snapshot().fast_append() as append:
        for number, value in enumerate(values):
            append.append_data_file(DataFile.from_args(
                content=DataFileContent.DATA, file_path=f"s3://elsewhere/{number}", file_format=FileFormat.PARQUET,
                partition=Record(value), record_count=1, file_size_in_bytes=1))
    return table.name()[-1]


TYPED = [
    ("boolean", "identity", {True: "true", False: "false"}),
    ("long", "identity", {2**63 - 1: "9223372036854775807", 10: "10", 9: "9", -1: "-1", None: None}),
    ("double", "identity", {float("nan"): "NaN", float("inf"): "inf", 0.5: "0.5", -2.0: "-2"}),
    ("date", "identity", {19_782: "2024-02-29", -1: "1969-12-31"}),
    ("date", "year", {54: "2024", -1: "1969"}),
    ("date", "month", {649: "2024-02", -1: "1969-12"}),
    ("timestamp", "day", {19_782: "2024-02-29"}),
    ("timestamp", "hour", {19_782 * 24 + 5: "2024-02-29-05", -1: "1969-12-31-23"}),
    ("timestamp", "identity", {0: "1970-01-01T00:00:00", -1: "1969-12-31T23:59:59.999999"}),
    ("timestamptz", "identity", {1_000_050: "1970-01-01T00:00:01.000050+00:00"}),
    ("time", "identity", {3_723_000_000: "01:02:03"}),
    ("decimal(9, 2)", "identity", {decimal.Decimal(text): text for text in ("1234.50", "0.00", "-0.05", "-300.00")}),
    ("decimal(38, 0)", "truncate[10]", {decimal.Decimal(n): str(n) for n in (10**38 - 10, 10 - 10**38)}),
    ("uuid", "identity", {uuid.UUID(int=255).bytes: str(uuid.UUID(int=255))}),
    ("binary", "identity", {b"\xff\x00": "ff00", b"a": "61"}),
    ("string", "identity", {"é/\n": "é/\n", "": ""}),
    ("date", "bucket[8]", {7: "7"}),
]


def test_partition_values_are_readable_and_sorted_by_value(server, warehouse, catalog):
    for kind, transform, texts in TYPED:
        name = write_typed(catalog, kind, transform, [*texts, *texts])
        found = TableAdmin(server).call("GET", "tables/contents", table=f"{warehouse}/db.{name}", part="files")
        assert values_of(found) == [(text,) for text in texts.values()], (kind, transform)
        assert {row["data_files"] for row in found["partitions"]["rows"]} == {2}
    table = Table(server, warehouse, "t").create(columns=[column(1, "day", "date")], partition_by=["day"])
    table.commit([entry(table, 0, [2**31 - 1])])
    assert values_of(files(table)) == [("day 2147483647",)]


def test_any_partition_of_a_large_table_can_be_found(server, warehouse, full):
    count, partitions = (100_000, 40_000) if full else (3000, 1200)
    table = Table(server, warehouse, "t").create(partition_by=["id"])
    for first in range(0, count, 1500):
        table.commit([entry(table, n, [n % partitions], size=count - 1 - n)
                      for n in range(first, min(count, first + 1500))])
    found = files(table)
    assert (found["data_files"], found["data_bytes"], found["records"]) == (count, sum(range(count)), 2 * count)
    classes = collections.Counter(1 << n.bit_length() >> 1 for n in range(count))
    assert [(each["from_bytes"], each["files"]) for each in found["sizes"]] == sorted(classes.items())
    assert found["partitions"]["count"] == found["partitions"]["matches"] == partitions
    assert values_of(found) == [(str(n),) for n in range(partitions - 1, partitions - 1001, -1)]
    assert values_of(files(table, order="data_files"))[0] == (str((count - 1) % partitions),)
    assert values_of(files(table, order="data_bytes"))[0] == ("0",)
    filtered = files(table, filter="id=0")
    assert (values_of(filtered), filtered["partitions"]["matches"], filtered["data_files"]) == ([("0",)], 1, count)


def test_too_many_partitions_are_an_error_and_the_totals_stay_exact(server, warehouse):
    table = Table(server, warehouse, "t").create(partition_by=["region"])
    for first in (0, 33):
        table.commit([entry(table, n, [f"{n}{'x' * (1 << 20)}"], size=2**62) for n in range(first, first + 33)])
    found = files(table)
    assert found["partitions"] == {"error": "The table has too many partitions to list."}
    assert (found["data_files"], found["records"], found["data_bytes"]) == (66, 132, 2**63 - 1)


def test_metadata_has_the_newest_snapshots_and_the_referenced_ones(server, warehouse, rest):
    table = Table(server, warehouse, "t").create(properties={"owner": "me"})
    first = append_commit(table.metadata, 1)["updates"][0]["snapshot"]
    snapshots = [first | {"snapshot-id": 2**62 + n, "sequence-number": n, "timestamp-ms": first["timestamp-ms"] + n}
                 for n in range(1, 2004)]
    table.update(*({"action": "add-snapshot", "snapshot": each} for each in snapshots))
    table.set_ref("old", "tag", 2**62 + 2)
    found, loaded = contents(table), rest.ok("GET", table_path("t"))
    assert [each["sequence-number"] for each in found["metadata"].pop("snapshots")] == [2, *range(4, 2004)]
    assert (found["snapshots"], found["built_in"]) == (2003, True)
    assert found["metadata_location"] == loaded["metadata-location"]
    assert found["metadata"].items() <= loaded["metadata"].items() and "schemas" in found["metadata"]

    table.set_ref("main", "branch", 2**62 + 2003)
    for options, message in (({"part": "files"}, "outside the table"), ({"part": "rows"}, "part must be"),
                             ({"order": "size"}, "order must be"), ({"limit": 5}, "no option limit")):
        with pytest.raises(AdminError, match=message):
            contents(table, **options)
