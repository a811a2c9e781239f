"""The changes that a former writer keeps aside, and the deletion of replicated buckets."""

import datetime
import hashlib
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.catalog import Rest
from harness.returned import (
    assert_consistent,
    await_removals,
    await_returned,
    begin_put,
    bucket_names,
    error_of,
    fail_over,
    identities,
    status_line,
)
from harness.site_proxy import proxy_for  # noqa: F401
from harness.sites import Site, contents, eventually, make_site, pair  # noqa: F401

RETIREMENT_DELAY_SECONDS = 2


def put(site, bucket, key, body, **options):
    """The acknowledged version, in the form of `identities`."""
    version = site.s3.put_object(Bucket=bucket, Key=key, Body=body, **options).get("VersionId", "null")
    return key, version, hashlib.md5(body).hexdigest()


def put_many(site, bucket, prefix, count):
    with ThreadPoolExecutor(8) as pool:
        return set(pool.map(lambda i: put(site, bucket, f"{prefix}{i}", f"{prefix}{i}".encode()), range(count)))


def locked(mode):
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    return {"ObjectLockMode": mode, "ObjectLockRetainUntilDate": until}


def keys_at(site, bucket):
    return [row["Key"] for row in site.s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


def kill_during_retirement(site, kills, rng):
    """A node resumes the work a fixed time after its start."""
    for _ in range(kills):
        site.server.restart()
        time.sleep(RETIREMENT_DELAY_SECONDS + rng.uniform(-0.01, 0.03))
    site.server.restart()


@pytest.mark.faults
def test_a_returning_writer_keeps_every_unreplicated_version_aside(pair, rng, full):  # noqa: F811
    east, west = pair
    east.s3.create_bucket(Bucket="plain")
    east.s3.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
    for key in "deleted-east", "deleted-west", "overwritten", "same":
        put(east, "plain", key, rng.randbytes(40_000))
    tagged, removed, hidden, purged = (put(east, "vault", key, key.encode()) for key in "trhp")
    governed = put(east, "vault", "governed", b"locked", **locked("GOVERNANCE"))
    put(east, "vault", "locked at both", b"locked", **locked("COMPLIANCE"))
    east.settle()
    west.server.kill()

    only_plain = put_many(east, "plain", "new/", 2000 if full else 100)
    only_plain.add(put(east, "plain", "overwritten", rng.randbytes(300_000)))
    east.s3.delete_object(Bucket="plain", Key="deleted-east")
    east.s3.put_bucket_tagging(Bucket="plain", Tagging={"TagSet": [{"Key": "team", "Value": "x"}]})
    upload = east.s3.create_multipart_upload(Bucket="plain", Key="open")["UploadId"]
    east.s3.upload_part(Bucket="plain", Key="open", UploadId=upload, PartNumber=1, Body=rng.randbytes(40_000))
    only_vault = {put(east, "vault", "new", b"%d" % i, **locked("COMPLIANCE")) for i in range(3)}
    east.s3.delete_object(Bucket="vault", Key="new")
    east.s3.put_object_tagging(Bucket="vault", Key=tagged[0], Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    east.s3.delete_object(Bucket="vault", Key=removed[0], VersionId=removed[1])
    east.s3.delete_object(Bucket="vault", Key=hidden[0])

    fail_over(east, west)
    west.s3.delete_object(Bucket="plain", Key="deleted-west")
    for key, version, _ in purged, governed:
        west.s3.delete_object(Bucket="vault", Key=key, VersionId=version, BypassGovernanceRetention=True)
    expected = {bucket: contents(west.s3, bucket) for bucket in ("plain", "vault")}
    east.server.start()
    west.settle()
    kill_during_retirement(east, 5 if full else 1, rng)

    kept, report = await_returned(east, "plain-returned-1")
    assert identities(kept) == only_plain
    assert [row["key"] for row in report["lost_deletions"]] == ["deleted-east"]
    assert [row["name"] for row in report["lost_settings"]] == ["s3-setting/tagging"]
    assert (report["kept_versions"], report["log_complete"]) == (len(only_plain), True)
    kept, report = await_returned(east, "vault-returned-1")
    assert identities(kept) == only_vault | {tagged, governed} and len(kept) == 5
    assert [(row["key"], row["action"]) for row in report["lost_deletions"]] == [("r", "version_removed"),
                                                                                 ("h", "marker_added")]
    for key, version, _ in only_vault:
        assert error_of(east.s3.delete_object, Bucket="vault-returned-1", Key=key, VersionId=version)[0] == 403
    assert {bucket: contents(east.s3, bucket) for bucket in expected} == expected
    assert bucket_names(east) == ["plain", "plain-returned-1", "vault", "vault-returned-1"]
    assert [row["bucket"] for row in east.firn.json("usage")["buckets"]] == bucket_names(east)
    assert bucket_names(west) == ["plain", "vault"]
    assert_consistent(east.server)


@pytest.mark.faults_only
def test_the_report_lists_lost_table_commits_and_continues_on_further_pages(pair):  # noqa: F811
    east, west = pair
    name = "w" * 63
    east.s3.create_bucket(Bucket=name)
    catalog = Rest(east.server, name)
    catalog.create_namespace("db")
    catalog.create_table("orders")
    put(east, name, "key", b"body")
    east.s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    east.settle()
    west.server.kill()
    location = catalog.append("orders", 1).json()["metadata-location"]
    east.s3.delete_objects(Bucket=name, Delete={"Objects": [{"Key": "key"}] * 1000})
    east.s3.delete_object(Bucket=name, Key="key")
    fail_over(east, west)
    east.server.start()

    returned = "w" * 52 + "-returned-1"
    kept, report = await_returned(east, returned)
    commits = [(row["name"], row["metadata_location"]) for row in report["lost_table_commits"]]
    assert commits == [("db.orders", location)]
    assert location.split("/", 3)[3] in [row["Key"] for row in kept]
    last = json.loads(east.s3.get_object(Bucket=returned, Key="firn-report/2.json")["Body"].read())
    assert (report["last_page"], last["last_page"]) == (False, True)
    assert len(report["lost_deletions"]) + len(last["lost_deletions"]) == 1001
    assert catalog.metadata("orders") == Rest(west.server, name).metadata("orders")
    assert_consistent(east.server)


def test_a_deletion_during_an_outage_reaches_the_replica_although_the_name_is_reused(pair):  # noqa: F811
    east, west = pair
    for name in "gone", "reused":
        east.s3.create_bucket(Bucket=name)
        put(east, name, "old", b"x" * 40_000)
    east.s3.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
    governed = put(east, "vault", "governed", b"locked", **locked("GOVERNANCE"))
    free = put(east, "vault", "free", b"not locked")
    east.settle()
    west.server.kill()
    for name in "gone", "reused":
        east.s3.delete_object(Bucket=name, Key="old")
    for key, version, _ in governed, free:
        east.s3.delete_object(Bucket="vault", Key=key, VersionId=version, BypassGovernanceRetention=True)
    for name in "gone", "reused", "vault":
        east.s3.delete_bucket(Bucket=name)
    east.s3.create_bucket(Bucket="reused")
    put(east, "reused", "new", b"new")

    west.server.start()
    kept, report = await_returned(west, "vault-returned-1")
    assert (identities(kept), report["reason"]) == ({governed}, "deleted")
    await_removals(west, 2)
    east.settle()
    assert keys_at(west, "reused") == ["new"]
    assert (bucket_names(east), bucket_names(west)) == (["reused"], ["reused", "vault-returned-1"])
    assert_consistent(west.server)


@pytest.mark.faults_only
def test_a_deletion_at_a_former_writer_does_not_reach_the_promoted_site(pair):  # noqa: F811
    east, west = pair
    east.s3.create_bucket(Bucket="lake")
    put(east, "lake", "key", b"body")
    east.settle()
    west.server.kill()
    east.s3.delete_object(Bucket="lake", Key="key")
    east.s3.delete_bucket(Bucket="lake")
    fail_over(east, west)
    east.server.start()
    west.settle()
    assert keys_at(east, "lake") == keys_at(west, "lake") == ["key"]


@pytest.mark.faults_only
def test_a_write_that_outlasts_its_bucket_is_not_acknowledged(make_site, proxy_for):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    links = proxy_for(east), proxy_for(west)
    east.s3.create_bucket(Bucket="lake")
    east.add(west)
    east.settle()
    for link in links:
        link.cut()
    put(east, "lake", "unreplicated", b"body")
    with begin_put(east, "lake", 100_000) as connection:
        assert status_line(connection) == b"HTTP/1.1 100 Continue"
        west.firn.json("site", "promote", "--force")
        for link in links:
            link.heal()
        sent = 0
        while "lake-returned-1" not in bucket_names(east):
            assert sent < 99_000
            sent += connection.send(bytes(100))
            time.sleep(0.1)
        connection.sendall(bytes(100_000 - sent))
        assert status_line(connection) == b"HTTP/1.1 503 Service Unavailable"


def read_until_swapped(node, buckets):
    """Reads a replicated key of each bucket until all have the new writer's key. Only 503 may interrupt that."""
    wire, waiting = node.wire(), set(buckets)
    deadline = time.monotonic() + 120
    while waiting:
        assert time.monotonic() < deadline
        for bucket in buckets:
            assert wire.get(f"/{bucket}/same").status in (200, 503)
            if wire.get(f"/{bucket}/west").status == 200:
                waiting.discard(bucket)


@pytest.mark.faults_only
def test_a_cluster_with_several_groups_swaps_and_retires_buckets(make_cluster, make_site):  # noqa: F811
    cluster = make_cluster(flags=["--metadata-groups", "3"]).start()
    east, west = Site("east", cluster.nodes[0]), make_site("west")
    buckets = [f"lake{i}" for i in range(3)]
    for bucket in buckets:
        east.s3.create_bucket(Bucket=bucket)
        put(east, bucket, "same", b"x" * 40_000)
    east.add(west)
    east.settle()
    west.server.kill()
    only_east = {bucket: put_many(east, bucket, "east", 50) for bucket in buckets}
    cluster.kill()
    fail_over(east, west)
    for bucket in buckets:
        put(west, bucket, "west", b"new")

    cluster.start()
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda node: read_until_swapped(node, buckets), cluster.nodes))
    cluster.kill()
    cluster.start()
    for bucket in buckets:
        assert identities(await_returned(east, f"{bucket}-returned-1")[0]) == only_east[bucket]
        for node in cluster.nodes:
            assert contents(node.client(), bucket) == contents(west.s3, bucket)
            assert error_of(node.client().put_object, Bucket=bucket, Key="key", Body=b"")[0] == 403

    # The names must be free for new replicas, which are spread over the groups too.
    for bucket in buckets:
        west.s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "same"}, {"Key": "west"}]})
        west.s3.delete_bucket(Bucket=bucket)
    eventually(lambda: bucket_names(east) == [f"{bucket}-returned-1" for bucket in buckets])
    for bucket in buckets:
        west.s3.create_bucket(Bucket=bucket)
        put(west, bucket, "again", b"new")
    west.settle()
    assert [keys_at(east, bucket) for bucket in buckets] == [["again"]] * 3
    east.firn.text("metadata", "backup", cluster.root / "backup")
    assert east.server.run_job("verify")["problems"] == 0
