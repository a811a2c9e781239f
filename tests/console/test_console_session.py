"""The console's port over plain HTTP requests: its settings, sessions, OIDC sign-in, the API and shared links."""

import json
import socket
import time
import urllib.parse
import xml.etree.ElementTree as ElementTree

import pytest
import requests

from harness import oidc
from harness.certificates import Authority
from harness.clocks import HOUR, move_clock
from harness.cluster import clock_of
from harness.console_client import SESSION, ConsoleClient, cookies_of
from harness.firn import Firn
from harness.identities import allow, document, iam, make_role, make_user, root, trust, unique
from harness.server import DidNotStart, FirnServer

MIB = 1 << 20


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """A server whose providers and users these tests may change."""
    server = FirnServer(tmp_path_factory.mktemp("sessions"), flags=["--trusted-proxies", "127.0.0.1"])
    yield server.with_console().start()
    assert server.stop() == 0, server.log_tail()


@pytest.fixture
def bucket(store):
    name = unique("bucket")
    root(store).s3.create_bucket(Bucket=name)
    root(store).s3.put_object(Bucket=name, Key="k", Body=b"content")
    return name


@pytest.fixture
def provider():
    with oidc.Provider() as made:
        yield made


def fetch(url):
    return requests.get(url, timeout=60)


def listens(url):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", urllib.parse.urlsplit(url).port)) == 0


def test_settings_of_minio_open_and_close_the_port(make_server):
    server = make_server().with_console()
    address = server.environment.pop("FIRN_CONSOLE_ADDRESS")
    for environment, is_open, logged in [
        ({"MINIO_CONSOLE_ADDRESS": address, "MINIO_BROWSER": "off"}, False, ""),
        ({"MINIO_OPTS": "--console-address nonsense"}, False, "the console is off: --console-address in MINIO_OPTS"),
        ({"MINIO_OPTS": f"--console-address {address}", "MINIO_BROWSER_REDIRECT_URL": "https://example.test/api"}, True,
         "MINIO_BROWSER_REDIRECT_URL is ignored"),
        ({"FIRN_CONSOLE_ADDRESS": address.split(":")[1]}, True, ""),
    ]:
        server.environment = environment
        assert listens(server.start().console_url) == is_open, environment
        assert server.stop() == 0
        assert logged in server.log_text()
    assert server.log_text().count(f"  console   {server.console_url}\n") == 2


def test_a_port_in_use_stops_only_the_console(store, make_server):
    second = make_server(environment=store.environment).start()
    second.client().list_buckets()
    assert "the console is off, and S3 is not affected" in second.log_text()
    assert "Address already in use" in second.log_text()


def test_a_client_secret_needs_its_provider(make_server):
    with pytest.raises(DidNotStart, match="set --console-oidc-provider too") as failure:
        make_server(environment={"FIRN_CONSOLE_OIDC_CLIENT_SECRET": "hidden-text"}).with_console().start()
    assert "hidden-text" not in str(failure.value)


def test_each_port_points_a_stray_client_to_the_other(store):
    as_browser = {"Accept": "text/html,*/*", "User-Agent": "Mozilla/5.0"}
    visit = requests.get(store.endpoint, headers=as_browser, allow_redirects=False, timeout=60)
    assert (visit.status_code, visit.headers["Location"]) == (307, store.console_url + "/")
    assert fetch(store.endpoint).status_code == 403
    stray = ConsoleClient(store).get("/", headers={"Authorization": "AWS4-HMAC-SHA256 Credential=x"})
    assert stray.status_code == 400 and "Use the S3 port" in stray.text


def test_files_are_compressed_cached_and_served_for_every_page(store):
    client = ConsoleClient(store)
    page, plain = client.get("/"), client.get("/buckets/x?prefix=a", headers={"Accept-Encoding": "gzip;q=0"})
    assert page.headers["Content-Encoding"] == "gzip" and "Content-Encoding" not in plain.headers
    assert page.content == plain.content and page.headers["Cache-Control"] == "no-cache"
    assert client.get("/", headers={"If-None-Match": page.headers["ETag"]}).status_code == 304
    script = client.get(page.text.split('<script type="module" src="')[1].split('"')[0])
    assert "immutable" in script.headers["Cache-Control"] and "text/javascript" in script.headers["Content-Type"]
    assert "react" in client.get("/THIRD-PARTY.txt").text
    assert [client.get(path).status_code for path in ("/assets/gone.js", "/console/v1/gone")] == [404, 404]
    assert [client.request("PUT", path).status_code for path in ("/", SESSION)] == [405, 405]


def test_a_session_names_its_user_and_ends_by_signing_out(store):
    user, client = make_user(store), ConsoleClient(store)
    assert client.get(SESSION).status_code == 401
    session = client.sign_in(user).session
    assert client.get(SESSION).json() == session
    assert [session[name] for name in ("name", "arn", "account", "s3_endpoint", "region")] == [
        user.name, user.arn, user.account, store.endpoint, "us-east-1"]
    assert session["expires_ms"] / 1000 == pytest.approx(time.time() + 12 * 3600, abs=600) and session["version"]
    assert client.request("DELETE", SESSION).status_code == 204
    assert client.cookies == {} and client.get(SESSION).status_code == 401


@pytest.mark.parametrize(("body", "code"), [
    (b"", "InvalidArgument"), (b"[]", "InvalidArgument"), (b'{"access_key": "a"}', "InvalidArgument"),
    (b'{"access_key": 1, "secret_key": "b"}', "InvalidArgument"), (b"[" * 5000, "InvalidArgument"),
    (b'{"access_key": "\xff", "secret_key": "b"}', "InvalidArgument"), (b" " * 20_000, "MaxMessageLengthExceeded"),
], ids=range(7))
def test_a_bad_sign_in_gets_a_clear_error(store, body, code):
    response = ConsoleClient(store).request("POST", SESSION, {"Content-Type": "application/json"}, data=body)
    assert (response.status_code, response.json()["code"]) == (400, code) and response.json()["message"]


REVOCATIONS = {
    "key disabled": lambda server, user: iam(server).update_access_key(UserName=user.name, AccessKeyId=user.access_key,
                                                                       Status="Inactive"),
    "key deleted": lambda server, user: iam(server).delete_access_key(UserName=user.name, AccessKeyId=user.access_key),
    "user disabled": lambda server, user: Firn(server).text("user", "disable", user.name),
    "sessions ended": lambda server, user: Firn(server).text("user", "end-sessions", user.name),
}


@pytest.mark.parametrize("revocation", REVOCATIONS)
def test_a_session_ends_with_its_key(store, revocation):
    user = make_user(store, allow("s3:*"))
    client = ConsoleClient(store).sign_in(user)
    assert client.get("/api/").status_code == 200
    REVOCATIONS[revocation](store, user)
    paths = ("/api/", "/api/firn/admin/v1/status", "/api/_iceberg/v1/config", "/api/?Action=ListUsers", SESSION)
    assert [client.get(path).status_code for path in paths] == [401] * len(paths)
    again = client.try_sign_in(user.access_key, user.secret_key)
    assert again.status_code == (200 if revocation == "sessions ended" else 401)


def test_a_session_survives_a_restart_but_not_its_expiry_or_a_new_secret(make_server, tmp_path):
    server = make_server().with_console().start()
    client = ConsoleClient(server).sign_in()
    usual, clock = server.environment, tmp_path / "clock"
    server.environment = usual | clock_of(clock)
    clock.write_text("+11h")
    assert client.at(server.restart()).get(SESSION).status_code == 200
    move_clock(clock, 13 * HOUR, server)
    assert client.get(SESSION).status_code == 401
    server.environment, server.secret_key = usual, "another-secret-key"
    assert client.at(server.restart()).get(SESSION).status_code == 401
    assert ConsoleClient(server).sign_in().get("/api/").status_code == 200


def test_a_session_works_on_every_node(make_cluster, provider):
    cluster = make_cluster(nodes=3)
    first, second, third = (node.with_console() for node in cluster.nodes)
    cluster.start()
    user = make_user(first, allow("s3:*"))
    clients = [ConsoleClient(first).sign_in(each).at(second) for each in (first, user)]
    add_provider(first, provider)
    provider.claims = {"groups": "readwrite"}
    web = ConsoleClient(first)
    callback = web.begin_oidc(provider)
    # As behind a load balancer: the next request goes to another node, with the same Host header.
    web.server, web.headers = third, {"Host": first.console_url.removeprefix("http://")}
    assert web.finish_oidc(callback) is None
    for client in [*clients, web]:
        assert client.request("PUT", f"/api/{unique('bucket')}").status_code == 200
    Firn(third).text("user", "end-sessions", user.name)
    assert [client.get("/api/").status_code for client in clients] == [200, 401]


def test_the_cookie_is_secure_under_tls(store, make_server, tmp_path):
    authority = Authority(tmp_path / "authority")
    certificate, key = authority.issue("server")
    server = make_server(flags=["--tls-cert", str(certificate), "--tls-key", str(key)], scheme="https",
                         ca_file=authority.file).with_console().start()
    for client, secure in [(ConsoleClient(server), True), (ConsoleClient(store), False),
                           (ConsoleClient(store, X_Forwarded_Proto="https"), True)]:
        [(name, cookie)] = cookies_of(client.try_sign_in(store.access_key, store.secret_key)).items()
        assert (bool(cookie["secure"]), name.startswith("__Host-")) == (secure, secure)
        assert (cookie["httponly"], cookie["samesite"], cookie["path"], cookie["domain"]) == (True, "Strict", "/", "")
        assert client.get(SESSION).json()["s3_endpoint"] == client.server.endpoint


def test_public_urls_replace_those_of_the_request(make_server):
    server = make_server(environment={"MINIO_BROWSER_REDIRECT_URL": "https://console.example.test",
                                      "MINIO_SERVER_URL": "https://s3.example.test:443"}).with_console().start()
    client = ConsoleClient(server, Origin="https://console.example.test").sign_in()
    assert client.session["s3_endpoint"] == "https://s3.example.test:443"
    assert client.request("PUT", "/api/lake").ok and client.request("PUT", "/api/lake/k", data=b"content").ok
    link = urllib.parse.urlsplit(client.share("lake", "k").json()["url"])
    assert server.wire().send("GET", f"{link.path}?{link.query}", {"host": "s3.example.test"}).body == b"content"
    catalog = client.get("/api/_iceberg/v1/config?warehouse=lake").json()
    assert catalog["defaults"]["s3.endpoint"] == "https://s3.example.test:443"
    behind_proxy = ConsoleClient(server, Host="console.example.test").sign_in()
    assert list(behind_proxy.cookies) == ["__Host-firn_session"]


def test_the_api_streams_parts_and_ranges(store, bucket, rng):
    client, path = ConsoleClient(store).sign_in(), f"/api/{bucket}/large"
    parts = [rng.randbytes(6 * MIB), rng.randbytes(MIB)]
    created = ElementTree.fromstring(client.request("POST", path + "?uploads").content)
    upload = {"uploadId": created.findtext("{*}UploadId")}
    listed = ""
    for number, part in enumerate(parts, 1):
        tag = client.request("PUT", path, params=upload | {"partNumber": number}, data=part).headers["ETag"]
        listed += f"<Part><PartNumber>{number}</PartNumber><ETag>{tag}</ETag></Part>"
    done = client.request("POST", path, params=upload,
                          data=f"<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>")
    assert f"<Location>{store.endpoint}/{bucket}/large</Location>" in done.text
    assert client.get(path).content == b"".join(parts)
    piece = client.get(path, headers={"Range": f"bytes={6 * MIB - 2}-{6 * MIB + 1}"})
    assert (piece.status_code, piece.content) == (206, parts[0][-2:] + parts[1][:2])


@pytest.mark.parametrize("key", ["a//b", "../x", "%2F", "a+b", " ", "..", "ü/😀?#"])
def test_odd_keys_address_the_right_object(store, bucket, key):
    client = ConsoleClient(store).sign_in()
    path = f"/api/{bucket}{'%2F' if key == '..' else '/'}{urllib.parse.quote(key, safe='')}"
    assert client.request("PUT", path, data=key.encode()).status_code == 200
    assert {each["Key"] for each in root(store).s3.list_objects_v2(Bucket=bucket)["Contents"]} == {"k", key}
    if key != "..":  # No browser can open a link to it.
        assert fetch(client.share(bucket, key).json()["url"]).content == key.encode()


def test_a_session_has_the_rights_of_its_key_in_iam(store):
    user = make_user(store, allow("iam:CreateAccessKey", "arn:aws:iam::*:user/${aws:username}"))
    client = ConsoleClient(store).sign_in(user)
    assert client.request("POST", "/api/", data={"Action": "CreateAccessKey"}).status_code == 200
    assert client.request("POST", "/api/", data={"Action": "ListUsers"}).status_code == 403


def test_a_link_needs_the_right_to_read_and_ends_with_it(store, bucket):
    user = make_user(store, allow("s3:GetObject", f"arn:aws:s3:::{bucket}/k"))
    client = ConsoleClient(store).sign_in(user)
    assert [client.share(bucket, key, version_id="null").status_code for key in ("other", "k")] == [403, 200]
    assert client.share(bucket, "other").status_code == 403
    link = client.share(bucket, "k").json()
    assert link["url"].startswith(f"{store.endpoint}/{bucket}/k?") and user.secret_key not in link["url"]
    assert link["expires_ms"] / 1000 == pytest.approx(time.time() + 600, abs=120)
    assert fetch(link["url"]).content == b"content"
    iam(store).delete_user_policy(UserName=user.name, PolicyName="test")
    assert fetch(link["url"]).status_code == 403


def test_a_link_names_a_version_and_rejects_bad_input(store, bucket):
    client, s3 = ConsoleClient(store).sign_in(), root(store).s3
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    first, _ = (s3.put_object(Bucket=bucket, Key="k", Body=body)["VersionId"] for body in (b"first", b"second"))
    assert fetch(client.share(bucket, "k", version_id=first).json()["url"]).content == b"first"
    bad = [client.share(bucket, "k", seconds) for seconds in (0, -1, 7 * 86400 + 1, 2**63 - 1, "1", None)]
    bad += [client.share("firn", "admin/v1/status"), client.share(f"{bucket}/k", "k"), client.share(bucket, ""),
            client.share(bucket, "k" * 1025), client.share(bucket, "a\0b"), client.share(bucket, "k", version_id=7)]
    assert [response.status_code for response in bad] == [400] * len(bad)


def add_provider(server, provider):
    Firn(server).text("oidc", "add", provider.url, "--client-id", oidc.CLIENT_ID, "--policy-claim", "groups")


def test_oidc_gives_the_rights_of_the_policy_claim_until_the_token_expires(store, bucket, provider):
    add_provider(store, provider)
    policy, expiry = unique("policy"), int(time.time()) + 900
    iam(store).create_policy(PolicyName=policy, PolicyDocument=document(allow("s3:GetObject")))
    provider.claims = {"groups": [policy], "preferred_username": "Alice", "exp": expiry}
    client = ConsoleClient(store)
    assert client.finish_oidc(client.begin_oidc(provider)) is None
    assert (client.session["name"], client.session["expires_ms"]) == ("Alice", expiry * 1000)
    assert client.get(f"/api/{bucket}/k").content == b"content"
    assert client.request("DELETE", f"/api/{bucket}/k").status_code == 403
    link = client.share(bucket, "k", 86400).json()
    assert link["expires_ms"] == expiry * 1000 and fetch(link["url"]).content == b"content"
    Firn(store).text("oidc", "remove", provider.url)
    assert client.get(SESSION).status_code == 401 and fetch(link["url"]).status_code == 403


def test_oidc_rejects_a_response_that_belongs_to_another_sign_in(store, provider):
    add_provider(store, provider)
    provider.claims = {"groups": "readonly"}
    victim, other = ConsoleClient(store), ConsoleClient(store)
    foreign = other.begin_oidc(provider)
    assert victim.finish_oidc(foreign) == "invalid_state"
    own = victim.begin_oidc(provider)
    assert victim.finish_oidc(foreign) == "invalid_state"
    assert victim.finish_oidc(own.replace("realm", "other")) == "invalid_state"
    stolen_code = foreign.split("&")[0] + "&" + own.split("&", 1)[1]
    assert victim.finish_oidc(stolen_code) == "invalid_token"
    assert victim.finish_oidc(own) == "invalid_state"  # Each sign-in has one attempt.


def test_oidc_reports_why_a_sign_in_failed(store, provider, rng):
    add_provider(store, provider)
    client, fit = ConsoleClient(store), {"groups": "readonly"}
    for claims, code in [(None, "provider_denied"), ({"groups": "no-such-policy"}, "access_denied"),
                         (fit | {"nonce": "another"}, "invalid_token"), (fit | {"nonce": None}, "invalid_token"),
                         (fit | {"aud": "other", "azp": oidc.CLIENT_ID}, "invalid_token"),
                         (fit | {"exp": 1}, "invalid_token"),
                         (fit | {"email": rng.randbytes(6500).hex()}, "session_too_large")]:
        provider.claims = claims
        assert client.finish_oidc(client.begin_oidc(provider)) == code, claims
    assert client.finish_oidc("/console/v1/oidc/start?provider=none") == "unknown_provider"
    callback = client.begin_oidc(provider)
    provider.codes, provider.down = {}, True
    assert client.finish_oidc(callback) == "provider_unavailable"


def test_oidc_with_a_client_secret_assumes_the_role(make_server, provider):
    provider.client_secret = "a secret: +%"
    server = make_server(flags=["--console-oidc-provider", provider.url, "--console-oidc-client-id", "console",
                                "--console-oidc-scopes", "email", "profile",
                                "--console-oidc-role", "arn:aws:iam::000000000000:role/staff"],
                         environment={"FIRN_CONSOLE_OIDC_CLIENT_SECRET": provider.client_secret}).with_console().start()
    arn = iam(server).create_open_id_connect_provider(Url=provider.url, ClientIDList=["engine", "console"])
    iam(server).create_open_id_connect_provider(Url=provider.url + "-other", ClientIDList=["console"])
    client = ConsoleClient(server)
    assert [each["name"] for each in client.get("/console/v1/sign-in").json()["providers"]] == [provider.name]
    assert client.finish_oidc(client.begin_oidc(provider)) == "access_denied"
    trusted = trust({"Federated": arn["OpenIDConnectProviderArn"]}, "sts:AssumeRoleWithWebIdentity",
                    Condition={"StringEquals": {f"{provider.name}:sub": "idp|alice"}})
    make_role(server, allow("s3:ListAllMyBuckets"), trusted, RoleName="staff", MaxSessionDuration=7200)
    assert client.finish_oidc(client.begin_oidc(provider)) == "access_denied"
    provider.claims = {"sub": "idp|alice"}
    callback = client.begin_oidc(provider)
    assert [asked["scope"] for asked in provider.codes.values()] == ["openid email profile"]
    assert client.finish_oidc(callback) is None
    assert client.session["arn"].endswith(":assumed-role/staff/idp-alice")
    assert client.session["expires_ms"] / 1000 == pytest.approx(time.time() + 7200, abs=600)
    assert [client.get(path).status_code for path in ("/api/", "/api/firn/admin/v1/status")] == [200, 403]
    Firn(server).text("role", "end-sessions", "staff")
    assert client.get(SESSION).status_code == 401
    assert provider.client_secret not in server.log_text() + json.dumps(client.session)
