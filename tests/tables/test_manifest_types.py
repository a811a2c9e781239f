"""Firn's manifests have the types of Iceberg's specification, whichever types the table's writers used."""

import json
import struct
import time
import uuid

import pytest

from harness import avro_files, manifest_schemas
from harness.catalog import duckdb_session, pyiceberg_catalog
from harness.compaction import ids, new_table
from harness.table_admin import TableAdmin
from harness.table_writer import COLUMNS, TableWriter, column

ID = uuid.UUID(int=7)
DATE = {"type": "int", "logicalType": "date"}
MICROS = {"type": "long", "logicalType": "timestamp-micros", "adjust-to-utc": True}
MILLIS = {"type": "long", "logicalType": "timestamp-millis"}


def fixed(size, **members):
    return {"type": "fixed", "name": "fixed_1000", "size": size} | members


def decimal(size, precision):
    return fixed(size, logicalType="decimal", precision=precision, scale=2)


def partitioned(server, kind, transform, name="p"):
    table = new_table(server, columns=[*COLUMNS, column(4, "c", kind)])
    spec = {"spec-id": 1, "fields": [{"source-id": 4, "field-id": 1000, "name": name, "transform": transform}]}
    table.update({"action": "add-spec", "spec": spec}, {"action": "set-default-spec", "spec-id": -1})
    return table


@pytest.fixture
def append(monkeypatch):
    """Commits one file of one row for each value, in a manifest with that Avro type for the partition field."""

    def commit(table, avro_type, *values, **fields):
        name = table.spec(1)[0]["name"]
        schema = manifest_schemas.manifest_entry([manifest_schemas.optional(1000, name, avro_type)])
        monkeypatch.setattr("harness.table_writer.manifest_writer", lambda _: avro_files.Writer(schema))
        table.commit([table.file_of_rows(COLUMNS, [{"id": 1}], (1, (value,)), **fields) for value in values])

    return commit


def compact(server, table):
    report = TableAdmin(server).compact(table.full_name)
    assert (report["outcome"], report["skipped"]) == ("changed", {}), report


def stored(table):
    """The one definition of the partition field in the head's manifests, the values, and the bounds in their list."""
    definitions, values, bounds = [], set(), set()
    for manifest in table.manifests(table.refresh().snapshot()):
        header, entries = avro_files.read_file(table.objects.get(manifest["manifest_path"]))
        record = json.loads(header["avro.schema"])
        for name in ("data_file", "partition"):
            record = next(field["type"] for field in record["fields"] if field["name"] == name)
        definitions += record["fields"]
        values |= {value for entry in entries for value in entry["data_file"]["partition"].values()}
        bounds |= {each[side] for each in manifest["partitions"] or [] for side in ("lower_bound", "upper_bound")}
    assert all(each == definitions[0] for each in definitions)
    return definitions[0], values, bounds


@pytest.mark.parametrize(("kind", "transform", "given", "value", "expected", "converted", "bound"), [
    ("long", "bucket[8]", "long", 5, "int", 5, struct.pack("<i", 5)),
    ("date", "year", "long", -1, "int", -1, struct.pack("<i", -1)),
    ("date", "month", "long", 5, "int", 5, struct.pack("<i", 5)),
    ("timestamp", "day", "long", 5, DATE, 5, struct.pack("<i", 5)),
    ("timestamp", "hour", "long", 5, "int", 5, struct.pack("<i", 5)),
    ("int", "truncate[5]", "long", 5, "int", 5, struct.pack("<i", 5)),
    ("float", "identity", "double", 0.5, "float", 0.5, struct.pack("<f", 0.5)),
    ("timestamptz", "identity", "long", 5, MICROS, 5, struct.pack("<q", 5)),
    ("string", "identity", "bytes", b"a", "string", "a", b"a"),
    ("fixed[2]", "identity", "bytes", b"ab", fixed(2), b"ab", b"ab"),
    ("decimal(9,2)", "identity", "bytes", b"\xfb", decimal(4, 9), b"\xff\xff\xff\xfb", b"\xfb"),
    ("decimal(2,2)", "truncate[5]", fixed(16), bytes(15) + b"\5", decimal(1, 2), b"\5", b"\5"),
    ("uuid", "identity", "string", str(ID), fixed(16, logicalType="uuid"), ID.bytes, None),
    ("string", "void", "int", None, "string", None, None),
], ids=lambda each: each if isinstance(each, str) else "")
def test_new_and_copied_entries_have_the_type_of_the_spec(server, append, kind, transform, given, value, expected,
                                                          converted, bound):
    table = partitioned(server, kind, transform)
    append(table, given, value, value)
    compact(server, table)
    definition, values, bounds = stored(table)
    assert (definition["type"], values, bounds - {None}) == (["null", expected], {converted}, {bound} - {None})
    assert len(pyiceberg_catalog(server, table.warehouse).load_table("db.t").scan().plan_files()) == 1
    with duckdb_session(server, table.warehouse) as session:
        assert session.sql("select id from lake.db.t").fetchall() == [(1,), (1,)]


@pytest.mark.parametrize(("kind", "transform", "given", "value"), [
    ("long", "bucket[8]", "long", 2**40),
    ("long", "bucket[8]", "string", "5"),
    ("timestamp", "identity", MILLIS, 5),
])
def test_values_that_the_type_would_change_keep_their_writers_type(server, append, kind, transform, given, value):
    table = partitioned(server, kind, transform)
    append(table, given, value, value)
    compact(server, table)
    definition, values, _ = stored(table)
    assert (definition["type"], values, ids(table)) == (["null", given], {value}, [1, 1])


@pytest.mark.parametrize("then", ["nothing", "drop"])
def test_manifests_from_before_and_after_a_promotion_become_one(server, append, then):
    table = partitioned(server, "int", "identity", name="1st c")
    append(table, "int", 1)
    table.set_columns([*COLUMNS, column(4, "c", "long")])
    append(table, "long", 2**40)
    if then == "drop":
        table.partition_by()
        table.set_columns(COLUMNS)
    compact(server, table)
    definition, values, bounds = stored(table)
    assert definition == manifest_schemas.optional(1000, "_1st_x20c", "long") | {"iceberg-field-name": "1st c"}
    assert (values, bounds) == ({1, 2**40}, {struct.pack("<q", 1), struct.pack("<q", 2**40)})
    assert len(table.manifests(table.snapshot())) == 1


def test_an_int_column_gets_bounds_of_four_bytes(server, append):
    table = partitioned(server, "int", "bucket[8]")
    wide = [{"key": key, "value": struct.pack("<q", -2)} for key in (1, 4)]
    for bucket in (1, 2):
        append(table, "int", bucket, lower_bounds=wide)
    compact(server, table)
    expected = [wide[0], {"key": 4, "value": struct.pack("<i", -2)}]
    assert [file.fields["lower_bounds"] for file in table.files()] == [expected, expected]


def test_the_list_has_bounds_of_four_bytes_also_for_a_manifest_that_is_kept(server, append, monkeypatch):
    table = partitioned(server, "long", "bucket[8]")
    summary = {"contains_null": False, "lower_bound": struct.pack("<q", 5), "upper_bound": struct.pack("<q", 5)}
    with monkeypatch.context() as patch:
        patch.setattr(table, "write_manifest",
                      lambda *given: TableWriter.write_manifest(table, *given) | {"partitions": [summary]})
        append(table, "long", 5)
    [kept] = table.manifests(table.snapshot())
    monkeypatch.undo()
    table.commit([table.file_of_rows(COLUMNS, [{"id": 2}], (0, ())) for _ in range(2)])
    compact(server, table)
    [listed] = [each for each in table.manifests(table.refresh().snapshot()) if each["partition_spec_id"] == 1]
    assert listed["manifest_path"] == kept["manifest_path"]
    assert [listed["partitions"][0][side] for side in ("lower_bound", "upper_bound")] == [struct.pack("<i", 5)] * 2


def test_row_retention_does_not_read_milliseconds_as_microseconds(server, append):
    table, admin = partitioned(server, "timestamptz", "identity"), TableAdmin(server)
    append(table, MILLIS, int(time.time() * 1000))
    admin.policy(table.full_name, retain_rows="30d", force=True)
    assert admin.retain(table.full_name)["skipped"] == {"has a partition value of another type": 1}
