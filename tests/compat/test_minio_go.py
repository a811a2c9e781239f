"""Every public method of minio-go's Client and Core, on MinIO and on Firn."""

import json
import re

import pytest

from harness import client_comparison, minio_go
from harness.client_comparison import (
    EVENT_FIELDS,
    RESYNC_FIELDS,
    RULE_FIELDS,
    Case,
    Comparison,
    fetch,
    fetch_head,
    post_form,
    traced,
    upload,
)
from harness.client_store import CORS, PUBLIC, QUEUE, replication_rule

pytestmark = pytest.mark.engines
stores, run_go = client_comparison.stores, minio_go.run_go
LAKE, DATA, PARTS = ("lake",), ("lake", "data.csv"), ("lake", "parts", "$upload")
SOURCE, NEW = {"Bucket": "lake", "Object": "data.csv"}, {"Bucket": "lake", "Object": "new"}
TEXT, KEYS = {"ContentType": "text/plain"}, [{"name": "data.csv"}, {"name": "none"}]
HOUR = 3600 * 10**9
CREATED = ["s3:ObjectCreated:*"]
EXISTS, MISSING = ("BucketExists", "lake"), ("BucketExists", "none")
SELECT = {"Expression": "select * from S3Object", "ExpressionType": "SQL", "InputSerialization": {"CSV": {}},
          "OutputSerialization": {"CSV": {}}}
LIFECYCLE = ("<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter><Prefix>logs/</Prefix></Filter>"
             "<Expiration><Days>900</Days></Expiration></Rule></LifecycleConfiguration>")

CASES = [
    Case("MakeBucket", ("pond",), changes="buckets"),
    Case("BucketExists", LAKE),
    Case("GetBucketLocation", LAKE),
    Case("ListBuckets", (), "pond"),
    Case("ListDirectoryBuckets", ()),
    Case("CreateSession", ("lake--use1-az4--x-s3", "ReadWrite"), fails=True),
    Case("RemoveBucket", ("pond",), "pond", "buckets"),
    Case("RemoveBucketWithOptions", ("lake", {"ForceDelete": True}), changes="buckets"),
    Case("ListObjects", LAKE),
    Case("ListObjects: versions", ("lake", {"WithVersions": True, "Recursive": True}), "versioned overwritten"),
    Case("ListObjects: metadata", ("lake", {"WithMetadata": True}), "object_tags"),
    Case("ListObjectsIter", ("lake", {"Recursive": True, "MaxKeys": 1, "UseV1": True})),
    Case("ListUnsorted", ("lake", {"Recursive": True})),
    Case("Core.ListObjects", ("lake", "", "", "/", 10)),
    Case("Core.ListObjectsV2", ("lake", "", "", "", "/", 10)),
    Case("PutObject", ("lake", "new", "text", 4, {"UserMetadata": {"a": "b"}}), "versioned", "objects"),
    Case("PutObject: parts", ("lake", "new", "x" * (6 << 20), -1, {"PartSize": 5 << 20}), changes="objects"),
    Case("PutObject: source time", [("PutObject", "lake", "new", "text", 4, {"Internal": {
        "SourceMTime": "2001-02-03T04:05:06Z"}}), ("StatObject", "lake", "new")],
         then=lambda found: found["lastModified"]),
    Case("Core.PutObject", ("lake", "new", "text", 4, "", "", TEXT), changes="objects"),
    Case("FPutObject", ("lake", "new", "local.txt"), changes="objects"),
    Case("AppendObject", (*DATA, "3,4\n", 4), fails=True),
    Case("PutObjectFanOut", ("lake", "text", {"Entries": [{"key": "one"}, {"key": "two"}]}), changes="objects",
         fails=True),
    Case("PutObjectsSnowball", ("lake", {"InMemory": True}, {"new": "text"}), changes="objects"),
    Case("PutObjectsSnowball: compressed", ("lake", {"InMemory": True, "Compress": True}, {"new": "text"}),
         changes="objects"),
    Case("CopyObject", (NEW, SOURCE), changes="objects"),
    Case("Core.CopyObject", (*DATA, "lake", "new"), changes="objects"),
    Case("ComposeObject", (NEW, SOURCE | {"Object": "large"}, SOURCE), "large", "objects"),
    Case("GetObject", DATA),
    Case("GetObject: missing", ("lake", "none"), fails=True),
    Case("Core.GetObject", DATA),
    Case("FGetObject", (*DATA, "got"), changes="files"),
    Case("StatObject", DATA, "versioned object_tags"),
    Case("GetObjectACL", DATA),
    Case("GetObjectAttributes", DATA),
    Case("SelectObjectContent", (*DATA, SELECT)),
    Case("PromptObject", (*DATA, "Summarise it."), fails=True),
    Case("RestoreObject", ("lake", "old", "", {"Days": 3000}), "tiered", "restored"),
    Case("RemoveObject", DATA, "versioned", "objects"),
    Case("RemoveObject: forced", ("lake", "dir", {"ForceDelete": True}), "versioned", "objects"),
    Case("RemoveObjects", ("lake", KEYS), changes="objects"),
    Case("RemoveObjectsWithIter", ("lake", KEYS), changes="objects"),
    Case("RemoveObjectsWithResult", ("lake", KEYS[:1]), "versioned", "objects"),
    Case("Core.NewMultipartUpload", ("lake", "parts"), changes="uploads", then=bool),
    Case("Core.PutObjectPart", (*PARTS, 2, "text", 4), "upload", "uploads"),
    Case("Core.CopyObjectPart", (*DATA, *PARTS, 2, 0, 4), "upload", "uploads"),
    Case("Core.ListObjectParts", (*PARTS, 0, 10), "upload"),
    Case("Core.ListMultipartUploads", ("lake", "parts", "", "", "", 10), "upload"),
    Case("Core.CompleteMultipartUpload", (*PARTS, [{"PartNumber": 1, "ETag": "$etag"}]), "upload", "objects"),
    Case("Core.AbortMultipartUpload", PARTS, "upload", "uploads"),
    Case("ListIncompleteUploads", ("lake", "parts", True), "upload"),
    Case("RemoveIncompleteUpload", ("lake", "parts"), "upload", "uploads"),
    Case("Presign", ("GET", *DATA, HOUR), then=fetch),
    Case("PresignHeader", ("PUT", "lake", "new", HOUR, {}, {"Content-Type": ["text/plain"]}), changes="objects",
         then=upload),
    Case("PresignedGetObject", (*DATA, HOUR), then=fetch),
    Case("PresignedHeadObject", (*DATA, HOUR), then=fetch_head),
    Case("PresignedPutObject", ("lake", "new", HOUR), changes="objects", then=upload),
    Case("PresignedPostPolicy", ({"bucket": "lake", "key": "new", "type": "text/plain"},), changes="objects",
         then=lambda form: post_form(*form)),
    Case("ListenBucketNotification", ("lake", "", "", CREATED), "traffic"),
    Case("ListenNotification", ("", "", CREATED), "traffic"),
    Case("EnableVersioning", LAKE, changes="versioning"),
    Case("SuspendVersioning", LAKE, "versioned", "versioning"),
    Case("SetBucketVersioning", ("lake", {"Status": "Enabled"}), changes="versioning"),
    Case("SetBucketVersioning: exclusions", ("lake", {"Status": "Enabled", "ExcludeFolders": True}),
         changes="versioning"),
    Case("GetBucketVersioning", LAKE, "versioned"),
    Case("SetBucketTagging", ("lake", {"team": "data"}), changes="tags"),
    Case("GetBucketTagging", LAKE, "tags"),
    Case("RemoveBucketTagging", LAKE, "tags", "tags"),
    Case("PutObjectTagging", (*DATA, {"team": "data"}), changes="object_tags"),
    Case("GetObjectTagging", DATA, "object_tags"),
    Case("RemoveObjectTagging", DATA, "object_tags", "object_tags"),
    Case("SetBucketPolicy", ("lake", PUBLIC), changes="policy"),
    Case("Core.PutBucketPolicy", ("lake", PUBLIC), changes="policy"),
    Case("SetCannedBucketPolicy", ("lake", "readonly"), changes="policy"),
    Case("GetBucketPolicy", LAKE, "policy", then=json.loads),
    Case("SetBucketCors", ("lake", CORS), changes="cors", fails=True),
    Case("GetBucketCors", LAKE),
    Case("SetBucketLifecycle", ("lake", LIFECYCLE), changes="lifecycle"),
    Case("GetBucketLifecycle", LAKE, "lifecycle"),
    Case("GetBucketLifecycleWithInfo", LAKE, "lifecycle"),
    Case("SetBucketEncryption", ("lake", {"Rules": [{"Apply": {"SSEAlgorithm": "AES256"}}]}), changes="encryption"),
    Case("GetBucketEncryption", LAKE, "encryption"),
    Case("RemoveBucketEncryption", LAKE, "encryption", "encryption"),
    Case("SetBucketNotification", ("lake", {"QueueConfigs": [{"ID": "puts", "Queue": QUEUE, "Events": CREATED}]}),
         changes="notification"),
    Case("GetBucketNotification", LAKE, "notification"),
    Case("RemoveAllBucketNotification", LAKE, "notification", "notification"),
    Case("SetBucketReplication", ("lake", replication_rule("$arn")), "target", "replication"),
    Case("GetBucketReplication", LAKE, "replication"),
    Case("RemoveBucketReplication", LAKE, "replication", "replication"),
    Case("CheckBucketReplication", LAKE, "replication"),
    Case("GetBucketReplicationMetrics", LAKE, "replication"),
    Case("GetBucketReplicationMetricsV2", LAKE, "replication"),
    Case("ResetBucketReplication", LAKE, "replication disposable", "resync", fails=True, then=bool),
    Case("ResetBucketReplicationOnTarget", ("lake", 0, "$arn"), "replication disposable", "resync"),
    Case("GetBucketReplicationResyncStatus", ("lake", "$arn"), "replication resync"),
    Case("CancelBucketReplicationResync", ("lake", "$arn"), "replication", fails=True),
    Case("SetObjectLockConfig", ("lake", "GOVERNANCE", 3, "DAYS"), "locked", "lock_rule"),
    Case("SetBucketObjectLockConfig", ("lake", "GOVERNANCE", 1, "YEARS"), "locked", "lock_rule"),
    Case("GetObjectLockConfig", LAKE, "lock_rule"),
    Case("GetBucketObjectLockConfig", LAKE, "lock_rule"),
    Case("PutObjectRetention", (*DATA, {"Mode": "GOVERNANCE", "RetainUntilDate": "2050-01-01T00:00:00Z"}), "locked",
         "retention"),
    Case("GetObjectRetention", DATA, "retention"),
    Case("PutObjectLegalHold", (*DATA, {"Status": "ON"}), "locked", "hold"),
    Case("GetObjectLegalHold", DATA, "hold"),
    # The MinIO of these tests is older than these calls. It takes them for others, such as PutObject.
    Case("UpdateObjectEncryption", (*DATA, {"KMSKeyArn": "main"}), changes="objects"),
    Case("PutObjectAnnotation", (*DATA, "label", "text"), changes="objects"),
    Case("GetObjectAnnotation", (*DATA, "label")),
    Case("ListObjectAnnotations", DATA, fails=True),
    Case("RemoveObjectAnnotation", (*DATA, "label"), changes="objects"),
    Case("GenerateInventoryConfigYAML", ("lake", "daily")),
    Case("PutBucketInventoryConfiguration", ("lake", "daily", "apiVersion: v1"), fails=True),
    Case("GetBucketInventoryConfiguration", ("lake", "daily"), fails=True),
    Case("GetBucketInventoryJobStatus", ("lake", "daily"), fails=True),
    Case("ListBucketInventoryConfigurations", LAKE, fails=True),
    Case("ListBucketInventoryConfigurationsIterator", LAKE, fails=True),
    Case("DeleteBucketInventoryConfiguration", ("lake", "daily"), fails=True),
    Case("SetBucketQOS", ("lake", {"Version": "v1"}), fails=True),
    Case("GetBucketQOS", LAKE, fails=True),
    Case("GetBucketQOSMetrics", LAKE, fails=True),
    *(Case(name, ()) for name in ("CredContext", "EndpointURL", "GetCreds", "UploadLimits")),
    Case("HealthCheck", (HOUR,)),
    Case("IsOnline", [("HealthCheck", HOUR), ("IsOnline",)]),
    Case("IsOffline", [("HealthCheck", HOUR), ("IsOffline",)]),
    Case("SetS3EnableDualstack", [("SetS3EnableDualstack", True), EXISTS]),
    Case("SetS3TransferAccelerate", [("SetS3TransferAccelerate", "127.0.0.1"), EXISTS]),
    Case("SetAppInfo", [("SetAppInfo", "tester", "1"), ("TraceOn",), EXISTS], then=traced),
    Case("TraceOn", [("TraceOn",), EXISTS], then=traced),
    Case("TraceOff", [("TraceOn",), EXISTS, ("TraceOff",), MISSING], then=traced),
    Case("TraceErrorsOnlyOn", [("TraceErrorsOnlyOn",), EXISTS, MISSING], then=traced),
    Case("TraceErrorsOnlyOff", [("TraceErrorsOnlyOn",), ("TraceErrorsOnlyOff",), EXISTS], then=traced),
]
ERRORS = {
    "NotImplemented": [
        "ListDirectoryBuckets", "PutObject: source time", "AppendObject", "PutObjectsSnowball: compressed",
        "SelectObjectContent", "PromptObject", "ListenNotification", "CheckBucketReplication",
        "CancelBucketReplicationResync", "UpdateObjectEncryption", "SetBucketVersioning: exclusions",
        *(case.name for case in CASES if re.search("Annotation|Inventory|QOS", case.name))],
    "AuthorizationHeaderMalformed": ["CreateSession"],
    "MissingContentLength": ["PutObjectFanOut"],
}
ACCEPTED = {"SetBucketCors": "AllowedOrigins", "ResetBucketReplication": "resync': 'True'"}
FIELDS = {
    "no erasure coding figures": (r"Internal", ["ListObjects: metadata"]),
    "the grant names the owner": (r"Grantee", ["GetObjectACL"]),
    "a plain object has no parts, as on AWS": (r"ObjectParts", ["GetObjectAttributes"]),
    "a part copied by reference has no MD5": (r"ETag|uploads\.0\.1\.1\.1", ["Core.CopyObjectPart"]),
    "events name the region, and no owner or rule": (EVENT_FIELDS, ["ListenBucketNotification"]),
    "no time of the last change": (r"^result\.1$", ["GetBucketLifecycleWithInfo"]),
    "MinIO's own elements are left out": (RULE_FIELDS, ["GetBucketReplication"]),
    "other figures": (r"currStats|queueStats|uptime", ["GetBucketReplicationMetricsV2"]),
    "a resync has no id or times": (RESYNC_FIELDS,
                                    ["ResetBucketReplicationOnTarget", "GetBucketReplicationResyncStatus"]),
}
COMPARISON = Comparison(CASES, ERRORS, ACCEPTED, FIELDS)


def test_every_method_has_a_case(stores, run_go):
    COMPARISON.check_coverage([name for name in minio_go.methods(stores[1], run_go) if not name.startswith("Admin.")])


@COMPARISON.each_case
def test_minio_go(stores, run_go, case):
    COMPARISON.check(stores, case, run_go)
