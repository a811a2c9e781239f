"""Runs the steady loads under a fast clock, and samples what could grow."""

import dataclasses
import os
import pathlib
import statistics
import time
from collections.abc import Iterator
from typing import Any

from harness.aged_store import WAREHOUSE, AgedStore
from harness.catalog import table_path
from harness.metadata_rows import count_rows
from harness.space import disk_usage
from harness.steady_loads import TimedStream
from harness.table_admin import TableAdmin
from lib import processes
from tables.meter import cpu_seconds

Sample = dict[str, float]
COMMITS_PER_OTHER_STEP = 50
NEW_TABLE_COMMITS = 20
# Java's writers merge their manifests at this number.
MANIFESTS_MAX = 100
# The scheduler then looks for work every second.
SETTINGS = {"FIRN_TABLE_DELAY": "10s"}
# Prime, so that the points do not keep step with a job that works in batches.
COMMITS_PER_POINT = 211


@dataclasses.dataclass
class Options:
    commits: int
    interval_seconds: int
    samples: int
    restarts: int
    only_stream: bool


def take_point(store: AgedStore) -> Sample:
    shown, usage = store.admin.show(store.stream.full_name), store.usage()
    point = {
        "snapshots": shown["snapshots"],
        "metadata_file_bytes": shown["metadata_file_bytes"],
        "bytes_beside_data": usage[WAREHOUSE]["bytes"] - shown["files"]["data_bytes"],
        "open_files": len(store.server.open_files()),
        "threads": len(os.listdir(f"/proc/{store.server.process.pid}/task")),
    }
    for bucket, row in usage.items():
        point[f"{bucket}: versions"] = row["objects"] + row["noncurrent_versions"] + row["uploads"]
    for name, server in store.servers.items():
        point[f"{name}: resident_bytes"] = server.resident_bytes()
    return point


def count_stored(store: AgedStore) -> Sample:
    """These figures cost too much for each point."""
    figures: Sample = {}
    for name, server in store.servers.items():
        figures[f"{name}: drive_bytes"] = disk_usage(*server.drives)
        rows = count_rows(server)
        figures[f"{name}: metadata_rows"] = rows.total()
        figures |= {f"{name}: rows {kind}": count for kind, count in rows.items()}
    return figures


def time_commits(store: AgedStore, stream: TimedStream) -> list[float]:
    """The list receives the server's CPU time during each commit request, which includes that of jobs beside it."""
    seconds, update = [], stream.update

    def timed(*updates: Any, **options: Any) -> None:
        before = processes.cpu_seconds(store.server.process.pid)
        update(*updates, **options)
        seconds.append(processes.cpu_seconds(store.server.process.pid) - before)

    stream.update = timed
    return seconds


def time_new_table(store: AgedStore) -> list[float]:
    """The same for a table with about ten snapshots, which is then purged."""
    stream = TimedStream(store.server, store.clock, WAREHOUSE, "new").create()
    seconds = time_commits(store, stream)
    for _ in range(NEW_TABLE_COMMITS):
        stream.step()
    TableAdmin(store.server).policy(stream.full_name, trash_retention="0s")
    stream.rest.ok("DELETE", table_path(stream.name) + "?purgeRequested=true")
    return seconds


def run_period(store: AgedStore, commits: int, interval_seconds: int) -> Sample:
    """Most figures are means, which hide the sawtooth of jobs that work in batches."""
    cpu = {name: cpu_seconds(server.process.pid) for name, server in store.servers.items()}
    own_cpu, points = time.process_time(), []
    for commit in range(1, commits + 1):
        store.clock.advance(interval_seconds)
        store.stream.await_compaction(MANIFESTS_MAX)
        store.stream.step()
        if store.stream.checkpoints % COMMITS_PER_OTHER_STEP == 0:
            store.step_other_loads()
        if commit % COMMITS_PER_POINT == 0 or commit == commits:
            points.append(take_point(store))
    sample = {name: statistics.mean(point.get(name, 0) for point in points) for name in points[-1]}
    sample["client_cpu_ms"] = (time.process_time() - own_cpu) * 1000 / commits
    sample["largest_metadata_file_bytes"] = max(point["metadata_file_bytes"] for point in points)
    for name, server in store.servers.items():
        sample[f"{name}: cpu_ms_per_commit"] = (cpu_seconds(server.process.pid) - cpu[name]) * 1000 / commits
    return sample


def run(folder: pathlib.Path, options: Options) -> Iterator[Sample]:
    """Yields a sample for each of `samples` equal periods."""
    period = options.commits // options.samples
    crashes = {options.samples * (number + 1) // (options.restarts + 1) for number in range(options.restarts)}
    with AgedStore(folder, options.only_stream, SETTINGS) as store:
        commit_seconds = time_commits(store, store.stream)
        for number in range(1, options.samples + 1):
            sample = run_period(store, period, options.interval_seconds)
            yield {
                "commits": number * period,
                "day": number * period * options.interval_seconds / 86_400,
                "conflicts": store.stream.conflicts,
                "commit_request_cpu_ms": statistics.quantiles(commit_seconds[-period:])[0] * 1000,
                "new_table_commit_request_cpu_ms": statistics.quantiles(time_new_table(store))[0] * 1000,
            } | sample | count_stored(store)
            if number in crashes:
                store.crash()
        store.check_rows()
