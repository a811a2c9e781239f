"""A table that engines change, and beside it the rows that it must hold, computed without reading the table."""

import itertools
import uuid
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from engines.sample_rows import arrow_rows, comparable, value_of
from engines.table_engines import PyIceberg

MERGE_ON_READ = {"write.delete.mode": "merge-on-read", "write.update.mode": "merge-on-read"}


def assert_same_rows(found: Iterable[Sequence[Any]], expected: Iterable[Sequence[Any]], reader: str) -> None:
    """The first column is the id."""
    found, expected = (sorted(comparable(list(rows)), key=lambda row: row[0]) for rows in (found, expected))
    for row, expected_row in itertools.zip_longest(found, expected):
        assert row == expected_row, f"{reader} read {row!s:.500}, expected {expected_row!s:.500}"


class ExpectedTable:
    """`writer` writes all data and delete files. PyIceberg, as `definer`, creates the table and loads its metadata."""

    def __init__(self, definer: PyIceberg, writer: Any) -> None:
        self.definer, self.writer = definer, writer
        self.name = f"t{uuid.uuid4().hex[:12]}"
        self.sources: dict[str, str] = {}  # For each column, the sample column that fills it.
        self.rows: dict[int, dict[str, Any]] = {}

    def create(self, columns: str, version: int = 2, properties: dict[str, str] | None = None) -> None:
        self.expect_columns(columns)
        self.definer.catalog.create_table(("db", self.name), arrow_rows(columns.split(), []).schema,
                                          properties={"format-version": str(version)} | (properties or {}))

    def expect_columns(self, columns: str) -> None:
        self.sources = {column: column for column in columns.split()}

    def expect_rows(self, ids: range) -> None:
        self.rows |= {n: {column: value_of(source, n) for column, source in self.sources.items()} for n in ids}

    def expect_deleted(self, ids: Iterable[int]) -> None:
        for n in ids:
            del self.rows[n]

    def load(self) -> Any:
        return self.definer.load(self.name)

    def append(self, *batches: range) -> None:
        for ids in batches:
            self.writer.append(self.name, self.sources, ids)
            self.expect_rows(ids)

    def delete(self, ids: range) -> None:
        self.writer.delete(self.name, ids)
        self.expect_deleted(ids)

    def update(self, ids: range) -> None:
        self.writer.set_note(self.name, ids, "updated")
        for n in ids:
            self.rows[n] = self.rows[n] | {"note": "updated"}

    def delete_equal(self, spark: Any, **key: Any) -> None:
        spark.delete_equal(self.name, key)
        self.expect_deleted([n for n, row in self.rows.items() if key.items() <= row.items()])

    def rename_column(self, old: str, new: str) -> None:
        self.sources = {new if column == old else column: source for column, source in self.sources.items()}
        self.rows = {n: {new if column == old else column: value for column, value in row.items()}
                     for n, row in self.rows.items()}

    def drop_column(self, name: str) -> None:
        del self.sources[name]
        self.rows = {n: {column: row.get(column) for column in self.sources} for n, row in self.rows.items()}

    def files(self) -> list[Any]:
        """The live data and delete files, as PyIceberg reads them from the manifests."""
        table = self.load()
        return [entry.data_file for manifest in table.current_snapshot().manifests(table.io)
                for entry in manifest.fetch_manifest_entry(table.io)]

    def expected(self, holds: Callable[[dict[str, Any]], bool] = lambda row: True) -> list[list[Any]]:
        rows = [{column: row.get(column) for column in self.sources} for row in self.rows.values()]
        return [list(row.values()) for row in rows if holds(row)]

    def check(self, readers: dict[str, Any]) -> None:
        for name, reader in readers.items():
            assert_same_rows(reader.read(self.name, list(self.sources)), self.expected(), name)

    def check_filter(self, readers: dict[str, Any], where: str, holds: Callable[[dict[str, Any]], bool]) -> None:
        """Engines answer a filter from partition values and column bounds, which a full scan ignores."""
        expected = self.expected(holds)
        assert 0 < len(expected) < len(self.rows)
        for name, reader in readers.items():
            assert_same_rows(reader.read(self.name, list(self.sources), where), expected, f"{name}: {where}")
