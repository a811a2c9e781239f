"""One interface to the engines, for the tables in the namespace `db` of one catalog."""

import datetime
import json
from collections.abc import Mapping, Sequence
from typing import Any

import pyarrow as pa
from pyiceberg.catalog.rest import RestCatalog as PyIcebergCatalog

from engines.rest_catalog import RestCatalog
from engines.sample_rows import COLUMNS, arrow_rows

Rows = list[tuple[Any, ...]]
SOURCE_IDS = range(3000)
# Spark cannot open a table that has a time column.
SOURCES = {"source": [name for name in COLUMNS if name != "clock"], "source_with_time": ["id", "clock", "token"]}


def within(ids: range) -> str:
    return f"id >= {ids.start} and id < {ids.stop}"


class SqlEngine:
    TIME_TRAVEL = "for version as of {}"

    def __init__(self, session: Any, catalog: RestCatalog) -> None:
        self.session, self.catalog = session, catalog.name
        session.attach(catalog)

    def name(self, table: str) -> str:
        return f"{self.catalog}.db.{table}"

    def run(self, sql: str) -> Rows:
        """`{db}` in the statement stands for the namespace."""
        return self.session.query(sql.replace("{db}", f"{self.catalog}.db"))

    def read(self, table: str, columns: Sequence[str], where: str = "true", snapshot: int | None = None) -> Rows:
        version = self.TIME_TRAVEL.format(snapshot) if snapshot else ""
        return self.run(f"select {', '.join(columns)} from {self.name(table)} {version} where {where}")

    def append(self, table: str, sources: Mapping[str, str], ids: range) -> None:
        """`sources` maps each column of the table, in order, to the sample column that fills it."""
        source = self.name("source_with_time" if "clock" in sources else "source")
        self.run(f"insert into {self.name(table)} select {', '.join(sources.values())} from {source} "
                 f"where {within(ids)}")

    def delete(self, table: str, ids: range) -> None:
        self.run(f"delete from {self.name(table)} where {within(ids)}")

    def set_note(self, table: str, ids: range, note: str) -> None:
        self.run(f"update {self.name(table)} set note = '{note}' where {within(ids)}")


class Spark(SqlEngine):
    def delete_equal(self, table: str, key: Mapping[str, Any]) -> None:
        """Commits an equality delete to an unpartitioned table. Only Iceberg's Java API can, Spark SQL cannot."""
        gateway, loaded = self.session.gateway, self.session.java_table(self.name(table))
        iceberg = gateway.jvm.org.apache.iceberg
        schema, field_ids = loaded.schema().select(list(key)), gateway.new_array(gateway.jvm.int, len(key))
        for index, column in enumerate(key):
            field_ids[index] = schema.findField(column).fieldId()
        output = iceberg.io.OutputFileFactory.builderFor(loaded, 0, 0).build().newOutputFile()
        factory = iceberg.data.GenericAppenderFactory(loaded.schema(), loaded.spec(), field_ids, schema, None)
        writer = factory.newEqDeleteWriter(output, iceberg.FileFormat.PARQUET, None)
        # Py4J cannot pass a small number as a Long, so the record goes as JSON.
        record = json.dumps(dict(zip(field_ids, key.values(), strict=True)))
        writer.write(iceberg.SingleValueParser.fromJson(schema.asStruct(), record))
        writer.close()
        loaded.newRowDelta().addDeletes(writer.toDeleteFile()).commit()

    def expire(self, table: str) -> None:
        self.run(f"call {self.catalog}.system.expire_snapshots('db.{table}', timestamp '2099-01-01 00:00:00')")


class Trino(SqlEngine):
    def expire(self, table: str) -> None:
        for procedure in ("expire_snapshots", "remove_orphan_files"):
            self.session.query(f"alter table {self.name(table)} execute {procedure}(retention_threshold => '0s')",
                               {f"{self.catalog}.{procedure}_min_retention": "0s"})


class DuckDb(SqlEngine):
    TIME_TRAVEL = "at (version => {})"


class ClickHouse(SqlEngine):
    def name(self, table: str) -> str:
        return f"{self.catalog}.`db.{table}`"


class PyIceberg:
    def __init__(self, catalog: RestCatalog) -> None:
        self.catalog = PyIcebergCatalog(catalog.name, **catalog.client_properties())

    def load(self, table: str) -> Any:
        return self.catalog.load_table(("db", table))

    def create_sources(self) -> None:
        self.catalog.create_namespace_if_not_exists("db")
        for table, columns in SOURCES.items():
            rows = arrow_rows(columns, SOURCE_IDS)
            # Small row groups let the engines skip most of the file. Spark cannot vectorize PyArrow's RLE booleans.
            properties = {"write.parquet.row-group-limit": "200", "read.parquet.vectorization.enabled": "false"}
            self.catalog.create_table(("db", table), rows.schema, properties=properties).append(rows)

    def read(self, table: str, columns: Sequence[str], where: str = "true", snapshot: int | None = None) -> Rows:
        found = self.load(table).scan(where, snapshot_id=snapshot).to_arrow().select(columns)
        return [tuple(row.values()) for row in found.to_pylist(maps_as_pydicts="strict")]

    def append(self, table: str, sources: Mapping[str, str], ids: range) -> None:
        self.load(table).append(arrow_rows(list(sources.values()), ids).rename_columns(list(sources)))

    def delete(self, table: str, ids: range) -> None:
        self.load(table).delete(within(ids))

    def set_note(self, table: str, ids: range, note: str) -> None:
        loaded = self.load(table)
        rows = loaded.scan(within(ids)).to_arrow()
        notes = pa.array([note] * len(rows))
        loaded.overwrite(rows.set_column(rows.column_names.index("note"), "note", notes), within(ids))

    def expire(self, table: str) -> None:
        self.load(table).maintenance.expire_snapshots().older_than(datetime.datetime(2099, 1, 1)).commit()
