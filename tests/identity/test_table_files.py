"""Rights to a table and rights to its files bind each other."""

import pytest

from harness.catalog import SCHEMA, Rest, append_commit, set_property, table_path
from harness.compaction import rows
from harness.firn import Firn
from harness.identities import allow, anonymous, deny, document, error_code, make_user
from harness.table_admin import TableAdmin, wait_for
from harness.table_rights import VEND, catalog_arn, prefix_of, vended
from harness.table_writer import TableWriter
from harness.teams import grant, team_table

SHARED = "firn.shared-location"


def first_key(table):
    return table.files()[0].path.split("/", 3)[3]


def reads(user, bucket, key):
    code = error_code(user.s3.get_object, Bucket=bucket, Key=key)
    assert code in (None, "AccessDenied")
    return code is None


def writes(user, bucket, key):
    return error_code(user.s3.put_object, Bucket=bucket, Key=key, Body=b"x") is None


def client_with(server, bucket, *targets):
    user = make_user(server)
    assert {grant(server, "write", each, user=user.name) for each in (f"{bucket}/db", *targets)} == {200}
    rest = Rest(server, bucket, user)
    rest.name = user.name
    rest.send("POST", "namespaces", {"namespace": ["db"]})
    return rest


def stage(server, rest, **more):
    request = {"name": "t", "schema": SCHEMA, "stage-create": True} | more
    response = rest.ok("POST", "namespaces/db/tables", request, headers=VEND)
    return vended(server, response), response


def test_a_deny_on_a_table_binds_its_files_and_its_trash(server, s3, bucket):
    table, other = team_table(server, bucket), team_table(server, bucket, "other")
    user = make_user(server, [allow("s3:*"), deny("s3tables:*", catalog_arn(bucket, "table/db/orders"))])
    key, uncommitted = first_key(table), prefix_of(table.metadata) + "data/new"
    s3.put_object(Bucket=bucket, Key=uncommitted, Body=b"x")
    assert reads(user, bucket, first_key(other)) and writes(user, bucket, "plain")
    assert not any([reads(user, bucket, key), reads(user, bucket, uncommitted), writes(user, bucket, uncommitted)])
    assert error_code(user.s3.copy_object, Bucket=bucket, Key="c", CopySource=f"{bucket}/{key}") == "AccessDenied"
    deleted = user.s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": uncommitted}, {"Key": "plain"}]})
    assert [each["Key"] for each in deleted["Errors"]] == [uncommitted]
    explained = Firn(server).run("policy", "explain", "s3:GetObject", f"{bucket}/{key}", "--user", user.name)
    assert explained.stdout.startswith("Denied by statement 2")

    table.rest.ok("DELETE", table_path("orders"), params={"purgeRequested": True})
    assert error_code(user.s3.get_object, Bucket=bucket, Key=key) in ("AccessDenied", "NoSuchKey")
    trashed = wait_for(lambda: s3.list_objects_v2(Bucket=bucket, Prefix=".firn-trash/").get("Contents"))
    assert not reads(user, bucket, trashed[0]["Key"])


def test_a_bucket_policy_hides_a_table_from_the_public(server, s3, bucket):
    keys = [first_key(team_table(server, bucket, name)) for name in ("orders", "other")]
    s3.put_bucket_policy(Bucket=bucket, Policy=document(
        allow("s3:GetObject", f"arn:aws:s3:::{bucket}/*", Principal="*"),
        deny("s3tables:GetTableData", catalog_arn(bucket, "table/db/orders"), Principal="*")))
    assert [reads(anonymous(server), bucket, key) for key in keys] == [False, True]


def test_a_deny_that_names_no_table_hides_none(server, bucket):
    user = make_user(server, [allow("s3:*"), {"Effect": "Deny", "NotAction": "s3:*", "Resource": "*"},
                              {"Effect": "Deny", "Action": "*", "NotResource": f"arn:aws:s3:::{bucket}/*"}])
    assert reads(user, bucket, first_key(team_table(server, bucket)))


@pytest.mark.parametrize("way", ["create", "move", "register"])
def test_a_folders_grant_does_not_live_on_in_a_table(server, s3, bucket, way):
    folder = f"s3://{bucket}/raw/"
    etl, table = client_with(server, bucket, folder), TableWriter(server, bucket)
    if way == "create":
        own, table.rest = table.rest, etl
        table.create(location=folder).rest = own
    elif way == "move":
        table.create()
        move = {"action": "set-location", "location": folder}
        etl.ok("POST", table_path("t"), {"requirements": [], "updates": [move]})
    else:
        file = table.create(location=folder).rest.ok("GET", table_path("t"))["metadata-location"]
        table.rest.ok("DELETE", table_path("t"))
        etl.ok("POST", "namespaces/db/register", {"name": "t", "metadata-location": file})
    table.refresh().append(rows([1]))
    held = vended(server, etl.ok("GET", table_path("t"), headers=VEND))
    assert writes(held, bucket, "raw/later.csv")

    assert table.full_name in Firn(server).text("revoke", folder, "--user", etl.name)
    for keys in (held, vended(server, etl.ok("GET", table_path("t"), headers=VEND))):
        assert reads(keys, bucket, first_key(table))
        assert not reads(keys, bucket, "raw/later.csv") and not writes(keys, bucket, "raw/later.csv")
        assert error_code(keys.s3.list_objects_v2, Bucket=bucket, Prefix="raw/") == "AccessDenied"
    adoption = append_commit(table.metadata, 7)
    adoption["updates"][0]["snapshot"]["manifest-list"] = folder + "later.csv"
    unmark = {"requirements": [], "updates": [{"action": "remove-properties", "removals": [SHARED]}]}
    elsewhere = set_property("write.metadata.path", folder + "inbox")
    assert {etl.send("POST", table_path("t"), each).status_code for each in (adoption, unmark, elsewhere)} == {403}
    assert SHARED in TableAdmin(server).orphans(table.full_name, older_than="0s", exclusive_location=True)["reason"]

    table.rest.ok("POST", table_path("t"), unmark)
    assert writes(vended(server, etl.ok("GET", table_path("t"), headers=VEND)), bucket, "raw/later.csv")


def test_a_default_location_is_the_tables_own_whatever_else_its_creator_has(server, bucket):
    etl = client_with(server, bucket, f"s3://{bucket}/")
    keys, staged = stage(server, etl)
    copied = etl.create_table("copy", properties={SHARED: "true"})
    assert SHARED not in staged["metadata"]["properties"] | copied["metadata"]["properties"]
    again = {"name": "copy", "metadata-location": copied["metadata-location"], "overwrite": True}
    assert SHARED not in etl.ok("POST", "namespaces/db/register", again)["metadata"]["properties"]
    assert etl.send("POST", table_path("copy"), set_property(SHARED, "true")).status_code == 403
    assert grant(server, None, f"s3://{bucket}/", user=etl.name) == 200
    assert writes(keys, bucket, prefix_of(staged["metadata"]) + "f")


@pytest.mark.parametrize(("level", "folder"), [("write", "raw/"), ("admin", "")])
def test_staged_credentials_end_with_the_folders_grant(server, bucket, level, folder):
    etl = client_with(server, bucket)
    assert grant(server, level, f"s3://{bucket}/{folder}", user=etl.name) == 200
    keys, _ = stage(server, etl, location=f"s3://{bucket}/raw")
    assert writes(keys, bucket, "raw/f")
    assert grant(server, None, f"s3://{bucket}/{folder}", user=etl.name) == 200
    assert not reads(keys, bucket, "raw/f") and not writes(keys, bucket, "raw/f")


def test_staged_credentials_stay_ended_after_another_table_has_left_their_location(server, bucket):
    etl = client_with(server, bucket)
    keys, staged = stage(server, etl)
    other = TableWriter(server, bucket, "other").create(location=staged["metadata"]["location"])
    other.append(rows([1]))
    key = first_key(other)
    other.rest.ok("DELETE", table_path("other"))
    assert not reads(keys, bucket, key)
    renewal = staged["config"]["client.refresh-credentials-endpoint"].split("/", 2)[2]
    assert etl.send("GET", renewal).status_code == 403
