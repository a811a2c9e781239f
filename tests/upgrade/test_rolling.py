"""A cluster is upgraded node by node while applications go on, and taken back the same way: no request fails."""

import contextlib

from harness.encryption import master_keys
from harness.server import find_binary
from harness.steady_clients import SteadyClients
from harness.traces import SpanReceiver
from upgrade.level_2_clients import Level2Clients
from upgrade.test_feature_level import level


def exchange(clients, nodes, binary):
    """Each is stopped as an operator does it and started again with the other program, when the one before is back."""
    cluster = clients.cluster
    for node in nodes:
        node.ask_to_stop()
        clients.up.discard(node)
        assert node.stop(60) == 0
        node.binary = binary
        node.start(60)
        cluster.wait_until_whole()
        clients.up.add(node)
        clients.wait_for_more(20)


def upgrade_and_roll_back(clients, old, rng):
    cluster = clients.cluster
    try:
        clients.wait_for_more(20)
        exchange(clients, rng.sample(cluster.nodes, 4), find_binary())
        assert cluster.nodes[0].run_job("verify")["problems"] == 0
        exchange(clients, rng.sample(cluster.nodes, 4), old)
    finally:
        clients.stop()
    clients.finish()
    clients.check(cluster.nodes[0])
    assert cluster.nodes[0].run_job("verify")["problems"] == 0


def test_no_request_fails_while_nodes_are_upgraded_and_taken_back(make_cluster, earlier, seed, rng):
    cluster = make_cluster(flags=["--sse-c-over-http"])
    for node in cluster.nodes:
        node.binary = earlier
        node.environment |= master_keys() | {"FIRN_TABLE_MAINTENANCE": "manual"}
    # The upgraded nodes send trace frames, which the others do not know.
    with contextlib.closing(SpanReceiver()) as receiver:
        for node in cluster.nodes:
            node.environment |= {"FIRN_TRACE_URL": receiver.url}
        cluster.start()
        assert [level(node) for node in cluster.nodes] == [2] * 4, f"{earlier} is too old: run ./dev earlier"
        upgrade_and_roll_back(Level2Clients(cluster, seed), earlier, rng)
        assert receiver.trace_with("shard request", None)


def test_no_request_fails_while_nodes_of_0_1_0_are_upgraded_and_taken_back(make_cluster, firnd_0_1_0, seed, rng):
    cluster = make_cluster()
    for node in cluster.nodes:
        node.binary = firnd_0_1_0
    cluster.start()
    cluster.nodes[0].client().create_bucket(Bucket="steady")
    upgrade_and_roll_back(SteadyClients(cluster, "steady", seed), firnd_0_1_0, rng)
