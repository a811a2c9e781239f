"""A shard on a stopped node is not damage, also in a stripe set that was written while another node was stopped."""

from harness.firn import Firn


def test_verify_finds_no_damage_while_each_node_is_stopped_in_turn(make_cluster):
    cluster = make_cluster().start()
    cluster.nodes[0].client().create_bucket(Bucket="lake")
    for turn, node in enumerate(cluster.nodes * 2):
        other = cluster.nodes[node.number % len(cluster.nodes)]
        node.stop()
        cluster.wait_until(lambda: cluster.drives_in() == 6, 60)
        for number in range(10):
            other.client(retries=5).put_object(Bucket="lake", Key=f"{turn}-{number}", Body=bytes(100_000))
        report = Firn(other).run("verify", seconds=180)
        assert report.returncode == 0, report.stdout
        node.start()
        cluster.wait_until(lambda: cluster.drives_in() == 8, 60)
