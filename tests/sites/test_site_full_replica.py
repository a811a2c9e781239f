"""A replica that has run full catches up once the writer has deleted enough."""

import os
import time

import pytest
from botocore.exceptions import ClientError

from harness import tiers
from harness.health import cleared, raised
from harness.lifecycle_rules import keys_of
from harness.returned import await_returned, bucket_names
from harness.sites import Site, contents, eventually, make_site  # noqa: F401
from harness.space import MIB, delete_keys, on_small_volume, put_keys  # noqa: F401

make_tier = tiers.make_tier


@pytest.fixture
def sites(make_site, on_small_volume):  # noqa: F811
    server, _ = on_small_volume
    server.environment["FIRN_RECLAIM_GRACE"] = "1"
    east, west = make_site("east"), Site("west", server.start())
    east.s3.create_bucket(Bucket="lake")
    east.add(west)
    east.settle()
    return east, west


def state(site):
    return site.replicas()[0]["state"]


def listing(site):
    """None while the bucket is unavailable."""
    try:
        return keys_of(site.s3, "lake")
    except ClientError as failure:
        assert failure.response["ResponseMetadata"]["HTTPStatusCode"] == 503
        return None


def overfill(east, count, size):
    """Returns the keys to delete. One more object lies between the stall and the deletions."""
    keys = [f"old{number:05}" for number in range(count)]
    put_keys(east.server, "lake", keys, os.urandom(size))
    eventually(lambda: state(east) == "stalled")
    east.s3.put_object(Bucket="lake", Key="waiting", Body=os.urandom(size))
    return keys


def await_catch_up(east, west):
    """The replica serves its stalled state, nothing, or the writer's final state."""
    stalled, final = listing(west), keys_of(east.s3, "lake")

    def caught_up():
        in_sync = "in_sync" in (state(east), state(west))
        served = listing(west)
        assert served == final if in_sync else served in (stalled, None, final)
        return in_sync

    eventually(caught_up, 240, east.status)
    assert contents(west.s3, "lake") == contents(east.s3, "lake")
    assert east.replicas()[0]["holes"] == 0
    assert bucket_names(west) == bucket_names(east)


def test_a_replica_full_of_small_objects_catches_up(sites):
    east, west = sites
    keys = overfill(east, 4500, 16_000)
    delete_keys(east.s3, "lake", keys[10:])
    await_catch_up(east, west)


@pytest.mark.faults_only
@pytest.mark.parametrize("resync", [False, True])
def test_a_replica_full_of_large_objects_catches_up(sites, resync):
    east, west = sites
    keys = overfill(east, 27, 4 * MIB)
    if resync:
        west.firn.json("site", "resync", "--bucket", "lake")
    delete_keys(east.s3, "lake", keys[2:])
    await_catch_up(east, west)


@pytest.mark.faults_only
@pytest.mark.parametrize("command", [("promote", "--force"), ("remove", "west", "--force")])
def test_an_incomplete_replica_keeps_its_objects_when_the_writer_is_lost(sites, command):
    east, west = sites
    keys = overfill(east, 27, 4 * MIB)
    delete_keys(east.s3, "lake", keys[2:])
    eventually(lambda: west.replicas()[0]["holes"] == 1 and listing(west) is None)
    east.server.kill()
    west.server.restart()
    assert listing(west) is None
    west.firn.json("site", *command)
    assert set(keys[:2]) <= set(listing(west))


@pytest.mark.faults_only
@pytest.mark.parametrize("forks", [False, True])
def test_the_former_writer_keeps_what_an_incomplete_replica_was_promoted_without(sites, forks):
    east, west = sites
    keys = overfill(east, 27, 4 * MIB)
    skipped = east.s3.get_object(Bucket="lake", Key="waiting")["Body"].read()
    delete_keys(east.s3, "lake", keys[2:])
    eventually(lambda: west.replicas()[0]["holes"] == 1 and listing(west) is None)
    west.server.kill()
    if forks:
        east.s3.put_object(Bucket="lake", Key="late", Body=b"rows")
    east.server.kill()
    west.server.start()
    west.firn.json("site", "promote", "--force")
    raised(west.server, "versions_missing", "lake")
    east.server.start()
    kept, _ = await_returned(east, "lake-returned-1")
    assert {row["Key"] for row in kept} == ({"waiting", "late"} if forks else {"waiting"})
    assert east.s3.get_object(Bucket="lake-returned-1", Key="waiting")["Body"].read() == skipped
    west.firn.json("site", "resume")
    cleared(west.server, "versions_missing")
    west.firn.json("site", "switchover", "east")
    east.s3.put_object(Bucket="lake", Key="back", Body=b"rows")


@pytest.mark.faults_only
def test_a_second_promotion_does_not_make_the_first_writer_drop_the_skipped_versions(sites, make_site):  # noqa: F811
    (east, west), north = sites, make_site("north")
    east.add(north)
    east.settle()
    north.server.kill()
    keys = [f"old{number}" for number in range(27)]
    put_keys(east.server, "lake", keys, os.urandom(4 * MIB))
    raised(east.server, "replica_stopped", "west/lake")
    east.s3.put_object(Bucket="lake", Key="waiting", Body=os.urandom(4 * MIB))
    delete_keys(east.s3, "lake", keys[2:])
    eventually(lambda: any(row["holes"] for row in west.replicas()) and listing(west) is None)
    east.server.kill()
    west.firn.json("site", "promote", "--force")
    north.server.start()
    eventually(lambda: {row["site"]: row["state"] for row in west.replicas()}["north"] == "in_sync")
    west.server.kill()
    north.firn.json("site", "promote", "--force")
    east.server.start()
    assert "waiting" in {row["Key"] for row in await_returned(east, "lake-returned-1")[0]}


@pytest.mark.faults_only
def test_a_bucket_that_is_only_slightly_smaller_keeps_serving_its_last_state(sites):
    east, west = sites
    east.s3.create_bucket(Bucket="other")
    body = os.urandom(4 * MIB)
    east.s3.put_object(Bucket="other", Key="key", Body=body)
    east.settle()
    put_keys(east.server, "lake", [f"old{number}" for number in range(27)], body)
    raised(east.server, "replica_stopped", "west/lake")
    east.s3.put_object(Bucket="other", Key="key", Body=body[1:])
    raised(east.server, "replica_stopped", "west/other")
    time.sleep(130)  # A catch-up would begin once no deleted data can give space back.
    assert west.s3.get_object(Bucket="other", Key="key")["Body"].read() == body


def stall(east, west, buckets):
    """Writes 4 MiB to each bucket in turn, until the replica lacks one object of each."""
    for number in range(40):
        key = f"hot{number}"
        for bucket in buckets:
            east.s3.put_object(Bucket=bucket, Key=key, Body=os.urandom(4 * MIB))
        eventually(lambda key=key, buckets=buckets: all(
            key in keys_of(west.s3, each) or east.replicas(bucket=each)[0]["state"] == "stalled" for each in buckets))
        buckets = [each for each in buckets if key in keys_of(west.s3, each)]
        if not buckets:
            return
    pytest.fail("the replica did not run full")


@pytest.mark.faults_only
def test_small_buckets_catch_up_together(sites):
    east, west = sites
    buckets = [f"small{number}" for number in range(5)]
    for bucket in buckets:
        east.s3.create_bucket(Bucket=bucket)
    east.settle()
    stall(east, west, buckets)
    for bucket in buckets:
        delete_keys(east.s3, bucket, keys_of(east.s3, bucket))
    east.settle(seconds=400)


@pytest.mark.faults_only
def test_deleting_tiered_objects_begins_no_catch_up(sites, make_tier):
    east, west = sites
    west.server.flags += ["--lifecycle-day", "1"]
    west.server.restart()
    for site in sites:
        make_tier().add(site.server)
    east.s3.put_bucket_lifecycle_configuration(
        Bucket="lake", LifecycleConfiguration={"Rules": [tiers.transition_rule("COLD", "old")]})
    old = [f"old{number}" for number in range(12)]
    put_keys(east.server, "lake", old, os.urandom(4 * MIB))
    east.settle()
    eventually(lambda: {row["StorageClass"] for row in west.s3.list_objects_v2(Bucket="lake")["Contents"]} == {"COLD"})
    time.sleep(75)  # Until their segments can be reused.
    stall(east, west, ["lake"])
    delete_keys(east.s3, "lake", old)
    # A catch-up would begin once no deleted data can give space back, and would make the bucket unavailable.
    # The listing may change without one: a rewritten segment can make room for the one missing object.
    for _ in range(130):
        assert listing(west) is not None
        time.sleep(1)
