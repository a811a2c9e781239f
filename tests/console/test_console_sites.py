"""The console's Sites page, with real sites, targets and imports."""

import os
import re

from playwright.sync_api import expect

from harness.bucket_replication import Link
from harness.console import check_page, press, type_into
from harness.console_buckets import button, drop, object_path, visit
from harness.console_client import ConsoleClient
from harness.console_tables import table_path
from harness.identities import allow, make_user
from harness.imports import Migration
from harness.lifecycle_rules import put_rules, rule
from harness.site_tables import create_table, create_warehouse
from harness.sites import Site

READ_ONLY = "read-only replica. Make changes at site east"
MANAGED = "Site east manages users, keys and policies"


def row_of(page, table, text):
    return page.get_by_role("table", name=table, exact=True).get_by_role("row").filter(has_text=text)


def test_without_sites_the_page_names_the_commands(open_console, console_server):
    page = open_console(console_server, "/identity")
    press(page, "link", "Sites")
    expect(page.get_by_role("group", name="command")).to_contain_text("firn site add west --url")
    expect(page.get_by_role("region", name="Replication targets")).to_contain_text("firn replication-target add")
    expect(page.get_by_role("region", name="Import")).to_contain_text("firn import")
    check_page(page, "sites-empty")

    limited = open_console(console_server, "/sites", make_user(console_server, allow("firn:GetImport")))
    expect(limited.get_by_role("main")).to_contain_text("firn:GetSiteStatus")
    expect(limited.get_by_role("region", name="Replication targets")).to_contain_text("firn:ListReplicationTargets")
    expect(limited.get_by_role("region", name="Import")).to_contain_text("No import has run")


def refresh(page):
    """The page also reloads its data when its tab becomes visible, which is sooner than the next poll."""
    page.evaluate("document.dispatchEvent(new Event('visibilitychange', {bubbles: true}))")


def make_sites(make_server):
    return (Site(name, make_server(name).with_console().start()) for name in ("east", "west"))


def test_a_replica_syncs_falls_behind_and_loses_contact(open_console, make_server):
    east, west = make_sites(make_server)
    for name in ("lake", *(f"logs-{number}" for number in range(8))):
        east.s3.create_bucket(Bucket=name)
    east.s3.put_object(Bucket="lake", Key="first", Body=os.urandom(4 << 20))
    east.add(west, "--bandwidth", "16KiB")
    page = open_console(east.server, "/sites")
    lake = row_of(page, "Replicas", "lake")
    expect(lake).to_contain_text(re.compile(r"Syncing.*0 of 1 version, .* of 4 MiB"))
    expect(lake.get_by_role("progressbar", name="Sync of lake to west")).to_be_visible()
    expect(row_of(page, "Sites", "east")).to_contain_text(re.compile("Home.*Writer of 9 buckets.*This site"))
    expect(row_of(page, "Sites", "west")).to_contain_text(re.compile("Replica of 9 buckets.*Reachable"))
    check_page(page, "sites-syncing")

    west.firn.json("site", "set", "west", "--bandwidth", "0")
    east.settle()
    refresh(page)
    expect(page.get_by_text("All bucket replicas are in sync.")).to_be_visible()
    type_into(page, "Filter replicas", "lake")
    expect(page.get_by_role("table", name="Replicas").get_by_role("row")).to_have_count(2)

    west.firn.json("site", "set", "west", "--bandwidth", "16KiB")
    west.server.stop()
    for key in ("a", "b"):
        east.s3.put_object(Bucket="lake", Key=key, Body=os.urandom(4 << 20))
    refresh(page)
    expect(lake).to_contain_text(re.compile(r"Unknown since \d{4}-\d\d-\d\d \d\d:\d\d:\d\d"))
    expect(lake).to_contain_text(re.compile(r"(At most|A pending sync and) \d+ changes, "))
    expect(row_of(page, "Sites", "west")).to_contain_text("No contact")
    expect(page.get_by_text("No contact with 1 site.")).to_be_visible()
    check_page(page, "sites-unreachable")
    visit(page, "/")
    expect(page.get_by_role("region", name="Sites")).to_contain_text("No contact with 1 site.")
    expect(row_of(page, "Sites", "west")).to_contain_text(re.compile("Replica of 9 buckets.*No contact"))
    check_page(page, "overview-sites")
    press(page, "link", "All replicas")
    type_into(page, "Filter replicas", "lake")

    west.server.start()
    refresh(page)
    expect(lake).to_contain_text(re.compile(r"Behind2 changes, 8 MiB, .*\d s"))


def test_a_long_reason_does_not_break_the_names_beside_it(open_console, console_server):
    replica = {"site": "west", "state": "stalled", "problem": "The master key is missing. " * 12, "lag_changes": None}
    bucket = {"name": "customer-events", "writer": "east", "replicas": [replica]}
    site = {"name": "east", "url": "", "reachable": True, "all_buckets": True}
    status = {"site": "east", "sites": [site], "buckets": [bucket], "identities": [], "not_replicated": []}
    page = open_console(console_server, path=None)
    page.route("**/admin/v1/sites", lambda route: route.fulfill(json=status))
    page.goto("/sites")
    name = row_of(page, "Replicas", "Stalled").get_by_text("customer-events")
    assert name.evaluate("(name) => name.getClientRects().length") == 1
    check_page(page, "sites-stalled")


def expect_disabled(page, path, reason, *labels):
    """The page gives the reason, and its buttons with these labels open nothing."""
    visit(page, path)
    expect(page.get_by_role("status").filter(has_text=reason)).to_be_visible()
    for label in labels:
        expect(button(page, label)).to_be_disabled()
        expect(button(page, label)).to_have_attribute("title", re.compile(reason))
        button(page, label).press("Enter")
    expect(page.get_by_role("dialog")).to_have_count(0)


def test_a_replica_disables_what_only_the_writer_can_do(open_console, make_server, monkeypatch, tmp_path):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    east, west = make_sites(make_server)
    create_warehouse(east)
    roll_back = f"Roll back: snapshot {create_table(east, 'events', 2).snapshots()[0].snapshot_id}"
    east.s3.put_bucket_versioning(Bucket="lake", VersioningConfiguration={"Status": "Enabled"})
    east.s3.put_object(Bucket="lake", Key="a.txt", Body=b"a")
    put_rules(east.s3, "lake", rule("old", "old/", Expiration={"Days": 90}))
    user = make_user(east.server, allow("s3:*"))
    east.add(west)
    east.settle()
    page = open_console(west.server)
    site = page.get_by_role("group", name="This site")
    expect(site).to_have_text("Site westReplica")

    expect_disabled(page, "/buckets", "Create buckets at site east", "Create bucket")
    expect_disabled(page, "/buckets/lake", READ_ONLY, "Upload files", "Upload folder", "New folder", "Delete a.txt")
    expect(button(page, "Share a.txt")).to_be_enabled()
    check_page(page, "replica-bucket")
    (tmp_path / "b.txt").write_text("b")
    drop(page, [tmp_path / "b.txt"], hint="Cannot upload.")
    expect(page.get_by_text("Nothing was uploaded.")).to_be_visible()
    expect_disabled(page, object_path("lake", "a.txt"), READ_ONLY, "Delete", "Edit tags")
    expect_disabled(page, "/buckets/lake/settings", READ_ONLY, "Edit quota", "Add anonymous access", "Delete bucket")
    expect_disabled(page, "/buckets/lake/lifecycle", READ_ONLY, "Add rule", "Edit old", "Remove old")
    expect(button(page, "Check rules")).to_be_enabled()
    expect_disabled(page, table_path("lake/db.events", "maintenance"), READ_ONLY, "Compact now", "Edit policy")
    expect_disabled(page, table_path("lake/db.events", "snapshots"), READ_ONLY, "Expire snapshots", roll_back)
    expect_disabled(page, "/identity/users", MANAGED, "Add user")
    expect_disabled(page, f"/identity/users?name={user.name}", MANAGED, f"Remove {user.name}", "Create key")
    expect_disabled(page, "/identity/policies", MANAGED, "Add policy")
    visit(page, "/tiers")
    expect(button(page, "Add tier")).to_be_enabled()

    limited = open_console(west.server, user=user)
    expect_disabled(limited, "/buckets/lake", READ_ONLY, "Upload files")
    expect(limited.get_by_role("group", name="This site")).to_have_count(0)

    visit(page, "/buckets/lake")
    east.firn.json("site", "switchover", "west")
    refresh(page)
    expect(button(page, "Upload files")).to_be_enabled()
    expect(site).to_have_text("Site westWriter")


def test_a_site_with_a_bucket_list_has_its_own_buckets_and_users(make_server):
    east, west = make_sites(make_server)
    east.s3.create_bucket(Bucket="lake")
    east.add(west, "--bucket", "lake")
    east.settle()
    west.s3.create_bucket(Bucket="own")
    assert ConsoleClient(west.server).get("/console/v1/writers").status_code == 401
    client = ConsoleClient(west.server).sign_in()
    for bucket, writer in (("lake", "east"), ("own", ""), ("missing", ""), ("Not a name", "")):
        writers = client.get("/console/v1/writers", params={"bucket": bucket}).json()
        assert writers == {"bucket": writer, "new_buckets": "", "identities": ""}


def test_a_site_that_writes_some_buckets_decides_for_each(open_console, make_server):
    east, west = make_sites(make_server)
    for name in ("lake", "logs"):
        east.s3.create_bucket(Bucket=name)
    east.add(west)
    east.settle()
    east.firn.json("site", "switchover", "west", "--bucket", "logs")
    page = open_console(west.server)
    expect(page.get_by_role("group", name="This site")).to_have_text("Site westWriter of 1 bucket, replica of 1")
    expect_disabled(page, "/buckets/lake", READ_ONLY, "New folder")
    with page.expect_response("**/writers?bucket=logs"):
        visit(page, "/buckets/logs")
    press(page, "button", "New folder")
    expect(page.get_by_role("dialog")).to_be_visible()

    # While the console does not know the writer, the server's error names it. The root lacks no right.
    page.route("**/console/v1/writers*", lambda route: route.abort())
    page.goto("/identity/users")
    page.get_by_role("button", name="Add user").click()
    page.get_by_role("textbox", name="Name").fill("ann")
    page.keyboard.press("Enter")
    expect(page.get_by_role("dialog")).to_contain_text(MANAGED)


def test_a_running_import_and_a_stalled_target(open_console, make_server):
    server, remote = make_server("local").with_console().start(), make_server("remote").start()
    link = Link(server, remote).configure()
    move = Migration(remote, server).create()
    move.put("large", os.urandom(4 << 20))
    command = move.firn.start(*move.words("--bandwidth", "16KiB"))
    try:
        page = open_console(server, "/sites")
        imported = row_of(page, "Imported buckets", move.bucket)
        expect(imported).to_contain_text("Copying")
        expect(imported.get_by_role("progressbar")).to_be_visible()
        expect(row_of(page, "Targets", link.name)).to_contain_text(re.compile(f"{link.bucket}In syncNone"))
        move.firn.json("import", "--cancel")
    finally:
        command.kill()
        command.communicate()

    remote.stop()
    link.put("key")
    link.wait_for(lambda row: row["last_error"])
    refresh(page)
    expect(row_of(page, "Targets", link.name)).to_contain_text(re.compile(r"Stalled.+1 change, "))
    expect(page.get_by_role("region", name="Import")).to_contain_text("Cancelled")
    expect(imported.get_by_role("progressbar")).to_have_count(0)
    check_page(page, "sites-targets")
