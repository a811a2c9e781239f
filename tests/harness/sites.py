"""Firn sites that replicate with each other, and the comparison of what they serve."""

import hashlib
import time

import pytest

from harness.firn import Firn


def eventually(condition, seconds=90, explain=lambda: ""):
    """The first true result of `condition`."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"never came true: {explain()}"
        time.sleep(0.05)
    return result


class Site:
    """A server under a site name. Other sites reach it at `url`, which a test may point at a proxy."""

    def __init__(self, name, server):
        self.name, self.server = name, server
        self.url = server.endpoint
        self.firn = Firn(server)
        self.s3 = server.client()

    def admin_for(self, other):
        """`firn` at this site, with the administrator credential of `other` as the remote one."""
        remote = {"FIRN_REMOTE_ACCESS_KEY": other.server.access_key, "FIRN_REMOTE_SECRET_KEY": other.server.secret_key}
        return Firn(self.server, self.firn.environment | remote)

    def add_words(self, other):
        return ["site", "add", other.name, "--url", other.url, "--own-url", self.url, "--own-name", self.name]

    def add(self, other, *flags):
        return self.admin_for(other).json(*self.add_words(other), *flags)

    def status(self):
        return self.firn.json("site", "status")

    def replicas(self, site=None, bucket=None):
        """The rows of the status, each with its bucket's name."""
        return [{"bucket": each["name"], **replica} for each in self.status()["buckets"] for replica in each["replicas"]
                if site in (None, replica["site"]) and bucket in (None, each["name"])]

    def settle(self, other=None, bucket=None, seconds=90):
        """Waits until the replicas have all that was written before the call."""
        def in_sync():
            rows = self.replicas(other and other.name, bucket)
            return rows and all(row["state"] == "in_sync" for row in rows)
        eventually(in_sync, seconds, self.status)


def contents(s3, bucket):
    """All versions and delete markers as a client sees them, with a hash of each body."""
    fields = ("Key", "VersionId", "IsLatest", "LastModified", "ETag", "Size")
    found = []
    for page in s3.get_paginator("list_object_versions").paginate(Bucket=bucket):
        for version in page.get("Versions", []):
            body = s3.get_object(Bucket=bucket, Key=version["Key"], VersionId=version["VersionId"])["Body"].read()
            found.append({name: version[name] for name in fields} | {"md5": hashlib.md5(body).hexdigest()})
        found += [{name: marker.get(name) for name in fields} for marker in page.get("DeleteMarkers", [])]
    return found


@pytest.fixture
def make_site(make_server):
    """Starts single-node sites, each with its own root credential."""
    def make(name, **options):
        options.setdefault("credentials", (f"{name}-root", f"{name}-root-secret-key"))
        return Site(name, make_server(name, **options).start())

    return make


@pytest.fixture
def pair(make_site):
    """The writer "east" and its replica "west"."""
    east, west = make_site("east"), make_site("west")
    east.add(west)
    return east, west
