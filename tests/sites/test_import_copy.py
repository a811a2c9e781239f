"""firn import: versions, settings, repeated runs and the cut-over."""

import datetime
import io
import json
import time

import deltalake
import pyarrow.parquet
import pytest
from botocore.exceptions import ClientError
from pyiceberg.catalog.sql import SqlCatalog

from harness import imports, sites
from harness.catalog import pyiceberg_catalog
from harness.imports import MIB, Migration, forward, is_listing, is_read, notes, query_of, reasons
from harness.sites import contents, eventually
from harness.tables import rows
from harness.wire import Answer

source, destination, move, proxy = imports.source, imports.destination, imports.move, imports.proxy
make_site, pair = sites.make_site, sites.pair

TAGS = {"TagSet": [{"Key": "team", "Value": "lake"}]}


def in_days(days):
    return datetime.datetime.now(datetime.UTC).replace(microsecond=0) + datetime.timedelta(days=days)


def test_versions_keep_their_order_times_headers_and_tags(move):
    move.create()
    move.put("history", b"before versioning")
    move.versioning("Enabled")
    move.put("history", b"second", Tagging="a=1&b=two%20words")
    move.delete("history")
    move.put("history", b"", ChecksumAlgorithm="SHA256")
    move.put("deleted", bytes(100_000))
    move.delete("deleted")
    move.put("a b+c%41/é&<\x01>", ContentType="text/x-firn", ContentEncoding="gzip", ContentLanguage="de",
             ContentDisposition="attachment", CacheControl="no-cache", Expires=in_days(3), Metadata={"owner": "ada"})
    move.versioning("Suspended")
    move.put("deleted", b"a null version on top")
    written = move.old.head_object(**move.at("deleted"))["LastModified"]
    eventually(lambda: in_days(0) > written)

    report = move.run()

    assert (report["counts"]["state"], report["counts"]["copied_versions"]) == ("equal", 8)
    assert report["counts"]["unverified_versions"] == 0
    move.assert_equal()
    assert move.new.get_bucket_versioning(Bucket=move.bucket)["Status"] == "Suspended"
    assert "No differences found" in move.firn.text(*move.words())
    assert move.firn.json("verify")["problems"] == 0


def test_multipart_objects_keep_their_etags_parts_and_checksums(move, rng):
    move.create()
    move.put_parts("parts", {1: rng.randbytes(5 * MIB), 2: rng.randbytes(5 * MIB + 1), 3: b"end"}, "SHA256")
    move.put_parts("one-part", {1: b"small"})

    assert move.run()["counts"]["unverified_versions"] == 0

    move.assert_equal()
    part = move.new.head_object(**move.at("parts"), PartNumber=2)
    assert (part["PartsCount"], part["ContentLength"]) == (3, 5 * MIB + 1)
    assert "Uploads" not in move.new.list_multipart_uploads(Bucket=move.bucket)


def test_an_upload_that_skipped_part_numbers(move, rng):
    parts = {2: rng.randbytes(5 * MIB), 3: rng.randbytes(5 * MIB), 5: b"end"}
    move.create().put_parts("gaps", parts)
    move.run()
    assert move.read("gaps") == b"".join(parts.values())
    assert move.new.head_object(**move.at("gaps"))["ETag"] == move.old.head_object(**move.at("gaps"))["ETag"]


@pytest.mark.parametrize("versioning", [None, "Enabled"])
def test_a_repeated_run_copies_only_the_changes(move, proxy, versioning):
    move.create(versioning)
    ids = {key: move.put(key) for key in ("changed", "deleted", "same", "tagged", "z-deleted")}
    move.run()
    move.put("changed", b"new")
    move.put("new")
    move.delete("deleted", ids["deleted"])
    move.delete("z-deleted")
    move.old.put_object_tagging(**move.at("tagged"), Tagging=TAGS)
    read = []
    proxy.script = lambda request: read.append(request.path) if is_read(request, "same") else None

    counts = move.run("--refresh")["counts"]

    assert (counts["copied_versions"], counts["removed_versions"]) == ((3, 1) if versioning else (2, 2))
    assert (counts["updated_versions"], read) == (1, [])
    move.assert_equal()
    again = move.run("--refresh")["counts"]
    assert (again["copied_versions"], again["removed_versions"], again["updated_versions"]) == (0, 0, 0)


def test_a_history_of_many_pages_is_copied_and_put_back_in_order(move, proxy):
    move.create("Enabled")
    move.put("a")
    ids = [move.delete("long") if number % 5 == 3 else move.put("long", b"%d" % number) for number in range(23)]
    move.put("longer")
    proxy.script = lambda sent: is_listing(sent) and forward(proxy, sent, query_of(sent) | {"max-keys": "3"})

    assert move.run()["counts"]["copied_versions"] == 25
    move.assert_equal()

    move.delete("long", ids[1])
    move.delete("long", ids[-1])
    newest_first = move.new.list_object_versions(Bucket=move.bucket, Prefix="long")["Versions"]
    move.new.delete_object(**move.at("long", newest_first[3]["VersionId"]))
    move.run()
    move.assert_equal()


@pytest.mark.faults_only
def test_thousands_of_keys_and_versions(move):
    move.create("Enabled")
    ids = [move.put("hot", b"%d" % number) for number in range(3_100)]
    for number in range(2_100):
        move.put(f"key-{number}")
    assert move.run()["counts"]["copied_versions"] == 5_200
    move.delete("hot", ids[1_500])
    counts = move.run()["counts"]
    assert (counts["copied_versions"], counts["removed_versions"]) == (0, 1)
    move.assert_equal()


@pytest.mark.parametrize("versioning", [None, "Enabled"])
def test_writes_of_clients_are_never_overwritten_or_deleted(move, versioning):
    move.create(versioning)
    ids = {key: move.put(key) for key in ("overwritten", "deleted", "tagged", "tagged-deleted")}
    move.run()
    for key in ("overwritten", "deleted", "own"):
        move.new.put_object(**move.at(key), Body=b"client")
    for key in ("tagged", "tagged-deleted"):
        move.new.put_object_tagging(**move.at(key), Tagging=TAGS)
    before = move.imported()
    move.put("overwritten", b"newer")
    move.old.put_object_tagging(**move.at("tagged"), Tagging={"TagSet": [{"Key": "other", "Value": "tag"}]})
    for key in ("deleted", "tagged-deleted"):
        move.delete(key, ids[key])

    report = move.run("--refresh", "--final", code=3)

    assert move.imported() == before
    assert set(reasons(report, "differences")) == {"overwritten", "deleted", "own", "tagged", "tagged-deleted"}
    assert report["counts"]["state"] == "different"
    assert f"{move.bucket}/own: a client has written" in move.firn.run(*move.words()).stdout


@pytest.mark.parametrize("versioning", [None, "Enabled"])
def test_a_write_of_a_client_during_the_transfer_wins(move, proxy, versioning):
    move.create(versioning).put("raced")

    def write_first(request):
        if is_read(request, "raced"):
            move.new.put_object(**move.at("raced"), Body=b"client")

    proxy.script = write_first
    assert "a client has written" in reasons(move.run(code=3), "differences")["raced"]
    assert move.read("raced") == b"client"


def test_the_versions_of_a_pinned_key_are_not_reordered(move):
    move.create("Enabled")
    data = io.BytesIO()
    pyarrow.parquet.write_table(rows(3), data)
    for _ in range(3):
        move.put("raw.parquet", data.getvalue())
    move.run()

    def ids():
        listing = move.new.list_object_versions(Bucket=move.bucket, Prefix="raw")
        return [each["VersionId"] for each in listing["Versions"]]

    kept = ids()
    move.new.delete_object(**move.at("raw.parquet", kept.pop()))
    catalog = pyiceberg_catalog(move.server, move.bucket)
    catalog.create_namespace("db")
    catalog.create_table("db.t", rows(1).schema).add_files([f"s3://{move.bucket}/raw.parquet"])
    assert "live file" in reasons(move.run(code=3), "failures")["raw.parquet"]
    assert ids() == kept


def test_locks_are_kept_and_the_default_retention_is_not_applied(move):
    move.create(ObjectLockEnabledForBucket=True)
    move.put("free")
    held = move.put("held", ObjectLockLegalHoldStatus="ON")
    retained = move.put("retained", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=in_days(1))
    lock = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 7}}}
    move.old.put_object_lock_configuration(Bucket=move.bucket, ObjectLockConfiguration=lock)

    move.run()

    move.assert_equal()
    assert "ObjectLockMode" not in move.new.head_object(**move.at("free"))
    assert move.new.get_object_lock_configuration(Bucket=move.bucket)["ObjectLockConfiguration"] == lock
    move.old.put_object_legal_hold(**move.at("held", held), LegalHold={"Status": "OFF"})
    longer = {"Mode": "GOVERNANCE", "RetainUntilDate": in_days(2)}
    move.old.put_object_retention(**move.at("retained"), Retention=longer)
    assert move.run("--refresh")["counts"]["updated_versions"] == 2
    move.assert_equal()
    move.old.delete_object(**move.at("retained", retained), BypassGovernanceRetention=True)
    assert "object lock" in reasons(move.run(code=3), "failures")["retained"]
    assert move.read("retained") == b"body"


def test_lifecycle_starts_at_the_cut_over_which_ends_the_import(move):
    move.create().put("logs/old")
    move.put("kept")
    rule = {"ID": "expire", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 1}}
    move.old.put_bucket_lifecycle_configuration(Bucket=move.bucket, LifecycleConfiguration={"Rules": [rule]})
    move.old.put_bucket_tagging(Bucket=move.bucket, Tagging=TAGS)

    assert "disabled until the run with --final" in notes(move.run())
    assert move.new.get_bucket_lifecycle_configuration(Bucket=move.bucket)["Rules"] == [rule | {"Status": "Disabled"}]
    assert move.new.get_bucket_tagging(Bucket=move.bucket)["TagSet"] == TAGS["TagSet"]
    move.old.delete_bucket_tagging(Bucket=move.bucket)

    counts = move.run("--final")["counts"]

    assert (counts["state"], counts["copied_versions"]) == ("cut_over", 0)
    assert move.new.get_bucket_lifecycle_configuration(Bucket=move.bucket)["Rules"] == [rule]
    with pytest.raises(ClientError, match="NoSuchTagSet"):
        move.new.get_bucket_tagging(Bucket=move.bucket)
    eventually(lambda: move.new.list_objects_v2(Bucket=move.bucket)["KeyCount"] == 1)
    move.delete("kept")
    assert "has been cut over" in move.run(code=1)["error"]
    assert move.run("--final")["counts"]["state"] == "cut_over"
    assert move.read("kept") == b"body"


def test_settings_are_validated_and_those_left_behind_are_named(move, proxy):
    move.create().old.put_bucket_tagging(Bucket=move.bucket, Tagging=TAGS)
    rule = "<Rule><ID>{}</ID><Status>Enabled</Status><Filter/>{}</Rule>".format
    documents = {
        "location": "<LocationConstraint>eu-north-1</LocationConstraint>",
        "cors": "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"
                "</CORSRule></CORSConfiguration>",
        "policy": json.dumps({"Statement": [{"Effect": "Permit"}]}),
        "notification": "<NotificationConfiguration><QueueConfiguration/></NotificationConfiguration>",
        "replication": "<ReplicationConfiguration><Rule/></ReplicationConfiguration>",
        "encryption": "<ServerSideEncryptionConfiguration><Rule/></ServerSideEncryptionConfiguration>",
        "lifecycle": "<LifecycleConfiguration>"
        + rule("extension", "<DelMarkerExpiration><Days>1</Days></DelMarkerExpiration>")
        + rule("both", "<Transition><Days>1</Days><StorageClass>WARM</StorageClass></Transition>"
                       "<Expiration><Days>900</Days></Expiration>") + "</LifecycleConfiguration>"}
    proxy.script = lambda request: next(
        (Answer(200, "", {}, documents[name].encode()) for name in query_of(request) if name in documents), None)

    said = notes(move.run())

    for words in ("bucket policy", "notification", "replication", "encryption", 'rule "extension"', "no tier WARM"):
        assert words in said
    assert move.new.get_bucket_location(Bucket=move.bucket)["LocationConstraint"] == "eu-north-1"
    assert move.new.get_bucket_cors(Bucket=move.bucket)["CORSRules"][0]["AllowedMethods"] == ["GET"]
    (kept,) = move.new.get_bucket_lifecycle_configuration(Bucket=move.bucket)["Rules"]
    assert (kept["Expiration"], "Transitions" in kept) == ({"Days": 900}, False)

    documents["cors"] = documents["cors"].replace("GET", "BREW")
    own = [{"Key": "own", "Value": "tag"}]
    move.new.put_bucket_tagging(Bucket=move.bucket, Tagging={"TagSet": own})
    said = notes(move.run())
    assert '"cors" is not imported' in said and '"tagging" was changed at Firn' in said
    assert move.new.get_bucket_tagging(Bucket=move.bucket)["TagSet"] == own


def test_a_bucket_with_other_contents_is_an_error_before_anything_changes(move):
    other = Migration(move.source, move.server)
    other.bucket = f"a-{other.bucket}"
    other.create().put("key")
    move.create().put("key", b"source")
    move.new.create_bucket(Bucket=move.bucket)
    move.new.put_object(**move.at("key"), Body=b"client")

    message = move.error(*move.words(other.bucket))

    assert f"bucket {move.bucket}: it exists at Firn with other contents" in message
    assert other.bucket not in [bucket["Name"] for bucket in move.new.list_buckets()["Buckets"]]
    assert move.read("key") == b"client"


def test_a_bucket_takes_imports_from_one_source(move, proxy):
    move.create().put("key")
    move.run()
    move.url = move.source.endpoint
    assert f"it was imported from {proxy.url}" in move.run(code=1)["error"]


def test_the_bandwidth_limit_covers_all_transfers(move):
    move.create()
    for number in range(6):
        move.put(f"key-{number}", bytes(100 << 10))
    started = time.monotonic()
    move.run("--bandwidth", "500KiB")
    assert time.monotonic() - started > 1  # A busy machine only makes it slower.


def test_an_import_reaches_the_replica_and_is_rejected_there(source, pair):
    east, west = pair
    move = Migration(source, east.server).create()
    move.run()
    east.settle(west)
    move.put("key", b"null")
    move.versioning("Enabled")
    removed = move.put("key", bytes(100_000))
    move.delete("key")
    move.put("key", Tagging="a=b")
    move.run()
    move.delete("key", removed)
    move.versioning("Suspended")
    move.put("key", b"a new null version")
    move.run()
    east.settle(west)

    move.assert_equal()
    assert contents(west.s3, move.bucket) == contents(east.s3, move.bucket)
    east.firn.json("site", "verify")
    there = Migration(source, west.server)
    assert "it is a replica" in there.error(*move.words())


def lake_options(server):
    return {"AWS_ENDPOINT_URL": server.endpoint, "AWS_ACCESS_KEY_ID": server.access_key, "AWS_ALLOW_HTTP": "true",
            "AWS_SECRET_ACCESS_KEY": server.secret_key, "AWS_REGION": "us-east-1", "aws_conditional_put": "etag"}


def sql_catalog(server, folder, bucket):
    return SqlCatalog("test", **{
        "uri": f"sqlite:///{folder}/catalog.db", "warehouse": f"s3://{bucket}/iceberg", "s3.endpoint": server.endpoint,
        "s3.access-key-id": server.access_key, "s3.secret-access-key": server.secret_key, "s3.region": "us-east-1"})


def test_delta_and_iceberg_tables_read_equal(move, tmp_path):
    move.create()
    url, old, new = f"s3://{move.bucket}/delta", lake_options(move.source), lake_options(move.server)
    catalog = sql_catalog(move.source, tmp_path, move.bucket)
    catalog.create_namespace("db")
    iceberg = catalog.create_table("db.t", rows(1).schema)
    deltalake.write_deltalake(url, rows(500), storage_options=old)
    iceberg.append(rows(500))
    first = move.old.head_object(**move.at(f"delta/_delta_log/{0:020}.json"))["LastModified"]
    between = first + datetime.timedelta(seconds=1)
    move.run()
    eventually(lambda: in_days(0) > between)
    deltalake.write_deltalake(url, rows(300, 500), mode="append", storage_options=old)
    iceberg.append(rows(300, 500))

    move.run("--final")

    table = deltalake.DeltaTable(url, storage_options=new)
    expected = deltalake.DeltaTable(url, storage_options=old).to_pyarrow_table().sort_by("id")
    assert (table.to_pyarrow_table().sort_by("id"), expected.num_rows) == (expected, 800)
    table.load_as_version(between)
    assert table.to_pyarrow_table().num_rows == 500
    moved = sql_catalog(move.server, tmp_path, move.bucket).load_table("db.t")
    assert moved.io.properties["s3.endpoint"] == move.server.endpoint
    assert moved.scan().to_arrow().sort_by("id") == iceberg.scan().to_arrow().sort_by("id")
    moved.append(rows(1, 800))
    assert moved.scan().to_arrow().num_rows == 801
