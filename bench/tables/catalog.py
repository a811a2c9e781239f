"""The server's CPU time for a commit and for loadTable, beside Nessie's."""

import contextlib
import pathlib
from collections.abc import Callable, Iterator
from typing import Any

import requests

from engines.catalog_servers import NessieServer
from harness.catalog import Rest, catalog_uri
from harness.table_writer import TableWriter
from tables import inputs
from tables.meter import WAREHOUSE, Figures, Server

NESSIE_BUCKET = "nessie"
# The label, the number of tables, and the commits to each. Firn's metadata keeps every snapshot, Nessie's only one.
ROUNDS = [("warm-up", 300, 10), ("10 snapshots", 100, 10), ("100 snapshots", 10, 100)]
LOADS_PER_COMMIT = 3


class Catalog:
    """One connection to a REST catalog. `own_cpu_seconds` is that of a catalog outside firnd."""

    def __init__(self, server: Server, session: Any, uri: str, warehouse: str,
                 own_cpu_seconds: Callable[[], float] = float) -> None:
        self.server, self.session, self.own_cpu_seconds = server, session, own_cpu_seconds
        config = session.get(f"{uri}/v1/config", params={"warehouse": warehouse}).json()
        self.base = f"{uri}/v1/{(config['defaults'] | config['overrides'])['prefix']}/namespaces"

    def send(self, path: str, body: Any = None) -> Any:
        response = self.session.request("POST" if body else "GET", self.base + path, json=body, timeout=300)
        assert response.ok, response.text
        return response

    def prepare(self, name: str, commits: int, content: inputs.Content) -> list[tuple[str, Any]]:
        """Creates a table, and writes the files of its appends."""
        table = TableWriter(self.server.firnd, WAREHOUSE, name)
        request = {
            "name": name,
            "schema": {"type": "struct", "schema-id": 0, "fields": inputs.EVENT_COLUMNS},
            "partition-spec": {"spec-id": 0, "fields": []},
            "write-order": {"order-id": 0, "fields": []},
            "stage-create": False,
            "properties": {"format-version": "2"},
        }
        table.metadata = self.send("/db/tables", request).json()["metadata"]
        batches = [[table.raw_file(content[0], **content[1])] for _ in range(commits)]
        return [(f"/db/tables/{name}", body) for body in inputs.prepare_appends(table, batches)]

    def measure(self, calls: list[tuple[str, Any]]) -> Figures:
        with self.server.window() as figures:
            before = self.own_cpu_seconds()
            received = sum(len(self.send(*call).content) for call in calls)
            figures["catalog_cpu_s"] = self.own_cpu_seconds() - before
        used = figures["catalog_cpu_s"] or figures["firn_cpu_s"]
        each = {"cpu_us_each": used / len(calls) * 1e6, "response_bytes": received // len(calls)}
        return figures | {"requests": len(calls)} | each


@contextlib.contextmanager
def firn(server: Server, _: pathlib.Path) -> Iterator[Catalog]:
    yield Catalog(server, Rest(server.firnd, WAREHOUSE).session, catalog_uri(server.firnd), WAREHOUSE)


@contextlib.contextmanager
def nessie(server: Server, folder: pathlib.Path) -> Iterator[Catalog]:
    server.firnd.client().create_bucket(Bucket=NESSIE_BUCKET)
    other = NessieServer(folder, server.firnd, NESSIE_BUCKET, jvm_flags=["-Xmx2g", "-XX:+UseParallelGC"])
    try:
        other.start()
        session = requests.Session()
        session.trust_env = False
        catalog = Catalog(server, session, other.catalog.uri, other.catalog.warehouse, other.cpu_seconds)
        catalog.send("", {"namespace": ["db"]})
        yield catalog
    finally:
        other.kill()


def run(folder: pathlib.Path, scale: float, alone: bool) -> Iterator[tuple[str, Figures]]:
    content = inputs.content_of(inputs.events(0, 1), inputs.EVENT_COLUMNS)
    with Server(folder) as server:
        for kind in [firn] if alone else [firn, nessie]:
            with kind(server, folder) as catalog:
                for place, (label, tables, each) in enumerate(ROUNDS):
                    names = [f"t{place}_{number}" for number in range(max(1, round(tables * scale)))]
                    commits = [call for name in names for call in catalog.prepare(name, each, content)]
                    yield f"commit, {label}: {kind.__name__}", catalog.measure(commits)
                    loads = [(path, None) for path, _ in commits] * LOADS_PER_COMMIT
                    yield f"loadTable, {label}: {kind.__name__}", catalog.measure(loads)
