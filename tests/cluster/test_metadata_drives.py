"""--metadata-drives: drives that hold the metadata, and no shards."""

import contextlib
import itertools
import shutil
import signal
import threading
import time

import pytest

from cluster.test_growth import settled
from cluster.test_last_resorts import fill, forget_metadata, holds
from cluster.test_recover import await_plan, back_up, recover
from harness.failing_drives import DriveSet, Unavailable, remount
from harness.firn import Firn
from harness.health import cleared, problems, raised
from harness.metadata_drives import await_copies, drives_with_copy, number_of
from harness.records import records_of
from harness.server import DidNotStart, lose
from harness.sites import eventually


def healthy(node, seconds=60):
    """The flash drives are directories, and this machine's own disk may be more than 60 % full."""
    eventually(lambda: {each["code"] for each in problems(node)} <= {"drive_nearly_full"}, seconds,
               lambda: problems(node))


def is_on_flash(node):
    """Waits until the flash drives have the metadata, and the others have none."""
    await_copies(node, node.metadata_drives)
    others = [drive for drive in node.drives if drive not in node.metadata_drives]
    eventually(lambda: not [path for drive in others for path in drive.glob("meta/**/state")])
    assert not any(map(records_of, node.metadata_drives))


def with_flash(cluster):
    for node in cluster.nodes:
        node.with_metadata_drives()
    return cluster


def test_a_cluster_keeps_its_metadata_on_flash_through_a_failure_and_a_new_node(make_cluster, rng):
    cluster = with_flash(make_cluster(flags=["--metadata-groups", "2"])).start()
    bodies = fill(cluster, rng, 12)
    first, node = cluster.nodes[:2]
    for each in cluster.nodes:
        is_on_flash(each)
    healthy(first)
    status = first.status()
    assert status["growth"]["capacity_bytes"] == sum(
        drive["capacity_bytes"] for drive in status["drives"] if not drive.get("for_metadata"))
    assert Firn(first).text("status").count("in, metadata") == 8

    number = number_of(node.metadata_drives[0])
    lose(node, 2)
    node.restart()
    eventually(lambda: [each["subject"] for each in problems(first, "drive_out")] == [str(number)])
    entry = raised(first, "metadata_misplaced", "2")
    assert entry["caused_by"] == {"code": "drive_out", "subject": str(number)}
    assert first.below_full_redundancy() == 0
    node.metadata_drives[0].mkdir()
    Firn(node).text("replace-drive", number)
    is_on_flash(node)
    cleared(first, "metadata_misplaced")

    node.kill()
    for drive in node.drives:
        shutil.rmtree(drive)
    node.start()
    cluster.wait_until_whole(120)
    is_on_flash(node)
    holds(node, bodies)


def test_running_nodes_get_flash_and_an_older_backup_is_restored(make_cluster, rng, tmp_path):
    cluster = make_cluster().start()
    bodies = fill(cluster, rng, 8)
    first, second = cluster.nodes[:2]
    backup = back_up(first, tmp_path)
    for flash in first.with_metadata_drives().metadata_drives:
        flash.mkdir()
        assert "--metadata-drives" in Firn(first).text("add-drive", flash, "--metadata")
        if flash is first.metadata_drives[0]:
            eventually(lambda: "add-drive DIRECTORY --metadata" in str(problems(second)))
    for flash in second.with_metadata_drives().metadata_drives:
        flash.mkdir()
    second.restart()
    for flash in second.metadata_drives:
        eventually(lambda flash=flash: f"Run 'firn add-drive {flash}'" in str(problems(first)))
        Firn(second).text("add-drive", flash)
    for node in first, second:
        is_on_flash(node)
        healthy(node.restart(), 120)

    cluster.kill()
    for node in cluster.nodes:
        forget_metadata(node)
        node.launch()
    plan = await_plan(cluster, first, "Plan: restore", "--backup", backup)
    assert "The metadata is recovered" in recover(first, "--backup", backup, "--accept-loss", plan).stdout
    cluster.wait_until_whole(120)
    for node in first, second:
        node.client(retries=8).put_object(Bucket="bucket", Key="0", Body=bodies["0"])
        is_on_flash(node)
    holds(second, bodies)


def test_a_data_drive_that_is_listed_for_metadata_gives_up_its_shards(make_cluster, rng):
    cluster = make_cluster(drives=[2, 2, 2, 4]).start()
    bodies = fill(cluster, rng, 12)
    node = cluster.nodes[3]
    node.metadata_drives = node.drives[2:]
    node.restart()
    await_copies(node, node.metadata_drives)
    Firn(node).status_when(lambda now: settled(now) and [row["places"] for row in now["drives"][-2:]] == [0, 0], 120)
    healthy(node)
    cluster.nodes[0].kill()
    holds(node, bodies)


def test_a_standalone_server_takes_metadata_drives_at_its_first_start(make_server, rng):
    with pytest.raises(DidNotStart, match="needs 3 directories"):
        make_server("few").with_metadata_drives(2).start()
    plain = make_server("plain").start()
    plain.stop()
    with pytest.raises(DidNotStart, match="only at its first start"):
        plain.with_metadata_drives(3).start()

    server = make_server().with_metadata_drives(3).start()
    server.number = 0
    s3, body = server.client(), rng.randbytes(900_000)
    s3.create_bucket(Bucket="bucket")
    s3.put_object(Bucket="bucket", Key="key", Body=body)
    is_on_flash(server)
    healthy(server)
    server.stop()
    for flash in server.metadata_drives[:2]:
        flash.rename(flash.with_suffix(".gone"))
    holds(server.start(), {"key": body})
    await_copies(server, [*server.drives[:2], server.metadata_drives[2]])
    for flash in server.metadata_drives[:2]:
        flash.with_suffix(".gone").rename(flash)
    is_on_flash(server)
    healthy(server)


@contextlib.contextmanager
def file_systems(tmp_path, model, count, mib=512):
    try:
        disks = DriveSet(tmp_path, model, "xfs", mib=mib, count=count)
    except Unavailable as cause:
        pytest.skip(str(cause))
    try:
        yield disks
    finally:
        disks.close()
        disks.remove()


@pytest.mark.faults_only
def test_a_metadata_drive_is_listed_long_before_it_is_full(make_server, tmp_path):
    with file_systems(tmp_path, "log", 1) as disks:
        flash = [*disks.directories, tmp_path / "second", tmp_path / "third"]
        server = make_server().with_metadata_drives(directories=flash).start()
        assert "7" not in [each["subject"] for each in problems(server, "drive_nearly_full")]
        balloon = disks.drives[0].mount_point / "balloon"
        balloon.write_bytes(bytes(300 << 20))
        assert "Metadata drive 7" in raised(server, "drive_nearly_full", "7")["message"]
        balloon.unlink()
        eventually(lambda: "7" not in [each["subject"] for each in problems(server, "drive_nearly_full")])
        server.kill()


@pytest.mark.faults_only
def test_the_remedy_for_two_lost_flash_drives_works(make_cluster, rng, tmp_path):
    with file_systems(tmp_path, "cache", 2) as disks:
        cluster = make_cluster()
        first, node = cluster.nodes[:2]
        data = list(node.drives)
        node.with_metadata_drives(directories=disks.directories)
        try:
            bodies = fill(cluster.start(), rng, 6)
            disks.cut()
            eventually(lambda: first.wire().put("/bucket/probe", b"x") and problems(first, "writes_rejected"))
            for observer in first, node:
                eventually(lambda observer=observer: "move 'meta' aside" in problems(observer)[0]["remedy"], 60,
                           lambda observer=observer: problems(observer))
            assert "firn recover" not in Firn(node).text("status")
        finally:
            node.kill()
    first.client(retries=8).delete_object(Bucket="bucket", Key="probe")
    node.drives = list(data)
    for flash in node.with_metadata_drives().metadata_drives:
        flash.mkdir()
    with pytest.raises(DidNotStart, match="last on drive [56].*move 'meta' aside on all other drives"):
        node.start()
    for drive in data:
        (drive / "meta").rename(drive / "meta.aside")
    is_on_flash(node.start())
    healthy(first, 120)
    holds(node, bodies)


def steps_of_a_move(node, flash, disk):
    """What an observer sees, in order."""
    seen = node.log_text().count("metadata: log set")

    def has_recorded(count):
        return lambda: node.log_text().count("metadata: log set") >= seen + count

    return {"the flash drive has the record": (flash / "meta/logset").exists,
            "the state is being copied": (flash / "meta/state").exists,
            "the state is copied": (flash / "meta/state/CURRENT").exists,
            "the log is being copied": lambda: (flash / "meta/raft").exists() or (flash / "meta/log").exists(),
            "the flash drive is a member": has_recorded(1),
            "the disk is no member": has_recorded(2),
            "the disk's copy is being deleted": lambda: not (disk / "meta/state/CURRENT").exists()}


class Writer(threading.Thread):
    """Writes small objects until the node stops responding, and notes those that it acknowledges."""

    def __init__(self, node, numbers, acknowledged):
        super().__init__()
        self.wire, self.numbers, self.acknowledged = node.wire(timeout=5), numbers, acknowledged

    def run(self):
        with contextlib.suppress(OSError):
            for number in self.numbers:
                body = b"%d " % number * 400
                if self.wire.put(f"/bucket/{number}", body).status == 200:
                    self.acknowledged[str(number)] = body


def cut_during_a_move(node, everyone, disks, step, writer):
    """A data drive stands in for a lost flash drive. The power fails while the copy moves back."""
    flash = node.metadata_drives[0]
    number = number_of(flash)
    node.stop()
    shutil.rmtree(flash)
    node.start()
    eventually(lambda: len(drives_with_copy(node)) == 2)
    disk, = set(drives_with_copy(node)) - set(node.metadata_drives)
    writer.start()
    is_reached = list(steps_of_a_move(node, flash, disk).values())[step]
    flash.mkdir()
    command, deadline = Firn(node).start("replace-drive", number), time.monotonic() + 60
    while not is_reached():
        assert time.monotonic() < deadline, node.log_tail()
    node.process.send_signal(signal.SIGSTOP)
    disks.cut()
    for each in everyone:
        each.kill()
    command.communicate()
    writer.join()
    remount(disks.drives)
    flash.mkdir(exist_ok=True)


@pytest.mark.faults_only
@pytest.mark.parametrize("in_cluster", [False, True], ids=["standalone", "cluster"])
def test_a_power_cut_at_each_step_of_a_move_to_flash_loses_nothing(make_server, make_cluster, tmp_path, in_cluster):
    with file_systems(tmp_path, "cache", 4 if in_cluster else 5) as disks:
        data, flash = disks.directories[:-2], disks.directories[-2:]
        if in_cluster:
            everyone = make_cluster(nodes=3, drives=[data, 2, 2]).nodes
        else:
            everyone = [make_server(drives=data, flags=["--erasure", "2+1"])]
        node = everyone[0].with_metadata_drives(directories=flash)
        numbers, acknowledged = itertools.count(), {}
        try:
            for step in range(8):
                start = len(node.log_text()) if step else 0
                for each in everyone:
                    each.launch()
                s3 = node.await_ready().client(retries=8)
                if step == 0:
                    s3.create_bucket(Bucket="bucket")
                for key, body in acknowledged.items():
                    assert s3.get_object(Bucket="bucket", Key=key)["Body"].read() == body, f"after step {step - 1}"
                is_on_flash(node)
                healthy(node, 120)
                assert "may have lost" not in node.log_text()[start:]
                if step < 7:
                    cut_during_a_move(node, everyone, disks, step, Writer(node, numbers, acknowledged))
            assert len(acknowledged) > 7
            assert Firn(node).json("verify")["problems"] == 0
        finally:
            for each in everyone:
                each.kill()
