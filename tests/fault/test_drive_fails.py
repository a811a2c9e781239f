"""A drive fails while clients write: they go on, nothing acknowledged is lost, and the drive is left out."""

import time

import pytest

from harness.failing_drives import DriveSet, Unavailable, remount
from harness.load import Load
from harness.server import FirnServer


BUCKET = "drive-fails"


@pytest.fixture
def make_rig(tmp_path, request):
    """A server on six drives of a model, running, and a load that has not begun."""
    cleanups = []

    def make(model, seed):
        try:
            drives = DriveSet(tmp_path, model, "xfs", mib=1024)
        except Unavailable as cause:
            pytest.skip(str(cause))
        server = FirnServer(tmp_path / "server", drives=drives.directories, environment={"FIRN_BODY_CACHE": "0"})
        cleanups.extend([server.kill, drives.close, drives.remove])
        request.node.servers = [server]
        server.start()
        server.client().create_bucket(Bucket=BUCKET)
        return server, drives.drives, Load(server, BUCKET, seed)

    yield make
    for cleanup in cleanups:
        cleanup()


def assert_nothing_lost(server, load):
    assert load.history.verify(server.client(), BUCKET) == []
    assert load.history.verify_listing(server.client(), BUCKET) == []


def assert_becomes_whole(server):
    server.wait_until_whole()
    assert server.run_job("verify")["problems"] == 0


def test_drives_may_fail_one_after_another_under_load(make_rig, seed):
    server, drives, load = make_rig("log", seed)
    load.start()
    try:
        load.wait_until_answered(50)
        for place in (2, 5):
            drives[place].cut()
            load.wait_until_answered(100)
    finally:
        load.stop()
    assert_nothing_lost(server, load)
    assert "drive 3 is marked out" in server.log_text()
    assert "drive 6 is marked out" in server.log_text()
    server.kill()
    for place in (2, 5):
        drives[place].detach()
    server.start()
    assert_nothing_lost(server, load)
    server.kill()
    for place in (2, 5):
        drives[place].attach()
    server.start()
    assert_becomes_whole(server)
    # What was written on four drives has two shards on some of them: one more may go.
    drives[0].cut()
    assert_nothing_lost(server, load)


def test_a_drive_that_failed_may_come_back(make_rig, seed):
    server, drives, load = make_rig("log", seed)
    load.start()
    load.wait_until_answered(30)
    drives[1].cut()
    load.wait_until_answered(100)
    server.kill()
    load.join()
    remount([drives[1]])
    server.start()
    assert_nothing_lost(server, load)
    load.start()
    load.wait_until_answered(50)
    load.stop()
    assert_nothing_lost(server, load)
    assert_becomes_whole(server)


def test_three_failed_drives_are_answered_with_errors_never_with_wrong_bytes(make_rig, seed):
    server, drives, load = make_rig("log", seed)
    load.start()
    load.wait_until_answered(60)
    for place in (0, 2, 4):
        drives[place].cut()
    time.sleep(1)
    load.stop()
    for key, seen in load.history.verify(server.client(), BUCKET):
        assert seen not in ("lost", "changed or brought back"), key


def test_with_two_drives_left_nothing_is_acknowledged(make_rig, rng):
    server, drives, _ = make_rig("log", 0)
    wire, body, kept = server.wire(), rng.randbytes(200_000), []
    for place in (5, 3, 1, 0):
        drives[place].cut()
        for key, content in ((f"striped-{place}", body), (f"inline-{place}", body[:500])):
            # The write that meets the failure may be lost with it; once the drive is known to be out, writes succeed.
            statuses = [wire.put(f"/{BUCKET}/{key}", body=content).status for _ in range(3)]
            assert set(statuses) <= {200, 503}, statuses
            if place in (5, 3):
                assert statuses[-1] == 200, "two of six may fail"
            if place == 0:
                assert 200 not in statuses, "acknowledged on two drives"
            if 200 in statuses:
                kept.append((key, content))
    for key, content in (("striped", body), ("inline", b"small")):
        answer = wire.put(f"/{BUCKET}/{key}", body=content)
        assert (answer.status, answer.code) == (503, "ServiceUnavailable")
    server.kill()
    remount(drives)
    server.start()
    for key, content in kept:
        assert server.client().get_object(Bucket=BUCKET, Key=key)["Body"].read() == content, key


def test_reads_that_fail_on_two_drives_are_made_up_for(make_rig, seed):
    server, drives, load = make_rig("error", seed)
    load.start()
    load.wait_until_answered(80)
    load.stop()
    server.kill()
    remount(drives)
    server.start()
    for place in (1, 4):
        drives[place].fail("pread")
    assert_nothing_lost(server, load)
    assert "Input/output error" in server.log_text(), "no read has failed"
    load.start()
    load.wait_until_answered(50)
    load.stop()
    assert_nothing_lost(server, load)
    for place in (1, 4):
        drives[place].heal()
    server.kill()
    remount(drives)
    server.start()
    assert_nothing_lost(server, load)
    assert_becomes_whole(server)


def test_writes_that_fail_put_a_drive_out_and_lose_nothing(make_rig, seed):
    server, drives, load = make_rig("error", seed)
    load.start()
    load.wait_until_answered(50)
    for place in (0, 3):
        drives[place].fail("pwrite")
        load.wait_until_answered(60)
    load.stop()
    assert "drive 1 is marked out" in server.log_text()
    assert "drive 4 is marked out" in server.log_text()
    assert_nothing_lost(server, load)
    server.kill()
    for place in (0, 3):
        drives[place].heal()
    remount(drives)
    server.start()
    assert_nothing_lost(server, load)
    assert_becomes_whole(server)
