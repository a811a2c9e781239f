"""Tables that change without pause at one site and are read at another.

Each table has the ids 0 to n-1, and commits only raise n. `step` makes one change, and may fail when a server is
killed. `read` returns a version and its ids, as the server has them.
"""

import re

import deltalake
import pyarrow
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.table import StaticTable

from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter, column

ROWS_PER_APPEND = 20
# Files that are stored inline, that travel with the log, and that are fetched separately.
PAYLOAD_BYTES = {10: 70, 1_500: 25, 15_000: 5}
SCHEMA = pyarrow.schema([("id", pyarrow.int64()), ("payload", pyarrow.binary())])


class GrowingTable:
    def __init__(self, writer, bucket, name, rng):
        self.writer, self.bucket, self.name, self.rng = writer, bucket, name, rng
        self.committed = {}  # The number of rows in each version that the writer was seen to have.

    def new_rows(self, first):
        (size,) = self.rng.choices(list(PAYLOAD_BYTES), list(PAYLOAD_BYTES.values()))
        return [{"id": first + i, "payload": self.rng.randbytes(size)} for i in range(ROWS_PER_APPEND)]

    def step(self):
        """Returns the name of the change."""
        count = self.observe()
        (change,) = self.rng.choices([self.append, self.compact, self.clean], [6, 1, 1])
        change(count)
        return change.__name__

    def rows_at(self, version):
        """A step adds rows in one commit at most, and the next step observes it."""
        assert min(self.committed) <= version <= max(self.committed), f"{self.name} never had version {version}"
        return self.committed[max(each for each in self.committed if each <= version)]

    def keys(self, s3, folder=""):
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket=self.bucket, Prefix=f"{self.name}/{folder}")
        return [entry["Key"] for page in pages for entry in page.get("Contents", [])]


class DeltaTable(GrowingTable):
    """By delta-rs: append, OPTIMIZE with a checkpoint, and VACUUM."""

    kind = "delta"

    def options(self, server):
        # A repeated conditional PUT can conflict with its own first attempt, and then the rows are appended twice.
        return {"AWS_ENDPOINT_URL": server.endpoint, "AWS_ACCESS_KEY_ID": server.access_key,
                "AWS_SECRET_ACCESS_KEY": server.secret_key, "AWS_REGION": "us-east-1", "AWS_ALLOW_HTTP": "true",
                "AWS_EC2_METADATA_DISABLED": "true", "aws_conditional_put": "etag", "max_retries": "0"}

    def open(self, server):
        return deltalake.DeltaTable(f"s3://{self.bucket}/{self.name}", storage_options=self.options(server))

    def create(self):
        self.table = deltalake.DeltaTable.create(f"s3://{self.bucket}/{self.name}", SCHEMA,
                                                 storage_options=self.options(self.writer))

    def observe(self):
        self.table.update_incremental()
        count = sum(pyarrow.table(self.table.get_add_actions())["num_records"].to_pylist())
        self.committed[self.table.version()] = count
        return count

    def append(self, count):
        deltalake.write_deltalake(self.table, pyarrow.Table.from_pylist(self.new_rows(count), SCHEMA), mode="append")

    def compact(self, _):
        self.table.optimize.compact()
        self.table.create_checkpoint()

    def clean(self, _):
        self.table.vacuum(retention_hours=0, dry_run=False, enforce_retention_duration=False)

    def pointer(self, _, s3):
        versions = [re.search(r"/(\d{20})\.json$", key) for key in self.keys(s3, "_delta_log/")]
        return max((int(version[1]) for version in versions if version), default=None)

    def read(self, server, _):
        table = self.open(server)
        return table.version(), table.to_pyarrow_table()["id"].to_pylist()


class CatalogTable(GrowingTable):
    """In Firn's catalog, with Firn's compaction, snapshot expiry and trash."""

    kind = "iceberg"

    def create(self):
        columns = [column(1, "id", "long", True), column(2, "payload", "binary")]
        self.table = TableWriter(self.writer, self.bucket, self.name).create(columns=columns)
        self.admin = TableAdmin(self.writer, seconds=60)

    def observe(self):
        count = sum(file.fields["record_count"] for file in self.table.files())
        self.committed[self.table.metadata["last-sequence-number"]] = count
        return count

    def append(self, count):
        try:
            self.table.append(self.new_rows(count), attempts=1)
        finally:
            self.observe()

    def compact(self, _):
        self.admin.compact(self.table.full_name)

    def clean(self, _):
        self.admin.expire(self.table.full_name, older_than="0s", retain_last=1)
        self.admin.empty_trash(self.table.full_name, older_than="0s")

    def pointer(self, server, _):
        reader = TableWriter(server, self.bucket, self.name)
        status, content = reader.send("GET")
        assert status in (200, 404), content
        return reader.metadata

    def read(self, server, _):
        """Also reads the manifests of all retained snapshots."""
        reader = TableWriter(server, self.bucket, self.name).refresh()
        reader.reachable()
        return reader.metadata["last-sequence-number"], [row.values[1] for row in reader.scan(reader.snapshot())]


class ForeignTable(GrowingTable):
    """By PyIceberg, in a SQL catalog. As the runbook says, a replica is read at the newest metadata file that it has of
    that catalog's history."""

    kind = "foreign_iceberg"

    def properties(self, server):
        return {"s3.endpoint": server.endpoint, "s3.access-key-id": server.access_key, "s3.region": "us-east-1",
                "s3.secret-access-key": server.secret_key, "s3.force-virtual-addressing": "false",
                "py-io-impl": "pyiceberg.io.pyarrow.PyArrowFileIO"}

    def create(self):
        self.history, self.s3 = [], self.writer.client()
        catalog = SqlCatalog("foreign", uri=f"sqlite:///{self.writer.root}/{self.name}.db",
                             **self.properties(self.writer))
        catalog.create_namespace("db")
        self.table = catalog.create_table("db.t", SCHEMA, location=f"s3://{self.bucket}/{self.name}")

    def observe(self):
        self.table.refresh()
        if self.table.metadata_location not in self.history:
            self.history.append(self.table.metadata_location)
        snapshot = self.table.current_snapshot()
        count = int(snapshot.summary["total-records"]) if snapshot else 0
        self.committed[len(self.history) - 1] = count
        return count

    def append(self, count):
        self.table.append(pyarrow.Table.from_pylist(self.new_rows(count), SCHEMA))

    def compact(self, count):
        if count:
            self.table.overwrite(self.table.scan().to_arrow())

    def clean(self, count):
        """Expires all snapshots but the current one, and deletes the files that it does not need."""
        if not count:
            return
        current = self.table.current_snapshot()
        if old := [each.snapshot_id for each in self.table.snapshots() if each != current]:
            self.table.maintenance.expire_snapshots().by_ids(old).commit()
        self.observe()
        needed = {current.manifest_list, *(each.manifest_path for each in current.manifests(self.table.io)),
                  *(task.file.file_path for task in self.table.scan().plan_files())}
        unneeded = [{"Key": key} for key in self.keys(self.s3)
                    if f"s3://{self.bucket}/{key}" not in needed and not key.endswith(".metadata.json")]
        if unneeded:
            self.s3.delete_objects(Bucket=self.bucket, Delete={"Objects": unneeded})

    def pointer(self, _, s3):
        present = {f"s3://{self.bucket}/{key}" for key in self.keys(s3, "metadata/")}
        return max((version for version, path in enumerate(list(self.history)) if path in present), default=None)

    def read(self, server, version):
        table = StaticTable.from_metadata(self.history[version], self.properties(server))
        return version, table.scan().to_arrow()["id"].to_pylist()
