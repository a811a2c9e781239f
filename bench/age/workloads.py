"""The steady loads of `./dev bench age`. Each has a retention, so that all its figures should become flat."""

import json
import os
import urllib.parse
from typing import Any

from harness.catalog import table_path
from harness.fast_clock import FastClock
from harness.server import FirnServer
from harness.streams import Stream
from harness.table_writer import Conflict
from lib import processes

TOKEN_LIFETIME_MS = 30 * 60_000
RULES = b"""<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter/>
<NoncurrentVersionExpiration><NoncurrentDays>2</NoncurrentDays></NoncurrentVersionExpiration>
<AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation></AbortIncompleteMultipartUpload>
</Rule></LifecycleConfiguration>"""


class TimedStream(Stream):  # type: ignore[misc]
    """Follows the clock. To save CPU time, it loads only the snapshots of refs, and parses no result of a commit."""

    def __init__(self, server: FirnServer, clock: FastClock) -> None:
        self.clock, self.conflicts = clock, 0
        self.commit_seconds: list[float] = []  # The server's CPU time during each commit, also that of jobs beside it.
        super().__init__(server, None)

    def connect(self, server: FirnServer) -> None:
        super().connect(server)
        self.connected_ms = self.clock.now_ms()

    def send(self, method: str, request: dict[str, Any] | None = None) -> tuple[int, bytes]:
        target = urllib.parse.urlsplit(f"{self.rest.base}/{self.rest.warehouse}/{table_path(self.name)}")
        headers = {"host": target.netloc, "authorization": self.rest.session.headers["Authorization"]}
        path = target.path + ("?snapshots=refs" if method == "GET" else "")
        before = processes.cpu_seconds(self.server.process.pid)
        status, content = self.objects.request(method, path, headers, json.dumps(request).encode() if request else b"")
        if method == "POST":
            self.commit_seconds.append(processes.cpu_seconds(self.server.process.pid) - before)
        if status == 200 and method == "GET":
            self.metadata = json.loads(content)["metadata"]
        return status, content

    def update(self, *updates: Any, **options: Any) -> None:
        try:
            super().update(*updates, **options)
        except Conflict:
            self.conflicts += 1
            raise

    def step(self) -> None:
        if self.clock.now_ms() - self.connected_ms > TOKEN_LIFETIME_MS:
            self.connect(self.server)
        self.time_ms = self.clock.now_ms()
        self.checkpoint()


class VersionedBucket:
    """Overwrites a few keys, and abandons an upload now and then."""

    NAME = "versioned"

    def __init__(self, server: FirnServer) -> None:
        self.server, self.steps = server, 0
        wire = server.wire()
        versioning = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
        assert wire.put(f"/{self.NAME}").status == 200
        assert wire.put(f"/{self.NAME}", query=[("versioning", None)], body=versioning).status == 200
        assert wire.put(f"/{self.NAME}", query=[("lifecycle", None)], body=RULES).status == 200

    def step(self) -> None:
        self.steps += 1
        wire = self.server.wire()
        assert wire.put(f"/{self.NAME}/state-{self.steps % 3}", body=os.urandom(20_000)).status == 200
        if self.steps % 10 == 0:
            path = f"/{self.NAME}/upload-{self.steps}"
            upload = wire.post(path, query=[("uploads", None)]).body.split(b"UploadId>")[1][:-2].decode()
            assert (
                wire.put(path, query=[("partNumber", "1"), ("uploadId", upload)], body=os.urandom(20_000)).status == 200
            )
