"""Objects get the right date again after the clock was a year ahead, on one machine and in a cluster."""

import datetime
import time

import pytest

from harness import health
from harness.catalog import Rest, set_property, table_path
from harness.cluster import clock_of
from harness.firn import Firn
from harness.system_tables import AUDIT, FAST, await_rows, load

YEAR = datetime.timedelta(days=365)


def put_and_date(server, key, ahead=datetime.timedelta()):
    """Uploads as a client whose clock is `ahead`. Returns how many days ahead of today the object is dated."""
    when = datetime.datetime.now(datetime.UTC) + ahead
    assert server.wire().put("/lake", when=when).status in (200, 409)
    assert server.wire().put(f"/lake/{key}", b"row", when=when).status == 200
    listing = server.wire().get("/lake", query=[("prefix", key)], when=when)
    modified = datetime.datetime.fromisoformat(listing.text("Contents/LastModified"))
    return round((modified - datetime.datetime.now(datetime.UTC)) / datetime.timedelta(days=1))


def test_one_machine_recovers_without_a_restart_and_replays_the_reset(make_server, tmp_path):
    clock = tmp_path / "clock"
    clock.write_text("+365d")
    server = make_server(environment=clock_of(clock) | {"FAKETIME_NO_CACHE": "1"}).start()
    assert put_and_date(server, "wrong", YEAR) == 365
    clock.with_suffix(".new").write_text("+0d")
    clock.with_suffix(".new").replace(clock)
    assert put_and_date(server, "right") == 0
    dated = server.client().head_object(Bucket="lake", Key="right")["LastModified"]
    server.restart()
    assert server.client().head_object(Bucket="lake", Key="right")["LastModified"] == dated
    assert put_and_date(server, "later") == 0


def test_cluster_recovers_after_all_clocks_were_ahead(make_cluster):
    cluster = make_cluster().start()
    cluster.stop()
    for node in cluster.nodes:
        node.set_clock(int(YEAR.total_seconds()))
        node.launch()
    for node in cluster.nodes:
        node.await_ready()
    cluster.wait_until(lambda: put_and_date(cluster.nodes[0], "wrong", YEAR) == 365, 30)
    cluster.stop()
    for node in cluster.nodes:
        node.set_clock(0)
    cluster.start()
    cluster.wait_until(lambda: put_and_date(cluster.nodes[1], "right") == 0, 30)
    dates = {node.client().head_object(Bucket="lake", Key="right")["LastModified"] for node in cluster.nodes}
    assert len(dates) == 1, "all replicas date it alike"


def test_a_node_that_is_behind_its_peers_repairs_no_system_table(make_cluster):
    cluster = make_cluster(nodes=3, flags=[*FAST, "--audit-table", AUDIT])
    first, second, third = cluster.nodes
    for node in (second, third):
        node.clock_jumps = True
        node.set_clock(0)
    cluster.start()
    first.client().create_bucket(Bucket="raw")
    await_rows(first, AUDIT, lambda row: row["bucket"] == "raw")
    oldest = load(first, AUDIT).snapshots()[0]
    third.set_clock(-600)
    health.raised(third, "clock_skew")
    resumed = Firn(third).json("deletion", "resume")
    assert not resumed["misdated_tables"] and not resumed["table_errors"], "it uses the time of the other two"
    second.set_clock(120)  # Now no two nodes agree.

    def is_refused():
        resumed = Firn(third).json("deletion", "resume")
        assert not resumed["misdated_tables"]
        return "clocks differ" in str(resumed["table_errors"])

    cluster.wait_until(is_refused, 30)
    assert oldest in load(first, AUDIT).snapshots()


@pytest.mark.faults_only
def test_a_node_with_a_wrong_clock_dates_a_table_by_the_time_of_the_others(make_cluster):
    cluster = make_cluster(nodes=3)
    wrong = cluster.nodes[2]
    wrong.clock_jumps = True
    wrong.set_clock(0)
    cluster.start()
    wrong.client().create_bucket(Bucket="lake")
    rest = Rest(wrong, "lake")
    rest.create_namespace("db")
    rest.create_table("events")
    wrong.set_clock(300)
    health.raised(wrong, "clock_skew")
    rest.ok("POST", table_path("events"), set_property("owner"))
    assert abs(rest.metadata("events")["last-updated-ms"] / 1000 - time.time()) < 60
