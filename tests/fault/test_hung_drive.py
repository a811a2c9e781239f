"""A drive hangs: what is asked of it neither returns nor fails. It is put out, and everybody else goes on."""

import time

import pytest

from harness.client_threads import ClientThreads
from harness.events import eventually
from harness.failing_drives import DriveSet, Unavailable
from harness.firn import Firn
from harness.load import Load
from harness.server import FirnServer

BUCKET = "drive-hangs"
# A drive may take 20 s over one call, and what waited for it is written without it then.
PUT_OUT_SECONDS = 40
# A read that waits for the drive takes those 20 s.
READ_SECONDS_MAX = 15


class Readers(ClientThreads):
    """Read objects that are there, and note how long the slowest took."""

    def __init__(self, server, bodies):
        super().__init__(2)
        self.server, self.bodies, self.slowest, self.answered = server, bodies, 0, 0

    def loop(self, number):
        s3 = self.server.client()
        while not self.stopping.is_set():
            for key, body in self.bodies.items():
                began = time.monotonic()
                assert s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == body, key
                self.slowest = max(self.slowest, time.monotonic() - began)
                self.answered += 1
                time.sleep(0.01)


@pytest.fixture
def rig(tmp_path, request, seed, rng):
    """A server on six drives, a load that is under way, and objects that it leaves alone."""
    try:
        drives = DriveSet(tmp_path, "log", "xfs", mib=1024)
    except Unavailable as cause:
        pytest.skip(str(cause))
    server = FirnServer(tmp_path / "server", drives=drives.directories, environment={"FIRN_BODY_CACHE": "0"})
    request.node.servers = [server]
    load = Load(server, BUCKET, seed, clients=8)
    try:
        server.start().client().create_bucket(Bucket=BUCKET)
        bodies = {f"kept-{i}": rng.randbytes(200_000) for i in range(20)}
        for key, body in bodies.items():
            server.client().put_object(Bucket=BUCKET, Key=key, Body=body)
        load.start().wait_until_answered(50)
        yield server, drives.drives, load, bodies
    finally:
        server.kill()
        load.abandon()
        drives.close()
        drives.remove()


def assert_nothing_lost(server, load):
    assert load.history.verify(server.client(), BUCKET) == []
    server.wait_until_whole()
    assert server.run_job("verify")["problems"] == 0


@pytest.mark.parametrize("place", [0, 5], ids=["with_metadata", "without_metadata"])
def test_a_drive_that_hangs_holds_up_writes_only_for_a_while_and_reads_not_at_all(rig, place, tmp_path):
    server, drives, load, bodies = rig
    firn, name = Firn(server), place + 1
    readers = Readers(server, bodies)
    with drives[place].hanging():
        readers.start()
        try:
            eventually(lambda: f"drive {name} is marked out" in server.log_text(), PUT_OUT_SECONDS)
            # More than can have been under way.
            load.wait_until_answered(200)
        finally:
            readers.abandon()
        readers.join()
        assert readers.answered > len(bodies) and readers.slowest < READ_SECONDS_MAX
        # It may still write what it was told: nobody else may have it.
        assert "in use by another process" in firn.run("replace-drive", name).stderr
        if place == 5:  # Another can take its place meanwhile, but for moments when the server tries to take it back.
            (tmp_path / "spare").mkdir()
            firn.status_when(lambda _: firn.run("replace-drive", name, tmp_path / "spare").returncode == 0)
            load.wait_until_answered(50)
    if place == 0:
        # The server may take it back by itself before it is told to, or be about to.
        firn.status_when(
            lambda s: s["drives"][place]["state"] == "in" or firn.run("replace-drive", name).returncode == 0)
        load.wait_until_answered(50)
    load.stop()
    assert_nothing_lost(server, load)


def test_a_server_can_be_stopped_while_a_drive_hangs(rig):
    server, drives, load, _ = rig
    with drives[1].hanging():
        time.sleep(1)
        server.ask_to_stop()
        deadline = time.monotonic() + 60  # As service managers wait.
        while " stopped" not in server.log_text():
            assert time.monotonic() < deadline, "it does not end"
            time.sleep(0.1)
        assert server.health("/firn/health/live") is None
    # The kernel lets nobody end who waits for a drive.
    assert server.process.wait(30) == 0
    load.abandon()
    server.start()
    assert_nothing_lost(server, load)
