"""Mixed requests on 16 I/O threads. `./dev sanitize tsan` runs this under ThreadSanitizer."""

import contextlib
import json
import random
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.server import REPOSITORY, find_binary, lose
from harness.system_tables import AUDIT, FAST, add_journal, await_rows
from harness.traces import SpanReceiver

FLAGS = ["--io-threads", "16", "--body-cache", "8MiB"]
CLIENTS, ROUNDS = 24, 6
SIZES = [100, 10_000, 70_000, 600_000, 2_500_000]
BUCKET = "threads"

pytestmark = pytest.mark.faults


def body_of(name):
    """A reader can check it without knowing which writer was last."""
    rng = random.Random(name)
    return name.ljust(32) + rng.randbytes(rng.choice(SIZES))


def read_checked(s3, key):
    body = s3.get_object(Bucket=BUCKET, Key=key)["Body"].read()
    assert body == body_of(body[:32].rstrip()), key
    return body


def work(s3, number, phase):
    for turn in range(ROUNDS):
        own, shared = f"{phase}/{number}/{turn}", f"shared/{turn}"
        body = body_of(own.encode())
        s3.put_object(Bucket=BUCKET, Key=own, Body=body)
        s3.copy_object(Bucket=BUCKET, Key=shared, CopySource=f"{BUCKET}/{own}")
        assert read_checked(s3, own) == body
        for _ in range(3):
            read_checked(s3, shared)
            assert s3.get_object(Bucket=BUCKET, Key=own, Range="bytes=-100")["Body"].read() == body[-100:]
        assert s3.list_objects_v2(Bucket=BUCKET, Prefix=f"{phase}/{number}/")["KeyCount"] == 1 + turn // 2
        if turn % 2 == 0:
            s3.delete_object(Bucket=BUCKET, Key=own)


def run_clients(servers, phase):
    clients = [servers[number % len(servers)].client(retries=10) for number in range(CLIENTS)]
    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(work, clients, range(CLIENTS), [phase] * CLIENTS))


def stop_without_reports(servers):
    statuses = [server.stop(120) for server in servers]
    for server in servers:
        _, marker, report = server.log_text().partition("Sanitizer")
        assert not marker, report[:8000]
    assert statuses == [0] * len(servers)


def test_one_machine_serves_and_repairs(make_server):
    server = make_server(flags=FLAGS).start()
    server.client().create_bucket(Bucket=BUCKET)
    run_clients([server], "whole")
    lose(server, 1)
    run_clients([server], "degraded")
    server.stop(120)
    server.drives[1].mkdir()
    server.start()
    run_clients([server], "repairing")
    server.wait_until_whole(1, 300)
    stop_without_reports([server])


def test_three_nodes_serve_through_an_outage(make_cluster):
    cluster = make_cluster(nodes=3, flags=[*FLAGS, "--metadata-groups", "2"]).start(300)
    cluster.nodes[0].client(retries=10).create_bucket(Bucket=BUCKET)
    run_clients(cluster.nodes, "whole")
    cluster.nodes[0].kill()
    run_clients(cluster.living(), "outage")
    cluster.nodes[0].start(300)
    run_clients(cluster.nodes, "returned")
    cluster.wait_until_whole(300)
    stop_without_reports(cluster.nodes)


def test_the_audit_table_the_journal_and_the_traces_see_every_thread(make_cluster):
    # Arrow is not built with the sanitizer, so the worker is the ordinary one.
    top = find_binary().parents[1]
    worker = (REPOSITORY / "build/release" if top.name in ("asan", "tsan") else top) / "lib/firn/firn-table-worker"
    flags = [*FLAGS, *FAST, "--audit-table", AUDIT, "--table-worker", str(worker)]
    with contextlib.closing(SpanReceiver()) as receiver, ThreadPoolExecutor(1) as pool:
        cluster = make_cluster(nodes=3, flags=[*flags, "--trace-url", receiver.url]).start(300)
        first = cluster.nodes[0]
        journal = add_journal(first.client(retries=10), BUCKET)
        clients, watched = pool.submit(run_clients, cluster.nodes, "traced"), []
        while not clients.done():
            watched += json.loads(first.wire().get("/firn/admin/v1/trace", query=[("watch", "test")]).body)["requests"]
            time.sleep(0.2)
        clients.result()
        assert watched and receiver.trace_with("GetObject", None)
        for table, column, value in ((AUDIT, "operation", "PutObject"), (journal, "record_type", "CREATE")):
            await_rows(first, table, lambda row, c=column, v=value: row[c] == v, CLIENTS * ROUNDS, 300)
        stop_without_reports(cluster.nodes)
