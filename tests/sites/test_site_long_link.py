"""A replica fills a long link with small objects, and fetches only the new part of a table's metadata."""

import collections
import threading

import pytest

from harness import records
from harness.encrypted_versions import master_keys
from harness.proxied_sites import proxied_sites
from harness.site_following import METRICS, assert_equal, await_problem, fill, listing
from harness.site_proxy import DROP, FLIP
from harness.sites import eventually
from harness.streams import Stream

KIB = 1 << 10
BUCKETS = ("scanned", "behind", "near", "tiny", "damaged", "lost", "foreign", "full-1", "full-2", "current")
TRANSFERS = ("log", "versions", "bytes", "bodies", "delta")


@pytest.fixture(scope="module")
def shared_sites(tmp_path_factory):
    yield from proxied_sites(tmp_path_factory.mktemp("long-link"), BUCKETS,
                             flags=[*METRICS, "--table-maintenance", "manual"], environment=master_keys("key"))


@pytest.fixture
def linked(request, shared_sites):
    """The writer, its replica, and the proxy through which the replica reads."""
    east, west, proxy = shared_sites
    request.node.servers = [east.server, west.server]
    reset(proxy)
    yield shared_sites
    proxy.hook = lambda call, body: None


def reset(proxy):
    proxy.calls.clear()
    proxy.response_bytes.clear()


def transferred(proxy):
    return sum(proxy.response_bytes[call] for call in TRANSFERS)


def write_backlog(linked, bucket, bodies, then=lambda: None):
    """The replica sees all of `bodies` in one page. The bucket must be idle, so that no call of its follower fails."""
    east, _, proxy = linked
    proxy.cut()
    try:
        fill(east, bucket, bodies)
        then()
    finally:
        proxy.heal()


def small_objects(rng, count, size=200 * KIB):
    return {f"key-{i:03}": rng.randbytes(size) for i in range(count)}


def hold_batches(proxy, count):
    """Holds each batch until that many are in flight. The returned barrier breaks if they never are."""
    together = threading.Barrier(count)
    arrivals = collections.Counter()

    def hook(call, _):
        arrivals[call] += 1
        if call == "bodies" and arrivals[call] <= count:
            together.wait(30)

    proxy.hook = hook
    return together


def test_a_backlog_of_small_objects_comes_in_concurrent_batches(linked, rng):
    east, west, proxy = linked
    together = hold_batches(proxy, 16)
    write_backlog(linked, "behind", small_objects(rng, 80))
    assert_equal("behind", east, west)
    assert not together.broken
    assert (proxy.calls["bodies"], proxy.calls["bytes"]) == (16, 0)
    assert proxy.response_bytes["log"] < 80 * KIB


def test_a_scan_fetches_small_objects_in_concurrent_batches(linked, rng):
    east, west, proxy = linked
    fill(east, "scanned", small_objects(rng, 40))
    east.settle(bucket="scanned")
    reset(proxy)
    together = hold_batches(proxy, 8)
    west.firn.json("site", "resync", "--bucket", "scanned", "--refetch")
    assert_equal("scanned", east, west)
    assert not together.broken
    assert (proxy.calls["versions"], proxy.calls["bodies"], proxy.calls["bytes"]) == (1, 8, 0)


@pytest.mark.parametrize(("bucket", "count", "size"), [("near", 8, 200 * KIB), ("tiny", 430, 5 * KIB)])
def test_few_or_tiny_bodies_need_no_second_round_trip(linked, rng, bucket, count, size):
    east, west, proxy = linked
    write_backlog(linked, bucket, small_objects(rng, count, size))
    east.settle(bucket=bucket)
    assert listing(west, bucket) == listing(east, bucket)
    assert (proxy.calls["bodies"], proxy.calls["bytes"]) == (0, 0)


def test_backlogs_stay_within_the_window_and_hold_back_no_bucket_that_has_caught_up(linked, rng):
    east, west, proxy = linked
    # A batch of 1 MiB counts as 1.5 MiB. These two backlogs would need 72 MiB, and the window has 64.
    bodies, released = small_objects(rng, 96, 256 * KIB), threading.Event()
    proxy.hook = lambda call, _: None if call != "bodies" or released.wait(50) else DROP
    write_backlog(linked, "full-1", bodies, lambda: fill(east, "full-2", bodies))
    try:
        eventually(lambda: proxy.calls["bodies"] >= 42)
        east.s3.put_object(Bucket="current", Key="small", Body=rng.randbytes(100_000))
        east.settle(bucket="current")
        assert proxy.calls["bodies"] == 42
    finally:
        released.set()
    for bucket in ("full-1", "full-2"):
        east.settle(bucket=bucket)


def test_a_damaged_batch_or_delta_is_replaced_by_streams(linked, rng):
    east, west, proxy = linked
    faults = [proxy.once("bodies", FLIP), proxy.once("delta", FLIP)]
    write_backlog(linked, "damaged", small_objects(rng, 15) | {"v1.metadata.json": rng.randbytes(100_000)})
    assert_equal("damaged", east, west)
    assert all(fault.is_set() for fault in faults)
    assert proxy.calls["bytes"] == 5 + 1


def test_an_unreadable_body_of_a_batch_is_named_and_can_be_skipped(linked, rng):
    east, west, _ = linked
    bodies = small_objects(rng, 15) | {"key-007": rng.randbytes(200_001)}

    def destroy():
        for drive in east.server.drives:
            for record in records.records_of(drive):
                if record.extent_bytes == 200_001 and record.stored_bytes:
                    records.flip(record.path, record.regions()["first payload byte"])

    write_backlog(linked, "lost", bodies, destroy)
    await_problem(west, "lost", "of key-007")
    west.firn.json("site", "skip", "--bucket", "lost")
    eventually(lambda: set(listing(west, "lost")) == set(bodies) - {"key-007"})


# Ciphertext does not compress, and each commit encrypts the end of the file anew: here the snapshot log of 60 KB.
@pytest.mark.parametrize(("encrypted", "bytes_max"), [(False, 20_000), (True, 100_000)])
def test_a_commit_costs_the_link_little_of_its_metadata_file(linked, rng, encrypted, bytes_max):
    east, west, proxy = linked
    table = Stream(east.server)
    if encrypted:
        rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}
        east.s3.put_bucket_encryption(Bucket=table.warehouse, ServerSideEncryptionConfiguration={"Rules": [rule]})
    table.create()
    table.register_history(1200, 1_200_000, rng=rng).refresh().checkpoint()
    east.settle(bucket=table.warehouse)
    reset(proxy)
    table.checkpoint(4)
    assert_equal(table.warehouse, east, west)
    assert (proxy.calls["delta"], proxy.calls["bytes"]) == (4, 0)
    assert transferred(proxy) < 4 * bytes_max


def test_a_metadata_file_is_compressed_if_the_writer_no_longer_has_its_base(linked, rng):
    east, west, proxy = linked
    text = rng.randbytes(100_000).hex()

    def cost_of(key, body, then=lambda: None):
        reset(proxy)
        changed = threading.Event()
        proxy.hook = lambda call, _: None if call != "delta" or changed.wait(60) else DROP
        east.s3.put_object(Bucket="foreign", Key=f"t/metadata/{key}.metadata.json", Body=body)
        then()
        changed.set()
        assert_equal("foreign", east, west)
        assert proxy.calls["bytes"] == 0
        return proxy.response_bytes["delta"]

    assert 100_000 < cost_of("v1", text) < 120_000
    assert cost_of("v2", text + "2") < 1_000
    assert 100_000 < cost_of(
        "v3", text + "3", lambda: east.s3.delete_object(Bucket="foreign", Key="t/metadata/v2.metadata.json")) < 120_000
