"""Loads that a store can carry for years, because everything that they leave behind has a retention."""

import functools
import json
import os
import random
import time
import urllib.parse

import pyarrow

from harness import identities
from harness.catalog import table_path
from harness.console_client import SESSION, ConsoleClient
from harness.manifest_schemas import ADDED
from harness.streams import Stream
from harness.table_writer import COLUMNS, LIST_WRITER, Conflict, arrow_schema, parquet_bytes, statistics

ATTEMPTS = 5
TOKEN_LIFETIME_MS = 30 * 60_000
ROW = {"id": 1, "region": "r", "value": "v"}
OBJECT_BYTES = 20_000


@functools.cache
def one_row_file():
    return parquet_bytes(pyarrow.Table.from_pylist([ROW], arrow_schema(COLUMNS))), statistics(COLUMNS, [ROW])


def last_member(content, name):
    """The number or string of the last member with that name in a JSON text."""
    key = f'"{name}":'.encode()
    start = content.rindex(key) + len(key)
    return json.JSONDecoder().raw_decode(content[start:start + 2000].decode())[0]


class TimedStream(Stream):
    """Follows a FastClock, and sends a streaming writer's requests at little CPU time: every commit adds the same row,
    only the head of a loaded table is parsed, and the entries of its own last manifest list stay encoded."""

    def __init__(self, server, clock, warehouse=None, name="t"):
        self.clock, self.conflicts = clock, 0
        self.content, self.etag, self.listed_path, self.listed = b"", "", "", []
        super().__init__(server, warehouse, name)

    def connect(self, server):
        super().connect(server)
        self.connected_ms = self.clock.now_ms()
        self.target = urllib.parse.urlsplit(f"{self.rest.base}/{self.rest.warehouse}/{table_path(self.name)}")

    def send(self, method, request=None):
        """Keeps the last result unparsed. A load asks whether that has changed, as Java's client does."""
        headers = {"host": self.target.netloc, "authorization": self.rest.session.headers["Authorization"]}
        headers |= {"if-none-match": self.etag} if method == "GET" and self.etag else {}
        body = json.dumps(request).encode() if request else b""
        status, content = self.objects.request(method, self.target.path, headers, body)
        if status == 200:
            self.content, self.etag = content, self.objects.etag
        return (200, self.content) if status == 304 else (status, content)

    def load_head(self):
        """Returns the id of main's snapshot, or None, and the next sequence number. The head is listed last."""
        content = self.refresh().content
        head = last_member(content, "current-snapshot-id")
        if head != -1 and (path := last_member(content, "manifest-list")) != self.listed_path:
            manifests = self.manifests_without(None, {"manifest-list": path}, (), ())
            self.listed_path, self.listed = path, [LIST_WRITER.encode(each) for each in manifests]
        return None if head == -1 else head, last_member(content, "last-sequence-number") + 1

    def await_compaction(self, manifests_max):
        """A job's seconds are hours under a fast clock. This wait keeps the stream from running that far ahead."""
        deadline = time.monotonic() + 300
        while len(self.listed) >= manifests_max:
            assert time.monotonic() < deadline, "compaction has stopped"
            time.sleep(0.05)
            self.load_head()

    def commit_manifest(self, snapshot_id, manifest):
        parent, number = self.load_head()
        entry = manifest | {"sequence_number": number, "min_sequence_number": number}
        listed = [LIST_WRITER.encode(entry), *self.listed]
        body = LIST_WRITER.file_of_encoded(listed, {"format-version": 2, "snapshot-id": snapshot_id})
        snapshot = {"snapshot-id": snapshot_id, "parent-snapshot-id": parent, "sequence-number": number,
                    "timestamp-ms": self.clock.now_ms(), "summary": {"operation": "append"} | self.summary(),
                    "schema-id": 0, "manifest-list": self.store("metadata", "-list.avro", body)}
        self.update({"action": "add-snapshot", "snapshot": snapshot},
                    {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": snapshot_id},
                    requirements=[{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": parent}])
        # The catalog may have rebased the commit onto a compaction, with another list. `load_head` notices that.
        self.listed, self.listed_path = listed, snapshot["manifest-list"]

    def step(self):
        if self.clock.now_ms() - self.connected_ms > TOKEN_LIFETIME_MS:
            self.rest.session.headers["Authorization"] = f"Bearer {self.rest.token_for(self.server)}"
            self.connected_ms = self.clock.now_ms()
        self.checkpoints += 1
        body, fields = one_row_file()
        snapshot_id, file = random.SystemRandom().getrandbits(62) + 1, self.raw_file(body, 1, **fields)
        manifest = self.write_manifest(snapshot_id, file.spec_id, [(ADDED, file)])
        for _ in range(ATTEMPTS):
            try:
                return self.commit_manifest(snapshot_id, manifest)
            except Conflict:
                self.conflicts += 1
        raise Conflict(f"lost {ATTEMPTS} attempts")


class VersionedBucket:
    """Overwrites a few keys, writes logs that move to a tier and then expire, and abandons uploads."""

    NAME = "versioned"
    KEYS = 3

    def __init__(self, server, tier):
        self.s3, self.steps = server.client(retries=3), 0
        self.s3.create_bucket(Bucket=self.NAME)
        self.s3.put_bucket_versioning(Bucket=self.NAME, VersioningConfiguration={"Status": "Enabled"})
        everything = {"Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 2},
                      "Expiration": {"ExpiredObjectDeleteMarker": True},
                      "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 2}}
        logs = {"Filter": {"Prefix": "logs/"}, "Transitions": [{"Days": 1, "StorageClass": tier}],
                "Expiration": {"Days": 4}}
        rules = [rule | {"ID": name, "Status": "Enabled"} for name, rule in (("all", everything), ("logs", logs))]
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.NAME, LifecycleConfiguration={"Rules": rules},
                                                   TransitionDefaultMinimumObjectSize="varies_by_storage_class")

    def step(self):
        self.steps += 1
        self.s3.put_object(Bucket=self.NAME, Key=f"state-{self.steps % self.KEYS}", Body=os.urandom(OBJECT_BYTES))
        self.s3.put_object(Bucket=self.NAME, Key=f"logs/{self.steps}", Body=os.urandom(10 * OBJECT_BYTES))
        upload = {"Bucket": self.NAME, "Key": f"upload-{self.steps}"}
        upload["UploadId"] = self.s3.create_multipart_upload(**upload)["UploadId"]
        self.s3.upload_part(**upload, PartNumber=1, Body=os.urandom(OBJECT_BYTES))


class Staff:
    """Each step adds a user, who opens an STS session and two console sessions, signs out of one, and is removed."""

    def __init__(self, server):
        self.server, self.iam = server, identities.iam(server)

    def step(self):
        name = identities.unique("staff")
        self.iam.create_user(UserName=name)
        key = self.iam.create_access_key(UserName=name)["AccessKey"]
        user = identities.Identity(self.server, key["AccessKeyId"], key["SecretAccessKey"])
        identities.assume_role(user)
        ConsoleClient(self.server).sign_in(user)
        assert ConsoleClient(self.server).sign_in(user).request("DELETE", SESSION).ok
        self.iam.delete_access_key(UserName=name, AccessKeyId=user.access_key)
        self.iam.delete_user(UserName=name)
