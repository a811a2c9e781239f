"""A request in a cluster waits for the leader once, and still sees every earlier change."""

import itertools
import json
import socket
import time
import urllib.parse

import pytest

from harness.catalog import SCHEMA, Rest, append_commit, set_property, table_path
from harness.encryption import master_keys, set_default
from harness.identities import Identity, allow, deny, document, error_code, make_user, root
from harness.table_writer import TableWriter

READS = 200
ORIGIN = {"Origin": "https://example.com"}
VENDED = {"X-Iceberg-Access-Delegation": "vended-credentials"}
CORS = {"CORSRules": [{"AllowedOrigins": ["*"], "AllowedMethods": ["GET"]}]}
VIEW = {"schema": SCHEMA, "view-version": {
    "version-id": 1, "timestamp-ms": 1, "schema-id": 0, "summary": {}, "default-namespace": ["db"],
    "representations": [{"type": "sql", "sql": "select 1", "dialect": "spark"}]}}
numbers = itertools.count(1)


def expiry(name):
    return {"Rules": [{"ID": name, "Status": "Enabled", "Filter": {"Prefix": "k"}, "Expiration": {"Days": 900}}]}


def narrow_user(node, bucket):
    return make_user(node, [allow("s3:*", [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]),
                            allow("s3tables:*", [f"arn:aws:s3tables:*:*:bucket/{bucket}{end}" for end in ("", "/*")])])


def follower_of(cluster):
    leader = cluster.leader()
    return next(node for node in cluster.nodes if node is not leader)


def count_barriers(node, send, prepare=lambda: None, expected=1):
    """Background jobs take barriers too, so this is the least of several tries. `send` gets the result of `prepare`."""
    counts = []
    while len(counts) < 2 or (min(counts) > expected and len(counts) < 12):
        prepared = prepare()
        before = node.metrics()["firn_metadata_read_barriers_total"]
        send() if prepared is None else send(prepared)
        counts.append(node.metrics()["firn_metadata_read_barriers_total"] - before)
    return min(counts)


def post_late(rest, path, meanwhile):
    """Sends the body that `meanwhile` returns after the server has authorised the request. Returns the status."""
    url, length = urllib.parse.urlsplit(f"{rest.base}/{rest.warehouse}/{path}"), 2000
    with socket.create_connection((url.hostname, url.port), 60) as connection, connection.makefile("rb") as reply:
        connection.sendall(f"POST {url.path} HTTP/1.1\r\nHost: {url.netloc}\r\nContent-Length: {length}\r\n"
                           f"Authorization: {rest.session.headers['Authorization']}\r\n"
                           "Expect: 100-continue\r\n\r\n".encode())
        assert reply.readline().split()[1] == b"100" and reply.readline() == b"\r\n"
        connection.sendall(json.dumps(meanwhile()).encode().ljust(length))
        return int(reply.readline().split()[1])


def s3_requests(caller, bucket):
    """Each request by its name: a function that sends it, or that and one that prepares it."""
    s3, wire, key = caller.s3, caller.wire(), {"Bucket": bucket, "Key": "k"}

    def begin():
        return key | {"UploadId": s3.create_multipart_upload(**key)["UploadId"]}

    def with_part():
        upload = begin()
        parts = [{"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"part")["ETag"]}]
        return upload | {"MultipartUpload": {"Parts": parts}}

    def change_a_setting():
        s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": [{"Key": "n", "Value": str(next(numbers))}]})

    def with_cors():
        assert "access-control-allow-origin" in wire.get(f"/{bucket}/k", headers=ORIGIN).headers

    return {
        "PutObject": lambda: s3.put_object(**key, Body=b"body"),
        "PutObject after a pause": (lambda: s3.put_object(**key, Body=b"body"), lambda: time.sleep(1.05)),
        "HeadObject after a pause": (lambda: s3.head_object(**key), lambda: time.sleep(1.05)),
        "HeadObject after a new setting": (lambda: s3.head_object(**key), change_a_setting),
        "GetObject with CORS": with_cors,
        "GetObjectTagging": lambda: s3.get_object_tagging(**key),
        "PutObjectTagging": lambda: s3.put_object_tagging(**key, Tagging={"TagSet": []}),
        "GetObjectAttributes": lambda: s3.get_object_attributes(**key, ObjectAttributes=["ETag"]),
        "CopyObject": lambda: s3.copy_object(Bucket=bucket, Key="copy", CopySource=key),
        "DeleteObjects": lambda: s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "copy"}]}),
        "CreateMultipartUpload": begin,
        "UploadPart": (lambda upload: s3.upload_part(**upload, PartNumber=1, Body=b"part"), begin),
        "UploadPartCopy": (lambda upload: s3.upload_part_copy(**upload, PartNumber=1, CopySource=key), begin),
        "ListParts": (lambda upload: s3.list_parts(**upload), begin),
        "ListMultipartUploads": lambda: s3.list_multipart_uploads(Bucket=bucket),
        "CompleteMultipartUpload": (lambda upload: s3.complete_multipart_upload(**upload), with_part),
        "GetBucketPolicy": lambda: s3.get_bucket_policy(Bucket=bucket),
        "GetBucketEncryption": lambda: s3.get_bucket_encryption(Bucket=bucket),
        "GetBucketVersioning": lambda: s3.get_bucket_versioning(Bucket=bucket),
        "GetBucketLifecycle": lambda: s3.get_bucket_lifecycle_configuration(Bucket=bucket),
        "AssumeRole": lambda: caller.sts.assume_role(RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="test"),
    }


def catalog_requests(caller, bucket, other_node):
    rest, elsewhere, name = Rest(caller.server, bucket, caller), Rest(other_node, bucket), f"t{next(numbers)}"
    writer, path = TableWriter(caller.server, bucket, name).create(), table_path(name)
    rest.ok("POST", "namespaces/db/views", VIEW | {"name": f"{name}_view"})

    def commit_elsewhere():
        elsewhere.ok("POST", path, set_property("n", str(next(numbers))))

    def prepare_append():
        commits = []
        writer.update = lambda *updates, **more: commits.append({"updates": updates} | more)
        writer.append([{"id": 1}])
        return commits[0]

    def vended_reader():
        config = rest.ok("GET", path, headers=VENDED)["config"]
        if "s3.session-token" not in config:  # The root key gets none.
            return caller.s3
        keys = [config[f"s3.{each}"] for each in ("access-key-id", "secret-access-key", "session-token")]
        return Identity(caller.server, *keys).s3

    def head_metadata(s3):
        s3.head_object(Bucket=bucket, Key=first_file.split("/", 3)[3])

    first_file = rest.ok("GET", path)["metadata-location"]
    return {
        "loadTable": lambda: rest.ok("GET", path),
        "loadTable after a commit elsewhere": (lambda: rest.ok("GET", path), commit_elsewhere),
        "loadTable with credentials": lambda: rest.ok("GET", path, headers=VENDED),
        "HeadObject with those": (head_metadata, vended_reader),
        "an append": (lambda commit: rest.ok("POST", path, commit), prepare_append),
        "a commit with an idempotency key": lambda: rest.ok("POST", path, set_property("n", str(next(numbers))),
                                                            headers={"Idempotency-Key": str(next(numbers))}),
        "planTableScan": lambda: rest.ok("POST", f"{path}/plan", {}),
        "createTable": lambda: rest.create_table(f"t{next(numbers)}"),
        "a staged createTable": lambda: rest.create_table(f"t{next(numbers)}", **{"stage-create": True}),
        "listTables": lambda: rest.ok("GET", "namespaces/db/tables"),
        "loadView": lambda: rest.ok("GET", table_path(f"{name}_view", kind="views")),
        "createNamespace": lambda: rest.create_namespace(f"n{next(numbers)}"),
        "loadNamespace": lambda: rest.ok("GET", "namespaces/db"),
        "updateProperties": lambda: rest.ok("POST", "namespaces/db/properties", {"updates": {"a": "b"}}),
    }


@pytest.mark.faults
def test_each_request_takes_one_barrier(make_cluster):
    flags = ["--metadata-groups", "2", "--metrics-public", "--table-maintenance", "manual"]
    cluster = make_cluster(nodes=3, flags=flags)
    for each in cluster.nodes:
        each.environment |= master_keys()
    node = follower_of(cluster.start())
    s3, counts = node.client(retries=5), {}
    for bucket, is_root in (("first", True), ("second", False)):  # One bucket in each group.
        s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        s3.put_bucket_cors(Bucket=bucket, CORSConfiguration=CORS)
        s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=expiry("old"))
        secret = {"StringEquals": {"s3:ExistingObjectTag/class": "secret"}}
        s3.put_bucket_policy(Bucket=bucket, Policy=document(
            deny("s3:GetObject", f"arn:aws:s3:::{bucket}/*", Principal="*", Condition=secret)))
        set_default(s3, bucket)
        quota = json.dumps({"quota": 1 << 30, "quotatype": "hard"}).encode()
        assert node.wire().put("/minio/admin/v3/set-bucket-quota", quota, query={"bucket": bucket}).status == 200
        Rest(node, bucket).create_namespace("db")
        caller = root(node) if is_root else narrow_user(node, bucket)
        for name, request in (s3_requests(caller, bucket) | catalog_requests(caller, bucket, cluster.leader())).items():
            counts[bucket, name] = count_barriers(node, *(request if isinstance(request, tuple) else [request]))
    assert {name: count for name, count in counts.items() if count != 1} == {}

    rest = Rest(node, "second", caller)
    rest.create_table("late")

    def commit_late():
        assert post_late(rest, table_path("late"), lambda: set_property("n", str(next(numbers)))) == 200

    assert count_barriers(node, commit_late, expected=2) == 2


def seen_by_catalog(there, here):
    """Whether the next request `here` sees each change that is made `there`."""
    path, seen = table_path("t"), {}
    there.ok("POST", path, set_property("n"))
    seen["a commit"] = "n" in here.metadata("t")["properties"]
    there.ok("POST", path, append_commit(there.metadata("t"), 1))

    def build_on_tag(name):
        """A new tag moves no branch, so the leader writes nothing after the swap."""
        tag = {"action": "set-snapshot-ref", "type": "tag", "ref-name": name, "snapshot-id": 1}
        there.ok("POST", path, {"requirements": [], "updates": [tag]})
        has_tag = {"type": "assert-ref-snapshot-id", "ref": name, "snapshot-id": 1}
        return set_property(name) | {"requirements": [has_tag]}

    seen["a commit, by the next one"] = here.send("POST", path, build_on_tag("a")).status_code == 200
    seen["a commit before a late body"] = post_late(here, path, lambda: build_on_tag("b")) == 200
    there.create_namespace("new")
    seen["a namespace"] = here.send("GET", "namespaces/new").status_code == 200
    return seen


@pytest.mark.faults
def test_a_follower_that_applies_late_sees_every_change_made_elsewhere(make_cluster):
    """The leader responds half a round trip before a follower learns of the change. Clients have no delay."""
    cluster = make_cluster(nodes=3, rtt_ms=0, flags=["--table-maintenance", "manual"]).start()
    leader, node = cluster.leader(), follower_of(cluster)
    s3, bucket, key = leader.client(), {"Bucket": "lake"}, {"Bucket": "lake", "Key": "k"}
    s3.create_bucket(**bucket)
    s3.put_object(**key)
    users = [narrow_user(leader, "lake").at(node) for _ in range(4)]
    there, here, revoked = Rest(leader, "lake"), Rest(node, "lake", users[0]), Rest(node, "lake", users[1])
    there.create_namespace("db")
    there.create_table("t")
    for user in users:
        user.s3.head_object(**key)
    users[3].sts.get_session_token()
    iam, reader, path = root(leader).iam, users[0].s3, table_path("t")
    iam.list_users()
    cluster.link.change(rtt_ms=200)

    def revoke(user):
        iam.delete_access_key(UserName=user.name, AccessKeyId=user.access_key)

    seen = seen_by_catalog(there, here)
    upload = key | {"UploadId": s3.create_multipart_upload(**key)["UploadId"]}
    seen["an upload"] = error_code(reader.upload_part, **upload, PartNumber=1) is None
    s3.abort_multipart_upload(**upload)
    seen["its end"] = error_code(reader.list_parts, **upload) == "NoSuchUpload"
    s3.put_object(Bucket="lake", Key="source")
    seen["a copy's source"] = error_code(reader.copy_object, **key, CopySource="lake/source") is None

    revoke(users[1])
    seen["a revocation, by the catalog"] = revoked.send("GET", path).status_code == 401
    revoke(users[2])
    seen["a revocation, by S3"] = error_code(users[2].s3.get_object, **key) == "InvalidAccessKeyId"
    revoke(users[3])
    seen["a revocation, by STS"] = error_code(users[3].sts.get_session_token) is not None

    time.sleep(1)  # A response's header may follow the rules of a second ago.
    s3.put_bucket_lifecycle_configuration(**bucket, LifecycleConfiguration=expiry("new"))
    seen["a lifecycle rule"] = 'rule-id="new"' in reader.head_object(**key).get("Expiration", "")
    s3.put_bucket_cors(**bucket, CORSConfiguration=CORS)
    seen["a CORS rule"] = "access-control-allow-origin" in users[0].wire().get("/lake/k", headers=ORIGIN).headers
    s3.put_bucket_policy(**bucket, Policy=document(deny("s3:GetObject", "arn:aws:s3:::lake/k", Principal="*")))
    seen["a Deny"] = error_code(reader.get_object, **key) == "AccessDenied"
    assert [name for name, is_seen in seen.items() if not is_seen] == []


@pytest.mark.faults
def test_a_read_waits_for_one_barrier_in_any_group(make_cluster):
    cluster = make_cluster(flags=["--metadata-groups", "2", "--metrics-public"]).start()
    node = cluster.nodes[3]
    s3 = node.client(retries=5)
    for bucket in ("first", "second"):
        s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        version = s3.put_object(Bucket=bucket, Key="k", Body=b"body")["VersionId"]
        wire = node.wire()
        for method, path, query in [("GET", "/k", {}), ("HEAD", "/k", {}), ("GET", "/k", {"versionId": version}),
                                    ("GET", "", {"list-type": "2"}), ("GET", "", {"versions": ""})]:
            before = node.metrics()["firn_metadata_read_barriers_total"]
            for _ in range(READS):
                assert wire.request(method, f"/{bucket}{path}", query=query).status == 200
            # Background jobs take some too.
            assert READS <= node.metrics()["firn_metadata_read_barriers_total"] - before < 1.8 * READS, (bucket, query)


@pytest.mark.faults_only
def test_a_node_without_a_leader_names_that_cause(make_cluster):
    first, *others = make_cluster(nodes=3).start().nodes
    first.client().create_bucket(Bucket="bucket")
    for node in others:
        node.kill()
    time.sleep(2)
    response = first.wire(timeout=60).get("/bucket/key")
    assert response.status == 503 and b"cannot reach a majority of the metadata nodes" in response.body
