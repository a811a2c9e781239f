"""Table maintenance on four nodes."""

import pytest

from harness.catalog import Rest
from harness.cluster import Unavailable
from harness.table_admin import AUTOMATIC, TableAdmin, wait_for
from harness.table_jobs import await_run, rows_of, runs, small_files
from harness.worker_gate import WorkerGate

WAREHOUSES = ["lake-a", "lake-b", "lake-c", "lake-d"]


def start_with_closed_gates(cluster):
    for node in cluster.nodes:
        node.environment |= AUTOMATIC
        node.gate = WorkerGate.of(node)
        node.gate.close()
    cluster.start()
    for warehouse in WAREHOUSES:
        cluster.nodes[0].client().create_bucket(Bucket=warehouse)
        Rest(cluster.nodes[0], warehouse).create_namespace("db")
    return cluster


def working(nodes):
    return [node for node in nodes if node.gate.holds_a_job()]


def compactions(table):
    return [each for each in table.refresh().metadata["snapshots"] if each["summary"]["operation"] == "replace"]


def test_jobs_spread_over_the_nodes_and_survive_the_loss_of_one(make_cluster):
    cluster = start_with_closed_gates(make_cluster(flags=["--metrics-public", "--metadata-groups", "2"]))
    first = cluster.nodes[0]
    tables = [small_files(first, warehouse) for warehouse in WAREHOUSES[:3]]
    wait_for(lambda: len(working(cluster.nodes)) == 3)
    tables.append(small_files(first, WAREHOUSES[3], files=2))
    request = TableAdmin(first).start("compact", tables[3].full_name)
    wait_for(lambda: len(working(cluster.nodes)) == 4)
    assert len(TableAdmin(first).tables()) == 4

    victim = cluster.nodes[TableAdmin(cluster.nodes[1]).poll(request)["node"] - 1]
    victim.kill()
    for node in cluster.nodes:
        node.gate.open()
    survivor = cluster.living()[0]
    admin = TableAdmin(survivor)
    cluster.wait_until(lambda: cluster.drives_in() == 6, 60)
    result = admin.wait(request)
    assert result["outcome"] == "changed" and result["node"] != victim.number
    for table in tables:
        await_run(admin, table, "compact")
        table.connect(survivor)
        assert len(compactions(table)) == len(table.files()) == 1
    assert [len(table.rows()) for table in tables] == [10, 10, 10, 2]
    assert sum(node.metrics()["firn_table_job_takeovers_total"] for node in cluster.living()) >= 1


def test_the_attempt_of_a_node_that_was_cut_off_cannot_commit(make_cluster):
    try:
        cluster = start_with_closed_gates(make_cluster(network=True, flags=["--metrics-public"]))
    except Unavailable as cause:
        pytest.skip(str(cause))
    table = small_files(cluster.nodes[0], WAREHOUSES[0])
    (stale,) = wait_for(lambda: working(cluster.nodes))
    others = [node for node in cluster.nodes if node is not stale]
    cluster.network.part([stale.number])
    (successor,) = wait_for(lambda: working(others), 90)

    # The successor has not committed, so only the fence stands between the old attempt and the table.
    cluster.network.heal()
    cluster.wait_until(lambda: stale.health("/minio/health/ready") == 200 and cluster.drives_in() == 8, 90)
    stale.gate.open()
    wait_for(lambda: stale.metrics()["firn_table_jobs_running"] == 0)
    assert compactions(table) == []
    assert "another attempt has started" in stale.log_text()

    successor.gate.open()
    admin = TableAdmin(stale)
    await_run(admin, table, "compact")
    assert [run["node"] for run in runs(admin, table, "compact")] == [successor.number]
    assert len(compactions(table)) == 1 and len(table.rows()) == 10


def test_a_node_with_a_wrong_clock_runs_no_job(make_cluster):
    cluster = make_cluster(flags=["--metrics-public"])
    wrong, right = cluster.nodes[0], cluster.nodes[1]
    wrong.set_clock(30 * 86_400)
    wrong.environment |= AUTOMATIC
    # The harness queries the first node, and a node with a wrong clock rejects signed requests.
    cluster.nodes = cluster.nodes[1:] + [wrong]
    cluster.start()
    right.client().create_bucket(Bucket="lake")
    Rest(right, "lake").create_namespace("db")
    wait_for(lambda: "clock" in wrong.log_text())
    table = small_files(right, "lake")
    table.append(rows_of(10))
    admin = TableAdmin(right)
    admin.policy("lake", expire_older_than="7d")

    # Only the node with the wrong clock runs automatic jobs, and to it both snapshots are old.
    passes = 'firn_job_runs_total{job_name="table-jobs"}'
    goal = wrong.metrics()[passes] + 20
    wait_for(lambda: wrong.metrics()[passes] >= goal)
    assert len(table.refresh().metadata["snapshots"]) == 2 and admin.history(table.full_name)["history"] == []
