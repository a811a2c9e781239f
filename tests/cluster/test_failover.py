"""Nodes end and come back while applications go on: what they notice of it is no more than a pause."""

import statistics
import time

import pytest

from harness.steady_clients import INLINE, STRIPED, SteadyClients

PAUSE_SECONDS_MAX = 3  # Of writes, when the leader is gone.


@pytest.fixture
def clients(make_cluster, seed):
    cluster = make_cluster().start()
    cluster.nodes[0].client().create_bucket(Bucket="steady")
    steady = SteadyClients(cluster, "steady", seed)
    steady.wait_for_more(20)
    yield steady
    steady.stop()


@pytest.mark.faults
def test_writes_go_on_soon_after_the_leader_is_killed(clients, full):
    """Small objects, which metadata takes, and those that need drives. Of many pauses the median counts."""
    pauses = {INLINE: [], STRIPED: []}
    for _ in range(12 if full else 1):
        leader = clients.cluster.leader()
        with clients.avoiding(leader):
            instant = time.monotonic()
            leader.kill()
            for size, seen in pauses.items():
                seen.append(round(clients.first_after(instant, size), 2))
            leader.start(60)
        clients.cluster.wait_until_whole()
    clients.stop()
    medians = {size: statistics.median(seen) for size, seen in pauses.items()}
    told = [f"{size} bytes: {seen}, median {medians[size]} s, longest {max(seen)} s" for size, seen in pauses.items()]
    print(*told, sep="\n")
    assert clients.failures == []
    assert not full or max(medians.values()) <= PAUSE_SECONDS_MAX, told


@pytest.mark.faults
def test_no_request_fails_while_nodes_are_restarted_one_after_another(clients, full):
    for _ in range(3 if full else 1):
        for node in clients.cluster.nodes:
            node.ask_to_stop()
            with clients.avoiding(node):
                assert node.stop(60) == 0
                node.start(60)
            clients.wait_for_more(5)
    clients.finish()
    clients.cluster.wait_until_whole()


@pytest.mark.faults_only
def test_a_node_that_starts_while_nobody_leads_waits_for_the_others(make_cluster):
    cluster = make_cluster().start()
    cluster.kill()
    alone = cluster.nodes[3]
    alone.launch()
    cluster.wait_until(lambda: "waiting: no response from a metadata leader" in alone.log_text(), 60)
    for node in cluster.nodes[:3]:
        node.launch()
    for node in cluster.nodes:
        node.await_ready(60)
