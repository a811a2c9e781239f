"""Crashes during transitions, restores and deletes: every version stays readable, and the tier ends up exact."""

import collections
import time

import pytest

from harness import tiers
from harness.failing_drives import DriveSet, Unavailable
from harness.firn import Firn
from harness.tier_trial import FAST, Churn, TieredBucket, expect_exact, wait_until

make_tier = tiers.make_tier

REMOTES = ["firn", pytest.param("minio", marks=[pytest.mark.engines, pytest.mark.faults_only])]


def run_trial(server, tier, rng, rounds, crash):
    """`crash` ends processes at a random moment, and returns when they may start again."""
    tier.add(server)
    bucket = TieredBucket(server, tier, rng)
    bucket.move()
    acknowledged = collections.Counter()
    for _ in range(rounds):
        with Churn(bucket, rng.random()) as churn:
            churn.await_each_kind()
            time.sleep(rng.uniform(0, 1.5))
            crash()
        acknowledged += churn.acknowledged
        for process in tier.remote, server:
            if not process.is_running():
                process.start()
        bucket.expect_readable()
    bucket.await_tiered()
    wait_until(lambda: all(bucket.restore_state(version) == "none" for version in bucket.stored), "the restores")
    expect_exact(bucket)
    print(f"{rounds} crashes, acknowledged: {dict(acknowledged)}")
    return bucket


@pytest.mark.faults
@pytest.mark.parametrize("kind", REMOTES)
def test_kill_9_loses_no_version_and_leaks_no_tier_object(make_server, make_tier, rng, full, kind):
    server, tier = make_server(flags=FAST).start(), make_tier(kind, versioned=True)
    victims = [[server], [server], [server, tier.remote]]

    def crash():
        for process in rng.choice(victims):
            process.kill()

    bucket = run_trial(server, tier, rng, 25 if full else 2, crash)
    if full:
        for version in bucket.listing():
            bucket.delete(version)
        bucket.s3.delete_bucket_lifecycle(Bucket=bucket.name)
        wait_until(lambda: Firn(server).run("tier", "remove", tier.name).returncode == 0, "the last deletions")
        assert tier.versions() == []


@pytest.mark.faults
@pytest.mark.parametrize("kind", REMOTES)
def test_power_cuts_lose_no_version_and_leak_no_tier_object(make_server, make_tier, tmp_path, rng, full, kind):
    try:
        drives = DriveSet(tmp_path, "cache", "xfs")
    except Unavailable as cause:
        pytest.skip(str(cause))
    server = make_server(drives=drives.directories, flags=FAST)

    def crash():
        drives.cut()
        server.kill()
        drives.detach()
        drives.attach()

    try:
        run_trial(server.start(), make_tier(kind), rng, 8 if full else 1, crash)
    finally:
        server.kill()
        drives.close()
        drives.remove()


@pytest.mark.faults_only
@pytest.mark.faults
def test_the_next_leader_continues_the_work_of_a_killed_one(make_cluster, make_tier, rng):
    cluster = make_cluster(flags=[*FAST, "--metadata-groups", "2"]).start()
    tier = make_tier().add(cluster.nodes[0])
    buckets = [TieredBucket(cluster.nodes[0], tier, rng, name, retries=5) for name in ("first", "second")]
    # Only the second group has objects so far, and the first must stay open when the removal fails.
    buckets[1].put("key", 40_000)
    buckets[1].move()
    buckets[1].await_tiered()
    buckets[1].s3.delete_bucket_lifecycle(Bucket="second")
    wait_until(lambda: "still holds" in Firn(cluster.nodes[1]).run("tier", "remove", tier.name).stderr, "the error", 30)
    for bucket in buckets:
        bucket.move()
    for _ in range(3):
        leader = cluster.leader()
        for bucket in buckets:
            bucket.use(rng.choice([node for node in cluster.nodes if node is not leader]))
        with Churn(buckets[0], rng.random()) as first, Churn(buckets[1], rng.random()) as second:
            first.await_each_kind()
            second.await_each_kind()
            leader.kill()
            for churn in first, second:
                churn.acknowledged.clear()
                churn.await_each_kind()
        leader.start()
        cluster.wait_until_whole(180)
    for bucket in buckets:
        bucket.await_tiered()
    expect_exact(*buckets)
    assert {key.split("/")[-2] for key in tier.objects()} == {"00", "01"}
