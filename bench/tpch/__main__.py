"""Runs the TPC-H queries on Iceberg tables in Firn and in MinIO, and on a streamed table that Firn maintains."""

import argparse
import contextlib
import itertools
import os
import pathlib
import signal
import sys
import tempfile
import time
from collections.abc import Iterator

from pyiceberg.catalog.sql import SqlCatalog

from harness.catalog import pyiceberg_catalog, s3_keys
from harness.tiers import MinioServer
from lib import machine, peers, processes, servers
from lib.result_format import format_result
from tables.meter import WAREHOUSE, Server
from tpch import results
from tpch.dataset import NAMESPACE, Dataset, Target
from tpch.query_engines import ENGINES, Session
from tpch.stream import POLICIES, Stream

ROOT = pathlib.Path(__file__).resolve().parents[2]
QUERIES = range(1, 23)
TARGETS = ["minio", "firn", *(f"firn-{name}" for name in POLICIES)]


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench tpch", description=__doc__)
    parser.add_argument("--engines", nargs="+", choices=ENGINES, default=list(ENGINES))
    parser.add_argument("--scale", type=float, default=1.0, help="the TPC-H scale factor; default: 1")
    parser.add_argument("--queries", nargs="+", type=int, choices=QUERIES, default=list(QUERIES), metavar="1..22")
    parser.add_argument("--runs", type=int, default=4, help="runs of each query on each copy of the tables; default: 4")
    parser.add_argument("--commits", type=int, default=300, help="commits of the streamed table; default: 300")
    parser.add_argument("--interval", type=float, default=2, help="seconds between these commits; default: 2")
    parser.add_argument("--targets", nargs="+", choices=TARGETS, default=TARGETS, help="the copies to query")
    parser.add_argument("--output", type=pathlib.Path, metavar="FILE", help="the JSON file to write",
                        default=ROOT / "build" / "bench-results" / time.strftime("%Y%m%d-%H%M%S-tpch.json"))
    options = parser.parse_args()
    if options.scale <= 0 or options.runs < 1 or options.commits < 10:
        parser.error("--scale and --runs must be positive, and --commits at least 10")
    return options


@contextlib.contextmanager
def started_minio(folder: pathlib.Path) -> Iterator[MinioServer]:
    """With six drives and 4+2, like Firn."""
    drives = [folder / "minio" / f"drive{number}" for number in range(1, 7)]
    minio = MinioServer(folder / "minio", peers.install("minio"), drives,
                        environment={"MINIO_STORAGE_CLASS_STANDARD": "EC:2"})
    try:
        minio.start().client(retries=5).create_bucket(Bucket=WAREHOUSE)
        yield minio
    finally:
        minio.kill()


def minio_target(folder: pathlib.Path, dataset: Dataset, minio: MinioServer) -> Target:
    settings = s3_keys(minio) | {"s3.endpoint": minio.endpoint, "s3.region": "us-east-1"}
    catalog = SqlCatalog("minio", uri=f"sqlite:///{folder}/catalog.db", warehouse=f"s3://{WAREHOUSE}", **settings)
    catalog.create_namespace(NAMESPACE)
    return Target("minio", minio, dataset.write_all(catalog))


def firn_targets(dataset: Dataset, firn: Server, options: argparse.Namespace) -> tuple[list[Target], Stream]:
    loaded = dataset.write_all(pyiceberg_catalog(firn.firnd, WAREHOUSE))
    names = [name for name in POLICIES if f"firn-{name}" in options.targets]
    stream = Stream(firn, dataset.rows("lineitem"), names, options.interval if names else 0)
    stream.load(options.commits)
    # A streamed table is opened just before each query, because Firn deletes metadata files that leave its log.
    shared = {table: file for table, file in loaded.items() if table != "lineitem"}
    return [Target("firn", firn.firnd, loaded), *(Target(f"firn-{name}", firn.firnd, shared) for name in names)], stream


def measure(engine: str, sessions: dict[str, Session], targets: list[Target], dataset: Dataset, stream: Stream,
            options: argparse.Namespace) -> Iterator[results.Sample]:
    """Each query runs on all targets in turn. The first target rotates, because it pays for a JIT compiler."""
    # Trino rounds decimal averages, so its results are compared only with each other.
    expected = {number: dataset.expected_rows(number) for number in options.queries if engine == "duckdb"}
    for run, number in itertools.product(range(options.runs), options.queries):
        first = (run + number) % len(targets)
        for target in targets[first:] + targets[:first]:
            session = sessions[target.name]
            if (name := target.name.removeprefix("firn-")) in stream.tables:
                session.open_table("lineitem", stream.metadata_file(name))
            pid = target.server.process.pid
            cpu, began = processes.cpu_seconds(pid), time.monotonic()
            rows = session.query(dataset.queries[number])
            wall_s, cpu_s = time.monotonic() - began, processes.cpu_seconds(pid) - cpu
            if not results.same_rows(rows, expected.setdefault(number, rows)):
                sys.exit(f"bench: query {number} by {engine} has another result on {target.name}")
            yield results.Sample(engine=engine, target=target.name, query=number, run=run, wall_s=wall_s,
                                 server_cpu_s=cpu_s)


def main() -> None:
    options = parse()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("bench: terminated"))  # Stops the servers too.
    options.output.parent.mkdir(parents=True, exist_ok=True)
    samples: list[results.Sample] = []
    setup = machine.describe(ROOT, []) | {"command": "./dev bench tpch", "scale": options.scale,
                                          "commits": options.commits, "interval_s": options.interval}
    result = {"setup": setup, "complete": False, "samples": samples}
    with contextlib.ExitStack() as stack:
        stack.callback(lambda: options.output.write_text(format_result(result)))
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tpch-", dir=ROOT / "build")))
        dataset = Dataset(folder, options.scale)
        firn = stack.enter_context(Server(folder, automatic=True))
        minio = stack.enter_context(started_minio(folder))
        setup |= {"firnd_sha256": servers.sha256_of(firn.firnd.binary),
                  "minio": peers.first_line(minio.binary, "--version")}
        targets = [minio_target(folder, dataset, minio)]
        in_firn, stream = firn_targets(dataset, firn, options)
        targets = [target for target in targets + in_firn if target.name in options.targets]
        result["maintenance"] = stream.state()
        print("maintenance:", result["maintenance"], flush=True)
        stack.enter_context(stream.continued())
        for engine in options.engines:
            with ENGINES[engine](folder, targets) as sessions:
                for sample in measure(engine, sessions, targets, dataset, stream, options):
                    samples.append(sample)
                    print("{engine} {target} query {query}: {wall_s:.2f} s, server CPU {server_cpu_s:.3f} s"
                          .format(**sample), flush=True)
        result |= {"maintenance_at_end": stream.state(), "complete": True}
    order = [target.name for target in targets]
    print(results.markdown(sorted(samples, key=lambda sample: (sample["engine"], order.index(sample["target"])))))
    print(options.output, file=sys.stderr)


main()
