"""firn import from a MinIO with features that Firn lacks."""

import base64
import json

import boto3
import pytest

from harness import imports
from harness.certificates import Authority
from harness.imports import MIB, Migration, notes, reasons
from harness.tiers import remote_store

pytestmark = imports.MINIO_MARKS
destination = imports.destination

ENVIRONMENT = {"MINIO_SITE_REGION": "eu-north-1", "MINIO_KMS_SECRET_KEY": "key:" + base64.b64encode(bytes(32)).decode(),
               "MINIO_COMPRESSION_ENABLE": "on", "MINIO_COMPRESSION_EXTENSIONS": ".txt"}


@pytest.fixture
def move(destination, tmp_path):
    """From a MinIO with TLS, a region, encryption and compression."""
    authority = Authority(tmp_path / "authority")
    certificates = tmp_path / "minio" / ".minio" / "certs"
    certificates.mkdir(parents=True)
    for path, name in zip(authority.issue("127.0.0.1"), ("public.crt", "private.key"), strict=True):
        (certificates / name).write_bytes(path.read_bytes())
    minio = remote_store("minio", tmp_path / "minio", environment=ENVIRONMENT, scheme="https",
                         ca_file=authority.file)
    try:
        move = Migration(minio.start(), destination)
        move.old = boto3.client("s3", endpoint_url=minio.endpoint, region_name="eu-north-1", verify=str(minio.ca_file),
                                aws_access_key_id=minio.access_key, aws_secret_access_key=minio.secret_key)
        yield move
    finally:
        minio.kill()


def test_encrypted_and_compressed_objects_folders_and_a_policy(move, rng):
    move.create("Enabled", CreateBucketConfiguration={"LocationConstraint": "eu-north-1"})
    bodies = {key: rng.randbytes(10) * 10_000 for key in ("sse-s3", "sse-kms", "compressed.txt", "a-b", "a/b", "a0")}
    for key, body in bodies.items():
        encryption = {"sse-s3": "AES256", "sse-kms": "aws:kms"}.get(key)
        move.put(key, body, **({"ServerSideEncryption": encryption} if encryption else {}))
    move.put("a/", b"")
    move.put("sse-c", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
    move.put_parts("parts.txt", {1: bytes(5 * MIB), 2: b"end"})
    move.old.put_bucket_encryption(Bucket=move.bucket, ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    move.put_parts("encrypted-parts", {1: bytes(5 * MIB), 2: b"end"})
    bodies |= {"a/": b""} | dict.fromkeys(("parts.txt", "encrypted-parts"), bytes(5 * MIB) + b"end")
    move.old.put_bucket_policy(Bucket=move.bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{move.bucket}/*"}]}))

    assert "certificate" in move.error(*move.words())
    report = move.firn.json("import", "--url", move.url, "--source-ca-file", move.source.ca_file, code=3)

    assert list(reasons(report, "failures")) == list(reasons(report, "differences")) == ["sse-c"], report
    assert "SSE-C" in reasons(report, "failures")["sse-c"]
    for words in ("encryption configuration is not imported", "stored unencrypted because Firn has no master key: 3"):
        assert words in notes(report)
    assert move.server.wire().get(f"/{move.bucket}/a0", sign=False).body == bodies["a0"]
    for key, body in bodies.items():
        assert move.read(key) == body
        assert move.new.head_object(**move.at(key))["ETag"] == move.old.head_object(**move.at(key))["ETag"]
    assert move.new.get_bucket_location(Bucket=move.bucket)["LocationConstraint"] == "eu-north-1"


def test_an_encrypted_folder_marker(move):
    move.create(CreateBucketConfiguration={"LocationConstraint": "eu-north-1"})
    move.put("folder/", b"", ServerSideEncryption="AES256")
    assert move.run("--source-ca-file", move.source.ca_file, "--final")["counts"]["state"] == "cut_over"
    assert move.read("folder/") == b""
