"""The health list on one machine: the codes for keys, sites, tiers, targets, tables, jobs, backups and pauses."""

import pytest
from s3.test_restore_again import restore_and_start

from harness import deletion, events, sites, tiers
from harness.backups import Directory, await_backup
from harness.bucket_replication import Link, admin
from harness.catalog import Rest
from harness.clocks import MINUTE, move_clock
from harness.cluster import clock_of
from harness.compaction import new_table
from harness.encrypted_versions import master_keys
from harness.firn import Firn
from harness.health import cleared, healthy, problems, raised
from harness.identities import allow, make_user
from harness.lifecycle_rules import put_rules, rule
from harness.table_admin import AUTOMATIC, TableAdmin
from harness.table_jobs import small_files
from harness.tier_trial import FAST
from harness.worker_gate import WorkerGate

make_site, make_tier = sites.make_site, tiers.make_tier
make_webhook = events.make_webhook


def restart(server, environment):
    server.environment = environment
    return server.restart()


@pytest.fixture
def clock(tmp_path):
    """The file that holds the offset of the servers that get `clock_of(clock)`."""
    (tmp_path / "clock").write_text("+0s")
    return tmp_path / "clock"


def test_a_missing_master_key_is_listed_until_it_returns_or_is_dismissed(make_server):
    old, new = master_keys("old"), master_keys("new")
    server = make_server(environment=old).start()
    make_user(server, allow("s3:GetObject"))
    healthy(server)
    assert raised(restart(server, new), "key_unusable", "old")["severity"] == "critical"
    assert Firn(server).json("kms", "dismiss") == {"dismissed": ["old"]}
    cleared(server, "key_unusable")
    assert Firn(server).run("kms", "status").returncode == 3
    healthy(restart(server, {"FIRN_MASTER_KEY": new["FIRN_MASTER_KEY"] + "," + old["FIRN_MASTER_KEY"]}))
    raised(restart(server, new), "key_unusable", "old")  # The dismissal has ended with the key's return.


def test_a_wrong_value_of_the_default_key_cannot_be_dismissed(make_server):
    server = make_server(environment={"FIRN_MASTER_KEY": "key:" + "A" * 43 + "="}).start()
    make_user(server, allow("s3:GetObject"))
    restart(server, {"FIRN_MASTER_KEY": "key:" + "B" * 42 + "A="})
    assert "under another name" in Firn(server).refused("kms", "dismiss")
    raised(server, "key_unusable", "key")


def test_a_stalled_replica_and_a_dead_writer_are_listed_with_the_role_of_the_site(make_site):
    east, west = make_site("east", environment=master_keys("east")), make_site("west")
    assert "site" not in east.server.status()
    east.add(west)
    east.s3.create_bucket(Bucket="lake")
    east.settle()
    healthy(east.server)
    assert west.server.status()["site"] == {
        "name": "west", "role": "replica", "home": "east", "written_buckets": 0, "replica_buckets": 1}
    assert "east, writer" in east.firn.text("status")
    text = west.firn.text("status")
    assert "west, replica" in text and "accepting writes" not in text

    east.s3.put_object(Bucket="lake", Key="key", Body=b"rows", ServerSideEncryption="AES256")
    for site in east, west:
        assert "no master key" in raised(site.server, "replica_stopped", "west/lake")["message"]
    restart(west.server, master_keys("west"))
    east.settle()
    cleared(east.server, "replica_stopped")

    east.server.kill()
    raised(west.server, "site_unreachable", "east")
    east.server.start()
    cleared(west.server, "site_unreachable")


def test_a_replica_that_falls_behind_is_listed(make_site, clock):
    east, west = (make_site(name, environment=clock_of(clock)) for name in ("east", "west"))
    east.s3.create_bucket(Bucket="lake")
    east.add(west, "--bandwidth", "64KiB")
    east.settle()
    # Both offsets are within the 15 minutes that a signature tolerates.
    move_clock(clock, -10 * MINUTE, east.server, west.server)
    east.s3.put_object(Bucket="lake", Key="key", Body=bytes(16 << 20))
    move_clock(clock, 10 * MINUTE, east.server, west.server)
    raised(east.server, "replica_lagging", "west/lake")
    east.firn.json("site", "set", "west", "--bandwidth", "0")
    cleared(east.server, "replica_lagging")


@pytest.fixture
def tiered(make_server, make_tier, rng):
    """A server whose object lake/key is in a tier, and that tier."""
    server = make_server(flags=FAST).start()
    tier = make_tier().add(server, "--timeout", "1")
    server.client().create_bucket(Bucket="lake")
    put_rules(server.client(), "lake", tiers.transition_rule(tier.name))
    server.client().put_object(Bucket="lake", Key="key", Body=rng.randbytes(120_000))
    tiers.await_tiered(server, "lake", 1)
    healthy(server)
    return server, tier


def test_a_tier_that_is_down_is_listed_without_a_read(tiered):
    server, tier = tiered
    tier.stop()
    raised(server, "tier_unavailable", tier.name)
    assert "is unavailable" in Firn(server).text("tier", "list")
    tier.start()
    cleared(server, "tier_unavailable")


@pytest.mark.parametrize("remedy", ["put back", "delete"])
def test_an_object_that_a_tier_has_lost_is_listed_while_a_version_needs_it(tiered, remedy):
    server, tier = tiered
    [key] = tier.objects()
    body = tier.s3.get_object(Bucket=tier.bucket, Key=key)["Body"].read()
    tier.s3.delete_object(Bucket=tier.bucket, Key=key)
    assert server.wire().get("/lake/key").status == 500
    assert key in raised(server, "tier_damaged", tier.name)["message"]
    if remedy == "delete":
        server.client().delete_object(Bucket="lake", Key="key")
    else:
        tier.s3.put_object(Bucket=tier.bucket, Key=key, Body=body)
    cleared(server, "tier_damaged")


def test_a_restore_is_listed_until_the_tier_is_recovered_and_deletion_resumes(tiered, tmp_path):
    server, tier = tiered
    Firn(server).text("metadata", "backup", tmp_path / "backup")
    restore_and_start(server, tmp_path / "backup")
    raised(server, "tier_needs_recovery", tier.name)
    raised(server, "deletion_paused", "restore")
    Firn(server).text("tier", "recover", tier.name)
    cleared(server, "tier_needs_recovery")
    deletion.resume(server)
    cleared(server, "deletion_paused", seconds=1)


def test_targets_that_are_down_are_listed(make_server, make_webhook):
    link, webhook = Link(make_server().start(), make_server("remote").start()).configure(), make_webhook()
    server = link.source
    server.client().create_bucket(Bucket="lake")
    arn = events.add_target(server, "hook", "--url", webhook.url)["arn"]
    events.configure(server.client(), "lake", events.rule(arn))
    healthy(server)
    webhook.stop()
    link.remote.kill()
    server.client().put_object(Bucket="lake", Key="key", Body=b"rows")
    link.put("key")
    raised(server, "event_target_failing", "hook")
    raised(server, "replication_target_failing")
    webhook.start()
    link.remote.start()
    cleared(server, "event_target_failing")
    cleared(server, "replication_target_failing")


def test_a_table_whose_compaction_keeps_failing_is_listed(make_server):
    server = make_server(environment=AUTOMATIC)
    gate = WorkerGate.of(server)
    server.start()
    server.client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    (gate.folder / "worker").chmod(0o644)
    small_files(server, "lake", "events")
    assert "compact" in raised(server, "table_maintenance_failing", "lake/db.events")["message"]
    (gate.folder / "worker").chmod(0o755)
    cleared(server, "table_maintenance_failing")


@pytest.mark.parametrize("remedy", [{"expire_older_than": "7d"}, {"expire": "off"}])
def test_a_large_history_without_a_policy_is_listed(make_server, remedy):
    server = make_server(environment=AUTOMATIC).start()
    table = new_table(server)
    sizes = {"removed-files-size": str(2 << 30), "total-files-size": str(1 << 30)}
    for _ in range(3):
        table.append([{"id": 1}], summary=sizes)
    assert "4 GiB" in raised(server, "table_history_large", table.full_name)["message"]
    TableAdmin(server).policy(table.full_name, **remedy)
    cleared(server, "table_history_large")


def test_a_job_that_keeps_failing_is_listed(tiered):
    server, tier = tiered
    tier.stop()
    server.client().delete_object(Bucket="lake", Key="key")
    assert "unavailable" in raised(server, "job_failing")["message"]
    tier.start()
    cleared(server, "job_failing")


def test_backups_that_fail_are_listed_and_become_overdue(make_server, tmp_path):
    target = Directory(tmp_path / "backups")
    server = target.schedule(make_server()).start()
    await_backup(server)
    target.path.rename(tmp_path / "away")
    target.path.write_text("not a directory")
    raised(server, "backup_failed")
    raised(server, "backup_overdue")
    target.path.unlink()
    (tmp_path / "away").rename(target.path)
    cleared(server, "backup_failed")
    cleared(server, "backup_overdue")
    assert not problems(server)


def test_a_backup_that_is_gone_is_made_again(make_server, tmp_path):
    target = Directory(tmp_path / "backups")
    server = target.schedule(make_server(), "6h").start()
    first = await_backup(server)
    (target.path / first).unlink()
    assert [await_backup(server.restart(), after=first)] == target.backups()


@pytest.fixture
def backed_up(make_server, clock):
    """A server with the bucket "lake", the store that has its backup, and a function that repeats `backup add`."""
    server, store = (make_server(name, environment=clock_of(clock)).start() for name in ("server", "store"))
    for each in (server, store):
        each.client().create_bucket(Bucket="lake")

    def add(*flags):
        admin(server, store).text("backup", "add", "lake", "--url", store.endpoint, "--interval", "1s", *flags)

    add("--wait")
    healthy(server)
    return server, store, add


def test_a_bucket_backup_is_listed_while_its_target_is_down(backed_up):
    server, store, _ = backed_up
    store.kill()
    server.client().put_object(Bucket="lake", Key="key", Body=b"rows")
    raised(server, "bucket_backup_failing", "lake")
    store.start()
    cleared(server, "bucket_backup_failing")


def test_a_bucket_backup_is_listed_while_it_is_too_slow(backed_up, clock):
    server, store, add = backed_up
    add("--bandwidth", "64KiB", "--wait")
    # Both offsets are within the 15 minutes that a signature tolerates.
    move_clock(clock, -10 * MINUTE, server, store)
    server.client().put_object(Bucket="lake", Key="key", Body=bytes(16 << 20))
    move_clock(clock, 10 * MINUTE, server, store)
    raised(server, "bucket_backup_lagging", "lake")
    add()
    cleared(server, "bucket_backup_lagging")


def test_a_bucket_backup_is_listed_while_it_skips_an_object(backed_up):
    server, _, _ = backed_up
    server.client().put_object(Bucket="lake", Key=".firn-backup/mine", Body=b"rows")
    assert ".firn-backup/mine" in raised(server, "bucket_backup_incomplete", "lake")["message"]
    server.client().delete_object(Bucket="lake", Key=".firn-backup/mine")
    cleared(server, "bucket_backup_incomplete")


def test_a_bucket_backup_is_listed_while_its_target_keeps_old_versions_for_ever(backed_up):
    server, store, add = backed_up
    put_rules(store.client(), "lake", rule("uploads", AbortIncompleteMultipartUpload={"DaysAfterInitiation": 7}))
    add()
    raised(server, "bucket_backup_expiry", "lake")
    put_rules(store.client(), "lake", rule("versions", NoncurrentVersionExpiration={"NoncurrentDays": 30}))
    add()
    cleared(server, "bucket_backup_expiry")
