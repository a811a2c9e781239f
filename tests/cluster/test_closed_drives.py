"""Uploads go on beside a node that is full or silent, and beside a drive that stalls."""

import shutil
import time

import pytest

from cluster.test_drive_sizes import MIB, Objects
from cluster.test_growth import wait_until_settled
from harness import health
from harness.failing_drives import run, stalling
from harness.firn import Firn


@pytest.fixture
def mounted(make_drives, make_cluster):
    return lambda nodes=4, each=2: make_cluster(nodes=nodes, drives=make_drives([[512] * each] * nodes)).start()


def is_avoided(cluster, drive):
    return any(f"new objects avoid drive {drive}:" in node.log_text() for node in cluster.nodes)


def fill_from_outside(cluster, node):
    """Returns the files that take the space, once the leader has closed the node's drives."""
    files = [drive.parent / "of-others" for drive in node.drives]
    for file in files:
        run("fallocate", "-l", shutil.disk_usage(file.parent).free - MIB, file)
    numbers = [row["drive"] for row in node.status()["drives"] if row["node"] == node.number]
    cluster.wait_until(lambda: all(is_avoided(cluster, number) for number in numbers), 60)
    time.sleep(2)  # The list reaches the gateways with the next heartbeat and sample.
    return files


def clients_without(cluster, node):
    """They do not retry."""
    return [each.client() for each in cluster.nodes if each is not node]


@pytest.mark.faults_only
@pytest.mark.parametrize(("nodes", "leads"), [(4, False), (4, True), (3, False)])
def test_one_full_node_stops_no_upload_and_is_used_again_when_it_has_room(mounted, rng, nodes, leads):
    cluster = mounted(nodes)
    objects = Objects(cluster, rng)
    objects.put_more(20)
    leader = cluster.leader()
    node = leader if leads else next(each for each in cluster.nodes if each is not leader)
    files = fill_from_outside(cluster, node)
    objects.clients = clients_without(cluster, node)
    objects.put_more(200)
    objects.clients[0].put_object(Bucket="sizes", Key="large", Body=bytes(24 * MIB))
    objects.clients[0].delete_object(Bucket="sizes", Key="large")
    objects.check_all()
    # Two nodes are too few for a stripe set, so those uploads lack the full node's shards.
    assert (leader.status()["objects_below_full_redundancy"] == 0) == (nodes > 3)
    for file in files:
        file.unlink()
    cluster.wait_until(lambda: any("receives new objects again" in each.log_text() for each in cluster.nodes), 30)
    node.await_ready(60)
    cluster.wait_until_whole(120)
    wait_until_settled(cluster, leader)
    objects.check_all()


@pytest.mark.faults_only
def test_a_node_waits_to_stop_while_only_one_other_has_room(make_drives, make_cluster, rng):
    cluster = make_cluster(nodes=3, drives=make_drives([[512] * 2] * 3), flags=["--stop-wait", "9m"]).start()
    first, full, last = cluster.nodes
    objects = Objects(cluster, rng)
    files = fill_from_outside(cluster, full)
    prepare = ("prepare", "--patience", 1, "--pool", "*", "--members", *(f"*:{node.port}" for node in cluster.nodes))
    assert "node 2 has a full drive" in Firn(first).refused(*prepare)
    Firn(first).text(*prepare, "added-node:*")
    last.ask_to_stop()
    cluster.wait_until(lambda: "node 2 has a full drive" in last.log_text(), 60)
    objects.clients = [first.client()]
    objects.put_more(20)
    for file in files:
        file.unlink()
    assert last.process.wait(120) == 0
    objects.check_all()


@pytest.mark.faults_only
def test_a_full_node_can_be_drained(mounted, rng):
    cluster = mounted()
    objects = Objects(cluster, rng)
    objects.put_more(40)
    fill_from_outside(cluster, cluster.nodes[3])
    objects.clients.pop()
    objects.put_more(40)
    done = Firn(cluster.nodes[0]).run("drain-node", 4, "--wait", "--stall-timeout", 90, seconds=300)
    assert done.returncode == 0, done
    cluster.nodes[3].kill()
    objects.check_all()


@pytest.mark.faults_only
def test_a_drive_is_drained_beside_a_full_node_without_using_it(mounted, rng):
    cluster = mounted()
    objects = Objects(cluster, rng)
    objects.put_more(40)
    first, full = cluster.nodes[0], cluster.nodes[3]

    def slots():
        return sum(row["places"] for row in first.status()["drives"] if row["node"] == full.number)

    fill_from_outside(cluster, full)
    before = slots()
    objects.clients = clients_without(cluster, full)
    done = Firn(first).run("drain-drive", 2, "--wait", "--stall-timeout", 90, seconds=300)
    assert done.returncode == 0, done
    assert slots() <= before
    objects.put_more(40)
    objects.check_all()


@pytest.mark.faults_only
def test_a_drive_that_keeps_stalling_is_listed_and_avoided(mounted, rng):
    cluster = mounted(each=3)
    first, mount = cluster.nodes[0], cluster.nodes[3].drives[2].parent
    objects = Objects(cluster, rng)

    def appended():
        return next(row["live_bytes"] for row in first.status()["drives"] if row["drive"] == 12)

    with stalling(mount):
        objects.put_more(16)
        assert health.raised(first, "drive_slow")["subject"] == "12"
        time.sleep(2)
        before = appended()
        objects.put_more(200)
        assert appended() == before
    health.cleared(first, "drive_slow", 330)
    objects.check_all()


@pytest.mark.faults_only
@pytest.mark.parametrize(("each", "leads"), [(2, True), (3, False)])
def test_a_stalling_drive_gives_up_its_copy_of_the_metadata(mounted, rng, each, leads):
    cluster = mounted(each=each)
    leader = cluster.leader()
    node = leader if leads else next(other for other in cluster.nodes if other is not leader)
    objects = Objects(cluster, rng)
    mount = node.drives[0].parent
    with stalling(mount):
        objects.put_more(16)
        cluster.wait_until(lambda: "the metadata continues without it" in node.log_text(), 60)
    run("fsfreeze", "--freeze", mount)
    try:  # An upload that waited for the drive would time out.
        objects.clients = [node.client(read_timeout=8)]
        objects.put_more(8)
    finally:
        run("fsfreeze", "--unfreeze", mount)
    assert cluster.drives_in() == 4 * each
    health.cleared(node, "drive_slow", 330)
    cluster.wait_until(lambda: len(node.status()["metadata"]["drives"]) == 2, 60)
    objects.check_all()


@pytest.mark.faults
@pytest.mark.parametrize("leads", [False, pytest.param(True, marks=pytest.mark.faults_only)])
def test_an_upload_of_1_mib_moves_to_other_nodes_when_one_goes_silent(make_cluster, rng, leads):
    cluster = make_cluster().start()
    leader = cluster.leader()
    silent = leader if leads else next(each for each in cluster.nodes if each is not leader)
    s3 = clients_without(cluster, silent)[0]
    s3.create_bucket(Bucket="data")
    body = rng.randbytes(MIB)
    s3.put_object(Bucket="data", Key="before", Body=body)
    silent.freeze()
    s3.put_object(Bucket="data", Key="during", Body=body)
    assert s3.get_object(Bucket="data", Key="during")["Body"].read() == body
    silent.thaw()
    cluster.wait_until_whole()
    assert s3.get_object(Bucket="data", Key="during")["Body"].read() == body
