"""Automatic table jobs on one machine."""

import uuid

import pytest

from harness.catalog import SCHEMA, Rest, new_warehouse, table_path
from harness.catalog_proxy import CatalogProxy
from harness.firn import Firn
from harness.small_catalog import SmallCatalog, error
from harness.table_admin import AUTOMATIC, AdminError, TableAdmin, wait_for
from harness.table_jobs import await_checked, await_run, rows_of, runs, small_files
from harness.table_tiering import DatedTable
from harness.table_writer import TableWriter
from harness.worker_gate import WorkerGate

CHANGED = 'firn_table_jobs_total{job_name="compact",outcome="changed"}'


class Lake:
    """A server with a gate before its worker, and one warehouse."""

    def __init__(self, server):
        self.server, self.gate, self.admin = server, WorkerGate.of(server), TableAdmin(server)
        self.name = new_warehouse(server.start())
        self.s3 = server.client()

    def table(self, name="t", files=10):
        return small_files(self.server, self.name, name, files)

    def trash(self):
        """The number of files, without the records of expiries."""
        listed = self.s3.list_objects_v2(Bucket=self.name, Prefix=".firn-trash/").get("Contents", [])
        return sum("/undo/" not in each["Key"] for each in listed)

    def background(self, name):
        return next(job for job in self.admin.call("GET", "jobs")["jobs"] if job["name"] == name)

    def await_passes(self, name, count):
        goal = self.background(name)["runs"] + count
        wait_for(lambda: self.background(name)["runs"] >= goal)


@pytest.fixture
def make_lake(make_server):
    return lambda **settings: Lake(make_server(flags=["--metrics-public"], environment=AUTOMATIC | settings))


@pytest.fixture
def lake(make_lake):
    return make_lake()


def test_compaction_is_on_by_default_and_starts_at_its_threshold(make_lake):
    lake = make_lake(FIRN_TABLE_MAINTENANCE="", FIRN_TABLE_CPU="")
    table, off = lake.table(files=9), lake.table("off", files=9)
    lake.admin.policy(off.full_name, compaction="off")
    shown = await_checked(lake.admin, table.full_name)
    assert shown["jobs"]["compact"]["last"]["outcome"] == "unchanged" and "10" in shown["jobs"]["compact"]["status"]
    assert lake.admin.history(table.full_name)["history"] == []

    for each in (off, table):
        each.append(rows_of(9))
    assert not await_run(lake.admin, table, "compact")["manual"]
    assert [row["id"] for row in table.rows()] == list(range(10)) and len(table.files()) == 1
    await_checked(lake.admin, off.full_name)
    assert len(off.files()) == 10
    metrics = lake.server.metrics()
    assert metrics[CHANGED] == 1
    assert metrics['firn_table_job_work_total{count="files_removed",job_name="compact"}'] == 10

    lake.admin.policy(off.full_name, compaction="default")
    await_run(lake.admin, off, "compact")


def test_a_quiet_period_ends_without_another_commit(lake):
    lake.admin.policy(lake.name, compaction="off", quiet_period="2s", min_input_files=2)
    table = lake.table(files=3)
    table.delete_where(lambda row: row["id"] == 0)
    lake.admin.policy(lake.name, compaction="default")
    run = await_run(lake.admin, table, "compact")
    deleted = next(each for each in table.refresh().metadata["snapshots"] if each["sequence-number"] == 2)
    assert run["finished_unix_ms"] >= deleted["timestamp-ms"] + 2000


def test_history_is_removed_only_once_a_policy_asks(lake):
    table, kept = lake.table(), lake.table("kept")
    for each in (table, kept):
        await_run(lake.admin, each, "compact")
        each.refresh().append(rows_of(10))
        each.update({"action": "set-properties", "updates": {"history.expire.max-snapshot-age-ms": "1"}})
    jobs = await_checked(lake.admin, table.full_name)["jobs"]
    assert jobs["expire"]["last"] is jobs["orphans"]["last"] is None

    lake.admin.policy(kept.full_name, expire="off")
    lake.admin.policy(lake.name, expire="on", orphans="on")
    trashed = await_run(lake.admin, table, "expire")["counts"]["files_trashed"]
    jobs = await_checked(lake.admin, table.full_name)["jobs"]
    day = 86_400_000
    assert round((jobs["orphans"]["due_unix_ms"] - jobs["orphans"]["last"]["finished_unix_ms"]) / day) == 3
    assert round((jobs["empty-trash"]["due_unix_ms"] - jobs["expire"]["last"]["finished_unix_ms"]) / day) == 7
    assert await_checked(lake.admin, kept.full_name)["snapshots"] == 3

    lake.admin.policy(table.full_name, trash_retention="1s")
    assert await_run(lake.admin, table, "empty-trash")["counts"]["files_deleted"] == trashed
    assert lake.trash() == 0 and len(table.rows()) == 11


def test_automatic_expiry_counts_the_age_from_when_a_snapshot_was_replaced(lake):
    table = DatedTable(lake.server, lake.name).create()
    snapshots = [table.replace(days, rows_of(days))[0] for days in (30, 20, 2)]
    lake.admin.policy(lake.name, expire_older_than="5d")
    await_run(lake.admin, table, "expire")
    assert [each["snapshot-id"] for each in table.refresh().metadata["snapshots"]] == snapshots[1:]


def test_the_trash_of_a_dropped_table_is_emptied_and_that_of_a_live_one_is_kept(lake):
    dropped, live = lake.table(), lake.table("live")
    lake.admin.policy(live.full_name, trash_retention="30d")
    for table in (dropped, live):
        await_run(lake.admin, table, "compact")
        lake.admin.expire(table.full_name, older_than="0s")
    kept = lake.admin.trash(live.full_name)["files"]
    dropped.rest.ok("DELETE", table_path("t"))
    lake.admin.call("POST", "tables/forget", table=dropped.full_name)
    assert lake.trash() > kept > 0
    lake.admin.policy(lake.name, trash_retention="0s")
    wait_for(lambda: lake.s3.list_objects_v2(Bucket=lake.name, Prefix=".firn-trash/")["KeyCount"] == kept + 1)
    assert lake.admin.trash(live.full_name)["files"] == kept


def test_a_table_that_is_registered_again_empties_its_old_trash(lake):
    table = lake.table()
    await_run(lake.admin, table, "compact")
    lake.admin.expire(table.full_name, older_than="0s")
    location = table.rest.ok("GET", table_path("t"))["metadata-location"]
    table.rest.ok("DELETE", table_path("t"))
    table.rest.ok("POST", "namespaces/db/register", {"name": "t", "metadata-location": location})
    lake.admin.policy(table.full_name, trash_retention="0s")
    await_run(lake.admin, table, "empty-trash")


def test_idle_tables_cause_no_metadata_writes(lake):
    rest = Rest(lake.server, lake.name)

    def create_checked_table():
        """Returns the position of the creation in the metadata log, with which the table's ETag ends."""
        response = rest.send("POST", "namespaces/db/tables", {"name": uuid.uuid4().hex, "schema": SCHEMA})
        wait_for(lambda: all(row["last"] for row in lake.admin.tables(lake.name)))
        return int(response.headers["ETag"].strip('"').split("-")[1], 16)

    first, second = [create_checked_table() for _ in range(5)][-2:]
    lake.await_passes("table-sweep", 1)
    lake.await_passes("table-jobs", 3)
    assert create_checked_table() - second == second - first


@pytest.mark.parametrize("mode", ["auto", "manual"])
def test_dropped_tables_leave_no_rows(make_lake, mode):
    lake = make_lake(FIRN_TABLE_MAINTENANCE=mode)
    rest = Rest(lake.server, lake.name)
    lake.admin.policy(lake.name, orphans="on", trash_retention="0s")

    def rows():
        return lake.server.run_job("verify")["metadata"]["rows"]

    before = rows()
    for number in range(30):
        rest.create_table(f"t{number}")
    if mode == "auto":
        wait_for(lambda: all(row["due_unix_ms"] for row in lake.admin.tables(lake.name)))
    for number in range(30):
        rest.ok("DELETE", table_path(f"t{number}") + "?purgeRequested=true")
    # Each former name and each former location is an idempotency outcome, which has two rows for a day.
    # A few rows do not depend on the tables.
    wait_for(lambda: 0 <= rows() - before - 4 * 30 < 10)


def test_a_failing_job_backs_off_and_a_commit_does_not_end_the_pause(make_lake):
    lake = make_lake()
    (lake.gate.folder / "worker").chmod(0o644)
    table = lake.table()
    wait_for(lambda: len(runs(lake.admin, table, "compact", "failed")) >= 2)
    table.append(rows_of(10))
    wait_for(lambda: len(runs(lake.admin, table, "compact", "failed")) >= 3)
    third, second, first = runs(lake.admin, table, "compact", "failed")[-3:]
    assert second["started_unix_ms"] - first["finished_unix_ms"] >= 1000
    assert third["started_unix_ms"] - second["finished_unix_ms"] >= 2000
    assert lake.admin.show(table.full_name)["jobs"]["compact"]["status"].startswith("Backing off")

    (lake.gate.folder / "worker").chmod(0o755)
    lake.admin.policy(table.full_name, min_input_files=5)
    await_run(lake.admin, table, "compact")
    assert await_checked(lake.admin, table.full_name)["jobs"]["compact"]["failures"] == 0


def test_a_request_is_not_starved_by_an_automatic_job(lake):
    other = lake.table("other", files=1)
    lake.gate.close()
    table = lake.table()
    for number, target in enumerate((other, table), 1):
        wait_for(lambda number=number: lake.gate.starts() == number)
        assert lake.admin.show(table.full_name)["running"]["manual"] is False
        assert lake.admin.compact(table.full_name, dry_run=True)["outcome"] == "changed"
        assert lake.admin.expire(target.full_name)["outcome"] == "unchanged"
    lake.gate.open()
    await_run(lake.admin, table, "compact")
    assert lake.server.metrics()["firn_table_job_interruptions_total"] == 2


def test_a_node_runs_no_more_jobs_than_its_limit_and_one_per_table(make_lake):
    lake = make_lake(FIRN_TABLE_JOBS="2", FIRN_TABLE_MAINTENANCE="manual")
    first, second, third = (lake.table(name, files=2) for name in "abc")
    lake.gate.close()
    requests = [lake.admin.start("compact", table.full_name) for table in (first, first, second, third)]
    wait_for(lambda: lake.gate.starts() == 2)
    lake.await_passes("table-jobs", 3)
    assert [lake.admin.poll(request)["state"] for request in requests] == ["running", "queued", "running", "queued"]
    assert wait_for(lambda: lake.admin.poll(requests[0]).get("progress", {}).get("total")) == 2
    lake.gate.open()
    outcomes = [lake.admin.wait(request)["outcome"] for request in requests]
    assert outcomes == ["changed", "unchanged", "changed", "changed"]


@pytest.mark.parametrize("end", ["kill", "stop"])
def test_jobs_continue_after_a_restart(make_lake, end):
    lake = make_lake(FIRN_TABLE_JOBS="2")
    lake.gate.close()
    automatic, requested = lake.table(), lake.table("requested", files=2)
    request = lake.admin.start("compact", requested.full_name)
    wait_for(lambda: lake.gate.starts() == 2)
    assert not getattr(lake.server, end)()
    lake.gate.open()
    lake.server.start()
    assert lake.admin.wait(request)["outcome"] == "changed"
    await_run(lake.admin, automatic, "compact")
    assert lake.server.metrics()["firn_table_job_takeovers_total"] == (2 if end == "kill" else 0)


def test_a_job_cannot_commit_to_a_new_table_of_the_same_name(lake):
    lake.gate.close()
    old = lake.table()
    wait_for(lake.gate.holds_a_job)
    old.rest.ok("DELETE", table_path("t"))
    new = TableWriter(lake.server, lake.name).create()
    lake.gate.open()
    wait_for(lambda: lake.admin.show(new.full_name)["jobs"]["compact"]["last"])
    assert new.refresh().snapshot() is None and lake.admin.history(new.full_name)["history"] == []


def test_jobs_pause_for_the_cpu_budget(make_lake):
    lake = make_lake(FIRN_TABLE_CPU="1", FIRN_TABLE_MAINTENANCE="manual")
    tables = [lake.table(f"t{number}", files=2) for number in range(20)]
    results = []
    while lake.server.metrics()["firn_table_job_pause_seconds_sum"] < 0.5:
        results.append(lake.admin.compact(tables.pop().full_name))
    # A job starts only after the pause for those before it. The first 2 s of budget are a burst.
    used_ms = sum(result["cpu_ms"] for result in results[:-1])
    assert results[-1]["finished_unix_ms"] - results[0]["started_unix_ms"] >= used_ms * 100 - 2000


def test_a_remote_tables_policy_survives_a_404_and_does_not_pass_to_another_table(lake, request):
    catalog = SmallCatalog(lake.server)
    proxy = CatalogProxy(catalog)
    request.addfinalizer(proxy.close)
    catalog.create("t", f"s3://{lake.name}/first")
    Firn(lake.server).text("catalog", "add", "other", "--url", proxy.url)
    name = "other/db.t"

    def row():
        return lake.admin.tables("other")[0]

    def retention():
        return lake.admin.policy(name)["policy"]["trash_retention"]["value"]

    lake.admin.policy(name, trash_retention="30d")
    wait_for(lambda: row()["last"])
    missing = error(404, "No such table", "NoSuchTableException")
    proxy.intercept = lambda each: missing if each.path.endswith("/tables/t") else catalog(each)
    with pytest.raises(AdminError):
        lake.admin.show(name)
    lake.admin.policy("other", quiet_period="1m")  # Queues a check of the table.
    wait_for(lambda: row()["obstacle"] or not row()["last"])
    proxy.intercept = None
    assert retention() == "30d"

    catalog.create("t", f"s3://{lake.name}/second")
    assert retention() == lake.admin.show(name)["policy"]["trash_retention"]["value"] == "7d"
    assert lake.admin.policy(name, compaction="off")["policy"]["trash_retention"]["value"] == "7d"
