"""Holds compactions in the middle, and waits for automatic jobs."""

import pathlib
import shlex

from harness.server import FirnServer, find_binary
from harness.table_admin import Json, TableAdmin, wait_for
from harness.table_writer import TableWriter


class WorkerGate:
    """Replaces a server's worker with a script that waits while the gate is closed. Create it before the start."""

    def __init__(self, server: FirnServer) -> None:
        self.closed = server.root / "gate-closed"
        self.arrivals = server.root / "gate-arrivals"
        self.arrivals.touch()
        worker = find_binary().parent.parent / "lib" / "firn" / "firn-table-worker"
        script = server.root / "gated-worker"
        closed, arrivals, program = (shlex.quote(str(path)) for path in (self.closed, self.arrivals, worker))
        script.write_text(
            f"#!/bin/sh\necho $$ >> {arrivals}\n"
            f"while [ -e {closed} ] && [ -d /proc/$PPID ]; do /bin/sleep 0.05; done\n"
            f'exec {program} "$@"\n'
        )
        script.chmod(0o755)
        server.environment = server.environment | {"FIRN_TABLE_WORKER": str(script)}

    def close(self) -> None:
        self.closed.touch()

    def open(self) -> None:
        self.closed.unlink(missing_ok=True)

    def started(self) -> int:
        """The number of workers that the server has started."""
        return len(self.arrivals.read_text().split())

    def holds_a_job(self) -> bool:
        return any(pathlib.Path("/proc", pid).exists() for pid in self.arrivals.read_text().split())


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


def await_checked(admin: TableAdmin, table: str) -> Json:
    """The output of `show` once the scheduler has dealt with all commits and policy changes so far."""

    def settled() -> Json:
        shown = admin.show(table)
        due = [job["due_unix_ms"] for job in shown["jobs"].values() if job["due_unix_ms"]]
        busy = shown["check_unix_ms"] or shown["running"] or any(time <= shown["now_unix_ms"] for time in due)
        return {} if busy else shown

    return wait_for(settled)
