"""Ceph, SeaweedFS and Garage as the remote store of an import, a tier or a replication rule."""

import os
import pathlib
import re
import sys
from unittest import mock

import pytest

from harness.bucket_replication import StoreProxy
from harness.ceph import Ceph
from harness.conda import find_program
from harness.imports import forward, is_listing, query_of
from harness.server import REPOSITORY, FirnServer, free_port

# The benchmark knows how to start SeaweedFS and Garage. Its other packages have the names of test folders.
with mock.patch.object(sys, "path", [*sys.path, str(REPOSITORY / "bench")]):
    from lib import drives, peers, servers

KINDS = ["ceph", "seaweedfs", "garage"]
VERSIONED_KINDS = ["ceph", "seaweedfs"]
each_bucket_kind = pytest.mark.parametrize(("kind", "versioned"), [
    *(pytest.param(kind, False, id=kind) for kind in KINDS),
    *(pytest.param(kind, True, id=f"{kind}-versioned") for kind in VERSIONED_KINDS)])
# Keys that change when they are escaped or decoded once too often, or that sort differently then.
ODD_KEYS = [
    "ts=2024-01-01 10%3A33%3A00/data.parquet", "ts=2024-01-01 10%3A34%3A00/data.parquet",
    "ts=2024-01-01 10:33:00/data.parquet", "a b", "a!b", "a%20b", "a%2Bb", "a%2Fb", "a+b", "a+c", "a-b", "a/b",
    "a/c+d", "a0", "100%", "100%zz", "end ", "end+", "x&y=<z>;'\"", "q?#~*",
    "é", "e\u0301", "%C3%A9", "日本語/ファイル", "\uff5e", "😀",
]


class SeaweedFs(peers.SeaweedFs):
    def arguments(self, uncached):
        return [*super().arguments(uncached), "-volume.max=1000"]  # Each bucket takes seven volumes.

    def stop(self, kill=False):
        """It keeps a socket in /tmp for each gRPC port."""
        super().stop(kill)
        for port in self._ports.values():
            for path in pathlib.Path("/tmp").glob(f"seaweedfs-*-grpc-{port}.sock"):
                path.unlink()


class Peer(FirnServer):
    """A server of the benchmark, with the S3 clients of FirnServer."""

    def __init__(self, root, kind):
        super().__init__(root, drives=[root / "drive"])
        binary = find_program(*peers.PROGRAMS[kind]) or pytest.skip(f"no {kind}: install micromamba")
        setup = servers.Setup(root, ",".join(map(str, os.sched_getaffinity(0))), new_drives=None)
        with mock.patch.object(servers, "free_port", free_port):  # Each pytest worker has its own ports.
            self.peer = {"seaweedfs": SeaweedFs, "garage": peers.Garage}[kind](kind, binary, setup)
        self.peer.drives = drives.DriveSet(self.drives)
        self.port = int(self.peer.address.rpartition(":")[2])
        self.access_key, self.secret_key = self.peer.access, self.peer.secret
        self.log_path = root / f"{kind}.log"

    def start(self):
        self.drives[0].mkdir()
        self.peer.start()
        return self

    def kill(self):
        self.peer.stop(kill=True)


class Relay(StoreProxy):
    """Passes requests to the store, and keeps them. With `page_entries`, it asks the store for pages of that size."""

    def __init__(self, store, page_entries=None):
        super().__init__(store)
        self.requests, self.page_entries = [], page_entries
        self.script = self.relay

    def relay(self, request):
        self.requests.append(request)
        shortened = self.page_entries and is_listing(request)
        answer = forward(self, request, query_of(request) | {"max-keys": str(self.page_entries)} if shortened else None)
        answer.headers.pop("transfer-encoding", None)
        return answer

    def unsigned_headers(self):
        """The methods and names of headers that Signature V4 requires to be signed, and that are not."""
        return {(request.method, name) for request in self.requests for name in request.headers
                if name.startswith(("x-amz-", "content-type"))
                and name not in re.search("SignedHeaders=([^,]*)", request.headers["authorization"])[1].split(";")}


def await_writes(store):
    """SeaweedFS responds at once, but delays the volumes of new buckets during its first 15 seconds."""
    s3 = store.client(retries=10)
    for bucket in ("ready-1", "ready-2"):
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key="probe", Body=os.urandom(100_000))


def make_store(kind, root):
    """A server that is not started yet."""
    return Ceph(root) if kind == "ceph" else Peer(root, kind)
