"""The slowest tests of a run.

durations.py read REPORT [FOLDER]   prints the kind, seconds, file or suite, and name of each test; see count_tests.py
durations.py slowest FILE           prints the slowest tests of such lines
"""

import collections
import pathlib
import sys

from count_tests import cases_that_count

SHOWN = 15


def read(report: str, folder: str | None = None) -> None:
    kind = "Python" if pathlib.Path(report).name.startswith("pytest") else "C++"
    for case in cases_that_count(report, pathlib.Path(folder) if folder else None) or []:
        print(kind, case.get("time") or 0, case.get("classname"), " ".join(case.get("name", "").split()), sep="\t")


def slowest(path: str) -> None:
    tables: dict[str, dict[str, float]] = collections.defaultdict(lambda: collections.defaultdict(float))
    for line in pathlib.Path(path).read_text().splitlines():
        kind, seconds, group, name = line.split("\t")
        tables[f"{kind} tests"][f"{group}.{name}"] += float(seconds)
        if kind == "Python":
            tables["Python files"][group] += float(seconds)
    for title, table in sorted(tables.items()):
        print(f"seconds  slowest {title} (all {len(table)}: {sum(table.values()):.0f} s)")
        for name in sorted(table, key=table.__getitem__, reverse=True)[:SHOWN]:
            print(f"{table[name]:7.1f}  {name}")


if __name__ == "__main__":
    if sys.argv[1] == "read":
        read(*sys.argv[2:])
    else:
        slowest(sys.argv[2])
