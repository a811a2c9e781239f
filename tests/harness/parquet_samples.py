"""Parquet files for the console's preview, and the text that it must show for them."""

import datetime
import decimal
import io
import uuid
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

D = decimal.Decimal
POINT = pa.struct([("x", pa.int32()), ("tags", pa.list_(pa.string()))])
HOSTILE_NAME = "<img src=x onerror=alert(1)>\u202e\x07"

# Name: type, three values, and their cells.
COLUMNS: dict[str, tuple[pa.DataType, list[Any], list[str]]] = {
    "id": (pa.int64(), [2**63 - 1, -(2**63), None], ["9223372036854775807", "-9223372036854775808", "null"]),
    "u32": (pa.uint32(), [2**32 - 1, 0, 1], ["4294967295", "0", "1"]),
    "u64": (pa.uint64(), [2**64 - 1, 0, None], ["18446744073709551615", "0", "null"]),
    "flag": (pa.bool_(), [True, None, False], ["true", "null", "false"]),
    "f32": (pa.float32(), [0.1, float("nan"), -2.5], ["0.1", "NaN", "-2.5"]),
    "f64": (pa.float64(), [0.1, 1e300, float("-inf")], ["0.1", "1e+300", "-Infinity"]),
    "price": (pa.decimal128(9, 2), [D("12.30"), D("-0.05"), None], ["12.30", "-0.05", "null"]),
    "exact": (pa.decimal128(38, 10), [D("1234567890123456789012345678.0123456789"), D("-1"), D(0)],
              ["1234567890123456789012345678.0123456789", "-1.0000000000", "0.0000000000"]),
    "day": (pa.date32(), [datetime.date(2024, 2, 29), datetime.date(1969, 12, 31), None],
            ["2024-02-29", "1969-12-31", "null"]),
    "clock": (pa.time64("us"), [45_296_000_007, 0, None], ["12:34:56.000007", "00:00:00", "null"]),
    "at": (pa.timestamp("us", "UTC"), [1_700_000_000_123_456, -1, None],
           ["2023-11-14 22:13:20.123456Z", "1969-12-31 23:59:59.999999Z", "null"]),
    "local": (pa.timestamp("ns"), [1_700_000_000_000_000_001, 0, None],
              ["2023-11-14 22:13:20.000000001", "1970-01-01 00:00:00", "null"]),
    "uuid": (pa.uuid(), [uuid.UUID(int=1).bytes, None, None], ["00000000-0000-0000-0000-000000000001", "null", "null"]),
    "raw": (pa.binary(), [b"\x00\xff", b"", None], ["0x00ff", "0x", "null"]),
    HOSTILE_NAME: (pa.string(), ["<b>é</b>", "a\nb", "x" * 5000], ["<b>é</b>", "a\\nb", "x" * 500 + "…"]),
    "lists": (pa.list_(pa.list_(pa.int32())), [[[1, None], [], None], [], None],
              ["[[1, null], [], null]", "[]", "null"]),
    "points": (pa.list_(POINT), [[{"x": 1, "tags": ["a", "b"]}, {"x": None, "tags": []}], [None], []],
               ['[{x: 1, tags: ["a", "b"]}, {x: null, tags: []}]', "[null]", "[]"]),
    "map": (pa.map_(pa.string(), pa.decimal128(5, 1)), [[("__proto__", D("1.5")), ("b", None)], [], None],
            ['{"__proto__": 1.5, "b": null}', "{}", "null"]),
}


def to_bytes(table: pa.Table, **options: Any) -> bytes:
    file = io.BytesIO()
    pq.write_table(table, file, **({"data_page_version": "1.0"} | options))
    return file.getvalue()


def all_types(rows: int, **options: Any) -> bytes:
    """The three values of each column, repeated."""
    arrays = {name: pa.array([values[row % 3] for row in range(rows)], kind)
              for name, (kind, values, _) in COLUMNS.items()}
    return to_bytes(pa.table(arrays), **options)


def expected_cells(rows: int) -> list[list[str]]:
    return [[cells[row % 3] for _, _, cells in COLUMNS.values()] for row in range(rows)]


# Options of the writer. Together they cover the codecs, both page versions, and rows across pages and row groups.
LAYOUTS: dict[str, dict[str, Any]] = {
    "snappy": {"compression": "snappy", "row_group_size": 20},
    "zstd": {"compression": "zstd", "data_page_version": "2.0", "data_page_size": 1, "write_batch_size": 7,
             "store_decimal_as_integer": True},
    "gzip": {"compression": "gzip", "use_dictionary": False, "data_page_size": 1, "write_batch_size": 7,
             "column_encoding": {"id": "DELTA_BINARY_PACKED", "f64": "BYTE_STREAM_SPLIT",
                                 "raw": "DELTA_LENGTH_BYTE_ARRAY", HOSTILE_NAME: "DELTA_BYTE_ARRAY"}},
}
