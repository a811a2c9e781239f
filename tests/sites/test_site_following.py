"""A replica follows the log of its writer: order, failed transfers, shared bytes and unreadable versions."""

import functools
import itertools

import pytest

from harness import records
from harness.proxied_sites import proxied_sites
from harness.site_following import (
    INLINE_BYTES,
    METRICS,
    RECEIVED,
    SIZES,
    History,
    HistoryReader,
    PageGate,
    assert_equal,
    await_problem,
    counter,
    fill,
    listing,
    live_bytes,
    rename,
    replica_row,
)
from harness.site_proxy import CUT, DROP, FLIP, HANG, LOSE
from harness.sites import eventually

MIB = 1 << 20
BUCKETS = ("states", "faults", "renames", "large", "paused", "destroyed", "other")


@pytest.fixture(scope="module")
def shared_sites(tmp_path_factory):
    yield from proxied_sites(tmp_path_factory.mktemp("following"), BUCKETS, flags=[*METRICS, "--reclaim-grace", "1"])


@pytest.fixture
def linked(request, shared_sites):
    """The writer, its replica, and the proxy through which the replica reads. Each test has one of BUCKETS."""
    east, west, proxy = shared_sites
    request.node.servers = [east.server, west.server]
    proxy.calls.clear()
    yield shared_sites
    proxy.hook = lambda call, body: None
    proxy.heal()


def test_a_reader_sees_only_states_of_the_writer_in_order_also_during_a_resync(linked, seed, rng):
    east, west, proxy = linked
    keys = [f"k{i:02}" for i in range(40)]
    constant = {f"{key}-{i}": rng.randbytes(INLINE_BYTES) for key in keys for i in range(7)}
    fill(east, "states", constant)  # Two pages of a scan.
    east.settle(bucket="states")
    history = History(east, "states", keys, seed)
    reader, gate = HistoryReader(west, history).start(), PageGate(proxy)
    history.start()
    try:
        reader.await_state(60)
        assert west.firn.json("site", "resync", "--bucket", "states", "--refetch")["keeps_own_changes"] is False
        gate.waiting()
        history.await_more(30)
        assert replica_row(west, "states")["state"] == "syncing"
        gate.open()
        reader.await_state(history.count + 30)
        west.firn.json("site", "resync", "--bucket", "states")
        reader.await_state(history.count + 30)
    finally:
        history.stop()
        reader.stop()
    assert len(reader.seen) > 2
    assert_equal("states", east, west)
    assert replica_row(west, "states")["resyncs"] == 2


def fail_call(call, action, name, body):
    return action if name == call and b"faults" in body else None


def test_no_change_passes_a_failed_transfer(linked, rng):
    east, west, proxy = linked
    for number, (call, action) in enumerate(itertools.product(("log", "bytes"), (DROP, LOSE, CUT, FLIP))):
        before = listing(west, "faults")
        failures = counter(west, "firn_site_replication_failures_total")
        proxy.hook = functools.partial(fail_call, call, action)
        proxy.heal()  # Ends the long poll that has passed the hook.
        east.s3.put_object(Bucket="faults", Key=f"file-{number}", Body=rng.randbytes(400_000))
        east.s3.put_object(Bucket="faults", Key="commit", Body=f"file-{number}")
        eventually(lambda failures=failures: counter(west, "firn_site_replication_failures_total") >= failures + 2)
        if action == FLIP:
            assert await_problem(west, "faults", "damaged in transit")["state"] == "stalled"
        assert listing(west, "faults") == before, (call, action)
        proxy.hook = lambda name, body: None
        eventually(lambda: listing(west, "faults") == listing(east, "faults"), explain=west.status)
    assert_equal("faults", east, west)
    assert not replica_row(west, "faults")["problem"]
    assert proxy.calls["begin-sync"] == 0


def test_renames_and_copies_transfer_no_bytes(linked, rng):
    east, west, proxy = linked
    east.s3.put_object(Bucket="renames", Key="old", Body=rng.randbytes(MIB))
    east.settle(bucket="renames")
    west.server.kill()  # It forgets which contents it has.
    assert rename(east, "renames", "old", "renamed").status == 200
    east.s3.put_object(Bucket="renames", Key="temporary", Body=rng.randbytes(2 * MIB))
    assert rename(east, "renames", "temporary", "final").status == 200
    east.s3.put_bucket_versioning(Bucket="renames", VersioningConfiguration={"Status": "Enabled"})
    east.s3.copy_object(Bucket="renames", Key="copy", CopySource="renames/final")
    assert rename(east, "renames", "renamed", "renamed-again").status == 200
    west.server.start()
    assert_equal("renames", east, west)
    assert counter(west, RECEIVED) == 2 * MIB
    assert counter(west, "firn_site_shared_bytes_total") == 6 * MIB


def test_a_large_transfer_holds_back_no_other_bucket_and_resumes_after_a_kill(linked, rng):
    east, west, proxy = linked
    calls, transfers = itertools.count(), counter(west, "firn_site_transfers_total")
    proxy.hook = lambda call, _: HANG if call == "bytes" and next(calls) >= 2 else None
    east.s3.put_object(Bucket="large", Key="three-pieces", Body=rng.randbytes(MIB + 1) * 48)
    east.s3.put_object(Bucket="large", Key="later", Body=b"after the large one")
    eventually(lambda: counter(west, "firn_site_transfers_total") == transfers + 2)
    east.s3.put_object(Bucket="other", Key="small", Body=b"not held back")
    assert_equal("other", east, west)
    assert listing(west, "large") == {}

    west.server.kill()
    proxy.hook = lambda call, body: None
    west.server.start()
    assert_equal("large", east, west)
    assert counter(west, "firn_site_transfers_total") == 1


def test_a_paused_replica_replays_versions_that_were_overwritten_and_reclaimed(linked, rng):
    east, west, proxy = linked
    received = counter(west, RECEIVED)
    proxy.cut()
    for size in SIZES:
        for key in ("overwritten", "overwritten", "deleted"):
            east.s3.put_object(Bucket="paused", Key=f"{key}-{size}", Body=rng.randbytes(size))
        east.s3.delete_object(Bucket="paused", Key=f"deleted-{size}")
    # The part of an aborted upload is freed after all of these, and no replica needs it.
    upload = {"Bucket": "paused", "Key": "aborted"}
    upload["UploadId"] = east.s3.create_multipart_upload(**upload)["UploadId"]
    east.s3.upload_part(**upload, PartNumber=1, Body=rng.randbytes(100_000))
    stored = live_bytes(east)
    east.s3.abort_multipart_upload(**upload)
    eventually(lambda: live_bytes(east) < stored)
    proxy.heal()
    assert_equal("paused", east, west)
    assert counter(west, RECEIVED) - received >= 3 * sum(SIZES)
    assert proxy.calls["begin-sync"] == 0


def destroy(site, size):
    """Damages every shard of the extents of that size."""
    found = [record for drive in site.server.drives for record in records.records_of(drive)
             if record.extent_bytes == size and record.stored_bytes]
    assert found
    for record in found:
        records.flip(record.path, record.regions()["first payload byte"])


def test_a_destroyed_body_stops_only_its_bucket_until_it_is_skipped(linked, rng):
    east, west, proxy = linked
    east.s3.put_bucket_versioning(Bucket="destroyed", VersioningConfiguration={"Status": "Enabled"})
    assert "not stuck" in west.firn.refused("site", "skip", "--bucket", "destroyed")
    assert "not a replica" in east.firn.refused("site", "resync", "--bucket", "destroyed")
    proxy.cut()
    sizes = {"before": 400_000, "lost-1": 500_001, "between": 100, "lost-2": 500_001, "after": 400_000}
    versions = {key: east.s3.put_object(Bucket="destroyed", Key=key, Body=rng.randbytes(size))["VersionId"]
                for key, size in sizes.items()}
    east.s3.put_object(Bucket="other", Key="fine", Body=rng.randbytes(400_000))
    destroy(east, 500_001)
    proxy.heal()

    for lost, present in (("lost-1", {"before"}), ("lost-2", {"before", "between"})):
        assert await_problem(west, "destroyed", f"version {versions[lost]} of {lost}")["state"] == "stalled"
        assert_equal("other", east, west)
        assert set(listing(west, "destroyed")) == present
        skipped = west.firn.json("site", "skip", "--bucket", "destroyed")
        assert (skipped["key"], skipped["version_id"]) == (lost, versions[lost])
    eventually(lambda: set(listing(west, "destroyed")) == {"before", "between", "after"})
    row = eventually(lambda: not (row := replica_row(west, "destroyed"))["problem"] and row)
    assert row["holes"] == 2
