"""A server whose drives share one volume starts although that volume has no free byte."""

import pathlib
import shutil
import subprocess

import pytest

from harness.cluster_faults import fill


@pytest.fixture
def on_small_volume(make_server):
    """A server with its drives on a tmpfs of its own, and that volume as the test sees it."""
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        pytest.skip("needs a mount namespace")
    server = make_server()
    volume = server.root / "volume"
    volume.mkdir()
    mount = 'mount -t tmpfs -o size=256m volume "$0"; echo mounted; read -r _'
    holder = ["unshare", "--mount", "sh", "-ec", mount, volume]
    with subprocess.Popen(holder, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as namespace:
        assert namespace.stdout.readline() == b"mounted\n"
        server.drives = [volume / f"drive{number}" for number in range(1, 7)]
        command = server.command
        server.command = lambda: ["nsenter", "--mount", "--wd", "--target", str(namespace.pid), *command()]
        yield server, pathlib.Path(f"/proc/{namespace.pid}/root{volume}")
        server.kill()


@pytest.mark.skipif(not shutil.which("unshare"), reason="no unshare")
def test_a_server_starts_reads_and_deletes_on_a_volume_that_other_data_has_filled(on_small_volume, rng):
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
