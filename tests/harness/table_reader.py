"""Reads an Iceberg table as the specification says, independent of Firn's code and of any engine."""

import dataclasses
import functools
import hashlib
import json
import re
import struct
import time
import urllib.parse
import zlib

import pyarrow
import pyarrow.parquet
import pyroaring

from harness import avro_files, sigv4
from harness.catalog import Rest, table_path
from harness.manifest_schemas import DATA, DELETED, EQUALITY_DELETES, POSITION_DELETES

FILE_PATH_ID, POSITION_ID = 2147483546, 2147483545
ROW_ID, LAST_UPDATED_ID = 2147483540, 2147483539
VECTOR_MAGIC = bytes.fromhex("d1d33964")
IDLE_SECONDS_MAX = 60  # The server closes an idle connection after 90 s, and a POST on it could not be repeated.


class Unavailable(Exception):
    """The server returned 5xx."""


class Missing(AssertionError):
    """A file does not exist."""


class Objects:
    """Requests over one connection, at a fraction of the CPU time of an SDK or http.client. Not for several threads."""

    def __init__(self, server):
        self.wire, self.stream, self.etag = server.wire(), None, ""
        self.last_used = time.monotonic()

    def exchange(self, request):
        idle_seconds, self.last_used = time.monotonic() - self.last_used, time.monotonic()
        if not self.stream or idle_seconds > IDLE_SECONDS_MAX:
            connection = self.wire.connect()
            connection.connect()
            with connection.sock as socket:
                self.stream = socket.makefile("rwb")
        self.stream.write(request)
        self.stream.flush()
        head = list(iter(lambda: self.stream.readline().strip().lower(), b""))
        length = next((int(line[15:]) for line in head if line.startswith(b"content-length:")), None)
        self.etag = next((line[5:].strip().decode() for line in head if line.startswith(b"etag:")), "")
        if head and head[0].split()[1] == b"304":
            return 304, b""
        if length is None or len(body := self.stream.read(length)) < length:
            raise ConnectionError("the response is incomplete")
        return int(head[0].split()[1]), body

    def request(self, method, target, headers, body=b""):
        """The status and body. Only an idempotent request is repeated on a new connection."""
        lines = [f"{name}: {value}" for name, value in (headers | {"content-length": len(body)}).items()]
        request = "\r\n".join([f"{method} {target} HTTP/1.1", *lines, "", ""]).encode() + body
        for may_repeat in (self.stream is not None and method != "POST", False):
            try:
                status, content = self.exchange(request)
                break
            except OSError:
                self.stream = None
                if not may_repeat:
                    raise
        if status >= 500:
            raise Unavailable(f"{method} {target}: {status} {content[:300]}")
        return status, content

    def send(self, method, path, body=b""):
        target, headers = sigv4.quote_path("/" + path.split("://", 1)[1]), {"host": self.wire.host}
        self.wire.signer.authorize(method, target, [], headers, hashlib.sha256(body).hexdigest())
        status, content = self.request(method, target, headers, body)
        if status == 404:
            raise Missing(path)
        assert status == 200, f"{method} {path}: {status} {content[:300]}"
        return content

    def get(self, path):
        return self.send("GET", path)

    def put(self, path, body):
        self.send("PUT", path, body)


@dataclasses.dataclass
class File:
    """A manifest entry after inheritance. `fields` is its data_file record."""

    fields: dict
    spec_id: int
    snapshot_id: int | None = None
    sequence_number: int | None = None
    file_sequence_number: int | None = None

    @property
    def path(self):
        return self.fields["file_path"]

    @property
    def content(self):
        return self.fields.get("content", DATA)

    @property
    def partition(self):
        return self.spec_id, tuple(self.fields["partition"].values())

    @property
    def identity(self):
        """One Puffin file may hold several deletion vectors."""
        return self.path, self.fields.get("content_offset")

    @property
    def is_vector(self):
        return self.fields["file_format"].upper() == "PUFFIN"


@dataclasses.dataclass
class Row:
    values: dict  # By field id. A column that the file lacks is absent.
    file: File
    position: int
    row_id: int | None
    last_updated: int | None


class TableReader:
    """The table db.NAME. Projects top-level columns only. Files are immutable, so their contents are cached."""

    def __init__(self, server, warehouse, name="t"):
        self.warehouse, self.name = warehouse, name
        self.full_name = f"{warehouse}/db.{name}"
        self.metadata = None
        self.avro = functools.lru_cache(4096)(lambda path: avro_files.read_file(self.objects.get(path))[1])
        self.columns = functools.lru_cache(4096)(self.read_columns)
        self.connect(server)

    def connect(self, server):
        self.objects, self.rest = Objects(server), Rest(server, self.warehouse)

    def send(self, method, request=None):
        """A request for the table in the catalog. Keeps the metadata of a successful response."""
        target = urllib.parse.urlsplit(f"{self.rest.base}/{self.rest.warehouse}/{table_path(self.name)}")
        headers = {"host": target.netloc, "authorization": self.rest.session.headers["Authorization"]}
        body = json.dumps(request).encode() if request else b""
        status, content = self.objects.request(method, target.path, headers, body)
        if status == 200:
            self.metadata = json.loads(content)["metadata"]
        return status, content

    def refresh(self):
        status, content = self.send("GET")
        assert status == 200, content
        return self

    def current(self, members, key, wanted):
        return next(member for member in self.metadata[members] if member[key] == self.metadata[wanted])

    @property
    def schema(self):
        return self.current("schemas", "schema-id", "current-schema-id")

    def snapshot(self, ref="main"):
        """By the name of a ref or by id, as of the last refresh. None if there is none."""
        wanted = self.metadata.get("refs", {}).get(ref, {}).get("snapshot-id") if isinstance(ref, str) else ref
        return next((each for each in self.metadata.get("snapshots", []) if each["snapshot-id"] == wanted), None)

    def manifests(self, snapshot):
        return self.avro(snapshot["manifest-list"]) if snapshot else []

    def live_files(self, manifest):
        files, next_row_id = [], manifest.get("first_row_id")
        for entry in self.avro(manifest["manifest_path"]):
            if entry["status"] == DELETED:
                continue
            fields = entry["data_file"]
            if next_row_id is not None and fields.get("first_row_id") is None:
                fields = fields | {"first_row_id": next_row_id}
                next_row_id += fields["record_count"]
            inherited = manifest.get("sequence_number", 0)
            numbers = [entry.get(name) for name in ("sequence_number", "file_sequence_number")]
            numbers = [inherited if number is None else number for number in numbers]
            snapshot_id = entry["snapshot_id"] or manifest["added_snapshot_id"]
            files.append(File(fields, manifest["partition_spec_id"], snapshot_id, *numbers))
        return files

    def files_at(self, snapshot):
        return [file for manifest in self.manifests(snapshot) for file in self.live_files(manifest)]

    def files(self, content=None):
        """The live files of the main branch now."""
        return [file for file in self.files_at(self.refresh().snapshot()) if content in (None, file.content)]

    def reachable(self):
        """The paths that the snapshots of the last refresh need."""
        snapshots = self.metadata.get("snapshots", [])
        manifests = {each["manifest_path"]: each for snapshot in snapshots for each in self.manifests(snapshot)}
        paths = {snapshot["manifest-list"] for snapshot in snapshots} | set(manifests)
        return paths | {file.path for manifest in manifests.values() for file in self.live_files(manifest)}

    def read_columns(self, path, size):
        content = self.objects.get(path)
        assert len(content) == size, f"{path} has {len(content)} bytes, and its manifest says {size}"
        table = pyarrow.parquet.ParquetFile(pyarrow.BufferReader(content)).read(use_threads=False)
        ids = [int(field.metadata[b"PARQUET:field_id"]) for field in table.schema]
        columns = [column.to_pylist() for column in table.columns]
        return [dict(zip(ids, values, strict=True)) for values in zip(*columns, strict=True)]

    def records(self, file):
        records = self.columns(file.path, file.fields["file_size_in_bytes"])
        assert len(records) == file.fields["record_count"], file.path
        return records

    def vector(self, file):
        blob = self.objects.get(file.path)[file.fields["content_offset"] :][: file.fields["content_size_in_bytes"]]
        assert struct.unpack(">I", blob[:4])[0] == len(blob) - 8 and blob[4:8] == VECTOR_MAGIC
        assert struct.unpack(">I", blob[-4:])[0] == zlib.crc32(blob[4:-4])
        positions = set(pyroaring.BitMap64.deserialize(blob[8:-4]))
        assert len(positions) == file.fields["record_count"], file.path
        return positions

    def deleted_positions(self, data, deletes):
        deletes = [
            file
            for file in deletes
            if file.content == POSITION_DELETES
            and file.partition == data.partition
            and file.sequence_number >= data.sequence_number
            and file.fields.get("referenced_data_file") in (None, data.path)
        ]
        if vectors := [file for file in deletes if file.is_vector]:
            assert len(vectors) == 1, f"{data.path} has {len(vectors)} deletion vectors"
            return self.vector(vectors[0])
        return {row[POSITION_ID] for file in deletes for row in self.records(file) if row[FILE_PATH_ID] == data.path}

    def deleted_keys(self, deletes):
        """{partition, or None if global: {key columns: {key: its highest sequence number}}}"""
        index = {}
        for file in (file for file in deletes if file.content == EQUALITY_DELETES):
            ids = tuple(file.fields["equality_ids"])
            keys = index.setdefault(file.partition if file.fields["partition"] else None, {}).setdefault(ids, {})
            for row in self.records(file):
                key = tuple(row[field_id] for field_id in ids)
                keys[key] = max(keys.get(key, 0), file.sequence_number)
        return index

    def scan(self, snapshot):
        """The rows of a snapshot, with their places and lineage."""
        return self.rows_of(self.files_at(snapshot))

    def rows_of(self, files):
        assert len({file.identity for file in files}) == len(files), "a file is listed twice"
        deletes = [file for file in files if file.content != DATA]
        index, rows = self.deleted_keys(deletes), []
        for file in (file for file in files if file.content == DATA):
            positions, first = self.deleted_positions(file, deletes), file.fields.get("first_row_id")
            key_sets = [*index.get(None, {}).items(), *index.get(file.partition, {}).items()]
            for position, values in enumerate(self.records(file)):
                if position in positions or any(
                    keys.get(tuple(map(values.get, ids)), 0) > file.sequence_number for ids, keys in key_sets
                ):
                    continue
                row = Row(values, file, position, values.get(ROW_ID), values.get(LAST_UPDATED_ID))
                if first is not None and row.row_id is None:
                    row.row_id = first + position
                if first is not None and row.last_updated is None:
                    row.last_updated = file.sequence_number
                rows.append(row)
        return rows

    def plan(self, **request):
        """Has the catalog plan a scan. Returns each task as its data file and its delete files, in the API's JSON."""
        target = urllib.parse.urlsplit(f"{self.rest.base}/{self.rest.warehouse}/{table_path(self.name)}")
        headers = {"host": target.netloc, "authorization": self.rest.session.headers["Authorization"]}
        tasks, pending = [], [("plan", {name.replace("_", "-"): value for name, value in request.items()})]
        while pending:
            route, body = pending.pop()
            status, content = self.objects.request("POST", f"{target.path}/{route}", headers, json.dumps(body).encode())
            if status in (400, 422) and re.search(b"has no snapshot|does not exist", content):
                raise Missing(content.decode())
            assert status == 200, content
            page = json.loads(content)
            for task in page["file-scan-tasks"]:
                deletes = [page["delete-files"][index] for index in task.get("delete-file-references", [])]
                tasks.append((task["data-file"], deletes))
            pending += [("tasks", {"plan-task": task}) for task in page.get("plan-tasks", [])]
        return tasks

    def planned_rows(self, snapshot, **request):
        """The rows of the files that the catalog's plan names, after only the deletes that it names."""
        files = {file.identity: file for file in self.files_at(snapshot)}
        return [
            row
            for data, deletes in self.plan(snapshot_id=snapshot["snapshot-id"], **request)
            for row in self.rows_of([files[each["file-path"], each.get("content-offset")] for each in [data, *deletes]])
        ]

    def named(self, row):
        return {field["name"]: row.values.get(field["id"]) for field in self.schema["fields"]}

    def rows(self, ref="main"):
        """The rows now, as dicts by column name, in a canonical order."""
        return sorted((self.named(row) for row in self.scan(self.refresh().snapshot(ref))), key=repr)

    def lineage(self):
        """{row id: (last updated sequence number, row)} of the main branch now."""
        rows = self.scan(self.refresh().snapshot())
        by_id = {row.row_id: (row.last_updated, self.named(row)) for row in rows}
        assert len(by_id) == len(rows), "row ids repeat"
        return by_id
