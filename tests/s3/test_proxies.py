"""S3 through real reverse proxies."""

import io
import urllib.request

import pytest

from harness.identities import error_code
from harness.proxies import proxy
from harness.raw_requests import chunked, send_lines

PROXIES = ["nginx", "nginx-minimal", "haproxy", pytest.param("traefik", marks=pytest.mark.engines)]


@pytest.fixture(scope="module", params=PROXIES)
def front(request, server, tmp_path_factory):
    with proxy(request.param, server, tmp_path_factory.mktemp(request.param)) as running:
        yield running


def test_boto3_uploads_lists_and_downloads(front, bucket, rng):
    s3, body = front.client(), rng.randbytes(9 << 20)
    s3.upload_fileobj(io.BytesIO(body), bucket, "large", ExtraArgs={"Metadata": {"with_underscore": "1"}})
    response = s3.get_object(Bucket=bucket, Key="large", Range="bytes=1-")
    assert response["Body"].read() == body[1:]
    assert [name.lower() for name in response["Metadata"]] == ["with_underscore"]
    s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/large")
    s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "large"}]})
    assert [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket)["Contents"]] == ["copy"]


@pytest.mark.parametrize("key", ["a//b", "a/../b", "a b+c", "100%", "q?x=1#y;z", "ä/"])
def test_keys_arrive_unchanged(front, s3, bucket, key):
    front.client().put_object(Bucket=bucket, Key=key, Body=b"x")
    assert s3.list_objects_v2(Bucket=bucket)["Contents"][0]["Key"] == key


@pytest.mark.parametrize("version", ["s3", "s3v4"])
def test_presigned_urls_work(front, s3, bucket, version):
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    url = front.client(signature_version=version).generate_presigned_url("get_object", {"Bucket": bucket, "Key": "k"})
    with urllib.request.urlopen(url) as response:
        assert response.read() == b"x"


@pytest.mark.parametrize(
    "header",
    [
        ("expect", "100-continue"),
        ("expect", "100-Continue"),
        ("te", "trailers"),
        ("connection", "Keep-Alive"),
        ("connection", "close"),
        ("accept-encoding", "identity"),
    ],
    ids="=".join,
)
def test_a_signed_header_that_proxies_consume_verifies(front, wire, bucket, header):
    response = send_lines(front.wire(), "PUT", f"/{bucket}/k", [header, ("content-length", 4)], b"body")
    assert (response.status, wire.get(f"/{bucket}/k").body) == (200, b"body"), response


def test_signed_framing_headers_verify(front, wire, bucket):
    path, tags = f"/{bucket}/k", b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
    wire.put(path, body=b"x")
    response = send_lines(
        front.wire(), "PUT", f"{path}?tagging", [("transfer-encoding", "chunked")], tags, framed=chunked(tags)
    )
    assert (response.status, wire.head(path).headers.get("x-amz-tagging-count")) == (200, "1"), response
    for method, status in [("GET", 200), ("DELETE", 204)]:
        assert send_lines(front.wire(), method, path, [("content-length", 0)]).status == status


def test_the_request_after_a_rejected_upload_is_served(front, bucket):
    s3 = front.client(read_timeout=20)
    assert error_code(s3.put_object, Bucket=f"{bucket}-absent", Key="k", Body=bytes(10_000)) == "NoSuchBucket"
    s3.put_object(Bucket=bucket, Key="k", Body=b"next")
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == b"next"


def test_errors_pass_through(front, bucket):
    wire = front.wire()
    assert wire.head(f"/{bucket}/absent").headers["x-minio-error-code"] == "NoSuchKey"
    wire.signer.secret_key += "x"
    assert send_lines(wire, "PUT", f"/{bucket}/k", [("te", "trailers"), ("content-length", 0)]).status == 403
