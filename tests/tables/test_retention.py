"""The snapshots that expiry keeps for running readers, resuming writers and the table's own retention."""

import pytest

from harness.cleanup_table import Table
from harness.table_admin import TableAdmin
from harness.table_tiering import DatedTable

DAY = 86_400_000
SPARK = {"spark.sql.streaming.queryId": "query", "spark.sql.streaming.epochId": "2"}


@pytest.fixture
def table(server, warehouse):
    return Table(server, warehouse).create()


@pytest.mark.parametrize("position", [SPARK, {"loader.offset": "17"}], ids=["spark", "custom"])
def test_compaction_does_not_make_a_writer_s_last_commit_expire(server, warehouse, position):
    table, admin = DatedTable(server, warehouse).create(), TableAdmin(server)
    table.days_ago = 30
    last = [table.append([{"id": number}], summary=position) for number in range(3)][-1]
    assert admin.compact(table.full_name)["outcome"] == "changed"
    assert admin.expire(table.full_name, older_than="0s")["counts"]["snapshots_removed"] == 2
    assert table.refresh().snapshot(last)
    table.update({"action": "set-properties", "updates": {"firn.expire.max-writer-age-ms": str(DAY)}})
    assert admin.expire(table.full_name, older_than="0s")["counts"]["snapshots_removed"] == 1


def test_expiry_keeps_the_last_epoch_of_each_spark_query(table):
    table.snapshot(summary=SPARK)
    kept = {table.snapshot(summary=SPARK), table.snapshot(summary=SPARK | {"spark.sql.streaming.queryId": "other"})}
    kept.add(table.snapshot())
    table.expire_all()
    assert table.snapshots() == kept


def test_a_requested_expiry_spares_the_snapshots_that_were_just_current(table):
    old = [table.snapshot(age=age * DAY) for age in (30, 29, 28)]
    table.ref("main", "branch", old[1])
    table.job("expire")
    assert table.snapshots() == set(old[1:])  # The last one was rolled back a moment ago.
    head = table.snapshot(parent=old[1])
    table.job("expire", older_than="1d")
    assert table.snapshots() == {*old[1:], head}
    table.expire_all()
    assert table.snapshots() == {head}


def test_a_warehouse_policy_does_not_shorten_a_table_s_own_retention(table):
    ids = [table.snapshot(age=age * DAY) for age in (40, 30, 20, 6, 5)]
    table.admin.policy(table.bucket, expire_older_than="7d", expire_retain_last=1)
    table.set("history.expire.max-snapshot-age-ms", 35 * DAY)
    table.job("expire")
    assert table.snapshots() == set(ids[1:])
    table.set("history.expire.max-snapshot-age-ms", DAY)
    table.set("history.expire.min-snapshots-to-keep", 3)
    table.job("expire")
    assert table.snapshots() == set(ids[2:])
    table.admin.policy(table.full_name, expire_retain_last=1)
    table.job("expire")
    assert table.snapshots() == set(ids[3:])
