"""Drives of different sizes, each a file system of its own: all become equally full, and their room is used."""

import concurrent.futures
import itertools
import shutil

import pytest
from botocore.exceptions import ClientError
from cluster.test_cluster import client_with_retries
from cluster.test_growth import wait_until_settled

from harness.failing_drives import run
from harness.firn import Firn

MIB = 1 << 20
BUCKET = "sizes"
BODY_BYTES = MIB // 2
SHARD_BYTES = BODY_BYTES * 6 // 4  # Of an object's six together.


class Objects:
    """What was put through all nodes at once. Each body begins with its number."""

    def __init__(self, cluster, rng):
        self.clients = [client_with_retries(node) for node in cluster.nodes]
        self.clients[0].create_bucket(Bucket=BUCKET)
        self.rest = rng.randbytes(BODY_BYTES - 8)
        self.written = []

    def body(self, number):
        return number.to_bytes(8, "big") + self.rest

    def put(self, number):
        self.clients[number % len(self.clients)].put_object(Bucket=BUCKET, Key=f"{number:05}", Body=self.body(number))
        self.written.append(number)

    def put_more(self, count):
        self.at_once(self.put, range(len(self.written), len(self.written) + count))

    def put_until_refused(self, in_a_row=20):
        """The codes of all refusals, of which the last ones came one after another."""
        codes, since = [], 0
        for number in itertools.count():
            try:
                self.put(number)
                since = 0
            except ClientError as refusal:
                codes.append(refusal.response["Error"]["Code"])
                since += 1
                if since == in_a_row:
                    return codes

    def check(self, number):
        s3 = self.clients[(number + 1) % len(self.clients)]  # Not the node that wrote it.
        assert s3.get_object(Bucket=BUCKET, Key=f"{number:05}")["Body"].read() == self.body(number), number

    def check_all(self):
        self.at_once(self.check, self.written)

    def at_once(self, action, numbers):
        with concurrent.futures.ThreadPoolExecutor(len(self.clients)) as pool:
            list(pool.map(action, numbers))


def assert_evenly_full(status, sizes):
    """What objects take is about the same share of each file system. `sizes` are in the order of drives."""
    drives = zip(status["drives"], itertools.chain(*sizes), strict=True)
    shares = [drive["live_bytes"] / MIB / mib for drive, mib in drives]
    assert max(shares) < 1.5 * min(shares), [f"{share:.1%}" for share in shares]


def room_if_filled_alike(status):
    """How many objects fit if each drive is given as much as the smallest can hold."""
    return min(drive["capacity_bytes"] for drive in status["drives"]) * len(status["drives"]) // SHARD_BYTES


def test_a_drive_is_given_data_in_proportion_to_its_size(make_drives, make_cluster, rng):
    sizes = [[512, 256, 256], [512, 256, 256], [1024, 512, 512], [1024, 512, 512]]
    cluster = make_cluster(drives=make_drives(sizes)).start()
    growth = cluster.nodes[0].status()["growth"]
    assert growth["usable_bytes"] > 0.95 * growth["capacity_bytes"]
    objects = Objects(cluster, rng)
    objects.put_more(600)
    assert_evenly_full(cluster.nodes[0].status(), sizes)
    objects.check_all()


def test_larger_drives_that_are_added_become_as_full_as_the_others(make_drives, make_cluster, rng):
    sizes = [[256, 256]] * 4 + [[1024]] * 4
    directories = make_drives(sizes)
    cluster = make_cluster(drives=directories[:4], flags=["--reclaim-grace", "1"]).start()
    node = cluster.nodes[0]
    objects = Objects(cluster, rng)
    room = room_if_filled_alike(node.status())
    objects.put_more(room // 4)
    for owner, (added,) in zip(cluster.nodes, directories[4:], strict=True):
        added.mkdir()
        Firn(owner).text("add-drive", added)
    cluster.wait_until(lambda: cluster.drives_in() == 12, 30)
    wait_until_settled(cluster, node)
    assert [drive["places"] for drive in node.status()["drives"]] == [16] * 8 + [64] * 4, "shards of 64 sets"
    objects.put_more(room * 7 // 8)  # Together more than the first drives had room for.
    assert_evenly_full(node.status(), sizes)
    objects.check_all()


def test_a_full_drive_refuses_no_client_while_there_are_sets_without_it(make_drives, make_cluster, rng):
    cluster = make_cluster(drives=make_drives([[256, 256]] * 4)).start()
    drive = cluster.nodes[2].drives[0]
    run("fallocate", "-l", shutil.disk_usage(drive).free - 8 * MIB, drive.parent / "of-others")
    objects = Objects(cluster, rng)
    objects.put_more(400)
    full = next(each for each in cluster.nodes[2].status()["drives"] if each["path"] == str(drive))
    assert full["allocated_bytes"] == full["capacity_bytes"]
    objects.check_all()


@pytest.mark.faults_only
def test_nodes_too_different_for_all_their_room_say_so_and_refuse_what_is_too_much(make_drives, make_cluster, rng):
    cluster = make_cluster(drives=make_drives([[256, 256]] * 2 + [[1024, 1024]] * 2)).start()
    node = cluster.nodes[0]
    growth = node.status()["growth"]
    assert growth["usable_bytes"] < 0.7 * growth["capacity_bytes"]
    assert "usable, because zones, nodes or drives differ" in Firn(node).text("status")
    objects = Objects(cluster, rng)
    codes = objects.put_until_refused()
    assert set(codes) <= {"SlowDown", "InsufficientStorage"}
    assert codes[-1] == "InsufficientStorage"
    drives = node.status()["drives"]
    assert all(drive["live_bytes"] > 0.75 * drive["capacity_bytes"] for drive in drives[:4]), drives
    assert sum(drive["live_bytes"] for drive in drives) < growth["usable_bytes"]
    objects.check_all()
    assert node.below_full_redundancy() == 0
