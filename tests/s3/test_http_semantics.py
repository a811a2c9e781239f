"""HTTP as RFC 9110 and RFC 9112 define it, and the forms in which clients sign it."""

import email.utils
import time

import pytest

from harness.raw_requests import chunked, send_lines
from harness.wire import md5_header

CHUNKED = [("transfer-encoding", "chunked")]


@pytest.fixture
def path(wire, bucket):
    wire.put(f"/{bucket}/k", body=b"stored")
    return f"/{bucket}/k"


def send_chunked(wire, method, target, body, digested=None):
    lines = [("content-md5", md5_header(body if digested is None else digested))]
    return send_lines(wire, method, target, lines, body, sent=lines + CHUNKED, framed=chunked(body, 1 + len(body) // 3))


def test_the_signing_region_may_be_empty(server, path):
    wire = server.wire()
    wire.signer.region = ""
    assert wire.put_chunked(path, [b"in ", b"chunks"]).status == 200
    assert wire.get(path).body == b"in chunks"
    assert wire.send("GET", wire.presigned("GET", path), {"host": wire.host}).body == b"in chunks"
    wire.signer.secret_key += "x"
    assert wire.get(path).code == "SignatureDoesNotMatch"


def test_repeated_query_values_may_be_signed_in_the_order_sent(wire, path):
    target = f"{path}?z=1&tag=b&tag=a"
    for signed, status in [("tag=a&tag=b&z=1", 200), ("tag=b&tag=a&z=1", 200), ("tag=b&z=1", 403)]:
        assert send_lines(wire, "GET", target, signed_query=signed).status == status, signed


@pytest.mark.parametrize(
    "signed, arrives, status",
    [
        ([("expect", "100-continue")], [], 200),
        ([("expect", "100-Continue")], [], 200),
        ([("expect", "")], [], 200),
        (CHUNKED, [], 200),
        ([("connection", "Keep-Alive")], [("connection", "close")], 200),
        ([("te", "trailers")], [], 200),
        ([("accept-encoding", "identity")], [("accept-encoding", "gzip, br")], 200),
        ([("expect", "100-Continue"), *CHUNKED, ("connection", "close"), ("accept-encoding", "gzip")], [], 200),
        ([("content-length", "0")], [], 403),
        ([("if-none-match", "*")], [], 403),
        ([("content-type", "a/b")], [], 403),
    ],
)
def test_a_signed_header_that_a_proxy_changed_verifies_if_its_value_is_implied(wire, path, signed, arrives, status):
    assert send_lines(wire, "PUT", path, signed, b"new", sent=[*arrives, ("content-length", 3)]).status == status
    assert wire.get(path).body == (b"new" if status == 200 else b"stored")


def test_a_signed_length_of_zero_may_be_dropped_but_not_replaced_by_chunks(wire, path):
    signed = [("content-length", "0")]
    assert send_lines(wire, "GET", path, signed, sent=[]).status == 200
    assert send_lines(wire, "GET", path, signed, sent=CHUNKED, framed=chunked(b"x")).status == 403


@pytest.mark.parametrize("method", ["GET", "HEAD"])
def test_304_has_the_caching_headers_of_200(wire, path, method):
    stored = {"cache-control": "max-age=60", "expires": "Fri, 01 Jan 2038 00:00:00 GMT"}
    condition = {"if-none-match": wire.put(path, body=b"x", headers=stored | {"content-type": "a/b"}).headers["etag"]}
    response = wire.request(method, path, headers=condition)
    assert response.status == 304
    assert {name: response.headers.get(name) for name in stored} == stored
    assert "content-type" not in response.headers
    overridden = wire.request(method, path, headers=condition, query={"response-cache-control": "no-cache"})
    assert (overridden.status, overridden.headers["cache-control"]) == (304, "no-cache")


def test_repeated_lines_mean_the_same_as_a_list(wire, path):
    lines = [
        ("cache-control", "public"),
        ("content-language", "de"),
        ("cache-control", "max-age=1"),
        ("content-language", "en"),
        ("content-encoding", "gzip"),
        ("content-encoding", "gzip"),
        ("content-type", "a/b"),
        ("content-type", "a/b"),
        ("content-length", 1),
    ]
    etag = send_lines(wire, "PUT", path, lines, b"x").headers["etag"]
    stored = wire.head(path).headers
    assert [stored[name] for name in ("cache-control", "content-language", "content-encoding", "content-type")] == [
        "public,max-age=1",
        "de,en",
        "gzip,gzip",
        "a/b",
    ]
    assert send_lines(wire, "GET", path, [("if-none-match", '"other"'), ("if-none-match", etag)]).status == 304
    assert send_lines(wire, "GET", path, [("if-match", '"other"'), ("if-match", etag)]).status == 200
    closing = send_lines(wire, "GET", path, sent=[("connection", "te"), ("connection", "close")])
    assert closing.headers["connection"] == "close"


@pytest.mark.parametrize(
    "name, first, second",
    [("x-amz-acl", "private", "public-read"), ("content-md5", md5_header(b"x"), md5_header(b"y"))],
)
def test_a_second_line_is_not_ignored(wire, path, name, first, second):
    assert send_lines(wire, "PUT", path, [(name, first), (name, second), ("content-length", 1)], b"x").status == 400


def test_every_document_may_be_chunked(wire, s3, bucket, path):
    location = (
        b"<CreateBucketConfiguration><LocationConstraint>eu-north-1</LocationConstraint></CreateBucketConfiguration>"
    )
    assert send_chunked(wire, "PUT", f"/{bucket}-2", location).status == 200
    assert s3.get_bucket_location(Bucket=f"{bucket}-2")["LocationConstraint"] == "eu-north-1"
    assert send_chunked(wire, "PUT", f"/{bucket}-3", b"<not xml").code == "MalformedXML"

    tags = b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
    assert send_chunked(wire, "PUT", f"{path}?tagging", tags, digested=b"other").code == "BadDigest"
    assert send_chunked(wire, "PUT", f"{path}?tagging", tags).status == 200
    assert s3.get_object_tagging(Bucket=bucket, Key="k")["TagSet"] == [{"Key": "a", "Value": "b"}]

    for resource in (path, f"/{bucket}"):
        policy = wire.get(resource, query={"acl": None}).body
        assert send_chunked(wire, "PUT", f"{resource}?acl", policy).status == 200

    upload = wire.post(path, query={"uploads": None}).text("UploadId")
    etag = wire.put(path, body=b"part", query={"partNumber": "1", "uploadId": upload}).headers["etag"]
    parts = (
        f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
    )
    assert send_chunked(wire, "POST", f"{path}?uploadId={upload}", parts.encode()).status == 200
    assert wire.get(path).body == b"part"

    assert (
        send_chunked(wire, "POST", f"/{bucket}?delete", b"<Delete><Object><Key>k</Key></Object></Delete>").status == 200
    )
    assert wire.head(path).status == 404


def test_a_chunked_document_has_the_same_size_limit(wire, path):
    tags, limit = b"<Tagging><TagSet/></Tagging>", 64 * 1024
    assert send_chunked(wire, "PUT", f"{path}?tagging", tags.ljust(limit)).status == 200
    assert send_chunked(wire, "PUT", f"{path}?tagging", tags.ljust(limit + 1)).code == "MaxMessageLengthExceeded"


def test_a_request_without_a_length_has_an_empty_body(wire, bucket, path):
    assert send_lines(wire, "PUT", f"{path}?acl", [("x-amz-acl", "private")]).status == 200
    assert send_lines(wire, "PUT", f"/{bucket}-2").status == 200
    assert send_lines(wire, "PUT", f"{path}?tagging").code == "MalformedXML"


def test_two_slashes_list_the_buckets(wire, bucket):
    assert wire.get("//", query={"prefix": bucket}).texts("Buckets/Bucket/Name") == [bucket]


def test_if_modified_since_in_the_future_is_ignored(wire, bucket, path):
    date = email.utils.formatdate(time.time() + 86400, usegmt=True)
    assert [wire.request(method, path, headers={"if-modified-since": date}).status for method in ("GET", "HEAD")] == [
        200
    ] * 2
    copy = {"x-amz-copy-source": path, "x-amz-copy-source-if-modified-since": date}
    assert wire.put(f"/{bucket}/copy", headers=copy).status == 200
    upload = wire.post(path, query={"uploads": None}).text("UploadId")
    assert wire.put(path, query={"partNumber": "1", "uploadId": upload}, headers=copy).status == 200
    rename = {"x-amz-rename-source": "k", "x-amz-rename-source-if-modified-since": date}
    assert wire.put(f"/{bucket}/moved", query={"renameObject": None}, headers=rename).status == 200


def test_405_lists_the_allowed_methods(wire, path):
    assert wire.delete("/").headers["allow"] == "GET"
    response = wire.post(path, query={"tagging": None})
    assert (response.status, response.headers["allow"]) == (405, "GET, PUT, DELETE")
