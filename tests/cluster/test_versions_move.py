"""Noncurrent versions in a cluster: they move with a drained drive, and survive the loss of a node."""

from cluster.test_cluster import client_with_retries
from cluster.test_growth import wait_until_settled
from harness.firn import Firn

BUCKETS = ("first", "second")


def test_noncurrent_versions_leave_a_drained_drive(make_cluster, rng):
    cluster = make_cluster(flags=["--metadata-groups", "2"]).start()
    s3, bodies = cluster.nodes[0].client(), {}
    for bucket in BUCKETS:
        s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        for node in cluster.nodes * 3:
            body = rng.randbytes(100_000)
            bodies[bucket, node.client().put_object(Bucket=bucket, Key="key", Body=body)["VersionId"]] = body
        s3.delete_object(Bucket=bucket, Key="key")

    firn = Firn(cluster.nodes[1])
    firn.text("drain-drive", 3)
    wait_until_settled(cluster, cluster.nodes[0])
    firn.text("retire-drive", 3)
    assert cluster.nodes[0].run_job("verify")["problems"] == 0
    cluster.nodes[3].kill()  # Many sets lose two shards with it, so those that moved are needed.
    s3 = client_with_retries(cluster.nodes[2])
    for (bucket, version), body in bodies.items():
        assert s3.get_object(Bucket=bucket, Key="key", VersionId=version)["Body"].read() == body
    for bucket in BUCKETS:
        listed = [(bucket, row["VersionId"]) for row in s3.list_object_versions(Bucket=bucket)["Versions"]]
        assert listed == [name for name in reversed(bodies) if name[0] == bucket]
