"""One bucket with many objects: requests, administration, and each job that walks all of them."""

import os
import pathlib
import shutil
import time
import types
from collections.abc import Iterator

from harness import backups, lifecycle_rules
from harness.cluster import Cluster
from harness.console_client import ConsoleClient
from harness.server import lose
from lib import generator, processes
from size.meter import WAIT_SECONDS_MAX, SizedServer, await_true
from tables.meter import WAREHOUSE, Figures, cpu_seconds

Steps = Iterator[tuple[str, Figures]]
# By prefix: the objects in each thousand, and their size. All but the last are inline.
KINDS = {"expire/": (500, 100), "delete/": (397, 100), "pack/": (100, 2048), "shards/": (3, 140_000)}
REQUESTS = 20_000
BATCH_KEYS = 1000


class Bucket:
    def __init__(self, server: SizedServer, folder: pathlib.Path, count: int) -> None:
        self.server, self.firnd, self.count = server, server.firnd, count
        self.counts = {prefix: count * share // 1000 for prefix, (share, _) in KINDS.items()}
        cpus = ",".join(map(str, os.sched_getaffinity(0)))
        self.generator = generator.Generator(generator.build(folder / "load"), cpus)

    def load(self, op: str, prefix: str, under: str = "", **options: object) -> Figures:
        target = types.SimpleNamespace(name="firn", address=f"{self.firnd.host}:{self.firnd.port}", tls=False,
                                       access=self.firnd.access_key, secret=self.firnd.secret_key)
        settings = {"objects": self.counts[prefix], "size": KINDS[prefix][1], "conc": 32, "retries": 10,
                    "time-max": f"{WAIT_SECONDS_MAX}s"}
        return dict(self.generator.must(target, WAREHOUSE, op=op, prefix=prefix + under, **(settings | options)))

    def objects(self) -> int:
        return int(self.server.get("usage")["buckets"][0]["objects"])

    def list_first(self, prefix: str) -> None:
        query = {"list-type": "2", "prefix": prefix, "delimiter": "/", "max-keys": "10"}
        assert self.firnd.wire().get(f"/{WAREHOUSE}", query=query).status == 200


def requests(bucket: Bucket) -> Steps:
    step, load, counts = bucket.server.step, bucket.load, bucket.counts
    yield "fill", step(bucket.count, lambda: [load("put", prefix, count=count) for prefix, count in counts.items()])
    puts = min(REQUESTS, counts["expire/"])
    yield "PUT", step(puts, lambda: load("put", "expire/", count=puts))
    yield "GET", step(REQUESTS, lambda: load("get", "expire/", count=REQUESTS, verify=True))
    yield "HEAD", step(REQUESTS, lambda: load("head", "expire/", count=REQUESTS))
    yield "LIST, each key", step(counts["expire/"], lambda: load("list", "expire/", count=1, conc=1))
    yield "LIST of prefixes", bucket.server.repeat(200, lambda: bucket.list_first("expire/"))


def administration(bucket: Bucket) -> Steps:
    server = bucket.server
    yield "start after kill -9", server.start_step(1)
    yield "status", server.repeat(50, lambda: server.get("status"))
    yield "usage", server.repeat(50, lambda: server.get("usage"))
    console = ConsoleClient(bucket.firnd).sign_in()
    pages = ("firn/admin/v1/status", "firn/admin/v1/usage", "", f"{WAREHOUSE}?list-type=2&delimiter=%2F&prefix=pack%2F")
    yield "console", server.repeat(20, lambda: [console.get(f"/api/{page}").raise_for_status() for page in pages])

    def verify() -> None:
        assert bucket.firnd.run_job("verify", seconds=WAIT_SECONDS_MAX)["problems"] == 0

    yield "verify", server.step(bucket.count, verify)


def rebuild(bucket: Bucket) -> Steps:
    """The sixth drive has no copy of the metadata. Status is polled each second."""
    server, extents = bucket.server, bucket.counts["shards/"]

    def is_rebuilt() -> bool:
        status = server.get("status")
        return bool(status["repair"]["extents_repaired"] >= extents and status["objects_below_full_redundancy"] == 0)

    def replace() -> None:
        bucket.firnd.drives[5].mkdir()
        server.admin.call("POST", "drives/6/take")
        await_true(is_rebuilt)

    bucket.firnd.kill()
    lose(bucket.firnd, 5)
    bucket.firnd.start()
    yield "status, one drive lost", server.repeat(20, lambda: server.get("status"))
    yield "rebuild, each extent", server.step(extents, replace)


def packing(bucket: Bucket) -> Steps:
    def is_packed() -> bool:  # Less than a pack's worth may wait for more.
        return bool(bucket.firnd.metrics().get("firn_packed_versions_total", 0) > bucket.counts["pack/"] - 128)

    packed = bucket.server.start_step(bucket.counts["pack/"], is_packed, FIRN_PACK_AFTER="5s")
    yield "packing, each packed object", packed
    bucket.server.start_step(1, FIRN_PACK_AFTER="0")


def deletion(bucket: Bucket) -> Steps:
    server, counts = bucket.server, bucket.counts

    def expire() -> None:
        rule = lifecycle_rules.rule("half", "expire/", Expiration={"Date": lifecycle_rules.PAST})
        lifecycle_rules.put_rules(bucket.firnd.client(), WAREHOUSE, rule)
        await_true(lambda: bucket.objects() == bucket.count - counts["expire/"])

    yield "expiry of half", server.step(counts["expire/"], expire)
    batches = -(-counts["delete/"] // BATCH_KEYS)
    yield "DeleteObjects, each key", server.step(
        counts["delete/"], lambda: bucket.load("delete-batch", "delete/", count=batches, conc=2))
    yield "first LIST after the deletion", server.repeat(1, lambda: bucket.list_first(""))
    yield "later LISTs", server.repeat(200, lambda: bucket.list_first(""))


def restore(bucket: Bucket, backup: pathlib.Path) -> Steps:
    """Brings back the deleted objects, which were inline."""
    backups.lose_metadata(bucket.firnd)
    before = processes.children_cpu_seconds()
    offline("restore", backup, "--drives", *bucket.firnd.drives)
    seconds = processes.children_cpu_seconds() - before
    yield "restore", {"units": bucket.count, "cpu_us_each": seconds / bucket.count * 1e6}
    backup.unlink()
    yield "start after the restore", bucket.server.start_step(bucket.count, lambda: bucket.objects() == bucket.count)


def offline(*words: object, environment: dict[str, str] | None = None) -> None:
    done = backups.offline(*words, environment=environment, seconds=WAIT_SECONDS_MAX)
    assert done.returncode == 0, done.stderr


def join(bucket: Bucket, folder: pathlib.Path) -> Steps:
    """Converts the server to a cluster's first node, and counts both nodes until a second one serves all objects."""
    assert bucket.firnd.stop(600) == 0
    cluster = Cluster(folder / "cluster", drives=[bucket.firnd.drives, 2, 2, 2])
    first, second = cluster.nodes[:2]
    try:
        for node in (first, second):
            node.environment |= {name: value for name, value in bucket.firnd.environment.items() if "CACHE" in name}
        offline("become-cluster", "--drives", *first.drives, "--nodes", first.places.list, "--node-id", "1",
                environment=first.full_environment())
        before, began = cpu_seconds(first.start(WAIT_SECONDS_MAX).process.pid), time.monotonic()
        second.start(WAIT_SECONDS_MAX)
        assert second.wire(timeout=600).get(f"/{WAREHOUSE}", query={"max-keys": "1"}).status == 200
        seconds = cpu_seconds(first.process.pid) + cpu_seconds(second.process.pid) - before
        yield "a node's join", {"units": bucket.count, "cpu_us_each": seconds / bucket.count * 1e6,
                                "peak_mb": second.resident_bytes() / 1e6, "wall_s": time.monotonic() - began}
    finally:
        cluster.close()
        shutil.rmtree(cluster.root)


def run(folder: pathlib.Path, count: int) -> Steps:
    with SizedServer(folder) as server:
        bucket, backup = Bucket(server, folder, count // 1000 * 1000), folder / "size.backup"
        for steps in (requests, administration, rebuild, packing):
            yield from steps(bucket)
        query = [("file", str(backup))]
        written = server.step(bucket.count, lambda: server.firnd.run_job("backup", query, WAIT_SECONDS_MAX))
        yield "backup", written | {"bytes_each": backup.stat().st_size / bucket.count}
        yield from deletion(bucket)
        yield from restore(bucket, backup)
        yield from join(bucket, folder)
