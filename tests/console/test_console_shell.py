"""The parts of the console around its pages: sign-in, navigation, themes, polling and the size of the first page."""

import pytest
from playwright.sync_api import expect

from harness.console import NARROW, check_accessibility, check_page, press, settle, tab_to, type_into
from harness.firn import Firn
from harness.identities import allow, make_user
from harness.ldap import PASSWORD, Slapd
from harness.oidc import Provider

FIRST_PAGE_BYTES_MAX = 500_000
SECTIONS = ["Buckets", "Tables", "Tiers", "Sites", "Manual", "Identity", "Overview"]


def heading(page):
    return page.get_by_role("heading", level=1)


def section_link(page, name):
    return page.get_by_role("navigation", name="Main").get_by_role("link", name=name)


def sign_in(page, access_key, secret_key):
    type_into(page, "Access key", access_key)
    type_into(page, "Secret key", secret_key)
    page.keyboard.press("Enter")


def test_sign_in_by_keyboard_opens_the_requested_page_and_sign_out_ends_it(console_server, open_console):
    page = open_console(console_server, "/tiers", signed_in=False)
    expect(page.get_by_label("Access key")).to_be_focused()
    sign_in(page, console_server.access_key, "not-the-secret")
    expect(page.get_by_role("alert")).to_contain_text("key")
    check_page(page, "sign-in")
    sign_in(page, console_server.access_key, console_server.secret_key)
    expect(heading(page)).to_have_text("Tiers")
    assert console_server.secret_key not in page.evaluate("JSON.stringify([localStorage, sessionStorage, location])")
    page.reload()
    expect(heading(page)).to_have_text("Tiers")
    press(page, "button", "Sign out")
    expect(heading(page)).to_have_text("Sign in")
    page.reload()
    expect(heading(page)).to_have_text("Sign in")


def test_sign_in_with_an_identity_provider(make_server, open_console):
    server = make_server().with_console().start()
    with Provider() as provider:
        Firn(server).text("oidc", "add", provider.url, "--client-id", "firn", "--policy-claim", "groups")
        page = open_console(server, signed_in=False, origins=[provider.url])
        button = page.get_by_role("link", name="Sign in with")
        provider.claims = None
        press(page, button)
        expect(page.get_by_role("alert")).to_have_text("The identity provider denied the sign-in.")
        check_page(page, "sign-in-provider")
        provider.claims = {"sub": "<b>ada</b>\u202e", "groups": "readwrite"}
        press(page, button)
        expect(page.get_by_role("region", name="Your buckets")).to_contain_text("None yet")
        expect(page.get_by_role("banner")).to_contain_text("<b>ada</b>")


def test_the_next_user_sees_nothing_of_the_previous_one(console_server, open_console):
    user = make_user(console_server, allow("s3:*"))
    page = open_console(console_server)
    expect(page.get_by_role("table", name="Drives")).to_be_visible()
    press(page, "button", "Sign out")
    held = []
    page.route("**/admin/v1/status", lambda route: held.append(route))
    with page.expect_request("**/admin/v1/status"):
        sign_in(page, user.access_key, user.secret_key)
    expect(page.get_by_role("banner")).to_contain_text(user.name)
    assert page.get_by_role("table", name="Drives").count() == 0, "shown from the cache while the request is held"


def test_a_revoked_key_leads_back_to_sign_in(console_server, open_console):
    user = make_user(console_server, allow("*"))
    page = open_console(console_server, user=user)
    expect(page.get_by_role("table", name="Drives")).to_be_visible()
    user.iam.delete_access_key(UserName=user.name, AccessKeyId=user.access_key)
    expect(page.get_by_text("Your session has ended.")).to_be_visible()
    expect(page.get_by_role("table")).to_have_count(0)


def test_navigation_by_keyboard_moves_the_focus_and_names_the_page(console_server, open_console):
    page = open_console(console_server)
    press(page, "link", "Skip to content")
    expect(heading(page)).to_be_focused()
    for name in SECTIONS:
        press(page, section_link(page, name))
        expect(section_link(page, name)).to_have_attribute("aria-current", "page")
        expect(heading(page)).to_be_focused()
        settle(page)
        expect(page).to_have_title(f"{heading(page).inner_text()} · Firn")
    page.go_back()
    expect(section_link(page, "Identity")).to_have_attribute("aria-current", "page")


def test_a_phone_has_a_menu_and_the_theme_follows_the_system_until_it_is_chosen(console_server, open_console):
    page = open_console(console_server, "/tiers", viewport=NARROW)
    settle(page)
    expect(section_link(page, "Sites")).to_be_hidden()
    press(page, "button", "Menu")
    check_accessibility(page)
    press(page, "button", "Theme: system")
    press(page, "button", "Theme: light")
    press(page, section_link(page, "Sites"))
    expect(heading(page)).to_have_text("Sites")
    expect(section_link(page, "Sites")).to_be_hidden()
    page.reload()
    expect(page.locator("html")).to_have_attribute("data-mantine-color-scheme", "dark")


def test_a_hidden_tab_does_not_poll(console_server, open_console):
    page = open_console(console_server, path=None)
    page.clock.install()
    page.goto("/")
    settle(page)
    show = """(state) => {
        Object.defineProperty(document, "visibilityState", {value: state, configurable: true});
        document.dispatchEvent(new Event("visibilitychange", {bubbles: true}));
    }"""
    with page.expect_response("**/admin/v1/usage"):
        page.clock.run_for(31_000)
    page.evaluate(show, "hidden")
    page.evaluate("() => { window.sent = 0; const plain = fetch; window.fetch = (r) => (sent++, plain(r)); }")
    for _ in range(10):
        page.clock.fast_forward(60_000)
    assert page.evaluate("sent") == 0
    with page.expect_response("**/admin/v1/status"):
        page.evaluate(show, "visible")


def test_the_first_page_is_small(console_server, open_console, monkeypatch):
    monkeypatch.delenv("FIRN_CONSOLE_FILES", raising=False)  # Only firnd's own files are compressed.
    page = open_console(console_server, path=None, signed_in=False)
    finished = []
    page.on("requestfinished", lambda request: finished.append(request))
    page.goto("/")
    sign_in(page, console_server.access_key, console_server.secret_key)
    expect(page.get_by_role("table", name="Drives")).to_be_visible()
    settle(page)
    assert any(request.url.endswith(".js") for request in finished)
    sizes = [request.sizes() for request in list(finished)]
    total = sum(size["responseHeadersSize"] + size["responseBodySize"] for size in sizes)
    print(f"sign-in and Overview: {total / 1000:.0f} KB in {len(sizes)} responses")
    assert 50_000 < total < FIRST_PAGE_BYTES_MAX


@pytest.mark.parametrize("script, problem", [
    ("document.head.append(Object.assign(document.createElement('script'), {text: '1'}))", "policy violation"),
    ("reportError(new Error('thrown by the test'))", "uncaught"),
])
def test_the_harness_notices_a_problem(console_server, open_console, script, problem):
    page = open_console(console_server, signed_in=False)
    tab_to(page, "button", "Sign in")
    with page.context.expect_event("weberror" if problem == "uncaught" else "console",
                                   lambda event: problem == "uncaught" or problem in event.text):
        page.evaluate(script)
    assert [found.split(":")[0] for found in page.problems] == [problem]
    page.problems.clear()


def test_an_ldap_user_signs_in_and_a_key_still_works(make_server, open_console, tmp_path):
    with Slapd(tmp_path / "ldap") as slapd:
        server = make_server(environment=slapd.settings()).with_console().start()
        added = Firn(server).json("ldap", "add-user", slapd.add_user("ann"))["name"]
        Firn(server).text("policy", "attach", "readwrite", "--user", added)
        page = open_console(server, "/buckets", signed_in=False)
        for password in ("wrong", PASSWORD):
            type_into(page, "User name", "ann")
            type_into(page, "Password", password)
            page.keyboard.press("Enter")
            if password == "wrong":
                expect(page.get_by_role("alert")).to_contain_text("password is wrong")
                check_page(page, "sign-in-ldap")
        expect(heading(page)).to_have_text("Buckets")
        press(page, "button", "Sign out")
        press(page, "button", "Use an access key")
        sign_in(page, server.access_key, server.secret_key)
        expect(page.get_by_role("button", name="Sign out")).to_be_visible()
