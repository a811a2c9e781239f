"""Runs one call of a client on MinIO and on Firn, and compares the results and the effects.

A test module gets the fixture with `stores = client_comparison.stores`.
"""

import collections
import dataclasses
import datetime
import json
import re
import string
import subprocess
import time
import urllib.request
from collections.abc import Callable

import pytest

from harness import tiers
from harness.client_store import Store
from harness.events import Webhook

EFFECT_SECONDS = 20
# The cases set no time before 2040, so earlier ones come from a clock.
CLOCK_TIME = re.compile(r"20[23]\d-\d\d-\d\d[T ][\d:.]+(Z|[+-]\d\d:\d\d)?|\w{3}, \d\d \w{3} 20[23]\d [\d:]+ GMT")
# Fields whose values a server chooses freely. Only their presence is compared.
GENERATED = re.compile(r"(version|upload|reset|deployment)[-_]?id(marker)?$|token$|sequencer$|^secretkey$",
                       re.IGNORECASE)
# The keys of the traffic for listeners, and the ids that mc gives to rules.
GENERATED_NAME = re.compile(r"traffic-\d+|^[0-9a-v]{20}$")
# Fields that describe the server or the connection instead of the result, and minio-py's raw headers of a write.
IGNORED = re.compile(
    r"^(date|server|vary|connection|keep-alive|strict-transport-security|x-(content-type-options|xss-protection"
    r"|ratelimit-.*|amz-id-2|amz-request-id|minio-deployment-id|minio-origin-endpoint)|owner(_id|_name)?|initiator"
    r"|xmlname|http_headers|duration|elapsed|speed)$", re.IGNORECASE)
# Firn sends these fields as AWS does. They count only if MinIO sends them too.
ADDED = re.compile(r"\.(checksum\w*|bucketRegion|storageClass|next\w+Marker)$", re.IGNORECASE)
# The patterns of differences that several clients see.
INFO_FIELDS = (r"\.(backend|pools|servers\.0\.(?!state|endpoint|network)|services|sqsARN"
               r"|(buckets|objects|versions|usage)\.)")
RULE_FIELDS = r"DeleteReplication|ReplicaModifications"
RESYNC_FIELDS = r"resetid|Time$|\.(arn|bucket)$"
SITE_FIELDS = r"deploymentID|AccessKey|ilm-expiry|sync"
SITE_STATUS_FIELDS = r"\.(Sites|\w+Stats|StatsSummary|Metrics|Max\w+)\b"
AWS_POLICIES = r"\.(Administrator|AmazonS3|IAM)\w*Access$"
EVENT_FIELDS = r"(awsRegion|region|ownerIdentity\.principalId|configurationId)$"


@dataclasses.dataclass
class Case:
    """`name` is the method, or "method: variant". `needs` and `changes` are words of client_store.Store.

    Each probe in `changes` must change on MinIO. `fails` says that MinIO rejects the call. `then` turns the client's
    result into the value to compare.
    """

    name: str
    call: object = ""
    needs: str = ""
    changes: str = ""
    fails: bool = False
    then: Callable | None = None

    @property
    def method(self):
        return self.name.partition(":")[0]


@dataclasses.dataclass
class Outcome:
    """`error` is the code that the client reports, or its message if it has no code."""

    result: object = None
    error: str | None = None
    crash: str | None = None
    changed: tuple = ()
    effect: object = None


def fill(text, store):
    return string.Template(text).substitute(store.values)


def run_driver(command, store, request):
    """Runs a program that reads one call as JSON and prints an Outcome. Any other ending is a crash."""
    server = store.server
    request |= {"host": server.host, "port": server.port, "access": server.access_key, "secret": server.secret_key}
    done = subprocess.run(command, input=json.dumps(request), capture_output=True, text=True, cwd=store.folder,
                          env={"HOME": str(store.folder), "AWS_EC2_METADATA_DISABLED": "true"}, timeout=120,
                          check=False)
    if done.returncode != 0:
        return Outcome(crash=done.stderr[-3000:] or f"status {done.returncode}")
    return Outcome(**json.loads(done.stdout))


def fetch(url, method="GET", body=None, headers=None):
    """Uses a presigned URL."""
    request = urllib.request.Request(url, body, headers or {}, method=method)
    with urllib.request.urlopen(request, timeout=60) as response:
        return response.headers["ETag"], response.read().decode()


def fetch_head(url):
    return fetch(url, "HEAD")


def upload(url):
    return fetch(url, "PUT", b"text", {"Content-Type": "text/plain"})


def post_form(url, fields):
    parts = [f'name="{name}"\r\n\r\n{value}' for name, value in fields.items()]
    parts.append('name="file"; filename="new"\r\nContent-Type: text/plain\r\n\r\ntext')
    body = "".join(f"--edge\r\nContent-Disposition: form-data; {part}\r\n" for part in parts) + "--edge--\r\n"
    return fetch(url, "POST", body.encode(), {"Content-Type": "multipart/form-data; boundary=edge"})


def traced(text):
    """The request lines, statuses and application names in a client's trace."""
    return re.findall(r"(?:GET|HEAD) /\S*|(?:HTTP/1.1|RESPONSE:) \d+|tester/1", str(text))


def flatten(value, store, path="", key=""):
    """Yields the path and the normalised value of each leaf. Empty and missing values count as equal."""
    if isinstance(value, dict):
        for name, member in value.items():
            if not IGNORED.search(name):
                yield from flatten(member, store, f"{path}.{name}", name)
    elif isinstance(value, (list, tuple)):
        for number, member in enumerate(value):
            yield from flatten(member, store, f"{path}.{number}", key)
    elif value and not str(value).startswith("0001-01-01"):
        text = value.isoformat() if isinstance(value, datetime.datetime) else str(value)
        if GENERATED.search(key) and text != "null":
            text = "<generated>"
        yield mask(path, store), mask(text, store)


def mask(text, store):
    for name, value in store.values.items():
        text = text.replace(value.removeprefix("http://"), f"${name}")
    return CLOCK_TIME.sub("<time>", GENERATED_NAME.sub("<generated>", text))


def observe(store, case, run, prepare):
    probes = case.changes.split()
    with store.prepared(case.needs.split(), probes):
        prepare(store)
        before = store.probe(probes)
        outcome = run(store, case)
        succeeded = not (outcome.error or outcome.crash)
        if succeeded and case.then:
            outcome.result = case.then(outcome.result)
        deadline = time.monotonic() + EFFECT_SECONDS
        while True:
            after = store.probe(probes)
            outcome.changed = tuple(word for word in probes if after[word] != before[word])
            if not succeeded or len(outcome.changed) == len(probes) or time.monotonic() > deadline:
                break
            time.sleep(0.1)
        outcome.result = dict(flatten(outcome.result, store, "result"))
        outcome.effect = dict(flatten(after, store, "effect"))
        outcome.error = outcome.error and mask(outcome.error, store)
    return outcome


def differing_fields(minio, firn):
    theirs, ours = minio.result | minio.effect, firn.result | firn.effect
    return {path: (theirs.get(path), ours.get(path)) for path in sorted(theirs | ours)
            if theirs.get(path) != ours.get(path) and (path in theirs or not ADDED.search(path))}


def show(fields):
    return "\n".join(f"{path}: MinIO {theirs!r}, Firn {ours!r}" for path, (theirs, ours) in fields.items())


class Comparison:
    """The cases of one client, and its known differences. An entry that no longer holds fails its case.

    `errors` maps Firn's error to the cases that get it instead of MinIO's result or error.
    `accepted` has the cases that only MinIO rejects, each with a text that Firn's result or effect must contain.
    `fields` maps a reason to a pattern for the paths that differ, and to its cases.
    """

    def __init__(self, cases, errors, accepted=None, fields=None):
        self.cases, self.accepted = cases, accepted or {}
        self.errors = {name: error for error, names in errors.items() for name in names}
        self.fields = collections.defaultdict(list)
        for pattern, names in (fields or {}).values():
            for name in names:
                self.fields[name].append(pattern)
        self.each_case = pytest.mark.parametrize("case", cases, ids=[case.name for case in cases])

    def check_coverage(self, methods):
        """Also prints the counts. They hold if all cases pass."""
        names = [case.name for case in self.cases]
        assert len(names) == len(set(names))
        assert {*self.errors, *self.accepted, *self.fields} <= set(names)
        assert {case.method for case in self.cases} == set(methods)
        rejected = {case.method for case in self.cases if case.name in self.errors}
        other = {case.method for case in self.cases if case.name in {*self.accepted, *self.fields}} - rejected
        same = set(methods) - rejected - other
        working = {case.method for case in self.cases if not case.fails}
        print(f"{len(set(methods))} methods in {len(names)} cases: "
              f"{len(same)} same result ({len(same - working)} of them an error), "
              f"{len(rejected)} clear error ({len(rejected - working)} of them fail on MinIO too), "
              f"{len(other)} other difference")

    def check(self, stores, case, run, prepare=lambda store: None):
        minio, firn = (observe(store, case, run, prepare) for store in stores)
        assert not firn.crash, f"the client crashed on Firn: {firn.crash}\nMinIO: {minio}"
        assert bool(minio.error or minio.crash) == case.fails, f"the case is wrong for MinIO: {minio}\nFirn: {firn}"
        assert case.fails or minio.changed == tuple(case.changes.split()), f"no effect on MinIO: {minio}"
        assert not (firn.error and firn.changed), f"a failed call had an effect: {firn}"
        both = f"MinIO: {minio.error or minio}\nFirn: {firn.error or firn}"
        if case.name in self.errors:
            assert self.errors[case.name] in (firn.error or "") and firn.error != minio.error, both
        elif case.name in self.accepted:
            assert minio.error and not firn.error and firn.changed == tuple(case.changes.split()), f"Firn: {firn}"
            assert self.accepted[case.name] in str(firn.result | firn.effect), f"Firn: {firn}"
        else:
            assert not minio.crash and firn.error == minio.error, both
            self.check_fields(case, differing_fields(minio, firn))

    def check_fields(self, case, fields):
        patterns = self.fields.get(case.name, [])
        unlisted = {path: pair for path, pair in fields.items() if not any(re.search(each, path) for each in patterns)}
        assert not unlisted, f"differences:\n{show(unlisted)}"
        for pattern in patterns:
            assert any(re.search(pattern, path) for path in fields), f"no longer a difference: {pattern}"


@pytest.fixture(scope="module")
def stores(tmp_path_factory):
    """MinIO and Firn."""
    if not tiers.find_minio():
        pytest.skip(tiers.NO_MINIO)
    webhook = Webhook().start()
    made = [Store(kind, tmp_path_factory.mktemp(kind), webhook) for kind in ("minio", "firn")]
    yield made
    for store in made:
        store.close()
    webhook.stop()
