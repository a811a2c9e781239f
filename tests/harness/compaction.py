"""Rows, files and checks that the tests of compaction share."""

import base64
import os
from collections.abc import Iterable
from typing import Any

from harness import avro_files
from harness.catalog import new_warehouse
from harness.manifest_schemas import ADDED, DATA, DELETED, EQUALITY_DELETES, EXISTING, POSITION_DELETES
from harness.server import FirnServer
from harness.table_writer import TableWriter

Row = dict[str, Any]


def new_table(server: FirnServer, format_version: int = 2, **options: Any) -> Any:
    """In a warehouse of its own."""
    return TableWriter(server, new_warehouse(server)).create(format_version, **options)


def rows(ids: Iterable[int], region: str = "a", value: str = "old") -> list[Row]:
    return [{"id": each, "region": region, "value": value} for each in ids]


def small_files(table: Any, count: int, first: int = 0, region: str = "a") -> list[Any]:
    """Files of 10 rows each, with ids from `first`."""
    return [table.data_file(rows(range(first + 10 * i, first + 10 * i + 10), region)) for i in range(count)]


def large_files(table: Any, count: int, first: int = 0, region: str = "a", **options: Any) -> list[Any]:
    """Files of 10 rows and 1.1 MB each, which is enough for a stitch."""
    options = {"compression": "none", "use_dictionary": False, "write_statistics": ["id"]} | options
    columns = table.schema["fields"]
    batches = [rows(range(first + 10 * i, first + 10 * i + 10), region, "x" * 110_000) for i in range(count)]
    files = [table.file_of_rows(columns, each, table.partition_of(each[0]), options) for each in batches]
    for file in files:
        for name in ("lower_bounds", "upper_bounds"):
            file.fields[name] = [bound | {"value": bound["value"][:16]} for bound in file.fields[name][:2]]
    return files


def random_file(table: Any, first: int, kibibytes: int, **options: Any) -> Any:
    """One row for each KiB, with ids from `first`. It does not compress."""
    made = [{"id": first + i, "region": "a", "value": base64.b85encode(os.urandom(1000)).decode()}
            for i in range(kibibytes)]
    file = table.data_file(made, **({"write_statistics": ["id"]} | options))
    for name in ("lower_bounds", "upper_bounds"):
        file.fields[name] = file.fields[name][:2]
    return file


def ids(table: Any) -> list[int]:
    return sorted(row["id"] for row in table.rows())


def check_snapshot(table: Any) -> None:
    """The head is a valid snapshot of Firn's: its summary, list and entries agree with each other and its parent."""
    snapshot = table.refresh().snapshot()
    files = table.files_at(snapshot)
    summary = snapshot["summary"]
    assert (summary["operation"], summary["firn.job"]) == ("replace", "compact")

    def records(content: int) -> int:
        return sum(file.fields["record_count"] for file in files if file.content == content)

    assert {name: int(value) for name, value in summary.items() if name.startswith("total-")} == {
        "total-data-files": sum(file.content == DATA for file in files),
        "total-delete-files": sum(file.content != DATA for file in files),
        "total-records": records(DATA),
        "total-position-deletes": records(POSITION_DELETES),
        "total-equality-deletes": records(EQUALITY_DELETES),
        "total-files-size": sum(
            file.fields.get("content_size_in_bytes") or file.fields["file_size_in_bytes"] for file in files
        ),
    }
    before = {file.identity: file for file in table.files_at(table.snapshot(snapshot["parent-snapshot-id"]))}
    deleted = set()
    for manifest in table.manifests(snapshot):
        if manifest["added_snapshot_id"] == snapshot["snapshot-id"]:
            deleted |= check_manifest(table, manifest, snapshot)
    assert deleted == set(before) - {file.identity for file in files}
    for file in files:
        if old := before.get(file.identity):
            kept = {name: value for name, value in old.fields.items() if value is not None}
            assert vars(file) | {"fields": {name: file.fields[name] for name in kept}} == vars(old) | {"fields": kept}
        else:
            assert file.file_sequence_number == snapshot["sequence-number"]


def check_manifest(table: Any, manifest: Row, snapshot: Row) -> set[tuple[str, int | None]]:
    """Returns the files that the manifest marks as deleted."""
    content = table.objects.get(manifest["manifest_path"])
    entries = avro_files.read_file(content)[1]
    assert manifest["manifest_length"] == len(content)
    assert manifest["sequence_number"] == snapshot["sequence-number"]
    numbers = [file.sequence_number for file in table.live_files(manifest)]
    assert manifest["min_sequence_number"] == min(numbers, default=snapshot["sequence-number"])
    for status, word in ((ADDED, "added"), (EXISTING, "existing"), (DELETED, "deleted")):
        counts = [entry["data_file"]["record_count"] for entry in entries if entry["status"] == status]
        assert (manifest[f"{word}_files_count"], manifest[f"{word}_rows_count"]) == (len(counts), sum(counts))
    for entry in entries:
        assert (entry["snapshot_id"] == snapshot["snapshot-id"]) == (entry["status"] != EXISTING)
        assert entry["status"] == ADDED or None not in (entry["sequence_number"], entry["file_sequence_number"])
    gone = [entry["data_file"] for entry in entries if entry["status"] == DELETED]
    return {(file["file_path"], file.get("content_offset")) for file in gone}
