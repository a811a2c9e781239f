"""A replica follows the log of its writer: order, failed transfers, shared bytes and unreadable versions."""

import itertools

import pytest

from harness import records
from harness.site_following import (
    METRICS,
    SIZES,
    History,
    HistoryReader,
    PageGate,
    await_problem,
    counter,
    fill,
    listing,
    rename,
    replica_row,
)
from harness.site_proxy import CUT, DROP, FLIP, HANG, LOSE, proxy_for  # noqa: F401
from harness.sites import contents, eventually, make_site  # noqa: F401

MIB = 1 << 20
RECEIVED = "firn_site_replicated_bytes_total"


@pytest.fixture
def linked(make_site, proxy_for):  # noqa: F811
    """The writer, its replica with the bucket "data", and the proxy through which the replica reads."""
    east, west = make_site("east", flags=[*METRICS, "--reclaim-grace", "1"]), make_site("west", flags=METRICS)
    proxy = proxy_for(east)
    east.s3.create_bucket(Bucket="data")
    east.add(west)
    east.settle()
    return east, west, proxy


def assert_equal(east, west, bucket="data"):
    east.settle(bucket=bucket)
    assert contents(west.s3, bucket) == contents(east.s3, bucket)


def test_a_reader_sees_only_states_of_the_writer_in_order_also_during_a_resync(linked, seed, rng):
    east, west, proxy = linked
    fill(east, "data", {f"k{i:02}": rng.randbytes(SIZES[i % 3]) for i in range(40)})
    east.settle()
    history = History(east, "data", [f"k{i:02}" for i in range(40)], seed)
    reader, gate = HistoryReader(west, history).start(), PageGate(proxy)
    history.start()
    try:
        reader.await_state(60)
        assert west.firn.json("site", "resync", "--bucket", "data")["keeps_own_changes"] is False
        gate.waiting()
        history.await_more(30)
        assert replica_row(west, "data")["state"] == "syncing"
        gate.open()
        reader.await_state(history.count + 30)
    finally:
        history.stop()
        reader.stop()
    assert "resync finished" in west.server.log_text()
    assert len(reader.seen) > 2
    assert_equal(east, west)
    assert west.server.stop() == 0


def test_no_change_passes_a_failed_transfer(linked, rng):
    east, west, proxy = linked
    for number, (call, action) in enumerate(itertools.product(("log", "bytes"), (DROP, LOSE, CUT, FLIP))):
        before = listing(west, "data")
        failures = counter(west, "firn_site_replication_failures_total")
        proxy.hook = lambda name, _, call=call, action=action: action if name == call else None
        proxy.heal()  # Ends the long poll that has passed the hook.
        east.s3.put_object(Bucket="data", Key=f"file-{number}", Body=rng.randbytes(400_000))
        east.s3.put_object(Bucket="data", Key="commit", Body=f"file-{number}")
        eventually(lambda failures=failures: counter(west, "firn_site_replication_failures_total") >= failures + 2)
        if action == FLIP:
            assert await_problem(west, "data", "damaged in transit")["state"] == "stalled"
        assert listing(west, "data") == before, (call, action)
        proxy.hook = lambda name, body: None
        eventually(lambda: listing(west, "data") == listing(east, "data"), explain=west.status)
    assert_equal(east, west)
    assert not replica_row(west, "data")["problem"]
    assert proxy.calls["begin-sync"] == 1


def test_renames_and_copies_transfer_no_bytes(linked, rng):
    east, west, proxy = linked
    east.s3.put_object(Bucket="data", Key="old", Body=rng.randbytes(MIB))
    east.settle()
    west.server.restart()  # It forgets which contents it has.
    proxy.cut()
    assert rename(east, "data", "old", "renamed").status == 200
    east.s3.put_object(Bucket="data", Key="temporary", Body=rng.randbytes(2 * MIB))
    assert rename(east, "data", "temporary", "final").status == 200
    east.s3.put_bucket_versioning(Bucket="data", VersioningConfiguration={"Status": "Enabled"})
    east.s3.copy_object(Bucket="data", Key="copy", CopySource="data/final")
    assert rename(east, "data", "renamed", "renamed-again").status == 200
    proxy.heal()
    assert_equal(east, west)
    assert counter(west, RECEIVED) == 2 * MIB
    assert counter(west, "firn_site_shared_bytes_total") == 6 * MIB


def test_a_large_transfer_resumes_after_a_kill(linked, rng):
    east, west, proxy = linked
    calls = itertools.count()
    proxy.hook = lambda call, _: HANG if call == "bytes" and next(calls) >= 2 else None
    east.s3.put_object(Bucket="data", Key="large", Body=rng.randbytes(MIB) * 48)
    east.s3.put_object(Bucket="data", Key="later", Body=b"after the large one")
    eventually(lambda: counter(west, "firn_site_transfers_total") == 2)
    assert listing(west, "data") == {}
    east.s3.create_bucket(Bucket="other")
    east.s3.put_object(Bucket="other", Key="small", Body=b"not held back")
    assert_equal(east, west, "other")

    west.server.kill()
    proxy.hook = lambda call, body: None
    west.server.start()
    assert_equal(east, west)
    assert counter(west, "firn_site_transfers_total") == 1


def live_bytes(site):
    return sum(drive["live_bytes"] for drive in site.server.status()["drives"])


def test_a_paused_replica_replays_versions_that_were_overwritten_and_reclaimed(linked, rng):
    east, west, proxy = linked
    proxy.cut()
    for size in SIZES:
        for key in ("overwritten", "overwritten", "deleted"):
            east.s3.put_object(Bucket="data", Key=f"{key}-{size}", Body=rng.randbytes(size))
        east.s3.delete_object(Bucket="data", Key=f"deleted-{size}")
    # The part of an aborted upload is freed after all of these, and no replica needs it.
    upload = {"Bucket": "data", "Key": "aborted"}
    upload["UploadId"] = east.s3.create_multipart_upload(**upload)["UploadId"]
    east.s3.upload_part(**upload, PartNumber=1, Body=rng.randbytes(100_000))
    stored = live_bytes(east)
    east.s3.abort_multipart_upload(**upload)
    eventually(lambda: live_bytes(east) < stored)
    proxy.heal()
    assert_equal(east, west)
    assert counter(west, RECEIVED) >= 3 * sum(SIZES)
    assert proxy.calls["begin-sync"] == 1


def destroy(site, size):
    """Damages every shard of the extents of that size."""
    found = [record for drive in site.server.drives for record in records.records_of(drive)
             if record.extent_bytes == size and record.stored_bytes]
    assert found
    for record in found:
        records.flip(record.path, record.regions()["first payload byte"])


def test_a_destroyed_body_stops_only_its_bucket_until_it_is_skipped(linked, rng):
    east, west, proxy = linked
    east.s3.create_bucket(Bucket="other")
    east.s3.put_bucket_versioning(Bucket="data", VersioningConfiguration={"Status": "Enabled"})
    assert "not stuck" in west.firn.refused("site", "skip", "--bucket", "data")
    assert "not a replica" in east.firn.refused("site", "resync", "--bucket", "data")
    proxy.cut()
    sizes = {"before": 400_000, "lost-1": 500_001, "between": 100, "lost-2": 500_001, "after": 400_000}
    versions = {key: east.s3.put_object(Bucket="data", Key=key, Body=rng.randbytes(size))["VersionId"]
                for key, size in sizes.items()}
    east.s3.put_object(Bucket="other", Key="fine", Body=rng.randbytes(400_000))
    destroy(east, 500_001)
    proxy.heal()

    for lost, present in (("lost-1", {"before"}), ("lost-2", {"before", "between"})):
        row = await_problem(west, "data", f"version {versions[lost]} of {lost}")
        assert row["state"] == "stalled"
        assert set(listing(west, "data")) == present
        skipped = west.firn.json("site", "skip", "--bucket", "data")
        assert (skipped["key"], skipped["version_id"]) == (lost, versions[lost])
        assert_equal(east, west, "other")
    eventually(lambda: set(listing(west, "data")) == {"before", "between", "after"})
    row = eventually(lambda: not (row := replica_row(west, "data"))["problem"] and row)
    assert row["holes"] == 2
