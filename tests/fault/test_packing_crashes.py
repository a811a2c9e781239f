"""kill -9 and power cuts while small objects are packed and repacked, and a recovery on full drives."""

import shutil
import time

import pytest

from harness.failing_drives import DriveSet, Unavailable, run
from harness.firn import Firn
from harness.packing import (
    FLAGS,
    KIB,
    SmallObjects,
    assert_healthy,
    await_extents,
    jobs_show,
    packed,
    restart_packing,
    restore,
    set_packing,
)
from harness.power_cuts import combinations
from harness.tier_trial import live_bytes, wait_until

SIZES = [2 * KIB, 17_000, 64 * KIB, 120 * KIB] * 50


def crash_while_packing(server, rng, rounds, crash):
    """Each round has about three packs to write. It crashes soon after the job has begun."""
    objects = SmallObjects(server.start(), rng)

    interrupted = 0
    for number in range(rounds):
        earlier = sorted(objects.bodies)
        objects.put(f"round{number}-", SIZES)
        if earlier:
            objects.delete(rng.sample(earlier, len(earlier) * 2 // 3))
        restart_packing(server)
        deadline = time.monotonic() + 120
        while server.metrics().get("firn_pack_scans_total", 0) == 0:
            assert time.monotonic() < deadline, "the job did not start"
        time.sleep(rng.uniform(0, 0.6) ** 2 if number else 0)
        interrupted += packed(server) == 0  # The counter rises when the bucket is finished.
        crash()
        set_packing([server], "0")
        server.start()
        assert objects.wrong() == []
    print(f"{rounds} crashes, {interrupted} of them before the bucket was packed")
    assert interrupted > 0
    restart_packing(server)
    # Each pack is at least half full, and no orphan is left.
    wait_until(lambda: live_bytes(server) < 3.1 * objects.size(), "the space")
    assert objects.wrong() == []
    assert_healthy(server)


@pytest.mark.faults
def test_kill_9_during_packing_loses_nothing(make_server, rng, full):
    server = make_server(flags=FLAGS)
    crash_while_packing(server, rng, 8 if full else 2, server.kill)


@pytest.mark.faults
@pytest.mark.parametrize("model, file_system", combinations())
def test_a_power_cut_during_packing_loses_nothing(make_server, tmp_path, rng, model, file_system):
    try:
        drives = DriveSet(tmp_path, model, file_system)
    except Unavailable as cause:
        pytest.skip(str(cause))
    server = make_server(drives=drives.directories, flags=FLAGS)

    def cut():
        drives.cut()
        server.kill()
        drives.detach()
        drives.attach()

    try:
        crash_while_packing(server, rng, 5, cut)
    finally:
        server.kill()
        drives.close()
        drives.remove()


@pytest.mark.faults
def test_a_recovery_on_full_drives_keeps_the_packs_until_there_is_room(make_server, tmp_path, rng):
    try:
        drives = DriveSet(tmp_path, "log", "xfs", mib=640)
    except Unavailable as cause:
        pytest.skip(str(cause))
    server = make_server(drives=drives.directories, flags=FLAGS)
    try:
        objects = SmallObjects(server.start(), rng)
        objects.put("key", [128 * KIB] * 1000)
        Firn(server).text("metadata", "backup", tmp_path / "backup")
        restart_packing(server)
        await_extents(server, 33)
        fillers = [drive.parent / "filler" for drive in server.drives]
        for filler in fillers:
            run("fallocate", "-l", str(shutil.disk_usage(filler.parent).free // 2), filler)
        block = rng.randbytes(4 << 20)
        keys = (f"large{number}" for number in range(2000))
        for _ in range(3):  # A start recycles the segments that packing has emptied.
            server.restart()
            assert any(server.wire().put(f"/{objects.name}/{key}", body=block).status == 507 for key in keys)
        server.kill()
        free = min(shutil.disk_usage(filler.parent).free for filler in fillers)
        for filler in fillers:
            filler.unlink()  # The restore itself needs space.
        restore([server], tmp_path / "backup")
        for filler in fillers:
            run("fallocate", "-l", str(shutil.disk_usage(filler.parent).free - free), filler)
        server.start()
        # The sweep then frees the large objects, which the backup does not have, but it must keep the packs.
        wait_until(lambda: "packed objects are not recovered yet" in server.log_text(), server.log_tail, 60)
        wait_until(lambda: jobs_show([server], "orphan-sweep", "removed"), server.log_tail)
        for filler in fillers:
            filler.unlink()
        wait_until(lambda: jobs_show([server], "pack-recovery", "no packs are kept"), server.log_tail)
        assert objects.wrong() == []
        await_extents(server, 33)
    finally:
        server.kill()
        drives.close()
        drives.remove()
