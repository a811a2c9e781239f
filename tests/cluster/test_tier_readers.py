"""A GET on a follower delays the deletion of the tier object that it reads."""

import hashlib

import pytest

from harness import tiers
from harness.firn import Firn
from harness.tier_proxy import TierProxy
from harness.tier_trial import FAST, TieredBucket, expect_exact, live_bytes, usage, wait_until

make_tier = tiers.make_tier

OBJECT_BYTES = 32 << 20  # Larger than the buffers between the tier and the client.
RESPONSE_BYTES_MAX = 4 << 20


def await_deletion_passes(leader, count):
    def runs():
        return next(job["runs"] for job in Firn(leader).json("jobs")["jobs"] if job["name"] == "tier-delete")

    goal = runs() + count
    wait_until(lambda: runs() >= goal, "the deletion job")


@pytest.mark.faults_only
@pytest.mark.faults
def test_a_slow_get_on_a_follower_outlasts_the_deletion_of_its_version(make_cluster, make_tier, rng):
    cluster = make_cluster(flags=[*FAST, "--metadata-groups", "2"]).start()
    leader, tier = cluster.leader(), make_tier()
    with TierProxy(tier.remote) as proxy:
        tier.add(leader, url=proxy.url)
        buckets = [TieredBucket(leader, tier, rng, name, retries=5) for name in ("first", "second")]
        for bucket in buckets:
            bucket.put("key", OBJECT_BYTES)
            bucket.move()
            bucket.await_tiered()
        wait_until(lambda: live_bytes(leader) == 0, "the local space")
        # One open response would survive the deletion at the tier, so each GET must need several.
        proxy.cut_after = RESPONSE_BYTES_MAX

        # One group at a time, so that a reader in one group cannot protect the other's object.
        for bucket in buckets:
            leaders = {group["leader"] for group in leader.status()["metadata_groups"]}
            follower = rng.choice([node for node in cluster.nodes if node.number not in leaders])
            [(version, digest)] = bucket.stored.items()
            objects = tier.objects()
            body = follower.client().get_object(**bucket.address(version))["Body"]
            bucket.delete(version)
            wait_until(lambda: usage(leader, tier)["pending_deletions"] == 1, "the queued deletion")
            await_deletion_passes(cluster.leader(), 20)
            assert tier.objects() == objects

            requests = len(proxy.log)
            assert hashlib.md5(body.read()).hexdigest() == digest
            assert ("GET", 206, RESPONSE_BYTES_MAX) in proxy.log[requests:]
            expect_exact(*buckets)
        assert tier.objects() == {}
