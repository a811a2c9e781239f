"""What the audit table keeps, loses and counts through stops and crashes."""

import collections

import pytest

from harness import health
from harness.events import eventually
from harness.firn import Firn
from harness.system_tables import AUDIT, FAST, await_key, await_rows, is_loss, rows_of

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


@pytest.mark.parametrize("is_away", [False, True], ids=["at the next start", "after a run without the spool"])
def test_a_stop_keeps_the_rows_of_files_that_it_cannot_commit(store, tmp_path, is_away):
    store.client().put_object(Bucket="raw", Key="last")
    await_key(store, AUDIT, "last")
    store.flags[store.flags.index("1s")] = "6s"
    assert store.stop() == 0
    store.start()
    used = sum(each["Size"] for each in store.client().list_objects_v2(Bucket="lake")["Contents"])
    Firn(store).json("quota", "set", "lake", str(used + 100))  # Room to start a data file, but none for its commit.
    put_keys(store, 5)
    eventually(lambda: "quota" in store.log_text(), 30)
    store.flags[store.flags.index("6s")] = "1s"
    assert store.stop() == 0
    [spool] = spools(store)
    if is_away:
        spool.rename(tmp_path / "spool")
    Firn(store.start()).json("quota", "clear", "lake")
    if is_away:
        assert eventually(lambda: losses(store))["Shutdown"] >= 5
        store.stop()
        (tmp_path / "spool").rename(spool)
        store.start()
    eventually(lambda: not spools(store))
    assert sorted(row["key"] for row in rows_of(store, AUDIT) if row["key"] and len(row["key"]) == 2) == [
        f"k{number}" for number in range(5)]
    assert is_away or not losses(store)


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
