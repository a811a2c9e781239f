"""Ceph, SeaweedFS and Garage as a tier."""

import uuid

import pytest

from harness import tiers
from harness.other_stores import KINDS, ODD_KEYS, Relay, each_bucket_kind
from harness.tier_trial import FAST, TieredBucket, live_bytes, wait_until
from harness.written import MIB, WrittenBucket, list_versions

FRAME = 32 << 10


def stored(tier, versioned):
    """The keys at the store, except owner marks. Those of a versioned bucket include noncurrent ones and markers."""
    return [key for key, _ in tier.versions()] if versioned else list(tier.objects())


@each_bucket_kind
def test_versions_move_are_read_and_are_deleted(store, versioned, make_server, rng):
    server = make_server(flags=FAST).start()
    tier = tiers.Tier(store, bucket=f"tier-{uuid.uuid4().hex[:12]}", versioned=versioned).add(server)
    assert stored(tier, versioned) == []
    bucket = TieredBucket(server, tier, rng)
    written = WrittenBucket(bucket.s3, bucket.name, versioned=True)
    for key in ODD_KEYS:
        written.put(key, rng.randbytes(40_000))
    bodies = {"packed": rng.randbytes(3 * FRAME + 1), "large": rng.randbytes(20 * MIB)}
    for key, body in bodies.items():
        written.put(key, body[::-1], tags={"age": "old"})
        written.put(key, body)
    parts = [rng.randbytes(5 * MIB), rng.randbytes(MIB)]
    written.put_parts("parts", parts)
    bodies["parts"] = b"".join(parts)

    bucket.move()
    bucket.await_tiered()
    wait_until(lambda: live_bytes(server) == 0, "the local space")
    assert sum(tier.objects().values()) > 46 * MIB
    server.restart()
    written.expect_at(server)
    for key, body in bodies.items():
        size = len(body)
        for first, last in ((0, 0), (FRAME - 1, FRAME), (size // 3, size - 2), (size - 1, size - 1)):
            found = bucket.s3.get_object(Bucket=bucket.name, Key=key, Range=f"bytes={first}-{last}")["Body"].read()
            assert found == body[first:last + 1], (key, first, last)

    for _, entry in list_versions(bucket.s3, bucket.name):
        bucket.delete((entry["Key"], entry["VersionId"]))
    wait_until(lambda: not stored(tier, versioned), lambda: stored(tier, versioned), seconds=60)


@pytest.mark.parametrize("kind", KINDS)
def test_the_probe_signs_its_headers_and_leaves_nothing(store, make_server):
    """Later releases of Ceph reject a Content-Type that is not signed."""
    server = make_server().start()
    tier = tiers.Tier(store, bucket=f"tier-{uuid.uuid4().hex[:12]}")
    with Relay(store) as relay:
        tier.add(server, url=relay.url)
    assert {"PUT", "GET", "DELETE"} <= {request.method for request in relay.requests}
    assert relay.unsigned_headers() == set()
    assert tier.objects() == {}
