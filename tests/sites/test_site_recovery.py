"""Sites that return from a backup, late, or without some of their bytes, and the checks of a switchover."""

import os
import shutil
import time

import pytest

from harness.encryption import master_keys
from harness.lifecycle_rules import SHORT_DAY, keys_of, put_rules
from harness.packing import restore
from harness.returned import assert_consistent, await_returned, bucket_names
from harness.sites import contents, eventually, make_site, pair  # noqa: F401
from harness.tiers import await_tiered, make_tier, transition_rule  # noqa: F401


def fill(site, bucket, *keys, size=200_000):
    if bucket not in bucket_names(site):
        site.s3.create_bucket(Bucket=bucket)
    for key in keys:
        site.s3.put_object(Bucket=bucket, Key=key, Body=os.urandom(size))


def delete_bucket(site, bucket):
    for key in keys_of(site.s3, bucket):
        site.s3.delete_object(Bucket=bucket, Key=key)
    site.s3.delete_bucket(Bucket=bucket)


def back_up(site):
    site.firn.text("metadata", "backup", site.server.root / "backup")


def return_from_backup(site, lost_drives=0):
    site.server.kill()
    for drive in site.server.drives[:lost_drives]:
        shutil.rmtree(drive)
        drive.mkdir()
    restore([site.server], site.server.root / "backup")
    site.server.start()


def accepts_writes(site, bucket):
    return site.server.wire().put(f"/{bucket}/probe", body=b"x").status == 200


def test_a_former_writer_fetches_the_bytes_that_it_has_lost(pair):  # noqa: F811
    east, west = pair
    fill(east, "lake", "a", "b", "c")
    fill(east, "lake", "in-pieces", size=33 << 20)
    east.settle()
    back_up(east)
    east.server.kill()
    west.firn.json("site", "promote", "--force")
    return_from_backup(east, lost_drives=3)
    west.settle()
    west.firn.json("site", "switchover", "east")
    assert contents(east.s3, "lake") == contents(west.s3, "lake")


def test_a_restored_replica_of_an_idle_bucket_is_in_sync_only_with_its_bytes(pair):  # noqa: F811
    east, west = pair
    fill(east, "lake", "a", "b")
    east.settle()
    back_up(west)
    return_from_backup(west, lost_drives=3)
    east.settle()
    assert contents(west.s3, "lake") == contents(east.s3, "lake")
    west.server.restart()
    east.settle()
    assert [row["resyncs"] for row in east.replicas()] == [1]


def test_bytes_that_a_tier_has_lost_stop_a_switchover_and_are_not_shared(make_site, make_tier):  # noqa: F811
    east, west, tier = make_site("east"), make_site("west", flags=SHORT_DAY), make_tier()
    for site in east, west:
        tier.add(site.server)
    fill(east, "lake", "cold/a", "cold/b")
    put_rules(east.s3, "lake", transition_rule(tier.name, "cold/", 1))
    east.add(west)
    east.settle()
    await_tiered(west.server, "lake", 2)
    for key in tier.objects():
        tier.s3.delete_object(Bucket=tier.bucket, Key=key)

    east.s3.copy_object(Bucket="lake", Key="copy", CopySource="lake/cold/a")
    east.settle()
    assert len(west.s3.get_object(Bucket="lake", Key="copy")["Body"].read()) == 200_000
    assert "cannot read cold/a" in east.firn.refused("site", "switchover", "west")
    assert accepts_writes(east, "lake")
    west.firn.json("site", "resync", "--bucket", "lake")
    east.settle()
    east.firn.json("site", "switchover", "west")
    assert contents(west.s3, "lake") == contents(east.s3, "lake")


def test_a_switchover_to_a_stalled_replica_pauses_no_bucket(make_site):  # noqa: F811
    east, west = make_site("east", environment=master_keys()), make_site("west")
    east.add(west)
    for bucket in "healthy", "secret":
        fill(east, bucket)
    east.settle()
    east.s3.put_object(Bucket="secret", Key="key", Body=b"x", ServerSideEncryption="AES256")
    # The first attempt comes before the replica has reported its stall.
    for flags in [], ["--now"]:
        assert "site west has no master key" in east.firn.refused("site", "switchover", "west", *flags)
        assert accepts_writes(east, "healthy") and accepts_writes(east, "secret")


def test_a_late_former_writer_keeps_only_its_own_changes_aside(make_site):  # noqa: F811
    east, west = make_site("east", flags=["--change-log-age", "2s"]), make_site("west")
    east.add(west)
    fill(east, "lake", "deleted-at-east", "deleted-at-west")
    east.settle()
    west.server.kill()
    fill(east, "lake", "unreplicated")
    east.s3.delete_object(Bucket="lake", Key="deleted-at-east")
    east.server.kill()
    west.server.start()
    west.firn.json("site", "promote", "--force")
    west.s3.delete_object(Bucket="lake", Key="deleted-at-west")
    time.sleep(2)
    east.server.start()
    kept, report = await_returned(east, "lake-returned-1")
    assert [row["Key"] for row in kept] == ["unreplicated"] and report["log_complete"]
    assert [row["key"] for row in report["lost_deletions"]] == ["deleted-at-east"]


@pytest.mark.parametrize("archived", [False, pytest.param(True, marks=pytest.mark.faults_only)])
def test_a_restored_writer_brings_no_deleted_bucket_back_by_itself(pair, archived):  # noqa: F811
    east, west = pair
    for bucket in "gone", "remade", "wanted":
        fill(east, bucket, "old", size=100)
    east.settle()
    back_up(east)
    for bucket in "gone", "remade", "wanted":
        delete_bucket(east, bucket)
    fill(east, "remade", "new")
    eventually(lambda: bucket_names(west) == ["remade"])
    east.settle()
    if archived:
        time.sleep(63)
    return_from_backup(east)
    eventually(lambda: [row["state"] for row in west.replicas()] == ["diverged"] * 4, 20, west.status)
    assert bucket_names(west) == ["remade"]

    west.firn.json("site", "resync", "--bucket", "wanted")
    west.settle(bucket="wanted")
    fill(east, "gone", "stray", size=100)
    assert west.firn.json("site", "promote", "--force")["syncing"] == []
    assert [row["Key"] for row in await_returned(east, "gone-returned-1")[0]] == ["stray"]
    west.settle()
    assert bucket_names(east) == ["gone-returned-1", "remade", "wanted"]
    assert keys_of(east.s3, "remade") == ["new"] and keys_of(west.s3, "wanted") == ["old"]
    assert not accepts_writes(east, "remade")
    assert_consistent(west.server)


@pytest.mark.faults_only
def test_a_restored_replica_drops_a_bucket_that_was_deleted_long_ago(pair):  # noqa: F811
    east, west = pair
    fill(east, "gone", "old", size=100)
    east.settle()
    back_up(west)
    delete_bucket(east, "gone")
    time.sleep(63)
    return_from_backup(west)
    eventually(lambda: bucket_names(west) == [], 20, west.status)


def test_each_pass_of_a_site_job_counts(make_site):  # noqa: F811
    east, west = make_site("east", flags=["--metrics-public"]), make_site("west")
    east.add(west)
    east.server.restart()

    def succeeded(job):
        return any(name.startswith("firn_job_last_success_seconds") and job in name for name in east.server.metrics())

    for job in "site-buckets", "site-peers", "site-identities", "site-metrics":
        eventually(lambda: succeeded(job), 10)  # noqa: B023
    eventually(lambda: all(job["state"] != "running" for job in east.firn.json("jobs")["jobs"]
                           if job["name"].startswith("site-")), 20)
