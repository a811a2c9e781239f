"""Many busy tables, and one table with many files."""

import pathlib
from collections.abc import Iterator

from harness.table_writer import TableWriter
from size.meter import SizedServer, apply_counts
from tables import growth, inputs
from tables.meter import WAREHOUSE, Figures

COMMITS_EACH = 10


def run_tables(folder: pathlib.Path, count: int) -> Iterator[tuple[str, Figures]]:
    """The tables take turns, so that each commit meets another one. Then maintenance finds all of them due."""
    with SizedServer(folder) as server:
        table, content = TableWriter(server.firnd, WAREHOUSE), growth.one_row("r")
        server.admin.policy(WAREHOUSE, managed="on")
        prepared = {}
        for table.name in (f"t{number}" for number in range(count)):
            table.create()
            batches = [[table.raw_file(content[0], **content[1])] for _ in range(COMMITS_EACH)]
            prepared[table.name] = inputs.prepare_appends(table, batches)

        def commit() -> None:
            for turn in range(COMMITS_EACH):
                for table.name, requests in prepared.items():
                    inputs.send_appends(table, [requests[turn]])

        def load() -> None:
            for table.name in prepared:
                table.refresh()

        def is_compacted() -> bool:
            runs = server.firnd.metrics().get('firn_table_jobs_total{job_name="compact",outcome="changed"}', 0)
            return bool(runs >= count)

        yield "commit", server.step(count * COMMITS_EACH, commit)
        yield "loadTable", server.step(count, load)
        yield "maintenance, each table", server.start_step(count, is_compacted, FIRN_TABLE_MAINTENANCE="auto",
                                                           FIRN_TABLE_DELAY="1s")
        yield "start after kill -9", server.start_step(1, FIRN_TABLE_DELAY="20s")
        yield "status", server.repeat(20, lambda: server.get("status"))
        yield "usage", server.repeat(20, lambda: server.get("usage"))
        yield "table list, each table", server.step(count, lambda: server.admin.tables(WAREHOUSE))
        yield "table show", server.repeat(20, lambda: server.admin.show(f"{WAREHOUSE}/db.t0"))


def run_files(folder: pathlib.Path, count: int) -> Iterator[tuple[str, Figures]]:
    with SizedServer(folder) as server:
        applied: dict[float, float] = {}
        for step, measured in growth.large_table(server, count):
            yield f"{step}, each file", server.figures(measured["firn_cpu_s"], count, applied)
            applied = apply_counts(server.firnd)
