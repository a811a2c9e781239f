"""The versions that replication rules send to another S3 store, their order, and their status."""

import datetime
import io
import shutil
import signal
import threading

import deltalake
import pyarrow
import pytest
from boto3.s3.transfer import TransferConfig

from harness import tiers
from harness.bucket_replication import MARK, Link, StoreProxy, put_rules, rule
from harness.server import FirnServer
from harness.sites import eventually
from harness.tier_proxy import s3_error
from harness.wire import Answer

MIB = 1 << 20
FLAGS = ["--metrics-public"]
make_tier = tiers.make_tier


def running(server):
    yield server.start()
    server.kill()
    shutil.rmtree(server.root, ignore_errors=True)


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    yield from running(FirnServer(tmp_path_factory.mktemp("source"), flags=FLAGS))


@pytest.fixture(scope="module")
def remote(tmp_path_factory):
    yield from running(tiers.remote_store("firn", tmp_path_factory.mktemp("remote")))


@pytest.fixture(scope="module")
def minio(tmp_path_factory):
    yield from running(tiers.remote_store("minio", tmp_path_factory.mktemp("minio")))


@pytest.fixture(params=["remote", pytest.param("minio", marks=pytest.mark.engines)])
def any_store(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def proxy(remote):
    with StoreProxy(remote) as started:
        yield started


def reject(proxy, matches, status=403, code="AccessDenied"):
    proxy.script = lambda request: s3_error(status, code) if request.method == "PUT" and matches(request) else None


def heal(proxy):
    proxy.script = lambda request: None


def put_in_parts(link, key, body, part_bytes=5 * MIB):
    config = TransferConfig(multipart_threshold=part_bytes, multipart_chunksize=part_bytes)
    link.s3.upload_fileobj(io.BytesIO(body), link.bucket, key, Config=config, ExtraArgs={"Metadata": {"in": "parts"}})


def tags_at(s3, bucket, key, **fields):
    return {tag["Key"]: tag["Value"] for tag in s3.get_object_tagging(Bucket=bucket, Key=key, **fields)["TagSet"]}


def set_tags(link, key, tags, **fields):
    tagging = {"TagSet": [{"Key": name, "Value": value} for name, value in tags.items()]}
    link.s3.put_object_tagging(Bucket=link.bucket, Key=key, Tagging=tagging, **fields)


def test_replicas_have_the_bytes_headers_and_tags_of_their_sources(source, any_store, rng):
    link = Link(source, any_store).configure()
    headers = {"ContentType": "text/plain", "ContentEncoding": "gzip", "ContentLanguage": "de",
               "CacheControl": "no-store", "ContentDisposition": 'attachment;  filename="a b"'}
    key = "ü +&%/x?#.txt"
    version = link.put(key, Metadata={"spaces": "a   b", "empty": ""}, Tagging="a%20b=c%2Bd&e=", **headers)
    link.put("empty", b"")
    link.put("large", rng.randbytes(5 * MIB + 1))
    link.put("full metadata", Metadata={"m": "x" * 2000})
    put_in_parts(link, "parts", rng.randbytes(10 * MIB + 7))
    link.s3.copy_object(Bucket=link.bucket, Key="copy", CopySource=f"{link.bucket}/large")
    link.settle()

    assert link.is_equal()
    head = link.remote_s3.head_object(Bucket=link.destination, Key=key)
    assert {name: head[name] for name in headers} == headers
    assert {"empty": ""} | head["Metadata"] == {"spaces": "a   b", "empty": "", MARK: version}
    assert tags_at(link.remote_s3, link.destination, key) == {"a b": "c+d", "e": ""}
    parts = link.remote_s3.head_object(Bucket=link.destination, Key="parts")
    assert parts["ETag"] == link.s3.head_object(Bucket=link.bucket, Key="parts")["ETag"]
    assert parts["Metadata"]["in"] == "parts"
    assert link.s3.get_object(Bucket=link.bucket, Key="empty")["ReplicationStatus"] == "COMPLETED"
    assert (link.metric("sent_versions_total"), link.metric("errors_total")) == (6, 0)


def test_later_changes_of_tags_and_locks_reach_the_same_version(source, any_store):
    link = Link(source, any_store, lock=True).configure()
    until = datetime.datetime.now(datetime.UTC).replace(microsecond=0) + datetime.timedelta(days=1)
    old = link.put("k", b"old", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=until, Tagging="a=1")
    link.put("k", b"new", ObjectLockLegalHoldStatus="ON", Tagging="b=2")
    link.settle()

    def locks():
        heads = [link.remote_s3.head_object(Bucket=link.destination, Key="k", VersionId=each["VersionId"])
                 for each in link.versions()]
        return [(head.get("ObjectLockMode"), head.get("ObjectLockRetainUntilDate"),
                 head.get("ObjectLockLegalHoldStatus")) for head in heads]

    assert locks() == [(None, None, "ON"), ("GOVERNANCE", until, None)]
    until += datetime.timedelta(days=1)
    set_tags(link, "k", {"a": "changed"}, VersionId=old)
    link.s3.put_object_retention(Bucket=link.bucket, Key="k", VersionId=old, BypassGovernanceRetention=True,
                                 Retention={"Mode": "COMPLIANCE", "RetainUntilDate": until})
    link.s3.delete_object_tagging(Bucket=link.bucket, Key="k")
    link.s3.put_object_legal_hold(Bucket=link.bucket, Key="k", LegalHold={"Status": "OFF"})
    link.settle()
    assert locks() == [(None, None, "OFF"), ("COMPLIANCE", until, None)]
    assert [tags_at(link.remote_s3, link.destination, "k", VersionId=each["VersionId"])
            for each in link.versions()] == [{}, {"a": "changed"}]


def test_filters_and_priorities_select_versions_for_each_destination(source, remote):
    first = Link(source, remote)
    second = Link(source, remote, bucket=first.bucket)
    first.put("logs/before")
    tagged = {"And": {"Prefix": "data/", "Tags": [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "2"}]}}
    put_rules(first.s3, first.bucket,
              rule(first.arn, 2, markers=False, Filter={"Prefix": "logs/cold/"},
                   Destination={"Bucket": first.arn, "StorageClass": "STANDARD_IA"}),
              rule(first.arn, 1, Filter={"Prefix": "logs/"}), rule(first.arn, 4, Status="Disabled"),
              rule(second.arn, 3, markers=False, Filter=tagged))
    for key in ("logs/deleted", "logs/cold/kept", "other", "data/late"):
        first.put(key)
    first.put("data/both", Tagging="a=1&b=2&c=3")
    first.put("data/one", Tagging="a=1&b=3")
    set_tags(first, "data/late", {"a": "1", "b": "2"})
    set_tags(first, "logs/before", {"a": "1"})
    first.s3.delete_object(Bucket=first.bucket, Key="logs/purged", VersionId=first.put("logs/purged"))
    for key in ("logs/deleted", "logs/cold/kept"):
        first.s3.delete_object(Bucket=first.bucket, Key=key)
    first.settle()
    second.settle()

    assert set(first.replicas()) == {"logs/cold/kept", "logs/purged"}
    assert {each["Key"]: each["StorageClass"] for each in first.versions()} == {
        "logs/cold/kept": "STANDARD_IA", "logs/deleted": "STANDARD", "logs/purged": "STANDARD"}
    assert set(second.replicas()) == {"data/both", "data/late"}
    assert [first.status(key) for key in ("logs/before", "other", "data/one", "data/late")] == [
        None, None, None, "COMPLETED"]


def test_the_versions_of_a_key_arrive_in_order(source, any_store, rng):
    link = Link(source, any_store).configure()
    sizes = [rng.choice([1, 2 * MIB]) + number for number in range(12)]
    for size in sizes:
        link.put("k", bytes(size))
    link.settle()
    assert [each["Size"] for each in link.versions()] == sizes[::-1]


def test_commit_files_and_delete_markers_wait_for_a_slow_upload(source, remote, proxy):
    link = Link(source, remote, url=proxy.url).configure()
    link.put("t/old")
    link.settle()
    written, release = threading.Event(), threading.Event()
    commits = ["t/_delta_log/1.json", "t/metadata/v1.metadata.json", "t/metadata/version-hint.text", "t/.hoodie/1"]

    def script(request):
        """An outage first, so that all changes are in one batch."""
        if not written.is_set():
            return s3_error(500, "InternalError")
        if request.method == "PUT" and request.path.endswith("t/slow"):
            release.wait(60)
        if request.method == "DELETE":
            before_delete.append(link.status(commits[-1]))
        return None

    before_delete = []
    proxy.script = script
    for key in ["t/slow", *commits]:
        link.put(key)
    link.s3.delete_object(Bucket=link.bucket, Key="t/old")
    link.put("t/later")
    written.set()
    eventually(lambda: "t/later" in link.replicas())
    assert set(link.replicas()) == {"t/old", "t/later"}
    assert link.status("t/slow") == "PENDING"
    release.set()
    link.settle()
    assert link.is_equal()
    assert before_delete == ["COMPLETED"], "a crash must not repeat a commit file after a later deletion"


def test_a_rejected_version_is_failed_and_holds_back_only_what_depends_on_it(make_server, remote, proxy):
    link = Link(make_server(flags=FLAGS).start(), remote, url=proxy.url).configure()
    reject(proxy, lambda request: "bad" in request.path)
    bad, abandoned = link.put("bad"), link.put("bad too")
    link.put("good")
    link.wait_for(lambda row: len(row["failures"]) == 2 and not row["lag_changes"])
    assert (link.status("bad"), link.status("good")) == ("FAILED", "COMPLETED")
    assert f"bad (version {bad}) failed" in link.firn.text("replication-target", "list")
    eventually(lambda: link.metric("failed_versions") == 2)

    link.source.kill()
    link.source.start()
    link.put("t/_delta_log/1.json")
    link.put("later")
    link.wait_for(lambda row: "wait for the failed" in row["last_error"] and "later" in link.replicas())
    assert set(link.replicas()) == {"good", "later"}
    assert (link.status("bad"), link.status("t/_delta_log/1.json")) == ("FAILED", "PENDING")

    reject(proxy, lambda request: "bad too" in request.path)
    link.s3.delete_object(Bucket=link.bucket, Key="bad too", VersionId=abandoned)
    link.settle()
    assert link.is_equal()
    assert link.status("bad") == "COMPLETED"
    assert len(link.versions("later")) == 1


def test_a_damaged_transfer_is_not_stored_and_a_failed_upload_is_aborted(source, remote, proxy, rng):
    link = Link(source, remote, url=proxy.url).configure()

    def damage(request):
        if request.method == "PUT" and "partNumber=1" not in request.target:
            request.body = bytes([request.body[0] ^ 1]) + request.body[1:]

    proxy.script = damage
    link.put("small")
    put_in_parts(link, "parts", rng.randbytes(5 * MIB + 1))
    row = link.wait_for(lambda row: len(row["failures"]) == 2)
    assert all("BadDigest" in failure["error"] for failure in row["failures"])
    assert link.versions() == []
    eventually(lambda: "Uploads" not in link.remote_s3.list_multipart_uploads(Bucket=link.destination))
    link.remote_s3.create_multipart_upload(Bucket=link.destination, Key="parts")  # As a crash leaves it.
    heal(proxy)
    link.settle()
    assert link.is_equal()
    eventually(lambda: "Uploads" not in link.remote_s3.list_multipart_uploads(Bucket=link.destination))


def test_existing_objects_are_scanned_with_commit_files_last(source, remote, proxy):
    link = Link(source, remote, url=proxy.url)
    link.s3.put_bucket_versioning(Bucket=link.bucket, VersioningConfiguration={"Status": "Suspended"})
    link.s3.put_object(Bucket=link.bucket, Key="null", Body=b"null version")
    link.s3.put_bucket_versioning(Bucket=link.bucket, VersioningConfiguration={"Status": "Enabled"})
    for key in ("t/_delta_log/0.json", "t/part", "deleted"):
        link.put(key)
    link.s3.delete_object(Bucket=link.bucket, Key="deleted")
    older, newer = link.put("twice", b"older"), link.put("twice", b"newer")
    reject(proxy, lambda request: request.path.endswith("t/part"))
    link.configure(existing=True)
    link.wait_for(lambda row: row["last_error"])
    link.put("t/part", b"written during the scan")
    assert "t/_delta_log/0.json" not in link.replicas()
    assert link.status("t/_delta_log/0.json") == "PENDING"
    heal(proxy)
    link.settle()
    assert link.is_equal()
    assert [link.status("null"), link.status("twice"), link.status("twice", VersionId=older)] == [
        "COMPLETED", "COMPLETED", None]
    link.s3.delete_object(Bucket=link.bucket, Key="twice", VersionId=newer)
    link.settle()
    assert link.is_equal()


def test_a_version_that_the_scan_left_out_is_pending_once_it_is_current(source, remote, proxy):
    link = Link(source, remote, url=proxy.url)
    link.put("k", b"older")
    newer = link.put("k", b"newer")
    link.configure(existing=True).settle()
    proxy.script = lambda request: s3_error(500, "InternalError")
    link.s3.delete_object(Bucket=link.bucket, Key="k", VersionId=newer)
    assert link.status("k") == "PENDING"
    heal(proxy)
    link.settle()
    assert link.is_equal()
    assert link.status("k") == "COMPLETED"


def test_a_version_that_was_tagged_while_noncurrent_is_sent_once_it_is_current(source, remote):
    link = Link(source, remote).configure(markers=False, Filter={"Tag": {"Key": "a", "Value": "1"}})
    older, newer = link.put("k", b"older"), link.put("k", b"newer", Tagging="a=1")
    set_tags(link, "k", {"a": "1"}, VersionId=older)
    link.settle()
    link.s3.delete_object(Bucket=link.bucket, Key="k", VersionId=newer)
    link.settle()
    assert link.is_equal()
    assert link.status("k") == "COMPLETED"
    link.s3.delete_object(Bucket=link.bucket, Key="k", VersionId=link.put("k", b"third", Tagging="a=1"))
    link.settle()
    assert len(link.versions()) == 3


def test_a_404_of_a_proxy_does_not_skip_a_delete_marker(source, remote, proxy):
    link = Link(source, remote, url=proxy.url).configure()
    link.put("k")
    link.settle()
    proxy.script = lambda request: s3_error(500, "InternalError")
    link.s3.delete_object(Bucket=link.bucket, Key="k")
    link.wait_for(lambda row: row["last_error"])  # After an outage, a HEAD precedes each change.
    proxy.script = lambda request: Answer(404, "", {}, b"") if request.path.endswith("/k") else None
    assert link.wait_for(lambda row: not row["lag_changes"])["failures"]
    heal(proxy)
    link.settle()
    assert link.replicas() == {}


def test_a_change_fails_if_it_matches_several_replicas_without_a_mark(source, remote):
    link = Link(source, remote, lock=True).configure()
    older, _, single = (link.put(key, Metadata={"m": "x" * 2000}, ObjectLockLegalHoldStatus="ON")
                        for key in ("twice", "twice", "once"))
    for key, version in (("once", single), ("twice", older)):
        link.s3.put_object_legal_hold(Bucket=link.bucket, Key=key, VersionId=version, LegalHold={"Status": "OFF"})
    row = link.wait_for(lambda row: not row["lag_changes"])
    heads = [link.remote_s3.head_object(Bucket=link.destination, Key=each["Key"], VersionId=each["VersionId"])
             for each in link.versions()]
    assert [head["ObjectLockLegalHoldStatus"] for head in heads] == ["OFF", "ON", "ON"]
    assert "several versions" in row["failures"][0]["error"]
    assert link.status("twice", VersionId=older) == "FAILED"
    link.s3.delete_bucket_replication(Bucket=link.bucket)


def test_a_resync_sends_only_the_objects_that_the_target_lacks(source, any_store):
    link = Link(source, any_store)
    link.put("before")
    link.configure()
    for key in ("kept", "lost"):
        link.put(key)
    link.settle()
    link.remote_s3.delete_object(Bucket=link.destination, Key="lost", VersionId=link.versions("lost")[0]["VersionId"])
    assert link.firn.json("replication-target", "resync", link.name)["buckets"] == [link.bucket]
    link.settle()
    assert [each["Key"] for each in link.versions()] == ["before", "kept", "lost"]
    assert link.status("before") == "COMPLETED"


def test_a_stream_that_fell_behind_the_log_scans(make_server, remote, proxy):
    link = Link(make_server(flags=["--change-log-age", "1s"]).start(), remote, url=proxy.url)
    link.put("before")
    link.configure()
    link.put("deleted")
    link.settle()
    proxy.script = lambda request: s3_error(500, "InternalError")
    link.put("missed")
    link.s3.delete_object(Bucket=link.bucket, Key="deleted")
    link.wait_for(lambda row: row["scanning"])
    assert link.status("missed") == "PENDING"
    heal(proxy)
    link.firn.json(*link.add_words, "--replace", "--bandwidth", "1GiB")  # New settings end the backoff.
    link.settle()
    assert set(link.replicas()) == {"missed"}


def test_rules_in_both_directions_do_not_loop(source, remote):
    forth = Link(source, remote)
    back = Link(remote, source, bucket=forth.destination, destination=forth.bucket)
    forth.configure()
    back.configure()
    forth.put("k")
    back.put("j")
    for link in (forth, back):
        link.wait_for(lambda row: "loop" in row["last_error"])
    assert [set(link.replicas()) for link in (forth, back)] == [{"j"}, {"k"}]
    back.s3.delete_bucket_replication(Bucket=back.bucket)
    forth.settle()
    assert set(forth.replicas()) == {"j", "k"}


def test_nothing_is_sent_to_a_bucket_that_is_no_longer_versioned(source, remote):
    link = Link(source, remote).configure()
    link.remote_s3.put_bucket_versioning(Bucket=link.destination, VersioningConfiguration={"Status": "Suspended"})
    link.put("k")
    link.wait_for(lambda row: "versioning" in row["last_error"])
    assert link.replicas() == {}
    eventually(lambda: link.metric("stalled_buckets") == 1 and link.metric("lag_changes") > 0)
    link.s3.delete_bucket_replication(Bucket=link.bucket)
    assert link.status("k") is None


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
    for step in range(1000):
        if not link.row()["lag_changes"]:
            break
        allowed.release(rng.randint(2, 6))
        if step % 3 == 2:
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
        remote.process.send_signal(signal.SIGSTOP)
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
