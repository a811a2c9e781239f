"""`firn catalog add` with the paths, tokens and configuration of Lakekeeper, Polaris and Unity Catalog.

The catalogs themselves do not run. The responses follow the sources of the releases that harness/catalog_vending.py
names, and the tables are those of a SmallCatalog. engines/test_unity_catalog.py runs the real Unity Catalog 0.8.
"""

import dataclasses
import gzip
import urllib.parse
import uuid

import pytest

from harness.catalog_proxy import CatalogProxy
from harness.firn import Firn
from harness.small_catalog import SmallCatalog, error
from harness.table_admin import TableCli

CLIENT, SECRET, TOKEN = "firn", "client-secret", "access-token"
NAMESPACES = "/v1/{prefix}/namespaces"
TABLE = NAMESPACES + "/{namespace}/tables/{table}"
READ_ENDPOINTS = [f"GET {NAMESPACES}", f"GET {NAMESPACES}/{{namespace}}/tables", f"GET {TABLE}", f"HEAD {TABLE}"]
ALL_ENDPOINTS = [*READ_ENDPOINTS, f"POST {TABLE}"]


class Dialect(SmallCatalog):
    """Requires the token, the base path, the warehouse and the prefix. A subclass supplies them, and `config`."""

    def __init__(self, storage):
        super().__init__(storage)
        self.proxy = CatalogProxy(self.serve)
        self.url = self.proxy.url + self.BASE

    def serve(self, request):
        if request.headers.get("authorization") != f"Bearer {TOKEN}":
            return error(401, "No valid token")
        if request.path == f"{self.BASE}/v1/config":
            known = request.query.get("warehouse") == self.WAREHOUSE
            return (200, self.config()) if known else error(400, "Unknown warehouse")
        root = f"{self.BASE}/v1/{self.PREFIX}/"
        if not request.target.startswith(root):
            return error(404, "No such route")
        return self(dataclasses.replace(request, target="/v1/" + request.target.removeprefix(root)))

    def add(self, name, *options, client=CLIENT, secret=SECRET):
        firn = Firn(self.storage)
        firn.environment |= {"FIRN_REMOTE_SECRET_KEY": secret} | ({"FIRN_REMOTE_ACCESS_KEY": client} if client else {})
        return firn.run("catalog", "add", name, "--url", self.url, "--warehouse", self.WAREHOUSE, *options)


def issue_token(request, scope):
    form = dict(urllib.parse.parse_qsl(request.body.decode()))
    if not {"grant_type": "client_credentials", "client_id": CLIENT, "client_secret": SECRET}.items() <= form.items():
        return 401, {"error": "invalid_client"}
    if form.get("scope") != scope:
        return 400, {"error": "invalid_scope"}
    return 200, {"access_token": TOKEN, "token_type": "bearer", "expires_in": 3600}


class Lakekeeper(Dialect):
    """Its prefix is a default, not an override. It compresses metadata files, and issues no tokens."""

    BASE, WAREHOUSE, PREFIX = "/catalog", f"{uuid.uuid4()}/lake", str(uuid.uuid4())

    def config(self):
        return {"defaults": {"prefix": self.PREFIX, "rest-page-size": "100"}, "overrides": {"uri": self.url},
                "endpoints": ALL_ENDPOINTS}

    def store(self, name, metadata):
        file = f"{metadata.location}/metadata/00000-{uuid.uuid4()}.gz.metadata.json"
        self.objects.put(file, gzip.compress(metadata.model_dump_json().encode()))
        self.tables[name] = file, metadata


class Polaris(Dialect):
    BASE, WAREHOUSE, PREFIX = "/api/catalog", "lake", "lake"

    def config(self):
        return {"defaults": {"default-base-location": "s3://lake/warehouse"},
                "overrides": {"prefix": self.PREFIX, "namespace-separator": "%1F"}, "endpoints": ALL_ENDPOINTS}

    def serve(self, request):
        if request.path == f"{self.BASE}/v1/oauth/tokens":
            return issue_token(request, "PRINCIPAL_ROLE:ALL")
        return super().serve(request)


class Unity(Dialect):
    """Its prefix has two path segments. Version 0.8 accepts commits."""

    BASE, WAREHOUSE, PREFIX = "/api/2.1/unity-catalog/iceberg", "lake", "catalogs/lake"

    def config(self):
        return {"defaults": {}, "overrides": {"prefix": self.PREFIX}, "endpoints": ALL_ENDPOINTS}


class ReadOnlyUnity(Unity):
    """Version 0.6."""

    def config(self):
        return super().config() | {"endpoints": READ_ENDPOINTS}


@pytest.fixture
def name(server):
    chosen = f"c_{uuid.uuid4().hex[:8]}"
    yield chosen
    Firn(server).run("catalog", "remove", chosen)


@pytest.fixture
def catalog(request, server):
    dialect = request.param(server)
    yield dialect
    dialect.proxy.close()


@pytest.fixture
def table(catalog, bucket):
    writer = catalog.create("t", f"s3://{bucket}/warehouse/t")
    for number in range(3):
        writer.append([{"id": number, "region": "eu", "value": "v"}])
    return writer


@pytest.fixture
def token_url():
    provider = CatalogProxy(lambda request: issue_token(request, "lakekeeper"))
    yield f"{provider.url}/token"
    provider.close()


def compact(server, name, table):
    """Returns the job's result, and the number of files afterwards."""
    admin = TableCli(server)
    assert [row["table"] for row in admin.tables(name)] == [f"{name}/db.t"]
    result = admin.compact(f"{name}/db.t")
    assert [row["id"] for row in table.rows()] == [0, 1, 2]
    return result, len(table.files())


@pytest.mark.parametrize("catalog", [Lakekeeper], indirect=True)
def test_lakekeeper_needs_the_token_url_of_its_identity_provider(server, name, catalog, table, token_url):
    assert "cannot get a token" in catalog.add(name, "--scope", "lakekeeper").stderr
    added = catalog.add(name, "--scope", "lakekeeper", "--token-url", token_url)
    assert added.returncode == 0, added
    result, files = compact(server, name, table)
    assert (result["outcome"], files) == ("changed", 1), result


@pytest.mark.parametrize("catalog", [Polaris], indirect=True)
def test_polaris_needs_a_principal_role_as_the_scope(server, name, catalog, table):
    assert "invalid_scope" in catalog.add(name).stderr
    added = catalog.add(name, "--scope", "PRINCIPAL_ROLE:ALL")
    assert added.returncode == 0, added
    result, files = compact(server, name, table)
    assert (result["outcome"], files) == ("changed", 1), result


@pytest.mark.parametrize("catalog", [Unity], indirect=True)
def test_tables_of_unity_catalog_are_compacted(server, name, catalog, table):
    added = catalog.add(name, client=None, secret=TOKEN)
    assert added.returncode == 0, added
    result, files = compact(server, name, table)
    assert (result["outcome"], files) == ("changed", 1), result


@pytest.mark.parametrize("catalog", [ReadOnlyUnity], indirect=True)
def test_tables_of_a_read_only_unity_catalog_are_listed_but_not_changed(server, name, catalog, table):
    added = catalog.add(name, client=None, secret=TOKEN)
    assert added.returncode == 0, added
    result, files = compact(server, name, table)
    assert "read-only" in result["reason"] and files == 3, result
    assert catalog.proxy.commits() == []
