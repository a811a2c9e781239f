"""DuckLake and Paimon, with the settings of docs/pipelines/ducklake-and-paimon.md.

The stored Parquet files are read too, without either format's library.
"""

import json

import pytest

from engines import downloads, programs
from engines.embedded_engines import DUCKDB, EmbeddedEngine, QueryFailed
from engines.pipeline_page import isolated_page
from engines.pipelines import assert_confined, by_id, notes, parquet_records, store_objects, stored_objects

pytestmark = pytest.mark.engines

DUCKLAKE = [*DUCKDB, "duckdb-extension-ducklake==1.5.5"]
PAIMON_UPSERTS = """
import json, pyarrow, pypaimon

batches = [pyarrow.Table.from_pylist(rows) for rows in json.load(open("batches.json"))]
catalog.create_database("db", False)
catalog.create_table("db.orders", pypaimon.Schema.from_pyarrow_schema(
    batches[0].schema, partition_keys=["day"], primary_keys=["day", "id"],
    options={"bucket": "2", "file.format": "parquet"}), False)
table = catalog.get_table("db.orders")
schema = pypaimon.schema.data_types.PyarrowFieldParser.from_paimon_schema(table.fields)
for batch in batches:
    builder = table.new_batch_write_builder()
    writer = builder.new_write()
    writer.write_arrow(batch.cast(schema))
    builder.new_commit().commit(writer.prepare_commit())
    writer.close()
reader = table.new_read_builder()
print(json.dumps(reader.new_read().to_arrow(reader.new_scan().plan().splits()).to_pylist()))
"""


@pytest.fixture
def page(tmp_path):
    """The module's fixtures run before it, and can still download."""
    with isolated_page("ducklake-and-paimon", tmp_path) as made:
        made.create_keys()
        yield made


@pytest.fixture(scope="module")
def ducklake_extension():
    """DuckDB loads it only if it has the signature of DuckDB's makers."""
    return next(downloads.python_packages(DUCKLAKE).rglob("ducklake.duckdb_extension"))


@pytest.fixture(scope="module")
def paimon_python():
    return programs.virtualenv("paimon") / "python"


def test_ducklake_changes_compacts_and_cleans_a_table(ducklake_extension, page, tmp_path, request):
    duckdb = EmbeddedEngine("duckdb", DUCKLAKE, tmp_path)
    request.addfinalizer(duckdb.stop)

    def read(version=""):
        return by_id(row for [row] in duckdb.query(f"select t from (from lake.orders {version}) t"))

    duckdb.query(f"load '{ducklake_extension}'; {page.block('DuckLake', 'sql')}")
    duckdb.query("create table lake.orders (id bigint, note varchar)")
    for first in range(0, 4000, 1000):
        duckdb.query(f"insert into lake.orders select range, 'note ' || range from range({first}, {first + 1000})")
    [[inserted]] = duckdb.query("select max(snapshot_id) from lake.snapshots()")
    duckdb.query("update lake.orders set note = 'changed ' || id where id >= 3500")
    duckdb.query("delete from lake.orders where id < 500")
    expected = notes(range(500, 3500)) + notes(range(3500, 4000), "changed")
    assert read() == expected
    assert read(f"at (version => {inserted})") == notes(range(4000))

    store_objects(page.server, "lake", {"ducklake/main/orders/ducklake-orphan.parquet": b"rows"})
    for statement in page.statements("DuckLake", 1):
        duckdb.query(statement)
    stored = stored_objects(page.server, "lake")
    assert len(stored) == 1, list(stored)
    assert by_id(parquet_records(*stored.values())) == read() == expected

    with pytest.raises(QueryFailed, match="403"):
        duckdb.query("copy lake.orders to 's3://lake/paimon/orders.parquet'")
    assert_confined(page.user("ducklake"), "s3://lake/ducklake/")


def test_paimon_merges_upserts_and_drops_a_table(paimon_python, page, tmp_path):
    def run(code):
        return programs.run([paimon_python, "-c", page.block("Paimon", "python") + code], tmp_path, {})

    first, second = notes(range(2000)), notes(range(1500, 2500), "changed")
    batches = [[row | {"day": row["id"] % 3} for row in rows] for rows in (first, second)]
    (tmp_path / "batches.json").write_text(json.dumps(batches))
    assert by_id(json.loads(run(PAIMON_UPSERTS))) == first[:1500] + second

    stored = stored_objects(page.server, "lake", "paimon/db.db/orders/")
    assert json.loads(stored["snapshot/snapshot-2"])["totalRecordCount"] == 3000
    records = parquet_records(*(content for key, content in stored.items() if key.endswith(".parquet")))
    assert by_id(sorted(records, key=lambda record: record["_SEQUENCE_NUMBER"])) == by_id(first + second)

    run("catalog.drop_table('db.orders')")
    assert stored_objects(page.server, "lake") == {}
    assert_confined(page.user("paimon"), "s3://lake/paimon/")
