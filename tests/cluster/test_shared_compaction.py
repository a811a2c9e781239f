"""Four nodes compact one table of 100 partitions."""

import pytest

from harness.backlogs import backlog_files, stored_paths, uncommitted
from harness.catalog import table_path
from harness.compaction import check_snapshot, new_table
from harness.firn import Firn
from harness.table_admin import AUTOMATIC, TableAdmin, wait_for
from harness.table_jobs import await_checked, await_run
from harness.worker_gate import WorkerGate

PARTITIONS = 100


class Backlog:
    """Each node has taken a share, and waits at its gate."""

    def __init__(self, cluster):
        for node in cluster.nodes:
            node.environment |= AUTOMATIC
            node.gate = WorkerGate.of(node)
            node.gate.close()
        cluster.start()
        self.cluster, self.table = cluster, new_table(cluster.nodes[0], partition_by=["region"])
        self.files = backlog_files(self.table, PARTITIONS)
        self.table.commit(self.files)
        wait_for(lambda: all(node.gate.holds_a_job() for node in cluster.nodes))
        self.committer = cluster.nodes[TableAdmin(cluster.nodes[0]).show(self.table.full_name)["running"]["node"] - 1]
        self.others = [node for node in cluster.nodes if node is not self.committer]

    def finish(self, nodes):
        """Lets these nodes work, checks the table, and returns the job's result."""
        for node in nodes:
            node.gate.open()
        admin, table = TableAdmin(nodes[0]), self.table
        table.connect(nodes[0])
        result = await_run(admin, table, "compact")
        assert await_checked(admin, table.full_name)["files"]["backlog_files"] == 0
        assert len(table.files()) == PARTITIONS
        expected = [{"id": at, "region": f"r{at // 100}", "value": "old"} for at in range(100 * PARTITIONS)]
        assert sorted(table.rows(), key=lambda row: row["id"]) == expected
        check_snapshot(table)
        assert uncommitted(nodes[0], table) == set()
        return result

    def shares(self):
        """By living node: its part of the backlog's bytes. Repeated work counts too."""
        total = sum(file.fields["file_size_in_bytes"] for file in self.files)
        found = {node.number: node.metrics()["firn_table_compacted_bytes_total"] / total
                 for node in self.cluster.living()}
        print(f"first committer: {self.committer.number};", {node: f"{share:.0%}" for node, share in found.items()})
        return list(found.values())


@pytest.fixture
def backlog(make_cluster):
    return Backlog(make_cluster(flags=["--metrics-public"]))


def test_all_nodes_work_on_one_table_and_one_commits(backlog):
    result = backlog.finish(backlog.cluster.nodes)
    assert (result["node"], result["counts"]["commits"]) == (backlog.committer.number, 1)
    shares = backlog.shares()
    assert min(shares) > 0 and sum(shares) == pytest.approx(1)


def test_all_nodes_stop_and_delete_their_files_when_the_quota_fills(backlog):
    node, table = backlog.cluster.nodes[0], backlog.table
    firn, admin = Firn(node), TableAdmin(node)
    firn.text("quota", "set", table.warehouse, firn.json("quota", "show", table.warehouse)["used_bytes"] + 10_000)
    for each in backlog.cluster.nodes:
        each.gate.open()
    history = wait_for(lambda: admin.history(table.full_name)["history"])
    assert history[-1]["outcome"] == "failed" and "too little room" in history[-1]["reason"]
    assert len(table.refresh().files()) == len(backlog.files) and uncommitted(node, table) == set()
    firn.text("quota", "set", table.warehouse, "1GiB")
    wait_for(lambda: len(table.refresh().files()) == PARTITIONS, 180)


def test_a_writer_s_own_property_does_not_end_the_sharing(backlog):
    backlog.table.update({"action": "set-properties", "updates": {"watermark": "1"}})
    assert backlog.finish(backlog.cluster.nodes)["counts"].get("shares_repeated", 0) == 0
    assert not any("cannot compact a share" in node.log_tail(1000) for node in backlog.others)


@pytest.mark.parametrize("role", ["committer", "other", "leader"])
def test_kill_9_loses_no_row_and_leaks_no_file(backlog, role):
    cluster = backlog.cluster
    victim = {"committer": backlog.committer, "other": backlog.others[-1], "leader": cluster.leader()}[role]
    victim.gate.open()
    wait_for(lambda: uncommitted(victim, backlog.table, ".parquet"))
    victim.kill()
    cluster.wait_until(lambda: cluster.drives_in() == 6, 60)
    assert backlog.finish(cluster.living())["node"] != victim.number
    assert min(backlog.shares()) > 0


def test_the_committer_repeats_a_share_that_hangs_and_one_whose_result_was_changed(backlog):
    hung, quick, third = backlog.others
    quick.gate.open()
    path = wait_for(lambda: uncommitted(quick, backlog.table, ".share")).pop()
    objects = backlog.table.objects
    objects.put(path, objects.get(path).replace(b"old", b"new"))  # The bounds of a column.
    assert backlog.finish([backlog.committer, quick, third])["counts"]["shares_repeated"] == 2

    hung.gate.open()
    wait_for(lambda: hung.metrics()["firn_table_jobs_running"] == 0)
    assert uncommitted(hung, backlog.table) == set()


@pytest.mark.parametrize("purge", [False, True])
def test_a_drop_during_the_job_leaves_none_of_its_files(backlog, purge):
    nodes, table, quick = backlog.cluster.nodes, backlog.table, backlog.others[0]
    committed = table.refresh().reachable()
    quick.gate.open()
    wait_for(lambda: uncommitted(quick, table, ".share"))
    table.rest.ok("DELETE", table_path(table.name), params={"purgeRequested": purge})
    for node in nodes:
        node.gate.open()
    # After a purge, the job tries each of its missing files before it ends.
    wait_for(lambda: all(node.metrics()["firn_table_jobs_running"] == 0 for node in nodes), 180)
    assert stored_paths(quick, table) - committed == set()

    TableAdmin(quick).undrop(table.full_name)
    assert sorted(row["id"] for row in table.refresh().rows()) == list(range(100 * PARTITIONS))
