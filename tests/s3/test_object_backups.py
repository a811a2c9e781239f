"""Backups of plain objects: every point restores exactly, and `add` protects what a target holds."""

import io

import pytest
from boto3.s3.transfer import TransferConfig

from harness import encryption, health, replication_stores, tiers
from harness.bucket_backups import OWN, Backup, expiry, failures, keys_of, state_of, versions_of
from harness.certificates import Authority
from harness.cluster import tls_flags
from harness.sites import eventually

source, remote, minio = replication_stores.source, replication_stores.remote, replication_stores.minio
empty = replication_stores.empty
MIB = 1 << 20


@pytest.fixture
def backup(source, remote):
    made = Backup(source, remote)
    yield made
    made.firn().run("backup", "remove", made.bucket)


def set_versioning(backup, status):
    backup.s3.put_bucket_versioning(Bucket=backup.bucket, VersioningConfiguration={"Status": status})


@pytest.mark.parametrize("store", ["remote", "minio"])
def test_a_point_restores_bytes_headers_tags_and_times_into_an_empty_server(request, source, empty, store, rng):
    backup = Backup(source, request.getfixturevalue(store))
    backup.put("a b/ü+%.csv", ContentType="text/csv", CacheControl="no-store", Metadata={"who": "me"}, Tagging="k=v")
    backup.put("large", rng.randbytes(MIB), StorageClass="STANDARD_IA", ChecksumAlgorithm="SHA256")
    for key in "empty", "a b/", "gone/", "/large", "/empty", "a//b", "a/../b":
        backup.s3.put_object(Bucket=backup.bucket, Key=key, ContentType="application/x-directory")
    config = TransferConfig(multipart_threshold=5 * MIB, multipart_chunksize=5 * MIB)
    backup.s3.upload_fileobj(io.BytesIO(rng.randbytes(6 * MIB)), backup.bucket, "parts", Config=config)
    first, before = backup.add()["backup"]["newest_point"], state_of(backup.s3, backup.bucket)
    backup.put("large", b"replaced")
    for key in "parts", "gone/", "/empty":
        backup.s3.delete_object(Bucket=backup.bucket, Key=key)
    backup.s3.put_object_tagging(Bucket=backup.bucket, Key="empty", Tagging={"TagSet": [{"Key": "n", "Value": "1"}]})
    backup.next_point()

    plain = [key for key in keys_of(backup.remote_s3, backup.bucket) if not key.startswith(OWN)]
    assert plain == ["a b/ü+%.csv", "empty", "large"]
    backup.add()
    assert len(versions_of(backup.remote_s3, backup.bucket, f"{OWN}escaped/a b_/")) == 1
    assert backup.restored_state(empty, "--at", first) == before
    assert backup.restored_state(empty) == state_of(backup.s3, backup.bucket)
    assert backup.verify("--at", first, "--deep", server=empty)["buckets"][0]["copied_bytes"] > 7 * MIB
    assert "on for" in backup.firn().text("status") and first in backup.firn().text("backup", "list")
    backup.firn().text("backup", "remove", backup.bucket)


@pytest.mark.parametrize("versioning", [None, "Enabled", "Suspended"])
def test_every_point_of_random_changes_is_exact(backup, empty, rng, versioning):
    """Deleting a version can uncover an older one, which the change log does not name."""
    s3, bucket = backup.s3, backup.bucket
    if versioning:
        set_versioning(backup, "Enabled")
    backup.add()
    expected = {}
    for number in range(6):
        if versioning and number == 2:
            set_versioning(backup, versioning)
        for _ in range(25):
            key, action = f"k{rng.randrange(6)}", rng.choice(["put", "put", "delete", "version", "version", "tag"])
            versions = versions_of(s3, bucket, key)
            if action == "put":
                backup.put(key, rng.randbytes(rng.choice([10, 40_000])))
            elif action == "delete":
                s3.delete_object(Bucket=bucket, Key=key)
            elif versions and action == "version":
                s3.delete_object(Bucket=bucket, Key=key, VersionId=rng.choice(versions)["VersionId"])
            elif objects := [entry for entry in versions if "Size" in entry]:
                s3.put_object_tagging(Bucket=bucket, Key=key, VersionId=rng.choice(objects)["VersionId"],
                                      Tagging={"TagSet": [{"Key": "n", "Value": str(rng.random())}]})
        expected[backup.next_point()] = state_of(s3, bucket)
    for point, state in expected.items():
        assert backup.restored_state(empty, "--at", point) == state, point


def test_a_restore_into_the_live_bucket_adds_what_is_missing_and_overwrites_only_on_request(backup):
    set_versioning(backup, "Enabled")
    for key in "raw/deleted", "raw/changed", "raw/same", "other/deleted":
        backup.put(key)
    point, before = backup.add(interval="1h")["backup"]["newest_point"], state_of(backup.s3, backup.bucket)
    for key in "raw/deleted", "other/deleted":
        backup.s3.delete_object(Bucket=backup.bucket, Key=key)
    backup.put("raw/changed", b"newer")
    backup.put("raw/new")
    words = ["backup", "restore", backup.bucket, "--at", point, "--prefix"]

    report = backup.firn().json(*words, "raw/", code=3)
    assert [row["key"] for row in report["differences"]] == ["raw/changed"]
    assert keys_of(backup.s3, backup.bucket) == ["raw/changed", "raw/deleted", "raw/new", "raw/same"]
    assert backup.s3.get_object(Bucket=backup.bucket, Key="raw/changed")["Body"].read() == b"newer"
    assert backup.firn().json(*words, "raw/", "--overwrite")["buckets"][0]["copied_versions"] == 1
    assert state_of(backup.s3, backup.bucket)["raw/changed"] == before["raw/changed"]
    assert len(versions_of(backup.s3, backup.bucket, "raw/changed")) == 3
    assert "no object with this prefix" in backup.firn().refused(*words, "rwa/")
    assert "the oldest point is" in backup.firn().refused(*words[:4], "2020-01-01T00:00Z")
    assert backup.firn().run(*words, "").returncode == 2


def test_overwrite_restores_headers_and_tags_of_unchanged_bytes(backup):
    for key in "copied", "tagged":
        backup.put(key, ContentType="text/csv", Tagging="k=v")
    backup.add(interval="1h")
    before, where = state_of(backup.s3, backup.bucket), {"Bucket": backup.bucket, "Key": "copied"}
    backup.s3.copy_object(**where, CopySource=where, MetadataDirective="REPLACE", ContentType="text/plain")
    backup.s3.delete_object_tagging(Bucket=backup.bucket, Key="tagged")
    backup.restore(backup.source, "--overwrite")
    assert state_of(backup.s3, backup.bucket) == before
    assert backup.restore(backup.source, "--overwrite")["buckets"][0]["copied_versions"] == 0


def test_an_interrupted_restore_does_not_choose_the_next_ones_point(backup, empty):
    backup.put("k", bytes(MIB))
    backup.firn().text("table", "policy", backup.bucket, "--daily-points", "30")
    first, firn = backup.add()["backup"]["newest_point"], backup.firn(empty)
    words = ["backup", "restore", backup.bucket, *backup.target]
    running = firn.start(*words, "--bandwidth", "20KiB")
    eventually(lambda: empty.wire().get(f"/{backup.bucket}").status == 200)
    firn.text("backup", "restore", "--cancel")
    assert running.wait(60) == 1
    backup.put("k", b"friday")
    second = backup.next_point()
    refusal = firn.refused(*words)
    assert f"--at {first}" in refusal and f"--at {second}" in refusal
    firn.text(*words, "--at", second)
    assert state_of(empty.client(), backup.bucket) == state_of(backup.s3, backup.bucket)
    assert firn.json("table", "policy", backup.bucket)["policy"]["daily_points"]["value"] == "30"


def test_a_key_that_minio_does_not_version_is_skipped_and_blocks_no_restore(source, minio):
    backup = Backup(source, minio)
    backup.put("q__XLDIR__")
    assert "no versions" in backup.add(code=3)["backup"]["first_skipped"]
    for _ in range(2):
        backup.next_point()
        assert list(failures(backup.restore(source, code=3))) == ["q__XLDIR__"]
    backup.firn().text("backup", "remove", backup.bucket)


def test_a_new_bucket_gets_its_settings_with_the_lifecycle_rules_disabled(backup, empty):
    set_versioning(backup, "Enabled")
    backup.s3.put_bucket_lifecycle_configuration(Bucket=backup.bucket, LifecycleConfiguration=expiry(3))
    cors = [{"AllowedMethods": ["GET"], "AllowedOrigins": ["https://example.com"]}]
    backup.s3.put_bucket_cors(Bucket=backup.bucket, CORSConfiguration={"CORSRules": cors})
    backup.add()
    assert "disabled" in backup.restore(empty)["notes"][0]["text"]
    s3 = empty.client()
    assert s3.get_bucket_versioning(Bucket=backup.bucket)["Status"] == "Enabled"
    assert s3.get_bucket_cors(Bucket=backup.bucket)["CORSRules"] == cors
    rules = s3.get_bucket_lifecycle_configuration(Bucket=backup.bucket)["Rules"]
    assert [rule["Status"] for rule in rules] == ["Disabled"]


def test_add_rejects_a_target_that_would_lose_something(backup, source):
    words = ["backup", "add", backup.bucket, *backup.target]
    theirs = backup.remote_s3.put_object(Bucket=backup.bucket, Key="theirs")
    assert "not empty" in backup.firn().refused(*words, "--replace") and "VersionId" not in theirs
    backup.remote_s3.delete_object(Bucket=backup.bucket, Key="theirs")
    backup.remote_s3.put_bucket_lifecycle_configuration(Bucket=backup.bucket, LifecycleConfiguration=expiry(7))
    assert "before 30 days" in backup.firn().refused(*words)
    assert backup.firn().run(*words, "--keep", "7").returncode == 2
    backup.key = source
    assert "of this Firn" in backup.firn().refused("backup", "add", backup.bucket, "--url", source.endpoint,
                                                   "--bucket", source.add_bucket("itself"))
    assert backup.bucket not in [row["bucket"] for row in source.status()["bucket_backups"]]


@pytest.mark.parametrize("option", [["--virtual-host"], ["--region", "eu-west-1"]], ids=" ".join)
def test_an_option_of_the_target_needs_its_url(backup, option):
    for command in ("list", "verify", "restore"):
        assert backup.firn().refused("backup", command, backup.bucket, *option, code=2) == f"{option[0]} needs --url"


def test_a_restored_bucket_takes_over_the_backup_without_sending_it_again(backup, empty):
    backup.put("kept", bytes(MIB))
    backup.add()
    backup.restore(empty)
    words = ["backup", "add", backup.bucket, *backup.target, "--wait"]
    assert "add --replace" in backup.firn(empty).refused(*words)
    backup.firn(empty).json(*words, "--replace")
    assert len(versions_of(backup.remote_s3, backup.bucket, "kept")) == 1

    backup.s3.delete_object(Bucket=backup.bucket, Key="kept")
    assert "taken over" in health.raised(backup.source, "bucket_backup_failing", backup.bucket)["message"]
    assert keys_of(backup.remote_s3, backup.bucket, "kept") == ["kept"]
    backup.firn().text("backup", "remove", backup.bucket)
    health.cleared(backup.source, "bucket_backup_failing")


def test_a_wrong_expiry_and_suspended_versioning_at_the_target_are_listed(backup):
    backup.add()
    backup.remote_s3.put_bucket_lifecycle_configuration(Bucket=backup.bucket, LifecycleConfiguration=expiry(1))
    backup.put("a")
    assert "before 30 days" in health.raised(backup.source, "bucket_backup_expiry", backup.bucket)["message"]
    backup.remote_s3.put_bucket_lifecycle_configuration(Bucket=backup.bucket, LifecycleConfiguration=expiry(30))
    backup.put("b")
    health.cleared(backup.source, "bucket_backup_expiry")
    backup.remote_s3.put_bucket_versioning(Bucket=backup.bucket, VersioningConfiguration={"Status": "Suspended"})
    backup.s3.delete_object(Bucket=backup.bucket, Key="a")
    assert "versioning" in health.raised(backup.source, "bucket_backup_failing", backup.bucket)["message"]
    assert keys_of(backup.remote_s3, backup.bucket, "a") == ["a"]


def test_encrypted_objects_need_tls_and_return_encrypted_and_customer_keys_are_listed(make_server, remote, tmp_path):
    authority = Authority(tmp_path / "ca")
    secure = tiers.remote_store("firn", tmp_path / "secure", flags=tls_flags(authority, "secure", "127.0.0.1"),
                                scheme="https", ca_file=authority.file, environment=encryption.master_keys("legal"))
    source, other = (make_server(name, flags=["--sse-c-over-http"], environment=encryption.master_keys()).start()
                     for name in ("source", "other"))
    for target in replication_stores.running(secure):
        backup = Backup(source, target)
        backup.put("s3", bytes(100_000), ServerSideEncryption="AES256")
        backup.put("kms", ServerSideEncryption="aws:kms", SSEKMSKeyId="sales")
        backup.put("customer", **encryption.customer())
        backup.add(code=3)
        assert "SSE-C" in health.raised(source, "bucket_backup_incomplete", backup.bucket)["message"]
        for report in backup.verify("--deep", code=3), backup.restore(other, code=3):
            assert list(failures(report)) == ["customer"]
        backup.s3.delete_object(Bucket=backup.bucket, Key="customer")
        health.cleared(source, "bucket_backup_incomplete")
        assert state_of(other.client(), backup.bucket) == state_of(backup.s3, backup.bucket)
        assert backup.remote_s3.head_object(Bucket=backup.bucket, Key="s3")["ServerSideEncryption"] == "AES256"
        assert other.client().head_object(Bucket=backup.bucket, Key="kms")["SSEKMSKeyId"].endswith("sales")

    plain = Backup(source, remote)
    plain.put("s3", ServerSideEncryption="AES256")
    assert "no TLS" in plain.add(code=3)["backup"]["first_skipped"]
    assert not versions_of(plain.remote_s3, plain.bucket, "s3")
