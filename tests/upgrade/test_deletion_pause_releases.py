"""The deletion pause and the owner marks beside earlier releases. Release 0.2.0 has neither."""

import subprocess
import time

import pytest
from s3.test_administration import remove_metadata
from s3.test_restore_again import restore_and_start

from harness import tiers
from harness.deletion import await_turns, copy_drives, move_by_copy, reasons
from harness.packing import reconciliation
from harness.releases import MatchingFirn
from harness.server import find_binary
from harness.tier_trial import FAST, SIZES, TieredBucket, expect_exact, wait_until
from upgrade.test_feature_level import machine, restart_with  # noqa: F401

make_tier = tiers.make_tier


def test_only_a_restore_after_the_upgrade_pauses(machine, firnd_0_2_0, tmp_path):  # noqa: F811
    restart_with(machine, firnd_0_2_0)
    MatchingFirn(machine).text("metadata", "backup", tmp_path / "backup")
    assert machine.stop() == 0
    remove_metadata(machine)
    command = [firnd_0_2_0.with_name("firn"), "metadata", "restore", tmp_path / "backup", "--drives", *machine.drives]
    subprocess.run(command, check=True, capture_output=True)
    machine.start()
    wait_until(lambda: reconciliation(machine) == "done", machine.log_tail)
    restart_with(machine, find_binary())
    assert reasons(machine) == []
    restore_and_start(machine, tmp_path / "backup")
    assert reasons(machine) == ["restore"]


def test_release_0_2_0_leaves_the_marks_alone(machine, firnd_0_2_0, make_tier, rng):  # noqa: F811
    machine.flags += FAST
    restart_with(machine, firnd_0_2_0)  # The drives get its feature level.
    restart_with(machine, find_binary())
    tier = make_tier().add(machine)
    bucket = TieredBucket(machine, tier, rng)
    first = bucket.put("first", SIZES[-1])
    bucket.move()
    bucket.await_tiered()
    assert machine.stop() == 0
    marks = tier.marks()
    restart_with(machine, firnd_0_2_0)
    bucket.use(machine)
    bucket.put("second", SIZES[-1])
    bucket.await_tiered()
    await_turns(machine, "tier-sweep", 12)
    assert marks and tier.marks() == marks
    restart_with(machine, find_binary())
    bucket.use(machine)
    bucket.delete(first)
    expect_exact(bucket)
    assert reasons(machine) == []


def copy_later(drives, keeps_times):
    time.sleep(1)  # A file made within a second of the formatting counts as the original.
    move_by_copy(drives)
    for drive in [] if keeps_times else drives:
        (drive / "firn.drive").touch()


@pytest.mark.parametrize("keeps_times", [True, False])
def test_a_file_copy_of_the_earlier_release_pauses(machine, each_earlier, keeps_times):  # noqa: F811
    restart_with(machine, each_earlier)
    machine.client().create_bucket(Bucket="older")
    assert machine.stop() == 0
    copy_later(machine.drives, keeps_times)
    restart_with(machine, find_binary())
    assert reasons(machine) == ["copy"]


@pytest.mark.parametrize("is_copy", [True, False])
def test_a_cluster_of_the_earlier_release_pauses_only_on_a_copy(make_cluster, each_earlier, is_copy):
    cluster = make_cluster()
    for node in cluster.nodes:
        node.binary = each_earlier
    cluster.start()
    cluster.nodes[0].client().create_bucket(Bucket="older")
    cluster.stop()
    if is_copy:
        copy_later([drive for node in cluster.nodes for drive in node.drives], keeps_times=False)
    for node in cluster.nodes:
        node.binary = find_binary()
    cluster.start()
    for node in cluster.nodes:
        reasons(node)  # Makes the node look at its drives. The leader decides.
    assert [reasons(node) for node in cluster.nodes] == [["copy"] if is_copy else []] * len(cluster.nodes)


def test_a_rehearsal_on_a_snapshot_spares_the_tier_of_release_0_2_0(
        machine, firnd_0_2_0, make_server, make_tier, rng):  # noqa: F811
    machine.flags += FAST
    restart_with(machine, firnd_0_2_0)
    tier = make_tier()
    bucket = TieredBucket(machine, tier.add(machine), rng)
    assert machine.stop() == 0
    copy = make_server("copy", flags=FAST)
    copy_drives(machine.drives, copy.drives)
    # As in a block-level snapshot, the copy has the first files. Release 0.2.0 does not look at their times.
    for own, other in zip(machine.drives, copy.drives, strict=True):
        aside = own.rename(own.with_name("aside"))
        other.rename(own)
        aside.rename(other)
    bucket.use(machine.start())
    bucket.put("later", SIZES[-1])
    bucket.move()
    bucket.await_tiered()
    moved = tier.objects()
    copy.start()
    wait_until(lambda: reasons(copy) == ["tier"], copy.log_tail)
    await_turns(copy, "tier-delete", 24)
    assert tier.objects() == moved
