"""Spark and Trino change and publish a table without an error while Firn compacts it."""

import pytest

from engines.rest_catalog import firn_catalog
from harness.catalog import Rest
from harness.lone_writer import MAINTENANCE, SqlWriter, write_beside_compactions

pytestmark = pytest.mark.engines

NO_RETRIES = "'commit.retry.num-retries' = '0'"
MERGE_ON_READ = "'write.delete.mode' = 'merge-on-read', 'write.update.mode' = 'merge-on-read'"


@pytest.fixture(params=[1, 4], ids=["one machine", "four nodes"])
def lake(request, make_server, make_cluster, full):
    """The catalog as engines attach it, and a plain client of it."""
    environment = {"FIRN_TABLE_MAINTENANCE": "auto"} if full else MAINTENANCE
    if request.param == 1:
        server = make_server(environment=environment).start()
    else:
        cluster = make_cluster()
        for node in cluster.nodes:
            node.environment |= environment
        server = cluster.start().nodes[0]
    server.client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    return firn_catalog(server, "lake"), Rest(server, "lake")


@pytest.fixture
def changes(full):
    return 300 if full else 30


@pytest.mark.parametrize("properties", [NO_RETRIES, f"{NO_RETRIES}, {MERGE_ON_READ}"],
                         ids=["copy on write", "merge on read"])
def test_spark_sees_no_error(spark_sql, lake, rng, changes, properties):
    catalog, rest = lake
    spark_sql.attach(catalog)
    writer = SqlWriter(spark_sql.query, f"{catalog.name}.db.t", f"using iceberg tblproperties ({properties})")
    write_beside_compactions(writer, rest, rng, changes)


def test_trino_sees_no_error(trino_server, lake, rng, changes):
    catalog, rest = lake
    trino_server.attach(catalog)
    write_beside_compactions(SqlWriter(trino_server.query, f"{catalog.name}.db.t"), rest, rng, changes)


@pytest.mark.parametrize("lake", [1], indirect=True)
@pytest.mark.parametrize("keeps_branch", [False, True])
def test_spark_writes_audits_and_publishes(spark_sql, lake, keeps_branch):
    catalog, rest = lake
    spark_sql.attach(catalog)
    table, query = f"{catalog.name}.db.t", spark_sql.query
    query(f"create table {table} (id bigint) using iceberg")
    query(f"insert into {table} values (0)")
    count = 1
    while sum("firn.job" in each["summary"] for each in rest.metadata("t")["snapshots"]) < 2:
        assert count < 300, "no compaction commits"
        query(f"alter table {table} create branch if not exists audit")
        query(f"insert into {table}.branch_audit values ({count})")
        count += 1
        assert query(f"select count(*) from {table}.branch_audit") == [(count,)]
        query(f"call {catalog.name}.system.fast_forward('db.t', 'main', 'audit')")
        if not keeps_branch:
            query(f"alter table {table} drop branch audit")
    assert query(f"select id from {table} order by id") == [(each,) for each in range(count)]
