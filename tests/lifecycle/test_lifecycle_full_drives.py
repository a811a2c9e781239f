"""Expiry on a volume that accepts no more writes."""

import pytest

from fault import test_disk_space
from fault.test_full_disk import BUCKET, put, put_until_taken
from harness.cluster_faults import fill
from harness.lifecycle_rules import SHORT_DAY, await_equal, put_rules, rule
from harness.space import MIB

make_server = test_disk_space.make_server


@pytest.mark.faults_only
def test_expiry_frees_a_full_volume(make_server, rng):
    server = make_server(512)
    server.flags = SHORT_DAY
    server.environment["FIRN_RECLAIM_GRACE"] = "1"
    s3, body = server.start().client(), rng.randbytes(4 * MIB)
    s3.create_bucket(Bucket=BUCKET)
    s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
    put_rules(s3, BUCKET, rule("old", NoncurrentVersionExpiration={"NoncurrentDays": 1}))
    written = test_disk_space.fill(s3, body)
    fill(other := server.drives[0].parent / "other")
    s3 = server.restart().client()
    await_equal(lambda: put(s3, "small", b"x"), 507)

    for key in written:
        s3.delete_object(Bucket=BUCKET, Key=key)
    await_equal(lambda: [each["Key"] for each in s3.list_object_versions(Bucket=BUCKET).get("Versions", [])
                         if each["Key"] in written], [])
    other.unlink()
    put_until_taken(s3, "again", body, 300)
