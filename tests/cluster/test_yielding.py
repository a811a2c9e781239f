"""Every node learns when the requests of one wait for drives. ./dev bench scans measures the effect."""

import concurrent.futures
import threading

from harness.sites import eventually

CLIENTS = 8


def test_background_work_yields_on_all_nodes_while_one_follower_is_busy(make_cluster, rng):
    cluster = make_cluster(flags=["--body-cache", "0"]).start()
    leader, stopped = cluster.leader(), threading.Event()
    busy = next(node for node in cluster.nodes if node is not leader)
    busy.client(retries=5).create_bucket(Bucket="lake")
    body = rng.randbytes(1 << 20)

    def work(key):
        while not stopped.is_set():
            busy.wire().put(f"/lake/{key}", body, payload="UNSIGNED-PAYLOAD")
            for _ in range(10):
                busy.wire().get(f"/lake/{key}")

    def yielding():
        return [node.status()["growth"]["yields_to_requests"] for node in cluster.nodes]

    assert not any(yielding())
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        pool.map(work, range(CLIENTS))
        try:
            eventually(lambda: all(yielding()))
        finally:
            stopped.set()
    eventually(lambda: not any(yielding()))
