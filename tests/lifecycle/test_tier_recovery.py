"""Tiers after the restore of an older metadata backup."""

import shutil
import threading

import pytest
from botocore.exceptions import ClientError
from s3.test_restore_again import restore_and_start

from harness import tiers
from harness.firn import Firn
from harness.tier_proxy import TierProxy
from harness.tier_trial import (
    FAST,
    SIZES,
    TieredBucket,
    expect_exact,
    live_bytes,
    usage,
    wait_until,
)

make_tier = tiers.make_tier


def await_idle_jobs(server):
    """Until the jobs that delete have had several turns."""

    def runs():
        return min(
            job["runs"] for job in Firn(server).json("jobs")["jobs"] if job["name"] in ("tier-delete", "tier-sweep")
        )

    goal = runs() + 6
    wait_until(lambda: runs() >= goal, "the jobs")


def idle_jobs_write_nothing(server):
    applied = server.status()["metadata"]["applied_index"]
    await_idle_jobs(server)
    return server.status()["metadata"]["applied_index"] == applied


def test_versions_survive_copies_a_new_drive_and_a_metadata_restore(make_server, make_tier, tmp_path, rng):
    server = make_server(flags=FAST).start()
    tier, firn = make_tier().add(server), Firn(server)
    bucket = TieredBucket(server, tier, rng)
    packed = [bucket.put(f"early/{number}", 30_000) for number in range(8)]
    restored = bucket.put("early/restored", SIZES[-1])
    bucket.move("early/")
    bucket.await_tiered()
    bucket.restore(restored, days=3600)
    wait_until(lambda: bucket.restore_state(restored) == "restored", "the restore")
    late = [bucket.put(f"late/{size}", size) for size in SIZES]
    shared = bucket.copy(late[-1], "shared")
    firn.text("metadata", "backup", tmp_path / "backup")
    backed_up = dict(bucket.stored)

    # After the backup, all extents are freed, the pack is replaced, and the restored copy ends.
    bucket.move("late/")
    bucket.restore(restored, days=1)
    for version in [shared, *packed[1:-1]]:
        bucket.delete(version)
    bucket.put("late/new", SIZES[-1])
    bucket.await_tiered()
    wait_until(lambda: live_bytes(server) == 0, "the local space")
    wait_until(lambda: tier.metric(server, "firn_tier_repacked_bytes_total") > 0, "the repack")
    source = bucket.put("late/source", SIZES[1])
    bucket.copy(source, "copy-before")
    bucket.await_tiered([source])
    bucket.copy(source, "copy-after")
    bucket.delete(source)
    assert server.stop() == 0
    shutil.rmtree(server.drives[5])
    server.drives[5].mkdir()
    server.start().wait_until_whole()
    expect_exact(bucket)

    objects = tier.objects()
    restore_and_start(server, tmp_path / "backup")
    await_idle_jobs(server)
    assert usage(server, tier)["needs_recovery"] and tier.objects() == objects
    with pytest.raises(ClientError):
        bucket.digest(late[-1])

    # An object that cannot be read may be the only copy of a version, so the recovery does not finish.
    junk = next(iter(objects))[:-30] + "f" * 30
    tier.s3.put_object(Bucket=tier.bucket, Key=junk, Body=b"damaged")
    assert firn.run("tier", "recover", tier.name).returncode != 0
    assert usage(server, tier)["needs_recovery"]
    tier.s3.delete_object(Bucket=tier.bucket, Key=junk)
    firn.json("tier", "recover", tier.name)
    assert not usage(server, tier)["needs_recovery"]

    bucket.stored, bucket.deleted = backed_up, set()
    for version in packed[1:-1]:  # Their pack was deleted after the backup.
        bucket.delete(version)
    assert bucket.listing().keys() == bucket.stored.keys()
    expect_exact(bucket)
    wait_until(lambda: idle_jobs_write_nothing(server), "a pause in the writes")


@pytest.mark.faults_only
@pytest.mark.faults
def test_a_backup_from_before_the_tier_deletes_nothing_when_it_is_added_again(make_server, make_tier, tmp_path, rng):
    server, tier = make_server(flags=FAST).start(), make_tier()
    bucket = TieredBucket(server, tier, rng)
    bucket.put("key", SIZES[-1])
    Firn(server).text("metadata", "backup", tmp_path / "backup")
    tier.add(server)
    bucket.move()
    bucket.await_tiered()
    wait_until(lambda: live_bytes(server) == 0, "the local space")
    restore_and_start(server, tmp_path / "backup")
    tier.add(server)
    empty = tiers.Tier(tier.remote, "EMPTY", "empty").add(server)
    wait_until(lambda: not usage(server, empty)["needs_recovery"], "the check of the empty tier")
    await_idle_jobs(server)
    assert usage(server, tier)["needs_recovery"] and len(tier.objects()) == 1
    assert Firn(server).json("tier", "recover", tier.name)["versions_repointed"] == 1
    expect_exact(bucket)
    assert Firn(server).status_when(lambda status: status["objects_below_full_redundancy"] == 0)


@pytest.mark.faults_only
@pytest.mark.faults
def test_a_recovery_finds_a_copy_made_behind_its_walk_and_keeps_a_last_local_copy(
    make_server, make_tier, tmp_path, rng
):
    server, tier = make_server(flags=FAST).start(), make_tier()
    with TierProxy(tier.remote) as proxy:
        bucket = TieredBucket(server, tier.add(server, url=proxy.url), rng)
        restored = bucket.put("early/restored", SIZES[-1])
        bucket.move("early/")
        bucket.await_tiered()
        (probed,) = tier.objects()
        wait_until(lambda: live_bytes(server) == 0, "the local space")
        bucket.restore(restored, days=3600)
        wait_until(lambda: bucket.restore_state(restored) == "restored", "the restore")
        local_bytes = live_bytes(server)
        moved = bucket.put("late/moved", SIZES[-1])
        Firn(server).text("metadata", "backup", tmp_path / "backup")
        bucket.move("late/")
        bucket.await_tiered()
        wait_until(lambda: live_bytes(server) == local_bytes, "the local space")
        restore_and_start(server, tmp_path / "backup")
        bucket.s3.delete_bucket_lifecycle(Bucket=bucket.name)
        tier.s3.delete_object(Bucket=tier.bucket, Key=probed)

        walking, copied = threading.Event(), threading.Event()

        def hold_the_walk(request):
            if request.path.endswith(probed):
                walking.set()
                copied.wait(120)

        proxy.script = hold_the_walk
        with Firn(server).start("tier", "recover", tier.name) as recovery:
            assert walking.wait(120)
            copy = bucket.copy(moved, "copy")
            bucket.delete(moved)
            copied.set()
            assert recovery.communicate(timeout=120) and recovery.returncode == 0
        assert list(bucket.tiered()) == [copy]
        expect_exact(bucket)
