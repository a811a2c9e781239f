"""A bucket whose versions move to a tier, the record of what it must contain, and clients that keep it busy."""

import collections
import hashlib
import random
import threading
import time

from botocore.exceptions import BotoCoreError, ClientError

from harness import tiers
from harness.firn import Firn

BUCKET = "tiered"
# Without the body cache, a successful read proves that the tier has the bytes.
FAST = ["--lifecycle-day", "1", "--tier-delete-after", "1", "--tier-sweep-period", "1", "--reclaim-grace", "1",
        "--metrics-public", "--body-cache", "0"]
# Inline, packed, and in a tier object of its own.
SIZES = (100, 40_000, 1_200_000)


def flags(**replaced):
    """FAST, with other values for some flags: flags(tier_sweep_period=3600)."""
    result = list(FAST)
    for name, value in replaced.items():
        result[result.index("--" + name.replace("_", "-")) + 1] = str(value)
    return result


def wait_until(holds, what, seconds=180):
    deadline = time.monotonic() + seconds
    while not holds():
        assert time.monotonic() < deadline, f"timed out: {what() if callable(what) else what}"
        time.sleep(0.1)


def live_bytes(server):
    return sum(drive["live_bytes"] for drive in server.status()["drives"])


class TieredBucket:
    """A versioned bucket. A version is (key, version id). A request without a response may have taken effect."""

    def __init__(self, server, tier, rng, name=BUCKET, retries=0):
        self.tier, self.rng, self.name, self.retries = tier, rng, name, retries
        self.use(server)
        self.stored, self.deleted = {}, set()  # The first has the MD5 of each version.
        self.s3.create_bucket(Bucket=name)
        self.s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})

    def use(self, server):
        self.server, self.s3 = server, server.client(retries=self.retries)

    def move(self, prefix=""):
        """Current and noncurrent versions move as soon as possible."""
        rule = tiers.transition_rule(self.tier.name, prefix)
        rule["NoncurrentVersionTransitions"] = [{"NoncurrentDays": 1, "StorageClass": self.tier.name}]
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.name, LifecycleConfiguration={"Rules": [rule]},
                                                   TransitionDefaultMinimumObjectSize="varies_by_storage_class")

    def address(self, version):
        return {"Bucket": self.name, "Key": version[0], "VersionId": version[1]}

    def put(self, key, size):
        body = self.rng.randbytes(size)
        version = key, self.s3.put_object(Bucket=self.name, Key=key, Body=body)["VersionId"]
        self.stored[version] = hashlib.md5(body).hexdigest()
        return version

    def copy(self, source, key):
        version = key, self.s3.copy_object(Bucket=self.name, Key=key, CopySource=self.address(source))["VersionId"]
        self.stored[version] = self.stored[source]
        return version

    def delete(self, version):
        self.stored.pop(version, None)
        self.s3.delete_object(**self.address(version))
        self.deleted.add(version)

    def restore(self, version, days=1):
        return self.s3.restore_object(**self.address(version), RestoreRequest={"Days": days})

    def restore_state(self, version):
        """One of "none", "ongoing" and "restored"."""
        header = self.s3.head_object(**self.address(version)).get("Restore")
        return "none" if not header else "ongoing" if 'ongoing-request="true"' in header else "restored"

    def listing(self):
        pages = self.s3.get_paginator("list_object_versions").paginate(Bucket=self.name)
        return {(entry["Key"], entry["VersionId"]): entry for page in pages for entry in page.get("Versions", [])}

    def tiered(self):
        return {version: entry["Size"] for version, entry in self.listing().items()
                if entry["StorageClass"] == self.tier.name}

    def await_tiered(self, versions=None):
        wait_until(lambda: self.tiered().keys() >= set(versions or self.listing()), "the transitions")

    def digest(self, version):
        return hashlib.md5(self.s3.get_object(**self.address(version))["Body"].read()).hexdigest()

    def expect_readable(self):
        """Every acknowledged version exists, no deleted one does, and each has its bytes."""
        listing = self.listing()
        assert self.stored.keys() - listing.keys() == set()
        assert self.deleted & listing.keys() == set()
        for version, entry in listing.items():
            assert self.digest(version) == self.stored.setdefault(version, entry["ETag"].strip('"')), version


def usage(server, tier):
    return next(each for each in Firn(server).json("tier", "list")["tiers"] if each["name"] == tier.name)


def expect_exact(*buckets):
    """Waits until the tier holds the referenced objects and nothing else, not even noncurrent versions or markers."""
    server, tier = buckets[0].server, buckets[0].tier

    def state():
        referenced_bytes = sum(size for bucket in buckets for size in bucket.tiered().values())
        counted = usage(server, tier)
        return ((counted["objects"], counted["referenced_bytes"], counted["pending_deletions"]),
                (len(tier.versions()), referenced_bytes, 0))

    wait_until(lambda: len(set(state())) == 1, state)
    for bucket in buckets:
        bucket.expect_readable()  # So the objects that the tier holds are the referenced ones.
    verified = server.run_job("verify")
    assert verified["problems"] == 0, verified


class Churn(threading.Thread):
    """Writes, restores and deletes versions until the `with` block ends. Ignores failed requests."""

    VERSIONS_MAX = 40

    def __init__(self, bucket, seed):
        super().__init__()
        self.bucket, self.rng, self.ending = bucket, random.Random(seed), threading.Event()
        self.acknowledged = collections.Counter()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        self.join()

    def run(self):
        while not self.ending.wait(0.02):
            try:
                self.acknowledged[self.step()] += 1
            except (BotoCoreError, ClientError):
                continue

    def step(self):
        bucket, choice = self.bucket, self.rng.random()
        tiered = sorted(bucket.tiered())
        if tiered and choice < 0.25:
            bucket.restore(self.rng.choice(tiered))
            return "restores"
        if tiered and choice < 0.55:
            bucket.delete(self.rng.choice(tiered))
            return "deletes"
        if len(bucket.stored) >= self.VERSIONS_MAX:
            return "pauses"
        bucket.put(f"key-{self.rng.randrange(60)}", self.rng.choice(SIZES))
        return "puts"

    def await_each_kind(self):
        wait_until(lambda: self.acknowledged.keys() >= {"puts", "restores", "deletes"}, lambda: self.acknowledged)
