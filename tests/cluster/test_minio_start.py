"""A cluster that is started as MinIO's is, and cluster keys that end in a newline."""

import shutil

from harness.cluster import CLUSTER_KEY


def test_a_cluster_starts_from_minios_command_line(make_cluster):
    cluster = make_cluster()
    urls = [f"{node.endpoint}{node.drives[0]}" for node in cluster.nodes]
    for node in cluster.nodes:
        node.environment = {"MINIO_DEFAULT_BUCKETS": "lake"}
        command = [str(node.binary), "server", *urls, "--address", f"127.0.0.1:{node.port}", *node.places.flags]
        node.command = lambda command=command: command
        node.launch()
    for node in cluster.nodes:
        node.await_ready()
    cluster.nodes[0].client(retries=5).put_object(Bucket="lake", Key="k", Body=b"x" * 100_000)
    assert cluster.nodes[3].client().get_object(Bucket="lake", Key="/k")["Body"].read() == b"x" * 100_000
    cluster.wait_until(lambda: "erasure coding 2+2" in cluster.nodes[0].log_text(), 20)


def test_a_newline_after_the_key_makes_no_difference_in_a_new_cluster(make_cluster):
    cluster = make_cluster()
    odd = cluster.nodes[1]
    odd.environment = {"FIRN_CLUSTER_KEY": CLUSTER_KEY + "\n"}
    cluster.start()
    odd.restart().client(retries=5).create_bucket(Bucket="lake")


def test_an_empty_node_joins_nodes_that_keep_the_literal_key(make_cluster):
    cluster = make_cluster().start()
    cluster.nodes[0].client().create_bucket(Bucket="lake")
    cluster.stop()
    for node in cluster.nodes:
        node.environment = {"FIRN_CLUSTER_KEY": CLUSTER_KEY + "\n"}
        for drive in node.drives:
            (drive / "firn.settings-v2").unlink()  # As 0.1.0 formats them.
    emptied = cluster.nodes[3]
    for drive in emptied.drives:
        shutil.rmtree(drive)
    cluster.start()
    assert "FIRN_CLUSTER_KEY is used literally" in cluster.nodes[0].log_text()
    assert "trying it literally" in emptied.log_text()
    emptied.restart().client(retries=5).head_bucket(Bucket="lake")
