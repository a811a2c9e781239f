"""A compaction on one node commits behind a writer that uses another."""

import pytest

from harness.catalog import Rest
from harness.lone_writer import MAINTENANCE, PyIcebergWriter, duckdb_writer, write_beside_compactions


@pytest.mark.parametrize("make_writer", [PyIcebergWriter, duckdb_writer])
def test_a_writer_without_retries_sees_no_error_on_four_nodes(make_cluster, make_writer, rng, full):
    cluster = make_cluster()
    first, *others = cluster.nodes
    for node in others:
        node.environment |= {"FIRN_TABLE_MAINTENANCE": "auto"} if full else MAINTENANCE
    cluster.start()
    first.client().create_bucket(Bucket="lake")
    catalog = Rest(first, "lake")
    catalog.create_namespace("db")
    write_beside_compactions(make_writer(first, "lake"), catalog, rng, 300 if full else 30)
