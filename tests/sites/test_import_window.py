"""The requests and connections of firn import on a long link, and its estimate for the last run."""

import re

import pytest

from harness import imports
from harness.imports import MIB, Migration, is_listing, is_read, query_of
from harness.long_link import LongLink
from harness.tier_proxy import Hold

source, destination, move, proxy = imports.source, imports.destination, imports.move, imports.proxy


@pytest.fixture
def link(move, proxy):
    with LongLink.to(proxy.server_port, rtt_ms=10) as started:
        move.url = started.url
        yield started


def fill(move, count, size):
    move.put("k0", bytes(size))
    for number in range(1, count):
        move.old.copy_object(**move.at(f"k{number}"), CopySource=move.at("k0"))


@pytest.mark.parametrize(("flags", "in_flight"), [([], 16), (["--transfers", "18"], 18), (["--transfers", "2"], 2)])
def test_large_objects_fill_the_window_or_the_given_transfers(move, proxy, link, flags, in_flight):
    fill(move.create(), in_flight + 2, 4 * MIB)
    proxy.script = hold = Hold(in_flight, lambda request: "/k" in request.path)
    assert move.run(*flags)["counts"]["copied_versions"] == in_flight + 2
    assert hold.reached.is_set() and link.take()["peak"] == in_flight


def test_a_refresh_fills_the_window_and_the_comparisons_run_together(move, proxy, link):
    fill(move.create(), 140, 1)
    move.run()
    move.old.put_object_tagging(**move.at("k77"), Tagging={"TagSet": [{"Key": "a", "Value": "1"}]})
    tags = Hold(128, lambda request: "tagging" in query_of(request) and "/k" in request.path)
    listings = Hold(2, lambda request: is_listing(request) and tags.reached.is_set())
    proxy.script = lambda request: tags(request) or listings(request)
    link.take()
    counts = move.run("--refresh", "--final")["counts"]
    assert (counts["state"], counts["updated_versions"]) == ("cut_over", 1)
    assert tags.reached.is_set() and listings.reached.is_set()
    seen = link.take()
    assert seen["peak"] == 128 and seen["requests"] <= 140 + 20


def test_buckets_are_imported_together_on_shared_connections(move, proxy, link):
    moves = [Migration(move.source, move.server).create() for _ in range(40)]
    for each in moves:
        each.put("key", each.bucket.encode())
    proxy.script = hold = Hold(16, lambda request: is_read(request, "key"))
    report = move.firn.json("import", "--url", move.url, "--bucket", *(each.bucket for each in moves))
    assert [(row["name"], row["state"]) for row in report["buckets"]] == sorted((m.bucket, "equal") for m in moves)
    assert all(each.read("key") == each.bucket.encode() for each in moves)
    # One window of settings, a request of each bucket in progress, and each key on an io thread of its own.
    assert hold.reached.is_set() and link.take()["connections"] <= 128 + 16 + 40


def test_a_run_estimates_the_last_one(move, link):
    fill(move.create(), 20, 1)
    link.change(rtt_ms=50)
    assert re.search(r"--final: \d+ seconds?, or at least \d+ seconds? with --refresh", move.firn.text(*move.words()))
    report = move.run("--refresh", "--transfers", "1")
    # Lower bounds, which the link's delay guarantees: the round trips that the last run cannot avoid.
    assert report["refresh_measured"] and report["final_run_ms"] >= 17 * 50
    assert report["final_refresh_run_ms"] - report["final_run_ms"] >= 20 * 50
    link.change(rtt_ms=0)
    assert "final_run_ms" not in move.run("--final")
