"""Replication rules under outages, limits and large objects."""

import datetime
import signal
import threading

import deltalake
import pyarrow
import pytest

from harness import replication_stores, tiers
from harness.bucket_replication import Link, put_rules, rule
from harness.replication_stores import MIB, put_in_parts
from harness.sites import eventually
from harness.tier_proxy import s3_error
from harness.wire import Answer

make_tier = tiers.make_tier
source, remote, minio = replication_stores.source, replication_stores.remote, replication_stores.minio
any_store, proxy = replication_stores.any_store, replication_stores.proxy


def test_a_hanging_target_delays_no_other_target_no_request_and_no_stop(make_server, remote, proxy, rng):
    source, hanging, release = make_server().start(), [], threading.Event()
    stuck = Link(source, remote, url=proxy.url)
    healthy = Link(source, remote, bucket=stuck.bucket)

    def hang(request):
        if request.method == "PUT":
            hanging.append(request.path)
            release.wait(120)

    proxy.script = hang
    put_rules(stuck.s3, stuck.bucket, rule(stuck.arn, 1), rule(healthy.arn, 2))
    stuck.put("first")
    eventually(lambda: hanging)
    for number in range(20):
        stuck.put(f"k{number}", rng.randbytes(100_000))
    healthy.settle(seconds=50)  # Less than the timeout of a request.
    assert healthy.is_equal()
    assert (stuck.replicas(), stuck.status("k19"), stuck.row()["last_error"]) == ({}, "PENDING", "")
    assert source.stop() == 0
    release.set()
    source.start()
    stuck.settle()
    assert stuck.is_equal()


def test_the_bandwidth_limit_holds(source, remote):
    link = Link(source, remote, "--bandwidth", "1MiB").configure()
    begun = datetime.datetime.now()
    for number in range(4):
        link.put(f"k{number}", bytes(MIB // 4))
    link.settle()
    assert (datetime.datetime.now() - begun).total_seconds() > 0.85
    assert link.metric("sent_bytes_total") == MIB


@pytest.mark.faults_only
def test_tiered_objects_are_sent_and_expiry_is_not(make_server, make_tier, remote, rng):
    source = make_server(flags=["--lifecycle-day", "1s"]).start()
    link, tier = Link(source, remote), make_tier().add(source)

    def set_lifecycle(*rules):
        link.s3.put_bucket_lifecycle_configuration(Bucket=link.bucket, LifecycleConfiguration={"Rules": list(rules)})

    link.put("whole", rng.randbytes(5 * MIB))
    put_in_parts(link, "parts", rng.randbytes(5 * MIB + 1))
    set_lifecycle(tiers.transition_rule(tier.name))
    tiers.await_tiered(source, link.bucket, 2)
    link.configure(existing=True).settle()
    assert link.is_equal()
    set_lifecycle({"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}})
    eventually(lambda: not link.s3.list_objects_v2(Bucket=link.bucket)["KeyCount"])
    link.settle()
    assert set(link.replicas()) == {"whole", "parts"}


def delta_options(server):
    return {"AWS_ENDPOINT_URL": server.endpoint, "AWS_ACCESS_KEY_ID": server.access_key, "AWS_REGION": "us-east-1",
            "AWS_SECRET_ACCESS_KEY": server.secret_key, "AWS_ALLOW_HTTP": "true", "aws_conditional_put": "etag"}


@pytest.mark.faults
def test_a_delta_table_at_the_target_opens_after_kills_and_outages(make_server, remote, proxy, rng, full):
    """The proxy allows only a few writes at a time, and the table is read between them."""
    link = Link(make_server().start(), remote, url=proxy.url).configure()
    url, options, commits = f"s3://{link.bucket}/t", delta_options(link.source), 16 if full else 4
    allowed, passing = threading.Semaphore(0), threading.Lock()

    def script(request):
        if request.method not in ("PUT", "DELETE"):
            return None
        if not allowed.acquire(timeout=0.5) or (request.path.endswith("parquet") and rng.random() < 0.1):
            return s3_error(500, "InternalError")
        with passing:
            return proxy.wire.send(request.method, request.target, request.headers, request.body)

    def replicated_ids():
        with passing:
            if not any("_delta_log" in key for key in link.replicas()):
                return []
            table = deltalake.DeltaTable(f"s3://{link.destination}/t", storage_options=delta_options(remote))
            return sorted(table.to_pyarrow_table()["id"].to_pylist())

    proxy.script = script
    for number in range(commits):
        rows = pyarrow.table({"id": [2 * number, 2 * number + 1], "part": ["a", "b"]})
        deltalake.write_deltalake(url, rows, mode="append", partition_by=["part"], storage_options=options)
        if number % 4 == 3:
            table = deltalake.DeltaTable(url, storage_options=options)
            table.optimize.compact()
            table.vacuum(retention_hours=0, dry_run=False, enforce_retention_duration=False)
    lags = []
    while lag := link.row()["lag_changes"]:
        lags.append(lag)
        assert len(lags) < 1000, f"the replication does not finish: {lags}"
        allowed.release(rng.randint(2, 6))
        # The source may save its progress only once a second, so kills without a pause could undo all of it.
        if len(lags) % 3 == 0 and lags.count(lag) < 8:
            link.source.kill()
            link.source.start()
        eventually(lambda: not allowed._value or not link.row()["lag_changes"])
        ids = replicated_ids()
        assert ids == list(range(len(ids)))
    assert replicated_ids() == list(range(2 * commits))
    assert link.is_equal()


@pytest.mark.faults_only
def test_a_cluster_loses_nothing_when_leaders_die_and_the_target_hangs(make_cluster, make_server, rng):
    cluster, remote = make_cluster(flags=["--metadata-groups", "2"]).start(), make_server().start()
    links = [Link(cluster.nodes[0], remote).configure() for _ in range(3)]
    for round_number, victim in enumerate(cluster.nodes[1:]):
        remote.suspend()
        for link in links:
            for number in range(20):
                link.put(f"k{number % 15}", rng.randbytes(rng.choice([10, 100_000])))
            link.s3.delete_object(Bucket=link.bucket, Key=f"k{round_number}")
        remote.process.send_signal(signal.SIGCONT)
        victim.kill()
        victim.start()
        cluster.wait_until_whole()
    cluster.nodes[0].kill()
    cluster.nodes[0].start()
    for link in links:
        link.settle()
        assert link.is_equal()
        assert link.status("k14") == "COMPLETED"


@pytest.mark.faults_only
def test_an_object_above_five_gibibytes_is_sent_with_bounded_memory(make_server, remote, proxy, rng):
    """The source shares the bytes of its parts, and the proxy discards them, so this needs little space."""
    link, part, count = Link(make_server().start(), remote, url=proxy.url), rng.randbytes(64 * MIB), 81
    link.put("part", part)
    link.configure()
    received, peak = {}, [0]

    def discard(request):
        if "partNumber=" in request.target:
            received[request.target] = request.body == part
            peak[0] = max(peak[0], link.source.resident_bytes())
            return Answer(200, "", {"etag": '"any"'}, b"")
        if request.method == "POST" and "uploadId=" in request.target:
            return Answer(200, "", {}, b"<CompleteMultipartUploadResult/>")
        return None

    proxy.script, before = discard, link.source.resident_bytes()
    upload = {"Bucket": link.bucket, "Key": "huge"}
    upload["UploadId"] = link.s3.create_multipart_upload(**upload)["UploadId"]
    copies = [link.s3.upload_part_copy(**upload, PartNumber=number + 1, CopySource=f"{link.bucket}/part")
              for number in range(count)]
    parts = [{"PartNumber": number + 1, "ETag": copy["CopyPartResult"]["ETag"]} for number, copy in enumerate(copies)]
    link.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
    link.settle(seconds=900)
    assert list(received.values()) == [True] * count
    assert peak[0] - before < 100 * MIB
    print(f"resident memory grew by {(peak[0] - before) / MIB:.0f} MiB")


@pytest.mark.faults_only
def test_a_large_object_of_one_part_is_sent_in_parts(source, any_store, rng):
    link = Link(source, any_store).configure()
    link.put("large", rng.randbytes(129 * MIB))
    link.settle()
    assert link.versions()[0]["ETag"].endswith('-5"')
    assert link.is_equal()
