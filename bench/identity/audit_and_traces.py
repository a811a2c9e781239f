"""Measures the cost of the audit table and of tracing in a GET of 4 KiB.

The servers take turns, and each figure is the CPU time of the whole run, with the table workers and the last commit.
The table is compacted once, at the end. A second server without either feature shows the noise.

  PYTHONPATH=bench:tests build/venv/bin/python bench/identity/audit_and_traces.py
"""

import argparse
import contextlib
import os
import pathlib
import random
import tempfile
import time

from authorization import Subject

from harness.firn import Firn
from harness.server import find_binary
from harness.system_tables import AUDIT, load
from harness.traces import SpanReceiver
from lib import generator, processes

BASE, TABLE = "neither", "audit table"


def tree_seconds(subject: Subject) -> float:
    """With the children that have ended."""
    ticks = 0
    for pid in processes.tree(subject.server.process.pid):
        fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        ticks += sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def await_table(subject: Subject, rows: int) -> None:
    while int(load(subject.server, AUDIT).current_snapshot().summary["total-records"]) < rows:
        time.sleep(2)


def measure(subjects: dict[str, Subject], rounds: int, count: int) -> None:
    before = {name: tree_seconds(subject) for name, subject in subjects.items()}
    for _ in range(rounds):
        for subject in random.sample(list(subjects.values()), len(subjects)):
            subject.read(count)
    await_table(subjects[TABLE], rounds * count)
    spent = {name: tree_seconds(subject) - before[name] for name, subject in subjects.items()}
    Firn(subjects[TABLE].server).json("table", "compact", AUDIT)
    spent["and compaction"] = tree_seconds(subjects[TABLE]) - before[TABLE]
    for name, seconds in spent.items():
        print(f"{name:16}{seconds / rounds / count * 1e6:8.1f} µs{seconds / spent[BASE] - 1:+8.1%}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=40)
    parser.add_argument("--count", type=int, default=10_000, help="requests in each round")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as work, contextlib.ExitStack() as stack:
        receiver = stack.enter_context(contextlib.closing(SpanReceiver()))
        cpus = ",".join(map(str, sorted(os.sched_getaffinity(0))))
        reader = generator.Generator(generator.build(pathlib.Path(work)), cpus)
        rows = {BASE: [], "neither, again": [], TABLE: ["--audit-table", AUDIT, "--table-maintenance", "manual"],
                "1 % traced": ["--trace-url", receiver.url, "--trace-percent", "1"]}
        subjects = {name: Subject(pathlib.Path(work) / str(number), find_binary(), 0, reader)
                    for number, name in enumerate(rows)}
        for name, subject in subjects.items():
            subject.server.flags += rows[name]
            stack.callback(subject.server.kill)
            subject.fill()
        measure(subjects, arguments.rounds, arguments.count)


if __name__ == "__main__":
    main()
