"""The reads and uploads of query engines on four nodes: beside MinIO, and during background work."""

import argparse
import pathlib
import statistics
import sys

from lib import clusters, generator, peers, profile, program, servers
from lib.measure import measured
from lib.program import Json
from scans import conditions
from scans.loads import BESIDE_MINIO, BUCKET, NODES, fill

DATASET_OBJECTS = 48  # Of 64 MiB. A rebuild or a drain must outlast a run.
COMPARED_OBJECTS = 16
FIGURES = ("cpu_ms_per_op", "p99_ms")


def parse() -> argparse.Namespace:
    parser = program.new_parser("scans", __doc__, [*BESIDE_MINIO, *conditions.ROWS])
    parser.add_argument("--runs", type=int, default=3, help="of each row beside MinIO")
    parser.add_argument("--profile", action="store_true", help="also what the CPU time of those rows goes to")
    return parser.parse_intermixed_args()


def compare(both: list[servers.Started], load: generator.Generator, row: Json, runs: int) -> Json:
    """The medians of alternating runs, after one that warms each server up. The other server is stopped meanwhile."""
    results: dict[str, list[Json]] = {server.name: [] for server in both}
    for run in range(runs + 1):
        for server in both if run % 2 == 0 else reversed(both):
            server.thaw()
            server.drives.drop_caches()
            figures = measured(server, load, BUCKET, row | {"pick-seed": run + 1})
            if figures["errors"]:
                raise generator.LoadError(f"{server.name}: {figures['error']}")
            results[server.name].append(figures)
            server.freeze()
    return {name: {figure: statistics.median(run[figure] for run in each[1:]) for figure in FIGURES}
            for name, each in results.items()}


def new_firn(options: argparse.Namespace, setup: servers.Setup) -> clusters.FirndNodes:
    """Without a read cache, as for tables that are much larger than memory."""
    firn = clusters.FirndNodes("firn", options.firnd, setup)
    firn.flags = [*firn.uncached, *options.flags]
    return firn


def beside_minio(options: argparse.Namespace, setup: servers.Setup, load: generator.Generator, name: str) -> Json:
    firn = new_firn(options, setup)
    both = [firn, clusters.MinioNodes("minio", peers.install("minio"), setup)]
    try:
        for server in both:
            row = fill(server, load, max(1, round(COMPARED_OBJECTS * options.scale))) | BESIDE_MINIO[name]
            server.freeze()
        found = compare(both, load, row, options.runs)
        if options.profile:
            firn.thaw()
            found["profile"] = profile.sampled(firn.pid, lambda: load.must(firn, BUCKET, **row))
        return found
    finally:
        for server in both:
            server.remove()


def markdown(result: Json) -> str:
    rows = result["rows"]
    lines = ["| Row | Firn CPU (ms) | MinIO CPU (ms) | Ratio | Firn p99 (ms) | MinIO p99 (ms) |", "|---" * 6 + "|"]
    for name in (name for name in BESIDE_MINIO if name in rows):
        (cpu, p99), (other_cpu, other_p99) = ([rows[name][side][f] for f in FIGURES] for side in ("firn", "minio"))
        lines.append(f"| {name} | {cpu:.1f} | {other_cpu:.1f} | {cpu / other_cpu:.2f} | {p99:.0f} | {other_p99:.0f} |")
    lines += ["", "| During | p99 of a range (ms) | Healthy | Ratio | Throughput ratio |", "|---" * 5 + "|"]
    for name, row in ((name, row) for name, row in rows.items() if "healthy" in row):
        during, healthy = row["during"], row["healthy"]
        lines.append(f"| {name}{'' if row['lasted'] else ' (ended early)'} | {during['p99_ms']:.0f} | "
                     f"{healthy['p99_ms']:.0f} | {during['p99_ms'] / healthy['p99_ms']:.2f} | "
                     f"{during['operations'] / healthy['operations']:.2f} |")
    if "idle-rebuild" in rows:
        lines += ["", f"An idle cluster rebuilds a drive in {rows['idle-rebuild']['seconds']:.1f} s."]
    return "\n".join(lines)


def run(options: argparse.Namespace, folder: pathlib.Path) -> None:
    result = program.Result(options, "scans", markdown)
    load = generator.Generator(generator.build(folder), options.client_cpus)
    setup = result.setup(folder, NODES * clusters.DRIVES_EACH, NODES)

    def keep(name: str, row: Json) -> None:
        result.keep(name, row)
        print(name, row, file=sys.stderr, flush=True)

    for name in (name for name in BESIDE_MINIO if name in options.rows):
        keep(name, beside_minio(options, setup, load, name))
    if chosen := [name for name in conditions.ROWS if name in options.rows]:
        firn = new_firn(options, setup)
        try:
            cluster = conditions.Cluster(firn, load, fill(firn, load, round(DATASET_OBJECTS * options.scale)), folder)
            for name in chosen:
                keep(name, conditions.ROWS[name](cluster))
        finally:
            firn.remove()
    result.finish()


with program.scratch_folder() as scratch:
    run(parse(), scratch)
