"""Engines with the manual's settings and a narrow key, under the production profile and beside another team."""

import dataclasses
import os
import re
import sys
from typing import Any

import pyarrow
import pytest

from engines import programs
from engines.embedded_engines import ClickHouse, DuckDb
from engines.manual_settings import ManualSettings
from harness import proxies
from harness.catalog import pyiceberg_catalog
from harness.identities import deny, make_user
from harness.own_network import loopback_only
from harness.production import TRUST_VARIABLES
from harness.table_rights import catalog_arn

pytestmark = pytest.mark.engines

ENGINES = ["Trino", "Spark", "ClickHouse", "Flink", "DuckDB"]
CITIES = [("Lima", 19), ("Oslo", 4)]
FORBIDDEN = r"ForbiddenException|AccessDenied|(?i:code|status|http)\W+403\b|Forbidden_403"
SNAPSHOTS = {
    "Trino": 'select snapshot_id from {lake}.db."cities$snapshots"',
    "Spark": "select snapshot_id from {lake}.db.cities.snapshots",
    "ClickHouse": "select snapshot_id from system.iceberg_history where database = '{lake}' and table = 'db.cities'",
    "Flink": "select snapshot_id from {lake}.db.`cities$snapshots`",
    "DuckDB": "select snapshot_id from iceberg_snapshots('{lake}.db.cities')",
}
FILES = {
    "Trino": 'select file_path from {lake}.db."cities$files"',
    "Spark": "select file_path from {lake}.db.cities.files",
    "ClickHouse": "select distinct 's3://' || _path from {lake}.`db.cities`",
    "Flink": "select file_path from {lake}.db.`cities$files`",
    "DuckDB": "select file_path from iceberg_metadata('{lake}.db.cities')",
}


@dataclasses.dataclass
class Connection:
    """In a statement, `{lake}` stands for the catalog."""

    kind: str
    engine: Any
    settings: ManualSettings

    def rows(self, sql):
        return sorted(self.engine.query(sql.replace("{lake}", self.settings.name)))

    def column(self, sql):
        return [row[0] for row in self.rows(sql)]

    def table(self, name):
        return f"{{lake}}.`{name}`" if self.kind == "ClickHouse" else f"{{lake}}.{name}"

    def read(self, name):
        return self.rows(f"select city, degrees from {self.table(name)}")

    def error(self, sql):
        with pytest.raises(Exception) as caught:
            self.rows(sql)
        return f"{caught.value} {getattr(caught.value, 'failure_info', '')}"  # Trino's message leaves out the causes.


@pytest.fixture
def lake(production):
    """The administrator's catalog. `hr` is the other team's namespace."""
    catalog = pyiceberg_catalog(production.administrator, production.make_bucket())
    rows = pyarrow.table({"city": [city for city, _ in CITIES], "degrees": [degrees for _, degrees in CITIES]})
    for namespace, table in (("db", "cities"), ("db.eu", "offices"), ("hr", "salaries")):
        catalog.create_namespace(namespace)
        catalog.create_table(f"{namespace}.{table}", rows.schema).append(rows)
    return catalog


@pytest.fixture
def connect(request, production, lake, tmp_path):
    """Connects an engine as a new user, with the grants of docs/guides/connect-an-engine.md."""
    warehouse = lake.properties["warehouse"]

    def start(kind, level="write", target="db", policy=None, trino_properties=None):
        user = make_user(production.administrator, policy)
        production.grant(level, f"{warehouse}/{target}", user)
        if kind == "ClickHouse":
            production.grant("write", f"s3://{warehouse}/db/", user)
        settings = ManualSettings(production.administrator, user.access_key, user.secret_key, warehouse,
                                  user.name.replace("-", "_"))
        if kind == "Trino":
            engine = request.getfixturevalue("trino_server")
            settings.connect_trino(engine, trino_properties)
            request.addfinalizer(lambda: engine.query(f"drop catalog {engine.catalogs.pop()}"))
        elif kind == "Spark":
            settings.connect_spark(engine := request.getfixturevalue("spark_sql"))
        elif kind == "Flink":
            settings.connect_by_sql(engine := request.getfixturevalue("flink_sql"), kind)
        else:  # A process of its own, because DuckDB's secret applies to all catalogs.
            engine = {"DuckDB": DuckDb, "ClickHouse": ClickHouse}[kind](tmp_path)
            request.addfinalizer(engine.stop)
            settings.connect_by_sql(engine, kind)
        return Connection(kind, engine, settings)

    return start


@pytest.mark.parametrize("options", [[], ["nested-namespace-enabled"], ["case-insensitive-name-matching"],
                                     ["nested-namespace-enabled", "case-insensitive-name-matching"]], ids="+".join)
def test_trino_browses(connect, options):
    trino = connect("Trino", trino_properties={f"iceberg.rest-catalog.{name}": "true" for name in options})
    trino.rows("create view {lake}.db.warm as select city from {lake}.db.cities where degrees > 10")
    nested = [("db.eu", "offices")] if "nested-namespace-enabled" in options else []
    tables = [("db", "cities"), ("db", "warm"), *nested]
    schemas = sorted({schema for schema, _ in tables} | {"information_schema", "system"})
    columns = [("cities", "city"), ("cities", "degrees"), *[("offices", "city"), ("offices", "degrees")] * len(nested),
               ("warm", "city")]

    assert trino.column("show schemas from {lake}") == schemas
    assert trino.column("show tables from {lake}.db") == ["cities", "warm"]
    assert trino.column("show columns from {lake}.db.cities") == ["city", "degrees"]
    assert "degrees bigint" in trino.column("show create table {lake}.db.cities")[0]

    standard = "from {lake}.information_schema.%s where table_schema not in ('information_schema', 'system')"
    assert trino.column("select schema_name from {lake}.information_schema.schemata") == schemas
    assert trino.rows("select table_schema, table_name " + standard % "tables") == tables
    assert trino.column("select table_name " + standard % "views") == ["warm"]
    assert trino.rows("select table_name, column_name " + standard % "columns") == columns

    # The JDBC driver's DatabaseMetaData reads these tables. A filter on the schema would skip the requests under test.
    assert trino.column("select table_schem from system.jdbc.schemas where table_catalog = '{lake}'") == schemas
    for table, names, expected in (("tables", "table_schem, table_name", tables),
                                   ("columns", "table_name, column_name", columns)):
        found = trino.rows(f"select table_schem, {names} from system.jdbc.{table} where table_cat = '{{lake}}'")
        assert sorted(row[1:] for row in found if row[0] not in ("information_schema", "system")) == expected
    assert trino.column("select table_name from system.metadata.table_comments where catalog_name = '{lake}' "
                        "and table_name in ('cities', 'salaries')") == ["cities"]

    assert trino.read("db.cities") == CITIES
    assert not nested or trino.read('"db.eu".offices') == CITIES


def test_trino_cannot_have_a_session_for_each_user(connect):
    trino = connect("Trino", trino_properties={"iceberg.rest-catalog.session": "USER"})
    assert "Delegation is not supported" in trino.error("select * from {lake}.db.cities")


def test_spark_browses(connect, request):
    spark = connect("Spark")
    catalog = spark.engine.session.catalog
    catalog.setCurrentCatalog(spark.settings.name)
    request.addfinalizer(lambda: catalog.setCurrentCatalog("spark_catalog"))

    assert [each.name for each in catalog.listDatabases()] == ["db"]
    assert [each.name for each in catalog.listTables("db") if not each.isTemporary] == ["cities"]
    assert [each.name for each in catalog.listColumns("db.cities")] == ["city", "degrees"]
    assert catalog.tableExists("db.cities") and not catalog.tableExists("db.absent")
    assert not catalog.databaseExists("absent")

    spark.rows("create view db.warm as select city from db.cities where degrees > 10")
    assert spark.column("show namespaces") == ["db"]
    assert spark.column("show namespaces in db") == ["db.eu"]
    assert spark.rows("show tables in db.eu") == [("db.eu", "offices", False)]
    assert ("db", "warm", False) in spark.rows("show views in db")
    assert "degrees BIGINT" in spark.column("show create table db.cities")[0]
    assert spark.read("db.eu.offices") == CITIES


def test_clickhouse_browses(connect):
    clickhouse = connect("ClickHouse")
    clickhouse.rows("set show_data_lake_catalogs_in_system_tables = 1")
    tables = ["db.cities", "db.eu.offices"]

    assert clickhouse.column("show tables from {lake}") == tables
    assert clickhouse.column("select name from system.tables where database = '{lake}'") == tables
    assert clickhouse.column("select table_name from information_schema.tables where table_schema = '{lake}'") == tables
    assert clickhouse.rows("select table, name from system.columns where database = '{lake}'") == [
        (table, column) for table in tables for column in ("city", "degrees")]
    assert clickhouse.column("describe {lake}.`db.cities`") == ["city", "degrees"]
    assert clickhouse.read("db.eu.offices") == CITIES


def test_flink_browses(connect):
    flink = connect("Flink")

    assert flink.column("show databases from {lake}") == ["db"]
    assert flink.column("show tables from {lake}.db") == ["cities"]
    assert flink.column("show views from {lake}.db") == []
    assert flink.column("show columns from {lake}.db.cities") == ["city", "degrees"]


def test_duckdb_browses(connect):
    duckdb = connect("DuckDB")

    assert duckdb.column("select schema_name from information_schema.schemata where catalog_name = '{lake}'") == ["db"]
    assert duckdb.rows("select table_schema, table_name from information_schema.tables") == [("db", "cities")]
    assert [row[1:3] for row in duckdb.rows("show all tables")] == [("db", "cities")]
    assert duckdb.column("describe {lake}.db.cities") == ["city", "degrees"]
    assert duckdb.column("select column_name from information_schema.columns") == ["city", "degrees"]


@pytest.mark.parametrize("kind", ENGINES)
def test_an_engine_reads_writes_and_uses_metadata_tables(connect, lake, production, kind):
    engine = connect(kind)
    assert engine.read("db.cities") == CITIES

    if kind == "ClickHouse":
        engine.rows("set allow_insert_into_iceberg = 1")
    engine.rows(f"insert into {engine.table('db.cities')} values ('Pune', 31)")

    assert engine.read("db.cities") == [*CITIES, ("Pune", 31)]
    table = lake.load_table("db.cities")
    assert sorted(table.scan().to_arrow()["city"].to_pylist()) == ["Lima", "Oslo", "Pune"]
    files = sorted(task.file.file_path for task in table.scan().plan_files())
    assert engine.column(SNAPSHOTS[kind]) == sorted(each.snapshot_id for each in table.snapshots())
    assert engine.column(FILES[kind]) == files
    for bucket, key in (file.split("/", 3)[2:] for file in files):
        head = production.s3.head_object(Bucket=bucket, Key=key)
        assert head["ServerSideEncryption"] and head["VersionId"] != "null"


@pytest.mark.parametrize("kind", ENGINES)
def test_an_engine_reaches_nothing_of_the_neighbour(connect, lake, kind):
    engine, salaries = connect(kind), lake.load_table("hr.salaries")
    [file] = [task.file.file_path for task in salaries.scan().plan_files()]
    settings, name = engine.settings, engine.table("hr.salaries")
    url = file.replace("s3:/", settings.server.endpoint)
    by_path = {"Spark": [f"call {{lake}}.system.register_table('db.mine', '{salaries.metadata_location}')"],
               "ClickHouse": [f"select * from s3('{url}', '{settings.key}', '{settings.secret}', 'Parquet')"],
               "DuckDB": [f"select * from '{file}'"]}
    assert engine.read("db.cities") == CITIES  # The engine now has whatever credentials its own table gives it.

    for statement in [f"select * from {name}", f"insert into {name} values ('Pune', 31)", *by_path.get(kind, [])]:
        assert re.search(FORBIDDEN, error := engine.error(statement)), f"{statement}: {error}"

    assert lake.load_table("hr.salaries").metadata_location == salaries.metadata_location


@pytest.mark.parametrize("action", ["GetTableMetadataLocation", "GetTableData"])
@pytest.mark.parametrize("kind", ENGINES)
def test_a_deny_closes_a_table_within_the_grant(connect, lake, kind, action):
    rows = lake.load_table("db.cities").scan().to_arrow()
    lake.create_table("db.closed", rows.schema).append(rows)
    closed = catalog_arn(lake.properties["warehouse"], "table/db/closed")
    engine = connect(kind, policy=deny(f"s3tables:{action}", closed))

    assert engine.read("db.cities") == CITIES
    # Without the right to its data, the catalog loads a table but vends nothing. These engines have no S3 key.
    has_no_credentials = action == "GetTableData" and kind in ("Spark", "Trino", "Flink")
    expected = "Unable to load credentials" if has_no_credentials else FORBIDDEN
    assert re.search(expected, error := engine.error(f"select * from {engine.table('db.closed')}")), error


@pytest.mark.parametrize("kind", ["Spark", "Trino"])
def test_a_table_may_have_the_name_of_a_metadata_table(connect, kind):
    engine = connect(kind, "admin")
    engine.rows("drop table if exists {lake}.db.history")
    engine.rows("create table {lake}.db.history (city varchar(9), degrees bigint)")
    engine.rows("insert into {lake}.db.history values ('Pune', 31)")
    engine.rows("create table {lake}.db.files as select * from {lake}.db.cities")
    assert engine.read("db.history") == [("Pune", 31)] and engine.read("db.files") == CITIES
    assert len(engine.rows(FILES[kind].replace("cities", "files"))) == 1

    engine.rows(f"alter table {{lake}}.db.files rename to {'{lake}.' * (kind == 'Trino')}db.snapshots")
    engine.rows("create view {lake}.db.refs as select * from {lake}.db.snapshots")
    assert engine.read("db.refs") == CITIES


def test_spark_uses_metadata_tables_and_a_branch_with_a_grant_for_one_table(connect, lake):
    spark = connect("Spark", target="db.cities")
    spark.rows("alter table {lake}.db.cities create branch dev")
    spark.rows("insert into {lake}.db.cities.branch_dev values ('Pune', 31)")

    assert spark.read("db.cities.branch_dev") == [*CITIES, ("Pune", 31)]
    assert spark.read("db.cities") == CITIES
    snapshots = sorted(each.snapshot_id for each in lake.load_table("db.cities").snapshots())
    assert spark.column(SNAPSHOTS["Spark"]) == snapshots and len(snapshots) == 2
    spark.rows("call {lake}.system.create_changelog_view(table => 'db.cities', changelog_view => '{lake}_changes')")
    assert spark.rows("select city, degrees from {lake}_changes") == CITIES
    for other in ("db.eu.offices", "hr.salaries.snapshots"):
        assert re.search(FORBIDDEN, error := spark.error(f"select * from {{lake}}.{other}")), error


@pytest.fixture
def own_network():
    proxies.install("haproxy")  # While its download is still possible.
    with loopback_only():
        yield


@pytest.mark.usefixtures("own_network")  # Polars turns to AWS's address if the settings do not reach it.
def test_polars_reads_and_writes(make_production_site, tmp_path):
    site = make_production_site()
    site.grant("write", f"{site.make_bucket('lake')}/db")
    settings = ManualSettings(site.client_side, site.user.access_key, site.user.secret_key, "lake", "lake")
    create = """
import pyarrow
catalog.create_namespace("db")
first = pyarrow.table({"id": [1, 2]})
catalog.create_table("db.events", first.schema).append(first)
"""
    check = """print(rows["id"].to_list(), catalog.load_table("db.events").scan().to_arrow()["id"].to_pylist())"""
    script = settings.block("PyIceberg") + create + settings.block("Polars") + check
    trust = {name: os.environ[name] for name in TRUST_VARIABLES if not name.startswith("AWS_")}

    assert programs.run([sys.executable, "-c", script], tmp_path, trust) == "[1, 2] [1, 2, 1, 2]\n"
