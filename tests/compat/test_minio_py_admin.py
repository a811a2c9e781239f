"""Every public method of minio-py's MinioAdmin, on MinIO and on Firn."""

import json

import pytest
from minio import MinioAdmin
from minio.credentials import StaticProvider
from minio.datatypes import PeerInfo, PeerSite, SiteReplicationStatusOptions

from harness import client_comparison, minio_py
from harness.client_comparison import AWS_POLICIES, INFO_FIELDS, SITE_FIELDS, SITE_STATUS_FIELDS, Case, Comparison
from harness.client_store import OTHER_SECRET, READER, SECRET
from harness.minio_py import trace

pytestmark = pytest.mark.engines
stores = client_comparison.stores
ALICE, TEAM, KEY = ("alice",), ("team",), ("alice-key",)
DN = "uid=alice,dc=example,dc=org"


def groups(client):
    return client.group_list()


def add_own_key(s):
    """The method has no parameter for the owner, so alice calls it."""
    client = MinioAdmin(endpoint=s.url.removeprefix("http://"), credentials=StaticProvider("alice", SECRET),
                        secure=False)
    return client.add_service_account(access_key="alice-key", secret_key=SECRET, name="backup")


CASES = [
    Case("info", ()),
    Case("get_data_usage_info", ()),
    Case("account_info", ()),
    Case("user_add", ("alice", SECRET), changes="users"),
    Case("user_add: new secret", ("alice", OTHER_SECRET), "attached", "access"),
    Case("user_info", ALICE, "attached group"),
    Case("user_info: missing", ALICE, fails=True),
    Case("user_list", (), "attached group"),
    Case("user_disable", ALICE, "attached", "users access"),
    Case("user_enable", ALICE, "disabled_user", "users access"),
    Case("user_remove", ALICE, "key", "users access"),
    Case("group_add", ("team", ["alice"]), "user", "groups users"),
    Case("group_info", TEAM, "group"),
    Case("group_list", (), "group"),
    Case("group_disable", TEAM, "group", "groups access"),
    Case("group_enable", TEAM, "disabled_group", "groups access"),
    Case("group_remove", ("team", ["alice"]), "group", "groups access"),
    Case("policy_add", lambda s: s.call("reader", policy=json.loads(READER)), changes="policies"),
    Case("policy_info", ("reader",), "reader"),
    Case("policy_list", (), "reader",
         then=lambda found: {"names": dict.fromkeys(found, True), "reader": found["reader"]}),
    Case("policy_remove", ("reader",), "reader", "policies"),
    Case("policy_set", ("reader", "alice"), "user reader", "users access"),
    Case("policy_unset", ("reader", "alice"), "attached", "users access"),
    Case("attach_policy", (["reader"], "alice"), "user reader", "users access"),
    Case("detach_policy", (["reader"], None, "team"), "group", "groups access"),
    Case("get_policy_entities", (["alice"], ["team"], ["reader"]), "attached group"),
    Case("add_service_account", add_own_key, "attached", "access"),
    Case("get_service_account", KEY, "key", then=lambda found: found | {"policy": json.loads(found["policy"])}),
    Case("list_service_account", ALICE, "key"),
    Case("update_service_account", lambda s: s.call(access_key="alice-key", secret_key=OTHER_SECRET), "key", "access"),
    Case("delete_service_account", KEY, "key", "access"),
    Case("attach_policy_ldap", (["reader"], DN), "reader", fails=True),
    Case("detach_policy_ldap", (["reader"], DN), "reader", fails=True),
    Case("list_access_keys_ldap", (DN, "all"), fails=True),
    Case("list_access_keys_ldap_bulk", ([DN], "all", False), fails=True),
    Case("bucket_quota_set", ("lake", 1 << 20), changes="quota"),
    Case("bucket_quota_get", ("lake",), "quota"),
    Case("bucket_quota_clear", ("lake",), "quota", "quota"),
    Case("add_site_replication", lambda s: s.call([
        PeerSite("it", s.url, s.access, s.secret), PeerSite("other", s.remote, s.access, s.secret)]),
        "remote disposable", "sites"),
    Case("get_site_replication_info", (), "sites", then=lambda found: found | {"sites": {
        site["name"]: site for site in found["sites"]}}),
    Case("get_site_replication_status", (SiteReplicationStatusOptions(buckets=True),), "sites"),
    Case("edit_site_replication", lambda s: s.call(PeerInfo(
        deployment_id=s.other_id, endpoint=s.remote, bucket_bandwidth_limit=0, bucket_bandwidth_set=False,
        name="other", sync_status="enable")), "sites"),
    Case("remove_site_replication", lambda s: s.call(all_sites=True), "sites", "sites", fails=True),
    Case("config_get", ("api",)),
    Case("config_set", ("api", {"list_quorum": "optimal"})),
    Case("config_reset", ("api",)),
    Case("config_history", ()),
    Case("config_restore", ("unknown",), fails=True),
    Case("kms_key_create", ("second",), fails=True),
    Case("kms_key_status", ("main",)),
    Case("profile_start", (("goroutines",),), fails=True),  # The client decodes MinIO's ZIP file as text.
    Case("top_locks", (), fails=True),
    Case("service_restart", (), "disposable"),
    Case("service_stop", (), "disposable", "running"),
    Case("update", (), fails=True),  # The harness switches MinIO's updates off.
    Case("set_app_info", lambda s: (s.call("tester", "1"), trace(s.client, groups))),
    Case("trace_on", lambda s: trace(s.client, groups)),
    Case("trace_off", lambda s: trace(s.client, lambda client: (s.call(), groups(client)))),
]
ERRORS = {"NotImplemented": [
    "account_info", "attach_policy_ldap", "detach_policy_ldap", "list_access_keys_ldap", "list_access_keys_ldap_bulk",
    "edit_site_replication", "remove_site_replication", "config_set", "config_reset", "config_restore",
    "kms_key_create",
    "kms_key_status", "profile_start", "top_locks", "service_restart", "service_stop", "update"]}
FIELDS = {
    "no settings are stored": (r"^result", ["config_get", "config_history"]),
    "other drives and software, and current counts": (INFO_FIELDS, ["info"]),
    "MinIO counts only when its scanner runs": (r"Count|Size|Usage|lastUpdate|Histogram", ["get_data_usage_info"]),
    "a disabled group still shows its policy": (r"groups\.policy", ["group_disable"]),
    "AWS's managed policies exist too": (AWS_POLICIES, ["policy_list"]),
    "the response repeats the access key": (r"accessKey", ["get_service_account"]),
    "the message explains Firn's sites": (r"result\.status", ["add_site_replication"]),
    "sites have no ids or service account": (SITE_FIELDS, ["get_site_replication_info"]),
    "sites are listed by name, with other figures": (SITE_STATUS_FIELDS, ["get_site_replication_status"]),
}
COMPARISON = Comparison(CASES, ERRORS, fields=FIELDS)


def run(store, case):
    server = store.server
    client = MinioAdmin(endpoint=f"{server.host}:{server.port}", secure=False,
                        credentials=StaticProvider(server.access_key, server.secret_key))
    return minio_py.run(client, store, case)


def test_every_method_has_a_case():
    COMPARISON.check_coverage(minio_py.public_methods(MinioAdmin))


@COMPARISON.each_case
def test_minio_py_admin(stores, case):
    COMPARISON.check(stores, case, run)
