"""A server whose automatic compactions a test starts one at a time."""

import contextlib
import itertools
import time

from harness.compaction import new_table
from harness.table_admin import AUTOMATIC, TableAdmin, wait_for
from harness.worker_gate import WorkerGate


class Automatic:
    def __init__(self, folder, start_server):
        self.gate = WorkerGate(folder / "gate")
        self.server = start_server(AUTOMATIC | self.gate.environment)
        self.admin = TableAdmin(self.server)
        self.days = itertools.count(1)

    def table(self, format_version=2, options=None, **policy):
        """Compaction is off until `run`."""
        table = new_table(self.server, format_version, **(options or {}))
        self.admin.policy(table.full_name, compaction="off", **policy)
        return table

    def last_run(self, table):
        return self.admin.show(table.full_name)["jobs"]["compact"]["last"]

    def run(self, table):
        """The result of an automatic run on the table as it is now."""
        history, now_ms = self.admin.history(table.full_name)["history"], int(time.time() * 1000)
        # Any change of the policy starts a run, but the scheduler may not have seen that compaction was off.
        self.admin.policy(table.full_name, compaction="default", trash_retention=f"{next(self.days)}d")
        result = wait_for(lambda: (found := self.last_run(table)) and found["started_unix_ms"] >= now_ms and found)
        self.admin.policy(table.full_name, compaction="off")
        # A run that commits causes another one, which finds nothing to do.
        new = [each for each in self.admin.history(table.full_name)["history"] if each not in history]
        return next((each for each in new if each["outcome"] == "changed"), result)


@contextlib.contextmanager
def backdated(table, seconds):
    """The table's commits in the block seem that old."""
    written = table.new_snapshot
    table.new_snapshot = lambda *arguments: written(*arguments) | {"timestamp-ms": int((time.time() - seconds) * 1000)}
    try:
        yield
    finally:
        del table.new_snapshot
