"""The console's guards: its cookie, CSRF protection, content security policy, and the rights behind each route."""

import base64
import concurrent.futures
import urllib.parse

import pytest
import requests
from playwright.sync_api import expect

from harness import route_tables, sigv4
from harness.audit import AuditFile
from harness.console_client import SESSION, ConsoleClient
from harness.events import eventually
from harness.identities import allow, deny, document, make_role, make_user, root
from harness.server import FirnServer

BUCKET, KEY, CONTENT = "guarded", "private-key-name", b"private content"
SCRIPT = "<script>localStorage.setItem('ran', 'yes')</script>"
ACTIVE = {
    "page.html": ("text/html", f"<!doctype html><h1>Page</h1>{SCRIPT}"),
    "image.svg": ("image/svg+xml", f'<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9">{SCRIPT}</svg>'),
    "code.js": ("text/javascript", "localStorage.setItem('ran', 'yes')"),
}


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """Its bucket allows every origin, and anybody may read the objects of ACTIVE."""
    folder = tmp_path_factory.mktemp("guarded")
    server = FirnServer(folder, flags=["--audit-log", str(folder / "audit.log"), "--trusted-proxies", "127.0.0.1",
                                       "--domain", "example.test"])
    server.audit = AuditFile(folder / "audit.log")
    s3 = root(server.with_console().start()).s3
    s3.create_bucket(Bucket=BUCKET)
    s3.put_object(Bucket=BUCKET, Key=KEY, Body=CONTENT)
    for key, (kind, text) in ACTIVE.items():
        s3.put_object(Bucket=BUCKET, Key=f"public/{key}", Body=text.encode(), ContentType=kind,
                      ContentDisposition="inline", CacheControl="max-age=9999")
    s3.put_bucket_cors(Bucket=BUCKET, CORSConfiguration={"CORSRules": [
        {"AllowedOrigins": ["http://*"], "AllowedMethods": ["GET", "PUT"], "AllowedHeaders": ["*"]}]})
    s3.put_bucket_policy(Bucket=BUCKET,
                         Policy=document(allow("s3:GetObject", f"arn:aws:s3:::{BUCKET}/public/*", Principal="*")))
    yield server
    assert server.stop() == 0, server.log_tail()


@pytest.fixture
def admin(store):
    return ConsoleClient(store).sign_in()


@pytest.fixture(scope="module")
def routes(store):
    """Every route of the S3 port, aimed at the bucket and at another user."""
    owner, victim = root(store), make_user(store, allow("*"))
    upload = owner.s3.create_multipart_upload(Bucket=BUCKET, Key=KEY)["UploadId"]
    make_role(store, RoleName="other")
    owner.iam.create_group(GroupName="other")
    owner.iam.create_policy(PolicyName="other", PolicyDocument=document(allow("s3:GetObject")))
    named = victim.name, victim.access_key
    return [*route_tables.s3_routes(BUCKET, KEY, upload), *route_tables.control_routes(BUCKET),
            *route_tables.admin_routes(), *route_tables.minio_routes(*named), *route_tables.catalog_routes(BUCKET),
            *route_tables.query_routes(*named)]


def send(client, route, headers=None):
    query = "&".join(name if value is None else f"{name}={urllib.parse.quote(value)}" for name, value in route.query)
    return client.request(route.method, f"/api{route.path}?{query}", route.headers | (headers or {}), data=route.body)


def console_routes():
    return route_tables.rows("console/server/handler.cpp", "kRoutes", r"^    {", r'{"([A-Z]+)", "([^"]+)", "(\w+)"')


def test_no_route_of_the_api_works_without_a_session(store, routes):
    others = [route_tables.Route("", method, path) for method, path in [
        ("GET", f"/{BUCKET}/public/page.html"), ("OPTIONS", f"/{BUCKET}/{KEY}"), ("GET", "/firn/health/live"),
        ("GET", "/firn/metrics"), ("POST", "/firn/site/v1/status")]]
    client = ConsoleClient(store)
    assert [route for route in [*routes, *others] if send(client, route).status_code != 401] == []
    presigned = store.wire().presigned("GET", f"/{BUCKET}/{KEY}")
    assert client.get(f"/api{presigned}", headers={"Host": store.wire().host}).status_code == 401


def test_only_the_sign_in_routes_are_public(store):
    client = ConsoleClient(store)
    body = {"access_key": "nobody", "secret_key": "wrong", "bucket": BUCKET, "key": KEY, "expires_seconds": 60}
    assert {name: client.request(method, path, json=body).status_code for method, path, name in console_routes()} == {
        "ConsoleListProviders": 200, "ConsoleStartOidc": 303, "ConsoleOidcSignIn": 303, "ConsoleSignIn": 401,
        "ConsoleGetSession": 401, "ConsoleSignOut": 204, "ConsoleShare": 401, "ConsoleGetWriters": 401,
        "ConsoleGetFolders": 401,
        "ConsoleGetReachable": 401, "ConsoleGetAllowed": 401, "ConsoleListKeys": 401, "ConsoleCreateKey": 401,
        "ConsoleRemoveKey": 401}


@pytest.mark.parametrize("policy", [None, [allow("*"), deny("*")]], ids=["no rights", "denied"])
def test_a_user_without_a_right_gets_no_data_through_any_route(store, routes, policy):
    user = make_user(store, policy)
    client = ConsoleClient(store).sign_in(user)
    # These describe the caller, give it credentials with its own rights, or check a secret of their own.
    skipped = {"GetCallerIdentity", "GetSessionToken", "IcebergGetToken", "PostObject"}
    skipped |= {route.name for route in routes if route.name.startswith("AssumeRoleWith")}
    skipped.add("ListenBucketNotification")  # The console rejects it for everyone.
    if policy is None:
        # Users may make service accounts for themselves, unless denied.
        skipped |= {"MinioAddServiceAccount", "MinioAddLdapServiceAccount"}
    responses = [(route, send(client, route)) for route in routes if route.name not in skipped]
    wrong = []
    for route, response in responses:
        record = store.audit.of(response)
        seen = response.status_code, record["operation"], record["principal"], record["decision"]
        if seen != (403, route.name, user.arn, "deny"):
            wrong.append((route.path, seen, response.text))
    assert wrong == []
    assert client.share(BUCKET, KEY).status_code == client.get("/api/firn/metrics").status_code == 403
    form = client.request("POST", f"/api/{BUCKET}", data={"key": KEY}, files={"file": b"replaced"})
    assert form.status_code == 403
    assert root(store).s3.get_object(Bucket=BUCKET, Key=KEY)["Body"].read() == CONTENT


def test_every_change_needs_the_csrf_token_of_its_session(store, admin, routes):
    changes = [route for route in routes if route.method not in ("GET", "HEAD")]
    changes.append(route_tables.Route("CreateUser", "GET", "/", [("Action", "CreateUser"), ("UserName", "forged")]))
    assert [route for route in changes if "X-Firn-CSRF" not in send(admin, route, {"X-Firn-CSRF": None}).text] == []
    for token in (None, "", "0" * 64, ConsoleClient(store).sign_in().session["csrf_token"]):
        for method, path in [("PUT", "/api/forged"), ("DELETE", SESSION), ("POST", "/console/v1/share")]:
            response = admin.request(method, path, {"X-Firn-CSRF": token})
            assert response.status_code == 403 and "X-Firn-CSRF" in response.text
    assert admin.get(f"/api/{BUCKET}/{KEY}", headers={"X-Firn-CSRF": None}).content == CONTENT


def test_requests_from_another_origin_are_rejected(store, admin):
    for foreign in [{"Origin": store.endpoint}, {"Origin": "null"}, {"Origin": store.console_url + ".example.test"},
                    {"Sec-Fetch-Site": "same-site"}, {"Sec-Fetch-Site": "cross-site", "Origin": store.console_url}]:
        responses = [admin.get(f"/api/{BUCKET}/{KEY}", headers=foreign), admin.get(SESSION, headers=foreign),
                     admin.request("PUT", "/api/forged", foreign), admin.request("DELETE", SESSION, foreign),
                     admin.try_sign_in(store.access_key, store.secret_key, headers=foreign)]
        assert [(each.status_code, each.headers.get("Set-Cookie")) for each in responses] == [(403, None)] * 5, foreign
    as_form = admin.try_sign_in(store.access_key, store.secret_key, headers={"Content-Type": "text/plain"})
    assert as_form.status_code == 400
    for own in [{"Origin": store.console_url}, {"Sec-Fetch-Site": "same-origin"}, {"Sec-Fetch-Site": "none"}]:
        assert admin.get(SESSION, headers=own).status_code == 200


def test_the_console_sends_no_cors_headers_and_knows_no_virtual_hosts(store, admin):
    asked = {"Origin": store.console_url, "Access-Control-Request-Method": "GET"}
    for method in ("GET", "OPTIONS"):
        on_s3 = requests.request(method, f"{store.endpoint}/{BUCKET}/public/page.html", headers=asked, timeout=60)
        assert "Access-Control-Allow-Origin" in on_s3.headers
        response = admin.request(method, f"/api/{BUCKET}/public/page.html", asked)
        assert [name for name in response.headers if name.lower().startswith("access-control-")] == []
    hosted = ConsoleClient(store, Host=f"{BUCKET}.example.test").sign_in()
    assert "NoSuchBucket" in hosted.get(f"/api/{KEY}").text and CONTENT not in hosted.get(f"/{KEY}").content


def test_a_changed_or_repeated_cookie_is_no_session(store, admin):
    [(name, value)] = admin.cookies.items()
    version, key, token, seal = value.split(".")
    assert store.secret_key not in value and store.secret_key.encode() not in base64.b64decode(seal)
    [planted] = ConsoleClient(store).sign_in(make_user(store)).cookies.values()
    raw = base64.b64decode(seal)
    flipped = [base64.b64encode(raw[:at] + bytes([raw[at] ^ 1]) + raw[at + 1:]).decode() for at in range(len(raw))]
    forged = [*(f"{version}.{key}.{token}.{each}" for each in flipped), f"2.{key}..{seal}", f"1.{key}.token.{seal}",
              f"1.{key}..{planted.split('.')[3]}", value[:-4], value + "AAAA", "", "1...", "." * 9000,
              f"{planted}; {name}={value}"]
    assert {admin.get(SESSION, headers={"Cookie": f"{name}={each}"}).status_code for each in forged} == {401}
    assert admin.get(SESSION, headers={"Cookie": f"a=b; bare; {name}={value};c="}).status_code == 200


def test_the_s3_port_neither_accepts_nor_reveals_the_cookie(store, admin):
    [value] = admin.cookies.values()
    headers = {"cookie": admin.cookie_header(), "x-firn-csrf": admin.session["csrf_token"]}
    headers["cookie"] += f"; firn_session_{store.port}={value}"
    for path in (f"/{BUCKET}/{KEY}", "/firn/admin/v1/status", f"/api/{BUCKET}/{KEY}", SESSION):
        assert store.wire().get(path, headers=headers, sign=False).status == 403

    def name_cookie(sent):
        sent["authorization"] = sigv4.forged(sent["authorization"]).replace("SignedHeaders=", "SignedHeaders=cookie;")
        sent["cookie"] = headers["cookie"]

    mismatch = store.wire().get(f"/{BUCKET}/{KEY}", prepare=name_cookie)
    assert mismatch.code == "SignatureDoesNotMatch"
    assert value.encode() not in mismatch.body and value.encode().hex(" ").encode() not in mismatch.body


def directives(response):
    return {name: values for name, *values in map(str.split, response.headers["Content-Security-Policy"].split(";"))}


def test_pages_run_only_their_own_scripts(admin):
    for path in ("/", "/tables", "/THIRD-PARTY.txt"):
        response = admin.get(path)
        policy = directives(response)
        assert policy["default-src"] == policy["frame-ancestors"] == policy["base-uri"] == ["'none'"]
        assert policy["script-src"] == policy["connect-src"] == ["'self'"]
        assert response.headers["X-Content-Type-Options"] == "nosniff"
    assert admin.get(SESSION).headers["Cache-Control"] == "no-store"


@pytest.mark.parametrize("key", ACTIVE)
def test_the_api_serves_objects_only_as_sandboxed_attachments(admin, key):
    for query in ({}, {"response-content-disposition": "inline", "response-content-type": "text/javascript",
                       "response-cache-control": "public"}):
        for headers in ({}, {"Range": "bytes=0-"}):
            response = admin.get(f"/api/{BUCKET}/public/{key}", params=query, headers=headers)
            assert response.text == ACTIVE[key][1]
            assert response.headers["Content-Disposition"] == f"attachment; filename*=UTF-8''{key}"
            assert directives(response) == {"sandbox": [], "default-src": ["'none'"], "frame-ancestors": ["'none'"]}
            assert "script" not in response.headers["Content-Type"]
            assert [response.headers[name] for name in ("Cache-Control", "Cross-Origin-Resource-Policy")] == [
                "no-store", "same-origin"]
    stored = admin.request("HEAD", f"/api/{BUCKET}/public/{key}").headers
    assert (stored["Content-Type"], stored["X-Firn-Object-Content-Disposition"]) == (ACTIVE[key][0], "inline")


def test_guessing_is_slowed_down_without_locking_others_out(store):
    guesser, user = ConsoleClient(store, X_Forwarded_For="192.0.2.1"), make_user(store)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        guesses = list(pool.map(lambda n: guesser.try_sign_in(user.access_key, f"guess-{n}").status_code, range(60)))
    assert set(guesses) == {401, 429} and 10 <= guesses.count(401) < 30

    def right_secret_is_not_tried():
        guesser.try_sign_in(user.access_key, "wrong")
        return guesser.try_sign_in(user.access_key, user.secret_key).status_code == 429

    eventually(right_secret_is_not_tried)
    ConsoleClient(store, X_Forwarded_For="192.0.2.2").sign_in(user)
    guesser.sign_in()
    assert 429 in (guesser.try_sign_in(f"user-{number}", "common").status_code for number in range(1000))


def test_sign_ins_and_requests_reach_the_audit_log_without_secrets(store):
    user, client = make_user(store, allow("s3:GetObject")), ConsoleClient(store)
    responses = [client.try_sign_in(user.access_key, "a-wrong-secret"), client.try_sign_in(user.secret_key, "swapped"),
                 client.get(f"/api/{BUCKET}/{KEY}"), client.try_sign_in(user.access_key, user.secret_key)]
    client.sign_in(user)
    hidden = ["a-wrong-secret", user.secret_key, client.session["csrf_token"], *client.cookies.values()]
    responses += [client.get(f"/api/{BUCKET}/{KEY}"), client.share(BUCKET, KEY), client.request("DELETE", SESSION)]
    records = [store.audit.of(response) for response in responses]
    assert [(each["operation"], each["status"], each["principal"], each["access_key"]) for each in records] == [
        ("ConsoleSignIn", 401, "anonymous", user.access_key), ("ConsoleSignIn", 401, "anonymous", ""),
        ("ConsoleApi", 401, "anonymous", ""), ("ConsoleSignIn", 200, user.arn, user.access_key),
        ("GetObject", 200, user.arn, user.access_key), ("ConsoleShare", 200, user.arn, user.access_key),
        ("ConsoleSignOut", 204, user.arn, user.access_key)]
    assert records[4]["resource"] == records[5]["resource"] == f"arn:aws:s3:::{BUCKET}/{KEY}"
    logs = store.audit.path.read_text() + store.log_text()
    assert [secret for secret in hidden if secret in logs] == []


LOAD = """([tag, src]) => new Promise((resolve) => {
    const element = Object.assign(document.createElement(tag), {src});
    element.onload = () => resolve("loaded");
    element.onerror = () => resolve("blocked");
    document.body.append(element);
})"""


def test_uploaded_documents_never_run_in_the_consoles_origin(store, open_console):
    page = open_console(store, "/THIRD-PARTY.txt")
    for key in ("page.html", "image.svg"):
        with page.expect_download() as download:
            page.evaluate("(path) => { location.href = path }",
                          f"/api/{BUCKET}/public/{key}?response-content-disposition=inline")
        assert download.value.suggested_filename == key
    assert page.evaluate(LOAD, ["img", f"/api/{BUCKET}/public/image.svg"]) == "loaded"
    assert page.evaluate(LOAD, ["script", f"/api/{BUCKET}/public/code.js"]) == "blocked"
    page.evaluate(LOAD, ["iframe", f"/api/{BUCKET}/public/page.html"])
    eventually(lambda: page.evaluate("1") and any("frame-src" in problem for problem in page.problems))
    page.problems.clear()
    assert page.evaluate("localStorage.getItem('ran')") is None
    assert page.evaluate("document.cookie") == ""


FORGE = """async ([url, token]) => {
    const attempt = (path, options) => fetch(url + path, {credentials: "include", ...options}).then(
        (response) => response.text(), () => "");
    return [
        await attempt("/console/v1/session"),
        await attempt("/api/guarded/private-key-name"),
        await attempt("/api/guarded/forged", {method: "PUT", body: "x", headers: {"X-Firn-CSRF": token}}),
        await attempt("/api/?Action=CreateUser&UserName=forged", {mode: "no-cors"}),
        await attempt("/api/", {mode: "no-cors", method: "POST",
                                body: new URLSearchParams({Action: "CreateUser", UserName: "forged"})}),
    ];
}"""


def test_a_page_on_the_s3_port_cannot_act_with_the_cookie(store, open_console):
    page = open_console(store, None, origins=[store.endpoint])
    token = page.request.get(SESSION).json()["csrf_token"]
    page.goto(f"{store.endpoint}/{BUCKET}/public/page.html")
    expect(page.get_by_role("heading", name="Page")).to_be_visible()
    assert page.evaluate("localStorage.getItem('ran')") == "yes"  # It does run there.
    assert page.evaluate("document.cookie") == ""
    assert page.evaluate(FORGE, [store.console_url, token]) == [""] * 5
    assert page.evaluate(LOAD, ["img", f"{store.console_url}/api/{BUCKET}/public/image.svg"]) == "blocked"
    owner = root(store)
    assert "forged" not in [user["UserName"] for user in owner.iam.list_users()["Users"]]
    assert "Contents" not in owner.s3.list_objects_v2(Bucket=BUCKET, Prefix="forged")
