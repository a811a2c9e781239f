"""AWS's IAM API as boto3 calls it: records, paging, errors, and the check of every action."""

import concurrent.futures
import json
import re
import threading
import urllib.parse

import pytest

from harness import identities
from harness.identities import allow, deny, document, error_code, make_account, make_user, trust, unique
from harness.query_api import dump, post
from harness.server import REPOSITORY

READ = document(allow("s3:GetObject"))
S3_FULL = "arn:aws:iam::aws:policy/AmazonS3FullAccess"
S3_READ = "arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess"


@pytest.fixture
def account(server):
    return make_account(server)


@pytest.fixture
def iam(account):
    return account.iam


def tags(**pairs):
    return [{"Key": key, "Value": value} for key, value in pairs.items()]


def names(iam, operation, element, name, **parameters):
    pages = iam.get_paginator(operation).paginate(PaginationConfig={"PageSize": 2}, **parameters)
    return [item[name] for page in pages for item in page[element]]


def test_a_user_is_created_renamed_and_deleted(account, iam):
    made = iam.create_user(UserName="Ann", Path="/staff/", Tags=tags(team="<a&b> é"))["User"]
    assert made["Arn"] == f"arn:aws:iam::{account.account}:user/staff/Ann"
    assert iam.get_user(UserName="ann")["User"] == made and made["Tags"] == tags(team="<a&b> é")
    assert error_code(iam.create_user, UserName="ANN") == "EntityAlreadyExists"

    key = iam.create_access_key(UserName="Ann")["AccessKey"]
    iam.update_user(UserName="Ann", NewUserName="Bea", NewPath="/")
    user = identities.Identity(account.server, key["AccessKeyId"], key["SecretAccessKey"])
    caller = user.sts.get_caller_identity()
    assert (caller["Arn"], caller["UserId"]) == (f"arn:aws:iam::{account.account}:user/Bea", made["UserId"])

    assert error_code(iam.delete_user, UserName="Bea") == "DeleteConflict"
    iam.update_access_key(UserName="Bea", AccessKeyId=key["AccessKeyId"], Status="Inactive")
    assert error_code(user.sts.get_caller_identity) == "InvalidClientTokenId"
    iam.delete_access_key(UserName="Bea", AccessKeyId=key["AccessKeyId"])
    iam.delete_user(UserName="Bea")
    assert error_code(iam.get_user, UserName="Bea") == "NoSuchEntity"


def test_lists_are_paged_in_name_order_and_filtered_by_path(iam):
    for name, path in [("e", "/"), ("B", "/x/"), ("d", "/x/y/"), ("a", "/x/"), ("C", "/z/")]:
        iam.create_user(UserName=name, Path=path)
    assert names(iam, "list_users", "Users", "UserName") == ["a", "B", "C", "d", "e"]
    assert names(iam, "list_users", "Users", "UserName", PathPrefix="/x/") == ["a", "B", "d"]
    marker = iam.list_users(MaxItems=2)["Marker"]
    iam.delete_user(UserName="C")
    assert [user["UserName"] for user in iam.list_users(Marker=marker)["Users"]] == ["d", "e"]
    assert error_code(iam.list_users, Marker="no marker") == "InvalidInput"


def test_a_group_gives_its_members_the_default_version_of_a_policy(account, iam):
    user = make_user(account)
    arn = iam.create_policy(PolicyName="p", Path="/lake/", PolicyDocument=READ)["Policy"]["Arn"]
    iam.create_group(GroupName="g")
    iam.attach_group_policy(GroupName="g", PolicyArn=arn)
    iam.add_user_to_group(GroupName="g", UserName=user.name)
    assert names(iam, "get_group", "Users", "UserName", GroupName="g") == [user.name]
    assert names(iam, "list_entities_for_policy", "PolicyGroups", "GroupName", PolicyArn=arn) == ["g"]
    assert names(iam, "list_policies", "Policies", "Arn", OnlyAttached=True) == [arn]
    assert S3_FULL in names(iam, "list_policies", "Policies", "Arn", Scope="AWS")

    listing = document(allow("s3:ListAllMyBuckets", Sid="List"))
    iam.create_policy_version(PolicyArn=arn, PolicyDocument=listing)
    assert error_code(user.s3.list_buckets) == "AccessDenied"
    iam.set_default_policy_version(PolicyArn=arn, VersionId="v2")
    assert error_code(user.s3.list_buckets) is None
    assert iam.get_policy_version(PolicyArn=arn, VersionId="v2")["PolicyVersion"]["Document"] == json.loads(listing)
    assert error_code(iam.delete_policy_version, PolicyArn=arn, VersionId="v2") == "DeleteConflict"
    for _ in range(3):
        iam.create_policy_version(PolicyArn=arn, PolicyDocument=READ)
    assert error_code(iam.create_policy_version, PolicyArn=arn, PolicyDocument=READ) == "LimitExceeded"
    assert names(iam, "list_policy_versions", "Versions", "VersionId", PolicyArn=arn) == ["v5", "v4", "v3", "v2", "v1"]

    iam.remove_user_from_group(GroupName="g", UserName=user.name)
    assert error_code(user.s3.list_buckets) == "AccessDenied"
    for version in ("v1", "v3", "v4", "v5"):
        iam.delete_policy_version(PolicyArn=arn, VersionId=version)
    assert error_code(iam.delete_policy, PolicyArn=arn) == "DeleteConflict"
    iam.detach_group_policy(GroupName="g", PolicyArn=arn)
    iam.delete_policy(PolicyArn=arn)
    assert error_code(iam.create_policy_version, PolicyArn=S3_READ, PolicyDocument=READ) == "AccessDenied"


def test_an_invalid_request_gets_aws_error_and_changes_nothing(account, iam):
    user = make_user(account, READ).name
    iam.create_role(RoleName="r", AssumeRolePolicyDocument=trust("*"))
    arn = iam.create_policy(PolicyName="p", PolicyDocument=READ)["Policy"]["Arn"]
    before = dump(iam)
    for text in ("{", "[]", '{"Version": "2012-10-17"}', READ.replace("Allow", "Maybe"), "[" * 5000,
                 document(allow("s3:*", Condition={"StringSimilar": {"aws:username": "a"}}))):
        for call, parameters in [
            (iam.put_user_policy, {"UserName": user, "PolicyName": "test"}),
            (iam.put_role_policy, {"RoleName": "r", "PolicyName": "new"}),
            (iam.update_assume_role_policy, {"RoleName": "r"}),
            (iam.create_policy, {"PolicyName": "new"}),
            (iam.create_policy_version, {"PolicyArn": arn, "SetAsDefault": True}),
        ]:
            assert error_code(call, PolicyDocument=text, **parameters) == "MalformedPolicyDocument", (call, text[:80])
    assert error_code(iam.create_role, RoleName="new", AssumeRolePolicyDocument=READ) == "MalformedPolicyDocument"
    assert error_code(iam.create_user, UserName="a/b") == "ValidationError"
    assert error_code(iam.create_user, UserName="new", Path="x") == "ValidationError"
    assert error_code(iam.create_user, UserName="new", Tags=tags(a="1", A="2")) == "InvalidInput"
    assert error_code(iam.create_user, UserName="new", PermissionsBoundary=arn + "x") == "NoSuchEntity"
    assert error_code(iam.update_role, RoleName="r", Description="new", MaxSessionDuration=50_000) == "ValidationError"
    assert dump(iam) == before


@pytest.mark.parametrize(("body", "status", "code"), [
    ("", 400, "MissingAction"),
    ("Action=CreateLoginProfile", 501, "NotImplemented"),
    ("Action=CreateUser", 400, "ValidationError"),
    ("Action=GetUser&UserName=%zz", 400, "ValidationError"),
    ("Action=GetUser&UserName=%00", 400, "ValidationError"),
    ("Action=GetUser&UserName=%ff", 400, "ValidationError"),
    ("Action=GetUser&Action=ListUsers", 400, "ValidationError"),
    ("Action=ListUsers&MaxItems=0", 400, "ValidationError"),
    ("Action=AssumeRole&PolicyArns.member.2.arn=" + S3_READ, 400, "ValidationError"),
    pytest.param("Action=ListUsers" + "".join(f"&p{n}=" for n in range(600)), 400, "ValidationError", id="many"),
    pytest.param("Action=ListUsers&p=" + "x" * 300_000, 400, "MaxMessageLengthExceeded", id="long"),
])
def test_a_malformed_form_is_rejected(server, body, status, code):
    response = post(identities.root(server), body)
    assert (response.status, response.text("Error/Code")) == (status, code), str(response)


def sample_parameters(account):
    """A valid value for each required parameter of any action."""
    iam = account.iam
    victim = make_user(account, READ)
    iam.create_group(GroupName="g")
    iam.create_role(RoleName="r", AssumeRolePolicyDocument=trust("*"))
    arn = iam.create_policy(PolicyName="p", PolicyDocument=READ)["Policy"]["Arn"]
    provider = iam.create_open_id_connect_provider(Url="https://localhost/realm")["OpenIDConnectProviderArn"]
    return {"UserName": victim.name, "GroupName": "g", "RoleName": "r", "PolicyArn": arn, "PolicyName": "test",
            "PolicyDocument": READ, "AssumeRolePolicyDocument": trust("*"), "PermissionsBoundary": arn,
            "AccessKeyId": victim.access_key, "Status": "Inactive", "Description": "d", "VersionId": "v1",
            "OpenIDConnectProviderArn": provider, "Url": "https://localhost/other", "ClientID": "c",
            "ThumbprintList": ["0" * 40], "Tags": tags(a="b"), "TagKeys": ["a"]}


def test_every_action_is_checked_under_its_own_name(account, iam):
    table = (REPOSITORY / "identity/iam_api/action_table.cpp").read_text()
    model = iam.meta.service_model
    actions = [name for name in re.findall(r'\{"(\w+)",', table) if name in model.operation_names]
    assert len(actions) == table.count('{"') - 6  # The others are those of STS.
    methods = {action: method for method, action in iam.meta.method_to_api_mapping.items()}
    samples, user = sample_parameters(account), make_user(account)
    anonymous = identities.anonymous(account.server).iam

    def call(client, action):
        shape = model.operation_model(action).input_shape
        required = shape.required_members if shape else []
        return error_code(getattr(client, methods[action]), **{name: samples[name] for name in required})

    def grant(statement):
        iam.put_user_policy(UserName=user.name, PolicyName="test", PolicyDocument=document(statement))

    before = dump(iam)
    for action in actions:
        grant({"Effect": "Allow", "NotAction": f"iam:{action}", "Resource": "*"})
        assert call(user.iam, action) == "AccessDenied", action
        assert call(anonymous, action) == "MissingAuthenticationToken", action
    iam.delete_user_policy(UserName=user.name, PolicyName="test")
    assert dump(iam) == before
    for action in sorted(actions, key=lambda name: name.startswith(("Delete", "Update"))):
        grant(allow(f"iam:{action}"))
        assert call(user.iam, action) in (None, "NoSuchEntity", "DeleteConflict", "EntityAlreadyExists",
                                          "MalformedPolicyDocument"), action


def test_an_account_reaches_no_record_of_another(server, account, iam):
    other = make_account(server)
    samples = sample_parameters(other)
    user, before = make_user(account).name, dump(other.iam)
    assert error_code(iam.get_user, UserName=samples["UserName"]) == "NoSuchEntity"
    assert error_code(iam.attach_user_policy, UserName=user, PolicyArn=samples["PolicyArn"]) == "NoSuchEntity"
    assert error_code(iam.get_policy, PolicyArn=samples["PolicyArn"]) == "AccessDenied"
    assert error_code(iam.delete_open_id_connect_provider,
                      OpenIDConnectProviderArn=samples["OpenIDConnectProviderArn"]) == "AccessDenied"
    assert error_code(iam.delete_access_key, AccessKeyId=other.access_key) == "NoSuchEntity"
    assert dump(other.iam) == before


def test_a_user_manages_only_its_own_keys(account):
    user = make_user(account, allow("iam:*AccessKey*", "arn:aws:iam::*:user/${aws:username}"))
    other = make_user(account)
    made = user.iam.create_access_key()["AccessKey"]
    assert made["UserName"] == user.name
    assert error_code(user.iam.create_access_key, UserName=other.name) == "AccessDenied"
    for key in (other.access_key, account.access_key):
        assert error_code(user.iam.delete_access_key, UserName=user.name, AccessKeyId=key) == "NoSuchEntity"
    assert error_code(user.iam.put_user_policy, UserName=user.name, PolicyName="more",
                      PolicyDocument=document(allow("*"))) == "AccessDenied"
    user.iam.delete_access_key(AccessKeyId=made["AccessKeyId"])


def test_a_delegate_cannot_escape_the_boundary_or_the_path(account, iam):
    iam.create_user(UserName="free", Path="/team/")
    team = f"arn:aws:iam::{account.account}:user/team/*"
    delegate = make_user(account, [
        allow(["iam:CreateUser", "iam:PutUserPolicy", "iam:PutUserPermissionsBoundary"], team,
              Condition={"StringEquals": {"iam:PermissionsBoundary": S3_READ}}),
        allow("iam:AttachUserPolicy", team, Condition={"ArnEquals": {"iam:PolicyARN": S3_READ}}),
        allow(["iam:UpdateUser", "iam:CreateAccessKey"], team),
    ])
    create = delegate.iam.create_user
    assert error_code(create, UserName="a", Path="/team/") == "AccessDenied"
    assert error_code(create, UserName="a", PermissionsBoundary=S3_READ) == "AccessDenied"
    allowed = {"UserName": "a", "Path": "/team/", "PermissionsBoundary": S3_READ}
    assert error_code(create, Tags=tags(a="b"), **allowed) == "AccessDenied"
    create(**allowed)
    put_boundary = delegate.iam.put_user_permissions_boundary
    assert error_code(put_boundary, UserName="a", PermissionsBoundary=S3_FULL) == "AccessDenied"
    assert error_code(delegate.iam.update_user, UserName="a", NewPath="/") == "AccessDenied"
    assert error_code(delegate.iam.attach_user_policy, UserName="a", PolicyArn=S3_FULL) == "AccessDenied"
    delegate.iam.attach_user_policy(UserName="a", PolicyArn=S3_READ)

    everything = {"PolicyName": "all", "PolicyDocument": document(allow("*"))}
    delegate.iam.put_user_policy(UserName="a", **everything)
    key = delegate.iam.create_access_key(UserName="a")["AccessKey"]
    bounded = identities.Identity(account.server, key["AccessKeyId"], key["SecretAccessKey"]).s3
    assert error_code(bounded.list_buckets) is None
    assert error_code(bounded.create_bucket, Bucket=unique("b")) == "AccessDenied"

    # A parameter that the action does not take sets no condition key.
    forged = {"Action": "PutUserPolicy", "UserName": "free", "PermissionsBoundary": S3_READ} | everything
    assert post(delegate, urllib.parse.urlencode(forged)).text("Error/Code") == "AccessDenied"


def test_conditions_see_the_tags_of_the_request_and_of_the_record(account, iam):
    for name in ("red", "blue"):
        iam.create_user(UserName=name, Tags=tags(team=name))
    user = make_user(account, [
        allow("iam:*", Condition={"StringEquals": {"aws:ResourceTag/team": "red"}}),
        deny("iam:*", Condition={"ForAnyValue:StringEquals": {"aws:TagKeys": "team"}}),
        deny("iam:*", Condition={"StringEquals": {"aws:RequestTag/level": "high"}}),
    ]).iam
    assert error_code(user.tag_user, UserName="blue", Tags=tags(level="low")) == "AccessDenied"
    assert error_code(user.tag_user, UserName="red", Tags=tags(level="high")) == "AccessDenied"
    assert error_code(user.untag_user, UserName="red", TagKeys=["team"]) == "AccessDenied"
    assert error_code(user.tag_user, UserName="red", Tags=tags(TEAM="blue")) == "InvalidInput"
    user.tag_user(UserName="red", Tags=tags(level="low", other=""))
    user.untag_user(UserName="red", TagKeys=["other"])
    assert user.list_user_tags(UserName="red")["Tags"] == tags(level="low", team="red")


def test_a_check_holds_for_the_record_that_is_changed(account, iam):
    """The owner locks a user and removes its mark, while a delegate marks unlocked users."""
    iam.create_user(UserName="u")
    delegate = make_user(account, allow("iam:TagUser", Condition={"StringEquals": {"aws:ResourceTag/lock": "no"}}))
    running, marked, statuses = True, threading.Event(), set()

    def mark():
        while running:
            response = post(delegate, "Action=TagUser&UserName=u&Tags.member.1.Key=mark&Tags.member.1.Value=delegate")
            statuses.add(response.status)
            if response.status == 200:
                marked.set()

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        markers = [pool.submit(mark) for _ in range(4)]
        try:
            for _ in range(20):
                marked.clear()
                iam.tag_user(UserName="u", Tags=tags(lock="no"))
                assert marked.wait(120), f"the delegate cannot mark an unlocked user: it received {statuses}"
                iam.tag_user(UserName="u", Tags=tags(lock="yes", mark="owner"))
                iam.tag_user(UserName="u", Tags=tags(other=unique("v")))  # Queues behind the delegate's changes.
                assert {"Key": "mark", "Value": "owner"} in iam.list_user_tags(UserName="u")["Tags"]
        finally:
            running = False
        for marker in markers:
            marker.result()


def test_a_provider_keeps_its_clients_thumbprints_and_tags(account, iam):
    arn = iam.create_open_id_connect_provider(Url="https://localhost/realm", ClientIDList=["a"],
                                              Tags=tags(k="v"))["OpenIDConnectProviderArn"]
    assert arn == f"arn:aws:iam::{account.account}:oidc-provider/localhost/realm"
    provider = {"OpenIDConnectProviderArn": arn}
    iam.add_client_id_to_open_id_connect_provider(ClientID="b", **provider)
    iam.remove_client_id_from_open_id_connect_provider(ClientID="a", **provider)
    iam.update_open_id_connect_provider_thumbprint(ThumbprintList=["1" * 40], **provider)
    found = iam.get_open_id_connect_provider(**provider)
    assert [found[name] for name in ("Url", "ClientIDList", "ThumbprintList", "Tags")] == [
        "localhost/realm", ["b"], ["1" * 40], tags(k="v")]
    assert error_code(iam.create_open_id_connect_provider, Url="https://localhost/realm") == "EntityAlreadyExists"
    iam.delete_open_id_connect_provider(**provider)
    assert iam.list_open_id_connect_providers()["OpenIDConnectProviderList"] == []
