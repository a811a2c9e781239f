"""Trino on a table whose history is in a tier."""

import pytest

from engines.rest_catalog import firn_catalog
from harness.table_tiering import Lake, move_history, ninety_days, tiered_server

pytestmark = pytest.mark.engines


def test_trino_reads_the_head_without_the_tier_and_travels_in_time_through_it(trino_server, tmp_path, rng):
    with tiered_server(tmp_path) as (server, tier):
        lake = Lake(server, tier)
        table, snapshots = ninety_days(lake, rng)
        catalog = firn_catalog(server, lake.bucket)
        # On a single node this cache also holds small data files.
        properties = catalog.trino_properties() | {"iceberg.metadata-cache.enabled": "false"}
        trino_server.add_catalog(catalog.name, "iceberg", properties)
        query = f"select count(*), sum(id), checksum(value) from {catalog.name}.db.t"
        queries = [f"{query} for version as of {snapshot}" for snapshot in snapshots[::15]]
        before = [trino_server.query(each) for each in queries]
        print(move_history(lake, table))

        requests = tier.requests(server)
        assert trino_server.query(query) == before[-1] and tier.requests(server) == requests
        assert [trino_server.query(each) for each in queries] == before
        assert tier.requests(server) > requests
