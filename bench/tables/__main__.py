"""Measures the Iceberg catalog and table maintenance. Prints each figure as it is measured."""

import argparse
import json
import os
import pathlib
import sys
import tempfile
import time

from lib import machine
from lib.result_format import format_result
from tables import catalog, clustering, compaction, growth, planning, rewriting, upserts

ROOT = pathlib.Path(__file__).resolve().parents[2]
PARTS = {
    "compaction": compaction.run,
    "rewriting": rewriting.run,
    "clustering": clustering.run,
    "upserts": upserts.run,
    "planning": planning.run,
    "catalog": catalog.run,
    "many-files": growth.run_files,
    "many-tables": growth.run_tables,
}


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench tables", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; all by default")
    parser.add_argument("--scale", type=float, default=1.0, help="multiplies the numbers of files, tables and requests")
    parser.add_argument("--alone", action="store_true", help="leave out the engines that Firn is compared with")
    parser.add_argument("--output", type=pathlib.Path, metavar="FILE", help="a JSON file, which keeps its other parts",
                        default=ROOT / "build" / "bench-results" / time.strftime("%Y%m%d-%H%M%S-tables.json"))
    options = parser.parse_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"no such part: {', '.join(sorted(unknown))}")
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    options.output.parent.mkdir(parents=True, exist_ok=True)
    results = json.loads(options.output.read_text()) if options.output.exists() else {}
    for part in options.parts or PARTS:
        setup = machine.describe(ROOT, []) | {"command": f"./dev bench tables {part}", "scale": options.scale}
        results[part] = {"setup": setup, "complete": False, "rows": {}}
        with tempfile.TemporaryDirectory(prefix="tables-", dir=ROOT / "build") as folder:
            for name, figures in PARTS[part](pathlib.Path(folder), options.scale, options.alone):
                row = {key: round(value, 3) if isinstance(value, float) else value for key, value in figures.items()}
                results[part]["rows"][name] = row | {"load": round(os.getloadavg()[0], 1)}
                print(f"{part} | {name} |", ", ".join(f"{key} {value}" for key, value in row.items()), flush=True)
                options.output.write_text(format_result(results))
        results[part]["complete"] = True
        options.output.write_text(format_result(results))
    print(options.output, file=sys.stderr)


main()
