"""The console's previews of text, JSON, images and Parquet."""

import base64
import json
import re
import struct

import pyarrow as pa
from playwright.sync_api import expect

from harness.console import check_page, press, screenshots, tab_to
from harness.console_buckets import cells_of, make_bucket, object_path, panel, table, visit
from harness.parquet_samples import COLUMNS, HOSTILE_NAME, LAYOUTS, all_types, expected_cells, to_bytes

MIB = 1 << 20
ONE_PIXEL_PNG = base64.b64decode(
    "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==")
SCRIPT = "<script>localStorage.setItem('ran', 'yes')</script>"
SVG = f'<svg xmlns="http://www.w3.org/2000/svg" width="320" height="200"><circle r="160"/>{SCRIPT}</svg>'


def show(page, bucket, key):
    visit(page, object_path(bucket, key))
    expect(page.get_by_role("heading", level=1)).to_have_text(key)
    return panel(page, "Preview")


def count_received(page):
    """A list that grows by the length of each object body that the page receives."""
    lengths = []

    def record(response):
        if response.request.method == "GET" and "etag" in response.headers and "/api/" in response.url:
            lengths.append(int(response.headers["content-length"]))

    page.on("response", record)
    return lengths


def test_text_and_json_are_shown_exactly_and_only_their_start_is_fetched(console_server, open_console):
    document = '{"snapshot-id":9007199254740993,"a":[],"b":["x,{\\"y",{"c":null}]}'
    _, bucket = make_bucket(console_server, {
        "notes.txt": "tab\there\nbell\x07 é\u202e", "meta.json": document, "empty": b"", "binary": bytes(range(256)),
        "long.log": "x" + "é\n" * MIB})
    page = open_console(console_server, "/buckets")
    received = count_received(page)

    assert show(page, bucket, "notes.txt").locator("pre").text_content() == "tab\there\nbell\\u0007 é\\u202E"
    assert show(page, bucket, "meta.json").locator("pre").text_content() == json.dumps(json.loads(document), indent=2)
    screenshots(page, "json")
    press(page, "checkbox", "Indent", "Space")
    expect(page.locator("pre")).to_have_text(document)
    expect(show(page, bucket, "empty")).to_contain_text("The object is empty.")
    expect(show(page, bucket, "binary")).to_contain_text("No preview")
    preview = show(page, bucket, "long.log")
    assert preview.locator("pre").text_content() == "x" + "é\n" * ((128 * 1024 - 1) // 3)
    expect(preview).to_contain_text("The first 128 KiB of 3 MiB.")
    assert max(received) == 128 * 1024


def test_images_are_shown_and_neither_svg_nor_html_runs(console_server, open_console):
    s3, bucket = make_bucket(console_server, {"dot.png": ONE_PIXEL_PNG, "fake.png": SCRIPT, "untyped.svg": SVG})
    s3.put_object(Bucket=bucket, Key="drawing", Body=SVG, ContentType="image/svg+xml")
    s3.put_object(Bucket=bucket, Key="page.html", Body=SCRIPT, ContentType="text/html")
    page = open_console(console_server, "/buckets")

    expect(show(page, bucket, "page.html").locator("pre")).to_have_text(SCRIPT)
    expect(show(page, bucket, "fake.png")).to_contain_text("could not load this object as an image")
    for key, width in (("dot.png", 1), ("untyped.svg", 320), ("drawing", 320)):
        image = show(page, bucket, key).get_by_role("img", name=key)
        expect(image).to_have_js_property("naturalWidth", width)
    check_page(page, "image")
    # "Open image in new tab" must save the file, not show it as a page.
    with page.expect_download():
        image.evaluate("(image) => { location.href = image.src }")
    assert page.evaluate("localStorage.getItem('ran')") is None


def test_parquet_shows_its_schema_row_groups_and_exact_values(console_server, open_console):
    _, bucket = make_bucket(console_server, {f"{name}.parquet": all_types(70, **LAYOUTS[name]) for name in LAYOUTS})
    page = open_console(console_server, "/buckets")
    for name in reversed(LAYOUTS):
        preview = show(page, bucket, f"{name}.parquet")
        assert cells_of(table(preview, "Rows")) == expected_cells(50)
        expect(preview).to_contain_text(re.compile(f"70 rows, 18 columns, . row groups?, {name}.*The first 50 of 70"))
    names = [name.replace("\u202e\x07", "\\u202E\\u0007") for name in COLUMNS]
    assert HOSTILE_NAME in COLUMNS and table(preview, "Rows").locator("th").all_text_contents() == names
    screenshots(page, "parquet")

    tab_to(page, "tab", "Rows")
    page.keyboard.press("ArrowRight")
    schema = [(name, kind) for name, kind, *_ in cells_of(table(preview, "Schema"))]
    assert {("exact", "decimal(38, 10)"), ("at", "timestamp(µs, UTC)"), ("u64", "uint64")} < set(schema)
    assert schema[-3:] == [("map", "map"), ("key", "string"), ("value", "decimal(5, 1)")]
    screenshots(page, "parquet-schema")
    page.keyboard.press("ArrowRight")
    assert [row[1] for row in cells_of(table(preview, "Row groups"))] == ["20", "20", "20", "10"]


def test_a_large_or_damaged_parquet_file_takes_bounded_work(console_server, open_console):
    count = 1_000_000
    numbers = pa.array(range(count))
    lists = pa.ListArray.from_arrays(pa.array(range(count + 1), pa.int32()), numbers)
    large = to_bytes(pa.table({"n": numbers, "l": lists}), compression="none", use_dictionary=False)
    small = to_bytes(pa.table({"bad": [1, 2], "good": [3, 4]}), compression="none", use_dictionary=False,
                     data_page_version="1.0")
    # The first page header begins with its type and its uncompressed size, which here becomes 2 GiB.
    assert small[4:7] == b"\x15\x00\x15"
    v2 = to_bytes(pa.table({"a": [1, 2]}), compression="none", use_dictionary=False, write_statistics=False,
                  data_page_version="2.0")
    # The length of the repetition levels gets another field id, and the first run of levels becomes empty.
    levels, edits = re.subn(rb"\x15\x00(\x12\x1c?\x00+)\x04\x01", b"\x35\x00\\1\x00\x01", v2, count=1)
    assert edits == 1
    damaged = {
        "levels": (levels, "invalid page header"),
        "cut": (small[:-20], "not a complete Parquet file"),
        "footer": (small[:-40] + b"\xff" * 32 + small[-8:], "The file is damaged"),
        "long-footer": (large[:-8] + struct.pack("<I", 9 * MIB) + b"PAR1", "The footer is too large"),
        "brotli": (to_bytes(pa.table({"a": [1]}), compression="brotli"), "does not support BROTLI"),
        "page": (small[:7] + b"\xfe\xff\xff\xff\x0f\x15\x00\x00" + small[15:], "bad: A page is too large"),
    }
    files = {"large": large} | {name: body for name, (body, _) in damaged.items()}
    _, bucket = make_bucket(console_server, {f"{name}.parquet": body for name, body in files.items()})
    page = open_console(console_server, "/buckets")
    received = count_received(page)

    assert cells_of(table(show(page, bucket, "large.parquet"), "Rows")) == [[f"{n}", f"[{n}]"] for n in range(50)]
    for name, (_, message) in damaged.items():
        expect(show(page, bucket, f"{name}.parquet")).to_contain_text(message)
    assert cells_of(table(page, "Rows")) == [["3"], ["4"]]
    check_page(page, "parquet-damaged")
    assert len(large) > 15 * MIB and 0 < sum(received) < 3 * MIB
