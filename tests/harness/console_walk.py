"""Walks through the console as one user: follows the links, presses the buttons, and collects the dead ends."""

import collections
import re
import time
import urllib.parse

from playwright.sync_api import Error as BrowserError

from harness.console import SETTLE, TIMEOUT_MS, screenshots, settle
from harness.console_buckets import visit

DENIAL = re.compile(r".*(access ?denied|not authorized|status 403|needs? the right|have no access).*", re.IGNORECASE)
MISSING = re.compile(r"Page not found|could not be shown|There is no such page")
# Pages of one kind differ only in the names of buckets, objects, tables or users.
VISITS_PER_KIND = 2
CONTROLS = "button, [role=tab], summary, [type=checkbox]"
# The label leaves out the row that a control acts on, so that one press stands for all rows.
# The row of the walker itself is marked: revoking its own grant would end the walk.
DESCRIBE_CONTROLS = """(controls, user) => controls.map((control) => {
    const usable = control.checkVisibility() && !control.disabled && control.ariaDisabled !== "true";
    const text = (control.labels?.[0] ?? control).innerText.trim();
    const label = text || `[${control.ariaLabel?.match(/^Select all|\\S+/)}]`;
    const isInHeader = control.closest("main > *").querySelector("h1") !== null;
    const region = isInHeader ? "Header" : control.closest("section")?.querySelector("h2")?.innerText ?? "";
    const own = control.ariaLabel?.includes(user) ? " (own)" : "";
    return usable ? `${region}: ${label.replace(/\\d+/g, "N")}${own}` : null;
})"""
# The text of the page without its header and its tabs.
CONTENT = """(main) => [...main.children].filter((child) => !child.matches("nav") && !child.querySelector("h1"))
    .map((child) => child.innerText).join("").trim()"""


def kind_of(address):
    parts = urllib.parse.urlsplit(address)
    if parts.path.startswith("/manual"):
        return "manual"
    query = urllib.parse.parse_qsl(parts.query)
    path = re.sub("^/buckets/[^/]+", "/buckets/bucket", parts.path)
    words = [path, *(value if name == "tab" else name for name, value in query)]
    return "-".join(re.findall(r"[a-z0-9]+", " ".join(words))) or "overview"


class Walk:
    """`dead_ends` has a line for each denial and each empty page. The other members tell how far it got."""

    def __init__(self, page, name, user_name):
        self.page, self.name, self.user_name = page, name, user_name
        self.dead_ends, self.kinds, self.pressed = {}, collections.Counter(), set()
        self.offered, self.forms = set(), []
        self.pending, self.denied, self.denials = set(), [], set()
        self.dialog = page.get_by_role("dialog")
        page.on("request", lambda request: request.resource_type != "document" and self.pending.add(request))
        page.on("requestfailed", lambda request: self.pending.discard(request))
        page.on("response", self.on_response)
        page.on("filechooser", lambda _: None)

    def summary(self):
        steps = [step[0] for step in self.pressed if isinstance(step, tuple)]
        forms = steps.count("submitted")
        return (f"{self.name}: {self.kinds.total()} pages of {len(self.kinds)} kinds, {len(steps) - forms} buttons, "
                f"{forms} forms submitted, {len(self.pressed) - len(steps)} downloads")

    def on_response(self, response):
        self.pending.discard(response.request)
        if response.status == 403:
            print("  403:", response.request.method, response.url)
            self.denied.append(response)

    def wait(self):
        """Until two checks in a row find no request under way. One response often leads to the next request."""
        quiet, deadline = 0, time.monotonic() + TIMEOUT_MS / 1000
        while quiet < 2:
            assert time.monotonic() < deadline, f"no response at {self.address()}: {self.pending}"
            settle(self.page)
            quiet = 0 if self.pending else quiet + 1

    def note(self, place, problem):
        """A problem that stays on a page is noted once."""
        self.dead_ends.setdefault((kind_of(self.address()), problem), f"{place}: {problem}")

    def check_denials(self, place):
        """A page may try a request and hide its denial. It must not show it, whatever the server's words are."""
        print(place)  # The trail of a failed walk.
        self.wait()
        while self.denied:
            try:
                self.denials.update(re.findall(r'(?:<Message>|"message": ?")([^<"&\\]{12,})', self.denied.pop().text()))
            except BrowserError:
                continue  # The browser has discarded the body with its page.
        text = self.page.locator("body").inner_text()
        for shown in [match.group() for match in DENIAL.finditer(text)] or filter(text.__contains__, self.denials):
            self.note(place, shown)

    def open(self, address):
        """As a link does, which is faster than loading the page. That is needed only to reset it."""
        if self.page.url == "about:blank" or self.address() == address or self.dialog.count():
            self.pending.clear()
            self.page.goto(address)
        else:
            visit(self.page, address)
        self.wait()

    def address(self):
        parts = urllib.parse.urlsplit(self.page.url)
        return parts.path + (f"?{parts.query}" if parts.query else "")

    def links(self):
        """The addresses of the pages that this one links to. Downloads are checked at once."""
        found = self.page.locator("a[href^='/']").evaluate_all("(all) => all.map((a) => a.getAttribute('href'))")
        files = {link for link in found if link.startswith(("/api/", "/console/", "/THIRD"))}
        for link in files - self.pressed:
            self.pressed.add(link)
            if not (response := self.page.request.get(link)).ok:
                self.note(self.address(), f"{link} responds with {response.status}")
        return [link.partition("#")[0] for link in found if link not in files]

    def controls(self):
        """The enabled controls of the page, by their labels."""
        everything = self.page.get_by_role("main").locator(CONTROLS)
        labels = everything.evaluate_all(DESCRIBE_CONTROLS, self.user_name)
        return {label: everything.nth(labels.index(label)) for label in labels if label}

    def press_controls(self, address, kind):
        """Also those that a press reveals. Dialogs are closed again. Returns the addresses that it finds."""
        def key_of(label):
            """The tabs of a page share the controls in its header."""
            return kind_of(re.sub(r"[?&]tab=\w+", "", address)) if label.startswith("Header:") else kind, label

        found = []
        while fresh := [each for each in self.controls().items() if key_of(each[0]) not in self.pressed]:
            label, control = fresh[0]
            self.pressed.add(key_of(label))
            control.click()
            self.check_denials(f"{address}, {label}")
            found += [self.address(), *self.links()]
            if self.dialog.count():
                if self.dialog.locator("[type=submit]").count() and not label.endswith("(own)"):
                    is_red = "red" in (self.dialog.locator("[type=submit]").last.get_attribute("style") or "")
                    self.forms.append((is_red, address, label))
                self.dialog.get_by_role("button", name="Close", exact=True).first.click()
                self.page.evaluate(SETTLE)
            if self.address() != address:
                self.open(address)
        return found

    def visit(self, address, kind):
        self.open(address)
        if kind != "manual":  # Its text is about denials, and another test follows its links.
            self.check_denials(address)
        main = self.page.get_by_role("main")
        if not main.evaluate(CONTENT) or MISSING.search(main.inner_text()):
            self.note(address, "the page is empty")
        for alert in main.get_by_role("alert").all_inner_texts():
            self.note(address, alert)
        tabs = main.get_by_role("navigation", name="Parts of the table").get_by_role("link").all_inner_texts()
        if tabs and "Rows" not in tabs:
            self.note(address, "the tab Rows is missing")
        if self.kinds[kind] == 1:
            screenshots(self.page, f"walk-{self.name}-{kind}", schemes=["light"])
        return [] if kind == "manual" else self.links() + self.press_controls(self.address(), kind)

    def explore(self):
        """Changes only what a button changes without asking."""
        waiting = collections.deque(["/"])
        while waiting:
            address = waiting.popleft()
            kind = kind_of(address)
            is_new = address not in self.offered
            self.offered.add(address)
            if is_new and self.kinds[kind] < (1 if kind == "manual" else VISITS_PER_KIND):
                self.kinds[kind] += 1
                waiting += self.visit(address, kind)

    def submit_forms(self):
        """Submits the dialogs of `explore`, as far as they still exist: destructive ones last, inner pages first."""
        for _, address, label in sorted(reversed(self.forms), key=lambda form: form[0]):
            self.open(address)
            if not (control := self.controls().get(label)):
                continue
            control.click()
            self.wait()
            for field in self.dialog.get_by_role("textbox").all():
                name = field.evaluate("(field) => field.labels[0]?.innerText ?? ''")
                if typed := re.fullmatch(r"Type (.*) to confirm", name):
                    field.fill(typed.group(1))
                elif (name == "Name" or field.get_attribute("required") is not None) and not field.input_value():
                    field.fill("walk")
            self.wait()
            submit = self.dialog.locator("[type=submit]").last
            if submit.count() and submit.is_enabled():
                submit.click()
                self.pressed.add(("submitted", label))
                self.check_denials(f"{address}, {label}, submitted")
