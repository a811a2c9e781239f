"""A rewrite keeps every value: types, schema evolution, imported files, deletes and row lineage."""

import copy
import datetime
import json
import math
import struct
import uuid
from decimal import Decimal

import pyarrow
import pytest

from harness.manifest_schemas import DATA
from harness.rewritten_table import (
    RewrittenTable,
    arrow_field,
    arrow_rows,
    list_of,
    map_of,
    optional,
    required,
    struct_of,
)
from harness.table_writer import parquet_bytes

MOMENT = datetime.datetime(2017, 11, 16, 22, 31, 8, 123456)
KEY = uuid.UUID("f79c3e09-677c-4bbd-a479-3f349cb785e7")
# Type: Parquet's physical type, the start of its logical type, a value, and the value in the specification's JSON.
TYPES = {
    "boolean": ("BOOLEAN", "None", True, True),
    "int": ("INT32", "None", -(2**31), -(2**31)),
    "long": ("INT64", "None", 2**63 - 1, 2**63 - 1),
    "float": ("FLOAT", "None", -1.5, -1.5),
    "double": ("DOUBLE", "None", 1.2345678901234567e-200, 1.2345678901234567e-200),
    "decimal(9, 2)": ("INT32", "Decimal(precision=9, scale=2", Decimal("-9999999.99"), "-9999999.99"),
    "decimal(18, 0)": ("INT64", "Decimal(precision=18, scale=0", Decimal(10**18 - 1), str(10**18 - 1)),
    "decimal(19, 3)": ("FIXED_LEN_BYTE_ARRAY", "Decimal(precision=19, scale=3", Decimal("-0.129"), "-0.129"),
    "decimal(38, 0)": ("FIXED_LEN_BYTE_ARRAY", "Decimal(precision=38", Decimal(1 - 10**38), str(1 - 10**38)),
    "date": ("INT32", "Date", datetime.date(1899, 12, 31), "1899-12-31"),
    "time": ("INT64", "Time(isAdjustedToUTC=false, timeUnit=micro", MOMENT.time(), "22:31:08.123456"),
    "timestamp": ("INT64", "Timestamp(isAdjustedToUTC=false, timeUnit=micro", MOMENT, MOMENT.isoformat()),
    "timestamptz": (
        "INT64",
        "Timestamp(isAdjustedToUTC=true, timeUnit=micro",
        MOMENT.replace(tzinfo=datetime.UTC),
        MOMENT.isoformat() + "+00:00",
    ),
    "string": ("BYTE_ARRAY", "String", 'grüß \0 "initial-default": 1', 'grüß \0 "initial-default": 1'),
    "uuid": ("FIXED_LEN_BYTE_ARRAY", "UUID", KEY, str(KEY)),
    "fixed[3]": ("FIXED_LEN_BYTE_ARRAY", "None", b"\0\1\xff", "0001FF"),
    "binary": ("BYTE_ARRAY", "None", b"\xff\0", "ff00"),
}
VALUES = {f"c{i}": value for i, (_, _, value, _) in enumerate(TYPES.values())}


@pytest.fixture
def table(server, warehouse):
    return RewrittenTable(server, warehouse)


def create(table, *columns, version=2, **options):
    table.create(version, [required("id", "long"), *columns], **options)


def one_column(values, kind):
    """A file with the ids 0, 1, ... and the values in the table's second column."""
    schema = pyarrow.schema([arrow_field(1, "id", pyarrow.int64()), arrow_field(2, "c", kind)])
    return pyarrow.table([list(range(len(values))), values], schema)


def test_every_primitive_type_keeps_its_values_and_gets_the_specified_encoding(table):
    create(table, *(optional(name, kind) for name, kind in zip(VALUES, TYPES, strict=True)))
    rows = [{"id": 0} | VALUES, {"id": 1} | dict.fromkeys(VALUES)]
    table.add_halves([rows[0] | {"c14": KEY.bytes}, rows[1]], store_schema=True)
    query = "select columns(*)::varchar from lake.db.t order by id"
    before = table.duckdb(query)
    file = table.parquet(table.rewrite())
    assert table.pyiceberg_rows() == rows
    assert table.duckdb(query) == before
    for i, (physical, logical, _, _) in enumerate(TYPES.values(), 1):
        stored = file.schema.column(i)
        assert (stored.physical_type, str(stored.logical_type)[: len(logical)]) == (physical, logical)
    assert (file.schema.column(8).length, file.schema.column(9).length) == (9, 16)
    assert not file.metadata.metadata


def test_types_of_format_3(table):
    kinds = {"local": "timestamp_ns", "utc": "timestamptz_ns", "v": "variant", "nothing": "unknown"}
    create(table, *(optional(name, kind) for name, kind in kinds.items()), version=3)
    parts = pyarrow.struct([pyarrow.field(name, pyarrow.binary(), False) for name in ("metadata", "value")])
    types = [pyarrow.int64(), pyarrow.timestamp("ns"), pyarrow.timestamp("ns", "UTC"), parts, pyarrow.null()]
    schema = pyarrow.schema(
        arrow_field(each["id"], each["name"], kind) for each, kind in zip(table.fields, types, strict=True)
    )
    variant = {"metadata": b"\1\0\0", "value": b"\x0c\x2a"}
    data = pyarrow.table([[0, 1], [-1, None], [2**63 - 1, 1], [variant, None], [None, None]], schema)
    table.add(data, copies=2)
    # The column of type unknown was stored, so a later type must read it as null.
    table.set_columns([*table.fields[:4], table.fields[4] | {"type": "string"}, optional("more", "unknown")])
    file = table.parquet(table.rewrite())
    stored = file.read().slice(0, 2)
    assert stored.select(["local", "utc"]).equals(data.select(["local", "utc"]))
    assert stored["v"].to_pylist() == [variant, None]
    assert "field_id=4 v (Variant(1))" in str(file.schema)
    assert stored["nothing"].to_pylist() == [None, None]
    assert "more" not in stored.column_names


def test_a_table_of_format_1(table, catalog):
    schema = pyarrow.schema([("id", pyarrow.int64()), ("a name.with dots", pyarrow.string())])
    written = catalog.create_table("db.t", schema, properties={"format-version": "1"})
    rows = [{"id": i, "a name.with dots": str(i)} for i in range(2)]
    for row in rows:
        written.append(pyarrow.Table.from_pylist([row], schema))
    assert table.compact()["counts"]["files_rewritten"] == 2
    assert table.pyiceberg_rows() == rows
    assert table.duckdb("from lake.db.t order by id") == [(0, "0"), (1, "1")]


def nested_rows(count):
    """Null, empty and full at every level, with rows that span pages and batches."""

    def point(i):
        return None if i % 5 == 0 else {"x": i, "tags": [None, [], ["a", None, str(i)]][i % 3]}

    return [
        {
            "id": i,
            "point": point(i),
            "path": None if i % 7 == 0 else [point(i + j) for j in range(3000 if i == 100 else i % 4)],
            "places": None if i % 11 == 0 else [(str(j), point(i + j)) for j in range(i % 3)],
            "grid": [[j] * (j % 3) for j in range(i % 4)],
        }
        for i in range(count)
    ]


def create_nested(table):
    def point():
        return struct_of(required("x", "int"), optional("tags", list_of("string")))

    create(
        table,
        optional("point", point()),
        optional("path", list_of(point())),
        optional("places", map_of("string", point())),
        required("grid", list_of(list_of("int", nulls=False), nulls=False)),
    )


@pytest.mark.parametrize("sort", [False, True])
def test_nested_values_survive_deletes_and_sorting(table, sort):
    create_nested(table)
    rows = nested_rows(9000)
    table.add_halves(rows, row_group_size=4200, data_page_size=500, data_page_version="2.0")
    table.commit([table.key_file([table.field("id")], [{"id": i} for i in range(1, 9000, 13)])])
    if sort:
        table.sort_by(("id", "identity", "desc", "nulls-last"))
    stored = table.parquet(table.rewrite()).read().to_pylist()
    expected = [row for row in rows if row["id"] % 13 != 1]
    assert stored == expected[::-1] if sort else sorted(stored, key=lambda row: row["id"]) == expected


def test_nested_fields_are_projected_by_id(table):
    create_nested(table)
    rows = nested_rows(120)
    table.add_halves(rows)
    fields = copy.deepcopy(table.fields)
    for point in (fields[1]["type"], fields[2]["type"]["element"], fields[3]["type"]["value"]):
        x, _ = point["fields"]
        point["fields"] = [optional("tags", list_of("string")), x | {"name": "y", "type": "long", "required": False}]
    table.set_columns(fields[::-1])

    def evolved(point):
        return point and {"tags": None, "y": point["x"]}

    for row in rows:
        row["point"] = evolved(row["point"])
        row["path"] = row["path"] and [evolved(point) for point in row["path"]]
        row["places"] = row["places"] and [(name, evolved(point)) for name, point in row["places"]]
    stored = table.parquet(table.rewrite()).read()
    assert stored.column_names == ["grid", "places", "path", "point", "id"]
    assert sorted(stored.to_pylist(), key=lambda row: row["id"]) == rows
    assert table.duckdb("select sum(point.y), sum(path[1].y), count(point.tags) from lake.db.t") == [
        (
            sum(row["point"]["y"] for row in rows if row["point"]),
            sum(row["path"][0]["y"] for row in rows if row["path"] and row["path"][0]),
            0,
        )
    ]


def test_a_struct_whose_fields_were_all_replaced_keeps_its_nulls(table):
    create(table, optional("items", list_of(struct_of(optional("old", list_of("int"))))), version=3)
    values = [None, [], [None, {"old": None}, {"old": [1, 2, 3]}, {"old": []}]]
    table.add_halves([{"id": i, "items": value} for i, value in enumerate(values)])
    fields = copy.deepcopy(table.fields)
    fields[1]["type"]["element"]["fields"] = [optional("new", "int", 7)]
    table.set_columns(fields)
    stored = table.parquet(table.rewrite()).read().sort_by("id")
    assert stored["items"].to_pylist() == [None, [], [None, {"new": 7}, {"new": 7}, {"new": 7}]]


def test_columns_are_renamed_promoted_dropped_and_added_again(table):
    kinds = {"a": "int", "b": "float", "c": "decimal(5, 2)", "d": "string"}
    create(table, *(optional(name, kind) for name, kind in kinds.items()))
    table.add([{"id": 0, "a": -1, "b": 0.1, "c": Decimal("-1.25"), "d": "dropped"}], store_decimal_as_integer=True)
    key, a, b, c, _ = table.fields
    swapped = [a | {"name": "b", "type": "long"}, b | {"name": "a", "type": "double"}]
    table.set_columns([optional("d", "string"), c | {"type": "decimal(30, 2)"}, *swapped, key])
    new = {"id": 1, "a": 0.1, "b": 2**40, "c": Decimal(10**25), "d": "new"}
    table.add([new])
    output = table.rewrite()
    old = {"id": 0, "a": struct.unpack("f", struct.pack("f", 0.1))[0], "b": -1, "c": Decimal("-1.25"), "d": None}
    assert table.pyiceberg_rows() == [old, new]
    assert table.parquet(output).schema.names == ["d", "c", "b", "a", "id"]


def test_initial_defaults_fill_only_columns_that_a_file_lacks(table):
    create(table, version=3)
    table.add([{"id": 0}])
    added = [optional(name, kind, TYPES[kind][3]) for name, kind in zip(VALUES, TYPES, strict=True)]
    point = optional("point", struct_of(required("x", "int", 3), optional("y", "int")), {})
    table.set_columns([*table.fields, *added, point, optional("ns", "timestamp_ns", "1969-12-31T23:59:59.999999999")])
    table.add(arrow_rows([table.field("id"), *added], [{"id": 1}]))
    stored = table.parquet(table.rewrite()).read().sort_by("id")
    assert stored.select(list(VALUES)).to_pylist() == [VALUES, dict.fromkeys(VALUES)]
    assert stored["point"].to_pylist() == [{"x": 3, "y": None}] * 2
    assert stored["ns"].cast(pyarrow.int64()).to_pylist() == [-1, -1]


def with_array_lists(body):
    """Names the repeated group of each list `array`, which makes it the element of a two-level list."""
    size = struct.unpack("<I", body[-8:-4])[0]
    footer = body[-8 - size : -8].replace(b"\x04list", b"\x05array")
    return body[: -8 - size] + footer + struct.pack("<I", len(footer)) + b"PAR1"


def test_imported_files_are_read_by_name_mapping_and_partition_values(table):
    items = optional("items", list_of(struct_of(optional("n", "long"))))
    create(table, optional("region", "string"), optional("shard", "int"), items, partition_by=["region", "shard"])
    element = table.field("items")["type"]
    inner = [{"field-id": element["element"]["fields"][0]["id"], "names": ["element"]}]
    mapping = [
        {"field-id": 1, "names": ["key", "id"]},
        {
            "field-id": 4,
            "names": ["items"],
            "fields": [{"field-id": element["element-id"], "names": ["element"], "fields": inner}],
        },
    ]
    table.set_properties({"schema.name-mapping.default": json.dumps(mapping)})
    legacy = pyarrow.table({"unmapped": ["x", "y"], "items": [[1, None], None], "key": [0, 1]})
    table.add_bytes(with_array_lists(parquet_bytes(legacy)), 2, partition=(0, ("north", None)))
    table.add(pyarrow.table({"id": pyarrow.array([2], pyarrow.uint8())}), partition=(0, ("north", None)))
    output = table.rewrite()
    assert output.partition == (0, ("north", None))
    assert table.parquet(output).read().sort_by("id").to_pylist() == [
        {"id": i, "region": "north", "shard": None, "items": value}
        for i, value in enumerate([[{"n": 1}, {"n": None}], None, None])
    ]


def test_legacy_timestamps_and_promoted_dates_are_converted(table):
    create(table, optional("c", "timestamp"), version=3)
    old, day = (datetime.datetime(1500, 1, 2, 3, 4, 5, 6), datetime.datetime(1969, 12, 31))
    table.add(one_column([old, None], pyarrow.timestamp("us")), use_deprecated_int96_timestamps=True)
    table.add(one_column([MOMENT.replace(microsecond=123000)], pyarrow.timestamp("ms")))
    table.add(one_column([MOMENT], pyarrow.timestamp("ns")))
    table.add(one_column([day.date()], pyarrow.date32()))
    stored = table.parquet(table.rewrite()).read()["c"].sort()
    assert stored.to_pylist() == [old, day, MOMENT.replace(microsecond=123000), MOMENT, None]


def ids(table):
    return sorted(table.parquet(table.rewrite()).read()["id"].to_pylist())


def test_equality_deletes_apply_only_to_older_files(table):
    create(table, optional("c", "string"))
    key = [table.field("c")]
    table.add([{"id": 0, "c": "a"}, {"id": 1, "c": "b"}, {"id": 2, "c": None}, {"id": 3, "c": ""}])
    same_commit = table.data_file([{"id": 4, "c": "a"}, {"id": 5, "c": "b"}, {"id": 6, "c": None}])
    table.commit([same_commit, table.key_file(key, [{"c": "a"}, {"c": "b"}, {"c": None}])])
    table.commit([table.key_file(key, [{"c": "b"}])])
    table.add([{"id": 7, "c": "b"}, {"id": 8, "c": "c"}])
    table.commit([table.key_file(table.fields, [{"id": 8, "c": "c"}, {"id": 7, "c": "c"}])])
    assert ids(table) == [3, 4, 6, 7]


def test_equality_deletes_compare_as_java_does(table):
    create(table, optional("real", "float"), optional("s", struct_of(optional("a", "string"), optional("b", "string"))))
    pairs = [{"a": "x", "b": "yz"}, {"a": "xy", "b": "z"}, None, {"a": None, "b": None}, {"a": "", "b": None}]
    table.add([{"id": i, "real": 1.0, "s": pair} for i, pair in enumerate(pairs)])
    table.add([{"id": i, "real": real, "s": pairs[1]} for i, real in enumerate([0.0, -0.0, -math.nan, 0.5], 5)])
    key, real, nested = table.fields
    nested_ids = [each["id"] for each in nested["type"]["fields"]]
    table.commit([table.key_file([nested], [{"s": pairs[0]}, {"s": None}], nested_ids[::-1])])
    table.commit([table.key_file([real], [{"real": 0.5}])])
    table.set_columns([key, real | {"type": "double"}, nested])
    table.commit([table.key_file([table.field("real")], [{"real": 0.0}, {"real": math.nan}])])
    assert ids(table) == [1, 4, 6]


def test_equality_keys_beyond_the_memory_budget_are_applied_in_passes(table):
    create(table, optional("c", "string"))
    rows = [{"id": i, "c": f"{i:5000}"} for i in range(11_000)]
    table.add(rows[::1000])
    table.commit([table.key_file([table.field("id")], [{"id": 0}])])
    same_commit = table.data_file([rows[1], rows[-1]])
    table.commit([same_commit, table.key_file([table.field("c")], rows[1:5000] + rows[5001:])])
    assert ids(table) == [1, 5000, 10_999]


def test_a_dropped_key_column_stays_for_later_deletes(table):
    create(table, optional("key", "int"), optional("other", "int"))
    table.add_halves([{"id": i, "key": i, "other": i} for i in range(4)])
    dropped = [table.field("key")]
    table.commit([table.key_file(dropped, [{"key": 1}])])
    table.set_columns([table.field("id"), optional("key", "string")])
    assert len(table.parquet(table.rewrite()).schema) == 3
    assert table.pyiceberg_rows() == [{"id": i, "key": None} for i in (0, 2, 3)]
    table.commit([table.key_file(dropped, [{"key": 2}])])
    assert ids(table) == [0, 3]


@pytest.mark.parametrize("sort", [False, True])
def test_row_lineage_survives_two_rewrites(table, sort):
    table.create(3)
    if sort:
        table.sort_by(("id", "identity", "desc", "nulls-last"))
    for start in (0, 5000):
        for first in (start, start + 4200):
            table.append(
                [{"id": i, "region": "r", "value": str(i)} for i in range(first, min(first + 4200, start + 5000))]
            )
        table.delete_where(lambda row, start=start: row["id"] % 1000 == 100 + start // 5000)
        before = table.lineage()
        table.rewrite()
        assert table.lineage() == before


def test_rows_without_ids_get_them_after_an_upgrade(table):
    table.create(2)
    for i in range(2):
        table.append([{"id": i, "region": "r", "value": "v"}])
    table.update({"action": "upgrade-format-version", "format-version": 3})
    stored = table.parquet(table.rewrite()).read().sort_by("id")
    assert stored["_row_id"].to_pylist() == [None, None]
    assert stored["_last_updated_sequence_number"].to_pylist() == [1, 2]
    assert len(table.lineage()) == 2


def test_no_file_is_written_if_every_row_is_deleted(table):
    create(table)
    table.add([{"id": 1}], copies=2)
    table.commit([table.key_file(table.fields, [{"id": 1}])])
    assert table.compact()["outcome"] == "changed"
    assert table.files(DATA) == []


@pytest.mark.parametrize(
    ("column", "values", "stored_as", "reason"),
    [
        (optional("c", "timestamp"), [1001], pyarrow.timestamp("ns"), "that timestamp cannot represent exactly"),
        (optional("c", "timestamp_ns"), [2**20], pyarrow.date32(), "that timestamp_ns cannot represent exactly"),
        (optional("c", "long"), [2**31], pyarrow.uint32(), "that long cannot represent exactly"),
        (optional("c", "int"), [1], pyarrow.int64(), "column 'c' cannot be read as int"),
        (optional("c", "decimal(9, 2)"), [1], pyarrow.decimal128(9, 1), "cannot be read as decimal(9, 2)"),
        (required("c", "int"), [1, None], pyarrow.int32(), "column 'c' is required"),
        (required("c", "string"), [None], pyarrow.string(), "column 'c' is required"),
        (optional("c", "geometry"), [b"\1"], pyarrow.binary(), "unsupported type geometry"),
        (optional("c", "variant"), [{"metadata": b"", "value": b"", "typed_value": 1}], None, "shredded variant"),
    ],
)
def test_values_that_cannot_be_kept_exactly_are_rejected(table, column, values, stored_as, reason):
    create(table, column, version=3)
    table.add(one_column(values, stored_as or pyarrow.array(values).type), copies=2)
    assert reason in table.rejection()


def test_files_without_ids_or_key_columns_are_rejected(table):
    create(table, optional("c", "int"))
    files = table.add(pyarrow.table({"ID": [1]}), copies=2)
    assert "no valid name mapping" in table.rejection()
    table.commit([table.data_file([{"id": 1, "c": None}])], removed=files)
    table.commit([table.key_file([table.field("id")], [{"id": 1}], ids=[1, 2])])
    assert "lacks its key column 'c'" in table.rejection()


@pytest.mark.parametrize(
    ("damage", "record_count", "reason"),
    [
        (lambda body: body[:-20], 1000, "magic bytes"),
        (lambda body: body[:-60] + bytes(52) + body[-8:], 1000, "cannot read"),
        (lambda body: body[:500] + bytes([body[500] ^ 1]) + body[501:], 1000, "checksum"),
        (lambda body: body[:4] + body[4000:], 1000, "cannot read"),
        (lambda body: body, 999, "has 1000 rows, but its manifest entry says 999"),
    ],
    ids=["truncated", "footer", "flipped bit", "missing pages", "row count"],
)
def test_damaged_files_are_skipped(table, damage, record_count, reason):
    create(table)
    rows = arrow_rows(table.fields, [{"id": i} for i in range(1000)])
    body = parquet_bytes(rows, compression="none", use_dictionary=False, write_page_checksum=True)
    table.add_bytes(body, 1000)
    table.add_bytes(damage(body), record_count)
    assert reason in table.rejection()
