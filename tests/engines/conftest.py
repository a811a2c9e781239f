"""Engines that start once per run, when a test first needs them."""

import contextlib
import uuid

import pytest

from engines import jvm, table_engines
from engines.embedded_engines import ClickHouse, DuckDb
from engines.flink_sql import FlinkSql
from engines.keycloak_server import Keycloak
from engines.rest_catalog import firn_catalog
from engines.spark_sql import SparkSql
from engines.trino_server import TrinoServer
from harness.identities import make_user


def running(engine_class, tmp_path_factory, *arguments):
    engine = engine_class(tmp_path_factory.mktemp(engine_class.__name__), *arguments)
    yield engine
    engine.stop()


@pytest.fixture(scope="session", autouse=True)
def no_instance_metadata():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("AWS_EC2_METADATA_DISABLED", "true")
        yield


@pytest.fixture(scope="session", autouse=True)
def java_trusts_the_private_ca(private_ca, tmp_path_factory):
    """With or without --production, because the engines also serve tests that always use the profile."""
    with jvm.trusting(private_ca.file, tmp_path_factory.mktemp("java")):
        yield


@pytest.fixture(scope="session")
def trino_server(tmp_path_factory):
    with TrinoServer(tmp_path_factory.mktemp("trino")).running() as server:
        yield server


@pytest.fixture(scope="session")
def keycloak(tmp_path_factory):
    with Keycloak(tmp_path_factory.mktemp("keycloak")).running() as server:
        yield server


@pytest.fixture(autouse=True)
def trino_catalogs(request):
    uses_trino = "trino_server" in request.fixturenames
    with request.getfixturevalue("trino_server").scope() if uses_trino else contextlib.nullcontext():
        yield


@pytest.fixture(scope="session")
def spark_sql(tmp_path_factory):
    # A statement has one task at a time. The further slots are for concurrent statements that sleep.
    yield from running(SparkSql, tmp_path_factory, {"spark.master": "local[40]", "spark.default.parallelism": "1"})


@pytest.fixture(scope="session")
def flink_sql(tmp_path_factory):
    yield from running(FlinkSql, tmp_path_factory)


@pytest.fixture(scope="session")
def duckdb(tmp_path_factory):
    yield from running(DuckDb, tmp_path_factory)


@pytest.fixture(scope="session")
def clickhouse(tmp_path_factory):
    yield from running(ClickHouse, tmp_path_factory)


@pytest.fixture(scope="session")
def attach_engines(spark_sql, trino_server, duckdb):
    """Attaches a catalog to the four engines, and fills it with the source tables."""

    def attach(catalog):
        pyiceberg = table_engines.PyIceberg(catalog)
        pyiceberg.create_sources()
        return {
            "spark": table_engines.Spark(spark_sql, catalog),
            "trino": table_engines.Trino(trino_server, catalog),
            "duckdb": table_engines.DuckDb(duckdb, catalog),
            "pyiceberg": pyiceberg,
        }

    return attach


@pytest.fixture(scope="session")
def own_catalog(request, server, s3):
    """Firn's catalog for a new bucket. Under the production profile, its key administers only the namespace `db`."""
    bucket = f"lake-{uuid.uuid4().hex[:8]}"
    if not request.config.getoption("--production"):
        s3.create_bucket(Bucket=bucket)
        return firn_catalog(server, bucket)
    site = request.getfixturevalue("production")
    site.add_neighbour(site.make_bucket(bucket))
    user = make_user(site.administrator)  # The site's own user loses its rights after each test.
    site.grant("admin", f"{bucket}/db", user)
    site.grant("write", f"s3://{bucket}/db/", user)
    return firn_catalog(site.front_of(user), bucket)


@pytest.fixture(scope="session")
def four_engines(attach_engines, own_catalog):
    return attach_engines(own_catalog)


@pytest.fixture(scope="session")
def all_engines(four_engines, own_catalog, flink_sql, clickhouse):
    return four_engines | {
        "flink": table_engines.SqlEngine(flink_sql, own_catalog),
        "clickhouse": table_engines.ClickHouse(clickhouse, own_catalog),
    }


@pytest.fixture
def default_server(make_server):
    """A server of the test's own, with the automatic table maintenance that other tests turn off."""
    return make_server(environment={"FIRN_TABLE_MAINTENANCE": ""}).start()
