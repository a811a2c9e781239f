"""The root credential of a cluster: every node is given it, and none keeps it or sends it."""

from harness.server import SECRET_KEY


def holding(node, text):
    """The files of its metadata with that text."""
    files = (file for drive in node.drives for file in (drive / "meta").rglob("*") if file.is_file())
    return [file for file in files if text.encode() in file.read_bytes()]


def test_the_secret_is_not_in_the_metadata(make_cluster):
    cluster = make_cluster().start()
    cluster.nodes[0].client().create_bucket(Bucket="bucket-of-this-test")
    assert cluster.stop() == [0, 0, 0, 0]
    assert any(holding(node, "bucket-of-this-test") for node in cluster.nodes), "text is not found where it is"
    assert not any(holding(node, SECRET_KEY) for node in cluster.nodes)


def test_a_node_that_was_given_another_one_is_named(make_cluster):
    cluster = make_cluster()
    odd = cluster.nodes[3]
    odd.secret_key = "another-root-secret-key"
    cluster.start()
    for node in cluster.nodes:
        assert node.wire().get("/").status == 200, "each takes its own"
    cluster.wait_until(lambda: "node 4 has a different root credential" in cluster.nodes[0].log_text(), 20)
    cluster.wait_until(lambda: "node 1 has a different root credential" in odd.log_text(), 20)
    assert "node 2 has a different root credential" not in cluster.nodes[0].log_text()
