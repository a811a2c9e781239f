"""Measures disk usage, and starts servers on small volumes or without fallocate."""

import errno
import json
import pathlib
import sys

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
