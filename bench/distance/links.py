"""Transfers between two stores over a long link."""

import random
import time
from collections.abc import Callable

from distance.stores import BUCKET, FIRN, MINIO, WAIT_SECONDS_MAX, Figures, Stores, alias_of, listing, time_when
from harness import bucket_replication, encryption, lifecycle_rules, tiers
from harness.long_link import LongLink
from harness.minio_sites import pair_minio_sites
from harness.server import FirnServer
from harness.sites import Site
from harness.streams import Stream

KIB, MIB = 1 << 10, 1 << 20
NEAR_MS, FAR_MS = 30, 80
SITE_OBJECT_BYTES = 200 * KIB
SLOWER = 4  # MinIO moves a quarter of the objects, which keeps its rows short.
STREAMED_COMMITS = 200  # An encrypted commit costs more each time, until the catalog writes a file in full.
FOOTER = {"range": f"bytes=-{64 * KIB}"}
SMALL_BUCKETS = 50


def object_count(stores: Stores, count: int) -> int:
    return stores.scaled(count if stores.kind == FIRN else count // SLOWER)


def bytes_on(*links: LongLink) -> int:
    return sum(counts["bytes_out"] + counts["bytes_back"] for counts in (link.counts() for link in links))


def seconds_of(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def site_rate(stores: Stores, servers: list[FirnServer], links: list[LongLink], rtt_ms: int) -> Figures:
    """From the first PUT until the replica lists the last object."""
    writer, replica = servers
    bucket, count = f"{BUCKET}-{rtt_ms}", object_count(stores, 2000)
    writer.client().create_bucket(Bucket=bucket)
    stores.load(writer, bucket, count=1, size=1, prefix="first/")
    time_when(lambda: listing(replica, bucket))
    for link in links:
        link.change(rtt_ms=rtt_ms)
        link.take()
    began = time.monotonic()
    written = stores.load(writer, bucket, count=count, size=SITE_OBJECT_BYTES)
    time_when(lambda: bytes_on(*links) >= written["bytes"])  # Cheaper than listings.
    seconds = time_when(lambda: len(listing(replica, bucket)) > count) - began
    stores.load(replica, bucket, op="get", count=count, size=SITE_OBJECT_BYTES, order="each", verify=True)
    yield f"200 KiB objects written at {rtt_ms} ms, MB/s", written["bytes"] / written["seconds"] / 1e6
    yield f"200 KiB objects replicated at {rtt_ms} ms, MB/s", written["bytes"] / seconds / 1e6


def streamed_commit_bytes(servers: list[FirnServer], links: list[LongLink], count: int, encrypted: bool) -> float:
    """All bytes of both directions except the data file, for a table with 1,200 snapshots in 1.2 MB of metadata."""
    writer, replica = servers
    table = Stream(writer)
    if encrypted:
        encryption.set_default(writer.client(), table.warehouse)
    table.create()
    table.register_history(1200, 1_200_000, rng=random.Random(0)).refresh().checkpoint()

    def bytes_beyond_data() -> int:
        time_when(lambda: listing(replica, table.warehouse) == listing(writer, table.warehouse))
        return bytes_on(*links) - int(sum(size for key, size in table.sizes().items() if key.endswith(".parquet")))

    def has_manifest_list() -> bool:
        return bool(replica.wire().head(table.snapshot()["manifest-list"].removeprefix("s3:/")).status == 200)

    before = bytes_beyond_data()
    for _ in range(count):
        table.checkpoint(base=table.metadata)
        time_when(has_manifest_list)  # A real stream pauses too, so the replica has no backlog.
    return (bytes_beyond_data() - before) / count


def sites(stores: Stores) -> Figures:
    servers = [stores.server(**encryption.master_keys("main")) for _ in range(2)]
    links = [stores.link_to(server) for server in servers]
    if stores.kind == FIRN:
        east, west = Site("east", servers[0]), Site("west", servers[1])
        east.url, west.url = (link.url for link in links)
        east.add(west)
    else:
        pair_minio_sites(servers, [link.url for link in links])
    for rtt_ms in (NEAR_MS, FAR_MS):
        yield from site_rate(stores, servers, links, rtt_ms)
    if stores.kind == FIRN:
        for link in links:
            link.change(rtt_ms=0)
        for name in ("plain", "encrypted"):
            commit_bytes = streamed_commit_bytes(servers, links, stores.scaled(STREAMED_COMMITS), name == "encrypted")
            yield f"streamed commit, {name}, KB on the link", commit_bytes / 1000


def rule_deletes(stores: Stores, source: FirnServer, target: FirnServer, rtt_ms: int) -> Figures:
    """From the first DeleteObjects until the target lists no object."""
    link, s3, count = stores.link_to(target), source.client(), object_count(stores, 2000)
    here, there = (bucket_replication.versioned_bucket(server.client()) for server in (source, target))
    if stores.kind == FIRN:
        bucket_replication.Link(source, target, url=link.url, bucket=here, destination=there).configure()
    else:
        stores.mc("replicate", "add", f"source/{here}", "--remote-bucket", f"{alias_of(target, link.url)}/{there}",
                  "--replicate", "delete-marker", source=alias_of(source))
    stores.load(source, here, count=count, size=100)
    time_when(lambda: len(listing(target, there)) == count, 0.5)
    keys = [{"Key": key} for key in listing(source, here)]
    link.change(rtt_ms=rtt_ms)
    link.take()
    began = time.monotonic()
    for first in range(0, count, 1000):
        s3.delete_objects(Bucket=here, Delete={"Objects": keys[first:first + 1000], "Quiet": True})
    time_when(lambda: link.counts()["DELETE"] >= count)
    yield f"deletes at {rtt_ms} ms, per second", count / (time_when(lambda: not listing(target, there)) - began)
    yield f"deletes at {rtt_ms} ms, most in flight", link.take()["peak"]


def rules(stores: Stores) -> Figures:
    source, target = stores.server(), stores.server()
    for rtt_ms in (NEAR_MS, FAR_MS):
        yield from rule_deletes(stores, source, target, rtt_ms)


def tier(stores: Stores) -> Figures:
    """From the first upload until the source lists every object as tiered. The remote store is Firn for both."""
    source = stores.server(MINIO_SCANNER_SPEED="fastest")
    cold = tiers.Tier(stores.server(FIRN))
    link, count = stores.link_to(cold.remote), object_count(stores, 1000)
    if stores.kind == FIRN:
        cold.add(source, url=link.url)
    else:
        stores.mc("ilm", "tier", "add", "minio", "source", cold.name, "--endpoint", link.url, "--bucket", cold.bucket,
                  "--access-key", cold.remote.access_key, "--secret-key", cold.remote.secret_key,
                  source=alias_of(source))
    source.client().create_bucket(Bucket=BUCKET)
    stores.load(source, count=count, size=MIB)
    link.change(rtt_ms=NEAR_MS)
    link.take()
    lifecycle_rules.put_rules(source.client(), BUCKET, tiers.transition_rule(cold.name))
    began = time_when(lambda: link.counts()["PUT"])
    time_when(lambda: link.counts()["bytes_out"] >= count * MIB)
    seconds = time_when(lambda: set(listing(source).values()) == {cold.name}) - began
    yield f"1 MiB objects to a tier at {NEAR_MS} ms, per second", count / seconds
    yield f"1 MiB objects to a tier at {NEAR_MS} ms, most in flight", link.take()["peak"]
    keys = list(listing(source))[:20]
    for name in ("first", "repeated"):
        assert all(source.wire().get(f"/{BUCKET}/{key}", headers=FOOTER).status == 206 for key in keys)
        yield f"{name} footer read, remote requests", link.take()["GET"] / len(keys)


def imports(stores: Stores) -> Figures:
    """From MinIO into Firn, by `firn import`, or by `mc mirror` in MinIO's column."""
    source, target = stores.server(MINIO), stores.server(FIRN)
    link, firn = stores.link_to(source, NEAR_MS), bucket_replication.admin(target, source)

    def copy(buckets: list[str], *flags: str) -> float:
        if stores.kind == MINIO:
            path = f"/{buckets[0]}" if len(buckets) == 1 else ""
            return seconds_of(lambda: stores.mc("mirror", f"old{path}", f"new{path}", old=alias_of(source, link.url),
                                                new=alias_of(target)))
        words = ["import", "--url", link.url, "--bucket", *buckets, *flags]
        return seconds_of(lambda: firn.run(*words, seconds=WAIT_SECONDS_MAX).check_returncode())

    small, count = [f"small-{number}" for number in range(SMALL_BUCKETS)], stores.scaled(4000)
    for bucket in small:
        source.wire().put(f"/{bucket}")
        stores.load(source, bucket, count=3, size=4 * KIB)
    yield f"{SMALL_BUCKETS} small buckets at {NEAR_MS} ms, s", copy(small)
    assert all(len(listing(target, bucket)) == 3 for bucket in small)
    source.wire().put(f"/{BUCKET}")
    if stores.kind == MINIO:
        target.wire().put(f"/{BUCKET}")
    stores.load(source, count=count, size=4 * KIB)
    yield f"first copy at {NEAR_MS} ms, objects per second", count / copy([BUCKET])
    if stores.kind == FIRN:
        yield f"run with --refresh at {NEAR_MS} ms, s", copy([BUCKET], "--refresh")
    yield f"last run at {NEAR_MS} ms, s", copy([BUCKET], "--final")
    stores.load(target, op="get", count=count, size=4 * KIB, order="each", verify=True)
