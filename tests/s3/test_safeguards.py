"""A condition or checksum that a request carries is applied or rejected, never ignored."""

import base64
import email.utils
import hashlib
import hmac
import time

import pytest

from harness import checksums, sigv4
from harness.raw_requests import send_lines
from harness.wire import md5_header

OLD = b"the stored object"
NEW = b"its replacement"
LONG_AGO = "Sun, 06 Nov 1994 08:49:37 GMT"
TAGS = b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"


@pytest.fixture
def path(wire, bucket):
    wire.put(f"/{bucket}/k", body=OLD)
    return f"/{bucket}/k"


def presigned_v4(wire, method, path, query, body=b"", headers=None):
    return wire.send(method, wire.presigned(method, path, query.items()), {"host": wire.host} | (headers or {}), body)


def presigned_v2(wire, method, path, query, body=b""):
    expires = int(time.time()) + 300
    amz = "".join(f"{n.lower()}:{v}\n" for n, v in sorted(query.items()) if n.lower().startswith("x-amz-"))
    subresources = "&".join(f"{n}={v}" for n, v in sorted(query.items()) if n in ("partNumber", "uploadId"))
    text = f"{method}\n\n\n{expires}\n{amz}{path}" + (f"?{subresources}" if subresources else "")
    signature = base64.b64encode(hmac.digest(wire.signer.secret_key.encode(), text.encode(), "sha1")).decode()
    query = query | {"AWSAccessKeyId": wire.signer.access_key, "Expires": str(expires), "Signature": signature}
    return wire.send(method, f"{path}?{sigv4.canonical_query(query.items())}", {"host": wire.host}, body)


def header_v4(wire, method, path, query, body=b""):
    return wire.request(method, path, query=query, body=body, payload=sigv4.UNSIGNED)


@pytest.fixture(params=[presigned_v4, presigned_v2, header_v4])
def in_query(request, wire):
    """Sends a request with these query parameters, signed in one of three ways."""
    return lambda *arguments: request.param(wire, *arguments)


def start_upload(wire, path):
    """The id of an upload with one part, and the document that completes it."""
    upload = wire.post(path, query=[("uploads", None)]).text("UploadId")
    etag = wire.put(path, body=NEW, query={"partNumber": "1", "uploadId": upload}).headers["etag"]
    part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
    return upload, f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode()


@pytest.mark.parametrize("name, value", [("If-None-Match", "*"), ("if-none-match", "*"), ("If-Match", '"other"')])
def test_a_condition_in_the_query_protects_the_object(wire, in_query, bucket, path, name, value):
    wire.put(f"/{bucket}/source", body=NEW)
    upload, document = start_upload(wire, path)
    assert in_query("PUT", path, {name: value}, NEW).status == 412
    assert in_query("PUT", path, {name: value, "x-amz-copy-source": f"{bucket}/source"}).status == 412
    assert in_query("POST", path, {name: value, "uploadId": upload}, document).status == 412
    assert in_query("DELETE", path, {name: value}).status == (412 if name == "If-Match" else 501)
    assert wire.get(path).body == OLD


def test_a_condition_in_the_query_that_holds_lets_the_write_through(wire, in_query, bucket):
    path = f"/{bucket}/new"
    etag = in_query("PUT", path, {"If-None-Match": "*"}, OLD).headers["etag"]
    etag = in_query("PUT", path, {"If-Match": etag}, NEW).headers["etag"]
    assert wire.get(path).body == NEW
    assert in_query("DELETE", path, {"If-Match": etag}).status == 204


def test_conditions_in_the_query_apply_to_reads(wire, in_query, path):
    head = wire.head(path).headers
    assert in_query("GET", path, {"If-Match": '"other"'}).status == 412
    assert in_query("HEAD", path, {"If-Unmodified-Since": LONG_AGO}).status == 412
    assert in_query("GET", path, {"If-None-Match": head["etag"]}).status == 304
    assert in_query("GET", path, {"If-Modified-Since": head["last-modified"]}).status == 304
    assert in_query("GET", path, {"Range": "bytes=0-2"}).body == OLD[:3]
    assert in_query("GET", path, {"Range": "bytes=0-2", "If-Range": '"other"'}).body == OLD


@pytest.mark.parametrize(
    "name, digest",
    [
        ("Content-MD5", md5_header),
        ("x-amz-checksum-crc32", lambda body: checksums.b64("CRC32", body)),
        ("X-Amz-Checksum-Sha256", lambda body: checksums.b64("SHA256", body)),
        ("x-amz-content-sha256", lambda body: hashlib.sha256(body).hexdigest()),
    ],
    ids=["md5", "crc32", "sha256", "payload"],
)
def test_a_checksum_in_the_query_is_verified(wire, in_query, path, name, digest):
    upload, _ = start_upload(wire, path)
    for query in ({}, {"partNumber": "2", "uploadId": upload}):
        response = in_query("PUT", path, query | {name: digest(NEW)}, b"damaged on the way")
        assert response.code in ("BadDigest", "XAmzContentSHA256Mismatch"), response
    assert wire.get(path).body == OLD
    assert in_query("PUT", path, {name: digest(NEW)}, NEW).status == 200


def test_a_header_cannot_replace_the_condition_of_a_url(wire, path):
    etag = wire.head(path).headers["etag"]
    response = presigned_v4(wire, "PUT", path, {"If-Match": '"other"'}, NEW, {"if-match": etag})
    assert (response.code, wire.get(path).body) == ("InvalidArgument", OLD)
    assert presigned_v4(wire, "PUT", path, {"If-Match": etag}, NEW, {"if-match": etag}).status == 200


def test_values_cannot_be_appended_to_a_version_2_url(wire, bucket):
    expires = int(time.time()) + 300
    text = f"PUT\n\ntext/plain\n{expires}\nx-amz-meta-a:1\n/{bucket}/k"
    signature = base64.b64encode(hmac.digest(wire.signer.secret_key.encode(), text.encode(), "sha1")).decode()
    target = (
        f"/{bucket}/k?x-amz-meta-a=1&AWSAccessKeyId={wire.signer.access_key}&Expires={expires}"
        f"&Signature={sigv4.quote(signature)}"
    )
    headers = {"host": wire.host, "content-type": "text/plain"}
    assert wire.send("PUT", target + "&x-amz-meta-a=2", headers).status == 403
    assert wire.send("PUT", target, headers | {"Content-Type": "text/html"}).status == 403
    assert wire.send("PUT", target, headers).status == 200


@pytest.mark.parametrize("mode", ["ENABLED", "enabled", "Enabled"])
def test_checksum_mode_has_no_letter_case(wire, path, mode):
    for method in ("GET", "HEAD"):
        headers = wire.request(method, path, headers={"x-amz-checksum-mode": mode}).headers
        assert headers["x-amz-checksum-crc64nvme"] == checksums.b64("CRC64NVME", OLD)


def test_an_unknown_checksum_mode_is_rejected(wire, path):
    assert wire.get(path, headers={"x-amz-checksum-mode": "on"}).code == "InvalidRequest"


def test_booleans_have_no_letter_case(wire, bucket, path):
    locked = f"/{bucket}-locked"
    assert wire.put(locked, headers={"x-amz-bucket-object-lock-enabled": "True"}).status == 200
    assert wire.get(locked, query={"object-lock": None}).status == 200
    assert wire.put(f"/{bucket}-plain", headers={"x-amz-bucket-object-lock-enabled": "False"}).status == 200
    assert wire.get(f"/{bucket}-plain", query={"object-lock": None}).status == 404
    assert wire.get(f"/{bucket}", query={"list-type": "2", "fetch-owner": "True"}).text("Contents/Owner/ID")
    body = b"<Delete><Quiet>True</Quiet><Object><Key>k</Key></Object></Delete>"
    deleted = wire.post(f"/{bucket}", body=body, query=[("delete", None)], headers={"content-md5": md5_header(body)})
    assert (deleted.status, deleted.texts("Deleted/Key")) == (200, [])


def test_writes_that_cannot_evaluate_a_condition_reject_it(wire, bucket, path):
    wire.put(path, body=TAGS, query=[("tagging", None)])
    upload, _ = start_upload(wire, path)
    delete = b"<Delete><Object><Key>k</Key></Object></Delete>"
    for method, target, query, body in [
        ("PUT", path, {"tagging": None}, TAGS.replace(b">b<", b">c<")),
        ("DELETE", path, {"tagging": None}, b""),
        ("DELETE", path, {"uploadId": upload}, b""),
        ("POST", f"/{bucket}", {"delete": None}, delete),
        ("DELETE", f"/{bucket}", {}, b""),
    ]:
        headers = {"if-match": '"other"', "content-md5": md5_header(body)}
        response = wire.request(method, target, query=query, body=body, headers=headers)
        assert (response.status, response.text("Header")) == (501, "If-Match"), (method, query)
    assert wire.get(path, query=[("tagging", None)]).text("TagSet/Tag/Value") == "b"
    assert wire.get(path, query={"uploadId": upload}).status == 200


def test_other_operations_evaluate_conditions_against_the_object(wire, bucket, path):
    upload, _ = start_upload(wire, path)
    etag = wire.head(path).headers["etag"]
    part = {"partNumber": "2", "uploadId": upload}
    for method, query, headers in [
        ("POST", {"uploads": None}, {}),
        ("PUT", part, {}),
        ("PUT", part, {"x-amz-copy-source": path}),
        ("PUT", {"acl": None}, {"x-amz-acl": "private"}),
        ("GET", {"acl": None}, {}),
        ("GET", {"tagging": None}, {}),
        ("GET", {"attributes": None}, {"x-amz-object-attributes": "ETag"}),
    ]:
        statuses = [
            wire.request(method, path, query=query, headers=headers | {"if-match": tag}).status
            for tag in ('"other"', etag)
        ]
        assert statuses == [412, 200], (method, query)
    create_only = {"query": {"uploads": None}, "headers": {"if-none-match": "*"}}
    assert [wire.post(key, **create_only).status for key in (path, path + "2")] == [412, 200]
    assert wire.put(f"/{bucket}", headers={"if-none-match": "*"}).status == 412


def test_abort_checks_the_initiated_time(wire, s3, bucket, path):
    upload, _ = start_upload(wire, path)
    initiated = s3.list_multipart_uploads(Bucket=bucket)["Uploads"][0]["Initiated"]
    for date, status, listed in [
        (LONG_AGO, 412, 200),
        (email.utils.formatdate(initiated.timestamp(), usegmt=True), 204, 404),
    ]:
        headers = {"x-amz-if-match-initiated-time": date}
        assert wire.delete(path, query={"uploadId": upload}, headers=headers).status == status
        assert wire.get(path, query={"uploadId": upload}).status == listed


def test_complete_verifies_the_md5_of_its_document(wire, path):
    upload, document = start_upload(wire, path)
    for digested, code in [(b"other", "BadDigest"), (document, None)]:
        headers = {"content-md5": md5_header(digested)}
        assert wire.post(path, body=document, query={"uploadId": upload}, headers=headers).code == code


def test_rename_evaluates_a_list_of_source_tags(wire, bucket, path):
    etag = wire.head(path).headers["etag"]
    for name, status in [("x-amz-rename-source-if-none-match", 412), ("x-amz-rename-source-if-match", 200)]:
        headers = {"x-amz-rename-source": "k", name: f'"other", {etag}'}
        assert wire.put(f"/{bucket}/moved", query={"renameObject": None}, headers=headers).status == status


def test_a_trailer_that_the_payload_cannot_have_is_rejected(wire, path):
    lines = [("x-amz-trailer", "x-amz-checksum-crc32"), ("content-length", len(NEW))]
    assert send_lines(wire, "PUT", path, lines, NEW).code == "InvalidRequest"
    assert wire.get(path).body == OLD


@pytest.mark.parametrize("where", ["header", "query"])
def test_unsigned_if_range_does_not_widen_a_presigned_range(wire, bucket, where):
    assert wire.put(f"/{bucket}/k", b"0123456789").status == 200
    sent = {"range": "bytes=0-1"} if where == "header" else {}
    query = [] if sent else [("Range", "bytes=0-1")]
    target = wire.presigned("GET", f"/{bucket}/k", query, headers=sent)
    sent["host"] = wire.host
    assert wire.send("GET", target, sent).body == b"01"
    assert wire.send("GET", target, sent | {"if-range": '"other"'}).code == "AccessDenied"
