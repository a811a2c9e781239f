"""Runs `firn table` on an ExpectedTable, and checks that each job did its work."""

from pyiceberg.manifest import DataFileContent

from engines.expected_table import ExpectedTable
from harness.server import FirnServer
from harness.table_admin import TableCli


class Maintenance:
    """`scope` is the warehouse, or the name of another catalog."""

    def __init__(self, server: FirnServer, scope: str) -> None:
        self.admin, self.s3, self.scope = TableCli(server), server.client(), scope

    def name(self, table: ExpectedTable) -> str:
        return f"{self.scope}/db.{table.name}"

    def compact(self, table: ExpectedTable, stitched: bool = False, method: str = "auto") -> None:
        """Every file must be replaced: a compaction that skips files would keep the rows too."""
        before = table.files()
        result = self.admin.compact(self.name(table), method=method)
        assert (result["outcome"], result["skipped"]) == ("changed", {}), result
        inputs = sum(file.content == DataFileContent.DATA for file in before)
        assert result["counts"]["files_stitched" if stitched else "files_rewritten"] == inputs, result
        after = table.files()
        assert len(after) < len(before)
        assert not {file.file_path for file in before} & {file.file_path for file in after}
        assert sum(file.record_count for file in after) == len(table.rows)

    def expire(self, table: ExpectedTable) -> None:
        before = len(table.load().snapshots())
        result = self.admin.expire(self.name(table), older_than="0s", retain_last=1)
        assert result["outcome"] == "changed" and len(table.load().snapshots()) < before, result

    def remove_history(self, table: ExpectedTable) -> None:
        """Expires all snapshots but the last, removes orphans, and empties the trash."""
        name = self.name(table)
        self.expire(table)
        assert len(table.load().snapshots()) == 1
        bucket, prefix = table.load().location().split("/", 3)[2:]
        if bucket != self.scope:  # Another catalog's files are removed a day later at the earliest.
            assert self.admin.orphans(name, exclusive_location=True)["outcome"] == "unchanged"
            return
        self.s3.put_object(Bucket=bucket, Key=f"{prefix}/data/orphan.parquet", Body=b"rows")
        assert self.admin.orphans(name, older_than="0s")["outcome"] == "changed"
        assert self.admin.empty_trash(name, older_than="0s")["outcome"] == "changed"
        stored = self.s3.list_objects_v2(Bucket=bucket, Prefix=f"{prefix}/data/")["Contents"]
        assert {f"s3://{bucket}/{entry['Key']}" for entry in stored} == {file.file_path for file in table.files()}
