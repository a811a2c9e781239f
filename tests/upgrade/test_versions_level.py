"""Versioning across the upgrade from 0.1.0: rollback works at level 1, and old data opens at level 2."""

import datetime

import pytest
from botocore.exceptions import ClientError

from harness.server import find_binary
from upgrade.test_feature_level import BUCKET, TAGS, assert_intact, level, machine, raise_level, restart_with  # noqa: F401

ENABLED = {"Bucket": BUCKET, "VersioningConfiguration": {"Status": "Enabled"}}
TOMORROW = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
LOCK = {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": TOMORROW}


def start_upload(s3, key, body):
    """The arguments that complete it."""
    upload = {"Bucket": BUCKET, "Key": key}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    etag = s3.upload_part(**upload, PartNumber=1, Body=body)["ETag"]
    return upload | {"MultipartUpload": {"Parts": [{"PartNumber": 1, "ETag": etag}]}}


def request_features_of_level_2(s3, key):
    """None of these may take effect: the previous release would apply them differently, or stop."""
    target = {"Bucket": BUCKET, "Key": key}
    for request in (
        lambda: s3.put_bucket_versioning(**ENABLED),
        lambda: s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True),
        lambda: s3.delete_object(**target, IfMatchSize=1),
        lambda: s3.delete_object(**target, VersionId="1" * 32),
    ):
        with pytest.raises(ClientError, match="firn raise-level"):
            request()
    for request in (
        lambda: s3.put_object(**target, Body=b"locked", **LOCK),
        lambda: s3.create_multipart_upload(**target, **LOCK),
        lambda: s3.put_object_legal_hold(**target, LegalHold={"Status": "ON"}),
    ):
        with pytest.raises(ClientError, match="firn raise-level|Object Lock"):
            request()


def write_in_every_way(s3, rng):
    """Returns {key: body} of the objects that remain."""
    bodies = {"small": b"inline", "large": rng.randbytes(300_000), "gone": b"1", "null": b"2"}
    for key, body in bodies.items():
        s3.put_object(Bucket=BUCKET, Key=key, Body=b"overwritten")
        s3.put_object(Bucket=BUCKET, Key=key, Body=body)
    s3.put_object_tagging(Bucket=BUCKET, Key="small", Tagging={"TagSet": TAGS})
    s3.copy_object(Bucket=BUCKET, Key="copy", CopySource=f"{BUCKET}/large")
    s3.complete_multipart_upload(**start_upload(s3, "parts", bodies["large"]))
    s3.delete_object(Bucket=BUCKET, Key="gone")
    s3.delete_object(Bucket=BUCKET, Key="null", VersionId="null")
    return {"small": bodies["small"]} | dict.fromkeys(("large", "copy", "parts"), bodies["large"])


def test_the_earlier_release_opens_all_that_was_written_at_level_1(machine, firnd_0_1_0, rng):  # noqa: F811
    restart_with(machine, firnd_0_1_0).create_bucket(Bucket=BUCKET)
    s3 = restart_with(machine, find_binary())
    assert level(machine) == 1
    bodies = write_in_every_way(s3, rng)
    request_features_of_level_2(s3, "small")
    assert_intact(machine, bodies)

    # After the kill the earlier release replays this one's log. After the stop it reads this one's rows.
    restart_with(machine, firnd_0_1_0)
    assert_intact(machine, bodies)
    s3 = restart_with(machine, find_binary())
    bodies = write_in_every_way(s3, rng)
    upload = start_upload(s3, "open", bodies["large"])
    assert machine.stop() == 0
    s3 = restart_with(machine, firnd_0_1_0)
    s3.complete_multipart_upload(**upload)
    assert_intact(machine, bodies | {"open": bodies["large"]})
    assert s3.get_object_tagging(Bucket=BUCKET, Key="small")["TagSet"] == TAGS


def test_old_objects_and_uploads_become_versions(machine, firnd_0_1_0, rng):  # noqa: F811
    s3 = restart_with(machine, firnd_0_1_0)
    s3.create_bucket(Bucket=BUCKET)
    bodies = write_in_every_way(s3, rng)
    upload = start_upload(s3, "large", bodies["large"][::-1])
    assert machine.stop() == 0

    s3 = restart_with(machine, find_binary())
    assert raise_level(machine).returncode == 0
    s3.put_bucket_versioning(**ENABLED)
    completed = s3.complete_multipart_upload(**upload)["VersionId"]
    newer = s3.put_object(Bucket=BUCKET, Key="small", Body=b"newer")["VersionId"]
    marker = s3.delete_object(Bucket=BUCKET, Key="copy")["VersionId"]
    s3 = restart_with(machine, find_binary())
    assert_intact(machine, {"small": b"newer", "large": bodies["large"][::-1], "parts": bodies["parts"]})
    for key, body in bodies.items():
        assert s3.get_object(Bucket=BUCKET, Key=key, VersionId="null")["Body"].read() == body, key

    for key, version in (("large", completed), ("small", newer), ("copy", marker)):
        s3.delete_object(Bucket=BUCKET, Key=key, VersionId=version)
    assert_intact(machine, bodies)


def test_nodes_of_both_releases_apply_the_same_commands(make_cluster, firnd_0_1_0, rng):
    cluster = make_cluster()
    new, old = cluster.nodes[0], cluster.nodes[1]
    old.binary = firnd_0_1_0
    cluster.start()
    new.client().create_bucket(Bucket=BUCKET)
    bodies = write_in_every_way(new.client(), rng)
    request_features_of_level_2(new.client(), "small")
    for node in (new, old):
        assert_intact(node, bodies)
