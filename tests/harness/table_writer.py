"""A light Iceberg writer for formats 2 and 3: data files, equality deletes, position deletes and deletion vectors."""

import functools
import io
import json
import math
import random
import struct
import time
import uuid
import zlib

import pyarrow
import pyarrow.parquet
import pyroaring

from harness import avro_files, manifest_schemas
from harness.manifest_schemas import ADDED, DATA, DELETED, EQUALITY_DELETES, EXISTING, POSITION_DELETES
from harness.table_reader import FILE_PATH_ID, POSITION_ID, VECTOR_MAGIC, File, Missing, TableReader

ARROW_TYPES = {
    "int": pyarrow.int32(),
    "long": pyarrow.int64(),
    "double": pyarrow.float64(),
    "string": pyarrow.string(),
    "binary": pyarrow.binary(),
    "date": pyarrow.date32(),
    "timestamp": pyarrow.timestamp("us"),
    "timestamptz": pyarrow.timestamp("us", "UTC"),
}
AVRO_TYPES = {"date": "int", "timestamp": "long", "timestamptz": "long"}
BOUNDS = {"int": struct.Struct("<i").pack, "long": struct.Struct("<q").pack, "string": str.encode}
BOUNDS["double"] = struct.Struct("<d").pack
LIST_WRITER = avro_files.Writer(manifest_schemas.MANIFEST_FILE)


class Conflict(Exception):
    """The commit did not happen: a file that it depends on is gone, or it lost every attempt."""


def column(field_id, name, kind, required=False):
    return {"id": field_id, "name": name, "type": kind, "required": required}


COLUMNS = [column(1, "id", "long", True), column(2, "region", "string"), column(3, "value", "string")]
POSITION_COLUMNS = [column(FILE_PATH_ID, "file_path", "string", True), column(POSITION_ID, "pos", "long", True)]


def arrow_schema(columns):
    return pyarrow.schema(
        pyarrow.field(
            each["name"], ARROW_TYPES[each["type"]], not each["required"], {"PARQUET:field_id": str(each["id"])}
        )
        for each in columns
    )


def parquet_bytes(table, **options):
    sink = io.BytesIO()
    defaults = {"compression": "zstd", "store_schema": False, "data_page_version": "1.0"}
    pyarrow.parquet.write_table(table, sink, **(defaults | options))
    return sink.getvalue()


def statistics(columns, rows):
    result = {"value_counts": [], "null_value_counts": [], "nan_value_counts": [],
              "lower_bounds": [], "upper_bounds": []}
    for each in columns:
        values = [row[each["name"]] for row in rows if row.get(each["name"]) is not None]
        found = {"value_counts": len(rows), "null_value_counts": len(rows) - len(values)}
        if each["type"] == "double":
            found["nan_value_counts"] = sum(map(math.isnan, values))
            values = [value for value in values if not math.isnan(value)]
        if values and (encode := BOUNDS.get(each["type"])):
            found |= {"lower_bounds": encode(min(values)), "upper_bounds": encode(max(values))}
        for name, value in found.items():
            result[name].append({"key": each["id"], "value": value})
    return result


@functools.cache
def manifest_writer(partition_fields):
    fields = [manifest_schemas.optional(*field, AVRO_TYPES.get(kind, kind)) for *field, kind in partition_fields]
    return avro_files.Writer(manifest_schemas.manifest_entry(fields))


class TableWriter(TableReader):
    """Rows are dicts by column name, and partitions are by identity. `*_file` methods store a file for `commit`."""

    def create(self, format_version=2, columns=COLUMNS, partition_by=(), properties=None, **request):
        """`request` has further members of the CreateTableRequest, such as `write-order`."""
        ids = {each["name"]: each["id"] for each in columns}
        spec = [{"source-id": ids[name], "name": name, "transform": "identity"} for name in partition_by]
        request |= {
            "schema": {"type": "struct", "fields": columns},
            "partition-spec": {"fields": [field | {"field-id": 1000 + i} for i, field in enumerate(spec)]},
            "properties": {"format-version": str(format_version)} | (properties or {}),
        }
        self.metadata = self.rest.create_table(self.name, **request)["metadata"]
        return self

    def spec(self, spec_id):
        return next(spec["fields"] for spec in self.metadata["partition-specs"] if spec["spec-id"] == spec_id)

    def source(self, partition_field):
        schemas = [self.schema, *reversed(self.metadata["schemas"])]
        return next(
            each for schema in schemas for each in schema["fields"] if each["id"] == partition_field["source-id"]
        )

    def partition_type(self, field):
        return self.source(field)["type"]

    def partition_of(self, row):
        spec_id = self.metadata["default-spec-id"]
        return spec_id, tuple(row.get(self.source(field)["name"]) for field in self.spec(spec_id))

    def store(self, folder, suffix, body):
        path = f"{self.metadata['location']}/{folder}/{uuid.uuid4()}{suffix}"
        self.objects.put(path, body)
        return path

    def raw_file(self, body, record_count, partition=None, **fields):
        """Any bytes as a file. `partition` is (spec id, values). `fields` replace those of the data_file record."""
        spec_id, values = partition or self.partition_of({})
        defaults = {
            "content": DATA,
            "file_path": self.store("data", "." + fields.get("file_format", "parquet").lower(), body),
            "file_format": "PARQUET",
            "partition": {field["name"]: value for field, value in zip(self.spec(spec_id), values, strict=True)},
            "record_count": record_count,
            "file_size_in_bytes": len(body),
        }
        return File(defaults | fields, spec_id)

    def file_of_rows(self, columns, rows, partition, options=None, **fields):
        body = parquet_bytes(pyarrow.Table.from_pylist(rows, arrow_schema(columns)), **(options or {}))
        return self.raw_file(body, len(rows), partition, **(statistics(columns, rows) | fields))

    def data_file(self, rows, **parquet_options):
        """All rows must be in one partition."""
        return self.file_of_rows(self.schema["fields"], rows, self.partition_of(rows[0]), parquet_options)

    def data_files(self, rows):
        by_partition = {}
        for row in rows:
            by_partition.setdefault(self.partition_of(row), []).append(row)
        return [self.data_file(each) for each in by_partition.values()]

    def equality_delete_file(self, rows, key=("id",), partition=None):
        columns = [each for each in self.schema["fields"] if each["name"] in key]
        ids = [each["id"] for each in columns]
        partition = partition or self.partition_of(rows[0])
        return self.file_of_rows(columns, rows, partition, content=EQUALITY_DELETES, equality_ids=ids)

    def position_delete_file(self, places):
        """`places` are pairs of a data file and a position, all in one partition."""
        rows = [{"file_path": path, "pos": at} for path, at in sorted((file.path, at) for file, at in places)]
        return self.file_of_rows(POSITION_COLUMNS, rows, places[0][0].partition, content=POSITION_DELETES)

    def vector_file(self, data, positions):
        vector = VECTOR_MAGIC + pyroaring.BitMap64(positions).serialize()
        blob = struct.pack(">I", len(vector)) + vector + struct.pack(">I", zlib.crc32(vector))
        described = {"type": "deletion-vector-v1", "fields": [POSITION_ID], "snapshot-id": -1, "sequence-number": -1}
        properties = {"referenced-data-file": data.path, "cardinality": str(len(positions))}
        footer = json.dumps({"blobs": [described | {"offset": 4, "length": len(blob), "properties": properties}]})
        body = b"PFA1" + blob + b"PFA1" + footer.encode() + struct.pack("<II", len(footer), 0) + b"PFA1"
        place = {"referenced_data_file": data.path, "content_offset": 4, "content_size_in_bytes": len(blob)}
        return self.raw_file(
            body, len(positions), data.partition, content=POSITION_DELETES, file_format="PUFFIN", **place
        )

    def append(self, rows, **options):
        return self.commit(self.data_files(rows), **options)

    def upsert(self, rows, key=("id",), **options):
        """Adds the rows, with an equality delete of their keys in each row's partition."""
        data = self.data_files(rows)
        keyed = [[row for row in rows if self.partition_of(row) == file.partition] for file in data]
        return self.commit(data + [self.equality_delete_file(each, key) for each in keyed], **options)

    def delete_where(self, predicate, **options):
        """Deletes by position, or with deletion vectors in format 3. Returns the number of rows."""
        snapshot = self.refresh().snapshot()
        rows = [row for row in self.scan(snapshot) if predicate(self.named(row))]
        targets = list({row.file.path: row.file for row in rows}.values())
        added, removed = [], []
        if self.metadata["format-version"] < 3:
            for partition in dict.fromkeys(file.partition for file in targets):
                places = [(row.file, row.position) for row in rows if row.file.partition == partition]
                added.append(self.position_delete_file(places))
        else:
            deletes = [file for file in self.files_at(snapshot) if file.content == POSITION_DELETES]
            for data in targets:
                positions = {row.position for row in rows if row.file is data}
                added.append(self.vector_file(data, positions | self.deleted_positions(data, deletes)))
                removed += [file for file in deletes if file.fields.get("referenced_data_file") == data.path]
        if rows:
            self.commit(added, removed, needs=targets, **options)
        return len(rows)

    def write_manifest(self, snapshot_id, spec_id, entries):
        """`entries` are pairs of a status and a file. Returns the manifest's entry, without a sequence number."""
        spec, is_data = self.spec(spec_id), entries[0][1].content == DATA
        partition = tuple((field["field-id"], field["name"], self.partition_type(field)) for field in spec)
        records = [
            vars(file)
            | {"status": status, "data_file": file.fields}
            | ({} if status == EXISTING else {"snapshot_id": snapshot_id})
            for status, file in entries
        ]
        properties = {
            "schema": json.dumps(self.schema),
            "schema-id": self.schema["schema-id"],
            "partition-spec": json.dumps(spec),
            "partition-spec-id": spec_id,
            "format-version": self.metadata["format-version"],
            "content": "data" if is_data else "deletes",
        }
        body = manifest_writer(partition).file(records, properties)
        manifest = {
            "manifest_path": self.store("metadata", "-m0.avro", body),
            "manifest_length": len(body),
            "partition_spec_id": spec_id,
            "content": int(not is_data),
            "added_snapshot_id": snapshot_id,
        }
        for status, word in ((ADDED, "added"), (EXISTING, "existing"), (DELETED, "deleted")):
            counts = [file.fields["record_count"] for each, file in entries if each == status]
            manifest |= {f"{word}_files_count": len(counts), f"{word}_rows_count": sum(counts)}
        if kept := [file.sequence_number for status, file in entries if status != DELETED and file.sequence_number]:
            manifest["min_sequence_number"] = min(kept)
        return manifest

    def manifests_without(self, snapshot_id, parent, removed, needs):
        manifests = [
            each for each in self.manifests(parent) if each["added_files_count"] + each["existing_files_count"]
        ]
        if not removed and not needs:
            return manifests
        gone, missing = {file.identity for file in removed}, {file.identity for file in [*removed, *needs]}
        result = []
        for manifest in manifests:
            files = self.live_files(manifest)
            missing -= {file.identity for file in files}
            entries = [(DELETED if file.identity in gone else EXISTING, file) for file in files]
            changed = any(status == DELETED for status, _ in entries)
            result.append(self.write_manifest(snapshot_id, files[0].spec_id, entries) if changed else manifest)
        if missing:
            raise Conflict(f"no longer live: {missing}")
        return result

    def reject_second_vectors(self, parent, added, removed):
        """As Java does if another commit has deleted from the same file meanwhile."""
        if targets := {file.fields.get("referenced_data_file") for file in added if file.is_vector} - {None}:
            known = {file.identity for file in removed}
            for file in self.files_at(parent):
                if file.is_vector and file.fields["referenced_data_file"] in targets and file.identity not in known:
                    raise Conflict(f"{file.path} deletes from the same file")

    def compact_from(self, metadata, file):
        """Rewrites one file as Spark does: it began at `metadata`, and the output gets that sequence number."""
        self.metadata = metadata
        start = self.snapshot()
        kept = [self.named(row) for row in self.scan(start) if row.file.path == file.path]
        columns = self.schema["fields"]
        added = [self.file_of_rows(columns, kept, file.partition)] if kept else []
        for each in added:
            each.sequence_number = start["sequence-number"]
        return self.commit(added, [file], summary={"operation": "replace"}, attempts=1)

    def new_snapshot(self, snapshot_id, parent, manifests, summary):
        number, version = self.metadata["last-sequence-number"] + 1, self.metadata["format-version"]
        snapshot = {"snapshot-id": snapshot_id, "sequence-number": number, "timestamp-ms": int(time.time() * 1000)}
        snapshot |= {"summary": summary, "schema-id": self.schema["schema-id"]}
        snapshot |= {"parent-snapshot-id": parent["snapshot-id"]} if parent else {}
        manifests = [{"sequence_number": number, "min_sequence_number": number} | each for each in manifests]
        if version >= 3:
            first = following = self.metadata["next-row-id"]
            for each in manifests:
                if each["content"] == DATA and each.get("first_row_id") is None:
                    each["first_row_id"] = following
                    following += each["added_rows_count"] + each["existing_rows_count"]
            snapshot |= {"first-row-id": first, "added-rows": following - first}
        body = LIST_WRITER.file(manifests, {"format-version": version, "snapshot-id": snapshot_id})
        return snapshot | {"manifest-list": self.store("metadata", "-list.avro", body)}

    def commit(self, added, removed=(), needs=(), summary=None, branch="main", attempts=5, snapshot_id=None,
               base=None):
        """Commits a snapshot and returns its id. Retries as Java does, while `removed` and `needs` are live.

        With `base`, it builds on that metadata and does not load the table."""
        snapshot_id = snapshot_id or random.SystemRandom().getrandbits(62) + 1
        groups = {}
        for file in added:
            groups.setdefault((file.spec_id, file.content == DATA), []).append((ADDED, file))
        new = [self.write_manifest(snapshot_id, spec_id, entries) for (spec_id, _), entries in groups.items()]
        appends = not removed and all(file.content == DATA for file in added)
        summary = {"operation": "append" if appends else "overwrite"} | (summary or {})
        if keys := sum(file.fields["record_count"] for file in added if file.content == EQUALITY_DELETES):
            summary["added-equality-deletes"] = str(keys)
        for attempt in range(attempts):
            self.metadata = base or self.refresh().metadata
            parent = self.snapshot(branch)
            self.reject_second_vectors(parent, added, removed)
            manifests = new + self.manifests_without(snapshot_id, parent, removed, needs)
            head = {"ref": branch, "snapshot-id": parent and parent["snapshot-id"]}
            updates = [
                {"action": "add-snapshot", "snapshot": self.new_snapshot(snapshot_id, parent, manifests, summary)},
                {"action": "set-snapshot-ref", "ref-name": branch, "type": "branch", "snapshot-id": snapshot_id},
            ]
            try:
                self.update(*updates, requirements=[head | {"type": "assert-ref-snapshot-id"}])
                return snapshot_id
            except Conflict:
                time.sleep(0.1 * 2**attempt * (attempt + 1 < attempts))
        raise Conflict(f"lost {attempts} attempts")

    def update(self, *updates, requirements=()):
        status, content = self.send("POST", {"requirements": requirements, "updates": updates})
        if status == 409:
            raise Conflict(content.decode())
        if status == 400 and b"does not exist" in content:
            raise Missing(content.decode())
        assert status == 200, content

    def set_columns(self, columns):
        """Makes a new schema current. A new column needs an id above `last-column-id`."""
        schema = {"type": "struct", "fields": columns, "schema-id": len(self.metadata["schemas"])}
        self.update({"action": "add-schema", "schema": schema}, {"action": "set-current-schema", "schema-id": -1})

    def partition_by(self, *names):
        known = {field["source-id"]: field for spec in self.metadata["partition-specs"] for field in spec["fields"]}
        fields, following = [], self.metadata["last-partition-id"] + 1
        for each in (each for each in self.schema["fields"] if each["name"] in names):
            new = {"source-id": each["id"], "name": each["name"], "transform": "identity", "field-id": following}
            fields.append(known.get(each["id"], new))
            following += each["id"] not in known
        spec = {"spec-id": len(self.metadata["partition-specs"]), "fields": fields}
        self.update({"action": "add-spec", "spec": spec}, {"action": "set-default-spec", "spec-id": -1})

    def set_ref(self, name, kind, snapshot_id):
        self.update({"action": "set-snapshot-ref", "ref-name": name, "type": kind, "snapshot-id": snapshot_id})
