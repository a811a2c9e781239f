"""A writer who replaces a table's files while its guard is off gains no other data."""

import json

import pytest

from harness import avro_files
from harness.catalog import Rest, table_path
from harness.compaction import ids, small_files
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter

REFUSAL = "is outside the table's location, and the table's guard has been off"


@pytest.fixture
def admin(server):
    return TableAdmin(server)


def new_table(server, warehouse, name, first):
    table = TableWriter(server, warehouse, name).create()
    table.commit(small_files(table, 3, first))
    return table


@pytest.fixture
def tables(server, warehouse, admin):
    """The writer's own table with its guard off, and another one in the same warehouse."""
    mine, secret = new_table(server, warehouse, "mine", 0), new_table(server, warehouse, "secret", 1000)
    admin.call("POST", "tables/guard", table=mine.full_name, state="off")
    return mine, secret


def manifest_list(table):
    return table.metadata["snapshots"][-1]["manifest-list"]


def manifest(table):
    return next(iter(avro_files.read_file(table.objects.get(manifest_list(table)))[1]))["manifest_path"]


def stored(s3, table):
    return {each["Key"] for each in s3.list_objects_v2(Bucket=table.warehouse)["Contents"]}


@pytest.mark.parametrize("guard", ["off", "on"])
@pytest.mark.parametrize("replaced", [manifest, manifest_list])
def test_compaction_reads_no_file_that_a_replaced_manifest_names(admin, tables, s3, replaced, guard):
    mine, secret = tables
    mine.objects.put(replaced(mine), secret.objects.get(replaced(secret)))
    admin.call("POST", "tables/guard", table=mine.full_name, state=guard)
    before = stored(s3, mine)
    result = admin.compact(mine.full_name)
    assert REFUSAL in result["reason"] and result["outcome"] != "changed", result
    assert stored(s3, mine) == before


@pytest.mark.parametrize("was_unguarded", [False, True])
def test_compaction_reads_outside_files_only_if_the_guard_was_always_on(server, warehouse, admin, was_unguarded):
    mine = new_table(server, warehouse, "mine", 0)
    for state in ("off", "on") if was_unguarded else ("on",):
        admin.call("POST", "tables/guard", table=mine.full_name, state=state)
    admin.policy(mine.full_name, min_input_files=50)
    location = mine.metadata["location"]
    mine.metadata["location"] = f"s3://{mine.warehouse}/raw"
    files = small_files(mine, 3, 100)
    mine.metadata["location"] = location
    mine.commit(files)
    before = ids(mine)
    result = admin.compact(mine.full_name)
    assert REFUSAL in result["reason"] if was_unguarded else result["counts"]["files_removed"] == 6, result
    assert ids(mine) == before


@pytest.mark.parametrize("change", ["location", "write.metadata.path"])
def test_a_replaced_metadata_file_reaches_no_other_folder(make_server, change):
    server = make_server().start()
    server.client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    mine, admin = new_table(server, "lake", "mine", 0), TableAdmin(server)
    admin.call("POST", "tables/guard", table=mine.full_name, state="off")
    loaded = mine.rest.ok("GET", table_path("mine"))
    forged = loaded["metadata"]
    (forged if change == "location" else forged["properties"])[change] = "s3://lake/hr"
    mine.objects.put(loaded["metadata-location"], json.dumps(forged).encode())
    server.restart()  # The catalog has cached the committed file.

    if change == "location":
        response = mine.rest.send("GET", table_path("mine"))
        assert response.status_code == 500 and "another location" in response.text
    else:
        assert "no commit has written there" in admin.compact(mine.full_name)["reason"]
    assert server.client().list_objects_v2(Bucket="lake", Prefix="hr")["KeyCount"] == 0
