#!/usr/bin/env python3
"""Small requests on a cluster of loaded hard disks, with the metadata on those disks and on flash.

Four nodes have two simulated disks each: XFS on nbdkit, which serves one request at a time and delays each by 8 ms.
The flash drives are directories on this machine's own disk. Needs what ./dev bench needs, and nbdkit and libnbd-bin,
as root.
"""

import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import statistics
import sys
import tempfile
import time
import types
from collections.abc import Iterator

from lib import generator

BENCH = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(BENCH.parent / "tests"))

from harness import failing_drives  # noqa: E402
from harness.cluster import Cluster  # noqa: E402

NODES, DISKS_EACH = 4, 2
BUCKET = "hard-disks"
LOAD_CLIENTS, LOAD_BYTES, LOAD_OBJECTS = 16, 256 << 10, 200
PROBE_SECONDS = 3
PROBES: dict[str, dict[str, object]] = {"HEAD": {"op": "head", "objects": 100}, "PUT 4 KiB": {"op": "put"}}
Latencies = dict[str, float]


class HardDisk(failing_drives.NbdDrive):  # type: ignore[misc]  # The harness has no annotations.
    loop_flags = ["--direct-io=on"]

    def plugin(self) -> list[str]:
        return ["--filter=noparallel", "--filter=delay", "file", str(self.image), "serialize=all-requests",
                "rdelay=8ms", "wdelay=8ms"]


@contextlib.contextmanager
def cluster_on_disks(root: pathlib.Path, has_flash: bool) -> Iterator[Cluster]:
    with contextlib.ExitStack() as stack:
        directories = []
        for number in range(NODES * DISKS_EACH):
            disk = HardDisk(root, number, "xfs", 2048)
            stack.callback(disk.close)
            disk.attach()
            directories.append(disk.directory)
        cluster = Cluster(root, NODES, [directories[at::NODES] for at in range(NODES)], flags=["--body-cache", "0"])
        stack.callback(cluster.close)
        for node in cluster.nodes if has_flash else []:
            node.with_metadata_drives()
        yield cluster.start(180)


def probe(load: generator.Generator, server: types.SimpleNamespace) -> Latencies:
    """The p90 of one client, in milliseconds."""
    options = {"prefix": "small/", "conc": 1, "count": 10**6, "time-max": f"{PROBE_SECONDS}s"}
    return {name: load.must(server, BUCKET, **options | own)["p90_ms"] for name, own in PROBES.items()}


def measure(load: generator.Generator, cluster: Cluster, runs: int) -> list[str]:
    node = next(each for each in cluster.nodes if each is not cluster.leader())
    server = types.SimpleNamespace(name="firn", address=node.address, tls=False, access=node.access_key,
                                   secret=node.secret_key)
    large = {"prefix": "large/", "size": LOAD_BYTES, "objects": LOAD_OBJECTS, "conc": LOAD_CLIENTS}
    load.must(server, BUCKET, op="bucket", count=1, conc=1)
    load.must(server, BUCKET, op="put", prefix="small/", count=100)
    load.must(server, BUCKET, op="put", count=LOAD_OBJECTS, **large)
    idle, busy, rates = [], [], []
    for _ in range(runs):
        time.sleep(1)
        idle.append(probe(load, server))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            limits = {"count": 10**6, "time-max": f"{len(PROBES) * PROBE_SECONDS + 4}s"}
            loads = [pool.submit(load.must, server, BUCKET, op="get", **large | limits),
                     pool.submit(load.must, server, BUCKET, op="put", **large | limits | {"prefix": "more/"})]
            time.sleep(1)
            busy.append(probe(load, server))
            rates.append(sum(each.result()["operations"] / each.result()["seconds"] for each in loads))
    rows = []
    for name in PROBES:
        at_rest, loaded = (statistics.median(run[name] for run in found) for found in (idle, busy))
        rows.append(f"{name} | {at_rest:.2f} | {loaded:.2f} | {loaded / at_rest:.1f} | {statistics.median(rates):.0f}")
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=3)
    runs = parser.parse_args().runs
    print("| Metadata on | Request | p90 idle, ms | p90 under load, ms | Ratio | Load, requests/s |")
    print("|---|---|--:|--:|--:|--:|")
    with tempfile.TemporaryDirectory(prefix="firn-bench-", dir="/var/tmp") as folder:
        cpus = ",".join(map(str, os.sched_getaffinity(0)))
        load = generator.Generator(generator.build(pathlib.Path(folder)), cpus)
        for place, has_flash in ("the disks", False), ("flash", True):
            root = pathlib.Path(tempfile.mkdtemp(dir=folder))
            with cluster_on_disks(root, has_flash) as cluster:
                for row in measure(load, cluster, runs):
                    print(f"| {place} | {row} |", flush=True)


if __name__ == "__main__":
    main()
