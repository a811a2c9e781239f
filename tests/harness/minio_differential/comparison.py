"""Runs the requests in short episodes. Each has a new bucket, and ends early if the two buckets may differ."""

import collections
import itertools
import random
from dataclasses import dataclass

from harness.minio_differential.listed import explain
from harness.minio_differential.requests import Generator, Request, Upload
from harness.minio_differential.store import Store

EPISODE_REQUESTS = 80


@dataclass
class Exchange:
    request: Request
    minio: dict
    firn: dict
    earlier: list  # The exchanges of the episode that have changed both buckets.

    def differing(self):
        if self.minio["status"] != self.firn["status"]:
            return ["status"]
        return sorted(name for name in self.minio | self.firn if self.minio.get(name) != self.firn.get(name))

    def describe(self, fact):
        minio, firn = ((side["status"], side.get("code")) if fact == "status" else side.get(fact)
                       for side in (self.minio, self.firn))
        return f"{fact}: MinIO {minio!r:.200}, Firn {firn!r:.200}, for {self.request!r:.700}"


def learn(generator, exchange):
    request, facts = exchange.request, exchange.minio
    version = facts.get("x-amz-version-id", "null")
    if request.writes and request.key and version != "null" and version == exchange.firn.get("x-amz-version-id"):
        generator.versions.append((request.key, version))
    if request.operation == "CreateMultipartUpload":
        generator.uploads.append(Upload(request.key, facts["/UploadId"][0]))
    elif request.operation in ("UploadPart", "UploadPartCopy"):
        generator.uploads[-1].etags[int(request.query["partNumber"])] = facts.get("etag") or facts["/ETag"][0]
    elif request.operation in ("CompleteMultipartUpload", "AbortMultipartUpload") and generator.rarely(0.8):
        generator.uploads.pop()
    elif all("/NextContinuationToken" in side for side in (facts, exchange.firn)):
        generator.next_page = request.query | {"continuation-token": "@TOKEN@"}


class Comparison:
    def __init__(self, minio, firn):
        self.stores = Store(minio), Store(firn)
        self.requests = collections.Counter()  # "equal", "listed" and "unlisted".
        self.successes = collections.Counter()  # By operation, where both servers succeeded.
        self.listed = collections.Counter()
        self.unlisted = []

    def judge(self, episode, exchange):
        """Counts the exchange. Returns whether the buckets still have the same contents."""
        reasons = {fact: explain(exchange, fact) for fact in exchange.differing()}
        self.unlisted += [(episode, exchange, fact) for fact, reason in reasons.items() if reason is None]
        self.listed.update({reason.title for reason in reasons.values() if reason})
        self.requests["equal" if not reasons else "listed" if all(reasons.values()) else "unlisted"] += 1
        one_failed = (exchange.minio["status"] < 400) != (exchange.firn["status"] < 400)
        has_other_effect = any(not reason or not reason.is_only_form for reason in reasons.values())
        return not exchange.request.writes or not (one_failed or (has_other_effect and exchange.firn["status"] < 400))

    def episode(self, name):
        bucket = f"episode-{name}"
        generator, earlier = Generator(random.Random(name), bucket), []
        requests = itertools.chain(generator.opening(), (generator.request() for _ in range(EPISODE_REQUESTS)),
                                   [Request("ListObjectVersions", "GET", query={"versions": None})])
        for number, request in enumerate(requests):
            exchange = Exchange(request, *(store.facts(bucket, request, number) for store in self.stores), earlier)
            if not self.judge(name, exchange):
                break
            if request.writes or request.operation == "ListObjectsV2":
                generator.next_page = None
            if max(exchange.minio["status"], exchange.firn["status"]) < 400:
                self.successes[request.operation] += 1
                learn(generator, exchange)
                earlier = [*earlier, exchange] if request.writes else earlier
        for store in self.stores:
            store.send(bucket, Request("DeleteBucket", "DELETE", headers={"x-minio-force-delete": "true"}))
            store.ids.clear()

    def run(self, seed, requests):
        for episode in itertools.count():
            if self.requests.total() >= requests:
                return self
            self.episode(f"{seed}-{episode}")
