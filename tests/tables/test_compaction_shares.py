"""The job slots of one machine share a compaction as nodes do. tests/cluster has the loss of nodes."""

import pytest

from harness.backlogs import backlog_files, uncommitted
from harness.compaction import check_snapshot, ids, large_files, new_table, rows
from harness.encryption import master_keys
from harness.table_admin import AUTOMATIC, TableAdmin, wait_for
from harness.table_jobs import await_checked, runs, small_files
from harness.table_writer import column
from harness.worker_gate import WorkerGate

PARTITIONS = 55


class Lake:
    def __init__(self, make_server, format_version=2, **policy):
        slots = {"FIRN_TABLE_JOBS": "3", "FIRN_TABLE_CPU": "300"}
        self.server = make_server(flags=["--metrics-public"], environment=AUTOMATIC | slots | master_keys())
        self.gate = WorkerGate.of(self.server)
        self.admin = TableAdmin(self.server.start())
        self.table = new_table(self.server, format_version, partition_by=["region"])
        self.admin.policy(self.table.full_name, compaction="off", **policy)
        self.files = backlog_files(self.table, PARTITIONS)
        self.table.commit(self.files)

    def start(self):
        """Returns the request once all slots wait at the gate."""
        self.gate.close()
        request = self.admin.start("compact", self.table.full_name)
        wait_for(lambda: self.gate.starts() == 3)
        return request

    def finish(self, request):
        self.gate.open()
        result = self.admin.wait(request)
        assert result["outcome"] == "changed" and result["counts"]["files_shared"] > 0
        check_snapshot(self.table)
        assert uncommitted(self.server, self.table) == set()
        return result


@pytest.mark.parametrize(("format_version", "order"), [(2, "off"), (3, "id")])
def test_deletes_from_before_and_during_the_work_apply_to_encrypted_shares(make_server, format_version, order):
    lake = Lake(make_server, format_version, cluster_by=order)
    table = lake.table
    rules = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]}
    lake.server.client().put_bucket_encryption(Bucket=table.warehouse, ServerSideEncryptionConfiguration=rules)
    table.delete_where(lambda row: row["id"] % 100 == 13)
    table.upsert(rows([1001], "r10", "before"))
    request = lake.start()
    table.delete_where(lambda row: row["id"] % 100 == 77)
    table.upsert(rows([1002], "r10", "during") + rows([5002], "r50", "during"))
    expected = sorted(table.rows(), key=lambda row: row["id"])
    counts = lake.finish(request)["counts"]
    assert sorted(table.rows(), key=lambda row: row["id"]) == expected
    assert counts["outputs_discarded"] == 0 and "shares_repeated" not in counts
    assert (counts["files_sorted"] > 0) == (order == "id")


def test_a_share_stitches_and_reports_a_bad_file(make_server):
    lake = Lake(make_server)
    table, bad = lake.table, lake.table.raw_file(b"no Parquet", 1, lake.files[100].partition)
    table.commit([], lake.files)
    # The order of the partitions puts both into the second share.
    table.commit([*lake.files[:80], *large_files(table, 2, 100 * PARTITIONS, "large"), *lake.files[80:], bad])
    result = lake.finish(lake.start())
    assert (result["counts"]["files_stitched"], sum(result["skipped"].values())) == (2, 1)
    assert lake.server.log_text().count("compaction skips") == 1
    table.commit([], [bad])
    assert ids(table) == list(range(100 * PARTITIONS + 20))


def test_a_shared_batch_ends_early_for_other_tables_and_the_rest_follows(make_server):
    lake = Lake(make_server)
    admin, table = lake.admin, lake.table
    lake.gate.close()
    admin.policy(table.full_name, compaction="on")
    wait_for(lambda: lake.gate.starts() == 3)
    for number in range(12):
        small_files(lake.server, table.warehouse, f"waits{number}")
    wait_for(lambda: lake.server.metrics()["firn_table_queue_lag_seconds"] >= 1)
    lake.gate.open()
    await_checked(admin, table.full_name)
    removed = [run["counts"]["files_removed"] for run in runs(admin, table, "compact")]
    assert len(removed) > 1 and sum(removed) == len(lake.files)
    assert ids(table) == list(range(100 * PARTITIONS)) and uncommitted(lake.server, table) == set()


def test_no_share_is_written_with_a_later_schema_than_the_committers(make_server):
    lake = Lake(make_server)
    request = lake.start()
    lake.table.set_columns([*lake.table.schema["fields"], column(99, "later", "long")])
    lake.finish(request)
    assert not any(99 in lake.table.records(file)[0] for file in lake.table.files())
    assert ids(lake.table) == list(range(100 * PARTITIONS))


def test_a_crash_right_after_the_commit_keeps_its_files_also_without_the_guard(make_server):
    lake = Lake(make_server)
    table = lake.table
    lake.admin.call("POST", "tables/guard", table=table.full_name, state="off")
    request = lake.start()
    lake.gate.open()
    # No pause between polls: the journal is cleared within milliseconds.
    assert any(len(table.refresh().metadata["snapshots"]) == 2 for _ in range(1_000_000))
    lake.server.kill()
    table.connect(lake.server.start())
    lake.admin.wait(request)
    await_checked(lake.admin, table.full_name)
    assert ids(table) == list(range(100 * PARTITIONS)) and uncommitted(lake.server, table) == set()
