"""Kills the metadata leader of a cluster in the middle of an engine's write."""

import concurrent.futures
import datetime


def non_voter(cluster):
    """The node for the engine to connect to: it cannot become the leader, so it outlives the kill."""
    cluster.wait_until(lambda: len(cluster.voters()) == 3, 120)
    voters = cluster.voters()
    return next(node for node in cluster.nodes if node.number not in voters)


def objects(s3, bucket, prefix):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix=prefix)
    return {found["Key"]: found["LastModified"] for page in pages for found in page.get("Contents", [])}


def kill_leader_during(write, cluster, bucket, prefix):
    """Calls `write` and sends SIGKILL to the leader as soon as a data file appears under `prefix`.

    Returns the killed node. Fails unless `write` succeeds and stores data files both before and after the kill.
    """
    s3 = non_voter(cluster).client(retries=10)
    existing = objects(s3, bucket, prefix)

    def new_data_files():
        return [modified for key, modified in objects(s3, bucket, prefix).items()
                if key not in existing and "/region=" in key and not key.endswith("/")]

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writing = pool.submit(write)
        while not writing.done() and not new_data_files():
            concurrent.futures.wait([writing], timeout=0.02)
        leader = cluster.leader()
        leader.kill()
        killed_at = datetime.datetime.now(datetime.UTC)
        writing.result()
    assert any(modified > killed_at for modified in new_data_files()), "the write ended before the leader was killed"
    assert cluster.leader() is not leader
    return leader
