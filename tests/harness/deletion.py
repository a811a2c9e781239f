"""The pause of deletion, and the events that cause it."""

import shutil
import subprocess

from harness.firn import Firn
from harness.lifecycle_rules import await_equal


def preview(server):
    return Firn(server).json("deletion", "resume", "--dry-run")


def reasons(server):
    return [pause["reason"] for pause in preview(server)["pauses"]]


def due(server):
    return {(row["job"], row["subject"]): row["count"] for row in preview(server)["due"]}


def resume(server):
    return Firn(server).json("deletion", "resume")


def await_turns(server, job, turns=5):
    """Waits for further runs of a job. Reads the metrics, which works with any clock."""

    def runs():
        return sum(value for name, value in server.metrics().items()
                   if name.startswith("firn_job_runs_total") and f'"{job}"' in name)

    goal = runs() + turns
    await_equal(lambda: runs() >= goal, True)


def copy_drives(drives, targets):
    """Replaces the targets with copies of the files of a stopped server."""
    for drive, target in zip(drives, targets, strict=True):
        shutil.rmtree(target, ignore_errors=True)
        target.parent.mkdir(parents=True, exist_ok=True)
        subprocess.run(["cp", "-a", "--sparse=always", drive, target], check=True)


def move_by_copy(drives):
    """Gives each drive new files with the same contents."""
    aside = [drive.with_name(drive.name + "-copy") for drive in drives]
    copy_drives(drives, aside)
    for drive, copy in zip(drives, aside, strict=True):
        shutil.rmtree(drive)
        copy.rename(drive)
