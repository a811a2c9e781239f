"""Every public method of minio-py's Minio, on MinIO and on Firn."""

import io

import pytest
from minio import Minio
from minio.commonconfig import (
    ENABLED,
    GOVERNANCE,
    ComposeSource,
    CopySource,
    Filter,
    SnowballObject,
    Tags,
)
from minio.datatypes import PostPolicy
from minio.deleteobjects import DeleteObject
from minio.lifecycleconfig import Expiration, LifecycleConfig, Rule
from minio.notificationconfig import NotificationConfig, QueueConfig
from minio.objectlockconfig import DAYS, ObjectLockConfig
from minio.replicationconfig import ReplicationConfig
from minio.retention import Retention
from minio.select import CSVInputSerialization, CSVOutputSerialization, SelectRequest
from minio.sse import SseS3
from minio.sseconfig import Rule as EncryptionRule
from minio.sseconfig import SSEConfig
from minio.versioningconfig import VersioningConfig
from minio.xml import unmarshal

from harness import client_comparison, minio_py
from harness.client_comparison import (
    EVENT_FIELDS,
    Case,
    Comparison,
    fetch,
    post_form,
    upload,
)
from harness.client_store import PUBLIC, QUEUE, UNTIL, replication_rule
from harness.minio_py import after, trace

pytestmark = pytest.mark.engines
stores = client_comparison.stores
LAKE, DATA = ("lake",), ("lake", "data.csv")


def tags(for_object):
    made = Tags(for_object)
    made["team"] = "data"
    return made


def post(s):
    policy = PostPolicy("lake", UNTIL)
    policy.add_equals_condition("key", "new")
    policy.add_equals_condition("Content-Type", "text/plain")
    return post_form(f"{s.url}/lake", s.call(policy) | {"key": "new", "Content-Type": "text/plain"})


def first_event(s):
    with s.call("lake", events=("s3:ObjectCreated:*",)) as events:
        return next(events)["Records"][0]


def select(s):
    request = SelectRequest("select * from S3Object", CSVInputSerialization(), CSVOutputSerialization())
    with s.call(*DATA, request) as rows:
        return b"".join(rows.stream())


def read(client):
    return client.get_object(*DATA).data


def link(client):
    return client.presigned_get_object(*DATA).partition("?")[0]


def exists(client):
    return client.bucket_exists("lake")


CASES = [
    Case("make_bucket", ("pond",), changes="buckets"),
    Case("make_bucket: existing", LAKE, fails=True),
    Case("bucket_exists", lambda s: [s.call("lake"), s.call("none")]),
    Case("list_buckets", (), "pond"),
    Case("remove_bucket", ("pond",), "pond", "buckets"),
    Case("remove_bucket: not empty", LAKE, fails=True),
    Case("list_objects", LAKE),
    Case("list_objects: version 1", lambda s: s.call("lake", recursive=True, use_api_v1=True)),
    Case("list_objects: versions", lambda s: s.call("lake", recursive=True, include_version=True),
         "versioned overwritten"),
    Case("list_objects: metadata", lambda s: s.call("lake", include_user_meta=True), "object_tags"),
    Case("put_object", lambda s: s.call("lake", "new", io.BytesIO(b"text"), 4, metadata={"a": "b"}), changes="objects"),
    Case("put_object: parts", lambda s: s.call("lake", "new", io.BytesIO(bytes(6 << 20)), -1, part_size=5 << 20),
         "versioned", "objects"),
    Case("put_object: encrypted", lambda s: s.call("lake", "new", io.BytesIO(b"text"), 4, sse=SseS3()),
         changes="objects"),
    Case("fput_object", lambda s: s.call("lake", "new", f"{s.folder}/local.txt"), changes="objects"),
    Case("append_object", lambda s: s.call(*DATA, io.BytesIO(b"3,4\n"), 4), changes="objects"),
    Case("upload_snowball_objects",
         lambda s: s.call("lake", [SnowballObject("new", data=io.BytesIO(b"text"), length=4)]),
         changes="objects", then=lambda archive: archive["bucket_name"]),
    Case("copy_object", ("lake", "new", CopySource(*DATA)), changes="objects"),
    Case("compose_object", ("lake", "new", [ComposeSource("lake", "large"), ComposeSource(*DATA)]), "large", "objects"),
    Case("get_object", (*DATA, 2, 3)),
    Case("get_object: missing", ("lake", "none"), fails=True),
    Case("fget_object", lambda s: s.call(*DATA, f"{s.folder}/got"), changes="files"),
    Case("stat_object", DATA, "versioned object_tags"),
    Case("select_object_content", select),
    Case("prompt_object", (*DATA, "Summarise it."), fails=True),
    Case("remove_object", DATA, "versioned", "objects"),
    Case("remove_objects", ("lake", [DeleteObject("data.csv"), DeleteObject("none")]), changes="objects"),
    Case("get_presigned_url", ("GET", *DATA), then=fetch),
    Case("presigned_get_object", DATA, then=fetch),
    Case("presigned_put_object", ("lake", "new"), changes="objects", then=upload),
    Case("presigned_post_policy", post, changes="objects"),
    Case("listen_bucket_notification", first_event, "traffic"),
    Case("set_bucket_versioning", ("lake", VersioningConfig(ENABLED)), changes="versioning"),
    Case("get_bucket_versioning", LAKE, "versioned"),
    Case("set_bucket_tags", ("lake", tags(False)), changes="tags"),
    Case("get_bucket_tags", LAKE, "tags"),
    Case("delete_bucket_tags", LAKE, "tags", "tags"),
    Case("set_object_tags", (*DATA, tags(True)), changes="object_tags"),
    Case("get_object_tags", DATA, "object_tags"),
    Case("delete_object_tags", DATA, "object_tags", "object_tags"),
    Case("set_bucket_policy", ("lake", PUBLIC), changes="policy"),
    Case("get_bucket_policy", LAKE, "policy"),
    Case("delete_bucket_policy", LAKE, "policy", "policy"),
    Case("set_bucket_lifecycle", ("lake", LifecycleConfig([Rule(
        ENABLED, rule_id="old", rule_filter=Filter(prefix="logs/"), expiration=Expiration(days=900))])),
         changes="lifecycle"),
    Case("get_bucket_lifecycle", LAKE, "lifecycle"),
    Case("delete_bucket_lifecycle", LAKE, "lifecycle", "lifecycle"),
    Case("set_bucket_encryption", ("lake", SSEConfig(EncryptionRule.new_sse_s3_rule())), changes="encryption"),
    Case("get_bucket_encryption", LAKE, "encryption"),
    Case("get_bucket_encryption: none", LAKE),
    Case("delete_bucket_encryption", LAKE, "encryption", "encryption"),
    Case("set_bucket_notification", ("lake", NotificationConfig(queue_config_list=[QueueConfig(
        events=["s3:ObjectCreated:*"], config_id="puts", queue=QUEUE)])), changes="notification"),
    Case("get_bucket_notification", LAKE, "notification"),
    Case("delete_bucket_notification", LAKE, "notification", "notification"),
    Case("set_bucket_replication", lambda s: s.call("lake", unmarshal(ReplicationConfig, replication_rule(s.arn))),
         "target", "replication"),
    Case("get_bucket_replication", LAKE, "replication"),
    Case("delete_bucket_replication", LAKE, "replication", "replication"),
    Case("set_object_lock_config", ("lake", ObjectLockConfig(GOVERNANCE, 3, DAYS)), "locked", "lock_rule"),
    Case("get_object_lock_config", LAKE, "lock_rule"),
    Case("delete_object_lock_config", LAKE, "lock_rule", "lock_rule"),
    Case("set_object_retention", (*DATA, Retention(GOVERNANCE, UNTIL)), "locked", "retention"),
    Case("get_object_retention", DATA, "retention"),
    Case("get_object_retention: none", DATA, "locked"),
    Case("enable_object_legal_hold", DATA, "locked", "hold"),
    Case("disable_object_legal_hold", DATA, "hold", "hold"),
    Case("is_object_legal_hold_enabled", DATA, "hold"),
    Case("is_object_legal_hold_enabled: never set", DATA, "locked"),
    Case("set_app_info", lambda s: (s.call("tester", "1"), trace(s.client, exists))),
    Case("trace_on", lambda s: trace(s.client, exists)),
    Case("trace_off", lambda s: trace(s.client, lambda client: (s.call(), exists(client)))),
    Case("enable_virtual_style_endpoint", after(link)),
    *(Case(name, after(read)) for name in (
        "disable_virtual_style_endpoint", "enable_accelerate_endpoint", "disable_accelerate_endpoint",
        "enable_dualstack_endpoint", "disable_dualstack_endpoint")),
]
ERRORS = {"NotImplemented": ["append_object", "select_object_content", "prompt_object"]}
ACCEPTED = {"make_bucket: existing": ""}
FIELDS = {
    "the default content type is AWS's": (r"new\.0\.ContentType", ["upload_snowball_objects"]),
    "events name the region, and no owner or rule": (EVENT_FIELDS, ["listen_bucket_notification"]),
}
COMPARISON = Comparison(CASES, ERRORS, ACCEPTED, FIELDS)


def run(store, case):
    server = store.server
    client = Minio(f"{server.host}:{server.port}", server.access_key, server.secret_key, secure=False,
                   region="us-east-1")
    return minio_py.run(client, store, case)


def test_every_method_has_a_case():
    COMPARISON.check_coverage(minio_py.public_methods(Minio))


@COMPARISON.each_case
def test_minio_py(stores, case):
    COMPARISON.check(stores, case, run)
