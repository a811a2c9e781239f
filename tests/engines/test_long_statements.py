"""Statements of 30 s to 3 minutes beside compaction, with the default periods. Many tables run at once."""

import collections
import concurrent.futures
import contextlib
import random
import time

import pytest

from engines.embedded_engines import DuckDb
from engines.rest_catalog import firn_catalog
from engines.slow_statements import DuckDbTable, SparkTable, Stream, TrinoTable
from harness.catalog import Rest
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter

pytestmark = pytest.mark.engines
QUIET_SECONDS = 900


def run_statements(table, rng, count, longest, attempts):
    """Returns the errors of each statement."""
    errors, first = [], rng.randrange(4)
    table.insert()
    for step in range(count):
        table.insert()
        kind = table.KINDS[(first + step) % len(table.KINDS)]
        seconds = rng.triangular(30, longest, 30) if step != 3 * first else longest
        errors.append([])
        while len(errors[-1]) < attempts:
            try:
                table.change(kind, step + 1, seconds)
                break
            except Exception as error:
                errors[-1].append(f"{time.strftime('%T')} {table.name}, {kind} {step}: {str(error)[:300]}")
                print(errors[-1][-1], flush=True)
    table.check()
    return errors


def fails_without_holds(table):
    table.insert()
    table.insert()
    with pytest.raises(Exception, match="(?i)missing|409"):
        table.change("update", 1, 60)


def fails_beside_a_stream(server, table):
    table.insert()
    stream = Stream(server, "uncompacted")
    try:
        with pytest.raises(Exception, match="branch main has changed"):
            table.change("update", 1, 30)
    finally:
        stream.stop()


def most_files(admin, names, seconds):
    most, end = collections.Counter(), time.monotonic() + seconds
    while time.monotonic() < end:
        for name in names:
            files = admin.show(f"lake/db.{name}")["files"]
            count = files["data_files"] + files["position_delete_files"] + files["deletion_vectors"]
            most[name] = max(most[name], count)
        time.sleep(3)
    return most


@pytest.fixture
def makers(default_server, spark_sql, trino_server, tmp_path):
    """By engine, a function from a name and a format to a new table."""
    default_server.client().create_bucket(Bucket="lake")
    Rest(default_server, "lake").create_namespace("db")
    catalog, processes = firn_catalog(default_server, "lake"), []
    for engine, kind in ((spark_sql, SparkTable), (trino_server, TrinoTable)):
        engine.attach(catalog)
        kind.prepare(engine)
    spark_sql.session.conf.unset(f"spark.sql.catalog.{catalog.name}.cache-enabled")

    def duckdb_table(name, version):
        processes.append(DuckDb(tmp_path))
        return DuckDbTable(processes[-1], catalog, name, version)

    yield {"spark_mor": lambda name, version: SparkTable(spark_sql, catalog, name, version, "merge-on-read"),
           "spark_cow": lambda name, version: SparkTable(spark_sql, catalog, name, version, "copy-on-write"),
           "trino": lambda name, _: TrinoTable(trino_server, catalog, name),
           "duckdb": duckdb_table}
    for each in processes:
        each.stop()


def test_a_lone_writer_never_fails_and_a_retry_beside_a_stream_succeeds(default_server, makers, rng, full):
    admin, runs, controls, streamed = TableAdmin(default_server), {}, [], ["baseline"]
    versions, count, longest = ([2, 3, 2, 3], 13, 180) if full else ([3], 3, 45)
    TableWriter(default_server, "lake", "baseline").create()
    with contextlib.ExitStack() as streams, concurrent.futures.ThreadPoolExecutor(40) as pool:
        streams.callback(Stream(default_server, "baseline").stop)
        # DuckDB never retries a commit, so the stream's own appends fail it.
        beside_stream = makers["duckdb"]("uncompacted", 2)
        admin.policy("lake/db.uncompacted", compaction="off")
        controls.append(pool.submit(fails_beside_a_stream, default_server, beside_stream))
        for engine, make in makers.items():
            unprotected = make(engine, 2)
            admin.policy(f"lake/db.{engine}", writer_pause="0s", min_input_files=2)
            controls.append(pool.submit(fails_without_holds, unprotected))
            for number, version in enumerate(versions):
                for attempts in (1,) if engine == "duckdb" else (1, 2):
                    table = make(name := f"{engine}_{number}_{attempts}", version)
                    if attempts == 1:  # Each insert then makes a compaction due.
                        admin.policy(f"lake/db.{name}", min_input_files=2)
                    else:
                        streams.callback(Stream(default_server, name).stop)
                        streamed.append(name)
                    runs[name, attempts] = pool.submit(run_statements, table, random.Random(rng.random()), count,
                                                       longest, attempts)
        failed = []
        for (name, attempts), run in runs.items():
            errors = run.result()
            snapshots = Rest(default_server, "lake").metadata(name)["snapshots"]
            compactions = sum("firn.job" in each["summary"] for each in snapshots)
            print(f"{name}: {count} statements, {sum(map(len, errors))} failed attempts, {compactions} compactions, "
                  f"{most_files(admin, [name], 0.1)[name]} files", flush=True)
            failed += [each for each in errors if len(each) == attempts]
        assert failed == []
        for control in controls:
            control.result()
        if full:
            check_files_after_the_holds(admin, streamed)


def check_files_after_the_holds(admin, streamed):
    deadline = time.monotonic() + 2 * QUIET_SECONDS
    while any(cause != "writer" for name in streamed for cause in admin.holds(f"lake/db.{name}")):
        assert time.monotonic() < deadline, "a hold does not end"
        time.sleep(20)
    time.sleep(45)
    most = most_files(admin, streamed, 90)
    print("most files:", dict(most))
    assert max(most.values()) <= 2 * most["baseline"]
