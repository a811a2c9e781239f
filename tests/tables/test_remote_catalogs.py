"""`firn catalog`, and the client for other REST catalogs. Real catalogs are in engines/test_other_catalogs.py."""

import json
import os
import pty
import select
import subprocess
import urllib.parse
import uuid

import pytest

from harness.catalog_proxy import CatalogProxy, forward_to
from harness.certificates import Authority
from harness.firn import Firn
from harness.small_catalog import SmallCatalog, error
from harness.table_admin import AUTOMATIC, AdminError, TableAdmin, wait_for
from harness.table_writer import TableWriter

SECRET = "s3cr3t/+&=%value"


def put_catalog(server, name, **settings):
    return server.wire().request("PUT", f"/firn/admin/v1/catalogs/{name}", body=json.dumps(settings).encode())


def add(server, name, **settings):
    response = put_catalog(server, name, **settings)
    assert response.status == 200, str(response)


def rejection(server, name, **settings):
    response = put_catalog(server, name, **settings)
    assert response.status == 400, str(response)
    return response.body.decode()


def firn_with(server, **variables):
    firn = Firn(server)
    firn.environment |= {f"FIRN_REMOTE_{name.upper()}": value for name, value in variables.items()}
    return firn


def table_names(server, catalog):
    return sorted(row["table"].partition("/")[2] for row in TableAdmin(server).tables(catalog))


def listing_error(server, catalog):
    with pytest.raises(AdminError) as failure:
        table_names(server, catalog)
    return failure.value.body


def fill(table, files=3):
    first = len(table.refresh().rows())
    for number in range(first, first + files):
        table.append([{"id": number, "region": "eu", "value": "v"}])
    return table


def ids(table):
    return sorted(row["id"] for row in table.refresh().rows())


@pytest.fixture
def name(server):
    """A free name for a catalog. The catalog is removed after the test."""
    chosen = f"c_{uuid.uuid4().hex[:8]}"
    yield chosen
    server.wire().request("DELETE", f"/firn/admin/v1/catalogs/{chosen}")


@pytest.fixture
def make_proxy():
    made = []

    def make(backend, **options):
        made.append(CatalogProxy(backend, **options))
        return made[-1]

    yield make
    for each in made:
        each.close()


@pytest.fixture
def proxy(server, make_proxy):
    return make_proxy(SmallCatalog(server))


@pytest.fixture
def table(server, bucket, name, proxy):
    """The table NAME/db.t, with three files."""
    add(server, name, url=proxy.url)
    writer = fill(proxy.backend.create("t", f"s3://{bucket}/t"))
    writer.full_name = f"{name}/db.t"
    return writer


@pytest.fixture
def admin(server):
    return TableAdmin(server, seconds=90)


def test_a_catalog_is_added_listed_and_removed_and_its_secret_stays_hidden(make_server, make_proxy, tmp_path):
    access_log = tmp_path / "access.log"
    server = make_server(flags=["--access-log", str(access_log), "--log-level", "debug"]).start()
    proxy = make_proxy(SmallCatalog(server))
    firn = firn_with(server, secret_key=SECRET)
    said = firn.text("catalog", "add", "other", "--url", proxy.url, "--warehouse", "a b")
    assert proxy.requests[0].query == {"warehouse": "a b"}
    assert "--replace" in firn.refused("catalog", "add", "other", "--url", proxy.url)

    server.restart()
    proxy.intercept = lambda request: error(403, f"\x1b[2J not allowed: {request.headers['authorization']}")
    assert "?[2J not allowed: Bearer ***" in listing_error(server, "other")
    assert {request.headers["authorization"] for request in proxy.requests} == {f"Bearer {SECRET}"}
    [listed] = firn.json("catalog", "list")["catalogs"]
    assert (listed["url"], listed["warehouse"], listed["auth"]) == (proxy.url, "a b", "bearer")
    said += firn.text("catalog", "list") + json.dumps(listed) + firn.text("catalog", "remove", "other")
    assert firn.json("catalog", "list") == {"catalogs": []}
    assert "no catalog other" in firn.refused("catalog", "remove", "other")
    assert server.stop() == 0
    assert "catalogs/other" in access_log.read_text()
    assert "s3cr3t" not in said + access_log.read_text() + server.log_text()


def test_credentials_come_from_a_file_or_a_prompt(server, name, proxy, tmp_path):
    firn, words = Firn(server), ["catalog", "add", name, "--url", proxy.url, "--replace"]
    file = tmp_path / "credentials"
    file.write_text(f"{SECRET}\n")
    message = firn.refused(*words, "--credentials-file", file, code=2)
    assert "line 1" in message and "s3cr3t" not in message
    file.write_text(f"# A comment.\r\nFIRN_REMOTE_SECRET_KEY={SECRET}\r\n")
    firn.text(*words, "--credentials-file", file)
    assert proxy.requests[-1].headers["authorization"] == f"Bearer {SECRET}"

    command = firn.command(*words, "--auth", "bearer")
    scripted = subprocess.run(command, env=firn.full_environment(), stdin=subprocess.DEVNULL, capture_output=True)
    assert scripted.returncode == 2 and b"FIRN_REMOTE_SECRET_KEY" in scripted.stderr
    own, other = pty.openpty()
    with subprocess.Popen(command, env=firn.full_environment(), stdin=other, stdout=other, stderr=other,
                          start_new_session=True) as process:
        assert select.select([own], [], [], 60)[0] and b"Token" in os.read(own, 1000)
        os.write(own, b"typed-token\n")
        assert process.wait(60) == 0
    assert b"typed-token" not in os.read(own, 1000)
    os.close(own)
    os.close(other)
    proxy.requests.clear()
    table_names(server, name)
    assert proxy.requests[-1].headers["authorization"] == "Bearer typed-token"


def test_invalid_settings_are_rejected_before_any_request(server, name, proxy):
    for settings in ({"url": proxy.url.replace("//", "//user:s3cr3t@")}, {"url": f"{proxy.url}/?token=s3cr3t"},
                     {"url": proxy.url.replace("http", "ftp")}, {"url": 1}, {"auth": "basic"}, {"auth": "oauth2"},
                     {"auth": "bearer", "secret": "s3cr3t\r\nX: y"}, {"scope": "all"}, {"timeout_seconds": -1}):
        assert "s3cr3t" not in rejection(server, name, **({"url": proxy.url} | settings))
    assert "name" in rejection(server, "Upper", url=proxy.url)
    assert not proxy.requests


def test_a_catalog_cannot_take_a_bucket_s_name_and_wins_over_a_later_bucket(server, s3, bucket, proxy):
    assert "A bucket is named" in rejection(server, bucket, url=proxy.url)
    proxy.backend.create("t", f"s3://{bucket}/t")
    add(server, f"{bucket}-2", url=proxy.url)
    s3.create_bucket(Bucket=f"{bucket}-2")
    assert f"a bucket is also named {bucket}-2" in Firn(server).text("catalog", "list")
    assert table_names(server, f"{bucket}-2") == ["db.t"]
    Firn(server).text("catalog", "remove", f"{bucket}-2")
    assert table_names(server, f"{bucket}-2") == []


def test_certificates_are_verified(server, name, make_proxy, tmp_path):
    authority, other = Authority(tmp_path / "a"), Authority(tmp_path / "b", "other")
    proxy = make_proxy(SmallCatalog(server), tls=authority.issue("catalog"))
    assert "--remote-ca-file" in rejection(server, name, url=proxy.url)
    assert "certificate" in rejection(server, name, url=proxy.url, ca_pem=other.file.read_text())
    by_name = proxy.url.replace("127.0.0.1", "localhost")
    wrong_name = rejection(server, name, url=by_name, ca_pem=authority.file.read_text())
    assert "certificate" in wrong_name and "--remote-ca-file" not in wrong_name
    assert not proxy.requests
    Firn(server).text("catalog", "add", name, "--url", proxy.url, "--catalog-ca-file", authority.file)
    large = 200, {"namespaces": [], "padding": "x" * (4 << 20)}
    proxy.intercept = lambda request: large if "namespaces" in request.path else proxy.backend(request)
    assert table_names(server, name) == []


def test_oauth2_paging_and_nested_namespaces_against_firn_s_own_endpoint(server, rest, name, make_proxy):
    rest.create_namespace("db", "a b+c", "ü.x")
    for table in "abc":
        rest.create_table(table)
    rest.ok("POST", f"namespaces/{urllib.parse.quote(chr(31).join(['db', 'a b+c', 'ü.x']))}/tables",
            {"name": "t/1", "schema": rest.metadata("a")["schemas"][0]})
    proxy = make_proxy(forward_to(server.port, server.ca_file))

    def with_small_pages(request):
        request.target = request.target.replace("pageSize=1000", "pageSize=1")
        return proxy.backend(request)

    proxy.intercept = with_small_pages
    words = ["catalog", "add", name, "--url", f"{proxy.url}/_iceberg/", "--warehouse", rest.warehouse]
    assert "cannot get a token" in firn_with(server, access_key=server.access_key, secret_key="wrong").refused(*words)
    firn_with(server, access_key=server.access_key, secret_key=server.secret_key).text(*words)
    assert table_names(server, name) == ["db.a", "db.a b+c.ü\\.x.t/1", "db.b", "db.c"]
    assert any(request.query.get("pageToken") for request in proxy.requests)
    result = TableAdmin(server).compact(f"{name}/db.a b+c.ü\\.x.t/1")
    assert "overlaps a table of the built-in catalog" in result["reason"], result


def test_a_token_is_renewed_when_it_expires_or_is_rejected(server, name, proxy, make_proxy):
    valid, lifetime = set(), [3600]

    def grant(request):
        assert dict(urllib.parse.parse_qsl(request.body.decode())) == {
            "grant_type": "client_credentials", "client_id": "id", "client_secret": SECRET, "scope": "ROLE:ALL"}
        valid.add(token := uuid.uuid4().hex)
        return 200, {"access_token": token, "expires_in": lifetime[0]}

    def check(request):
        return proxy.backend(request) if request.headers["authorization"][7:] in valid else error(401, "Expired")

    issuer, proxy.intercept = make_proxy(grant), check
    add(server, name, url=proxy.url, auth="oauth2", client_id="id", secret=SECRET, scope="ROLE:ALL",
        token_url=f"{issuer.url}/token")
    assert len(issuer.requests) == 1 < len(proxy.requests)
    table_names(server, name)
    valid.clear()
    lifetime[0] = 0
    proxy.requests.clear()
    assert table_names(server, name) == []
    sent = [request.headers["authorization"] for request in proxy.requests]
    assert len(set(sent)) == len(sent) > 2


def test_overrides_apply_but_never_lead_to_another_origin(server, name, proxy, make_proxy):
    elsewhere, overrides = make_proxy(proxy.backend), {"prefix": "main%7Cw/x"}

    def respond(request):
        if request.path == "/v1/config":
            return 200, {"defaults": {"prefix": "unused"}, "overrides": overrides}
        return 200, {"access_token": "token", "namespaces": []}

    proxy.intercept = respond
    for uri, base in ((f"{proxy.url}/moved/", "/moved/v1"), (f"{elsewhere.url}/moved", "/v1")):
        overrides |= {"uri": uri, "oauth2-server-uri": elsewhere.url}
        add(server, name, url=proxy.url, auth="oauth2", client_id="id", secret=SECRET, replace=True)
        assert proxy.requests[-1].path == f"{base}/main%7Cw/x/namespaces"
    assert not elsewhere.requests


@pytest.mark.parametrize("response, message", [
    ((200, b"<html>"), "Invalid JSON"),
    ((200, b'{"a":' * 10_000), "Invalid JSON"),
    ((200, {"namespaces": [[1]]}), "list of strings"),
    ((200, {"namespaces": [], "next-page-token": "again"}), "does not advance"),
    ((200, b" " * (17 << 20)), "exceeds"),
    ((302, b""), "redirects are not followed"),
    ((500, b"\xff"), "HTTP status 500"),
], ids=["html", "deep", "type", "endless", "oversized", "redirect", "error"])
def test_an_invalid_listing_is_an_error(server, name, proxy, response, message):
    add(server, name, url=proxy.url)
    proxy.intercept = lambda request: response if "namespaces" in request.path else proxy.backend(request)
    assert message in listing_error(server, name)


@pytest.mark.parametrize("body", [b"{", b'{"metadata-location": "s3://b/k", "metadata": {"format-version": 2}}'])
def test_invalid_metadata_fails_the_job(admin, proxy, table, body):
    proxy.intercept = lambda request: (200, body) if "/tables/" in request.path else proxy.backend(request)
    result = admin.compact(table.full_name)
    assert result["outcome"] == "failed" and "invalid response" in result["reason"], result
    assert not proxy.commits()


def test_a_hanging_catalog_times_out(server, name, proxy):
    proxy.intercept = proxy.hang
    assert "timed out" in rejection(server, name, url=proxy.url, timeout_seconds=1)
    wait_for(lambda: proxy.requests)  # The proxy's thread may run late.
    assert len(proxy.requests) == 1


def test_a_hanging_catalog_delays_neither_other_requests_nor_the_shutdown(make_server, make_proxy):
    server = make_server(flags=["--io-threads", "1"]).start()
    server.client().create_bucket(Bucket="files")
    hanging, healthy = make_proxy(SmallCatalog(server)), make_proxy(SmallCatalog(server))
    add(server, "hanging", url=hanging.url, timeout_seconds=300)
    hanging.intercept = hanging.hang
    waiting = Firn(server).start("table", "list", "hanging")
    assert hanging.hanging.wait(60)

    add(server, "healthy", url=healthy.url)
    fill(healthy.backend.create("t", "s3://files/t"))
    assert TableAdmin(server).compact("healthy/db.t")["outcome"] == "changed"
    assert server.stop() == 0
    waiting.communicate(timeout=60)
    assert waiting.returncode == 1


def test_tables_are_compacted_automatically(make_server, make_proxy):
    server = make_server(environment=AUTOMATIC).start()
    server.client().create_bucket(Bucket="files")
    proxy = make_proxy(SmallCatalog(server))
    table = fill(proxy.backend.create("t", "s3://files/t"), 30)
    add(server, "other", url=proxy.url)
    wait_for(lambda: len(table.refresh().files()) == 1, 120)
    assert ids(table) == list(range(30))


def test_a_table_in_another_store_is_left_alone(server, s3, bucket, name, admin, make_server, make_proxy):
    other = make_server().start()
    proxy = make_proxy(SmallCatalog(other))
    add(server, name, url=proxy.url)
    for each, table in ((bucket, "same"), ("only-there", "absent")):
        other.client().create_bucket(Bucket=each)
        fill(proxy.backend.create(table, f"s3://{each}/t"))
        for proxy.backend.like_nessie in (True, False):
            assert "is not in this store" in admin.compact(f"{name}/db.{table}")["reason"]

    file, metadata = proxy.backend.tables["same"]
    another_table = metadata.model_copy(update={"table_uuid": uuid.uuid4()})
    s3.put_object(Bucket=bucket, Key=file.split("/", 3)[3], Body=another_table.model_dump_json())
    assert "is not the table's metadata file" in admin.compact(f"{name}/db.same")["reason"]
    assert not proxy.commits()


def test_a_table_that_overlaps_a_built_in_one_is_left_alone(server, warehouse, name, proxy, admin):
    root = f"s3://{warehouse}"
    TableWriter(server, warehouse).create(location=f"{root}/a/b")
    add(server, name, url=proxy.url)
    for location, properties in (("a", {}), ("a/b/c", {}), ("x", {"write.data.path": f"{root}/a/b"})):
        fill(proxy.backend.create("t", f"{root}/{location}", properties))
        assert "overlaps a table of the built-in catalog" in admin.compact(f"{name}/db.t")["reason"], location
    assert not proxy.commits()
    fill(proxy.backend.create("t", f"{root}/a/bc"))
    assert admin.compact(f"{name}/db.t")["outcome"] == "changed"


@pytest.mark.parametrize("like_nessie", [False, True], ids=["plain", "like Nessie"])
@pytest.mark.parametrize("response", [None, error(503, "Later"), error(409, "Conflict"), error(403, "No"),
                                      (200, b"{")], ids=["lost", "503", "409", "403", "garbage"])
def test_files_of_a_commit_that_seems_to_fail_are_kept(admin, proxy, table, response, like_nessie):
    def commit_then_fail(request):
        assert proxy.backend(request)[0] == 200
        fill(table, 1)
        return response

    proxy.backend.like_nessie = like_nessie
    proxy.on_next_commit(commit_then_fail)
    result = admin.compact(table.full_name)
    assert result["outcome"] == "changed", result
    assert result["counts"]["commit_conflicts"] == 0
    assert ids(table) == [0, 1, 2, 3]
    assert len({request.body for request in proxy.commits()}) == len(proxy.commits())


@pytest.mark.parametrize("like_nessie", [False, True], ids=["plain", "like Nessie"])
def test_a_commit_that_loses_a_race_is_made_again(admin, proxy, table, like_nessie):
    def append_first(request):
        fill(table, 1)
        return proxy.backend(request)

    proxy.backend.like_nessie = like_nessie
    proxy.on_next_commit(append_first)
    result = admin.compact(table.full_name)
    assert result["outcome"] == "changed", result
    assert result["counts"]["commit_conflicts"] == (0 if like_nessie else 1)  # Only history proves a conflict.
    assert ids(table) == [0, 1, 2, 3] and len(table.files()) <= 2


@pytest.mark.parametrize("status", [400, 401, 403, 404, 405])
def test_a_rejected_commit_fails_the_job_and_leaves_no_files(s3, bucket, admin, proxy, table, status):
    before = s3.list_objects_v2(Bucket=bucket)["Contents"]
    proxy.on_next_commit(lambda request: error(status, "Read only"))
    result = admin.compact(table.full_name)
    assert result["outcome"] == "failed" and "Read only" in result["reason"], result
    assert len(proxy.commits()) == 1 and len(table.files()) == 3
    assert s3.list_objects_v2(Bucket=bucket)["Contents"] == before


def test_a_commit_that_lands_after_a_429_has_its_files(admin, proxy, table):
    proxy.intercept = lambda request: error(429, "Later") if request.is_commit else proxy.backend(request)
    assert admin.compact(table.full_name)["outcome"] == "failed"
    assert proxy.backend(proxy.commits()[0])[0] == 200
    assert ids(table) == [0, 1, 2] and len(table.files()) == 1


def test_a_catalog_without_the_commit_endpoint_is_left_alone(server, name, admin, proxy, table):
    config = {"endpoints": ["GET /v1/{prefix}/namespaces/{namespace}/tables/{table}"]}
    proxy.intercept = lambda request: (200, config) if request.path.endswith("/config") else proxy.backend(request)
    add(server, name, url=proxy.url, replace=True)
    assert admin.show(table.full_name)["obstacle"] == "The catalog is read-only."


def test_bad_tables_and_namespaces_are_named_and_hide_no_others(make_server, make_proxy):
    server = make_server(environment=AUTOMATIC).start()
    server.client().create_bucket(Bucket="files")
    proxy = make_proxy(SmallCatalog(server))
    table = fill(proxy.backend.create("t", "s3://files/t"), 30)

    def partly_broken(request):
        match request.path.split("/")[3:]:
            case [] if request.path.endswith("namespaces") and "parent" not in request.query:
                return 200, {"namespaces": [["a_closed"], ["b400"], ["b403"], ["b500"], ["db"]]}
            case ["a_closed", "tables"]:
                return 200, {"identifiers": [{"namespace": ["a_closed"], "name": f"t{n}"} for n in range(30)]}
            case ["a_closed", "tables", _]:
                return error(403, "Closed")
            case [namespace, "tables"] if namespace != "db":
                return error(int(namespace[1:]), "Broken")
        return proxy.backend(request)

    proxy.intercept = partly_broken
    add(server, "other", url=proxy.url)
    wait_for(lambda: len(table.refresh().files()) == 1, 120)
    skipped = TableAdmin(server).call("GET", "tables", warehouse="other")["skipped"]
    assert [each.split(".")[0] for each in skipped] == [f"Skipped the tables of b{n}" for n in (400, 403, 500)]
    log = server.log_text()
    assert log.count("Skipped the tables of b500") == log.count("cannot poll table other/a_closed.t29") == 1


def test_headers_and_token_parameters_reach_the_catalog(server, name, proxy):
    def grant(request):
        return (200, {"access_token": "t"}) if request.path.endswith("/tokens") else proxy.backend(request)

    proxy.intercept = grant
    firn = firn_with(server, access_key="id", secret_key="secret")
    words = ["catalog", "add", name, "--url", proxy.url]
    firn.text(*words, "--header", "Polaris-Realm=a=b", "--basic-client-auth", "--token-parameter", "audience=x y",
              "--token-parameter", "scope=")
    assert {request.headers["polaris-realm"] for request in proxy.requests} == {"a=b"}
    asked = proxy.requests[0]
    assert asked.headers["authorization"] == "Basic aWQ6c2VjcmV0"
    assert asked.body == b"audience=x%20y&grant_type=client_credentials"
    for header in ("Host=x", "Authorization=x", "no value", "a b=c", "a=b\nc"):
        assert "InvalidArgument" in firn.refused(*words, "--replace", "--header", header)


def test_a_job_does_not_go_on_with_another_table_of_the_same_name(bucket, admin, proxy, table):
    def replace_table(request):
        fill(proxy.backend.create("t", f"s3://{bucket}/t"))
        return proxy.backend(request)

    proxy.on_next_commit(replace_table)
    result = admin.compact(table.full_name)
    assert result["outcome"] != "changed" and "another table" in result["reason"], result
    assert len(proxy.commits()) == 1 and len(table.refresh().files()) == 3


def test_a_job_commits_nothing_after_its_catalog_is_removed(server, name, admin, proxy, table):
    def remove_at_load(request):
        if request.query.get("snapshots") == "all":
            server.wire().delete(f"/firn/admin/v1/catalogs/{name}")
        return proxy.backend(request)

    proxy.intercept = remove_at_load
    result = admin.compact(table.full_name)
    assert result["outcome"] == "failed" and "no catalog" in result["reason"], result
    assert not proxy.commits()


def test_all_nodes_of_a_cluster_use_the_catalog(make_cluster, make_proxy):
    first, *others = make_cluster().start().nodes
    first.client().create_bucket(Bucket="files")
    proxy = make_proxy(SmallCatalog(first))
    table = proxy.backend.create("t", "s3://files/t")
    for token, node in zip(("one", "two"), others, strict=False):
        add(first, "other", url=proxy.url, auth="bearer", secret=token, replace=True)
        fill(table)
        proxy.requests.clear()
        assert TableAdmin(node).compact("other/db.t")["outcome"] == "changed"
        assert proxy.commits()[0].headers["authorization"] == f"Bearer {token}"
    assert ids(table) == list(range(6)) and len(table.files()) == 1


def test_only_the_catalog_s_own_404_means_that_a_table_is_gone(admin, proxy, table):
    for response in ((404, b"<html>"), error(404, "No route")):
        proxy.intercept = lambda request, response=response: response
        result = admin.compact(table.full_name)
        assert result["outcome"] == "failed" and "HTTP status 404" in result["reason"], result
    proxy.intercept = None
    proxy.backend.tables.clear()
    with pytest.raises(AdminError, match="There is no table"):
        admin.compact(table.full_name)
