"""Restores, repacks and deletions in a tier."""

import hashlib
import pathlib

import pytest

from harness import tiers
from harness.firn import Firn
from harness.tier_trial import (
    FAST,
    SIZES,
    TieredBucket,
    expect_exact,
    flags,
    live_bytes,
    usage,
    wait_until,
)

make_tier = tiers.make_tier


@pytest.fixture
def make_bucket(make_server, make_tier, rng):
    def make(server_flags=FAST, **options):
        server = make_server(flags=server_flags).start()
        return TieredBucket(server, make_tier(**options).add(server), rng)

    return make


def unread_bytes(port):
    """The most that a client has sent on one connection to this local port, and that the server has not read."""
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return max(int(row[4].split(":")[1], 16) for row in rows if int(row[1].split(":")[1], 16) == port)


def test_the_tier_object_outlives_a_restore_with_a_kill_at_each_step(make_bucket):
    bucket = make_bucket()
    server, tier = bucket.server, bucket.tier
    versions = [bucket.put(f"key-{size}", size) for size in SIZES]
    bucket.move()
    bucket.await_tiered()
    wait_until(lambda: live_bytes(server) == 0, "the local space")
    objects = tier.objects()

    def await_all(state):
        wait_until(lambda: all(bucket.restore_state(version) == state for version in versions), state)

    tier.stop()
    for version in versions:
        assert bucket.restore(version, days=3600)["ResponseMetadata"]["HTTPStatusCode"] == 202
    server.restart()
    await_all("ongoing")
    tier.start()
    await_all("restored")
    server.restart()
    tier.stop()
    bucket.expect_readable()
    for version in versions:
        assert bucket.restore(version, days=1)["ResponseMetadata"]["HTTPStatusCode"] == 200
    server.restart()
    await_all("none")
    tier.start()
    server.restart()
    wait_until(lambda: live_bytes(server) == 0, "the space of the copies")
    expect_exact(bucket)
    assert tier.objects() == objects


def test_a_delete_during_an_outage_and_a_late_put_leave_nothing_in_a_versioned_tier(make_bucket):
    bucket = make_bucket(versioned=True)
    server, tier = bucket.server, bucket.tier
    deleted = bucket.put("deleted", SIZES[-1])
    bucket.move()
    bucket.await_tiered()
    (key,) = tier.objects()
    stored = tier.s3.get_object(Bucket=tier.bucket, Key=key)["Body"].read()

    def deletion_has_failed():
        return any(job["name"] == "tier-delete" and job["failures"] for job in Firn(server).json("jobs")["jobs"])

    tier.stop()
    attempts = tier.requests(server, "PUT")
    bucket.put("kept", SIZES[-1])
    bucket.delete(deleted)
    wait_until(deletion_has_failed, "a failed deletion")
    wait_until(lambda: tier.requests(server, "PUT") > attempts, "a failed upload")
    wait_until(lambda: usage(server, tier)["pending_deletions"] >= 2, "both objects in the deletion queue")
    assert tier.metric(server, "firn_tier_deleted_objects_total") == 0
    server.restart()
    bucket.expect_readable()
    tier.start()
    bucket.await_tiered()
    expect_exact(bucket)
    assert key not in dict(tier.versions())

    tier.s3.put_object(Bucket=tier.bucket, Key=key, Body=stored)
    expect_exact(bucket)
    assert tier.metric(server, "firn_tier_orphans_total") >= 1 and len(tier.versions()) == 1


@pytest.mark.faults_only
@pytest.mark.faults
def test_an_upload_whose_sender_was_killed_is_deleted_without_a_sweep(make_bucket):
    bucket = make_bucket(flags(tier_sweep_period=3600), versioned=True)
    server, tier = bucket.server, bucket.tier
    bucket.put("key", 20_000)
    tier.hang()
    bucket.move()
    wait_until(lambda: unread_bytes(tier.remote.port) > 20_000, "the PUT")
    server.kill()
    tier.resume()
    wait_until(tier.objects, "the late object")
    (late,) = tier.objects()
    server.start()
    bucket.await_tiered()
    expect_exact(bucket)
    assert late not in tier.objects()


@pytest.mark.faults_only
@pytest.mark.faults
def test_a_half_empty_pack_is_replaced_while_another_tier_hangs(make_bucket, make_tier, rng):
    bucket = make_bucket()
    server, tier = bucket.server, bucket.tier
    other = TieredBucket(server, make_tier(name="ARCHIVE").add(server), rng, "other")
    waiting = [other.put("restored", SIZES[-1]), other.put("deleted", SIZES[-1])]
    other.move()
    for number in range(20):
        bucket.put(f"key-{number}", 30_000)
    bucket.move()
    other.await_tiered()
    bucket.await_tiered()
    packs = tier.objects()
    assert len(packs) < 10

    other.tier.hang()
    other.restore(waiting[0])
    other.delete(waiting[1])
    for number, version in enumerate(list(bucket.stored)):
        if number % 5:
            bucket.delete(version)
    wait_until(lambda: usage(server, tier)["stored_bytes"] < 2 * 4 * 30_000, "the repack")
    kept = next(iter(bucket.stored))
    bucket.restore(kept, days=3600)
    wait_until(lambda: bucket.restore_state(kept) == "restored", "the restore")
    expect_exact(bucket)
    assert sum(tier.objects().values()) < sum(packs.values()) / 2
    assert other.restore_state(waiting[0]) == "ongoing"


def test_a_restore_of_a_missing_tier_object_ends_without_a_copy(make_bucket):
    bucket = make_bucket()
    server, tier = bucket.server, bucket.tier
    version = bucket.put("key", SIZES[1])
    bucket.move()
    bucket.await_tiered()
    tier.s3.delete_object(Bucket=tier.bucket, Key=next(iter(tier.objects())))
    bucket.restore(version, days=3600)
    wait_until(lambda: bucket.restore_state(version) == "none", "the end of the restore")
    assert tier.metric(server, "firn_tier_failed_restores_total") == 1


@pytest.mark.faults_only
@pytest.mark.faults
def test_an_open_reader_keeps_the_tier_object_of_a_deleted_version(make_bucket):
    bucket = make_bucket()
    server, tier = bucket.server, bucket.tier
    # Larger than the buffers between the server and this client.
    version, later = bucket.put("read", 32 << 20), bucket.put("later", SIZES[-1])
    digest = bucket.stored[version]
    bucket.move()
    bucket.await_tiered()
    wait_until(lambda: live_bytes(server) == 0, "the local space")
    body = bucket.s3.get_object(**bucket.address(version))["Body"]
    bucket.delete(version)
    # The copy lasts two to three seconds, so the deletion is overdue at its end.
    bucket.restore(later, days=2)
    wait_until(lambda: bucket.restore_state(later) == "none", "the end of the copy")
    assert len(tier.objects()) == 2
    assert hashlib.md5(body.read()).hexdigest() == digest
    expect_exact(bucket)


@pytest.mark.faults_only
@pytest.mark.faults
def test_a_version_above_256_mib_spans_tier_objects(make_bucket):
    bucket = make_bucket()
    body = bucket.rng.randbytes(1 << 20) * 257 + b"end"
    version = "large", bucket.s3.put_object(Bucket=bucket.name, Key="large", Body=body)["VersionId"]
    bucket.move()
    bucket.await_tiered()
    assert len(bucket.tier.objects()) == 2
    seam = 256 << 20
    part = bucket.s3.get_object(**bucket.address(version), Range=f"bytes={seam - 10}-{seam + 9}")["Body"].read()
    assert part == body[seam - 10:seam + 10]
    expect_exact(bucket)
    bucket.restore(version, days=3600)
    wait_until(lambda: bucket.restore_state(version) == "restored", "the restore")
    bucket.tier.stop()
    assert bucket.digest(version) == hashlib.md5(body).hexdigest()
