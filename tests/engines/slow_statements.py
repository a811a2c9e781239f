"""MERGE, UPDATE, DELETE and CREATE OR REPLACE in each engine, which sleep between their start and their first file."""

import contextlib
import itertools
import pickle
import threading
import time
from unittest import mock

from engines import spark_udfs
from harness.table_writer import TableWriter

# The engine's rows have lower ids, so its statements conflict with no append of the stream.
STREAM_IDS = 1_000_000


class SlowTable:
    KINDS = ("merge", "update", "delete", "replace")

    def __init__(self, engine, catalog, name, options):
        self.query, self.name, self.options = engine.query, f"{catalog.name}.db.{name}", options
        self.rows, self.keys = {}, itertools.count(1)
        self.query(f"create table {self.name} (id bigint, step bigint) {options}")

    def insert(self):
        keys = [next(self.keys) for _ in range(3)]
        self.query(f"insert into {self.name} values {', '.join(f'({key}, 0)' for key in keys)}")
        self.rows |= dict.fromkeys(keys, 0)

    def change(self, kind, step, seconds):
        """Changes the newest row, which is in a small file."""
        key = max(self.rows)
        with self.slow_source(key, seconds) as source:
            chosen = f"id < {STREAM_IDS} and id in ({source})"
            self.query({
                "merge": f"merge into {self.name} t using ({source}) s on t.id = s.k and t.id < {STREAM_IDS} "
                         f"when matched then update set step = {step}",
                "update": f"update {self.name} set step = {step} where {chosen}",
                "delete": f"delete from {self.name} where {chosen}",
                "replace": f"create or replace table {self.name} {self.options} as "
                           f"select k as id, cast({step} as bigint) as step from ({source}) s",
            }[kind])
        self.rows = ({} if kind == "replace" else self.rows) | {key: step}
        if kind == "delete":
            del self.rows[key]

    def check(self):
        found = self.query(f"select id, step from {self.name} where id < {STREAM_IDS}")
        assert sorted(found) == sorted(self.rows.items())
        streamed = sorted(key for (key,) in self.query(f"select id from {self.name} where id >= {STREAM_IDS}"))
        assert all(later == key + 1 for key, later in itertools.pairwise(streamed))


class SparkTable(SlowTable):
    def __init__(self, spark, catalog, name, format_version, mode):
        modes = "".join(f", 'write.{kind}.mode' = '{mode}'" for kind in ("merge", "update", "delete"))
        super().__init__(spark, catalog, name,
                         f"using iceberg tblproperties ('format-version' = '{format_version}'{modes})")

    @staticmethod
    def prepare(spark):
        # The cloudpickle in PySpark 3.5 cannot serialize any function on Python 3.14.
        with mock.patch("pyspark.serializers.cloudpickle", pickle):
            spark.session.udf.register("at_time", spark_udfs.at_time, "long")

    @contextlib.contextmanager
    def slow_source(self, key, seconds):
        yield f"select at_time(id, {int(time.time() + seconds)}) as k from range({key}, {key + 1})"


class TrinoTable(SlowTable):
    def __init__(self, trino, catalog, name):
        """Trino 476 writes no format 3."""
        super().__init__(trino, catalog, name, "with (format_version = 2)")
        self.sleeper = f"sleep.default.{name}"

    @staticmethod
    def prepare(trino):
        trino.query("create catalog if not exists sleep using blackhole")

    @contextlib.contextmanager
    def slow_source(self, key, seconds):
        self.query(f"drop table if exists {self.sleeper}")
        self.query(f"create table {self.sleeper} (zero bigint) with (split_count = 1, pages_per_split = 1, "
                   f"rows_per_page = 1, page_processing_delay = '{int(seconds)}s')")
        yield f"select zero + {key} as k from {self.sleeper}"


class DuckDbTable(SlowTable):
    KINDS = ("merge", "update", "delete")  # It cannot replace an Iceberg table.

    def __init__(self, duckdb, catalog, name, format_version):
        duckdb.attach(catalog)
        super().__init__(duckdb, catalog, name, f"with ('format-version' = '{format_version}')")

    @contextlib.contextmanager
    def slow_source(self, key, seconds):
        self.query("begin")
        self.query(f"select count(*) from {self.name}")
        time.sleep(seconds)
        yield f"select {key} as k"
        self.query("commit")


class Stream(threading.Thread):
    """Appends a row every 3 s."""

    def __init__(self, server, name):
        super().__init__()
        self.table, self.stopped = TableWriter(server, "lake", name).refresh(), threading.Event()
        self.start()

    def run(self):
        for key in itertools.count(STREAM_IDS):
            if self.stopped.wait(3):
                return
            self.table.append([{"id": key}])

    def stop(self):
        assert self.is_alive(), "the stream failed"
        self.stopped.set()
        self.join()
