"""Three sites, two of them clusters of four nodes, with 50 ms of delay and 1 % loss in each direction."""

import contextlib
import itertools
import threading

import pytest

from harness.cluster import Cluster, NetworkPlaces
from harness.network import Unavailable
from harness.server import FirnServer
from harness.sites import Site, contents, eventually
from harness.wide_network import WideNetwork, move_into

pytestmark = pytest.mark.faults_only
BUCKETS = ("plain", "versioned", "third")
SIZES = {100: 60, 20_000: 30, 300_000: 9, 2_000_000: 1}


def cluster_in(network, root):
    cluster = Cluster(root)
    cluster.places = NetworkPlaces(network, 4)
    cluster.nodes = [cluster.make_node(number, cluster.places) for number in range(1, 5)]
    return cluster


@pytest.fixture
def world(tmp_path, request):
    try:
        network = WideNetwork([4, 4, 1], delay_ms=50, loss_percent=1)
    except Unavailable as cause:
        pytest.skip(str(cause))
    request.addfinalizer(network.close)
    clusters = [cluster_in(network.sites[i], tmp_path / name) for i, name in enumerate(("east", "west"))]
    single = move_into(FirnServer(tmp_path / "north"), network.sites[2])
    request.node.servers = [*clusters[0].nodes, *clusters[1].nodes, single]
    for each in (*clusters, single):
        request.addfinalizer(each.kill)
        each.start()
    return network, clusters, (Site("east", clusters[0].nodes[0]), Site("west", clusters[1].nodes[0]),
                               Site("north", single))


@contextlib.contextmanager
def writing(site, rng, prefix):
    """Overwrites and deletes a hundred keys. Yields the list of acknowledged writes."""
    done, acknowledged, s3 = threading.Event(), [], site.server.client(retries=10)

    def write():
        for bucket in itertools.cycle(BUCKETS):
            if done.wait(0.1):
                return
            key = f"{prefix}/{rng.randrange(100)}"
            if rng.random() < 0.2:
                s3.delete_object(Bucket=bucket, Key=key)
            else:
                s3.put_object(Bucket=bucket, Key=key, Body=rng.randbytes(*rng.choices(list(SIZES), SIZES.values())))
            acknowledged.append(key)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield acknowledged
    finally:
        done.set()
        thread.join()


def await_more(acknowledged, count=60):
    wanted = len(acknowledged) + count
    eventually(lambda: len(acknowledged) >= wanted, 180)


def assert_equal(writer, *replicas):
    writer.settle(seconds=300)
    for bucket in BUCKETS:
        expected = contents(writer.s3, bucket)
        assert expected and all(contents(replica.s3, bucket) == expected for replica in replicas)


def is_writable(site):
    return all(site.server.wire().put(f"/{bucket}/probe", body=b"x").status == 200 for bucket in BUCKETS)


def test_three_sites_survive_lost_nodes_a_cut_a_switchover_and_a_failover(world, rng):
    network, clusters, (east, west, north) = world
    for bucket in BUCKETS:
        east.s3.create_bucket(Bucket=bucket)
    east.s3.put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
    with writing(east, rng, "east") as acknowledged:
        await_more(acknowledged)
        east.add(west)
        east.add(north)
        for cluster in clusters:
            # The sites reach each other through their first nodes.
            node = next(each for each in (cluster.leader(), cluster.nodes[1]) if each.number != 1)
            node.kill()
            await_more(acknowledged)
            node.start()
        network.cut(3)
        eventually(lambda: {row["state"] for row in east.replicas("north")} == {"unknown"})
        await_more(acknowledged)
        network.heal()
    assert_equal(east, west, north)
    assert network.dropped_packets() > 0

    assert east.firn.run("site", "switchover", "west", seconds=300).returncode == 0
    with writing(west, rng, "west") as acknowledged:
        await_more(acknowledged)
    assert_equal(west, east, north)

    network.cut(2)
    west.s3.put_object(Bucket="plain", Key="unreplicated", Body=b"only at west")
    north.firn.json("site", "promote", "--force")
    assert is_writable(north)
    network.heal()
    assert_equal(north, east, west)
    eventually(lambda: "plain-returned-1" in [each["Name"] for each in west.s3.list_buckets()["Buckets"]])
    assert west.s3.get_object(Bucket="plain-returned-1", Key="unreplicated")["Body"].read() == b"only at west"
    assert north.firn.run("site", "verify", "--deep", seconds=300).returncode == 0
    for site in (east, west, north):
        site.firn.json("fsck")
