"""What the audit table keeps, loses and counts through stops and crashes."""

import collections
import hashlib
import re

import pytest

from harness import health
from harness.events import eventually
from harness.firn import Firn
from harness.system_tables import AUDIT, FAST, await_key, await_rows, is_loss, load, rows_of

DROPPED = 'firn_audit_dropped_total{sink="table"}'


@pytest.fixture
def store(make_server):
    made = make_server(flags=[*FAST, "--audit-table", AUDIT]).start()
    made.client().create_bucket(Bucket="raw")
    return made


def await_count_steps(store):
    steps = 'firn_job_runs_total{job_name="audit-count"}'
    start = store.metrics()[steps]
    eventually(lambda: store.metrics()[steps] >= start + 2)


def test_a_stop_loses_nothing_and_a_crash_counts_what_it_lost(store):
    store.client().put_object(Bucket="raw", Key="before the stop")
    assert store.stop() == 0
    store.flags[store.flags.index("1s")] = "20s"
    store.start()
    assert not any(map(is_loss, await_key(store, AUDIT, "before the stop")))

    put_keys(store, 50)
    await_count_steps(store)
    store.kill()
    store.start()
    [loss] = await_rows(store, AUDIT, is_loss)
    rows = rows_of(store, AUDIT)
    kept = sum((row["key"] or "").startswith("k") for row in rows)
    assert loss["error_code"] == "Crash" and kept + loss["lost_records"] >= 50
    assert store.metrics()[DROPPED] == loss["lost_records"]
    assert max(collections.Counter(row["request_id"] for row in rows).values()) == 1


def spools(store):
    return [path for drive in store.drives for path in drive.glob("firn.audit-*")]


def test_records_that_a_stop_kept_survive_crashes_and_arrive_once(store):
    await_rows(store, AUDIT, lambda row: True)
    Firn(store).json("quota", "set", "lake", "1KiB")
    store.client().put_object(Bucket="raw", Key="kept")
    assert store.stop() == 0
    health.raised(store.start(), "system_table_stalled", AUDIT)
    store.kill()
    [spool] = spools(store)
    saved = spool.read_bytes()
    Firn(store.start()).json("quota", "clear", "lake")
    await_key(store, AUDIT, "kept")
    eventually(lambda: not spools(store))

    store.kill()
    spool.write_bytes(saved)  # As after a crash between the commit and the removal.
    store.start()
    eventually(lambda: not spools(store))
    assert [row["key"] for row in rows_of(store, AUDIT)].count("kept") == 1


def losses(store):
    return {row["error_code"]: row["lost_records"] for row in rows_of(store, AUDIT) if is_loss(row)}


def put_keys(store, count):
    s3 = store.client()
    for number in range(count):
        s3.put_object(Bucket="raw", Key=f"k{number}")


def stall_with_a_staged_file(store):
    """The file has the keys k0 to k4."""
    store.client().put_object(Bucket="raw", Key="last")
    await_key(store, AUDIT, "last")
    store.flags[store.flags.index("1s")] = "6s"
    assert store.stop() == 0
    store.start().client().put_object(Bucket="raw", Key="first")
    await_key(store, AUDIT, "first")
    used = sum(each["Size"] for each in store.client().list_objects_v2(Bucket="lake")["Contents"])
    Firn(store).json("quota", "set", "lake", str(used + 100))  # Room to start a data file, but none for its commit.
    put_keys(store, 5)
    eventually(lambda: "audit-table failed" in store.log_text(), 30)


def stop_with_a_staged_file(store):
    """Returns the spool. It has the mark of a commit that has failed."""
    stall_with_a_staged_file(store)
    store.flags[store.flags.index("6s")] = "1s"
    assert store.stop() == 0
    [spool] = spools(store)
    return spool


def spooled_keys(store):
    eventually(lambda: not spools(store))
    return sorted(row["key"] for row in rows_of(store, AUDIT) if re.fullmatch(r"k\d", row["key"] or ""))


def test_a_stop_keeps_the_files_that_it_cannot_commit_even_if_their_table_is_dropped(store):
    stop_with_a_staged_file(store)
    firn = Firn(store.start())
    firn.json("table", "drop", AUDIT, "--force")
    firn.json("quota", "clear", "lake")
    assert spooled_keys(store) == ["k0", "k1", "k2", "k3", "k4"]
    assert "Shutdown" not in losses(store)


def test_a_file_that_is_removed_as_an_orphan_before_its_commit_is_written_again(store):
    stall_with_a_staged_file(store)
    eventually(lambda: Firn(store).json("table", "orphans", AUDIT, "--older-than", "1s")["outcome"] == "changed")
    Firn(store).json("quota", "clear", "lake")
    await_key(store, AUDIT, "k4")
    assert spooled_keys(store) == ["k0", "k1", "k2", "k3", "k4"] and not losses(store)


@pytest.mark.parametrize("has_succeeded", [False, True])
def test_a_commit_in_doubt_is_decided_after_a_run_without_its_spool(store, has_succeeded):
    spool = stop_with_a_staged_file(store)
    value = spool.read_bytes()[32:]
    spool.unlink()
    mark = load(store.start(), AUDIT).properties["firn.mark.node-0"].encode()
    if has_succeeded:  # The spool gets the mark of the process's last real commit.
        value, count = re.subn(rb"(?s).\d+/" + mark.split(b"/")[1] + rb"/\d", bytes([len(mark)]) + mark, value)
        assert count
    Firn(store).json("quota", "clear", "lake")
    assert eventually(lambda: losses(store))["Shutdown"] >= 5
    assert store.stop() == 0
    spool.write_bytes(hashlib.sha256(value).digest() + value)
    assert len(spooled_keys(store.start())) == (0 if has_succeeded else 5)


def test_a_spool_that_is_lost_after_a_start_is_counted(store):
    await_rows(store, AUDIT, lambda row: True)
    Firn(store).json("quota", "set", "lake", "1KiB")
    put_keys(store, 50)
    assert store.stop() == 0
    [spool] = spools(store)
    health.raised(store.start(), "system_table_stalled", AUDIT)
    assert store.stop() == 0
    spool.write_bytes(spool.read_bytes()[:-1])
    Firn(store.start()).json("quota", "clear", "lake")
    assert 50 <= eventually(lambda: losses(store))["Shutdown"] < 100


def test_a_crash_without_a_table_is_counted_and_a_stop_keeps_its_cause(store):
    await_rows(store, AUDIT, lambda row: True)
    store.client().put_object(Bucket="lake", Key="ballast", Body=bytes(2048))
    Firn(store).json("quota", "set", "lake", "1KiB")
    Firn(store).json("table", "drop", AUDIT, "--force")
    assert store.stop() == 0
    store.start()
    put_keys(store, 50)
    await_count_steps(store)
    store.kill()
    health.raised(store.start(), "system_table_stalled", AUDIT)
    assert store.stop() == 0
    store.start()
    Firn(store).json("quota", "clear", "lake")
    await_rows(store, AUDIT, lambda row: row["error_code"] == "Crash" and row["lost_records"] >= 50)
