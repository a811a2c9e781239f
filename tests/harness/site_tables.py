"""Iceberg tables in the warehouse "lake" of replicating sites."""

from harness.catalog import pyiceberg_catalog
from harness.table_admin import TableAdmin
from harness.tables import rows

BUCKET = "lake"


def catalog_of(site):
    return pyiceberg_catalog(site.server, BUCKET)


def create_warehouse(site):
    site.s3.create_bucket(Bucket=BUCKET)
    catalog_of(site).create_namespace("db")


def create_table(site, name, commits=1):
    """Each commit adds ten ids, from 0 on."""
    table = catalog_of(site).create_table(f"db.{name}", rows(1).schema)
    for commit in range(commits):
        table.append(rows(10, 10 * commit))
    return table


def append(site, name):
    """Adds the next ten ids."""
    table = catalog_of(site).load_table(f"db.{name}")
    table.append(rows(10, len(table.scan().to_arrow())))


def ids(site, name):
    return sorted(catalog_of(site).load_table(f"db.{name}").scan().to_arrow()["id"].to_pylist())


def show(site, name):
    return TableAdmin(site.server).show(f"{BUCKET}/db.{name}")


def key_of(location):
    return location.removeprefix(f"s3://{BUCKET}/")


def lose_writer(east, west, write):
    """Calls `write` while west is down, and kills east before west is back."""
    east.settle()
    west.server.stop()
    write()
    east.server.kill()
    west.server.start()
