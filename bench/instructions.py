#!/usr/bin/env python3
"""Compares the user-space instructions per request of two builds of firnd, counted by callgrind.

  bench/instructions.py BEFORE AFTER

Counts hardly depend on the machine's load, so they show differences that are too small for CPU time. The kernel's work
is not counted. Batch sizes and RocksDB's random skip lists change a write's count by up to 6 %, so name each build
several times to see the spread. Needs valgrind and Go.
"""

import argparse
import dataclasses
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import time

from lib import generator
from lib.workloads import KIB, MIB

BUCKET = "plain"
OBJECTS = 2000
IDLE_S = 10
START_S = 300
Options = dict[str, str | int]
MIDDLE: Options = {"prefix": "64k/", "size": 64 * KIB, "count": 800, "objects": 800}
MEGA: Options = {"prefix": "1m/", "size": MIB, "count": 96, "objects": 96, "conc": 1}
LARGE: Options = {"prefix": "64m/", "size": 64 * MIB, "count": 2, "objects": 2, "conc": 1}
# In this order: later rows read and delete what earlier ones wrote.
ROWS: dict[str, Options] = {
    "put-4k": {"op": "put", "count": OBJECTS},
    "put-4k-overwrite": {"op": "put", "count": OBJECTS},
    "get-4k": {"op": "get", "count": OBJECTS, "order": "each"},
    "head-4k": {"op": "head", "count": OBJECTS, "order": "each"},
    "list-flat": {"op": "list", "count": 10, "conc": 1},
    "delete": {"op": "delete", "count": OBJECTS // 2, "order": "each"},
    "delete-batch": {"op": "delete-batch", "count": 1, "conc": 1, "base": OBJECTS // 2, "objects": OBJECTS // 2},
    "put-64k": {**MIDDLE, "op": "put"},
    "get-64k": {**MIDDLE, "op": "get", "order": "each"},
    "put-1m": {**MEGA, "op": "put"},
    "get-1m": {**MEGA, "op": "get", "order": "each"},
    **{f"put-1m-{checksum}": {**MEGA, "op": "put", "prefix": f"{checksum}/", "payload": checksum}
       for checksum in ("sha256", "crc32", "crc64nvme")},
    "put-64m": {**LARGE, "op": "put"},
    "multipart-crc": {**LARGE, "op": "multipart", "prefix": "parts/", "part": 16 * MIB, "payload": "crc32-trailer"},
    "get-64m": {**LARGE, "op": "get", "order": "each"},
    "range-64k": {**LARGE, "op": "range", "order": "each", "range": 64 * KIB, "count": 1024},
    "range-1m": {**LARGE, "op": "range", "order": "each", "range": MIB, "count": 128, "prefix": "parts/"},
    "copy-64m": {**LARGE, "op": "copy", "count": 200, "copy-prefix": "copies/"},
}


@dataclasses.dataclass
class Server:
    """The members that the generator reads."""

    address: str
    name: str = "firnd"
    access: str = "bench-user"
    secret: str = "bench-password"
    tls: bool = False


class Counter:
    """Reads callgrind's count of one process."""

    def __init__(self, pid: int, folder: pathlib.Path) -> None:
        self._pid, self._folder, self._dumps = pid, folder, 0
        self._since = time.monotonic()
        self._send("instrumentation", "on")

    def _send(self, *command: str) -> None:
        subprocess.run(["vgdb", f"--pid={self._pid}", *command], check=True, capture_output=True)

    def take(self, label: str) -> tuple[int, float]:
        """The instructions and seconds since the last call."""
        self._send("dump", label)
        self._dumps += 1
        text = (self._folder / f"callgrind.{self._dumps}").read_text()
        seconds = time.monotonic() - self._since
        self._since += seconds
        return int(re.findall(r"^totals: (\d+)", text, re.MULTILINE)[-1]), seconds


def await_start(process: subprocess.Popen[bytes], load: generator.Generator, server: Server) -> None:
    deadline = time.monotonic() + START_S
    while load.run(server, BUCKET, op="bucket", count=1, conc=1)["errors"]:
        if process.poll() is not None or time.monotonic() > deadline:
            raise SystemExit("firnd did not start")
        time.sleep(1)


def count_rows(counter: Counter, load: generator.Generator, server: Server) -> dict[str, float]:
    """Instructions per request, without those that the idle server would have spent in the same time."""
    for operation in ("put", "get", "head", "delete"):
        load.must(server, BUCKET, op=operation, count=64, conc=16, prefix="warm/", order="each")
    counter.take("warm-up")
    time.sleep(IDLE_S)
    idle, idle_seconds = counter.take("idle")
    counts = {}
    for name, options in ROWS.items():
        load.must(server, BUCKET, **{"conc": 16, **options})
        instructions, seconds = counter.take(name)
        counts[name] = (instructions - idle / idle_seconds * seconds) / int(options["count"])
    return {**counts, "idle second": idle / idle_seconds}


def measure(binary: pathlib.Path, load: generator.Generator, folder: pathlib.Path) -> dict[str, float]:
    folder.mkdir(parents=True)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        server = Server(f"127.0.0.1:{probe.getsockname()[1]}")
    with tempfile.TemporaryDirectory() as data, (folder / "log").open("w") as log:
        drives = [pathlib.Path(data, f"d{i}") for i in range(6)]
        for drive in drives:
            drive.mkdir()
        # Valgrind 3.19 cannot read the DWARF 5 that clang writes.
        subprocess.run(["strip", "--strip-debug", "-o", f"{data}/firnd", binary], check=True)
        command = ["valgrind", "--tool=callgrind", "--instr-atstart=no", f"--callgrind-out-file={folder}/callgrind",
                   f"{data}/firnd", "--listen", server.address, "--io-backend", "threads", "--io-threads", "1",
                   "--drives", *map(str, drives)]
        environment = {**os.environ, "FIRN_ROOT_USER": server.access, "FIRN_ROOT_PASSWORD": server.secret,
                       "LD_LIBRARY_PATH": str(binary.resolve().parents[1] / "lib/firn")}
        with subprocess.Popen(command, env=environment, stdout=log, stderr=log) as process:
            try:
                await_start(process, load, server)
                return count_rows(Counter(process.pid, folder), load, server)
            finally:
                process.terminate()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path, nargs="+", help="the first is the base of the comparison")
    parser.add_argument("--profiles", type=pathlib.Path, help="a new folder in which to keep callgrind's files")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as work:
        cpus = ",".join(map(str, sorted(os.sched_getaffinity(0))))
        load = generator.Generator(generator.build(pathlib.Path(work)), cpus)
        profiles = arguments.profiles or pathlib.Path(work)
        results = [measure(binary, load, profiles / str(i)) for i, binary in enumerate(arguments.binaries)]
    for name, base in results[0].items():
        others = "".join(f"{each[name]:14,.0f} {each[name] / base - 1:+7.1%}" for each in results[1:])
        print(f"{name:18}{base:14,.0f}{others}")


if __name__ == "__main__":
    main()
