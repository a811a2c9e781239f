"""Snapshot times after a race or a wrong clock, as Spark and Trino see them."""

import datetime
import time

import pyarrow
import pytest

from engines.rest_catalog import firn_catalog
from harness.catalog import Rest, pyiceberg_catalog, set_property, table_path
from harness.clocks import restart_with_offset
from harness.compaction import new_table, rows, small_files
from harness.table_admin import TableAdmin

pytestmark = pytest.mark.engines
AHEAD_SECONDS = 800  # Signatures allow 900.


def count_as_of_now(spark_sql, trino_server, table):
    soon = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=1)).strftime("%F %T.%f")
    time.sleep(1)  # Trino rejects a time in the future.
    counted = spark_sql.query(f"select count(*) from {table} timestamp as of '{soon}Z'")
    assert trino_server.query(f"select count(*) from {table} for timestamp as of timestamp '{soon} UTC'") == counted
    return counted[0][0]


def attach(server, warehouse, *engines):
    catalog = firn_catalog(server, warehouse)
    for engine in engines:
        engine.attach(catalog)
    return catalog.name


def test_time_travel_finds_an_append_that_was_dated_before_a_compaction(server, spark_sql, trino_server):
    writer = new_table(server)
    writer.commit(small_files(writer, 3))
    stale, made, dated = writer.metadata, writer.new_snapshot, {"timestamp-ms": int(time.time() * 1000)}
    assert TableAdmin(server).compact(writer.full_name)["outcome"] == "changed"
    writer.new_snapshot = lambda *given: made(*given) | dated
    writer.append(rows([30]), base=stale)
    table = attach(server, writer.warehouse, spark_sql, trino_server) + ".db.t"
    assert count_as_of_now(spark_sql, trino_server, table) == 31


def test_writes_and_time_travel_work_after_the_repair(make_server, spark_sql, trino_server, tmp_path):
    server = restart_with_offset(make_server().start(), tmp_path / "clock", AHEAD_SECONDS)
    server.client().create_bucket(Bucket="lake")
    writer, row, now = pyiceberg_catalog(server, "lake"), pyarrow.table({"id": [1]}), time.time
    writer.create_namespace("sales")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(time, "time", lambda: now() + AHEAD_SECONDS)
        writer.create_table("sales.orders", row.schema).append(row)
        writer.load_table("sales.orders").append(row)
    restart_with_offset(server, tmp_path / "clock", 0)
    corrected = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    table = attach(server, "lake", spark_sql, trino_server) + ".sales.orders"
    with pytest.raises(Exception, match="Expected sorted snapshot log entries"):
        spark_sql.query(f"insert into {table} values (2)")

    Rest(server, "lake").ok("POST", table_path("orders", "sales"), set_property("firn.repair-future-times", corrected))
    spark_sql.query(f"refresh table {table}")
    assert spark_sql.query(f"select count(*) from {table} timestamp as of '{corrected}'")[0][0] == 2
    assert count_as_of_now(spark_sql, trino_server, table) == 2
    spark_sql.query(f"insert into {table} values (2)")
    assert count_as_of_now(spark_sql, trino_server, table) == 3
