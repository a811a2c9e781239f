"""Follows "Back up and restore". engines/test_bucket_backups.py runs the sections that need an engine."""

import json
import re

import pytest

from deploy.test_guides_tables import REPORT, count_rows, is_production, printed_keys, python, start_server  # noqa: F401
from harness.backup_guide import BackupGuide, running_target
from harness.encryption import master_keys
from harness.own_network import own_network  # noqa: F401

REPORTS = {"raw/q1.csv": REPORT, "raw/q2.csv": REPORT.upper()}
NEW_POINT = "firn backup add lake --url https://backup.example.com --wait --json"


@pytest.fixture
def target(own_network, private_ca, tmp_path):  # noqa: F811
    with running_target("firn", tmp_path / "target", private_ca) as server:
        yield server


def check_restored(guide, server):
    assert count_rows(guide, "db.orders") == 300
    assert {key: server.client().get_object(Bucket="lake", Key=key)["Body"].read() for key in REPORTS} == REPORTS


def versions_at(target, prefix):
    listed = target.client().list_object_versions(Bucket="lake", Prefix=prefix)
    return [each["VersionId"] for each in listed["Versions"]]


def test_back_up_and_restore(target, start_server, tmp_path):  # noqa: F811
    source = start_server()
    s3 = source.client()
    with BackupGuide(tmp_path / "terminal", source, target) as guide:
        python(guide, "write('db.orders', 3)")
        for key, body in REPORTS.items():
            s3.put_object(Bucket="lake", Key=key, Body=body)
        guide.run("Prepare the target")
        guide.use_key("writer", printed_keys(guide.run("Create the key")))
        point = re.search(r"point is (\S+)\.$", guide.run("Start the backup"))[1]
        guide.run("Check that it worked", any_counts=True)
        guide.run("Keep daily and monthly points")

        python(guide, "catalog.load_table('db.orders').delete()")
        guide.shell("firn table expire lake/db.orders --older-than 0s")
        s3.delete_object(Bucket="lake", Key="raw/q1.csv")
        s3.put_object(Bucket="lake", Key="raw/q2.csv", Body=b"")
        assert json.loads(guide.shell(NEW_POINT))["backup"]["newest_point"] > point
        guide.replacements["2027-01-03T22:00Z"] = point
        guide.run("Restore a table", count=2, any_counts=True)
        guide.shell("firn table orphans lake/db.orders --older-than 0s")  # The copy's files are in its folder.
        assert (count_rows(guide, "db.orders_old"), count_rows(guide, "db.orders")) == (300, 0)
        python(guide, "catalog.drop_table('db.orders_old')")
        guide.run("Restore a table")
        guide.run("Restore objects", count=1, fails=True)
        guide.run("Restore objects")
        check_restored(guide, source)
        guide.shell(NEW_POINT)

        guide.run("Create a read key")
        guide.create_key("reader")
        spare = start_server("spare", FIRN_DEFAULT_BUCKETS="", **master_keys())
        guide.point_at(spare)
        guide.run("Restore into the spare Firn")
        check_restored(guide, spare)
        assert "rejected" in guide.shell(f"{NEW_POINT} --replace >/dev/null || echo rejected")
        spare.kill()

        for server in source.site.cluster.nodes if hasattr(source, "site") else [source]:
            server.kill()
        guide.run("Find the metadata file")
        rebuilt, sent = start_server("rebuilt", FIRN_DEFAULT_BUCKETS="", **master_keys()), versions_at(target, "raw/")
        guide.point_at(rebuilt)
        guide.run("Rebuild a lost store", any_counts=True)
        check_restored(guide, rebuilt)
        assert point in guide.shell("firn backup list lake")
        assert versions_at(target, "raw/") == sent
