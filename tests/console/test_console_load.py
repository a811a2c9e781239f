"""The console's Load page."""

from playwright.sync_api import expect

from harness.console import check_page, press
from harness.firn import Firn
from harness.identities import allow, make_user


def test_the_page_shows_a_busy_key_and_limits_it(make_server, open_console):
    server = make_server().with_console().start()
    user, firn = make_user(server, allow("s3:*"), name="etl"), Firn(server)
    page = open_console(server)
    press(page, "link", "Load")
    busiest, limits = page.get_by_role("region", name="Busiest clients"), page.get_by_role("region", name="Limits")
    expect(busiest).to_contain_text("REQUESTS", ignore_case=True)
    user.s3.list_objects_v2(Bucket=server.add_bucket("lake"))
    expect(busiest).to_contain_text(f"etl{user.access_key}lakeListObjectsV2")

    press(page, "button", "Add limit")
    page.get_by_label("Kind").select_option("user")
    page.get_by_label("Name").fill("etl")
    page.get_by_label("MiB a second").fill("1.5")
    press(page, "button", "Save")
    expect(limits).to_contain_text("useretl–1.5 MiB/s")
    check_page(page, "load")
    press(page, "button", "Change")
    page.get_by_label("Requests a second").fill("20")
    press(page, "button", "Save")
    expect(limits).to_contain_text("20/s")
    [limit] = firn.json("limit", "list")["limits"]
    assert (limit["name"], limit["requests_per_second"], limit["bytes_per_second"]) == ("etl", 20, 3 << 19)

    press(page, "button", "Add limit")
    page.get_by_label("Kind").select_option("user")
    page.get_by_label("Name").fill("etl")
    page.get_by_label("Requests a second").fill("30")
    press(page, "button", "Save")
    expect(limits).to_contain_text("useretl30/s1.5 MiB/s")

    viewer = open_console(server, "/load", make_user(server, allow("firn:ListLimits")))
    expect(viewer.get_by_role("region", name="Limits")).to_contain_text("etl")
    expect(viewer.get_by_role("main").get_by_role("button")).to_have_count(0)

    press(page, "button", "Remove")
    page.get_by_role("dialog").get_by_role("button", name="Remove").click()
    expect(limits).to_contain_text("No bucket, group or user has a limit.")
    assert firn.json("limit", "list")["limits"] == []
