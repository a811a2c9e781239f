"""Clients that write until they are stopped, or until the outcome of a request is unknown."""

import dataclasses
import hashlib
import http.client
import re
import threading
import typing

import requests

from harness.table_reader import Unavailable
from harness.table_writer import TableWriter
from procedures.model import BUCKETS, MARKER, WAREHOUSE, Timeline, Version, body_of

NO_RESPONSE = (OSError, http.client.HTTPException, requests.RequestException, Unavailable)
# Inline, inline and packed, packed, and in extents of their own.
SIZES = (100, 5_000, 60_000, 100_000, 200_000, 200_000, 1_100_000)
KEYS = ("a", "b", "c", "d", "cold/a", "cold/b", "cold/c")
ENCRYPTIONS = ({}, {}, {"x-amz-server-side-encryption": "AES256"}, {"x-amz-server-side-encryption": "aws:kms"})
KINDS = ("put",) * 5 + ("multipart", "conditional", "copy", "rename", "delete", "delete_version", "tag")


class Row(typing.NamedTuple):
    key: str
    version_id: str
    size: int | None
    is_tiered: bool

    def is_among(self, bucket, names):
        """`names` are as `firn verify` prints them."""
        return f"{bucket}/{self.key}" in names or f"{bucket}/{self.key} (noncurrent version {self.version_id})" in names


def expect(response, *statuses):
    """403 is the response during a switchover."""
    has_failed_late = response.status == 200 and response.body.rstrip().endswith(b"</Error>")
    if response.status == 403 or response.status >= 500 or has_failed_late:
        raise Unavailable(str(response))
    assert response.status in (statuses or (200, 204)), str(response)
    return response


def list_versions(wire, bucket, prefix=""):
    """All versions and markers, newest first within each key."""
    page = expect(wire.get(f"/{bucket}", query={"versions": None, "prefix": prefix}))
    assert page.text("IsTruncated") == "false"
    return [Row(row.findtext("Key"), row.findtext("VersionId"), int(row.findtext("Size", "0")) or None,
                row.findtext("StorageClass", "STANDARD") != "STANDARD")
            for row in page.xml() if row.tag in ("Version", "DeleteMarker")]


class Client:
    PAUSE = 0.06
    WRITES_MAX = 12

    def write_until(self, server, stopping, must_succeed):
        for _ in range(self.WRITES_MAX):
            if not self.timeline.is_certain or stopping.wait(self.rng.random() * self.PAUSE):
                return
            try:
                self.write(server)
            except NO_RESPONSE:
                if must_succeed:
                    raise
                continue
            self.timeline.acknowledge()
            self.acknowledged += 1


class ObjectClient(Client):
    def __init__(self, bucket, number, rng, serials):
        self.bucket, self.prefix, self.rng, self.serials = bucket, f"c{number}/", rng, serials
        self.timeline, self.acknowledged = Timeline(f"{bucket}/{self.prefix}", {}), 0

    def path(self, key):
        return f"/{self.bucket}/{key}"

    def changed(self, state, key, version):
        version = dataclasses.replace(version, write=next(self.serials))
        versions = (version, *state.get(key, ())) if BUCKETS[self.bucket] else (version,) if version.size else ()
        return {name: each for name, each in (state | {key: versions}).items() if each}

    def write(self, server):
        state, key = self.timeline.state, self.prefix + self.rng.choice(KEYS)
        live = sorted(name for name, versions in state.items() if versions[0].size and name != key)
        kind = self.rng.choice(KINDS) if live else "put"
        if len(state.get(key, ())) > 2:
            kind, live = "delete_version", [key]
        getattr(self, kind)(server.wire(), state, key, self.rng.choice(live or [key]))

    def new_version(self):
        return Version(self.rng.choice(SIZES) + next(self.serials))

    def put(self, wire, state, key, _, condition=None):
        version, headers = self.new_version(), self.rng.choice(ENCRYPTIONS) | (condition or {})
        self.timeline.attempt(self.changed(state, key, version))
        expect(wire.put(self.path(key), body_of(version.size), headers=headers))

    def conditional(self, wire, state, key, source):
        expect(wire.put(self.path(source), b"rejected", headers={"if-none-match": "*"}), 412)
        head = expect(wire.head(self.path(key)), 200, 404)
        self.put(wire, state, key, source,
                 {"if-match": head.headers["etag"]} if head.status == 200 else {"if-none-match": "*"})

    def multipart(self, wire, state, key, _):
        version, path = self.new_version(), self.path(key)
        created = expect(wire.post(path, query={"uploads": None}, headers=self.rng.choice(ENCRYPTIONS)))
        upload, body = {"uploadId": created.text("UploadId")}, body_of(version.size)
        expect(wire.put(path, body, query=upload | {"partNumber": "1"}))
        part = f"<Part><PartNumber>1</PartNumber><ETag>{hashlib.md5(body).hexdigest()}</ETag></Part>"
        self.timeline.attempt(self.changed(state, key, version))
        expect(wire.post(path, f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode(), query=upload))

    def copy(self, wire, state, key, source):
        self.timeline.attempt(self.changed(state, key, state[source][0]))
        headers = self.rng.choice(ENCRYPTIONS) | {"x-amz-copy-source": self.path(source)}
        expect(wire.put(self.path(key), headers=headers))

    def rename(self, wire, state, key, source):
        self.timeline.attempt(self.changed(self.changed(state, key, state[source][0]), source, MARKER))
        expect(wire.put(self.path(key), query={"renameObject": None}, headers={"x-amz-rename-source": source}))

    def delete(self, wire, state, _, key):
        self.timeline.attempt(self.changed(state, key, MARKER))
        expect(wire.delete(self.path(key)))

    def delete_version(self, wire, state, _, key):
        ids = [row.version_id for row in list_versions(wire, self.bucket, key) if row.key == key]
        index = self.rng.randrange(len(ids))
        self.remove(wire, state, key, index, ids[index])

    def remove(self, wire, state, key, index, version_id):
        kept = state[key][:index] + state[key][index + 1:]
        self.timeline.attempt({name: each for name, each in (state | {key: kept}).items() if each})
        expect(wire.delete(self.path(key), query={"versionId": version_id}))

    def tag(self, wire, state, _, key):
        tagged = dataclasses.replace(state[key][0], tag=str(next(self.serials)))
        self.timeline.attempt(state | {key: (tagged, *state[key][1:])})
        body = f"<Tagging><TagSet><Tag><Key>t</Key><Value>{tagged.tag}</Value></Tag></TagSet></Tagging>"
        expect(wire.put(self.path(key), body.encode(), query={"tagging": None}))


class TableClient(Client):
    """Commit N appends the row N. The state is the number of commits."""

    PAUSE = 0.4
    WRITES_MAX = 1

    def __init__(self, rng):
        self.rng, self.timeline, self.acknowledged = rng, Timeline("the table", 0), 0

    def write(self, server):
        commits = self.timeline.state
        try:
            table = TableWriter(server, WAREHOUSE).refresh()
        except KeyError as failure:  # The server issues no token without its master key.
            raise Unavailable(failure) from failure
        self.timeline.attempt(commits + 1)
        try:
            table.append([{"id": commits, "region": "r", "value": "v"}])
        except AssertionError as failure:
            if re.search(r"\b403\b", str(failure)):
                raise Unavailable(failure) from failure
            raise


class Writing:
    """Runs the clients against random nodes of a store during a `with` block."""

    def __init__(self, clients, servers, must_succeed=False):
        self.stopping, self.failures, self.must_succeed = threading.Event(), [], must_succeed
        self.threads = [threading.Thread(target=self.run, args=(client, client.rng.choice(servers)))
                        for client in clients]

    def run(self, client, server):
        try:
            client.write_until(server, self.stopping, self.must_succeed)
        except Exception as failure:
            self.failures.append(failure)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def finish(self):
        for thread in self.threads:
            thread.join()

    def __exit__(self, kind, *_):
        self.stopping.set()
        self.finish()
        if self.failures and not kind:
            raise self.failures[0]
