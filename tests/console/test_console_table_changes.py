"""Rollback, snapshot expiry and the trash on a table's page, and what a limited user sees there."""

import re
import uuid

import pytest
from playwright.sync_api import expect

from harness.catalog import Rest
from harness.console import check_page, press, settle, type_into
from harness.console_buckets import button, dialog, submit
from harness.console_tables import region, rows_of, table_path
from harness.console_teams import work_in_console
from harness.identities import allow, deny, make_user
from harness.table_admin import TableAdmin
from harness.table_rights import READ, table_rights
from harness.table_writer import TableWriter
from harness.teams import grant, team_table
from harness.timed_table import AT, DAY, TimedTable, now

# JavaScript's numbers cannot tell these apart.
IDS = [2**63 - 3, 2**63 - 2, 2**63 - 1]


@pytest.fixture
def table(console_server):
    """Each of three snapshots replaces the only row."""
    name = f"w-{uuid.uuid4().hex[:12]}"
    console_server.client().create_bucket(Bucket=name)
    Rest(console_server, name).create_namespace("db")
    writer, previous = TableWriter(console_server, name).create(), []
    for number, snapshot_id in enumerate(IDS):
        files = [writer.data_file([{"id": number}])]
        writer.commit(files, previous, snapshot_id=snapshot_id)
        previous = files
    return writer.refresh()


def head(table):
    return table.refresh().metadata["current-snapshot-id"]


def result(page, title):
    return page.get_by_role("status").filter(has_text=title)


def tabs(page):
    return page.get_by_role("navigation", name="Parts of the table").get_by_role("link")


def test_a_rollback_keeps_the_branchs_retention_and_can_be_undone(console_server, open_console, table):
    main = {"type": "branch", "snapshot-id": IDS[2], "min-snapshots-to-keep": 7, "max-snapshot-age-ms": 2**63 - 1}
    table.update({"action": "set-snapshot-ref", "ref-name": "main"} | main)
    page = open_console(console_server, table_path(table.full_name, "snapshots"))
    press(page, "button", f"Roll back: snapshot {IDS[0]}")
    expect(dialog(page)).to_contain_text("This undoes 2 commits.")
    check_page(page, "table-rollback")
    submit(page, "Roll back")
    assert table.refresh().metadata["refs"]["main"] == main | {"snapshot-id": IDS[0]}
    expect(rows_of(page, "Snapshots").last).to_contain_text("branch main")
    press(page, "link", "Rows")
    expect(rows_of(page, "Rows")).to_have_text(["0nullnull"])

    table.append([{"id": 9}])
    page.goto(table_path(table.full_name, "snapshots"))
    expect(rows_of(page, "Snapshots")).to_have_count(4)
    expect(page.get_by_role("button", name="Roll back")).to_have_count(3)
    press(page, "button", f"Roll back: snapshot {IDS[2]}")
    expect(dialog(page)).to_contain_text("This undoes 1 commit, and restores 2 commits.")
    submit(page, "Roll back")
    assert head(table) == IDS[2]


def test_a_rollback_without_a_response_may_have_happened(console_server, open_console, table):
    def lose_response(route):
        route.fetch()
        route.abort()

    page = open_console(console_server, table_path(table.full_name, "snapshots"))
    press(page, "button", f"Roll back: snapshot {IDS[1]}")
    page.route("**/_iceberg/**/tables/t", lose_response, times=1)
    press(page, button(dialog(page), "Roll back"))
    expect(dialog(page).get_by_role("alert")).to_contain_text("The rollback may have happened")
    assert head(table) == IDS[1]


def test_a_rollback_does_not_undo_a_commit_that_the_user_has_not_seen(console_server, open_console, table):
    page = open_console(console_server, table_path(table.full_name, "snapshots"))
    press(page, "button", f"Roll back: snapshot {IDS[1]}")
    unseen = table.append([{"id": 9}])
    for _ in range(2):  # The page reloads the table after the first attempt.
        with page.expect_response(lambda response: response.status == 409):
            press(page, button(dialog(page), "Roll back"))
        expect(dialog(page).get_by_role("alert")).to_contain_text("The table changed meanwhile")
    assert head(table) == unseen


def test_expiry_is_previewed_and_its_files_are_restored_or_deleted(console_server, open_console, table):
    admin = TableAdmin(console_server)
    page = open_console(console_server, table_path(table.full_name, "snapshots"))

    def preview(older_than, keep):
        type_into(page, "Older than", older_than)
        type_into(page, "Snapshots to keep", keep)
        press(page, button(dialog(page), "Preview"))

    press(page, "button", "Expire snapshots")
    preview("7", "")
    expect(dialog(page).get_by_role("alert")).to_contain_text("Older than")
    preview("", "")
    expect(dialog(page)).to_contain_text("No snapshot or ref has expired.")
    preview("0s", "1")
    expect(dialog(page)).to_contain_text("Would remove 2 snapshots")
    preview("0s", "2")  # Other options need their own preview.
    expect(dialog(page)).to_contain_text("Would remove 1 snapshot")
    check_page(page, "table-expiry")
    assert len(table.refresh().metadata["snapshots"]) == 3
    submit(page, "Expire")
    expect(result(page, "Snapshot expiry finished")).to_contain_text("Removed 1 snapshot")
    expect(rows_of(page, "Snapshots")).to_have_count(2)

    press(page, "link", "Maintenance")
    trash, files = region(page, "Trash"), admin.trash(table.full_name)["files"]
    expect(trash).to_contain_text(f"{files} files")
    check_page(page, "table-trash")
    press(page, "button", "Restore files")
    submit(page, "Restore")
    expect(result(page, "Trash restore finished")).to_contain_text(f"Restored {files} files")
    expect(trash).to_contain_text("The trash is empty.")

    files = admin.expire(table.full_name, older_than="0s")["counts"]["files_trashed"]
    page.reload()
    press(page, "button", "Empty trash")
    expect(button(dialog(page), "Delete files")).to_be_disabled()
    type_into(page, "Type t to confirm", "t")
    submit(page, "Delete files")
    expect(result(page, "Trash emptying finished")).to_contain_text(f"Deleted {files} files")
    assert admin.trash(table.full_name)["files"] == 0
    assert [row["id"] for row in table.rows()] == [2]


def test_a_limited_user_is_offered_only_what_it_may_read(console_server, open_console, table):
    def check(rights, offered):
        page = open_console(console_server, table_path(table.full_name), make_user(console_server, rights))
        expect(tabs(page)).to_have_text(offered)
        for name in offered:
            tabs(page).get_by_text(name).click()
            expect(tabs(page).get_by_text(name)).to_have_attribute("aria-current", "page")
            settle(page)
            expect(page.get_by_role("main")).not_to_contain_text(re.compile("denied|needs the right", re.IGNORECASE))
        return page

    page = check([allow("firn:GetTable")], ["Maintenance"])
    expect(page.get_by_role("heading", level=2)).to_have_text(["Schedule", "Holds", "Trash", "Row retention", "Policy"])

    reader = table_rights(table.warehouse, action=READ)
    metadata = ["Schema", "Partitions", "Snapshots", "Properties", "Connect"]
    page = check([*reader, deny("s3tables:GetTableData")], ["Summary", *metadata])
    for tab, right in (("rows", "s3tables:GetTableData"), ("maintenance", "firn:GetTable")):
        page.goto(table_path(table.full_name, tab))
        expect(page.get_by_role("main")).to_contain_text(f"needs the right {right}.")

    page = check(reader, ["Summary", "Rows", *metadata])
    press(page, "link", "Rows")
    expect(rows_of(page, "Rows")).to_have_text(["2nullnull"])
    press(page, "link", "Snapshots")
    expect(button(page, "Expire snapshots")).to_have_count(0)
    expect(rows_of(page, "Snapshots")).to_have_count(3)
    expect(page.get_by_role("button", name="Roll back")).to_have_count(0)


def test_a_teams_administrator_works_on_its_table(console_server, open_console, table):
    lead, other = make_user(console_server), make_user(console_server)
    assert grant(console_server, "admin", table.warehouse, user=lead.name) == 200
    work_in_console(open_console(console_server, "/", lead), team_table(console_server, table.warehouse), other)


def test_a_compaction_that_waits_is_shown_as_waiting(console_server, open_console, table):
    admin = TableAdmin(console_server)
    admin.hold(table.full_name, "2h", "nightly")
    admin.policy(table.full_name, min_input_files=2)
    table.append([{"id": 3}])
    page = open_console(console_server, table_path(table.full_name, "maintenance"))
    health = page.get_by_role("group", name="Health")
    expect(health).to_have_text("Compaction waiting Waiting for the end of a requested hold (nightly).")

    running = {"job": "compact", "progress": {"done": 0, "total": 2, "unit": "files"}, "waiting_for": "a writer"}
    shown = admin.show(table.full_name) | {"running": running}
    page.route("**/tables/show*", lambda route: route.fulfill(json=shown))
    page.reload()
    expect(health).to_have_text("Compaction waiting Waiting for a writer.")
    expect(rows_of(page, "Schedule").first).not_to_contain_text("Running")
    expect(page.get_by_text("Compaction is running")).to_have_count(0)


def test_holds_are_listed_and_a_purged_table_comes_back(console_server, open_console, table):
    TableAdmin(console_server).hold(table.full_name, "2h", "<b>nightly</b>")
    page = open_console(console_server, table_path(table.full_name, "maintenance"))
    expect(rows_of(page, "Holds").first).to_contain_text("requested hold (<b>nightly</b>)")
    table.rest.ok("DELETE", "namespaces/db/tables/t?purgeRequested=true")
    page = open_console(console_server, f"/tables?warehouse={table.warehouse}")
    press(page, "button", f"Undrop {table.full_name}")
    check_page(page, "table-undrop")
    submit(page, "Undrop")
    expect(rows_of(page, "Recently dropped")).to_have_count(0)
    assert head(table) == IDS[2]


def test_row_retention_is_set_after_a_preview(console_server, table, open_console):
    timed, admin = TimedTable(console_server, table.warehouse, "timed"), TableAdmin(console_server)
    timed.create_timed((AT, "day")).append([{"id": days, "at": now() - days * DAY} for days in (1, 40, 50)])

    def age():
        return admin.policy(timed.full_name)["policy"]["retain_rows"]["value"]

    page = open_console(console_server, table_path(timed.full_name, "maintenance"))
    press(page, "button", "Set row retention")
    for text, expected in (("30", "Keep rows for must be"), ("30d", "removes 2 rows"), ("45d", "removes 1 row")):
        type_into(page, "Keep rows for", text)
        press(page, "button", "Preview")
        expect(page.get_by_role("dialog")).to_contain_text(expected)
    expect(rows_of(page, "Partitions to remove")).to_have_count(1)
    check_page(page, "table-row-retention")
    assert age() == "off"
    press(page, "button", "Remove old rows from now on")
    expect(region(page, "Row retention")).to_contain_text("Rows are kept for 45d by at.")
    press(page, "button", "Turn off")
    page.get_by_role("dialog").get_by_role("button", name="Turn off").click()
    expect(region(page, "Row retention")).to_contain_text("Off.")
    assert age() == "off"
