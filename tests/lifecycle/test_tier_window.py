"""The uploads that are in flight to a distant tier, and the reads that the body cache saves."""

import contextlib
import shutil
import types

import pytest

from harness import tiers
from harness.encrypted_versions import FLAGS, SSE_C
from harness.identities import error_code
from harness.long_link import LongLink
from harness.server import FirnServer
from harness.tier_proxy import Hold, TierProxy, s3_error

KIB, MIB = 1 << 10, 1 << 20
CACHE_BYTES = 16 * MIB


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    root = tmp_path_factory.mktemp("tier-window")
    local = FirnServer(root / "local", flags=["--lifecycle-day", "2", "--body-cache", str(CACHE_BYTES), *FLAGS])
    remote = tiers.remote_store("firn", root / "remote")
    with contextlib.ExitStack() as cleanup:
        for step in (lambda: shutil.rmtree(root), local.kill, remote.kill):
            cleanup.callback(step)
        proxy = cleanup.enter_context(TierProxy(remote.start()))
        link = cleanup.enter_context(LongLink.to(proxy.server_port))
        tier = tiers.Tier(remote).add(local.start(), url=link.url)
        yield types.SimpleNamespace(local=local, s3=local.client(), tier=tier, proxy=proxy, link=link)


def move(site, bucket, count):
    rule = {"Status": "Enabled", "Filter": {"Prefix": ""},
            "Transitions": [{"Date": "2020-01-01T00:00:00Z", "StorageClass": site.tier.name}]}
    site.s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]},
                                               TransitionDefaultMinimumObjectSize="varies_by_storage_class")
    tiers.await_tiered(site.local, bucket, count)


def tiered(site, bucket, bodies, **fields):
    site.s3.create_bucket(Bucket=bucket)
    for key, body in bodies.items():
        site.s3.put_object(Bucket=bucket, Key=key, Body=body, **fields)
    move(site, bucket, len(bodies))


def fetches(site, bucket, key, body, offset, length, **fields):
    """Reads a range, checks its bytes, and returns the number of requests for data that reached the tier."""
    seen = []
    site.proxy.script = lambda request: seen.append("range" in request.headers)
    got = site.s3.get_object(Bucket=bucket, Key=key, Range=f"bytes={offset}-{offset + length - 1}", **fields)
    assert got["Body"].read() == body[offset:offset + length]
    return sum(seen)


@pytest.mark.parametrize(("size", "count", "uploads", "in_flight"), [(MIB, 46, 46, 42), (MIB - 1, 66, 5, 4)])
def test_uploads_fill_the_window_and_share_one_owner_mark(site, rng, size, count, uploads, in_flight):
    bucket, body = f"window-{size}", rng.randbytes(size)
    site.s3.create_bucket(Bucket=bucket)
    site.s3.put_object(Bucket=bucket, Key="k0", Body=body)
    for number in range(1, count):
        site.s3.copy_object(Bucket=bucket, Key=f"k{number}", CopySource=f"{bucket}/k0")
    site.proxy.script = hold = Hold(in_flight, lambda request: request.method == "PUT")
    site.link.change(rtt_ms=20)
    site.link.take()
    move(site, bucket, count)
    counts = site.link.take()
    site.link.change(rtt_ms=0)
    # The job that checks the owner marks may add a request.
    assert hold.reached.is_set() and in_flight <= counts["peak"] <= in_flight + 1
    assert uploads + 1 <= counts["PUT"] <= uploads + 2
    assert site.s3.get_object(Bucket=bucket, Key=f"k{count - 1}")["Body"].read() == body


def test_a_footer_is_fetched_once_and_another_range_twice(site, rng):
    body = rng.randbytes(3 * MIB + 500)
    tiered(site, "ranges", {"k": body})

    def read(offset, length, times):
        return [fetches(site, "ranges", "k", body, offset, length) for _ in range(times)]

    assert read(len(body) - 70_000, 69_992, 3) == [1, 0, 0]
    assert read(len(body) - 8, 8, 1) == [0]
    assert read(100_001, 300_000, 4) == [1, 1, 0, 0]
    assert read(100_001, 500_000, 1) == [1], "a range that is partly cached costs one request"
    assert read(0, len(body), 3) == [1, 1, 1], "a read of more than an eighth of the cache bypasses it"
    site.proxy.script = lambda request: s3_error(403, "AccessDenied")
    assert site.local.wire().get("/ranges/k", headers={"range": "bytes=-8"}).body == body[-8:]
    assert site.local.wire().get("/ranges/k", headers={"range": "bytes=100001-1500000"}).status == 503
    site.proxy.script = lambda request: None


def test_the_versions_of_a_pack_get_their_own_bytes(site, rng):
    bodies = {f"k{number}": rng.randbytes(size) for number, size in enumerate([1, 100, 32 * KIB, 40_000, 7, 99_999])}
    tiered(site, "pack", bodies)
    for expected in (1, 0):
        assert [fetches(site, "pack", key, body, 0, len(body)) for key, body in bodies.items()] == [expected] * 6
    for key, body in bodies.items():
        offset = rng.randrange(len(body))
        assert fetches(site, "pack", key, body, offset, rng.randint(1, len(body) - offset)) == 0


def test_a_scan_keeps_the_footers_that_were_read_again(site, rng):
    body = rng.randbytes(MIB - 1)
    bodies = {f"k{number}": body for number in range(CACHE_BYTES // MIB + 4)}
    tiered(site, "scan", bodies | {"hot": body})
    assert [fetches(site, "scan", "hot", body, MIB - 1001, 1000) for _ in range(2)] == [1, 0]
    assert [fetches(site, "scan", key, body, 0, len(body)) for key in bodies] == [1] * len(bodies)
    assert fetches(site, "scan", "hot", body, MIB - 1001, 1000) == 0
    assert fetches(site, "scan", "k0", body, 0, len(body)) == 1


def test_cached_frames_need_the_right_and_the_customer_key(site, rng):
    body = rng.randbytes(200_000)
    tiered(site, "secret", {"k": body}, **SSE_C)
    assert [fetches(site, "secret", "k", body, 190_000, 10_000, **SSE_C) for _ in range(2)] == [1, 0]
    footer = {"Bucket": "secret", "Key": "k", "Range": "bytes=-10000"}
    assert error_code(site.s3.get_object, **footer) == "InvalidRequest"
    assert error_code(site.s3.get_object, **footer, **SSE_C | {"SSECustomerKey": "x" * 32}) == "AccessDenied"
    site.s3.put_bucket_policy(Bucket="secret", Policy='{"Statement": [{"Effect": "Deny", "Principal": "*", '
                              '"Action": "s3:GetObject", "Resource": "arn:aws:s3:::secret/*"}]}')
    assert error_code(site.s3.get_object, **footer, **SSE_C) == "AccessDenied"


def test_a_damaged_frame_is_not_cached(site, rng):
    body = rng.randbytes(1000)
    tiered(site, "damaged", {"k": body})

    def flip(request):
        answer = site.proxy.wire.send(request.method, request.target, request.headers, request.body)
        if "range" in request.headers:
            answer.body = bytes([answer.body[0] ^ 1]) + answer.body[1:]
        return answer

    site.proxy.script = flip
    assert site.local.wire().get("/damaged/k").status == 500
    assert [fetches(site, "damaged", "k", body, 0, 1000) for _ in range(2)] == [1, 0]
