"""Applications that go on while nodes come and go: an SDK as it is by default, behind what sends requests to nodes that are up."""

import contextlib
import hashlib
import random
import time

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError, HTTPClientError
from botocore.exceptions import ConnectionError as BotoConnectionError

from harness.client_threads import ClientThreads

INLINE, STRIPED, LARGE = 2_000, 200_000, 12_000_000


class SteadyClients(ClientThreads):
    """Put and read back, through nodes at random, until `stop`; keeps what failed for good and when what was answered."""

    def __init__(self, cluster, bucket, seed, sizes=(INLINE, STRIPED), make_client=None, pause=0):
        super().__init__(4)
        self.cluster, self.bucket, self.seed, self.sizes = cluster, bucket, seed, sizes
        self.make_client = make_client or default_client
        self.pause = pause  # Of each client, after each object.
        self.up = set(cluster.nodes)  # Those that whatever stands before the nodes sends requests to.
        self.answers, self.failures = [], []
        self.digests = {}  # Of all that was acknowledged.
        self.start()

    def loop(self, number):
        rng = random.Random(f"{self.seed}/steady/{number}")
        clients = {node.endpoint: self.make_client(node) for node in self.cluster.nodes}
        serial = 0
        while not self.stopping.is_set():
            serial += 1
            key, size = f"{number}/{serial}", rng.choice(self.sizes)
            began = time.monotonic()
            try:
                body = rng.randbytes(size)
                self.through(clients, rng, lambda s3: s3.put_object(Bucket=self.bucket, Key=key, Body=body))
                self.answers.append((time.monotonic(), size))
                self.digests[key] = hashlib.md5(body).hexdigest()
                got = self.through(clients, rng, lambda s3: s3.get_object(Bucket=self.bucket, Key=key)["Body"].read())
                if got != body:
                    self.failures.append((key, "reads back otherwise"))
            except (ClientError, BotoCoreError) as failure:
                self.failures.append((key, f"after {time.monotonic() - began:.1f} s: {failure}"))
            self.stopping.wait(self.pause)

    def through(self, clients, rng, call):
        """A request that no node took, because its node has ended, goes to another."""
        node = None
        for last in (False, False, True):
            node = self.one_up(rng, avoid=node)
            process = node.process
            try:
                return call(self.client(clients, node))
            except (HTTPClientError, BotoConnectionError):
                if last:
                    raise
            except ClientError as failure:
                # The SDK retries at the same address, so it can reach the node's next process before that is ready.
                # A load balancer would have sent the retry to another node.
                if last or node.process is process or failure.response["Error"]["Code"] != "ServiceUnavailable":
                    raise

    def client(self, clients, node):
        """One for each address: nodes are added, and some move."""
        if node.endpoint not in clients:
            clients[node.endpoint] = self.make_client(node)
        return clients[node.endpoint]

    def one_up(self, rng, avoid=None):
        up = sorted(self.up, key=lambda node: node.number)
        return rng.choice([node for node in up if node is not avoid] or up)

    @contextlib.contextmanager
    def avoiding(self, node):
        """Sends no new request to the node, as a load balancer does until a restarted node is ready."""
        self.up.discard(node)
        yield
        self.up.add(node)

    def finish(self):
        """Ends; no request may have failed."""
        self.stop()
        print(f"{len(self.answers)} objects put and read back, {len(self.failures)} failed")
        assert self.failures == []

    def check(self, node):
        """All that was acknowledged, as this node gives it."""
        s3 = default_client(node)
        for key, digest in list(self.digests.items()):
            body = s3.get_object(Bucket=self.bucket, Key=key)["Body"].read()
            assert hashlib.md5(body).hexdigest() == digest, f"{key} at node {node.number}"

    def wait_for_more(self, more, seconds=60):
        goal, deadline = len(self.answers) + more, time.monotonic() + seconds
        while len(self.answers) < goal:
            assert time.monotonic() < deadline, f"nothing is acknowledged any more: {self.failures[-3:]}"
            time.sleep(0.02)

    def first_after(self, instant, size, seconds=60):
        """How long after `instant` an object of this size was put that was begun at any time."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            later = [at for at, each in list(self.answers) if at > instant and each == size]
            if later:
                return later[0] - instant
            time.sleep(0.01)
        raise AssertionError(f"no write of {size} bytes for {seconds} s: {self.failures[-3:]}")


def default_client(node):
    """As an application makes it: whatever is not the address is the SDK's own choice."""
    return boto3.client("s3", endpoint_url=node.endpoint, region_name="us-east-1", aws_access_key_id=node.access_key,
                        aws_secret_access_key=node.secret_key, config=Config(s3={"addressing_style": "path"}))
