"""Runs the whole server at a size and at ten times that size, and compares the cost for each object or request."""

import argparse
import json
import math
import os
import pathlib
import sys
import tempfile
import time
from typing import Any

from lib import drives, machine
from lib.result_format import format_result
from size import many_tables, objects, versions, warehouse

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Each with its smaller size.
PARTS = {"objects": (objects.run, 1_000_000), "tables": (warehouse.run_tables, 300),
         "many-tables": (many_tables.run, 10_000), "files": (warehouse.run_files, 10_000),
         "versions": (versions.run, 10_000)}
FACTOR = 10
SCALE_MIN = 0.01


def print_table(part: str, sizes: tuple[int, int], rows: dict[str, dict[str, Any]]) -> None:
    """Markdown. Memory and the apply pause are those of the larger size."""
    print(f"\n| {part}, CPU µs | {sizes[0]:,} | {sizes[1]:,} | Ratio | Peak memory (MB) | Longest apply (ms) |")
    print("|---|--:|--:|--:|--:|--:|")
    for step, row in rows.items():
        small, large = (row[str(size)] for size in sizes)
        memory = f"{large['peak_mb']:,.0f}" if "peak_mb" in large else ""
        pause = f"≤ {large['apply_ms_max']:g}" if large.get("apply_ms_max") else ""
        costs = small["cpu_us_each"], large["cpu_us_each"]
        print(f"| {step} | {costs[0]:,.1f} | {costs[1]:,.1f} | {costs[1] / costs[0]:.2f} | {memory} | {pause} |")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench size", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; all by default")
    parser.add_argument("--scale", type=float, default=1.0, help=f"multiplies both sizes; at least {SCALE_MIN}")
    parser.add_argument("--drives", type=pathlib.Path, metavar="DIR", default=ROOT / "build",
                        help="where the server's data goes; a tmpfs shortens the run")
    parser.add_argument("--output", type=pathlib.Path, metavar="FILE", help="a JSON file, which keeps its other parts",
                        default=ROOT / "build" / "bench-results" / time.strftime("%Y%m%d-%H%M%S-size.json"))
    options = parser.parse_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"no such part: {', '.join(sorted(unknown))}")
    if not SCALE_MIN <= options.scale < math.inf:
        parser.error(f"--scale must be finite, and at least {SCALE_MIN}")
    return options


def main() -> None:
    options = parse_arguments()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    options.output.parent.mkdir(parents=True, exist_ok=True)
    options.output.touch()
    results = json.loads(options.output.read_text() or "{}")
    for part in options.parts or PARTS:
        run, smaller = PARTS[part]
        sizes = round(smaller * options.scale), round(smaller * options.scale) * FACTOR
        setup = machine.describe(ROOT, []) | {"command": f"./dev bench size {part}", "scale": options.scale}
        setup["file_system"] = drives.run("stat", "--file-system", "--format=%T", options.drives)
        rows: dict[str, dict[str, Any]] = {}
        results[part] = {"setup": setup, "complete": False, "rows": rows}
        for size in sizes:
            with tempfile.TemporaryDirectory(prefix="size-", dir=options.drives) as folder:
                for step, figures in run(pathlib.Path(folder), size):
                    row = rows.setdefault(step, {})[str(size)] = {key: round(each, 2) for key, each in figures.items()}
                    print(f"{size} {part} | {step} |", ", ".join(f"{key} {row[key]}" for key in row), flush=True)
                    options.output.write_text(format_result(results))
        results[part]["complete"] = True
        options.output.write_text(format_result(results))
        print_table(part, sizes, rows)
    print(options.output, file=sys.stderr)


main()
