"""Row retention removes a table's old partitions, and nothing else. test_model.py has the random cases."""

import datetime
import time

import pytest

from harness import deletion, health
from harness.automatic_compaction import backdated
from harness.catalog import Rest, table_path
from harness.fast_clock import FastClock
from harness.firn import Firn
from harness.identities import allow, make_user
from harness.manifest_schemas import DATA
from harness.system_tables import add_journal
from harness.table_admin import AUTOMATIC, AdminError, TableAdmin, wait_for
from harness.table_jobs import await_checked, await_run
from harness.table_rights import catalog_arn
from harness.table_writer import Conflict
from harness.timed_table import AT, DAY, HOUR, LOADED, TimedTable, as_type, now
from harness.worker_gate import WorkerGate

BY_DAY = (AT, "day")


def aged(*days):
    """Each row's id is its age in days."""
    return [{"id": each, "at": now() - each * DAY} for each in days]


def retained(server, warehouse, *fields, age="30d", **options):
    table = TimedTable(server, warehouse).create_timed(*fields or [BY_DAY], **options)
    TableAdmin(server).policy(table.full_name, retain_rows=age, force=True)
    return table


def lake_of(server):
    server.start().client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    return server, TableAdmin(server)


def status(admin, table):
    return admin.show(table.full_name)["jobs"]["retain"]["status"]


def test_the_policy_is_previewed_until_it_is_forced(server, warehouse):
    table, firn = TimedTable(server, warehouse).create_timed(BY_DAY), Firn(server)
    name, admin = table.full_name, TableAdmin(server)
    table.append(aged(1, *range(40, 52)) + [{"id": 0}])
    admin.policy(name, managed="on")
    assert "Row retention is off" in admin.retain(name)["reason"]

    shown = firn.run("table", "policy", name, "--retain-rows", "30d", "--compaction", "off")
    assert shown.returncode == 1 and "removes 12 rows in 12 files of 12 partitions, all with at before" in shown.stdout
    for text in ("or earlier", "Keeps 1 file: has a null", "streaming-skip-delete-snapshots", "Nothing was changed"):
        assert text in shown.stdout
    policy = admin.policy(name)["policy"]
    assert (policy["retain_rows"]["value"], policy["compaction"]["value"]) == ("off", "on")

    preview = firn.json("table", "policy", name, "--retain-rows", "30d", "--force")["retention"]
    assert [period["rows"] for period in preview["periods"]] == [1] * 9 + [3]
    assert "kept for 30d by at" in firn.text("table", "show", name)
    predicted = firn.json("table", "retain", name, "--dry-run")["counts"]
    assert predicted["rows_removed"] == 12 and len(table.ids()) == 14
    assert firn.json("table", "retain", name)["counts"] == predicted | {"commits": 1} and table.ids() == [0, 1]

    firn.text("table", "policy", name, "--retain-rows", "off")
    table.append(aged(60))
    assert admin.retain(name)["outcome"] == "unchanged" and table.ids() == [0, 1, 60]


def test_the_removal_and_its_rollback_name_the_branch_that_lost_rows(server, warehouse):
    table, firn = retained(server, warehouse), Firn(server)
    table.append(aged(1, 50) + [{"id": 0}])
    table.set_ref("audit", "branch", table.snapshot()["snapshot-id"])
    table.append(aged(2), branch="audit")
    table.set_ref("main", "branch", before := table.snapshot("audit")["snapshot-id"])
    assert TableAdmin(server).retain(table.full_name)["reason"].endswith(
        "Skips 1 file. The staging branch audit moves with main."
    )
    shown = firn.run("table", "rollback", table.full_name, "--to-snapshot", before).stdout
    assert "removes the rows again" in shown
    assert "The branch audit still lacks" in shown


def test_a_writer_whose_clock_is_behind_is_dated_after_a_removal(server, warehouse):
    table = retained(server, warehouse)
    with backdated(table, 20):
        table.append(aged(1, 50))
        TableAdmin(server).retain(table.full_name)
        table.append(aged(2))
    _, removal, appended = (snapshot["timestamp-ms"] for snapshot in table.refresh().metadata["snapshots"])
    assert appended > removal


def test_a_setting_that_names_no_single_time_partition_is_rejected(server, warehouse):
    table, admin = TimedTable(server, warehouse).create_timed("region"), TableAdmin(server)

    def rejects(message, target=table.full_name, **settings):
        with pytest.raises(AdminError, match=message):
            admin.policy(target, force=True, **settings)

    rejects("partitioned by a date", retain_rows="30d")
    table.partition_by(BY_DAY, (LOADED, "month"))
    rejects("2 time columns", retain_rows="30d")
    rejects("does not partition", retain_rows="30d", retain_by="region")
    rejects("has no column", retain_rows="30d", retain_by="absent")
    rejects("needs retain_rows", retain_by="at")
    rejects("with a unit", retain_rows="30", retain_by="at")
    rejects("at least 1h", retain_rows="0s", retain_by="at")
    for target in (warehouse, f"{warehouse}/db"):
        rejects("single table", target, retain_rows="30d")
    admin.policy(table.full_name, retain_rows="30d", retain_by="loaded", force=True)
    assert admin.policy(table.full_name, retain_rows="9d", force=True)["policy"]["retain_by"]["value"] == "loaded"
    with pytest.raises(AdminError, match="no option older_than"):
        admin.retain(table.full_name, older_than="1h")


def test_a_system_table_cannot_have_it(make_server):
    server = make_server().start()
    journal, admin = add_journal(server.client(), "logged"), TableAdmin(server)
    wait_for(lambda: journal in [row["table"] for row in admin.tables()])
    with pytest.raises(AdminError, match="system table"):
        admin.policy(journal, retain_rows="1h", force=True)


def test_it_needs_the_rights_to_delete_rows(server, warehouse):
    table = retained(server, warehouse)
    arn = catalog_arn(warehouse, "table/db/t")
    rights = ["s3tables:UpdateTableMetadataLocation", "s3tables:PutTableData"]
    for right in rights:
        admin = TableAdmin(make_user(server, [allow("firn:SetTablePolicy"), allow(right, arn)]))
        for settings in ({"retain_rows": "1d"}, {"retain_by": "at"}):
            with pytest.raises(AdminError, match="AccessDenied"):
                admin.policy(table.full_name, force=True, **settings)
    assert admin.policy(table.full_name, retain_rows="off")["policy"]["retain_rows"]["value"] == "off"
    admin = TableAdmin(make_user(server, [allow("firn:SetTablePolicy"), allow(rights, arn)]))
    assert admin.policy(table.full_name, retain_rows="1d", force=True)["retention"]["applied"]
    with pytest.raises(AdminError, match="AccessDenied"):
        admin.start("retain", table.full_name)


def test_only_the_named_column_decides(server, warehouse):
    table = retained(server, warehouse)
    table.append(aged(1, 50))
    table.partition_by((LOADED, "year"))
    table.append([row | {"loaded": now() - 900 * DAY} for row in aged(2, 51)])
    table.partition_by(BY_DAY, (LOADED, "year"))
    table.append([row | {"loaded": now()} for row in aged(3, 52)])
    table.rename(AT, "happened")
    result = TableAdmin(server).retain(table.full_name)
    assert table.ids() == [1, 2, 3, 51] and result["skipped"] == {"is not partitioned by the column": 1}


@pytest.mark.parametrize(("kind", "kept"), [("timestamptz", [1]), ("timestamp", [1, 3, 13])])
def test_a_time_without_a_zone_gets_12_hours_more(server, warehouse, kind, kept):
    table = retained(server, warehouse, (AT, "identity"), age="2h", kind=kind)
    table.append([{"id": hours, "at": as_type(now() - hours * HOUR, kind)} for hours in (1, 3, 13, 15)])
    TableAdmin(server).retain(table.full_name)
    assert table.ids() == kept


def test_a_file_that_contradicts_its_partition_stays_with_its_deletes(server, warehouse):
    table = retained(server, warehouse)
    (old,) = aged(50)
    table.commit([table.data_file([old | {"id": 1}, old | {"id": 2}, *aged(3)]), table.data_file([old]),
                  table.data_file([old | {"id": 4}, {"id": 5}, old | {"id": 6}])])
    table.delete_where(lambda row: row["id"] in (1, 50))
    table.commit([table.equality_delete_file([old | {"id": 6}])])
    result = TableAdmin(server).retain(table.full_name)
    assert result["skipped"] == {"has rows outside its partition": 2} and result["counts"]["files_removed"] == 1
    assert table.ids() == [2, 3, 4, 5]


@pytest.mark.parametrize("format_version", [2, 3])
def test_the_removal_is_a_delete_with_its_real_time(server, warehouse, format_version):
    table, admin = retained(server, warehouse, format_version=format_version), TableAdmin(server)
    with backdated(table, 30):
        table.append(aged(1, 50, 51))
        table.delete_where(lambda row: row["id"] == 50)
        table.upsert(aged(51))
    before, began = table.snapshot(), time.time()
    table.set_ref("before", "tag", before["snapshot-id"])
    statistics = {"snapshot-id": before["snapshot-id"], "statistics-path": table.store("metadata", ".stats", b"x"),
                  "file-size-in-bytes": 1, "file-footer-size-in-bytes": 1, "blob-metadata": []}
    table.update({"action": "set-statistics", "snapshot-id": before["snapshot-id"], "statistics": statistics})
    assert admin.retain(table.full_name)["counts"]["delete_files_removed"] == 2
    assert [file.content for file in table.files()] == [DATA] and table.ids("before") == [1, 51]
    head = table.snapshot()
    assert (head["summary"]["operation"], head["summary"]["firn.job"]) == ("delete", "retain")
    assert head["timestamp-ms"] >= int(began * 1000) and len(table.metadata["statistics"]) == 1


def test_an_append_is_rebased_over_a_removal_and_an_upsert_is_not(server, warehouse):
    table, admin = retained(server, warehouse), TableAdmin(server)
    table.append(aged(1, 50))
    base = table.metadata
    admin.retain(table.full_name)
    with pytest.raises(Conflict):
        table.upsert(aged(1), base=base, attempts=1)
    table.append(aged(2, 51), base=base, attempts=1)
    assert table.ids() == [1, 2, 51]


def test_a_requested_hold_stops_a_request(server, warehouse):
    table, admin = retained(server, warehouse), TableAdmin(server)
    table.append(aged(50))
    admin.hold(table.full_name, "1h", "nightly")
    assert "nightly" in admin.retain(table.full_name)["reason"] and table.ids() == [50]


def test_another_table_under_the_same_name_stops_it(server, warehouse):
    table, other = retained(server, warehouse), TimedTable(server, warehouse, "other").create_timed(BY_DAY)
    other.append(aged(50))
    location = other.rest.ok("GET", table_path("other"))["metadata-location"]
    other.rest.ok("DELETE", table_path("other"))
    table.rest.ok("POST", "namespaces/db/register", {"name": "t", "metadata-location": location, "overwrite": True})
    result = TableAdmin(server).retain(table.full_name)
    assert "another UUID" in result["reason"] and table.ids() == [50]


@pytest.mark.parametrize("event", ["rewrite", "policy", "clock"])
def test_an_event_during_a_run_is_noticed_before_the_commit(make_server, tmp_path, event):
    clock = FastClock(tmp_path)
    server = make_server(environment=clock.environment)
    gate = WorkerGate.of(server)
    server, admin = lake_of(server)
    table, (old,) = retained(server, "lake"), aged(50)
    files = [table.data_file([old | {"id": key}, old | {"id": key + 1}]) for key in (50, 52)]
    table.commit(files + table.data_files(aged(1)))
    table.delete_where(lambda row: row["id"] in (50, 52))  # Only the worker can tell which files this names.
    with clock.signing(), gate.holding(admin, table.full_name, "retain") as result:
        if event == "rewrite":
            table.commit([table.data_file([old | {"id": 51}])], removed=files[:1])
        elif event == "policy":
            admin.policy(table.full_name, retain_rows="60d", force=True)
        else:
            clock.advance(365 * 86_400)
    clock.advance(-clock.offset_ms[0] / 1000)
    assert result["reason"].startswith("Removed 3 rows" if event == "rewrite" else "Stopped")
    assert table.ids() == ([1] if event == "rewrite" else [1, 51, 53])


def test_it_runs_by_itself_on_an_idle_table_and_expiry_frees_the_space(make_server, tmp_path):
    clock = FastClock(tmp_path)
    server, admin = lake_of(make_server(environment=AUTOMATIC | clock.environment))
    table = retained(server, "lake", (AT, "hour"), age="2h")
    admin.policy(table.full_name, expire_older_than="2h")
    table.append([{"id": 1, "at": now()}, {"id": 2, "at": now() + DAY}])
    await_checked(admin, table.full_name)
    with clock.signing():
        for hours, trashed in ((5, False), (3, True)):
            clock.advance(hours * 3600)
            table.connect(server)
            wait_for(lambda: table.ids() == [2])
            await_checked(admin, table.full_name)
            assert bool(admin.trash(table.full_name)["files"]) == trashed
        assert len(table.refresh().metadata["snapshots"]) == 1


def test_with_the_clock_a_year_ahead_nothing_goes(make_server, tmp_path):
    clock = FastClock(tmp_path)
    server, admin = lake_of(make_server(environment=AUTOMATIC | clock.environment))
    table = retained(server, "lake")
    table.append(aged(1, 2))
    await_checked(admin, table.full_name)
    with clock.signing():
        clock.advance(365 * 86_400)
        assert "Deletion is paused" in admin.retain(table.full_name)["reason"]
        assert "Deletion is paused" in status(admin, table)
        listed = admin.tables("lake")[0]["deletions_due"]
        assert "retain" in listed and admin.retain(table.full_name, dry_run=True)["counts"]["rows_removed"] == 2
        time.sleep(3)  # The automatic run is overdue.
    clock.advance(-365 * 86_400)
    assert table.ids() == [1, 2] and deletion.reasons(server) == []


def test_a_choice_is_dropped_if_the_clock_goes_back(make_server, tmp_path):
    clock = FastClock(tmp_path)
    server, admin = lake_of(make_server(environment=AUTOMATIC | clock.environment))
    table = TimedTable(server, "lake").create_timed((AT, "identity"))
    table.append([{"id": 1, "at": now() - HOUR + datetime.timedelta(minutes=10)}])
    table.append([{"id": 2, "at": now()}])
    clock.advance(12 * 60)
    admin.policy(table.full_name, retain_rows="1h", writer_pause="1h", quiet_period="0s", compaction="off", force=True)
    wait_for(lambda: status(admin, table).startswith("Waiting for the writers' next commit"))
    clock.advance(-12 * 60)
    table.append([{"id": 3, "at": now()}])
    wait_for(lambda: not admin.show(table.full_name)["running"])
    assert table.ids() == [1, 2, 3]


@pytest.mark.parametrize("cause", ["branch", "quiet period"])
def test_an_automatic_run_waits_for_a_hold(auto, cause):
    auto.server.client().create_bucket(Bucket=cause.replace(" ", "-"))
    Rest(auto.server, cause.replace(" ", "-")).create_namespace("db")
    table = TimedTable(auto.server, cause.replace(" ", "-")).create_timed(BY_DAY)
    table.append(aged(1, 50, 51))
    if cause == "branch":
        table.set_ref("audit", "branch", table.snapshot()["snapshot-id"])
        table.append(aged(2), branch="audit")
    else:
        table.delete_where(lambda row: row["id"] == 50)
    auto.admin.policy(table.full_name, retain_rows="30d", compaction="off", force=True)
    wait_for(lambda: cause in status(auto.admin, table))
    assert len(table.files(DATA)) == (3 if cause == "branch" else 2)
    if cause == "branch":
        table.set_ref("main", "branch", table.snapshot("audit")["snapshot-id"])
    else:
        auto.admin.policy(table.full_name, quiet_period="0s")
    wait_for(lambda: len(table.files(DATA)) == (2 if cause == "branch" else 1))
    assert cause != "branch" or table.snapshot("audit") == table.snapshot(), "the staging branch moves with main"


def test_a_dropped_column_stops_it_with_a_health_entry(make_server):
    server, admin = lake_of(make_server(environment=AUTOMATIC))
    table = TimedTable(server, "lake").create_timed(BY_DAY)
    table.append(aged(50))
    admin.hold(table.full_name, "1h")
    admin.policy(table.full_name, retain_rows="30d", force=True)
    table.partition_by()
    table.set_columns([each for each in table.schema["fields"] if each["id"] != AT])
    await_run(admin, table, "retain", "failed")
    admin.hold(table.full_name, "0s")
    assert "no longer has its time column" in health.raised(server, "table_maintenance_failing")["message"]
    admin.policy(table.full_name, retain_rows="off")
    health.cleared(server, "table_maintenance_failing")
    assert table.ids() == [50]
