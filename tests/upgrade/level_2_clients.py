"""Steady clients that use the features of level 2, with a user's key."""

import collections
import copy
import hashlib
import itertools
import random
import time

from botocore.exceptions import BotoCoreError, ClientError

from harness import encryption, versions
from harness.catalog import Rest
from harness.identities import allow, error_code, make_user
from harness.sites import eventually
from harness.steady_clients import SteadyClients, default_client
from harness.table_reader import Unavailable
from harness.table_writer import TableWriter
from upgrade.contents_0_2_0 import rows

BUCKET, WAREHOUSE = "steady", "lake"
RIGHTS = allow(["s3:*", "s3tables:*"])
COMMIT_ATTEMPTS = 5  # As many as the SDK gives an S3 request.


class Level2Clients(SteadyClients):
    """One client commits to a table. The others put, read and delete versions of a few keys, in each encryption."""

    def __init__(self, cluster, seed):
        first = cluster.nodes[0]
        for bucket in (BUCKET, WAREHOUSE):
            first.client().create_bucket(Bucket=bucket)
        versions.set_versioning(first.client(), BUCKET)
        Rest(first, WAREHOUSE).create_namespace("db")
        TableWriter(first, WAREHOUSE).create()
        self.user = self.prepare(first)
        for node in cluster.nodes:
            eventually(lambda node=node: error_code(self.user.at(node).s3.list_buckets) is None)
        self.tables = {node: TableWriter(self.as_user(node), WAREHOUSE) for node in cluster.nodes}
        self.written, self.markers = [], []  # (key, version id, mode, MD5) and (key, version id)
        self.commits = 0
        self.attempts_failed = []  # Each was repeated.
        super().__init__(cluster, BUCKET, seed, make_client=self.counting_client)

    def prepare(self, node):
        """Runs when the buckets exist, before the clients start. Returns their user."""
        return make_user(node, RIGHTS)

    def as_user(self, node):
        view = copy.copy(node)
        view.access_key, view.secret_key = self.user.access_key, self.user.secret_key
        return view

    def counting_client(self, node):
        def count(response, caught_exception, **_):
            if caught_exception or response[0].status_code >= 500:
                self.attempts_failed.append("no response" if caught_exception else f"S3 {response[0].status_code}")

        s3 = default_client(self.as_user(node))
        s3.meta.events.register_first("needs-retry.s3", count)
        return s3

    def loop(self, number):
        rng, clients = random.Random(f"{self.seed}/level-2/{number}"), {}
        for mode in itertools.cycle(encryption.WRITE):
            if self.stopping.wait(0.1 if number == 0 else 0.02):
                return
            try:
                if number == 0:
                    self.commit(rng)
                else:
                    self.write_version(clients, rng, f"{number}/{rng.randrange(5)}", mode)
            except (ClientError, BotoCoreError, Unavailable, OSError) as failure:
                self.failures.append((number, repr(failure)))

    def write_version(self, clients, rng, key, mode):
        body = rng.randbytes(rng.choice(self.sizes))
        version = self.through(clients, rng, lambda s3: versions.put(s3, BUCKET, key, body, **encryption.WRITE[mode]))
        self.written.append((key, version, mode, hashlib.md5(body).digest()))
        self.answers.append((time.monotonic(), len(body)))
        if self.through(clients, rng, lambda s3: versions.read(s3, BUCKET, key, version,
                                                               **encryption.read_key(mode))) != body:
            self.failures.append((key, "has another body"))
        if rng.random() < 0.2:
            marker = self.through(clients, rng, lambda s3: s3.delete_object(Bucket=BUCKET, Key=key))
            self.markers.append((key, marker["VersionId"]))

    def commit(self, rng):
        """Appends one row. After an unknown outcome it loads the table to find out, as an engine does."""
        snapshot_id = self.commits + 1
        for attempt in range(1, COMMIT_ATTEMPTS + 1):
            table = self.tables[self.one_up(rng)]
            try:
                if table.refresh().metadata.get("current-snapshot-id") != snapshot_id:
                    table.append(rows([self.commits]), snapshot_id=snapshot_id)
                self.commits += 1
                return
            except (Unavailable, OSError) as failure:
                self.attempts_failed.append("table 5xx" if isinstance(failure, Unavailable) else "no response")
                if attempt == COMMIT_ATTEMPTS:
                    raise
                time.sleep(0.1 * 2**attempt)

    def wait_for_more(self, more, seconds=60):
        """Also waits for two commits."""
        goal = self.commits + 2
        super().wait_for_more(more, seconds)
        eventually(lambda: self.commits >= goal, seconds, lambda: self.faults or self.failures[-3:])

    def finish(self):
        self.stop()
        modes = collections.Counter(mode for _, _, mode, _ in self.written)
        print(f"{len(self.written)} versions put and read back {dict(modes)}, {len(self.markers)} delete markers, "
              f"{self.commits} table commits, {len(self.failures)} failed")
        print(f"attempts that were repeated: {dict(collections.Counter(self.attempts_failed)) or 'none'}")
        assert self.failures == []

    def check(self, node):
        """All that was acknowledged, as this node gives it. The clients must have ended."""
        s3 = self.user.at(node).s3
        for key, version, mode, digest in self.written:
            found = s3.get_object(Bucket=BUCKET, Key=key, VersionId=version, **encryption.read_key(mode))
            assert (encryption.mode_of(found), hashlib.md5(found["Body"].read()).digest()) == (mode, digest), key
        listed, _ = versions.list_versions(node.wire(), BUCKET)
        assert {(key, version) for key, version, kind, _ in listed if kind == "DeleteMarker"} >= set(self.markers)
        assert sorted(self.tables[node].rows(), key=lambda row: row["id"]) == rows(range(self.commits))
