"""The CPU time for each file of a large table, and for each table of a large warehouse, at two sizes."""

import pathlib
import time
from collections.abc import Callable, Iterator

import pyarrow

from harness.catalog import Rest
from harness.table_writer import COLUMNS, TableWriter, arrow_schema
from tables import inputs
from tables.meter import WAREHOUSE, Figures, Server

FILE_COUNTS = (10_000, 100_000)
FILES_PER_COMMIT = FILES_PER_PARTITION = 1000
TABLE_COUNTS = (1000, 10_000)
SAMPLED_TABLES = 100
SAMPLE_POLL_SECONDS = 0.05
IDLE_SECONDS = 60


def one_row(region: str) -> inputs.Content:
    rows = pyarrow.Table.from_pylist([{"id": 1, "region": region, "value": "value"}], arrow_schema(COLUMNS))
    return inputs.content_of(rows, COLUMNS)


def per_unit(server: Server, units: int, work: Callable[[], object]) -> Figures:
    with server.window() as figures:
        result = work()
    counts = {"counts": result} if isinstance(result, dict) and "files_removed" in result else {}
    return figures | counts | {"cpu_us_each": figures["firn_cpu_s"] / units * 1e6}


def large_table(server: Server, count: int) -> Iterator[tuple[str, Figures]]:
    """Every commit adds files to every partition, so each manifest has files of each."""
    table = TableWriter(server.firnd, WAREHOUSE).create(partition_by=["region"])
    regions = [f"r{number}" for number in range(max(1, count // FILES_PER_PARTITION))]
    contents = [one_row(region) for region in regions] * (count // len(regions))
    stored = inputs.upload(table, server.firnd, contents, [(0, (region,)) for region in regions])
    requests = inputs.prepare_appends(table, inputs.batched(stored, FILES_PER_COMMIT))
    name = table.full_name
    yield "commit", per_unit(server, count, lambda: inputs.send_appends(table, requests))
    yield "show", per_unit(server, count, lambda: server.admin.show(name))
    yield "orphans", per_unit(server, count, lambda: server.job("orphans", name))
    compacted = per_unit(server, count, lambda: server.job("compact", name))
    assert sum(file.fields["record_count"] for file in table.files()) == len(stored) > len(table.files())
    yield "compact", compacted | {"worker_peak_bytes": server.worker_peak_bytes()}
    yield "expire", per_unit(server, count, lambda: server.job("expire", name, older_than="0s", retain_last=1))


def large_warehouse(server: Server, count: int) -> Iterator[tuple[str, Figures]]:
    """Each table has one snapshot. The sampled ones get four more, so that their jobs have work."""
    table, content = TableWriter(server.firnd, WAREHOUSE), one_row("r")
    names = [f"t{number}" for number in range(count)]
    created: dict[str, Figures] = {}
    requests: dict[str, list[Figures]] = {}
    sample = names[:: max(1, count // SAMPLED_TABLES)]

    def create() -> None:
        for table.name in names:
            created[table.name] = table.create().metadata

    def commit() -> None:
        for table.name in names:
            inputs.send_appends(table, requests[table.name])

    def each_sampled(job: str, **options: str | int) -> None:
        for name in sample:
            server.job(job, f"{WAREHOUSE}/db.{name}", SAMPLE_POLL_SECONDS, **options)

    yield "create", per_unit(server, count, create)
    for name, table.metadata in created.items():
        batches = [[table.raw_file(content[0], **content[1])] for _ in range(5 if name in sample else 1)]
        requests[name] = inputs.prepare_appends(table, batches)
    yield "commit", per_unit(server, sum(map(len, requests.values())), commit)
    rest, admin = Rest(server.firnd, WAREHOUSE), server.admin
    yield "listTables", per_unit(server, 5 * count, lambda: [rest.ok("GET", "namespaces/db/tables") for _ in range(5)])
    yield "list", per_unit(server, count, lambda: admin.tables(WAREHOUSE))
    yield "show", per_unit(server, len(sample), lambda: [admin.show(f"{WAREHOUSE}/db.{name}") for name in sample])
    yield "compact", per_unit(server, len(sample), lambda: each_sampled("compact"))
    yield "expire", per_unit(server, len(sample), lambda: each_sampled("expire", older_than="0s", retain_last=1))
    yield from scheduler(server, count)


def scheduler(server: Server, count: int) -> Iterator[tuple[str, Figures]]:
    """Restarts the server with automatic jobs. Every table is due once, and then none."""
    server.firnd.stop()
    server.firnd.environment |= {"FIRN_TABLE_MAINTENANCE": "auto"}
    server.firnd.start()
    while True:  # The scheduler may pause between batches of tables.
        server.await_rest()
        before = server.cpu_seconds()
        idle = per_unit(server, count, lambda: time.sleep(IDLE_SECONDS))
        if idle["firn_cpu_s"] < IDLE_SECONDS * 0.02:
            break
    yield "start and first pass", {"firn_cpu_s": before, "cpu_us_each": before / count * 1e6}
    yield "idle minute", idle


def run_files(folder: pathlib.Path, scale: float, _: bool) -> Iterator[tuple[str, Figures]]:
    for count in (round(each * scale) for each in FILE_COUNTS):
        with Server(folder) as server:
            yield from ((f"{step}: {count} files", figures) for step, figures in large_table(server, count))


def run_tables(folder: pathlib.Path, scale: float, _: bool) -> Iterator[tuple[str, Figures]]:
    for count in (round(each * scale) for each in TABLE_COUNTS):
        with Server(folder) as server:
            yield from ((f"{step}: {count} tables", figures) for step, figures in large_warehouse(server, count))
