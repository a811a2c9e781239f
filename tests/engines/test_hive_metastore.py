"""Spark and Trino share tables through a Hive Metastore, with the settings of docs/pipelines/hive-metastore.md.

Spark runs as a Connect server. Each engine reads what the other wrote, and the expected rows are computed in Python.
"""

import concurrent.futures
import contextlib
import hashlib
import shutil

import pytest

from engines import class_path, jars
from engines.hive_metastore import HiveMetastore
from engines.leader_failure import objects
from engines.pipeline_page import FIRND_ENVIRONMENT, PipelinePage
from engines.spark_connect import SparkConnect
from harness.catalog import pyiceberg_catalog
from harness.server import FirnServer

pytestmark = pytest.mark.engines

SPARK_JARS = [
    "org.apache.hadoop:hadoop-aws:3.4.2",
    "software.amazon.awssdk:bundle:2.29.52",
    "org.apache.iceberg:iceberg-spark-runtime-4.1_2.13:1.11.0",
    "io.delta:delta-iceberg_2.13:4.4.1",
]
DELTA = ["io.delta:delta-spark_4.1_2.13:4.4.1"]
COLUMNS = "id bigint, note string, region string"


def expected(ids):
    return {n: (hashlib.md5(str(n).encode()).hexdigest(), f"r{n % 2}") for n in ids}


def spark_rows(ids):
    return (f"select id, md5(cast(id as string)) as note, concat('r', id % 2) as region "
            f"from range({ids.start}, {ids.stop})")


def trino_rows(ids):
    return (f"select id, lower(to_hex(md5(to_utf8(cast(id as varchar))))), 'r' || cast(id % 2 as varchar) "
            f"from unnest(sequence({ids.start}, {ids.stop - 1})) as ids(id)")


def assert_rows(engine, table, rows):
    assert sorted(engine.query(f"select id, note, region from {table}")) == [(n, *rows[n]) for n in sorted(rows)]


def data_files(page, table):
    """Both Hive and Iceberg name a partition's folder after its value."""
    return [key for key in objects(page.server.client(), "lake", f"hive/warehouse/db.db/{table}/")
            if "/region=" in key and not key.endswith("/")]


@pytest.fixture(scope="module")
def page(tmp_path_factory):
    server = FirnServer(tmp_path_factory.mktemp("firn"), environment=FIRND_ENVIRONMENT)
    try:
        made = PipelinePage("hive-metastore", server.start())
        made.create_keys()
        yield made
        assert " error " not in server.log_text(), server.log_tail()
    finally:
        server.kill()
        shutil.rmtree(server.root)


@pytest.fixture(scope="module")
def spark(page, tmp_path_factory):
    """Also starts the metastore, and creates the database `db` in it."""
    with contextlib.ExitStack() as cleanup:
        metastore = HiveMetastore(tmp_path_factory.mktemp("metastore"))
        cleanup.callback(metastore.stop)
        connect = SparkConnect(tmp_path_factory.mktemp("spark-connect"))
        cleanup.callback(connect.stop)
        page.replacements |= {":9083": f":{metastore.port}", ":15002": f":{connect.port}"}
        paths = [*jars.fetch(SPARK_JARS), *class_path.resolve(DELTA)]
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            started = pool.submit(metastore.start, page.properties("Metastore"), page.block("Metastore", "xml"))
            connect.start(paths, page.properties("Spark") | page.engine_settings("spark").spark_catalog())
            started.result()
        connect.query("create database db")
        yield connect


@pytest.fixture(scope="module")
def trino(trino_server, page, spark):
    """Each catalog has the name of its connector."""
    with trino_server.scope():
        for connector, own in {"hive": {}, "iceberg": page.properties("Delta Lake as Iceberg"),
                               "delta_lake": {}}.items():
            trino_server.add_catalog(connector, connector, page.properties("Trino") | own)
        yield trino_server


@pytest.mark.parametrize(("file_format", "magic"), [("orc", b"ORC"), ("parquet", b"PAR1")], ids=["orc", "parquet"])
def test_both_engines_write_and_read_a_hive_table(page, spark, trino, file_format, magic):
    name = f"in_{file_format}"
    table, in_trino = f"db.{name}", f"hive.db.{name}"
    spark.query(f"create table {table} (id bigint, note string) partitioned by (region string) stored as {file_format}")
    spark.query(f"insert into {table} {spark_rows(range(100))}")
    assert_rows(trino, in_trino, expected(range(100)))

    trino.query(f"insert into {in_trino} {trino_rows(range(100, 150))}")
    spark.query(f"refresh table {table}")
    assert_rows(spark, table, expected(range(150)))
    s3, files = page.server.client(), data_files(page, name)
    assert len(files) >= 4
    assert all(s3.get_object(Bucket="lake", Key=key)["Body"].read().startswith(magic) for key in files)

    spark.query(f"insert overwrite {table} partition (region = 'r0') values (0, 'replaced')")
    page.server.restart()
    assert_rows(trino, in_trino, expected(range(1, 150, 2)) | {0: ("replaced", "r0")})

    spark.query(f"drop table {table}")  # The metastore deletes the files.
    assert data_files(page, name) == []


def test_both_engines_change_an_iceberg_table(page, spark, trino):
    table = "iceberg.db.events"
    spark.query(f"create table {table} ({COLUMNS}) using iceberg partitioned by (region)")
    spark.query(f"insert into {table} {spark_rows(range(100))}")
    assert_rows(trino, table, expected(range(100)))

    trino.query(f"delete from {table} where id < 10")
    trino.query(f"update {table} set note = 'trino' where id = 10")
    rows = expected(range(10, 100)) | {10: ("trino", "r0")}
    assert_rows(spark, table, rows)

    spark.query(f"merge into {table} t using ({spark_rows(range(99, 120))}) s on t.id = s.id "
                "when matched then update set note = 'spark' when not matched then insert *")
    page.server.restart()
    assert_rows(trino, table, rows | expected(range(100, 120)) | {99: ("spark", "r1")})

    assert data_files(page, "events")
    trino.query(f"drop table {table}")
    assert data_files(page, "events") == []


def test_trino_reads_a_delta_table_with_uniform_as_iceberg(page, spark, trino):
    [create], [register], [unregister] = (page.statements("Delta Lake as Iceberg", index) for index in range(3))

    def assert_both_formats(rows):
        stored = objects(page.server.client(), "lake", "hive/warehouse/db.db/uniform/metadata/")
        newest = max((key for key in stored if key.endswith(".metadata.json")), key=stored.get)
        trino.query(register.replace("FILE", newest.rpartition("/")[2]))
        assert_rows(trino, "iceberg.db.uniform_iceberg", rows)
        trino.query(unregister)
        assert_rows(trino, "delta_lake.db.uniform", rows)

    spark.query(create)
    spark.query(f"insert into db.uniform {spark_rows(range(100))}")
    assert_both_formats(expected(range(100)))

    spark.query("update db.uniform set note = 'changed' where id = 10")
    spark.query("delete from db.uniform where id < 10")
    page.server.restart()
    assert_both_formats(expected(range(10, 100)) | {10: ("changed", "r0")})


def test_a_spark_connect_client_copies_a_hive_table_into_firns_catalog(page, spark, trino):
    trino.query(f"create table hive.db.orders (id, note, region) as {trino_rows(range(100))}")
    spark.run_script(page.block("Spark Connect", "python"))
    found = pyiceberg_catalog(page.server, "lake").load_table("sales.orders").scan().to_arrow().sort_by("id")
    rows = {-1: ("from the client", "eu")} | expected(range(100))
    assert found.to_pylist() == [{"id": n, "note": note, "region": region} for n, (note, region) in rows.items()]
