"""The journal and the audit table while nodes are killed, stopped and retired."""

import collections
import shutil
import threading

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from harness import health
from harness.firn import Firn
from harness.system_tables import AUDIT, FAST, KEEP_ALL, add_journal, await_key, await_rows, journal_of


def test_no_row_is_repeated_and_no_change_is_lost_when_leaders_are_killed(make_cluster, rng):
    cluster = make_cluster(flags=[*FAST, "--audit-table", AUDIT]).start()
    s3 = cluster.nodes[0].client(retries=5)
    journal = add_journal(s3, "raw")
    s3.put_bucket_versioning(Bucket="raw", VersioningConfiguration={"Status": "Enabled"})
    done, written = threading.Event(), []

    def write(node):
        client = node.client()
        while not done.wait(0.02):
            try:
                written.append(client.put_object(Bucket="raw", Key=f"node{node.number}")["VersionId"])
            except (BotoCoreError, ClientError):
                done.wait(0.2)

    writers = [threading.Thread(target=write, args=(node,)) for node in cluster.nodes]
    for writer in writers:
        writer.start()
    try:
        for _ in range(4):
            count = len(written)
            cluster.wait_until(lambda count=count: len(written) > count + rng.randint(100, 200), 60)
            leader = cluster.leader()
            leader.kill()
            cluster.leader()
            leader.start()
            cluster.wait_until_whole()
    finally:
        done.set()
        for writer in writers:
            writer.join()

    node = cluster.nodes[0]
    node.client(retries=5).put_object(Bucket="raw", Key="last")
    pages = node.client().get_paginator("list_object_versions").paginate(Bucket="raw")
    stored = [version["VersionId"] for page in pages for version in page["Versions"]]
    assert set(written) <= set(stored)
    assert sorted(row["version_id"] for row in await_key(node, journal, "last")) == sorted(stored)
    await_rows(node, AUDIT, lambda row: row["error_code"] == "Crash", 4)
    requests = collections.Counter(row["request_id"] for row in await_key(node, AUDIT, "last") if row["request_id"])
    assert max(requests.values()) == 1


def send_requests(node, name):
    for number in range(5):
        assert node.wire().get(f"/{name}/{node.number}-{number}").status == 404


@pytest.mark.parametrize("order", ["all at once", "one after another"])
def test_a_stop_of_the_whole_cluster_loses_no_audit_record(make_cluster, order):
    cluster = make_cluster(nodes=3, flags=["--audit-table", AUDIT]).start()
    await_rows(cluster.nodes[0], AUDIT, lambda row: True)
    for node in cluster.nodes:
        send_requests(node, "before")
    if order == "one after another":
        assert [node.stop() for node in cluster.nodes] == [0] * 3
        assert [path for drive in cluster.nodes[-1].drives for path in drive.glob("firn.audit-*")]
    cluster.stop()
    for name in ("first", "second"):
        for node in cluster.nodes:
            node.environment = node.environment | {"FIRN_TABLE_DELAY": "1s"}
        for node in cluster.start().nodes:
            send_requests(node, name)
        await_rows(cluster.nodes[0], AUDIT, lambda row, name=name: row["bucket"] == name, 15)
        rows = await_rows(cluster.nodes[0], AUDIT, lambda row: row["bucket"] == "before" or not row["request_id"])
        assert sorted(str(row["key"]) for row in rows) == [f"{node}-{i}" for node in (1, 2, 3) for i in range(5)]
        cluster.stop()


def test_the_crash_of_a_node_that_is_retired_is_reported_once(make_cluster):
    cluster = make_cluster(nodes=5, flags=[*FAST, "--audit-table", AUDIT, "--rebuild-after", "5s"]).start()
    first, last = cluster.nodes[0], cluster.nodes[-1]
    send_requests(last, "before")
    await_rows(first, AUDIT, lambda row: row["bucket"] == "before", 5)
    last.kill()
    cluster.leader()
    cluster.wait_until(lambda: Firn(first).run("drain-node", last.number, "--wait", seconds=150).returncode == 0, 180)
    cluster.wait_until(lambda: Firn(first).run("retire-node", last.number).returncode == 0, 60)
    await_rows(first, AUDIT, lambda row: row["error_code"] == "Retired")
    cluster.stop()
    for node in cluster.nodes[:-1]:
        node.launch()
    first.await_ready()
    # Each node looks for retired nodes at every third commit.
    for turn in range(10):
        send_requests(first, f"turn{turn}")
        await_rows(first, AUDIT, lambda row, turn=turn: row["bucket"] == f"turn{turn}")
    losses = await_rows(first, AUDIT, lambda row: row["error_code"] in ("Retired", "Crash"))
    assert [row["node"] for row in losses] == [last.number]


def test_a_node_commits_its_records_before_it_is_retired(make_cluster):
    cluster = make_cluster(nodes=5, flags=["--audit-table", AUDIT]).start()
    firn, last = Firn(cluster.nodes[0]), cluster.nodes[-1]
    assert firn.run("drain-node", last.number, "--wait", seconds=180).returncode == 0
    # The node has just committed, so these wait for most of its interval.
    send_requests(last, "before")
    await_rows(cluster.nodes[0], AUDIT, lambda row: row["bucket"] == "before", 5)
    send_requests(last, "last")
    firn.text("retire-node", last.number)
    await_rows(cluster.nodes[0], AUDIT, lambda row: row["bucket"] == "last", 5, seconds=5)


@pytest.mark.parametrize("kept", [["first"], []], ids=["to a commit", "to before the table"])
def test_a_journal_whose_group_went_back_further_than_its_bucket_reports_the_gap(make_cluster, kept):
    cluster = make_cluster(nodes=3, flags=[*FAST, "--metadata-groups", "2"]).start()
    node, journal = cluster.nodes[0], journal_of("raw")
    groups = [drive / "meta/group-1" for each in cluster.nodes for drive in each.drives]
    s3 = node.client(retries=5)
    for bucket in ("raw", "aws-s3"):  # In group 0 and group 1.
        s3.create_bucket(Bucket=bucket)

    def configure():
        s3.create_bucket_metadata_configuration(Bucket="raw", MetadataConfiguration=KEEP_ALL)

    def write(key):
        s3.put_object(Bucket="raw", Key=key)
        return [row["key"] for row in await_key(node, journal, key)]

    if kept:
        configure()
        write("first")
    cluster.stop()
    for group in groups:
        shutil.copytree(group, group.parents[2] / f"{group.parents[1].name}-saved")
    cluster.start()
    if not kept:
        configure()
    write("undone")
    write("second")
    cluster.stop()
    for group in groups:
        shutil.rmtree(group)
        (group.parents[2] / f"{group.parents[1].name}-saved").rename(group)
    cluster.start()
    s3.head_object(Bucket="raw", Key="undone")
    health.raised(node, "journal_incomplete", journal)  # Before the bucket's next change.
    assert sorted(write("last")) == [*kept, "last"]
