"""A firnd under measurement."""

import contextlib
import os
import pathlib
import shutil
import time
from collections.abc import Iterator
from typing import Any, Self

from harness.catalog import Rest
from harness.server import FirnServer
from harness.table_admin import TableAdmin
from lib import processes

Figures = dict[str, Any]

WAREHOUSE = "lake"
POLL_SECONDS = 0.25
REST_SECONDS = 0.5
REST_CPU_SHARE = 0.02
REST_WAIT_SECONDS_MAX = 900


def cpu_seconds(pid: int) -> float:
    """With the children that have ended, which are firnd's workers."""
    fields = processes.read(f"/proc/{pid}/stat").rsplit(")", 1)[1].split()
    return float(processes.cpu_seconds(pid)) + (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


class Server:
    """One process with six drives, a warehouse with the namespace `db`, and a budget of `cores` for its jobs."""

    def __init__(self, folder: pathlib.Path, automatic: bool = False, cores: int = 64) -> None:
        """With `automatic`, maintenance runs by itself, with the default budget."""
        environment = {"FIRN_TABLE_MAINTENANCE": "auto"} if automatic else {"FIRN_TABLE_CPU": str(100 * cores)}
        self.firnd = FirnServer(folder / "firnd", flags=["--metrics-public"], environment=environment)
        self.admin = TableAdmin(self.firnd)

    def __enter__(self) -> Self:
        self.firnd.start().client().create_bucket(Bucket=WAREHOUSE)
        Rest(self.firnd, WAREHOUSE).create_namespace("db")
        return self

    def __exit__(self, *_: object) -> None:
        self.firnd.kill()
        shutil.rmtree(self.firnd.root)

    def cpu_seconds(self) -> float:
        return cpu_seconds(self.firnd.process.pid)

    def worker_cpu_seconds(self) -> float:
        """Of the workers that have ended."""
        return self.cpu_seconds() - float(processes.cpu_seconds(self.firnd.process.pid))

    def written_bytes(self) -> int:
        lines = processes.read(f"/proc/{self.firnd.process.pid}/io").splitlines()
        return int(dict(line.split(": ") for line in lines)["write_bytes"])

    def sent_bytes(self) -> int:
        return int(self.firnd.metrics()["firn_s3_sent_bytes_total"])

    def worker_peak_bytes(self) -> int:
        """Since the server started."""
        return int(self.firnd.metrics().get("firn_table_worker_peak_resident_bytes", 0))

    def await_rest(self) -> None:
        deadline = time.monotonic() + REST_WAIT_SECONDS_MAX
        while time.monotonic() < deadline:
            before = self.cpu_seconds()
            time.sleep(REST_SECONDS)
            if self.cpu_seconds() - before < REST_SECONDS * REST_CPU_SHARE:
                return
        raise TimeoutError("firnd does not come to rest")

    @contextlib.contextmanager
    def window(self) -> Iterator[Figures]:
        """Adds what the server spent on the block to the figures that it yields, background work included."""
        self.await_rest()
        figures: Figures = {}
        cpu, written, began = self.cpu_seconds(), self.written_bytes(), time.monotonic()
        yield figures
        figures["wall_s"] = time.monotonic() - began
        self.await_rest()
        figures |= {"firn_cpu_s": self.cpu_seconds() - cpu, "written_bytes": self.written_bytes() - written}

    def job(self, name: str, table: str, poll_seconds: float = POLL_SECONDS, **options: str | int) -> Figures:
        """Runs a job that must not fail, and returns its counts. Polls seldom, because polls cost the server CPU."""
        request = self.admin.start(name, table, **options)
        while True:
            time.sleep(poll_seconds)
            if result := self.admin.poll(request).get("result"):
                assert result["outcome"] != "failed" and not result["skipped"], result
                return dict(result["counts"])
