"""Reading through to a tier named GLACIER, on a second Firn and on MinIO."""

import concurrent.futures
import contextlib
import http.client
import io
import random
import shutil
import socket
import types

import duckdb
import duckdb_ext
import pyarrow.fs
import pyarrow.parquet
import pytest

from harness import programs, tiers
from harness.server import FirnServer
from harness.tables import rows
from harness.tier_proxy import TierProxy
from harness.wire import Answer

KIB, MIB = 1 << 10, 1 << 20
# The size identifies the tier object of a large version.
SIZES = {"large": 24 * MIB + 5, "victim": 2 * MIB, "small/a": 1, "small/b": 40_000, "small/c": 300_000}
ROWS = 50_000


@pytest.fixture(scope="module", params=["firn", pytest.param("minio", marks=pytest.mark.engines)])
def site(request, tmp_path_factory):
    """The bucket `direct` has moved to GLACIER, and `proxied` to the same store behind a proxy. Nothing is cached."""
    root = tmp_path_factory.mktemp("tier-reads")
    local = FirnServer(root / "local", flags=["--lifecycle-day", "1", "--metrics-public", "--body-cache", "0"],
                       environment={"FIRN_IO_THREADS": "1"})
    remote = tiers.remote_store(request.param, root / "remote")
    with contextlib.ExitStack() as cleanup:
        for step in (lambda: shutil.rmtree(root), local.kill, remote.kill):
            cleanup.callback(step)
        tier = tiers.Tier(remote.start(), "GLACIER").add(local.start())
        proxy = cleanup.enter_context(TierProxy(remote))
        proxied = tiers.Tier(remote, "PROXIED", "proxied").add(local, url=proxy.url)
        rng, parquet = random.Random(request.config.seed), io.BytesIO()
        pyarrow.parquet.write_table(rows(ROWS), parquet, row_group_size=10_000)
        bodies = {key: rng.randbytes(size) for key, size in SIZES.items()} | {"t.parquet": parquet.getvalue()}
        s3 = local.client()
        for bucket, name in (("direct", tier.name), ("proxied", proxied.name)):
            s3.create_bucket(Bucket=bucket)
            for key, body in bodies.items():
                s3.put_object(Bucket=bucket, Key=key, Body=body)
            s3.put_bucket_lifecycle_configuration(Bucket=bucket,
                                                  LifecycleConfiguration={"Rules": [tiers.transition_rule(name)]})
        for bucket in ("direct", "proxied"):
            tiers.await_tiered(local, bucket, len(bodies))
        s3.create_bucket(Bucket="hot")
        yield types.SimpleNamespace(local=local, wire=local.wire(), tier=tier, proxied=proxied, proxy=proxy,
                                    bodies=bodies)


@pytest.fixture
def proxy(site):
    site.proxy.log.clear()
    yield site.proxy
    site.proxy.script, site.proxy.cut_after = lambda request: None, None


def get_range(site, path, offset, length):
    return site.wire.get(path, headers={"range": f"bytes={offset}-{offset + length - 1}"})


def test_every_object_reads_through(site):
    for key, body in site.bodies.items():
        assert site.wire.get(f"/direct/{key}").body == body, key


def test_a_range_fetches_at_most_its_length_and_128_kib_by_one_request(site, proxy, rng):
    size = SIZES["large"]
    ranges = [("large", 0, 1), ("large", size - 1, 1), ("large", 32 * KIB - 1, 2), ("large", 32 * KIB, 32 * KIB),
              ("large", 64 * KIB - 1, 20 * MIB + 2), ("small/b", 0, 40_000), ("small/c", 299_990, 10)]
    ranges += [("large", rng.randrange(size - MIB), rng.randrange(1, MIB)) for _ in range(10)]
    for key, offset, length in ranges:
        proxy.log.clear()
        counted = site.proxied.received_bytes(site.local)
        assert get_range(site, f"/proxied/{key}", offset, length).body == site.bodies[key][offset:offset + length]
        assert len(proxy.log) == 1 and length < proxy.served_bytes() <= length + 128 * KIB
        assert site.proxied.received_bytes(site.local) - counted == proxy.served_bytes()


def test_a_broken_transfer_continues_at_the_first_missing_byte(site, proxy):
    proxy.cut_after = 300_001
    assert site.wire.get("/proxied/victim").body == site.bodies["victim"]
    assert len(proxy.log) >= 7 and proxy.served_bytes() <= SIZES["victim"] + 128 * KIB


def test_a_wrong_response_is_never_404_or_wrong_bytes(site, proxy):
    proxy.script = lambda request: Answer(404, "", {}, b"<html>Not Found</html>")
    assert site.wire.get("/proxied/victim").status == 503
    proxy.script = lambda request: proxy.wire.get(request.path)  # Ignores the range.
    assert get_range(site, "/proxied/victim", MIB, 10).status == 503


def assert_other_requests_work(site):
    assert site.wire.head("/direct/large").headers["content-length"] == str(SIZES["large"])
    assert len(site.wire.get("/direct").texts("Contents/Key")) == len(site.bodies)
    assert site.wire.put("/hot/k", body=b"x" * 100_000).status == 200
    assert site.wire.get("/hot/k").body == b"x" * 100_000
    assert site.wire.delete("/hot/k").status == 204


def test_during_an_outage_get_is_503_and_other_requests_work(site):
    site.tier.stop()
    try:
        answer = site.wire.get("/direct/large")
        assert (answer.status, answer.code) == (503, "ServiceUnavailable")
        assert str(site.tier.remote.port).encode() not in answer.text("Message").encode()
        assert_other_requests_work(site)
        assert site.tier.metric(site.local, "firn_tier_errors_total", kind="unavailable") > 0
    finally:
        site.tier.start()
    assert site.wire.get("/direct/small/b").body == site.bodies["small/b"]


def test_a_hanging_tier_times_out_and_delays_no_other_request(site):
    site.tier.add(site.local, "--replace", "--timeout", 300)
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        site.tier.hang()
        try:
            sent = site.tier.requests(site.local)
            reads = [pool.submit(site.local.wire(timeout=300).get, "/direct/small/b") for _ in range(40)]
            tiers.wait_until(lambda: site.tier.requests(site.local) >= sent + 32)
            assert_other_requests_work(site)
            assert not any(read.done() for read in reads)
        finally:
            site.tier.resume()
        assert all(read.result().body == site.bodies["small/b"] for read in reads)
    # The command probes the store with the new timeout, which a busy machine can exceed.
    tiers.wait_until(lambda: site.tier.try_add(site.local, "--replace", "--timeout", 3))
    site.tier.hang()
    try:
        assert site.wire.get("/direct/small/b").status == 503
    finally:
        site.tier.resume()
        site.tier.add(site.local, "--replace")


def test_slow_readers_take_little_memory_and_block_neither_readers_nor_transitions(site):
    resident = site.local.resident_bytes()
    with contextlib.ExitStack() as cleanup:
        responses = []
        for _ in range(48):  # More than the connections of the one io thread.
            connection = cleanup.enter_context(contextlib.closing(site.wire.connect()))
            connection.connect()
            connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 * KIB)
            connection.request("GET", site.wire.presigned("GET", "/direct/large"))
            responses.append(connection.getresponse())
        assert [response.status for response in responses] == [200] * 48
        assert site.local.resident_bytes() - resident < 64 * MIB
        assert site.wire.get("/direct/victim").body == site.bodies["victim"]
        site.wire.put("/direct/late", body=site.bodies["small/c"])
        cleanup.callback(site.wire.delete, "/direct/late")
        tiers.await_tiered(site.local, "direct", len(site.bodies) + 1)
        assert responses[0].read() == site.bodies["large"]  # It has lost its connection to the tier.


@pytest.mark.parametrize("damage", ["flipped bit", "swapped frames", "truncated", "missing"])
def test_a_damaged_or_missing_object_gives_500_and_an_alert(site, damage):
    tier, frame = site.tier, 32 * KIB + 4
    [key] = [key for key, size in tier.objects().items() if 0 < size - SIZES["victim"] < 2 * KIB]
    stored = tier.s3.get_object(Bucket=tier.bucket, Key=key)["Body"].read()
    before, middle, after = stored[:32 * frame], stored[32 * frame:34 * frame], stored[34 * frame:]
    damaged = {"flipped bit": before + bytes([middle[0] ^ 1]) + middle[1:] + after, "truncated": before + middle[:100],
               "swapped frames": before + middle[frame:] + middle[:frame] + after}
    errors = tier.metric(site.local, "firn_tier_errors_total", kind="corrupt")
    try:
        if damage == "missing":
            tier.s3.delete_object(Bucket=tier.bucket, Key=key)
        else:
            tier.s3.put_object(Bucket=tier.bucket, Key=key, Body=damaged[damage])
            assert get_range(site, "/direct/victim", 0, 1000).body == site.bodies["victim"][:1000]
        answer = get_range(site, "/direct/victim", MIB + 10, 10)
        assert (answer.status, answer.code) == (500, "InternalError")
        try:
            assert site.wire.get("/direct/victim").status == 500
        except http.client.IncompleteRead as cut:
            assert len(cut.partial) <= MIB and site.bodies["victim"].startswith(cut.partial)
        assert tier.metric(site.local, "firn_tier_errors_total", kind="corrupt") == errors + 2
        assert f"object {key} is " in site.local.log_text()
    finally:
        tier.s3.put_object(Bucket=tier.bucket, Key=key, Body=stored)


def test_the_aws_cli_copies_objects_without_a_restore(site, tmp_path):
    programs.run(site.local, [programs.find_program("aws"), "s3", "cp", "--recursive", "s3://direct", "out"], tmp_path)
    for key, body in site.bodies.items():
        assert (tmp_path / "out" / key).read_bytes() == body, key


def test_duckdb_and_pyarrow_read_parquet_without_a_restore(site):
    local, address = site.local, f"{site.local.host}:{site.local.port}"
    store = pyarrow.fs.S3FileSystem(access_key=local.access_key, secret_key=local.secret_key, region="us-east-1",
                                    endpoint_override=address, scheme="http")
    assert pyarrow.parquet.read_table("direct/t.parquet", filesystem=store)["id"].to_pylist() == list(range(ROWS))
    with duckdb.connect(config={"extension_directory": duckdb_ext.get_extension_dir()}) as db:
        db.execute("set autoinstall_known_extensions = false; set threads = 2; load httpfs")
        db.execute(f"create secret (type s3, key_id '{local.access_key}', secret '{local.secret_key}', "
                   f"region 'us-east-1', endpoint '{address}', url_style 'path', use_ssl false)")
        assert db.execute("select sum(id) from 's3://direct/*.parquet'").fetchall() == [(sum(range(ROWS)),)]
