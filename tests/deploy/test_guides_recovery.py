"""docs/guides/recover.md, with one test for each accident."""

import re
import shutil

import pyarrow.parquet
import pytest

from harness import health, tiers
from harness.backups import lose_metadata
from harness.clocks import restart_with_offset
from harness.compaction import ids, new_table, rows
from harness.deletion import copy_drives, reasons
from harness.firn import Firn
from harness.operator_guide import BODIES, OperatorGuide, all_but, check_filled, fill
from harness.packing import jobs_show, restore
from harness.restores import carry_out
from harness.sites import eventually
from harness.system_tables import FAST, add_journal, await_key
from tables.test_snapshot_times import date_snapshots

make_tier = tiers.make_tier

FORCE, RESTORE = "A node still has metadata", "Only a backup is left"
ACCEPT, REVIEW, FINISH = "3. Carry out the plan", "4. Repeat the lost changes", "5. Finish"
CHECK, STANDALONE, UNREADABLE = "Check that it worked", "A standalone server", "Unreadable objects"
JOURNAL, UNDO = "Files of a journal or the audit table", "Undo a restore"
ROLLED_BACK, CLOCK = "The drives were copied or rolled back", "The clock was wrong"


def sections(folder, servers, *headings):
    return OperatorGuide("recover", folder, servers, all_but("recover", headings))


def log_in(guide, server, backups):
    """Gives the terminal the settings of `firnd`."""
    guide.shell(f"export FIRN_DRIVES='{server.root}/drive{{1...{len(server.drives)}}}' FIRN_BACKUP_TARGET={backups}")
    guide.aliases["/mnt/backups"] = str(backups)


def use_plan(guide, printed):
    guide.replacements["5f3a9c01"] = re.search(r"--accept-loss (\w+)", printed)[1]


def back_up(server, folder):
    Firn(server).text("metadata", "backup", folder / "backup")
    return folder / "backup"


def test_every_section_is_run():
    tested = [FORCE, RESTORE, ACCEPT, REVIEW, FINISH, CHECK, STANDALONE, UNREADABLE, JOURNAL, ROLLED_BACK, CLOCK, UNDO]
    assert all_but("recover", tested) == set()


@pytest.mark.parametrize("plan", [FORCE, RESTORE], ids=["quorum", "backup"])
def test_a_cluster_recovers_its_metadata(make_cluster, tmp_path, plan):
    backups = tmp_path / "backups"
    backups.mkdir()
    cluster = make_cluster().start()
    first, *others = cluster.nodes
    fill(first)
    cluster.wait_until(lambda: len(cluster.voters()) == 3, 60)
    cluster.stop()
    for node in cluster.nodes:
        node.flags += ["--backup-target", str(backups)]
    cluster.start().wait_until(lambda: first.status()["backup"].get("last"), 120)
    first.client(retries=5).put_object(Bucket="lake", Key="later")
    first.client(retries=5).head_object(Bucket="lake", Key="later")
    cluster.wait_until_whole()
    cluster.kill()
    lose_metadata(*(others if plan == FORCE else cluster.nodes))
    for drive in others[-1].drives:
        shutil.rmtree(drive)
    for node in cluster.nodes:
        node.launch()
    cluster.wait_until(lambda: all(node.health("/firn/health/live") == 200 for node in cluster.nodes), 60)
    with sections(tmp_path, cluster.nodes, plan, ACCEPT, REVIEW, FINISH, CHECK) as guide:
        log_in(guide, first, backups)
        use_plan(guide, guide.run(plan, seconds=60, any_counts=True))
        guide.run(ACCEPT, seconds=120, any_counts=True)  # It finds damage until the empty drives are filled.
        guide.run(REVIEW)
        guide.run(FINISH)
        guide.run(CHECK, seconds=120)
    check_filled(others[-1])
    assert first.client().list_objects_v2(Bucket="lake", Prefix="later")["KeyCount"] == (plan == FORCE)


def test_a_standalone_server_recovers_and_deletes_an_unreadable_object(make_server, tmp_path):
    server = make_server(flags=["--reclaim-grace", "1s"]).start()
    fill(server)
    server.client().put_object(Bucket="lake", Key="exports/monday.csv", Body=bytes(200_000))
    backup = back_up(server, tmp_path)
    server.client().delete_object(Bucket="lake", Key="exports/monday.csv")
    eventually(lambda: jobs_show([server], "reclaim", "reclaimed"), 60)
    server.stop()
    lose_metadata(server)
    with sections(tmp_path, [server], STANDALONE, ACCEPT, FINISH, UNREADABLE) as guide:
        log_in(guide, server, backup)
        use_plan(guide, guide.shell("firn recover"))
        guide.run(STANDALONE)
        server.start()
        assert guide.shell(f"{guide.take(ACCEPT, 'sh').strip()} || echo exit $?").endswith("exit 3\n")
        guide.take(ACCEPT, "text")  # The sample shows a store without damage.
        guide.run(FINISH)
        guide.run(UNREADABLE, 1, fails=True, any_counts=True)
        guide.run(UNREADABLE, any_counts=True)
    check_filled(server)


def test_a_restore_is_undone(make_server, tmp_path):
    server = make_server().start()
    backup = back_up(server, tmp_path)
    fill(server)
    carry_out(server, "--backup", backup, expects="Plan: restore")
    with sections(tmp_path, [server], UNDO, REVIEW, FINISH) as guide:
        use_plan(guide, guide.run(UNDO, 1))
        guide.run(UNDO)
        guide.run(REVIEW)
        guide.run(FINISH)
    check_filled(server)


def test_the_readable_files_of_a_journal_are_saved(make_server, tmp_path, rng):
    server = make_server(flags=[*FAST, "--reclaim-grace", "1s"]).start()
    s3, firn = server.client(), Firn(server)
    journal = add_journal(s3, "raw")
    s3.put_object(Bucket="raw", Key="kept")
    await_key(server, journal, "kept")
    # The backup holds a file of up to 16 KiB itself, so only a larger one can be lost.
    keys = [rng.randbytes(500).hex() for _ in range(100)]
    s3.put_bucket_versioning(Bucket="raw", VersioningConfiguration={"Status": "Enabled"})
    s3.delete_objects(Bucket="raw", Delete={"Objects": [{"Key": key} for key in keys]})
    await_key(server, journal, keys[-1])
    backup = back_up(server, tmp_path)
    firn.json("table", "policy", journal, "--min-input-files", "2")
    firn.json("table", "compact", journal)
    firn.json("table", "expire", journal, "--older-than", "0s")
    eventually(lambda: firn.json("table", "trash", journal, "--empty", "--older-than", "0s") and
               jobs_show([server], "reclaim", "reclaimed"), 60)
    restore([server], backup)
    lost = Firn(server.start()).json("verify", code=3)["unreadable_objects"]["names"]
    with sections(tmp_path, [server], JOURNAL) as guide:
        guide.replacements["FOLDER"] = re.search(r"/journal/([^/]+)/", lost[0])[1]
        guide.shell("export AWS_MAX_ATTEMPTS=1")
        assert "download failed" in guide.run(JOURNAL, fails=True)
    assert "kept" in pyarrow.parquet.read_table(tmp_path / "terminal" / "saved")["key"].to_pylist()
    server.client().put_object(Bucket="raw", Key="later")
    await_key(server, journal, "later")


def test_drives_return_from_a_file_backup(make_server, make_tier, tmp_path):
    server = make_server().start()
    make_tier().add(server)
    fill(server)
    copies = [server.root / "copies" / drive.name for drive in server.drives]
    server.stop()
    copy_drives(server.drives, copies)
    server.start().client().put_bucket_lifecycle_configuration(
        Bucket="lake", LifecycleConfiguration={"Rules": [tiers.transition_rule("COLD")]})
    tiers.await_tiered(server, "lake", len(BODIES))
    server.stop()
    copy_drives(copies, server.drives)
    health.raised(server.start(), "tier_needs_recovery")
    with sections(tmp_path, [server], ROLLED_BACK) as guide:
        guide.run(ROLLED_BACK, any_counts=True)
    health.cleared(server, "tier_needs_recovery")
    assert not reasons(server)
    check_filled(server)


def test_a_table_accepts_commits_again_after_a_wrong_clock(make_server, tmp_path):
    server = restart_with_offset(make_server(), tmp_path / "clock", 800)
    table = new_table(server)
    date_snapshots(table, 800)
    table.append(rows([0]))
    table.connect(restart_with_offset(server, tmp_path / "clock", 0))
    date_snapshots(table, 0)
    with sections(tmp_path, [server], CLOCK) as guide:
        guide.aliases = {"lake/shop.orders": table.full_name, "lake": table.warehouse}
        guide.run(CLOCK, 1)
        with pytest.raises(AssertionError, match="The table has a time"):
            table.append(rows([1]))
        guide.run(CLOCK)
    table.refresh().append(rows([1]))
    assert ids(table) == [0, 1]
