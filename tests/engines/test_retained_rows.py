"""The engines agree on a table after row retention, and their writes do not fail beside it."""

import concurrent.futures
import contextlib
import datetime
import itertools
import time
import urllib.parse
from dataclasses import replace

import pytest

from engines import table_engines
from engines.rest_catalog import firn_catalog
from engines.slow_statements import SparkTable
from harness.catalog import Rest
from harness.catalog_proxy import CatalogProxy, forward_to
from harness.lone_writer import MAINTENANCE
from harness.table_admin import TableAdmin, wait_for
from harness.table_jobs import runs
from harness.table_reader import TableReader
from harness.timed_table import AT, DAY, TimedTable, now

pytestmark = pytest.mark.engines

# The transform of `at` in Spark's words, the column's type, and the table's format.
CASES = [("years(at)", "timestamp", 1), ("months(at)", "timestamp_ntz", 2), ("days(at)", "timestamp", 3),
         ("hours(at)", "timestamp", 2), ("at", "date", 3), ("at", "timestamp", 2)]
TIME_TRAVEL = {"spark": "timestamp as of '{}'", "trino": "for timestamp as of timestamp '{} UTC'",
               "duckdb": "at (timestamp => timestamp '{}')"}


def literal(days_ago, kind="timestamp"):
    return f"cast('{now() - days_ago * DAY:%Y-%m-%d %H:%M:%S}' as {kind})"


def ids_at(engine, name, table, instant):
    if name == "pyiceberg":
        snapshot = engine.load(table).snapshot_as_of_timestamp(int(instant.timestamp() * 1000))
        return engine.read(table, ["id"], snapshot=snapshot.snapshot_id)
    clause = TIME_TRAVEL[name].format(f"{instant:%Y-%m-%d %H:%M:%S.%f}"[:-3])
    return engine.run(f"select id from {engine.name(table)} {clause}")


@pytest.fixture
def lake(make_server):
    """A server with automatic maintenance, and its catalog."""
    server = make_server(environment=MAINTENANCE).start()
    server.client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    return server, firn_catalog(server, "lake")


@pytest.fixture(scope="module")
def written(spark_sql, own_catalog):
    """Tables on which retention has run: their names, a time before the run, and the ids then and now."""
    spark, admin, tables = table_engines.Spark(spark_sql, own_catalog), TableAdmin(own_catalog.storage), []
    spark.run("create namespace if not exists {db}")
    for number, (transform, kind, version) in enumerate(CASES):
        name, mode = f"retained_{number}", "copy-on-write" if version == 1 else "merge-on-read"
        table, full_name = spark.name(name), f"{own_catalog.warehouse}/db.{name}"
        spark.run(f"create table {table} (id bigint, at {kind}) using iceberg partitioned by ({transform}) "
                  f"tblproperties ('format-version' = '{version}', 'write.delete.mode' = '{mode}')")
        young, old = literal(1, kind), literal(900, kind)
        spark.run(f"insert into {table} values (1, {young}), (2, {young}), (3, null), (101, {old}), (102, {old})")
        spark.run(f"delete from {table} where id in (2, 102)")
        admin.policy(full_name, retain_rows="400d", force=True)
        spark.run(f"alter table {table} add partition field bucket(2, id)")
        spark.run(f"insert into {table} values (4, {young}), (103, {old})")
        spark.run(f"alter table {table} drop partition field {transform}")
        spark.run(f"insert into {table} values (5, {old})")
        tables.append((name, full_name, [1, 3, 4, 5, 101, 103], [1, 3, 4, 5]))
    upserted = TimedTable(own_catalog.storage, own_catalog.warehouse, "upserted").create_timed((AT, "day"))
    rows = [{"id": key, "at": now() - (1 if key < 100 else 900) * DAY} for key in (1, 2, 101, 102)]
    upserted.append(rows)
    upserted.commit([upserted.equality_delete_file([row]) for row in rows[1::2]])
    admin.policy(upserted.full_name, retain_rows="400d", force=True)
    tables.append(("upserted", upserted.full_name, [1, 101], [1]))
    time.sleep(1)
    before = now() - datetime.timedelta(milliseconds=500)
    for _, full_name, *_ in tables:
        assert admin.retain(full_name)["outcome"] == "changed"
    return before, tables


@pytest.mark.parametrize("name", ["spark", "duckdb", "pyiceberg", "trino"])
def test_the_engines_agree_now_and_before_the_run(request, own_catalog, written, name):
    if name == "pyiceberg":
        engine = table_engines.PyIceberg(own_catalog)
    else:
        fixture, kind = {"spark": ("spark_sql", table_engines.Spark), "trino": ("trino_server", table_engines.Trino),
                         "duckdb": ("duckdb", table_engines.DuckDb)}[name]
        engine = kind(request.getfixturevalue(fixture), own_catalog)
    before, tables = written
    for table, _, ids_before, ids_now in tables:
        version = Rest(own_catalog.storage, own_catalog.warehouse).metadata(table)["format-version"]
        if (name, version) == ("trino", 3) or (name, table) == ("pyiceberg", "upserted"):
            continue  # Trino reads no format 3, and PyIceberg no equality deletes.
        assert sorted(engine.read(table, ["id"])) == [(key,) for key in ids_now], table
        assert sorted(ids_at(engine, name, table, before)) == [(key,) for key in ids_before], table


def test_an_append_of_duckdb_follows_a_removal_that_it_has_missed(duckdb, server, bucket):
    Rest(server, bucket).create_namespace("db")
    table, admin, outcomes = TimedTable(server, bucket).create_timed((AT, "day")), TableAdmin(server), []
    admin.policy(table.full_name, retain_rows="30d", force=True)

    def forward(request):
        del request.headers["host"]  # The catalog would name the proxy as the S3 endpoint.
        if request.method == "POST" and b"add-snapshot" in request.body:
            outcomes.append(admin.retain(table.full_name)["outcome"])
        return forward_to(server.port, server.ca_file)(request)

    with contextlib.closing(CatalogProxy(forward)) as proxy:
        direct = firn_catalog(server, bucket)
        duckdb.attach(replace(direct, uri=proxy.url + urllib.parse.urlsplit(direct.uri).path))
        for key in range(10):
            young, old = literal(1, "timestamptz"), literal(50, "timestamptz")
            duckdb.query(f'insert into {direct.name}.db.t (id, "at") values ({key}, {young}), ({key + 100}, {old})')
        assert outcomes == ["unchanged"] + ["changed"] * 9
        assert duckdb.query(f"select id from {direct.name}.db.t order by id") == [(key,) for key in [*range(10), 109]]


def test_a_slow_merge_into_an_old_partition_succeeds(spark_sql, lake):
    server, catalog = lake
    spark, admin = table_engines.Spark(spark_sql, catalog), TableAdmin(server)
    SparkTable.prepare(spark_sql)
    table = spark.name("t")
    spark.run(f"create table {table} (id bigint, step bigint, at timestamp) using iceberg partitioned by (days(at))")
    spark.run(f"insert into {table} values (1, 0, {literal(1)}), (2, 0, {literal(50)}), (3, 0, {literal(50)})")
    admin.policy("lake/db.t", compaction="off")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        merge = pool.submit(spark.run, f"merge into {table} t using (select at_time(id, {int(time.time()) + 60}) as k "
                                       "from range(1, 3)) s on t.id = s.k when matched then update set step = 1")
        wait_for(lambda: "scan" in admin.holds("lake/db.t"))
        admin.policy("lake/db.t", retain_rows="30d", force=True)
        wait_for(lambda: "row positions" in admin.show("lake/db.t")["jobs"]["retain"]["status"])
        merge.result()
    admin.policy("lake/db.t", quiet_period="1s")
    wait_for(lambda: runs(admin, TableReader(server, "lake"), "retain"))
    assert spark.read("t", ["id", "step"]) == [(1, 1)]


def test_a_flink_upsert_continues_beside_it(flink_sql, lake, tmp_path):
    server, catalog = lake
    flink_sql.attach(catalog)
    run, admin, table = flink_sql.streaming.executeSql, TableAdmin(server), TableReader(server, "lake")
    columns, name, folder = "id bigint, dt date, step bigint", f"{catalog.name}.db.t", tmp_path / "changes"
    folder.mkdir()
    run(f"create table {name} ({columns}, primary key (id, dt) not enforced) partitioned by (dt) "
        "with ('write.upsert.enabled' = 'true')")
    run(f"create temporary table dated_changes ({columns}) with ('connector' = 'filesystem', 'format' = 'csv', "
        f"'path' = '{folder}', 'source.monitor-interval' = '200 ms')")
    job = run(f"insert into {name} select * from dated_changes").getJobClient().get()
    result, steps = job.getJobExecutionResult(), itertools.count()
    days = [(now() - each * DAY).date() for each in (1, 50)]

    def upsert():
        step = next(steps)
        (folder / ".rows").write_text("".join(f"{key},{days[key % 2]},{step}\n" for key in range(10)))
        (folder / ".rows").rename(folder / f"{step}.csv")
        wait_for(lambda: result.isDone() or {"id": 0, "dt": days[0], "step": step} in table.rows(), 600)
        assert not result.isDone(), result.get()
        return step

    try:
        upsert()
        for age in range(30, 35):  # A change of the policy starts an automatic run.
            admin.policy(table.full_name, retain_rows=f"{age}d", force=True)
            while len(runs(admin, table, "retain")) <= age - 30:
                assert upsert() < 100, "no run commits"
        step = upsert()
        admin.retain(table.full_name)
        assert table.rows() == [{"id": key, "dt": days[0], "step": step} for key in range(0, 10, 2)]
    finally:
        if not result.isDone():
            job.cancel().get()
        flink_sql.streaming.dropTemporaryTable("dated_changes")
