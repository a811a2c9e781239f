"""Clients of the Iceberg REST catalog: PyIceberg, DuckDB, and a plain one that shows each response."""

import time
import urllib.parse
import uuid

import duckdb
import duckdb_ext
import requests
from pyiceberg.catalog.rest import RestCatalog

SCHEMA = {"type": "struct", "fields": [{"id": 1, "name": "id", "required": True, "type": "long"}]}


def catalog_uri(server):
    return f"{server.endpoint}/_iceberg"


def oauth_settings(server):
    return {
        "credential": f"{server.access_key}:{server.secret_key}",
        "oauth2-server-uri": f"{catalog_uri(server)}/v1/oauth/tokens",
    }


def s3_keys(server):
    return {"s3.access-key-id": server.access_key, "s3.secret-access-key": server.secret_key}


def pyiceberg_catalog(server, warehouse, settings=None):
    """With OAuth2 and the S3 keys, unless `settings` replace them. The catalog supplies the S3 endpoint.

    Except with the root key, PyIceberg prefers vended credentials to the S3 keys."""
    if settings is None:
        settings = oauth_settings(server) | s3_keys(server)
    return RestCatalog("firn", uri=catalog_uri(server), warehouse=warehouse, **settings)


def unshare_file_systems(monkeypatch):
    """For remote signing. Each thread of PyIceberg 0.12 removes and adds the signer of the one cached s3fs client, and
    another thread's request in between is sent unsigned."""
    monkeypatch.setattr("s3fs.S3FileSystem.cachable", False)


def duckdb_session(server, warehouse):
    """A connection with the warehouse attached as `lake`."""
    db = duckdb.connect(config={"extension_directory": duckdb_ext.get_extension_dir()})
    db.execute("set autoinstall_known_extensions = false; set threads = 2")
    for extension in ("httpfs", "parquet", "avro", "iceberg"):
        db.execute(f"load {extension}")
    if server.ca_file:
        db.execute(f"set ca_cert_file = '{server.ca_file}'; set enable_server_cert_verification = true")
    db.execute(
        f"create secret (type s3, key_id '{server.access_key}', secret '{server.secret_key}', "
        f"region 'us-east-1', endpoint '{server.host}:{server.port}', url_style 'path', "
        f"use_ssl {server.scheme == 'https'})"
    )
    db.execute(
        f"attach '{warehouse}' as lake (type iceberg, endpoint '{catalog_uri(server)}', "
        f"client_id '{server.access_key}', client_secret '{server.secret_key}', "
        f"oauth2_server_uri '{catalog_uri(server)}/v1/oauth/tokens', access_delegation_mode 'none')"
    )
    return db


def table_path(name, namespace="db", kind="tables"):
    return f"namespaces/{urllib.parse.quote(namespace, safe='')}/{kind}/{urllib.parse.quote(name, safe='')}"


def set_property(name, value="1"):
    return {"requirements": [], "updates": [{"action": "set-properties", "updates": {name: value}}]}


def append_commit(metadata, snapshot_id):
    """A commit on top of `metadata`. Its manifest list is outside the warehouse, so it need not exist."""
    parent = metadata["refs"].get("main", {}).get("snapshot-id")
    snapshot = {
        "snapshot-id": snapshot_id,
        "parent-snapshot-id": parent,
        "timestamp-ms": int(time.time() * 1000),
        "sequence-number": metadata["last-sequence-number"] + 1,
        "summary": {"operation": "append"},
        "manifest-list": f"s3://elsewhere/{snapshot_id}.avro",
    }
    return {
        "requirements": [{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": parent}],
        "updates": [
            {"action": "add-snapshot", "snapshot": snapshot},
            {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": snapshot_id},
        ],
    }


def failure(response):
    """Status and type of an error response."""
    error = response.json()["error"]
    assert error["code"] == response.status_code and error["message"], error
    return response.status_code, error["type"]


def new_warehouse(server):
    """A new bucket with the namespace `db`. In the production profile, it is like the fixture `bucket`."""
    if hasattr(server, "site"):
        warehouse = server.site.granted_bucket()
    else:
        warehouse = f"t-{uuid.uuid4().hex[:20]}"
        assert server.wire().put(f"/{warehouse}").status == 200
    Rest(server, warehouse).create_namespace("db")
    return warehouse


class Rest:
    """Requests to one warehouse with a bearer token, and without retries. Not for several threads."""

    def __init__(self, server, warehouse, caller=None):
        """`caller` is a bearer token or has an access key. The default is the server's root key."""
        self.warehouse = warehouse
        self.base = f"{catalog_uri(server)}/v1"
        self.session = requests.Session()
        self.session.trust_env = False
        self.session.verify = str(server.ca_file) if server.ca_file else True
        token = caller if isinstance(caller, str) else self.token_for(caller or server)
        self.session.headers["Authorization"] = f"Bearer {token}"

    def token_for(self, caller):
        granted = self.session.post(
            f"{self.base}/oauth/tokens",
            timeout=60,
            data={
                "grant_type": "client_credentials",
                "client_id": caller.access_key,
                "client_secret": caller.secret_key,
            },
        )
        return granted.json()["access_token"]

    def send(self, method, path, body=None, **options):
        return self.session.request(method, f"{self.base}/{self.warehouse}/{path}", json=body,
                                    **{"timeout": 90} | options)

    def ok(self, method, path, body=None, **options):
        """The JSON of a response that must be a success, or None if it has no body."""
        response = self.send(method, path, body, **options)
        assert response.status_code in (200, 204), f"{response.status_code} {response.text}"
        return response.json() if response.content else None

    def create_namespace(self, *levels, **properties):
        return self.ok("POST", "namespaces", {"namespace": levels, "properties": properties})

    def create_table(self, name, **request):
        return self.ok("POST", "namespaces/db/tables", {"name": name, "schema": SCHEMA} | request)

    def metadata(self, name):
        return self.ok("GET", table_path(name))["metadata"]

    def append(self, name, snapshot_id):
        """Commits a snapshot, and starts again after each conflict, as an engine does. Returns the last response."""
        while True:
            response = self.send("POST", table_path(name), append_commit(self.metadata(name), snapshot_id))
            if response.status_code != 409:
                return response
