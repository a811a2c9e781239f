"""Writes the sample manifests and manifest lists in this folder with PyIceberg 0.12."""

import datetime
import decimal
import pathlib
from typing import Literal

from pyiceberg.conversions import to_bytes
from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.manifest import (
    DataFile,
    DataFileContent,
    FileFormat,
    ManifestEntry,
    ManifestEntryStatus,
    write_manifest,
    write_manifest_list,
)
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.transforms import IdentityTransform
from pyiceberg.typedef import Record
from pyiceberg.types import DateType, DecimalType, DoubleType, LongType, NestedField, StringType

SCHEMA = Schema(
    NestedField(1, "id", LongType()),
    NestedField(2, "city", StringType()),
    NestedField(3, "day", DateType()),
    NestedField(4, "price", DecimalType(9, 2)),
    NestedField(5, "ratio", DoubleType()),
)
SPEC = PartitionSpec(
    *(
        PartitionField(field.field_id, 998 + field.field_id, IdentityTransform(), field.name)
        for field in SCHEMA.fields[1:]
    )
)
DAY = (datetime.date(2026, 1, 1) - datetime.date(1970, 1, 1)).days
PARTITIONS = [
    Record("Zürich", DAY, decimal.Decimal("-1.50"), 0.5),
    Record(None, -3, decimal.Decimal("700.00"), -2.0),
    Record("Bern", DAY + 1, decimal.Decimal("-400.00"), 0.25),
]
STATUSES = [ManifestEntryStatus.ADDED, ManifestEntryStatus.EXISTING, ManifestEntryStatus.DELETED]


def entry(index: int) -> ManifestEntry:
    file = DataFile.from_args(
        content=DataFileContent.DATA,
        file_path=f"s3://lake/t/data/{index}.parquet",
        file_format=FileFormat.PARQUET,
        partition=PARTITIONS[index],
        record_count=10 + index,
        file_size_in_bytes=1000 + index,
        column_sizes={1: 80, 2: 120},
        value_counts={1: 10 + index},
        null_value_counts={},
        lower_bounds={1: to_bytes(LongType(), 5)},
        upper_bounds={1: to_bytes(LongType(), 300)},
        split_offsets=[4, 500],
        sort_order_id=0,
    )
    older = None if index == 0 else 3
    return ManifestEntry.from_args(
        status=STATUSES[index], snapshot_id=77, sequence_number=older, file_sequence_number=older, data_file=file
    )


def write(version: Literal[1, 2], codec: Literal["deflate", "zstandard"]) -> None:
    io = PyArrowFileIO()
    manifest = io.new_output(f"v{version}-manifest.avro")
    with write_manifest(version, SPEC, SCHEMA, manifest, 77, codec) as writer:
        for index in range(3):
            writer.add_entry(entry(index))
    with write_manifest_list(version, io.new_output(f"v{version}-list.avro"), 77, None, 9, codec) as list_writer:
        list_writer.add_manifests([writer.to_manifest_file()])


if __name__ == "__main__":
    assert pathlib.Path.cwd() == pathlib.Path(__file__).resolve().parent, "run it in its own folder"
    write(1, "zstandard")
    write(2, "deflate")
