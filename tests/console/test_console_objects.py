"""Browsing, uploading, sharing and deleting objects in the console."""

import concurrent.futures
import os
import re
import subprocess
import time
import urllib.parse
import urllib.request

import pytest
from playwright.sync_api import expect

from harness.catalog import pyiceberg_catalog
from harness.console import check_page, press, screenshots, tab_to, type_into
from harness.console_buckets import (
    VERSIONED,
    body_of,
    button,
    cells_of,
    dialog,
    download,
    drop,
    keys_of,
    listed_names,
    make_bucket,
    object_path,
    panel,
    pick,
    submit,
    table,
    visit,
)
from harness.identities import allow, make_user
from harness.server import REPOSITORY
from harness.tables import rows
from harness.tiers import wait_until

MIB = 1 << 20


def link(page, name):
    return page.get_by_role("link", name=name, exact=True)


def put_many(s3, bucket, keys):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda key: s3.put_object(Bucket=bucket, Key=key, Body=b"x"), keys))


def test_folders_pages_and_search_are_kept_in_the_address(console_server, open_console):
    s3, bucket = make_bucket(console_server, {"README.md": b"# Lake", "logs/": b"", "raw/events/a.json": b"{}"})
    names = [f"{number:03}.log" for number in range(103)]
    put_many(s3, bucket, [f"logs/{name}" for name in names])
    page = open_console(console_server, f"/buckets/{bucket}")
    expect(listed_names(page)).to_have_text(["logs/", "raw/", "README.md"])
    check_page(page, "objects")

    press(page, "link", "logs/")
    expect(listed_names(page)).to_have_text(names[:99])
    press(page, button(page, "Next page").first)
    expect(listed_names(page)).to_have_text(names[99:])
    press(page, button(page, "Previous page").first)
    expect(listed_names(page)).to_have_text(names[:99])
    page.go_back()
    page.reload()
    expect(listed_names(page)).to_have_text(names[99:])

    type_into(page, "Search by prefix", "10")
    expect(listed_names(page)).to_have_text(names[100:])
    expect(page).to_have_url(re.compile(r"\?prefix=logs%2F&search=10$"))
    press(page, page.get_by_role("navigation", name="Folder").get_by_role("link", name=bucket))
    expect(listed_names(page)).to_have_text(["logs/", "raw/", "README.md"])


def test_dropped_and_picked_files_arrive_unchanged(console_server, open_console, tmp_path, rng):
    s3, bucket = make_bucket(console_server)
    files = {"large.bin": rng.randbytes(17 * MIB + 3), "tree/a b+c.txt": b"text", "tree/deep/empty": b"",
             "picked.csv": b"a,b\n", "folder/inner/%2F.txt": b"percent"}
    for name, body in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(body)
    page = open_console(console_server, f"/buckets/{bucket}")
    expect(page.get_by_text("This bucket is empty")).to_be_visible()
    press(page, "button", "New folder")
    type_into(page, "Name", "in")
    submit(page, "Create")
    expect(page.get_by_text("This folder is empty")).to_be_visible()

    drop(page, [tmp_path / "large.bin", tmp_path / "tree"])
    expect(panel(page, "Uploads")).to_contain_text("Uploaded 3 of 3 files.")
    pick(page, "Upload files", [tmp_path / "picked.csv"])
    expect(link(page, "picked.csv")).to_be_visible()
    pick(page, "Upload folder", tmp_path / "folder")
    expect(listed_names(page)).to_have_text(["folder/", "tree/", "large.bin", "picked.csv"])

    assert {key: body_of(s3, bucket, key) for key in keys_of(s3, bucket)} == {
        "in/": b"", **{f"in/{name}": body for name, body in files.items()}}
    assert s3.head_object(Bucket=bucket, Key="in/large.bin")["ETag"].endswith('-3"')
    assert s3.head_object(Bucket=bucket, Key="in/picked.csv")["ContentType"] == "text/csv"
    assert download(page, link(page, "Download large.bin")) == ("large.bin", files["large.bin"])


def test_an_upload_asks_before_it_replaces_and_a_cancelled_one_leaves_nothing(console_server, open_console, tmp_path):
    s3, bucket = make_bucket(console_server, {"a.txt": b"old"})
    (tmp_path / "a.txt").write_bytes(b"new")
    (tmp_path / "large.bin").write_bytes(bytes(9 * MIB))
    # This user cannot see the object with HEAD, so only the condition of the write protects it.
    rights = ["s3:ListBucket", "s3:PutObject", "s3:AbortMultipartUpload"]
    page = open_console(console_server, f"/buckets/{bucket}", make_user(console_server, allow(rights)))

    for answer, summary, body in (("Skip", "0 of 1 file, 1 skipped.", b"old"), ("Replace", "1 of 1 file.", b"new")):
        pick(page, "Upload files", [tmp_path / "a.txt"])
        expect(dialog(page)).to_contain_text("Replace 1 object?")
        assert body_of(s3, bucket, "a.txt") == b"old"
        screenshots(page, "replace")
        submit(page, answer)
        expect(panel(page, "Uploads")).to_contain_text(summary)
        assert body_of(s3, bucket, "a.txt") == body

    held = []
    page.route(re.compile("partNumber=2"), lambda route: held.append(route))
    with page.expect_response(re.compile("partNumber=1")):
        pick(page, "Upload files", [tmp_path / "large.bin"])
    expect(page.get_by_role("progressbar", name="Total")).to_have_attribute("aria-valuenow", "88")
    check_page(page, "uploading")
    assert len(s3.list_multipart_uploads(Bucket=bucket)["Uploads"]) == 1
    press(page, "button", "Cancel large.bin")
    expect(panel(page, "Uploads")).to_contain_text("1 cancelled")
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)
    assert keys_of(s3, bucket) == ["a.txt"]


def test_details_tags_and_a_share_link(console_server, open_console):
    s3, bucket = make_bucket(console_server)
    key, body = "reports/q1 +.csv", b"region,amount\neu,120\nus,340\n"
    s3.put_object(Bucket=bucket, Key=key, Body=body, ContentType="text/csv", StorageClass="STANDARD_IA",
                  Metadata={"note": "<b>bold</b>"}, Tagging=urllib.parse.urlencode({"odd": "a\u202eb\u0085"}))
    page = open_console(console_server, object_path(bucket, key))
    expect(panel(page, "Details")).to_contain_text(re.compile("28 B.*text/csv.*STANDARD_IA.*EncryptionNone"))
    assert cells_of(table(page, "Metadata")) == [["note", "<b>bold</b>"]]
    assert cells_of(table(page, "Tags")) == [["odd", "a\\u202Eb\\u0085"]]
    check_page(page, "object")

    press(page, "button", "Edit tags")
    press(page, "button", "Add tag")
    type_into(page, "Tag 2 key", "team")
    type_into(page, "Tag 2 value", "finance")
    submit(page, "Save")
    tags = s3.get_object_tagging(Bucket=bucket, Key=key)["TagSet"]
    assert {tag["Key"]: tag["Value"] for tag in tags} == {"odd": "a\u202eb\u0085", "team": "finance"}

    assert download(page, link(page, "Download")) == ("q1 +.csv", body)
    press(page, "button", "Share")
    tab_to(page, page.get_by_label("Valid for"))
    page.keyboard.press("ArrowUp")
    press(page, "button", "Create link")
    url = dialog(page).locator("pre").text_content()
    check_page(page, "share")
    assert url.startswith(console_server.endpoint)
    assert 800 < int(urllib.parse.parse_qs(urllib.parse.urlsplit(url).query)["X-Amz-Expires"][0]) <= 900
    with urllib.request.urlopen(url) as response:
        assert response.read() == body


def test_odd_keys_appear_as_text_and_address_the_right_object(console_server, open_console):
    shown = {" ": "␣", "%2F": "%2F", "..": "..", "<img src=x onerror=alert(1)>": "<img src=x onerror=alert(1)>",
             "a\x01\r\nb": "a\\u0001\\r\\nb", "a+b?#&": "a+b?#&", "cr\rlf": "cr\\rlf", "x\u202etxt": "x\\u202Etxt"}
    nested = ["../x", "a//b"]
    bodies = {key: f"body {number}" for number, key in enumerate([*shown, *nested, "a/b", "x"])}
    s3, bucket = make_bucket(console_server, bodies)
    page = open_console(console_server, f"/buckets/{bucket}")
    expect(listed_names(page)).to_have_count(len(shown) + 3)
    assert set(listed_names(page).all_text_contents()) == {*shown.values(), "../", "a/", "x"}
    screenshots(page, "odd-keys")

    paths = {key: link(page, name).get_attribute("href") for key, name in shown.items()}
    for key, path in (paths | {key: object_path(bucket, key) for key in nested}).items():
        visit(page, path)
        expect(page.locator("pre")).to_have_text(bodies[key])

    visit(page, f"/buckets/{bucket}")
    press(page, "checkbox", "Select all on this page", "Space")
    for kept in ("a/", "x"):
        page.get_by_label(f"Select {kept}", exact=True).click()
    press(page, "button", "Delete 9 selected")
    expect(dialog(page)).to_contain_text("Delete 1 folder and 8 objects?")
    submit(page, "Delete")
    expect(listed_names(page)).to_have_text(["a/", "x"])
    assert keys_of(s3, bucket) == ["a//b", "a/b", "x"]


def test_versions_can_be_read_brought_back_and_deleted(console_server, open_console):
    s3, bucket = make_bucket(console_server)
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration=VERSIONED)
    first, second = (s3.put_object(Bucket=bucket, Key="a.txt", Body=body)["VersionId"] for body in (b"one", b"two"))
    s3.put_object(Bucket=bucket, Key="a.txt.bak", Body=b"other")
    page = open_console(console_server, f"/buckets/{bucket}")
    press(page, "button", "Delete a.txt")
    expect(dialog(page)).to_contain_text("adds delete markers")
    submit(page, "Delete")
    expect(listed_names(page)).to_have_text(["a.txt.bak"])
    press(page, "checkbox", "Show versions", "Space")
    expect(listed_names(page)).to_have_text(["a.txt", "a.txt", "a.txt", "a.txt.bak"])
    screenshots(page, "listed-versions")

    press(page, link(page, "a.txt").first)
    expect(page.get_by_text("This object does not exist")).to_be_visible()
    versions = table(page, "Versions").locator("tbody tr")
    expect(versions).to_contain_text(["Delete marker", second[-8:], first[-8:]])
    press(page, versions.first.get_by_role("button"))
    submit(page, "Delete")
    expect(page.locator("pre")).to_have_text("two")

    press(page, "link", f"…{first[-8:]}")
    expect(page.locator("pre")).to_have_text("one")
    assert download(page, link(page, "Download")) == ("a.txt", b"one")
    check_page(page, "version")
    press(page, "button", f"Make current: version …{first[-8:]}")
    submit(page, "Make current")
    assert body_of(s3, bucket, "a.txt") == b"one"
    press(page, "button", f"Delete version …{second[-8:]}")
    submit(page, "Delete")
    left = [each["VersionId"] for each in s3.list_object_versions(Bucket=bucket)["Versions"]]
    assert len(left) == 3 and first in left and second not in left


def test_a_lock_and_a_table_reject_deletes_key_by_key(console_server, open_console):
    s3, bucket = make_bucket(console_server, {"d/free": b"1", "d/held": b"2"}, ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket=bucket, Key="d/kept", Body=b"3", ObjectLockMode="GOVERNANCE",
                  ObjectLockRetainUntilDate="2100-01-01T00:00:00Z")
    page = open_console(console_server, object_path(bucket, "d/held"))
    press(page, "button", "Place legal hold")
    submit(page, "Place legal hold")
    visit(page, object_path(bucket, "d/kept"))
    expect(panel(page, "Details")).to_contain_text("Governance, until 2100-01-01 00:00:00")

    visit(page, f"/buckets/{bucket}?versions=true")
    for bypass, left in ((False, ["d/held", "d/kept"]), (True, ["d/held"])):
        press(page, "button", "Delete d/")
        if bypass:
            press(page, "checkbox", "Bypass governance retention", "Space")
        press(page, button(dialog(page), "Delete"))
        failures = cells_of(table(page, "Failures"))
        assert [key.split()[0] for key, _ in failures] == keys_of(s3, bucket) == left
        assert "legal hold" in failures[0][1] and (bypass or "retention" in failures[1][1])
        submit(page, "Done")

    _, warehouse = make_bucket(console_server, {"stray": b"x"})
    catalog = pyiceberg_catalog(console_server, warehouse)
    catalog.create_namespace("db")
    catalog.create_table("db.events", rows(1).schema).append(rows(3))
    visit(page, f"/buckets/{warehouse}")
    press(page, "checkbox", "Select all on this page", "Space")
    press(page, "button", "Delete 2 selected")
    press(page, button(dialog(page), "Delete"))
    failures = cells_of(table(page, "Failures"))
    check_page(page, "delete-failures")
    assert [key for key, _ in failures] == keys_of(s3, warehouse)
    assert any(key.endswith(".parquet") for key, _ in failures) and all("table" in reason for _, reason in failures)


def fill(server, bucket, count, folder):
    """Writes empty objects below p/00/ to p/99/ with the load generator of the benchmarks."""
    subprocess.run(["go", "build", "-buildvcs=false", "-o", folder / "load", "."], cwd=REPOSITORY / "bench/load",
                   check=True)
    subprocess.run([folder / "load", "-endpoint", f"{server.host}:{server.port}", "-bucket", bucket, "-size", "0",
                    "-count", str(count), "-conc", "256", "-retries", "10", "-time-max", "30m"],
                   env=os.environ | server.sdk_environment(), check=True, stdout=subprocess.DEVNULL)


@pytest.mark.faults_only
def test_a_million_keys_are_browsed_in_constant_memory(make_server, open_console, tmp_path):
    server = make_server().with_console().start()
    s3, bucket = make_bucket(server)
    fill(server, bucket, 1_000_000, tmp_path)
    page = open_console(server, f"/buckets/{bucket}?prefix=p/")
    expect(page.get_by_text("1,000,000 objects")).to_be_visible()
    expect(listed_names(page)).to_have_text([f"{number:02}/" for number in range(100)])
    link(page, "42/").click()

    session = page.context.new_cdp_session(page)
    heaps, began = [], time.monotonic()
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix="p/42/",
                                                         PaginationConfig={"PageSize": 100})
    for number, listed in enumerate(pages, start=1):
        expect(listed_names(page)).to_have_text([entry["Key"].removeprefix("p/42/") for entry in listed["Contents"]])
        if number in (10, 100):
            session.send("HeapProfiler.collectGarbage")
            heaps.append(session.send("Runtime.getHeapUsage")["usedSize"])
        if listed["IsTruncated"]:
            page.locator("button[title='Next page']").last.click()
    print(f"100 pages in {time.monotonic() - began:.0f} s; heap at pages 10 and 100: {[h // 1024 for h in heaps]} KiB")
    assert heaps[1] < heaps[0] + 4 * MIB

    last = listed["Contents"][-1]["Key"].removeprefix("p/42/")
    type_into(page, "Search by prefix", last)
    expect(listed_names(page)).to_have_text([last])
    visit(page, f"/buckets/{bucket}?prefix=p/")
    button(page, "Delete 42/").click()
    press(page, button(dialog(page), "Delete"))
    wait_until(lambda: s3.list_objects_v2(Bucket=bucket, Prefix="p/42/", MaxKeys=1)["KeyCount"] == 0, seconds=600)
    expect(page.get_by_text("990,000 objects")).to_be_visible()
