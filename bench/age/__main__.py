"""Ages a store under a fast clock, and reports the figures that do not become flat.

Prints a sample for each period, and then the ratio of each figure's highest value to its lowest after the first tenth.
"""

import argparse
import os
import pathlib
import subprocess
import sys
import tempfile
import time

from age.run import Options, Sample, run
from lib import machine
from lib.result_format import format_result

ROOT = pathlib.Path(__file__).resolve().parents[2]
FLAT_RATIO_MAX = 1.2
# The ratio of smaller counts of rows means nothing.
ROWS_MIN = 100


def is_detail(name: str) -> bool:
    return ": rows " in name


def print_ratios(settled: list[Sample]) -> None:
    """A kind of metadata rows is listed only if it is not flat."""
    for name in sorted(settled[-1].keys() - {"commits", "day", "conflicts"}):
        values = [row.get(name, 0) for row in settled]
        ratio = max(values) / max(min(values), ROWS_MIN if is_detail(name) else 1)
        if ratio > FLAT_RATIO_MAX or not is_detail(name):
            print(f"{name:45} {ratio:6.2f}   first {values[0]:,.1f}, last {values[-1]:,.1f}")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench age", description=__doc__)
    parser.add_argument("--commits", type=int, default=200_000)
    parser.add_argument("--interval", type=int, default=160, metavar="SECONDS", help="between commits, by the clock")
    parser.add_argument("--samples", type=int, default=20)
    parser.add_argument("--restarts", type=int, default=3, help="kills and starts the server so often")
    parser.add_argument("--only-stream", action="store_true", help="one server with only the managed table")
    parser.add_argument("--drives", type=pathlib.Path, default=ROOT / "build", metavar="DIR",
                        help="where the servers keep their data")
    parser.add_argument("--output", type=pathlib.Path, metavar="FILE",
                        default=ROOT / "build" / "bench-results" / time.strftime("%Y%m%d-%H%M%S-age.json"))
    arguments = parser.parse_args()
    if not 0 <= arguments.restarts < arguments.samples <= arguments.commits // 2:
        parser.error("--samples must be above --restarts, and at most half of --commits")
    if arguments.interval < 1:
        parser.error("--interval must be at least 1")
    return arguments


def main() -> None:
    arguments = parse_arguments()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    options = Options(arguments.commits, arguments.interval, arguments.samples, arguments.restarts,
                      arguments.only_stream)
    setup = machine.describe(ROOT, []) | {"command": " ".join(["./dev bench age", *sys.argv[1:]])}
    arguments.output.parent.mkdir(parents=True, exist_ok=True)
    rows: dict[str, Sample] = {}
    with tempfile.TemporaryDirectory(prefix="age-", dir=arguments.drives) as folder:
        for sample in run(pathlib.Path(folder), options):
            row = rows[str(sample["commits"])] = {name: round(value, 2) for name, value in sample.items()}
            print(", ".join(f"{name} {value}" for name, value in row.items() if not is_detail(name)), flush=True)
            arguments.output.write_text(format_result({"setup": setup, "rows": rows}))
    print_ratios([row for row in rows.values() if row["commits"] > options.commits / 10])
    print(arguments.output, file=sys.stderr)
    # Matplotlib has a virtual environment of its own, whose interpreter ./dev names.
    if python := os.environ.get("CHART_PYTHON"):
        subprocess.run([python, "-m", "age.plot", arguments.output, arguments.output.with_suffix(".svg")], check=True)


main()
