"""Measures the CPU time that an open console costs an idle server.

Chromium shows the Overview, the page that polls most. Periods with and without it alternate, and the figure is the
difference in the CPU time of all firnd processes, as a share of one core. Exits with 1 at 1% or more.

  PYTHONPATH=bench:tests build/venv/bin/python bench/console/idle.py [--nodes 4] [--buckets 100]
"""

import argparse
import contextlib
import os
import pathlib
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator

from playwright.sync_api import Page, sync_playwright

from harness import console
from harness.cluster import Cluster
from harness.server import FirnServer
from lib.processes import cpu_seconds

TARGET_PERCENT = 1.0
OBJECTS_PER_BUCKET = 5


@contextlib.contextmanager
def running_servers(folder: pathlib.Path, nodes: int) -> Iterator[list[FirnServer]]:
    """The first one has the console."""
    cluster = Cluster(folder, nodes=nodes) if nodes > 1 else None
    servers = cluster.nodes if cluster else [FirnServer(folder)]
    servers[0].with_console()
    try:
        (cluster or servers[0]).start()
        yield servers
    finally:
        for server in servers:
            server.kill()


def fill(server: FirnServer, buckets: int) -> None:
    s3 = server.client()
    for bucket in (f"bucket-{number}" for number in range(buckets)):
        s3.create_bucket(Bucket=bucket)
        for key in range(OBJECTS_PER_BUCKET):
            s3.put_object(Bucket=bucket, Key=str(key), Body=os.urandom(64 << 10))


def percent_of_a_core(servers: list[FirnServer], page: Page, seconds: int) -> float:
    def used() -> float:
        return float(sum(cpu_seconds(server.process.pid) for server in servers))

    before, start = used(), time.monotonic()
    page.wait_for_timeout(seconds * 1000)
    return 100 * (used() - before) / (time.monotonic() - start)


def measure(servers: list[FirnServer], page: Page, rounds: int, seconds: int) -> list[float]:
    requests: list[str] = []
    page.on("requestfinished", lambda request: requests.append(request.url))
    costs = []
    for _ in range(rounds):
        page.goto("about:blank")
        closed = percent_of_a_core(servers, page, seconds)
        page.goto("/")
        page.get_by_role("table", name="Drives").wait_for()
        requests.clear()
        opened = percent_of_a_core(servers, page, seconds)
        if not requests:
            raise SystemExit("the console did not poll")
        print(f"closed {closed:.3f}%, open {opened:.3f}%, {len(requests)} requests in {seconds} s", flush=True)
        costs.append(opened - closed)
    return costs


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--buckets", type=int, default=100)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=61, help="of each period; above 30 it includes every poll")
    options = parser.parse_args()
    with (tempfile.TemporaryDirectory() as folder, running_servers(pathlib.Path(folder), options.nodes) as servers,
          sync_playwright() as playwright):
        fill(servers[0], options.buckets)
        context = console.launch(playwright).new_context(base_url=servers[0].console_url)
        console.start_session(context, servers[0], servers[0])
        cost = statistics.median(measure(servers, context.new_page(), options.rounds, options.seconds))
    print(f"an open console costs {cost:.3f}% of a core (median of {options.rounds} rounds)")
    return 0 if cost < TARGET_PERCENT else 1


if __name__ == "__main__":
    sys.exit(main())
