"""`firn bucket`, checked through an S3 client."""

import json
import re

import pytest

from harness.catalog import Rest
from harness.encryption import master_keys
from harness.firn import Firn
from harness.identities import allow, error_code, make_account, make_user, unique
from harness.minio_admin import firn_as
from harness.terminal import OnTerminal


@pytest.fixture
def firn(server):
    return Firn(server)


def test_a_bucket_is_created_listed_and_deleted(server):
    account = make_account(server)
    firn, name = firn_as(account), unique("b")
    assert firn.text("bucket", "list") == "There are no buckets.\n"
    assert firn.text("bucket", "create", name) == f"Created bucket {name}.\n"
    (listed,) = account.s3.list_buckets()["Buckets"]
    assert firn.json("bucket", "list") == {"buckets": [
        {"bucket": name, "region": "us-east-1", "created_unix_ms": listed["CreationDate"].timestamp() * 1000}]}
    assert firn.text("bucket", "list").split()[:5] == ["BUCKET", "REGION", "CREATED", name, "us-east-1"]
    assert firn.refused("bucket", "create", name, "--versioning") == f"bucket {name} already exists"
    assert "Status" not in account.s3.get_bucket_versioning(Bucket=name)
    assert firn_as(make_account(server)).refused("bucket", "create", name).startswith("BucketAlreadyExists")

    assert firn.text("bucket", "delete", name) == f"Deleted bucket {name}.\n"
    assert account.s3.list_buckets()["Buckets"] == []
    for verb in ("delete", "show"):
        assert firn.refused("bucket", verb, name).startswith("NoSuchBucket")


@pytest.mark.parametrize("flag", ["--versioning", "--object-lock"])
def test_create_applies_its_options(firn, s3, flag):
    name, locks = unique("b"), flag == "--object-lock"
    assert firn.json("bucket", "create", name, flag) == {"bucket": name, "versioning": "Enabled", "object_lock": locks}
    assert s3.get_bucket_versioning(Bucket=name)["Status"] == "Enabled"
    shown = firn.json("bucket", "show", name)
    assert (shown["versioning"], shown["object_lock"]) == ("Enabled", locks)
    if locks:
        assert s3.get_object_lock_configuration(Bucket=name)["ObjectLockConfiguration"]["ObjectLockEnabled"]


def test_show_follows_the_settings(firn, s3, bucket):
    plain = {"bucket": bucket, "region": "us-east-1", "versioning": "Off", "object_lock": False, "encryption": "Off",
             "public_policy": False, "lifecycle_rules": 0, "dialect": "aws", "delta": "off"}
    assert firn.json("bucket", "show", bucket) == plain
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Suspended"})
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {"Prefix": prefix}, "Expiration": {"Days": 9}} for prefix in "ab"]})
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        allow("s3:GetObject", f"arn:aws:s3:::{bucket}/*", Principal="*")]}))
    changed = {"versioning": "Suspended", "public_policy": True, "lifecycle_rules": 2}
    assert firn.json("bucket", "show", bucket) == plain | changed
    assert "Public policy    yes\nLifecycle rules  2\n" in firn.text("bucket", "show", bucket)


def test_show_has_the_region_and_the_encryption(make_server):
    server = make_server(environment=master_keys() | {"FIRN_REGION": "eu-1"}).start()
    Firn(server).text("bucket", "create", "sealed")
    server.client().put_bucket_encryption(Bucket="sealed", ServerSideEncryptionConfiguration={"Rules": [
        {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    shown = Firn(server).json("bucket", "show", "sealed")
    assert (shown["region"], shown["encryption"]) == ("eu-1", "AES256")
    assert Firn(server).refused("bucket", "create", "sealed") == "bucket sealed already exists"


def test_delete_removes_no_object_and_no_namespace(server, firn, s3, bucket):
    s3.put_object(Bucket=bucket, Key="key", Body=b"kept")
    assert firn.refused("bucket", "delete", bucket).startswith("BucketNotEmpty")
    for name in (f"{bucket}/key", f"s3://{bucket}", "", "Upper", "_iceberg"):
        for verb in ("create", "show", "delete"):
            assert firn.refused("bucket", verb, name, code=2).startswith("invalid bucket name")
    assert s3.get_object(Bucket=bucket, Key="key")["Body"].read() == b"kept"
    s3.delete_object(Bucket=bucket, Key="key")
    Rest(server, bucket).create_namespace("db")
    assert firn.refused("bucket", "delete", bucket).startswith("BucketNotEmpty")


def test_the_callers_rights_apply(server, s3, bucket):
    new = unique("b")
    user = firn_as(make_user(server, [allow("s3:GetBucketVersioning", f"arn:aws:s3:::{bucket}")]))
    assert "s3:ListAllMyBuckets" in user.refused("bucket", "list")
    assert user.refused("bucket", "create", new).startswith("AccessDenied")
    assert error_code(s3.get_bucket_location, Bucket=new) == "NoSuchBucket"
    assert user.refused("bucket", "delete", bucket).startswith("AccessDenied")
    shown = user.json("bucket", "show", bucket)
    assert (shown["versioning"], shown["encryption"]) == ("Off", None)
    assert "Encryption       unknown (access denied)\n" in user.text("bucket", "show", bucket)
    assert firn_as(make_user(server)).refused("bucket", "show", bucket).startswith("AccessDenied")

    creator = firn_as(make_user(server, [allow("s3:CreateBucket")]))
    done = creator.run("bucket", "create", new, "--versioning")
    assert done.returncode == 1 and "The bucket was created, but enabling versioning failed." in done.stderr
    assert "Status" not in s3.get_bucket_versioning(Bucket=new)


def test_a_terminal_shows_that_the_root_file_overrides_a_users_key(make_server):
    server = make_server(credentials=None).start()
    root_key = re.search(r"AWS_ACCESS_KEY_ID=(\S+)", (server.drives[0] / "root-credentials").read_text())[1]
    for key, noted in (("somebody", True), (root_key, False)):
        firn = Firn(server, {"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": "unused"})
        words = ("bucket", "list", "--drives", *server.drives)
        with OnTerminal(firn, *words) as terminal:
            assert terminal.finish() == 0
            assert ("not AWS_ACCESS_KEY_ID" in terminal.output) == noted
        assert firn.run(*words).stderr == ""
