"""Ownership controls, and the ACLs of buckets and objects."""

import pytest

from harness import bucket_access
from harness.bucket_access import DENIED, block, new_bucket, open_to, set_ownership
from harness.identities import allow, anonymous, error_code, make_user

other, owner = bucket_access.other, bucket_access.owner

ALL_USERS = "http://acs.amazonaws.com/groups/global/AllUsers"
OFF = "AccessControlListNotSupported"


@pytest.fixture
def shared(owner):
    """A bucket with ACLs on."""
    return new_bucket(owner, ObjectOwnership="ObjectWriter")


def grants(response):
    return {(each["Grantee"].get("ID") or each["Grantee"]["URI"], each["Permission"]) for each in response["Grants"]}


def reads(identity, bucket, key="k", **more):
    code = error_code(identity.s3.get_object, Bucket=bucket, Key=key, **more)
    assert code in (None, DENIED)
    return code is None


def test_acls_are_off_in_a_new_bucket(owner, other):
    bucket = new_bucket(owner)
    named = {"Bucket": bucket, "Key": "k"}
    owner.s3.put_object(**named, ACL="private")
    owner.s3.put_object_acl(**named, ACL="bucket-owner-full-control")
    for acl in ({"ACL": "public-read"}, {"GrantRead": f"id={other.canonical_id}"}):
        assert error_code(owner.s3.put_object, **named, **acl) == OFF
        assert error_code(owner.s3.copy_object, Bucket=bucket, Key="copy", CopySource=named, **acl) == OFF
        assert error_code(owner.s3.create_multipart_upload, **named, **acl) == OFF
        assert error_code(owner.s3.put_object_acl, **named, **acl) == OFF
        assert error_code(owner.s3.put_bucket_acl, Bucket=bucket, **acl) == OFF
        assert error_code(new_bucket, owner, **acl) == "InvalidBucketAclWithObjectOwnership"
    assert grants(owner.s3.get_object_acl(**named)) == {(owner.canonical_id, "FULL_CONTROL")}


@pytest.mark.parametrize("acl, readers", [("private", []), ("authenticated-read", [0]), ("public-read", [0, 1])])
def test_a_canned_acl_opens_one_object(server, owner, other, shared, acl, readers):
    owner.s3.put_object(Bucket=shared, Key="k", ACL=acl)
    owner.s3.copy_object(Bucket=shared, Key="copy", CopySource={"Bucket": shared, "Key": "k"})
    callers = (other, anonymous(server))
    assert [index for index, caller in enumerate(callers) if reads(caller, shared)] == readers
    assert not any(reads(caller, shared, "copy") for caller in callers)


def test_a_multipart_upload_keeps_its_acl(server, owner, shared):
    upload = {"Bucket": shared, "Key": "k"}
    upload["UploadId"] = owner.s3.create_multipart_upload(**upload, ACL="public-read")["UploadId"]
    part = {"PartNumber": 1, "ETag": owner.s3.upload_part(**upload, PartNumber=1, Body=b"x")["ETag"]}
    owner.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
    assert reads(anonymous(server), shared)


@pytest.mark.parametrize("header, allowed", [("GrantRead", [0]), ("GrantWrite", [1]), ("GrantReadACP", [2]),
                                             ("GrantWriteACP", [3]), ("GrantFullControl", [0, 1, 2, 3])])
def test_each_permission_on_a_bucket_allows_only_its_actions(owner, other, shared, header, allowed):
    owner.s3.put_object(Bucket=shared, Key="k")
    owner.s3.put_bucket_acl(Bucket=shared, **{header: f'id="{other.canonical_id}"'})
    assert not reads(other, shared)
    assert error_code(other.s3.put_object_acl, Bucket=shared, Key="k", ACL="public-read") == DENIED
    assert error_code(other.s3.put_object_tagging, Bucket=shared, Key="k", Tagging={"TagSet": []}) == DENIED
    codes = [error_code(other.s3.list_objects_v2, Bucket=shared),
             error_code(other.s3.put_object, Bucket=shared, Key="new"),
             error_code(other.s3.get_bucket_acl, Bucket=shared),
             error_code(other.s3.put_bucket_acl, Bucket=shared, ACL="private")]
    assert codes == [None if index in allowed else DENIED for index in range(4)]


def test_a_grant_to_an_account_reaches_its_users_only_through_their_policies(owner, other, shared):
    owner.s3.put_object(Bucket=shared, Key="k", GrantRead=f'emailAddress="{other.name}@example.com"')
    assert grants(owner.s3.get_object_acl(Bucket=shared, Key="k")) == {(other.canonical_id, "READ")}
    assert reads(make_user(other, allow("s3:GetObject")), shared)
    assert not reads(make_user(other), shared)


def test_an_acl_belongs_to_one_version(server, owner, shared):
    owner.s3.put_bucket_versioning(Bucket=shared, VersioningConfiguration={"Status": "Enabled"})
    old, _ = (owner.s3.put_object(Bucket=shared, Key="k")["VersionId"] for _ in range(2))
    grant = {"Grantee": {"Type": "Group", "URI": ALL_USERS}, "Permission": "READ"}
    owner.s3.put_object_acl(Bucket=shared, Key="k", VersionId=old, AccessControlPolicy={"Grants": [grant]})
    assert grants(owner.s3.get_object_acl(Bucket=shared, Key="k", VersionId=old)) == {(ALL_USERS, "READ")}
    assert reads(anonymous(server), shared, VersionId=old) and not reads(anonymous(server), shared)
    owner.s3.put_object_acl(Bucket=shared, Key="k", VersionId=old, ACL="private")
    assert not reads(anonymous(server), shared, VersionId=old)


def test_an_invalid_acl_changes_nothing(owner, other, shared):
    before = grants(owner.s3.get_bucket_acl(Bucket=shared))
    for acl, code in [({"ACL": "everyone"}, "InvalidArgument"), ({"GrantRead": "id=nobody"}, "InvalidArgument"),
                      ({"GrantRead": "uri=http://example.com/group"}, "InvalidArgument"),
                      ({"GrantRead": "emailAddress=nobody@example.com"}, "UnresolvableGrantByEmailAddress"),
                      ({"GrantRead": ",".join([f"uri={ALL_USERS}"] * 101)}, "InvalidArgument"),
                      ({"ACL": "private", "GrantRead": f"uri={ALL_USERS}"}, "InvalidRequest"),
                      ({"AccessControlPolicy": {"Grants": [], "Owner": {"ID": other.canonical_id}}}, DENIED)]:
        assert error_code(owner.s3.put_bucket_acl, Bucket=shared, **acl) == code, acl
    assert grants(owner.s3.get_bucket_acl(Bucket=shared)) == before


@pytest.mark.parametrize("mode, acl, writer_owns", [
    ("ObjectWriter", {"ACL": "bucket-owner-full-control"}, True), ("BucketOwnerPreferred", {}, True),
    ("BucketOwnerPreferred", {"ACL": "bucket-owner-full-control"}, False), ("BucketOwnerEnforced", {}, False)])
def test_ownership_controls_decide_who_owns_an_upload(owner, other, mode, acl, writer_owns):
    bucket = new_bucket(owner, ObjectOwnership=mode)
    owner.s3.put_bucket_policy(Bucket=bucket, Policy=open_to(bucket, ["s3:PutObject", "s3:PutObjectAcl"], other.arn))
    other.s3.put_object(Bucket=bucket, Key="k", **acl)
    listed = owner.s3.list_objects(Bucket=bucket)["Contents"][0]["Owner"]
    assert listed["ID"] == (other if writer_owns else owner).canonical_id
    assert (reads(other, bucket), reads(owner, bucket)) == (writer_owns, bool(acl) or not writer_owns)


def test_turning_acls_off_suspends_grants_and_owners(server, owner, other, shared):
    owner.s3.put_bucket_acl(Bucket=shared, GrantWrite=f"id={other.canonical_id}")
    other.s3.put_object(Bucket=shared, Key="k", ACL="public-read")
    assert error_code(set_ownership, owner, shared, "BucketOwnerEnforced") == "InvalidBucketAclWithObjectOwnership"
    owner.s3.put_bucket_acl(Bucket=shared, ACL="private")
    set_ownership(owner, shared, "BucketOwnerEnforced")
    assert [reads(caller, shared) for caller in (owner, other, anonymous(server))] == [True, False, False]
    assert grants(owner.s3.get_object_acl(Bucket=shared, Key="k")) == {(owner.canonical_id, "FULL_CONTROL")}
    set_ownership(owner, shared, "ObjectWriter")
    assert reads(anonymous(server), shared)


def test_deleting_the_ownership_controls_turns_acls_off(server, owner, shared):
    owner.s3.put_bucket_acl(Bucket=shared, ACL="public-read")
    anonymous(server).s3.list_objects_v2(Bucket=shared)
    owner.s3.delete_bucket_ownership_controls(Bucket=shared)
    assert error_code(anonymous(server).s3.list_objects_v2, Bucket=shared) == DENIED
    assert error_code(owner.s3.get_bucket_ownership_controls, Bucket=shared) == "OwnershipControlsNotFoundError"


def test_the_public_access_block_rejects_and_ignores_public_acls(server, owner, other, shared):
    named = {"Bucket": shared, "Key": "k"}
    owner.s3.put_object(**named, GrantRead=f"uri={ALL_USERS}, id={other.canonical_id}")
    block(owner, shared, BlockPublicAcls=True)
    assert error_code(owner.s3.put_object, **named, ACL="public-read") == DENIED
    assert error_code(owner.s3.put_object_acl, **named, ACL="authenticated-read") == DENIED
    assert error_code(owner.s3.put_bucket_acl, Bucket=shared, GrantRead=f"uri={ALL_USERS}") == DENIED
    assert reads(anonymous(server), shared)
    block(owner, shared, IgnorePublicAcls=True)
    assert reads(other, shared) and not reads(anonymous(server), shared)
