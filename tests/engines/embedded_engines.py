"""DuckDB and ClickHouse, each in a child process with its own packages. The other tests keep their older DuckDB."""

import os
import pathlib
import pickle
import subprocess
import sys
from typing import Any

from engines import downloads
from engines.rest_catalog import REGION, RestCatalog

DUCKDB = [f"{package}==1.5.5" for package in
          ("duckdb", "duckdb-extension-httpfs", "duckdb-extension-avro", "duckdb-extension-iceberg")]
CLICKHOUSE = ["chdb-core==26.9.0"]


class QueryFailed(Exception):
    pass


class EmbeddedEngine:
    def __init__(self, name: str, requirements: list[str], folder: pathlib.Path) -> None:
        self.log_path = folder / f"{name}.log"
        environment = {"PYTHONPATH": str(downloads.python_packages(requirements)), "HOME": str(folder), "TZ": "UTC",
                       "AWS_EC2_METADATA_DISABLED": "true"}
        if "SSL_CERT_FILE" in os.environ:  # ClickHouse finds the private CA there.
            environment["SSL_CERT_FILE"] = os.environ["SSL_CERT_FILE"]
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                [sys.executable, "-P", pathlib.Path(__file__).with_name("embedded_main.py"), name],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, cwd=folder, env=environment)

    def query(self, sql: str) -> list[tuple[Any, ...]]:
        pickle.dump(sql, self.process.stdin)
        self.process.stdin.flush()
        try:
            error, rows = pickle.load(self.process.stdout)
        except EOFError:
            error = f"exit status {self.process.wait()}: {self.log_path.read_text(errors='replace')[-3000:]}"
        if error:
            raise QueryFailed(error)
        return rows

    def stop(self) -> None:
        self.process.kill()
        self.process.communicate()


class DuckDb(EmbeddedEngine):
    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__("duckdb", DUCKDB, folder)

    def attach(self, catalog: RestCatalog) -> None:
        """The S3 secret has no scope, so all attached catalogs must have their files on the same server."""
        storage = catalog.storage
        if storage.ca_file:
            self.query(f"set ca_cert_file = '{storage.ca_file}'")
        self.query(f"create or replace secret (type s3, key_id '{storage.access_key}', secret '{storage.secret_key}', "
                   f"region '{REGION}', endpoint '{storage.host}:{storage.port}', url_style 'path', "
                   f"use_ssl {str(storage.scheme == 'https').lower()})")
        oauth = (f"client_id '{storage.access_key}', client_secret '{storage.secret_key}', "
                 f"oauth2_server_uri '{catalog.token_uri}'")
        anonymous = "authorization_type none, access_delegation_mode 'none'"
        self.query(f"attach '{catalog.warehouse}' as {catalog.name} (type iceberg, endpoint '{catalog.uri}', "
                   f"{oauth if catalog.oauth else anonymous})")


class ClickHouse(EmbeddedEngine):
    """A table's name is CATALOG.`NAMESPACE.TABLE`."""

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__("clickhouse", CLICKHOUSE, folder)
        self.query("set allow_database_iceberg = 1, output_format_json_quote_64bit_integers = 0")

    def attach(self, catalog: RestCatalog) -> None:
        """For Firn's own catalog, whose warehouse is a bucket."""
        storage = catalog.storage
        self.query(f"create database {catalog.name} "
                   f"engine = DataLakeCatalog('{catalog.uri}', '{storage.access_key}', '{storage.secret_key}') "
                   f"settings catalog_type = 'rest', warehouse = '{catalog.warehouse}', vended_credentials = false, "
                   f"catalog_credential = '{catalog.credential}', oauth_server_uri = '{catalog.token_uri}', "
                   f"storage_endpoint = '{storage.endpoint}/{catalog.warehouse}'")
