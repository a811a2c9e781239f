"""The journal and the audit table while nodes are killed."""

import collections
import threading

from botocore.exceptions import BotoCoreError, ClientError

from harness.system_tables import AUDIT, FAST, add_journal, await_key, await_rows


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
