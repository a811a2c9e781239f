"""Each engine defines and changes tables through Firn's catalog with its own SQL, and all engines read them."""

import pytest

from engines.expected_table import ExpectedTable
from harness.table_admin import wait_for

pytestmark = pytest.mark.engines

COLUMNS = "id region note quantity"
FIRST_ROWS = "select id, region, note, quantity from {db}.source where id < 20"
CREATE = {
    "spark": ["create table {table} using iceberg partitioned by (region) as " + FIRST_ROWS],
    "trino": ["create table {table} with (partitioning = array['region']) as " + FIRST_ROWS],
    "duckdb": ["create table {table} partitioned by (region) as " + FIRST_ROWS],
    "flink": ["create table {table} (id bigint, region string, note string, quantity int) partitioned by (region)",
              "insert into {table} " + FIRST_ROWS],
}


def create(all_engines, writer):
    table = ExpectedTable(all_engines["pyiceberg"], all_engines[writer])
    table.expect_columns(COLUMNS)
    for statement in CREATE[writer]:
        table.writer.run(statement.replace("{table}", table.writer.name(table.name)))
    table.expect_rows(range(20))
    return table


@pytest.mark.parametrize("writer", CREATE)
def test_all_engines_read_what_one_wrote(all_engines, writer):
    table = create(all_engines, writer)
    table.writer.run(f"alter table {table.writer.name(table.name)} add {'column' * (writer != 'flink')} huge bigint")
    table.expect_columns(f"{COLUMNS} huge")
    table.append(range(20, 40))
    if writer != "flink":  # Iceberg's Flink connector has no DELETE or UPDATE.
        table.delete(range(15, 25))
        table.update(range(3, 8))
    table.check(all_engines)


def test_all_engines_read_what_pyiceberg_wrote(all_engines):
    table = ExpectedTable(all_engines["pyiceberg"], all_engines["pyiceberg"])
    table.create(COLUMNS)
    table.append(range(20), range(20, 40))
    table.delete(range(15, 25))
    table.update(range(3, 8))
    table.check(all_engines)


def test_trino_merges_replaces_renames_and_purges(all_engines, own_catalog):
    trino, table = all_engines["trino"], create(all_engines, "trino")
    name = trino.name(table.name)
    trino.run(f"create view {{db}}.low as select id from {name} where id < 3")
    assert sorted(trino.run("select * from {db}.low")) == [(0,), (1,), (2,)]
    trino.run("drop view {db}.low")

    trino.run(f"merge into {name} t using (select * from {{db}}.source where id between 15 and 29) s on t.id = s.id "
              "when matched then delete when not matched then insert values (s.id, s.region, s.note, s.quantity)")
    table.expect_deleted(range(15, 20))
    table.expect_rows(range(20, 30))
    trino.run(f"analyze {name}")
    trino.run(f"alter table {name} execute optimize")
    trino.expire(table.name)
    assert len(table.load().snapshots()) == 1
    table.check({"trino": trino, "duckdb": all_engines["duckdb"]})

    trino.run(f"create or replace table {name} as select bigint '7' as id, varchar 'eu' as region")
    prefix = table.load().location().split("/", 3)[3]
    trino.run(f"alter table {name} rename to {{db}}.renamed")
    assert all_engines["pyiceberg"].read("renamed", ["id"]) == [(7,)]
    trino.run("drop table {db}.renamed")
    s3 = own_catalog.storage.client()
    wait_for(lambda: s3.list_objects_v2(Bucket=own_catalog.warehouse, Prefix=prefix)["KeyCount"] == 0)


def test_duckdb_commits_to_two_tables_at_once(all_engines):
    duckdb, tables = all_engines["duckdb"], [create(all_engines, "duckdb") for _ in range(2)]
    duckdb.run("begin")
    for table in tables:
        duckdb.append(table.name, table.sources, range(20, 30))
        table.check({"pyiceberg": all_engines["pyiceberg"]})
    duckdb.run("commit")
    for table in tables:
        table.expect_rows(range(20, 30))
        table.check({"pyiceberg": all_engines["pyiceberg"]})
