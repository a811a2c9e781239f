"""Unreadable objects show in status, metrics and scrub, whoever finds them, until they are gone or readable."""

import pytest
from s3.test_service import await_metrics

from harness.firn import Firn
from harness.records import flip, records_of
from harness.server import lose

SIZE = 120_000


@pytest.fixture
def own(make_server, rng):
    """A server with the objects `hit` and `other`."""
    server = make_server(flags=["--metrics-public"]).start()
    s3 = server.client()
    s3.create_bucket(Bucket="bkt")
    for key in ("hit", "other"):
        s3.put_object(Bucket="bkt", Key=key, Body=rng.randbytes(SIZE))
    return server


def flip_shards(drives, shards):
    """Corrupts these shards of the oldest extent. A second call restores them."""
    records = [record for drive in drives for record in records_of(drive)]
    oldest = min(record.extent for record in records)
    for record in records:
        if record.extent == oldest and record.shard in shards:
            flip(record.path, record.regions()["first payload byte"])


def counts(status):
    return status["objects_unreadable"], status["objects_lost"]


def head(firn):
    return firn.text("status").split("\n\n")[0]


def test_verify_findings_stay_across_a_restart_until_the_objects_are_gone(own):
    firn, s3 = Firn(own), own.client()
    s3.copy_object(Bucket="bkt", Key="copy", CopySource="bkt/hit")
    assert "unreadable" not in head(firn).lower()
    flip_shards(own.drives, [0, 1, 2])
    assert firn.json("verify", code=3)["unreadable_objects"]["count"] == 2
    assert "2 UNREADABLE: 2 with too few valid shards to rebuild" in head(firn)

    own.restart()
    status = firn.json("status")
    assert counts(status) == (2, 2)
    assert sorted(drive["missing_shards"] for drive in status["drives"]) == [0, 0, 0, 1, 1, 1]
    await_metrics(own, {"firn_objects_unreadable": 2, "firn_objects_lost": 2, "firn_repair_failing_extents": 1})
    firn.status_when(lambda s: s["repair"]["state"] == "stuck")
    assert "FAILING for 1 extent" in head(firn)

    s3 = own.client()
    s3.delete_object(Bucket="bkt", Key="copy")
    assert counts(firn.json("status")) == (1, 1)
    s3.put_object(Bucket="bkt", Key="hit", Body=bytes(SIZE))
    assert counts(firn.json("status")) == (0, 0)
    assert "UNREADABLE" not in head(firn) and "FAILING" not in head(firn)


def test_scrub_promises_no_repair_of_a_lost_object_and_the_count_clears_once_it_is_readable(own):
    firn = Firn(own)
    flip_shards(own.drives, [1, 3, 5])
    done = firn.run("scrub")
    assert done.returncode == 3
    assert "1 UNREADABLE" in done.stdout and "repair" not in done.stdout.lower()
    flip_shards(own.drives, [3])
    firn.run("verify")
    firn.status_when(lambda s: counts(s) == (0, 0) and s["objects_below_full_redundancy"] == 0)
    assert own.wire().get("/bkt/hit").status == 200


def test_a_failed_read_is_counted(own):
    flip_shards(own.drives, [0, 4, 5])
    assert own.wire().get("/bkt/hit").status == 500
    Firn(own).status_when(lambda s: counts(s) == (1, 1))


def test_a_failed_repair_is_counted(own):
    """The first drive loses its shard. Nothing but repair reads the two corrupt ones."""
    own.stop()
    oldest = min(record.extent for record in records_of(own.drives[0]))
    (gone,) = [record.shard for record in records_of(own.drives[0]) if record.extent == oldest]
    flip_shards(own.drives, [(gone + 1) % 6, (gone + 2) % 6])
    lose(own, 0)
    own.drives[0].mkdir()
    own.start()
    Firn(own).status_when(lambda s: counts(s) == (1, 1) and s["objects_below_full_redundancy"] == 1)
