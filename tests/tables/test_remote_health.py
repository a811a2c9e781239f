"""The health list names another catalog that refuses Firn, and no table that was merely dropped there."""

import contextlib

import pytest

from harness import health
from harness.catalog_proxy import CatalogProxy
from harness.firn import Firn
from harness.small_catalog import SmallCatalog, error
from harness.table_admin import AUTOMATIC, TableAdmin, wait_for


@pytest.fixture
def remote(make_server):
    server = make_server(environment=AUTOMATIC).start()
    server.client().create_bucket(Bucket="files")
    with contextlib.closing(CatalogProxy(SmallCatalog(server))) as proxy:
        proxy.backend.create("t", "s3://files/t").append([{"id": 1}])
        Firn(server).text("catalog", "add", "other", "--url", proxy.url)
        wait_for(lambda: TableAdmin(server).show("other/db.t")["jobs"]["compact"]["last"])
        yield server, proxy


def test_a_refused_token_is_listed_and_logged_also_after_an_outage(remote):
    server, proxy = remote
    proxy.intercept = lambda _: error(400, "Starting")
    wait_for(lambda: "cannot poll catalog other" in server.log_text())
    proxy.intercept = lambda _: error(401, "NotAuthorizedException")
    wait_for(lambda: "401" in health.raised(server, "catalog_failing", "other")["message"])
    assert any("401" in line.partition("cannot poll catalog other")[2] for line in server.log_text().splitlines())
    proxy.intercept = None
    health.cleared(server, "catalog_failing")


def test_a_dropped_table_is_no_problem(remote):
    server, proxy = remote
    del proxy.backend.tables["t"]
    proxy.requests.clear()
    wait_for(lambda: sum(each.query.get("snapshots") == "all" for each in proxy.requests) >= 3)
    assert health.problems(server) == []
