"""Identity providers as they are deployed: many groups, internal addresses, key files, and MinIO's variables."""

import concurrent.futures
import json
import re
import threading
import time
import uuid

import pytest
import requests

from harness import oidc
from harness.audit import audited  # noqa: F401
from harness.catalog import Rest, table_path
from harness.console_client import SESSION, ConsoleClient
from harness.events import eventually
from harness.firn import Firn
from harness.identities import (
    Identity,
    allow,
    anonymous,
    deny,
    document,
    error_code,
    iam,
    make_role,
    make_user,
    temporary,
    trust,
    unique,
)
from harness.minio_admin import MinioAdmin
from harness.server import free_port
from harness.table_rights import VEND, prefix_of, vended

PLACEHOLDER = "arn:minio:iam:::role/placeholder"


@pytest.fixture
def provider():
    with oidc.Provider() as made:
        yield made


def exchange(server, token, role=PLACEHOLDER, **more):
    return anonymous(server).sts.assume_role_with_web_identity(RoleArn=role, RoleSessionName="web",
                                                               WebIdentityToken=token, **more)


def add(server, provider, *more, url=None):
    Firn(server).text(
        "oidc", "add", url or provider.url, "--client-id", oidc.CLIENT_ID, "--policy-claim", "roles", *more
    )


def behind_an_ingress(provider):
    """Its documents and tokens now name a closed port. Returns the address that still works."""
    internal, provider.url = provider.url, f"http://127.0.0.1:{free_port()}/realm"
    return f"{internal}/.well-known/openid-configuration"


def test_a_token_with_200_groups_works_everywhere_and_each_group_counts(make_server, provider):
    server = make_server().with_console().start()
    add(server, provider)
    server.client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    prefix = prefix_of(Rest(server, "lake").create_table("t")["metadata"])
    groups = [str(uuid.uuid4()) for _ in range(200)]
    provider.claims = {"roles": ["AmazonS3TablesFullAccess", "readwrite"], "groups": groups}
    token = provider.token(**provider.claims)
    clients = [temporary(server, exchange(server, token)).s3,
               vended(server, Rest(server, "lake", token).ok("GET", table_path("t"), headers=VEND)).s3]
    browser = ConsoleClient(server)
    assert browser.finish_oidc(browser.begin_oidc(provider)) is None and browser.get("/api/lake").ok
    assert [error_code(each.put_object, Bucket="lake", Key=prefix + "f") for each in clients] == [None, None]
    server.client().put_bucket_policy(Bucket="lake", Policy=document(deny(
        "s3:PutObject", "arn:aws:s3:::lake/*", Principal="*", Condition={"StringEquals": {"jwt:groups": groups[-1]}})))
    assert [error_code(each.put_object, Bucket="lake", Key=prefix + "f") for each in clients] == ["AccessDenied"] * 2
    assert browser.request("DELETE", SESSION).status_code == 204 and not browser.cookies


def test_a_discovery_url_reaches_a_provider_whose_issuer_is_out_of_reach(server, provider):
    add(server, provider, "--discovery-url", behind_an_ingress(provider))
    assert error_code(exchange, server, provider.token(roles="readonly")) is None


def test_a_key_file_needs_no_request_to_the_provider(server, provider, tmp_path):
    (tmp_path / "keys.json").write_text("{}")
    assert (
        "JWK set"
        in Firn(server)
        .run("oidc", "add", provider.url, "--client-id", "a", "--keys-file", tmp_path / "keys.json")
        .stderr
    )
    (tmp_path / "keys.json").write_text(json.dumps(provider.document("/keys")))
    add(server, provider, "--keys-file", tmp_path / "keys.json")
    assert error_code(exchange, server, provider.token(roles="readonly")) is None and provider.requests == 0
    provider.keys["rsa"] = oidc.new_key("RS256")
    assert error_code(exchange, server, provider.token(roles="readonly")) == "InvalidIdentityToken"


def test_minios_variables_configure_providers_until_they_are_removed(make_server, provider):
    with oidc.Provider() as second:
        server = make_server(environment={
            "MINIO_IDENTITY_OPENID_CONFIG_URL": behind_an_ingress(provider),
            "MINIO_IDENTITY_OPENID_CLIENT_ID": oidc.CLIENT_ID,
            "MINIO_IDENTITY_OPENID_CONFIG_URL_APP": f"{second.url}/.well-known/openid-configuration",
            "MINIO_IDENTITY_OPENID_CLIENT_ID_APP": oidc.CLIENT_ID,
            "MINIO_IDENTITY_OPENID_ROLE_POLICY_APP": "writeonly"}).start()
        server.client().create_bucket(Bucket="lake")
        by_claim = temporary(server, exchange(server, provider.token(policy="readwrite"))).s3
        by_role = temporary(server, exchange(server, second.token(policy="readwrite"))).s3
    assert [error_code(each.list_objects_v2, Bucket="lake") for each in (by_claim, by_role)] == [None, "AccessDenied"]
    assert error_code(by_role.put_object, Bucket="lake", Key="a") is None
    for claims in ({"iss": provider.url + "-of-another-tenant"}, {"aud": "another"}):
        assert error_code(exchange, server, provider.token(policy="readwrite", **claims)) == "InvalidIdentityToken"
    assert "is ignored" not in server.log_text()
    server.environment = {}
    server.restart()
    assert error_code(by_claim.list_objects_v2, Bucket="lake") == "AccessDenied"


def test_a_session_lasts_as_requested_unless_its_policy_limits_that(server, provider):
    add(server, provider)

    def seconds(roles, **more):
        token = provider.token(roles=roles, exp=int(time.time()) + 1000)
        return exchange(server, token, **more)["Credentials"]["Expiration"].timestamp() - time.time()

    assert seconds("readonly") <= 1000 < 7000 < seconds("readonly", DurationSeconds=7200)
    limit = MinioAdmin(server).add_policy(
        {"Effect": "Deny", "Action": ["sts:AssumeRoleWithWebIdentity"],
         "Condition": {"NumericGreaterThan": {"sts:DurationSeconds": "3600"}}})
    assert [error_code(seconds, limit, DurationSeconds=asked) for asked in (3600, 3601)] == [None, "AccessDenied"]


def test_the_audit_log_names_the_subject_and_the_target(audited, provider):  # noqa: F811
    arn = iam(audited).create_open_id_connect_provider(Url=provider.url, ClientIDList=[oidc.CLIENT_ID])
    role = make_role(
        audited, allow("s3:*"), trust({"Federated": arn["OpenIDConnectProviderArn"]}, "sts:AssumeRoleWithWebIdentity")
    )
    exchanged = exchange(audited, provider.token(sub="subject-17"), role)
    assert audited.audit.of(exchanged)["target"]["subject"] == "subject-17"
    record = audited.audit.of(temporary(audited, exchanged).s3.list_buckets())
    assert (record["subject"], record["issuer"]) == ("subject-17", provider.url)
    name, mc = make_user(audited).name, MinioAdmin(audited)
    for response, target in (
        (
            mc.send("PUT", "set-user-status", accessKey=name, status="disabled"),
            {"accessKey": name, "status": "disabled"},
        ),
        (
            mc.send("POST", "idp/builtin/policy/attach", {"user": name, "policies": ["readonly"]}),
            {"user": name, "policies": "readonly"},
        ),
        (audited.wire().post("/firn/admin/v1/tables/expire", query={"table": "lake/db.t"}), {"table": "lake/db.t"}),
    ):
        assert audited.audit.of(response)["target"] == target


def test_logs_and_output_hold_no_raw_terminal_controls(audited):  # noqa: F811
    name = unique("user") + "\u009b\u202e"
    firn = Firn(audited)
    outputs = [firn.text("user", "add", name), firn.text("user", "show", name, "--json")]
    assert json.loads(outputs[1])["name"] == name
    response = MinioAdmin(audited).send("GET", "user-info", accessKey=name)
    assert audited.audit.of(response)["target"] == {"accessKey": name}
    assert not {"\u009b", "\u202e"} & set("".join(outputs) + audited.audit.path.read_text())


def test_sign_out_ends_every_copy_of_that_cookie_and_no_other_session(make_server):
    server = make_server().with_console().start()
    for user in (server, make_user(server)):
        browser, other = ConsoleClient(server).sign_in(user), ConsoleClient(server).sign_in(user)
        copy = browser.at(server)
        assert browser.request("DELETE", SESSION).status_code == 204
        server.restart()
        assert [each.get(SESSION).status_code for each in (copy, other)] == [401, 200]


def test_one_address_cannot_take_all_sign_ins(make_server, provider):
    server = make_server(flags=["--trusted-proxies", "127.0.0.1"]).with_console().start()
    add(server, provider)
    flooder, released, waiting = ConsoleClient(server, X_Forwarded_For="192.0.2.1"), threading.Event(), []
    callback = flooder.begin_oidc(provider)
    provider.redeem = lambda *_: waiting.append(1) or (released.wait(60) and None)
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        try:
            calls = [pool.submit(flooder.at(server).get, callback) for _ in range(40)]
            eventually(lambda: len(waiting) + sum(call.done() for call in calls) >= 40)
            ConsoleClient(server, X_Forwarded_For="192.0.2.2").begin_oidc(provider)
        finally:
            released.set()


def test_client_grants_are_web_identity_under_minios_name(make_server, provider):
    server = make_server().start()
    add(server, provider)
    form = {"Action": "AssumeRoleWithClientGrants", "Version": "2011-06-15"}
    tokens = provider.token(roles=["readwrite"]), provider.token(roles=["readwrite"], aud="another")
    granted, refused = (requests.post(server.endpoint, data=form | {"Token": each}, timeout=60).text for each in tokens)
    keys = re.findall("<(?:AccessKeyId|SecretAccessKey|SessionToken)>([^<]*)", granted)
    assert "<AssumeRoleWithClientGrantsResult>" in granted and "InvalidIdentityToken" in refused
    assert error_code(Identity(server, *keys).s3.create_bucket, Bucket="lake") is None
