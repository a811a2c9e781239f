"""firn import with a source whose listings are wrong."""

import re
import urllib.parse
from xml.sax.saxutils import escape

import pytest

from harness import imports
from harness.imports import forward, is_listing, is_read, notes, query_of, reasons, with_body, with_entries
from harness.tier_proxy import s3_error

source, destination, move, proxy = imports.source, imports.destination, imports.move, imports.proxy


def hiding(proxy, call, hidden):
    """A script that drops entries from the listings whose query has `call`."""
    def script(request):
        if not is_listing(request) or call not in query_of(request):
            return None
        return with_entries(forward(proxy, request), lambda entries: [each for each in entries if not hidden(each)])

    return script


@pytest.mark.parametrize("encoded", [False, True])
@pytest.mark.parametrize("keys", [("t=1%3A0", "t=1%3A1", "t=1%3A2", "t=1%3A3", "t=1%3A4"),
                                  ("a 1", "a+1", "b%3A", "b:", "c", "d 100%", "e")])
def test_key_markers_with_and_without_encoding(move, proxy, keys, encoded):
    move.create("Enabled")
    for key in keys:
        move.put(key)

    def raw(match):
        return b"<NextKeyMarker>" + escape(urllib.parse.unquote_plus(match[1].decode())).encode()

    def small_pages(request):
        if not is_listing(request):
            return None
        answer = forward(proxy, request, query_of(request) | {"max-keys": "2"})
        return answer if encoded else with_body(answer, re.sub(rb"<NextKeyMarker>([^<]*)", raw, answer.body))

    proxy.script = small_pages
    counts = move.run("--final")["counts"]
    assert (counts["state"], counts["listed_versions"]) == ("cut_over", len(keys))
    move.assert_equal()


@pytest.mark.parametrize(("versioning", "call"), [("Enabled", "versions"), (None, "list-type")])
def test_a_key_that_the_listing_skips_prevents_the_cut_over(move, proxy, versioning, call):
    move.create(versioning).put("listed")
    move.put("skipped")
    proxy.script = hiding(proxy, call, lambda entry: entry.findtext("Key") == "skipped")

    report = move.run("--final", code=3)

    assert (report["counts"]["state"], list(reasons(report, "differences"))) == ("different", ["skipped"])
    assert "skips keys" in notes(report)
    proxy.script = lambda request: None
    assert move.run("--final")["counts"]["state"] == "cut_over"
    move.assert_equal()


def test_skipped_changes_are_reported_beside_other_differences(move, proxy):
    move.create("Enabled")
    for key in ("deleted", "replaced", "same"):
        move.put(key)
    move.run()
    skipped = {move.delete("deleted"), move.put("replaced", b"next")}
    move.put("unreadable")
    hide = hiding(proxy, "versions", lambda entry: entry.findtext("VersionId") in skipped)
    proxy.script = lambda request: s3_error(400, "InvalidRequest") if is_read(request, "unreadable") else hide(request)

    report = move.run(code=3)

    assert sorted(row["key"] for row in report["differences"]) == ["deleted", "replaced", "unreadable"]


def test_an_older_version_that_is_dropped_between_pages_is_reported(move, proxy):
    move.create("Enabled").put("a")
    move.put("b", b"old")
    move.put("b", b"new")

    def ignore_version_markers(request):
        query = query_of(request)
        if "versions" not in query:
            return None
        query.pop("version-id-marker", None)
        # A full page has 2 entries here, in place of 1,000.
        return forward(proxy, request, query | {"max-keys": "2" if query.get("max-keys", "1000") == "1000" else "3"})

    proxy.script = ignore_version_markers
    assert list(reasons(move.run("--final", code=3), "differences")) == ["b"]


def test_a_stale_entry_of_the_second_listing_is_no_difference(move, proxy):
    move.create("Enabled").put("deleted")
    move.put("replaced", b"old")
    stale = move.source.wire().get(f"/{move.bucket}", query={"list-type": "2"})
    move.delete("deleted")
    move.put("replaced", b"new")
    move.put("unlisted")
    proxy.script = lambda request: "list-type" in query_of(request) and stale
    assert move.run("--final")["counts"]["state"] == "cut_over"


def test_an_unversioned_bucket_needs_no_right_to_list_versions(move, proxy):
    move.create().put("key")
    proxy.script = lambda request: "versions" in query_of(request) and s3_error(403, "AccessDenied")
    assert "ListObjectsV2 only" in notes(move.run("--final"))
