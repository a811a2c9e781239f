"""The manual inside the console, and the links into it."""

import re

from playwright.sync_api import expect

from harness.console import check_page, press, type_into
from harness.console_buckets import visit
from harness.console_tables import rows_of
from harness.identities import allow, make_user
from harness.server import REPOSITORY

DOCS = REPOSITORY / "docs"


def headings_of(page):
    text = re.sub(r"^ *```.*?^ *```", "", (DOCS / page).read_text(), flags=re.DOTALL | re.MULTILINE)
    return [heading.replace("`", "") for heading in re.findall(r"^#+ (.*)", text, re.MULTILINE)]


def anchor_of(heading):
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def title(page):
    return page.get_by_role("heading", level=1)


def test_the_consoles_links_name_pages_and_sections_that_exist():
    links = {link for source in (REPOSITORY / "console/web/src").rglob("*.tsx") if source.parent.name != "manual"
             for link in re.findall(r'"([\w/-]+\.md)(?:#([\w-]+))?"', source.read_text())}
    assert len(links) > 10
    assert [(page, section) for page, section in links
            if not (DOCS / page).exists() or section not in ["", *map(anchor_of, headings_of(page))]] == []


def test_help_opens_the_manual_at_its_section_for_any_user(console_server, open_console):
    page = open_console(console_server, "/buckets", make_user(console_server, allow("s3:GetObject")))
    press(page, "link", "Help")
    expect(title(page)).to_have_text("The web console")
    section = page.get_by_role("heading", name="Buckets")
    expect(section).to_be_focused()
    expect(section).to_be_in_viewport()
    expect(page.get_by_role("article").get_by_role("img")).not_to_have_js_property("naturalWidth", 0)
    check_page(page, "manual-page")

    page.get_by_role("article").locator("a[href='/manual/operations/health']").first.click()
    expect(title(page)).to_have_text(headings_of("operations/health.md")[0])
    page.goto("/manual/operations/health#deletion_paused")
    expect(page.get_by_role("heading", name="deletion_paused")).to_be_in_viewport()

    press(page, page.get_by_role("navigation", name="Main").get_by_role("link", name="Manual"))
    expect(title(page)).to_have_text("Manual")
    check_page(page, "manual")
    visit(page, "/manual/guides")
    expect(rows_of(page, "Pages")).to_have_count(len(list((DOCS / "guides").rglob("*.md"))))
    check_page(page, "manual-folder")
    visit(page, "/manual")
    type_into(page, "Search titles and headings", "CLEANUP.md trash")
    press(page, rows_of(page, "Pages").get_by_role("link"))
    expect(page).to_have_url(re.compile("/manual/tables/cleanup$"))
    visit(page, "/manual/no-such-page")
    expect(page.get_by_text("The manual has no such page.")).to_be_visible()


def test_the_internals_are_left_out_and_their_links_say_where_they_are(console_server, open_console):
    page = open_console(console_server, "/manual")
    expect(page.get_by_role("article")).to_contain_text("Internals (docs/internals/README.md in the source)")
    expect(page.locator("a[href*='internals']")).to_have_count(0)
    type_into(page, "Search titles and headings", "internals/")
    expect(page.get_by_text("No title or heading matches.")).to_be_visible()
    for name in ("internals/architecture", "architecture", "formats/drive"):  # Release 0.4.0 had the last two.
        visit(page, f"/manual/{name}")
        expect(page.get_by_text("are in docs/internals of Firn's source")).to_be_visible()


def test_each_page_for_users_is_shown_with_its_sections_and_examples(console_server, open_console):
    page = open_console(console_server, "/manual")
    names = [str(path.relative_to(DOCS)) for folder in ("", "guides", "tables", "operations", "pipelines")
             for path in (DOCS / folder).glob("*.md")]
    assert len(names) > 30
    for name in names:
        visit(page, f"/manual/{name.removesuffix('.md')}")
        first, *others = headings_of(name)
        expect(title(page)).to_have_text(first)
        shown = page.locator("article").evaluate("""(article) => ({
            ids: [...article.querySelectorAll("[id]")].map((heading) => heading.id),
            examples: article.querySelectorAll("pre").length})""")
        assert {anchor_of(heading) for heading in others} <= set(shown["ids"]), name
        assert shown["examples"] >= len(re.findall("^ *```", (DOCS / name).read_text(), re.MULTILINE)) // 2, name
