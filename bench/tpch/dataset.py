"""The TPC-H data and queries, from DuckDB's extension, and the Iceberg tables that hold the data."""

import dataclasses
import pathlib
import re
from typing import Any

import duckdb

from engines import downloads
from tpch.results import Rows

TABLES = ("region", "nation", "supplier", "customer", "part", "partsupp", "orders", "lineitem")
NAMESPACE = "db"


@dataclasses.dataclass(frozen=True)
class Target:
    """A copy of the tables in one store. Engines open them by their metadata files, so no catalog is measured."""

    name: str
    server: Any
    metadata_files: dict[str, str]  # By table.


def load_generator(db: Any) -> None:
    packages = downloads.python_packages([f"duckdb-extension-tpch=={duckdb.__version__}"])
    [extension] = packages.rglob("tpch.duckdb_extension")
    db.execute(f"load '{extension}'")


class Dataset:
    def __init__(self, folder: pathlib.Path, scale: float) -> None:
        self.db = duckdb.connect(folder / "tpch.duckdb", config={"autoinstall_known_extensions": False})
        load_generator(self.db)
        self.db.execute(f"call dbgen(sf = {scale})")
        texts = self.db.sql("select query_nr, query from tpch_queries()").fetchall()
        self.queries: dict[int, str] = {number: text.strip().rstrip(";") for number, text in texts}
        # Trino does not resolve a column's alias in GROUP BY.
        self.queries[15] = re.sub(r"GROUP BY\s+supplier_no", "GROUP BY l_suppkey", self.queries[15])

    def expected_rows(self, number: int) -> Rows:
        """The result on DuckDB's own storage."""
        return list(self.db.sql(self.queries[number]).fetchall())

    def rows(self, table: str) -> Any:
        return self.db.sql(f"from {table}").fetch_arrow_table()

    def write(self, catalog: Any, table: str) -> str:
        """Writes an Iceberg table in one commit. Returns its metadata file."""
        rows = self.rows(table)
        written = catalog.create_table((NAMESPACE, table), rows.schema)
        written.append(rows)
        return str(written.metadata_location)

    def write_all(self, catalog: Any) -> dict[str, str]:
        return {table: self.write(catalog, table) for table in TABLES}
