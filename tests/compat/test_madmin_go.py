"""The methods of madmin-go for users, groups, policies, service accounts and information, on MinIO and on Firn."""

import json
import re

import pytest

from harness import client_comparison, minio_go
from harness.client_comparison import AWS_POLICIES, INFO_FIELDS, Case, Comparison
from harness.client_store import OTHER_SECRET, READER, SECRET, WRITER

pytestmark = pytest.mark.engines
stores, run_go = client_comparison.stores, minio_go.run_go
COVERED = re.compile(r"Admin\.(.*(User|Group|Canned).*|.*ServiceAccounts?|(Attach|Detach|Set)Policy|GetPolicyEntities"
                     r"|InfoAccessKey|ListAccessKeysBulk|RevokeTokens"
                     r"|(Server|Storage|DataUsage|(Temporary)?Account)Info)")
ALICE, KEY, POLICY = ("alice",), ("alice-key",), ("reader",)
NEW_KEY = {"targetUser": "alice", "accessKey": "alice-key", "secretKey": SECRET}

CASES = [
    Case("Admin.ServerInfo", ()),
    Case("Admin.StorageInfo", ()),
    Case("Admin.DataUsageInfo", ()),
    Case("Admin.AccountInfo", ()),
    Case("Admin.AddUser", ("alice", SECRET), changes="users"),
    Case("Admin.SetUser", ("alice", SECRET, "disabled"), changes="users"),
    Case("Admin.SetUserReq", ("alice", {"secretKey": OTHER_SECRET, "status": "enabled"}), "attached", "access"),
    Case("Admin.SetUserStatus", ("alice", "disabled"), "key", "users access"),
    Case("Admin.GetUserInfo", ALICE, "attached group"),
    Case("Admin.ListUsers", (), "attached"),
    Case("Admin.RemoveUser", ALICE, "key", "users access"),
    Case("Admin.RemoveUser: missing", ALICE, fails=True),
    Case("Admin.UpdateGroupMembers", ({"group": "team", "members": ["alice"]},), "user", "groups users"),
    Case("Admin.UpdateGroupMembers: not empty", ({"group": "team", "isRemove": True},), "group", "groups", fails=True),
    Case("Admin.GetGroupDescription", ("team",), "group"),
    Case("Admin.GetGroupDescription: missing", ("team",), fails=True),
    Case("Admin.ListGroups", (), "group"),
    Case("Admin.SetGroupStatus", ("team", "disabled"), "group", "groups access"),
    Case("Admin.AddCannedPolicy", ("reader", READER), changes="policies"),
    Case("Admin.AddCannedPolicy: replaced", ("reader", WRITER), "attached", "policies access"),
    Case("Admin.InfoCannedPolicy", POLICY, "reader", then=json.loads),
    Case("Admin.InfoCannedPolicyV2", POLICY, "reader"),
    Case("Admin.InfoCannedPolicyV2: missing", POLICY, fails=True),
    Case("Admin.ListCannedPolicies", (), "reader", then=lambda found: [dict.fromkeys(found, True), found["reader"]]),
    Case("Admin.RemoveCannedPolicy", POLICY, "reader", "policies"),
    Case("Admin.RemoveCannedPolicy: attached", POLICY, "attached", "policies", fails=True),
    Case("Admin.SetPolicy", ("reader", "alice", False), "user reader", "users access"),
    Case("Admin.AttachPolicy", ({"policies": ["reader"], "user": "alice"},), "user reader", "users access"),
    Case("Admin.AttachPolicy: again", ({"policies": ["reader"], "user": "alice"},), "attached", fails=True),
    Case("Admin.DetachPolicy", ({"policies": ["reader"], "group": "team"},), "group", "groups access"),
    Case("Admin.GetPolicyEntities", ({"Users": ["alice"], "Groups": ["team"], "Policy": ["reader"]},),
         "attached group"),
    Case("Admin.AddServiceAccount", (NEW_KEY,), "attached", "access"),
    Case("Admin.AddServiceAccount: limited", (NEW_KEY | {"policy": json.loads(READER), "description": "reads"},),
         "attached", "access"),
    Case("Admin.InfoServiceAccount", KEY, "key",
         then=lambda found: found | {"policy": json.loads(found["policy"] or "{}")}),
    Case("Admin.InfoServiceAccount: missing", KEY, fails=True),
    Case("Admin.ListServiceAccounts", ALICE, "key"),
    Case("Admin.UpdateServiceAccount", ("alice-key", {"newPolicy": json.loads(WRITER)}), "key", "access"),
    Case("Admin.DeleteServiceAccount", KEY, "key", "access"),
    Case("Admin.ListAccessKeysBulk", (["alice"], {"ListType": "all"}), "key"),
    Case("Admin.InfoAccessKey", KEY, "key", fails=True),
    Case("Admin.TemporaryAccountInfo", ("$session",), "session"),
    Case("Admin.RevokeTokens", ({"user": "alice", "fullRevoke": True},), "session", "access", fails=True),
]
ERRORS = {"NotImplemented": ["Admin.StorageInfo", "Admin.AccountInfo", "Admin.TemporaryAccountInfo"]}
# The MinIO of these tests is older than these calls.
ACCEPTED = {"Admin.InfoAccessKey": "'result.parentUser': 'alice'", "Admin.RevokeTokens": "access.session': '403'"}
FIELDS = {
    "other drives and software, and current counts": (INFO_FIELDS, ["Admin.ServerInfo"]),
    "MinIO counts only when its scanner runs": (r"Count|Size|Usage|lastUpdate|Histogram", ["Admin.DataUsageInfo"]),
    "a disabled group still shows its policy": (r"groups\.policy", ["Admin.SetGroupStatus"]),
    "policies have no dates": (r"(Create|Update)Date", ["Admin.InfoCannedPolicyV2"]),
    "AWS's managed policies exist too": (AWS_POLICIES, ["Admin.ListCannedPolicies"]),
    "the list has more details": (r"accountStatus|impliedPolicy|name|parentUser", ["Admin.ListAccessKeysBulk"]),
}
COMPARISON = Comparison(CASES, ERRORS, ACCEPTED, FIELDS)


def test_every_method_has_a_case(stores, run_go):
    COMPARISON.check_coverage(list(filter(COVERED.fullmatch, minio_go.methods(stores[1], run_go))))


@COMPARISON.each_case
def test_madmin_go(stores, run_go, case):
    COMPARISON.check(stores, case, run_go)
