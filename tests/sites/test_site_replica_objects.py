"""A replica serves the writer's objects unchanged, and rejects every write."""

import datetime
import os

import pytest
from botocore.exceptions import ClientError

from harness.sites import contents, make_site  # noqa: F401
from harness.versions import put, set_versioning

PART_BYTES = 5 << 20
PER_REQUEST_HEADERS = {"date", "x-amz-request-id", "x-amz-id-2"}
ATTRIBUTES = ["ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize"]


def tomorrow():
    return datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)


def upload_with_checksums(s3, bucket, key):
    target = {"Bucket": bucket, "Key": key}
    target["UploadId"] = s3.create_multipart_upload(**target, ChecksumAlgorithm="SHA256", Tagging="a=b")["UploadId"]
    parts = []
    for number, size in ((1, PART_BYTES), (7, 1000)):
        part = s3.upload_part(**target, PartNumber=number, Body=os.urandom(size), ChecksumAlgorithm="SHA256")
        parts.append({"PartNumber": number, "ETag": part["ETag"], "ChecksumSHA256": part["ChecksumSHA256"]})
    s3.complete_multipart_upload(**target, MultipartUpload={"Parts": parts})


def write_objects(s3, prefix):
    """One version of each kind, in the buckets "locked" and "mixed"."""
    first = put(s3, "locked", f"{prefix}/headers", os.urandom(100_000), ContentType="text/csv", CacheControl="no-cache",
                ContentEncoding="identity", ContentDisposition="inline", ContentLanguage="de", Expires=tomorrow(),
                WebsiteRedirectLocation="/other", Metadata={"b": "2", "a": "1"}, StorageClass="REDUCED_REDUNDANCY",
                Tagging="x=1&y=2", ChecksumAlgorithm="SHA1")
    put(s3, "locked", f"{prefix}/headers", b"", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=tomorrow())
    old = {"Bucket": "locked", "Key": f"{prefix}/headers", "VersionId": first}
    s3.put_object_tagging(**old, Tagging={"TagSet": [{"Key": "z", "Value": "3"}]})
    s3.put_object_retention(**old, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": tomorrow()})
    s3.put_object_legal_hold(**old, LegalHold={"Status": "ON"})
    upload_with_checksums(s3, "locked", f"{prefix}/parts")
    s3.copy_object(Bucket="locked", Key=f"{prefix}/copy", CopySource=f"locked/{prefix}/parts")
    s3.delete_object(Bucket="locked", Key=f"{prefix}/parts")
    for status in ("Suspended", "Enabled", "Suspended", "Enabled"):
        set_versioning(s3, "mixed", status)
        put(s3, "mixed", f"{prefix}/key", status.encode())


def observe(s3, bucket):
    """All that a client can read of each version."""
    seen = contents(s3, bucket)
    for version in (each for each in seen if each["ETag"]):
        target = {"Bucket": bucket, "Key": version["Key"], "VersionId": version["VersionId"]}
        for name, part in (("headers", {}), ("part", {"PartNumber": 1} if version["Size"] else {})):
            headers = s3.head_object(**target, **part, ChecksumMode="ENABLED")["ResponseMetadata"]["HTTPHeaders"]
            version[name] = {header: value for header, value in headers.items() if header not in PER_REQUEST_HEADERS}
        version["tags"] = s3.get_object_tagging(**target)["TagSet"]
        version["attributes"] = s3.get_object_attributes(**target, ObjectAttributes=ATTRIBUTES)
        del version["attributes"]["ResponseMetadata"]
    return seen


def test_a_replica_serves_scanned_and_replayed_versions_unchanged(make_site):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    east.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    east.s3.create_bucket(Bucket="mixed")
    put(east.s3, "mixed", "scanned/key", b"from before versioning")
    write_objects(east.s3, "scanned")
    east.add(west)
    east.settle()
    write_objects(east.s3, "replayed")
    east.settle()
    for bucket, count in (("locked", 10), ("mixed", 6)):
        expected = observe(east.s3, bucket)
        assert len(expected) == count
        assert observe(west.s3, bucket) == expected


def writes(s3, upload_id, etag):
    bucket, key = {"Bucket": "locked"}, {"Bucket": "locked", "Key": "key"}
    upload = key | {"UploadId": upload_id}
    tags = {"TagSet": [{"Key": "a", "Value": "b"}]}
    rule = {"ID": "r", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}
    return [
        (s3.put_object, key | {"Body": b"new"}),
        (s3.put_object, key | {"Body": b"new", "IfNoneMatch": "*"}),
        (s3.copy_object, bucket | {"Key": "copy", "CopySource": "locked/key"}),
        (s3.rename_object, bucket | {"Key": "renamed", "RenameSource": "locked/key"}),
        (s3.delete_object, key),
        (s3.delete_object, bucket | {"Key": "missing"}),
        (s3.delete_objects, bucket | {"Delete": {"Objects": [{"Key": "key"}]}}),
        (s3.put_object_tagging, key | {"Tagging": tags}),
        (s3.delete_object_tagging, key),
        (s3.put_object_retention, key | {"Retention": {"Mode": "GOVERNANCE", "RetainUntilDate": tomorrow()}}),
        (s3.put_object_legal_hold, key | {"LegalHold": {"Status": "ON"}}),
        (s3.create_multipart_upload, key),
        (s3.upload_part, upload | {"PartNumber": 2, "Body": b"part"}),
        (s3.upload_part_copy, upload | {"PartNumber": 2, "CopySource": "locked/key"}),
        (s3.complete_multipart_upload, upload | {"MultipartUpload": {"Parts": [{"PartNumber": 1, "ETag": etag}]}}),
        (s3.put_bucket_versioning, bucket | {"VersioningConfiguration": {"Status": "Enabled"}}),
        (s3.put_object_lock_configuration, bucket | {"ObjectLockConfiguration": {"ObjectLockEnabled": "Enabled"}}),
        (s3.put_bucket_tagging, bucket | {"Tagging": tags}),
        (s3.put_bucket_cors, bucket | {"CORSConfiguration": {
            "CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]}}),
        (s3.put_bucket_lifecycle_configuration, bucket | {"LifecycleConfiguration": {"Rules": [rule]}}),
        (s3.delete_bucket, bucket),
    ]


def test_a_former_writer_rejects_every_write_and_names_the_new_one(make_site):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    east.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    put(east.s3, "locked", "key")
    upload = {"Bucket": "locked", "Key": "key"}
    upload["UploadId"] = east.s3.create_multipart_upload(**upload)["UploadId"]
    etag = east.s3.upload_part(**upload, PartNumber=1, Body=b"part")["ETag"]
    east.add(west)
    east.settle()
    east.firn.json("site", "switchover", "west")
    before = contents(east.s3, "locked")

    for call, arguments in writes(east.s3, upload["UploadId"], etag):
        with pytest.raises(ClientError) as raised:
            call(**arguments)
        error = raised.value.response["Error"]
        assert error["Code"] == "AccessDenied" and "west" in error["Message"] and west.url in error["Message"], call
    east.s3.abort_multipart_upload(**upload)
    assert contents(east.s3, "locked") == contents(west.s3, "locked") == before
