"""Copying, moving and renaming in the console."""

import re

from playwright.sync_api import expect

from harness.archives import GIB, put_huge
from harness.catalog import pyiceberg_catalog
from harness.console import check_page, press, type_into
from harness.console_buckets import body_of, button, cells_of, dialog, keys_of, make_bucket, submit, table
from harness.encryption import WRITE, master_keys, mode_of
from harness.identities import allow, deny, make_user
from harness.tables import rows

MIB = 1 << 20


def objects_of(s3, bucket):
    return {key: body_of(s3, bucket, key) for key in keys_of(s3, bucket)}


def begin(page, verb, names, **fields):
    """Selects the names, opens the dialog, and fills fields such as `To_folder`."""
    for name in names:
        page.get_by_role("checkbox", name=f"Select {name}", exact=True).check()
    press(page, "button", verb)
    for label, text in fields.items():
        type_into(page, dialog(page).get_by_label(label.replace("_", " "), exact=True), text)


def failures_after(page, verb):
    press(page, button(dialog(page), verb))
    return dict(cells_of(table(dialog(page), "Failures")))


def test_a_folder_with_odd_keys_is_renamed_copied_and_moved(console_server, open_console):
    inside = {"": b"", "a b+c%41?.txt": b"1", "../up": b"2", "/x//y": b"3", "<i>\"é\"\n": b"4", "deep/er/z": b"5"}
    s3, bucket = make_bucket(console_server, {f"old/{key}": body for key, body in inside.items()} | {"older": b"6"})
    _, other = make_bucket(console_server)

    def below(*folders):
        return {f"{folder}/{key}": body for folder in folders for key, body in inside.items()}

    page = open_console(console_server, f"/buckets/{bucket}")
    begin(page, "Rename", ["old/"], Name="new")
    submit(page, "Rename")
    assert objects_of(s3, bucket) == below("new") | {"older": b"6"}
    begin(page, "Copy", ["new/"], To_folder="copies")
    check_page(page, "copy")
    submit(page, "Copy")
    assert objects_of(s3, bucket) == below("new", "copies/new") | {"older": b"6"}
    begin(page, "Move", ["new/", "older"], To_bucket=other)
    submit(page, "Move")
    assert (objects_of(s3, bucket), objects_of(s3, other)) == (below("copies/new"), below("new") | {"older": b"6"})


def test_a_move_to_another_bucket_keeps_the_website_redirect(console_server, open_console):
    s3, bucket = make_bucket(console_server)
    _, other = make_bucket(console_server)
    s3.put_object(Bucket=bucket, Key="old.html", Body=b"moved", WebsiteRedirectLocation="/new.html")
    page = open_console(console_server, f"/buckets/{bucket}")
    begin(page, "Move", ["old.html"], To_bucket=other)
    submit(page, "Move")
    assert keys_of(s3, bucket) == []
    assert s3.head_object(Bucket=other, Key="old.html").get("WebsiteRedirectLocation") == "/new.html"


def test_the_trash_of_tables_is_not_renamed(console_server, open_console):
    objects = {".firn-trash/uuid/time/file": b"1"}
    s3, bucket = make_bucket(console_server, objects)
    page = open_console(console_server, f"/buckets/{bucket}")
    begin(page, "Rename", [".firn-trash/"], Name="old")
    assert "must stay" in failures_after(page, "Rename")[".firn-trash/uuid/time/file"]
    assert objects_of(s3, bucket) == objects


def test_a_folder_cannot_overlap_its_destination(console_server, open_console):
    objects = {"a/a/a/x": b"1", "a/a/y": b"2"}
    s3, bucket = make_bucket(console_server, objects)
    page = open_console(console_server, f"/buckets/{bucket}?prefix=a/")
    begin(page, "Move", ["a/"])
    for folder, reason in (("a/", "same as the source"), ("/a/a/b", "into itself"), ("/", "that contains it")):
        type_into(page, "To folder", folder)
        press(page, button(dialog(page), "Move"))
        expect(dialog(page).get_by_role("alert")).to_contain_text(reason)
    assert objects_of(s3, bucket) == objects


def test_nothing_is_replaced_without_a_question(console_server, open_console):
    s3, bucket = make_bucket(console_server, {"d/a": b"new", "d/b": b"b", "to/d/a": b"old"})
    _, other = make_bucket(console_server, {"to/d/a": b"other"})
    page = open_console(console_server, f"/buckets/{bucket}")

    def move(name, choice, **destination):
        begin(page, "Move", [name], **destination)
        press(page, button(dialog(page), "Move"))
        expect(dialog(page)).to_contain_text(re.compile(r"Replace 1 object\?.*to/d/a"))
        submit(page, choice)

    move("d/", "Cancel", To_folder="to")
    assert objects_of(s3, bucket) == {"d/a": b"new", "to/d/a": b"old", "to/d/b": b"b"}
    move("d/", "Replace", To_folder="to")
    assert objects_of(s3, bucket) == {"to/d/a": b"new", "to/d/b": b"b"}
    move("to/", "Cancel", To_bucket=other)
    assert (objects_of(s3, bucket), body_of(s3, other, "to/d/a")) == ({"to/d/a": b"new"}, b"other")
    move("to/", "Replace", To_bucket=other)
    assert (objects_of(s3, bucket), objects_of(s3, other)) == ({}, {"to/d/a": b"new", "to/d/b": b"b"})


def test_a_source_stays_if_its_copy_fails_or_it_changes(console_server, open_console):
    s3, bucket = make_bucket(console_server, {f"d/{name}": b"old" for name in ("denied", "early", "fine", "late")})
    _, other = make_bucket(console_server)
    user = make_user(console_server, [allow("s3:*"), deny("s3:PutObject", f"arn:aws:s3:::{other}/d/denied")])
    page = open_console(console_server, f"/buckets/{bucket}", user)

    def overwrite_before(method, path, key):
        def handle(route):
            if route.request.method == method:
                s3.put_object(Bucket=bucket, Key=key, Body=b"new")
            route.fallback()
        page.route(f"**/api/{path}/{key}", handle)

    overwrite_before("PUT", other, "d/early")
    overwrite_before("DELETE", bucket, "d/late")
    begin(page, "Move", ["d/"], To_bucket=other)
    failures = failures_after(page, "Move")
    assert "s3:PutObject" in failures.pop("d/denied")
    assert failures == {"d/early": "The object changed while it was copied.",
                        "d/late": "Copied, but the source was not deleted. It changed meanwhile."}
    check_page(page, "move-failures")
    assert objects_of(s3, bucket) == {"d/denied": b"old", "d/early": b"new", "d/late": b"new"}
    assert objects_of(s3, other) == {"d/fine": b"old", "d/late": b"old"}


def test_the_files_of_a_table_are_not_moved(console_server, open_console):
    s3, bucket = make_bucket(console_server)
    catalog = pyiceberg_catalog(console_server, bucket)
    catalog.create_namespace("db")
    orders = catalog.create_table("db.orders", rows(1).schema)
    orders.append(rows(3))
    before = keys_of(s3, bucket)
    page = open_console(console_server, f"/buckets/{bucket}")
    begin(page, "Rename", [before[0].partition("/")[0] + "/"], Name="elsewhere")
    failures = failures_after(page, "Rename")
    assert all("table" in reason for reason in failures.values()), failures
    assert set(failures) <= set(keys_of(s3, bucket))
    assert catalog.load_table("db.orders").scan().to_arrow().num_rows == 3


def test_a_copy_keeps_its_attributes_also_above_5_gib(make_server, open_console, rng):
    server = make_server(flags=["--sse-c-over-http"], environment=master_keys()).with_console().start()
    s3, bucket = make_bucket(server)
    block, size = rng.randbytes(32 * MIB), 5 * GIB + 32 * MIB
    attributes = {"ContentType": "text/css", "CacheControl": "max-age=5", "Metadata": {"owner": "ann"},
                  "WebsiteRedirectLocation": "/new.css"}
    put_huge(s3, bucket, "d/huge", block, size, Tagging="a%20b=c%2Bd", **attributes)
    for mode in WRITE:
        s3.put_object(Bucket=bucket, Key=f"d/{mode}", Body=b"x", **WRITE[mode])
    page = open_console(server, f"/buckets/{bucket}")
    begin(page, "Copy", ["d/"], Name="e")
    assert failures_after(page, "Copy") == {"d/c": "The object is encrypted with a customer key (SSE-C)."}

    for mode in ("plain", "s3", "kms"):
        assert mode_of(s3.head_object(Bucket=bucket, Key=f"e/{mode}")) == mode
    copy = {"Bucket": bucket, "Key": "e/huge"}
    head = s3.head_object(**copy)
    assert {name: head[name] for name in [*attributes, "ContentLength"]} == attributes | {"ContentLength": size}
    assert s3.get_object_tagging(**copy)["TagSet"] == [{"Key": "a b", "Value": "c+d"}]
    assert s3.get_object(**copy, Range=f"bytes={5 * GIB - 9}-")["Body"].read() == block[-9:] + block
