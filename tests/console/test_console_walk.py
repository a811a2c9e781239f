"""Every user has a way in: walks through the whole console in the production profile, as each kind of user."""

import types

import duckdb
import duckdb_ext
import pytest
from playwright.sync_api import expect

from harness import proxies
from harness.catalog import Rest
from harness.console import screenshots
from harness.console_buckets import button, dialog
from harness.console_tables import write_orders
from harness.console_walk import Walk
from harness.identities import allow, document, make_role, make_user, unique
from harness.own_network import in_new_process, loopback_only
from harness.production import NEIGHBOUR_BUCKET, ProductionSite

# The grants of each kind of user. {lake} is its team's warehouse, and {files} its team's bucket.
GRANTS = {
    "root": [],
    "administrator": [("admin", "{lake}"), ("admin", "s3://{files}/")],
    "namespace-administrator": [("admin", "{lake}/sales")],
    "reader": [("read", "{lake}/sales"), ("read", "s3://{files}/reports/")],
}


@pytest.fixture(scope="module", autouse=True)
def only_loopback():
    """For the site, the browser and DuckDB, which would otherwise fall back to AWS's endpoint."""
    proxies.install("haproxy")
    with loopback_only():
        yield


@pytest.fixture(scope="module")
def site(only_loopback, tmp_path_factory, private_ca):
    """The neighbour has a table, and its bucket is public."""
    site = ProductionSite(tmp_path_factory.mktemp("walk"), private_ca, flags=["--console-own-keys"]).with_console()
    try:
        site.start().add_neighbour(NEIGHBOUR_BUCKET)
        arn = f"arn:aws:s3:::{NEIGHBOUR_BUCKET}"
        public = allow(["s3:GetObject", "s3:ListBucket"], [arn, f"{arn}/*"], Principal="*")
        site.s3.put_bucket_policy(Bucket=NEIGHBOUR_BUCKET, Policy=document(public))
        yield site
    finally:
        site.close()


def make_team(site, kind):
    """A warehouse with a table, a view and an empty namespace, a bucket with objects, and a user of that kind."""
    lake, files = site.make_bucket(unique("lake")), site.make_bucket(unique("files"), managed=False)
    root = site.administrator
    server = types.SimpleNamespace(endpoint=root.endpoint, access_key=root.access_key, secret_key=root.secret_key)
    in_new_process(write_orders, server, lake, 2, 30)
    rest = Rest(site.administrator, lake)
    rest.ok("POST", "namespaces", {"namespace": ["sales", "drafts"]})
    schema = {"type": "struct", "schema-id": 0, "fields": [{"id": 1, "name": "n", "type": "long", "required": False}]}
    version = {"version-id": 1, "timestamp-ms": 1, "schema-id": 0, "summary": {}, "default-namespace": ["sales"],
               "representations": [{"type": "sql", "sql": "SELECT count(*) AS n FROM orders", "dialect": "spark"}]}
    rest.ok("POST", "namespaces/sales/views", {"name": "totals", "schema": schema, "view-version": version})
    for key in ("notes.txt", "reports/summary.txt", "reports/summary.txt", "reports/2026/march.txt"):
        site.s3.put_object(Bucket=files, Key=key, Body=b"figures")
    user = make_user(site.administrator, name=unique(kind))
    for level, target in GRANTS[kind]:
        site.grant(level, target.format(lake=lake, files=files), user)
    site.grant("read", f"{lake}/sales.orders")  # A grant for the team to revoke.
    return types.SimpleNamespace(lake=lake, files=files, user=user)


@pytest.mark.parametrize("kind", GRANTS)
def test_no_link_or_button_ends_in_a_denial_or_an_empty_page(site, open_console, kind):
    team = make_team(site, kind)
    make_role(site.administrator)
    walk = Walk(open_console(site.administrator, None, None if kind == "root" else team.user), kind, team.user.name)
    walk.explore()
    if kind != "root":  # The root lacks no right, and would remove what the other walks need.
        walk.submit_forms()
    print(walk.summary())
    assert not walk.dead_ends, "\n".join(walk.dead_ends.values())

    assert {"overview", "manual", "identity-my-keys", "tables-table-rows", "tables-table-connect"} <= set(walk.kinds)
    assert ("buckets-bucket-object-key" in walk.kinds) == (kind != "namespace-administrator")
    assert ("tables-table-access" in walk.kinds) == (kind != "reader")
    for page in (f"/buckets/{NEIGHBOUR_BUCKET}", f"/buckets/{team.lake}", "/identity/users", "/tiers"):
        assert (page in walk.offered) == (kind == "root"), page
    assert (("submitted", "My keys: Create key") in walk.pressed) == (kind != "root")
    assert (("buckets-bucket-prefix", ": Download as ZIP") in walk.pressed) == (kind != "namespace-administrator")
    walk.open("/")
    button(walk.page, "Theme: system").click()
    button(walk.page, "Sign out").click()
    expect(button(walk.page, "Sign in")).to_be_visible()


def test_an_analyst_finds_a_table_makes_a_key_and_queries_it_from_duckdb(site, open_console):
    team = make_team(site, "reader")
    page = open_console(site.administrator, signed_in=False)
    page.get_by_label("Access key").fill(team.user.access_key)
    page.get_by_label("Secret key").first.fill(team.user.secret_key)
    button(page, "Sign in").click()

    def follow(name, **options):
        page.get_by_role("link", name=name, **options).first.click()

    def shown(label):
        return page.get_by_role("group", name=label, exact=True).locator("pre").inner_text()

    follow(team.lake, exact=True)
    follow(f"orders in {team.lake}/sales")
    follow("Connect", exact=True)
    page.get_by_role("tab", name="DuckDB").click()
    settings, query = shown("DuckDB settings"), shown("DuckDB query")
    follow("My keys", exact=True)
    button(page, "Create key").click()
    dialog(page).get_by_label("Description").fill("DuckDB on my laptop")
    screenshots(page, "analyst-create-key")
    button(dialog(page), "Create").click()
    key, secret = shown("Access key"), shown("Secret key")
    button(dialog(page), "Done").click()
    expect(page.get_by_role("table", name="My keys")).to_contain_text("DuckDB on my laptop")
    screenshots(page, "analyst-keys")

    def run_query():
        with duckdb.connect(config={"extension_directory": duckdb_ext.get_extension_dir()}) as db:
            db.execute("set autoinstall_known_extensions = false; load httpfs; load parquet; load avro; load iceberg")
            db.execute(f"set ca_cert_file = '{site.authority.file}'")  # A public CA would not need this.
            db.execute(settings.replace("'KEY'", f"'{key}'").replace("'SECRET'", f"'{secret}'"))
            return db.execute(query).fetch_arrow_table()

    assert len(run_query()) == 10
    button(page, f"Remove {key}").click()
    button(dialog(page), "Remove").click()
    expect(page.get_by_text("No keys yet")).to_be_visible()
    with pytest.raises(duckdb.Error, match="Could not get token"):
        run_query()
