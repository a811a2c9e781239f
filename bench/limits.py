"""Measures limits on load: the rate that a flood achieves under one, and what it does to another key's commits.

The flood has 512 connections, spread evenly over the nodes or all at the first. The generator and the servers share
the machine.

  PYTHONPATH=bench:tests build/venv/bin/python bench/limits.py [--nodes 4] [--seconds 20]
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import statistics
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import instructions

from harness.catalog import Rest, set_property, table_path
from harness.cluster import Cluster
from harness.firn import Firn
from harness.identities import allow, make_user
from harness.server import FirnServer
from lib import generator
from lib.workloads import KIB, MIB

CONNECTIONS = 512
WARM_UP_S = 12
SMALL = {"op": "get", "size": 4 * KIB, "objects": 100, "prefix": "small/"}
LARGE = {"op": "get", "size": 8 * MIB, "objects": 8, "prefix": "large/"}


@dataclasses.dataclass
class Case:
    name: str
    load: dict[str, Any] | None
    requests: int = 0
    mebibytes: int = 0
    is_spread: bool = True


CASES = [
    Case("quiet", None),
    Case("GET 4 KiB", SMALL),
    Case("GET 4 KiB, 200/s", SMALL, requests=200),
    Case("GET 4 KiB, 200/s, one node", SMALL, requests=200, is_spread=False),
    Case("GET 4 KiB, 20/s", SMALL, requests=20),
    Case("GET 8 MiB, 20 MiB/s", LARGE, mebibytes=20),
    Case("PUT 8 MiB, 20 MiB/s", LARGE | {"op": "put", "objects": 0, "prefix": "new/"}, mebibytes=20),
    Case("quiet", None),
]


@contextlib.contextmanager
def running(folder: pathlib.Path, count: int) -> Iterator[list[Any]]:
    if count == 1:
        server = FirnServer(folder).start()
        with contextlib.ExitStack() as stack:
            stack.callback(server.kill)
            yield [server]
    else:
        with contextlib.closing(Cluster(folder, nodes=count)) as cluster:
            yield cluster.start().nodes


class Bench:
    def __init__(self, nodes: list[Any], load: generator.Generator, seconds: int) -> None:
        self.nodes, self.load, self.seconds = nodes, load, seconds
        self.firn = Firn(nodes[0])
        self.flooder = make_user(nodes[0], allow("s3:*"), name="flooder")
        nodes[0].add_bucket("flood")
        for objects in (SMALL, LARGE):
            load.must(self.target(nodes[0]), "flood", **objects | {"op": "put", "count": objects["objects"]})
        self.catalog = Rest(nodes[0], nodes[0].add_bucket("lake"), make_user(nodes[0], allow(["s3:*", "s3tables:*"])))
        self.catalog.create_namespace("db")
        self.tables = 0

    def target(self, node: Any) -> instructions.Server:
        return instructions.Server(node.address, access=str(self.flooder.access_key),
                                   secret=str(self.flooder.secret_key))

    def commit(self) -> tuple[list[float], list[Any]]:
        """The milliseconds of commits, and the flood's rate as `firn top` has it in each five seconds."""
        self.tables += 1
        table, rates = f"t{self.tables}", []
        times: list[float] = []
        self.catalog.create_table(table)
        for _ in range(self.seconds // 5):
            end = time.monotonic() + 5
            while (start := time.monotonic()) < end:
                self.catalog.ok("POST", table_path(table), set_property("n", str(len(times))))
                times.append((time.monotonic() - start) * 1000)
                time.sleep(0.01)
            rates += [row for row in self.firn.json("top", "--by", "user")["rows"] if row["user"] == "flooder"]
        return times, rates

    def run(self, case: Case) -> str:
        self.firn.text("limit", "set", "--user", "flooder", "--requests", str(case.requests),
                       "--bytes", f"{case.mebibytes}MiB")
        nodes = [] if case.load is None else self.nodes if case.is_spread else self.nodes[:1]
        options = {"count": 10**9, "time-max": f"{WARM_UP_S + self.seconds + 2}s", **(case.load or {})}
        with concurrent.futures.ThreadPoolExecutor(len(self.nodes)) as pool:
            floods = [pool.submit(self.load.run, self.target(node), "flood", conc=CONNECTIONS // len(nodes), **options)
                      for node in nodes]
            self.firn.json("top")
            time.sleep(WARM_UP_S if nodes else 0)
            times, rates = self.commit()
        summaries = [flood.result() for flood in floods]
        quantiles = statistics.quantiles(times, n=100)
        line = f"{case.name:28}{quantiles[49]:8.1f}{quantiles[98]:8.1f}"
        if not summaries:
            return line
        served = statistics.mean(row["requests_per_second"] - row["rejected_per_second"] for row in rates)
        moved = statistics.mean(row["received_bytes_per_second"] + row["sent_bytes_per_second"] for row in rates)
        seconds = max(summary["seconds"] for summary in summaries)
        done, errors, size = (sum(summary[name] for summary in summaries) for name in ("operations", "errors", "bytes"))
        return f"{line}{served:10.1f}{moved / MIB:8.1f}{done / seconds:10.1f}{size / seconds / MIB:8.1f}{errors:8}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--seconds", type=int, default=20)
    arguments = parser.parse_args()
    print(f"{'':28}{'commits, ms':>16}{'firn top':>18}{'client, whole run':>26}")
    print(f"{'flood':28}{'p50':>8}{'p99':>8}{'served/s':>10}{'MiB/s':>8}{'served/s':>10}{'MiB/s':>8}{'errors':>8}")
    with tempfile.TemporaryDirectory() as work, running(pathlib.Path(work, "store"), arguments.nodes) as nodes:
        cpus = ",".join(map(str, sorted(os.sched_getaffinity(0))))
        bench = Bench(nodes, generator.Generator(generator.build(pathlib.Path(work)), cpus), arguments.seconds)
        for case in CASES:
            if case.is_spread or len(nodes) > 1:
                print(bench.run(case), flush=True)


if __name__ == "__main__":
    main()
