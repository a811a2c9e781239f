"""Tables that PyIceberg writes for the console's pages, and readers of those pages."""

import datetime
import re
import urllib.parse

import duckdb
import duckdb_ext
import numpy
import pyarrow
from playwright.sync_api import expect
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.table.sorting import NullOrder, SortDirection, SortField, SortOrder
from pyiceberg.transforms import DayTransform, IdentityTransform
from pyiceberg.types import (
    DoubleType,
    ListType,
    LongType,
    MapType,
    NestedField,
    StringType,
    StructType,
    TimestamptzType,
)

from harness.catalog import pyiceberg_catalog
from harness.console import press
from harness.table_admin import TableAdmin, wait_for

FIRST_DAY = datetime.datetime(2024, 2, 27, tzinfo=datetime.UTC)
REGIONS = ["americas", "apac", "emea"]
ORDERS = Schema(
    NestedField(1, "order_id", LongType(), required=True, doc="Unique across all regions"),
    NestedField(2, "placed_at", TimestamptzType(), required=True),
    NestedField(3, "region", StringType(), doc="Null for orders by phone"),
    NestedField(4, "total", DoubleType(), doc="In euros, with tax"),
    NestedField(5, "customer", StructType(NestedField(8, "id", LongType(), required=True),
                                          NestedField(9, "city", StringType(), doc="From the billing address"))),
    NestedField(6, "items", ListType(10, LongType(), element_required=True)),
    NestedField(7, "labels", MapType(11, StringType(), 12, StringType(), value_required=False)),
    identifier_field_ids=[1],
)
BY_DAY_AND_REGION = PartitionSpec(PartitionField(2, 1000, DayTransform(), "placed_day"),
                                  PartitionField(3, 1001, IdentityTransform(), "region"))
NEWEST_FIRST = SortOrder(SortField(2, IdentityTransform(), SortDirection.DESC, NullOrder.NULLS_LAST))


def create_orders(server, warehouse, name="sales.orders", **options):
    catalog = pyiceberg_catalog(server, warehouse)
    catalog.create_namespace_if_not_exists(name.rpartition(".")[0])
    return catalog.create_table(name, ORDERS, partition_spec=BY_DAY_AND_REGION, **options)


def append_orders(table, day, count, regions=REGIONS):
    """Commits one file for each region."""
    rng = numpy.random.default_rng([day, count, len(table.metadata.snapshots)])
    start = FIRST_DAY + datetime.timedelta(days=day)
    ids = rng.integers(1 << 40, size=count).tolist()
    rows = [{"order_id": each, "placed_at": start + datetime.timedelta(seconds=each % 86_400),
             "region": regions[index % len(regions)], "total": each % 50_000 / 100,
             "customer": {"id": each % 999_983, "city": f"city-{each % 311}"},
             "items": [each % 7919, each % 104_729], "labels": {"channel": "web"}} for index, each in enumerate(ids)]
    table.append(pyarrow.Table.from_pylist(rows, table.schema().as_arrow()))


def write_orders(server, warehouse, days, count):
    """Creates the table, with one commit of `count` rows for each day."""
    table = create_orders(server, warehouse)
    for day in range(days):
        append_orders(table, day, count)


def showcase(server, warehouse="lake", commits_by_day=(14, 18, 16, 9)):
    """Days of frequent commits, with Firn's compaction between them. Returns the page's path."""
    table = create_orders(server, warehouse, properties={"write.target-file-size-bytes": str(4 << 20)})
    for day, commits in enumerate(commits_by_day):
        for commit in range(commits):
            append_orders(table, day, 3000 * (1 + commit * 7 % 11))
        if day < len(commits_by_day) - 1:
            assert TableAdmin(server).compact(f"{warehouse}/sales.orders")["outcome"] == "changed"
            table.refresh()
    return table_path(f"{warehouse}/sales.orders")


def table_path(name, tab=None):
    return "/tables?" + urllib.parse.urlencode({"table": name} | ({"tab": tab} if tab else {}))


def region(page, title):
    return page.get_by_role("region", name=title, exact=True).first


def stat(page, label):
    return page.get_by_role("group", name=label, exact=True).locator("div").nth(1)


def rows_of(page, label):
    return page.get_by_role("table", name=label, exact=True).locator("tbody tr")


def cells(page, label):
    """The text of a table's cells, by row, once it has a row."""
    rows = rows_of(page, label)
    expect(rows.first).to_be_visible()
    texts = rows.evaluate_all("(rows) => rows.map((row) => [...row.cells].map((cell) => cell.textContent))")
    return [[" ".join(text.split()) for text in row] for row in texts]


def copied(page, label):
    page.evaluate("navigator.clipboard.writeText('')")
    press(page, "button", f"Copy {label}")
    return wait_for(lambda: page.evaluate("navigator.clipboard.readText()"))


def with_key(code, caller):
    """Does what the page asks of the user."""
    keys = {"KEY": caller.access_key, "SECRET": caller.secret_key}
    return re.sub(r"(?<=['\":=])(KEY|SECRET)\b", lambda found: keys[found[0]], code)


def run_duckdb(code, caller):
    with duckdb.connect(config={"extension_directory": duckdb_ext.get_extension_dir()}) as db:
        db.execute("set autoinstall_known_extensions = false; load httpfs; load parquet; load avro; load iceberg")
        return db.execute(with_key(code, caller)).fetchall()


def size_text(size):
    """A size as the console shows it: binary units, three digits, and halves rounded up."""
    for unit in ("B", "KiB", "MiB", "GiB"):
        if size < 1023.5:
            scale = 1 if unit == "B" or size >= 100 else 10 if size >= 10 else 100
            return f"{int(size * scale + 0.5) / scale:g} {unit}"
        size /= 1024
    raise ValueError("no test has a table of this size")
