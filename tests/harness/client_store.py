"""A Firn or a MinIO in a known state, for the comparison of MinIO's clients.

Every case starts with the bucket "lake" and its objects "data.csv" and "dir/note". A `need_` method adds to that state.
A `probe_` method reads a part of it, without the client under test.
"""

import base64
import contextlib
import datetime
import hashlib
import json
import shutil
import threading
import time

from botocore.exceptions import ClientError

from harness import oidc, tiers
from harness.identities import Identity, allow, document
from harness.minio_admin import MinioAdmin, signed_request

CSV = "a,b\n1,2\n"
QUEUE = "arn:minio:sqs::HOOK:webhook"
UNTIL = datetime.datetime(2050, 1, 1, tzinfo=datetime.UTC)
SECRET, OTHER_SECRET = "the-first-secret", "the-second-secret"
READER = document(allow(["s3:GetObject"], ["arn:aws:s3:::lake/*"]))
WRITER = document(allow(["s3:PutObject"], ["arn:aws:s3:::lake/*"]))
PUBLIC = document(allow(["s3:GetObject"], ["arn:aws:s3:::lake/*"], Principal={"AWS": ["*"]}))
CORS = ("<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod><AllowedOrigin>*</AllowedOrigin></CORSRule>"
        "</CORSConfiguration>")
LAKE, DATA = {"Bucket": "lake"}, {"Bucket": "lake", "Key": "data.csv"}
TAGS = {"TagSet": [{"Key": "team", "Value": "data"}]}
IDENTITY_WORDS = {"user", "reader", "access", "users", "groups", "policies"}


def attempt(call, **parameters):
    """The response of a boto3 call, or its error code."""
    try:
        return {name: value for name, value in call(**parameters).items() if name != "ResponseMetadata"}
    except ClientError as error:
        return error.response["Error"]["Code"]


def all_versions(s3, bucket):
    listed = s3.list_object_versions(Bucket=bucket)
    return listed.get("Versions", []) + listed.get("DeleteMarkers", [])


def remove_buckets(s3):
    for bucket in (entry["Name"] for entry in s3.list_buckets()["Buckets"]):
        locked = isinstance(attempt(s3.get_object_lock_configuration, Bucket=bucket), dict)
        for upload in s3.list_multipart_uploads(Bucket=bucket).get("Uploads", []):
            attempt(s3.abort_multipart_upload, Bucket=bucket, Key=upload["Key"], UploadId=upload["UploadId"])
        for entry in all_versions(s3, bucket):
            version = {"Bucket": bucket, "Key": entry["Key"], "VersionId": entry["VersionId"]}
            if locked:
                attempt(s3.put_object_legal_hold, **version, LegalHold={"Status": "OFF"})
            s3.delete_object(**version, **({"BypassGovernanceRetention": True} if locked else {}))
        s3.delete_bucket(Bucket=bucket)


class Store:
    """`kind` is "firn" or "minio". `remote` is a second server of that kind, for tiers, replication and sites."""

    def __init__(self, kind, root, webhook):
        environment = {"MINIO_KMS_SECRET_KEY": "main:" + base64.b64encode(bytes(range(32))).decode(),
                       "MINIO_NOTIFY_WEBHOOK_ENABLE_HOOK": "on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_HOOK": webhook.url}
        self.kind, self.webhook, self.folder = kind, webhook, root / "client"
        self.server = tiers.remote_store(kind, root / "own", environment=environment, flags=["--lifecycle-day", "1s"])
        self.remote = tiers.remote_store(kind, root / "remote", environment=environment)
        self.s3, self.remote_s3, self.admin = self.server.client(), self.remote.client(), MinioAdmin(self.server)
        self.words, self.values, self.cleanup = set(), {}, contextlib.ExitStack()

    def close(self):
        for server in (self.server, self.remote):
            server.kill()
            for drive in server.drives:
                shutil.rmtree(drive, ignore_errors=True)

    @contextlib.contextmanager
    def prepared(self, needs, probes):
        """`values` has what the servers chose, such as an upload's id."""
        if not self.server.is_running():
            self.server.start()
        self.words = set()
        self.values = {"url": self.server.endpoint, "remote": self.remote.endpoint, "webhook": self.webhook.url,
                       "access": self.server.access_key, "secret": self.server.secret_key, "folder": str(self.folder)}
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir()
        (self.folder / "local.txt").write_text("local text")
        try:
            with self.cleanup:
                self.create_lake(needs)
                self.need(*needs)
                yield
            self.reset(self.words | set(probes))
        except BaseException:
            self.close()
            raise

    def create_lake(self, needs):
        locked = bool({"locked", "lock_rule", "retention", "hold"} & {*needs})
        self.s3.create_bucket(**LAKE, ObjectLockEnabledForBucket=locked)
        if {"versioned", "copy", "target", "replication"} & {*needs}:
            self.s3.put_bucket_versioning(**LAKE, VersioningConfiguration={"Status": "Enabled"})
        self.s3.put_object(**DATA, Body=CSV, ContentType="text/csv", Metadata={"colour": "blue"})
        self.s3.put_object(**LAKE, Key="dir/note", Body="note", ContentType="text/plain")

    def reset(self, words):
        if "disposable" in words:
            self.close()
            return
        if "copy" in words:
            attempt(self.s3.delete_bucket_replication, **LAKE)
            for target in self.admin.call("GET", "list-remote-targets", bucket="lake", type="") or []:
                self.admin.send("DELETE", "remove-remote-target", bucket="lake", arn=target["arn"])
        remove_buckets(self.s3)
        if "cold" in words:
            self.admin.send("DELETE", "tier/COLD")
        if "remote" in words:
            remove_buckets(self.remote_s3)
        if words & IDENTITY_WORDS:
            self.admin.send("DELETE", "remove-user", accessKey="alice")
            self.change_group(members=[], isRemove=True)
            self.admin.send("DELETE", "remove-canned-policy", name="reader")

    def need(self, *words):
        for word in words:
            if word not in self.words:
                self.words.add(word)
                getattr(self, f"need_{word}")()

    def probe(self, words):
        return {word: getattr(self, f"probe_{word}")() for word in words}

    def need_versioned(self):
        """See create_lake."""

    def need_locked(self):
        """See create_lake."""

    def need_disposable(self):
        """The servers are replaced after the case."""

    def need_remote(self):
        if not self.remote.is_running():
            self.remote.start()

    def need_provider(self):
        self.need("disposable")
        self.values["provider"] = self.cleanup.enter_context(oidc.Provider()).url

    def need_pond(self):
        self.s3.create_bucket(Bucket="pond")

    def need_overwritten(self):
        self.s3.put_object(**DATA, Body="newer", ContentType="text/plain")

    def need_large(self):
        self.s3.put_object(**LAKE, Key="large", Body=bytes(5 << 20), ContentType="text/plain")

    def need_upload(self):
        upload = self.s3.create_multipart_upload(**LAKE, Key="parts", ContentType="text/plain")["UploadId"]
        self.admin.caller.wire().put("/lake/parts", b"part", query={"uploadId": upload, "partNumber": "1"})
        self.values |= {"upload": upload, "etag": hashlib.md5(b"part").hexdigest()}

    def need_traffic(self):
        """Writes objects until the case ends, because a listener does not say when it is ready."""
        done = threading.Event()

        def write():
            while not done.wait(0.1):
                self.server.wire().put(f"/lake/traffic-{time.time_ns()}", b"text",
                                       headers={"content-type": "text/plain"})

        writer = threading.Thread(target=write)
        writer.start()
        self.cleanup.callback(writer.join)
        self.cleanup.callback(done.set)

    def need_tags(self):
        self.s3.put_bucket_tagging(**LAKE, Tagging=TAGS)

    def need_object_tags(self):
        self.s3.put_object_tagging(**DATA, Tagging=TAGS)

    def need_policy(self):
        self.s3.put_bucket_policy(**LAKE, Policy=PUBLIC)

    def need_cors(self):
        """MinIO rejects it."""
        attempt(self.s3.put_bucket_cors, **LAKE,
                CORSConfiguration={"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})

    def need_lifecycle(self):
        self.s3.put_bucket_lifecycle_configuration(**LAKE, LifecycleConfiguration={"Rules": [
            {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 900}}]})

    def need_encryption(self):
        self.s3.put_bucket_encryption(**LAKE, ServerSideEncryptionConfiguration={"Rules": [
            {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})

    def need_notification(self):
        self.s3.put_bucket_notification_configuration(**LAKE, NotificationConfiguration={"QueueConfigurations": [
            {"Id": "puts", "QueueArn": QUEUE, "Events": ["s3:ObjectCreated:*"]}]})

    def need_lock_rule(self):
        self.s3.put_object_lock_configuration(**LAKE, ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 3}}})

    def need_retention(self):
        self.s3.put_object_retention(**DATA, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": UNTIL})

    def need_hold(self):
        self.s3.put_object_legal_hold(**DATA, LegalHold={"Status": "ON"})

    def need_quota(self):
        quota = {"quota": 1 << 20, "size": 1 << 20, "quotatype": "hard"}
        self.admin.call("PUT", "set-bucket-quota", body=json.dumps(quota).encode(), bucket="lake")

    def need_copy(self):
        self.need("remote")
        self.remote_s3.create_bucket(Bucket="copy")
        self.remote_s3.put_bucket_versioning(Bucket="copy", VersioningConfiguration={"Status": "Enabled"})

    def need_target(self):
        self.need("copy")
        self.values["arn"] = self.admin.call("PUT", "set-remote-target", {
            "sourcebucket": "lake", "targetbucket": "copy", "endpoint": f"{self.remote.host}:{self.remote.port}",
            "credentials": {"accessKey": self.remote.access_key, "secretKey": self.remote.secret_key},
            "type": "replication", "api": "s3v4", "path": "auto"}, bucket="lake")

    def need_replication(self):
        """A rule that matches no object, so that nothing changes in the background."""
        self.need("target")
        body = replication_rule(self.values["arn"]).encode()
        digest = base64.b64encode(hashlib.md5(body).digest()).decode()
        response = self.server.wire().put("/lake", body, query={"replication": ""}, headers={"content-md5": digest})
        assert response.status == 200, str(response)
        tiers.wait_until(lambda: not json.loads(signed_request(self.admin.caller, "GET", "/lake", {
            "replication-metrics": "2"}).body)["currStats"]["queued"]["curr"]["count"])

    def need_resync(self):
        self.need("disposable")
        response = signed_request(self.admin.caller, "PUT", "/lake", {
            "replication-reset": "", "arn": self.values["arn"], "reset-id": "first"})
        assert response.status == 200, str(response)
        tiers.wait_until(lambda: b"Completed" in signed_request(self.admin.caller, "GET", "/lake", {
            "replication-reset-status": "", "arn": self.values["arn"]}).body)

    def need_cold(self):
        self.need("remote")
        self.remote_s3.create_bucket(Bucket="cold")

    def need_tier(self):
        self.need("cold")
        self.admin.call("PUT", "tier", {"Version": "v1", "Type": "s3", "Name": "COLD", "S3": {
            "Endpoint": self.remote.endpoint, "AccessKey": self.remote.access_key, "SecretKey": self.remote.secret_key,
            "Bucket": "cold", "Prefix": "p/", "Region": "us-east-1"}})

    def need_tiered(self):
        self.need("tier", "disposable")
        self.s3.put_bucket_lifecycle_configuration(**LAKE, LifecycleConfiguration={
            "Rules": [tiers.transition_rule("COLD", "old")]})
        self.s3.put_object(**LAKE, Key="old", Body=bytes(200_000))
        tiers.await_tiered(self.server, "lake", 1)

    def need_sites(self):
        self.need("remote", "disposable")
        self.admin.call("PUT", "site-replication/add", [
            {"name": name, "endpoints": server.endpoint, "accessKey": server.access_key, "secretKey": server.secret_key}
            for name, server in (("it", self.server), ("other", self.remote))], **{"api-version": "1"})
        sites = self.admin.call("GET", "site-replication/info", **{"api-version": "1"})["sites"]
        self.values |= {f"{site['name']}_id": site.get("deploymentID", "no-deployment-id") for site in sites}

    def need_user(self):
        self.admin.call("PUT", "add-user", {"secretKey": SECRET, "status": "enabled"}, accessKey="alice")

    def need_reader(self):
        self.admin.call("PUT", "add-canned-policy", body=READER.encode(), name="reader")

    def set_policy(self, name, group):
        self.need("user", "reader")
        self.admin.call("PUT", "set-user-or-group-policy", policyName="reader", userOrGroup=name, isGroup=group)

    def need_attached(self):
        self.set_policy("alice", "false")

    def need_disabled_user(self):
        self.need("attached")
        self.admin.call("PUT", "set-user-status", accessKey="alice", status="disabled")

    def change_group(self, **fields):
        return self.admin.send("PUT", "update-group-members", body=json.dumps({"group": "team", **fields}).encode())

    def need_group(self):
        self.need("user")
        assert self.change_group(members=["alice"]).status == 200
        self.set_policy("team", "true")

    def need_disabled_group(self):
        self.need("group")
        self.admin.call("PUT", "set-group-status", group="team", status="disabled")

    def need_key(self):
        self.need("attached")
        response = self.admin.send("PUT", "add-service-account", {
            "targetUser": "alice", "accessKey": "alice-key", "secretKey": SECRET, "name": "backup"})
        assert response.status == 200, str(response)

    def need_disabled_key(self):
        self.need("key")
        self.admin.call("POST", "update-service-account", {"newStatus": "off"}, accessKey="alice-key")

    def need_session(self):
        self.need("attached", "disposable")
        made = Identity(self.server, "alice", SECRET).sts.assume_role(
            RoleArn="arn:minio:iam:::role/any", RoleSessionName="session")["Credentials"]
        self.session = Identity(self.server, made["AccessKeyId"], made["SecretAccessKey"], made["SessionToken"])
        self.values["session"] = made["AccessKeyId"]

    def probe_buckets(self):
        return [entry["Name"] for entry in self.s3.list_buckets()["Buckets"]]

    def probe_objects(self):
        found = {}
        for entry in all_versions(self.s3, "lake"):
            version = {"latest": entry["IsLatest"], "marker": "ETag" not in entry}
            if "ETag" in entry:
                got = self.s3.get_object(**LAKE, Key=entry["Key"], VersionId=entry["VersionId"])
                version |= {name: got.get(name) for name in ("ETag", "ContentType", "Metadata", "ServerSideEncryption")}
                version["md5"] = hashlib.md5(got["Body"].read()).hexdigest()
            found.setdefault(entry["Key"], []).append(version)
        return found

    def probe_keys(self):
        return [(entry["Key"], entry["ETag"]) for entry in self.s3.list_objects_v2(**LAKE)["Contents"]]

    def probe_copied(self):
        """Whether a new object reaches the remote store. MinIO copies older ones only when its scanner finds them."""
        self.s3.put_object(**LAKE, Key="probe", Body="text")
        return isinstance(attempt(self.remote_s3.head_object, Bucket="copy", Key="probe"), dict)

    def probe_tier_key(self):
        """Whether the tier uses the key of the remote store's alice: it then fails without her."""
        remote = MinioAdmin(self.remote)
        remote.send("PUT", "set-user-status", accessKey="alice", status="disabled")
        return self.admin.send("GET", "tier/COLD").status >= 400

    def probe_uploads(self):
        return [(upload["Key"], [(part["PartNumber"], part["ETag"]) for part in self.s3.list_parts(
            **LAKE, Key=upload["Key"], UploadId=upload["UploadId"]).get("Parts", [])])
            for upload in self.s3.list_multipart_uploads(**LAKE).get("Uploads", [])]

    def probe_files(self):
        return {str(path.relative_to(self.folder)): path.read_text(errors="replace") for path in self.folder.rglob("*")
                if path.is_file() and not path.is_relative_to(self.folder / "mc")}

    def probe_aliases(self):
        aliases = json.loads((self.folder / "mc" / "config.json").read_text())["aliases"]
        return {name: alias["url"] for name, alias in aliases.items()}

    def probe_versioning(self):
        return attempt(self.s3.get_bucket_versioning, **LAKE)

    def probe_tags(self):
        return attempt(self.s3.get_bucket_tagging, **LAKE)

    def probe_object_tags(self):
        return attempt(self.s3.get_object_tagging, **DATA)

    def probe_policy(self):
        """The statuses of an anonymous read and listing."""
        return [self.server.wire().get(path, sign=False).status for path in ("/lake/data.csv", "/lake")]

    def probe_cors(self):
        return attempt(self.s3.get_bucket_cors, **LAKE)

    def probe_lifecycle(self):
        found = attempt(self.s3.get_bucket_lifecycle_configuration, **LAKE)
        return found["Rules"] if isinstance(found, dict) else found

    def probe_encryption(self):
        """How a new object is encrypted."""
        return self.s3.put_object(**LAKE, Key="probe", Body="text").get("ServerSideEncryption")

    def probe_notification(self):
        return attempt(self.s3.get_bucket_notification_configuration, **LAKE)

    def probe_lock_rule(self):
        return attempt(self.s3.get_object_lock_configuration, **LAKE)

    def probe_retention(self):
        head = self.s3.head_object(**DATA)
        return head.get("ObjectLockMode"), head.get("ObjectLockRetainUntilDate")

    def probe_hold(self):
        return self.s3.head_object(**DATA).get("ObjectLockLegalHoldStatus")

    def probe_replication(self):
        found = attempt(self.s3.get_bucket_replication, **LAKE)
        if isinstance(found, str):
            return found
        return [[rule.get(name) for name in ("ID", "Status", "Priority", "Filter", "DeleteMarkerReplication")]
                for rule in found["ReplicationConfiguration"]["Rules"]]

    def probe_resync(self):
        response = signed_request(self.admin.caller, "GET", "/lake",
                                  {"replication-reset-status": "", "arn": self.values["arn"]})
        return b"Completed" in response.body

    def probe_restored(self):
        return 'ongoing-request="false"' in self.s3.head_object(**LAKE, Key="old").get("Restore", "")

    def read_admin(self, route, *fields, **query):
        """The fields of a response. None after an error."""
        response = self.admin.send("GET", route, **query)
        return {name: json.loads(response.body).get(name) for name in fields} if response.status == 200 else None

    def probe_quota(self):
        quota = self.read_admin("get-bucket-quota", "quota", "size", bucket="lake")
        return quota and (quota["size"] or quota["quota"])

    def probe_tiers(self):
        return [tier["Name"] for tier in self.admin.call("GET", "tier") or []]

    def probe_sites(self):
        """The sites, and the buckets that have reached the other site."""
        sites = self.read_admin("site-replication/info", "sites", **{"api-version": "1"})["sites"] or []
        if sites:
            tiers.wait_until(lambda: self.remote_s3.list_buckets()["Buckets"])
        return sorted((site["name"], site["endpoint"]) for site in sites)

    def probe_running(self):
        return self.server.is_running()

    def probe_users(self):
        return self.read_admin("user-info", "status", "policyName", "memberOf", accessKey="alice")

    def probe_groups(self):
        return self.read_admin("group", "status", "policy", "members", group="team")

    def probe_policies(self):
        return self.read_admin("info-canned-policy", "Statement", name="reader")

    def probe_access(self):
        """The status of a read with each credential that a case may create."""
        callers = {f"{key} with {secret}": Identity(self.server, key, secret)
                   for key in ("alice", "alice-key") for secret in (SECRET, OTHER_SECRET)}
        if "session" in self.words:
            callers["session"] = self.session
        return {name: signed_request(caller, "GET", "/lake/data.csv").status for name, caller in callers.items()}


def replication_rule(arn):
    return ("<ReplicationConfiguration><Role></Role><Rule><ID>first</ID><Status>Enabled</Status><Priority>1</Priority>"
            "<DeleteMarkerReplication><Status>Disabled</Status></DeleteMarkerReplication>"
            "<DeleteReplication><Status>Disabled</Status></DeleteReplication>"
            "<ExistingObjectReplication><Status>Enabled</Status></ExistingObjectReplication>"
            f"<Filter><Prefix>logs/</Prefix></Filter><Destination><Bucket>{arn}</Bucket></Destination></Rule>"
            "</ReplicationConfiguration>")
