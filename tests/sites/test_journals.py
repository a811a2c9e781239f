"""The journal of a bucket at a replica."""

import pytest

from harness import health
from harness.sites import eventually, make_site  # noqa: F401
from harness.system_tables import KEEP_ALL, add_journal, await_key, await_rows, journal_of, journal_status

JOURNAL = journal_of("raw")


@pytest.fixture
def sites(make_site):  # noqa: F811
    east, west = make_site("east", flags=["--table-delay", "1s"]), make_site("west", flags=["--table-delay", "5s"])
    add_journal(east.s3, "raw")
    east.add(west)
    east.settle()
    west.s3.create_bucket_metadata_configuration(Bucket="raw", MetadataConfiguration=KEEP_ALL)
    east.s3.put_object(Bucket="raw", Key="both")
    await_key(west.server, JOURNAL, "both")
    return east, west


def test_a_replica_of_a_deleted_bucket_stays_until_its_journal_is_complete(sites):
    east, west = sites
    east.s3.delete_object(Bucket="raw", Key="both")
    east.settle()
    east.s3.delete_bucket(Bucket="raw")
    eventually(lambda: "raw" not in [bucket["Name"] for bucket in west.s3.list_buckets()["Buckets"]])
    await_rows(west.server, JOURNAL, lambda row: row["record_type"] == "DELETE", seconds=15)
    assert health.problems(west.server, "journal_incomplete") == []


def test_a_replica_that_missed_the_end_of_its_bucket_reports_a_gap(sites):
    east, west = sites
    west.server.stop()
    east.s3.delete_object(Bucket="raw", Key="both")
    east.s3.delete_bucket(Bucket="raw")
    west.server.start()
    assert "deleted bucket" in health.raised(west.server, "journal_incomplete", JOURNAL)["message"]
    eventually(lambda: "raw" not in [bucket["Name"] for bucket in west.s3.list_buckets()["Buckets"]])
    west.server.stop()
    west.server.flags += ["--lifecycle-day", "1s"]
    health.cleared(west.server.start(), "journal_incomplete")


def test_a_resync_is_reported_as_a_gap(sites):
    east, west = sites
    west.server.kill()
    east.s3.put_object(Bucket="raw", Key="lost")
    await_key(east.server, JOURNAL, "lost")
    east.server.kill()
    west.server.start()
    west.firn.text("site", "promote", "--force")
    for key in ("new", "newer"):
        west.s3.put_object(Bucket="raw", Key=key)
    east.server.start()
    health.raised(east.server, "journal_incomplete", JOURNAL)
    assert journal_status(east.s3, "raw")["Error"]["ErrorCode"] == "ChangesMissed"
    west.s3.put_object(Bucket="raw", Key="last")
    await_key(east.server, JOURNAL, "last")
    assert east.server.log_text().count("the journal of bucket raw has a gap") == 1
