"""PyIceberg and DuckDB write and read tables through the catalog."""

import pytest
from pyiceberg.transforms import BucketTransform
from pyiceberg.types import StringType

from harness.catalog import duckdb_session, oauth_settings, pyiceberg_catalog, s3_keys, unshare_file_systems
from harness.tables import rows


def sigv4(server):
    return s3_keys(server) | {
        "rest.sigv4-enabled": "true",
        "rest.signing-region": "us-east-1",
        "client.region": "us-east-1",
        "client.access-key-id": server.access_key,
        "client.secret-access-key": server.secret_key,
    }


def remote_signing(server):
    """No S3 keys at all."""
    return oauth_settings(server) | {"header.X-Iceberg-Access-Delegation": "remote-signing"}


def ids(table):
    return sorted(table.scan().to_arrow()["id"].to_pylist())


@pytest.mark.parametrize(
    "settings", [lambda server: None, sigv4, remote_signing], ids=["oauth2", "sigv4", "remote-signing"]
)
def test_pyiceberg_reads_what_it_appended(server, warehouse, settings, monkeypatch):
    unshare_file_systems(monkeypatch)
    catalog = pyiceberg_catalog(server, warehouse, settings(server))
    table = catalog.create_table(("db", "my table+1"), schema=rows(1).schema)
    table.append(rows(100))
    table.append(rows(100, 100))
    with catalog.create_table_transaction("db.staged", schema=rows(1).schema) as staged:
        staged.append(rows(10))
        assert not catalog.table_exists("db.staged")
    assert ids(catalog.load_table(("db", "my table+1"))) == list(range(200))
    assert ids(catalog.load_table("db.staged")) == list(range(10))


@pytest.mark.parametrize("version", [1, 2])
def test_a_table_evolves_and_keeps_its_rows(catalog, version):
    table = catalog.create_table("db.t", schema=rows(1).schema, properties={"format-version": str(version)})
    table.append(rows(100))
    first = table.current_snapshot().snapshot_id
    table.manage_snapshots().create_tag(first, "first").commit()
    with table.update_schema() as schema:
        schema.add_column("extra", StringType())
    with table.update_spec() as spec:
        spec.add_field("day", BucketTransform(2), "half")
    with table.transaction() as change:
        change.upgrade_table_version(2)
    catalog.rename_table("db.t", "db.renamed")

    table = catalog.load_table("db.renamed")
    assert (table.metadata.format_version, table.spec().fields[0].name) == (2, "half")
    assert table.snapshot_by_name("first").snapshot_id == first
    assert table.scan().to_arrow()["extra"].null_count == 100


def test_a_dropped_table_can_be_registered_again(catalog):
    table = catalog.create_table("db.t", schema=rows(1).schema)
    table.append(rows(50))
    catalog.drop_table("db.t")
    again = catalog.register_table("db.again", table.metadata_location)
    again.append(rows(50, 50))
    assert ids(catalog.load_table("db.again")) == list(range(100))


def test_pyiceberg_reads_what_duckdb_wrote(server, warehouse, catalog):
    db = duckdb_session(server, warehouse)
    db.execute("create table lake.db.t as select range as id from range(100)")
    db.execute("insert into lake.db.t select range from range(100, 150)")
    assert db.execute("select count(*) from lake.db.t").fetchall() == [(150,)]
    assert ids(catalog.load_table("db.t")) == list(range(150))
    db.execute("drop table lake.db.t")
    assert catalog.list_tables("db") == []
