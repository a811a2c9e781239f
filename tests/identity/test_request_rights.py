"""The actions and condition keys that follow from a request, and the credentials that may sign it."""

import http.client
import json
import re
import time
import urllib.parse

import pytest
import requests

from harness import audit
from harness.identities import (
    DEFAULT_ACCOUNT,
    allow,
    anonymous,
    assume_role,
    deny,
    document,
    error_code,
    make_account,
    make_user,
    root,
    unique,
)
from harness.server import REPOSITORY
from harness.wire import read_answer

audited = audit.audited
DENIED = "AccessDenied"


def objects(bucket, pattern="*"):
    return f"arn:aws:s3:::{bucket}/{pattern}"


def when(operator, key, value):
    return {"Condition": {operator: {key: value}}}


@pytest.fixture
def filled(s3, bucket):
    for key in ("open/a", "closed/a"):
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode())
    return bucket


def test_a_copy_or_rename_needs_rights_on_its_source(server, s3, filled):
    user = make_user(server, [allow("s3:PutObject"), allow("s3:GetObject", objects(filled, "open/*"))])
    upload = user.s3.create_multipart_upload(Bucket=filled, Key="copy")["UploadId"]
    codes = {"closed/a": DENIED, "open/a": None, "closed/a?versionId=null": DENIED, "open/missing": DENIED}
    for source, code in codes.items():
        copy = {"Bucket": filled, "Key": "copy", "CopySource": f"{filled}/{source}"}
        assert error_code(user.s3.copy_object, **copy) == code, source
        assert error_code(user.s3.upload_part_copy, UploadId=upload, PartNumber=1, **copy) == code, source
    assert error_code(user.s3.get_object, Bucket=filled, Key="closed/a", VersionId="null") == DENIED
    renamed = user.wire().put(f"/{filled}/new", query={"renameObject": None}, headers={"x-amz-rename-source": "open/a"})
    assert renamed.code == DENIED
    assert s3.get_object(Bucket=filled, Key="copy")["Body"].read() == b"open/a"


@pytest.mark.parametrize("headers, action", [
    ({"x-amz-tagging": "a=b"}, "s3:PutObjectTagging"),
    ({"x-amz-acl": "public-read"}, "s3:PutObjectAcl"),
    ({"x-amz-object-lock-legal-hold": "ON"}, "s3:PutObjectLegalHold"),
    ({"if-match": '"0123"'}, "s3:GetObject")])
def test_headers_of_a_write_need_their_own_action(server, filled, headers, action):
    without, allowed = make_user(server, allow("s3:PutObject")), make_user(server, allow(["s3:PutObject", action]))
    assert without.wire().put(f"/{filled}/open/a", b"x").status == 200
    assert without.wire().put(f"/{filled}/open/a", b"x", headers=headers).code == DENIED
    assert allowed.wire().put(f"/{filled}/open/a", b"x", headers=headers).code != DENIED


def test_a_missing_key_is_reported_only_to_callers_who_may_list_it(server, filled):
    listing = allow("s3:ListBucket", **when("StringLike", "s3:prefix", "open/*"))
    user = make_user(server, [allow(["s3:GetObject", "s3:GetObjectTagging"]), listing])
    for call in (user.s3.get_object, user.s3.get_object_tagging):
        assert error_code(call, Bucket=filled, Key="open/missing") == "NoSuchKey"
        assert error_code(call, Bucket=filled, Key="closed/missing") == DENIED
    assert error_code(user.s3.list_objects_v2, Bucket=filled, Prefix="open/") is None
    assert error_code(user.s3.list_objects_v2, Bucket=filled) == DENIED


def test_a_batch_delete_is_decided_for_each_key(server, s3, filled):
    user = make_user(server, allow("s3:DeleteObject", objects(filled, "open/*")))
    result = user.s3.delete_objects(Bucket=filled, Delete={"Objects": [{"Key": "open/a"}, {"Key": "closed/a"}]})
    assert [(each["Key"], each["Code"]) for each in result["Errors"]] == [("closed/a", DENIED)]
    assert [each["Key"] for each in s3.list_objects_v2(Bucket=filled)["Contents"]] == ["closed/a"]


def test_tags_of_the_object_and_of_the_request_are_conditions(server, s3, filled):
    def tags(value):
        return {"Tagging": {"TagSet": [{"Key": "Class", "Value": value}]}}

    s3.put_object_tagging(Bucket=filled, Key="open/a", **tags("public"))
    user = make_user(server, [
        allow("s3:Get*", **when("StringEquals", "s3:ExistingObjectTag/Class", "public")),
        allow("s3:PutObjectTagging", Condition={"StringEquals": {"s3:RequestObjectTag/Class": "draft",
                                                                 "s3:ExistingObjectTag/Class": "public"}})])
    assert user.s3.get_object(Bucket=filled, Key="open/a")["Body"].read() == b"open/a"
    assert error_code(user.s3.get_object, Bucket=filled, Key="closed/a") == DENIED
    assert error_code(user.s3.put_object_tagging, Bucket=filled, Key="closed/a", **tags("draft")) == DENIED
    assert error_code(user.s3.put_object_tagging, Bucket=filled, Key="open/a", **tags("other")) == DENIED
    user.s3.put_object_tagging(Bucket=filled, Key="open/a", **tags("draft"))
    assert error_code(user.s3.get_object, Bucket=filled, Key="open/a") == DENIED


def test_parts_are_decided_with_the_conditions_of_their_upload(server, s3, bucket):
    required = {"s3:RequestObjectTag/team": "a", "s3:x-amz-acl": "bucket-owner-full-control"}
    user = make_user(server, allow(["s3:PutObject", "s3:PutObjectTagging"], Condition={"StringEquals": required}))
    own = {"Bucket": bucket, "Key": "k"}
    assert error_code(user.s3.create_multipart_upload, **own) == DENIED
    foreign = s3.create_multipart_upload(**own)["UploadId"]
    assert error_code(user.s3.upload_part, UploadId=foreign, PartNumber=1, Body=b"x", **own) == DENIED
    created = user.s3.create_multipart_upload(Tagging="team=a", ACL="bucket-owner-full-control", **own)
    own["UploadId"] = created["UploadId"]
    etag = user.s3.upload_part(PartNumber=1, Body=b"x", **own)["ETag"]
    user.s3.complete_multipart_upload(MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]}, **own)


def test_a_location_constraint_is_a_condition(server, s3):
    user = make_user(server, allow("s3:CreateBucket", **when("StringEquals", "s3:LocationConstraint", "eu-west-1")))
    name = unique("located")
    assert error_code(user.s3.create_bucket, Bucket=name) == DENIED
    assert error_code(s3.head_bucket, Bucket=name) == "404"
    user.s3.create_bucket(Bucket=name, CreateBucketConfiguration={"LocationConstraint": "eu-west-1"})


@pytest.mark.parametrize("key, value", [
    ("aws:username", "admin"), ("aws:SourceIp", "192.0.2.1"), ("aws:SecureTransport", "true"), ("s3:prefix", "open/"),
    ("s3:ExistingObjectTag/a", "b"), ("s3:RequestObjectTag/a", "b"), ("s3:x-amz-acl", "private"),
    ("s3:authType", "POST"), ("s3:x-amz-copy-source", "b/k"), ("aws:PrincipalTag/a", "b")])
def test_headers_and_parameters_cannot_pose_as_condition_keys(server, filled, key, value):
    user = make_user(server, allow("s3:GetObject", **when("StringEquals", key, value)))
    bare = key.partition(":")[2]
    query = dict.fromkeys({key, key.lower(), bare, bare.lower()}, value)
    headers = {"x-amz-tagging": "a=b", "x-forwarded-for": "192.0.2.1", "x-forwarded-proto": "https"}
    headers |= {} if "/" in bare else {bare: value}
    assert user.wire().get(f"/{filled}/open/a", query=query, headers=headers).code == DENIED


def test_the_signature_and_the_connection_are_conditions(server, filled):
    secure = "true" if server.scheme == "https" else "false"
    user = make_user(server, allow("s3:GetObject", Condition={
        "IpAddress": {"aws:SourceIp": "127.0.0.0/8"}, "Bool": {"aws:SecureTransport": secure},
        "NumericLessThan": {"s3:signatureAge": 600_000}, "DateGreaterThan": {"aws:CurrentTime": "2020-01-01T00:00:00Z"},
        "StringEquals": {"s3:authType": "REST-QUERY-STRING", "s3:signatureversion": "AWS4-HMAC-SHA256",
                         "aws:Referer": "page", "s3:ResourceAccount": DEFAULT_ACCOUNT}}))
    wire, path = user.wire(), f"/{filled}/open/a"
    assert wire.send("GET", wire.presigned("GET", path), {"host": wire.host, "referer": "page"}).status == 200
    assert wire.send("GET", wire.presigned("GET", path), {"host": wire.host}).status == 403
    assert wire.get(path, headers={"referer": "page"}).status == 403


def test_forwarded_headers_count_only_from_a_trusted_proxy(server, audited):
    def status(at, forwarded, protocol="https"):
        return users[at].wire().get("/", headers={"x-forwarded-for": forwarded, "x-forwarded-proto": protocol}).status

    policy = allow("s3:ListAllMyBuckets", Condition={"IpAddress": {"aws:SourceIp": ["192.0.2.0/24", "2001:db8::/32"]},
                                                     "Bool": {"aws:SecureTransport": "true"}})
    users = {at: make_user(at, policy) for at in (server, audited)}
    assert status(server, "192.0.2.1") == 403
    for forwarded in ("192.0.2.1", "198.51.100.1, 192.0.2.1:4711", "192.0.2.1, 127.0.0.1", "[2001:db8::1]:4711"):
        assert status(audited, forwarded) == 200, forwarded
    for forwarded in ("192.0.2.1, 198.51.100.1", "192.0.2.1, unknown", "192.0.2.1,", ""):
        assert status(audited, forwarded) == 403, forwarded
    for protocol in ("http", "https, http", ""):
        assert status(audited, "192.0.2.1", protocol) == 403, protocol


def test_accounts_reach_each_others_buckets_only_by_consent_of_both(server, s3, filled):
    other = make_account(server)
    user, read = make_user(other), {"Bucket": filled, "Key": "open/a"}
    assert error_code(other.s3.get_object, **read) == DENIED
    assert error_code(other.s3.delete_bucket, Bucket=filled) == DENIED
    s3.put_bucket_policy(Bucket=filled, Policy=document(allow("s3:*", [objects(filled), f"arn:aws:s3:::{filled}"],
                                                              Principal={"AWS": other.arn})))
    assert error_code(user.s3.get_object, **read) == DENIED
    assert error_code(other.s3.get_object, ExpectedBucketOwner=DEFAULT_ACCOUNT, **read) is None
    assert error_code(other.s3.get_object, ExpectedBucketOwner=other.account, **read) == DENIED
    assert error_code(other.s3.put_bucket_notification_configuration, Bucket=filled,
                      NotificationConfiguration={}) == DENIED
    assert other.wire().get("/firn/admin/v1/status").status == 403


def test_configurations_lend_no_rights(server, bucket):
    def replicate(*statements):
        user = make_user(server, [allow("s3:PutReplicationConfiguration"), *statements])
        return user.wire().put(f"/{bucket}", b"<x/>", query={"replication": None}).code

    reading, targets = allow("s3:GetObjectVersion"), allow("admin:SetBucketTarget")
    assert replicate(reading) == replicate(targets) == DENIED
    assert replicate(reading, targets, deny("s3:GetObjectVersion", objects(bucket, "closed/*"))) == DENIED
    assert replicate(reading, targets) == "MalformedXML"
    for more, code in (([], DENIED), (["s3:ListBucket"], None)):
        s3 = make_user(server, allow(["s3:PutBucketNotification", *more])).s3
        assert error_code(s3.put_bucket_notification_configuration, Bucket=bucket, NotificationConfiguration={}) == code


def test_minio_admin_actions_allow_the_matching_routes(server):
    def status(policy, path="status"):
        return make_user(server, policy).wire().get(f"/firn/admin/v1/{path}").status

    assert status(allow("firn:GetStatus")) == status(allow("admin:ServerInfo")) == 200
    assert status(allow("admin:ServerInfo"), "tiers") == status(allow("s3:*")) == 403
    assert status([allow("firn:*"), deny("admin:*")]) == status([allow("admin:*"), deny("firn:*")]) == 403


def test_an_anonymous_upload_is_decoded(server, s3, bucket):
    s3.put_bucket_policy(Bucket=bucket, Policy=document(allow("s3:PutObject", objects(bucket), Principal="*")))
    headers = {"x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "x-amz-decoded-content-length": 2,
               "content-encoding": "aws-chunked", "x-amz-trailer": "x-amz-checksum-crc32"}
    body = b"2\r\nhi\r\n0\r\nx-amz-checksum-crc32:2JMqrA==\r\n\r\n"
    assert server.wire().put(f"/{bucket}/k", body, headers=headers, sign=False).status == 200
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == b"hi"
    assert error_code(anonymous(server).s3.get_object, Bucket=bucket, Key="k") == DENIED


@pytest.mark.parametrize("version", ["s3v4", "s3"])
def test_sessions_sign_headers_and_urls(server, filled, version):
    session = assume_role(make_user(server, allow("s3:*")), policy=allow("s3:GetObject", objects(filled, "open/*")))
    s3 = session.client(signature_version=version)
    for key, status in (("open/a", 200), ("closed/a", 403)):
        url = s3.generate_presigned_url("get_object", {"Bucket": filled, "Key": key})
        assert requests.get(url, timeout=60).status_code == status
        assert error_code(s3.get_object, Bucket=filled, Key=key) == (None if status == 200 else DENIED)
    user = make_user(server, allow("s3:*"))
    assert user.wire().get(f"/{filled}/open/a", headers={"x-amz-security-token": ""}).status == 200
    assert user.wire().get(f"/{filled}/open/a", headers={"x-amz-security-token": session.token}).status in (400, 403)


def oauth(server, **form):
    body = urllib.parse.urlencode({"grant_type": "client_credentials"} | form).encode()
    response = server.wire().post("/_iceberg/v1/oauth/tokens", body, sign=False)
    return json.loads(response.body) if response.status == 200 else response.status


def test_a_catalog_token_lasts_no_longer_than_its_credential(server, bucket):
    def status(token):
        headers = {"authorization": f"Bearer {token['access_token']}"}
        return server.wire().get(f"/_iceberg/v1/{bucket}/namespaces", headers=headers, sign=False).status

    user = make_user(server, allow("s3tables:ListNamespaces"))
    session = assume_role(user, DurationSeconds=900)
    own = oauth(server, client_id=user.access_key, client_secret=user.secret_key)
    assert oauth(server, client_id=session.access_key, client_secret=session.secret_key) == 401
    short = oauth(server, client_id=session.access_key, client_secret=session.secret_key, session_token=session.token)
    exchange = {"grant_type": "urn:ietf:params:oauth:grant-type:token-exchange"}
    renewed = oauth(server, subject_token=short["access_token"], **exchange)
    assert renewed["expires_in"] <= short["expires_in"] < own["expires_in"] == 3600
    assert status(own) == status(renewed) == 200
    root(server).iam.delete_access_key(UserName=user.name, AccessKeyId=user.access_key)
    assert status(own) == status(renewed) == 401
    assert oauth(server, subject_token=own["access_token"], **exchange) == 400


def test_a_flood_of_failed_sign_ins_gets_429_and_locks_nobody_out(audited):
    user, source = make_user(audited, allow("s3:ListAllMyBuckets")), {"x-forwarded-for": "198.51.100.7"}
    guesser = user.wire()
    guesser.signer.secret_key = "a guess"
    headers = {"host": guesser.host} | source
    guesser.signer.authorize("GET", "/", [], headers, "UNSIGNED-PAYLOAD")
    lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    request = f"GET / HTTP/1.1\r\n{lines}\r\n".encode()
    assert guesser.get("/", headers=source).status == 403
    received, deadline = b"", time.monotonic() + 90
    while b"HTTP/1.1 429" not in received:
        assert time.monotonic() < deadline
        with guesser.socket() as connection, connection.makefile("rb") as responses:
            connection.sendall(request * 50 + request[:-2] + b"Connection: close\r\n\r\n")
            received = responses.read()
    assert user.wire().get("/", headers=source).status == 200
    assert guesser.get("/", headers={"x-forwarded-for": "198.51.100.8"}).status == 403


def test_browsers_get_no_cors_headers_and_must_not_sniff(wire, bucket):
    wire.put(f"/{bucket}/page", b"<html><script></script>")
    for key in ("page", "missing"):
        headers = wire.get(f"/{bucket}/{key}", headers={"origin": "https://example.com"}).headers
        assert headers["x-content-type-options"] == "nosniff"
        assert not [name for name in headers if name.startswith("access-control-")]


def test_a_deep_or_huge_policy_is_rejected(wire, bucket):
    for body in (b"[" * 20_000, b'{"Statement":' * 1500, b" " * (2 << 20)):
        assert wire.put(f"/{bucket}", body, query={"policy": None}).status == 400
    assert wire.get(f"/{bucket}", query={"policy": None}).code == "NoSuchBucketPolicy"


def test_internal_headers_of_a_client_change_nothing(wire, bucket):
    internal = {"x-amz-replication-status": "REPLICA", "x-minio-source-replication-request": "true",
                "x-minio-internal-server-side-encryption-sealed-key": "AAAA", "x-minio-source-etag": "0" * 32,
                "x-minio-replication-server-side-encryption-iv": "AAAA", "x-minio-source-mtime": "2001-01-01T00:00:00Z"}
    wire.put(f"/{bucket}/plain", b"bytes")
    plain = wire.get(f"/{bucket}/plain")
    for name, value in internal.items():
        written, read = wire.put(f"/{bucket}/{name}", b"bytes", headers={name: value}), wire.get(f"/{bucket}/{name}")
        if written.status != 200:
            assert read.status == 404, name
            continue
        assert (read.body, read.headers["etag"]) == (plain.body, plain.headers["etag"]), name
        assert read.headers.keys() == plain.headers.keys() and " 2001 " not in read.headers["last-modified"], name


def test_the_security_page_names_existing_tests():
    sources = "".join(path.read_text() for pattern in ("test_*.py", "*_test.cpp")
                      for path in (REPOSITORY / "tests").rglob(pattern))
    page = (REPOSITORY / "docs/internals/security-tests.md").read_text()
    names = re.findall(r"`(test_\w+|[A-Z]\w+\.[A-Z]\w+)`", page)
    assert names and [name for name in names if name != "Suite.Test" and f"def {name}(" not in sources
                      and f"({name.replace('.', ', ')})" not in sources] == []


@pytest.mark.parametrize("existed", [False, True])
@pytest.mark.parametrize(("path", "body"), [
    ("/_iceberg/v1/{}/namespaces", b'{"namespace": ["db"]}'),
    ("/v20180820/tags/arn:aws:s3:::{}",
     b"<TagResourceRequest><Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags></TagResourceRequest>"),
], ids=["catalog", "control"])
def test_a_late_body_does_not_reach_a_bucket_created_meanwhile(server, s3, path, body, existed):
    other, name = make_account(server), unique("late")
    if existed:
        other.s3.create_bucket(Bucket=name)

    def send_late(method, target, headers, content):
        fields = headers | {"content-length": len(content), "expect": "100-continue"}
        head = "".join(f"{field}: {value}\r\n" for field, value in fields.items())
        with wire.socket() as connection:
            connection.sendall(f"{method} {target} HTTP/1.1\r\n{head}\r\n".encode())
            assert connection.recv(4096).startswith(b"HTTP/1.1 100")
            if existed:
                other.s3.delete_bucket(Bucket=name)
            s3.create_bucket(Bucket=name)
            connection.sendall(content)
            response = http.client.HTTPResponse(connection)
            response.begin()
            return read_answer(response, method)

    wire = other.wire()
    wire.send = send_late
    response = wire.post(path.format(name), body, headers={"x-amz-account-id": other.account})
    assert response.status == 404, str(response)
    assert error_code(s3.get_bucket_tagging, Bucket=name) == "NoSuchTagSet"
    assert json.loads(server.wire().get(f"/_iceberg/v1/{name}/namespaces").body)["namespaces"] == []


@pytest.mark.parametrize(("call", "key", "values", "request_with"), [
    ("put_object_tagging", "s3:RequestObjectTag/a", ("b", "c"),
     lambda value: {"Tagging": {"TagSet": [{"Key": "a", "Value": value}]}}),
    ("put_object_legal_hold", "s3:object-lock-legal-hold", ("OFF", "ON"),
     lambda value: {"LegalHold": {"Status": value}}),
    ("put_object_retention", "s3:object-lock-mode", ("GOVERNANCE", "COMPLIANCE"),
     lambda value: {"Retention": {"Mode": value, "RetainUntilDate": int(time.time()) + 600}}),
], ids=["tagging", "legal-hold", "retention"])
def test_a_statement_reads_both_the_object_and_the_document(server, s3, call, key, values, request_with):
    bucket = unique("locked")
    s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    for team in ("red", "blue"):
        s3.put_object(Bucket=bucket, Key=team, Tagging=f"team={team}")
    good, bad = values
    user = make_user(server, allow("s3:Put*", Condition={"StringEquals": {"s3:ExistingObjectTag/team": "red",
                                                                          key: good}}))
    for name, value, code in (("red", bad, DENIED), ("blue", good, DENIED), ("missing", good, DENIED),
                              ("red", good, None)):
        assert error_code(getattr(user.s3, call), Bucket=bucket, Key=name, **request_with(value)) == code, (name, value)


def test_a_batch_deletion_by_entity_tag_needs_the_right_to_read(server, s3, filled):
    user = make_user(server, [allow("s3:DeleteObject"), allow("s3:GetObject", objects(filled, "open/*"))])
    items = [{"Key": key, "ETag": s3.head_object(Bucket=filled, Key=key)["ETag"]} for key in ("open/a", "closed/a")]
    result = user.s3.delete_objects(Bucket=filled, Delete={"Objects": [*items, {"Key": "closed/a", "ETag": "0" * 32}]})
    assert [each["Key"] for each in result["Deleted"]] == ["open/a"]
    assert [each["Code"] for each in result["Errors"]] == [DENIED, DENIED]
    result = user.s3.delete_objects(Bucket=filled, Delete={"Objects": [{"Key": "closed/a", "ETag": "*"}]})
    assert [each["Key"] for each in result["Deleted"]] == ["closed/a"]


def test_only_the_root_replicates_a_bucket_whose_objects_may_have_other_owners(server, bucket):
    s3, user = server.administrator.client(), make_user(server, allow("*"))
    rule = {"Status": "Enabled", "Prefix": "", "Destination": {"Bucket": "arn:aws:s3:::none"}}
    request = {"Bucket": bucket, "ReplicationConfiguration": {"Role": "none", "Rules": [rule]}}
    assert error_code(user.s3.put_bucket_replication, **request) != DENIED
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": "ObjectWriter"}]})
    assert error_code(user.s3.put_bucket_replication, **request) == DENIED
    assert error_code(s3.put_bucket_replication, **request) != DENIED
