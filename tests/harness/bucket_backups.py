"""A bucket with a backup in another store, and its restores."""

import base64
import hashlib
import json
import time
import types
import uuid

from harness.bucket_replication import admin
from harness.identities import allow, deny, document
from harness.sites import eventually

OWN = ".firn-backup/"
HEADERS = ("ContentType", "ContentEncoding", "CacheControl", "Metadata", "ETag", "LastModified", "StorageClass")
NARROW_ACTIONS = ["s3:ListBucket", "s3:ListBucketVersions", "s3:ListBucketMultipartUploads", "s3:GetBucketVersioning",
                  "s3:GetLifecycleConfiguration", "s3:GetObject", "s3:GetObjectVersion", "s3:PutObject",
                  "s3:DeleteObject", "s3:AbortMultipartUpload"]


def narrow_policy(bucket):
    resources = [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]
    return document(allow(NARROW_ACTIONS, resources), deny(["s3:DeleteObjectVersion"], resources))


def expiry(days):
    return {"Rules": [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""},
                       "Expiration": {"ExpiredObjectDeleteMarker": True},
                       "NoncurrentVersionExpiration": {"NoncurrentDays": days}}]}


def keys_of(s3, bucket, prefix=""):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix=prefix)
    return [entry["Key"] for page in pages for entry in page.get("Contents", [])]


def versions_of(s3, bucket, prefix=""):
    pages = list(s3.get_paginator("list_object_versions").paginate(Bucket=bucket, Prefix=prefix))
    return [entry for page in pages for entry in page.get("Versions", []) + page.get("DeleteMarkers", [])]


def state_of(s3, bucket):
    """All that a client can read of each current object, by key."""
    state = {}
    for key in keys_of(s3, bucket):
        found = s3.get_object(Bucket=bucket, Key=key)
        tags = s3.get_object_tagging(Bucket=bucket, Key=key)["TagSet"] if found.get("TagCount") else []
        state[key] = (hashlib.sha256(found["Body"].read()).hexdigest(), tags, *map(found.get, HEADERS))
    return state


def failures(report):
    return {row["key"]: row["reason"] for row in report["failures"]}


class Backup:
    """A new bucket of `source`, and an empty one of the same name at `remote`. There is no backup until `add`."""

    def __init__(self, source, remote, url=None, **remote_options):
        self.source, self.remote = source, remote
        self.s3, self.remote_s3 = source.client(retries=5), remote.client(retries=5)
        self.bucket = f"b-{uuid.uuid4().hex[:12]}"
        self.s3.create_bucket(Bucket=self.bucket)
        self.remote_s3.create_bucket(Bucket=self.bucket, **remote_options)
        self.target = ["--url", url or remote.endpoint]
        self.target += ["--remote-ca-file", str(remote.ca_file)] if remote.ca_file else []
        self.key = types.SimpleNamespace(access_key=remote.access_key, secret_key=remote.secret_key)

    def firn(self, server=None):
        return admin(server or self.source, self.key)

    def put(self, key, body=b"", **options):
        return self.s3.put_object(Bucket=self.bucket, Key=key, Body=body or key.encode(), **options)

    def add(self, *flags, interval="1s", code=0):
        """Also compares both sides. Returns when a point has all earlier changes."""
        return self.firn().json("backup", "add", self.bucket, *self.target, "--interval", interval, "--wait", *flags,
                                code=code)

    def status(self):
        return next(row for row in self.source.status()["bucket_backups"] if row["bucket"] == self.bucket)

    def next_point(self):
        """Waits for a point from the change log alone that has all earlier changes."""
        since = time.time()
        self.s3.put_bucket_tagging(Bucket=self.bucket, Tagging={"TagSet": [{"Key": "tick", "Value": str(since)}]})

        def has_tick():
            document = self.newest_document()
            values = [base64.b64decode(setting["value"]) for setting in document["settings"]]
            return any(str(since).encode() in value for value in values) and document["time"]

        return eventually(has_tick, explain=self.status)

    def newest_document(self):
        points = [entry for entry in versions_of(self.remote_s3, self.bucket, f"{OWN}points/") if "Size" in entry]
        newest = max(points, key=lambda entry: entry["Key"])
        found = self.remote_s3.get_object(Bucket=self.bucket, Key=newest["Key"], VersionId=newest["VersionId"])
        return json.load(found["Body"])

    def points(self, server=None):
        listed = self.firn(server).json("backup", "list", self.bucket, *self.target)
        return [point["time"] for point in listed["points"]]

    def verify(self, *flags, server=None, code=0):
        return self.firn(server).json("backup", "verify", self.bucket, *self.target, *flags, code=code)

    def restore(self, server, *flags, code=0):
        return self.firn(server).json("backup", "restore", self.bucket, *self.target, *flags, code=code)

    def restored_state(self, server, *flags):
        """Restores a bucket of plain objects into a server that lacks it, and deletes it there again."""
        self.restore(server, *flags)
        s3 = server.client()
        state = state_of(s3, self.bucket)
        for entry in versions_of(s3, self.bucket):
            s3.delete_object(Bucket=self.bucket, Key=entry["Key"], VersionId=entry["VersionId"])
        s3.delete_bucket(Bucket=self.bucket)
        return state
