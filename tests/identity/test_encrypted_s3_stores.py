"""Bucket replication to, and import from, another S3 store that encrypts."""

import pytest

from harness import imports
from harness.bucket_replication import Link, put_rules, rule
from harness.encrypted_versions import FLAGS, MARK, MIB, MODES, EncryptedObjects, found_on_drives, master_keys
from harness.encryption import set_default
from harness.identities import allow, anonymous, document, error_code
from harness.imports import Migration, notes, reasons
from harness.server import FirnServer

BLOCK = {"BlockPublicAcls": True, "IgnorePublicAcls": True, "BlockPublicPolicy": False, "RestrictPublicBuckets": True}


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    root = tmp_path_factory.mktemp("source")
    yield from imports.serve(FirnServer(root, flags=FLAGS, environment=master_keys("source", "team")))


@pytest.fixture(scope="module")
def target(tmp_path_factory):
    yield from imports.serve(FirnServer(tmp_path_factory.mktemp("target"), environment=master_keys("target", "copies")))


def read(s3, bucket, key):
    found = s3.get_object(Bucket=bucket, Key=key)
    return found["Body"].read(), found.get("ServerSideEncryption"), found.get("SSEKMSKeyId", "").rpartition("/")[2]


def test_replicas_are_encrypted_again_and_sse_kms_objects_need_a_rule_that_names_a_key(source, target, rng):
    link = Link(source, target).configure()
    objects = EncryptedObjects(link.s3, link.bucket, rng)
    sent = [objects.put("sse-s3", "small", 100), objects.put_parts("sse-s3", "parts", 5 * MIB + 3, 70_000)]
    left_out = objects.put("sse-kms", "left-out", 100)
    link.settle()
    assert (link.replicas().keys(), link.status(left_out)) == (set(sent), None)
    for key in sent:
        assert read(link.remote_s3, link.destination, key) == (objects.bodies[key], "AES256", "")

    with_kms = rule(link.arn, SourceSelectionCriteria={"SseKmsEncryptedObjects": {"Status": "Enabled"}},
                    Destination={"Bucket": link.arn, "EncryptionConfiguration": {"ReplicaKmsKeyID": "copies"}})
    put_rules(link.s3, link.bucket, with_kms)
    assert link.s3.get_bucket_replication(Bucket=link.bucket)["ReplicationConfiguration"]["Rules"] == [with_kms]
    selected = objects.put("sse-kms", "selected", 200_000)
    link.settle()
    assert read(link.remote_s3, link.destination, selected) == (objects.bodies[selected], "aws:kms", "copies")
    assert not found_on_drives(target, MARK)

    customer = objects.put("sse-c", "key", 100)
    link.s3.delete_object(Bucket=link.bucket, Key=selected)
    link.settle()
    assert f"skipped {customer}" in source.log_text() and "(SSE-C)" in source.log_text()
    assert link.s3.head_object(**objects.at(customer))["ReplicationStatus"] == "FAILED"
    assert link.replicas().keys() == set(sent)


def test_an_import_keeps_objects_encrypted_and_carries_the_policy_and_the_default(source, target, rng):
    move = Migration(source, target).create("Enabled")
    objects = EncryptedObjects(move.old, move.bucket, rng)
    for mode in MODES:
        objects.put(mode, "small", 100)
    for size in 0, 200_000, 17 * MIB:
        objects.put("sse-s3", str(size), size)
    objects.put_parts("sse-kms", "parts", 5 * MIB + 3, 10)
    move.put("plain", MARK)
    set_default(move.old, move.bucket, "team")
    policy = document(allow("s3:GetObject", f"arn:aws:s3:::{move.bucket}/plain", Principal="*"))
    move.old.put_bucket_policy(Bucket=move.bucket, Policy=policy)

    report = move.run(code=3)
    assert list(reasons(report, "failures")) == ["sse-c/small"]
    assert "SSE-C" in reasons(report, "failures")["sse-c/small"]
    assert "no key with the name of their KMS key: 2" in notes(report)
    assert "The default encryption uses the default master key" in notes(report)
    del objects.bodies["sse-c/small"]
    for key, body in objects.bodies.items():
        assert read(move.new, move.bucket, key)[:2] == (body, objects.heads[key]["ServerSideEncryption"])
    assert read(move.new, move.bucket, "plain")[:2] == (MARK, "aws:kms")
    assert not found_on_drives(target, MARK)
    stranger = anonymous(target).s3
    assert error_code(stranger.head_object, **move.at("plain")) is None
    assert error_code(stranger.head_object, **move.at("sse-s3/small")) == "403"

    move.old.put_public_access_block(Bucket=move.bucket, PublicAccessBlockConfiguration=BLOCK)
    move.run(code=3)
    assert move.new.get_public_access_block(Bucket=move.bucket)["PublicAccessBlockConfiguration"] == BLOCK
    assert error_code(stranger.head_object, **move.at("plain")) == "403"


def test_an_import_without_a_master_key_reports_what_it_stores_unencrypted(source, make_server, rng):
    move = Migration(source, make_server().start()).create()
    objects = EncryptedObjects(move.old, move.bucket, rng)
    key = objects.put("sse-s3", "key", 100)
    set_default(move.old, move.bucket)

    said = notes(move.run())
    assert "stored unencrypted because Firn has no master key: 1" in said
    assert "encryption configuration is not imported, because Firn has no master key" in said
    assert read(move.new, move.bucket, key) == (objects.bodies[key], None, "")
