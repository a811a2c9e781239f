"""Tiers, lifecycle rules and events handle encrypted versions without their keys."""

import pytest
from s3.test_restore_again import restore_and_start

from harness import events, tiers
from harness.encrypted_versions import (
    CUSTOMER_KEY,
    FLAGS,
    MARK,
    MIB,
    MODES,
    EncryptedObjects,
    marked,
    master_keys,
    only_default,
)
from harness.firn import Firn
from harness.identities import error_code
from harness.tier_trial import FAST, TieredBucket, live_bytes, wait_until

make_tier, make_webhook = tiers.make_tier, events.make_webhook

CONTROL = b"plaintext-of-a-plain-object"


def start(make_server, make_tier, rng):
    server = make_server(flags=FAST + FLAGS, environment=master_keys("first", "team")).start()
    bucket = TieredBucket(server, make_tier().add(server), rng)
    return server, bucket, EncryptedObjects(bucket.s3, bucket.name, rng)


def move_all(bucket):
    bucket.move()
    bucket.await_tiered([version for version, entry in bucket.listing().items() if entry["Size"]])


@pytest.mark.faults
def test_transition_repack_and_restore_move_ciphertext_without_the_key(make_server, make_tier, rng, full):
    server, bucket, objects = start(make_server, make_tier, rng)
    tier = bucket.tier
    for mode in MODES:
        objects.put_each_shape(mode, parts=full or mode == "sse-kms")
    bucket.s3.put_object(Bucket=bucket.name, Key="plain", Body=marked(rng, 5000, CONTROL))
    with_key, server.environment = server.environment, only_default(server.environment)
    server.restart()
    assert error_code(bucket.s3.get_object, **objects.at("sse-kms/100")) is not None

    move_all(bucket)
    wait_until(lambda: live_bytes(server) == 0, "the local space")
    stored = [tier.s3.get_object(Bucket=tier.bucket, Key=key)["Body"].read() for key in tier.objects()]
    assert {text for text in (MARK, CUSTOMER_KEY.encode(), CONTROL) for each in stored if text in each} == {CONTROL}

    versions = {key: (key, version) for key, version in bucket.listing()}
    for key in (f"{mode}/262140" for mode in MODES):
        bucket.delete(versions[key])
        del objects.bodies[key]
    wait_until(lambda: tier.metric(server, "firn_tier_repacked_bytes_total") > 0, "the repack")
    restored = [f"{mode}/{name}" for mode in MODES for name in ("16380", MIB - 10)] + ["sse-kms/ranges"]
    for key in restored:
        bucket.restore(versions[key], days=3600)
    wait_until(lambda: tier.metric(server, "firn_tier_restored_bytes_total") >= sum(
        len(objects.bodies[key]) for key in restored), "the restores")

    server.environment = with_key
    server.restart()
    objects.expect_readable(bucket.s3)
    assert server.run_job("verify")["problems"] == 0
    tier.stop()
    for key in restored:
        assert bucket.s3.get_object(**objects.at(key))["Body"].read() == objects.bodies[key]


def test_recovery_tells_encryptions_of_the_same_plaintext_apart(make_server, make_tier, tmp_path, rng):
    server, bucket, objects = start(make_server, make_tier, rng)
    for size in 40_000, 1_200_000:
        body = marked(rng, size)
        for mode in MODES:
            for twin in "ab":
                objects.put(mode, f"{size}-{twin}", body)
    Firn(server).text("metadata", "backup", tmp_path / "backup")
    move_all(bucket)
    wait_until(lambda: live_bytes(server) == 0, "the local space")

    restore_and_start(server, tmp_path / "backup")
    # It refers to the lost extents, under another bucket key.
    objects.copy("sse-kms", "rewrapped", "sse-s3/1200000-a")
    Firn(server).json("tier", "recover", bucket.tier.name)
    objects.expect_readable(bucket.s3)


def test_rules_events_and_usage_count_plain_bytes(make_server, make_webhook, rng):
    server = make_server(flags=FAST + FLAGS, environment=master_keys("first", "team")).start()
    s3, hook = server.client(), make_webhook()
    s3.create_bucket(Bucket="lake")
    arn = events.add_target(server, "hook", "--url", hook.url)["arn"]
    events.configure(s3, "lake", events.rule(arn, events.CREATED))
    objects = EncryptedObjects(s3, "lake", rng)
    kept = {objects.put(mode, "kept", 1000) for mode in MODES}
    for mode in MODES:
        objects.put(mode, "expired", 1001)
    wait_until(lambda: len(hook.records()) >= 6, "the events")
    assert {events.key_of(record): record["s3"]["object"]["size"] for record in hook.records()} == {
        key: len(body) for key, body in objects.bodies.items()}

    rule = {"ID": "large", "Status": "Enabled", "Filter": {"ObjectSizeGreaterThan": 1000}, "Expiration": {"Days": 1}}
    s3.put_bucket_lifecycle_configuration(Bucket="lake", LifecycleConfiguration={"Rules": [rule]})
    wait_until(lambda: {row["Key"] for row in s3.list_objects_v2(Bucket="lake")["Contents"]} == kept, "the expiry")
    (usage,) = Firn(server).json("usage")["buckets"]
    assert (usage["objects"], usage["bytes"]) == (3, 3000)
