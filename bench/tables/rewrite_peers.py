"""Rewrites Parquet files with DuckDB or delta-rs, and prints the cost as JSON. Runs as its own process."""

import dataclasses
import json
import os
import pathlib
import sys
import time
from collections.abc import Callable

import deltalake
import duckdb
import duckdb_ext

MEMORY_BYTES = 512 << 20
ZSTD_LEVEL = 3
TARGET_BYTES = 256 << 20


@dataclasses.dataclass
class Job:
    """delta-rs always works on the current folder."""

    peer: str
    sort_column: str
    inputs: list[str] = dataclasses.field(default_factory=lambda: ["*.parquet"])
    output: str = "output.parquet"
    settings: dict[str, str] = dataclasses.field(default_factory=dict)


def with_duckdb(job: Job) -> Callable[[], object]:
    db = duckdb.connect(config={"threads": 1, "memory_limit": f"{MEMORY_BYTES}B", "temp_directory": "spill",
                                "extension_directory": duckdb_ext.get_extension_dir(),
                                "autoinstall_known_extensions": False})
    db.execute("set enable_progress_bar = false; load httpfs")
    for name, value in job.settings.items():
        db.execute(f"set {name} = '{value}'")
    order = f"order by {job.sort_column}" if job.sort_column else ""
    return lambda: db.execute(f"copy (from read_parquet({job.inputs}) {order}) to '{job.output}' "
                              f"(compression zstd, compression_level {ZSTD_LEVEL})")


def with_delta_rs(job: Job) -> Callable[[], object]:
    """Its only order is a z-order, which is a sort if it has one column. Its memory is not limited."""
    deltalake.convert_to_deltalake(pathlib.Path.cwd())
    optimize = deltalake.DeltaTable(pathlib.Path.cwd()).optimize
    zstd = deltalake.WriterProperties(compression="ZSTD", compression_level=ZSTD_LEVEL)
    if job.sort_column:
        return lambda: optimize.z_order([job.sort_column], None, TARGET_BYTES, 1, writer_properties=zstd)
    return lambda: optimize.compact(None, TARGET_BYTES, 1, writer_properties=zstd)


PEERS = {"duckdb": with_duckdb, "delta-rs": with_delta_rs}


def main(job: Job) -> None:
    os.sched_setaffinity(0, [max(os.sched_getaffinity(0))])  # delta-rs starts a thread for each core.
    rewrite = PEERS[job.peer](job)
    before = time.process_time()
    rewrite()
    cpu_seconds = time.process_time() - before
    peak_kib = pathlib.Path("/proc/self/status").read_text().split("VmHWM:")[1].split()[0]
    print(json.dumps({"cpu_s": cpu_seconds, "peak_bytes": int(peak_kib) << 10}))


if __name__ == "__main__":
    main(Job(**json.load(sys.stdin)))
