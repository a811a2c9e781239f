"""Locators and steps that the tests of the console's bucket pages share."""

import urllib.parse

from playwright.sync_api import expect

from harness.console import press
from harness.identities import root, unique

VERSIONED = {"Status": "Enabled"}


def make_bucket(server, objects=None, **options):
    """Returns the root's S3 client and the name of a new bucket with these objects."""
    s3, bucket = root(server).s3, unique("lake")
    s3.create_bucket(Bucket=bucket, **options)
    for key, body in (objects or {}).items():
        s3.put_object(Bucket=bucket, Key=key, Body=body)
    return s3, bucket


def keys_of(s3, bucket):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
    return [entry["Key"] for page in pages for entry in page.get("Contents", [])]


def body_of(s3, bucket, key):
    return s3.get_object(Bucket=bucket, Key=key)["Body"].read()


def object_path(bucket, key):
    return f"/buckets/{bucket}/object?key={urllib.parse.quote(key, safe='')}"


def visit(page, path):
    """Follows an address as a link of the console does, which is faster than loading it."""
    expect(page.locator("h1")).to_be_attached()
    page.evaluate("(path) => history.pushState(null, '', path)", path)


def panel(page, title):
    return page.get_by_role("region", name=title, exact=True)


def dialog(page):
    return page.get_by_role("dialog")


def table(scope, name):
    return scope.get_by_role("table", name=name, exact=True)


def listed_names(page):
    return page.locator("table[aria-label=Objects] tbody bdi")


def cells_of(locator):
    """The text of a table's body, row by row."""
    expect(locator).to_be_visible()
    return locator.evaluate("(table) => [...table.tBodies[0].rows].map((r) => [...r.cells].map((c) => c.textContent))")


def button(scope, name):
    return scope.get_by_role("button", name=name, exact=True)


def submit(page, label):
    """Activates a button of the open dialog by keyboard, and waits until the dialog has closed."""
    press(page, button(dialog(page), label))
    expect(dialog(page)).to_have_count(0)


def drop(page, paths, hint="Drop to upload to"):
    """Drops files and folders on the page, as the operating system does."""
    session = page.context.new_cdp_session(page)
    data = {"items": [], "files": [str(path) for path in paths], "dragOperationsMask": 1}
    for kind in ("dragEnter", "dragOver", "drop"):
        if kind == "drop":
            expect(page.get_by_text(hint)).to_be_visible()
        session.send("Input.dispatchDragEvent", {"type": kind, "x": 700, "y": 500, "data": data})
    session.detach()


def pick(page, label, paths):
    with page.expect_file_chooser() as chooser:
        press(page, "button", label)
    chooser.value.set_files(paths)


def download(page, link):
    """The file name and the bytes that the browser saves."""
    with page.expect_download() as started:
        press(page, link)
    return started.value.suggested_filename, started.value.path().read_bytes()
