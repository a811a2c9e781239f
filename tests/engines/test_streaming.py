"""Flink and Kafka Connect commit to a table through Firn's catalog, and go on while Firn maintains it."""

import contextlib
import json
import time

import pytest

from engines.expected_table import ExpectedTable
from engines.kafka_connect import KafkaConnect
from engines.maintenance import Maintenance
from harness.table_admin import wait_for

pytestmark = pytest.mark.engines

COMMIT_SECONDS_MAX = 900


def wait_for_records(table, count, assert_running):
    """Waits until the table's data files hold `count` records, deleted ones included."""

    def committed():
        assert_running()
        time.sleep(0.5)
        snapshot = table.definer.catalog.table_exists(("db", table.name)) and table.load().current_snapshot()
        return snapshot and int(snapshot.summary["total-records"]) >= count

    wait_for(committed, COMMIT_SECONDS_MAX)


@pytest.fixture
def start_upserts(flink_sql, tmp_path):
    """Starts a job that upserts the CSV files of `tmp_path` as they appear. Returns its check that it still runs."""

    def start(name):
        columns = "id bigint, region string, note string"
        run = flink_sql.streaming.executeSql
        run(f"create table {name} ({columns}, primary key (id, region) not enforced) partitioned by (region) "
            "with ('write.upsert.enabled' = 'true')")
        run(f"create temporary table changes ({columns}) with ('connector' = 'filesystem', 'format' = 'csv', "
            f"'path' = '{tmp_path}', 'source.monitor-interval' = '200 ms')")
        job = run(f"insert into {name} select * from changes").getJobClient().get()
        result = job.getJobExecutionResult()
        cleanup.callback(lambda: result.isDone() or job.cancel().get())

        def assert_running():
            assert not result.isDone(), result.get()

        return assert_running

    with contextlib.ExitStack() as cleanup:
        cleanup.callback(flink_sql.streaming.dropTemporaryTable, "changes")
        yield start


@pytest.fixture
def maintenance(own_catalog):
    return Maintenance(own_catalog.storage, own_catalog.warehouse)


def test_flink_upserts_with_checkpoints(all_engines, maintenance, start_upserts, tmp_path):
    table = ExpectedTable(all_engines["pyiceberg"], None)
    table.expect_columns("id region note")
    assert_running = start_upserts(all_engines["flink"].name(table.name))
    readers = {name: engine for name, engine in all_engines.items() if name != "pyiceberg"}  # No equality deletes.

    def upsert(ids, note):
        """A key that a checkpoint sees twice makes a position delete, and every key makes an equality delete."""
        rows = [{"id": n, "region": f"r{n % 2}", "note": text} for text in ("stale", note) for n in ids]
        snapshot = table.load().current_snapshot()
        hidden = tmp_path / ".rows"
        hidden.write_text("".join("{id},{region},{note}\n".format(**row) for row in rows))
        hidden.rename(tmp_path / note)
        table.rows |= {row["id"]: row for row in rows}
        wait_for_records(table, len(rows) + (int(snapshot.summary["total-records"]) if snapshot else 0), assert_running)

    upsert(range(40), "first")
    upsert(range(20, 60), "second")
    upsert(range(10, 30), "third")
    summary = table.load().current_snapshot().summary
    assert int(summary["total-equality-deletes"]) > 0 and int(summary["flink.max-committed-checkpoint-id"]) >= 3
    table.check(readers)

    maintenance.compact(table)
    table.check(all_engines)
    maintenance.expire(table)
    assert any("flink.job-id" in snapshot.summary.additional_properties for snapshot in table.load().snapshots())
    upsert(range(25, 70), "fourth")
    table.check(readers)


@pytest.fixture
def kafka(tmp_path):
    started = KafkaConnect(tmp_path)
    yield started
    started.stop()


def test_kafka_connect_creates_a_table_and_evolves_it(all_engines, own_catalog, maintenance, kafka):
    table = ExpectedTable(all_engines["pyiceberg"], None)

    def send(columns, ids):
        table.expect_columns(columns)
        table.expect_rows(ids)
        kafka.produce([json.dumps(table.rows[n]) for n in ids])

    kafka.start_broker()
    send("id region", range(20))
    kafka.start_sink(own_catalog, table.name)
    wait_for_records(table, 20, kafka.assert_running)
    send("id region note", range(20, 40))
    wait_for_records(table, 40, kafka.assert_running)
    maintenance.compact(table)
    maintenance.expire(table)
    send("id region note", range(40, 60))
    wait_for_records(table, 60, kafka.assert_running)
    table.check(all_engines)
