"""Tables with enough small files for a shared compaction, and the checks of its result."""

from typing import Any

from harness.compaction import small_files
from harness.server import FirnServer


def backlog_files(table: Any, partitions: int) -> list[Any]:
    """Ten files in each partition, with the ids from 0 to 100 * partitions. Sharing begins at 52 partitions."""
    return [file for at in range(partitions) for file in small_files(table, 10, 100 * at, f"r{at}")]


def stored_paths(server: FirnServer, table: Any) -> set[str]:
    """The objects and uploads that compaction has made in the table's location."""
    s3, folder = server.client(), table.metadata["location"].split("/", 3)[3]
    found = s3.list_multipart_uploads(Bucket=table.warehouse).get("Uploads", [])
    for prefix in ("data/firn-", "metadata/firn-", "metadata/snap-"):
        found += s3.list_objects_v2(Bucket=table.warehouse, Prefix=f"{folder}/{prefix}").get("Contents", [])
    return {f"s3://{table.warehouse}/{each['Key']}" for each in found}


def uncommitted(server: FirnServer, table: Any, suffix: str = "") -> set[str]:
    return {path for path in stored_paths(server, table) - table.refresh().reachable() if path.endswith(suffix)}
