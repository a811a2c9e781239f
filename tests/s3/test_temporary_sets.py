"""A standalone server spreads the objects that it wrote during a drive outage over all drives again."""

import itertools
import operator
import shutil

import pytest
from s3.test_restore_again import restore_and_start

from harness.firn import Firn

BUCKET = "outage"
OUT = (4, 5)


def put(server, rng, prefix, count):
    bodies = {f"{prefix}{i}": rng.randbytes(100_000 + i) for i in range(count)}
    for key, body in bodies.items():
        server.client().put_object(Bucket=BUCKET, Key=key, Body=body)
    return bodies


def move_drives(server, places, away):
    for place in places:
        drive = server.drives[place]
        aside = drive.with_name(drive.name + "-away")
        drive.rename(aside) if away else aside.rename(drive)


def assert_readable_without(server, places, bodies):
    server.stop()
    move_drives(server, places, away=True)
    s3 = server.start().client()
    for key, body in bodies.items():
        assert s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == body, (key, places)
    server.stop()
    move_drives(server, places, away=False)
    await_full_redundancy(server.start())


def await_full_redundancy(server):
    def holds(status):
        return status["objects_below_full_redundancy"] == 0 and all(row["state"] == "in" for row in status["drives"])

    Firn(server).status_when(holds)


def live_bytes(status, places):
    return [status["drives"][place]["live_bytes"] for place in places]


@pytest.fixture
def outage(make_server, rng):
    """A running server without two drives, its objects, and the drives that hold two shards of the newer ones."""
    server = make_server(flags=["--reclaim-grace", "1"]).start()
    server.client().create_bucket(Bucket=BUCKET)
    bodies = put(server, rng, "before", 2)
    server.stop()
    move_drives(server, OUT, away=True)
    bodies |= put(server.start(), rng, "during", 5)
    drives = Firn(server).json("status")["sets"][-1]["drives"]
    doubled = sorted({drive - 1 for drive in drives if drives.count(drive) == 2})
    assert len(doubled) == 2
    return server, bodies, doubled


def test_objects_on_four_drives_count_as_below_full_redundancy(outage):
    server, bodies, _ = outage
    assert server.below_full_redundancy() == len(bodies)


@pytest.mark.parametrize("replaced", [False, True], ids=["returned", "replaced"])
def test_full_redundancy_means_that_any_two_drives_may_fail(outage, replaced, full):
    server, bodies, doubled = outage
    server.kill()
    move_drives(server, OUT, away=False)
    for place in OUT if replaced else ():
        shutil.rmtree(server.drives[place])
        server.drives[place].mkdir()
    await_full_redundancy(server.start())
    for pair in itertools.combinations(range(6), 2) if full else [doubled]:
        assert_readable_without(server, pair, bodies)


def test_a_backup_from_before_the_spreading_restores_every_object(outage, tmp_path):
    server, bodies, doubled = outage
    Firn(server).text("metadata", "backup", tmp_path / "backup")
    before = live_bytes(Firn(server).json("status"), doubled)
    server.stop()
    move_drives(server, OUT, away=False)
    await_full_redundancy(server.start())
    # Waits until the old copies of the moved shards are deleted.
    Firn(server).status_when(lambda status: all(map(operator.lt, live_bytes(status, doubled), before)))
    restore_and_start(server, tmp_path / "backup")
    await_full_redundancy(server)
    assert_readable_without(server, doubled, bodies)
