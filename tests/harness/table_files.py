"""An Iceberg table whose manifests a test writes itself, so that it controls every path and entry."""

import itertools
import pathlib
import tempfile
import time
import uuid

from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.manifest import (
    DataFile,
    DataFileContent,
    FileFormat,
    ManifestEntry,
    ManifestEntryStatus,
    write_manifest,
    write_manifest_list,
)
from pyiceberg.partitioning import UNPARTITIONED_PARTITION_SPEC
from pyiceberg.schema import Schema
from pyiceberg.typedef import Record

from harness.catalog import SCHEMA, Rest, table_path


def written_by(write):
    """The bytes that `write` puts into an output file, and its result."""
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder) / "file.avro"
        result = write(PyArrowFileIO().new_output(str(path)))
        return path.read_bytes(), result


class HandmadeTable:
    """The table db.NAME at s3://BUCKET/NAME. Methods take keys, or paths that have a leading slash or a scheme."""

    def __init__(self, server, bucket, name="t", scheme="s3"):
        self.bucket, self.name, self.scheme = bucket, name, scheme
        self.snapshot_ids = itertools.count(1)
        self.sequence_number = 0
        self.head = None
        self.lists = {}
        self.connect(server)

    def connect(self, server):
        self.s3, self.rest = server.client(), Rest(server, self.bucket)

    def create(self, **properties):
        self.rest.create_table(
            self.name, location=self.path(self.name), properties=properties
        )
        return self

    def path(self, key):
        return (
            key
            if key.startswith("/") or "://" in key
            else f"{self.scheme}://{self.bucket}/{key}"
        )

    def key(self, path):
        return path.split("/", 3)[3]

    def put(self, key, body=b"rows"):
        self.s3.put_object(Bucket=self.bucket, Key=key, Body=body)
        return key

    def data(self, count=1):
        return [
            self.put(f"{self.name}/data/{uuid.uuid4()}.parquet") for _ in range(count)
        ]

    def keys(self):
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=self.bucket)
        return {entry["Key"] for page in pages for entry in page.get("Contents", [])}

    def untrashed_keys(self):
        return {key for key in self.keys() if not key.startswith(".firn-trash/")}

    def metadata_file(self):
        return self.key(self.rest.ok("GET", table_path(self.name))["metadata-location"])

    def manifest(self, added=(), existing=(), deleted=()):
        """Stores a manifest, and returns its entry for a manifest list."""
        statuses = {
            ManifestEntryStatus.ADDED: added,
            ManifestEntryStatus.EXISTING: existing,
            ManifestEntryStatus.DELETED: deleted,
        }

        def write(output):
            with write_manifest(
                2,
                UNPARTITIONED_PARTITION_SPEC,
                Schema.model_validate(SCHEMA),
                output,
                1,
                "deflate",
            ) as writer:
                for status, keys in statuses.items():
                    for key in keys:
                        file = DataFile.from_args(
                            content=DataFileContent.DATA,
                            file_path=self.path(key),
                            partition=Record(),
                            file_format=FileFormat.PARQUET,
                            record_count=1,
                            file_size_in_bytes=4,
                        )
                        writer.add_entry(
                            ManifestEntry.from_args(
                                status=status,
                                snapshot_id=1,
                                sequence_number=1,
                                file_sequence_number=1,
                                data_file=file,
                            )
                        )
            return writer.to_manifest_file()

        body, listed = written_by(write)
        listed[0] = self.path(
            self.put(f"{self.name}/metadata/{uuid.uuid4()}-m0.avro", body)
        )
        listed.sequence_number = listed.min_sequence_number = 1
        return listed

    def snapshot_updates(self, *manifests):
        """Stores a manifest list, and returns the id of its snapshot and the updates that make it the head."""
        snapshot_id = next(self.snapshot_ids)
        self.sequence_number += 1

        def write(output):
            with write_manifest_list(
                2, output, snapshot_id, self.head, self.sequence_number, "deflate"
            ) as writer:
                writer.add_manifests(list(manifests))

        self.lists[snapshot_id] = self.put(
            f"{self.name}/metadata/snap-{uuid.uuid4()}.avro", written_by(write)[0]
        )
        snapshot = {
            "snapshot-id": snapshot_id,
            "parent-snapshot-id": self.head,
            "timestamp-ms": int(time.time() * 1000),
            "sequence-number": self.sequence_number,
            "summary": {"operation": "overwrite"},
            "manifest-list": self.path(self.lists[snapshot_id]),
        }
        return snapshot_id, [
            {"action": "add-snapshot", "snapshot": snapshot},
            {
                "action": "set-snapshot-ref",
                "ref-name": "main",
                "type": "branch",
                "snapshot-id": snapshot_id,
            },
        ]

    def send(self, updates, requirements=(), **options):
        return self.rest.send(
            "POST",
            table_path(self.name),
            {"requirements": requirements, "updates": updates},
            **options,
        )

    def update(self, *updates, requirements=()):
        response = self.send(updates, requirements)
        assert response.status_code == 200, response.text

    def commit(self, *manifests):
        snapshot_id, updates = self.snapshot_updates(*manifests)
        self.update(*updates)
        self.head = snapshot_id
        return snapshot_id

    def expire(self, *snapshot_ids):
        self.update({"action": "remove-snapshots", "snapshot-ids": snapshot_ids})

    def add_statistics(self):
        """Stores and commits a table and a partition statistics file for the head."""
        keys = [
            self.put(f"{self.name}/metadata/{uuid.uuid4()}.stats") for _ in range(2)
        ]
        table, partition = (
            {
                "snapshot-id": self.head,
                "statistics-path": self.path(key),
                "file-size-in-bytes": 4,
            }
            for key in keys
        )
        self.update(
            {
                "action": "set-statistics",
                "statistics": table
                | {"file-footer-size-in-bytes": 4, "blob-metadata": []},
            },
            {"action": "set-partition-statistics", "partition-statistics": partition},
        )
        return keys

    def drop(self, purge=False):
        self.rest.ok(
            "DELETE",
            table_path(self.name),
            params={"purgeRequested": str(purge).lower()},
        )

    def delete(self, keys):
        """Deletes in batches. Returns the keys that the guard kept; any other error fails the test."""
        keys, kept = sorted(keys), set()
        for start in range(0, len(keys), 1000):
            objects = [{"Key": key} for key in keys[start : start + 1000]]
            errors = self.s3.delete_objects(
                Bucket=self.bucket, Delete={"Objects": objects}
            ).get("Errors", [])
            assert all(error["Code"] == "AccessDenied" for error in errors), errors[:3]
            kept |= {error["Key"] for error in errors}
        return kept
