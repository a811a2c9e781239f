"""The console below a path of the host that also serves S3, behind a real nginx."""

import json
import types

import pytest
import requests
from playwright.sync_api import expect

from harness import oidc, proxies
from harness.console import settle
from harness.console_client import SESSION, ConsoleClient
from harness.firn import Firn
from harness.identities import allow, document
from harness.parquet_samples import all_types
from harness.server import free_port

NGINX = """server {{
    listen 8080;
    location / {{ proxy_pass http://127.0.0.1:9000; proxy_set_header Host $http_host; }}
    location {path}/ {{ proxy_pass {console}{rest}; proxy_set_header Host $http_host; }}
}}"""
THIEF = "<script>fetch('{path}/console/v1/session').then((r) => document.title = r.status)</script><title>idle</title>"


def below(make_server, path, port):
    return make_server(environment={"MINIO_BROWSER_REDIRECT_URL": f"http://127.0.0.1:{port}{path}/"}).with_console()


@pytest.mark.parametrize("path", ["/minio/UI", "/console"])
def test_requests_work_with_and_without_the_path(make_server, path):
    port = free_port()
    server = below(make_server, path, port).start()
    server.client().create_bucket(Bucket="lake")
    web = ConsoleClient(server).sign_in()
    for prefix in ("", path):
        page = web.get(prefix + "/buckets/lake").text
        script = page.split('<script type="module" src="')[1].split('"')[0]
        assert script.startswith(f"{path}/assets/") and '"/assets/' not in page
        assert "javascript" in web.get(prefix + script.removeprefix(path)).headers["Content-Type"]
        assert web.get(prefix + SESSION).json()["name"] == "root" and "<Name>lake" in web.get(f"{prefix}/api/lake").text
    assert server.wire().get("/lake").headers["content-security-policy"] == "sandbox"
    visit = requests.get(server.endpoint, headers={"Accept": "text/html", "User-Agent": "Mozilla/5.0"},
                         allow_redirects=False, timeout=60)
    assert visit.headers["Location"] == f"http://127.0.0.1:{port}{path}/"
    with oidc.Provider() as provider:
        Firn(server).text("oidc", "add", provider.url, "--client-id", oidc.CLIENT_ID, "--policy-claim", "roles")
        provider.claims = {"roles": ["readwrite"]}
        (offered,) = web.get("/console/v1/sign-in").json()["providers"]
        started = web.get("/console/v1/oidc/start", params={"provider": offered["id"]}).headers["Location"]
        callback = requests.get(started, allow_redirects=False, timeout=60).headers["Location"]
        assert callback.startswith(f"http://127.0.0.1:{port}{path}/console/v1/oidc/callback?")
        assert web.get(callback.split(str(port), 1)[1]).headers["Location"] == f"{path}/"


def test_a_node_without_a_console_sandboxes_its_responses_too(make_server, server):
    node = make_server(environment={"FIRN_CONSOLE_URL": "https://s3.example.test/ui"}).start()
    assert [each.wire().get("/").headers.get("content-security-policy") for each in (node, server)] == ["sandbox", None]


@pytest.mark.parametrize("rest", ["", "/"], ids=["path kept", "path removed"])
def test_pages_work_behind_nginx_and_an_object_cannot_use_the_session(make_server, open_console, tmp_path, rest):
    path, port = "/minio/ui", free_port()
    server = below(make_server, path, port).start()
    s3 = server.client()
    s3.create_bucket(Bucket="lake")
    s3.put_object(Bucket="lake", Key="rows.parquet", Body=all_types(3))
    s3.put_object(Bucket="lake", Key="thief", Body=THIEF.format(path=path), ContentType="text/html")
    public = allow("s3:GetObject", "arn:aws:s3:::lake/thief", Principal="*")
    s3.put_bucket_policy(Bucket="lake", Policy=document(public))
    configuration = NGINX.format(path=path, console=server.console_url, rest=rest)
    with proxies.proxy("nginx", server, tmp_path, port, configuration):
        front = types.SimpleNamespace(console_url=f"http://127.0.0.1:{port}")
        page = open_console(front, f"{path}/buckets", signed_in=False)
        page.get_by_label("Access key").fill(server.access_key)
        page.get_by_label("Secret key").fill(server.secret_key)
        page.keyboard.press("Enter")
        page.get_by_role("link", name="lake", exact=True).click()
        page.get_by_role("link", name="rows.parquet", exact=True).click()
        expect(page.get_by_role("main")).to_contain_text("3 rows, 18 columns")
        assert page.url.startswith(f"{front.console_url}{path}/buckets/lake/object")
        page.reload()
        settle(page)
        links = page.eval_on_selector_all("a[href^='/']", "(all) => all.map((each) => each.getAttribute('href'))")
        assert links and all(each.startswith(f"{path}/") for each in links), json.dumps(links)
        page.goto("/lake/thief", wait_until="networkidle")
        assert page.title() == "idle"
