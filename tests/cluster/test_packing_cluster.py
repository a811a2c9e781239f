"""Packing in a cluster: its space, and restores after the cluster has changed."""

import pytest

from cluster.test_growth import settled
from harness.firn import Firn
from harness.packing import (
    FLAGS,
    KIB,
    SmallObjects,
    assert_healthy,
    await_extents,
    await_kept_packs,
    packed,
    reconciliation,
    restore,
    set_packing,
)
from harness.tier_trial import live_bytes


def pack(cluster, versions):
    cluster.stop()
    set_packing(cluster.nodes)
    cluster.start()
    cluster.wait_until(lambda: packed(*cluster.nodes) >= versions, 180)


def start(nodes):
    for node in nodes:
        node.launch()
    for node in nodes:
        node.await_ready()


@pytest.mark.faults
def test_six_nodes_pack_each_group_and_restore_a_backup_from_before(make_cluster, rng, tmp_path):
    cluster = make_cluster(nodes=6, drives=1, flags=[*FLAGS, "--metadata-groups", "2"]).start()
    node = cluster.nodes[0]
    buckets = [SmallObjects(node, rng, name) for name in ("first", "second")]
    for bucket in buckets:
        bucket.put("key", [2 * KIB, 16 * KIB, 17_000, 64 * KIB] * 15)
    Firn(node).text("metadata", "backup", tmp_path / "backup")
    pack(cluster, 120)
    await_extents(node, 2)
    size = sum(bucket.size() for bucket in buckets)
    cluster.wait_until(lambda: 1.5 * size < live_bytes(node) < 1.55 * size, 60)
    assert [bucket.wrong() for bucket in buckets] == [[], []]

    restore(cluster.nodes, tmp_path / "backup")
    cluster.start()
    cluster.wait_until(lambda: reconciliation(node) == "done", 180)
    cluster.wait_until_whole(120)
    await_extents(node, 2)
    assert [bucket.wrong() for bucket in buckets] == [[], []]
    assert_healthy(node)


@pytest.mark.faults_only
@pytest.mark.faults
@pytest.mark.parametrize("late", [False, True])
def test_a_restore_keeps_the_packs_for_the_added_nodes_that_hold_them(make_cluster, rng, tmp_path, late):
    cluster = make_cluster(nodes=3, room=6, flags=FLAGS).start()
    node = cluster.nodes[0]
    objects = SmallObjects(node, rng)
    objects.put("key", [100_000] * 120)
    Firn(node).text("metadata", "backup", tmp_path / "backup")
    for _ in range(3):
        cluster.add_node().await_ready(60)
    cluster.wait_until_whole()
    cluster.wait_until(lambda: settled(node.status()), 180)
    pack(cluster, 120)
    await_extents(node, 3)

    restore(cluster.nodes, tmp_path / "backup")
    for each in cluster.nodes if late else []:
        each.flags = [*each.flags, "--rebuild-after", "1"]
    start(cluster.nodes[:3])
    if late:
        await_kept_packs(cluster.nodes[:3], "too few shards")
        assert "not recovered yet" in Firn(node).refused("retire-node", "2", "--accept-loss")
    else:
        cluster.wait_until(lambda: reconciliation(node) in ("waiting_for_nodes", "done"), 180)
        assert reconciliation(node) == "waiting_for_nodes"
    start(cluster.nodes[3:])
    cluster.wait_until(lambda: reconciliation(node) == "done" and objects.wrong() == [], 180)
