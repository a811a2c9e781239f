"""What a standalone server loses by the restore of a metadata backup, and `firn recover --undo`."""

import os
import re

import pytest

from harness import health, space
from harness.backups import Directory, lose_metadata
from harness.fast_clock import FastClock
from harness.firn import Firn
from harness.restores import (
    BODY_BYTES,
    FAST_RECLAIM,
    HELD,
    RELEASED,
    Objects,
    await_reclaimer,
    back_up,
    busy_table,
    carry_out,
    check_newest_backup_restores_whole,
    check_undo,
    commit_and_expire,
    finish,
    held_bytes,
    live_bytes,
    recover,
)
from harness.sites import eventually

on_small_volume = space.on_small_volume


@pytest.fixture
def folder(tmp_path):
    return Directory(tmp_path / "backups")


@pytest.fixture
def node(make_server):
    return make_server(flags=FAST_RECLAIM).start()


def test_the_newest_backup_restores_whole(node, folder, rng):
    assert "backup    off for the metadata" in Firn(node).text("status") and node.status()["notices"] == []
    check_newest_backup_restores_whole([node], folder, rng)


def test_the_next_backup_releases_the_bytes_and_later_churn_is_not_held(node, folder, rng):
    objects = Objects(node, rng, "kept", "deleted")
    first = back_up([node], folder)
    both = eventually(lambda: live_bytes(node))
    node.restart()  # Its lease is newer than the backup.
    objects.put("churn")
    eventually(lambda: live_bytes(node) > both)
    objects.delete("deleted")
    objects.delete("churn")
    eventually(lambda: live_bytes(node) == both)
    await_reclaimer([node])
    assert (live_bytes(node), held_bytes(node)) == (both, BODY_BYTES)
    assert "of deleted data stay on the drives" in Firn(node).text("usage")

    second = back_up([node], folder)
    eventually(lambda: live_bytes(node) == both // 2)
    assert held_bytes(node) == 0
    assert RELEASED in recover(node, "--backup", first).stdout and HELD in recover(node, "--backup", second).stdout


def test_a_hold_outlasts_failed_backups_and_lapses_after_a_week(make_server, folder, rng, tmp_path):
    with FastClock(tmp_path).signing() as clock:
        node = make_server(flags=FAST_RECLAIM, environment=clock.environment).start()
        objects = Objects(node, rng, "kept", "deleted")
        back_up([node], folder)
        both = eventually(lambda: live_bytes(node))
        objects.delete("deleted")
        folder.path.rename(tmp_path / "away")
        node.stop()
        clock.advance(6 * 86_400)
        health.raised(node.start(), "backup_failed")
        await_reclaimer([node])
        assert live_bytes(node) == both
        clock.advance(86_400)
        eventually(lambda: live_bytes(node) == both // 2)


def test_a_restored_backup_stays_whole_until_the_next_one(node, folder, rng):
    objects = Objects(node, rng, "early")
    back_up([node], folder)
    node.restart()
    objects.put("late")
    saved = objects.bodies
    # Unlike `back_up`, this leaves the first hold in force during the second snapshot.
    folder.schedule(node, "3s").restart()
    folder.await_number(2)
    node.stop()
    backup = f"{folder.location}/{folder.backups()[-1]}"
    lose_metadata(node)
    carry_out(node, "--backup", backup, expects=HELD)
    node.environment["FIRN_BACKUP_STAGING"] = str(node.root / "absent")  # No further snapshot succeeds.
    health.raised(node.start(), "backup_failed")
    objects.delete("late")
    await_reclaimer([node])
    carry_out(node, "--backup", backup, expects=HELD)
    objects.bodies = saved
    objects.check([node])


def test_a_nearly_full_drive_ends_the_hold(on_small_volume, folder, rng):
    node, volume = on_small_volume
    node.flags += FAST_RECLAIM
    objects = Objects(node.start(), rng, "kept", "deleted")
    backup = back_up([node], folder)
    both = eventually(lambda: live_bytes(node))
    objects.delete("deleted")
    await_reclaimer([node])
    assert live_bytes(node) == both and not health.problems(node, "backup_not_whole")

    free = os.statvfs(volume)
    (volume / "filler").write_bytes(bytes(free.f_bavail * free.f_frsize - 8 * space.MIB))
    health.raised(node, "backup_not_whole")
    eventually(lambda: live_bytes(node) == both // 2)
    node.restart()  # Otherwise the schedule's next step takes a minute.
    eventually(lambda: any(name.endswith(".released") for name in folder.files()))
    (volume / "filler").unlink()
    firn = Firn(node)
    firn.environment |= node.environment
    drives = [volume / drive.name for drive in node.drives]
    assert RELEASED in firn.text("recover", "--backup", backup, "--drives", *drives)

    folder.schedule(node, "1s", keep=1).restart()
    health.cleared(node, "backup_not_whole")
    eventually(lambda: not any(name.endswith(".released") for name in folder.files()))


def test_the_finish_removes_the_lost_metadata_files_of_an_older_backup(make_server, folder, rng, tmp_path):
    with FastClock(tmp_path).signing() as clock:
        clock.advance(-20)  # Expiry moves the files from just before a backup to the trash.
        node = make_server(flags=FAST_RECLAIM, environment=clock.environment).start()
        table = busy_table(node, rng)
        clock.advance(20)
    older = back_up([node], folder)
    commit_and_expire(table)
    back_up([node], folder)
    await_reclaimer([node])
    assert "unreadable" in carry_out(node, "--backup", older, expects=RELEASED, code=3)
    assert re.search(r"Removed \d+ unreadable old metadata files", finish([node]))
    table.connect(node)
    assert table.ids_at() == [1, 2, 3, 4, 5]
    table.refresh().checkpoint()
    table.job("orphans", older_than="0s")


def test_the_finish_keeps_other_unreadable_objects(node, rng, tmp_path):
    objects = Objects(node, rng, "kept", "00001-copy.metadata.json")
    Firn(node).text("metadata", "backup", tmp_path / "backup")
    objects.delete("00001-copy.metadata.json")
    await_reclaimer([node])
    carry_out(node, "--backup", tmp_path / "backup", expects=RELEASED, code=3)
    assert "Removed" not in Firn(node).text("recover", "--finish")
    assert Firn(node).json("verify", code=3)["unreadable_objects"]["names"] == ["bucket/00001-copy.metadata.json"]


def test_a_restore_is_undone(node, rng):
    check_undo([node], rng)


def test_a_restore_is_undone_after_an_earlier_recovery_and_after_plans_that_failed(node, rng, tmp_path):
    def fail_plans():
        node.stop()
        away = next(drive for drive in node.drives if not any(drive.glob("firn.recovery")))
        node.drives.remove(away)  # A restore needs all drives.
        away.rename(tmp_path / "unmounted")
        node.start()
        for words in ["--undo"], ["--backup", node.root / "first.backup"]:
            carry_out(node, *words, expects="Plan:", code=1)
            node.await_ready()
        node.stop()
        node.drives.append((tmp_path / "unmounted").rename(away))
        await_reclaimer([node.start()])

    check_undo([node], rng, "first")
    check_undo([node], rng, "second", fail_plans)


def test_no_undo_after_the_finish_or_without_former_metadata(node, rng, tmp_path):
    objects, backup = Objects(node, rng, "kept", "deleted"), tmp_path / "backup"
    Firn(node).text("metadata", "backup", backup)
    carry_out(node, "--backup", backup, expects=RELEASED)
    assert recover(node, "--undo", "--finish").returncode == 2
    finish([node])
    assert "only until `firn recover --finish`" in recover(node, "--undo").stderr

    lose_metadata(node)
    carry_out(node, "--backup", backup, expects=RELEASED)
    node.start()
    both = eventually(lambda: live_bytes(node))
    assert recover(node, "--undo").returncode == 1 and "--undo" not in recover(node).stdout
    assert node.wire().post("/firn/admin/v1/recovery", query=[("plan", "1"), ("role", "undo")]).status >= 400
    objects.delete("deleted")
    eventually(lambda: live_bytes(node) == both // 2)
