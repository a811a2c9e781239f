"""A table that engines change, and beside it the rows that it must hold, computed without reading the table."""

import uuid
from collections.abc import Iterable, Sequence
from typing import Any

from engines.sample_rows import arrow_rows, comparable, value_of
from engines.table_engines import PyIceberg, within

MERGE_ON_READ = {"write.delete.mode": "merge-on-read", "write.update.mode": "merge-on-read"}


def assert_same_rows(found: Iterable[Sequence[Any]], expected: Iterable[Sequence[Any]], reader: str) -> None:
    """The first column is the id."""
    found, expected = (sorted(comparable(list(rows)), key=lambda row: row[0]) for rows in (found, expected))
    assert [row[0] for row in found] == [row[0] for row in expected], reader
    assert [pair for pair in zip(found, expected, strict=True) if pair[0] != pair[1]][:2] == [], reader


class ExpectedTable:
    """`writer` writes all data and delete files. PyIceberg, as `definer`, changes the table's definition."""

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

    def expected(self, ids: range | None = None) -> list[list[Any]]:
        return [[row.get(column) for column in self.sources] for n, row in self.rows.items() if not ids or n in ids]

    def check(self, readers: dict[str, Any], ids: range | None = None) -> None:
        for name, reader in readers.items():
            found = reader.read(self.name, list(self.sources), within(ids) if ids else "true")
            assert_same_rows(found, self.expected(ids), name)
