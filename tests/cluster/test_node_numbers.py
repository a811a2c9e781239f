"""--membership cluster: `firn init`, numbers that the cluster assigns, and drives that return after a retirement."""

import shutil

import pytest

from cluster.test_rollouts import OBJECTS, body, check_objects, empty_drives, prepare
from harness.firn import Firn

ASSIGNED = ["--membership", "cluster"]


def says(cluster, node, text, seconds=60):
    cluster.wait_until(lambda: text in node.log_text(), seconds)


def numbers(cluster):
    """By port."""
    rows = cluster.nodes[0].status()["nodes"]
    return {int(row["address"].rsplit(":", 1)[1]) - cluster.places.first: row["node"] for row in rows}


def put_objects(cluster):
    cluster.size = 100_000
    s3 = cluster.nodes[0].client(retries=5)
    s3.create_bucket(Bucket="data")
    for number in range(OBJECTS):
        s3.put_object(Bucket="data", Key=str(number), Body=body(number, cluster.size))


@pytest.fixture
def founded(make_cluster):
    def make(nodes=4, **options):
        cluster = make_cluster(nodes=nodes, flags=ASSIGNED, **options)
        for node in cluster.nodes:
            node.launch()
        says(cluster, cluster.nodes[0], "run `firn init`")
        assert cluster.nodes[0].health("/firn/health/ready") == 503
        assert Firn(cluster.nodes[-1]).text("init") == "A new, empty cluster was created.\n"
        for node in cluster.nodes:
            node.await_ready(60)
        cluster.wait_until_whole()
        put_objects(cluster)
        return cluster

    return make


def test_empty_drives_found_no_second_cluster(founded):
    cluster = founded(nodes=3)
    cluster.stop()
    for drive in [drive for node in cluster.nodes for drive in node.drives]:
        drive.rename(drive.with_suffix(".unmounted"))
    for node in cluster.nodes:
        node.launch()
    cluster.wait_until(lambda: "run `firn init`" in Firn(cluster.nodes[0]).run("status").stderr, 60)
    assert cluster.stop() == [0, 0, 0]
    for drive in [drive for node in cluster.nodes for drive in node.drives]:
        assert not drive.exists() or not any(path.name == "firn.drive" for path in drive.iterdir())
        shutil.rmtree(drive, ignore_errors=True)
        drive.with_suffix(".unmounted").rename(drive)
    cluster.start()
    assert Firn(cluster.nodes[0]).text("init") == "The cluster exists already.\n"
    check_objects(cluster)


@pytest.mark.faults_only
def test_a_pool_shrinks_and_grows_again_on_its_old_drives(founded):
    cluster = founded(nodes=6)
    surplus = cluster.nodes[4:]
    assert prepare(cluster, 4, "--stall-timeout", "120")[0] == 0
    for node in surplus:
        assert node.process.wait(60) == 0
        node.launch()  # As Kubernetes restarts the container, before Helm removes the pod.
        says(cluster, node, "at this address was retired")
        assert node.health("/firn/health/live") == 200 and (node.drives[0] / "firn.drive").exists()
    assert numbers(cluster) == {0: 1, 1: 2, 2: 3, 3: 4}
    empty_drives_while_stopped(surplus[1])
    assert prepare(cluster, 6)[0] == 0
    for node in surplus:
        node.await_ready(90)
    assert "erasing the drives of the retired node 5" in surplus[0].log_text()
    assigned = numbers(cluster)
    assert sorted(assigned.values()) == [1, 2, 3, 4, 7, 8]
    cluster.wait_until_whole(120)
    cluster.stop()
    cluster.nodes[0], cluster.nodes[1] = cluster.nodes[1], cluster.nodes[0]
    for node in cluster.nodes[:1] + cluster.nodes[2:]:  # A cold start without the first node.
        node.launch()
    for node in cluster.living():
        node.await_ready(90)
    assert numbers(cluster) == assigned
    check_objects(cluster)


def empty_drives_while_stopped(node):
    assert node.stop(60) == 0
    empty_drives(node)
    node.launch()


def add_at(cluster, ordinal, ordinals):
    """Starts a node at the port of `ordinal`, with a list of `ordinals`."""
    places = cluster.places.with_nodes(1)
    node = cluster.make_node(ordinal + 1, places)
    at = node.flags.index("--nodes")
    node.flags[at + 1:at + 2] = [f"http://127.0.0.1:{places.first + each}" for each in ordinals]
    cluster.nodes.append(node)
    node.launch()
    return node


@pytest.mark.faults_only
def test_two_pools_with_the_same_positions_get_different_numbers(founded):
    cluster = founded(room=6)
    add_at(cluster, 5, [0, 1, 2, 3, 5]).await_ready(90)
    grown = add_at(cluster, 4, [0, 1, 2, 3, 4])
    grown.await_ready(90)
    assert numbers(cluster) == {0: 1, 1: 2, 2: 3, 3: 4, 5: 5, 4: 6}
    cluster.wait_until_whole(120)
    # With new drives and nobody to ask, it first takes its position, which is the other pool's number.
    cluster.stop()
    empty_drives(grown)
    grown.log_path.unlink()
    grown.launch()
    says(cluster, grown, "the cluster has not formed yet")
    for node in cluster.nodes[:-1]:
        node.launch()
    grown.await_ready(120)
    assert "asking them again" in grown.log_text()
    assert numbers(cluster) == {0: 1, 1: 2, 2: 3, 3: 4, 5: 5, 4: 6}
    cluster.wait_until_whole(120)
    check_objects(cluster)


@pytest.mark.faults_only
def test_a_cluster_with_a_list_changes_to_assigned_numbers_and_back(make_cluster):
    cluster = make_cluster().start()
    put_objects(cluster)
    for flags in (ASSIGNED, ["--membership", "list"]):
        for node in cluster.nodes:
            node.flags = [each for each in node.flags if each not in ASSIGNED] + flags
            node.restart()
        cluster.wait_until_whole()
        assert numbers(cluster) == {0: 1, 1: 2, 2: 3, 3: 4}
        assert all((drive / "firn.node").exists() for node in cluster.nodes for drive in node.drives)
    check_objects(cluster)


@pytest.mark.faults_only
def test_the_drives_of_two_nodes_return_after_empty_ones_took_their_place(founded):
    cluster = founded()
    voters = cluster.voters()
    two = [node for node in cluster.nodes if node.number not in voters[:2]]
    for node in two:
        node.kill()
        for drive in node.drives:
            drive.rename(drive.with_suffix(".unmounted"))
        node.launch()
    cluster.wait_until(lambda: "objects_unreadable" in str(cluster.nodes[voters[0] - 1].status()["problems"]), 90)
    for node in two:
        node.await_ready(60)
    for node in two:
        node.kill()
        for drive in node.drives:
            shutil.rmtree(drive)
            drive.with_suffix(".unmounted").rename(drive)
        node.launch()
    for node in two:
        node.await_ready(60)
    cluster.wait_until_whole(120)
    check_objects(cluster)
