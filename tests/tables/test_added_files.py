"""Existing Parquet files that `add_files` brings into a table."""

import io
import json
import os
import time

import pyarrow
import pyarrow.parquet
import pytest
from pyiceberg.exceptions import BadRequestError

from harness import avro_files
from harness.catalog import Rest, oauth_settings, pyiceberg_catalog, s3_keys
from harness.table_admin import TableAdmin
from harness.table_reader import Objects
from harness.table_writer import parquet_bytes


class Lake:
    def __init__(self, server, warehouse):
        self.warehouse, self.objects, self.admin = warehouse, Objects(server), TableAdmin(server)
        # Vended credentials would not reach the files outside the table.
        settings = oauth_settings(server) | s3_keys(server) | {"header.X-Iceberg-Access-Delegation": "none"}
        self.catalog = pyiceberg_catalog(server, warehouse, settings)

    def create(self, **row):
        return self.catalog.create_table("db.t", pyarrow.Table.from_pylist([row]).schema)

    def put(self, folder=None, **row):
        """A file of one row, without field ids."""
        path = f"{folder or f's3://{self.warehouse}/landing'}/{os.urandom(8).hex()}.parquet"
        self.objects.put(path, parquet_bytes(pyarrow.Table.from_pylist([row]), write_statistics=["id"]))
        return path

    def compact(self):
        result = self.admin.compact(f"{self.warehouse}/db.t")
        assert result["outcome"] == "changed", result
        return result["counts"]


@pytest.fixture
def lake(server, warehouse):
    return Lake(server, warehouse)


def ids(table):
    return sorted(table.refresh().scan().to_arrow()["id"].to_pylist())


@pytest.mark.parametrize("later_compactions", [0, 5])
def test_a_repeated_add_files_is_rejected_after_a_compaction(lake, later_compactions):
    table = lake.create(id=0)
    paths = [lake.put(id=number) for number in range(2)]
    table.add_files(paths)
    lake.compact()
    for number in range(later_compactions):
        table.refresh().add_files([lake.put(id=2 + number)])
        lake.compact()
    with pytest.raises(BadRequestError, match="a compaction has copied its rows"):
        table.refresh().add_files([lake.put(id=99), paths[1]])
    assert ids(table) == list(range(2 + later_compactions))


def test_a_repeated_add_files_is_rejected_for_a_writer_whose_clock_is_behind(lake, monkeypatch):
    now = time.time
    monkeypatch.setattr(time, "time", lambda: now() - 600)
    test_a_repeated_add_files_is_rejected_after_a_compaction(lake, later_compactions=5)


def test_files_can_be_added_again_once_their_partition_is_deleted(lake):
    table = lake.create(id=0)
    table.update_spec().add_identity("id").commit()
    paths = [lake.put(id=number) for number in (0, 0, 1, 1)]
    table.add_files(paths)
    lake.compact()
    table.refresh().delete("id = 0")
    table.add_files(paths[:2])
    with pytest.raises(BadRequestError):
        table.add_files(paths[2:])
    assert ids(table) == [0, 0, 1, 1]


def test_a_table_cannot_add_the_files_of_a_table_in_another_warehouse(server, s3, lake):
    other = f"{lake.warehouse}-dev"
    s3.create_bucket(Bucket=other)
    Rest(server, other).create_namespace("db")
    source, clone = lake.create(id=0), Lake(server, other).create(id=0)
    owned = lake.put(f"{source.location()}/data", id=0)
    source.add_files([owned])
    with pytest.raises(BadRequestError, match="another warehouse"):
        clone.add_files([owned])
    clone.refresh().add_files([lake.put(id=1)])
    assert ids(clone) == [1]


def test_a_table_with_the_files_of_a_table_in_another_warehouse_cannot_be_registered(server, s3, lake):
    other = f"{lake.warehouse}-dev"
    s3.create_bucket(Bucket=other)
    Rest(server, other).create_namespace("db")
    dev = Lake(server, other)
    clone, location = dev.create(id=0), f"s3://{lake.warehouse}/source"
    shared = lake.put(f"{location}/data", id=0)
    clone.add_files([shared])
    clone.add_files([dev.put(id=1)])
    dev.catalog.drop_table("db.t")
    lake.catalog.create_table("db.t", clone.schema(), location=location).add_files([shared])

    with pytest.raises(BadRequestError, match="another warehouse"):
        dev.catalog.register_table("db.t", clone.metadata_location)

    lake.catalog.drop_table("db.t")
    assert ids(dev.catalog.register_table("db.t", clone.metadata_location)) == [0, 1]


def names_by_manifest(lake, table):
    """The column names of each file without field ids, and those by which ClickHouse reads it."""
    pairs = []
    for manifest in table.refresh().current_snapshot().manifests(table.io):
        header, _ = avro_files.read_file(lake.objects.get(manifest.manifest_path))
        listed = [field["name"] for field in json.loads(header["schema"])["fields"]]
        for entry in manifest.fetch_manifest_entry(table.io):
            stored = pyarrow.parquet.read_schema(io.BytesIO(lake.objects.get(entry.data_file.file_path)))
            if not stored[0].metadata:
                pairs.append((stored.names, listed))
    return pairs


@pytest.mark.parametrize("renamed", [False, True])
def test_files_without_field_ids_are_stitched_only_while_the_names_are_unchanged(lake, renamed):
    table = lake.create(id=0, old=b"")
    table.add_files([lake.put(id=number, old=os.urandom(1_100_000)) for number in range(2)])
    if renamed:
        table.update_schema().rename_column("old", "new").commit()
    assert lake.compact()["files_rewritten" if renamed else "files_stitched"] == 2
    assert names_by_manifest(lake, table) == ([] if renamed else [(["id", "old"], ["id", "old"])])


def test_merged_manifests_keep_the_column_names_of_their_files(lake):
    table = lake.create(id=0, old="")
    table.update_spec().add_identity("id").commit()
    for number in range(2):
        table.add_files([lake.put(id=number, old="v")])
    table.update_schema().rename_column("old", "new").commit()
    for number in range(2, 4):
        table.add_files([lake.put(id=number, new="v")])
    lake.compact()
    expected = [(["id", name], ["id", name]) for name in ("new", "new", "old", "old")]
    assert sorted(names_by_manifest(lake, table)) == expected
    assert len(table.current_snapshot().manifests(table.io)) == 2
    assert table.scan().to_arrow()["new"].to_pylist() == ["v"] * 4
