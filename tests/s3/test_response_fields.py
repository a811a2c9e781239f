"""Headers and elements that AWS sends in responses and in error documents."""

import datetime
import hashlib

import pytest

from harness import sigv4
from harness.wire import md5_header


@pytest.fixture
def path(wire, bucket):
    wire.put(f"/{bucket}/k", body=b"stored")
    return f"/{bucket}/k"


def elements(response, *names):
    return [response.text(name) for name in names]


def test_buckets_have_an_arn(s3, bucket):
    name = f"{bucket}-2"
    assert s3.create_bucket(Bucket=name)["BucketArn"] == f"arn:aws:s3:::{name}"
    assert s3.head_bucket(Bucket=name)["BucketArn"] == f"arn:aws:s3:::{name}"
    assert s3.list_buckets(Prefix=name)["Buckets"][0]["BucketArn"] == f"arn:aws:s3:::{name}"


def test_listings_name_the_region_of_the_bucket(s3, wire, bucket):
    s3.create_bucket(Bucket=f"{bucket}-2", CreateBucketConfiguration={"LocationConstraint": "eu-north-1"})
    for query in ({}, {"list-type": "2"}, {"max-keys": "0"}, {"versions": None}, {"uploads": None}):
        regions = [wire.get(f"/{name}", query=query).headers["x-amz-bucket-region"] for name in (bucket, f"{bucket}-2")]
        assert regions == ["us-east-1", "eu-north-1"], query


def test_the_last_page_of_a_multipart_listing_has_next_markers(s3, bucket):
    def markers():
        page = s3.list_multipart_uploads(Bucket=bucket)
        return page["IsTruncated"], page["NextKeyMarker"], page["NextUploadIdMarker"]

    assert markers() == (False, "", "")
    s3.create_multipart_upload(Bucket=bucket, Key="a")
    upload = {"Bucket": bucket, "Key": "b", "UploadId": s3.create_multipart_upload(Bucket=bucket, Key="b")["UploadId"]}
    assert markers() == (False, "b", upload["UploadId"])
    assert s3.list_parts(**upload)["NextPartNumberMarker"] == 0
    for number in (2, 5):
        s3.upload_part(**upload, PartNumber=number, Body=b"x")
    assert [s3.list_parts(**upload, PartNumberMarker=after)["NextPartNumberMarker"] for after in (0, 2, 5)] == [5, 5, 0]


def test_a_signature_error_shows_what_the_server_signed(server, path):
    wire, when = server.wire(), sigv4.now()
    wire.signer.secret_key += "x"
    sent = {}
    response = wire.get(path, query={"a": "<&>"}, when=when, prepare=sent.update)
    signed = ["host", "x-amz-content-sha256", "x-amz-date"]
    canonical = wire.signer.canonical("GET", path, [("a", "<&>")], sent, signed, sigv4.EMPTY_SHA256)
    to_sign = "\n".join(
        [
            "AWS4-HMAC-SHA256",
            sent["x-amz-date"],
            wire.signer.scope(when),
            hashlib.sha256(canonical.encode()).hexdigest(),
        ]
    )
    assert elements(response, "AWSAccessKeyId", "SignatureProvided") == [server.access_key, sent["authorization"][-64:]]
    assert elements(response, "CanonicalRequest", "CanonicalRequestBytes") == [canonical, canonical.encode().hex(" ")]
    assert elements(response, "StringToSign", "StringToSignBytes") == [to_sign, to_sign.encode().hex(" ")]
    assert server.wire().signer.signature(when, canonical).encode() not in response.body


def test_a_version_2_signature_error_shows_the_string_to_sign(wire, path):
    target = f"{path}?AWSAccessKeyId={wire.signer.access_key}&Expires=4000000000&Signature=wrong"
    response = wire.send("GET", target, {"host": wire.host})
    assert elements(response, "StringToSign", "SignatureProvided") == [f"GET\n\n\n4000000000\n{path}", "wrong"]


def test_other_authentication_errors_name_their_cause(server, wire, path):
    past = sigv4.now().replace(microsecond=0) - datetime.timedelta(hours=1)
    skewed = wire.get(path, when=past)
    assert elements(skewed, "RequestTime", "MaxAllowedSkewMilliseconds") == [f"{past:%Y%m%dT%H%M%SZ}", "900000"]
    expired = wire.send("GET", wire.presigned("GET", path, when=past, expires=60), {"host": wire.host})
    assert expired.text("X-Amz-Expires") == "60"
    assert datetime.datetime.fromisoformat(expired.text("Expires")) == past + datetime.timedelta(seconds=60)
    assert expired.text("ServerTime") > expired.text("Expires")
    unsigned = wire.get(path, prepare=lambda headers: headers.update({"x-amz-meta-a": "1"}))
    assert unsigned.text("HeadersNotSigned") == "x-amz-meta-a"
    unknown = server.wire()
    unknown.signer.access_key = "nobody"
    assert elements(unknown.get(path), "Code", "AWSAccessKeyId") == ["InvalidAccessKeyId", "nobody"]


@pytest.mark.parametrize(
    "method, query, headers, expected",
    [
        ("GET", {"partNumber": "2"}, {}, {"PartNumberRequested": "2", "ActualPartCount": "1"}),
        ("GET", {"partNumber": "0"}, {}, {"ArgumentName": "partNumber", "ArgumentValue": "0"}),
        ("GET", {"versionId": "x"}, {}, {"ArgumentName": "versionId", "ArgumentValue": "x"}),
        ("PUT", {}, {"content-md5": "x"}, {"Content-MD5": "x"}),
        (
            "PUT",
            {},
            {"content-md5": md5_header(b"x")},
            {"ExpectedDigest": md5_header(b"x"), "CalculatedDigest": md5_header(b"")},
        ),
        ("PUT", {}, {"x-amz-storage-class": "COLD"}, {"StorageClassRequested": "COLD"}),
        ("PUT", {}, {"x-amz-tagging": "a=%3C"}, {"TagKey": "a", "TagValue": "<"}),
        ("PUT", {}, {"x-amz-meta-a": "x" * 2048}, {"Size": "2049", "MaxSizeAllowed": "2048"}),
        ("PUT", {}, {"if-none-match": 'W/"tag"'}, {"Header": "If-None-Match"}),
        ("PUT", {"acl": None}, {}, {"MissingHeaderName": "x-amz-acl"}),
    ],
)
def test_an_error_names_the_value_that_caused_it(wire, path, method, query, headers, expected):
    response = wire.request(method, path, query=query, headers=headers)
    assert {name: response.text(name) for name in expected} == expected, response


def test_an_error_of_complete_names_the_part(s3, bucket):
    upload = {"Bucket": bucket, "Key": "k", "UploadId": s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]}
    etag = s3.upload_part(**upload, PartNumber=3, Body=b"small")["ETag"]
    s3.upload_part(**upload, PartNumber=4, Body=b"small")

    def failure(*numbers):
        parts = [{"PartNumber": number, "ETag": etag} for number in numbers]
        with pytest.raises(s3.exceptions.ClientError) as raised:
            s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
        return {
            name: value for name, value in raised.value.response["Error"].items() if name not in ("Message", "Resource")
        }

    assert failure(3, 4) == {
        "Code": "EntityTooSmall",
        "PartNumber": "3",
        "ETag": etag.strip('"'),
        "ProposedSize": "5",
        "MinSizeAllowed": "5242880",
    }
    assert failure(7) == {
        "Code": "InvalidPart",
        "PartNumber": "7",
        "ETag": etag.strip('"'),
        "UploadId": upload["UploadId"],
    }


def test_an_error_to_head_names_its_code_in_a_header(server, wire, bucket, path):
    wrong = server.wire()
    wrong.signer.secret_key += "x"
    responses = [
        wrong.head(f"/{bucket}"),
        wire.head(f"/{bucket}-absent/k"),
        wire.head(f"/{bucket}/absent"),
        wire.head(path, headers={"if-match": '"other"'}),
        wire.head(path),
    ]
    assert [response.headers.get("x-minio-error-code") for response in responses] == [
        "SignatureDoesNotMatch",
        "NoSuchBucket",
        "NoSuchKey",
        "PreconditionFailed",
        None,
    ]
    assert responses[2].headers["x-minio-error-desc"] == '"The specified key does not exist."'
