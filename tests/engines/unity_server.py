"""The Unity Catalog server, with authorization and an H2 database. It listens on all addresses."""

import base64
import contextlib
import os
import pathlib
from collections.abc import Iterator
from typing import Any

import requests

from engines import class_path, downloads, jvm, programs
from engines.pipelines import Service
from harness.server import FirnServer
from harness.table_reader import Objects, TableReader

# The server's POM asks for Armeria 1.41.1, which some Maven mirrors do not have.
ARTIFACTS = ["io.unitycatalog:unitycatalog-server:0.8.0", "com.linecorp.armeria:armeria:1.40.0",
             "com.linecorp.armeria:armeria-prometheus1:1.36.0"]
PACKAGE = "io.unitycatalog.server"
API = "http://127.0.0.1:8080/api/2.1/unity-catalog"
# On a busy machine, the first request can exceed the default of 10 s.
TIMEOUTS = [f"-Dcom.linecorp.armeria.default{kind}TimeoutMillis=120000" for kind in ("Request", "Response")]
CONFIGURATION = {
    "server": {"server.authorization": "enable", "server.allowed-issuers": "http://127.0.0.1",
               "server.audiences": "unity"},
    "hibernate": {"hibernate.connection.driver_class": "org.h2.Driver",
                  "hibernate.connection.url": "jdbc:h2:file:./catalog;DB_CLOSE_DELAY=-1"},
    "server.log4j2": {"appender.out.type": "Console", "appender.out.name": "out", "rootLogger": "info, out"},
}


class UnityServer:
    def __init__(self, folder: pathlib.Path) -> None:
        """Downloads it."""
        self.folder, self.token = folder, ""
        self.java = jvm.command(downloads.java(25), folder, class_path.resolve(ARTIFACTS))

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        for name, settings in CONFIGURATION.items():
            jvm.write_properties(self.folder / "etc" / "conf" / f"{name}.properties", settings)
        variables = {"UC_SERVER_CREDENTIAL_ENCRYPTION_KEY": base64.b64encode(os.urandom(32)).decode()}
        server = [*self.java, *TIMEOUTS, f"{PACKAGE}.UnityCatalogServer"]
        programs.run([*server, "--upgrade-schema"], self.folder, variables)
        with Service([*server, "--port", "8080"], self.folder, variables, "unity") as service:
            service.wait_for_url("http://127.0.0.1:8080/")
            printed = programs.run([*self.java, f"{PACKAGE}.security.AdminTokenCommand"], self.folder, variables)
            self.token = printed.split()[-1]
            yield

    def call(self, path: str, body: object = None) -> Any:
        response = requests.request("GET" if body is None else "POST", f"{API}/{path}", json=body, timeout=120,
                                    headers={"Authorization": f"Bearer {self.token}",
                                             "X-Iceberg-Access-Delegation": "vended-credentials"})
        assert response.ok, response.text
        return response.json()


class UnityTable(TableReader):
    """The Iceberg table main.db.NAME. Its files are read with the root key."""

    def __init__(self, unity: UnityServer, server: FirnServer, name: str) -> None:
        super().__init__(server, "unity", name)
        self.unity = unity

    def connect(self, server: FirnServer) -> None:
        self.objects = Objects(server)

    def refresh(self) -> "UnityTable":
        loaded = self.unity.call(f"iceberg/v1/catalogs/main/namespaces/db/tables/{self.name}")
        self.metadata, self.config = loaded["metadata"], loaded["config"]
        return self
