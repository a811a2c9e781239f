"""Streams small commits into an Iceberg table, and shows its file count and a query's time before and after compaction.

Runs a firnd of its own in a temporary folder.
"""

import argparse
import contextlib
import os
import pathlib
import random
import secrets
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator

import pyarrow
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.table import Table

ROWS_PER_COMMIT = 500
SCHEMA = pyarrow.schema([("id", pyarrow.int64()), ("city", pyarrow.string()), ("cents", pyarrow.int64())])
CITIES = ["Accra", "Lima", "Oslo", "Perth", "Pune"]
USER, PASSWORD = "demo", secrets.token_hex(16)
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith(("FIRN_", "MINIO_"))} | {
    "FIRN_ROOT_USER": USER,
    "FIRN_ROOT_PASSWORD": PASSWORD,
}


def is_ready(endpoint: str) -> bool:
    try:
        with urllib.request.urlopen(f"{endpoint}/firn/health/ready", timeout=2):
            return True
    except OSError:
        return False


@contextlib.contextmanager
def running_server(firnd: pathlib.Path) -> Iterator[str]:
    """Yields the endpoint. Automatic compaction is off, so that the small files pile up."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{probe.getsockname()[1]}"
    settings = {"FIRN_TABLE_MAINTENANCE": "manual", "FIRN_DEFAULT_BUCKETS": "lake"}
    with tempfile.TemporaryDirectory(prefix="firn-demo-") as folder, tempfile.TemporaryFile("w+") as log:
        command = [str(firnd.resolve()), "--listen", address]
        server = subprocess.Popen(command, cwd=folder, env=ENVIRONMENT | settings, stdout=log, stderr=log)
        try:
            while not is_ready(f"http://{address}"):
                if server.poll() is not None:
                    log.seek(0)
                    sys.exit(f"firnd did not start:\n{log.read()}")
                time.sleep(0.1)
            yield f"http://{address}"
        finally:
            server.terminate()
            server.wait()


def stream(table: Table, commits: int) -> None:
    for commit in range(commits):
        ids = range(commit * ROWS_PER_COMMIT, (commit + 1) * ROWS_PER_COMMIT)
        rows = [{"id": i, "city": random.choice(CITIES), "cents": random.randrange(10_000)} for i in ids]
        table.append(pyarrow.Table.from_pylist(rows, SCHEMA))
        if sys.stdout.isatty():
            print(f"  {commit + 1} of {commits}", end="\r", flush=True)


def measure(table: Table, label: str) -> tuple[int, int]:
    """Prints the best of three runs of the query. Returns its row count and sum."""
    table.refresh()
    seconds = []
    for _ in range(3):
        start = time.monotonic()
        cents = table.scan(row_filter="city = 'Oslo'", selected_fields=("cents",)).to_arrow()["cents"]
        seconds.append(time.monotonic() - start)
    files, total = len(list(table.scan().plan_files())), sum(cents.to_pylist())
    print(
        f"{label}: data files {files}, query {min(seconds) * 1000:.0f} ms ({len(cents)} rows, sum {total})", flush=True
    )
    return len(cents), total


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev demo", description=__doc__)
    parser.add_argument("--commits", type=int, default=200)
    parser.add_argument("--firnd", type=pathlib.Path, required=True, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    with running_server(arguments.firnd) as endpoint:
        settings = {
            "credential": f"{USER}:{PASSWORD}",
            "oauth2-server-uri": f"{endpoint}/_iceberg/v1/oauth/tokens",
            "s3.access-key-id": USER,
            "s3.secret-access-key": PASSWORD,
        }
        catalog = RestCatalog("firn", uri=f"{endpoint}/_iceberg", warehouse="lake", **settings)
        catalog.create_namespace("db")
        table = catalog.create_table("db.sales", schema=SCHEMA)
        print(f"PyIceberg writes {arguments.commits} commits of {ROWS_PER_COMMIT} rows to lake/db.sales", flush=True)
        stream(table, arguments.commits)
        before = measure(table, "Before")
        print("\n$ firn table compact lake/db.sales", flush=True)
        firn = [str(arguments.firnd.with_name("firn")), "--endpoint", endpoint]
        subprocess.run([*firn, "table", "compact", "lake/db.sales"], env=ENVIRONMENT, check=True)
        print()
        if measure(table, "After") != before:
            sys.exit("The query's result changed.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
