"""PostgreSQL, Debezium, Kafka, Flink, Firn, Trino and Superset, with the settings of docs/pipelines/change-capture.md.

The expected rows come from `psql`.
"""

import concurrent.futures
import contextlib
import datetime
import decimal
import json
import time

import pytest

from engines.flink_sql import FlinkSql
from engines.kafka_connect import KafkaConnect
from engines.manual_settings import statements
from engines.pipeline_page import FIRND_ENVIRONMENT, PipelinePage
from engines.postgres_server import PostgresServer
from engines.superset_server import SupersetServer
from harness.table_admin import TableAdmin, wait_for

pytestmark = pytest.mark.engines

DEBEZIUM = ["io.debezium:debezium-connector-postgres:3.7.1.Final"]
FLINK_CONNECTORS = ["org.apache.flink:flink-json:2.1.1", "org.apache.flink:flink-connector-kafka:5.0.0-2.1"]
CATALOG = "change_capture"
SECONDS_MAX = 900
ROWS_PER_ROUND = 20


class Pipeline:
    """The database changes in rounds. The last change of a round writes its number into the row with id 0."""

    def __init__(self, server, trino, folder, cleanup):
        self.server, self.trino, self.folder, self.cleanup = server, trino, folder, cleanup
        self.page = PipelinePage("change-capture", server)
        self.postgres = cleanup.enter_context(stopping(PostgresServer(folder / "postgres.out")))
        (folder / "kafka").mkdir()
        self.kafka = cleanup.enter_context(stopping(KafkaConnect(folder / "kafka")))
        self.flink = cleanup.enter_context(stopping(FlinkSql(folder, FLINK_CONNECTORS)))
        self.page.replacements |= {"port=5432": f"port={self.postgres.port}", "127.0.0.1:9092": self.kafka.address,
                                   "127.0.0.1:8080/lake": f"127.0.0.1:{trino.port}/{CATALOG}"}
        self.round = 0
        self.job_result = None

    def start(self):
        """The table has rows before Debezium starts."""
        self.page.create_keys()
        self.kafka.start_broker()
        self.postgres.start(self.page.block("PostgreSQL", "ini"))
        self.postgres.psql(self.page.block("PostgreSQL", "sql"))
        self.postgres.psql(f"{insert(1, 200)}; insert into orders (id, note) values (0, '0')")
        self.kafka.start_worker(DEBEZIUM, self.page.properties("Debezium"))

        flink = self.flink.environment({"restart-strategy.type": None} | self.page.properties("Flink"))
        *definitions, job = self.page.statements("Flink")
        for statement in statements(self.page.engine_settings("flink").block("Flink")) + definitions:
            flink.executeSql(statement)
        self.wait_until(lambda: self.kafka.has_topic("shop.public.orders"))
        self.job_result = flink.executeSql(job).getJobClient().get().getJobExecutionResult()

        self.page.engine_settings("trino", CATALOG).connect_trino(self.trino)

    def wait_until(self, condition):
        def poll():
            self.kafka.assert_running()
            assert not (self.job_result and self.job_result.isDone()), self.flink.log_tail()
            time.sleep(1)
            return condition()

        wait_for(poll, SECONDS_MAX)

    def change(self):
        """Each kind of change reaches rows of this round and of earlier ones, and one changes primary keys."""
        self.round += 1
        first = 1000 * self.round
        self.postgres.psql(f"""
            {insert(first, first + ROWS_PER_ROUND - 1)};
            update orders set amount = amount + 0.01, note = 'geändert ' || {self.round}
                where id > 0 and id % 7 = {self.round % 7};
            update orders set region = 'moved', note = null where id > 0 and id % 11 = {self.round % 11};
            update orders set id = -id where id > 0 and id % 53 = {self.round % 53};
            delete from orders where id <> 0 and abs(id) % 41 = {self.round % 41};
            {insert(1, 3)} on conflict do nothing;
            update orders set note = '{self.round}' where id = 0""")

    def database_rows(self):
        rows = json.loads(self.postgres.psql("select json_agg(orders order by id) from orders"),
                          parse_float=decimal.Decimal)
        return [row | {"placed": row["placed"] and datetime.datetime.fromisoformat(row["placed"])} for row in rows]

    def assert_equal_rows(self):
        """Waits only for the last change, so the rows must be right in the first snapshot that has it."""
        table = f"{CATALOG}.shop.orders"
        self.wait_until(lambda: (str(self.round),) in self.trino.query(f"select note from {table} where id = 0"))
        found = self.trino.query(f"select id, region, amount, note, placed from {table} order by id")
        assert found == [tuple(row.values()) for row in self.database_rows()]

    def compactions(self):
        """The automatic runs that have replaced data files."""
        history = TableAdmin(self.server).history("lake/shop.orders")["history"]
        assert [run for run in history if run["outcome"] == "failed"] == []
        return [run for run in history if not run["manual"] and run["counts"].get("files_rewritten")]

    def change_until_compacted(self):
        before = len(self.compactions())
        self.wait_until(lambda: self.change() or len(self.compactions()) > before)


def insert(first, last):
    return f"""
        insert into orders
        select n, (array['eu', 'us', 'ap'])[n % 3 + 1], n * 7919 % 100003 / 100.0, nullif(md5(n::text), md5('5')),
               timestamptz '2024-01-01 00:00:00+00' + n * interval '61.000001 seconds'
        from generate_series({first}, {last}) n"""


@contextlib.contextmanager
def stopping(program):
    try:
        yield program
    finally:
        program.stop()


@pytest.fixture
def pipeline(make_server, trino_server, tmp_path):
    with contextlib.ExitStack() as cleanup:
        yield Pipeline(make_server(environment=FIRND_ENVIRONMENT).start(), trino_server, tmp_path, cleanup)


@pytest.fixture
def starting_superset(tmp_path):
    """Superset creates its own database while the test waits for Firn's compactions."""
    with stopping(SupersetServer(tmp_path)) as superset, concurrent.futures.ThreadPoolExecutor(1) as pool:
        yield pool.submit(lambda: superset.start() or superset)


def assert_superset_shows_the_database(superset, pipeline):
    rows = pipeline.database_rows()
    database = superset.add_database(pipeline.page.block("Superset", "text").strip())
    found = superset.sql_lab(database, "select id, region, amount, note from shop.orders order by id")
    assert [(row["id"], row["region"], row["amount"] and decimal.Decimal(str(row["amount"])), row["note"])
            for row in found] == [(row["id"], row["region"], row["amount"], row["note"]) for row in rows]

    ids = {"expressionType": "SIMPLE", "aggregate": "SUM", "column": {"column_name": "id"}, "label": "ids"}
    chart = superset.chart(database, "shop", "orders", {"columns": ["region"], "metrics": ["count", ids]})
    groups = {region: [row["id"] for row in rows if row["region"] == region] for region in {r["region"] for r in rows}}
    assert {bar["region"]: (bar["count"], bar["ids"]) for bar in chart} == {
        region: (len(members), sum(members)) for region, members in groups.items()}


def test_the_table_equals_the_database_after_changes_compactions_and_a_restart(pipeline, starting_superset):
    pipeline.start()
    pipeline.assert_equal_rows()
    for _ in range(2):
        pipeline.change()
        pipeline.assert_equal_rows()

    pipeline.change_until_compacted()
    pipeline.change()
    pipeline.assert_equal_rows()
    assert pipeline.flink.task_failures() == 0, pipeline.flink.log_tail()

    pipeline.server.kill()
    pipeline.change()
    pipeline.wait_until(pipeline.flink.task_failures)
    pipeline.server.start()
    pipeline.change()
    pipeline.assert_equal_rows()

    failures = pipeline.flink.task_failures()
    pipeline.change_until_compacted()
    pipeline.assert_equal_rows()
    assert pipeline.flink.task_failures() == failures, pipeline.flink.log_tail()

    assert_superset_shows_the_database(starting_superset.result(), pipeline)
    assert " error " not in pipeline.server.log_text(), pipeline.server.log_tail()
