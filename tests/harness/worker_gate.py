"""A wrapper around firn-table-worker that can hold a job after it has read the table and before it commits."""

import contextlib
import pathlib
import shlex
from collections.abc import Iterator

from harness.server import FirnServer, find_binary
from harness.table_admin import Json, TableAdmin, wait_for

SCRIPT = """#!/bin/sh
cd {folder} || exit 1
echo $$ >> starts
while [ -e closed ] && [ -d /proc/$PPID ]; do /bin/sleep 0.02; done
exec {worker} "$@"
"""


class WorkerGate:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        folder.mkdir(parents=True, exist_ok=True)
        worker = pathlib.Path(find_binary()).resolve().parent.parent / "lib/firn/firn-table-worker"
        program = folder / "worker"
        program.write_text(SCRIPT.format(folder=shlex.quote(str(folder)), worker=shlex.quote(str(worker))))
        program.chmod(0o755)
        (folder / "starts").touch()
        self.environment = {"FIRN_TABLE_WORKER": str(program)}

    @classmethod
    def of(cls, server: FirnServer) -> "WorkerGate":
        """Call it before the server starts."""
        gate = cls(server.root / "gate")
        server.environment = server.environment | gate.environment
        return gate

    def close(self) -> None:
        (self.folder / "closed").touch()

    def open(self) -> None:
        (self.folder / "closed").unlink(missing_ok=True)

    def pids(self) -> list[str]:
        return (self.folder / "starts").read_text().split()

    def starts(self) -> int:
        """The number of worker processes so far."""
        return len(self.pids())

    def holds_a_job(self) -> bool:
        return any(pathlib.Path("/proc", pid).exists() for pid in self.pids())

    @contextlib.contextmanager
    def holding(self, admin: TableAdmin, table: str, job: str = "compact", **options: str) -> Iterator[Json]:
        """Runs the block while the job waits for its worker. The yielded dict then receives the job's result."""
        self.close()
        result: Json = {}
        try:
            before = self.starts()
            request = admin.start(job, table, **options)
            wait_for(lambda: self.starts() > before)
            yield result
        finally:
            self.open()
        result |= admin.wait(request)
