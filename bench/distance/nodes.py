"""Four nodes with a delay between them. Clients reach each node without delay."""

import concurrent.futures
import contextlib
import pathlib
import random
import statistics
import time
from collections.abc import Callable, Iterator
from typing import Any

from distance.stores import BUCKET, FIRN, MINIO, Figures, Stores, time_when
from harness.catalog import Rest
from harness.cluster import Cluster
from harness.long_link import LongLink
from harness.server import FirnServer, free_port
from harness.table_reader import Objects
from harness.table_writer import TableWriter
from harness.tiers import MinioServer
from lib import clusters, peers, processes
from tables import growth, inputs

DELAYS_MS = (1, 5)
COUNTING_DELAY_MS = 50  # So long that a request's time is almost all round trips.
CLIENTS = 16
PAUSE_SECONDS = 1.2  # Longer than the caches of a bucket's settings last.
SETTLE_SECONDS, IDLE_SECONDS = 15, 30
FAILOVERS = 3


class MinioNode(MinioServer):  # type: ignore[misc]
    endpoints: list[str]

    def command(self) -> list[str]:
        return [str(self.binary), "server", "--quiet", "--address", self.address,
                "--console-address", f"{self.host}:{free_port()}", *self.endpoints]


class MinioCluster(Cluster):  # type: ignore[misc]
    """One erasure set with two parity shards. The endpoints name the relays, and a node finds itself by its port."""

    def __init__(self, root: pathlib.Path) -> None:
        super().__init__(root)
        self.link = LongLink([(node.port, (node.host, node.port)) for node in self.nodes], host=clusters.HOST)
        endpoints = [f"http://{clusters.HOST}:{node.port}{drive}" for node in self.nodes for drive in node.drives]
        for node in self.nodes:
            node.endpoints = endpoints

    def make_node(self, number: int, places: Any) -> MinioNode:
        root = self.root / f"node{number}"
        node = MinioNode(root, peers.install(MINIO), [root / "drive1", root / "drive2"],
                         environment={"MINIO_STORAGE_CLASS_STANDARD": "EC:2"})
        node.host, node.port = f"127.0.0.{number + 1}", places.of(number)[1]
        return node

    def drives_in(self) -> int:
        return sum(len(node.drives) for node in self.nodes if node.health("") == 200)

    def leader(self) -> Any:
        """MinIO has none, so any node will do."""
        return self.nodes[-1]


@contextlib.contextmanager
def started(stores: Stores, *flags: str) -> Iterator[Cluster]:
    root = stores.new_folder()
    made = Cluster(root, flags=flags, rtt_ms=0) if stores.kind == FIRN else MinioCluster(root)
    with contextlib.closing(made):
        for node in made.nodes:
            node.environment |= {"FIRN_TABLE_MAINTENANCE": "auto"}
        yield made.start()


def follower_of(nodes: Cluster) -> Any:
    leader = nodes.leader()
    return next(node for node in nodes.nodes if node is not leader)


def times_ms(count: int, request: Callable[[], object], pause: Callable[[], float] = lambda: 0) -> list[float]:
    """The first request only opens the connection and fills caches."""
    times = []
    for _ in range(count + 1):
        time.sleep(pause())
        began = time.monotonic()
        request()
        times.append((time.monotonic() - began) * 1000)
    return times[1:]


def heads_ms(node: FirnServer, count: int, pause: Callable[[], float] = lambda: 0) -> list[float]:
    objects = Objects(node)
    return times_ms(count, lambda: objects.send("HEAD", f"s3://{BUCKET}/empty"), pause)


def request_times(stores: Stores, node: FirnServer, rtt_ms: int) -> Iterator[tuple[str, list[float]]]:
    count = stores.scaled(40)
    yield "HEAD", heads_ms(node, count)
    yield "HEAD after a pause", heads_ms(node, stores.scaled(10), lambda: PAUSE_SECONDS)
    # Without random pauses, the clients would fall into step and share their barriers.
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        each = pool.map(lambda _: heads_ms(node, count, lambda: random.uniform(0, 0.02)), range(CLIENTS))
        yield f"HEAD by {CLIENTS} clients", [one for times in each for one in times]
    if stores.kind == FIRN:
        table, (body, fields) = TableWriter(node, BUCKET, f"t{rtt_ms}").create(), growth.one_row("r")
        file = table.raw_file(body, **fields)
        appends = iter(inputs.prepare_appends(table, [[file]] * (count + 1)))
        yield "commit", times_ms(count, lambda: inputs.send_appends(table, [next(appends)]))
        yield "loadTable", times_ms(count, table.refresh)


def cluster(stores: Stores) -> Figures:
    with started(stores) as nodes:
        node = follower_of(nodes)
        node.client(retries=5).create_bucket(Bucket=BUCKET)
        node.client(retries=5).put_object(Bucket=BUCKET, Key="empty")
        if stores.kind == FIRN:
            Rest(node, BUCKET).create_namespace("db")
        for rtt_ms in (COUNTING_DELAY_MS, *DELAYS_MS):
            assert nodes.link
            nodes.link.change(rtt_ms=rtt_ms)
            for name, times in request_times(stores, node, rtt_ms):
                counts = rtt_ms == COUNTING_DELAY_MS
                label, unit = (f"{name}, round trips", rtt_ms) if counts else (f"{name} at {rtt_ms} ms, ms", 1)
                yield label, statistics.median(times) / unit
                if name.startswith("HEAD"):
                    yield f"{label}, p90", statistics.quantiles(times, n=10, method="inclusive")[-1] / unit
                if name == "commit" and not counts:
                    yield f"commits to one table at {rtt_ms} ms, per second", 1000 / statistics.mean(times)


def failover_seconds(nodes: Cluster, buckets: list[str]) -> float:
    """From the leader's kill -9 until another node has stored a small object in every bucket."""
    leader, wire = nodes.leader(), follower_of(nodes).wire()
    time.sleep(SETTLE_SECONDS)  # The cluster must be idle again.
    with concurrent.futures.ThreadPoolExecutor(len(buckets)) as pool:
        began = time.monotonic()
        leader.kill()
        list(pool.map(lambda bucket: time_when(lambda: wire.put(f"/{bucket}/k", b"x").status == 200), buckets))
        seconds = time.monotonic() - began
    leader.start()
    return seconds


def idle_figures(stores: Stores, label: str, groups: int, *flags: str) -> Figures:
    with started(stores, *flags) as nodes:
        def cpu_seconds() -> float:
            return float(sum(processes.cpu_seconds(node.process.pid) for node in nodes.nodes))

        buckets = [f"{BUCKET}-{group}" for group in range(groups)]  # A new bucket goes to the group with the fewest.
        for bucket in buckets:
            nodes.nodes[0].client(retries=5).create_bucket(Bucket=bucket)
        assert nodes.link
        nodes.link.change(rtt_ms=DELAYS_MS[0])
        time.sleep(SETTLE_SECONDS)
        nodes.link.take()
        cpu, seconds = cpu_seconds(), stores.scaled(IDLE_SECONDS)
        time.sleep(seconds)
        cpu, counts = cpu_seconds() - cpu, nodes.link.take()
        yield f"idle, {label}, % of a core", cpu / seconds * 100
        yield f"idle, {label}, KB/s between nodes", (counts["bytes_out"] + counts["bytes_back"]) / seconds / 1000
        yield f"failover, {label}, s", statistics.median(failover_seconds(nodes, buckets) for _ in range(FAILOVERS))


def idle(stores: Stores) -> Figures:
    yield from idle_figures(stores, "default groups", 1)
    if stores.kind == FIRN:
        yield from idle_figures(stores, "16 groups", 16, "--metadata-groups", "16")
