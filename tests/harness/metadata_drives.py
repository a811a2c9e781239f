"""Finds a node's metadata on its drives (docs/internals/formats), and replaces a working drive as the guide does."""

import shutil
import struct

from harness.firn import Firn
from harness.sites import eventually

PAGE = 4096


def number_of(drive):
    return struct.unpack_from("<H", (drive / "firn.drive").read_bytes(), 18)[0] + 1


def log_sets(folder):
    """The number and the members of each record in a metadata folder."""
    content = (folder / "logset").read_bytes() if (folder / "logset").exists() else b""
    for at in range(0, len(content), PAGE):
        if content.startswith(b"FIRNSET\r", at):
            count, number = struct.unpack_from("<HQ", content, at + 22)
            yield number, {index + 1 for index in struct.unpack_from(f"<{count}H", content, at + 64)}


def drives_with_copy(node):
    """The drives that the newest record of every group names, and that have its log and its state."""
    drives = [drive for drive in node.drives if (drive / "firn.drive").exists()]
    groups = {"meta"} | {f"meta/{group.name}/meta" for drive in drives for group in drive.glob("meta/group-*")}

    def has_copy(drive, group):
        _, members = max((record for each in drives for record in log_sets(each / group)), default=(0, ()))
        files = ("raft/*.raftlog" if (drive / group / "raft").exists() else "log/*", "state/MANIFEST*")
        return number_of(drive) in members and all(any((drive / group).glob(pattern)) for pattern in files)

    return [drive for drive in drives if all(has_copy(drive, group) for group in groups)]


def await_copies(node, drives):
    eventually(lambda: set(drives_with_copy(node)) == set(drives), 120,
               lambda: (drives_with_copy(node), node.status()["problems"]))


def add_drive(node, directory, firn=Firn):
    directory.mkdir()
    firn(node).text("add-drive", directory)
    node.drives.append(directory)
    return directory


def remove_drive(node, drive, firn=Firn, number=None):
    """Drains and retires the drive, and deletes it once the node has let go of its metadata."""
    number = number or number_of(drive)
    drained = firn(node).run("drain-drive", number, "--wait", seconds=600)
    assert drained.returncode == 0, drained
    runs = []
    eventually(lambda: runs.append(firn(node).run("retire-drive", number)) or runs[-1].returncode == 0, 120,
               lambda: runs[-1])
    eventually(lambda: f"drive {number} is retired and closed" in node.log_text(), 120, node.log_tail)
    node.drives.remove(drive)
    shutil.rmtree(drive, ignore_errors=True)


def renew_drive(node, drive, firn=Firn):
    """Returns the new drive."""
    new = add_drive(node, drive.with_name(f"after-drive{number_of(drive)}"), firn)
    remove_drive(node, drive, firn)
    return new
