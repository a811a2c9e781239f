"""`firn support-bundle` collects what support needs, and no secret."""

import base64
import json
import secrets
import stat

import pytest

from harness.bucket_replication import Link
from harness.catalog_proxy import CatalogProxy
from harness.events import add_target, configure, eventually, rule, target_status
from harness.firn import Firn
from harness.identities import allow, assume_role, make_user
from harness.server import free_port
from harness.sites import Site
from harness.support_bundle import leaks, unpack
from harness.tiers import Tier

CLUSTER_FILES = "usage sites tiers tables catalogs event-targets replication-targets kms".split()
NODE_FILES = "jobs.json log.txt metrics.txt settings.json status.json system.json".split()


class Secrets(dict):
    def new(self, kind):
        self[kind] = secrets.token_hex(12)
        return self[kind]


@pytest.fixture
def other_service():
    """Plays an Iceberg catalog with its token endpoint, and Open Policy Agent."""
    def respond(request):
        if "/data/" in request.path:
            return 200, {"result": True}
        return 200, {"defaults": {}, "overrides": {}, "namespaces": [], "access_token": proxy.token,
                     "token_type": "bearer", "expires_in": 3600}

    proxy = CatalogProxy(respond)
    proxy.token = secrets.token_hex(12)
    yield proxy
    proxy.close()


def start_with_secrets(make_server, hidden, service):
    hidden["master key"] = secrets.token_bytes(32)
    return make_server(credentials=(hidden.new("root user"), hidden.new("root password")), environment={
        "FIRN_MASTER_KEY": "main:" + base64.b64encode(hidden["master key"]).decode(),
        "FIRN_METRICS_TOKEN": hidden.new("metrics token"),
        "FIRN_PREVIOUS_CLUSTER_KEY": hidden.new("previous cluster key"),
        "FIRN_OPA_URL": f"{service.url}/v1/data/{hidden.new('token in the OPA URL')}",
        "FIRN_OPA_TOKEN": hidden.new("OPA token"),
        "UNRELATED_PASSWORD": hidden.new("variable of another program")}).start()


def add_catalogs(server, hidden, service):
    firn = Firn(server)
    firn.environment |= {"FIRN_REMOTE_SECRET_KEY": hidden.new("catalog token")}
    firn.text("catalog", "add", "bearer", "--url", f"{service.url}/{hidden.new('token in a catalog URL')}")
    firn.environment |= {"FIRN_REMOTE_ACCESS_KEY": hidden.new("catalog client id"),
                         "FIRN_REMOTE_SECRET_KEY": hidden.new("catalog client secret")}
    firn.text("catalog", "add", "oauth", "--url", service.url)
    hidden["issued catalog token"] = service.token


def add_event_targets(server, hidden):
    """The webhook is down, so its errors reach the log and the status."""
    down = f"127.0.0.1:{free_port()}"
    hook = add_target(server, "hook", "--url", f"http://{down}/services/{hidden.new('token in a webhook URL')}",
                      "--skip-check", secret=hidden.new("webhook token"))
    add_target(server, "kafka", "--brokers", down, "--topic", "t", "--skip-check", user=hidden.new("Kafka user"),
               secret=hidden.new("Kafka password"))
    rejected = f"http://ada:{hidden.new('password in a URL')}@{down}/?token={hidden.new('token in a query')}"
    add_target(server, "rejected", "--url", rejected, "--skip-check", code=1)
    s3 = server.client()
    s3.create_bucket(Bucket="events")
    configure(s3, "events", rule(hook["arn"]))
    s3.put_object(Bucket="events", Key="key", Body=hidden.new("object data"), ServerSideEncryption="AES256")
    eventually(lambda: target_status(server, "hook")["last_error"])


def test_the_bundle_has_none_of_the_configured_secrets(make_server, other_service):
    hidden = Secrets()
    server = start_with_secrets(make_server, hidden, other_service)
    remote = make_server("remote", credentials=(hidden.new("remote user"), hidden.new("remote password"))).start()
    east = Site("east", server)
    west = make_server("west", credentials=(hidden.new("site user"), hidden.new("site password"))).start()
    east.add(Site("west", west))
    Tier(remote).add(server)
    Link(server, remote).configure().put("key")
    add_catalogs(server, hidden, other_service)
    add_event_targets(server, hidden)
    user = make_user(server, allow("*"))
    session = assume_role(user)
    hidden |= {"user key": user.access_key, "user secret": user.secret_key, "session secret": session.secret_key,
               "session token": session.token}
    east.firn.text("site", "block", "--key", user.access_key)
    remote.kill()
    west.kill()

    result = east.firn.json("support-bundle", "bundle.zip")
    files = unpack(server.root / result["file"])
    assert leaks(files, hidden) == []
    # The places that could leak are filled, and the search finds what is there.
    assert f"added catalog bearer at {other_service.url}/[redacted]" in files["node-1/log.txt"].decode()
    assert [row["name"] for row in json.loads(files["cluster/event-targets.json"])["targets"]] == ["hook", "kafka"]
    assert json.loads(files["node-1/settings.json"])["security"]["opa_url"] == other_service.url
    assert ("tier", "cluster/tiers.json") in leaks(files, {"tier": remote.endpoint})
    # The route is also open to other clients, which do not redact.
    settings = json.loads(server.wire().get("/firn/admin/v1/diagnostics").body)["settings"]
    assert leaks({"settings": json.dumps(settings).encode()}, hidden) == []


def test_the_bundle_has_no_token_of_an_unreachable_vault(make_server):
    hidden, url = Secrets(), f"http://127.0.0.1:{free_port()}"
    server = make_server(environment={"FIRN_VAULT_URL": url, "FIRN_VAULT_TOKEN": hidden.new("Vault token")}).start()
    files = unpack(server.root / Firn(server).json("support-bundle")["file"])
    assert leaks(files, hidden) == [] and "cannot connect" in files["cluster/kms.json"].decode()


def test_the_bundle_is_complete_and_private_and_replaces_no_file(server, bucket):
    firn = Firn(server)
    result = firn.json("support-bundle")
    path = server.root / result["file"]
    files = unpack(path)
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert set(files) == {"manifest.json", *(f"cluster/{name}.json" for name in CLUSTER_FILES),
                          *(f"node-1/{name}" for name in NODE_FILES)}
    assert json.loads(files["manifest.json"])["missing"] == []
    assert bucket in [row["bucket"] for row in json.loads(files["cluster/usage.json"])["buckets"]]
    assert json.loads(files["node-1/system.json"])["version"] == result["firn_version"]
    assert json.loads(files["node-1/settings.json"])["drives"] == [str(drive) for drive in server.drives]
    assert b"\n# TYPE firn_" in files["node-1/metrics.txt"]
    assert "already exists" in firn.refused("support-bundle", path, code=2)
    assert unpack(path) == files


def test_the_bundle_lists_the_parts_that_its_user_may_not_read(server, tmp_path):
    user = make_user(server, allow("firn:GetStatus"))
    firn = Firn(server, {"FIRN_ROOT_USER": user.access_key, "FIRN_ROOT_PASSWORD": user.secret_key})
    done = firn.run("support-bundle", tmp_path / "bundle.zip")
    assert done.returncode == 1 and "endpoint/diagnostics" in done.stdout and "AccessDenied" in done.stdout
    assert set(unpack(tmp_path / "bundle.zip")) == {"manifest.json", "endpoint/status.json"}
