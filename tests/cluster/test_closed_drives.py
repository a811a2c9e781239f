"""Uploads go on beside a node that is full or silent, and beside a drive that stalls."""

import shutil
import threading
import time

import pytest

from cluster.test_drive_sizes import MIB, Objects
from cluster.test_growth import wait_until_settled
from harness import health
from harness.failing_drives import run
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
    ends = threading.Event()

    def stall():
        while not ends.is_set():
            run("fsfreeze", "-f", mount)
            ends.wait(10)
            run("fsfreeze", "-u", mount)
            time.sleep(0.2)

    def appended():
        return next(row["live_bytes"] for row in first.status()["drives"] if row["drive"] == 12)

    staller = threading.Thread(target=stall)
    staller.start()
    try:
        objects.put_more(16)
        assert health.raised(first, "drive_slow")["subject"] == "12"
        time.sleep(2)
        before = appended()
        objects.put_more(200)
        assert appended() == before
    finally:
        ends.set()
        staller.join()
    health.cleared(first, "drive_slow", 330)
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
