"""`firn site status` and its metrics never show a replica as better than it is."""

import time

import pytest

from harness import site_proxy, sites
from harness.health import problems, raised
from harness.sites import Site, contents, eventually

make_site, proxy_for = sites.make_site, site_proxy.proxy_for

LAKE = '{bucket="lake",replica="west"}'
LAG = ("lag_changes", "lag_bytes", "lag_seconds")


def now_ms():
    return int(time.time() * 1000)


def replica(site, name="west"):
    (row,) = site.replicas(name, "lake")
    return row


def member(site, name):
    return next(each for each in site.status()["sites"] if each["name"] == name)


def metrics_when(site, name, value):
    return eventually(lambda: (found := site.server.metrics()).get(name) == value and found)


@pytest.fixture
def linked(make_site, proxy_for):
    """The sites east and west with the bucket "lake" in sync, and the proxy in front of each."""
    east, west = (make_site(name, flags=["--metrics-public"]) for name in ("east", "west"))
    proxies = proxy_for(east), proxy_for(west)
    east.s3.create_bucket(Bucket="lake")
    east.s3.put_object(Bucket="lake", Key="first", Body=b"rows")
    east.add(west)
    east.settle()
    return east, west, *proxies


def test_a_replica_warns_of_a_quota_that_would_stop_its_writers(linked):
    east, west, *_ = linked
    east.s3.put_object(Bucket="lake", Key="large", Body=bytes(100_000))
    east.firn.text("quota", "set", "lake", "100000")
    assert "after a switchover" in raised(west.server, "quota_nearly_full", "lake")["message"]


def test_the_lag_is_exact_and_then_unknown_without_contact(linked):
    east, west, to_east, to_west = linked
    assert [replica(west)[field] for field in LAG] == [0, 0, 0]
    to_east.hook = lambda call, body: site_proxy.DROP if call == "log" else None
    to_east.heal()
    before = now_ms()
    east.s3.put_object(Bucket="lake", Key="a", Body=bytes(1000))
    after = now_ms()
    metrics_when(east, "firn_site_lag_changes" + LAKE, 1)
    eventually(lambda: now_ms() > after + 2000)
    east.s3.put_object(Bucket="lake", Key="b", Body=bytes(50_000))
    east.s3.delete_object(Bucket="lake", Key="first")

    for site in (east, west):
        asked, row = now_ms(), replica(site)
        assert row["state"] in ("behind", "stalled")
        assert (row["lag_changes"], row["lag_bytes"]) == (3, 51_000)
        assert (asked - after) // 1000 <= row["lag_seconds"] <= (now_ms() - before) // 1000
    assert "3 changes, 49.8 KiB" in west.firn.text("site", "status")
    measured = metrics_when(east, "firn_site_lag_bytes" + LAKE, 51_000)
    assert measured['firn_site_lag_max_seconds{replica="west"}'] >= 2

    to_east.cut()
    to_west.cut()
    cut = now_ms()
    eventually(lambda: replica(west).get("last_known_lag") == {"changes": 3, "bytes": 51_000}, explain=west.status)
    eventually(lambda: replica(east)["unknown_since_unix_ms"] >= after)
    measured = metrics_when(east, 'firn_site_reachable{peer="west"}', 0)
    assert {name: value for name, value in measured.items() if name.startswith("firn_site_lag")} == {
        "firn_site_lag_known" + LAKE: 0}
    west.server.kill()
    west.server.start()
    for site, other in ((east, west), (west, east)):
        row, peer = replica(site), member(site, other.name)
        assert (row["state"], [row[field] for field in LAG]) == ("unknown", [None] * 3)
        assert after <= row["unknown_since_unix_ms"] == peer["last_contact_unix_ms"] <= cut
        assert not peer["reachable"] and other.url in peer["problem"]
    assert "unknown since 20" in west.firn.text("site", "status")

    to_east.hook = lambda call, body: None
    to_east.heal()
    to_west.heal()
    west.settle()
    assert contents(west.s3, "lake") == contents(east.s3, "lake")


def test_the_writer_shows_what_an_unreachable_replica_has_not_confirmed(linked):
    east, west, to_east, to_west = linked
    assert "backlog" not in replica(east)

    def backlog_without_contact():
        to_west.heal()
        polls = to_west.calls["summary"]
        eventually(lambda: to_west.calls["summary"] > polls + 1)
        to_west.cut()
        return replica(east)["backlog"]

    eventually(lambda: backlog_without_contact() == {"changes": 0, "bytes": 0, "seconds": 0, "sync_pending": False})
    to_east.cut()
    before = now_ms()
    east.s3.put_object(Bucket="lake", Key="a", Body=bytes(1000))
    east.s3.put_object(Bucket="lake", Key="b", Body=bytes(50_000))
    east.s3.delete_object(Bucket="lake", Key="first")
    east.s3.create_bucket(Bucket="new")
    backlog = eventually(lambda: (found := replica(east)["backlog"])["seconds"] > 0 and found)
    assert (backlog["changes"], backlog["bytes"]) == (3, 51_000) and backlog["seconds"] <= (now_ms() - before) // 1000
    assert "backlog" not in replica(west)
    (new,) = eventually(lambda: [row for row in east.replicas("west", "new") if "backlog" in row])
    assert new["backlog"]["sync_pending"]
    text = east.firn.text("site", "status")
    assert "at most 3 changes, 49.8 KiB" in text and "a pending sync and 0 changes" in text
    eventually(lambda: "3 changes and the sync of 1 bucket" in raised(east.server, "site_unreachable")["message"])
    measured = metrics_when(east, "firn_site_backlog_changes" + LAKE, 3)
    assert measured["firn_site_backlog_bytes" + LAKE] == 51_000

    to_east.heal()
    to_west.heal()
    east.settle()
    assert "backlog" not in replica(east)


@pytest.mark.faults_only
def test_the_first_status_after_half_a_minute_of_silence_names_the_site(linked):
    east, _, _, to_west = linked
    assert not problems(east.server, "site_unreachable")
    to_west.hang()
    time.sleep(33)  # A request would start the check.
    codes = [each["code"] for each in problems(east.server)]
    assert "site_unreachable" in codes and "check_failed" not in codes


def test_both_sides_report_a_removal_that_only_one_has_made(linked):
    east, west, to_east, to_west = linked
    to_east.cut()
    assert "--force" in west.firn.refused("site", "remove", "west")
    to_west.cut()  # A poll during the removal would tell east of it.
    west.firn.json("site", "remove", "west", "--force")
    to_west.heal()
    eventually(lambda: "no set of sites" in member(east, "west")["problem"])
    assert replica(east)["state"] == "unknown"
    assert not member(east, "west")["reachable"]

    west.s3.delete_object(Bucket="lake", Key="first")
    west.s3.delete_bucket(Bucket="lake")
    to_east.heal()
    east.firn.json("site", "remove", "west")
    east.add(west)
    east.settle()
    east.firn.json("site", "remove", "west")
    assert west.status()["removed"] and replica(west)["state"] == "unknown"
    assert "this site was removed from the set" in west.firn.text("site", "status")
    assert east.status()["not_replicated"] == [{"name": "lake", "reason": "no other site takes it", "returned": False}]


def test_a_hanging_site_delays_nothing_and_its_removal_frees_the_log(linked, make_site):
    east, west, to_east, to_west = linked
    north = make_site("north")
    east.add(north)
    west.server.kill()
    to_west.target = east.server.endpoint  # The proxy needs a server that accepts its connections.
    to_west.hang()
    for _ in range(5):
        east.s3.put_object(Bucket="lake", Key="big", Body=bytes(100_000))
    east.s3.create_bucket(Bucket="logs")
    east.s3.put_object(Bucket="logs", Key="line", Body=b"text")

    def arrived():
        return [each["Name"] for each in north.s3.list_buckets()["Buckets"]] == ["lake", "logs"]

    eventually(arrived)
    to_west.cut()
    east.settle(north)
    metrics_when(east, 'firn_change_log_held_bytes{group="0"}', 400_000)
    east.firn.json("site", "remove", "west")
    assert metrics_when(east, 'firn_change_log_rows{group="0"}', 0)['firn_change_log_held_bytes{group="0"}'] == 0
    eventually(lambda: [each["name"] for each in north.status()["sites"]] == ["north", "east"])
    eventually(lambda: not any('"west"' in name for name in east.server.metrics() if name.startswith("firn_site_lag")))


@pytest.mark.faults_only
def test_idle_sites_propose_nothing_and_send_no_bindings(linked):
    east, west, to_east, _ = linked
    for number in range(30):
        east.s3.create_bucket(Bucket=f"idle-{number}")
    east.settle()

    def quiet():
        def counters():
            return [site.server.status()["metadata"]["applied_index"] for site in (east, west)]

        before, polls, sent = counters(), to_east.calls["summary"], to_east.response_bytes["summary"]
        eventually(lambda: to_east.calls["summary"] >= polls + 3)
        return counters() == before and to_east.response_bytes["summary"] - sent < 4000

    eventually(quiet)


@pytest.mark.faults_only
def test_clusters_with_several_groups_replicate_across_leader_changes(make_cluster):
    clusters = [make_cluster(name, nodes=4, flags=["--metadata-groups", "3", "--metrics-public"]).start()
                for name in ("east", "west")]
    entries = [next(node for node in cluster.nodes if node is not cluster.leader()) for cluster in clusters]
    east, west = Site("east", entries[0]), Site("west", entries[1])
    buckets = [f"bucket-{number}" for number in range(6)]
    for bucket in buckets[:3]:
        east.s3.create_bucket(Bucket=bucket)
        east.s3.put_object(Bucket=bucket, Key="before", Body=bytes(100_000))
    east.add(west)
    west.settle()

    for cluster, entry in zip(clusters, entries, strict=True):
        leader = cluster.leader()
        (leader if leader is not entry else next(node for node in cluster.nodes if node is not entry)).kill()
    patient = east.server.client(retries=20)
    for bucket in buckets[3:]:
        patient.create_bucket(Bucket=bucket)
    for bucket in buckets:
        patient.put_object(Bucket=bucket, Key="after", Body=b"rows")
    eventually(lambda: west.firn.run("site", "status").returncode == 0)
    for node in clusters[1].living():
        Site("west", node).settle()
    for bucket in buckets:
        assert contents(west.s3, bucket) == contents(east.s3, bucket)
    eventually(lambda: [node.metrics().get('firn_site_buckets{replica="west",state="in_sync"}')
                        for node in clusters[0].living()].count(6) == 1)
