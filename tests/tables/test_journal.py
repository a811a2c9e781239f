"""A bucket's journal table: its API, its columns, and each change exactly once."""

import collections
import datetime
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import ClientError

from harness import health
from harness.catalog import SCHEMA, Rest, set_property, table_path
from harness.events import eventually
from harness.firn import Firn
from harness.identities import allow, error_code, make_account, make_user
from harness.system_tables import FAST, KEEP_ALL, add_journal, await_key, await_rows, journal_status, load, rows_of

AWS_COLUMNS = (
    "bucket key sequence_number record_type record_timestamp version_id is_delete_marker size last_modified_date e_tag "
    "storage_class is_multipart encryption_status is_bucket_key_enabled kms_key_arn checksum_algorithm object_tags "
    "user_metadata requester source_ip_address request_id").split()


@pytest.fixture
def store(make_server):
    return make_server(flags=FAST).start()


def expiring(days):
    return {"RecordExpiration": {"Expiration": "ENABLED", "Days": days}}


def in_order(rows):
    return sorted(rows, key=lambda row: row["sequence_number"])


def test_the_configuration_is_created_read_changed_and_deleted(store):
    s3 = store.client()
    table = add_journal(s3, "raw.eu")
    assert table == "aws-s3/b_raw_eu.journal"
    eventually(lambda: journal_status(s3, "raw.eu")["TableStatus"] == "ACTIVE")
    assert [field.name for field in load(store, table).schema().fields] == AWS_COLUMNS
    create = s3.create_bucket_metadata_configuration
    assert error_code(create, Bucket="raw.eu", MetadataConfiguration=KEEP_ALL) == "MetadataConfigurationAlreadyExists"
    assert error_code(create, Bucket="aws-s3", MetadataConfiguration=KEEP_ALL) == "InvalidRequest"
    s3.update_bucket_metadata_journal_table_configuration(Bucket="raw.eu", JournalTableConfiguration=expiring(30))
    assert journal_status(s3, "raw.eu")["RecordExpiration"] == {"Expiration": "ENABLED", "Days": 30}

    s3.put_object(Bucket="raw.eu", Key="before")
    s3.delete_bucket_metadata_configuration(Bucket="raw.eu")
    s3.put_object(Bucket="raw.eu", Key="between")
    assert error_code(s3.get_bucket_metadata_configuration, Bucket="raw.eu") == "MetadataConfigurationNotFound"
    assert [row["key"] for row in await_key(store, table, "before")] == ["before"]

    inventory = KEEP_ALL | {"InventoryTableConfiguration": {"ConfigurationState": "ENABLED"}}
    assert error_code(create, Bucket="raw.eu", MetadataConfiguration=inventory) == "NotImplemented"
    short = {"JournalTableConfiguration": expiring(6)}
    assert error_code(create, Bucket="raw.eu", MetadataConfiguration=short) == "InvalidRequest"
    tenant = make_account(store).s3
    tenant.create_bucket(Bucket="tenant")
    assert error_code(tenant.create_bucket_metadata_configuration, Bucket="tenant",
                      MetadataConfiguration=KEEP_ALL) == "AccessDenied"


def test_each_kind_of_change_has_its_row_and_text_stays_text(store):
    s3, key = store.client(), "a \"b\"\n\t'ü'\x01\\"
    table = add_journal(s3, "raw")
    put = s3.put_object(Bucket="raw", Key=key, Body=b"12345", Metadata={"note": 'say "hi"'}, Tagging="team=a%20b")
    s3.put_object_tagging(Bucket="raw", Key=key, Tagging={"TagSet": [{"Key": "ü", "Value": ""}]})
    s3.delete_objects(Bucket="raw", Delete={"Objects": [{"Key": "absent"}]})
    s3.delete_object(Bucket="raw", Key=key)
    s3.put_bucket_versioning(Bucket="raw", VersioningConfiguration={"Status": "Enabled"})
    upload = s3.create_multipart_upload(Bucket="raw", Key="parts")["UploadId"]
    part = s3.upload_part(Bucket="raw", Key="parts", UploadId=upload, PartNumber=1, Body=b"x")
    whole = s3.complete_multipart_upload(Bucket="raw", Key="parts", UploadId=upload,
                                         MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    batch = s3.delete_objects(Bucket="raw", Delete={"Objects": [{"Key": "other"}, {"Key": "parts"}]})

    created, tagged, deleted, completed, _, marked = in_order(await_rows(store, table, lambda row: True, 6))
    assert created | {"sequence_number": 0, "record_timestamp": 0, "last_modified_date": 0} == {
        "bucket": "raw", "key": key, "sequence_number": 0, "record_type": "CREATE", "record_timestamp": 0,
        "version_id": None, "is_delete_marker": False, "size": 5, "last_modified_date": 0,
        "e_tag": put["ETag"].strip('"'), "storage_class": "STANDARD", "is_multipart": False, "encryption_status": None,
        "is_bucket_key_enabled": False, "kms_key_arn": None, "checksum_algorithm": "CRC32",
        "object_tags": [("team", "a b")], "user_metadata": [("note", 'say "hi"')], "requester": store.access_key,
        "source_ip_address": "127.0.0.1", "request_id": put["ResponseMetadata"]["RequestId"]}
    now = datetime.datetime.now(datetime.UTC).replace(tzinfo=None)
    assert abs(created["record_timestamp"] - now) < datetime.timedelta(minutes=5)
    assert (tagged["record_type"], tagged["object_tags"]) == ("UPDATE_METADATA", [("ü", "")])
    assert [deleted[name] for name in ("record_type", "key", "is_delete_marker", "size")] == ["DELETE", key, None, None]
    assert (completed["is_multipart"], completed["version_id"]) == (True, whole["VersionId"])
    assert (marked["record_type"], marked["is_delete_marker"]) == ("DELETE", True)
    assert marked["request_id"] == batch["ResponseMetadata"]["RequestId"]


def test_a_deleted_bucket_leaves_its_last_changes_in_the_table(store):
    s3 = store.client()
    table = add_journal(s3, "raw")
    s3.put_object(Bucket="raw", Key="k")
    s3.delete_object(Bucket="raw", Key="k")
    s3.delete_bucket(Bucket="raw")
    assert [row["record_type"] for row in in_order(rows_of(store, table))] == ["CREATE", "DELETE"]
    add_journal(s3, "raw")
    s3.put_object(Bucket="raw", Key="later")
    assert [row["key"] for row in in_order(await_key(store, table, "later"))] == ["k", "k", "later"]


def test_each_change_arrives_once_if_the_server_is_killed_as_it_commits(store):
    """The metadata file is the last write before a commit. Some kills then come before the cursor has moved."""
    table, keys = add_journal(store.client(), "raw"), [f"k{number}" for number in range(12)]
    eventually(lambda: journal_status(store.client(), "raw")["TableStatus"] == "ACTIVE")
    folder = load(store, table).location().removeprefix("s3://aws-s3/") + "/metadata/0"

    def metadata_files(wire):
        return wire.get("/aws-s3", query=[("list-type", "2"), ("prefix", folder)]).body.count(b"<Key>")

    for number, key in enumerate(keys):
        wire, deadline = store.wire(), time.monotonic() + 60
        before = metadata_files(wire)
        wire.put(f"/raw/{key}", b"")
        while metadata_files(wire) == before:
            assert time.monotonic() < deadline
        time.sleep(number % 4 / 2000)
        store.kill()
        store.start()
    counts = collections.Counter(row["key"] for row in await_key(store, table, keys[-1]))
    assert counts == dict.fromkeys(keys, 1)


def test_a_stalled_journal_is_listed_and_catches_up(store):
    s3, firn = store.client(), Firn(store)
    table = add_journal(s3, "raw")
    s3.put_object(Bucket="raw", Key="first")
    await_key(store, table, "first")
    firn.json("quota", "set", "aws-s3", "1KiB")
    s3.put_object(Bucket="raw", Key="late")
    assert "quota" in health.raised(store, "system_table_stalled", table)["message"]
    assert journal_status(s3, "raw")["TableStatus"] == "FAILED"
    firn.json("quota", "clear", "aws-s3")
    assert sorted(row["key"] for row in await_key(store, table, "late")) == ["first", "late"]
    health.cleared(store, "system_table_stalled")


def test_changes_that_were_trimmed_are_counted(make_server):
    store = make_server(flags=[*FAST, "--change-log-age", "2s"]).start()
    s3, firn = store.client(), Firn(store)
    table = add_journal(s3, "raw")
    eventually(lambda: journal_status(s3, "raw")["TableStatus"] == "ACTIVE")
    firn.json("quota", "set", "aws-s3", "1KiB")
    s3.put_object(Bucket="raw", Key="lost")
    health.raised(store, "journal_incomplete", table)
    firn.json("quota", "clear", "aws-s3")
    eventually(lambda: journal_status(s3, "raw").get("Error", {}).get("ErrorCode") == "ChangesMissed")
    assert store.metrics()["firn_journal_missed_changes_total"] == 1
    s3.delete_bucket_metadata_configuration(Bucket="raw")
    health.cleared(store, "journal_incomplete")


@pytest.mark.parametrize("is_configured_again", [False, True])
def test_the_successor_of_a_dropped_table_reports_the_gap(make_server, is_configured_again):
    store = make_server(flags=FAST).start()
    s3 = store.client()
    table = add_journal(s3, "raw")
    for key in ("a", "b"):
        s3.put_object(Bucket="raw", Key=key)
        await_key(store, table, key)
    if is_configured_again:
        s3.delete_bucket_metadata_configuration(Bucket="raw")
        time.sleep(3)  # For the old journal to end.
        add_journal(s3, "raw")
        eventually(lambda: journal_status(s3, "raw")["TableStatus"] == "ACTIVE")
    Firn(store).json("table", "drop", table, "--force")
    s3.put_object(Bucket="raw", Key="c")
    assert [row["key"] for row in await_key(store, table, "c")] == ["c"]
    assert journal_status(s3, "raw")["Error"]["ErrorCode"] == "ChangesMissed"


def test_old_rows_expire_and_only_a_right_of_its_own_shortens_the_retention(make_server):
    store = make_server(flags=[*FAST, "--lifecycle-day", "1s"]).start()
    s3 = store.client()
    table = add_journal(s3, "raw")
    s3.put_object(Bucket="raw", Key="old")
    await_key(store, table, "old")
    user = make_user(store, allow("s3:*")).s3
    change = {"Bucket": "raw", "JournalTableConfiguration": expiring(7)}
    assert error_code(user.update_bucket_metadata_journal_table_configuration, **change) == "AccessDenied"
    s3.delete_bucket_metadata_configuration(Bucket="raw")
    assert error_code(user.create_bucket_metadata_configuration, Bucket="raw",
                      MetadataConfiguration={"JournalTableConfiguration": expiring(7)}) == "AccessDenied"
    s3.create_bucket_metadata_configuration(Bucket="raw",
                                            MetadataConfiguration={"JournalTableConfiguration": expiring(7)})
    eventually(lambda: load(store, table).current_snapshot().summary["total-records"] == "0")
    assert rows_of(store, table) == []


def test_changes_of_the_configuration_that_meet_each_other_or_the_job_are_not_aborted(store):
    s3 = store.client()
    add_journal(s3, "raw")

    def four_at_once(call, **arguments):
        with ThreadPoolExecutor(4) as pool:
            results = [pool.submit(call, Bucket="raw", **arguments) for _ in range(4)]
        return [result.exception().response["Error"]["Code"] for result in results if result.exception()]

    for days in range(7, 27):
        update = s3.update_bucket_metadata_journal_table_configuration
        assert four_at_once(update, JournalTableConfiguration=expiring(days)) == []
        assert four_at_once(s3.delete_bucket_metadata_configuration) == []
        errors = four_at_once(s3.create_bucket_metadata_configuration, MetadataConfiguration=KEEP_ALL)
        assert errors == ["MetadataConfigurationAlreadyExists"] * 3


def test_a_users_table_is_never_taken_for_a_journal(make_server):
    store = make_server(flags=FAST).start()
    s3, rest = store.client(), Rest(store, "aws-s3")
    for bucket in ("aws-s3", "raw"):
        s3.create_bucket(Bucket=bucket)
    rest.create_namespace("b_later")
    rest.ok("POST", "namespaces/b_later/tables", {"name": "journal", "schema": SCHEMA})
    with pytest.raises(ClientError, match=r"aws-s3/b_later\.journal"):
        s3.create_bucket_metadata_configuration(Bucket="raw", MetadataConfiguration=KEEP_ALL)


@pytest.mark.parametrize("trash", ["1d", "0s"])
def test_a_commit_and_a_purge_name_their_requests(store, trash):
    journal = add_journal(store.client(), "lake")
    writer, dropper = (make_user(store, allow(["s3:*", "s3tables:*"])) for _ in range(2))
    rest = Rest(store, "lake", writer)
    rest.create_namespace("db")
    rest.create_table("t")
    Firn(store).json("table", "policy", "lake/db.t", "--trash-retention", trash)
    rest.ok("POST", table_path("t"), set_property("a"))
    dropped = Rest(store, "lake", dropper).send("DELETE", table_path("t") + "?purgeRequested=true")
    rows = in_order(await_rows(store, journal, lambda row: row["key"].startswith("db/"), 4))
    assert [(row["record_type"], row["requester"]) for row in rows] == (
        [("CREATE", writer.access_key)] * 2 + [("DELETE", dropper.access_key)] * 2)
    assert all(row["request_id"] and row["source_ip_address"] == "127.0.0.1" for row in rows)
    assert rows[-1]["request_id"] == dropped.headers["x-amz-request-id"]


def test_s3_rights_neither_end_a_journal_nor_set_the_defaults_of_its_files(store):
    s3 = store.client()
    add_journal(s3, "raw")
    s3.put_bucket_versioning(Bucket="aws-s3", VersioningConfiguration={"Status": "Enabled"})
    user, admin = (make_user(store, allow(["s3:*", *more])).s3 for more in ([], ["firn:DropSystemTable"]))
    lock = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Years": 99}}}
    for operation, arguments in {
            "delete_bucket_metadata_configuration": {"Bucket": "raw"}, "delete_bucket_encryption": {"Bucket": "aws-s3"},
            "put_object_lock_configuration": {"Bucket": "aws-s3", "ObjectLockConfiguration": lock}}.items():
        assert error_code(getattr(user, operation), **arguments) == "AccessDenied", operation
        getattr(admin, operation)(**arguments)
    user.delete_bucket_encryption(Bucket="raw")


def test_another_account_cannot_take_the_name_of_the_warehouse(store):
    assert error_code(make_account(store).s3.create_bucket, Bucket="aws-s3") == "BucketAlreadyExists"
    add_journal(store.client(), "raw")
