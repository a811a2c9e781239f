"""The console's routes that tell users what they may do, and those for their own keys. No browser is needed."""

import json

import pytest

from harness.catalog import SCHEMA, Rest
from harness.console_client import ConsoleClient
from harness.firn import Firn
from harness.identities import Identity, allow, deny, document, error_code, iam, make_user, unique
from harness.oidc import Provider
from harness.server import FirnServer
from harness.teams import admin_call, grant

KEYS = "/console/v1/keys"


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    server = FirnServer(tmp_path_factory.mktemp("rights")).with_console()
    server.flags.append("--console-own-keys")
    yield server.start()
    assert server.stop() == 0


@pytest.fixture
def lake(store):
    """A bucket with two objects and the table sales.orders."""
    name = unique("lake")
    store.client().create_bucket(Bucket=name)
    for key in ("open/a", "closed/a"):
        store.client().put_object(Bucket=name, Key=key, Body=b"x", Tagging="secret=yes")
    rest = Rest(store, name)
    rest.create_namespace("sales")
    rest.ok("POST", "namespaces/sales/tables", {"name": "orders", "schema": SCHEMA})
    return name


def ask(client, *needs):
    return client.request("POST", "/console/v1/allowed", json={"needs": needs})


def test_each_verdict_is_that_of_the_request_itself(store, lake):
    table = {"bucket": lake, "namespace": ["sales"], "table": "orders"}
    admin, catalog = "/api/firn/admin/v1", f"/api/_iceberg/v1/{lake}/namespaces/sales"
    cases = [
        ({"action": "s3:ListBucket", "bucket": lake}, "GET", f"/api/{lake}?delimiter=/&prefix="),
        ({"action": "s3:ListBucket", "bucket": lake, "key": "open/"}, "GET", f"/api/{lake}?delimiter=/&prefix=open/"),
        ({"action": "s3:GetObject", "bucket": lake, "key": "open/a"}, "GET", f"/api/{lake}/open/a"),
        ({"action": "s3:GetObject", "bucket": lake, "key": "closed/a"}, "GET", f"/api/{lake}/closed/a"),
        ({"action": "s3:PutObject", "bucket": lake, "key": "open/b"}, "PUT", f"/api/{lake}/open/b"),
        ({"action": "s3:GetBucketVersioning", "bucket": lake}, "GET", f"/api/{lake}?versioning"),
        ({"action": "s3tables:GetTableMetadataLocation"} | table, "GET", f"{catalog}/tables/orders"),
        ({"action": "s3tables:ListTables", "bucket": lake, "namespace": ["sales"]}, "GET", f"{catalog}/tables"),
        ({"action": "firn:GetTable"} | table, "GET", f"{admin}/tables/show?table={lake}/sales.orders"),
        ({"action": "firn:GetQuota", "bucket": lake}, "GET", f"{admin}/quotas/{lake}"),
        ({"action": "firn:ListTables", "within": "some"}, "GET", f"{admin}/tables"),
        ({"action": "firn:SetTablePolicy", "bucket": lake, "namespace": ["sales"], "within": "all"}, "POST",
         f"{admin}/tables/policy?target={lake}/sales."),
        ({"action": "firn:ListUsers"}, "GET", f"{admin}/users"),
    ]
    one_table = deny("firn:SetTablePolicy", f"arn:aws:s3tables:::bucket/{lake}/table/sales/orders")
    users = [store, make_user(store)]
    for level, target, policy in (("read", f"{lake}/sales", None), ("admin", f"{lake}/sales", None),
                                  ("admin", lake, one_table), ("write", f"s3://{lake}/open/", None)):
        users.append(make_user(store, policy))
        assert grant(store, level, target, user=users[-1].name) == 200
    for number, user in enumerate(users):
        client = ConsoleClient(store).sign_in(user)
        verdicts = ask(client, *(need for need, _, _ in cases)).json()["allowed"]
        real = [client.request(method, path, json={} if method == "POST" else None) for _, method, path in cases]
        assert [200 if allowed else 403 for allowed in verdicts] == [each.status_code for each in real], number
        assert (all(verdicts), any(verdicts)) == (number == 0, number != 1)


def test_some_and_all_ask_about_everything_below(store, lake):
    user = make_user(store)
    for target in (f"s3://{lake}/open/", f"{lake}/sales.orders"):
        grant(store, "write", target, user=user.name)
    needs = [{"bucket": lake, "within": within} | need for within in ("some", "all") for need in (
        {"action": "s3:PutObject"}, {"action": "s3:PutObject", "key": "open/"},
        {"action": "s3:PutObject", "key": "closed/"}, {"action": "s3tables:PutTableData", "namespace": ["sales"]})]
    verdicts = ask(ConsoleClient(store).sign_in(user), *needs).json()["allowed"]
    assert verdicts == [True, True, False, True, False, True, False, False]


def test_verdicts_do_not_show_what_exists(store, lake):
    tagged = deny("s3:GetObject", Condition={"StringEquals": {"s3:ExistingObjectTag/secret": "yes"}})
    objects = [{"action": "s3:GetObject", "bucket": lake, "key": key} for key in ("open/a", "open/missing")]
    others = [{"action": "s3tables:GetTable", "bucket": bucket, "namespace": ["sales"], "table": table}
              for bucket in (lake, "missing", "No bucket") for table in ("orders", "missing")]
    client = ConsoleClient(store).sign_in(make_user(store, [allow("s3:GetObject"), tagged]))
    assert ask(client, *objects, *others).json()["allowed"] == [True] * 2 + [False] * 6
    client = ConsoleClient(store).sign_in(make_user(store, [allow(["s3:GetObject", "s3:ListBucket"]), tagged]))
    assert ask(client, *objects).json()["allowed"] == [False, True]


def test_a_malformed_question_is_rejected(store):
    client, good = ConsoleClient(store).sign_in(), {"action": "s3:GetObject", "bucket": "b"}
    assert ask(client, *[good] * 64).json() == {"allowed": [True] * 64}
    on_table = {"action": "firn:GetTable", "bucket": "b"}
    for needs in ([good] * 65, [7], [{}], [good | {"action": "iam:GetUser"}], [good | {"key": "k" * 1025}],
                  [good | {"within": "any"}], [good | {"namespace": ["a"]}], [{"action": "s3:GetObject", "key": "k"}],
                  [on_table | {"table": "t"}], [on_table | {"namespace": "a"}], [on_table | {"namespace": [""]}]):
        response = ask(client, *needs)
        assert (response.status_code, response.json()["code"]) == (400, "InvalidArgument"), needs


def test_a_public_bucket_is_listed_only_for_those_with_a_right_of_their_own(store, lake):
    stranger, named, reader = (make_user(store) for _ in range(3))
    arn = f"arn:aws:s3:::{lake}"
    store.client().put_bucket_policy(Bucket=lake, Policy=document(
        allow("s3:GetObject", f"{arn}/*", Principal="*"), allow("s3:ListBucket", arn, Principal={"AWS": named.arn})))
    grant(store, "read", f"s3://{lake}/open/", user=reader.name)

    def buckets_of(user):
        reachable = ConsoleClient(store).sign_in(user).get("/console/v1/reachable").json()
        return [bucket["name"] for bucket in reachable["buckets"]]

    assert [buckets_of(user) for user in (stranger, named, reader)] == [[], [lake], [lake]]


def create_key(client, **body):
    return client.request("POST", KEYS, json=body)


def identity_of(store, key):
    return Identity(store, key["access_key"], key["secret_key"])


def statuses(client):
    """Of the requests to list, create and remove keys."""
    removal = client.request("DELETE", KEYS, params={"access_key": "missing"})
    return [response.status_code for response in (client.get(KEYS), create_key(client), removal)]


def test_own_keys_are_off_by_default(console_server):
    client = ConsoleClient(console_server).sign_in(make_user(console_server))
    assert statuses(client) == [403] * 3 and "--console-own-keys" in create_key(client).json()["message"]
    assert client.session["key_actions"] == client.session["pages"] == []


def test_a_key_has_the_current_rights_of_its_user_and_ends_with_it(store, lake):
    user, firn = make_user(store), Firn(store)
    client = ConsoleClient(store).sign_in(user)
    made = create_key(client, description="laptop", expires_in_seconds=3600).json()
    key = identity_of(store, made)

    def read_errors():
        return [error_code(key.s3.get_object, Bucket=lake, Key=name) for name in ("open/a", "closed/a")]

    assert key.sts.get_caller_identity()["Arn"] == user.arn
    assert made["expires_unix_ms"] - made["created_unix_ms"] == pytest.approx(3_600_000, abs=600_000)
    assert client.get(KEYS).json() == {"keys": [{name: made[name] for name in made if name != "secret_key"}]}
    assert read_errors() == ["AccessDenied"] * 2
    grant(store, "read", f"s3://{lake}/open/", user=user.name)
    assert read_errors() == [None, "AccessDenied"]
    for command, error in (("disable", "InvalidAccessKeyId"), ("enable", None), ("remove", "InvalidAccessKeyId")):
        firn.text("user", command, user.name)
        assert read_errors()[0] == error


def test_users_remove_only_their_own_service_accounts(store):
    user, other = make_user(store), make_user(store)
    client = ConsoleClient(store).sign_in(user)
    own, foreign = create_key(client).json(), create_key(ConsoleClient(store).sign_in(other)).json()
    for name, status in ((foreign["access_key"], 404), (user.access_key, 404), (own["access_key"], 204)):
        assert client.request("DELETE", KEYS, params={"access_key": name}).status_code == status
    errors = [error_code(identity_of(store, key).sts.get_caller_identity) for key in (own, foreign)]
    assert errors == ["InvalidClientTokenId", None]


@pytest.mark.parametrize("limits", [{}, {"expires_in_seconds": 600}, {"policy": document(allow("admin:*"))}], ids=list)
def test_a_service_account_makes_no_keys_even_for_an_administrator(store, limits):
    user = make_user(store, allow("*"))
    _, made = admin_call(store, "POST", "keys", {"user": user.name, "service_account": True} | limits)
    client = ConsoleClient(store).sign_in(identity_of(store, made))
    assert statuses(client) == [403] * 3 and "Create" not in json.dumps(client.session["key_actions"])


def test_the_root_and_users_of_openid_connect_make_no_such_keys(store):
    assert statuses(ConsoleClient(store).sign_in()) == [403] * 3
    with Provider() as provider:
        Firn(store).text("oidc", "add", provider.url, "--client-id", "firn", "--policy-claim", "groups")
        provider.claims = {"sub": "ada", "groups": "consoleAdmin"}
        client = ConsoleClient(store)
        assert client.finish_oidc(client.begin_oidc(provider)) is None
    assert statuses(client) == [403] * 3 and "my-keys" not in client.session["pages"]


@pytest.mark.parametrize("denial", [
    deny("admin:CreateServiceAccount"), deny("firn:AddKey"),
    deny("iam:CreateAccessKey", "arn:aws:iam::000000000000:user/${aws:username}")], ids=lambda each: each["Action"])
def test_a_deny_under_any_name_prevents_new_keys(store, denial):
    client = ConsoleClient(store).sign_in(make_user(store, denial))
    assert statuses(client) == [200, 403, 404]
    assert client.session["key_actions"] == ["admin:ListServiceAccounts", "admin:RemoveServiceAccount"]


def test_a_boundary_prevents_keys_and_a_policy_can_limit_their_lifetime(store):
    user = make_user(store, deny("admin:CreateServiceAccount",
                                 Condition={"NumericGreaterThan": {"svc:DurationSeconds": "86400"}}))
    client = ConsoleClient(store).sign_in(user)
    assert [create_key(client, expires_in_seconds=each).status_code for each in (86_400, 86_401, 0)] == [200, 403, 403]
    iam(store).put_user_permissions_boundary(UserName=user.name,
                                             PermissionsBoundary="arn:aws:iam::aws:policy/AmazonS3FullAccess")
    assert create_key(client, expires_in_seconds=60).status_code == 403


def test_a_user_has_at_most_twenty_keys_and_bad_requests_make_none(store):
    client = ConsoleClient(store).sign_in(make_user(store))
    for body in ({"policy": "{}"}, {"user": "other"}, {"description": 7}, {"description": "x" * 5000},
                 *({"expires_in_seconds": each} for each in (-1, 1.5, "60", 1 << 31))):
        assert create_key(client, **body).status_code == 400, body
    assert [create_key(client).status_code for _ in range(21)] == [200] * 20 + [409]
