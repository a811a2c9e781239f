"""The versions that replication rules send to another S3 store, their order, and their status."""

import datetime
import threading

from harness import replication_stores
from harness.bucket_replication import MARK, Link, put_rules, rule
from harness.replication_stores import FLAGS, MIB, heal, in_one_batch, put_in_parts, reject
from harness.sites import eventually
from harness.tier_proxy import s3_error
from harness.wire import Answer

source, remote, minio = replication_stores.source, replication_stores.remote, replication_stores.minio
any_store, proxy = replication_stores.any_store, replication_stores.proxy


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
    release = threading.Event()
    commits = ["t/_delta_log/1.json", "t/metadata/v1.metadata.json", "t/metadata/version-hint.text", "t/.hoodie/1"]

    def script(request):
        if request.method == "PUT" and request.path.endswith("t/slow"):
            release.wait(60)
        if request.method == "DELETE":
            before_delete.append(link.status(commits[-1]))
        return None

    before_delete = []
    with in_one_batch(link, proxy, script):
        for key in ["t/slow", *commits]:
            link.put(key)
        link.s3.delete_object(Bucket=link.bucket, Key="t/old")
        link.put("t/later")
    eventually(lambda: {"first", "t/later"} <= set(link.replicas()))
    assert set(link.replicas()) == {"t/old", "first", "t/later"}
    assert link.status("t/slow") == "PENDING"
    release.set()
    link.settle()
    assert link.is_equal()
    assert before_delete == ["COMPLETED"], "a crash must not repeat a commit file after a later deletion"


def test_a_rejected_version_is_failed_and_holds_back_only_what_depends_on_it(make_server, remote, proxy):
    link = Link(make_server(flags=FLAGS).start(), remote, url=proxy.url).configure()
    reject(proxy, lambda request: request.path.endswith(("/bad", "/bad too")))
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
    # As a crash leaves it. Created first, because an attempt looks for such uploads only when it starts.
    link.remote_s3.create_multipart_upload(Bucket=link.destination, Key="parts")
    link.put("small")
    put_in_parts(link, "parts", rng.randbytes(5 * MIB + 1))
    row = link.wait_for(lambda row: len(row["failures"]) == 2)
    assert all("BadDigest" in failure["error"] for failure in row["failures"])
    assert link.versions() == []
    eventually(lambda: "Uploads" not in link.remote_s3.list_multipart_uploads(Bucket=link.destination))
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
