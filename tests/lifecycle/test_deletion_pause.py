"""Deletion by age pauses after a restore, a copy of the drives or a clock jump, and not in ordinary operation."""

import contextlib
import datetime
import time

import pytest
from s3.test_restore_again import restore_and_start

from harness.catalog import Rest
from harness.catalog_proxy import CatalogProxy
from harness.cluster import clock_of
from harness.deletion import await_turns, due, move_by_copy, preview, reasons, resume
from harness.firn import Firn
from harness.lifecycle_rules import PAST, SHORT_DAY, await_days, await_equal, keys_of, put_rules, rule
from harness.small_catalog import SmallCatalog
from harness.table_admin import AUTOMATIC, TableAdmin, wait_for
from harness.table_jobs import await_checked, rows_of, small_files


def start_with_object(make_server, **options):
    server = make_server(flags=SHORT_DAY, **options).start()
    server.client().create_bucket(Bucket="lake")
    server.client().put_object(Bucket="lake", Key="key", Body=b"rows")
    return server


def expect_kept_until_resumed(server, expected):
    await_turns(server, "lifecycle-expiry")
    assert keys_of(server.client(), "lake") == ["key"]
    await_equal(lambda: due(server), {("lifecycle", "lake"): 1})
    assert reasons(server) == expected
    assert "Deletion has resumed" in Firn(server).text("deletion", "resume")
    await_equal(lambda: keys_of(server.client(), "lake"), [])
    assert reasons(server) == []


def restart_ahead(server, clock, days):
    assert server.stop() == 0
    clock.write_text(f"+{days}d")
    server.start()


def test_a_rule_that_a_restore_brings_back_waits_for_the_operator(make_server, tmp_path):
    server = start_with_object(make_server)
    put_rules(server.client(), "lake", rule("withdrawn", Expiration={"Days": 3}))
    Firn(server).text("metadata", "backup", tmp_path / "backup")
    server.client().delete_bucket_lifecycle(Bucket="lake")
    await_days(server.client(), "clock", 3)
    restore_and_start(server, tmp_path / "backup")
    await_turns(server, "lifecycle-expiry")
    assert keys_of(server.client(), "lake") == ["key"]
    pauses = preview(server)["pauses"]
    server.restart()
    assert preview(server)["pauses"] == pauses
    expect_kept_until_resumed(server, ["restore"])

    Firn(server).text("metadata", "backup", tmp_path / "resumed")
    server.restart()
    assert "not paused" in Firn(server).text("deletion", "resume")
    restore_and_start(server, tmp_path / "resumed")
    assert reasons(server) == ["restore"]


def test_a_copy_of_all_drives_pauses_and_a_crash_or_one_moved_drive_does_not(make_server):
    server = start_with_object(make_server)
    server.kill()
    move_by_copy(server.drives[:1])
    await_days(server.start().client(), "clock", 1)
    assert server.stop() == 0
    move_by_copy(server.drives)
    put_rules(server.start().client(), "lake", rule("all", Expiration={"Date": PAST}))
    expect_kept_until_resumed(server, ["copy"])
    server.restart()
    assert reasons(server) == []


def test_expiry_continues_by_itself_after_a_holiday(make_server, tmp_path):
    clock = tmp_path / "clock"
    clock.write_text("+0d")
    server = start_with_object(make_server, environment=clock_of(clock))
    put_rules(server.client(), "lake", rule("all", Expiration={"Days": 3600}))
    restart_ahead(server, clock, 21)
    assert server.metrics()["firn_deletion_paused"] == 1
    when = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=21)
    await_equal(lambda: server.wire().get("/lake/key", when=when).status, 404)
    assert server.metrics()["firn_deletion_paused"] == 0


def table_with_trash(server):
    server.client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    admin = TableAdmin(server)
    admin.policy("lake", compaction="off", orphans="on")
    table = small_files(server, "lake", files=2)
    for number in range(3):
        table.append(rows_of(10 + number))
    assert admin.expire(table.full_name, older_than="0s", retain_last=3)["outcome"] == "changed"
    admin.policy("lake", expire_older_than="30d")
    await_checked(admin, table.full_name)
    return admin, table


def test_a_start_with_a_wrong_clock_spares_snapshots_and_trash(make_server, tmp_path):
    clock = tmp_path / "clock"
    clock.write_text("+0d")
    server = make_server(flags=SHORT_DAY, environment=clock_of(clock) | AUTOMATIC).start()
    admin, table = table_with_trash(server)
    keys = keys_of(server.client(), "lake")
    restart_ahead(server, clock, 400)
    await_turns(server, "table-jobs", 40)
    restart_ahead(server, clock, 0)
    assert keys_of(server.client(), "lake") == keys and len(table.refresh().metadata["snapshots"]) == 3
    assert reasons(server) == []
    assert admin.show(table.full_name)["jobs"]["expire"]["due_unix_ms"] < (time.time() + 31 * 86_400) * 1000


def test_due_times_follow_a_corrected_clock(make_server, tmp_path):
    clock = tmp_path / "clock"
    clock.write_text("+0d")
    server = make_server(flags=SHORT_DAY, environment=clock_of(clock) | AUTOMATIC).start()
    admin, table = table_with_trash(server)
    restart_ahead(server, clock, 40)
    wait_for(lambda: "expire changed" in server.log_text().rpartition("stopped")[2])
    restart_ahead(server, clock, 0)

    def is_due_within_its_period():
        due_ms = admin.show(table.full_name)["jobs"]["orphans"]["due_unix_ms"]  # None while the job runs.
        return due_ms is not None and due_ms < (time.time() + 8 * 86_400) * 1000

    wait_for(is_due_within_its_period, 20)


def test_table_cleanup_waits_after_a_restore_and_the_preview_counts_it(make_server, tmp_path):
    server = make_server(flags=SHORT_DAY, environment=AUTOMATIC).start()
    admin, table = table_with_trash(server)
    name = table.full_name
    Firn(server).text("metadata", "backup", tmp_path / "backup")
    restore_and_start(server, tmp_path / "backup")
    keys, trashed = keys_of(server.client(), "lake"), admin.trash(name)["files"]
    admin.policy("lake", expire_older_than="0s", trash_retention="0s")
    await_checked(admin, name)
    assert keys_of(server.client(), "lake") == keys
    assert due(server) == {("expire", name): 2, ("empty-trash", name): trashed}
    assert "firn deletion resume" in admin.empty_trash(name)["reason"]
    resume(server)
    await_equal(lambda: (len(table.refresh().metadata["snapshots"]), admin.trash(name)["files"]), (1, 0))


@pytest.mark.faults_only
def test_a_cluster_pauses_on_every_node_when_all_its_drives_are_copies(make_cluster):
    cluster = make_cluster().start()
    for node in cluster.nodes:
        assert reasons(node) == []
    cluster.stop()
    for node in cluster.nodes:
        move_by_copy(node.drives)
    cluster.start()
    await_equal(lambda: [reasons(node) for node in cluster.nodes], [["copy"]] * len(cluster.nodes))
    resume(cluster.nodes[1])
    assert [reasons(node) for node in cluster.nodes] == [[]] * len(cluster.nodes)


@pytest.mark.faults_only
def test_moving_the_nodes_to_new_volumes_in_turn_causes_no_pause(make_cluster):
    cluster = make_cluster(nodes=3, flags=["--metrics-public"]).start()
    for node in cluster.nodes:
        await_turns(node, "deletion-pause", 2)
    for _ in range(4):  # Each stop hands the lead to another node, which soon is one that was just moved.
        node = cluster.leader()
        assert node.stop(60) == 0
        time.sleep(1)  # Heartbeats give the uptime in whole seconds.
        move_by_copy(node.drives)
        node.start(60)
        cluster.wait_until_whole()
        await_turns(node, "deletion-pause", 2)
    assert [reasons(node) for node in cluster.nodes] == [[]] * 3


def test_a_copy_commits_nothing_to_another_catalog(make_server):
    server = start_with_object(make_server)
    with contextlib.closing(CatalogProxy(SmallCatalog(server))) as proxy:
        table = proxy.backend.create("t", "s3://lake/t")
        for number in range(12):
            table.append([{"id": number, "region": "eu", "value": "v"}])
        Firn(server).text("catalog", "add", "other", "--url", proxy.url)
        assert server.stop() == 0
        move_by_copy(server.drives)
        assert reasons(server.start()) == ["copy"]
        before = table.refresh().metadata["current-snapshot-id"]
        refused = Firn(server).run("table", "compact", "other/db.t")
        assert "Deletion is paused" in refused.stdout + refused.stderr
        assert table.refresh().metadata["current-snapshot-id"] == before
        resume(server)
        Firn(server).text("table", "compact", "other/db.t")
        assert table.refresh().metadata["current-snapshot-id"] != before
