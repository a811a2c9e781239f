"""Packing needs feature level 2, and so does the recovery of objects that were packed after a backup."""

from harness.firn import Firn
from harness.packing import FLAGS, SmallObjects, await_extents, await_kept_packs, packed, restore, set_packing
from harness.server import find_binary
from harness.tier_trial import wait_until
from upgrade.test_feature_level import machine, restart_with  # noqa: F401


def test_a_backup_of_level_1_keeps_the_packs_until_the_level_is_raised(machine, firnd_0_1_0, rng, tmp_path):  # noqa: F811
    restart_with(machine, firnd_0_1_0)
    objects = SmallObjects(machine, rng)
    objects.put("key", [50_000] * 10)
    machine.flags += FLAGS
    set_packing([machine])
    restart_with(machine, find_binary())
    wait_until(lambda: "packing needs feature level 2" in Firn(machine).text("jobs"), "the job")
    Firn(machine).text("metadata", "backup", tmp_path / "backup")
    Firn(machine).text("raise-level")
    wait_until(lambda: packed(machine) == 10, "the pack")
    await_extents(machine, 1)

    restore([machine], tmp_path / "backup")
    machine.start()
    await_kept_packs([machine], "run firn raise-level")
    Firn(machine).text("raise-level")
    wait_until(lambda: "no packs are kept" in Firn(machine).text("jobs"), machine.log_tail)
    assert objects.wrong() == []
