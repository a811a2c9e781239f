"""The contents of drives/0.2.0.tar.xz, and of the sites in 0.3.0's. These values must not change.

Bodies and rows are computed here. The archive's ids.json holds only what a server chose: ids, times and counters.
"""

import dataclasses
import datetime
import hashlib

from harness.identities import Identity, allow, deny, document
from harness.lifecycle_rules import PAST, rule

FUTURE = datetime.datetime(2200, 1, 1, tzinfo=datetime.UTC)
MARKER = ()
TIER = "COLD"


def body(label, size):
    """Compresses well, also as parity. Each 16 KiB begin with their offset, so that a misplaced block shows."""
    pattern = hashlib.shake_128(label.encode()).digest(251)
    data = bytearray((pattern * (size // len(pattern) + 1))[:size])
    for offset in range(16384, size - 4, 16384):
        data[offset:offset + 4] = offset.to_bytes(4, "big")
    return bytes(data)


@dataclasses.dataclass(frozen=True)
class Version:
    bucket: str
    key: str
    sizes: tuple  # Of its parts. MARKER is a delete marker.
    number: int = 1  # Among the versions of its key.
    mode: str = "plain"  # Of harness.encryption.WRITE.
    multipart: bool = False
    retention: str | None = None  # Until FUTURE.
    legal_hold: bool = False

    @property
    def label(self):
        return f"{self.bucket}/{self.key}#{self.number}"

    @property
    def parts(self):
        return [body(f"{self.label}/{part}", size) for part, size in enumerate(self.sizes)]

    @property
    def attributes(self):
        return {"ContentType": "application/x-test", "CacheControl": "no-cache", "Metadata": {"n": str(self.number)}}

    @property
    def tags(self):
        return [{"Key": "bucket", "Value": self.bucket}]


# Together above the 256 KiB that a pack needs. Bodies of up to 16 KiB come from the metadata, the others from extents.
PACKED = [
    *(Version("packed", f"{size:06}", (size,)) for size in (2_000, 16_000, 17_000, 60_000, 100_000, 131_000)),
    Version("packed", "encrypted", (3_000,), mode="s3"),
]
TIERED = [
    Version("tiered", "moved/small", (20_000,)),
    Version("tiered", "moved/small", (30_000,), 2),
    Version("tiered", "moved/large", (1_200_000,)),
    Version("tiered", "moved/encrypted", (18_000,), mode="kms"),
]
NULL_VERSION = Version("versions", "report", (500,))
COMPLIANCE = Version("locked", "compliance", (100,), retention="COMPLIANCE")
GOVERNANCE = Version("locked", "governance", (20_000,), retention="GOVERNANCE")
HELD = Version("locked", "held", (100,), legal_hold=True)
UNLOCKED = Version("locked", "unlocked", (100,))
PUBLIC = Version("plain", "public/page", (1_000,))
PRIVATE = Version("plain", "private/page", (1_000,))
OTHERS = [
    PUBLIC, PRIVATE, COMPLIANCE, GOVERNANCE, HELD, UNLOCKED,
    Version("plain", "empty", (0,)),
    Version("plain", "dir/gr\u00fc\u00dfe + \u96ea", (300_000,)),
    Version("plain", "multipart", (5 << 20, 1_000), multipart=True),
    Version("versions", "report", (40_000,), 2),
    Version("versions", "report", MARKER, 3),
    Version("versions", "report", (700,), 4),
    Version("versions", "deleted", (25_000,)),
    Version("versions", "deleted", MARKER, 2),
    *(Version("encrypted", f"{mode}/inline", (200,), mode=mode) for mode in ("s3", "kms", "c")),
    Version("encrypted", "s3/two-blocks", (66_000,), mode="s3"),
    Version("encrypted", "kms/multipart", (17_000,), mode="kms", multipart=True),
    Version("encrypted", "c/striped", (17_000,), mode="c"),
    Version("tiered", "local", (20_000,)),
]
# Written while west and the webhook were down.
BACKLOG = [
    Version("versions", "report", (50_000,), 5),
    Version("versions", "late", (300,), mode="kms"),
    Version("versions", "late", MARKER, 2),
]
VERSIONS = [*PACKED, *TIERED, NULL_VERSION, *OTHERS, *BACKLOG]
UPLOADS = [Version("plain", "open", (30_000,)), Version("encrypted", "open", (1_000,), mode="kms")]

VERSIONED = ["versions", "locked", "tiered"]
BUCKETS = [*VERSIONED, "plain", "encrypted", "packed", "lake"]
QUOTA_BYTES = 6 << 20  # Of the bucket "plain".
BUCKET_POLICY = document(allow("s3:GetObject", "arn:aws:s3:::plain/public/*", Principal="*"))
DEFAULT_KEY = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "legal"}}
DEFAULT_RETENTION = {"DefaultRetention": {"Mode": "GOVERNANCE", "Years": 90}}
CORS = [{"AllowedMethods": ["GET"], "AllowedOrigins": ["https://app.example.com"], "MaxAgeSeconds": 60}]
BUCKET_TAGS = [{"Key": "team", "Value": "data"}]
MANY_DAYS = 100_000_000  # 150 years, at the 48 s of a SiteSet's lifecycle day.
# Each rule is due at once, or after MANY_DAYS.
LIFECYCLE = {
    "tiered": [rule("move", "moved/", Transitions=[{"Date": PAST, "StorageClass": TIER}])],
    "plain": [rule("expire", "scratch/", Expiration={"Date": PAST}),
              rule("uploads", AbortIncompleteMultipartUpload={"DaysAfterInitiation": MANY_DAYS})],
    "versions": [rule("old", NoncurrentVersionExpiration={"NoncurrentDays": MANY_DAYS, "NewerNoncurrentVersions": 1})],
}
NOTIFICATION = {"Id": "all", "QueueArn": "arn:firn:sqs::hook:webhook",
                "Events": ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"]}

READ_PLAIN = allow("s3:GetObject", "arn:aws:s3:::plain/*")
GROUP_POLICY = document(READ_PLAIN)  # "read-plain", of the group "readers"
WRITER_POLICY = document(allow("s3:*"), deny("s3:GetObject", "arn:aws:s3:::plain/private/*"))
ROLE = "arn:aws:iam::000000000000:role/auditor"  # Has GROUP_POLICY, and trusts the writer.


def identity(server, name):
    """The users are "reader", "writer" and "disabled". The writer has the service accounts "limited" and "expired"."""
    return Identity(server, f"test-{name}", f"test-{name}-secret")


def rows(ids):
    return [{"id": each, "region": ("eu", "us")[each % 2], "value": f"value-{each}"} for each in ids]


TABLES = {"events": 2, "vectors": 3}  # With their format versions.
# The ids in each snapshot of a table: two appends and a delete. In "events", a compaction follows.
SNAPSHOTS = [range(10), range(20), [each for each in range(20) if each % 5]]
VIEW_SQL = [{"type": "sql", "sql": "select id from db.events", "dialect": "spark"}]
