"""Engines with a narrow key probe and list names. They get 404 only for what is absent, and can open what is listed."""

import pytest
import requests

from harness.catalog import SCHEMA, Rest, catalog_uri
from harness.firn import Firn
from harness.identities import allow, deny, document, make_user, root


@pytest.fixture
def admin(server, bucket):
    rest = Rest(server, bucket)
    for namespace in ("db", "hr"):
        rest.create_namespace(namespace)
        rest.ok("POST", f"namespaces/{namespace}/tables", {"name": "t", "schema": SCHEMA})
    return rest


@pytest.fixture
def engine(server, bucket, admin):
    def make(*targets, policy=None):
        user = make_user(server, policy)
        for target in targets:
            Firn(server).text("grant", "read", f"{bucket}/{target}", "--user", user.name)
        return Rest(server, bucket, user)

    return make


def outcome(rest, path, method="GET"):
    response = rest.send(method, path)
    return response.status_code if response.ok else response.json()["error"]["type"]


def listed(rest, query=""):
    return [levels[-1] for levels in rest.ok("GET", f"namespaces{query}")["namespaces"]]


def test_an_empty_namespace_is_not_found_for_reads_and_invalid_for_writes(server, bucket, admin, engine):
    for rest in (admin, engine("db")):
        assert outcome(rest, "namespaces//tables/db") == "NoSuchTableException"
        assert outcome(rest, "namespaces//views/db") == "NoSuchViewException"
        assert outcome(rest, "namespaces//tables/db", "DELETE") == "IllegalArgumentException"
    assert requests.get(f"{catalog_uri(server)}/v1/{bucket}/namespaces//tables/db", timeout=60).status_code == 401


def test_an_absent_namespace_is_not_found_until_it_exists(admin, engine):
    rest = engine("db.t")
    expected = {"namespaces/db%1Ft/tables/snapshots": "NoSuchTableException",
                "namespaces/db%1Ft/views/snapshots": "NoSuchViewException",
                "namespaces/system/tables": "NoSuchNamespaceException", "namespaces/system": "NoSuchNamespaceException",
                "namespaces?parent=system": "NoSuchNamespaceException"}
    assert {path: outcome(rest, path) for path in expected} == expected
    assert rest.send("HEAD", "namespaces/db%1Ft/tables/snapshots").status_code == 404
    assert outcome(rest, "namespaces/db%1Ft/tables/snapshots", "DELETE") == "ForbiddenException"
    admin.create_namespace("db", "t")
    admin.create_namespace("system")
    assert {outcome(rest, path) for path in expected} == {"ForbiddenException"}


def test_a_denial_stays_where_the_caller_may_not_list_the_parent_or_a_deny_applies(server, engine):
    rest = engine("db.t")
    for path in ("namespaces/hr/tables/t", "namespaces/hr/tables/absent", "namespaces/hr%1Fabsent/tables/t"):
        assert outcome(rest, path) == "ForbiddenException", path
    assert outcome(engine(), "namespaces/absent") == "ForbiddenException"
    denied = engine("db.t", policy=deny("s3tables:*", "arn:aws:s3tables:::bucket/*/table/db.t/*"))
    assert outcome(denied, "namespaces/db%1Ft/tables/snapshots") == "ForbiddenException"
    assert outcome(Rest(server, "absent-warehouse", make_user(server)), "namespaces/db") == "ForbiddenException"


def test_a_grant_lists_only_the_namespaces_with_a_right(bucket, admin, engine):
    for levels in (("db", "eu"), ("db", "us"), ("ops", "logs")):
        admin.create_namespace(*levels)
    assert listed(engine("db")) == ["db"]
    assert listed(engine("db"), "?parent=db") == ["eu", "us"]
    assert listed(engine("db.eu.*"), "?parent=db") == ["eu"]
    one_table = allow("s3tables:Get*", f"arn:aws:s3tables:::bucket/{bucket}/table/ops.logs/t")
    assert listed(engine("db.t", policy=one_table)) == ["db", "ops"]
    assert listed(engine("db", policy=allow("s3tables:ListNamespaces"))) == ["db", "hr", "ops"]


def test_the_parent_of_a_granted_namespace_can_be_listed_while_it_is_empty(server, bucket, admin, engine):
    for levels in (("org",), ("org", "eu"), ("org", "us")):
        admin.create_namespace(*levels)
    rest = engine("org.eu.*")
    assert rest.ok("GET", "namespaces/org/tables") == admin.ok("GET", "namespaces/org/tables")
    by_hand = engine(policy=allow("s3tables:GetNamespace"))
    for other in (engine("org.eu.*", policy=deny("s3tables:ListTables")), engine("db"), by_hand):
        assert outcome(other, "namespaces/org/tables") == "ForbiddenException"
    assert outcome(rest, "namespaces/org%1Fus/tables") == "ForbiddenException"
    admin.ok("POST", "namespaces/org/tables", {"name": "t", "schema": SCHEMA})
    assert outcome(rest, "namespaces/org/tables") == "ForbiddenException"
    assert rest.ok("GET", "namespaces/org/views")["identifiers"] == []


@pytest.mark.parametrize("service, status", [("s3", 200), ("s3tables", 401)])
def test_only_the_service_s3_signs_a_path_that_is_encoded_once(server, bucket, admin, service, status):
    admin.create_namespace("db", "a b")
    wire = server.wire()
    wire.signer.service = service
    assert wire.get(f"/_iceberg/v1/{bucket}/namespaces/db").status == 200
    assert wire.get(f"/_iceberg/v1/{bucket}/namespaces/db\x1fa b").status == status


def test_a_policy_that_is_only_named_like_a_grant_lists_all(server, bucket, admin):
    user = make_user(server)
    root(server).iam.put_user_policy(UserName=user.name, PolicyName="grant-analysts",
                                     PolicyDocument=document(allow("s3tables:ListNamespaces")))
    assert listed(Rest(server, bucket, user)) == ["db", "hr"]


def test_pages_are_cut_after_the_filter(admin, engine):
    for name in "abcdef":
        admin.create_namespace(name)
    rest, pages, token = engine("b", "e", "f"), [], ""
    while token is not None:
        page = rest.ok("GET", f"namespaces?pageSize=2&pageToken={token}")
        pages.append([name for (name,) in page["namespaces"]])
        token = page["next-page-token"]
    assert pages == [["b", "e"], ["f"]]


def test_a_page_of_an_allowed_origin_can_call_the_catalog(make_server):
    server = make_server(flags=["--cors-allow-origin", "https://app.example.com"]).start()

    def ask(method, path, origin, **headers):
        url = catalog_uri(server) + path
        response = requests.request(method, url, headers={"Origin": origin} | headers, timeout=60)
        return response.status_code, response.headers.get("Access-Control-Allow-Origin")

    preflight = {"Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": "authorization"}
    page, other = "https://app.example.com", "https://other.example.com"
    assert ask("OPTIONS", "/v1/lake/namespaces", page, **preflight) == (204, page)
    assert ask("GET", "/v1/config?warehouse=lake", page) == (401, page)
    assert ask("POST", "/v1/oauth/tokens", page) == (400, page)
    assert ask("OPTIONS", "/v1/lake/namespaces", other, **preflight) == (401, None)
    assert ask("GET", "/v1/config?warehouse=lake", other) == (401, None)
