"""Writes small files, and waits for automatic jobs."""

from harness.server import FirnServer
from harness.table_admin import Json, TableAdmin, wait_for
from harness.table_writer import TableWriter


def rows_of(first: int, count: int = 1) -> list[Json]:
    return [{"id": number} for number in range(first, first + count)]


def small_files(server: FirnServer, warehouse: str, name: str = "t", files: int = 10) -> TableWriter:
    """A new table with one commit of that many files. Ten reach the default threshold of compaction."""
    table = TableWriter(server, warehouse, name).create()
    table.commit([table.data_file(rows_of(number)) for number in range(files)])
    return table


def runs(admin: TableAdmin, table: TableWriter, job: str, outcome: str = "changed") -> list[Json]:
    history = admin.history(table.full_name)["history"]
    return [run for run in history if (run["job"], run["outcome"]) == (job, outcome)]


def await_run(admin: TableAdmin, table: TableWriter, job: str, outcome: str = "changed") -> Json:
    return wait_for(lambda: runs(admin, table, job, outcome), 90)[0]


def is_checked(shown: Json) -> bool:
    """Whether, by the output of `show`, the scheduler has dealt with all commits and policy changes so far."""
    due = [job["due_unix_ms"] for job in shown["jobs"].values() if job["due_unix_ms"]]
    return not (shown["check_unix_ms"] or shown["running"] or any(time <= shown["now_unix_ms"] for time in due))


def await_checked(admin: TableAdmin, table: str) -> Json:
    """An output of `show` for which `is_checked` holds."""
    return wait_for(lambda: shown if is_checked(shown := admin.show(table)) else {})
