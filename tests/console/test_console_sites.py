"""The console's Sites page, with real sites, targets and imports."""

import os
import re

from playwright.sync_api import expect

from harness.bucket_replication import Link
from harness.console import check_page, press, type_into
from harness.identities import allow, make_user
from harness.imports import Migration
from harness.sites import Site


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


def test_a_replica_syncs_falls_behind_and_loses_contact(open_console, make_server):
    east, west = (Site(name, make_server(name).with_console().start()) for name in ("east", "west"))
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
    expect(row_of(page, "Sites", "west")).to_contain_text("No contact")
    expect(page.get_by_text("No contact with 1 site.")).to_be_visible()
    check_page(page, "sites-unreachable")

    west.server.start()
    refresh(page)
    expect(lake).to_contain_text(re.compile(r"Behind2 changes, 8 MiB, .*\d s"))

    # At the replica, the root lacks no right: the error must name the site that manages users.
    replica = open_console(west.server, "/identity/users")
    replica.get_by_role("button", name="Add user").click()
    replica.get_by_role("textbox", name="Name").fill("ann")
    replica.keyboard.press("Enter")
    expect(replica.get_by_role("dialog")).to_contain_text("Site east manages users, keys and policies.")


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
