"""The guard and table maintenance in versioned and locked buckets."""

import datetime

import pytest
from botocore.exceptions import ClientError

from harness import compaction
from harness.catalog import new_warehouse, table_path
from harness.table_admin import TableAdmin, wait_for
from harness.table_jobs import rows_of
from harness.table_tiering import DatedTable
from harness.worker_gate import WorkerGate

TRASH = ".firn-trash/"
NOW = datetime.datetime.now(datetime.UTC).replace(microsecond=0)


def in_days(days):
    return NOW + datetime.timedelta(days)


class VersionedTable(DatedTable):
    """In a bucket of its own, with object lock if `lock` is true or a default retention."""

    def __init__(self, server, lock=False):
        self.s3, self.admin, self.bucket = server.administrator.client(), TableAdmin(server), new_warehouse(server)
        self.set_versioning("Enabled")
        if lock:
            rule = {"Rule": {"DefaultRetention": lock}} if isinstance(lock, dict) else {}
            configuration = {"ObjectLockEnabled": "Enabled"} | rule
            self.s3.put_object_lock_configuration(Bucket=self.bucket, ObjectLockConfiguration=configuration)
        super().__init__(server, self.bucket)
        self.create()

    def set_versioning(self, status):
        self.s3.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": status})

    def at(self, path):
        return {"Bucket": self.bucket, "Key": path.split("/", 3)[3]}

    def versions(self, prefix=""):
        """The keys of all versions, and those of all delete markers."""
        listed = self.s3.list_object_versions(Bucket=self.bucket, Prefix=prefix)
        return tuple([entry["Key"] for entry in listed.get(kind, [])] for kind in ("Versions", "DeleteMarkers"))

    def current_keys(self, prefix=""):
        listed = self.s3.list_objects_v2(Bucket=self.bucket, Prefix=prefix)
        return [entry["Key"] for entry in listed.get("Contents", [])]

    def retain(self, file, mode, days):
        self.s3.put_object_retention(**self.at(file.path), Retention={"Mode": mode, "RetainUntilDate": in_days(days)})

    def lock_of(self, file):
        head = self.s3.head_object(**self.at(file.path))
        return tuple(head.get(f"ObjectLock{name}") for name in ("Mode", "RetainUntilDate", "LegalHoldStatus"))

    def job(self, name, **options):
        result = self.admin.run(name, self.full_name, **options)
        assert result["outcome"] != "failed", result
        return result


def test_the_guard_protects_the_current_version_of_a_live_file(server):
    table = VersionedTable(server)
    file = table.data_file(rows_of(1))
    older = table.s3.head_object(**table.at(file.path))["VersionId"]
    current = table.s3.put_object(**table.at(file.path), Body=table.objects.get(file.path))["VersionId"]
    table.commit([file])
    for status in ("Enabled", "Suspended"):
        table.set_versioning(status)
        for call, options in [(table.s3.delete_object, {}), (table.s3.delete_object, {"VersionId": current}),
                              (table.s3.put_object, {"Body": b"other"})]:
            with pytest.raises(ClientError, match="AccessDenied.*db.t"):
                call(**table.at(file.path), **options)
    table.s3.delete_object(**table.at(file.path), VersionId=older)
    key = table.at(file.path)["Key"]
    assert table.versions(key) == ([key], []) and table.rows()[0]["id"] == 1


@pytest.mark.parametrize("status", ["Enabled", "Suspended"])
def test_the_trash_leaves_no_version_of_its_own(server, status):
    table = VersionedTable(server)
    table.set_versioning(status)
    _, replaced = table.replace(2, rows_of(1))
    table.replace(1, rows_of(2))
    key, body = table.at(replaced)["Key"], table.objects.get(replaced)
    orphan = table.store("data", "x" * 900, b"an orphan with a long key")
    assert table.job("expire", older_than="0s")["counts"]["files_trashed"] == 3
    record = [each for each in table.current_keys(TRASH) if "/undo/" in each]
    for _ in range(2):
        assert table.job("orphans", older_than="0s")["outcome"] == "changed"
        assert key not in table.current_keys()
        assert table.job("restore-trash")["counts"]["files_restored"] == 4
        assert table.versions(TRASH) == (record, []) and table.versions(key) == ([key], [])
        assert (table.objects.get(replaced), table.objects.get(orphan)) == (body, b"an orphan with a long key")

    table.job("orphans", older_than="0s")
    assert table.job("empty-trash")["counts"]["files_deleted"] == 4
    assert table.versions(TRASH) == ([], [])
    # The bucket keeps the deleted version, as it would after an engine's expiry.
    assert table.versions(key) == ([key] if status == "Enabled" else [], [key])


def test_a_restore_uses_the_copy_if_the_noncurrent_version_is_gone(server):
    table = VersionedTable(server)
    orphan = table.store("data", ".parquet", b"orphan")
    version = table.s3.head_object(**table.at(orphan))["VersionId"]
    table.job("orphans", older_than="0s")
    table.s3.delete_object(**table.at(orphan), VersionId=version)
    table.job("restore-trash")
    assert table.objects.get(orphan) == b"orphan" and table.versions(TRASH) == ([], [])


def test_locked_versions_fail_no_job_and_leave_the_trash_when_their_lock_ends(server):
    table = VersionedTable(server, {"Mode": "GOVERNANCE", "Days": 1})
    table.replace(2, rows_of(1))
    table.replace(1, rows_of(2))
    assert table.job("expire", older_than="0s")["counts"]["files_trashed"] == 3
    assert table.job("expire", older_than="0s")["outcome"] == "unchanged"
    assert table.job("empty-trash")["counts"]["files_deleted"] == 3 and not table.current_keys(TRASH)
    hidden = table.versions(TRASH)
    again = table.job("empty-trash")
    # Two versions are the record of the expiry, under its first key and its second.
    assert (again["outcome"], again["skipped"]) == ("unchanged", {"locked, and kept as a noncurrent version": 5})
    assert table.versions(TRASH) == hidden

    for entry in table.s3.list_object_versions(Bucket=table.bucket, Prefix=TRASH)["Versions"]:
        table.s3.put_object_retention(Bucket=table.bucket, Key=entry["Key"], VersionId=entry["VersionId"], Retention={},
                                      BypassGovernanceRetention=True)
    assert not table.job("empty-trash")["skipped"] and table.versions(TRASH) == ([], [])


def test_a_purge_hides_locked_files_and_ends(server):
    table = VersionedTable(server, {"Mode": "COMPLIANCE", "Days": 1})
    table.replace(0, rows_of(1))
    keys = table.current_keys()
    TableAdmin(server).policy(table.full_name, trash_retention="0s")
    table.rest.ok("DELETE", table_path("t") + "?purgeRequested=true")
    wait_for(lambda: not table.current_keys())
    assert table.versions() == (keys, keys)


@pytest.mark.parametrize(("make_files", "method"), [(compaction.small_files, "files_rewritten"),
                                                    (compaction.large_files, "files_stitched")])
def test_an_output_inherits_the_strictest_lock_of_its_inputs(server, make_files, method):
    table = VersionedTable(server, lock=True)
    files = make_files(table, 4)
    table.commit(files)
    table.retain(files[0], "GOVERNANCE", 2)
    table.retain(files[1], "COMPLIANCE", 3)
    table.retain(files[2], "GOVERNANCE", 4)
    table.s3.put_object_legal_hold(**table.at(files[3].path), LegalHold={"Status": "ON"})
    result = table.job("compact")
    assert result["counts"][method] == 3
    assert result["skipped"] == {"The file's governance retention would become compliance retention.": 1}
    assert {table.lock_of(file) for file in table.files()} == {
        ("COMPLIANCE", in_days(3), "ON"), ("GOVERNANCE", in_days(4), None)}


def test_a_discarded_output_leaves_no_version_unless_it_is_locked(make_server):
    server = make_server()
    gate = WorkerGate.of(server)
    server.start()
    for lock, left in [(False, 0), ({"Mode": "COMPLIANCE", "Days": 1}, 1)]:
        table = VersionedTable(server, lock)
        files = compaction.small_files(table, 2)
        table.commit(files)
        with gate.holding(table.admin, table.full_name) as result:
            table.commit([], files)
        assert result["outcome"] != "failed" and result["counts"]["outputs_discarded"] == 1
        outputs = table.at(table.metadata["location"])["Key"] + "/data/firn-"
        assert [len(keys) for keys in table.versions(outputs)] == [left, left] and not table.current_keys(outputs)
