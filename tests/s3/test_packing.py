"""Packing of small objects on one machine: space, transparency, repacking and restores."""

import shutil
import threading

import pytest

from harness import encryption
from harness.firn import Firn
from harness.packing import (
    FLAGS,
    KIB,
    SmallObjects,
    assert_healthy,
    await_extents,
    packed,
    reconciliation,
    restart_packing,
    restore,
)
from harness.sites import contents
from harness.tier_trial import live_bytes, wait_until


@pytest.fixture
def machine(make_server):
    """It does not pack until `restart_packing`."""
    return make_server(flags=FLAGS, environment=encryption.master_keys()).start()


def pack(server, versions, extents):
    restart_packing(server)
    wait_until(lambda: packed(server) >= versions, lambda: f"{packed(server)} versions packed")
    await_extents(server, extents)


def restore_and_reconcile(server, backup):
    restore([server], backup)
    server.start()
    wait_until(lambda: reconciliation(server) == "done", server.log_tail)


def rename(server, objects, old, new):
    response = server.wire().put(f"/{objects.name}/{new}", query=[("renameObject", None)],
                                 headers={"x-amz-rename-source": f"/{objects.name}/{old}"})
    assert response.status == 200, str(response)
    objects.bodies[new] = objects.bodies.pop(old)


def test_packed_objects_take_little_space_and_an_unchanged_bucket_is_not_scanned_again(machine, rng):
    objects = SmallObjects(machine, rng)
    objects.put("key", [2 * KIB, 16 * KIB, 17_000, 64 * KIB] * 30)
    assert live_bytes(machine) > 1.8 * objects.size()
    pack(machine, 120, 1)
    assert live_bytes(machine) < 1.55 * objects.size()
    assert objects.wrong() == []
    ranged = machine.client().get_object(Bucket=objects.name, Key="key00002", Range="bytes=5000-9999")
    assert ranged["Body"].read() == objects.bodies["key00002"][5000:10000]
    assert_healthy(machine)

    def runs():
        return sum(value for name, value in machine.metrics().items()
                   if name.startswith("firn_job_runs_total") and '"pack"' in name)

    goal = runs() + 3
    wait_until(lambda: runs() >= goal, "more passes")
    assert machine.metrics()["firn_pack_scans_total"] < goal - 2
    assert packed(machine) == 120


def test_clients_see_no_change(machine, rng):
    s3 = machine.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    extras = [{}, {"Tagging": "a=b", "Metadata": {"m": "1"}}, {"ObjectLockLegalHoldStatus": "ON"},
              {"ServerSideEncryption": "AES256"}]
    for key, extra in enumerate(extras):
        for size in (3000, 100_000):
            s3.put_object(Bucket="locked", Key=str(key), Body=rng.randbytes(size), **extra)
    s3.delete_object(Bucket="locked", Key="0")

    def state():
        versions = contents(s3, "locked")
        named = [{"Bucket": "locked", "Key": each["Key"], "VersionId": each["VersionId"]}
                 for each in versions if each["Size"]]
        responses = [call(**each) for each in named for call in (s3.head_object, s3.get_object_tagging)]
        return versions, [response | {"ResponseMetadata": None} for response in responses]

    before = state()
    pack(machine, 8, 1)
    s3 = machine.client()
    assert state() == before
    assert_healthy(machine)


def test_one_command_packs_at_most_400_small_objects(machine, rng):
    objects = SmallObjects(machine, rng)
    objects.put("key", [KIB] * 800)
    pack(machine, 800, 2)
    assert machine.run_job("fsck")["extents"] == 2 and objects.wrong() == []


def test_large_tiny_and_shared_bodies_stay(machine, rng):
    objects = SmallObjects(machine, rng)
    objects.put("packed", [60_000] * 5)
    objects.put("stays", [0, 100, 129 * KIB, 60_000])
    machine.client().copy_object(Bucket=objects.name, Key="copy", CopySource=f"{objects.name}/stays00003")
    objects.bodies["copy"] = objects.bodies["stays00003"]
    restart_packing(machine)
    wait_until(lambda: packed(machine) > 0, "the pack")
    await_extents(machine, 3)
    assert packed(machine) == 5
    assert objects.wrong() == []


def test_a_scan_of_packed_objects_does_not_fill_the_body_cache(machine, rng):
    objects = SmallObjects(machine, rng)
    keys = objects.put("key", [2 * KIB] * 200)
    pack(machine, 200, 1)
    hits = 'firn_body_cache_read_bytes_total{result="hit"}'
    assert objects.wrong() == []
    assert machine.metrics()[hits] == 0
    for _ in range(3):
        assert machine.wire().get(f"/{objects.name}/{keys[0]}").body == objects.bodies[keys[0]]
    assert machine.metrics()[hits] > 0


def test_repacking_returns_the_space_of_deleted_objects(machine, rng):
    objects = SmallObjects(machine, rng)
    keys = objects.put("key", [40_000] * 60)
    pack(machine, 60, 1)
    rename(machine, objects, keys.pop(), "renamed")
    s3 = machine.client()
    s3.copy_object(Bucket=objects.name, Key="copy", CopySource=f"{objects.name}/renamed")
    upload = {"Bucket": objects.name, "Key": "range"}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    part = s3.upload_part_copy(**upload, PartNumber=1, CopySource=f"{objects.name}/{keys[0]}",
                               CopySourceRange="bytes=100-199")["CopyPartResult"]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    objects.bodies |= {"copy": objects.bodies["renamed"], "range": objects.bodies[keys[0]][100:200]}
    objects.delete(keys[:40])
    wait_until(lambda: live_bytes(machine) < 1.6 * objects.size(), "the repack")
    assert objects.wrong() == []
    assert_healthy(machine)
    objects.delete(list(objects.bodies))
    await_extents(machine, 0)
    assert_healthy(machine)


@pytest.mark.faults_only
@pytest.mark.faults
def test_one_deleted_object_leaves_its_pack_in_the_end(machine, rng):
    objects = SmallObjects(machine, rng)
    keys = objects.put("key", [100_000] * 10)
    pack(machine, 10, 1)
    before = live_bytes(machine)
    objects.delete(keys[:1])
    wait_until(lambda: live_bytes(machine) < before - 100_000, "the repack")
    assert objects.wrong() == []


def test_a_backup_from_before_packing_or_repacking_can_be_restored(machine, rng, tmp_path):
    objects = SmallObjects(machine, rng)
    kept = objects.put("kept", [2 * KIB, 17_000, 64 * KIB] * 10)
    doomed = objects.put("doomed", [100_000] * 20)
    Firn(machine).text("metadata", "backup", tmp_path / "unpacked")
    pack(machine, 50, 1)
    Firn(machine).text("metadata", "backup", tmp_path / "packed")
    backed_up = {key: objects.bodies[key] for key in kept}
    rename(machine, objects, kept[1], "renamed")
    objects.delete(doomed)
    wait_until(lambda: live_bytes(machine) < 1.6 * objects.size(), "the repack")
    machine.kill()
    shutil.rmtree(machine.drives[0])  # The pack must be decoded.
    machine.drives[0].mkdir()

    for backup in ("packed", "unpacked", "unpacked"):
        restore_and_reconcile(machine, tmp_path / backup)
        objects.bodies = backed_up | dict.fromkeys(doomed, b"")
        objects.delete(doomed)
        await_extents(machine, 1)  # The orphan sweep has run.
        assert objects.wrong() == [], backup
        machine.wait_until_whole()
        assert_healthy(machine)


def test_objects_that_are_renamed_during_the_recovery_are_recovered(machine, rng, tmp_path):
    objects = SmallObjects(machine, rng)
    keys = objects.put("key", [17_000] * 400)
    Firn(machine).text("metadata", "backup", tmp_path / "backup")
    pack(machine, 400, 2)
    restore([machine], tmp_path / "backup")
    machine.launch()

    def rename_all(share):
        wait_until(lambda: machine.health("/firn/health/ready") == 200, "the start")
        for key in share:
            # The recovery then finds the version twice in its list of copies.
            for old, new in ((key, f"a-{key}"), (f"a-{key}", f"b-{key}"), (f"b-{key}", f"a-{key}")):
                rename(machine, objects, old, new)

    threads = [threading.Thread(target=rename_all, args=(keys[first::4],)) for first in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    wait_until(lambda: reconciliation(machine) == "done", machine.log_tail)
    assert all(key.startswith("a-") for key in objects.bodies)
    assert objects.wrong() == []
    assert_healthy(machine)


def test_an_object_cannot_pose_as_a_pack(machine, rng, tmp_path):
    objects = SmallObjects(machine, rng)
    Firn(machine).text("metadata", "backup", tmp_path / "backup")
    # A pack of an unknown version would stop the reconciliation.
    body = b"FIRNPAK\r\2".ljust(8 * 4096 - 13, b"\0")
    machine.client().put_object(Bucket=objects.name, Key="key", Body=body)
    restore_and_reconcile(machine, tmp_path / "backup")
    await_extents(machine, 0)
