"""Runs DuckDB or ClickHouse in this process. Reads pickled statements and writes pickled (error, rows) pairs."""

import json
import os
import pickle
import sys
from collections.abc import Callable
from typing import Any

Query = Callable[[str], list[tuple[Any, ...]]]


def duckdb_query() -> Query:
    import duckdb

    connection = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
    for name in ("httpfs", "avro", "iceberg"):
        folder = f"{os.environ['PYTHONPATH']}/duckdb_extension_{name}/extensions/v{duckdb.__version__}"
        connection.execute(f"load '{folder}/{name}.duckdb_extension'")
    return lambda sql: connection.execute(sql).fetchall()


def clickhouse_query() -> Query:
    from chdb import session

    connection = session.Session("clickhouse")
    return lambda sql: [tuple(json.loads(line))
                        for line in connection.query(sql, "JSONCompactEachRow").bytes().splitlines()]


def main() -> None:
    results = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # An engine's own output must not get between the results.
    query = {"duckdb": duckdb_query, "clickhouse": clickhouse_query}[sys.argv[1]]()
    while sys.stdin.buffer.peek(1):
        try:
            pickle.dump((None, query(pickle.load(sys.stdin.buffer))), results)
        except Exception as error:
            pickle.dump((f"{type(error).__name__}: {error}", None), results)
        results.flush()


if __name__ == "__main__":
    main()
