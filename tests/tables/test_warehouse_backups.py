"""Backups of a warehouse: the catalog returns with its files, and only named metadata files are sent."""

import time

import pytest

from harness import replication_stores
from harness.bucket_backups import Backup, failures, keys_of, versions_of
from harness.catalog import Rest, pyiceberg_catalog, s3_keys, table_path
from harness.identities import make_user
from harness.table_reader import TableReader
from harness.table_writer import TableWriter
from harness.tier_proxy import TierProxy
from harness.timed_table import AT, TimedTable

source, remote, empty = replication_stores.source, replication_stores.remote, replication_stores.empty


@pytest.fixture
def backup(source, remote):
    made = Backup(source, remote)
    made.rest = Rest(source, made.bucket)
    made.rest.create_namespace("db", owner="sales")
    made.firn().text("table", "policy", made.bucket, "--compaction", "off")
    yield made
    made.firn().run("backup", "remove", made.bucket)


def append(table, *ids):
    for each in ids:
        table.append([{"id": each, "region": "eu", "value": "v"}])


def ids_in(server, bucket, name="t"):
    reader = TableReader(server, bucket, name)
    reader.refresh()
    return sorted(row["id"] for row in reader.rows())


def test_an_empty_server_gets_the_tables_with_their_history_policies_and_guard(backup, empty):
    table = TimedTable(backup.source, backup.bucket).create_timed((AT, "day"))
    append(table, 1, 2, 3)
    backup.firn().text("table", "policy", table.full_name, "--expire-retain-last", "77")
    backup.firn().text("table", "policy", table.full_name, "--retain-rows", "9d", "--force")
    first = backup.add(interval="1h")["backup"]["newest_point"]
    append(table, 4, 5, 6)
    backup.add(interval="1h")
    sent = [entry for entry in versions_of(backup.remote_s3, backup.bucket) if entry["Key"].endswith(".metadata.json")]
    assert len(sent) == 2 and backup.verify()["tables"] == 1

    assert backup.restore(empty, "--at", first)["tables"] == 1
    assert ids_in(empty, backup.bucket) == [1, 2, 3]
    rest = Rest(empty, backup.bucket)
    assert len(rest.metadata("t")["snapshots"]) == 3
    assert rest.ok("GET", "namespaces/db")["properties"]["owner"] == "sales"
    policy = backup.firn(empty).json("table", "policy", f"{backup.bucket}/db.t")["policy"]
    assert (policy["expire_retain_last"]["value"], policy["compaction"]["value"]) == ("77", "off")
    assert policy["retain_rows"]["value"] == "off"
    data = next(key for key in keys_of(empty.client(), backup.bucket) if key.endswith(".parquet"))
    assert empty.wire().delete(f"/{backup.bucket}/{data}").status >= 400

    assert "another state" in backup.restore(empty, code=3)["differences"][0]["reason"]
    assert ids_in(empty, backup.bucket) == [1, 2, 3]
    backup.firn(empty).text("table", "policy", table.full_name, "--retain-rows", "9d", "--force")
    assert "removes restored rows again" in str(backup.restore(empty, "--overwrite"))
    assert ids_in(empty, backup.bucket) == [1, 2, 3, 4, 5, 6]


def test_one_table_returns_beside_its_original_and_after_a_purge(backup):
    table, other = (TableWriter(backup.source, backup.bucket, name).create() for name in ("t", "other"))
    append(table, 1, 2)
    append(other, 9)
    point = backup.add()["backup"]["newest_point"]
    append(table, 3)
    words = ["backup", "restore", backup.bucket, "--at", point, "--table", "db.t"]
    assert "--as" in backup.firn().refused(*words)

    backup.firn().text(*words, "--as", "db.old")
    copy = backup.rest.metadata("old")
    assert copy["table-uuid"] != table.metadata["table-uuid"] and copy["properties"]["gc.enabled"] == "false"
    assert "in use" in backup.firn().refused(*words, "--as", "db.old")
    backup.rest.ok("DELETE", table_path("old") + "?purgeRequested=true")
    assert ids_in(backup.source, backup.bucket) == [1, 2, 3]

    for name in "t", "other":
        backup.rest.ok("DELETE", table_path(name))
    for key in keys_of(backup.s3, backup.bucket):
        backup.s3.delete_object(Bucket=backup.bucket, Key=key)
    backup.next_point()
    assert "has no table" in backup.firn().refused("backup", "restore", backup.bucket, "--table", "db.t")
    backup.firn().text(*words, "--as", "db.again")
    assert ids_in(backup.source, backup.bucket, "again") == [1, 2]
    assert not [key for key in keys_of(backup.s3, backup.bucket) if "other" in key]


def test_a_namespace_key_reads_a_copy_with_s3_keys_and_a_grant_for_the_folder(backup):
    append(TableWriter(backup.source, backup.bucket).create(), 1, 2)
    backup.add()
    user = make_user(backup.source)
    backup.firn().text("grant", "write", f"{backup.bucket}/db", "--user", user.name)
    assert "Read it with S3 keys" in backup.firn().text("backup", "restore", backup.bucket, "--table", "db.t",
                                                        "--as", "db.old")

    def read(name, settings):
        credential = {"credential": f"{user.access_key}:{user.secret_key}"}
        table = pyiceberg_catalog(backup.source, backup.bucket, credential | settings).load_table(name)
        return sorted(table.scan().to_arrow()["id"].to_pylist())

    assert read("db.t", {}) == [1, 2]
    backup.firn().text("grant", "read", f"s3://{backup.bucket}/db/", "--user", user.name)
    with pytest.raises(OSError, match="ACCESS_DENIED"):
        read("db.old", {})
    assert read("db.old", s3_keys(user) | {"header.X-Iceberg-Access-Delegation": "none"}) == [1, 2]


def test_a_table_with_a_missing_file_fails_verify_and_is_not_registered(backup, empty):
    broken, whole = (TableWriter(backup.source, backup.bucket, name).create() for name in ("broken", "t"))
    append(broken, 1)
    append(whole, 2)
    backup.add()
    lost = next(entry for entry in versions_of(backup.remote_s3, backup.bucket, "db/broken")
                if entry["Key"].endswith(".parquet"))
    backup.remote_s3.delete_object(Bucket=backup.bucket, Key=lost["Key"], VersionId=lost["VersionId"])
    assert list(failures(backup.verify(code=3))) == [lost["Key"]]
    assert "db.broken is not restored" in failures(backup.restore(empty, code=3))[""]
    listed = Rest(empty, backup.bucket).ok("GET", "namespaces/db/tables")["identifiers"]
    assert [each["name"] for each in listed] == ["t"]


def test_verify_and_restore_find_a_file_that_the_source_had_lost_before_the_point(backup, empty):
    table = TableWriter(backup.source, backup.bucket).create()
    append(table, 1)
    backup.firn().text("table", "guard", f"{backup.bucket}/db.t", "off")
    data = next(key for key in keys_of(backup.s3, backup.bucket) if key.endswith(".parquet"))
    backup.s3.delete_object(Bucket=backup.bucket, Key=data)
    backup.add()
    for report in backup.verify(code=3), backup.restore(empty, code=3):
        assert "the point does not have it" in failures(report)[data]
    assert Rest(empty, backup.bucket).metadata("t")["table-uuid"] == table.metadata["table-uuid"]


def test_overwrite_restores_the_tags_of_a_guarded_file(backup):
    append(TableWriter(backup.source, backup.bucket).create(), 1)
    backup.add(interval="1h")
    where = {"Bucket": backup.bucket, "Key": keys_of(backup.s3, backup.bucket)[0]}
    backup.s3.put_object_tagging(**where, Tagging={"TagSet": [{"Key": "public", "Value": "yes"}]})
    backup.restore(backup.source, "--overwrite")
    assert backup.s3.get_object_tagging(**where)["TagSet"] == []


@pytest.mark.parametrize("selection", [[], ["--table", "db.t"]])
def test_a_file_that_is_removed_before_its_table_is_registered_is_restored_again(source, remote, selection):
    with TierProxy(remote) as proxy:
        backup = Backup(source, remote, url=proxy.url)
        rest = Rest(source, backup.bucket)
        rest.create_namespace("db")
        append(TableWriter(source, backup.bucket).create(), 1, 2)
        backup.add(interval="1h")
        rest.ok("DELETE", table_path("t"))
        kept, slow = (key for key in keys_of(backup.s3, backup.bucket) if key.endswith(".parquet"))
        backup.s3.delete_object(Bucket=backup.bucket, Key=slow)

        def remove_the_other(request):
            if request.method == "GET" and request.path.endswith(slow.rpartition("/")[2]):
                time.sleep(1)  # The restore checks the other file meanwhile.
                backup.s3.delete_object(Bucket=backup.bucket, Key=kept)

        proxy.script = remove_the_other
        assert backup.restore(source, *selection)["buckets"][0]["copied_versions"] == 2
        assert ids_in(source, backup.bucket) == [1, 2]
        backup.firn().text("backup", "remove", backup.bucket)
