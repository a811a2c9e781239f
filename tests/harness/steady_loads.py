"""Loads that a store can carry for years, because everything that they leave behind has a retention."""

import functools
import json
import os
import urllib.parse

import pyarrow

from harness import identities
from harness.catalog import table_path
from harness.console_client import SESSION, ConsoleClient
from harness.streams import Stream
from harness.table_writer import COLUMNS, Conflict, arrow_schema, parquet_bytes, statistics

TOKEN_LIFETIME_MS = 30 * 60_000
ROW = {"id": 1, "region": "r", "value": "v"}
OBJECT_BYTES = 20_000


@functools.cache
def one_row_file():
    return parquet_bytes(pyarrow.Table.from_pylist([ROW], arrow_schema(COLUMNS))), statistics(COLUMNS, [ROW])


class TimedStream(Stream):
    """Follows a FastClock. To save CPU time, every commit adds the same row, and no result of a commit is parsed."""

    def __init__(self, server, clock, warehouse=None):
        self.clock, self.conflicts = clock, 0
        super().__init__(server, warehouse)

    def connect(self, server):
        super().connect(server)
        self.connected_ms = self.clock.now_ms()

    def send(self, method, request=None):
        target = urllib.parse.urlsplit(f"{self.rest.base}/{self.rest.warehouse}/{table_path(self.name)}")
        headers = {"host": target.netloc, "authorization": self.rest.session.headers["Authorization"]}
        path = target.path + ("?snapshots=refs" if method == "GET" else "")
        status, content = self.objects.request(method, path, headers, json.dumps(request).encode() if request else b"")
        if status == 200 and method == "GET":
            self.metadata = json.loads(content)["metadata"]
        return status, content

    def update(self, *updates, **options):
        try:
            super().update(*updates, **options)
        except Conflict:
            self.conflicts += 1
            raise

    def step(self):
        if self.clock.now_ms() - self.connected_ms > TOKEN_LIFETIME_MS:
            self.rest.session.headers["Authorization"] = f"Bearer {self.rest.token_for(self.server)}"
            self.connected_ms = self.clock.now_ms()
        self.time_ms = self.clock.now_ms()
        self.checkpoints += 1
        body, fields = one_row_file()
        self.commit([self.raw_file(body, 1, **fields)], summary=self.summary())


class VersionedBucket:
    """Overwrites a few keys, writes logs that move to a tier and then expire, and abandons uploads."""

    NAME = "versioned"
    KEYS = 3

    def __init__(self, server, tier):
        self.s3, self.steps = server.client(retries=3), 0
        self.s3.create_bucket(Bucket=self.NAME)
        self.s3.put_bucket_versioning(Bucket=self.NAME, VersioningConfiguration={"Status": "Enabled"})
        everything = {"Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 2},
                      "Expiration": {"ExpiredObjectDeleteMarker": True},
                      "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 2}}
        logs = {"Filter": {"Prefix": "logs/"}, "Transitions": [{"Days": 1, "StorageClass": tier}],
                "Expiration": {"Days": 4}}
        rules = [rule | {"ID": name, "Status": "Enabled"} for name, rule in (("all", everything), ("logs", logs))]
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.NAME, LifecycleConfiguration={"Rules": rules},
                                                   TransitionDefaultMinimumObjectSize="varies_by_storage_class")

    def step(self):
        self.steps += 1
        self.s3.put_object(Bucket=self.NAME, Key=f"state-{self.steps % self.KEYS}", Body=os.urandom(OBJECT_BYTES))
        self.s3.put_object(Bucket=self.NAME, Key=f"logs/{self.steps}", Body=os.urandom(10 * OBJECT_BYTES))
        upload = {"Bucket": self.NAME, "Key": f"upload-{self.steps}"}
        upload["UploadId"] = self.s3.create_multipart_upload(**upload)["UploadId"]
        self.s3.upload_part(**upload, PartNumber=1, Body=os.urandom(OBJECT_BYTES))


class Staff:
    """Each step adds a user, who opens an STS session and two console sessions, signs out of one, and is removed."""

    def __init__(self, server):
        self.server, self.iam = server, identities.iam(server)

    def step(self):
        name = identities.unique("staff")
        self.iam.create_user(UserName=name)
        key = self.iam.create_access_key(UserName=name)["AccessKey"]
        user = identities.Identity(self.server, key["AccessKeyId"], key["SecretAccessKey"])
        identities.assume_role(user)
        ConsoleClient(self.server).sign_in(user)
        assert ConsoleClient(self.server).sign_in(user).request("DELETE", SESSION).ok
        self.iam.delete_access_key(UserName=name, AccessKeyId=user.access_key)
        self.iam.delete_user(UserName=name)
