"""Many empty, managed tables."""

import concurrent.futures
import json
import pathlib
import random
import time
from collections.abc import Iterator
from typing import Any

from harness.catalog import Rest, set_property, table_path
from harness.firn import Firn
from harness.table_reader import Objects
from harness.table_writer import column
from size.meter import SizedServer
from tables.meter import WAREHOUSE, Figures

TABLES_PER_NAMESPACE = 1000
CLIENTS = 16
SAMPLED_TABLES = 2000
IDLE_SECONDS = 60  # The period of the health checks.
STATUS_REUSE_SECONDS = 15  # A status may reuse the result of a check for so long.
SCHEMA = {"type": "struct", "fields": [column(number, f"column_{number}", "string") for number in range(1, 21)]}

Request = tuple[str, str, Any]  # The method, the path below the warehouse, and the body.


def send_all(server: SizedServer, requests: list[Request]) -> None:
    token = Rest(server.firnd, WAREHOUSE).session.headers["Authorization"]
    headers = {"host": server.firnd.address, "authorization": token}

    def send_share(client: int) -> None:
        connection = Objects(server.firnd)
        for method, path, body in requests[client::CLIENTS]:
            status, content = connection.request(method, f"/_iceberg/v1/{WAREHOUSE}/{path}", headers,
                                                 json.dumps(body).encode() if body else b"")
            assert status == 200, content

    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(send_share, range(CLIENTS)))


def run(folder: pathlib.Path, count: int) -> Iterator[tuple[str, Figures]]:
    tables = [(f"t{number}", f"n{number // TABLES_PER_NAMESPACE}") for number in range(count)]
    sample = [table_path(*table) for table in random.Random(0).sample(tables, min(count, SAMPLED_TABLES))]
    with SizedServer(folder) as server:
        def step(requests: list[Request]) -> Figures:
            return server.step(len(requests), lambda: send_all(server, requests))

        def status() -> None:
            Firn(server.firnd).run("status")

        def is_checked() -> bool:
            metrics = server.firnd.metrics()
            runs = metrics.get('firn_table_jobs_total{job_name="compact",outcome="unchanged"}', 0)
            return bool(runs >= count and not metrics["firn_table_jobs_running"])

        server.admin.policy(WAREHOUSE, managed="on")
        send_all(server, [("POST", "namespaces", {"namespace": [name]}) for _, name in tables[::TABLES_PER_NAMESPACE]])
        yield "create", step([("POST", f"namespaces/{namespace}/tables", {"name": name, "schema": SCHEMA})
                              for name, namespace in tables])
        yield "first check", server.start_step(count, is_checked, FIRN_TABLE_MAINTENANCE="auto", FIRN_TABLE_JOBS="8")
        yield "loadTable", step([("GET", path, None) for path in sample])
        yield "table list, each table", server.step(count, lambda: server.admin.tables(WAREHOUSE))
        status()
        time.sleep(STATUS_REUSE_SECONDS)
        yield "firn status", server.repeat(1, status)
        yield "firn status, repeated", server.repeat(10, status)
        yield "an idle second", server.repeat(IDLE_SECONDS, lambda: time.sleep(1))
        # Last, because each commit leads to another check after the delay.
        yield "commit", step([("POST", path, set_property("owner")) for path in sample])
