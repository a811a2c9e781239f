"""The drives that release 0.5.0 wrote, with the lasting state of level 5, open in this build."""

import re
import time

import pytest

from harness import versions
from harness.bucket_backups import keys_of, versions_of
from harness.deletion import resume
from harness.fast_clock import FastClock
from harness.firn import Firn
from harness.identities import Identity, error_code
from harness.metadata_drives import drives_with_copy
from harness.packing import reconciliation
from harness.restores import held_bytes
from harness.server import find_binary
from harness.sites import eventually
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter
from harness.timed_table import DAY, TimedTable, now
from upgrade import archived_cluster as archived_clusters
from upgrade import contents_0_5_0 as contents
from upgrade import site_set as site_sets
from upgrade import test_drives_0_2_0 as level_2
from upgrade import test_drives_0_3_0 as level_3
from upgrade import test_drives_0_4_0 as level_4
from upgrade.contents_0_2_0 import rows
from upgrade.contents_0_5_0 import NOTIFIED, OBJECT_BYTES, SAVED, WAREHOUSE, bodies
from upgrade.level_5_stores import Level5Stores
from upgrade.test_feature_level import level
from upgrade.write_0_3_0 import CLUSTER_FOLDER, open_codings
from upgrade.write_0_4_0 import LEVEL_4_FOLDER
from upgrade.write_0_5_0 import ARCHIVE, LEVEL_5_FOLDER, put_all, tags_of, used_bytes

site_set, archived_cluster, store = site_sets.site_set, archived_clusters.archived_cluster, level_4.store


@pytest.fixture
def stores(request, tmp_path):
    yield from site_sets.for_one_test(request, Level5Stores(tmp_path / "stores"))


@pytest.fixture
def ids(stores):
    return unpack(stores, LEVEL_5_FOLDER)


def unpack(target, folder):
    return level_2.unpack(ARCHIVE, target.root, "--strip-components=1", folder)


def objects_of(s3, bucket, prefix=""):
    return {key: versions.read(s3, bucket, key) for key in keys_of(s3, bucket, prefix)}


def row_ids(table, ref="main"):
    return sorted(row["id"] for row in table.rows(ref))


def run_cleanup(node, job, table, **options):
    """Returns the job's counts. Repeats it, because each node notices a copy of the drives at its own time."""
    admin, results = TableAdmin(node), []

    def has_changed():
        admin.call("POST", "deletion/resume")
        results.append(admin.run(job, f"{WAREHOUSE}/db.{table}", **options))
        assert results[-1]["outcome"] != "failed", results[-1]
        return results[-1]["outcome"] == "changed"

    eventually(has_changed, explain=lambda: results[-1])
    return results[-1]["counts"]


def check_drives_and_codings(node):
    def earlier_codings():
        return [(row["erasure"], row["bytes"]) for row in node.status()["growth"]["earlier_codings"]]

    put_all(node.client(), contents.CODED, bodies("new"))
    assert objects_of(node.client(), contents.CODED) == bodies(contents.FIRST_CODING, contents.CODING, "new")
    assert open_codings(node) == {contents.CODING}
    eventually(lambda: earlier_codings() == [(contents.FIRST_CODING, OBJECT_BYTES)], explain=earlier_codings)
    assert [drive["places"] > 0 for drive in node.status()["drives"]] == [True] * 2 + [False] * 2 + [True] * 4
    assert drives_with_copy(node) == node.metadata_drives


def check_limits(node, ids):
    def delayed():
        return node.metrics().get('firn_limited_requests_total{result="delayed"}', 0)

    assert {(row["kind"], row["name"]): (row["requests_per_second"], row["bytes_per_second"])
            for row in Firn(node).json("limit", "list")["limits"]} == contents.LIMITS
    # Exactly one limit applies to each caller.
    users = [(Identity(node, *key).s3, contents.CODED) for key in ids["keys"].values()]
    for s3, bucket in (*users, (node.client(), "limited")):
        before = delayed()
        eventually(lambda s3=s3, bucket=bucket, before=before: s3.head_bucket(Bucket=bucket) and delayed() > before)


def check_delta_protection(node):
    assert error_code(versions.put, node.client(), contents.DELTA, contents.LOG_ENTRY) == "PreconditionFailed"
    assert objects_of(node.client(), contents.DELTA) == bodies(contents.LOG_ENTRY)


def check_policies(node):
    for target, settings in contents.POLICIES.items():
        policy = TableAdmin(node).policy(target)["policy"]
        assert {name: policy[name]["value"] for name in settings} == settings


def check_shared_bytes(node, ids):
    """Must precede all writes to the warehouse. The trash deletes both versions, whose bytes were counted once."""
    def copies():
        return [entry for entry in versions_of(node.client(), WAREHOUSE) if entry.get("Size") == OBJECT_BYTES]

    assert (len(copies()), used_bytes(node)) == (2, ids["used_bytes"])
    run_cleanup(node, "empty-trash", "trashed")
    assert (copies(), used_bytes(node)) == ([], ids["used_bytes"] - OBJECT_BYTES)


def check_row_retention(node):
    table, admin = TimedTable(node, WAREHOUSE, "timed").refresh(), TableAdmin(node)
    assert "retain" in [run["job"] for run in admin.history(table.full_name)["history"]]
    table.append([{"id": 3, "at": contents.PAST}, {"id": 4, "at": now()}])
    assert run_cleanup(node, "retain", "timed")["rows_removed"] == 1
    assert table.ids() == [2, 4]


def check_points(node, ids):
    """The daily points move with the date. The monthly ones stay."""
    table = TableWriter(node, WAREHOUSE, "points")
    archived = tags_of(table)
    assert {name: row_ids(table, name) for name in archived} == {
        name: list(range(last + 1)) for name, last in ids["tags"].items()}
    yesterday = now() - DAY
    table.append(rows([100]))
    run_cleanup(node, "expire", "points", older_than="0s")
    kept, monthly = tags_of(table), [name for name in archived if re.fullmatch(r"firn-\d+-\d+", name)]
    assert monthly and [kept[name] for name in monthly] == [archived[name] for name in monthly]
    assert yesterday.strftime("firn-%Y-%m-%d") in kept


def check_bucket_backup(node, vault, ids):
    """The backup continues with its stored credential, and both old points are restored."""
    s3, firn = node.client(), Firn(node)
    assert objects_of(s3, SAVED, "files/") == contents.POINTS[-1]
    put_all(s3, SAVED, bodies("new"))
    eventually(lambda: objects_of(vault.client(), SAVED, "new") == bodies("new"),
               explain=lambda: node.status()["bucket_backups"])
    for number, (point, objects) in enumerate(zip(ids["points"], contents.POINTS, strict=True)):
        for key in keys_of(s3, SAVED, "files/"):
            s3.delete_object(Bucket=SAVED, Key=key)
        firn.json("backup", "restore", SAVED, "--at", point, "--overwrite")
        assert objects_of(s3, SAVED, "files/") == objects
        assert row_ids(TableWriter(node, SAVED)) == list(range(number + 1))
    firn.json("backup", "verify", SAVED, "--deep")


def check_events(node, redis):
    def delivered():
        return {record["s3"]["object"]["key"] for record in redis.records("log")}, set(redis.hash("index"))

    versions.put(node.client(), NOTIFIED, "new")
    keys = {contents.BACKLOG, "new"}
    eventually(lambda: delivered() == (keys, {f"{NOTIFIED}/{key}" for key in keys}), explain=delivered)


def check_cluster(stores, ids):
    node = stores.nodes[0]
    check_events(node, stores.redis)  # Precedes the cleanups: an old backlog expires once deletion resumes.
    assert level(node) == 5
    check_drives_and_codings(node)
    check_limits(node, ids)
    check_delta_protection(node)
    check_policies(node)
    check_shared_bytes(node, ids)
    check_row_retention(node)
    check_points(node, ids)
    check_bucket_backup(node, stores.vault, ids)
    level_3.check_healthy(node)


def test_the_state_of_level_5_is_served_and_used(stores, ids):
    stores.redis.start()
    stores.start_cluster(find_binary())
    check_cluster(stores, ids)


def test_the_backup_with_the_state_of_level_5_is_restored(stores, ids):
    level_2.restore(stores.nodes, stores.root / "backup" / "cluster")
    stores.redis.start()
    stores.start_cluster(find_binary())
    stores.archived.cluster.wait_until(lambda: reconciliation(stores.nodes[0]) == "done", 90)
    check_cluster(stores, ids)


def test_deleted_data_is_still_held_and_returns_with_its_backup(stores, ids, monkeypatch):
    vault, clock = stores.vault, FastClock(stores.root)
    clock.advance(ids["unix_seconds"] + 60 - time.time())  # A hold expires, so the clock is set to the archive's time.
    for name, value in clock.environment.items():
        monkeypatch.setenv(name, value)
    with clock.signing():
        assert keys_of(vault.start().client(), contents.HELD) == []
        assert held_bytes(vault) == len(contents.HELD_OBJECTS) * OBJECT_BYTES
        assert vault.stop() == 0
        level_2.restore([vault], stores.root / "backup" / "vault")
        assert objects_of(vault.start().client(), contents.HELD) == contents.HELD_OBJECTS


@pytest.mark.usefixtures("ids")
def test_a_replica_still_forwards_requests(stores):
    east, west = stores.east, stores.west
    stores.start_sites()
    assert {site["name"]: site["forward"] for site in west.status()["sites"]} == {"east": True, "west": True}
    east.settle()
    put_all(west.s3, contents.FORWARDED, bodies("new"))
    for site in (east, west):
        assert objects_of(site.s3, contents.FORWARDED) == contents.FORWARDED_OBJECTS | bodies("new")


def test_the_contents_of_level_4_are_served(store):
    written = unpack(store, LEVEL_4_FOLDER)
    store.start(find_binary())
    resume(store.servers[0])  # Unpacked drives are a copy.
    level_4.check_contents(store, written, at_level=5)


def test_the_contents_of_level_3_are_served(archived_cluster):
    level_3.check_cluster(archived_cluster, unpack(archived_cluster, CLUSTER_FOLDER), find_binary(), at_level=5)


def test_the_contents_of_level_2_are_served(site_set):
    others = [f"--exclude={folder}" for folder in (CLUSTER_FOLDER, LEVEL_4_FOLDER, LEVEL_5_FOLDER)]
    level_2.start_and_check(site_set, level_2.unpack(ARCHIVE, site_set.root, *others), level=5)
