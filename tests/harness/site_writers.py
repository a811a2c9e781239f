"""delta-rs and PyIceberg append at two sites at once. The tables are then read without the code of either."""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import random
import tempfile
import threading

import deltalake
import duckdb
import pyarrow

from harness import avro_files
from harness.manifest_schemas import DELETED
from harness.site_tables import BUCKET, key_of
from harness.sites import eventually

SCHEMA = pyarrow.schema([("id", pyarrow.int64())])
IDS = itertools.count()


class Writer:
    """Each commit has one row with a new id. Only the client library repeats a request or a commit."""

    def __init__(self, append):
        self.append, self.acknowledged, self.failed = append, [], {}

    def run(self, stopped):
        # Without a pause, the writer that is nearer to the data would win every conflict.
        while not stopped.wait(random.uniform(0, 1)):
            row = next(IDS)
            try:
                self.append(pyarrow.table({"id": [row]}, SCHEMA))
                self.acknowledged.append(row)
            except Exception as error:
                self.failed[row] = f"{type(error).__name__}: {error}"


def delta_options(endpoint, user):
    return {
        "AWS_ENDPOINT_URL": endpoint,
        "AWS_ACCESS_KEY_ID": user.access_key,
        "AWS_SECRET_ACCESS_KEY": user.secret_key,
        "AWS_REGION": "us-east-1",
        "AWS_ALLOW_HTTP": "true",
        "AWS_EC2_METADATA_DISABLED": "true",
        "aws_conditional_put": "etag",
    }


def create_delta_table(server):
    deltalake.DeltaTable.create(f"s3://{BUCKET}/delta", SCHEMA, storage_options=delta_options(server.endpoint, server))


def delta_writer(server, user):
    table = deltalake.DeltaTable(f"s3://{BUCKET}/delta", storage_options=delta_options(server.endpoint, user))
    return Writer(lambda rows: deltalake.write_deltalake(table, rows, mode="append"))


def iceberg_writer(table):
    return Writer(lambda rows: table.refresh().append(rows))


@contextlib.contextmanager
def writing(tables):
    """`tables` has the writers of each table. Yields a function that waits for a further commit by every writer."""
    writers, stopped = [writer for each in tables.values() for writer in each], threading.Event()

    def await_commits():
        before = [(writer, len(writer.acknowledged)) for writer in writers]
        eventually(
            lambda: all(len(writer.acknowledged) > count for writer, count in before),
            seconds=300,
            explain=lambda: [list(writer.failed.values())[-1:] for writer in writers],
        )

    with concurrent.futures.ThreadPoolExecutor(len(writers)) as pool:
        for writer in writers:
            pool.submit(writer.run, stopped)
        try:
            yield await_commits
        finally:
            stopped.set()


def read(s3, key):
    return s3.get_object(Bucket=BUCKET, Key=key)["Body"].read()


def listing(s3, prefix=""):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=BUCKET, Prefix=prefix)
    return {entry["Key"]: entry["ETag"] for page in pages for entry in page.get("Contents", [])}


def ids_in(s3, keys):
    """By DuckDB, from local copies: PyIceberg writes its files with PyArrow."""
    with tempfile.TemporaryDirectory() as folder, duckdb.connect(config={"autoinstall_known_extensions": False}) as db:
        for number, key in enumerate(keys):
            with open(f"{folder}/{number}.parquet", "wb") as file:
                file.write(read(s3, key))
        return [row for (row,) in db.execute(f"select id from '{folder}/*.parquet'").fetchall()]


def delta_ids(s3):
    commits = [key for key in listing(s3, "delta/_delta_log/") if key.endswith(".json")]
    assert commits == [f"delta/_delta_log/{version:020}.json" for version in range(len(commits))]
    actions = [json.loads(line) for key in commits for line in read(s3, key).splitlines()]
    assert not any("remove" in action for action in actions)
    return ids_in(s3, [f"delta/{action['add']['path']}" for action in actions if "add" in action])


def iceberg_ids(s3, metadata_location):
    def records(location):
        return avro_files.read_file(read(s3, key_of(location)))[1]

    metadata = json.loads(read(s3, key_of(metadata_location)))
    [snapshot] = [each for each in metadata["snapshots"] if each["snapshot-id"] == metadata["current-snapshot-id"]]
    entries = [entry for manifest in records(snapshot["manifest-list"]) for entry in records(manifest["manifest_path"])]
    return ids_in(s3, [key_of(entry["data_file"]["file_path"]) for entry in entries if entry["status"] != DELETED])


def compare(name, writers, ids_by_site):
    """Prints and returns the counts of one table. A commit is lost if either site does not have it."""
    acknowledged = {row for writer in writers for row in writer.acknowledged}
    failed = {row: error for writer in writers for row, error in writer.failed.items()}
    present = set().union(*ids_by_site)
    assert present <= acknowledged | set(failed)
    counts = {
        "acknowledged": len(acknowledged),
        "lost": len(acknowledged - set.intersection(*map(set, ids_by_site))),
        "lost at both": len(acknowledged - present),
        "duplicates": max(len(ids) - len(set(ids)) for ids in ids_by_site),
        "failed": len(failed),
        "failed but present": len(present & set(failed)),
    }
    print(f"{name}: {counts}, by site {[len(writer.acknowledged) for writer in writers]}")
    for error, count in collections.Counter(error[:70] for error in failed.values()).most_common(5):
        print(f"  {count} x {error}")
    return counts
