"""The servers and links of one row."""

import contextlib
import functools
import itertools
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import types
from collections.abc import Callable, Iterator
from typing import Any

from harness.long_link import LongLink
from harness.minio_sites import minio_site
from harness.server import FirnServer
from lib import generator, peers

FIRN, MINIO = "firn", "minio"
BUCKET = "bench"
WAIT_SECONDS_MAX = 600

Figures = Iterator[tuple[str, float]]


def time_when(holds: Callable[[], object], poll_seconds: float = 0.02) -> float:
    """The start of the first poll that succeeds."""
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while (now := time.monotonic()) < deadline:
        if holds():
            return now
        time.sleep(poll_seconds)
    raise TimeoutError("a step does not end")


def listing(server: FirnServer, bucket: str = BUCKET) -> dict[str, str]:
    """The storage class of each key. Empty while a replica does not have the bucket."""
    found: dict[str, str] = {}
    while True:
        page = server.wire().get(f"/{bucket}", query={"marker": max(found)} if found else {})
        assert page.status in (200, 404, 503), str(page)
        found |= zip(page.texts("Contents/Key"), page.texts("Contents/StorageClass"), strict=True)
        if page.text("IsTruncated") != "true":
            return found


class Stores(contextlib.ExitStack):
    """`kind` is the store under measurement. All servers and links end with the block."""

    def __init__(self, kind: str, folder: pathlib.Path, scale: float) -> None:
        super().__init__()
        self.kind, self.scale = kind, scale
        self._folder = pathlib.Path(tempfile.mkdtemp(dir=folder))
        self._numbers = itertools.count()
        self.callback(shutil.rmtree, self._folder)

    def scaled(self, count: int) -> int:
        return max(2, round(count * self.scale))

    def new_folder(self) -> pathlib.Path:
        return self._folder / str(next(self._numbers))

    def server(self, kind: str | None = None, **environment: str) -> FirnServer:
        """A started server with six drives and 4+2 coding."""
        root = self.new_folder()
        server: FirnServer = FirnServer(root) if (kind or self.kind) == FIRN else minio_site(root, peers.install(MINIO))
        server.environment |= environment
        self.callback(server.kill)
        server.start()
        return server

    def link_to(self, server: FirnServer, rtt_ms: int = 0) -> LongLink:
        link: LongLink = self.enter_context(LongLink.to(server.port, rtt_ms))
        return link

    @functools.cached_property
    def _generator(self) -> generator.Generator:
        cpus = ",".join(map(str, sorted(os.sched_getaffinity(0))))
        return generator.Generator(generator.build(self._folder.parent), cpus)

    def load(self, server: FirnServer, bucket: str = BUCKET, **options: Any) -> Any:
        """Runs the generator, by default with PUTs."""
        endpoint = types.SimpleNamespace(name=self.kind, address=server.address, tls=False, access=server.access_key,
                                         secret=server.secret_key)
        return self._generator.must(endpoint, bucket, **{"op": "put", "conc": 16, "retries": 5, **options})

    def mc(self, *words: str, **aliases: str) -> None:
        """MinIO's client. Each alias is a URL with a credential."""
        hosts = {f"MC_HOST_{name}": url for name, url in aliases.items()}
        done = subprocess.run([peers.install(MINIO).with_name("mc"), "--quiet", *words], capture_output=True, text=True,
                              env={"HOME": str(self._folder), **hosts})
        if done.returncode != 0:
            raise RuntimeError(f"mc {words[0]} failed: {(done.stdout + done.stderr)[-500:]}")


def alias_of(server: FirnServer, url: str | None = None) -> str:
    return str(url or server.endpoint).replace("://", f"://{server.access_key}:{server.secret_key}@")
