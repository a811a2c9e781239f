"""Runs the workloads against one server under a fast clock, and samples what could grow."""

import dataclasses
import os
import pathlib
import statistics
from collections.abc import Iterator

from age.workloads import TimedStream, VersionedBucket
from harness.fast_clock import FastClock
from harness.server import FirnServer
from tables.meter import cpu_seconds

Sample = dict[str, float]
COMMITS_PER_OBJECT = 10


@dataclasses.dataclass
class Options:
    commits: int
    interval_seconds: int
    samples: int
    policy: dict[str, str]
    restarts: int = 0


def take_sample(server: FirnServer, stream: TimedStream) -> Sample:
    shown = stream.admin.show(stream.full_name)
    usage = {row["bucket"]: row for row in stream.admin.call("GET", "usage")["buckets"]}
    versioned = usage[VersionedBucket.NAME]
    return {
        "snapshots": shown["snapshots"],
        "metadata_file_bytes": shown["metadata_file_bytes"],
        "table_objects": usage[stream.warehouse]["objects"],
        "bytes_beside_data": usage[stream.warehouse]["bytes"] - shown["files"]["data_bytes"],
        "old_versions": versioned["noncurrent_versions"],
        "open_uploads": versioned["uploads"],
        "resident_bytes": server.resident_bytes(),
        "threads": len(os.listdir(f"/proc/{server.process.pid}/task")),
    }


def run(folder: pathlib.Path, options: Options) -> Iterator[Sample]:
    """Yields the means over each of `samples` equal periods. They hide the sawtooth of jobs that work in batches."""
    clock = FastClock(folder)
    environment = clock.environment | {"FIRN_TABLE_MAINTENANCE": "auto", "FIRN_TABLE_CPU": "6400"}
    server = FirnServer(folder / "firnd", environment=environment).start()
    period = options.commits // options.samples
    try:
        with clock.signing():
            stream, bucket = TimedStream(server, clock).create(), VersionedBucket(server)
            stream.admin.policy(stream.warehouse, **options.policy)
            for number in range(1, options.samples + 1):
                cpu, points = cpu_seconds(server.process.pid), []
                for commit in range(1, period + 1):
                    clock.advance(options.interval_seconds)
                    stream.step()
                    if commit % COMMITS_PER_OBJECT == 0:
                        bucket.step()
                    if commit % max(period // 7, 1) == 0:
                        points.append(take_sample(server, stream))
                yield {
                    "commits": number * period,
                    "day": number * period * options.interval_seconds / 86_400,
                    "cpu_ms_per_commit": (cpu_seconds(server.process.pid) - cpu) * 1000 / period,
                    "commit_request_cpu_ms": statistics.quantiles(stream.commit_seconds[-period:])[0] * 1000,
                    "largest_metadata_file_bytes": max(point["metadata_file_bytes"] for point in points),
                    "conflicts": stream.conflicts,
                } | {name: statistics.mean(point[name] for point in points) for name in points[0]}
                if options.restarts and number % max(options.samples // (options.restarts + 1), 1) == 0:
                    server.kill()
                    stream.connect(server.start())
            records = stream.admin.show(stream.full_name)["files"]["records"]
            assert records == stream.checkpoints, f"the table has {records} rows after {stream.checkpoints} commits"
    finally:
        server.kill()
