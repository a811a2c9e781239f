"""Namespaces, views, renames, drops, and the policy and grants of a warehouse or namespace."""

import datetime
import json
import re
import urllib.parse

import pyarrow
import pytest
from playwright.sync_api import expect

from harness import catalog
from harness.catalog import SCHEMA, Rest, new_warehouse, pyiceberg_catalog
from harness.console import check_page, press, screenshots, settle, type_into
from harness.console_buckets import button, dialog, submit
from harness.console_tables import cells, copied, region, rows_of, run_duckdb, table_path
from harness.identities import allow, make_user
from harness.table_admin import TableAdmin
from harness.teams import admin_call, grant, team_table

pytestmark = pytest.mark.filterwarnings("ignore:.*missing the OAuth2 server URI")
ODD = "../<img src=x onerror=alert(1)> \"a\".'b'\\%2F"
SQL = f"SELECT '<b>{ODD}</b>'\n  FROM orders"
DAY = datetime.timedelta(days=1)


@pytest.fixture(autouse=True)
def no_instance_metadata(monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@pytest.fixture
def rest(console_server):
    """A new warehouse with the namespace `db`."""
    return Rest(console_server, new_warehouse(console_server))


def scope_path(warehouse, namespace=None, tab=None):
    query = {"warehouse": warehouse, "namespace": namespace, "tab": tab}
    return "/tables?" + urllib.parse.urlencode({name: value for name, value in query.items() if value})


def names(rest, kind, *levels):
    namespace = urllib.parse.quote("\x1f".join(levels), safe="")
    if kind == "namespaces":
        return [each[-1] for each in rest.ok("GET", f"namespaces?parent={namespace}")["namespaces"]]
    return [each["name"] for each in rest.ok("GET", f"namespaces/{namespace}/{kind}")["identifiers"]]


def view_version(**queries):
    return {"version-id": 1, "schema-id": 0, "timestamp-ms": 1_700_000_000_000, "default-namespace": ["db"],
            "summary": {"engine-name": "spark"},
            "representations": [{"type": "sql", "dialect": name, "sql": sql} for name, sql in queries.items()]}


def create_view(rest, name, namespace="db"):
    request = {"name": name, "schema": SCHEMA | {"schema-id": 0}, "view-version": view_version(spark="SELECT 1")}
    rest.ok("POST", f"namespaces/{namespace}/views", request | {"properties": {"comment": ODD}})


def heading(page):
    return page.get_by_role("heading", level=1)


def fill(page, label, text):
    dialog(page).get_by_role("textbox", name=re.compile(rf"^{label}\b")).fill(text)


def rename(page, namespace, name):
    button(page, "Rename").click()
    fill(page, "Namespace", namespace)
    fill(page, "Name", name)
    button(dialog(page), "Rename").click()


def test_namespaces_are_created_browsed_and_dropped(console_server, open_console, rest):
    page = open_console(console_server, "/tables")
    type_into(page, "Search tables", rest.warehouse)
    region(page, "Warehouses").get_by_role("link", name=rest.warehouse).click()
    for name in (ODD, "inner"):
        press(page, "button", "Create namespace")
        fill(page, "Name", name)
        submit(page, "Create")
        expect(heading(page)).to_have_text(name)
    assert (names(rest, "namespaces"), names(rest, "namespaces", ODD)) == ([ODD, "db"], ["inner"])

    press(page, "link", rest.warehouse)
    expect(region(page, "Namespaces").get_by_role("link")).to_have_text([ODD, "db"])
    check_page(page, "catalog-warehouse")
    press(page, "link", ODD)
    expect(page.locator("main img")).to_have_count(0)
    press(page, "button", "Drop namespace")
    button(dialog(page), "Drop").click()
    expect(dialog(page).get_by_role("alert")).to_contain_text("is not empty")
    submit(page, "Cancel")

    press(page, "link", "inner")
    for name in ("inner", ODD):
        expect(heading(page)).to_have_text(name)
        gone = page.url
        press(page, "button", "Drop namespace")
        submit(page, "Drop")
    expect(region(page, "Namespaces").get_by_role("link")).to_have_text(["db"])
    assert names(rest, "namespaces") == ["db"]
    page.goto(gone)
    expect(page.get_by_role("alert")).to_contain_text("does not exist")


def test_a_drop_spares_a_table_that_has_taken_the_name(console_server, open_console, rest):
    rest.create_table("t")
    page = open_console(console_server, table_path(f"{rest.warehouse}/db.t"))
    press(page, "button", "Drop table")
    expect(dialog(page)).to_contain_text("This can be undone")
    rest.ok("DELETE", catalog.table_path("t"))
    rest.create_table("t")
    button(dialog(page), "Drop").click()
    expect(dialog(page).get_by_role("alert")).to_contain_text("Another table has this name now")
    rest.ok("GET", catalog.table_path("t"))


def test_a_view_shows_its_sql_and_versions_and_is_renamed_and_dropped(console_server, open_console, rest):
    rest.create_namespace("db", "old")
    create_view(rest, ODD)
    wider = {"type": "struct", "fields": [*SCHEMA["fields"], {"id": 2, "name": ODD, "required": False, "type": "date"}]}
    version = view_version(spark=SQL, **{"<i>trino": "SELECT 2"}) | {"version-id": 2, "schema-id": -1}
    rest.ok("POST", catalog.table_path(ODD, kind="views"), {"updates": [
        {"action": "add-schema", "schema": wider}, {"action": "add-view-version", "view-version": version},
        {"action": "set-current-view-version", "view-version-id": -1}]})

    page = open_console(console_server, scope_path(rest.warehouse, "db"))
    press(page, "link", ODD)
    assert (copied(page, "SQL for spark"), copied(page, "SQL for <i>trino")) == (SQL, "SELECT 2")
    expect(region(page, "SQL")).to_contain_text(SQL)
    expect(page.locator("main img, main b, main i")).to_have_count(0)
    assert [row[0] for row in cells(page, "Columns")] == ["id", ODD]
    assert [row[0] for row in cells(page, "Versions")] == ["2 Current", "1"]
    check_page(page, "catalog-view")
    press(page, "button", "Show version 1")
    expect(region(page, "SQL").locator("pre")).to_have_text(["SELECT 1"])
    expect(rows_of(page, "Columns")).to_have_count(1)

    rename(page, "db.old", "v")
    expect(heading(page)).to_have_text("v")
    assert (names(rest, "views", "db"), names(rest, "views", "db", "old")) == ([], ["v"])
    press(page, "button", "Drop view")
    expect(dialog(page)).to_contain_text("This cannot be undone")
    type_into(page, "Type v to confirm", "v")
    submit(page, "Drop")
    expect(heading(page)).to_have_text("old")
    expect(button(page, "Undrop")).to_have_count(0)
    assert names(rest, "views", "db", "old") == []


@pytest.mark.parametrize("purge", [False, True])
def test_a_table_is_renamed_dropped_and_brought_back(console_server, open_console, rest, purge):
    table, admin = team_table(console_server, rest.warehouse), TableAdmin(console_server)
    rest.create_table("taken")
    admin.policy(f"{rest.warehouse}/db", trash_retention="3d")
    page = open_console(console_server, table_path(table.full_name))
    rename(page, "db", "taken")
    expect(dialog(page).get_by_role("alert")).to_contain_text("already exists")
    submit(page, "Cancel")
    rename(page, "db", ODD)
    expect(heading(page)).to_have_text(ODD)
    assert names(rest, "tables", "db") == [ODD, "taken"]

    press(page, "button", "Drop table")
    expect(dialog(page)).to_contain_text("You can bring the table back for 3 d, until")
    promised = datetime.datetime.fromisoformat(dialog(page).locator("time").get_attribute("datetime"))
    dialog(page).get_by_label("Purge its files").set_checked(purge)
    expect(dialog(page)).to_contain_text("move to the trash" if purge else "stay until you delete them")
    check_page(page, "catalog-drop")
    submit(page, "Drop")
    expect(rows_of(page, "Tables")).to_have_count(1)
    [dropped] = admin.call("GET", "tables/dropped", warehouse=rest.warehouse)["tables"]
    until = datetime.datetime.fromtimestamp(dropped["until_unix_ms"] / 1000, datetime.UTC)
    assert (names(rest, "tables", "db"), dropped["purged"]) == (["taken"], purge)
    assert promised <= until < promised + DAY

    expect(button(page, "Undrop")).to_be_visible()
    check_page(page, "catalog-dropped")
    press(page, "button", "Undrop")
    submit(page, "Undrop")
    expect(rows_of(page, "Tables")).to_have_count(2)
    expect(page.get_by_role("button", name="Undrop")).to_have_count(0)
    assert rest.metadata(ODD)["current-snapshot-id"] == table.metadata["current-snapshot-id"]


def test_a_drop_promises_no_undo_that_firn_cannot_give(console_server, open_console, rest):
    admin = TableAdmin(console_server)
    rest.create_table("final")
    rest.create_table("kept", properties={"gc.enabled": "false"})
    admin.policy(f"{rest.warehouse}/db.final", trash_retention="0s")
    without_check = make_user(console_server, [allow("s3tables:*")])
    for name, user, warning, purges in (("final", None, "This cannot be undone", 1),
                                        ("kept", without_check, "could not check", 0)):
        page = open_console(console_server, table_path(f"{rest.warehouse}/db.{name}"), user)
        press(page, "button", "Drop table")
        expect(dialog(page)).to_contain_text(warning)
        expect(button(dialog(page), "Drop")).to_be_disabled()
        type_into(page, f"Type {name} to confirm", name)
        expect(dialog(page).get_by_label("Purge its files")).to_have_count(purges)
        submit(page, "Drop")
        expect(heading(page)).to_have_text("db")
    assert names(rest, "tables", "db") == []
    dropped = admin.call("GET", "tables/dropped", warehouse=rest.warehouse)["tables"]
    assert [row["table"] for row in dropped] == [f"{rest.warehouse}/db.kept"]


def test_a_name_of_dots_never_reaches_another_resource(console_server, open_console, rest):
    """A browser would send the drop of the table `..` to the path of its namespace."""
    rest.create_table("..")
    page = open_console(console_server, scope_path(rest.warehouse, "db"))
    deletes = []
    page.on("request", lambda request: request.method == "DELETE" and deletes.append(request.url))
    press(page, "link", f".. in {rest.warehouse}/db")
    press(page, "button", "Drop table")
    expect(dialog(page)).to_contain_text("This can be undone")
    button(dialog(page), "Drop").click()
    expect(dialog(page).get_by_role("alert")).to_contain_text("A browser cannot send the name")
    submit(page, "Cancel")
    rename(page, "db", "dots")
    expect(heading(page)).to_have_text("dots")
    assert (names(rest, "tables", "db"), deletes) == (["dots"], [])


def test_the_policy_of_a_warehouse_and_of_a_nested_namespace(console_server, open_console, rest):
    rest.create_namespace("db", "q1.eu")
    for namespace in ("db", "db%1Fq1.eu"):
        rest.ok("POST", f"namespaces/{namespace}/tables", {"name": "t", "schema": SCHEMA})

    def managed():
        policies = [TableAdmin(console_server).policy(f"{rest.warehouse}/{name}") for name in ("db.t", r"db.q1\.eu.t")]
        return [tuple(each["policy"]["managed"].values()) for each in policies]

    def set_managed(value):
        press(page, "button", "Edit policy")
        expect(dialog(page).get_by_label("Extra location")).to_have_count(0)
        dialog(page).get_by_label("Managed").select_option(value)
        button(dialog(page), "Save").click()
        expect(dialog(page)).to_have_count(0)

    page = open_console(console_server, scope_path(rest.warehouse))
    press(page, "link", "Policy")
    set_managed("on")
    assert cells(page, "Policy")[0][:3] == ["Managed", "on", "Warehouse"]
    check_page(page, "catalog-policy")
    page.goto(scope_path(rest.warehouse, r"db.q1\.eu", "policy"))
    set_managed("off")
    assert managed() == [("on", "warehouse"), ("off", "namespace")]
    set_managed("")
    assert managed() == [("on", "warehouse")] * 2
    page.goto(scope_path(rest.warehouse, tab="policy"))
    set_managed("")
    assert managed() == [("off", "default")] * 2


def test_grants_are_given_and_revoked_within_the_users_own_scope(console_server, open_console, rest):
    lead, auditor, guest = (make_user(console_server) for _ in range(3))
    warehouse = rest.warehouse
    rest.create_namespace("db", "<b>*")
    assert grant(console_server, "admin", f"{warehouse}/db", user=lead.name) == 200

    def share(user):
        press(page, "button", "Share")
        dialog(page).get_by_label("With a").select_option("user")
        fill(page, "Name", user.name)
        covers = dialog(page).get_by_label("Covers").locator("option").all_text_contents()
        submit(page, "Grant")
        return covers

    def granted(user):
        _, listed = admin_call(console_server, "GET", "grants", user=user.name)
        return [(row["level"], row["target"]) for row in listed["grants"]]

    page = open_console(console_server, scope_path(warehouse))
    press(page, "link", "Access")
    assert share(auditor) == [f"All tables of the warehouse {warehouse}"]
    assert granted(auditor) == [("read", warehouse)]
    expect(page.get_by_role("button", name="Revoke")).to_have_count(2)

    page = open_console(console_server, scope_path(warehouse, "db.<b>*", "access"), lead)
    page.wait_for_load_state("networkidle")
    assert share(guest) == ["All tables of the namespace <b>*", "All tables of the namespace db"]
    target = rf"{warehouse}/db.<b>\*.*"
    assert granted(guest) == [("read", target)]
    expect(page.get_by_role("button", name="Revoke")).to_have_count(2)
    assert [f"{auditor.name} user", "read", warehouse, ""] in cells(page, "Grants")
    check_page(page, "catalog-grants")
    press(page, "button", f"Revoke {target} from {guest.name}")
    submit(page, "Revoke")
    assert granted(guest) == []


def walk(page, role):
    """Opens each table page that a link leads to. Returns the names of the buttons that change something, by page."""
    pending, found = ["/tables"], {}
    while pending:
        path = pending.pop()
        if path in found:
            continue
        page.goto(path, wait_until="networkidle")
        settle(page)
        main = page.get_by_role("main")
        assert not re.search("denied|needs the right", main.inner_text(), re.IGNORECASE), path
        assert (main.get_by_role("alert").count(), main.get_by_role("region").count() > 0) == (0, True), path
        found[path] = set(main.get_by_role("button").all_inner_texts()) - {"", "Open", "Show"}
        links = main.locator("a[href^='/tables']").evaluate_all("(links) => links.map((a) => a.getAttribute('href'))")
        pending += links
        if "table=" not in path:
            screenshots(page, f"catalog-{role}-{len(found)}")
    return found


@pytest.mark.parametrize("level", ["admin", "read"])
def test_a_grant_on_one_namespace_leads_to_no_dead_end(console_server, open_console, rest, level):
    """The namespace is nested, below one that has another team's table and view."""
    warehouse, user = rest.warehouse, make_user(console_server)
    rest.create_namespace("db", "ours")
    rest.create_namespace("theirs")
    rest.create_table("secret")
    create_view(rest, "secret_view")
    create_view(rest, "v", "db%1Fours")
    rows = pyarrow.table({"id": [1]})
    table = pyiceberg_catalog(console_server, warehouse).create_table("db.ours.t", rows.schema)
    table.append(rows)
    table.append(rows)
    assert grant(console_server, level, f"{warehouse}/db.ours.*", user=user.name) == 200

    found = walk(open_console(console_server, None, user), level)
    assert not re.search("secret|theirs", " ".join(found))
    above = [found[scope_path(warehouse)], found[scope_path(warehouse, "db")]]
    assert above == [set(), set()] and any("view=" in path for path in found)
    offered = set().union(*found.values())
    managing = {"Create namespace", "Drop namespace", "Edit policy", "Share", "Rename", "Drop table", "Drop view"}
    ids = {str(snapshot.snapshot_id) for snapshot in table.snapshots()}
    assert managing <= offered if level == "admin" else offered == ids


def test_a_grant_on_one_table_links_no_other_table_or_view(console_server, open_console, rest):
    user = make_user(console_server)
    for name in ("ours", "theirs"):
        rest.create_table(name)
        create_view(rest, f"{name}_view")
    for name in ("ours", "ours_view"):
        assert grant(console_server, "read", f"{rest.warehouse}/db.{name}", user=user.name) == 200
    page = open_console(console_server, scope_path(rest.warehouse, "db"), user)
    expect(rows_of(page, "Tables")).to_contain_text(["Unknown", "Not shared"])
    expect(region(page, "Tables").get_by_role("link")).to_have_text([f"ours in {rest.warehouse}/db"])
    expect(region(page, "Views").get_by_role("link")).to_have_text(["ours_view"])


def test_an_analyst_finds_a_table_and_queries_it_from_duckdb(console_server, open_console, rest):
    team_table(console_server, rest.warehouse)
    rest.create_namespace("payroll")
    own_keys = allow("iam:*AccessKey*", "arn:aws:iam::000000000000:user/${aws:username}")
    for rights, links in (([own_keys], 1), (None, 0)):
        analyst = make_user(console_server, rights)
        assert grant(console_server, "read", f"{rest.warehouse}/db", user=analyst.name) == 200
        page = open_console(console_server, "/tables", analyst)
        type_into(page, "Search tables", "orders")
        page.get_by_role("link", name=f"orders in {rest.warehouse}/db").click()
        press(page, "link", "Connect")
        page.get_by_role("tab", name="DuckDB").click()
        code = copied(page, "DuckDB settings") + copied(page, "DuckDB query")
        assert len(run_duckdb(code, analyst)) == 10
        expect(region(page, "Connect an engine").get_by_role("link", name="My keys")).to_have_count(links)


def test_an_endless_list_stops_until_the_user_asks_for_more(console_server, open_console, rest):
    pages = []

    def endless(route):
        pages.append(route.request.url)
        identifiers = [{"name": f"t{len(pages)}_{number}"} for number in range(1000)]
        route.fulfill(body=json.dumps({"identifiers": identifiers, "next-page-token": str(len(pages))}))

    page = open_console(console_server, None)
    page.route("**/namespaces/db/tables?*", endless)
    page.goto(scope_path(rest.warehouse, "db"))
    expect(region(page, "Tables")).to_contain_text("stop after 10,000")
    assert len(pages) == 10
    button(page, "List more tables").click()
    expect(region(page, "Tables")).to_contain_text("stop after 20,000")
    type_into(page, "Search the namespace", "t20_999")
    expect(rows_of(page, "Tables")).to_have_count(1)
    assert [url.rpartition("=")[2] for url in pages] == ["", *map(str, range(1, 20))]


def test_a_teams_tables_are_found_behind_many_pages_of_other_tables(console_server, open_console, rest):
    lead, pages = make_user(console_server), []
    rest.create_table("t")
    assert grant(console_server, "admin", f"{rest.warehouse}/db", user=lead.name) == 200

    def filtered(route):
        pages.append(route.request.url)
        route.fulfill(json={"tables": [], "next": str(len(pages))})

    page = open_console(console_server, None, lead)
    page.route(re.compile(r"/admin/v1/tables(\?|$)"), filtered)
    page.goto("/tables")
    expect(region(page, "Tables").get_by_role("link")).to_have_text([f"t in {rest.warehouse}/db"])
    assert len(pages) == 40
