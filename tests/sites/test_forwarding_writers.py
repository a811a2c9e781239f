"""delta-rs and PyIceberg commit at both sites at once, 50 ms apart: with Firn's forwarding, and with MinIO."""

import contextlib
import sqlite3

import pytest
from pyiceberg.catalog.sql import SqlCatalog

from harness import site_writers, tiers
from harness.catalog import Rest, oauth_settings, pyiceberg_catalog, s3_keys, table_path
from harness.forwarding import ForwardingSites
from harness.identities import error_code, make_user
from harness.long_link import LongLink
from harness.minio_sites import minio_site, pair_minio_sites
from harness.site_tables import BUCKET, catalog_of, create_warehouse
from harness.site_writers import SCHEMA, compare, delta_ids, delta_writer, iceberg_ids, iceberg_writer, listing, writing
from harness.sites import eventually

RTT_MS = 50


@pytest.fixture(autouse=True)
def no_instance_metadata(monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@pytest.fixture
def sites(request, tmp_path, private_ca):
    with ForwardingSites(tmp_path, private_ca, RTT_MS) as sites:
        request.node.servers = sites.servers
        yield sites.start()


def narrow_user(sites, *scopes):
    user = make_user(sites.east.server)
    for scope in scopes:
        sites.east.firn.text("grant", "write", scope, "--user", user.name)
    eventually(lambda: error_code(user.at(sites.west.server).sts.get_caller_identity) is None)
    assert error_code(user.at(sites.west.server).s3.put_object, Bucket=BUCKET, Key="outside") == "AccessDenied"
    return user


def load_table(server, user, name):
    """The table `vended` is written without S3 keys, and the table `keys` without vended credentials."""
    settings = oauth_settings(server) | {"credential": f"{user.access_key}:{user.secret_key}"}
    if name == "keys":
        settings |= s3_keys(user) | {"header.X-Iceberg-Access-Delegation": "none"}
    table = pyiceberg_catalog(server, BUCKET, settings).load_table(f"db.{name}")
    assert table.io.properties["s3.endpoint"] == server.endpoint
    assert ("s3.session-token" in table.io.properties) == (name == "vended")
    return table


def test_no_acknowledged_commit_is_lost_in_ten_switchovers(sites):
    both = [sites.east, sites.west]
    create_warehouse(sites.east)
    site_writers.create_delta_table(sites.east.server)
    user = narrow_user(sites, f"s3://{BUCKET}/delta/")
    tables = {"delta": [delta_writer(site.server, user) for site in both]}
    for name, files in (("keys", [f"s3://{BUCKET}/db/"]), ("vended", [])):
        user = narrow_user(sites, f"{BUCKET}/db", *files)
        catalog_of(sites.east).create_table(f"db.{name}", SCHEMA)
        tables[name] = [iceberg_writer(load_table(site.server, user, name)) for site in both]

    with writing(tables) as await_commits:
        await_commits()
        for old, new in [both, both[::-1]] * 5:
            old.firn.text("site", "switchover", new.name)
            assert [site.server.health(f"/firn/health/writer?bucket={BUCKET}") for site in (old, new)] == [503, 200]
            await_commits()

    # Without forwarding, the replica shows its own copy.
    sites.east.settle()
    sites.west.firn.text("site", "set", "west", "--forward", "off")
    assert error_code(sites.west.s3.put_object, Bucket=BUCKET, Key="key") == "AccessDenied"

    def ids(site, name):
        if name == "delta":
            return delta_ids(site.s3)
        return iceberg_ids(site.s3, Rest(site.server, BUCKET).ok("GET", table_path(name))["metadata-location"])

    counts = [compare(name, writers, [ids(site, name) for site in both]) for name, writers in tables.items()]
    assert [(each["lost"], each["duplicates"]) for each in counts] == [(0, 0)] * 3


@pytest.fixture
def minio_servers(tmp_path):
    binary = tiers.find_minio() or pytest.skip(tiers.NO_MINIO)
    with contextlib.ExitStack() as stack:
        servers = [minio_site(tmp_path / name, binary) for name in ("east", "west")]
        for server in servers:
            stack.callback(server.kill)
            server.start()
        pair_minio_sites(servers, [stack.enter_context(LongLink.to(server.port, RTT_MS)).url for server in servers])
        yield servers


@pytest.mark.engines
def test_the_same_writers_lose_delta_commits_on_two_minio_sites(minio_servers, tmp_path):
    """It shows that the check can fail. MinIO has no switchover and no catalog: both sites share one SQLite catalog."""
    clients = [server.client() for server in minio_servers]
    clients[0].create_bucket(Bucket=BUCKET)
    eventually(lambda: error_code(clients[1].head_bucket, Bucket=BUCKET) is None)

    def settle():
        eventually(lambda: listing(clients[0]) == listing(clients[1]), seconds=300)

    settings = {"uri": f"sqlite:///{tmp_path}/catalog.db", "warehouse": f"s3://{BUCKET}", "s3.region": "us-east-1"}
    catalogs = [
        SqlCatalog("shared", **settings, **s3_keys(server), **{"s3.endpoint": server.endpoint})
        for server in minio_servers
    ]
    catalogs[0].create_namespace("db")
    catalogs[0].create_table("db.keys", SCHEMA)
    site_writers.create_delta_table(minio_servers[0])
    settle()
    delta = [delta_writer(server, server) for server in minio_servers]
    iceberg = [iceberg_writer(catalog.load_table("db.keys")) for catalog in catalogs]
    with writing({"delta": delta, "keys": iceberg}) as await_commits:
        while sum(len(writer.acknowledged) for writer in delta) < 200:
            await_commits()
    settle()

    with contextlib.closing(sqlite3.connect(tmp_path / "catalog.db")) as db:
        [(location,)] = db.execute("select metadata_location from iceberg_tables")
    compare("keys", iceberg, [iceberg_ids(s3, location) for s3 in clients])
    assert compare("delta", delta, [delta_ids(s3) for s3 in clients])["lost"] > 0
