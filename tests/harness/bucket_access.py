"""Buckets of accounts, their policies, and browser forms."""

import base64
import datetime
import hashlib
import hmac
import json

import pytest

from harness.identities import allow, document, make_account, unique

DENIED = "AccessDenied"
BOUNDARY = "firn-form-boundary"


@pytest.fixture(scope="module")
def owner(server):
    return make_account(server)


@pytest.fixture(scope="module")
def other(server):
    return make_account(server)


def new_bucket(identity, **parameters):
    name = unique("access")
    identity.s3.create_bucket(Bucket=name, **parameters)
    return name


def open_to(bucket, action, principal="*", **more):
    """A bucket policy that allows `action` on the bucket and its objects."""
    resources = [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]
    return document(allow(action, resources, Principal={"AWS": principal}, **more))


def block(identity, bucket, **flags):
    identity.s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=flags)


def set_ownership(identity, bucket, mode):
    identity.s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": mode}]})


def signed_fields(identity, bucket, fields, conditions=None, seconds=600):
    """`fields` with a policy and its V4 signature. By default the policy allows exactly these fields."""
    now = datetime.datetime.now(datetime.UTC)
    scope = [f"{now:%Y%m%d}", "us-east-1", "s3", "aws4_request"]
    credentials = {"x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-date": f"{now:%Y%m%dT%H%M%SZ}",
                   "x-amz-credential": "/".join([identity.access_key, *scope])}
    if identity.token:
        credentials["x-amz-security-token"] = identity.token
    if conditions is None:
        conditions = [{name: value} for name, value in fields.items()]
    policy = {"expiration": f"{now + datetime.timedelta(seconds=seconds):%Y-%m-%dT%H:%M:%SZ}",
              "conditions": [{"bucket": bucket}, *conditions, *({n: v} for n, v in credentials.items())]}
    encoded = base64.b64encode(json.dumps(policy).encode()).decode()
    key = f"AWS4{identity.secret_key}".encode()
    for part in (*scope, encoded):
        key = hmac.digest(key, part.encode(), hashlib.sha256)
    return fields | credentials | {"policy": encoded, "x-amz-signature": key.hex()}


def form_body(fields, file, filename="photo.jpg", after=None):
    """`after` holds the fields that follow the file."""

    def part(disposition, value):
        head = f"--{BOUNDARY}\r\nContent-Disposition: form-data; {disposition}\r\n\r\n"
        return head.encode() + value + b"\r\n"

    def parts(values):
        return b"".join(part(f'name="{name}"', value.encode()) for name, value in values.items())

    upload = part(f'name="file"; filename="{filename}"', file)
    return parts(fields) + upload + parts(after or {}) + f"--{BOUNDARY}--\r\n".encode()


def post_body(server, bucket, body):
    headers = {"content-type": f"multipart/form-data; boundary={BOUNDARY}"}
    return server.wire().post(f"/{bucket}", body=body, headers=headers, sign=False)


def post_form(server, bucket, fields, file=b"file", **more):
    return post_body(server, bucket, form_body(fields, file, **more))
