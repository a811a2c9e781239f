"""MinIO's additions to S3 are served or rejected, and never ignored."""

import gzip
import io
import tarfile

import pytest
import requests

from harness.catalog import Rest
from harness.firn import Firn
from harness.identities import allow, deny, error_code, make_user, root
from harness.table_writer import TableWriter
from harness.wire import md5_header

BATCH = {"x-amz-meta-snowball-auto-extract": "true"}
FORCE = {"x-minio-force-delete": "true"}


def archive(*members, style=tarfile.PAX_FORMAT):
    """Each member is a name, its content or its type, and optionally its pax records."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=style) as tar:
        for name, content, *records in members:
            info = tarfile.TarInfo(name)
            info.pax_headers = records[0] if records else {}
            if content in (tarfile.DIRTYPE, tarfile.SYMTYPE):
                info.type, content = content, b""
            info.size = len(content)
            tar.addfile(info, io.BytesIO(content))
    return buffer.getvalue()


def contents(s3, bucket):
    listed = s3.list_objects_v2(Bucket=bucket).get("Contents", [])
    return {each["Key"]: s3.get_object(Bucket=bucket, Key=each["Key"])["Body"].read() for each in listed}


def versions(s3, bucket):
    pages = s3.get_paginator("list_object_versions").paginate(Bucket=bucket)
    return sorted(each["Key"] for page in pages for each in page.get("Versions", []) + page.get("DeleteMarkers", []))


def enable_versioning(s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})


@pytest.mark.parametrize("style", [tarfile.USTAR_FORMAT, tarfile.GNU_FORMAT, tarfile.PAX_FORMAT])
@pytest.mark.parametrize("pack", [bytes, gzip.compress,
                                  lambda tar: gzip.compress(tar[:700]) + gzip.compress(tar[700:])])
def test_a_batch_stores_its_files_and_not_itself(server, s3, bucket, rng, style, pack):
    files = {f"many/{number}": rng.randbytes(number + 2) for number in range(40)}
    files |= {"d" * 90 + "/é" + "n" * 80: b"long name", "large": rng.randbytes(700_000), "empty": b""}
    body = archive(*files.items(), ("./twice", b"first"), ("/twice", b"second"), ("a/../../up", b"up"),
                   (".", tarfile.DIRTYPE), ("folder", tarfile.DIRTYPE), ("link", tarfile.SYMTYPE), style=style)
    assert server.wire().put(f"/{bucket}/batch.tar", body=pack(body), headers=BATCH).status == 200
    assert contents(s3, bucket) == files | {"twice": b"second", "up": b"up", "folder/": b""}


def test_a_batch_takes_a_prefix_and_each_file_s_headers(server, s3, bucket):
    records = {"minio.metadata.Content-Type": "text/csv", "minio.metadata.X-Amz-Meta-Job": "7"}
    headers = BATCH | {"x-amz-meta-minio-snowball-prefix": "/in", "x-amz-meta-minio-snowball-ignore-dirs": "true",
                       "content-type": "application/x-tar", "x-amz-tagging": "batch=1"}
    body = archive(("../a", b"aa", records), ("b", b"bb"), ("folder", tarfile.DIRTYPE))
    assert server.wire().put(f"/{bucket}/batch.tar", body=body, headers=headers).status == 200
    assert contents(s3, bucket) == {"in/a": b"aa", "in/b": b"bb"}
    heads = [s3.head_object(Bucket=bucket, Key=key) for key in ("in/a", "in/b")]
    assert [(each["ContentType"], each["Metadata"]) for each in heads] == [("text/csv", {"job": "7"}),
                                                                           ("binary/octet-stream", {})]
    assert s3.get_object_tagging(Bucket=bucket, Key="in/b")["TagSet"] == [{"Key": "batch", "Value": "1"}]


GOOD = archive(("a", b"aa"), ("b", b"b" * 2000))
BAD_BATCHES = {
    "cut": (GOOD[:2500], {}, "InvalidRequest"), "damaged": (GOOD.replace(b"b\0", b"c\0", 1), {}, "InvalidRequest"),
    "cut gzip": (gzip.compress(GOOD)[:-9], {}, "InvalidRequest"), "s2": (b"\xff\x06\0\0S2sTwO", {}, "NotImplemented"),
    "digest": (GOOD, {"content-md5": md5_header(b"other")}, "BadDigest"),
    "bomb": (gzip.compress(bytes(33 << 20), 1), {}, "EntityTooLarge"),
    "long key": (archive(("a", b"aa"), ("k" * 1025, b"")), {}, "KeyTooLongError"),
    "version": (archive(("a", b"aa", {"minio.versionId": "v"})), {}, "NotImplemented"),
    "header": (archive(("a", b"aa", {"minio.metadata.X-Amz-Meta-A": "b\r\nc: d"})), {}, "InvalidRequest")}


@pytest.mark.parametrize(("body", "headers", "code"), BAD_BATCHES.values(), ids=BAD_BATCHES)
def test_a_bad_batch_stores_nothing(server, s3, bucket, body, headers, code):
    assert server.wire().put(f"/{bucket}/batch.tar", body=body, headers=BATCH | headers).code == code
    assert not contents(s3, bucket)


def test_each_file_of_a_batch_needs_its_right_and_the_batch_obeys_the_quota(server, s3, bucket):
    user = make_user(server, [allow("s3:PutObject"), deny("s3:PutObject", f"arn:aws:s3:::{bucket}/hr/*")]).wire()
    body = archive(("a", b"aa"), ("x/../hr/b", b"bb"))
    assert user.put(f"/{bucket}/batch.tar", body=body, headers=BATCH).code == "AccessDenied"
    assert not contents(s3, bucket)
    lenient = BATCH | {"x-amz-meta-minio-snowball-ignore-errors": "true"}
    assert user.put(f"/{bucket}/batch.tar", body=body, headers=lenient).status == 200
    assert contents(s3, bucket) == {"a": b"aa"}
    Firn(server).json("quota", "set", bucket, "1MiB")
    expanding = gzip.compress(archive(("large", bytes(2 << 20))))
    assert user.put(f"/{bucket}/batch.tar", body=expanding, headers=BATCH).code == "QuotaExceeded"


def test_a_batch_that_ignores_errors_skips_a_guarded_file(server, s3, bucket):
    Rest(server, bucket).create_namespace("db")
    TableWriter(server, bucket, "t").create(2)
    before, others = contents(s3, bucket), {f"other/{number}": b"xx" for number in range(40)}
    body = archive(*((key, b"xx") for key in before), *others.items())
    assert server.wire().put(f"/{bucket}/batch.tar", body=body, headers=BATCH).status == 403
    lenient = BATCH | {"x-amz-meta-minio-snowball-ignore-errors": "true"}
    assert server.wire().put(f"/{bucket}/batch.tar", body=body, headers=lenient).status == 200
    assert contents(s3, bucket) == before | others


@pytest.mark.parametrize("versioned", [False, True])
@pytest.mark.parametrize(("key", "left"), [("d", ["d!", "d2/x"]), ("d/", ["d", "d!", "d2/x"])])
def test_a_forced_deletion_removes_all_versions_of_a_key_and_its_folder(server, s3, bucket, versioned, key, left):
    if versioned:
        enable_versioning(s3, bucket)
    body = archive(*((name, b"xx") for name in ["d", "d!", "d2/x", "d/gone", *(f"d/{n % 600}" for n in range(1100))]))
    assert server.wire().put(f"/{bucket}/batch.tar", body=body, headers=BATCH).status == 200
    s3.delete_object(Bucket=bucket, Key="d/gone")
    assert server.wire().delete(f"/{bucket}/{key}", headers=FORCE).status == 204
    assert versions(s3, bucket) == left
    assert server.wire().delete(f"/{bucket}").code == "BucketNotEmpty"
    assert server.wire().delete(f"/{bucket}", headers=FORCE).status == 204
    assert error_code(s3.head_bucket, Bucket=bucket) == "404"
    s3.create_bucket(Bucket=bucket)


def test_a_forced_deletion_obeys_rights(server, s3, bucket):
    enable_versioning(s3, bucket)
    for key in ("d/a", "d/secret"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"x")
    denied = deny("s3:DeleteObjectVersion", f"arn:aws:s3:::{bucket}/d/secret")
    for rights, path in (([allow("s3:DeleteObject")], "/d"), ([allow("s3:*"), denied], "/d"),
                         ([allow("s3:*"), denied], ""), ([allow("s3:Delete*")], "")):
        answer = make_user(server, rights).wire().delete(f"/{bucket}{path}", headers=FORCE)
        assert answer.code == "AccessDenied" and b"secret" not in answer.body
    assert server.wire().delete(f"/{bucket}/d", headers={"x-minio-force-delete": "yes"}).code == "InvalidArgument"
    assert versions(s3, bucket) == ["d/a", "d/secret"]


@pytest.mark.parametrize("version", ["s3", "s3v4"])
def test_the_holder_of_a_presigned_url_cannot_force_the_deletion(server, s3, bucket, version):
    s3.put_object(Bucket=bucket, Key="d/a", Body=b"x")
    url = root(server).client(signature_version=version).generate_presigned_url("delete_object",
                                                                               {"Bucket": bucket, "Key": "d"})
    assert [requests.delete(url, headers=each, timeout=60).status_code for each in (FORCE, {})] == [403, 204]
    assert versions(s3, bucket) == ["d/a"]


def test_a_forced_deletion_obeys_locks_and_the_guard(server, s3, bucket):
    Rest(server, bucket).create_namespace("db")
    table = TableWriter(server, bucket, "t").create(2)
    table.append([{"id": 1, "region": "eu", "value": "v"}])
    before = versions(s3, bucket)
    assert server.wire().delete(f"/{bucket}", headers=FORCE).code == "BucketNotEmpty"
    assert versions(s3, bucket) == before
    assert server.wire().delete(f"/{bucket}/db", headers=FORCE).status == 403
    assert len(table.refresh().rows()) == 1

    locked = f"{bucket}-locked"
    s3.create_bucket(Bucket=locked, ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket=locked, Key="k", Body=b"x")
    for path in (f"/{locked}/k", f"/{locked}"):
        assert server.wire().delete(path, headers=FORCE).code == "InvalidRequest"
    assert versions(s3, locked) == ["k"]


@pytest.mark.parametrize(("method", "path", "query", "headers"), [
    ("GET", "/k", {"lambdaArn": "arn:minio:s3-object-lambda::f:webhook"}, {}),
    ("GET", "", {"replication-check": ""}, {}), ("GET", "", {"list-type": "2"}, {"X-Minio-Extract": "true"}),
    ("PUT", "/k", {}, {"x-minio-source-mtime": "2020-01-01T00:00:00Z"}), ("PUT", "/k", {}, {"x-minio-meta-a": "b"}),
    ("DELETE", "/k", {}, {"x-minio-source-deletemarker": "true"}), ("POST", "/k", {"uploads": ""}, BATCH)])
def test_other_extensions_get_501(server, s3, bucket, method, path, query, headers):
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    assert server.wire().request(method, f"/{bucket}{path}", query=query, headers=headers).status == 501
    assert contents(s3, bucket) == {"k": b"x"}
    assert server.wire().get(f"/{bucket}/k", headers={"x-minio-extract": "false", "x-minio-other": "1"}).body == b"x"


def test_settings_that_a_bucket_lacks_have_their_defaults(server, s3, bucket):
    assert "Status" not in s3.get_bucket_accelerate_configuration(Bucket=bucket)
    assert "LoggingEnabled" not in s3.get_bucket_logging(Bucket=bucket)
    assert s3.get_bucket_request_payment(Bucket=bucket)["Payer"] == "BucketOwner"
    [rule] = s3.get_bucket_ownership_controls(Bucket=bucket)["OwnershipControls"]["Rules"]
    assert rule == {"ObjectOwnership": "BucketOwnerEnforced"}
    for agent, status in (("aws-cli/1", 204), ("MinIO (linux; x64) minio-js/8.0.6", 200)):
        answer = server.wire().put(f"/{bucket}", b"<Tagging/>", query={"tagging": ""}, headers={"user-agent": agent})
        assert answer.status == status


def test_a_lifecycle_rule_needs_no_filter(s3, bucket):
    rule = {"ID": "all", "Status": "Enabled", "Expiration": {"Days": 30}}
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    assert 'rule-id="all"' in s3.put_object(Bucket=bucket, Key="any", Body=b"x")["Expiration"]


def test_null_versions_markers_and_aborts_are_answered_as_on_aws(s3, bucket):
    at = {"Bucket": bucket, "Key": "k"}
    s3.put_object(**at, Body=b"x")
    assert "VersionId" not in s3.head_object(**at)
    enable_versioning(s3, bucket)
    assert s3.head_object(**at)["VersionId"] == s3.get_object(**at)["VersionId"] == "null"
    s3.delete_object(**at)
    assert error_code(s3.get_object_tagging, **at) == "MethodNotAllowed"

    upload = s3.create_multipart_upload(**at)["UploadId"]
    assert error_code(s3.abort_multipart_upload, Bucket=bucket, Key="other", UploadId=upload) == "NoSuchUpload"
    for _ in range(2):
        s3.abort_multipart_upload(**at, UploadId=upload)
