"""The bucket pages offer each user what the user may do, and lead from a closed folder to the open ones."""

from playwright.sync_api import expect

from harness.console import check_page, press, settle
from harness.console_buckets import button, dialog, listed_names, make_bucket, panel, table, visit
from harness.identities import allow, deny, make_user, unique
from harness.teams import grant


def expect_controls(page, role, names):
    """Exactly these controls, by their labels."""
    controls = page.get_by_role("main").get_by_role(role)
    expect(controls).to_have_count(len(names))
    assert controls.evaluate_all("(all) => all.map((each) => each.ariaLabel ?? each.innerText)") == names


def test_a_reader_of_some_folders_is_led_to_them_and_is_offered_no_change(console_server, open_console):
    name = unique("ann")
    _, bucket = make_bucket(console_server, {"raw/eu/a": b"a", "raw/eu/hidden": b"h", "raw/us/b": b"b"})
    arn = f"arn:aws:s3:::{bucket}"
    user = make_user(console_server, [
        allow("s3:ListBucket", arn, Condition={"StringLike": {"s3:prefix": "home/${aws:username}/*"}}),
        allow("s3:GetObject", [f"{arn}/home/${{aws:username}}/*", f"{arn}/unlisted/*"]),
        deny("s3:GetObject", f"{arn}/raw/eu/hidden")], name)
    assert grant(console_server, "read", f"s3://{bucket}/raw/eu/", user=name) == 200
    page = open_console(console_server, "/buckets", user)
    press(page, "link", bucket)
    expect(table(page, "Your folders").get_by_role("link")).to_have_text([f"home/{name}/", "raw/eu/"])
    check_page(page, "own-folders")

    press(page, "link", "raw/eu/")
    expect(listed_names(page)).to_have_text(["a", "hidden"])
    expect(table(page, "Objects").get_by_role("link")).to_have_count(2)
    press(page, "checkbox", "Select a", key="Space")
    expect_controls(page, "button", ["Copy S3 path", "Download as ZIP", "Refresh", "Share a"])
    expect(page.get_by_label("Show versions")).to_have_count(0)
    expect(page.get_by_role("navigation", name="Bucket", exact=True)).to_have_text("ObjectsSettings")
    press(page, "link", "Settings")
    expect(page.get_by_role("main").locator("h2")).to_have_text(["Delta protection"])
    settle(page)
    expect_controls(page, "button", [])


def test_a_teams_administrator_is_led_from_the_bucket_to_its_tables(console_server, open_console):
    _, bucket = make_bucket(console_server)
    user = make_user(console_server)
    assert grant(console_server, "admin", bucket, user=user.name) == 200
    page = open_console(console_server, f"/buckets/{bucket}", user)
    tables = page.get_by_role("link", name="Open the tables of this bucket")
    expect(tables).to_have_attribute("href", f"/tables?warehouse={bucket}")
    expect_controls(page, "button", ["Copy S3 path"])
    check_page(page, "tables-only")
    press(page, "link", "Settings")
    expect(panel(page, "Quota")).to_contain_text("No quota")
    expect(button(page, "Edit quota")).to_have_count(0)
    expect(page.get_by_text("Access denied")).to_have_count(0)


def test_a_right_to_some_names_offers_to_create_a_bucket_and_to_copy_into_it(console_server, open_console):
    _, bucket = make_bucket(console_server, {"a": b"a"})
    user = make_user(console_server, [allow("s3:*", "arn:aws:s3:::own-*"),
                                      allow(["s3:GetObject", "s3:ListBucket"], f"arn:aws:s3:::{bucket}*")])
    user.s3.create_bucket(Bucket=unique("own"))
    page = open_console(console_server, "/buckets", user)
    button(page, "Create bucket").click()
    name, create = dialog(page).get_by_label("Name", exact=True), button(dialog(page), "Create")
    name.fill("other")
    expect(dialog(page)).to_contain_text("only certain bucket names")
    expect(create).to_be_disabled()
    name.fill(own := unique("own"))
    create.click()
    expect(page.locator("h1")).to_have_text(own)
    visit(page, f"/buckets/{bucket}")
    press(page, "checkbox", "Select a", key="Space")
    expect(page.get_by_role("group", name="Selection").get_by_role("button")).to_have_text(["Download as ZIP", "Copy"])
