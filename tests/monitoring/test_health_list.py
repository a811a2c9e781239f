"""The health list on one machine: its outputs, and the codes for drives, metadata and redundancy."""

import datetime
import itertools
import re
import shutil
import time

import pytest
from s3 import test_full_volume_start
from s3.test_restore_again import remove_metadata, restore
from s3.test_temporary_sets import move_drives
from s3.test_unreadable import flip_shards

from harness.backups import Directory, await_backup
from harness.cluster_faults import fill
from harness.firn import Firn
from harness.health import cleared, healthy, problems, raised
from harness.server import REPOSITORY, lose
from harness.sites import eventually

on_small_volume = test_full_volume_start.on_small_volume
SIZE = 120_000  # Too large to be stored inline.


@pytest.fixture
def own(make_server, rng):
    server = make_server(flags=["--metrics-public"]).start()
    server.client().create_bucket(Bucket="lake")
    server.client().put_object(Bucket="lake", Key="key", Body=rng.randbytes(SIZE))
    healthy(server)
    return server


def measured(server):
    """The entries of each code and severity, by the metric."""
    pattern = re.compile(r'firn_health_problems\{code="(\w+)",severity="(\w+)"\}')
    return {found.groups(): count for name, count in server.metrics().items() if (found := pattern.fullmatch(name))}


def test_every_code_has_a_section_in_the_manual_and_a_test(own):
    codes = measured(own)
    manual = (REPOSITORY / "docs/operations/health.md").read_text()
    assert set(re.findall(r"^### (\w+)\n\n(Critical|Warning)\. ", manual, re.M)) == {
        (code, severity.capitalize()) for code, severity in codes}
    tests = "".join(path.read_text() for path in (REPOSITORY / "tests").glob("*/test_*.py"))
    for call in ("raised", "cleared"):
        untested = {code for code, _ in codes} - set(re.findall(rf'\b{call}\([^,]+, "(\w+)"', tests))
        assert untested == {"invariant_violated"}, call  # Only a bug raises it.


def test_a_lost_drive_is_in_the_json_the_text_and_the_metric_until_it_is_replaced(own, rng):
    firn = Firn(own)
    assert "health    no problems\n" in firn.text("status")
    before = time.time()
    lose(own, 1)
    own.client().put_object(Bucket="lake", Key="later", Body=rng.randbytes(SIZE))
    drive = raised(own, "drive_out", "2")
    assert set(drive) == {"code", "severity", "since", "subject", "message", "remedy"}
    assert before - 1 <= datetime.datetime.fromisoformat(drive["since"]).timestamp() <= time.time()
    assert "firn replace-drive 2" in drive["remedy"]
    assert raised(own, "objects_degraded")["message"] == "2 objects are below full redundancy."
    cleared(own, "metadata_degraded")  # The drive had a copy, which another one takes over.
    listed = firn.json("status")["problems"]
    assert drive in listed, "its start stays"
    text = firn.text("status")
    assert all(each[field] in text for each in listed for field in ("code", "remedy"))
    assert drive["message"] in text and "It causes objects_degraded" in text
    assert {code: count for code, count in measured(own).items() if count} == {
        ("drive_out", "warning"): 1, ("objects_degraded", "warning"): 1}

    own.drives[1].mkdir()
    firn.text("replace-drive", "2")
    eventually(lambda: not any(measured(own).values()))  # Without a status request.
    cleared(own, "drive_out")
    cleared(own, "objects_degraded")


def test_corrupt_shards_are_listed_until_the_object_is_replaced(own):
    flip_shards(own.drives, [0, 1, 2])
    assert own.wire().get("/lake/key").status == 500
    assert raised(own, "objects_unreadable")["severity"] == "critical"
    raised(own, "repair_failing")
    assert problems(own)[0]["code"] == "objects_unreadable"
    own.client().put_object(Bucket="lake", Key="key", Body=b"rows")
    cleared(own, "objects_unreadable")
    cleared(own, "repair_failing")
    healthy(own)


def test_the_list_is_empty_only_once_the_writes_of_an_outage_are_spread(own, rng):
    own.stop()
    move_drives(own, (4, 5), away=True)
    own.start().client().put_object(Bucket="lake", Key="during", Body=rng.randbytes(SIZE))
    raised(own, "placement_at_risk", "drives")
    move_drives(own, (4, 5), away=False)
    healthy(own)
    assert all(len(set(each["drives"])) == 6 for each in own.status()["sets"])
    cleared(own, "placement_at_risk")


def test_too_many_lost_drives_reject_writes(make_server, rng):
    server = make_server(flags=["--erasure", "5+1"]).start()
    server.client().create_bucket(Bucket="lake")
    for place in (4, 5):
        lose(server, place)
        server.wire().put("/lake/key", body=rng.randbytes(SIZE))
    raised(server, "writes_rejected")
    for place in (4, 5):
        spare = server.root / f"spare{place}"  # A drive that is still open could make files in its old place.
        spare.mkdir()
        Firn(server).text("replace-drive", place + 1, spare)
    cleared(server, "writes_rejected")


def test_one_directory_is_no_problem(make_server, rng):
    server = make_server()
    server.command = lambda: [str(server.binary), "--listen", f"{server.host}:{server.port}", "--data", "data"]
    server.start().client().create_bucket(Bucket="lake")
    server.client().put_object(Bucket="lake", Key="key", Body=rng.randbytes(SIZE))
    healthy(server)


@pytest.mark.skipif(not shutil.which("unshare"), reason="no unshare")
def test_a_full_volume_is_listed_until_it_has_space(on_small_volume):
    server, volume = on_small_volume
    server.start().client().create_bucket(Bucket="lake")
    server.client().put_object(Bucket="lake", Key="key", Body=bytes(SIZE))
    healthy(server)
    fill(volume / "other-data")
    raised(server, "drive_full", "1")
    eventually(lambda: server.wire().put("/lake/small", body=bytes(16_000)).status != 200)
    raised(server, "metadata_full")
    (volume / "other-data").unlink()
    cleared(server, "drive_full")
    cleared(server, "metadata_full")


def test_a_volume_that_objects_have_nearly_filled_is_listed(on_small_volume, rng):
    server, volume = on_small_volume
    server.drives, server.flags = [server.drives[0], server.root / "large-drive"], ["--erasure", "1+1"]
    s3, body = server.start().client(), rng.randbytes(2 << 20)
    s3.create_bucket(Bucket="lake")
    (volume / "other-data").write_bytes(bytes(40 << 20))
    healthy(server)
    capacity = server.status()["drives"][0]["capacity_bytes"]
    for number in itertools.count():
        s3.put_object(Bucket="lake", Key=f"key-{number}", Body=body)
        if server.status()["drives"][0]["allocated_bytes"] > 0.92 * capacity:
            break
    raised(server, "drive_nearly_full", "1")
    (volume / "other-data").unlink()
    cleared(server, "drive_nearly_full")


def test_a_backup_that_lost_its_deleted_objects_to_a_full_volume_is_listed(on_small_volume, tmp_path):
    server, volume = on_small_volume
    server.flags = [*server.flags, "--reclaim-grace", "1"]
    s3 = server.start().client()
    s3.create_bucket(Bucket="lake")
    s3.put_object(Bucket="lake", Key="key", Body=bytes(SIZE))
    target = Directory(tmp_path / "backups")
    await_backup(target.schedule(server, "6h").restart())
    server.client().delete_object(Bucket="lake", Key="key")
    fill(volume / "other-data")
    raised(server, "drive_full")
    raised(server, "backup_not_whole")
    (volume / "other-data").unlink()
    cleared(target.schedule(server, "1s").restart(), "backup_not_whole")


def test_a_restore_is_listed_until_it_is_reconciled(own, tmp_path):
    Firn(own).text("metadata", "backup", tmp_path / "backup")
    own.stop()
    remove_metadata(own)
    assert restore(own, tmp_path / "backup").returncode == 0
    move_drives(own, [5], away=True)
    raised(own.start(), "reconciliation_pending")
    move_drives(own, [5], away=False)
    cleared(own, "reconciliation_pending")
