"""Trino at a promoted replica, with the former writer off."""

import pytest

from engines.rest_catalog import firn_catalog
from engines.test_trino import assert_rows, expected_rows, select_rows
from harness.site_tables import BUCKET
from harness.sites import make_site, pair  # noqa: F401

pytestmark = pytest.mark.engines


def attach(trino, site):
    """The catalogs for Iceberg, which is Firn's own, and for Delta Lake."""
    iceberg = firn_catalog(site.server, BUCKET)
    trino.attach(iceberg)
    return iceberg.name, trino.create_catalog("delta_lake", site.server, BUCKET)


def test_trino_reads_and_writes_iceberg_and_delta_tables_at_a_promoted_replica(trino_server, pair):  # noqa: F811
    east, west = pair
    east.s3.create_bucket(Bucket=BUCKET)
    for number, catalog in enumerate(attach(trino_server, east)):
        trino_server.query(f"create schema {catalog}.db{number}")
        trino_server.query(f"create table {catalog}.db{number}.t as {select_rows(range(2000))}")
        trino_server.query(f"delete from {catalog}.db{number}.t where id < 100")
    east.settle()
    east.server.kill()
    west.firn.json("site", "promote", "--force")

    for number, catalog in enumerate(attach(trino_server, west)):
        table = f"{catalog}.db{number}.t"
        assert_rows(trino_server, table, expected_rows(range(100, 2000)))
        trino_server.query(f"insert into {table} {select_rows(range(2000, 3000))}")
        assert_rows(trino_server, table, expected_rows(range(100, 3000)))
