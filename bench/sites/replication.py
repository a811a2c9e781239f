"""Measures site replication, for Firn and for MinIO.

Every site is one server with six drives and 4+2 coding. Replication's CPU time is that of both sites while they take
and replicate a load, less that of a lone site for the same load. The link of the row `rate` has 50 ms of delay in each
direction, and needs root, vde2 and nftables.
"""

import argparse
import contextlib
import dataclasses
import os
import pathlib
import shutil
import statistics
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from harness import tiers
from harness.minio_sites import minio_site, pair_minio_sites
from harness.server import REPOSITORY, FirnServer
from harness.sites import Site
from harness.wide_network import WideNetwork, move_into
from lib import generator
from lib.result_format import format_result

BUCKET = "bench"
SMALL, LARGE = 4096, 32 << 20
Figures = dict[str, Any]


@dataclasses.dataclass
class Endpoint:
    """The members that the generator reads."""

    address: str
    access: str
    secret: str
    name: str = "server"
    tls: bool = False


def await_rest(servers: list[FirnServer]) -> float:
    """The servers' CPU time so far, once they use less than 4 % of a core for two seconds."""
    used = sum(server.cpu_seconds() for server in servers)
    while True:
        time.sleep(2)
        before, used = used, sum(server.cpu_seconds() for server in servers)
        if used - before < 0.08:
            return float(used)


def peak_mib(server: FirnServer) -> int:
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    return next(int(line.split()[1]) >> 10 for line in status.splitlines() if line.startswith("VmHWM"))


def await_object(server: FirnServer, key: str) -> None:
    wire = server.wire()
    while wire.head(f"/{BUCKET}/{key}").status != 200:
        time.sleep(0.02)


class Bench:
    def __init__(self, folder: pathlib.Path, minio: pathlib.Path, scale: float) -> None:
        self.folder, self.minio, self.scale = folder, minio, scale
        cpus = ",".join(map(str, sorted(os.sched_getaffinity(0))))
        self.generator = generator.Generator(generator.build(folder), cpus)

    def load(self, server: FirnServer, bucket: str = BUCKET, **options: Any) -> None:
        endpoint = Endpoint(f"{server.host}:{server.port}", server.access_key, server.secret_key)
        self.generator.must(endpoint, bucket, **{"op": "put", "conc": 16, "size": SMALL, **options})

    @contextlib.contextmanager
    def sites(self, kind: str, network: WideNetwork | None = None) -> Iterator[list[FirnServer]]:
        """Two started servers that are not paired yet. The first has the bucket."""
        roots = [self.folder / name for name in ("east", "west")]
        servers = [minio_site(root, self.minio) if kind == "minio" else FirnServer(root) for root in roots]
        try:
            for number, server in enumerate(servers):
                if network:
                    move_into(server, network.sites[number])
                server.start()
            servers[0].client().create_bucket(Bucket=BUCKET)
            yield servers
        finally:
            for server in servers:
                server.kill()
                shutil.rmtree(server.root)

    @staticmethod
    def pair(kind: str, servers: list[FirnServer], *flags: str) -> None:
        if kind == "minio":
            pair_minio_sites(servers, [server.endpoint for server in servers])
            return
        east = Site("east", servers[0])
        east.add(Site("west", servers[1]), *flags)
        east.settle()

    def cpu_of_load(self, kind: str, paired: bool, size: int, count: int) -> float:
        with self.sites(kind) as servers:
            if paired:
                self.pair(kind, servers)
            measured = servers if paired else servers[:1]
            self.load(servers[0], size=size, count=max(count // 10, 1), prefix="warm/")
            before = await_rest(measured)
            self.load(servers[0], size=size, count=count)
            cpu = await_rest(measured) - before
            self.load(measured[-1], op="get", size=size, count=count, order="each", verify=True)
            return cpu

    def cpu(self) -> Figures:
        figures: Figures = {}
        for name, size, count in (("small", SMALL, int(4000 * self.scale)), ("large", LARGE, int(32 * self.scale))):
            unit, per = ("ms_per_object", count / 1e3) if size == SMALL else ("s_per_gb", size * count / 1e9)
            row: Figures = {"objects": count, "object_bytes": size, "unit": unit}
            for kind in ("firn", "minio"):
                alone, both = (self.cpu_of_load(kind, paired, size, count) / per for paired in (False, True))
                row[kind] = {"alone": round(alone, 3), "both": round(both, 3), "replication": round(both - alone, 3)}
            row["ratio"] = round(row["firn"]["replication"] / row["minio"]["replication"], 3)
            figures[name] = row
        return figures

    def lag_at(self, servers: list[FirnServer], rate: float, seconds: int = 15) -> Figures:
        """Writes `rate` objects in a burst each second. The lag is the time until a later marker is at the replica."""
        lags: list[float] = []

        def watch(key: str, written: float) -> None:
            await_object(servers[1], key)
            lags.append(time.monotonic() - written)

        began, watchers = time.monotonic(), []
        for second in range(seconds):
            time.sleep(max(began + second - time.monotonic(), 0))
            self.load(servers[0], count=int(rate), prefix=f"paced{second}/")
            servers[0].wire().put(f"/{BUCKET}/marker{second}", body=b"x")
            watchers.append(threading.Thread(target=watch, args=(f"marker{second}", time.monotonic())))
            watchers[-1].start()
        reached = int(rate) * seconds / max(time.monotonic() - began, seconds)
        for watcher in watchers:
            watcher.join()
        return {"objects_per_s": round(reached), "median_s": round(statistics.median(lags), 2),
                "max_s": round(max(lags), 2)}

    def rate(self) -> Figures:
        """From the first PUT until the replica has the last. The generator, both sites and the link share the cores."""
        count = int(30_000 * self.scale)
        with contextlib.closing(WideNetwork([1, 1], delay_ms=50)) as network, self.sites("firn", network) as servers:
            self.pair("firn", servers)
            began = time.monotonic()
            self.load(servers[0], count=count, conc=64)
            servers[0].wire().put(f"/{BUCKET}/last", body=b"x")
            await_object(servers[1], "last")
            rate = count / (time.monotonic() - began)
            self.load(servers[1], op="get", count=count, order="each", verify=True)
            return {"objects": count, "objects_per_s": round(rate), "lag_at_half": self.lag_at(servers, rate / 2)}

    def memory(self) -> Figures:
        """The peak of both sites, after a restart, while the replica works off a backlog.

        The caches are small, so that the smaller backlog already fills them.
        """
        figures: Figures = {}
        for factor in (1, 4):
            small, large = int(50_000 * factor * self.scale), int(24 * factor * self.scale)
            with self.sites("firn") as servers:
                self.pair("firn", servers)
                servers[1].stop()
                self.load(servers[0], count=small, conc=64)
                self.load(servers[0], count=large, size=LARGE, prefix="large/", conc=4)
                servers[0].wire().put(f"/{BUCKET}/last", body=b"x")
                servers[0].stop()
                for server in servers:
                    server.flags += ["--metadata-cache", "16MiB", "--body-cache", "0"]
                    server.start()
                await_object(servers[1], "last")
                figures[f"{small} small and {large} large"] = {"writer_mib": peak_mib(servers[0]),
                                                               "replica_mib": peak_mib(servers[1])}
        return figures

    def put(self) -> Figures:
        """CPU time of PUTs into a replicated bucket by that into a local one, in turns. The replica is stopped."""
        figures: Figures = {}
        with self.sites("firn") as servers:
            writer = servers[0]
            writer.client().create_bucket(Bucket="local")
            self.pair("firn", servers, "--bucket", BUCKET)
            servers[1].stop()
            for size, count in ((SMALL, int(8000 * self.scale)), (1 << 20, int(150 * self.scale))):
                ratios = []
                for turn in range(7):
                    used = {}
                    for bucket in sorted((BUCKET, "local"), reverse=turn % 2 == 1):
                        before = writer.cpu_seconds()
                        self.load(writer, bucket, count=count, size=size, prefix=f"{size}-{turn}/")
                        used[bucket] = await_rest([writer]) - before
                    ratios.append(round(used[BUCKET] / used["local"], 3))
                figures[str(size)] = {"ratio": statistics.median(ratios), "turns": ratios}
        return figures


def main() -> None:
    rows: dict[str, Callable[[Bench], Figures]] = {
        "cpu": Bench.cpu, "rate": Bench.rate, "memory": Bench.memory, "put": Bench.put}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", default=list(rows), help=", ".join(rows))
    parser.add_argument("--scale", type=float, default=1)
    options = parser.parse_args()
    minio = tiers.find_minio()
    if minio is None:
        parser.error(tiers.NO_MINIO)
    with tempfile.TemporaryDirectory(prefix="replication-", dir=REPOSITORY / "build") as folder:
        bench = Bench(pathlib.Path(folder), minio, options.scale)
        print(format_result({name: rows[name](bench) for name in options.rows}), end="")


if __name__ == "__main__":
    main()
