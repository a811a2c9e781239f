"""S3 operations on versions that are in a tier, which is a second Firn."""

import time

import pytest

from harness import tiers
from harness.versions import failure, put, read, set_versioning, upload

make_tier = tiers.make_tier

BUCKET = "data"
OLD = {"Bucket": BUCKET, "Key": "old/k"}


@pytest.fixture
def tiered(make_server, make_tier, rng):
    """A server, its tier GLACIER, and the bodies of two versions of old/k that are in the tier, by id."""
    server = make_server(flags=["--metrics-public", "--body-cache", "0"]).start()
    tier, s3 = make_tier(name="GLACIER").add(server), server.client()
    s3.create_bucket(Bucket=BUCKET)
    set_versioning(s3, BUCKET)
    first, second = rng.randbytes(300_000), rng.randbytes(2_000_000)
    bodies = {upload(s3, BUCKET, "old/k", [first])["VersionId"]: first, put(s3, BUCKET, "old/k", second): second}
    rule = tiers.transition_rule("GLACIER", "old/")
    rule["NoncurrentVersionTransitions"] = [{"NoncurrentDays": 0, "StorageClass": "GLACIER"}]
    s3.put_bucket_lifecycle_configuration(Bucket=BUCKET, LifecycleConfiguration={"Rules": [rule]})
    tiers.await_tiered(server, BUCKET, 2)
    s3.delete_bucket_lifecycle(Bucket=BUCKET)
    return server, tier, bodies


def test_reads_and_copies_go_through_the_tier(tiered):
    server, tier, bodies = tiered
    s3, before = server.client(), tier.requests(server)
    head = s3.head_object(**OLD)
    attributes = s3.get_object_attributes(**OLD, ObjectAttributes=["StorageClass"])
    for shown in (
        head,
        attributes,
        *s3.list_objects_v2(Bucket=BUCKET)["Contents"],
        *s3.list_object_versions(Bucket=BUCKET)["Versions"],
    ):
        assert shown["StorageClass"] == "GLACIER_IR"
    assert head["ResponseMetadata"]["HTTPHeaders"]["x-firn-tier"] == "GLACIER" and "Restore" not in head
    assert tier.requests(server) == before

    for version, body in bodies.items():
        source = OLD | {"VersionId": version}
        assert read(s3, BUCKET, "old/k", version, ChecksumMode="ENABLED") == body
        assert read(s3, BUCKET, "old/k", version, Range="bytes=65000-140000") == body[65_000:140_001]
        assert read(s3, BUCKET, "old/k", version, PartNumber=1) == body
        copied = s3.copy_object(Bucket=BUCKET, Key=f"copy/{version}", CopySource=source)
        assert copied["CopyObjectResult"]["ETag"] == s3.head_object(**source)["ETag"]
        target = {"Bucket": BUCKET, "Key": f"part/{version}"}
        target["UploadId"] = s3.create_multipart_upload(**target)["UploadId"]
        part = s3.upload_part_copy(**target, PartNumber=1, CopySource=source)["CopyPartResult"]
        s3.complete_multipart_upload(**target, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})

    tier.stop()
    assert failure(s3.get_object, **OLD) == (503, "ServiceUnavailable")
    assert failure(s3.copy_object, Bucket=BUCKET, Key="late", CopySource=OLD) == (503, "ServiceUnavailable")
    assert s3.head_object(**OLD)["ETag"] == head["ETag"]
    for version, body in bodies.items():
        for key in (f"copy/{version}", f"part/{version}"):
            assert read(s3, BUCKET, key) == body
            assert "StorageClass" not in s3.head_object(Bucket=BUCKET, Key=key)


def test_a_restored_version_is_read_without_the_tier(tiered):
    server, tier, bodies = tiered
    s3, (version, body) = server.client(), next(iter(bodies.items()))
    named = OLD | {"VersionId": version}

    def restore(days):
        return s3.restore_object(**named, RestoreRequest={"Days": days})["ResponseMetadata"]["HTTPStatusCode"]

    def listed_status():
        versions = s3.list_object_versions(Bucket=BUCKET, Prefix="old/", OptionalObjectAttributes=["RestoreStatus"])[
            "Versions"
        ]
        assert "RestoreStatus" not in versions[0]
        return versions[1]["RestoreStatus"]

    put(s3, BUCKET, "local")
    assert failure(s3.restore_object, Bucket=BUCKET, Key="local", RestoreRequest={"Days": 1}) == (
        403,
        "InvalidObjectState",
    )
    assert failure(restore, 0) == (400, "InvalidArgument")
    tier.hang()
    assert restore(1) == 202
    assert failure(restore, 1) == (409, "RestoreAlreadyInProgress")
    assert s3.head_object(**named)["Restore"] == 'ongoing-request="true"'
    assert listed_status() == {"IsRestoreInProgress": True}
    tier.resume()
    deadline = time.monotonic() + 120
    while not s3.head_object(**named)["Restore"].startswith('ongoing-request="false", expiry-date="'):
        assert time.monotonic() < deadline
        time.sleep(0.1)
    first_end = listed_status()["RestoreExpiryDate"]
    assert restore(5) == 200
    assert listed_status()["RestoreExpiryDate"] > first_end
    tier.stop()
    assert read(s3, BUCKET, "old/k", version) == body
    assert s3.head_object(**named)["StorageClass"] == "GLACIER_IR"
