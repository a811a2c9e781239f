"""A store takes disk space as it grows, works on small volumes, and does not need fallocate."""

import concurrent.futures
import os
import re
import shutil

import pytest

from fault.powercut import cut_power
from fault.test_full_disk import BUCKET, assert_reads_right, put, put_until_taken
from harness.cluster_faults import fill as fill_up
from harness.failing_drives import DriveSet, Unavailable
from harness.power_cuts import Plan, run_in_test
from harness.server import DidNotStart
from harness.space import MIB, disk_usage, reject_fallocate, server_on


@pytest.fixture
def make_server(tmp_path, request):
    """Makes a server with six drives on one volume of `mib`; without `mib`, in the temporary directory."""
    volumes, request.node.servers = [], []

    def make(mib=None, file_system="ext4"):
        root = tmp_path / f"store{len(request.node.servers)}"
        root.mkdir()
        directory = root / "data"
        if mib:
            try:
                volumes.append(DriveSet(root, "log", file_system, mib=mib, count=1))
            except Unavailable as cause:
                pytest.skip(str(cause))
            directory = volumes[-1].drives[0].mount_point
        request.node.servers.append(server_on(root, directory))
        return request.node.servers[-1]

    yield make
    for server in request.node.servers:
        server.kill()
    for volume in volumes:
        volume.close()
        volume.remove()


def fill(s3, body):
    """Uploads until the store is full; returns {key: body}."""
    written = {}
    while (status := put(s3, key := f"{len(written):05}", body)) == 200:
        written[key] = body
    assert status == 507
    return written


def delete(s3, written, keys):
    for key in keys:
        s3.delete_object(Bucket=BUCKET, Key=key)
        del written[key]


def test_a_nearly_empty_store_stays_small_across_restarts(make_server, rng):
    server, written = make_server(), {}
    server.start().client().create_bucket(Bucket=BUCKET)
    for end in (server.stop, server.kill, server.stop):
        s3 = server.client()
        for size in (100, 100_000, 2 * MIB):
            key = str(len(written))
            written[key] = rng.randbytes(size)
            assert put(s3, key, written[key]) == 200
        end()
        server.start()
        assert disk_usage(*server.drives) <= 128 * MIB
    assert_reads_right(server.client(), written)
    print(f"{disk_usage(*server.drives) / MIB:.0f} MiB")


@pytest.mark.parametrize("fallocate", [True, False])
def test_a_nearly_empty_cluster_node_is_small(make_cluster, rng, fallocate):
    cluster = make_cluster()
    if not fallocate:
        for node in cluster.nodes:
            reject_fallocate(node)
    cluster.start()
    s3, written = cluster.nodes[0].client(retries=5), {"key": rng.randbytes(MIB)}
    s3.create_bucket(Bucket=BUCKET)
    assert put(s3, "key", written["key"]) == 200
    assert_reads_right(cluster.nodes[1].restart().client(retries=5), written)
    largest = max(disk_usage(*node.drives) for node in cluster.nodes)
    assert largest <= 64 * MIB
    print(f"{largest / MIB:.0f} MiB")


@pytest.mark.parametrize("mib", [256, 1200])
def test_a_ready_server_on_a_small_volume_takes_writes(make_server, rng, mib):
    s3, written = make_server(mib).start().client(), {"inline": b"x", "striped": rng.randbytes(20 * MIB)}
    s3.create_bucket(Bucket=BUCKET)
    assert [put(s3, key, body) for key, body in written.items()] == [200, 200]
    assert_reads_right(s3, written)


def test_a_first_start_without_enough_space_says_how_much_it_needs(make_server, rng):
    server = make_server(512)
    volume = server.drives[0].parent
    other = volume / "other"

    def leave_free(mib):
        other.write_bytes(b"")
        with open(other, "r+b") as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(volume).free - mib * MIB)

    leave_free(100)
    with pytest.raises(DidNotStart, match="not enough disk space") as failure:
        server.start()
    assert not any(drive.exists() for drive in server.drives), "nothing is formatted"
    leave_free(int(re.search(r"needs (\d+) MiB", str(failure.value))[1]) + 1)
    s3 = server.start().client()
    s3.create_bucket(Bucket=BUCKET)
    assert put(s3, "key", rng.randbytes(8 * MIB)) == 200


@pytest.mark.parametrize("file_system", ["xfs", "ext3"])
def test_a_full_volume_of_512_mib_keeps_its_reserve_and_serves_reads_and_deletes(make_server, rng, file_system):
    server = make_server(512, file_system)
    s3 = server.start().client()
    s3.create_bucket(Bucket=BUCKET)
    written = fill(s3, rng.randbytes(4 * MIB))
    space = shutil.disk_usage(server.drives[0])
    print(f"{4 * len(written)} MiB of objects on {space.total / MIB:.0f} MiB, {space.free / MIB:.0f} MiB left free")
    assert 4 * len(written) >= 128
    assert space.free >= space.total // 8 - 4 * MIB, "six drives together leave the reserve"
    s3 = server.restart().client()
    assert server.health("/firn/health/ready") == 200
    delete(s3, written, sorted(written)[::2])
    assert_reads_right(s3, written)


@pytest.mark.faults_only
def test_deletes_free_the_space_of_a_full_volume(make_server, rng):
    server = make_server(512)
    server.environment["FIRN_RECLAIM_GRACE"] = "1"
    s3, body = server.start().client(), rng.randbytes(4 * MIB)
    s3.create_bucket(Bucket=BUCKET)
    written = fill(s3, body)
    count = len(written)
    delete(s3, written, list(written))
    for number in range(count * 3 // 4):
        written[f"again{number}"] = body
        put_until_taken(s3, f"again{number}", body, 300)
    assert_reads_right(s3, written)


@pytest.mark.faults_only
def test_a_volume_full_of_small_objects_restarts_and_serves_reads_and_deletes(make_server, rng):
    """They are stored in the metadata, which may use the whole file system."""
    server = make_server(256)
    s3, body = server.start().client(), rng.randbytes(16_000)
    s3.create_bucket(Bucket=BUCKET)
    written = fill(s3, body)
    print(f"{len(written)} objects")
    s3 = server.restart().client()
    assert s3.get_object(Bucket=BUCKET, Key="00000")["Body"].read() == body
    delete(s3, written, list(written))
    assert s3.list_objects_v2(Bucket=BUCKET)["KeyCount"] == 0


@pytest.mark.parametrize("file_system", ["ext4", "ext3"])
def test_deletes_continue_after_other_data_fills_the_volume_of_a_young_store(make_server, file_system):
    """The deletes need more log files than the store has: the reserve is real, and the log reuses its files."""
    server = make_server(512, file_system)
    s3 = server.start().client()
    s3.create_bucket(Bucket=BUCKET)
    written = {"kept": b"kept", "deleted": b"deleted"}
    assert [put(s3, key, body) for key, body in written.items()] == [200, 200]
    fill_up(server.drives[0].parent / "other")
    wire = server.wire()
    for number in range(1500):  # Each takes a page of the log.
        assert wire.delete(f"/{BUCKET}/absent{number}").status == 204, number
    delete(s3, written, ["deleted"])
    assert_reads_right(s3, written)


def test_without_fallocate_segments_grow_and_survive_kill_9(make_server, rng):
    server = make_server()
    reject_fallocate(server)
    server.start().client().create_bucket(Bucket=BUCKET)
    written = {}
    for round_number in range(3):
        s3 = server.client()
        bodies = {f"{round_number}-{number}": rng.randbytes(3 * MIB) for number in range(8)}
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            assert set(pool.map(put, [s3] * len(bodies), bodies, bodies.values())) == {200}
        written |= bodies
        server.restart()
    assert_reads_right(server.client(), written)
    assert server.run_job("verify")["problems"] == 0
    reserves = [path for drive in server.drives for path in drive.glob("meta/reserve")]
    assert len(reserves) == 3
    assert all(path.stat().st_blocks * 512 >= path.stat().st_size > 0 for path in reserves)


@pytest.mark.faults
def test_without_fallocate_nothing_acknowledged_is_lost_in_power_cuts(tmp_path, seed, full):
    run_in_test(cut_power, tmp_path, Plan("cache", "ext3", 10 if full else 2, 2.0, seed, None))
