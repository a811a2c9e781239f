"""First syncs and resyncs under writes, kills and changes of the writer."""

import datetime
import itertools
import re
import shutil
import subprocess
import time

import pytest

from harness.cluster import clock_of
from harness.lifecycle_rules import PAST, SHORT_DAY, put_rules, rule
from harness.site_following import (
    METRICS,
    PAGE_ROWS,
    RECEIVED,
    History,
    PageGate,
    assert_equal,
    await_problem,
    counter,
    fill,
    listing,
    live_bytes,
    replica_row,
)
from harness.site_proxy import CUT, FLIP, HANG, LOSE, proxy_for  # noqa: F401
from harness.sites import Site, eventually, make_site  # noqa: F401


def create_pages(site, rng, pages, versions=1):
    """The bucket "data" with 16 objects in each of that many pages of a scan. Returns the keys.

    Noncurrent delete markers fill the pages. With one version, versioning is then suspended, so writes replace objects.
    """
    def set_versioning(status):
        site.s3.put_bucket_versioning(Bucket="data", VersioningConfiguration={"Status": status})

    site.s3.create_bucket(Bucket="data")
    set_versioning("Enabled")
    keys = [f"key-{i:03}" for i in range(16 * pages // versions)]
    for _ in range(versions):
        for _ in range(PAGE_ROWS // 16 - 1):
            site.s3.delete_objects(Bucket="data", Delete={"Objects": [{"Key": key} for key in keys], "Quiet": True})
        if versions == 1:
            set_versioning("Suspended")
        fill(site, "data", {key: rng.randbytes(200_000) for key in keys})
    return keys


@pytest.mark.faults_only
def test_a_sync_outlasts_the_log_and_resumes_after_kills(make_site, proxy_for, seed, rng):  # noqa: F811
    east, west = make_site("east", flags=METRICS), make_site("west")
    proxy = proxy_for(east)
    slow_pages = 8
    keys = create_pages(east, rng, 5 + slow_pages)
    gate = PageGate(proxy)
    faults = [proxy.once("settings", LOSE), proxy.once("settings", FLIP), proxy.once("log", CUT)]
    history = History(east, "data", keys[::8], seed).start()
    try:
        east.add(west)
        gate.step()
        eventually(lambda: replica_row(west, "data")["sync"]["versions"] > 0)
        first_page_requests = gate.arrivals[gate.requests[0]]
        west.server.restart()
        gate.step()
        east.server.flags += ["--change-log-age", "5s"]
        east.server.restart()
        gate.step()
        for _ in range(slow_pages):
            time.sleep(1.3)  # Together longer than the log's age and the interval of its trimming.
            gate.step()
        assert (replica_row(west, "data")["state"], listing(west, "data")) == ("syncing", None)
        gate.open()
        eventually(lambda: listing(west, "data") is not None, explain=west.status)
    finally:
        history.stop()
    assert all(fault.is_set() for fault in faults)
    assert_equal("data", east, west)
    assert proxy.calls["begin-sync"] == 1
    assert gate.arrivals[gate.requests[0]] == first_page_requests


def around_scan_key(gate, keys):
    """Lets the scan read one more page. Returns the last key of that page and its neighbours."""
    at = keys.index(re.search(rb"key-\d{3}", gate.step())[0].decode())
    return keys[at - 1:at + 2]


def test_versions_removed_around_the_scan_key_return_nowhere(make_site, proxy_for, rng):  # noqa: F811
    east, west, north = make_site("east", flags=SHORT_DAY), make_site("west"), make_site("north")
    proxy = proxy_for(east)
    keys = create_pages(east, rng, 4, versions=3)  # So pages end within a key.
    east.add(north)
    east.settle()
    gate = PageGate(proxy)
    east.add(west)
    north.server.kill()

    deleted = around_scan_key(gate, keys)
    for key in deleted:
        for version in east.s3.list_object_versions(Bucket="data", Prefix=key)["Versions"]:
            east.s3.delete_object(Bucket="data", Key=key, VersionId=version["VersionId"])
    expired = around_scan_key(gate, keys)
    put_rules(east.s3, "data", *(rule(key, key, Expiration={"Date": PAST}) for key in expired))
    eventually(lambda: not set(expired) & set(listing(east, "data")))
    gate.open()
    east.settle(west)
    north.server.start()
    assert_equal("data", east, west, north)
    assert set(listing(west, "data")) == set(keys) - {*deleted, *expired}


def test_a_trimmed_log_leads_to_a_resync_that_fetches_only_new_bytes(make_site, proxy_for, rng):  # noqa: F811
    east, west = make_site("east", flags=[*METRICS, "--change-log-age", "1s"]), make_site("west", flags=METRICS)
    proxy = proxy_for(east)
    east.s3.create_bucket(Bucket="data")
    fill(east, "data", {key: rng.randbytes(100_000) for key in ("kept", "replaced", "deleted")})
    fill(east, "data", {f"many-{i}": b"%03d" % i for i in range(300)})  # More than one page of the old bucket.
    east.add(west)
    east.settle()
    before, received = listing(west, "data"), counter(west, RECEIVED)

    proxy.cut()
    fill(east, "data", {key: rng.randbytes(100_000) for key in ("replaced", "new")})
    east.s3.delete_object(Bucket="data", Key="deleted")
    eventually(lambda: counter(east, "firn_change_log_consumers_lost_total") > 0)
    gate = PageGate(proxy)
    proxy.heal()
    gate.waiting()
    assert listing(west, "data") == before
    gate.open()
    assert_equal("data", east, west)
    assert counter(west, RECEIVED) - received == 200_000

    west.firn.json("site", "resync", "--bucket", "data", "--refetch")
    eventually(lambda: counter(west, RECEIVED) - received == 500_900)
    assert_equal("data", east, west)


@pytest.mark.faults_only
def test_a_scan_continues_from_a_new_writer(make_site, proxy_for, seed, rng):  # noqa: F811
    east, west, north = make_site("east"), make_site("west"), make_site("north")
    old, new = proxy_for(east), proxy_for(north)
    keys = create_pages(east, rng, 6)
    east.add(north)
    east.settle()
    gate = PageGate(old)
    east.add(west)
    gate.step()
    gate.step()
    eventually(lambda: len(north.replicas("west", "data")) == 1)
    east.firn.json("site", "switchover", "north")
    east.server.kill()
    history = History(north, "data", keys[::4], seed).start()
    try:
        eventually(lambda: listing(west, "data") is not None, explain=west.status)
    finally:
        history.stop()
        gate.open()
    assert_equal("data", north, west)
    assert new.calls["begin-sync"] == 0


@pytest.mark.faults_only
def test_the_trimmed_log_of_another_replica_discards_no_scan(make_site, proxy_for, rng):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    north = make_site("north", flags=[*METRICS, "--change-log-age", "1s"])
    writer, replica = proxy_for(east), proxy_for(north)
    create_pages(east, rng, 3)
    east.add(north)
    east.settle()
    gate = PageGate(writer)
    east.add(west)
    gate.step()
    west.server.kill()
    losses = counter(north, "firn_change_log_consumers_lost_total")
    east.s3.put_object(Bucket="data", Key="key-000", Body=b"trimmed at north")
    east.settle(north)
    eventually(lambda: counter(north, "firn_change_log_consumers_lost_total") > losses)
    east.server.kill()
    west.server.start()
    eventually(lambda: "its change log is trimmed, and the writer is unreachable" in west.server.log_text())
    gate.open()
    east.server.start()
    assert_equal("data", east, west)
    assert (writer.calls["begin-sync"], replica.calls["begin-sync"]) == (2, 0)


@pytest.mark.faults_only
def test_a_writer_on_older_drives_changes_nothing_until_a_resync(make_site, tmp_path):  # noqa: F811
    east, west = make_site("east", flags=["--change-log-age", "1s", *METRICS]), make_site("west")
    east.s3.create_bucket(Bucket="data")
    east.s3.put_object(Bucket="data", Key="common", Body=b"common")
    east.add(west)
    east.settle()
    assert east.server.stop() == 0
    subprocess.run(["cp", "-a", "--sparse=always", east.server.root, tmp_path / "copy"], check=True)
    east.server.start()
    east.s3.put_object(Bucket="data", Key="only-west", Body=b"west")
    east.settle()
    before = listing(west, "data")

    west.server.kill()
    east.server.kill()
    shutil.rmtree(east.server.root)
    (tmp_path / "copy").rename(east.server.root)
    east.server.flags[1] = "10s"
    east.server.start()
    east.firn.json("deletion", "resume")
    fill(east, "data", {f"only-east-{i}": b"east" for i in range(3)})
    west.server.start()
    assert await_problem(west, "data", "firn site resync")["state"] == "diverged"
    eventually(lambda: counter(east, "firn_change_log_consumers_lost_total") > 0)
    time.sleep(7)  # Longer than the follower's backoff.
    assert (replica_row(west, "data")["state"], listing(west, "data")) == ("diverged", before)

    assert west.firn.json("site", "resync", "--bucket", "data")["keeps_own_changes"] is True
    assert_equal("data", east, west)
    assert "only-west" in eventually(lambda: listing(west, "data-returned-1"))


@pytest.mark.faults_only
def test_a_resync_survives_its_leader(make_site, make_cluster, proxy_for, seed, rng):  # noqa: F811
    cluster = make_cluster(flags=["--metadata-groups", "2"]).start()
    east, west = make_site("east"), Site("west", cluster.nodes[0])
    proxy = proxy_for(east)
    keys = create_pages(east, rng, 4)
    east.s3.create_bucket(Bucket="second")
    east.add(west)
    east.settle()
    history = History(east, "data", keys[::4], seed).start()
    try:
        gate = PageGate(proxy)
        Site("west", cluster.nodes[-1]).firn.json("site", "resync", "--bucket", "data", "--refetch")
        gate.step()
        leader = cluster.leader()
        leader.kill()
        gate.open()
        history.await_more(100)
        leader.start()
    finally:
        history.stop()
    assert_equal("data", east, west)
    assert proxy.calls["begin-sync"] == 3


@pytest.mark.faults_only
def test_the_pieces_of_a_version_that_is_deleted_during_a_scan_are_dropped(make_site, proxy_for, rng):  # noqa: F811
    east, west = make_site("east"), make_site("west", flags=[*METRICS, "--reclaim-grace", "1"])
    proxy, calls = proxy_for(east), itertools.count()
    proxy.hook = lambda call, _: HANG if call == "bytes" and next(calls) > 0 else None
    east.s3.create_bucket(Bucket="data")
    east.s3.put_object(Bucket="data", Key="two-pieces", Body=rng.randbytes(1 << 20) * 32)
    east.add(west)
    eventually(lambda: counter(west, "firn_site_transfers_total") == 1)
    assert live_bytes(west) > 16 << 20
    west.server.kill()
    east.s3.delete_object(Bucket="data", Key="two-pieces")
    west.server.start()
    assert_equal("data", east, west)
    eventually(lambda: live_bytes(west) == 0)


@pytest.mark.faults_only
def test_a_replica_keeps_a_locked_version_until_its_own_clock_agrees(make_site, tmp_path):  # noqa: F811
    clock = tmp_path / "clock"
    clock.write_text("-200s")
    east, west = make_site("east"), make_site("west", environment=clock_of(clock))
    east.s3.create_bucket(Bucket="data", ObjectLockEnabledForBucket=True)
    east.add(west)
    east.settle()
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=5)
    version = east.s3.put_object(Bucket="data", Key="locked", Body=b"kept", ObjectLockMode="COMPLIANCE",
                                 ObjectLockRetainUntilDate=until)["VersionId"]
    east.settle()  # The replica must have the version before it is deleted.
    eventually(lambda: east.server.wire().delete("/data/locked", query=[("versionId", version)]).status == 204)
    assert await_problem(west, "data", "still locked")["state"] == "stalled"
    assert set(listing(west, "data")) == {"locked"}
    clock.write_text("+0s")
    assert_equal("data", east, west)
