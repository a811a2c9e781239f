"""Measures a cluster, sites, replication rules, a tier and an import over links with a delay, beside MinIO."""

import argparse
import math
import os
import sys

from distance import links, nodes, report
from distance.stores import FIRN, MINIO, Stores
from lib import clusters, program

ROWS = {"cluster": nodes.cluster, "idle": nodes.idle, "sites": links.sites, "rules": links.rules, "tier": links.tier,
        "import": links.imports}


def parse() -> argparse.Namespace:
    parser = program.plain_parser("distance", __doc__, list(ROWS))
    parser.add_argument("--alone", action="store_true", help="without MinIO, except as the source of the import")
    options = parser.parse_intermixed_args()
    if not 0 < options.scale < math.inf:
        parser.error("--scale must be positive and finite")
    rejects_loopback = os.path.exists("/.dockerenv") and clusters.HOST == "127.0.0.1"
    if rejects_loopback and not options.alone and {"cluster", "idle"} & set(options.rows):
        parser.error("in a container, MinIO's cluster needs BENCH_NODE_HOST (see bench/README.md); or use --alone")
    return options


def main() -> None:
    options = parse()
    result = program.Result(options, "distance", report.markdown)
    os.environ |= {"FIRND": str(options.firnd.resolve()), "AWS_EC2_METADATA_DISABLED": "true"}
    with program.scratch_folder() as folder:
        for row in options.rows:
            for kind in [FIRN] if options.alone else [FIRN, MINIO]:
                with Stores(kind, folder, options.scale) as stores:
                    for name, value in ROWS[row](stores):
                        print(f"{row} | {name} | {kind}: {value:.2f}", file=sys.stderr, flush=True)
                        found = {"row": row, kind: round(value, 2), f"{kind}_load": round(os.getloadavg()[0], 1)}
                        result.keep(name, result.data["rows"].get(name, {}) | found)
    result.finish()


main()
