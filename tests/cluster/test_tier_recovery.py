"""A tier after the restore of an older metadata backup, in a cluster with two metadata groups."""

import pytest

from cluster.test_last_resorts import firn as run_on_drives
from cluster.test_last_resorts import forget_metadata
from harness import tiers
from harness.firn import Firn
from harness.tier_trial import FAST, SIZES, TieredBucket, expect_exact, live_bytes, usage, wait_until

make_tier = tiers.make_tier


def restore(cluster, backup):
    assert cluster.stop() == [0] * len(cluster.nodes)
    for node in cluster.nodes:
        forget_metadata(node)
    restored = run_on_drives(cluster.nodes[0], "restore", backup)
    assert restored.returncode == 0, restored.stderr
    cluster.start()
    cluster.wait_until(lambda: cluster.leader().status()["reconciliation"]["state"] == "done", 120)


@pytest.mark.faults_only
@pytest.mark.faults
def test_a_recovery_finds_the_moved_versions_of_each_group(make_cluster, make_tier, tmp_path, rng):
    cluster = make_cluster(flags=[*FAST, "--metadata-groups", "2"]).start()
    node = cluster.nodes[1]
    tier = make_tier().add(node)
    buckets = [TieredBucket(node, tier, rng, name, retries=5) for name in ("first", "second")]
    for bucket in buckets:
        early = [bucket.put(f"early/{size}", size) for size in SIZES]
        for size in SIZES:
            bucket.put("late/key", size)
        bucket.move("early/")
        bucket.await_tiered(early)
    assert {key.split("/")[-2] for key in tier.objects()} == {"00", "01"}
    Firn(node).text("metadata", "backup", tmp_path / "backup")
    backed_up = [dict(bucket.stored) for bucket in buckets]

    for bucket in buckets:
        bucket.put("late/after-the-backup", SIZES[-1])
        bucket.move("late/")
    for bucket in buckets:
        bucket.await_tiered()
    wait_until(lambda: live_bytes(node) == 0, "the local space")
    objects = tier.objects()

    restore(cluster, tmp_path / "backup")
    assert usage(node, tier)["needs_recovery"] and tier.objects() == objects
    # Inline versions still have their bytes in the restored metadata.
    assert Firn(node).json("tier", "recover", tier.name)["versions_repointed"] == len(buckets) * len(SIZES[1:])
    assert not usage(node, tier)["needs_recovery"]

    for bucket, stored in zip(buckets, backed_up, strict=True):
        bucket.stored = stored
        assert bucket.listing().keys() == stored.keys()
    expect_exact(*buckets)
    assert len(objects.keys() - tier.objects().keys()) == len(buckets), "the versions written after the backup"
    cluster.wait_until_whole(120)
    for reader in cluster.nodes:
        for bucket in buckets:
            bucket.use(reader)
            bucket.expect_readable()
