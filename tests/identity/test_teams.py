"""A team's administrator runs its own tables, and nothing else."""

import json

import pytest
import requests

from harness.catalog import SCHEMA, Rest, table_path
from harness.firn import Firn
from harness.identities import (
    allow,
    assume_role,
    deny,
    document,
    error_code,
    iam,
    make_account,
    make_role,
    make_user,
    unique,
)
from harness.table_rights import catalog_arn
from harness.teams import admin_call, everyday_commands, firn_as, grant, team_table


def marked(*statements):
    return json.dumps({"Version": "2012-10-17", "Id": "firn:resources", "Statement": statements})


def lead_of(server, target, *statements):
    user = make_user(server, list(statements) or None)
    assert grant(server, "admin", target, user=user.name) == 200
    return user


def expire(user, table):
    return admin_call(user, "POST", "tables/expire", table=table.full_name, dry_run="true")[0]


@pytest.fixture
def table(server, bucket):
    return team_table(server, bucket)


@pytest.fixture
def group(server):
    return iam(server).create_group(GroupName=unique("group"))["Group"]["GroupName"]


@pytest.mark.parametrize("scope", ["", "/db"])
def test_the_administrator_does_the_everyday_work_and_a_neighbour_none_of_it(server, bucket, table, group, scope):
    lead, neighbour = firn_as(assume_role(lead_of(server, bucket + scope))), firn_as(lead_of(server, bucket + "2"))
    for words in everyday_commands(table, bucket + scope, group):
        refusal = neighbour.run(*words)
        assert refusal.returncode == 1 and "not authorized" in refusal.stderr, refusal
        lead.text(*words)
    assert [each["bucket"] for each in lead.json("bucket", "list")["buckets"]] == [bucket]
    for line in ("status", "user list", f"quota set {bucket} 1TiB", f"quota clear {bucket}",
                 f"table guard {table.full_name} off", f"grant read s3://{bucket}/ --group {group}"):
        assert "not authorized" in lead.run(*line.split()).stderr, line


def test_lists_have_only_the_teams_rows(server, bucket, table, group):
    team_table(server, bucket, "gone").rest.ok("DELETE", table_path("gone"))
    assert grant(server, "read", f"{bucket}/db", group=group) == 200
    table.rest.create_namespace("db2")
    table.rest.ok("POST", "namespaces/db2/tables", {"name": "t", "schema": SCHEMA})
    user = lead_of(server, f"{bucket}/db2")
    lead = firn_as(user)
    assert [each["table"] for each in lead.json("table", "list")["tables"]] == [f"{bucket}/db2.t"]
    assert lead.json("table", "dropped")["tables"] == []
    assert [each["name"] for each in lead.json("grants")["grants"]] == [user.name]
    assert [each["bucket"] for each in firn_as(lead_of(server, bucket)).json("usage")["buckets"]] == [bucket]
    assert [each["target"] for each in lead.json("grants", f"{bucket}/db2.t")["grants"]].count(bucket) == 1
    request = admin_call(server, "POST", "tables/compact", table=table.full_name)[1]["request"]
    assert admin_call(user, "GET", f"tables/requests/{request}")[0] == 403
    assert admin_call(user, "POST", "tables/policy", target=bucket, expire="on")[0] == 403


def test_an_allow_on_a_table_needs_the_mark(server, bucket, table):
    by_condition = allow("*", Condition={"StringEquals": {"s3tables:namespace": "db"}})
    for statement in (allow("*", catalog_arn(bucket, "*")), allow("firn:*", catalog_arn(bucket, "*")), by_condition):
        assert expire(make_user(server, [statement]), table) == 403
        assert expire(make_user(server, marked(statement)), table) == 202
    confined = [allow("*"), {"Effect": "Deny", "Action": "*", "NotResource": catalog_arn(bucket, "*")}]
    assert expire(make_user(server, confined), table) == 403
    assert expire(assume_role(lead_of(server, bucket), policy=[allow("s3:*")]), table) == 403


@pytest.mark.parametrize("action", ["*", "firn:Expire*", "s3tables:*", "s3tables:PutTableData"])
def test_a_deny_on_a_table_binds_its_jobs(server, bucket, table, action):
    user = make_user(server, [allow("firn:*Table*"), deny(action, catalog_arn(bucket, "table/db/orders"))])
    assert (expire(user, table), expire(user, team_table(server, bucket, "other"))) == (403, 202)
    changed = admin_call(user, "POST", "tables/policy", target=bucket, expire="off")[0]
    assert changed == (200 if action == "firn:Expire*" else 403)


def test_a_rename_does_not_escape_a_deny_of_jobs(server, bucket, table):
    outside = {"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}}
    bound = lead_of(server, bucket, deny("firn:Expire*", catalog_arn(bucket, "table/db/orders"), Condition=outside))
    names = {"source": {"namespace": ["db"], "name": table.name}, "destination": {"namespace": ["db"], "name": "x"}}
    clients = [Rest(server, bucket, each) for each in (bound, lead_of(server, f"{bucket}/db.x", allow("s3tables:*")))]
    assert [each.send("POST", "tables/rename", names).status_code for each in clients] == [403, 204]


def test_a_grant_gives_no_say_over_another_accounts_bucket(server):
    bucket, user = unique("theirs"), make_user(server)
    make_account(server).s3.create_bucket(Bucket=bucket)
    assert "another account" in Firn(server).text("grant", "admin", bucket, "--user", user.name)
    table = team_table(server.administrator, bucket)
    assert (expire(user, table), admin_call(user, "GET", "usage", bucket=bucket)[0]) == (403, 403)


def test_nobody_grants_more_than_they_hold(server, bucket, table, group):
    hidden = deny("s3tables:GetTableData", catalog_arn(bucket, "table/db/orders"))
    for statement, other in ((deny("s3:GetObject", f"arn:aws:s3:::{bucket}/later/*"), 403), (hidden, 200)):
        lead = lead_of(server, bucket, statement)
        targets = (bucket, f"{bucket}/db", f"{bucket}/db.orders", f"{bucket}/db.other")
        assert [grant(lead, "read", each, group=group) for each in targets] == [403, 403, 403, other]
    assert grant(lead, "read", f"{bucket}/db.other", user=lead.name) == 403
    iam(server).add_user_to_group(GroupName=group, UserName=lead.name)
    assert [grant(lead, each, f"{bucket}/db.other", group=group) for each in ("write", "admin")] == [200, 403]
    assert grant(lead_of(server, f"{bucket}/db"), "read", bucket, group=group) == 403

    sharer = make_user(server, marked(allow("firn:GrantAccess", catalog_arn(bucket, "*"))))
    assert grant(server, "write", bucket, user=sharer.name) == 200
    assert [grant(sharer, each, f"{bucket}/db", group=group) for each in ("read", "write", "admin")] == [200, 200, 403]

    table.rest.ok("DELETE", table_path("orders"))
    limited_root = assume_role(server, policy=[allow("*"), hidden])
    for lead in (lead_of(server, bucket, hidden), lead_of(server, table.full_name), limited_root):
        assert admin_call(lead, "POST", "tables/undrop", table=table.full_name, **{"as": "db.mine"})[0] == 403


def test_a_grant_to_another_group_of_the_grantor_lasts_until_it_is_revoked(server, bucket, table, group):
    lead, admins, firn = make_user(server), unique("admins"), Firn(server)
    firn.text("group", "add", admins, "--member", lead.name)
    firn.text("group", "add-member", group, lead.name)
    assert grant(server, "admin", bucket, group=admins) == 200
    for caller in (lead, assume_role(lead)):
        assert [grant(caller, level, bucket, group=group) for level in ("admin", "write")] == [403, 200]
    firn.text("group", "remove-member", admins, lead.name)
    rest = Rest(server, bucket, lead)
    assert rest.metadata("orders") == table.metadata and expire(lead, table) == 403
    assert [each["name"] for each in firn.json("grants", "--user", lead.name)["grants"]] == [group]
    firn.text("revoke", bucket, "--group", group)
    assert rest.send("GET", table_path("orders")).status_code == 403


def test_a_role_session_does_not_grant_to_the_identities_that_it_descends_from(server, bucket, group):
    user, first, admin = make_user(server, [allow("sts:*")]), unique("role"), unique("role")
    session = assume_role(user, make_role(server, [allow("sts:*")], RoleName=first))
    session = assume_role(session, make_role(server, RoleName=admin))
    assert grant(server, "admin", bucket, role=admin) == 200
    assert grant(session, "admin", bucket, user=make_user(server).name) == 200
    iam(server).add_user_to_group(GroupName=group, UserName=user.name)
    assert grant(session, "write", bucket, group=group) == 200
    own = ({"role": admin}, {"role": first}, {"user": user.name}, {"group": group})
    assert [grant(session, "admin", bucket, **each) for each in own] == [403] * 4


def test_a_team_does_not_remove_a_policy_that_only_has_a_grants_name(server, bucket, group):
    name = Firn(server).json("grant", "read", bucket, "--group", group)["policy"]
    iam(server).put_group_policy(GroupName=group, PolicyName=name, PolicyDocument=document(deny("s3:*")))
    assert [grant(lead_of(server, bucket), level, bucket, group=group) for level in ("read", None)] == [403, 403]


def test_repeating_an_admin_grant_of_the_last_release_does_not_widen_it(server, bucket, table):
    user, firn = make_user(server), Firn(server)
    words = ("grant", "admin", bucket, "--user", user.name)
    visible = ["s3tables:GetTableBucket", "s3tables:GetNamespace", "s3tables:ListNamespaces"]
    released = document(allow(visible, [catalog_arn(bucket)]), allow(["s3tables:*"], [catalog_arn(bucket, "*")]))
    iam(server).put_user_policy(UserName=user.name, PolicyName=firn.json(*words)["policy"], PolicyDocument=released)
    assert "revoke it and grant it again" in firn.text(*words) and expire(user, table) == 403
    firn.text("revoke", *words[2:])
    assert "Warning" not in firn.text(*words) and expire(user, table) == 202


def test_grants_are_listed_as_revoke_takes_them(server, group):
    targets = ["lake", "lake/a", "lake/a.b", "lake/a.b.*", r"lake/q1\.eu.t\* ü", "s3://lake/", "s3://lake/${x}*/y/"]
    given = {target: ("read", "write", "admin")[i % 3] for i, target in enumerate(targets)}
    assert {grant(server, level, target, group=group) for target, level in given.items()} == {200}

    def listed(*target):
        grants = Firn(server).json("grants", *target, "--group", group)["grants"]
        return {each["target"]: each["level"] for each in grants}

    assert listed() == given and list(listed("lake/a.b")) == targets[:3]


def test_grant_names_its_likely_mistakes(server, bucket, table, group):
    firn = Firn(server)
    assert firn.run("grant", "read", bucket, "--prefix", "", "--group", group).returncode == 2
    for name, exists in (("db", True), ("bd", False), ("db.orders", True), ("db.ordres", False)):
        assert ("does not exist" not in firn.text("grant", "read", f"{bucket}/{name}", "--group", group)) == exists
    journal = firn.json("grant", "read", "aws-s3/b_later.journal", "--group", group)
    assert "firn:ReadSystemTable" in journal["document"]


def test_a_quota_is_not_shed_with_its_bucket(server):
    bucket, firn = unique("team"), Firn(server)
    lead = lead_of(server, f"s3://{bucket}/")
    lead.s3.create_bucket(Bucket=bucket)
    firn.text("quota", "set", bucket, "1MiB")
    assert error_code(lead.s3.delete_bucket, Bucket=bucket) == "AccessDenied"
    firn.text("quota", "clear", bucket)
    lead.s3.delete_bucket(Bucket=bucket)


def test_usage_is_summed_by_account_and_by_tag(make_server):
    server = make_server(environment={"FIRN_METRICS_TOKEN": "t" * 32, "FIRN_METRICS_PUBLIC": "true"}).start()
    tenant, own = make_account(server, "tenant"), server.client()
    for size, s3, team in ((1, own, "red"), (10, own, None), (100, tenant.s3, "red")):
        s3.create_bucket(Bucket=f"bucket{size}")
        s3.put_object(Bucket=f"bucket{size}", Key="k", Body=b"x" * size)
        if team:
            s3.put_bucket_tagging(Bucket=f"bucket{size}", Tagging={"TagSet": [{"Key": "team", "Value": team}]})
    for by, sums in (("account", {"default": 11, "tenant": 100}), ("tag:team", {"": 10, "red": 101})):
        assert {each["name"]: each["bytes"] for each in Firn(server).json("usage", "--by", by)["groups"]} == sums
    url = f"{server.endpoint}/firn/metrics/usage?tag=team"
    assert requests.get(url, timeout=60).status_code == 403
    lines = requests.get(url, headers={"Authorization": "Bearer " + "t" * 32}, timeout=60).text.splitlines()
    assert f'firn_account_bytes{{account="{tenant.account}"}} 100' in lines
    assert 'firn_tag_bytes{tag="team",value="red"} 101' in lines


def test_the_review_names_the_source_of_each_right(server, bucket, table, group):
    member = make_user(server)
    inside = {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}
    office = make_user(server, [allow("sts:*"), allow("s3:GetObject", f"arn:aws:s3:::{bucket}/*", Condition=inside)])
    iam(server).add_user_to_group(GroupName=group, UserName=member.name)
    assert grant(server, "read", f"{bucket}/db", group=group) == 200
    lines = [" ".join(line.split()) for line in Firn(server).text("table", "access", table.full_name).splitlines()]
    assert {line for line in lines if member.name in line or office.name in line} == {
        f"user {member.name} read catalog grant read {bucket}/db, of the group {group}",
        f"user {office.name} read s3 statement 2 of test, under conditions"}
    assert Rest(server, bucket, member).metadata("orders") == table.metadata
