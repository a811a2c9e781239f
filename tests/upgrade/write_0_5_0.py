"""Writes contents_0_5_0.py to Level5Stores, and the contents of the earlier archives as write_0_4_0.py does.

In tests/, `python -m upgrade.write_0_5_0` made the archive. FIRND named a source build of release 0.5.0.
"""

import pathlib
import tempfile
import time

from harness import events, versions
from harness.backups import Directory
from harness.bucket_backups import expiry
from harness.bucket_replication import admin
from harness.catalog import Rest
from harness.firn import Firn
from harness.identities import allow, iam, make_user
from harness.restores import back_up, held_bytes
from harness.table_admin import TableAdmin
from harness.table_tiering import DatedTable
from harness.table_writer import TableWriter
from harness.timed_table import AT, TimedTable
from upgrade import contents_0_5_0 as contents
from upgrade import write_0_4_0
from upgrade.contents import FOLDER
from upgrade.contents_0_2_0 import MANY_DAYS, rows
from upgrade.contents_0_5_0 import SAVED, WAREHOUSE, bodies
from upgrade.level_5_stores import Level5Stores
from upgrade.write_0_2_0 import pack, write_store

ARCHIVE = FOLDER / "0.5.0.tar.xz"
LEVEL_5_FOLDER = "level-5"


def put_all(s3, bucket, objects):
    for key, data in objects.items():
        versions.put(s3, bucket, key, data)


def used_bytes(node):
    return Firn(node).json("quota", "show", WAREHOUSE)["used_bytes"]


def tags_of(table):
    return {name: ref["snapshot-id"] for name, ref in table.refresh().metadata["refs"].items() if ref["type"] == "tag"}


def write_codings(node):
    put_all(node.client(), node.add_bucket(contents.CODED), bodies(contents.FIRST_CODING))
    Firn(node).text("erasure", "set", contents.CODING, "--force")
    put_all(node.client(), contents.CODED, bodies(contents.CODING))


def write_limits(node):
    """Returns each user's access key and secret key."""
    users = [make_user(node, allow("s3:ListBucket"), name) for name in ("spark", "member")]
    iam(node).create_group(GroupName="etl")
    iam(node).add_user_to_group(GroupName="etl", UserName="member")
    node.add_bucket("limited")
    for (kind, name), (requests, byte_rate) in contents.LIMITS.items():
        target = [name] if kind == "bucket" else [f"--{kind}", name]
        Firn(node).text("limit", "set", *target, "--requests", requests, "--bytes", byte_rate)
    return {user.name: [user.access_key, user.secret_key] for user in users}


def write_tables(node):
    """Returns the id of each point's last row, by tag."""
    jobs = TableAdmin(node)
    versions.set_versioning(node.client(), node.add_bucket(WAREHOUSE))
    Rest(node, WAREHOUSE).create_namespace("db")
    points, trashed = DatedTable(node, WAREHOUSE, "points").create(), TableWriter(node, WAREHOUSE, "trashed").create()
    snapshots = []
    for number, age in enumerate(contents.COMMIT_AGES):
        points.days_ago = age
        snapshots.append(points.append(rows([number])))
    timed = TimedTable(node, WAREHOUSE, "timed").create_timed((AT, "day"))
    timed.append(contents.TIMED_ROWS)
    for target, settings in contents.POLICIES.items():
        jobs.policy(target, force=True, **settings)
    assert jobs.retain(timed.full_name)["counts"]["rows_removed"] == 1
    assert jobs.expire(points.full_name, older_than="0s")["outcome"] == "changed"
    trashed.store("data", ".parquet", bytes(contents.OBJECT_BYTES))
    assert jobs.orphans(trashed.full_name, older_than="0s")["counts"]["files_trashed"] == 1
    return {name: snapshots.index(snapshot) for name, snapshot in tags_of(points).items()}


def write_bucket_backup(node, vault):
    """Returns the times of the points."""
    s3, firn, times = node.client(), admin(node, vault), []
    versions.set_versioning(vault.client(), vault.add_bucket(SAVED))
    vault.client().put_bucket_lifecycle_configuration(Bucket=SAVED, LifecycleConfiguration=expiry(MANY_DAYS))
    Rest(node, node.add_bucket(SAVED)).create_namespace("db")
    table = TableWriter(node, SAVED).create()
    for number, objects in enumerate(contents.POINTS):
        s3.delete_object(Bucket=SAVED, Key="files/deleted")
        put_all(s3, SAVED, objects)
        table.append(rows([number]))
        firn.json("backup", "add", SAVED, "--url", vault.endpoint, "--interval", "1s", "--keep", "3650d", "--wait")
        times.append(max(point["time"] for point in firn.json("backup", "list", SAVED)["points"]))
    s3.delete_object(Bucket=SAVED, Key="files/replaced")
    firn.json("backup", "restore", SAVED, "--at", times[-1], "--prefix", "files/")  # Stores a record of the restore.
    return times


def write_events(node, redis):
    arns = [events.add_target(node, name, "--redis", redis.address, "--key", name, "--format", form, "--skip-check",
                              user="test", secret="test")["arn"] for name, form in contents.REDIS_FORMATS.items()]
    events.configure(node.client(), node.add_bucket(contents.NOTIFIED), *map(events.rule, arns))
    versions.put(node.client(), contents.NOTIFIED, contents.BACKLOG)


def write_held_data(vault, folder):
    """Returns the scheduled backup."""
    s3 = vault.client(retries=3)
    put_all(s3, vault.add_bucket(contents.HELD), contents.HELD_OBJECTS)
    backup = pathlib.Path(back_up([vault], Directory(folder)))
    for key in contents.HELD_OBJECTS:
        s3.delete_object(Bucket=contents.HELD, Key=key)
    assert held_bytes(vault) > 0
    return backup


def write_sites(east, west):
    east.add(west)
    for site in (east, west):
        east.firn.json("site", "set", site.name, "--forward", "on")
    east.s3.create_bucket(Bucket=contents.FORWARDED)
    east.settle()
    put_all(west.s3, contents.FORWARDED, contents.FORWARDED_OBJECTS)
    east.settle()


def fill(stores):
    """Fills started, empty servers. Returns the ids. The folder backup/ gets the metadata of the cluster and vault."""
    node, cluster, backups = stores.nodes[0], stores.archived.cluster, stores.root / "backup"
    cluster.wait_until(lambda: len(cluster.voters()) == 3, 90)
    write_codings(node)
    put_all(node.client(), node.add_bucket(contents.DELTA), bodies(contents.LOG_ENTRY))
    Firn(node).text("bucket", "set", contents.DELTA, "--delta", "protect")
    made = {"keys": write_limits(node), "tags": write_tables(node), "used_bytes": used_bytes(node),
            "points": write_bucket_backup(node, stores.vault)}
    write_events(node, stores.redis)
    backups.mkdir()
    Firn(node).text("metadata", "backup", backups / "cluster")
    cluster.kill()
    write_sites(stores.east, stores.west)
    write_held_data(stores.vault, stores.root / "scheduled").rename(backups / "vault")
    return made | {"unix_seconds": int(time.time())}


def main():
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        paths = write_store(Level5Stores(folder / LEVEL_5_FOLDER), fill)
        pack(ARCHIVE, folder, paths + write_0_4_0.write_stores(folder))


if __name__ == "__main__":
    main()
