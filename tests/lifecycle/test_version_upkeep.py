"""Repair, reclaim, verify, usage and backups with noncurrent versions and delete markers."""

import shutil
import subprocess
import time

import pytest

from harness.firn import Firn
from harness.records import flip, records_of
from harness.server import find_binary, lose

BUCKET = "versions"
SIZE = 120_000


@pytest.fixture
def own(make_server):
    server = make_server(environment={"FIRN_RECLAIM_GRACE": "1"}).start()
    s3 = server.client()
    s3.create_bucket(Bucket=BUCKET)
    s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
    return server


@pytest.fixture
def bodies(own, rng):
    """{version id: body}, oldest first, of one key that has a delete marker on top."""
    s3 = own.client()
    written = [rng.randbytes(SIZE), rng.randbytes(SIZE), b"inline"]
    versions = {s3.put_object(Bucket=BUCKET, Key="key", Body=body)["VersionId"]: body for body in written}
    s3.delete_object(Bucket=BUCKET, Key="key")
    return versions


def assert_readable(server, bodies):
    s3 = server.client()
    for version, body in bodies.items():
        assert s3.get_object(Bucket=BUCKET, Key="key", VersionId=version)["Body"].read() == body


def test_usage_counts_noncurrent_versions_and_markers(own, bodies):
    firn = Firn(own)
    (row,) = firn.json("usage")["buckets"]
    assert (row["objects"], row["bytes"], row["delete_markers"]) == (0, 0, 1)
    assert (row["noncurrent_versions"], row["noncurrent_bytes"]) == (3, sum(map(len, bodies.values())))
    head, line = firn.text("usage").split("\n\n")[1].splitlines()
    assert "DELETE MARKERS" in head
    assert line.split()[:2] == [BUCKET, "3"]


def test_noncurrent_versions_are_repaired_and_only_deleted_ones_are_reclaimed(own, bodies):
    def live_bytes():
        return sum(drive["live_bytes"] for drive in own.status()["drives"])

    before, deadline = live_bytes(), time.monotonic() + 120
    oldest = next(iter(bodies))
    own.client().delete_object(Bucket=BUCKET, Key="key", VersionId=oldest)
    del bodies[oldest]
    while live_bytes() >= before:
        assert time.monotonic() < deadline, "the deleted version was not reclaimed"
        time.sleep(0.2)

    own.stop()
    lose(own, 4)
    own.start()
    assert own.below_full_redundancy() == 1
    own.drives[4].mkdir()
    firn = Firn(own)
    firn.text("replace-drive", "5")
    firn.status_when(lambda status: status["objects_below_full_redundancy"] == 0)
    assert own.run_job("fsck")["problems"] == 0
    own.stop()
    lose(own, 0)
    lose(own, 1)
    assert_readable(own.start(), bodies)


def test_verify_names_an_unreadable_noncurrent_version(own, bodies):
    records = [record for drive in own.drives for record in records_of(drive)]
    oldest = min(record.extent for record in records)
    for record in records:
        if record.extent == oldest and record.shard < 3:
            flip(record.path, record.regions()["first payload byte"])
    (name,) = Firn(own).json("verify", code=3)["unreadable_objects"]["names"]
    assert name in [f"{BUCKET}/key (noncurrent version {version})" for version in bodies]
    assert own.status()["objects_lost"] == 1


def test_a_restored_backup_has_every_version(own, bodies):
    backup = own.root / "backup"
    own.run_job("backup", query=[("file", str(backup))])
    own.stop()
    for drive in own.drives:
        shutil.rmtree(drive / "meta", ignore_errors=True)
    done = subprocess.run([find_binary("firn"), "metadata", "restore", str(backup), "--drives", *map(str, own.drives)],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert_readable(own.start(), bodies)
    assert own.run_job("verify")["problems"] == 0
    assert own.run_job("fsck")["orphaned"]["extents"] == 0
    assert len(own.client().list_object_versions(Bucket=BUCKET)["DeleteMarkers"]) == 1
