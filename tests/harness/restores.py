"""Restores of a metadata backup with `firn recover`. `nodes` is one standalone server, or all nodes of a cluster."""

import re

from harness import health
from harness.backups import await_backup
from harness.firn import Firn
from harness.sites import eventually
from harness.streams import Stream

FAST_RECLAIM = ["--reclaim-grace", "1s", "--metrics-public"]
HELD, RELEASED = "overwritten or deleted since then return", "DESTROYS the objects that were overwritten"
BODY_BYTES = 200_000


def recover(node, *words):
    firn = Firn(node)
    firn.environment |= node.environment
    return firn.run("recover", *words, *node.drive_flags(), seconds=300)


def carry_out(node, *words, expects, code=0):
    """Accepts the plan, which must contain `expects`. Returns the command's output."""
    shown = recover(node, *words)
    assert expects in shown.stdout, shown
    done = recover(node, *words, "--accept-loss", re.search(r"--accept-loss (\w+)", shown.stdout)[1])
    assert done.returncode == code, done
    return done.stdout


def await_drives(nodes):
    for node in nodes:
        node.await_ready()
        eventually(lambda node=node: all(drive["state"] == "in" for drive in node.status()["drives"]), 60)


def back_up(nodes, target):
    """Restarts the nodes so that the schedule makes exactly one backup. Returns its location."""
    before = target.backups()[-1:]
    for node in nodes:
        node.ask_to_stop()
    for node in nodes:
        node.stop()
    # The schedule replaces a newest backup that is gone.
    hidden = [(name, target.read(name)) for name in before]
    for name in before:
        (target.path / name).unlink()
    for node in nodes:
        target.schedule(node, "1h", keep=10).launch()
    await_drives(nodes)
    name = await_backup(nodes[0], *before)
    for earlier, body in hidden:
        target.write(earlier, body)
    return f"{target.location}/{name}"


def await_reclaimer(nodes):
    """Until garbage collection has seen everything that was deleted so far, after its grace period."""

    def runs():
        return sum(value for node in nodes for name, value in node.metrics().items()
                   if name.startswith("firn_job_runs_total") and '"reclaim"' in name)

    goal = runs() + 3
    eventually(lambda: runs() >= goal, 60)


def held_bytes(node):
    return Firn(node).json("usage")["backup_held_bytes"]


def live_bytes(node):
    return sum(drive["live_bytes"] for drive in node.status()["drives"])


class Objects:
    """A bucket, and what it must contain."""

    def __init__(self, node, rng, *keys, bucket="bucket"):
        self.node, self.rng, self.bucket, self.bodies = node, rng, bucket, {}
        node.client(retries=8).create_bucket(Bucket=bucket)
        self.put(*keys)

    def put(self, *keys):
        for key in keys:
            self.bodies = self.bodies | {key: self.rng.randbytes(BODY_BYTES)}
            self.node.client(retries=8).put_object(Bucket=self.bucket, Key=key, Body=self.bodies[key])

    def delete(self, key):
        self.bodies = {other: body for other, body in self.bodies.items() if other != key}
        self.node.client(retries=8).delete_object(Bucket=self.bucket, Key=key)

    def check(self, nodes):
        for node in nodes:
            s3 = node.client(retries=3)
            assert [each["Key"] for each in s3.list_objects_v2(Bucket=self.bucket)["Contents"]] == sorted(self.bodies)
            assert [key for key, body in self.bodies.items()
                    if s3.get_object(Bucket=self.bucket, Key=key)["Body"].read() != body] == []


def busy_table(node, rng):
    """Has 5 rows. Its metadata files are too large to be a part of a backup."""
    properties = {"write.metadata.previous-versions-max": "3", "note": rng.randbytes(30_000).hex()}
    table = Stream(node).create(properties=properties)
    table.checkpoint(5)
    return table


def commit_and_expire(table):
    table.connect(table.server)
    table.checkpoint(6)
    assert table.job("expire", older_than="0s")["counts"]["metadata_files_removed"] >= 5


def finish(nodes):
    """Returns the output, once the store has no problem."""
    await_drives(nodes)
    output = Firn(nodes[0]).text("recover", "--finish")
    assert "No problems found" in Firn(nodes[0]).text("verify")
    for node in nodes:
        health.healthy(node)
    return output


def check_newest_backup_restores_whole(nodes, target, rng):
    buckets = [Objects(nodes[0], rng, "kept", "overwritten", "deleted", bucket=name) for name in ("one", "two")]
    table, saved = busy_table(nodes[0], rng), [objects.bodies for objects in buckets]
    backup = back_up(nodes, target)
    for objects in buckets:
        objects.put("overwritten", "later")
        objects.delete("deleted")
    commit_and_expire(table)
    table.job("empty-trash", older_than="0s")
    await_reclaimer(nodes)
    assert held_bytes(nodes[-1]) > 4 * BODY_BYTES

    assert "No problems found" in carry_out(nodes[-1], "--backup", backup, expects=HELD)
    assert "Removed" not in finish(nodes)
    for objects, bodies in zip(buckets, saved, strict=True):
        objects.bodies = bodies
        objects.check(nodes)
    table.connect(nodes[0])
    assert table.ids_at() == [1, 2, 3, 4, 5]
    table.job("orphans", older_than="0s")


def check_undo(nodes, rng, bucket="bucket", meanwhile=None):
    """The last node restores a one-off backup, so no hold protects the data. `meanwhile` runs before the undo."""
    node, backup = nodes[-1], nodes[-1].root / f"{bucket}.backup"
    objects = Objects(nodes[0], rng, "kept", "overwritten", "deleted", bucket=bucket)
    Firn(node).text("metadata", "backup", backup)
    objects.put("later")
    before = objects.bodies
    assert "no node that responds has metadata from before a restore" in recover(node, "--undo").stderr

    carry_out(node, "--backup", backup, expects=RELEASED)
    await_drives(nodes)
    assert "firn recover --undo" in recover(node).stdout
    objects.put("overwritten", "lost")
    objects.delete("deleted")
    await_reclaimer(nodes)
    if meanwhile:
        meanwhile()

    carry_out(nodes[0], "--undo", expects="LOSES every change since the restore began")
    await_drives(nodes)
    objects.bodies = before
    objects.check(nodes)
    assert "--undo" not in recover(node).stdout and recover(node, "--undo").returncode == 1
    objects.put("overwritten", "new")
    finish(nodes)
    objects.check(nodes)
