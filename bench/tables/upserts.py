"""Flink upserts into a large table that Firn maintains. Measures how long equality deletes live, and what they cost."""

import contextlib
import pathlib
import time
from collections.abc import Iterator
from typing import Any

import numpy
import pyarrow.compute

from engines.flink_sql import STREAMING, FlinkSql
from engines.rest_catalog import RestCatalog, firn_catalog
from engines.spark_sql import SparkSql
from engines.trino_server import TrinoServer
from harness.catalog import duckdb_session, pyiceberg_catalog
from harness.manifest_schemas import EQUALITY_DELETES
from harness.table_writer import TableWriter, arrow_schema
from tables import inputs
from tables.meter import WAREHOUSE, Figures, Server

ROWS, ROWS_PER_FILE = 10_000_000, 2_500_000
UPSERTS_PER_SECOND, SECONDS = 1000, 240
DRAIN_SECONDS_MAX = 600
CHECKPOINT_INTERVAL = "10 s"
COLUMNS = [inputs.EVENT_COLUMNS[0] | {"required": True}, *inputs.EVENT_COLUMNS[1:]]
FLINK_VALUES = {"long": "n", "int": "cast(n as int)", "double": "cast(n as double)", "string": "cast(n as string)"}
# An upsert sets c2 to minus its number, so these sums tell which one each row has.
CHECK = "select count(*), sum(id), sum(case when c2 < 0 then c2 * (id % 7 + 1) else 0 end) from {}.db.t"
# Spreads the keys over all files. The second half of the upserts repeats the keys of the first.
KEY_STEP = 7_368_787


def filled(server: Server, rows: int) -> TableWriter:
    table = TableWriter(server.firnd, WAREHOUSE).create(2, COLUMNS, properties={"write.upsert.enabled": "true"})
    schema = table.schema | {"identifier-field-ids": [1]}
    table.update({"action": "add-schema", "schema": schema}, {"action": "set-current-schema", "schema-id": -1})
    parts = (inputs.events(first, min(ROWS_PER_FILE, rows - first)) for first in range(0, rows, ROWS_PER_FILE))
    contents = (inputs.content_of(part.cast(arrow_schema(COLUMNS)), COLUMNS) for part in parts)
    table.commit([table.raw_file(body, **fields) for body, fields in contents])
    return table


def upsert(folder: pathlib.Path, catalog: RestCatalog, rows: int, upserts: int) -> None:
    flink = FlinkSql(folder)
    try:
        flink.streaming = flink.environment(STREAMING | {"execution.checkpointing.interval": CHECKPOINT_INTERVAL})
        flink.attach(catalog)
        run = flink.streaming.executeSql
        run(f"create temporary table numbers (n bigint) with ('connector' = 'datagen', 'fields.n.kind' = 'sequence', "
            f"'fields.n.start' = '1', 'fields.n.end' = '{upserts}', 'rows-per-second' = '{UPSERTS_PER_SECOND}')")
        values = ", ".join(FLINK_VALUES[column["type"]] for column in COLUMNS[2:])
        key = f"mod(cast(mod(n, {upserts // 2}) as bigint) * {KEY_STEP}, {rows})"
        job = run(f"insert into {catalog.name}.db.t select cast({key} as bigint), -n, {values} from numbers")
        getattr(job, "await")()
    finally:
        flink.stop()


def expected_sums(rows: int, upserts: int) -> tuple[int, ...]:
    last = {number % (upserts // 2) * KEY_STEP % rows: number for number in range(1, upserts + 1)}
    return rows, rows * (rows - 1) // 2, -sum(number * (key % 7 + 1) for key, number in last.items())


def equality_deletes(table: TableWriter, snapshot: Any) -> set[str]:
    return {file.path for file in table.files_at(snapshot) if file.content == EQUALITY_DELETES}


def lifetimes(table: TableWriter) -> Iterator[float]:
    born: dict[str, int] = {}
    for snapshot in table.refresh().metadata["snapshots"]:
        live, now = equality_deletes(table, snapshot), snapshot["timestamp-ms"]
        yield from ((now - since) / 1000 for path, since in born.items() if path not in live)
        born = {path: born.get(path, now) for path in live}


def read_sums(folder: pathlib.Path, server: Server, catalog: RestCatalog, alone: bool) -> Iterator[tuple[str, Any]]:
    found = pyiceberg_catalog(server.firnd, WAREHOUSE).load_table("db.t").scan(selected_fields=("id", "c2")).to_arrow()
    ids, marks = found["id"].to_numpy(), numpy.minimum(found["c2"].to_numpy(), 0)
    yield "pyiceberg", (len(found), pyarrow.compute.sum(found["id"]).as_py(), int((marks * (ids % 7 + 1)).sum()))
    with duckdb_session(server.firnd, WAREHOUSE) as db:
        yield "duckdb", db.sql(CHECK.format("lake")).fetchone()
    if alone:
        return
    with contextlib.ExitStack() as stack:
        spark, trino = SparkSql(folder), TrinoServer(folder)
        stack.callback(spark.stop)
        stack.callback(trino.kill)
        trino.start()
        for name, engine in (("spark", spark), ("trino", trino)):
            engine.attach(catalog)
            yield name, engine.query(CHECK.format(catalog.name))[0]


def run(folder: pathlib.Path, scale: float, alone: bool) -> Iterator[tuple[str, Figures]]:
    rows, upserts = round(ROWS * scale), round(UPSERTS_PER_SECOND * SECONDS * min(scale, 1))
    with Server(folder, automatic=True) as server:
        table, catalog = filled(server, rows), firn_catalog(server.firnd, WAREHOUSE)
        began = time.monotonic()
        upsert(folder, catalog, rows, upserts)
        seconds = time.monotonic() - began
        server.admin.policy(table.full_name, writer_pause="0s")  # The last deletes would wait for the stream's return.
        while equality_deletes(table, table.refresh().snapshot()):
            assert time.monotonic() < began + seconds + DRAIN_SECONDS_MAX, "equality deletes are left"
            time.sleep(1)
        lives = list(lifetimes(table))
        yield "stream", {"upserts": upserts, "seconds": seconds, "delete_files": len(lives), "life_max_s": max(lives)}
        for reader, sums in read_sums(folder, server, catalog, alone):
            assert tuple(sums) == expected_sums(rows, upserts), (reader, sums)
            yield f"read by {reader}", {"rows": sums[0]}

        server.admin.policy(table.full_name, compaction="off")
        start = max(table.metadata["snapshots"], key=lambda snapshot: len(equality_deletes(table, snapshot)))
        for method in ("deletes", "rewrite"):
            table.set_ref("main", "branch", start["snapshot-id"])
            with server.window() as figures:
                figures["counts"] = server.job("compact", table.full_name, method=method)
            assert not equality_deletes(table, table.refresh().snapshot())
            yield f"method {method}", figures
