"""The web console in Chromium: fixtures, an accessibility check, keyboard helpers and screenshots.

A test fails if its page violates the content security policy, throws, or sends a request to another origin.
Playwright's `wait_for_function` needs eval, which the policy forbids: use `expect` instead.

FIRN_CONSOLE_FILES=DIR   shows the output of `node build.mjs DIR` in place of the files inside firnd.
FIRN_SCREENSHOTS=DIR     makes `screenshots` write there, and keeps a picture of each failed test.
"""

import functools
import os
import pathlib
import re
import shutil
import subprocess
import urllib.parse

import pytest
from playwright.sync_api import expect, sync_playwright

from harness.server import REPOSITORY, FirnServer

WIDE = {"width": 1440, "height": 900}
NARROW = {"width": 390, "height": 844}
TIMEOUT_MS = 60_000
CHROMIUM_FLAGS = ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
                  "--disable-component-update", "--disable-sync"]
VIOLATION = "policy violation: "
REPORT_VIOLATIONS = f"""addEventListener("securitypolicyviolation",
    (event) => console.error("{VIOLATION}" + event.violatedDirective + " " + event.blockedURI))"""
RUN_AXE = """async () => {
    const {violations} = await axe.run(document, {preload: false, resultTypes: ["violations"], runOnly: RULES});
    return violations.flatMap((rule) => rule.nodes.map((node) => `${rule.id}: ${node.html}\n${node.failureSummary}`));
}"""
ALL_RULES = '["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]'
COLOUR_RULES = '["color-contrast", "link-in-text-block"]'
# Two frames let React and the resize observers finish. Endless animations, such as spinners, are not awaited.
SETTLE = """async () => {
    for (let i = 0; i < 2; i++) await new Promise(requestAnimationFrame);
    const finite = document.getAnimations().filter((a) => a.effect.getComputedTiming().endTime < Infinity);
    await Promise.allSettled(finite.map((animation) => animation.finished));
}"""


def origin_of(url):
    parts = urllib.parse.urlsplit(url.removeprefix("blob:"))
    return f"{parts.scheme}://{parts.netloc}"


class Watcher:
    """Collects the problems of all pages of one browser context."""

    def __init__(self, context, origins):
        self.origins = {origin_of(url) for url in origins}
        self.problems = []
        context.add_init_script(REPORT_VIOLATIONS)
        context.on("console", self.on_message)
        context.on("weberror", lambda event: self.problems.append(f"uncaught: {event.error.stack or event.error}"))
        context.on("request", self.on_request)

    def on_message(self, message):
        if message.text.startswith(VIOLATION):
            self.problems.append(message.text)

    def on_request(self, request):
        if not request.url.startswith("data:") and origin_of(request.url) not in self.origins:
            self.problems.append(f"request to another origin: {request.url}")


def serve_files(context, console_url, directory):
    """Replaces the program's files, and keeps the headers that firnd sends with its first page."""
    policy = context.request.get(console_url).headers["content-security-policy"]

    def serve(route):
        path = urllib.parse.urlsplit(route.request.url).path
        file = directory / (path[1:] if path.startswith("/assets/") else "index.html")
        if file.exists():
            route.fulfill(path=file, headers={"Content-Security-Policy": policy})
        else:  # Playwright does not intercept the target of a redirect, so that page is firnd's own.
            route.fallback()

    context.route(re.compile(f"^{re.escape(console_url)}/(?!api/|console/|THIRD)"), serve)


def launch(playwright):
    program = shutil.which("chromium") or shutil.which("chromium-browser")
    assert program, "the console's tests need chromium on PATH"
    return playwright.chromium.launch(executable_path=program, args=CHROMIUM_FLAGS, timeout=3 * TIMEOUT_MS)


@pytest.fixture(scope="module")
def browser():
    """Chromium. It ends with the test file, because Playwright's event loop would break `asyncio.run` in others."""
    expect.set_options(timeout=TIMEOUT_MS)
    with sync_playwright() as playwright:
        launched = launch(playwright)
        yield launched
        launched.close()


@pytest.fixture(scope="session")
def console_server(request, tmp_path_factory):
    """A server with a console that tests share. Only tests that neither stop nor fill it may use it."""
    shared = FirnServer(tmp_path_factory.mktemp("console"))
    request.session.servers = [*getattr(request.session, "servers", []), shared]
    shared.with_console()
    yield shared.start()
    code = shared.stop()
    shutil.rmtree(shared.root, ignore_errors=True)
    assert code == 0, f"a clean stop ended with {code}:\n{shared.log_tail()}"


@pytest.fixture
def open_console(request, browser):
    """`open_console(server, path, user)` returns a page with its own cookies, signed in as root or as `user`.

    `signed_in=False` skips the sign-in. `origins` lists other origins that the page may reach. Other options go to
    Playwright's `new_context`. `page.goto` takes paths. `page.problems` lists the problems that will fail the test.
    """
    pages = []

    def open_page(server, path="/", user=None, *, signed_in=True, origins=(), **options):
        defaults = {"viewport": WIDE, "reduced_motion": "reduce", "timezone_id": "UTC", "locale": "en-US",
                    "ignore_https_errors": True, "permissions": ["clipboard-read", "clipboard-write"]}
        context = browser.new_context(base_url=server.console_url, **defaults | options)
        context.set_default_timeout(TIMEOUT_MS)
        watcher = Watcher(context, [server.console_url, *origins])
        page = context.new_page()
        page.problems = watcher.problems
        pages.append(page)
        if files := os.environ.get("FIRN_CONSOLE_FILES"):
            serve_files(context, server.console_url, pathlib.Path(files))
        if signed_in:
            start_session(context, server, user or server)
        if path is not None:
            page.goto(path)
        return page

    yield open_page
    for page in pages:
        if (directory := os.environ.get("FIRN_SCREENSHOTS")) and getattr(request.node, "failed", False):
            page.screenshot(path=pathlib.Path(directory) / f"failed-{request.node.originalname}.png", full_page=True)
        page.context.close()
    assert [problem for page in pages for problem in page.problems] == []


def start_session(context, server, user):
    headers = {"Origin": server.console_url, "X-Firn-CSRF": "none"}
    response = context.request.post("/console/v1/session", headers=headers,
                                    data={"access_key": user.access_key, "secret_key": user.secret_key})
    assert response.ok, response.text()


def settle(page):
    """Waits until the page has its heading, nothing is loading, and transitions have ended."""
    expect(page.locator("h1")).to_be_attached()
    expect(page.locator("div[role=status][data-loading]")).to_have_count(0)
    page.evaluate(SETTLE)


def use_scheme(page, scheme):
    page.emulate_media(color_scheme=scheme)
    expect(page.locator("html")).to_have_attribute("data-mantine-color-scheme", scheme)
    page.evaluate(SETTLE)


@functools.cache
def axe_source():
    subprocess.run([REPOSITORY / "console/web/install.sh"], check=True)
    return (REPOSITORY / "console/web/node_modules/axe-core/axe.min.js").read_text()


def check_accessibility(page):
    """Runs axe on the page as it is (WCAG 2.2 AA and best practices), and its colour rules again in the dark theme."""
    settle(page)
    if not page.evaluate("'axe' in window"):
        page.evaluate(f"() => {{ {axe_source()}\n}}")
    findings = page.evaluate(RUN_AXE.replace("RULES", ALL_RULES))
    use_scheme(page, "dark")
    findings += [f"dark: {finding}" for finding in page.evaluate(RUN_AXE.replace("RULES", COLOUR_RULES))]
    use_scheme(page, "light")
    assert not findings, "\n\n".join(findings)


def check_narrow(page):
    """On a phone, the page itself must not scroll sideways. Tables and code may."""
    settle(page)
    before = page.viewport_size
    page.set_viewport_size(NARROW)
    page.evaluate(SETTLE)
    width = page.evaluate("document.documentElement.scrollWidth")
    page.set_viewport_size(before)
    assert width <= NARROW["width"], f"the page is {width} pixels wide"


def tab_to(page, target, name=None, presses_max=150):
    """Presses Tab until the target has the focus, and returns it. It is a locator, or a role with an exact name."""
    if isinstance(target, str):
        target = page.get_by_role(target, name=name, exact=True)
    expect(target).to_be_visible()
    for _ in range(presses_max):
        # Shift+Tab is the shorter way to a control before the focus.
        key = target.evaluate("""(target) => target === document.activeElement ? null :
            target.compareDocumentPosition(document.activeElement) & Node.DOCUMENT_POSITION_FOLLOWING
                ? "Shift+Tab" : "Tab" """)
        if key is None:
            return target
        page.keyboard.press(key)
    raise AssertionError(f"Tab does not reach {target}")


def press(page, target, name=None, key="Enter"):
    """Reaches a control with Tab, and activates it. A checkbox or switch needs key="Space"."""
    tab_to(page, target, name)
    page.keyboard.press(key)


def type_into(page, target, text):
    """Reaches a field with Tab, and replaces its content. The target is a locator or the field's exact label."""
    tab_to(page, page.get_by_label(target, exact=True) if isinstance(target, str) else target)
    page.keyboard.press("Control+A")
    page.keyboard.insert_text(text)


def screenshots(page, name, schemes=("dark", "light")):
    """Writes NAME-{wide,narrow}-{light,dark}.png to FIRN_SCREENSHOTS. Does nothing if that is not set."""
    directory = os.environ.get("FIRN_SCREENSHOTS")
    if not directory:
        return
    settle(page)
    before = page.viewport_size
    for size_name, size in (("narrow", NARROW), ("wide", WIDE)):
        page.set_viewport_size(size)
        for scheme in schemes:
            use_scheme(page, scheme)
            page.evaluate("scrollTo(0, 0)")
            page.screenshot(path=pathlib.Path(directory) / f"{name}-{size_name}-{scheme}.png", full_page=True)
    page.set_viewport_size(before)


def check_page(page, name):
    """Everything that each page must pass, and its screenshots."""
    screenshots(page, name)
    check_accessibility(page)
    check_narrow(page)
