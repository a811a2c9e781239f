"""Expiry and transitions on servers whose day lasts one second."""

import concurrent.futures
import datetime
import pathlib
import shutil
import time
import uuid

import pytest

from harness import tiers
from harness.clocks import DAY, move_clock
from harness.cluster import clock_of
from harness.firn import Firn
from harness.lifecycle_rules import (
    PAST,
    SHORT_DAY,
    await_days,
    await_equal,
    await_indexed,
    keys_of,
    put_rules,
    rule,
)
from harness.server import FirnServer

make_tier = tiers.make_tier


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    started = FirnServer(tmp_path_factory.mktemp("lifecycle"), flags=SHORT_DAY).start()
    yield started
    verified = Firn(started).run("verify")
    code = started.stop()
    log = started.log_tail()
    shutil.rmtree(started.root, ignore_errors=True)
    assert (verified.returncode, code) == (0, 0), (verified, log)


@pytest.fixture(scope="module")
def s3(server):
    return server.client()


def new_bucket(s3, **options):
    name = f"t-{uuid.uuid4().hex[:20]}"
    s3.create_bucket(Bucket=name, **options)
    return name


def put(s3, bucket, key, body=b"x", **more):
    return s3.put_object(Bucket=bucket, Key=key, Body=body, **more).get("VersionId")


def put_many(server, bucket, keys):
    wire = server.wire()
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert set(pool.map(lambda key: wire.put(f"/{bucket}/{key}", b"x").status, keys)) == {200}


def history(s3, bucket, prefix=""):
    """The ids of the versions, and the keys of the delete markers."""
    page = s3.list_object_versions(Bucket=bucket, Prefix=prefix)
    return [each["VersionId"] for each in page.get("Versions", [])], [
        each["Key"] for each in page.get("DeleteMarkers", [])
    ]


def set_versioning(s3, bucket, status="Enabled"):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})


def test_objects_and_uploads_expire_by_prefix_tag_and_size(server, s3, bucket):
    def write(age):
        for key in (f"logs/{age}", f"kept/{age}", f"sized/small-{age}"):
            put(s3, bucket, key)
            s3.create_multipart_upload(Bucket=bucket, Key=key)
        put(s3, bucket, f"sized/large-{age}", b"x" * 20_000)
        put(s3, bucket, f"tagged-{age}", Tagging="tmp=yes&other=1")

    def uploads():
        return [each["Key"] for each in s3.list_multipart_uploads(Bucket=bucket)["Uploads"]]

    write("before")
    put_rules(s3, bucket,
              rule("logs", "logs/", Expiration={"Days": 1}, AbortIncompleteMultipartUpload={"DaysAfterInitiation": 1}),
              rule("large", Filter={"And": {"Prefix": "sized/", "ObjectSizeGreaterThan": 1}}, Expiration={"Days": 1}),
              rule("tag", Filter={"Tag": {"Key": "tmp", "Value": "yes"}}, Expiration={"Days": 1}),
              rule("off", Status="Disabled", Expiration={"Days": 1}))
    await_indexed(server, bucket)
    write("after")
    kept = ["kept/after", "kept/before", "sized/small-after", "sized/small-before"]
    await_equal(lambda: (keys_of(s3, bucket), uploads()), (kept, kept))

    s3.put_object_tagging(Bucket=bucket, Key=kept[0], Tagging={"TagSet": [{"Key": "tmp", "Value": "yes"}]})
    s3.rename_object(Bucket=bucket, Key="logs/renamed", RenameSource=f"/{bucket}/{kept[1]}")
    await_equal(lambda: keys_of(s3, bucket), kept[2:])


def test_an_object_never_expires_before_its_days_are_over(s3, bucket):
    """The index still holds the time of the first write."""
    put_rules(s3, bucket, rule("all", Expiration={"Days": 2}))
    put(s3, bucket, "key")
    time.sleep(1.1)
    written = time.time()
    put(s3, bucket, "key")
    await_equal(lambda: keys_of(s3, bucket), [])
    assert time.time() >= int(written) + 3


def test_a_replaced_or_deleted_rule_expires_nothing_more(server, s3):
    buckets = [new_bucket(s3) for _ in range(2)]
    for bucket in buckets:
        put_rules(s3, bucket, rule("all", Expiration={"Days": 2}))
        put(s3, bucket, "key")
        await_indexed(server, bucket)
    put_rules(s3, buckets[0], rule("all", Expiration={"Days": 1000}))
    s3.delete_bucket_lifecycle(Bucket=buckets[1])
    left = [keys_of(s3, bucket) for bucket in buckets]
    await_days(s3, "clock-of-rules", 2)
    assert [keys_of(s3, bucket) for bucket in buckets] == left


def test_versions_become_noncurrent_then_expire_and_their_marker_follows(server, s3, bucket):
    put(s3, bucket, "gone/null")
    set_versioning(s3, bucket)
    put_rules(
        s3,
        bucket,
        rule("gone", "gone/", Expiration={"Days": 1}, NoncurrentVersionExpiration={"NoncurrentDays": 1}),
        rule("hidden", "hidden/", Expiration={"Days": 1}),
        rule("few", "few/", NoncurrentVersionExpiration={"NoncurrentDays": 1, "NewerNoncurrentVersions": 2}),
        rule("markers", "markers/", Expiration={"ExpiredObjectDeleteMarker": True}),
    )
    put(s3, bucket, "gone/a")
    hidden = put(s3, bucket, "hidden/a")
    few = [put(s3, bucket, "few/a") for _ in range(5)]
    covered = put(s3, bucket, "markers/a")
    for key in ("markers/a", "markers/alone"):
        s3.delete_object(Bucket=bucket, Key=key)
    await_equal(lambda: history(s3, bucket), ([*few[:1:-1], hidden, covered], ["hidden/a", "markers/a"]))

    few.append(put(s3, bucket, "few/a"))
    s3.delete_object(Bucket=bucket, Key="markers/a", VersionId=covered)
    await_equal(lambda: history(s3, bucket), ([*few[:2:-1], hidden], ["hidden/a"]))


def test_keeping_the_newest_versions_costs_apply_about_as_much_as_keeping_none(server, s3):
    def apply_seconds():
        threads = pathlib.Path(f"/proc/{server.process.pid}/task").iterdir()
        return sum(int((each / "schedstat").read_text().split()[0]) for each in threads
                   if "apply" in (each / "comm").read_text()) / 1e9

    costs = []
    for limit in ({}, {"NewerNoncurrentVersions": 1}):
        bucket = new_bucket(s3)
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        for _ in range(4):  # Delete markers are the cheapest versions to make.
            s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "state"}] * 1000, "Quiet": True})
        before = apply_seconds()
        put_rules(s3, bucket, rule("old", NoncurrentVersionExpiration={"NoncurrentDays": 1} | limit))
        await_equal(lambda name=bucket: Firn(server).json("usage", name)["buckets"][0]["delete_markers"] <= 2, True)
        costs.append(apply_seconds() - before)
    assert costs[1] < 5 * costs[0], costs


def test_a_locked_version_waits_without_retries_and_holds_up_no_other(server, s3):
    bucket = new_bucket(s3, ObjectLockEnabledForBucket=True)
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    held = put(s3, bucket, "key", ObjectLockLegalHoldStatus="ON")
    retained = put(s3, bucket, "key", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=until)
    put(s3, bucket, "key")
    current = put(s3, bucket, "key")
    retries = server.metrics()["firn_lifecycle_retries_total"]
    put_rules(s3, bucket, rule("old", NoncurrentVersionExpiration={"NoncurrentDays": 1}))
    await_equal(lambda: history(s3, bucket)[0], [current, retained, held])
    s3.put_object_legal_hold(Bucket=bucket, Key="key", VersionId=held, LegalHold={"Status": "OFF"})
    await_equal(lambda: history(s3, bucket)[0], [current, retained])
    assert server.metrics()["firn_lifecycle_retries_total"] == retries


def test_a_new_rule_scans_once_and_then_only_due_objects_are_read(make_server, full):
    count = 10_000 if full else 1100
    server = make_server(flags=SHORT_DAY).start()
    s3 = server.client()
    bucket = new_bucket(s3)
    put_many(server, bucket, [f"kept/{n}" for n in range(count)])
    put_rules(s3, bucket, rule("all", Expiration={"Days": 100_000}), rule("due", "due/", Expiration={"Days": 1}))
    await_indexed(server, bucket)
    assert Firn(server).json("lifecycle", "check", bucket)["scan"]["scanned_versions"] == count

    s3 = server.restart().client()
    put_many(server, bucket, [f"due/{n}" for n in range(50)])
    await_equal(lambda: server.metrics()['firn_lifecycle_actions_total{action="expire_current"}'], 50)
    metrics = server.metrics()
    assert metrics.get("firn_lifecycle_scanned_total", 0) == 0
    assert 50 <= metrics["firn_lifecycle_evaluated_total"] <= metrics["firn_lifecycle_due_keys_total"] <= 100
    assert Firn(server).json("usage", bucket)["objects"] == count


@pytest.mark.faults
def test_kill_9_loses_no_due_object_and_expires_no_other(make_server, rng, full):
    server = make_server(flags=SHORT_DAY).start()
    bucket = new_bucket(server.client())
    kept = []
    for number in range(10 if full else 2):
        kept += [f"{number:02}/kept/{n:03}" for n in range(100)]
        put_many(server, bucket, kept[-100:] + [f"{number:02}/due/{n}" for n in range(100)])
        put_rules(
            server.client(), bucket, *(rule(f"r{n}", f"{n:02}/due/", Expiration={"Days": 1}) for n in range(number + 1))
        )
        time.sleep(rng.choice([0, rng.random() / 10, rng.random() * 2]))
        server.restart()
    s3 = server.client()
    await_equal(lambda: keys_of(s3, bucket), kept)
    Firn(server).text("verify")


@pytest.mark.faults_only
def test_a_clock_that_jumps_ahead_pauses_expiry_until_it_is_set_back(make_server, tmp_path):
    def expiry_runs():
        return sum(value for name, value in server.metrics().items()
                   if name.startswith("firn_job_runs_total") and "lifecycle-expiry" in name)

    clock = tmp_path / "clock"
    clock.write_text("+0s")
    server = make_server(flags=["--metrics-public"], environment=clock_of(clock)).start()
    s3 = server.client()
    bucket = new_bucket(s3)
    put(s3, bucket, "key")
    put_rules(s3, bucket, rule("all", Expiration={"Days": 1}))
    await_indexed(server, bucket)
    move_clock(clock, 30 * DAY, server)
    await_equal(lambda: server.metrics()["firn_lifecycle_paused"], 1)
    assert "Check the system time" in server.log_text()
    before = expiry_runs()
    await_equal(lambda: expiry_runs() > before, True)
    move_clock(clock, 0, server)
    assert keys_of(s3, bucket) == ["key"]
    assert not Firn(server).json("lifecycle", "check", bucket)["paused"]


def classes(s3, bucket):
    return [each["StorageClass"] for each in s3.list_object_versions(Bucket=bucket).get("Versions", [])]


def test_a_hanging_tier_holds_up_neither_expiry_nor_other_tiers(make_server, make_tier):
    server = make_server(flags=SHORT_DAY).start()
    s3 = server.client()
    slow = make_tier(name="SLOW").add(server)
    make_tier(name="FAST").add(server)
    slow.hang()
    waiting = [new_bucket(s3) for _ in range(10)]
    for bucket in waiting:
        put(s3, bucket, "moves")
        put(s3, bucket, "tmp/expires")
        put_rules(s3, bucket, tiers.transition_rule("SLOW", "moves"), rule("tmp", "tmp/", Expiration={"Days": 1}))

    other = new_bucket(s3)
    set_versioning(s3, other)
    put_rules(s3, other, rule("old", NoncurrentVersionTransitions=[{"NoncurrentDays": 1, "StorageClass": "FAST"}]))
    _, moved, _ = (put(s3, other, "key", body) for body in (b"", b"moved", b"current"))
    await_equal(lambda: classes(s3, other), ["STANDARD", "FAST", "STANDARD"])
    await_equal(lambda: [classes(s3, bucket) for bucket in waiting], [["STANDARD"]] * 10)
    assert s3.get_object(Bucket=other, Key="key", VersionId=moved)["Body"].read() == b"moved"

    slow.resume()
    await_equal(lambda: [classes(s3, bucket) for bucket in waiting], [["SLOW"]] * 10)
    put_rules(
        s3,
        waiting[0],
        rule("both", Transitions=[{"Days": 0, "StorageClass": "SLOW"}, {"Days": 1, "StorageClass": "FAST"}]),
    )
    await_equal(lambda: classes(s3, waiting[0]), ["FAST"])


def test_transitions_back_off_while_their_tier_is_down(server, s3, bucket, make_tier):
    tier = make_tier().add(server)
    tier.stop()
    put(s3, bucket, "key")
    failures = server.metrics()["firn_lifecycle_failures_total"]
    started = time.monotonic()
    put_rules(s3, bucket, tiers.transition_rule("COLD"))
    await_equal(lambda: server.metrics()["firn_lifecycle_failures_total"] >= failures + 2, True)
    assert server.metrics()["firn_lifecycle_failures_total"] - failures <= 1 + time.monotonic() - started
    assert f"bucket {bucket}: transition to COLD" in server.log_text()
    tier.start()
    await_equal(lambda: classes(s3, bucket), ["COLD"])
    s3.delete_object(Bucket=bucket, Key="key")


@pytest.mark.faults_only
def test_expiry_continues_in_every_metadata_group_after_the_leader_is_killed(make_cluster):
    cluster = make_cluster(flags=[*SHORT_DAY, "--metadata-groups", "3"]).start()
    leader = cluster.leader()
    s3 = next(node for node in cluster.nodes if node is not leader).client(retries=20)
    buckets = [new_bucket(s3) for _ in range(6)]
    for bucket in buckets:
        for key in ("due/before", "kept", "later/a"):
            put(s3, bucket, key)
        put_rules(
            s3, bucket, rule("due", "due/", Expiration={"Date": PAST}), rule("later", "later/", Expiration={"Days": 3})
        )
    leader.kill()
    for bucket in buckets:
        put(s3, bucket, "due/after")
    await_equal(lambda: [keys_of(s3, bucket) for bucket in buckets], [["kept"]] * 6)
    for node in cluster.living():
        await_indexed(node, buckets[-1])
