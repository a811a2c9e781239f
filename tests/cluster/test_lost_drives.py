"""Drives and nodes that don't come back: what they held is rebuilt on the others, and nobody has to ask for it."""

import pytest
from cluster.test_cluster import Writers
from cluster.test_growth import assert_no_shard_is_missing, check_all, places, put_some, settled


def are_empty(status, drives):
    counts = places(status)
    return all(counts[drive] == 0 for drive in drives)


def test_what_a_node_held_that_stays_away_is_rebuilt_on_the_others(make_cluster, seed):
    cluster = make_cluster(nodes=5, flags=["--rebuild-after", "3"]).start()
    cluster.nodes[0].client().create_bucket(Bucket="bucket")
    writers = Writers(cluster, "bucket", seed, count=2)
    lost, other, asked = cluster.nodes[4], cluster.nodes[3], cluster.nodes[0]
    try:
        writers.wait_for_more(40)
        lost.kill()
        cluster.wait_until(lambda: are_empty(asked.status(), [9, 10]), 90)
        cluster.wait_until(lambda: asked.below_full_redundancy() == 0, 90)
        # Whoever led then has said so.
        assert any("is declared lost: rebuilding its shards on other drives" in node.log_text() for node in cluster.nodes)
        other.kill()  # Two nodes are gone: without the rebuilt shards three of some sets would be.
        writers.wait_for_more(10)
    finally:
        writers.stop()
    writers.check(asked)
    for node in lost, other:
        node.launch()
    for node in lost, other:
        node.await_ready(60)
    cluster.wait_until_whole(120)
    cluster.wait_until(lambda: settled(asked.status()) and places(asked.status())[9] > 0, 120)
    writers.check(lost)
    assert_no_shard_is_missing(cluster.nodes[1])


@pytest.mark.faults_only
def test_a_drive_that_its_node_is_without_is_not_waited_for(make_cluster, rng, tmp_path):
    cluster = make_cluster().start()
    bodies = put_some(cluster, rng)
    node = cluster.nodes[2]
    assert node.stop() == 0
    node.drives[1].rename(tmp_path / "away")
    node.launch()
    node.await_ready(60)
    cluster.wait_until(lambda: are_empty(node.status(), [6]), 120)
    cluster.wait_until(lambda: node.below_full_redundancy() == 0, 60)
    cluster.nodes[3].kill()
    check_all(node, bodies)
