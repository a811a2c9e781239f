"""Replication rules with Ceph, SeaweedFS and Garage as the target."""

import datetime
import uuid

import pytest

from harness import replication_stores
from harness.bucket_replication import Link, admin
from harness.imports import query_of
from harness.other_stores import ODD_KEYS, VERSIONED_KINDS, Relay
from harness.written import MIB, WrittenBucket

source = replication_stores.source
each_kind = pytest.mark.parametrize("kind", VERSIONED_KINDS)


@pytest.fixture
def link(source, store):
    return Link(source, store)


@pytest.fixture
def written(link):
    return WrittenBucket(link.s3, link.bucket, versioned=True)


def expect_replicated(link, written):
    link.settle(30)
    written.expect_at(link.remote, link.destination)


@each_kind
def test_versions_and_parts_are_replicated(link, written, rng):
    link.configure()
    for key in ODD_KEYS * 2:
        written.put(key)
    written.put("empty", b"")
    written.put("described", content_type="application/json", metadata={"owner": "a b+c"}, tags={"team": "data"})
    written.put("large", rng.randbytes(17 * MIB))
    written.put_parts("parts 10%3A33+é", [rng.randbytes(5 * MIB), rng.randbytes(6 * MIB), b"end"])
    expect_replicated(link, written)
    assert {link.status(key) for key in written.history} == {"COMPLETED"}


@each_kind
def test_delete_markers_are_replicated(link, written):
    link.configure()
    for key in ODD_KEYS:
        written.put(key)
        written.delete(key)
    written.put(ODD_KEYS[0])
    expect_replicated(link, written)
    assert list(link.replicas()) == ODD_KEYS[:1]


@each_kind
def test_a_change_of_tags_reaches_its_own_version(link, written):
    link.configure()
    key = ODD_KEYS[0]
    old, _, new = (written.put(key, b"same", tags={"n": str(number)}) for number in range(3))
    expect_replicated(link, written)
    written.retag(key, old, 2, {"changed": "old"})
    written.retag(key, new, 0, {})
    expect_replicated(link, written)


@each_kind
def test_retention_and_legal_hold_are_replicated(source, store):
    link = Link(source, store, lock=True).configure()
    until = datetime.datetime.now(datetime.UTC).replace(microsecond=0) + datetime.timedelta(days=1)
    later = {"Mode": "GOVERNANCE", "RetainUntilDate": until + datetime.timedelta(days=1)}
    link.put("k", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=until, ObjectLockLegalHoldStatus="ON")

    def replica_lock():
        link.settle(30)
        [replica] = link.versions()
        head = link.remote_s3.head_object(Bucket=link.destination, Key="k", VersionId=replica["VersionId"])
        return head["ObjectLockMode"], head["ObjectLockRetainUntilDate"], head["ObjectLockLegalHoldStatus"]

    assert replica_lock() == ("GOVERNANCE", until, "ON")
    link.s3.put_object_retention(Bucket=link.bucket, Key="k", Retention=later)
    link.s3.put_object_legal_hold(Bucket=link.bucket, Key="k", LegalHold={"Status": "OFF"})
    assert replica_lock() == (*later.values(), "OFF")


@each_kind
def test_a_scan_sends_only_what_the_target_lacks(link, written):
    for key in ODD_KEYS:
        written.put(key)
    link.configure(existing=True)
    expect_replicated(link, written)
    [lost] = link.versions("a+b")
    link.remote_s3.delete_object(Bucket=link.destination, Key="a+b", VersionId=lost["VersionId"])
    link.firn.json("replication-target", "resync", link.name)
    expect_replicated(link, written)


@each_kind
def test_each_kind_of_delete_signs_its_headers(source, store, rng):
    """Later releases of Ceph reject a Content-Type that is not signed."""
    with Relay(store) as relay:
        link = Link(source, store, url=relay.url).configure()
        written = WrittenBucket(link.s3, link.bucket, versioned=True)
        link.remote_s3.create_multipart_upload(Bucket=link.destination, Key="parts")
        written.put_parts("parts", [rng.randbytes(5 * MIB), b"end"])
        version = written.put("k", tags={"a": "b"})
        link.settle(30)
        written.retag("k", version, 0, {})
        written.delete("k")
        expect_replicated(link, written)
    deletes = {(request.path.rpartition("/")[2], *sorted(query_of(request)))
               for request in relay.requests if request.method == "DELETE"}
    assert {("k",), ("k", "tagging", "versionId"), ("parts", "uploadId")} <= deletes
    assert relay.unsigned_headers() == set()
    assert not link.remote_s3.list_multipart_uploads(Bucket=link.destination).get("Uploads")


@pytest.mark.parametrize("kind", ["garage"])
def test_a_store_without_versioning_is_rejected(source, store):
    s3, bucket, firn = store.client(), f"r-{uuid.uuid4().hex[:12]}", admin(source, store)
    s3.create_bucket(Bucket=bucket)
    message = firn.refused("replication-target", "add", "plain", "--url", store.endpoint, "--bucket", bucket)
    assert "versioning" in message
    assert "plain" not in [target["name"] for target in firn.json("replication-target", "list")["targets"]]
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0
