"""`firn bucket set --delta protect`: docs/tables/delta.md."""

import deltalake
import pyarrow
import pytest

from harness import encryption, health, sigv4, versions
from harness.bucket_backups import Backup
from harness.firn import Firn
from harness.identities import allow, error_code, make_user
from harness.lifecycle_rules import SHORT_DAY, await_equal, keys_of, put_rules, rule
from harness.server import FirnServer
from harness.sites import make_site, pair  # noqa: F401

ENTRY = f"t/_delta_log/{7:020}.json"
REJECTED = "PreconditionFailed"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """With opaque ETags, equal bytes are the hardest to recognise."""
    flags = [*SHORT_DAY, "--opaque-etags", "--sse-c-over-http"]
    own = FirnServer(tmp_path_factory.mktemp("delta"), flags=flags, environment=encryption.master_keys())
    yield own.start()
    own.kill()


@pytest.fixture
def lake(server, request):
    """A client, and a protected bucket that has ENTRY."""
    s3, bucket = server.client(), f"lake-{abs(hash(request.node.name))}"
    s3.create_bucket(Bucket=bucket)
    s3.put_object(Bucket=bucket, Key=ENTRY, Body=b"first")
    assert Firn(server).json("bucket", "set", bucket, "--delta", "protect") == {"bucket": bucket, "delta": "protect"}
    return s3, bucket


@pytest.mark.parametrize("is_versioned", [False, True])
def test_no_write_replaces_a_log_entry(server, lake, is_versioned):
    s3, bucket = lake
    if is_versioned:
        versions.set_versioning(s3, bucket)
    s3.put_object(Bucket=bucket, Key="other", Body=b"other")
    counted = server.metrics()["firn_delta_overwrites_rejected_total"]
    response = server.wire().put(f"/{bucket}/{ENTRY}", b"other")
    assert (response.status, "--delta protect" in response.text("Message")) == (412, True)
    assert error_code(s3.copy_object, Bucket=bucket, Key=ENTRY, CopySource=f"{bucket}/other") == REJECTED
    assert error_code(versions.upload, s3, bucket, ENTRY, [b"other"]) == REJECTED
    etag = s3.head_object(Bucket=bucket, Key=ENTRY)["ETag"]
    assert error_code(s3.put_object, Bucket=bucket, Key=ENTRY, Body=b"other", IfMatch=etag) == REJECTED
    rename = {"query": {"renameObject": None}, "headers": {"x-amz-rename-source": "other"}}
    assert server.wire().put(f"/{bucket}/{ENTRY}", **rename).code == REJECTED
    assert server.metrics()["firn_delta_overwrites_rejected_total"] == counted + 5
    assert [versions.read(s3, bucket, key) for key in (ENTRY, "other")] == [b"first", b"other"]

    s3.delete_object(Bucket=bucket, Key=ENTRY)
    s3.put_object(Bucket=bucket, Key=ENTRY, Body=b"again")
    Firn(server).text("bucket", "set", bucket, "--delta", "off")
    s3.put_object(Bucket=bucket, Key=ENTRY, Body=b"third")


def test_only_log_entries_are_protected(lake):
    s3, bucket = lake
    name = f"{7:020}.json"
    expected = {f"_delta_log/{name}": REJECTED, f"a/b/_delta_log/{name}": REJECTED} | dict.fromkeys(
        [
            f"t_delta_log/{name}",
            f"t/_delta_log/0{name}",
            f"t/_delta_log/{name[1:]}",
            f"t/_delta_log/x{name[1:]}",
            f"t/_delta_log/_sb_lock/{name}",
            f"t/_delta_log/{7:020}.crc",
            "t/_delta_log/_last_checkpoint",
        ]
    )
    for key in expected:
        s3.put_object(Bucket=bucket, Key=key, Body=b"first")
    assert {key: error_code(s3.put_object, Bucket=bucket, Key=key, Body=b"other") for key in expected} == expected


@pytest.mark.parametrize("size", [900, 300_000])
@pytest.mark.parametrize("mode", ["plain", "kms", "c"])
@pytest.mark.parametrize("checksum", ["when_supported", "when_required"])
def test_a_repeated_write_succeeds(server, lake, rng, size, mode, checksum):
    """The Java SDK 1, which Hadoop 3.3 uses, sends no checksum."""
    s3 = server.client(request_checksum_calculation=checksum)
    bucket, body, options = lake[1], rng.randbytes(size), encryption.WRITE[mode]
    put, completed = (f"t/_delta_log/{number:020}.json" for number in (1, 2))
    for content, outcome in ((body, None), (body, None), (body[::-1], REJECTED)):
        assert error_code(s3.put_object, Bucket=bucket, Key=put, Body=content, **options) == outcome
        upload = s3.create_multipart_upload(Bucket=bucket, Key=completed, **options)["UploadId"]
        target = {"Bucket": bucket, "Key": completed, "UploadId": upload, **encryption.read_key(mode)}
        parts = [{"PartNumber": 1, "ETag": s3.upload_part(**target, PartNumber=1, Body=content)["ETag"]}]
        assert error_code(s3.complete_multipart_upload, **target, MultipartUpload={"Parts": parts}) == outcome


def test_a_repeated_write_takes_effect_and_keeps_its_own_conditions(server, lake):
    s3, bucket = lake
    headers = {"x-amz-tagging": "a=b"}
    assert server.wire().put(f"/{bucket}/{ENTRY}", b"first", headers=headers, payload=sigv4.UNSIGNED).status == 200
    assert s3.get_object_tagging(Bucket=bucket, Key=ENTRY)["TagSet"] == [{"Key": "a", "Value": "b"}]
    own = server.wire().put(f"/{bucket}/{ENTRY}", b"first", headers={"if-none-match": "*"})
    assert (own.status, own.text("Condition")) == (412, "If-None-Match")


def test_tables_outlive_an_expiry_rule_and_their_remains_do_not(server, lake):
    s3, bucket = lake
    url = f"s3://{bucket}/deep/delta"
    options = {"aws_endpoint_url": server.endpoint, "aws_allow_http": "true", "aws_region": "us-east-1"}
    options |= {"aws_access_key_id": server.access_key, "aws_secret_access_key": server.secret_key}
    rows = pyarrow.table({"id": [1, 2], "day": ["1", "2"]})
    deltalake.write_deltalake(url, rows, partition_by=["day"], storage_options=options)
    for key in ("hudi/.hoodie/hoodie.properties", "hudi/2026/01/a.parquet", "t/part.parquet"):
        s3.put_object(Bucket=bucket, Key=key)
    tables = keys_of(s3, bucket)
    for key in ("deep/delta.csv", "deep/delta2/a", "dropped/_delta_log/", "dropped/a.parquet", "top"):
        s3.put_object(Bucket=bucket, Key=key)
    put_rules(s3, bucket, rule("all", Expiration={"Days": 1}))
    await_equal(lambda: keys_of(s3, bucket), tables)
    assert deltalake.DeltaTable(url, storage_options=options).to_pyarrow_table().num_rows == 2

    check = Firn(server).json("lifecycle", "check", bucket)
    assert [note.split()[6] for note in check["notes"]] == [f"s3://{bucket}/{f}/" for f in ("deep/delta", "hudi", "t")]
    assert (check["warnings"], check["rules"][0]["actions"], check["table_versions"]) == ([], [], len(tables))
    s3.delete_object(Bucket=bucket, Key=ENTRY)
    await_equal(lambda: keys_of(s3, bucket), [key for key in tables if not key.startswith("t/")])


def test_old_versions_in_a_table_still_expire(lake):
    s3, bucket = lake
    versions.set_versioning(s3, bucket)
    for body in (b"old", b"new"):
        s3.put_object(Bucket=bucket, Key="t/_delta_log/_last_checkpoint", Body=body)
    put_rules(s3, bucket, rule("all", Expiration={"Days": 1}, NoncurrentVersionExpiration={"NoncurrentDays": 1}))
    await_equal(lambda: [row["IsLatest"] for row in s3.list_object_versions(Bucket=bucket)["Versions"]], [True, True])


def test_the_remains_of_a_table_hide_no_warning(server, lake):
    s3, bucket = lake
    for key in ("old/_delta_log/", "old/metadata/00001-a.metadata.json"):
        s3.put_object(Bucket=bucket, Key=key)
    put_rules(s3, bucket, rule("all", Expiration={"Days": 3000}))
    [warning] = Firn(server).json("lifecycle", "check", bucket)["warnings"]
    assert f"s3://{bucket}/old/ " in warning


def test_a_restore_replaces_a_log_but_not_under_an_expiry_rule(server, make_server):
    backup = Backup(server, make_server("remote").start())
    backup.put(ENTRY, b"first")
    Firn(server).text("bucket", "set", backup.bucket, "--delta", "protect")
    backup.add()
    other = make_server("other").start()
    backup.restore(other)
    s3, entry = other.client(), {"Bucket": backup.bucket, "Key": ENTRY}
    assert error_code(s3.put_object, **entry, Body=b"other") == REJECTED
    s3.delete_object(**entry)
    s3.put_object(**entry, Body=b"other")
    put_rules(s3, backup.bucket, rule("all", Expiration={"Days": 30}))
    refused = backup.firn(other).run("backup", "restore", backup.bucket, *backup.target, "--overwrite")
    assert refused.returncode != 0
    assert "Disable the rule" in refused.stdout + refused.stderr
    s3.delete_bucket_lifecycle(Bucket=backup.bucket)
    backup.restore(other, "--overwrite")
    assert s3.get_object(**entry)["Body"].read() == b"first"


def test_the_setting_has_its_own_right(server, lake):
    bucket, path = lake[1], f"/firn/admin/v1/delta/{lake[1]}"
    owner = make_user(server, allow("s3:*"))
    Firn(server).text("grant", "admin", bucket, "--user", owner.name)
    assert owner.wire().put(path, query={"delta": "off"}).status == 403
    assert Firn(server).json("bucket", "show", bucket)["delta"] == "protect"
    statement = allow("firn:SetDeltaProtection", f"arn:aws:s3:::{bucket}")
    allowed = make_user(server, {"Version": "2012-10-17", "Id": "firn:resources", "Statement": [statement]}).wire()
    assert [allowed.put(path, query={"delta": mode}).status for mode in ("on", "off")] == [400, 200]
    assert Firn(server).json("bucket", "show", bucket)["delta"] == "off"


def test_the_health_list_suggests_the_setting(make_server):
    server = make_server().start()
    s3 = server.client()
    s3.create_bucket(Bucket="lake")
    s3.put_object(Bucket="lake", Key=ENTRY)
    put_rules(s3, "lake", rule("all", Expiration={"Days": 30}))
    remedy = health.raised(server, "lifecycle_breaks_table", "lake", 300)["remedy"]
    Firn(server).text(*remedy.split("'")[1].split()[1:])
    health.cleared(server, "lifecycle_breaks_table")


def test_a_promoted_replica_protects_its_tables(pair):  # noqa: F811
    east, west = pair
    east.s3.create_bucket(Bucket="lake")
    east.s3.put_object(Bucket="lake", Key=ENTRY, Body=b"zeroth")
    east.settle()
    east.s3.put_object(Bucket="lake", Key=ENTRY, Body=b"first")
    east.firn.text("bucket", "set", "lake", "--delta", "protect")
    east.s3.put_object(Bucket="lake", Key=ENTRY, Body=b"first")
    east.settle()
    assert "read-only replica" in west.firn.run("bucket", "set", "lake", "--delta", "off").stderr
    east.server.kill()
    west.firn.text("site", "promote", "--force")
    assert error_code(west.s3.put_object, Bucket="lake", Key=ENTRY, Body=b"other") == REJECTED
    west.s3.put_object(Bucket="lake", Key=ENTRY, Body=b"first")
