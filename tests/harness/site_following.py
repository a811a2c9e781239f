"""Writers, readers and gates for the tests of how a replica follows its source."""

import collections
import concurrent.futures
import functools
import hashlib
import http.client
import random
import threading

from harness.client_threads import ClientThreads
from harness.sites import contents, eventually

METRICS = ["--metrics-public"]
RECEIVED = "firn_site_replicated_bytes_total"
# Inline, sent with a page, and streamed.
SIZES = (300, 40_000, 400_000)
PAGE_ROWS = 1000
# The largest inline body. 256 of them fill a page.
INLINE_BYTES = 16 << 10


def fill(site, bucket, bodies):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda key: site.s3.put_object(Bucket=bucket, Key=key, Body=bodies[key]), bodies))


def rename(site, bucket, source, key):
    headers = {"x-amz-rename-source": f"/{bucket}/{source}"}
    return site.server.wire().put(f"/{bucket}/{key}", query=[("renameObject", None)], headers=headers)


def listing(site, bucket):
    """The keys and ETags of one snapshot. None while the bucket is unavailable."""
    response = site.server.wire().get(f"/{bucket}", query=[("list-type", "2")])
    if response.status in (404, 503):
        return None
    assert (response.status, response.text("IsTruncated")) == (200, "false"), str(response)
    return {row.findtext("Key"): row.findtext("ETag").strip('"') for row in response.xml().findall("Contents")}


def counter(site, name):
    """The sum over all labels."""
    return sum(value for series, value in site.server.metrics().items() if series.partition("{")[0] == name)


def live_bytes(site):
    return sum(drive["live_bytes"] for drive in site.server.status()["drives"])


def assert_equal(bucket, writer, *replicas):
    expected = contents(writer.s3, bucket)
    for replica in replicas:
        writer.settle(replica, bucket)
        assert contents(replica.s3, bucket) == expected, replica.name


def replica_row(site, bucket):
    """The site's own row in its status."""
    rows = site.replicas(site.name, bucket)
    return rows[0] if rows else {"state": None, "problem": ""}


def await_problem(site, bucket, text):
    def row_with_problem():
        row = replica_row(site, bucket)
        return text in (row["problem"] or "") and row
    return eventually(row_with_problem, explain=site.status)


class History(ClientThreads):
    """One client that puts, deletes, copies and renames in an unversioned bucket, and records every state."""

    def __init__(self, site, bucket, keys, seed):
        super().__init__(1)
        self.site, self.bucket, self.keys, self.rng = site, bucket, keys, random.Random(seed)
        self.state = listing(site, bucket)
        self.count = 0
        self.numbers = collections.defaultdict(list, {self.fingerprint(self.state): [0]})

    @staticmethod
    def fingerprint(state):
        return hash(frozenset(state.items()))

    def plan(self):
        """Changes `state`, and returns the request that does the same. The request may be repeated."""
        wire, state = self.site.server.wire(), self.state
        key, source = self.rng.sample(self.keys, 2)
        path, choice = f"/{self.bucket}/{key}", self.rng.random()
        if choice < 0.15 and source in state:
            state[key] = state.pop(source)
            return lambda: rename(self.site, self.bucket, source, key)
        if choice < 0.3 and source in state:
            state[key] = state[source]
            return lambda: wire.put(path, headers={"x-amz-copy-source": f"/{self.bucket}/{source}"})
        if choice < 0.4:
            state.pop(key, None)
            return lambda: wire.delete(path)
        body = self.rng.randbytes(self.rng.choice(SIZES))
        state[key] = hashlib.md5(body).hexdigest()
        return lambda: wire.put(path, body=body)

    def loop(self, _):
        while not self.stopping.wait(0.01):
            request = self.plan()
            self.numbers[self.fingerprint(self.state)].append(self.count + 1)
            eventually(functools.partial(self.attempt, request))
            self.count += 1

    @staticmethod
    def attempt(request):
        """A rename whose response was lost finds no source the second time."""
        try:
            response = request()
        except (OSError, http.client.HTTPException):
            return False
        assert response.status in (200, 204, 404, 503), str(response)
        return response.status != 503

    def await_more(self, count):
        goal = self.count + count
        eventually(lambda: self.faults or self.count >= goal)


class HistoryReader(ClientThreads):
    """Lists a replica again and again. Each listing must be a state of `history`, and none may go back."""

    def __init__(self, site, history):
        super().__init__(1)
        self.site, self.history = site, history
        self.number, self.seen = 0, set()

    def loop(self, _):
        while not self.stopping.wait(0.005):
            state = listing(self.site, self.history.bucket)
            assert state is not None, "the replica is unavailable"
            numbers = self.history.numbers.get(History.fingerprint(state))
            assert numbers, f"the writer never had this state: {state}"
            assert numbers[-1] >= self.number, f"the replica went back from state {self.number} to {numbers[-1]}"
            self.number = min(number for number in numbers if number >= self.number)
            self.seen.add(self.number)

    def await_state(self, number):
        eventually(lambda: self.faults or self.number >= number, explain=self.site.status)


class PageGate:
    """A proxy's hook that lets a scan read one page of versions at a time. A repeated request passes again."""

    def __init__(self, proxy):
        self.requests, self.allowed = [], 0
        self.arrivals = collections.Counter()
        self.changed = threading.Condition()
        proxy.hook = self.hook

    def hook(self, call, body):
        if call == "versions":
            with self.changed:
                self.arrivals[body] += 1
                if body not in self.requests:
                    self.requests.append(body)
                self.changed.wait_for(lambda: self.requests.index(body) < self.allowed)

    def allow(self, pages):
        with self.changed:
            self.allowed += pages
            self.changed.notify_all()

    def waiting(self):
        """The request for the first page that is not allowed, when it has arrived."""
        eventually(lambda: len(self.requests) > self.allowed)
        return self.requests[self.allowed]

    def step(self):
        self.allow(1)
        return self.waiting()

    def open(self):
        self.allow(1 << 30)
