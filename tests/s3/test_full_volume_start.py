"""A server whose drives share one volume starts although that volume has no free byte."""

import shutil

import pytest

from harness.cluster_faults import fill
from harness.deletion import move_by_copy
from harness.space import on_small_volume, put_keys  # noqa: F401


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


@pytest.mark.skipif(not shutil.which("unshare"), reason="no unshare")
def test_a_sparse_copy_of_the_drives_still_deletes_on_a_full_volume(on_small_volume):  # noqa: F811
    server, volume = on_small_volume
    server.start().client().create_bucket(Bucket="full")
    keys = [f"{number}" for number in range(100)]
    put_keys(server, "full", keys, b"small")
    server.kill()
    move_by_copy([volume / drive.name for drive in server.drives])

    wire = server.start().wire()
    fill(volume / "other-data")
    assert {wire.delete(f"/full/{key}").status for key in keys} == {204}
    assert [drive["state"] for drive in server.status()["drives"]] == ["in"] * 6
