"""Measures disk usage, and starts servers on small volumes or without fallocate."""

import errno
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

import pytest

from harness.server import FirnServer

MIB = 1 << 20


def disk_usage(*directories):
    """Allocated bytes, as du counts them."""
    total = 0
    for path in (path for directory in directories for path in directory.rglob("*")):
        try:
            total += path.stat().st_blocks * 512
        except FileNotFoundError:
            continue  # A running server removed it.
    return total


def server_on(root, volume):
    """A server whose six drives share the file system of `volume`, as with --data."""
    return FirnServer(root, drives=[volume / f"drive{number}" for number in range(1, 7)])


def reject_fallocate(server):
    """From the server's next start on, a seccomp filter fails fallocate with EOPNOTSUPP."""
    rule = {"names": ["fallocate"], "action": "SCMP_ACT_ERRNO", "errnoRet": errno.EOPNOTSUPP}
    profile = server.root / "no-fallocate.json"
    profile.write_text(json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [rule]}))
    command = server.command
    launcher = pathlib.Path(__file__).with_name("seccomp.py")
    server.command = lambda: [sys.executable, str(launcher), str(profile), *command()]


@pytest.fixture
def on_small_volume(make_server):
    """A server with its drives on a tmpfs of its own, and that volume as the test sees it."""
    if not shutil.which("unshare") or subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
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


def put_keys(server, bucket, keys, body):
    wire = server.wire()
    for key in keys:
        assert wire.put(f"/{bucket}/{key}", body=body).status == 200


def fill_with_small_objects(server, bucket, body=None):
    """Uploads until the metadata stays full, and returns the keys."""
    wire, keys, body = server.wire(), [], body or os.urandom(16_000)
    rejections = 0
    # A compaction may take the last space only for a moment.
    while rejections < 4:
        key = f"{len(keys):06}"
        status = wire.put(f"/{bucket}/{key}", body=body).status
        assert status in (200, 507)
        if status == 200:
            keys.append(key)
            rejections = 0
        else:
            rejections += 1
            time.sleep(0.5)
    return keys


def delete_keys(s3, bucket, keys):
    for first in range(0, len(keys), 1000):
        objects = [{"Key": key} for key in keys[first:first + 1000]]
        assert "Errors" not in s3.delete_objects(Bucket=bucket, Delete={"Objects": objects})
