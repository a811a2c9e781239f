"""A table of any Iceberg types whose data files a test shapes itself, and then has Firn rewrite."""

import itertools

import pyarrow
import pyarrow.parquet
from pyiceberg.io.pyarrow import schema_to_pyarrow
from pyiceberg.schema import Schema

from harness.catalog import duckdb_session, pyiceberg_catalog
from harness.manifest_schemas import DATA, EQUALITY_DELETES
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter, column, parquet_bytes

# The catalog renumbers the fields of a new table, but not those that a later schema adds.
FRESH_IDS = itertools.count(1000)


def optional(name, kind, default=None):
    return column(next(FRESH_IDS), name, kind) | ({} if default is None else {"initial-default": default})


def required(name, kind, default=None):
    return optional(name, kind, default) | {"required": True}


def struct_of(*fields):
    return {"type": "struct", "fields": list(fields)}


def list_of(kind, *, nulls=True):
    return {"type": "list", "element-id": next(FRESH_IDS), "element": kind, "element-required": not nulls}


def map_of(key, value):
    ids = {"key-id": next(FRESH_IDS), "value-id": next(FRESH_IDS)}
    return {"type": "map", "key": key, "value": value, "value-required": False} | ids


def arrow_field(field_id, name, kind):
    return pyarrow.field(name, kind, metadata={"PARQUET:field_id": str(field_id)})


def arrow_rows(columns, rows):
    return pyarrow.Table.from_pylist(rows, schema_to_pyarrow(Schema.model_validate(struct_of(*columns))))


class RewrittenTable(TableWriter):
    def __init__(self, server, warehouse):
        super().__init__(server, warehouse)
        self.server = server

    @property
    def fields(self):
        return self.schema["fields"]

    def field(self, name):
        return next(each for each in self.fields if each["name"] == name)

    def set_properties(self, properties):
        self.update({"action": "set-properties", "updates": properties})

    def sort_by(self, *keys):
        """A key is a column, a transform, a direction and a null order."""
        members = ("source-id", "transform", "direction", "null-order")
        fields = [dict(zip(members, (self.field(name)["id"], *rest), strict=True)) for name, *rest in keys]
        order = {"order-id": len(self.metadata["sort-orders"]), "fields": fields}
        self.update(
            {"action": "add-sort-order", "sort-order": order}, {"action": "set-default-sort-order", "sort-order-id": -1}
        )

    def add(self, rows, copies=1, partition=None, **parquet_options):
        """Commits files without statistics. `rows` is an Arrow table, or dicts that follow the current schema."""
        data = rows if isinstance(rows, pyarrow.Table) else arrow_rows(self.fields, rows)
        return self.add_bytes(parquet_bytes(data, **parquet_options), len(data), copies, partition)

    def add_bytes(self, body, record_count, copies=1, partition=None):
        files = [self.raw_file(body, record_count, partition) for _ in range(copies)]
        self.commit(files)
        return files

    def add_halves(self, rows, **parquet_options):
        self.add(rows[: len(rows) // 2], **parquet_options)
        self.add(rows[len(rows) // 2 :], **parquet_options)

    def key_file(self, columns, rows, ids=None):
        body = parquet_bytes(arrow_rows(columns, rows))
        ids = ids or [each["id"] for each in columns]
        return self.raw_file(body, len(rows), content=EQUALITY_DELETES, equality_ids=ids)

    def compact(self):
        return TableAdmin(self.server).compact(self.full_name, method="rewrite")

    def rewrite(self):
        """Returns the one data file that is left."""
        report = self.compact()
        assert (report["outcome"], report["skipped"]) == ("changed", {}), report
        (output,) = self.files(DATA)
        return output

    def rejection(self):
        """The reasons of a compaction that must leave the table and its folder unchanged."""
        head = self.refresh().snapshot()
        report = self.compact()
        assert report["skipped"], report
        assert {file.path for file in self.files()} == {file.path for file in self.files_at(head)}
        listed = self.server.client().list_objects_v2(Bucket=self.warehouse, Prefix="db/")["Contents"]
        assert not [entry for entry in listed if "/data/firn-" in entry["Key"]]
        return " ".join(report["skipped"])

    def parquet(self, file):
        return pyarrow.parquet.ParquetFile(pyarrow.BufferReader(self.objects.get(file.path)))

    def statistics(self, file, kind):
        """One map of a manifest entry, by the names of top-level columns and the ids of others."""
        names = {each["id"]: each["name"] for each in self.fields}
        return {names.get(pair["key"], pair["key"]): pair["value"] for pair in file.fields[kind] or []}

    def pyiceberg(self):
        return pyiceberg_catalog(self.server, self.warehouse).load_table(f"db.{self.name}")

    def pyiceberg_rows(self):
        return sorted(self.pyiceberg().scan().to_arrow().to_pylist(), key=lambda row: row["id"])

    def duckdb(self, query):
        with duckdb_session(self.server, self.warehouse) as session:
            return session.sql(query).fetchall()
