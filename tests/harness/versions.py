"""Helpers for tests of versioned buckets."""

import pytest
from botocore.exceptions import ClientError


def set_versioning(s3, bucket, status="Enabled"):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})


def put(s3, bucket, key, body=b"x", **arguments):
    """Returns the version id."""
    return s3.put_object(Bucket=bucket, Key=key, Body=body, **arguments).get("VersionId", "null")


def read(s3, bucket, key, version=None, **arguments):
    named = {"VersionId": version} if version else {}
    return s3.get_object(Bucket=bucket, Key=key, **named, **arguments)["Body"].read()


def upload(s3, bucket, key, parts, **arguments):
    """A multipart upload. Returns the response of its completion."""
    target = {"Bucket": bucket, "Key": key}
    target["UploadId"] = s3.create_multipart_upload(**target, **arguments)["UploadId"]
    listed = [
        {"PartNumber": number, "ETag": s3.upload_part(**target, PartNumber=number, Body=body)["ETag"]}
        for number, body in enumerate(parts, 1)
    ]
    return s3.complete_multipart_upload(**target, MultipartUpload={"Parts": listed})


def failure(call, *positional, **arguments):
    """The status and the code of the error that the call must raise."""
    with pytest.raises(ClientError) as raised:
        call(*positional, **arguments)
    response = raised.value.response
    return response["ResponseMetadata"]["HTTPStatusCode"], response["Error"]["Code"]


def list_versions(wire, bucket, **query):
    """All pages in document order, which SDKs lose: (key, version id, kind, is latest) rows, and common prefixes."""
    rows, prefixes = [], []
    query = {"versions": None} | {name.replace("_", "-"): str(value) for name, value in query.items()}
    while True:
        page = wire.get(f"/{bucket}", query=query)
        assert page.status == 200, page
        listed = [
            (entry.findtext("Key"), entry.findtext("VersionId"), entry.tag, entry.findtext("IsLatest") == "true")
            for entry in page.xml()
            if entry.tag in ("Version", "DeleteMarker")
        ]
        folders = page.texts("CommonPrefixes/Prefix")
        assert len(listed) + len(folders) <= int(page.text("MaxKeys"))
        rows += listed
        prefixes += folders
        if page.text("IsTruncated") == "false":
            return rows, prefixes
        assert listed or folders, "a truncated page is empty"
        query |= {"key-marker": page.text("NextKeyMarker"), "version-id-marker": page.text("NextVersionIdMarker")}
