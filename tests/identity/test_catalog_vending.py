"""The STS and S3 requests of Lakekeeper, Polaris and Unity Catalog, sent by boto3. The catalogs do not run."""

import dataclasses
import datetime
import functools
import gzip
import uuid

import pytest
from botocore.exceptions import ClientError

from harness import identities
from harness.catalog_vending import SESSION_SECONDS, lakekeeper, polaris, send, tag_list, unity, vend
from harness.firn import Firn
from harness.identities import Identity, error_code

TABLE, NEIGHBOUR = "warehouse/sales/orders", "warehouse/sales/orders2"
EXTERNAL_ID = str(uuid.uuid4())

READS = {"get", "head", "head of a missing file", "list"}
UPLOADS = {"put", "copy", "multipart upload"}
ABORTS = {"list parts", "abort"}
DELETES = {"delete", "batch delete"}
INTENDED = {
    (lakekeeper, "read"): READS,
    (lakekeeper, "append"): READS | UPLOADS | ABORTS,
    (lakekeeper, "write"): READS | UPLOADS | ABORTS | DELETES,
    (polaris, "read"): READS,
    (polaris, "write"): READS | UPLOADS | DELETES,
    (unity, "read"): READS,
    (unity, "write"): READS | UPLOADS | ABORTS | DELETES,
}
CATALOGS = [lakekeeper, polaris, unity]


@dataclasses.dataclass
class Setup:
    catalog: Identity
    role: str | None = None
    external_id: str | None = None

    def vend(self, make_request, *arguments, **options):
        return vend(self.catalog, make_request(*arguments, role=self.role, **options), self.external_id)


@pytest.fixture
def without_role(server, bucket):
    user = identities.make_user(server)
    Firn(server).text("grant", "write", f"s3://{bucket}/warehouse/", "--user", user.name)
    return Setup(user)


@pytest.fixture
def with_role(server, bucket, tmp_path):
    """The catalog's user has no rights of its own."""
    user, name, trust = identities.make_user(server), identities.unique("role"), tmp_path / "trust.json"
    trust.write_text(identities.trust(user.arn, ["sts:AssumeRole", "sts:TagSession"],
                                      Condition={"StringEquals": {"sts:ExternalId": EXTERNAL_ID}}))
    Firn(server).text("role", "add", name, "--trust-file", trust)
    Firn(server).text("grant", "write", f"s3://{bucket}/warehouse/", "--role", name)
    return Setup(user, f"arn:aws:iam::{user.account}:role/{name}", EXTERNAL_ID)


@pytest.fixture(params=["without_role", "with_role"])
def setup(request):
    return request.getfixturevalue(request.param)


def contents(s3, bucket, folder):
    keys = [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket, Prefix=f"{folder}/").get("Contents", [])]
    return {key.removeprefix(f"{folder}/"): s3.get_object(Bucket=bucket, Key=key)["Body"].read() for key in keys}


def allowed_operations(owner, vended, bucket, folder):
    """Tries all that an engine does in a table's folder. The owner checks that exactly the allowed ones had effect."""
    def at(name):
        return {"Bucket": bucket, "Key": f"{folder}/{name}"}

    def get():
        assert vended.get_object(**at("old"), Range="bytes=1-")["Body"].read() == b"ld"

    def head_missing():
        try:
            vended.head_object(**at("missing"))
        except ClientError as error:
            if error.response["Error"]["Code"] != "404":
                raise

    def upload():
        target = at("multipart upload")
        target["UploadId"] = vended.create_multipart_upload(**target)["UploadId"]
        etag = vended.upload_part(**target, PartNumber=1, Body=b"old")["ETag"]
        vended.complete_multipart_upload(**target, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})

    def batch_delete():
        response = vended.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": f"{folder}/batch delete"}]})
        for error in response.get("Errors", []):
            raise ClientError({"Error": error}, "DeleteObjects")

    for name in ("old", *DELETES):
        owner.put_object(**at(name), Body=b"old")
    begun = at("begun") | {"UploadId": owner.create_multipart_upload(**at("begun"))["UploadId"]}
    operations = {
        "get": get,
        "head": lambda: vended.head_object(**at("old")),
        "head of a missing file": head_missing,
        "list": lambda: vended.list_objects_v2(Bucket=bucket, Prefix=f"{folder}/"),
        "put": lambda: vended.put_object(**at("put"), Body=b"old", IfNoneMatch="*"),
        "copy": lambda: vended.copy_object(**at("copy"), CopySource=at("old")),
        "multipart upload": upload,
        "list parts": lambda: vended.list_parts(**begun),
        "abort": lambda: vended.abort_multipart_upload(**begun),
        "delete": lambda: vended.delete_object(**at("delete")),
        "batch delete": batch_delete,
    }
    codes = {name: error_code(operation) for name, operation in operations.items()}
    assert set(codes.values()) <= {None, "AccessDenied", "403"}, codes
    allowed = {name for name, code in codes.items() if code is None}
    assert contents(owner, bucket, folder) == dict.fromkeys({"old"} | (UPLOADS & allowed) | (DELETES - allowed), b"old")
    assert error_code(owner.list_parts, **begun) == ("NoSuchUpload" if "abort" in allowed else None)
    return allowed


@pytest.mark.parametrize(("catalog", "access"), INTENDED)
def test_a_vended_key_has_the_intended_rights_on_its_table_and_none_on_another(setup, s3, bucket, catalog, access):
    vended = setup.vend(catalog, bucket, TABLE, access).s3
    assert allowed_operations(s3, vended, bucket, TABLE) == INTENDED[catalog, access]
    assert allowed_operations(s3, vended, bucket, NEIGHBOUR) == set()
    assert error_code(vended.copy_object, Bucket=bucket, Key=f"{TABLE}/stolen",
                      CopySource=f"{bucket}/{NEIGHBOUR}/old") == "AccessDenied"
    for prefix in ("", "warehouse/sales/"):
        assert error_code(vended.list_objects_v2, Bucket=bucket, Prefix=prefix) == "AccessDenied"
    assert error_code(vended.get_bucket_location, Bucket=bucket) == ("AccessDenied" if catalog is unity else None)


@pytest.mark.parametrize("catalog", CATALOGS)
@pytest.mark.parametrize(("name", "match"), [("a*", "ab"), ("a?", "ab"), ("${aws:PrincipalAccount}", "0" * 12)])
def test_a_wildcard_or_variable_in_a_location_is_literal(without_role, s3, bucket, catalog, name, match):
    vended = without_role.vend(catalog, bucket, f"warehouse/{name}", "write").s3
    assert allowed_operations(s3, vended, bucket, f"warehouse/{name}") == INTENDED[catalog, "write"]
    assert allowed_operations(s3, vended, bucket, f"warehouse/{match}") == set()


@pytest.mark.parametrize("catalog", CATALOGS)
def test_a_location_outside_the_grant_gives_no_rights(setup, s3, bucket, catalog):
    assert allowed_operations(s3, setup.vend(catalog, bucket, "private/t", "write").s3, bucket, "private/t") == set()


@pytest.mark.parametrize("catalog", CATALOGS)
def test_the_role_needs_its_external_id(with_role, bucket, catalog):
    request = catalog(bucket, TABLE, "read", with_role.role)
    codes = [error_code(vend, with_role.catalog, request, each) for each in (EXTERNAL_ID, "another", None)]
    assert codes == [None, "AccessDenied", "AccessDenied"]


@pytest.mark.parametrize("catalog", CATALOGS)
def test_a_session_lasts_as_long_as_the_catalog_assumes(setup, bucket, catalog):
    request = catalog(bucket, TABLE, "read", setup.role) | {"ExternalId": setup.external_id}
    now, duration = functools.partial(datetime.datetime.now, datetime.UTC), datetime.timedelta(seconds=SESSION_SECONDS)
    before = now()
    expiry = send(setup.catalog, request | {"DurationSeconds": SESSION_SECONDS})["Credentials"]["Expiration"]
    assert before + duration <= expiry <= now() + duration + datetime.timedelta(minutes=2)


@pytest.mark.parametrize(("catalog", "tag", "value"), [(lakekeeper, "team", "data platform"),
                                                       (polaris, "polaris:principal", "ann@example.com")])
def test_session_tags_reach_the_policies_of_the_role(with_role, server, s3, bucket, catalog, tag, value):
    others = identities.deny("s3:*", Condition={"StringNotEquals": {f"aws:PrincipalTag/{tag}": value}})
    identities.iam(server).put_role_policy(RoleName=with_role.role.rpartition("/")[2], PolicyName="tagged",
                                           PolicyDocument=identities.document(others))
    for tagged, intended in [(False, set()), (True, INTENDED[catalog, "write"])]:
        vended = with_role.vend(catalog, bucket, TABLE, "write", tagged=tagged).s3
        assert allowed_operations(s3, vended, bucket, TABLE) == intended


@pytest.mark.parametrize("catalog", [lakekeeper, polaris])
def test_session_tags_need_a_role(without_role, bucket, catalog):
    with pytest.raises(ClientError, match="Session tags .* need a role"):
        without_role.vend(catalog, bucket, TABLE, "read", tagged=True)


def test_lakekeeper_validates_a_new_warehouse(setup, s3, bucket):
    own, location = setup.catalog.s3, f"warehouse/{uuid.uuid4()}"
    if setup.role:  # With assume-role-arn, Lakekeeper's own requests use a session without a policy.
        own = identities.assume_role(setup.catalog, setup.role, RoleSessionName="lakekeeper-assume-role",
                                     ExternalId=EXTERNAL_ID, Tags=tag_list({"team": "data platform"})).s3
    vended = setup.vend(lakekeeper, bucket, f"{location}/vended-test", "write").s3
    body = gzip.compress(b'"test"')
    for client, folder in [(own, location), (vended, f"{location}/vended-test")]:
        probe = {"Bucket": bucket, "Key": f"{folder}/metadata/test"}
        client.put_object(**probe, Body=body)
        assert contents(s3, bucket, folder) == {"metadata/test": body}
        assert client.head_object(**probe)["ContentLength"] == len(body)
        assert client.get_object(**probe)["Body"].read() == body
        client.delete_object(**probe)
    assert error_code(vended.put_object, Bucket=bucket, Key=f"{location}/metadata/forbidden-write-test",
                      Body=body) == "AccessDenied"

    # It removes what a failed step has left, and then requires an empty listing.
    s3.put_object(Bucket=bucket, Key=f"{location}/metadata/left", Body=body)
    left = [{"Key": entry["Key"]} for entry in own.list_objects_v2(Bucket=bucket, Prefix=f"{location}/")["Contents"]]
    assert "Errors" not in own.delete_objects(Bucket=bucket, Delete={"Objects": left})
    assert own.list_objects_v2(Bucket=bucket, Prefix=f"{location}/", MaxKeys=1)["KeyCount"] == 0
    assert contents(s3, bucket, "warehouse") == {}
