"""Rights to warehouses, namespaces and tables, and the credentials that the catalog vends."""

import json
import time
import uuid

import pytest
import requests

from harness import oidc, security_programs
from harness.catalog import (
    SCHEMA,
    Rest,
    catalog_uri,
    failure,
    pyiceberg_catalog,
    set_property,
    table_path,
    unshare_file_systems,
)
from harness.identities import allow, assume_role, deny, document, error_code, iam, make_account, unique
from harness.table_admin import wait_for
from harness.table_rights import READ, VEND, catalog_arn, catalog_user, prefix_of, table_rights, vended
from harness.tables import rows

FORBIDDEN = (403, "ForbiddenException")


def rename(source, target):
    return {"source": {"namespace": ["db"], "name": source}, "destination": {"namespace": ["db"], "name": target}}


def transaction(*names):
    return {"table-changes": [{"identifier": {"namespace": ["db"], "name": name}} | set_property("x")
                              for name in names]}


def set_policy(server, user, statements):
    iam(server).put_user_policy(UserName=user.name, PolicyName="test", PolicyDocument=document(*statements))


@pytest.mark.parametrize("delegation", ["vended-credentials", "remote-signing"])
def test_table_rights_alone_create_write_read_and_purge_a_table(server, warehouse, s3, delegation, monkeypatch):
    unshare_file_systems(monkeypatch)
    user = catalog_user(server, warehouse, table_rights(warehouse)).user
    catalog = pyiceberg_catalog(server, warehouse, {
        "credential": f"{user.access_key}:{user.secret_key}",
        "oauth2-server-uri": f"{catalog_uri(server)}/v1/oauth/tokens",
        "header.X-Iceberg-Access-Delegation": delegation,
    })
    catalog.create_table("db.my table", schema=rows(1).schema).append(rows(100))
    with catalog.create_table_transaction("db.staged", schema=rows(1).schema) as staged:
        staged.append(rows(10))
    table = catalog.load_table("db.staged")
    table.append(rows(5, 10))
    assert sorted(table.scan().to_arrow()["id"].to_pylist()) == list(range(15))
    assert len(catalog.load_table("db.my table").scan().to_arrow()) == 100
    key = table.metadata_location.split("/", 3)[3]
    assert error_code(user.s3.get_object, Bucket=warehouse, Key=key) == "AccessDenied"
    catalog.purge_table("db.staged")
    wait_for(lambda: s3.list_objects_v2(Bucket=warehouse, Prefix="db/staged-")["KeyCount"] == 0)


def test_every_endpoint_denies_a_user_whose_rights_are_elsewhere(server, rest, warehouse):
    before = rest.create_table("t")
    elsewhere = [catalog_arn(warehouse, path)
                 for path in ("table/db/t2", "table/db.t/*", "namespace/db2", "namespace/db.*")]
    user = catalog_user(server, warehouse, [allow("s3:*"), allow("s3tables:*", elsewhere)])
    body = ({"namespace": ["db"], "name": "t", "schema": SCHEMA, "metadata-location": before["metadata-location"],
             "report-type": "scan-report", "method": "GET", "uri": server.endpoint, "region": "r", "headers": {}}
            | rename("t", "t2") | transaction("t") | set_property("x"))
    endpoints = rest.session.get(f"{rest.base}/config?warehouse={warehouse}").json()["endpoints"]
    assert len(endpoints) >= 32
    for method, path in (endpoint.split() for endpoint in endpoints if "oauth" not in endpoint):
        url = catalog_uri(server) + path.format(prefix=warehouse, namespace="db", table="t", view="t",
                                                **{"plan-id": "p"})
        sent = body | {"updates": {}} if path.endswith("properties") else body
        has_body = method == "POST"
        response = user.session.request(method, url, params={"warehouse": warehouse}, json=sent if has_body else None)
        assert response.status_code == 403, (method, path, response.text)
    assert rest.ok("GET", table_path("t")) == before


def test_a_name_cannot_pose_as_another(server, rest, warehouse):
    for levels in (["a", "b"], ["a.b"], ["a/b"]):
        rest.create_namespace(*levels)
    user = catalog_user(server, warehouse, [allow("s3tables:*", catalog_arn(warehouse, "namespace/a.b")),
                                            allow("s3tables:*", catalog_arn(warehouse, "table/a/b%2Fc"))])
    assert user.send("GET", "namespaces/a%1Fb/tables").status_code == 200
    assert user.send("GET", "namespaces", params={"parent": "a\x1fb"}).status_code == 200
    assert failure(user.send("GET", "namespaces/a.b/tables")) == FORBIDDEN
    assert failure(user.send("GET", "namespaces", params={"parent": "a"})) == FORBIDDEN
    assert user.send("GET", table_path("b/c", "a")).status_code == 404
    assert failure(user.send("GET", table_path("c", "a/b"))) == FORBIDDEN


def test_a_transaction_needs_the_right_to_each_table(server, rest, warehouse):
    for name in ("mine", "other"):
        rest.create_table(name)
    user = catalog_user(server, warehouse, table_rights(warehouse, "mine"))
    assert failure(user.send("POST", "transactions/commit", transaction("mine", "other"))) == FORBIDDEN
    assert "x" not in rest.metadata("mine")["properties"]
    user.ok("POST", "transactions/commit", transaction("mine"))
    assert "x" in rest.metadata("mine")["properties"]


def test_a_rename_gains_no_right(server, rest, warehouse):
    rest.create_table("secret")
    user = catalog_user(server, warehouse, [*table_rights(warehouse, "m*"),
                                            allow("s3tables:RenameTable", catalog_arn(warehouse, "table/db/*"))])
    assert failure(user.send("POST", "tables/rename", rename("secret", "mine"))) == FORBIDDEN
    user.create_table("mine")
    assert failure(user.send("POST", "tables/rename", rename("mine", "theirs"))) == FORBIDDEN
    user.ok("POST", "tables/rename", rename("mine", "my_own"))


def test_a_repeated_request_is_authorised_again(server, rest, warehouse):
    user = catalog_user(server, warehouse, table_rights(warehouse, "mine"))
    headers = VEND | {"Idempotency-Key": str(uuid.uuid4())}

    def create():
        return user.send("POST", "namespaces/db/tables", {"name": "mine", "schema": SCHEMA}, headers=headers)

    assert create().json()["metadata"] == create().json()["metadata"]
    rest.ok("POST", "tables/rename", rename("mine", "secret"))
    assert failure(create()) == FORBIDDEN


def test_vended_credentials_reach_one_table(server, rest, warehouse, s3):
    own, other = (prefix_of(rest.create_table(name, location=f"s3://{warehouse}/{name}")["metadata"])
                  for name in ("t", "t2"))
    s3.put_object(Bucket=warehouse, Key=other + "a", Body=b"secret")
    response = catalog_user(server, warehouse, allow("*")).ok("GET", table_path("t"), headers=VEND)
    assert response["config"] == response["storage-credentials"][0]["config"]
    holder, where = vended(server, response), {"Bucket": warehouse}
    client = holder.s3
    client.put_object(**where, Key=own + "a", Body=b"rows")
    assert client.get_object(**where, Key=own + "a")["Body"].read() == b"rows"
    assert error_code(client.get_object, **where, Key=own + "absent") == "NoSuchKey"
    assert client.list_objects_v2(**where, Prefix=own)["KeyCount"] == 2
    upload = client.create_multipart_upload(**where, Key=own + "b")["UploadId"]
    client.abort_multipart_upload(**where, Key=own + "b", UploadId=upload)
    deleted = client.delete_objects(**where, Delete={"Objects": [{"Key": own + "a"}, {"Key": other + "a"}]})
    assert [entry["Key"] for entry in deleted["Deleted"]] == [own + "a"]
    for call, parameters in [
        (client.get_object, {"Key": other + "a"}),
        (client.get_object, {"Key": other + "absent"}),
        (client.get_object, {"Key": own + "a", "VersionId": "null"}),
        (client.put_object, {"Key": "t"}),
        (client.copy_object, {"Key": own + "c", "CopySource": f"{warehouse}/{other}a"}),
        (client.list_objects_v2, {"Prefix": "t2"}),
        (client.list_objects_v2, {}),
        (client.get_bucket_policy, {}),
    ]:
        assert error_code(call, **where, **parameters) == "AccessDenied", (call.__name__, parameters)
    assert error_code(holder.iam.list_users) == "AccessDenied"
    assert error_code(assume_role, holder) == "AccessDenied"


def test_the_root_key_gets_credentials_only_from_their_endpoint(server, warehouse):
    rest = Rest(server.administrator, warehouse)
    created = rest.ok("POST", "namespaces/db/tables", {"name": "t", "schema": SCHEMA}, headers=VEND)
    for response in (created, rest.ok("GET", table_path("t"), headers=VEND)):
        assert response["config"] == {} and "storage-credentials" not in response
    client = vended(server, rest.ok("GET", table_path("t") + "/credentials")).s3
    client.put_object(Bucket=warehouse, Key=prefix_of(created["metadata"]) + "a")
    assert error_code(client.put_object, Bucket=warehouse, Key="a") == "AccessDenied"


def test_vended_credentials_follow_the_rights_of_their_user(server, rest, warehouse):
    place = {"Bucket": warehouse, "Key": prefix_of(rest.create_table("t")["metadata"]) + "a"}
    user = catalog_user(server, warehouse, table_rights(warehouse, "t", READ))
    reader = vended(server, user.ok("GET", table_path("t"), headers=VEND)).s3
    set_policy(server, user.user, table_rights(warehouse, "t"))
    writer = vended(server, user.ok("GET", table_path("t") + "/credentials")).s3
    writer.put_object(**place, Body=b"rows")
    assert reader.get_object(**place)["Body"].read() == b"rows"
    assert error_code(reader.put_object, **place) == error_code(reader.delete_object, **place) == "AccessDenied"

    set_policy(server, user.user, table_rights(warehouse, "t", READ))
    assert (error_code(writer.put_object, **place), error_code(writer.get_object, **place)) == ("AccessDenied", None)
    set_policy(server, user.user, [*table_rights(warehouse, "t"), deny("s3:GetObject", "arn:aws:s3:::*/a")])
    assert error_code(writer.get_object, **place) == "AccessDenied"
    set_policy(server, user.user, table_rights(warehouse, "t", "s3tables:GetTableMetadataLocation"))
    assert error_code(writer.get_object, **place) == "AccessDenied"
    response = user.ok("GET", table_path("t"), headers=VEND)
    assert response["config"] == {} and "storage-credentials" not in response
    assert failure(user.send("GET", table_path("t") + "/credentials")) == FORBIDDEN


def test_credentials_are_refreshed_and_never_cached(server, rest, warehouse):
    user = catalog_user(server, warehouse, table_rights(warehouse))
    for name, staged in (("t", False), ("staged", True)):
        made = user.ok("POST", "namespaces/db/tables", {"name": name, "schema": SCHEMA, "stage-create": staged},
                       headers=VEND)
        assert 3000 < int(made["config"]["s3.session-token-expires-at-ms"]) / 1000 - time.time() < 4000
        refreshed = user.session.get(f"{catalog_uri(server)}/{made['config']['client.refresh-credentials-endpoint']}")
        assert refreshed.headers["Cache-Control"] == "no-store"
        vended(server, refreshed.json()).s3.put_object(Bucket=warehouse, Key=prefix_of(made["metadata"]) + "a")
    assert user.send("GET", table_path("t"), headers=VEND | {"If-None-Match": "*"}).status_code == 200
    assert "storage-credentials" not in user.ok("POST", table_path("t"), set_property("x"), headers=VEND)


def test_credentials_of_a_dropped_table_do_not_reach_its_successor(server, rest, warehouse):
    old = prefix_of(rest.create_table("t")["metadata"])
    client = vended(server, catalog_user(server, warehouse, table_rights(warehouse)).ok(
        "GET", table_path("t"), headers=VEND)).s3
    rest.ok("DELETE", table_path("t"))
    new = prefix_of(rest.create_table("t")["metadata"])
    assert error_code(client.list_objects_v2, Bucket=warehouse, Prefix=new) == "AccessDenied"
    # Spark deletes a table's files after it drops the table.
    [left] = server.client().list_objects_v2(Bucket=warehouse, Prefix=old)["Contents"]
    client.delete_object(Bucket=warehouse, Key=left["Key"])


def test_remote_signing_adds_no_right(server, rest, warehouse, s3):
    own = prefix_of(rest.create_table("t")["metadata"])
    for key in (own + "a", "secret"):
        s3.put_object(Bucket=warehouse, Key=key, Body=b"x")
    user = catalog_user(server, warehouse, table_rights(warehouse, "t", READ))

    def status(method, target):
        uri = f"{server.endpoint}/{warehouse}{target}"
        signed = user.ok("POST", table_path("t") + "/sign", {"method": method, "uri": uri, "region": "us-east-1",
                                                             "headers": {}})
        headers = {name: ",".join(values) for name, values in signed["headers"].items()}
        return requests.request(method, uri, headers=headers, timeout=60).status_code

    assert status("GET", f"/{own}a") == 200
    assert status("DELETE", f"/{own}a") == status("GET", "/secret") == status("GET", "?list-type=2") == 403


def test_another_account_needs_the_bucket_policy_too(server, rest, warehouse, s3):
    key = rest.create_table("t")["metadata-location"].split("/", 3)[3]
    account = make_account(server)
    user = catalog_user(server, warehouse, table_rights(warehouse), account)
    for caller in (user, Rest(server, warehouse, account)):
        assert failure(caller.send("GET", table_path("t"))) == FORBIDDEN
    s3.put_bucket_policy(Bucket=warehouse, Policy=document(
        allow(READ, catalog_arn(warehouse, "table/db/t"), Principal={"AWS": account.account})))
    client = vended(server, user.ok("GET", table_path("t"), headers=VEND)).s3
    assert error_code(client.get_object, Bucket=warehouse, Key=key) is None
    assert failure(user.send("POST", table_path("t"), set_property("x"))) == FORBIDDEN
    s3.delete_bucket_policy(Bucket=warehouse)
    assert error_code(client.get_object, Bucket=warehouse, Key=key) == "AccessDenied"


def test_an_openid_connect_token_becomes_table_rights(server, rest, warehouse, monkeypatch):
    unshare_file_systems(monkeypatch)
    rest.create_table("other")
    policy = unique("own-tables")
    iam(server).create_policy(PolicyName=policy, PolicyDocument=document(*table_rights(warehouse, "${jwt:sub}_*")))
    with oidc.Provider() as provider:
        settings = {"url": provider.url, "client_ids": [oidc.CLIENT_ID], "policy_claim": "groups"}
        assert server.wire().put("/firn/admin/v1/oidc", body=json.dumps(settings).encode()).status == 200
        ends = int(time.time()) + 1200
        token = provider.token(groups=[policy], exp=ends)
        for name, delegation in (("alice_a", "vended-credentials"), ("alice_b", "remote-signing")):
            catalog = pyiceberg_catalog(server, warehouse,
                                        {"token": token, "header.X-Iceberg-Access-Delegation": delegation})
            catalog.create_table(f"db.{name}", schema=rows(1).schema).append(rows(7))
            assert len(catalog.load_table(f"db.{name}").scan().to_arrow()) == 7
        alice = Rest(server, warehouse, token)
        config = alice.ok("GET", table_path("alice_a"), headers=VEND)["config"]
        assert int(config["s3.session-token-expires-at-ms"]) <= ends * 1000
        assert failure(alice.send("GET", table_path("other"))) == FORBIDDEN
        for claims, status in (({"sub": "bob"}, 403), ({"sub": "*"}, 403), ({"aud": "another"}, 401)):
            stranger = Rest(server, warehouse, provider.token(groups=[policy], **claims))
            assert stranger.send("GET", table_path("alice_a")).status_code == status, claims


@pytest.mark.engines
def test_opa_is_asked_about_names_in_bodies(make_server, tmp_path):
    rego = 'package firn\n\nallow if not regex.match("vetoed|PutTableData", json.marshal(input))\n'
    with security_programs.opa(tmp_path, rego) as opa:
        server = make_server(flags=["--opa-url", f"{opa.url}/v1/data/firn/allow"]).start()
        server.client().create_bucket(Bucket="lake")
        user = catalog_user(server, "lake", allow(["s3:*", "s3tables:*"]))
        user.create_namespace("db")
        place = {"Bucket": "lake", "Key": prefix_of(user.create_table("t")["metadata"]) + "a"}
        Rest(server, "lake").create_table("vetoed")
        statistics = {"snapshot-id": 1, "statistics-path": "s3://lake/vetoed", "file-size-in-bytes": 1}
        for path, body in [
            ("namespaces", {"namespace": ["vetoed"]}),
            ("namespaces/db/tables", {"name": "vetoed2", "schema": SCHEMA}),
            ("namespaces/db/tables", {"name": "u", "schema": SCHEMA, "location": "s3://lake/vetoed"}),
            ("tables/rename", rename("t", "vetoed2")),
            ("transactions/commit", transaction("t", "vetoed")),
            (table_path("t"), {"requirements": [], "updates": [{"action": "set-partition-statistics",
                                                                "partition-statistics": statistics}]}),
        ]:
            assert failure(user.send("POST", path, body)) == FORBIDDEN, body
        client = vended(server, user.ok("GET", table_path("t"), headers=VEND)).s3
        assert error_code(client.put_object, **place) == "AccessDenied"
        assert error_code(client.get_object, **place) == "NoSuchKey"
    assert user.send("GET", table_path("t")).status_code == 503
