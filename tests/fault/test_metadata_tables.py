"""Listings and backups are complete when the metadata spans several tables that are cold or damaged."""

import os

import pytest

from harness.firn import Firn
from harness.metadata_rows import decompressed

ROUNDS = 6
KEYS_PER_ROUND = 40


def listed(server, **arguments):
    pages = server.client().get_paginator("list_objects_v2").paginate(Bucket="lake", **arguments)
    return [entry.get("Key") or entry["Prefix"]
            for page in pages for entry in page.get("Contents", []) + page.get("CommonPrefixes", [])]


def object_tables(server, drive):
    """The tables that hold object keys, in key order."""
    files = sorted((server.drives[drive] / "meta" / "state").glob("*.sst"))
    return [path for path in files if b"day=" in path.read_bytes()[:100]]


def evict(path):
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)
    finally:
        os.close(descriptor)


@pytest.fixture
def filled(make_server):
    """A stopped server and its keys. Each stop flushes a table, and rising keys keep the tables apart."""
    server, keys = make_server(), []
    for day in range(ROUNDS):
        s3 = server.start().client()
        if day == 0:
            s3.create_bucket(Bucket="lake")
        for number in range(KEYS_PER_ROUND):
            keys.append(f"day={day}/part-{number:03}")
            s3.put_object(Bucket="lake", Key=keys[-1], Body=b"row")
        assert server.stop() == 0
    assert len(object_tables(server, 0)) == ROUNDS
    return server, keys


def test_listing_is_complete_whichever_table_is_not_in_the_page_cache(filled):
    server, keys = filled
    for table in object_tables(server, 0)[1:]:
        server.start()
        for copy in server.root.glob(f"drive*/meta/state/{table.name}"):
            evict(copy)
        assert listed(server) == keys, table.name
        assert listed(server, Delimiter="/") == [f"day={day}/" for day in range(ROUNDS)]
        assert server.stop() == 0


def test_backup_and_listing_are_complete_when_one_copy_of_a_table_is_damaged(filled, tmp_path):
    server, keys = filled
    with open(object_tables(server, 0)[1], "r+b") as table:
        first = table.read(32)
        table.seek(0)
        table.write(bytes(byte ^ 0x55 for byte in first))
    server.start()
    Firn(server).text("metadata", "backup", tmp_path / "backup")
    assert listed(server) == keys
    content = decompressed((tmp_path / "backup").read_bytes())
    assert [key for key in keys if key.encode() not in content] == []
