"""The requests that a replica rejects, and writers that come back from a backup or without any data."""

import shutil

import pytest
from s3.test_administration import remove_metadata, restore

from harness.deletion import await_turns, due, resume
from harness.returned import (
    assert_consistent,
    await_returned,
    begin_put,
    bucket_names,
    error_of,
    identities,
    status_line,
)
from harness.site_proxy import DROP, proxy_for  # noqa: F401
from harness.sites import contents, eventually, make_site, pair  # noqa: F401


def restore_from(site, backup):
    site.server.kill()
    remove_metadata(site.server)
    done = restore(site.server, backup)
    assert done.returncode == 0, done
    site.server.start()


def states(site, replica):
    return {row["bucket"]: row["state"] for row in site.replicas(replica.name)}


def test_a_replica_is_unavailable_and_then_rejects_writes(make_site, proxy_for):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    proxy = proxy_for(east)
    proxy.hook = lambda call, body: DROP if call == "versions" else None
    east.s3.create_bucket(Bucket="lake")
    east.s3.put_object(Bucket="lake", Key="key", Body=b"body")
    east.add(west)
    eventually(lambda: bucket_names(west) == ["lake"])
    for path in "/lake", "/lake/key", "/lake/missing":
        assert west.server.wire().get(path).status == 503
    assert error_of(west.s3.delete_bucket, Bucket="lake")[0] == 503
    west.server.flags += ["--default-buckets", "lake", "other"]
    west.server.restart()
    assert west.server.wire().get("/lake/key").status == 503

    proxy.hook = lambda call, body: None
    east.settle()
    west.server.restart()
    assert west.s3.get_object(Bucket="lake", Key="key")["Body"].read() == b"body"
    for site, expected in (east, b"HTTP/1.1 100 Continue"), (west, b"HTTP/1.1 403 Forbidden"):
        with begin_put(site, "lake", 100_000) as connection:
            assert status_line(connection) == expected
    for call, arguments in (
        (west.s3.put_object, {"Bucket": "lake", "Key": "key", "Body": b"other"}),
        (west.s3.delete_object, {"Bucket": "lake", "Key": "missing"}),
        (west.s3.create_multipart_upload, {"Bucket": "lake", "Key": "key"}),
        (west.s3.delete_bucket_cors, {"Bucket": "lake"}),
        (west.s3.delete_bucket, {"Bucket": "lake"}),
        (west.s3.create_bucket, {"Bucket": "other"}),
    ):
        status, code, message = error_of(call, **arguments)
        assert (status, code) == (403, "AccessDenied") and f"site east ({east.url})" in message
    west.s3.put_bucket_notification_configuration(Bucket="lake", NotificationConfiguration={})
    west.s3.delete_bucket_replication(Bucket="lake")


def test_a_restored_writer_changes_no_replica_that_is_ahead(make_site, tmp_path):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    for bucket in "idle", "lake":
        east.s3.create_bucket(Bucket=bucket)
        east.s3.put_object(Bucket=bucket, Key="before", Body=b"x" * 40_000)
    east.add(west)
    east.settle()
    east.firn.text("metadata", "backup", tmp_path / "backup")
    east.s3.put_object(Bucket="lake", Key="after", Body=b"y" * 40_000)
    east.settle()
    replicated = contents(west.s3, "lake")

    west.server.kill()
    restore_from(east, tmp_path / "backup")
    for i in range(5):  # The writer passes the replica's sequence number.
        east.s3.put_object(Bucket="lake", Key=f"restored{i}", Body=b"z")
    east.s3.put_object(Bucket="idle", Key="restored", Body=b"z")
    only_east = identities(contents(east.s3, "lake")) - identities(replicated)
    west.server.start()
    eventually(lambda: states(east, west) == {"idle": "in_sync", "lake": "diverged"}, explain=east.status)
    assert contents(west.s3, "lake") == replicated
    assert contents(west.s3, "idle") == contents(east.s3, "idle")

    west.firn.json("site", "promote", "--force", "--bucket", "lake")
    kept, _ = await_returned(east, "lake-returned-1")
    assert identities(kept) == only_east and len(kept) == 5
    west.settle(bucket="lake")
    west.firn.json("site", "switchover", "east", "--bucket", "lake")
    assert contents(east.s3, "lake") == replicated
    east.s3.put_object(Bucket="lake", Key="failback", Body=b"z")
    east.settle()
    assert contents(west.s3, "lake") == contents(east.s3, "lake")
    assert_consistent(east.server)


@pytest.mark.faults_only
def test_a_replica_stays_diverged_after_the_restored_writer_has_trimmed_its_log(make_site, tmp_path):  # noqa: F811
    east, west = make_site("east", flags=["--change-log-age", "2s", "--metrics-public"]), make_site("west")
    east.s3.create_bucket(Bucket="lake")
    east.add(west)
    east.settle()
    east.firn.text("metadata", "backup", tmp_path / "backup")
    east.s3.put_object(Bucket="lake", Key="after", Body=b"y")
    east.settle()
    replicated = contents(west.s3, "lake")
    west.server.kill()
    losses = east.server.log_text().count("is lost because")
    restore_from(east, tmp_path / "backup")
    for i in range(5):
        east.s3.put_object(Bucket="lake", Key=f"restored{i}", Body=b"z")
    eventually(lambda: due(east.server) == {("change_log", ""): 1})
    await_turns(east.server, "change-log", 2)
    assert east.server.log_text().count("is lost because") == losses
    resume(east.server)
    eventually(lambda: east.server.log_text().count("is lost because") > losses)
    west.server.start()
    eventually(lambda: states(east, west) == {"lake": "diverged"}, explain=east.status)
    assert contents(west.s3, "lake") == replicated

    west.firn.json("site", "resync", "--bucket", "lake")
    assert await_returned(west, "lake-returned-1")[0] == replicated
    assert contents(west.s3, "lake") == contents(east.s3, "lake")


@pytest.mark.faults_only
def test_an_empty_writer_changes_no_replica_and_gets_everything_back(pair):  # noqa: F811
    east, west = pair
    east.s3.create_bucket(Bucket="lake")
    east.s3.put_object(Bucket="lake", Key="key", Body=b"x" * 40_000)
    east.settle()
    replicated = contents(west.s3, "lake")
    east.server.kill()
    for drive in east.server.drives:
        shutil.rmtree(drive)
    east.server.start()
    east.s3.create_bucket(Bucket="lake")
    assert east.admin_for(west).run(*east.add_words(west)).returncode != 0
    eventually(lambda: [site["reachable"] for site in west.status()["sites"] if site["name"] == "east"] == [False])
    assert contents(west.s3, "lake") == replicated

    west.firn.json("site", "promote", "--force")
    west.firn.json("site", "remove", "east")
    west.add(east)
    west.settle()
    west.firn.json("site", "switchover", "east")
    assert contents(east.s3, "lake") == replicated
    east.s3.put_object(Bucket="lake", Key="failback", Body=b"z")
    east.settle()
    assert contents(west.s3, "lake") == contents(east.s3, "lake")
