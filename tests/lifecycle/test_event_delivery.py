"""A webhook receives every event that happened, in order for each key, and no other."""

import datetime
import hashlib
import time

import pytest

from harness import events, tiers
from harness.events import CREATED, REMOVED, Writer, add_target, await_delivery, configure, eventually, key_of, rule
from harness.events import target_status as status
from harness.firn import Firn

make_webhook, make_tier = events.make_webhook, tiers.make_tier


def connect(server, hook, *buckets, name="hook", selected=()):
    """Creates the buckets, and sends their events to `hook`. Returns a client and the target's ARN."""
    s3, arn = server.client(), add_target(server, name, "--url", hook.url)["arn"]
    for bucket in buckets:
        s3.create_bucket(Bucket=bucket)
        configure(s3, bucket, {"Id": "all", **rule(arn, *selected)})
    return s3, arn


def names(hook, key):
    return [name for name, _ in hook.events().get(("lake", key), [])]


def test_each_operation_sends_its_event_in_awss_format(make_server, make_webhook):
    server, hook = make_server().start(), make_webhook()
    s3, _ = connect(server, hook, "lake", selected=[CREATED, REMOVED, "s3:ObjectTagging:*",
                                                    "s3:ObjectCreated:PutRetention", "s3:ObjectCreated:PutLegalHold"])
    put = s3.put_object(Bucket="lake", Key="d=1/a b+é", Body=b"hello")
    record = eventually(hook.records)[0]
    assert abs(datetime.datetime.fromisoformat(record.pop("eventTime")).timestamp() - time.time()) < 600
    assert len(record["s3"]["object"].pop("sequencer")) == 16
    assert record == {
        "eventVersion": "2.1", "eventSource": "aws:s3", "awsRegion": "us-east-1", "eventName": "ObjectCreated:Put",
        "userIdentity": {"principalId": server.access_key}, "requestParameters": {"sourceIPAddress": "127.0.0.1"},
        "responseElements": {"x-amz-request-id": put["ResponseMetadata"]["RequestId"], "x-amz-id-2": ""},
        "s3": {"s3SchemaVersion": "1.0", "configurationId": "all",
               "bucket": {"name": "lake", "arn": "arn:aws:s3:::lake",
                          "ownerIdentity": {"principalId": s3.list_buckets()["Owner"]["ID"]}},
               "object": {"key": "d%3D1/a+b%2B%C3%A9", "size": 5, "eTag": hashlib.md5(b"hello").hexdigest()}}}
    await_delivery(server, "hook")
    hook.messages.clear()

    key = {"Bucket": "lake", "Key": "k"}
    s3.copy_object(**key, CopySource={"Bucket": "lake", "Key": "d=1/a b+é"})
    s3.abort_multipart_upload(**key, UploadId=s3.create_multipart_upload(**key)["UploadId"])
    upload = s3.create_multipart_upload(**key)["UploadId"]
    part = {"PartNumber": 1, "ETag": s3.upload_part(**key, UploadId=upload, PartNumber=1, Body=b"part")["ETag"]}
    s3.complete_multipart_upload(**key, UploadId=upload, MultipartUpload={"Parts": [part]})
    s3.put_object_tagging(**key, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    s3.delete_object_tagging(**key)
    s3.delete_objects(Bucket="lake", Delete={"Objects": [{"Key": "k"}, {"Key": "absent"}]})

    # In a suspended bucket a write replaces the null version. That is no deletion.
    s3.put_bucket_versioning(Bucket="lake", VersioningConfiguration={"Status": "Suspended"})
    for _ in range(2):
        s3.put_object(Bucket="lake", Key="suspended")
    s3.delete_object(Bucket="lake", Key="suspended")

    s3.put_bucket_versioning(Bucket="lake", VersioningConfiguration={"Status": "Enabled"})
    s3.put_object_lock_configuration(Bucket="lake", ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    key = {"Bucket": "lake", "Key": "versioned"}
    version = s3.put_object(**key)["VersionId"]
    s3.put_object_legal_hold(**key, LegalHold={"Status": "OFF"})
    s3.put_object_retention(**key, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": datetime.datetime(2100, 1, 1)})
    marker = s3.delete_object(**key)["VersionId"]
    with pytest.raises(s3.exceptions.ClientError, match="AccessDenied"):
        s3.delete_object(**key, VersionId=version)
    s3.delete_object(**key, VersionId=version, BypassGovernanceRetention=True)

    await_delivery(server, "hook")
    assert {key for _, key in hook.events()} == {"k", "suspended", "versioned"}
    assert names(hook, "k") == ["ObjectCreated:Copy", "ObjectCreated:CompleteMultipartUpload", "ObjectTagging:Put",
                                "ObjectTagging:Delete", "ObjectRemoved:Delete"]
    assert names(hook, "suspended") == ["ObjectCreated:Put", "ObjectCreated:Put", "ObjectRemoved:DeleteMarkerCreated"]
    assert [(r["eventName"], r["s3"]["object"]["versionId"]) for r in hook.records() if key_of(r) == "versioned"] == [
        ("ObjectCreated:Put", version), ("ObjectCreated:PutLegalHold", version),
        ("ObjectCreated:PutRetention", version), ("ObjectRemoved:DeleteMarkerCreated", marker),
        ("ObjectRemoved:Delete", version)]
    assert {record["userIdentity"]["principalId"] for record in hook.records()} == {server.access_key}


def test_lifecycle_and_restores_send_their_own_events(make_server, make_webhook, make_tier):
    server, hook, tier = make_server(flags=["--lifecycle-day", "1s"]).start(), make_webhook(), make_tier()
    tier.add(server)
    s3, _ = connect(server, hook, "lake",
                    selected=[REMOVED, "s3:LifecycleExpiration:*", "s3:LifecycleTransition", "s3:ObjectRestore:*"])
    s3.put_object(Bucket="lake", Key="old/a")
    s3.put_object(Bucket="lake", Key="cold/a", Body=bytes(200_000))
    s3.put_bucket_lifecycle_configuration(Bucket="lake", LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {"Prefix": "old/"}, "Expiration": {"Days": 1}},
        {"Status": "Enabled", "Filter": {"Prefix": "cold/"}, "Transitions": [{"Days": 1, "StorageClass": "COLD"}]}]})
    eventually(lambda: names(hook, "cold/a") and names(hook, "old/a"))
    s3.restore_object(Bucket="lake", Key="cold/a", RestoreRequest={"Days": 1})
    eventually(lambda: "ObjectRestore:Delete" in names(hook, "cold/a"))
    assert names(hook, "old/a") == ["LifecycleExpiration:Delete"]
    assert names(hook, "cold/a") == ["LifecycleTransition", "ObjectRestore:Post", "ObjectRestore:Completed",
                                     "ObjectRestore:Delete"]
    transition = next(record for record in hook.records() if record["eventName"] == "LifecycleTransition")
    assert transition["lifecycleEventData"] == {"transitionEventData": {"destinationStorageClass": "COLD"}}


def test_a_webhook_that_was_down_gets_every_event_after_kill_9(make_server, make_webhook, rng, full):
    server, hook = make_server(flags=["--metrics-public"]).start(), make_webhook()
    s3, _ = connect(server, hook, "one", "two")
    writer = Writer(rng, ["one", "two"])
    for _ in range(10 if full else 1):
        writer.run(s3, 30)
        hook.stop()
        writer.run(s3, 40)
        eventually(lambda: server.metrics().get('firn_event_lag_changes{group="0",target="hook"}', 0) >= 40)
        eventually(lambda: server.metrics()['firn_event_lag_seconds{group="0",target="hook"}'] >= 1)
        eventually(lambda: str(hook.port) in status(server, "hook")["last_error"])
        server.restart()
        writer.run(s3, 20)

        # Killed again while the webhook holds requests, which it then rejects.
        hook.responding.clear()
        hook.status, requests = lambda _: 500, hook.requests
        hook.start()
        eventually(lambda requests=requests: hook.requests > requests)
        server.kill()
        hook.responding.set()
        hook.status = lambda _: 500 if hook.requests % 40 < 3 else 200
        server.start()
        await_delivery(server, "hook")
    assert hook.events() == writer.expected
    eventually(lambda: server.metrics().get('firn_event_lag_changes{group="0",target="hook"}') == 0)
    assert status(server, "hook")["last_error"] == ""


def test_a_change_is_matched_against_the_configuration_of_its_time(make_server, make_webhook):
    server, hook = make_server().start(), make_webhook()
    s3, arn = connect(server, hook)
    s3.create_bucket(Bucket="lake")
    hook.status = lambda message: 200 if key_of(message["Records"][0]) == "a/1" else 500
    for number, filters in enumerate([None, {"prefix": "a/"}, {"suffix": ".csv"}, None, {"prefix": "c%3D"}, None]):
        configure(s3, "lake", *([rule(arn, CREATED, **filters)] if filters else []))
        for key in (f"a/{number}", f"b/{number}.csv", f"c={number}"):
            s3.put_object(Bucket="lake", Key=key)
    eventually(lambda: status(server, "hook")["last_error"])
    server.restart()
    hook.status = lambda _: 200
    eventually(lambda: status(server, "hook")["buckets"] == [])
    assert {key for _, key in hook.events()} == {"a/1", "b/2.csv", "c=4"}


def test_a_hanging_target_delays_no_other_target_no_request_and_no_stop(make_server, make_webhook, rng):
    server, hanging, healthy = make_server().start(), make_webhook(), make_webhook()
    buckets = [f"bucket-{i}" for i in range(6)]
    s3, first = connect(server, hanging, *buckets, name="a")
    _, second = connect(server, healthy, name="b")
    for bucket in buckets:
        configure(s3, bucket, rule(first), rule(second))
    hanging.responding.clear()
    writer = Writer(rng, buckets)
    writer.run(s3, 60)
    await_delivery(server, "b")
    assert healthy.events() == writer.expected
    assert hanging.requests > 0 and status(server, "a")["lag_changes"] >= 60
    assert server.stop() == 0

    server.start()
    for bucket in buckets:
        configure(s3, bucket)
    assert Firn(server).json("event-target", "remove", "a")["discarded_changes"] >= 60
    assert [target["name"] for target in Firn(server).json("event-target", "list")["targets"]] == ["b"]


def test_events_that_left_the_log_are_reported_as_a_gap(make_server, make_webhook):
    server, hook = make_server(flags=["--metrics-public", "--change-log-age", "2s"]).start(), make_webhook()
    s3, arn = connect(server, hook, "lake")
    await_delivery(server, "hook")
    hook.stop()
    s3.put_object(Bucket="lake", Key="lost")
    configure(s3, "lake", rule(arn, prefix="new/"))
    await_delivery(server, "hook")
    assert status(server, "hook")["gaps"] >= 1
    assert status(server, "hook")["buckets"][0]["skipped_changes"] >= 1
    assert "events were lost" in Firn(server).text("event-target", "list")
    eventually(lambda: server.metrics()['firn_event_gaps_total{target="hook"}'] >= 1)
    eventually(lambda: "gap in the events of bucket lake for target hook" in server.log_text())

    server.flags = []
    server.restart()
    await_delivery(server, "hook")
    hook.start()
    for key in ("old/a", "new/a"):
        s3.put_object(Bucket="lake", Key=key)
    await_delivery(server, "hook")
    assert list(hook.events()) == [("lake", "new/a")]


def test_the_next_leader_delivers_the_backlog(make_cluster, make_webhook, rng):
    cluster, hook = make_cluster(flags=["--metadata-groups", "2", "--metrics-public"]).start(), make_webhook()
    buckets = [f"bucket-{i}" for i in range(4)]
    leader = cluster.leader()
    other = next(node for node in cluster.nodes if node is not leader)
    s3, _ = connect(other, hook, *buckets)
    writer = Writer(rng, buckets)
    writer.run(s3, 30)
    hook.stop()
    writer.run(s3, 30)
    eventually(lambda: all(status(node, "hook").get("last_error") for node in cluster.nodes))
    hook.responding.clear()
    hook.status, requests = lambda _: 500, hook.requests
    hook.start()
    eventually(lambda: hook.requests > requests)
    leader.kill()
    hook.responding.set()
    hook.status = lambda _: 200
    await_delivery(other, "hook")
    assert hook.events() == writer.expected

    leader.start()
    cluster.wait_until_whole()
    writer.run(s3, 20)
    await_delivery(other, "hook")
    assert hook.events() == writer.expected
    exported = [f'firn_event_lag_changes{{group="{group}",target="hook"}}' for group in (0, 1)]
    eventually(lambda: sorted(row for node in cluster.nodes for row in node.metrics() if row in exported) == exported)
