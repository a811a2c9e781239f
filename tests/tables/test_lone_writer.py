"""Automatic compaction commits directly behind a table's writer, and leaves its branches publishable."""

import itertools
import re
import time

import pytest

from harness.automatic_compaction import backdated
from harness.catalog import Rest
from harness.compaction import ids, new_table, rows, small_files
from harness.firn import Firn
from harness.lone_writer import MAINTENANCE, PyIcebergWriter, duckdb_writer, write_beside_compactions
from harness.manifest_schemas import DATA
from harness.table_admin import TableAdmin, wait_for
from harness.table_jobs import await_run, runs
from harness.table_writer import TableWriter

WAITING_FOR_BRANCH = "Waiting for a branch or a staged snapshot to be published"


@pytest.fixture(scope="module")
def server(start_module_server):
    return start_module_server(MAINTENANCE)


def compactions(table):
    return [each for each in table.metadata["snapshots"] if "firn.job" in each["summary"]]


def await_reason(admin, table, start):
    def last_reason():
        return (admin.show(table.full_name)["jobs"]["compact"]["last"] or {}).get("reason", "")

    wait_for(lambda: last_reason().startswith(start))


@pytest.mark.parametrize("make_writer", [PyIcebergWriter, duckdb_writer])
def test_a_writer_without_retries_sees_no_error(make_server, make_writer, rng, full):
    server = make_server(environment={"FIRN_TABLE_MAINTENANCE": "auto"} if full else MAINTENANCE).start()
    server.client().create_bucket(Bucket="lake")
    catalog = Rest(server, "lake")
    catalog.create_namespace("db")
    write_beside_compactions(make_writer(server, "lake"), catalog, rng, 300 if full else 30)


def slow_writer(server, monkeypatch, **options):
    """A table with ten small files, whose writer has committed once a minute until now. Compaction is off."""
    table = new_table(server, **options)
    TableAdmin(server).policy(table.full_name, compaction="off", writer_pause="4m")
    written = table.new_snapshot
    for minutes in (2, 1, 0):
        then = {"timestamp-ms": int(time.time() - 60 * minutes) * 1000}
        with monkeypatch.context() as patch:
            patch.setattr(table, "new_snapshot", lambda *arguments, then=then: written(*arguments) | then)
            table.commit(small_files(table, 4, 40 * minutes))
    return table


def await_waiting(admin, table):
    """Turns compaction on, and returns when the job has written its manifests."""
    admin.policy(table.full_name, compaction="default")
    s3 = admin.server.client()
    wait_for(lambda: any("/metadata/firn-" in each["Key"]
                         for each in s3.list_objects_v2(Bucket=table.warehouse, Prefix="db/")["Contents"]))


def commit_until_compacted(table, first):
    """Each response must show all that happened to the table. Returns the next id."""
    for key in range(first, first + 100):
        table.append(rows([key]), attempts=1)
        if compactions(table):
            return key + 1
        assert not compactions(table.refresh())
    raise AssertionError("no compaction commits")


@pytest.mark.parametrize("format_version", [2, 3])
def test_a_waiting_job_lets_other_tables_run_and_takes_deletes_along(server, monkeypatch, format_version):
    admin, table = TableAdmin(server), slow_writer(server, monkeypatch, format_version=format_version)
    await_waiting(admin, table)
    other = new_table(server)
    admin.policy(other.full_name, writer_pause="0s")
    other.commit(small_files(other, 10))
    await_run(admin, other, "compact")
    assert not compactions(table.refresh())

    table.delete_where(lambda row: row["id"] == 7, attempts=1)
    end = 120 if compactions(table) else commit_until_compacted(table, 120)
    assert table.snapshot() == compactions(table)[0]
    assert ids(table) == [each for each in range(end) if each != 7]


def test_a_job_that_waits_says_so(server, monkeypatch):
    admin, firn, table = TableAdmin(server), Firn(server), slow_writer(server, monkeypatch)
    await_waiting(admin, table)
    reason = "the writers' next commit, or their pause"
    assert wait_for(lambda: (admin.show(table.full_name)["running"] or {}).get("waiting_for")) == reason
    assert admin.show(table.full_name)["jobs"]["compact"]["status"] == f"Waiting for {reason}."
    shown = firn.text("table", "show", table.full_name)
    assert re.search(rf"Waiting       automatic compact( on node \d)?, for {reason}", shown) and "Running" not in shown
    assert re.search(f" waiting .* Waiting for {reason}", firn.text("table", "list", table.warehouse))
    commit_until_compacted(table, 120)
    wait_for(lambda: "waiting" not in firn.text("table", "list", table.warehouse).lower())


def test_a_sort_waits_after_the_first_commit(server):
    admin, table = TableAdmin(server), new_table(server)
    admin.policy(table.full_name, compaction="off", cluster_by="id")
    table.commit(small_files(table, 10))
    admin.policy(table.full_name, compaction="default", writer_pause="4m")
    await_reason(admin, table, "Waiting for the writers' next commit")
    assert not compactions(table.refresh())
    table.append(rows([100]), attempts=1)
    await_waiting(admin, table)
    commit_until_compacted(table, 101)


def test_the_jobs_of_many_tables_wait_for_their_writers(make_server, monkeypatch):
    server = make_server(environment=MAINTENANCE).start()
    tables = [slow_writer(server, monkeypatch) for _ in range(12)]
    for table in tables:
        await_waiting(TableAdmin(server), table)
    for table in tables:
        assert not compactions(table.refresh())
        commit_until_compacted(table, 120)


def test_a_job_that_was_killed_while_it_waited_fails_no_commit(make_server, monkeypatch):
    server = make_server(environment=MAINTENANCE).start()
    table = slow_writer(server, monkeypatch)
    await_waiting(TableAdmin(server), table)
    server.kill()
    server.environment = MAINTENANCE | {"FIRN_TABLE_MAINTENANCE": "manual"}
    table.connect(server.start())
    for key in (120, 121):
        table.append(rows([key]), attempts=1)
    assert ids(table) == list(range(122)) and not compactions(table)
    assert TableAdmin(server).compact(table.full_name)["outcome"] == "changed"


def test_a_request_does_not_wait_for_the_writer(server, monkeypatch):
    admin, table = TableAdmin(server, seconds=100), slow_writer(server, monkeypatch)
    await_waiting(admin, table)
    assert admin.compact(table.full_name)["counts"]["files_removed"] == 12


def test_outputs_are_dropped_if_a_deleting_writer_does_not_come_back(server):
    admin, table = TableAdmin(server), new_table(server)
    admin.policy(table.full_name, writer_pause="4s")
    table.commit(small_files(table, 9))
    for key in (7, 8):
        table.delete_where(lambda row, key=key: row["id"] == key)
    table.commit(small_files(table, 1, 90))
    await_reason(admin, table, "Waiting for the quiet period")
    assert not compactions(table.refresh())
    listed = server.client().list_objects_v2(Bucket=table.warehouse)["Contents"]
    assert [each["Key"] for each in listed if "/firn-" in each["Key"]] == []


def descends_from(table, snapshot, ancestor):
    while snapshot and snapshot != ancestor:
        snapshot = table.snapshot(snapshot.get("parent-snapshot-id", 0))
    return snapshot is not None


def fast_forward(table, branch):
    main, head = table.refresh().snapshot(), table.snapshot(branch)
    assert descends_from(table, head, main), "main is no ancestor of the branch"
    move = {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": head["snapshot-id"]}
    unchanged = {"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": main["snapshot-id"]}
    table.update(move, requirements=[unchanged])


def with_branch(server, files=10, **policy):
    table = new_table(server)
    TableAdmin(server).policy(table.full_name, compaction="off", **policy)
    table.set_ref("audit", "branch", table.commit(small_files(table, files)))
    return table


@pytest.mark.parametrize("state", ["new branch", "written branch", "staged snapshot"])
def test_main_waits_until_a_change_is_published(server, state):
    admin, table = TableAdmin(server), with_branch(server)
    if state != "new branch":
        staged = table.append(rows([100]), branch="audit", summary={"wap.id": "1"} if "staged" in state else {})
    if state == "staged snapshot":
        table.update({"action": "remove-snapshot-ref", "ref-name": "audit"})
    admin.policy(table.full_name, compaction="default")
    at_head = "Waiting for a commit to a branch at main's head (audit)."
    await_reason(admin, table, at_head if state == "new branch" else WAITING_FOR_BRANCH)
    if state == "new branch":
        staged = table.append(rows([100]), branch="audit")
    assert not compactions(table.refresh())
    table.set_ref("main", "branch", staged)
    admin.policy(table.full_name, writer_pause="0s")
    await_run(admin, table, "compact")
    assert ids(table) == list(range(101))


@pytest.mark.parametrize("holder", ["audit", "wap.id 1"])
def test_a_small_gain_never_moves_main_under_an_unpublished_change(server, holder):
    admin, table = TableAdmin(server), with_branch(server)
    with backdated(table, 7200):
        table.append(rows([100]), branch="audit", summary={} if holder == "audit" else {"wap.id": "1"})
    if holder != "audit":
        table.update({"action": "remove-snapshot-ref", "ref-name": "audit"})
    table.set_ref("newer", "branch", table.snapshot()["snapshot-id"])
    admin.policy(table.full_name, compaction="default", writer_pause="0s")
    await_reason(admin, table, f"{WAITING_FOR_BRANCH} ({holder}). A compaction would prevent that, and fewer than 1000")
    assert "branch, on the table, no time limit" in Firn(server).text("table", "show", table.full_name)
    assert WAITING_FOR_BRANCH in Firn(server).text("table", "list", table.warehouse)
    predicted = Firn(server).text("table", "compact", table.full_name, "--dry-run")
    assert f"main would move under unpublished commits ({holder}), so a fast-forward to them would fail." in predicted
    assert not compactions(table.refresh())
    result = admin.compact(table.full_name)
    assert result["outcome"] == "changed"
    assert f"main has moved under unpublished commits ({holder}), so a fast-forward to them will" in result["reason"]
    assert "Warning" not in admin.compact(table.full_name)["reason"]


@pytest.mark.parametrize("then", ["tag", "property"])
def test_a_published_branch_holds_main_for_a_bounded_time(server, then):
    admin, table = TableAdmin(server), with_branch(server, quiet_period="1s")
    head = table.append(rows([100]), branch="audit")
    fast_forward(table, "audit")
    if then == "tag":
        table.set_ref("published", "tag", head)
    else:
        table.update({"action": "set-properties", "updates": {"published": "yes"}})
    admin.policy(table.full_name, compaction="default", writer_pause="0s")
    await_run(admin, table, "compact")
    assert ids(table) == list(range(101))


@pytest.mark.parametrize("fate", ["abandoned", "cherry-picked and rolled back"])
def test_a_staged_snapshot_that_no_longer_waits_holds_nothing(server, fate):
    admin, table = TableAdmin(server), with_branch(server)
    base = table.snapshot()["snapshot-id"]
    staged = table.append(rows([100]), branch="audit", summary={"wap.id": "1"})
    table.update({"action": "remove-snapshot-ref", "ref-name": "audit"})
    table.append(rows([101]))
    if fate != "abandoned":
        table.append(rows([100]), summary={"source-snapshot-id": str(staged), "published-wap-id": "1"})
        table.set_ref("main", "branch", base)
    admin.policy(table.full_name, compaction="default", writer_pause="0s")
    assert "Warning" not in await_run(admin, table, "compact")["reason"]


def test_a_branch_holds_main_for_a_bounded_time_if_the_gain_is_large(server):
    admin, table = TableAdmin(server), with_branch(server, 200, quiet_period="1s", min_input_files=2)
    head = table.append(rows([10_000]), branch="audit")
    ended = table.snapshot("audit")["timestamp-ms"] + 4000
    admin.policy(table.full_name, compaction="default", writer_pause="0s")
    await_run(admin, table, "compact")
    assert table.refresh().snapshot("audit")["snapshot-id"] == head
    assert int(compactions(table)[0]["summary"]["firn.original-timestamp-ms"]) >= ended


def test_a_staging_branch_is_compacted_with_main(server):
    admin, table = TableAdmin(server), with_branch(server)
    table.set_ref("kept", "tag", table.snapshot()["snapshot-id"])
    admin.policy(table.full_name, compaction="default")
    for key in itertools.count(100):
        table.append(rows([key]), branch="audit", attempts=1)
        fast_forward(table, "audit")
        if len(compactions(table)) >= 2:
            break
        assert key < 700, "no compaction commits"
    assert table.snapshot("audit") == table.snapshot()
    assert ids(table) == list(range(key + 1)) and len(table.scan(table.snapshot("kept"))) == 100
    assert runs(admin, table, "compact", "failed") == []


def test_a_manual_compaction_moves_no_branch_that_was_only_created_at_the_head(server):
    table = with_branch(server)
    before = table.snapshot("audit")
    result = TableAdmin(server).compact(table.full_name)
    assert result["outcome"] == "changed" and "Warning" not in result["reason"]
    assert TableWriter(server, table.warehouse).refresh().snapshot("audit") == before


def test_a_branch_that_was_created_after_a_publication_stays(server):
    table = with_branch(server)
    head = table.append(rows([100]), branch="audit")
    fast_forward(table, "audit")
    table.update({"action": "remove-snapshot-ref", "ref-name": "audit"})
    table.set_ref("release", "branch", head)
    assert TableAdmin(server).compact(table.full_name)["outcome"] == "changed"
    assert table.refresh().snapshot("release")["snapshot-id"] == head


def test_turning_compaction_off_ends_a_waiting_job(server, monkeypatch):
    admin, table = TableAdmin(server), slow_writer(server, monkeypatch)
    await_waiting(admin, table)
    admin.policy(table.full_name, compaction="off")
    for key in range(120, 130):
        table.append(rows([key]), attempts=1)
    assert not compactions(table.refresh())


def test_the_quiet_period_stays_for_two_writers_of_the_same_engine(server, monkeypatch):
    """One appends regularly, while the other's second delete is under way."""
    admin, table = TableAdmin(server), slow_writer(server, monkeypatch)
    deleter = TableWriter(server, table.warehouse).refresh()
    deleter.delete_where(lambda row: row["id"] == 7)
    planned = deleter.files(DATA)[0]
    keys = itertools.count(120)
    admin.policy(table.full_name, compaction="default")

    def job_has_ended():
        table.append(rows([next(keys)]))
        return admin.show(table.full_name)["jobs"]["compact"]["last"]

    wait_for(job_has_ended)
    deleter.commit([], removed=[planned], attempts=1)
