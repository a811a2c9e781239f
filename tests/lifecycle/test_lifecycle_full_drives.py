"""Expiry on a volume that accepts no more writes."""

import pytest
from fault import test_disk_space
from fault.test_full_disk import BUCKET, put
from harness.cluster_faults import fill
from harness.lifecycle_rules import SHORT_DAY, await_equal, put_rules, rule
from harness.space import MIB

make_server = test_disk_space.make_server


@pytest.mark.faults_only
def test_versions_expire_on_a_full_volume(make_server, rng):
    server = make_server(512)
    server.flags = SHORT_DAY
    s3 = server.start().client()
    s3.create_bucket(Bucket=BUCKET)
    s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
    put_rules(s3, BUCKET, rule("all", Expiration={"Days": 10}, NoncurrentVersionExpiration={"NoncurrentDays": 1}))
    for number in range(5):
        assert put(s3, f"key{number}", rng.randbytes(MIB)) == 200
    fill(server.drives[0].parent / "other")
    s3 = server.restart().client()
    await_equal(lambda: server.metrics().get('firn_lifecycle_actions_total{action="remove_marker"}'), 5)
    assert "Versions" not in s3.list_object_versions(Bucket=BUCKET)
    assert server.wire().put("/another-bucket").status == 507
