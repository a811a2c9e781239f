"""Replication rules at a replica site."""

from harness.bucket_replication import Link, versioned_bucket
from harness.sites import make_site, pair  # noqa: F401


def test_a_replica_pushes_the_changes_that_it_receives_but_not_back_to_its_writer(pair, server):  # noqa: F811
    east, west = pair
    bucket = versioned_bucket(east.s3)
    east.s3.put_object(Bucket=bucket, Key="existing", Body=b"existing")
    east.settle()
    link = Link(west.server, server, bucket=bucket).configure(existing=True)
    link.settle()
    assert set(link.replicas()) == {"existing"}
    assert east.server.wire().get(f"/{bucket}", query=[("replication", None)]).status == 404

    east.s3.put_object(Bucket=bucket, Key="large", Body=bytes(100_000))
    east.s3.delete_object(Bucket=bucket, Key="existing")
    # The writer has no configuration, so it may suspend versioning.
    east.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Suspended"})
    for size in (20_000, 20_001):
        east.s3.put_object(Bucket=bucket, Key="null", Body=bytes(size))
    east.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    east.settle()
    link.settle()
    assert link.is_equal()
    assert [each["Size"] for each in link.versions("null")] == [20_001, 20_000]
    assert link.status("null") == "COMPLETED"

    back = Link(west.server, east.server, "--allow-onward-replication", bucket=bucket, destination=bucket).configure()
    east.s3.put_object(Bucket=bucket, Key="once", Body=b"once")
    back.wait_for(lambda row: "another site" in row["last_error"])
    assert len(back.versions("once")) == 1
