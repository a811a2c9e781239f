"""A table's only writer, which never retries: mixed changes while Firn compacts."""

import random
from collections.abc import Callable
from typing import Protocol

import pyarrow

from harness.catalog import Rest, duckdb_session, pyiceberg_catalog
from harness.server import FirnServer

# The writer pause is then 12 s.
MAINTENANCE = {"FIRN_TABLE_MAINTENANCE": "auto", "FIRN_TABLE_DELAY": "1s"}


class Writer(Protocol):
    """Of the table db.t, with the columns id and step."""

    def append(self, key: int, step: int) -> None: ...
    def delete(self, key: int) -> None: ...
    def overwrite(self, key: int, step: int) -> None: ...
    def read(self) -> list[tuple[int, int]]: ...


class PyIcebergWriter:
    """It never loads the table again, and so knows it only from the responses to its commits."""

    def __init__(self, server: FirnServer, warehouse: str) -> None:
        schema = pyarrow.schema({"id": "int64", "step": "int64"})
        catalog = pyiceberg_catalog(server, warehouse)
        self.table = catalog.create_table("db.t", schema, properties={"commit.retry.num-retries": "0"})

    def append(self, key: int, step: int) -> None:
        self.table.append(pyarrow.table({"id": [key], "step": [step]}))

    def delete(self, key: int) -> None:
        self.table.delete(f"id = {key}")

    def overwrite(self, key: int, step: int) -> None:
        self.table.overwrite(pyarrow.table({"id": [key], "step": [step]}), f"id = {key}")

    def read(self) -> list[tuple[int, int]]:
        return [(row["id"], row["step"]) for row in self.table.scan().to_arrow().to_pylist()]


class SqlWriter:
    def __init__(self, query: Callable[[str], list[tuple[int, int]]], name: str, options: str = "") -> None:
        self.query, self.name = query, name
        query(f"create table {name} (id bigint, step bigint) {options}")

    def append(self, key: int, step: int) -> None:
        self.query(f"insert into {self.name} values ({key}, {step})")

    def delete(self, key: int) -> None:
        self.query(f"delete from {self.name} where id = {key}")

    def overwrite(self, key: int, step: int) -> None:
        self.query(f"update {self.name} set step = {step} where id = {key}")

    def read(self) -> list[tuple[int, int]]:
        return [tuple(row) for row in self.query(f"select id, step from {self.name}")]


def duckdb_writer(server: FirnServer, warehouse: str) -> SqlWriter:
    db = duckdb_session(server, warehouse)
    return SqlWriter(lambda sql: db.execute(sql).fetchall(), "lake.db.t")


def write_beside_compactions(writer: Writer, catalog: Rest, rng: random.Random, changes: int) -> None:
    """Makes that many changes, and more until two compactions have committed. Any error of the writer is raised."""
    expected: dict[int, int] = {}
    step = compactions = 0
    while step < changes or compactions < 2:
        assert step < changes + 600, "no compaction commits"
        kind = rng.choice(["append"] * 4 + ["delete", "overwrite"]) if expected else "append"
        key = step if kind == "append" else rng.choice(list(expected))
        if kind == "delete":
            writer.delete(key)
            del expected[key]
        else:
            getattr(writer, kind)(key, step)
            expected[key] = step
        step += 1
        compactions = sum("firn.job" in each["summary"] for each in catalog.metadata("t")["snapshots"])
    assert sorted(writer.read()) == sorted(expected.items())
    print(f"{step} changes, {compactions} compactions")
