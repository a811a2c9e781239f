"""Ages a store under a fast clock: a managed table with a stream, and a versioned bucket with lifecycle rules.

Prints a sample for each period, and then the ratio of each figure's highest value to its lowest after the first tenth.
"""

import argparse
import os
import pathlib
import sys
import tempfile
import time

from age.run import Options, run
from lib import machine
from lib.result_format import format_result

ROOT = pathlib.Path(__file__).resolve().parents[2]


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench age", description=__doc__)
    parser.add_argument("--commits", type=int, default=200_000)
    parser.add_argument(
        "--interval", type=int, default=160, metavar="SECONDS", help="between commits, by the fast clock"
    )
    parser.add_argument("--samples", type=int, default=20)
    parser.add_argument("--restarts", type=int, default=0, help="kills and starts the server so often")
    parser.add_argument(
        "--output",
        type=pathlib.Path,
        metavar="FILE",
        default=ROOT / "build" / "bench-results" / time.strftime("%Y%m%d-%H%M%S-age.json"),
    )
    arguments = parser.parse_args()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    options = Options(arguments.commits, arguments.interval, arguments.samples, {"managed": "on"}, arguments.restarts)
    setup = machine.describe(ROOT, []) | {"command": " ".join(["./dev bench age", *sys.argv[1:]])}
    arguments.output.parent.mkdir(parents=True, exist_ok=True)
    rows: dict[str, dict[str, float]] = {}
    with tempfile.TemporaryDirectory(prefix="age-", dir=ROOT / "build") as folder:
        for sample in run(pathlib.Path(folder), options):
            row = rows[str(sample["commits"])] = {name: round(value, 2) for name, value in sample.items()}
            print(", ".join(f"{name} {value}" for name, value in row.items()), flush=True)
            arguments.output.write_text(format_result({"setup": setup, "rows": rows}))
    settled = [row for row in rows.values() if row["commits"] > options.commits / 10]
    for name in sorted(settled[0].keys() - {"commits", "day", "conflicts"}):
        values = [row[name] for row in settled]
        print(f"{name}: {max(values) / max(min(values), 1):.2f}")
    print(arguments.output, file=sys.stderr)


main()
