"""Bucket backups under damage at the target, a stolen key, crashes, time and size."""

import collections
import concurrent.futures
import contextlib
import datetime
import json
import time
import types

import botocore.exceptions
import pytest

from harness import backups, health, other_stores, records, replication_stores, tiers
from harness.bucket_backups import OWN, Backup, expiry, failures, keys_of, narrow_policy, state_of, versions_of
from harness.catalog import Rest
from harness.fast_clock import FastClock
from harness.identities import make_user
from harness.imports import with_body
from harness.sites import eventually
from harness.table_writer import TableWriter
from harness.tier_proxy import TierProxy, s3_error

source, remote, empty = replication_stores.source, replication_stores.remote, replication_stores.empty


def delete_for_good(backup, prefix):
    for entry in versions_of(backup.remote_s3, backup.bucket, prefix):
        backup.remote_s3.delete_object(Bucket=backup.bucket, Key=entry["Key"], VersionId=entry["VersionId"])


def test_verify_and_restore_fail_for_a_missing_a_changed_and_a_truncated_file(source, remote, empty, rng):
    with TierProxy(remote) as proxy:
        backup = Backup(source, remote, url=proxy.url)
        for key in "missing", "changed", "truncated", "whole":
            backup.put(key, rng.randbytes(50_000))
        backup.add(interval="1h")
        delete_for_good(backup, "missing")

        def damage(request):
            answer = proxy.wire.send(request.method, request.target, request.headers, request.body)
            if request.path.endswith("/changed") and request.method == "GET":
                return with_body(answer, bytes([answer.body[0] ^ 1]) + answer.body[1:])
            if request.path.endswith("/truncated"):
                answer.body, answer.headers["content-length"] = answer.body[:49_000], 49_000
            if "versions" in request.target:
                before, key, rest = answer.body.partition(b"<Key>truncated</Key>")
                return with_body(answer, before + key + rest.replace(b"50000", b"49000", 1))
            return answer

        proxy.script = damage
        assert sorted(failures(backup.verify(code=3))) == ["missing", "truncated"]
        assert sorted(failures(backup.verify("--deep", code=3))) == ["changed", "missing", "truncated"]
        assert sorted(failures(backup.restore(empty, code=3))) == ["changed", "missing", "truncated"]
        assert keys_of(empty.client(), backup.bucket) == ["whole"]
        backup.firn().text("backup", "remove", backup.bucket)


@pytest.mark.parametrize("lost", ["a", f"{OWN}index/", OWN])
def test_a_comparison_repairs_what_the_target_has_lost_or_gained(source, remote, empty, lost):
    backup = Backup(source, remote)
    for key in "a", "b", "c":
        backup.put(key)
    backup.add()
    delete_for_good(backup, lost)
    backup.remote_s3.put_object(Bucket=backup.bucket, Key="stray")
    backup.remote_s3.delete_object(Bucket=backup.bucket, Key="b")
    backup.add()
    assert backup.restored_state(empty) == state_of(backup.s3, backup.bucket)
    assert [key for key in keys_of(backup.remote_s3, backup.bucket) if not key.startswith(OWN)] == ["a", "b", "c"]
    backup.firn().text("backup", "remove", backup.bucket)


def test_every_point_survives_the_theft_of_both_keys(source, remote, empty):
    backup = Backup(source, remote, ObjectLockEnabledForBucket=True)
    s3, bucket = backup.remote_s3, backup.bucket
    lock = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 30}}}
    s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=lock)
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=expiry(30))
    backup.key = make_user(remote, narrow_policy(bucket))
    assert not [warning for warning in backup.add()["warnings"] if "thief" in warning]
    expected = {}
    for number in range(3):
        backup.put("changing", str(number).encode())
        backup.put(f"added-{number}")
        expected[backup.next_point()] = state_of(backup.s3, bucket)
    time.sleep(1.1)  # The target's times have whole seconds.

    for key in keys_of(backup.s3, bucket):
        backup.put(key, b"ransom")
    backup.add("--keep", "1d")
    backup.firn().text("backup", "remove", bucket)
    thief = backup.key.s3
    for entry in versions_of(thief, bucket):
        with pytest.raises(botocore.exceptions.ClientError):
            thief.delete_object(Bucket=bucket, Key=entry["Key"], VersionId=entry["VersionId"])
        thief.put_object(Bucket=bucket, Key=entry["Key"], Body=b"ransom")
        thief.delete_object(Bucket=bucket, Key=entry["Key"])
    with pytest.raises(botocore.exceptions.ClientError):
        thief.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=expiry(1))
    forged = [datetime.datetime.fromisoformat(min(expected)) + datetime.timedelta(milliseconds=1),
              datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)]
    for each in forged:
        thief.put_object(Bucket=bucket, Key=f"{OWN}points/{each.strftime('%Y%m%dT%H%M%S.%f')[:-3]}Z.json", Body=b"{}")

    listed = backup.points(empty)
    assert set(expected) < set(listed) and not set(forged) & set(map(datetime.datetime.fromisoformat, listed))
    for point, state in expected.items():
        assert backup.restored_state(empty, "--at", point) == state


def test_an_outage_blocks_no_writer_and_a_rejected_key_no_other(source, remote, empty):
    with TierProxy(remote) as proxy:
        backup = Backup(source, remote, url=proxy.url)
        backup.add()
        proxy.script = lambda request: s3_error(503, "ServiceUnavailable")
        for key in "good", "bad":
            backup.put(key)
        health.raised(source, "bucket_backup_failing", backup.bucket)
        proxy.script = lambda request: s3_error(400, "InvalidObjectName") if request.path.endswith("/bad") else None
        assert "bad" in health.raised(source, "bucket_backup_incomplete", backup.bucket)["message"]
        assert list(failures(backup.verify(code=3))) == ["bad"]
        proxy.script = lambda request: None
        backup.add()
        health.cleared(source, "bucket_backup_incomplete")
        assert backup.restored_state(empty) == state_of(backup.s3, backup.bucket)
        backup.firn().text("backup", "remove", backup.bucket)


def test_points_are_prefixes_of_the_writes_while_leaders_are_killed(make_cluster, remote, empty):
    """One writer numbers its objects, and deletes each after ten more. A point must be a state in between."""
    cluster = make_cluster().start()
    backup = Backup(cluster.nodes[0], remote)
    backup.add()
    number = 0
    for _ in range(3):
        leader = cluster.leader()
        backup.source = next(node for node in cluster.nodes if node is not leader)
        backup.s3 = backup.source.client(retries=20)
        for step in range(120):
            backup.put(f"{number:05}", bytes(20_000))
            if number >= 10:
                backup.s3.delete_object(Bucket=backup.bucket, Key=f"{number - 10:05}")
            number += 1
            if step == 80:
                leader.kill()
        leader.start()
        cluster.wait_until_whole()
    backup.next_point()
    points = backup.points()
    assert len(points) > 4
    for point in points:
        numbers = sorted(map(int, backup.restored_state(empty, "--at", point)))
        if numbers:
            assert numbers == list(range(numbers[0], numbers[-1] + 1)), point
            assert len(numbers) in (10, 11) or numbers[0] == 0, point
    assert numbers[-1] == number - 1


def test_a_restore_replaces_an_object_whose_shards_are_lost(make_server, remote, rng):
    server = make_server().start()
    backup, body = Backup(server, remote), rng.randbytes(2 << 20)
    backup.put("lost", body)
    backup.add(interval="1h")
    server.stop()
    for shards in records.by_extent_stripe(server.drives).values():
        for record in list(shards.values())[:3]:
            records.flip(record.path, record.regions()["stripe"])
    server.start()
    assert "cannot be read" in backup.restore(server, code=3)["differences"][0]["reason"]
    backup.restore(server, "--overwrite")
    assert backup.s3.get_object(Bucket=backup.bucket, Key="lost")["Body"].read() == body


def test_a_restore_replaces_an_object_that_its_tier_has_lost(make_server, source, remote, rng):
    server = make_server(flags=["--lifecycle-day", "1", "--body-cache", "0"]).start()
    tier = tiers.Tier(source).add(server)
    backup, body = Backup(server, remote), rng.randbytes(2 << 20)
    backup.put("lost", body)
    backup.s3.put_bucket_lifecycle_configuration(
        Bucket=backup.bucket, LifecycleConfiguration={"Rules": [tiers.transition_rule(tier.name)]})
    tiers.await_tiered(server, backup.bucket, 1)
    backup.s3.delete_bucket_lifecycle(Bucket=backup.bucket)
    backup.add(interval="1h")
    for key in tier.objects():
        source.client().delete_object(Bucket=tier.bucket, Key=key)
    backup.restore(server, "--overwrite")
    assert backup.s3.get_object(Bucket=backup.bucket, Key="lost")["Body"].read() == body


def test_the_newest_point_has_what_a_metadata_restore_lost(make_server, remote, tmp_path):
    server = make_server().start()
    backup = Backup(server, remote)
    backup.put("changed")
    backup.add()
    backup.put("pending")
    backup.firn().text("metadata", "backup", tmp_path / "metadata")
    for key in "changed", "new":
        backup.put(key, b"later")
    point, state = backup.next_point(), state_of(backup.s3, backup.bucket)
    backups.lose_metadata(server)
    assert backups.restore(server, tmp_path / "metadata").returncode == 0
    server.start()
    backup.put("pending")
    assert "deletion pause" in health.raised(server, "bucket_backup_failing", backup.bucket)["message"]
    time.sleep(3)  # Three intervals.
    assert backup.points()[-1] == point
    backup.restore(server, "--overwrite")
    backup.firn().text("deletion", "resume")
    backup.next_point()
    for key in "changed", "new":
        assert state_of(backup.s3, backup.bucket)[key] == state[key]
    backup.verify("--deep")


def test_a_gap_in_the_change_log_is_closed_before_the_next_point(make_server, remote, empty):
    server = make_server(flags=["--change-log-age", "1s"]).start()
    with TierProxy(remote) as proxy:
        backup = Backup(server, remote, url=proxy.url)
        for key in "deleted", "changed", "same":
            backup.put(key)
        backup.add()
        proxy.script = lambda request: s3_error(503, "ServiceUnavailable")
        backup.s3.delete_object(Bucket=backup.bucket, Key="deleted")
        backup.put("changed", b"new")
        eventually(lambda: not backup.status()["complete"], explain=backup.status)
        proxy.script = lambda request: None
        eventually(lambda: backup.status()["settled"], explain=backup.status)
        assert backup.restored_state(empty) == state_of(backup.s3, backup.bucket)
    assert len(versions_of(backup.remote_s3, backup.bucket, "same")) == 1


def test_a_backup_that_falls_behind_is_listed_and_has_an_age_metric(make_server, tmp_path):
    clock = FastClock(tmp_path)
    server, target = (make_server(name, flags=["--metrics-public"], environment=clock.environment).start()
                      for name in ("source", "target"))
    with clock.signing():
        backup = Backup(server, target)
        backup.firn = lambda _=None: with_clock(Backup.firn(backup), clock)
        backup.add(interval="1h")
        target.suspend()
        backup.put("late")
        clock.advance(2 * 3600)
        assert "behind" in health.raised(server, "bucket_backup_lagging", backup.bucket)["message"]
        assert server.metrics()[f'firn_bucket_backup_age_seconds{{bucket="{backup.bucket}"}}'] >= 7200
        backup.firn().text("backup", "remove", backup.bucket)
        health.cleared(server, "bucket_backup_lagging")


def with_clock(firn, clock):
    firn.environment |= clock.environment
    return firn


@pytest.mark.faults_only
def test_the_space_at_the_target_is_flat_over_400_days(make_server, rng):
    """The target expires on its own. Its day is a second, so that 30 days pass in 30 s."""
    server = make_server("source").start()
    target = make_server("target", flags=["--lifecycle-day", "1s"]).start()
    backup = Backup(server, target)
    backup.add()
    started, sizes = time.monotonic(), {}
    while (day := int(time.monotonic() - started)) < 400:
        backup.put(f"day-{day}", rng.randbytes(100_000))
        backup.put("summary", rng.randbytes(50_000))
        for key in keys_of(backup.s3, backup.bucket, "day-"):
            if int(key[4:]) < day - 20:
                backup.s3.delete_object(Bucket=backup.bucket, Key=key)
        if day % 10 == 0:
            versions = versions_of(backup.remote_s3, backup.bucket)
            sizes[day] = sum(entry.get("Size", 0) for entry in versions), len(versions)
        time.sleep(1 - (time.monotonic() - started) % 1)
    early, late = ([max(size[i] for day, size in sizes.items() if first <= day < first + 100) for i in (0, 1)]
                   for first in (100, 300))
    print(f"most bytes and versions in days 100 to 199: {early}; in days 300 to 399: {late}")
    assert late[0] < 1.2 * early[0] and late[1] < 1.2 * early[1]
    backup.verify("--deep")


@pytest.mark.faults_only
def test_a_stream_costs_its_data_files_and_manifests_once(make_server, remote, rng):
    """An hour of a commit every 10 s, with automatic compaction and the default interval, 20 times faster."""
    server = make_server(flags=["--metrics-public", "--table-maintenance", "auto", "--table-delay", "1s"]).start()
    backup = Backup(server, remote)
    Rest(server, backup.bucket).create_namespace("db")
    backup.firn().text("table", "policy", backup.bucket, "--managed")
    backup.add(interval="15s")
    table, appended, started = TableWriter(server, backup.bucket).create(), 0, time.monotonic()
    for commit in range(360):
        rows = [{"id": 1000 * commit + row, "region": "eu", "value": rng.randbytes(1000).hex()} for row in range(200)]
        table.refresh()
        file = table.data_file(rows)
        table.commit([file])
        appended += file.fields["file_size_in_bytes"]
        time.sleep(max(0, started + commit / 2 - time.monotonic()))
    backup.next_point()
    table.refresh()
    assert any(each["summary"]["operation"] == "replace" for each in table.metadata["snapshots"])
    sent = server.metrics()[f'firn_bucket_backup_sent_bytes_total{{bucket="{backup.bucket}"}}']
    sizes = collections.Counter()
    for entry in versions_of(backup.s3, backup.bucket):
        sizes[entry["Key"].rpartition(".")[2]] += entry["Size"]
    print(f"{appended / 360:.0f} bytes a commit; for each, {sent / appended:.2f} bytes sent, and in the bucket",
          {suffix: round(size / appended, 2) for suffix, size in sizes.items()})
    assert appended < sent <= 1.05 * (sizes["parquet"] + sizes["avro"])


def fill(backup, count):
    def put_range(first):
        wire = backup.source.wire()
        for number in range(first, count, 8):
            assert wire.put(f"/{backup.bucket}/{number % 97}/{number}", body=b"%d" % number).status == 200

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(put_range, range(8)))


def requests_at(server):
    return sum(value for name, value in server.metrics().items() if name.startswith("firn_s3_requests_total"))


@pytest.mark.faults_only
def test_a_killed_restore_continues_and_its_cost_follows_its_size(make_server):
    server, target = make_server("source").start(), make_server("target", flags=["--metrics-public"]).start()
    costs = []
    for count in 10_000, 100_000:
        backup = Backup(server, target)
        fill(backup, count)
        backup.firn().json("backup", "add", backup.bucket, *backup.target)
        eventually(lambda: backup.status()["settled"], 900, backup.status)  # noqa: B023
        restored = make_server(f"restored-{count}").start()
        firn, before = backup.firn(restored), requests_at(target)
        words = ["backup", "restore", backup.bucket, *backup.target, "--json"]
        running = firn.start(*words)
        eventually(lambda: firn.json("usage")["objects"] > count // 2, 900)  # noqa: B023
        peak = int(restored.process_status("VmHWM"))
        restored.kill()
        assert running.wait(60) == 1
        restored.start()
        kept = firn.json("usage")["objects"]
        done = firn.run(*words, seconds=900)
        assert done.returncode == 0 and json.loads(done.stdout)["buckets"][0]["copied_versions"] == count - kept < count
        assert firn.json("usage")["objects"] == count
        assert restored.client().get_object(Bucket=backup.bucket, Key="3/9994")["Body"].read() == b"9994"
        costs.append(types.SimpleNamespace(requests=requests_at(target) - before,
                                           memory=max(peak, int(restored.process_status("VmHWM")))))
        restored.kill()
    print(costs)
    assert costs[1].requests <= 12 * costs[0].requests and costs[1].memory <= 2 * costs[0].memory


@pytest.mark.faults_only
@pytest.mark.parametrize("kind", ["ceph", "seaweedfs", "minio"])
def test_other_stores_hold_a_backup(source, empty, tmp_path, kind):
    store = tiers.remote_store(kind, tmp_path) if kind == "minio" else other_stores.make_store(kind, tmp_path)
    with contextlib.ExitStack() as stack:
        stack.callback(store.kill)
        store.start()
        other_stores.await_writes(store)
        backup = Backup(source, store)
        stack.callback(backup.firn().run, "backup", "remove", backup.bucket)
        for key in "t/a", "t-1/a", "t.x", "deleted", "t/", "/t.x", "t//a":
            backup.put(key)
        first, before = backup.add()["backup"]["newest_point"], state_of(backup.s3, backup.bucket)
        backup.put("t/a", bytes(300_000))
        backup.s3.delete_object(Bucket=backup.bucket, Key="deleted")
        backup.next_point()
        backup.add()
        assert len(versions_of(backup.remote_s3, backup.bucket, "t.x")) == 1
        backup.verify("--at", first, "--deep")
        backup.verify()
        assert backup.restored_state(empty, "--at", first) == before
        assert backup.restored_state(empty) == state_of(backup.s3, backup.bucket)
