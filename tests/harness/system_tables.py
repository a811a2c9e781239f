"""Reading the audit table and the journals with PyIceberg."""

import time
from typing import Any

from pyiceberg.exceptions import NoSuchTableError, RESTError

from harness.catalog import pyiceberg_catalog

AUDIT = "lake/firn.audit"
FAST = ["--table-delay", "1s", "--metrics-public"]
KEEP_ALL = {"JournalTableConfiguration": {"RecordExpiration": {"Expiration": "DISABLED"}}}
Row = dict[str, Any]


def journal_of(bucket: str) -> str:
    return f"aws-s3/b_{bucket.replace('.', '_')}.journal"


def load(server: Any, table: str, settings: dict[str, str] | None = None) -> Any:
    warehouse, name = table.split("/")
    return pyiceberg_catalog(server, warehouse, settings).load_table(name)


def rows_of(server: Any, table: str) -> list[Row]:
    """Empty while the table does not exist."""
    try:
        return load(server, table).scan().to_arrow().to_pylist()
    except (NoSuchTableError, RESTError):
        return []


def await_rows(server: Any, table: str, wanted: Any, count: int = 1, seconds: float = 60) -> list[Row]:
    """All rows of which `wanted` is true, once there are `count` of them."""
    deadline = time.monotonic() + seconds
    while len(found := [row for row in rows_of(server, table) if wanted(row)]) < count:
        assert time.monotonic() < deadline, f"{table} has {len(found)} of {count} rows\n{server.log_tail(20)}"
        time.sleep(0.3)
    return found


def await_key(server: Any, table: str, key: str, seconds: float = 60) -> list[Row]:
    """The whole table, once it has a row for `key`."""
    await_rows(server, table, lambda row: row["key"] == key, seconds=seconds)
    return rows_of(server, table)


def add_journal(s3: Any, bucket: str, configuration: dict[str, Any] = KEEP_ALL) -> str:
    """Creates the bucket with a journal, and returns the table's name."""
    s3.create_bucket(Bucket=bucket)
    s3.create_bucket_metadata_configuration(Bucket=bucket, MetadataConfiguration=configuration)
    return journal_of(bucket)


def journal_status(s3: Any, bucket: str) -> dict[str, Any]:
    result = s3.get_bucket_metadata_configuration(Bucket=bucket)["GetBucketMetadataConfigurationResult"]
    return result["MetadataConfigurationResult"]["JournalTableConfigurationResult"]


def is_loss(row):
    return row["operation"] == "AuditRecordsLost"
