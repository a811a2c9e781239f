"""Browser uploads: PostObject with a signed policy."""

import base64
import hashlib

import pytest
import requests

from harness.bucket_access import BOUNDARY, DENIED, form_body, open_to, post_body, post_form, signed_fields
from harness.identities import allow, assume_role, make_user, root

# Files above 256 KiB are streamed.
LARGE = 700_000


def keys(s3, bucket):
    return [each["Key"] for each in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


def content(size, rng):
    """Random bytes with many near misses of the delimiter."""
    near_miss = f"\r\n--{BOUNDARY}".encode()[:-1] + b"!"
    return b"".join(rng.randbytes(97) + near_miss for _ in range(size // 100 + 1))[:size]


@pytest.mark.parametrize("version", ["s3", "s3v4"])
def test_a_form_from_the_sdk_uploads_a_file(server, s3, bucket, version):
    post = root(server).client(signature_version=version).generate_presigned_post(bucket, "in/${filename}")
    files = {"file": ("C:\\dir\\a b.txt", b"data")}
    response = requests.post(post["url"], data=post["fields"], files=files, timeout=60)
    assert response.status_code == 204, response.text
    assert response.headers["Location"] == f"{server.endpoint}/{bucket}/in/a%20b.txt"
    assert s3.get_object(Bucket=bucket, Key="in/a b.txt")["Body"].read() == b"data"


@pytest.mark.parametrize("size", [0, 1, 40_000, 256 * 1024 - 10, LARGE, 9_000_000])
@pytest.mark.parametrize("after", [None, {"submit": "Upload" * 3000}], ids=["last", "followed"])
def test_the_object_has_exactly_the_bytes_of_the_file(server, s3, bucket, rng, size, after):
    file = content(size, rng)
    fields = signed_fields(root(server), bucket, {"key": "k"}, [{"key": "k"}, ["content-length-range", size, size]])
    response = post_form(server, bucket, fields, file, after=after)
    assert (response.status, response.headers.get("etag")) == (204, f'"{hashlib.md5(file).hexdigest()}"'), response
    assert s3.get_object(Bucket=bucket, Key="k", ChecksumMode="ENABLED")["Body"].read() == file


def test_fields_become_the_attributes_of_the_object(server, s3, bucket):
    checksum = base64.b64encode(hashlib.sha256(b"file").digest()).decode()
    fields = signed_fields(root(server), bucket, {
        "key": "k", "Content-Type": "image/png", "x-amz-meta-name": "a.png", "x-amz-checksum-sha256": checksum,
        "tagging": "<Tagging><TagSet><Tag><Key>a=b</Key><Value>c+d</Value></Tag></TagSet></Tagging>"})
    assert post_form(server, bucket, fields, b"other").code == "BadDigest"
    assert post_form(server, bucket, fields, b"file").status == 204
    head = s3.head_object(Bucket=bucket, Key="k", ChecksumMode="ENABLED")
    assert (head["ContentType"], head["Metadata"], head["ChecksumSHA256"]) == ("image/png", {"name": "a.png"}, checksum)
    assert s3.get_object_tagging(Bucket=bucket, Key="k")["TagSet"] == [{"Key": "a=b", "Value": "c+d"}]


def test_a_form_chooses_its_response(server, bucket):
    def post(**fields):
        return post_form(server, bucket, signed_fields(root(server), bucket, {"key": "a b"} | fields))

    created = post(success_action_status="201")
    assert (created.status, created.text("Key"), created.text("Bucket")) == (201, "a b", bucket)
    assert [post(success_action_status=status).status for status in ("200", "404")] == [200, 204]
    moved, etag = post(success_action_redirect="https://example.com/done?x=1"), hashlib.md5(b"file").hexdigest()
    assert moved.status == 303
    assert moved.headers["location"] == f"https://example.com/done?x=1&bucket={bucket}&key=a%20b&etag=%22{etag}%22"
    assert post(success_action_redirect="https://example.com/\r\nx: y").status == 204


CONDITIONS = [["starts-with", "$key", "in/"], ["starts-with", "$Content-Type", "image/"], {"x-amz-meta-user": "ann"}]
FIELDS = {"key": "in/k", "content-type": "image/png", "x-amz-meta-user": "ann"}


@pytest.mark.parametrize("changed", [
    {"key": "out/k"}, {"key": "${filename}"}, {"content-type": "text/html"}, {"content-type": "image/png,text/html"},
    {"x-amz-meta-user": "anne"}, {"x-amz-meta-user": None}, {"x-amz-meta-extra": "1"}, {"acl": "private"},
    {"success_action_redirect": "https://example.com/"}], ids=str)
def test_a_field_that_the_policy_does_not_allow_is_denied(server, s3, bucket, changed):
    fields = signed_fields(root(server), bucket, FIELDS, CONDITIONS)
    sent = {name: value for name, value in (fields | changed).items() if value is not None}
    assert post_form(server, bucket, sent).code == DENIED
    assert keys(s3, bucket) == []
    assert post_form(server, bucket, fields | {"x-ignore-this": "1"}).status == 204


def test_a_form_needs_a_valid_signature_for_its_bucket_and_time(server, s3, bucket):
    signer = root(server)
    fields, wider = (signed_fields(signer, bucket, {"key": key}) for key in ("k", "other"))
    elsewhere = signed_fields(signer, "another-bucket", {"key": "k"}) | {"bucket": "another-bucket"}
    for sent, code in [(wider | {"x-amz-signature": fields["x-amz-signature"]}, "SignatureDoesNotMatch"),
                       (fields | {"x-amz-signature": ""}, "InvalidArgument"),
                       (fields | {"policy": ""}, "InvalidArgument"), ({"key": "k"}, DENIED), (elsewhere, DENIED),
                       (signed_fields(signer, bucket, {"key": "k"}, seconds=-5), DENIED),
                       (signed_fields(signer, bucket, {"key": "k"}, [["in", "$key", "k"]]), "InvalidPolicyDocument")]:
        assert post_form(server, bucket, sent).code == code, sent
    assert keys(s3, bucket) == []


@pytest.mark.parametrize("limit", [100, LARGE])
def test_the_length_range_is_exact(server, s3, bucket, limit):
    fields = signed_fields(root(server), bucket, {"key": "k"}, [{"key": "k"}, ["content-length-range", limit, limit]])
    for excess, code in [(1, "EntityTooLarge"), (-1, "EntityTooSmall"), (50_000, "EntityTooLarge")]:
        assert post_form(server, bucket, fields, bytes(limit + excess)).code == code
    assert keys(s3, bucket) == []


def test_a_form_has_only_the_rights_of_its_signer(server, s3, bucket):
    user = make_user(server, allow("s3:PutObject", f"arn:aws:s3:::{bucket}/in/*"))
    session = assume_role(user, policy=allow("s3:PutObject", f"arn:aws:s3:::{bucket}/in/session"))
    tags = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
    for signer, fields in [(user, {"key": "out"}), (user, {"key": "in/k", "tagging": tags}),
                           (session, {"key": "in/k"})]:
        assert post_form(server, bucket, signed_fields(signer, bucket, fields)).code == DENIED
    for signer, key in [(user, "in/user"), (session, "in/session")]:
        assert post_form(server, bucket, signed_fields(signer, bucket, {"key": key})).status == 204
    s3.put_bucket_policy(Bucket=bucket, Policy=open_to(bucket, "s3:PutObject"))
    assert post_form(server, bucket, {"key": "public"}).status == 204
    assert keys(s3, bucket) == ["in/session", "in/user", "public"]


@pytest.mark.parametrize("size", [10, LARGE])
def test_a_malformed_form_stores_nothing(server, s3, bucket, size):
    fields, file = signed_fields(root(server), bucket, {"key": "k"}), bytes(size)
    header = signed_fields(root(server), bucket, {"key": "k", "x-amz-meta-a": "b\r\nx: y"})
    for body, code in [(form_body(fields, file)[:-8], "MalformedPOSTRequest"),
                       (form_body(fields, file)[:-4], "MalformedPOSTRequest"),
                       (form_body(fields, file, after={"long": "x" * 40_000}), "MalformedPOSTRequest"),
                       (form_body(fields | {"x-ignore-long": "x" * 40_000}, file), "MaxMessageLengthExceeded"),
                       (form_body(fields | {"KEY": "second"}, file), "InvalidArgument"),
                       (form_body(header, file), "InvalidArgument"), (file, "MalformedPOSTRequest")]:
        assert post_body(server, bucket, body).code == code
    assert keys(s3, bucket) == []


def test_a_form_can_ask_for_encryption(server_with_keys, rng):
    server = server_with_keys.administrator
    s3, marker = server.client(), b"plain text of a form"
    s3.create_bucket(Bucket="forms")
    fields = signed_fields(root(server), "forms", {"key": "k", "x-amz-server-side-encryption": "AES256"})
    # The last length ends just before a cipher block, and the body's length just after it.
    for size in (100, LARGE, 5 * 65_520, 5 * 65_520 - 1):
        file = marker + content(size - len(marker), rng)
        response = post_form(server, "forms", fields, file, after={"submit": "Upload"})
        assert response.headers.get("x-amz-server-side-encryption") == "AES256", response
        stored = s3.get_object(Bucket="forms", Key="k")
        assert (stored["ServerSideEncryption"], stored["Body"].read()) == ("AES256", file)
