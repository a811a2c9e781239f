"""At feature level 1, requests for null versions work as before, and versioning and object lock name the cure."""

import pytest
from botocore.exceptions import ClientError

from harness.versions import failure, list_versions, put, read, set_versioning
from upgrade.test_feature_level import BUCKET, TAGS, machine, restart_with  # noqa: F401

KEY = {"Bucket": BUCKET, "Key": "k"}
NULL = KEY | {"VersionId": "null"}


def test_null_versions_work_and_the_rest_needs_level_2(machine, firnd_0_1_0):  # noqa: F811
    current = machine.binary
    restart_with(machine, firnd_0_1_0).create_bucket(Bucket=BUCKET)
    s3 = restart_with(machine, current)
    put(s3, BUCKET, "k", b"body", IfNoneMatch="other")
    s3.put_object_tagging(**NULL, Tagging={"TagSet": TAGS})
    s3.copy_object(Bucket=BUCKET, Key="copy", CopySource=NULL)
    assert read(s3, BUCKET, "k", "null") == b"body"
    assert [row[:2] for row in list_versions(machine.wire(), BUCKET, max_keys=1)[0]] == [
        ("copy", "null"),
        ("k", "null"),
    ]
    assert "Status" not in s3.get_bucket_versioning(Bucket=BUCKET)
    assert failure(s3.get_object_lock_configuration, Bucket=BUCKET)[0] == 404
    assert failure(s3.get_bucket_lifecycle_configuration, Bucket=BUCKET)[0] == 404
    s3.delete_bucket_lifecycle(Bucket=BUCKET)

    for call in (
        lambda: set_versioning(s3, BUCKET),
        lambda: s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True),
        lambda: s3.put_object(**KEY, ObjectLockLegalHoldStatus="ON"),
        lambda: s3.put_object_legal_hold(**KEY, LegalHold={"Status": "ON"}),
        lambda: s3.get_object_retention(**KEY),
        lambda: s3.restore_object(**KEY, RestoreRequest={"Days": 1}),
        lambda: s3.delete_object(**KEY, IfMatchSize=4),
    ):
        with pytest.raises(ClientError, match="firn raise-level"):
            call()
    objects = [{"Key": "copy", "Size": 4}, {"Key": "k", "VersionId": "null"}]
    result = s3.delete_objects(Bucket=BUCKET, Delete={"Objects": objects}, BypassGovernanceRetention=True)
    assert result["Deleted"] == objects[1:] and "firn raise-level" in result["Errors"][0]["Message"]

    s3 = restart_with(machine, firnd_0_1_0)
    assert [entry["Key"] for entry in s3.list_objects_v2(Bucket=BUCKET)["Contents"]] == ["copy"]
    assert s3.get_object_tagging(Bucket=BUCKET, Key="copy")["TagSet"] == TAGS
