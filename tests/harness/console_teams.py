"""The everyday work of a team's administrator in the console."""

from typing import Any

from playwright.sync_api import Page, expect

from harness import catalog
from harness.console import check_page, screenshots, settle
from harness.console_buckets import button, dialog, submit
from harness.console_tables import rows_of
from harness.identities import Identity


def work_in_console(page: Page, table: Any, reader: Identity) -> None:
    """Reads a `team_table`, rolls it back, compacts it, and shares it with `reader` for a moment."""
    def open_link(name: str) -> None:
        page.get_by_role("link", name=name, exact=True).first.click()

    def is_shared() -> bool:
        return bool(catalog.Rest(reader.server, table.warehouse, reader).send("GET", catalog.table_path(table.name)).ok)

    settle(page)
    screenshots(page, "team-overview")
    open_link("Tables")
    page.get_by_role("link", name=f"{table.name} in {table.warehouse}/db").click()
    open_link("Rows")
    expect(rows_of(page, "Rows")).to_have_count(31)

    first = table.metadata["snapshots"][0]["snapshot-id"]
    open_link("Snapshots")
    button(page, f"Roll back: snapshot {first}").click()
    submit(page, "Roll back")
    assert table.refresh().metadata["current-snapshot-id"] == first
    button(page, "Compact now").click()
    expect(page.get_by_role("status").filter(has_text="Compaction finished")).to_contain_text("3 files into 1.")

    open_link("Access")
    button(page, "Share").click()
    dialog(page).get_by_label("With a").select_option("user")
    dialog(page).get_by_role("textbox", name="Name").fill(reader.name)
    screenshots(page, "team-share")
    submit(page, "Grant")
    expect(rows_of(page, "Grants").filter(has_text=reader.name)).to_contain_text(table.full_name)
    check_page(page, "team-access")
    assert is_shared()
    button(page, f"Revoke {table.full_name} from {reader.name}").click()
    submit(page, "Revoke")
    assert not is_shared()
