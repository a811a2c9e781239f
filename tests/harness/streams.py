"""Tables with a long history: a writer that commits as Flink does, and metadata files that are written by hand."""

import json
import time
import uuid

from harness.catalog import new_warehouse, table_path
from harness.table_admin import TableAdmin
from harness.table_writer import LIST_WRITER, TableWriter

MINUTE_MS, HOUR_MS, DAY_MS = 60_000, 3_600_000, 86_400_000
OPERATOR = "fbb4ef531e002f8fb3a2052db255adf5"


def now_ms():
    return int(time.time() * 1000)


class Stream(TableWriter):
    """Each checkpoint appends one row, with ids from 1. `time_ms` dates the next snapshots, if it is set."""

    def __init__(self, server, warehouse=None, name="t"):
        super().__init__(server, warehouse or new_warehouse(server), name)
        self.job_id, self.checkpoints, self.time_ms = uuid.uuid4().hex, 0, None

    def connect(self, server):
        super().connect(server)
        self.server, self.admin = server, TableAdmin(server)

    def summary(self):
        """With the length of a real one."""
        counts = (
            "added-data-files",
            "added-records",
            "added-files-size",
            "changed-partition-count",
            "total-records",
            "total-files-size",
            "total-data-files",
            "total-delete-files",
            "total-position-deletes",
            "total-equality-deletes",
        )
        return dict.fromkeys(counts, "1") | {
            "flink.operator-id": OPERATOR,
            "flink.job-id": self.job_id,
            "flink.max-committed-checkpoint-id": str(self.checkpoints),
            "engine-name": "flink",
            "engine-version": "2.0.0",
            "iceberg-version": "Apache Iceberg 1.10.0 (commit 2114bf631e49af532d66e2ce148ee49dd1dd1f1f)",
        }

    def new_snapshot(self, *arguments):
        snapshot = super().new_snapshot(*arguments)
        return snapshot | {"timestamp-ms": self.time_ms or snapshot["timestamp-ms"]}

    def checkpoint(self, count=1, every_ms=0, **options):
        """Returns the snapshot ids."""
        ids = []
        for _ in range(count):
            self.checkpoints += 1
            ids.append(self.append([{"id": self.checkpoints}], summary=self.summary(), **options))
            if self.time_ms:
                self.time_ms += every_ms
        return ids

    def committed_checkpoint(self, job_id):
        """What a restarted Flink job finds: the first position of its job and operator, from the head back."""
        snapshot = self.refresh().snapshot()
        while snapshot:
            summary = snapshot["summary"]
            if (summary.get("flink.job-id"), summary.get("flink.operator-id")) == (job_id, OPERATOR):
                return int(summary["flink.max-committed-checkpoint-id"])
            snapshot = self.snapshot(snapshot.get("parent-snapshot-id"))
        return None

    def job(self, name, **options):
        result = self.admin.run(name, self.full_name, **options)
        assert result["outcome"] != "failed", result
        return result

    def snapshot_ids(self):
        return [each["snapshot-id"] for each in self.refresh().metadata["snapshots"]]

    def tags(self):
        return {
            name: ref["snapshot-id"] for name, ref in self.refresh().metadata["refs"].items() if ref["type"] == "tag"
        }

    def ids_at(self, ref="main"):
        """Reads the files again, so that a missing one fails the test."""
        self.avro.cache_clear()
        self.columns.cache_clear()
        return sorted(self.named(row)["id"] for row in self.scan(self.refresh().snapshot(ref)))

    def sizes(self, prefix=""):
        """Of the current objects of the warehouse, by key."""
        pages = self.server.client().get_paginator("list_objects_v2").paginate(Bucket=self.warehouse, Prefix=prefix)
        return {each["Key"]: each["Size"] for page in pages for each in page.get("Contents", [])}

    def metadata_files(self):
        """The numbers of those in the table's location."""
        prefix = self.metadata["location"].split("/", 3)[3]
        return sorted(int(key.rsplit("/", 1)[1][:5]) for key in self.sizes(prefix) if key.endswith(".metadata.json"))

    def set(self, properties):
        self.update({"action": "set-properties", "updates": {name: str(value) for name, value in properties.items()}})

    def register_history(self, snapshots, size, every_ms=10_000, rng=None):
        """Replaces the history by empty snapshots that end now. Notes in them bring the file to about `size`.
        With `rng`, the notes are random, so the file compresses to half at best."""
        path = self.store("metadata", "-list.avro", LIST_WRITER.file([], {"format-version": 2, "snapshot-id": 1}))
        history = [
            {
                "snapshot-id": number,
                "sequence-number": number,
                "schema-id": 0,
                "manifest-list": path,
                "timestamp-ms": now_ms() - every_ms * (snapshots - number + 1),
                "summary": {"operation": "append"},
            }
            | ({"parent-snapshot-id": number - 1} if number > 1 else {})
            for number in range(1, snapshots + 1)
        ]
        document = self.refresh().metadata | {
            "snapshots": history,
            "last-sequence-number": snapshots,
            "current-snapshot-id": snapshots,
            "metadata-log": [],
            "refs": {"main": {"type": "branch", "snapshot-id": snapshots}},
            "snapshot-log": [{key: each[key] for key in ("snapshot-id", "timestamp-ms")} for each in history],
        }
        for each in history:
            each["summary"]["engine-note"] = ""
        note = "n" * ((size - len(json.dumps(document, separators=(",", ":")))) // snapshots)
        for each in history:
            each["summary"]["engine-note"] = rng.randbytes(len(note) // 2).hex() if rng else note
        location = f"{document['location']}/metadata/00000-{uuid.uuid4()}.metadata.json"
        self.objects.put(location, json.dumps(document, separators=(",", ":")).encode())
        self.rest.ok(
            "POST", "namespaces/db/register", {"name": self.name, "metadata-location": location, "overwrite": True}
        )
        return self

    def unmark(self):
        """Makes it like a table that release 0.3.0 created."""
        self.rest.ok(
            "POST",
            table_path(self.name),
            {
                "requirements": [],
                "updates": [{"action": "remove-properties", "removals": ["firn.expire.metadata-files"]}],
            },
        )
        return self
