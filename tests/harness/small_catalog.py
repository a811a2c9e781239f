"""A minimal REST catalog with the namespace `db`, for tests without a JVM. PyIceberg applies the commits."""

import json
import threading
import uuid
from typing import Any

from pyiceberg.exceptions import CommitFailedException
from pyiceberg.partitioning import UNPARTITIONED_PARTITION_SPEC
from pyiceberg.schema import Schema
from pyiceberg.table import CommitTableRequest
from pyiceberg.table.metadata import TableMetadata, new_table_metadata
from pyiceberg.table.sorting import UNSORTED_SORT_ORDER
from pyiceberg.table.update import update_table_metadata

from harness.catalog_proxy import Request, Response
from harness.server import FirnServer
from harness.table_reader import Objects
from harness.table_writer import COLUMNS, TableWriter


def error(status: int, message: str, kind: str = "Error") -> Response:
    return status, {"error": {"message": message, "type": kind, "code": status}}


class SmallCatalog:
    """A backend for CatalogProxy. It writes its metadata files to `storage`."""

    def __init__(self, storage: FirnServer) -> None:
        self.storage, self.objects, self.lock = storage, Objects(storage), threading.Lock()
        self.tables: dict[str, tuple[str, TableMetadata]] = {}
        self.like_nessie = False  # Shows one snapshot, and no metadata file.

    def create(self, name: str, location: str, properties: dict[str, str] | None = None) -> "SmallCatalogWriter":
        schema = Schema.model_validate({"type": "struct", "fields": COLUMNS})
        with self.lock:
            self.store(name, new_table_metadata(schema, UNPARTITIONED_PARTITION_SPEC, UNSORTED_SORT_ORDER, location,
                                                properties or {}))
        return SmallCatalogWriter(self, name)

    def store(self, name: str, metadata: TableMetadata) -> None:
        file = f"{metadata.location}/metadata/{uuid.uuid4()}.metadata.json"
        self.objects.put(file, metadata.model_dump_json().encode())
        self.tables[name] = file, metadata

    def load(self, name: str) -> Response:
        file, metadata = self.tables[name]
        shown = json.loads(metadata.model_dump_json())
        if self.like_nessie:
            file = f"https://catalog.invalid/{uuid.uuid4()}"
            shown["snapshots"] = [each | {"parent-snapshot-id": None} for each in shown["snapshots"][-1:]]
            shown["snapshot-log"] = shown["snapshot-log"][-1:]
        return 200, {"metadata-location": file, "metadata": shown}

    def commit(self, name: str, body: dict[str, Any]) -> Response:
        request = CommitTableRequest.model_validate({"identifier": {"namespace": ["db"], "name": name}} | body)
        file, metadata = self.tables[name]
        try:
            for requirement in request.requirements:
                requirement.validate(metadata)
        except CommitFailedException as failure:
            return error(409, str(failure))
        self.store(name, update_table_metadata(metadata, request.updates, metadata_location=file))
        return self.load(name)

    def __call__(self, request: Request) -> Response:
        with self.lock:
            match request.path.split("/")[2:]:
                case ["config"]:
                    return 200, {"defaults": {}, "overrides": {}}
                case ["namespaces"]:  # Ignores `parent`, as catalogs without nested namespaces may.
                    return 200, {"namespaces": [["db"]]}
                case ["namespaces", "db", "tables"]:
                    return 200, {"identifiers": [{"namespace": ["db"], "name": name} for name in self.tables]}
                case ["namespaces", "db", "tables", name] if name in self.tables:
                    return self.commit(name, json.loads(request.body)) if request.is_commit else self.load(name)
        return error(404, "Not found", "NoSuchTableException")


class SmallCatalogWriter(TableWriter):
    """Calls the catalog directly, so that no fault of a proxy affects it."""

    def __init__(self, catalog: SmallCatalog, name: str) -> None:
        super().__init__(catalog.storage, "", name)
        self.catalog = catalog
        self.refresh()

    def connect(self, server: FirnServer) -> None:
        self.objects = Objects(server)

    def send(self, method: str, request: dict[str, Any] | None = None) -> tuple[int, bytes]:
        path = f"/v1/namespaces/db/tables/{self.name}"
        response = self.catalog(Request(method, path, {}, json.dumps(request).encode()))
        assert response is not None
        status, content = response
        if status == 200:
            self.metadata = content["metadata"]
        return status, json.dumps(content).encode()
