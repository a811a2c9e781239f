"""A source store for `firn import`, a proxy that lets it misbehave, and the comparison of both sides."""

import hashlib
import os
import shutil
import urllib.parse
import uuid
import xml.etree.ElementTree as ElementTree

import pytest

from harness.firn import Firn
from harness.server import FirnServer
from harness.tier_proxy import TierProxy
from harness.tiers import remote_store

MIB = 1 << 20
MINIO_MARKS = [] if os.environ.get("MINIO_BINARY") else [pytest.mark.engines]
KINDS = ["firn", pytest.param("minio", marks=MINIO_MARKS)]
HEADERS = ("ETag", "LastModified", "ContentLength", "ContentType", "ContentEncoding", "ContentDisposition",
           "ContentLanguage", "CacheControl", "ExpiresString", "Metadata", "ObjectLockMode",
           "ObjectLockRetainUntilDate", "ObjectLockLegalHoldStatus", "ChecksumCRC32", "ChecksumSHA256")


def history(s3, wire, bucket):
    """For each key, its versions and delete markers in listing order as a client reads them, without version ids."""
    keys, query = {}, {"versions": "", "encoding-type": "url"}
    while True:
        page = wire.get(f"/{bucket}", query=query)
        for entry in page.xml():
            if entry.tag not in ("Version", "DeleteMarker"):
                continue
            key, version = urllib.parse.unquote_plus(entry.findtext("Key")), entry.findtext("VersionId")
            row = {"kind": entry.tag, "time": entry.findtext("LastModified")[:19], "null": version == "null"}
            if entry.tag == "Version":
                row |= read_version(s3, Bucket=bucket, Key=key, VersionId=version)
            keys.setdefault(key, []).append(row)
        if page.text("IsTruncated") == "false":
            return keys
        query |= {"key-marker": urllib.parse.unquote_plus(page.text("NextKeyMarker")),
                  "version-id-marker": page.text("NextVersionIdMarker")}


def read_version(s3, **version):
    found = s3.get_object(**version, ChecksumMode="ENABLED")
    tags = s3.get_object_tagging(**version)["TagSet"] if found.get("TagCount") else []
    return {name: found.get(name) for name in HEADERS} | {
        "md5": hashlib.md5(found["Body"].read()).hexdigest(), "tags": {tag["Key"]: tag["Value"] for tag in tags}}


class Migration:
    """One bucket that moves from `source` to `server`. `old` and `new` are their S3 clients."""

    def __init__(self, source, server):
        self.source, self.server = source, server
        self.old, self.new = source.client(), server.client()
        self.bucket = f"import-{uuid.uuid4().hex[:12]}"
        self.url = source.endpoint
        self.firn = Firn(server)
        self.firn.environment |= {"FIRN_REMOTE_ACCESS_KEY": source.access_key,
                                  "FIRN_REMOTE_SECRET_KEY": source.secret_key}

    def create(self, versioning=None, **options):
        self.old.create_bucket(Bucket=self.bucket, **options)
        if versioning:
            self.versioning(versioning)
        return self

    def versioning(self, status):
        self.old.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": status})

    def at(self, key, version=None):
        return {"Bucket": self.bucket, "Key": key} | ({"VersionId": version} if version else {})

    def put(self, key, body=b"body", **options):
        return self.old.put_object(**self.at(key), Body=body, **options).get("VersionId")

    def put_parts(self, key, parts, algorithm="CRC32"):
        """`parts` are bodies by part number."""
        upload = self.at(key) | {
            "UploadId": self.old.create_multipart_upload(**self.at(key), ChecksumAlgorithm=algorithm)["UploadId"]}
        done = []
        for number, body in parts.items():
            part = self.old.upload_part(**upload, PartNumber=number, Body=body, ChecksumAlgorithm=algorithm)
            done.append({"PartNumber": number} | {name: part[name] for name in ("ETag", f"Checksum{algorithm}")})
        self.old.complete_multipart_upload(**upload, MultipartUpload={"Parts": done})

    def delete(self, key, version=None):
        return self.old.delete_object(**self.at(key, version)).get("VersionId")

    def read(self, key):
        return self.new.get_object(**self.at(key))["Body"].read()

    def words(self, *flags):
        return ["import", "--url", self.url, "--bucket", self.bucket, *flags]

    def run(self, *flags, code=0):
        """The report, with the counters of the only bucket under "counts"."""
        report = self.firn.json(*self.words(*flags), code=code)
        return report | {"counts": report["buckets"][0]} if "buckets" in report else report

    def error(self, *words):
        return self.firn.json(*words, code=1)["error"]

    def has_copied(self):
        return any(row["copied_versions"] for row in self.firn.json("import", "--status").get("buckets", []))

    def imported(self):
        return history(self.new, self.server.wire(), self.bucket)

    def assert_equal(self):
        expected = history(self.old, self.source.wire(), self.bucket)
        assert expected and self.imported() == expected


def reasons(report, kind):
    return {row["key"]: row["reason"] for row in report[kind]}


def notes(report):
    return "\n".join(note["text"] for note in report["notes"])


def query_of(request):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.target).query, keep_blank_values=True))


def is_listing(request):
    return "encoding-type" in query_of(request)


def is_read(request, key):
    """A GetObject that fetches data, and not one that only asks whether the version exists."""
    return (request.method == "GET" and request.path.endswith(f"/{key}") and "tagging" not in query_of(request)
            and request.headers.get("range") != "bytes=0-0")


def forward(proxy, request, query=None):
    """The store's response to the request, or to the same with another query."""
    if query is not None:
        return proxy.wire.request(request.method, request.path, query=query)
    return proxy.wire.send(request.method, request.target, request.headers, request.body)


def with_body(answer, body):
    answer.body, answer.headers["content-length"] = body, len(body)
    return answer


def with_entries(answer, change):
    """A listing whose entries have passed through `change`."""
    root = answer.xml()
    entries = [entry for entry in root if entry.tag in ("Contents", "Version", "DeleteMarker")]
    root[:] = [entry for entry in root if entry not in entries] + list(change(entries))
    return with_body(answer, ElementTree.tostring(root))


def serve(server):
    try:
        yield server.start()
    finally:
        server.kill()
        shutil.rmtree(server.root, ignore_errors=True)


@pytest.fixture(scope="module", params=KINDS)
def source(request, tmp_path_factory):
    yield from serve(remote_store(request.param, tmp_path_factory.mktemp("source")))


@pytest.fixture(scope="module")
def destination(tmp_path_factory):
    yield from serve(FirnServer(tmp_path_factory.mktemp("destination"), flags=["--lifecycle-day", "1s"]))


@pytest.fixture
def move(source, destination):
    yield Migration(source, destination)
    Firn(destination).run("import", "--cancel")


@pytest.fixture
def proxy(move):
    """All requests of `move`'s imports pass through it."""
    with TierProxy(move.source) as started:
        move.url = started.url
        yield started
