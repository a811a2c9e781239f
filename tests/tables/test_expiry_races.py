"""Commits that arrive between the plan of an expiry and its commit."""

import gzip
import itertools
import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from harness.catalog import Rest, table_path
from harness.streams import DAY_MS, Stream, now_ms
from harness.table_admin import wait_for


def move(branch, snapshot_id):
    return {"action": "set-snapshot-ref", "ref-name": branch, "type": "branch", "snapshot-id": snapshot_id}


def commit(rest, *updates):
    return rest.send("POST", table_path("t"), {"requirements": [], "updates": updates}).status_code


def expire_behind_append(stream, parent_id, **options):
    """Queues slow commits and then an append to main, so that the expiry plans before them and commits after them.
    The pauses only make that order likely. Returns the job's result."""
    parent = stream.refresh().snapshot(parent_id)
    child = stream.new_snapshot(777, parent, stream.manifests(parent), {"operation": "append"})
    last, *clients = (Rest(stream.server, stream.warehouse) for _ in range(41))
    with ThreadPoolExecutor(len(clients) + 1) as pool:
        for number, client in enumerate(clients):
            slow = {"write.metadata.compression-codec": "gzip", "number": str(number)}
            pool.submit(commit, client, {"action": "set-properties", "updates": slow})
        time.sleep(0.3)
        append = {"action": "add-snapshot", "snapshot": child}
        appended = pool.submit(commit, last, move("main", parent_id), append, move("main", 777))
        time.sleep(0.5)
        result = stream.job("expire", **options)
        assert appended.result() == 200
    return result


def test_a_snapshot_that_is_published_during_an_expiry_stays(server):
    stream = Stream(server).create().register_history(20, 4_000_000, every_ms=7 * DAY_MS)
    stream.time_ms = now_ms() - 6 * DAY_MS
    stream.set_ref("stage", "branch", *stream.checkpoint(every_ms=1000))
    staged = stream.append([{"id": 2}], branch="stage")
    stream.update({"action": "remove-snapshot-ref", "ref-name": "stage"})
    stream.time_ms = None
    expire_behind_append(stream, staged)
    assert stream.ids_at() == [1, 2]
    assert stream.committed_checkpoint(stream.job_id) == 1


def count_snapshots(stream, location):
    body = stream.server.client().get_object(Bucket=stream.warehouse, Key=location.split("/", 3)[3])["Body"].read()
    return len(json.loads(gzip.decompress(body) if location.endswith(".gz.metadata.json") else body)["snapshots"])


def test_an_expiry_names_the_metadata_file_directly_before_its_own(server):
    stream = Stream(server).create().register_history(20, 4_000_000)
    result = expire_behind_append(stream, *stream.checkpoint(), max_snapshots=15)
    # On several nodes, other commits may follow the expiry.
    earlier = [each["metadata-file"] for each in stream.refresh().metadata["metadata-log"]]
    last_complete = next(location for location in reversed(earlier) if count_snapshots(stream, location) > 20)
    assert last_complete in result["reason"]


def test_writers_that_commit_without_a_pause_do_not_starve_an_expiry(server, warehouse):
    stream, done = Stream(server, warehouse).create().register_history(5000, 2_000_000), threading.Event()

    def advance(branch):
        """Fast-forwards among the snapshots that stay, so the writers do not conflict with each other."""
        rest = Rest(server, warehouse)
        for snapshot_id in itertools.takewhile(lambda _: not done.is_set(), range(3000, 5000)):
            assert commit(rest, move(branch, snapshot_id)) == 200

    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(advance, branch) for branch in "abc"]
        try:
            wait_for(lambda: len(stream.refresh().metadata["refs"]) == 4)
            assert stream.job("expire", max_snapshots=2500)["counts"]["snapshots_removed"] > 400
            assert not any(writer.done() for writer in writers)
        finally:
            done.set()
