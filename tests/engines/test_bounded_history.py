"""Real engines on a table whose snapshots expire by count."""

import datetime
import time

import pytest

from engines.rest_catalog import firn_catalog
from harness.catalog import Rest
from harness.streams import HOUR_MS, MINUTE_MS, Stream, now_ms
from harness.table_admin import AUTOMATIC, TableAdmin, wait_for
from harness.table_writer import column

pytestmark = pytest.mark.engines

SNAPSHOTS_MAX = 8
ROWS_PER_ROUND = 10
SECONDS_MAX = 600


class FlinkWriter:
    """Appends the CSV files of a folder as they appear, with a checkpoint every 2 s."""

    def __init__(self, flink, catalog, folder):
        self.flink, self.catalog, self.folder = flink, catalog, folder
        self.rows, self.savepoint, self.job = 0, None, None
        (folder / "input").mkdir()

    def start(self):
        environment = self.flink.environment({
            "execution.runtime-mode": "streaming", "execution.checkpointing.interval": "2 s",
            "execution.state-recovery.path": self.savepoint})
        properties = self.catalog.java_properties() | {"type": "iceberg", "catalog-type": "rest"}
        assignments = ", ".join(f"'{key}' = '{value}'" for key, value in properties.items())
        environment.executeSql(f"create catalog lake with ({assignments})")
        environment.executeSql(f"create table source (id bigint) with ('connector' = 'filesystem', 'format' = 'csv', "
                               f"'path' = '{self.folder / 'input'}', 'source.monitor-interval' = '200 ms')")
        self.job = environment.executeSql("insert into lake.db.t select * from source").getJobClient().get()
        self.result = self.job.getJobExecutionResult()

    def stop(self):
        kind = self.flink.gateway.jvm.org.apache.flink.core.execution.SavepointFormatType.CANONICAL
        self.savepoint = self.job.stopWithSavepoint(False, f"file://{self.folder}/savepoints", kind).get()

    def write(self, rest):
        """Returns when the rows are committed."""
        hidden = self.folder / "input" / ".rows"
        hidden.write_text("".join(f"{self.rows + each}\n" for each in range(ROWS_PER_ROUND)))
        hidden.rename(hidden.with_name(f"{self.rows}.csv"))
        self.rows += ROWS_PER_ROUND

        def is_committed():
            assert not self.result.isDone(), self.flink.log_tail()
            time.sleep(0.2)
            return any(int(each["summary"]["total-records"]) >= self.rows for each in rest.metadata("t")["snapshots"])

        wait_for(is_committed, SECONDS_MAX)


class SparkReader:
    """Copies the table to Parquet files, whose sink commits each batch exactly once."""

    def __init__(self, spark, catalog, folder):
        self.session, self.table, self.folder, self.query = spark.session, f"{catalog.name}.db.t", folder, None
        spark.attach(catalog)

    def start(self):
        self.query = (self.session.readStream.format("iceberg").load(self.table).writeStream.format("parquet")
                      .option("checkpointLocation", str(self.folder / "offsets")).trigger(processingTime="1 second")
                      .start(str(self.folder / "copy")))

    def ids(self):
        self.query.processAllAvailable()
        return sorted(row.id for row in self.session.read.parquet(str(self.folder / "copy")).collect())


def test_flink_and_a_spark_stream_restart_across_expiries_without_losing_or_repeating_a_row(
        flink_sql, spark_sql, make_server, tmp_path):
    server = make_server(environment=AUTOMATIC).start()
    server.client().create_bucket(Bucket="lake")
    rest, admin, catalog = Rest(server, "lake"), TableAdmin(server), firn_catalog(server, "lake")
    rest.create_namespace("db")
    rest.create_table("t", schema={"type": "struct", "fields": [column(1, "id", "long")]})
    admin.policy("lake", managed="on", expire_max_snapshots=SNAPSHOTS_MAX)
    writer, reader = FlinkWriter(flink_sql, catalog, tmp_path), SparkReader(spark_sql, catalog, tmp_path)

    def write_until_all_snapshots_have_expired():
        """A restore point may keep one of them."""
        earlier = {each["snapshot-id"] for each in rest.metadata("t")["snapshots"]}
        for _ in range(20 * SNAPSHOTS_MAX):
            writer.write(rest)
            reader.query.processAllAvailable()
            if earlier.isdisjoint(each["snapshot-id"] for each in rest.metadata("t")["snapshot-log"]):
                return
        pytest.fail(f"no expiry: {admin.history('lake/db.t')}")

    writer.start()
    try:
        writer.write(rest)
        reader.start()
        write_until_all_snapshots_have_expired()
        writer.stop()
        writer.start()
        write_until_all_snapshots_have_expired()
        reader.query.stop()
        for _ in range(2):
            writer.write(rest)
        reader.start()
        write_until_all_snapshots_have_expired()
        assert reader.ids() == list(range(writer.rows))
    finally:
        if reader.query:
            reader.query.stop()
        if not writer.result.isDone():
            writer.job.cancel().get()
    assert spark_sql.query(f"select id from {reader.table} order by id") == [(each,) for each in range(writer.rows)]
    runs = admin.history("lake/db.t")["history"]
    assert sum(run["counts"].get("snapshots_removed", 0) > 0 for run in runs) >= 3, runs
    assert any(run["counts"].get("files_rewritten") for run in runs) and all(run["outcome"] != "failed" for run in runs)


@pytest.mark.parametrize("fixture, as_of", [("spark_sql", ""), ("trino_server", "for ")], ids=["Spark", "Trino"])
def test_an_engine_reads_a_restore_point_and_no_time_in_a_gap(request, server, fixture, as_of):
    stream, first_hour = Stream(server).create(), (now_ms() // HOUR_MS - 10) * HOUR_MS
    stream.time_ms = first_hour + 5 * MINUTE_MS
    stream.checkpoint(12, every_ms=20 * MINUTE_MS)
    stream.job("expire", max_snapshots=2)
    stream.job("empty-trash")
    engine, catalog = request.getfixturevalue(fixture), firn_catalog(server, stream.warehouse)
    engine.attach(catalog)

    def ids(clause):
        return [row[0] for row in engine.query(f"select id from {catalog.name}.db.t {as_of}{clause} order by id")]

    def at(minutes):
        instant = datetime.datetime.fromtimestamp((first_hour + minutes * MINUTE_MS) / 1000, datetime.UTC)
        return f"timestamp as of timestamp '{instant:%Y-%m-%d %H:%M:%S} UTC'"

    for tag, last in zip(sorted(stream.tags()), (3, 6, 9), strict=True):
        assert ids(f"version as of '{tag}'") == list(range(1, last + 1))
    assert ids(at(210)) == list(range(1, 12))
    for minutes in (50, 90, 190):
        with pytest.raises(Exception, match="Cannot find a snapshot older than|No version history"):
            ids(at(minutes))
