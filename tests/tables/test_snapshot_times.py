"""A compaction under a wrong clock must not hide snapshots from time travel, or let them expire early."""

import time

import pytest

from harness import health
from harness.catalog_proxy import CatalogProxy
from harness.clocks import CPU_FOR_AN_OFFSET, HOUR, restart_with_offset
from harness.compaction import ids, new_table, rows, small_files
from harness.firn import Firn
from harness.sites import eventually
from harness.small_catalog import SmallCatalog
from harness.table_admin import AUTOMATIC, TableAdmin

AHEAD_SECONDS = 120


def date_snapshots(table, seconds):
    """Gives the writer a clock that is `seconds` ahead."""
    made = table.new_snapshot
    table.new_snapshot = lambda *given: made(*given) | {"timestamp-ms": int((time.time() + seconds) * 1000)}


def compact(server, table):
    assert TableAdmin(server).compact(table.full_name)["outcome"] == "changed"


def test_a_compaction_under_a_clock_that_is_ahead_hides_no_later_append(make_server, tmp_path):
    server = make_server(flags=CPU_FOR_AN_OFFSET).start()
    table = new_table(server)
    table.commit(small_files(table, 3))
    compact(restart_with_offset(server, tmp_path / "clock", AHEAD_SECONDS), table)
    table.connect(server)
    assert table.refresh().snapshot()["timestamp-ms"] == table.metadata["snapshots"][0]["timestamp-ms"] + 1
    table.append(rows([30]))
    log = [entry["timestamp-ms"] for entry in table.metadata["snapshot-log"]]
    assert log[0] < log[1] < log[2] == table.snapshot()["timestamp-ms"] <= time.time() * 1000

    table.connect(restart_with_offset(server, tmp_path / "clock", 0))
    Firn(server).text("table", "repair-times", table.full_name)
    assert [entry["timestamp-ms"] for entry in table.refresh().metadata["snapshot-log"]] == log
    TableAdmin(server).expire(table.full_name, older_than="0s")
    assert len(table.refresh().metadata["snapshots"]) == 1
    assert ids(table) == list(range(31))


def test_a_rebased_append_is_dated_after_the_compaction(server):
    table = new_table(server)
    date_snapshots(table, -30)
    table.commit(small_files(table, 3))
    stale = table.metadata
    compact(server, table)
    compacted = table.refresh().snapshot()["timestamp-ms"]
    date_snapshots(table, -50)
    table.append(rows([30]), base=stale)
    assert [each["timestamp-ms"] for each in table.metadata["snapshots"][1:]] == [compacted, compacted + 1]


@pytest.mark.parametrize("drops", [False, True])
def test_a_compaction_under_a_clock_that_is_behind_follows_the_head_and_the_schema(make_server, tmp_path, drops):
    server = make_server().start()
    table = new_table(server)
    table.commit(small_files(table, 3))
    earliest = table.snapshot()["timestamp-ms"] + 1
    if drops:
        time.sleep(0.01)
        table.set_columns(table.schema["fields"][:2])
        earliest = table.metadata["last-updated-ms"]
    compact(restart_with_offset(server, tmp_path / "clock", -800), table)
    table.connect(server)
    assert table.refresh().snapshot()["timestamp-ms"] == earliest


def test_a_table_with_future_times_is_listed_and_main_moves_only_after_the_repair(make_server, tmp_path):
    # The table's check is still queued, with a time in the future, when the clock is corrected.
    server = make_server(environment=AUTOMATIC | {"FIRN_TABLE_DELAY": "60"}).start()
    restart_with_offset(server, tmp_path / "clock", 800)
    table = new_table(server)
    date_snapshots(table, 800)
    table.append(rows([0]))
    rollback = {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                "snapshot-id": table.snapshot()["snapshot-id"]}
    table.append(rows([1]))
    server.environment |= AUTOMATIC
    table.connect(restart_with_offset(server, tmp_path / "clock", 0))
    assert "minutes ahead" in health.raised(server, "table_times_ahead", table.full_name)["message"]
    with pytest.raises(AssertionError, match="The table has a time"):
        table.update(rollback)
    date_snapshots(table, 0)
    with pytest.raises(AssertionError, match="The table has a time"):
        table.append(rows([2]))
    assert Firn(server).json("deletion", "resume")["misdated_tables"] == []
    for flags in (["--dry-run"], []):
        assert Firn(server).json("table", "repair-times", table.warehouse, *flags)["tables"] == [table.full_name]
    assert len(table.refresh().metadata["snapshot-log"]) == 1
    health.cleared(server, "table_times_ahead")
    table.update(rollback)
    assert ids(table) == [0]


def test_a_clock_that_was_set_back_is_listed_and_dates_no_rollback(make_server, tmp_path):
    server = make_server(flags=["--metrics-public"]).start()
    table = new_table(server)
    table.append(rows([0]))
    rollback = {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                "snapshot-id": table.snapshot()["snapshot-id"]}
    table.append(rows([1]))
    restart_with_offset(server, tmp_path / "clock", 4 * HOUR)
    eventually(lambda: server.metrics().get('firn_job_runs_total{job_name="deletion-pause"}', 0) >= 2)
    table.connect(restart_with_offset(server, tmp_path / "clock", 0))
    assert "3 hours" in health.raised(server, "clock_set_back")["message"]
    with pytest.raises(AssertionError, match="was set back"):
        table.update(rollback)
    table.append(rows([2]))
    assert "resuming confirms it" in Firn(server).text("deletion", "resume", "--dry-run")
    Firn(server).text("deletion", "resume")
    health.cleared(server, "clock_set_back")
    table.update(rollback)
    assert ids(table) == [0]


def test_a_compaction_ages_from_its_commit(server):
    table = new_table(server)
    date_snapshots(table, -7200)
    table.commit(small_files(table, 3))
    compact(server, table)
    table.update({"action": "set-snapshot-ref", "ref-name": "kept", "type": "tag", "max-ref-age-ms": 3_600_000,
                  "snapshot-id": table.refresh().snapshot()["snapshot-id"]})
    table.append(rows([30]))
    assert table.snapshot("kept")["timestamp-ms"] < table.snapshot()["timestamp-ms"]
    TableAdmin(server).expire(table.full_name)
    assert "kept" in table.refresh().metadata["refs"]


def test_a_compaction_in_another_catalog_is_dated_by_that_tables_own_times(make_server):
    server = make_server().start()
    server.client().create_bucket(Bucket="lake")
    proxy = CatalogProxy(SmallCatalog(server))
    try:
        Firn(server).text("catalog", "add", "other", "--url", proxy.url)
        table = proxy.backend.create("t", "s3://lake/t")
        date_snapshots(table, -3700)
        table.commit(small_files(table, 3))
        table.update({"action": "set-properties", "updates": {"later": "change"}})
        updated = table.metadata["last-updated-ms"]
        assert TableAdmin(server).compact("other/db.t")["outcome"] == "changed"
    finally:
        proxy.close()
    assert table.refresh().snapshot()["timestamp-ms"] == updated
