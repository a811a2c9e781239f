"""A server whose drives share one volume starts although that volume has no free byte."""

import shutil

import pytest

from harness.cluster_faults import fill
from harness.space import on_small_volume  # noqa: F401


@pytest.mark.skipif(not shutil.which("unshare"), reason="no unshare")
def test_a_server_starts_reads_and_deletes_on_a_volume_that_other_data_has_filled(on_small_volume, rng):  # noqa: F811
    server, volume = on_small_volume
    s3 = server.start().client()
    s3.create_bucket(Bucket="full")
    bodies = {"small": rng.randbytes(1000), "large": rng.randbytes(300_000)}
    for key, body in bodies.items():
        s3.put_object(Bucket="full", Key=key, Body=body)
    server.kill()
    fill(volume / "other-data")
    assert shutil.disk_usage(volume).free == 0

    s3 = server.start(60).client()
    assert [drive["state"] for drive in server.status()["drives"]] == ["in"] * 6
    for key, body in bodies.items():
        assert s3.get_object(Bucket="full", Key=key)["Body"].read() == body
    s3.delete_object(Bucket="full", Key="large")
    assert [row["Key"] for row in s3.list_objects_v2(Bucket="full")["Contents"]] == ["small"]
