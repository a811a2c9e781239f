"""Session tokens, web identity, proxies, virtual hosts and CAs, for tiers, replication targets and imports."""

import os
import re
import time

import pytest

from harness import oidc
from harness.bucket_replication import versioned_bucket
from harness.catalog_proxy import CatalogProxy, forward_to
from harness.certificates import Authority
from harness.events import eventually
from harness.firn import Firn
from harness.forward_proxy import ForwardProxy
from harness.identities import allow, iam, make_role, sts, trust
from harness.imports import serve
from harness.server import FirnServer
from harness.tier_proxy import TierProxy, s3_error

COMMANDS = {"tier": ["tier", "add", "COLD"], "target": ["replication-target", "add", "copy"], "import": ["import"]}


@pytest.fixture(scope="module")
def remote(tmp_path_factory):
    yield from serve(FirnServer(tmp_path_factory.mktemp("remote"), environment={"MINIO_DOMAIN": "store.test"}))


@pytest.fixture
def far(remote):
    """A bucket of `remote`."""
    return versioned_bucket(remote.client())


def client(server, *keys):
    firn = Firn(server)
    names = ("FIRN_REMOTE_ACCESS_KEY", "FIRN_REMOTE_SECRET_KEY", "FIRN_REMOTE_SESSION_TOKEN")
    firn.environment |= dict(zip(names, keys, strict=False))
    return firn


@pytest.mark.parametrize("command", COMMANDS.values(), ids=COMMANDS)
def test_a_session_token_is_used_and_never_shown(make_server, remote, far, command):
    server = make_server().start()
    made = sts(remote).get_session_token()["Credentials"]
    keys = [made[name] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")]
    words = [*command, "--url", remote.endpoint, "--bucket", far]
    assert "403" in client(server, *keys[:2]).refused(*words)
    firn = client(server, *keys)
    said = [firn.json(*words), firn.json("tier", "list"), firn.json("replication-target", "list")]
    assert keys[2] not in f"{said}{server.log_path.read_text()}"


@pytest.mark.parametrize("command", COMMANDS.values(), ids=COMMANDS)
def test_a_proxy_carries_virtual_host_requests(make_server, remote, far, command):
    firn = client(make_server().start(), remote.access_key, remote.secret_key)
    with ForwardProxy(remote.port) as proxy:
        firn.json(*command, "--url", "http://store.test", "--bucket", far, "--virtual-host", "--proxy", proxy.url)
    assert proxy.targets and all(re.match(rf"http://{far}\.store\.test(:80)?/", each) for each in proxy.targets)


def test_backups_take_a_session_token_a_proxy_and_a_virtual_host(make_server, remote, far):
    made = sts(remote).get_session_token()["Credentials"]
    keys = [made[name] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")]
    with ForwardProxy(remote.port) as proxy:
        settings = {"TARGET": f"s3://{far}/scheduled", "URL": "http://store.test", "PROXY": proxy.url,
                    "VIRTUAL_HOST": "true", "ACCESS_KEY": keys[0], "SECRET_KEY": keys[1], "SESSION_TOKEN": keys[2]}
        server = make_server(environment={f"FIRN_BACKUP_{name}": value for name, value in settings.items()}).start()
        eventually(lambda: remote.client().list_objects_v2(Bucket=far, Prefix="scheduled/")["KeyCount"])
        words = [f"s3://{far}/once", "--url", "http://store.test:80", "--virtual-host", "--proxy", proxy.url]
        client(server, *keys).json("metadata", "backup", *words)
        assert len(client(server, *keys).json("metadata", "list-backups", *words)["backups"]) == 1
    assert all(re.match(rf"http://{far}\.store\.test(:80)?/", each) for each in proxy.targets)


def test_tls_passes_through_a_proxy_and_the_system_bundle_is_reloaded(make_server, remote, far, tmp_path):
    authority, bundle = Authority(tmp_path / "ca"), tmp_path / "bundle.pem"
    bundle.write_text(Authority(tmp_path / "other", "other").file.read_text())
    server = make_server(environment={"SSL_CERT_FILE": str(bundle)}).start()
    store = CatalogProxy(forward_to(remote.port), tls=authority.issue("store"))
    firn = client(server, remote.access_key, remote.secret_key)
    with ForwardProxy(store.server_port) as proxy:
        words = ["import", "--url", store.url, "--bucket", far, "--proxy", proxy.url]
        assert "certificate" in firn.refused(*words)
        bundle.write_text(bundle.read_text() + authority.file.read_text())
        firn.json(*words)
    store.close()
    assert set(proxy.targets) == {store.url.removeprefix("https://")}


def test_a_role_is_assumed_with_the_current_token_and_renewed(make_server, remote, far, tmp_path):
    def shorten(request):
        status, body = forward_to(remote.port)(request)
        soon = time.strftime("<Expiration>%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 6))
        return status, re.sub(b"<Expiration>[^<]*", soon.encode(), body)

    token, endpoint = tmp_path / "token", CatalogProxy(shorten)
    server = make_server(environment={"AWS_WEB_IDENTITY_TOKEN_FILE": str(token),
                                      "AWS_ENDPOINT_URL_STS": endpoint.url}).start()
    firn = client(server)
    with oidc.Provider() as provider:
        arn = iam(remote).create_open_id_connect_provider(Url=provider.url, ClientIDList=[oidc.CLIENT_ID])
        trusted = trust({"Federated": arn["OpenIDConnectProviderArn"]}, "sts:AssumeRoleWithWebIdentity")
        role = make_role(remote, allow("s3:*"), trusted)
        words = [*COMMANDS["tier"], "--url", remote.endpoint, "--bucket", far, "--role-arn", role]
        assert "cannot read AWS_WEB_IDENTITY_TOKEN_FILE" in firn.refused(*words)
        token.write_text(provider.token(aud="another"))
        assert "InvalidIdentityToken" in firn.refused(*words)
        token.write_text(provider.token())
        assert firn.json(*words)["role_arn"] == role
        firn.json("tier", "check", "COLD")

        token.write_text(renewed := provider.token(sub="renewed"))
        time.sleep(6)
        firn.json("tier", "check", "COLD")
    endpoint.close()
    assert renewed.encode() in endpoint.requests[-1].body and len(endpoint.requests) < 20


@pytest.mark.parametrize("tls", [False, True])
def test_a_proxy_cannot_read_the_web_identity_token(make_server, tmp_path, tls):
    authority = Authority(tmp_path / "ca")
    endpoint, listener = (CatalogProxy(lambda _: (403, b""), tls=authority.issue(name) if tls else None)
                          for name in ("sts", "listener"))
    (tmp_path / "token").write_text("secret")
    server = make_server(environment={"AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "token"),
                                      "AWS_ENDPOINT_URL_STS": endpoint.url}).start()
    with ForwardProxy(listener.server_port) as proxy:
        done = client(server).run(*COMMANDS["tier"], "--url", endpoint.url, "--bucket", "far", "--proxy", proxy.url,
                                  "--role-arn", "arn:aws:iam::000000000000:role/tier",
                                  *(["--remote-ca-file", authority.file] if tls else []))
    endpoint.close()
    listener.close()
    assert "cannot assume the role" in done.stderr and not listener.requests
    assert (bool(proxy.targets), bool(endpoint.requests)) == (tls, not tls)


@pytest.mark.parametrize(("flags", "message"), [
    (["--virtual-host"], "needs a host name"), (["--proxy", "https://127.0.0.1:1"], "http://HOST:PORT"),
    (["--proxy", "http://user:password@127.0.0.1:1"], "http://HOST:PORT"), (["--role-arn", "firn"], "must be an ARN")])
@pytest.mark.parametrize("command", COMMANDS.values(), ids=COMMANDS)
def test_invalid_options_are_rejected(server, remote, command, flags, message):
    firn = client(server, remote.access_key, remote.secret_key)
    assert message in firn.refused(*command, "--url", remote.endpoint, "--bucket", "none", *flags)


def test_every_header_that_a_store_may_check_is_signed(make_server, remote, far):
    seen = []
    with TierProxy(remote) as proxy:
        proxy.script = seen.append
        client(make_server().start(), remote.access_key, remote.secret_key).json(
            *COMMANDS["tier"], "--url", proxy.url, "--bucket", far)
    assert "DELETE" in {request.method for request in seen}
    for request in seen:
        signed = re.search("SignedHeaders=([^,]*)", request.headers["authorization"])[1].split(";")
        assert {name for name in request.headers if name.startswith(("x-amz-", "content-type"))} <= set(signed)


@pytest.mark.parametrize("as_date", [False, True])
def test_retry_after_holds_back_the_next_request(make_server, remote, far, as_date):
    remote.client().put_object(Bucket=far, Key="k", Body=os.urandom(100))
    times = []

    def slow_down_once(request):
        if not request.path.endswith("/k"):
            return None
        times.append(time.time())
        answer = s3_error(503, "SlowDown")
        date = time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(times[0] + 5))
        answer.headers["retry-after"] = date if as_date else "4"
        return answer if len(times) == 1 else None

    with TierProxy(remote) as proxy:
        proxy.script = slow_down_once
        client(make_server().start(), remote.access_key, remote.secret_key).json(
            "import", "--url", proxy.url, "--bucket", far)
    assert times[1] - times[0] >= 3.9
