"""A versioned bucket that replicates to a bucket of another S3 store."""

import hashlib
import uuid

from harness import tier_proxy
from harness.firn import Firn
from harness.sites import eventually

MARK = "firn-source-version"


def versioned_bucket(s3, lock=False):
    name = f"r-{uuid.uuid4().hex[:12]}"
    s3.create_bucket(Bucket=name, **({"ObjectLockEnabledForBucket": True} if lock else {}))
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    return name


def admin(source, remote):
    """`firn` at `source`, with the credentials of `remote` as the remote ones."""
    firn = Firn(source)
    firn.environment |= {"FIRN_REMOTE_ACCESS_KEY": remote.access_key, "FIRN_REMOTE_SECRET_KEY": remote.secret_key}
    return firn


def rule(arn, priority=1, markers=True, existing=False, **fields):
    return {"ID": f"rule-{priority}", "Status": "Enabled", "Priority": priority, "Filter": {"Prefix": ""},
            "DeleteMarkerReplication": {"Status": "Enabled" if markers else "Disabled"}, "Destination": {"Bucket": arn},
            **({"ExistingObjectReplication": {"Status": "Enabled"}} if existing else {}), **fields}


def put_rules(s3, bucket, *rules, role=""):
    s3.put_bucket_replication(Bucket=bucket, ReplicationConfiguration={"Role": role, "Rules": list(rules)})


def current_objects(s3, bucket):
    """The MD5 of each current object, by key."""
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
    keys = [entry["Key"] for page in pages for entry in page.get("Contents", [])]
    return {key: hashlib.md5(s3.get_object(Bucket=bucket, Key=key)["Body"].read()).hexdigest() for key in keys}


class Link:
    """The target `name` of `source`, with a bucket on each side. There are no rules until `configure`."""

    def __init__(self, source, remote, *flags, url=None, bucket=None, destination=None, lock=False):
        self.source, self.remote = source, remote
        self.s3, self.remote_s3 = source.client(retries=3), remote.client(retries=3)
        self.bucket = bucket or versioned_bucket(self.s3, lock)
        self.destination = destination or versioned_bucket(self.remote_s3, lock)
        self.name = f"t{uuid.uuid4().hex[:8]}"
        self.firn = admin(source, remote)
        self.add_words = ["replication-target", "add", self.name, "--url", url or remote.endpoint,
                          "--bucket", self.destination]
        self.arn = self.firn.json(*self.add_words, *flags)["arn"]

    def configure(self, **options):
        put_rules(self.s3, self.bucket, rule(self.arn, **options))
        return self

    def put(self, key, body=b"data", **fields):
        return self.s3.put_object(Bucket=self.bucket, Key=key, Body=body, **fields)["VersionId"]

    def status(self, key, **fields):
        return self.s3.head_object(Bucket=self.bucket, Key=key, **fields).get("ReplicationStatus")

    def row(self):
        """The bucket's row of `firn replication-target list`."""
        targets = self.firn.json("replication-target", "list")["targets"]
        return next(row for target in targets for row in target["buckets"]
                    if (target["name"], row["bucket"]) == (self.name, self.bucket))

    def wait_for(self, holds, seconds=90):
        return eventually(lambda: holds(row := self.row()) and row, seconds, self.row)

    def settle(self, seconds=90):
        self.wait_for(lambda row: not (row["lag_changes"] or row["scanning"] or row["failures"]), seconds)

    def replicas(self):
        return current_objects(self.remote_s3, self.destination)

    def is_equal(self):
        return self.replicas() == current_objects(self.s3, self.bucket)

    def versions(self, key=""):
        """The target's versions, newest first within a key."""
        return self.remote_s3.list_object_versions(Bucket=self.destination, Prefix=key).get("Versions", [])

    def metric(self, name):
        return sum(value for key, value in self.source.metrics().items()
                   if key.startswith(f"firn_bucket_replication_{name}{{") and f'target="{self.name}"' in key)


class Handler(tier_proxy.Handler):
    do_POST = tier_proxy.Handler.forward


class StoreProxy(tier_proxy.TierProxy):
    """Also forwards multipart uploads."""

    def __init__(self, remote):
        super().__init__(remote)
        self.RequestHandlerClass = Handler

    def handle_error(self, *_):
        """Tests kill the servers on both sides."""
