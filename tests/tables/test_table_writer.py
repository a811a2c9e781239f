"""The writer and reader that other tests rely on agree with real engines."""

import pytest

from harness.catalog import duckdb_session
from harness.table_writer import TableWriter


@pytest.mark.parametrize("format_version", [2, 3])
def test_duckdb_and_pyiceberg_read_what_the_writer_wrote(server, warehouse, catalog, format_version):
    table = TableWriter(server, warehouse).create(format_version, partition_by=["region"])
    table.append([{"id": i, "region": "ab"[i % 2], "value": "old"} for i in range(8)])
    assert table.delete_where(lambda row: row["id"] in (0, 1)) == 2
    assert table.delete_where(lambda row: row["id"] == 2) == 1
    assert sorted(catalog.load_table("db.t").scan().to_arrow()["id"].to_pylist()) == [3, 4, 5, 6, 7]

    table.upsert([{"id": 3, "region": "b", "value": "new"}])
    expected = [(3, "new"), (4, "old"), (5, "old"), (6, "old"), (7, "old")]
    assert [(row["id"], row["value"]) for row in table.rows()] == expected
    assert duckdb_session(server, warehouse).sql("select id, value from lake.db.t order by id").fetchall() == expected
