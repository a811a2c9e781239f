"""Commits under concurrency and kill -9: no acknowledged snapshot is lost, and no rejected one appears."""

import concurrent.futures
import itertools
import threading
import uuid

import requests

from harness.catalog import Rest, append_commit, duckdb_session, pyiceberg_catalog, set_property, table_path
from harness.tables import rows

WAIT_SECONDS_MAX = 120


def new_table(node):
    node.client().create_bucket(Bucket="lake")
    rest = Rest(node, "lake")
    rest.create_namespace("db")
    rest.create_table("t")
    return rest


def history(metadata):
    """The ids of the main branch's snapshots, found by walking the parents."""
    parents = {snapshot["snapshot-id"]: snapshot.get("parent-snapshot-id") for snapshot in metadata["snapshots"]}
    found, at = [], metadata["refs"]["main"]["snapshot-id"]
    while at is not None:
        found.append(at)
        at = parents[at]
    assert len(found) == len(parents), "a snapshot is not on the main branch"
    return found


def in_parallel(work, count):
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        return list(pool.map(work, range(count)))


def test_concurrent_commits_on_four_nodes_lose_nothing(make_cluster):
    cluster = make_cluster().start(WAIT_SECONDS_MAX)
    rest = new_table(cluster.nodes[0])

    def write(writer):
        client = Rest(cluster.nodes[writer % 4], "lake")
        for snapshot_id in range(writer * 5 + 1, writer * 5 + 6):
            assert client.append("t", snapshot_id).status_code == 200
            client.ok("POST", table_path("t"), set_property(f"p{snapshot_id}"))  # No requirement: never a conflict.

    in_parallel(write, 8)
    for node in cluster.nodes:
        metadata = Rest(node, "lake").metadata("t")
        assert sorted(history(metadata)) == list(range(1, 41))
        assert {f"p{n}" for n in range(1, 41)} <= set(metadata["properties"])
    files = cluster.nodes[0].client().list_objects_v2(Bucket="lake")["KeyCount"]
    assert files == 81, "lost attempts left metadata files behind"

    commit, key = append_commit(rest.metadata("t"), 99), {"Idempotency-Key": str(uuid.uuid4())}
    clients = [Rest(node, "lake") for node in cluster.nodes]
    statuses = in_parallel(lambda n: clients[n].send("POST", table_path("t"), commit, headers=key).status_code, 4)
    assert statuses == [200] * 4
    assert len(history(rest.metadata("t"))) == 41


def test_commits_are_never_misreported_when_the_leader_is_killed(make_cluster):
    """apache/amoro#4291: the catalog reported success for a commit that had failed."""
    cluster = make_cluster().start(WAIT_SECONDS_MAX)
    leader = cluster.leader()
    survivors = [node for node in cluster.nodes if node is not leader]
    rest = new_table(survivors[0])
    statuses, ids, progress, stop = {}, itertools.count(1), threading.Semaphore(0), threading.Event()

    def write(node):
        client = Rest(node, "lake")
        while not stop.is_set():
            loaded = client.send("GET", table_path("t"))
            if loaded.status_code == 200:
                snapshot_id = next(ids)
                commit = append_commit(loaded.json()["metadata"], snapshot_id)
                statuses[snapshot_id] = client.send("POST", table_path("t"), commit).status_code
                if statuses[snapshot_id] == 200:
                    progress.release()

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        writers = [pool.submit(write, node) for node in survivors]
        try:
            assert all(progress.acquire(timeout=WAIT_SECONDS_MAX) for _ in range(10))
            leader.kill()
            assert all(progress.acquire(timeout=WAIT_SECONDS_MAX) for _ in range(20))
        finally:
            stop.set()
    for writer in writers:
        writer.result()
    committed = set(history(rest.metadata("t")))
    assert set(statuses.values()) <= {200, 409, 500, 503}
    assert {n for n, status in statuses.items() if status == 200} <= committed
    assert not {n for n, status in statuses.items() if status == 409} & committed


def test_kill_keeps_every_acknowledged_append_and_duckdb_reads_the_table(make_server):
    """apache/amoro#4291, on one machine."""
    server = make_server().start()
    rest = new_table(server)
    first, key = append_commit(rest.metadata("t"), 1), {"Idempotency-Key": str(uuid.uuid4())}
    rest.ok("POST", table_path("t"), first, headers=key)
    pyiceberg_catalog(server, "lake").create_table("db.rows", schema=rows(1).schema)
    batches, acknowledged, progress = itertools.count(), [], threading.Semaphore(0)

    def append_until_killed():
        table = pyiceberg_catalog(server, "lake").load_table("db.rows")
        try:
            for batch in batches:
                table.append(rows(10, batch * 10))
                acknowledged.append(batch)
                progress.release()
        except (OSError, requests.RequestException):
            return

    for _ in range(2):
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(append_until_killed)
            try:
                assert all(progress.acquire(timeout=WAIT_SECONDS_MAX) for _ in range(4))
            finally:
                server.kill()
        writer.result()
        server.start()

    found = dict(
        duckdb_session(server, "lake").execute("select id // 10, count(*) from lake.db.rows group by 1").fetchall()
    )
    assert set(found.values()) == {10}
    assert set(acknowledged) <= set(found) and len(found) <= len(acknowledged) + 2
    assert Rest(server, "lake").send("POST", table_path("t"), first, headers=key).status_code == 200
