"""Measures the steps of `./dev bench size`."""

import json
import pathlib
import re
import time
from collections.abc import Callable
from typing import Any

from harness.server import FirnServer
from lib import processes
from tables.meter import Figures, Server

# The caches of a node with 4 GiB, whatever this machine has. Packing and lifecycle run only when a step asks for them.
SETTINGS = {"FIRN_BODY_CACHE": "256MiB", "FIRN_METADATA_CACHE": "256MiB", "FIRN_PACK_AFTER": "0",
            "FIRN_LIFECYCLE_DAY": "1s"}
APPLY_BUCKET = re.compile(r'firn_metadata_apply_cpu_seconds_bucket\{le="(.*)"\}')
WAIT_SECONDS_MAX = 4 * 3600


def await_true(condition: Callable[[], object], poll_seconds: float = 1) -> None:
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError("a step does not end")
        time.sleep(poll_seconds)


def apply_counts(server: FirnServer) -> dict[float, float]:
    """The batches that took at most so many seconds."""
    return {float(bound[1]): count for name, count in server.metrics().items()
            if (bound := APPLY_BUCKET.fullmatch(name))}


def longest_apply_ms(before: dict[float, float], after: dict[float, float]) -> float:
    """An upper bound, from the histogram's buckets. 10,000 stands for all above the last."""
    added = {bound: count - before.get(bound, 0) for bound, count in after.items()}
    most = max(added.values(), default=0)
    return min([10, *(bound for bound, count in added.items() if count == most)]) * 1000 if most else 0


class SizedServer(Server):
    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder)
        self.firnd.with_console().environment |= SETTINGS

    def get(self, route: str) -> Any:
        response = self.firnd.wire(timeout=600).get(f"/firn/admin/v1/{route}")
        assert response.status == 200, response
        return json.loads(response.body)

    def figures(self, cpu_seconds: float, units: int, applied_before: dict[float, float]) -> Figures:
        status = processes.read(f"/proc/{self.firnd.process.pid}/status")
        return {"units": units, "cpu_us_each": cpu_seconds / units * 1e6,
                "peak_mb": processes.parse_status_bytes(status, "VmHWM") / 1e6,
                "apply_ms_max": longest_apply_ms(applied_before, apply_counts(self.firnd))}

    def step(self, units: int, work: Callable[[], object]) -> Figures:
        """The server's CPU time for `work` and all that follows from it, divided by `units`."""
        processes.reset_peak_rss(self.firnd.process.pid)
        applied = apply_counts(self.firnd)
        with self.window() as window:
            work()
        return self.figures(window["firn_cpu_s"], units, applied) | {"wall_s": window["wall_s"]}

    def repeat(self, count: int, request: Callable[[], object]) -> Figures:
        """For short requests. Leaves out the wait for rest, whose idle CPU time would hide theirs."""
        self.await_rest()
        processes.reset_peak_rss(self.firnd.process.pid)
        applied, cpu = apply_counts(self.firnd), self.cpu_seconds()
        for _ in range(count):
            request()
        return self.figures(self.cpu_seconds() - cpu, count, applied)

    def start_step(self, units: int, is_done: Callable[[], object] = lambda: True, **settings: str) -> Figures:
        """Kills the server and starts it with further settings. Counts its CPU time until it is done and at rest."""
        self.firnd.kill()
        self.firnd.environment |= settings
        began = time.monotonic()
        self.firnd.start(WAIT_SECONDS_MAX)
        await_true(is_done)
        wall_seconds = time.monotonic() - began
        self.await_rest()
        return self.figures(self.cpu_seconds(), units, {}) | {"wall_s": wall_seconds}
