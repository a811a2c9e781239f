"""A cluster that grows and shrinks while clients read and write: shards move, and nobody notices."""

import contextlib
import shutil

import pytest
from cluster.test_cluster import client_with_retries, on_one_node, sets_of

from harness.client_threads import ClientThreads
from harness.firn import Firn
from harness.mount_points import bare_mount_points


class Readers(ClientThreads):
    """Clients that read objects again and again. Other bytes, or errors that retries don't cure, are a fault."""

    def __init__(self, bodies, nodes, count=2):
        super().__init__(count)
        self.bodies, self.nodes, self.read = bodies, nodes, 0
        self.start()

    def loop(self, number):
        clients = [client_with_retries(node) for node in self.nodes]
        turn = number
        while not self.stopping.is_set():
            for key, body in self.bodies.items():
                turn += 1
                if self.stopping.is_set():
                    return
                check_one(clients[turn % len(clients)], key, body)
                self.read += 1

    def stop(self):
        super().stop()
        assert self.read > 0


def places(status):
    """Shards of sets by drive."""
    counts = {drive["drive"]: 0 for drive in status["drives"]}
    for each in status["sets"]:
        for drive in each["drives"]:
            counts[drive] += 1
    return counts


def settled(status):
    return status["growth"]["moving"] == 0 and status["growth"]["waiting"] == 0


def wait_until_settled(cluster, node, seconds=120):
    """Until nothing moves, and nothing is to; at no time may an object be short of a shard."""
    def look():
        status = node.status()
        assert status["objects_below_full_redundancy"] == 0
        return settled(status)

    cluster.wait_until(look, seconds)


def put_some(cluster, rng, count=40):
    s3 = client_with_retries(cluster.nodes[0])
    s3.create_bucket(Bucket="bucket")
    bodies = {f"{number}": rng.randbytes(rng.choice([40_000, 300_000, 3_000_000])) for number in range(count)}
    for key, body in bodies.items():
        s3.put_object(Bucket="bucket", Key=key, Body=body)
    return bodies


def check_all(node, bodies):
    s3 = client_with_retries(node)
    for key, body in bodies.items():
        check_one(s3, key, body)


def check_one(s3, key, body):
    assert s3.get_object(Bucket="bucket", Key=key)["Body"].read() == body, f"{key} at {s3.meta.endpoint_url}"


def assert_no_shard_is_missing(node):
    """What reads would make up for unnoticed: each drive of the cluster has what metadata says."""
    checked = node.run_job("fsck")
    assert checked["problems"] == 0 and checked["unchecked_drives"] == [], checked


def test_a_drained_drive_is_empty_and_may_go(make_cluster, rng):
    cluster = make_cluster().start()
    bodies = put_some(cluster, rng)
    firn = Firn(cluster.nodes[1])
    assert "Drain it first" in firn.refused("retire-drive", 3)
    assert "receives no new data" in firn.text("drain-drive", 3)
    wait_until_settled(cluster, cluster.nodes[0])
    status = cluster.nodes[0].status()
    assert places(status)[3] == 0
    assert max(on_one_node(members) for members in sets_of(status)) == 2
    assert "removed from the cluster" in firn.text("retire-drive", 3)
    assert [drive["drive"] for drive in cluster.nodes[0].status()["drives"]] == [1, 2, 4, 5, 6, 7, 8]
    node = cluster.nodes[1]
    retired = str(node.drives.pop(0))
    cluster.wait_until(lambda: not any(path.startswith(retired) for path in node.open_files()), 30)
    assert "Retire the node instead" in firn.refused("retire-drive", 4)
    assert node.stop() == 0
    node.launch()
    node.await_ready(60)
    cluster.wait_until(lambda: cluster.drives_in() == 7, 60)
    cluster.nodes[3].kill()  # Two shards of many sets are gone with it: those that have moved are needed.
    check_all(cluster.nodes[0], bodies)


def test_a_drive_more_takes_its_share(make_cluster, rng, tmp_path):
    cluster = make_cluster().start()
    bodies = put_some(cluster, rng, 10)
    added = tmp_path / "more"
    added.mkdir()
    node = cluster.nodes[2]
    assert "now has 9 drives" in Firn(node).text("add-drive", added)
    cluster.wait_until(lambda: places(node.status())[9] > 0, 60)
    wait_until_settled(cluster, node)
    counts = places(node.status())
    assert counts[9] > 0.4 * counts[1], counts
    node.drives.append(added)
    node.ask_to_stop()
    assert node.stop() == 0
    node.launch()
    node.await_ready(60)
    cluster.wait_until(lambda: cluster.drives_in() == 9, 60)
    check_all(node, bodies)
    assert "of 9 in" in node.log_text(), "its start counts the drives of today"
    # Its drives are no longer numbered one after another: it starts without one all the same.
    assert node.stop() == 0
    away = node.drives[1].rename(tmp_path / "away")
    node.launch()
    node.await_ready(60)
    cluster.wait_until(lambda: cluster.drives_in() == 8, 60)
    away.rename(node.drives[1])
    cluster.wait_until(lambda: cluster.drives_in() == 9, 60)
    # The one that was added is named last: what is missing there is not the next node's first.
    assert node.stop() == 0
    away = added.rename(tmp_path / "away")
    node.launch()
    node.await_ready(60)
    cluster.wait_until(lambda: cluster.drives_in() == 8, 60)
    assert [drive["drive"] for drive in node.status()["drives"] if drive["state"] != "in"] == [9]
    away.rename(added)
    cluster.wait_until(lambda: cluster.drives_in() == 9, 60)


def test_a_drive_that_could_not_be_added_is_added_by_a_second_try(make_cluster, tmp_path):
    cluster = make_cluster().start()
    node = cluster.nodes[2]
    firn = Firn(node)
    added, bare = tmp_path / "more", tmp_path / "bare"
    try:
        with bare_mount_points([bare]):
            assert "is its disk mounted?" in firn.refused("add-drive", bare)
    except PermissionError as cause:
        print(f"not tried: a directory that nobody can write to ({cause})")
    assert len(node.status()["drives"]) == 8
    in_the_way = added / "firn.drive.tmp"  # Where the drive's identity is written first.
    in_the_way.mkdir(parents=True)
    assert firn.run("add-drive", added).returncode == 1
    in_the_way.rmdir()
    firn.text("add-drive", added)
    cluster.wait_until(lambda: cluster.drives_in() == 9, 60)
    assert len(node.status()["drives"]) == 9
    assert "is a drive already" in firn.refused("add-drive", added)


def test_a_node_says_which_of_its_drives_are_missing_and_keeps_the_one_it_has(make_cluster, tmp_path):
    cluster = make_cluster().start()
    node = cluster.nodes[2]
    added, spare = tmp_path / "more", tmp_path / "spare"
    for directory in added, spare:
        directory.mkdir()
    firn = Firn(node)
    firn.text("add-drive", added)
    cluster.wait_until(lambda: cluster.drives_in() == 9, 60)
    assert node.stop() == 0
    node.drives[1].rename(tmp_path / "away")
    node.launch()  # The one that was added is not among its --drives.
    node.await_ready(60)
    assert node.log_text().count("drive 9 of this node is in no directory of --drives") == 1
    gone = next(drive for drive in node.status()["drives"] if drive["drive"] == 6)
    assert (gone["path"], gone["why"]) == (str(node.drives[1]), "not there")
    assert "drive 9 of this node is in no directory of --drives" in firn.refused("replace-drive", 9, added)
    assert "this node has no drive 10" in firn.refused("replace-drive", 10, spare)
    said = firn.refused("replace-drive", 5, spare)
    assert "drive 5 is in use and healthy; missing: drive 6 (not there), drive 9 (in no directory of --drives)" in said
    cluster.wait_until(lambda: cluster.drives_in() == 7, 60)


@pytest.mark.parametrize("place", [0, 1])
def test_an_empty_drive_in_the_place_of_a_nodes_first_or_last_is_taken_at_its_start(make_cluster, rng, place):
    cluster = make_cluster().start()
    bodies = put_some(cluster, rng, 10)
    node = cluster.nodes[2]
    assert node.stop() == 0
    shutil.rmtree(node.drives[place])
    node.drives[place].mkdir()
    node.launch()
    node.await_ready(60)
    cluster.wait_until_whole()
    # A node that has lost its metadata votes again only after it has caught up.
    cluster.wait_until(lambda: cluster.nodes[3].health("/minio/health/cluster?maintenance=true") == 200, 60)
    cluster.nodes[3].kill()  # Now the rebuilt shards are needed.
    check_all(node, bodies)


@pytest.mark.faults
def test_a_cluster_grows_under_load(make_trial, rng):
    """From four nodes to five. Clients ask the new one too, from its first moment on."""
    trial = make_trial(room=5)
    cluster = trial.cluster
    with reading(put_some(cluster, rng, 10), cluster.nodes):
        grow(cluster, 1)
        cluster.wait_until(lambda: len(cluster.voters()) == 5, 30)  # Without a restart of the others.
        wait_until_spread(cluster, 2)
        assert_no_shard_is_missing(cluster.nodes[0])
    print(trial.judge())


@pytest.mark.faults_only
def test_a_cluster_grows_to_six_and_lets_one_go(make_trial, rng):
    """Whoever leads is killed in the midst of it."""
    trial = make_trial(room=6)
    cluster = trial.cluster
    bodies = put_some(cluster, rng)
    leaves = cluster.nodes[1]
    stay = [node for node in cluster.nodes if node is not leaves]
    with reading(bodies, stay):
        grow(cluster, 2)
    leader = cluster.leader()
    leader.kill()
    trial.wait_for_more(10)
    leader.launch()
    leader.await_ready(60)
    cluster.wait_until(lambda: cluster.drives_in() == 12, 60)
    with reading(bodies, stay):
        wait_until_spread(cluster, 1)
        firn = Firn(stay[0])
        firn.text("drain-node", leaves.number)
        cluster.wait_until(lambda: settled(stay[0].status()), 180)
        counts = places(stay[0].status())
        assert [counts[drive] for drive in (3, 4)] == [0, 0]
        firn.text("retire-node", leaves.number)
        cluster.wait_until(lambda: not leaves.is_running(), 30)
        assert [row["node"] for row in stay[0].status()["nodes"]] == [1, 3, 4, 5, 6]
        cluster.let_go(leaves)
        trial.wait_for_more(10)
        assert_no_shard_is_missing(cluster.nodes[0])
    print(trial.judge())
    for node in cluster.nodes:
        check_all(node, bodies)


@contextlib.contextmanager
def reading(bodies, nodes):
    readers = Readers(bodies, nodes)
    try:
        yield
        readers.stop()
    finally:
        readers.abandon()


def grow(cluster, more):
    """By so many nodes; returns once shards begin to move to them."""
    asked = cluster.nodes[0]
    for _ in range(more):
        cluster.add_node()
    cluster.wait_until(lambda: cluster.drives_in() == sum(len(node.drives) for node in cluster.nodes), 90)
    cluster.wait_until(lambda: asked.status()["growth"]["moving"] > 0, 60)


def wait_until_spread(cluster, on_one):
    """Until all drives have as many shards, and no node more than `on_one` of a set."""
    asked = cluster.nodes[0]
    cluster.wait_until(lambda: settled(asked.status()), 180)
    status = asked.status()
    assert max(on_one_node(members) for members in sets_of(status)) == on_one
    counts = places(status).values()
    assert max(counts) - min(counts) <= 2, counts
