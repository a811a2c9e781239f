"""Compares the rows of queries, and summarises their measurements. Pure."""

import math
import statistics
from collections.abc import Iterable
from typing import Any, TypedDict

from lib.words import number, table

Rows = list[tuple[Any, ...]]
FLOAT_TOLERANCE = 1e-9  # The order of a sum differs with the files of a table.


class Sample(TypedDict):
    engine: str
    target: str
    query: int
    run: int
    wall_s: float
    server_cpu_s: float


def same_value(left: Any, right: Any) -> bool:
    if isinstance(left, float) and isinstance(right, float):
        return math.isclose(left, right, rel_tol=FLOAT_TOLERANCE)
    return bool(left == right)


def same_rows(left: Rows, right: Rows) -> bool:
    """In any order, because an ORDER BY may have ties."""
    def exact_columns(row: tuple[Any, ...]) -> str:
        return repr([value for value in row if not isinstance(value, float)])

    pairs = zip(sorted(left, key=exact_columns), sorted(right, key=exact_columns), strict=True)
    return len(left) == len(right) and all(len(a) == len(b) and all(map(same_value, a, b)) for a, b in pairs)


def totals(samples: Iterable[Sample]) -> tuple[float | None, float | None]:
    """Wall time and server CPU time: the sums, over the queries, of each query's median."""
    by_query: dict[int, list[Sample]] = {}
    for sample in samples:
        by_query.setdefault(sample["query"], []).append(sample)
    if not by_query:
        return None, None
    return (sum(statistics.median(each["wall_s"] for each in runs) for runs in by_query.values()),
            sum(statistics.median(each["server_cpu_s"] for each in runs) for runs in by_query.values()))


def markdown(samples: list[Sample]) -> str:
    lines = []
    for engine, target in dict.fromkeys((sample["engine"], sample["target"]) for sample in samples):
        own = [sample for sample in samples if (sample["engine"], sample["target"]) == (engine, target)]
        first, later = totals(each for each in own if each["run"] == 0), totals(each for each in own if each["run"] > 0)
        lines.append([engine, target, *map(number, first + later)])
    head = ["engine", "tables", "first run: wall s", "server CPU s", "later runs: wall s", "server CPU s"]
    return "\n".join(table(head, lines))
