"""Narrow, wide and nested rows. Each shape has 60 files at scale 1."""

import dataclasses
from collections.abc import Callable, Iterator
from typing import Any

import duckdb
import numpy
import pyarrow

from tables.inputs import WORDS
from tpch.dataset import load_generator

FILES = 60
NARROW_ROWS, NESTED_ROWS = 200_000, 30_000  # In each file.


@dataclasses.dataclass(frozen=True)
class Shape:
    files: Callable[[int], Iterator[Any]]  # Yields that many Arrow tables.
    sort_column: str


def narrow(files: int) -> Iterator[Any]:
    """Sensor readings in the order of their time."""
    for number in range(files):
        rng = numpy.random.default_rng(number)
        micros = (number * NARROW_ROWS + numpy.arange(NARROW_ROWS)) * 1000 + rng.integers(0, 1000, NARROW_ROWS)
        yield pyarrow.table({
            "time": pyarrow.array(1_700_000_000 * 10**6 + micros, pyarrow.timestamp("us")),
            "sensor": rng.integers(0, 5000, NARROW_ROWS),
            "reading": pyarrow.array(rng.normal(20, 5, NARROW_ROWS).round(2), mask=rng.random(NARROW_ROWS) < 0.02),
        })


def wide(files: int) -> Iterator[Any]:
    """TPC-H's lineitem, with 100,000 rows in each file."""
    with duckdb.connect(config={"autoinstall_known_extensions": False}) as db:
        load_generator(db)
        db.execute(f"call dbgen(sf = {files / FILES})")
        [(rows,)] = db.sql("select count(*) from lineitem").fetchall()
        for batch in db.sql("from lineitem").fetch_arrow_reader(-(-rows // files)):
            yield pyarrow.table(batch)


def orders(number: int) -> Any:
    rng = numpy.random.default_rng(number)

    def words(distinct: int, count: int) -> Any:
        return pyarrow.array(WORDS).take(pyarrow.array(rng.integers(0, distinct, count), mask=rng.random(count) < 0.05))

    item_ends, tag_ends = (numpy.append(0, rng.integers(0, top, NESTED_ROWS).cumsum()) for top in (8, 4))
    items, tags = item_ends[-1], tag_ends[-1]
    item = [rng.integers(0, 10**6, items), rng.integers(1, 10, items), rng.integers(0, 10**4, items) / 100]
    address = [words(50, NESTED_ROWS), words(2000, NESTED_ROWS)]
    return pyarrow.table({
        "id": number * NESTED_ROWS + numpy.arange(NESTED_ROWS),
        "customer": rng.integers(0, 10**6, NESTED_ROWS),
        "address": pyarrow.StructArray.from_arrays(address, ["country", "city"]),
        "items": pyarrow.ListArray.from_arrays(item_ends, pyarrow.StructArray.from_arrays(item, ["sku", "n", "price"])),
        "tags": pyarrow.MapArray.from_arrays(tag_ends, WORDS[numpy.arange(tags) % 20], words(500, tags)),
    })


def nested(files: int) -> Iterator[Any]:
    """Orders with a struct, a list of structs and a map."""
    return map(orders, range(files))


SHAPES = {"narrow": Shape(narrow, "sensor"), "wide": Shape(wide, "l_shipdate"), "nested": Shape(nested, "customer")}
