"""A cluster is upgraded node by node while applications go on, and taken back the same way: no request fails."""

import contextlib

import pytest

from harness.encryption import master_keys
from harness.ldap import Slapd
from harness.server import find_binary
from harness.steady_clients import SteadyClients
from harness.traces import SpanReceiver
from upgrade import level_3_clients
from upgrade.level_2_clients import Level2Clients
from upgrade.test_feature_level import level


def exchange(clients, nodes, binary, writes_while_down):
    """Each is stopped as an operator does it and started again with the other program, when the one before is back."""
    cluster = clients.cluster
    for node in nodes:
        node.ask_to_stop()
        with clients.avoiding(node):
            assert node.stop(60) == 0
            if writes_while_down:
                clients.wait_for_more(writes_while_down)
            node.binary = binary
            node.start(60)
            cluster.wait_until_whole()
        clients.wait_for_more(20)


def upgrade_and_roll_back(clients, old, rng, writes_while_down=0):
    cluster, count = clients.cluster, len(clients.cluster.nodes)
    try:
        clients.wait_for_more(20)
        exchange(clients, rng.sample(cluster.nodes, count), find_binary(), writes_while_down)
        assert cluster.nodes[0].run_job("verify")["problems"] == 0
        exchange(clients, rng.sample(cluster.nodes, count), old, writes_while_down)
    finally:
        clients.stop()
    clients.finish()
    clients.check(cluster.nodes[0])
    assert cluster.nodes[0].run_job("verify")["problems"] == 0


@pytest.mark.parametrize("nodes", [4, 3])
@pytest.mark.parametrize(("release", "its_level"), [("earlier", 4), ("firnd_0_3_0", 3)])
def test_no_request_fails_while_nodes_are_upgraded_and_taken_back(request, make_cluster, tmp_path, seed, rng, nodes,
                                                                  release, its_level):
    """Three nodes write 3+3 while one is down."""
    earlier = request.getfixturevalue(release)
    cluster = make_cluster(nodes=nodes, flags=level_3_clients.FLAGS)
    with Slapd(tmp_path / "ldap") as slapd:
        for node in cluster.nodes:
            node.binary = earlier
            node.environment |= master_keys() | slapd.settings() | {"FIRN_TABLE_MAINTENANCE": "manual"}
        cluster.start()
        cluster.wait_until(lambda: len(cluster.voters()) == 3, 60)
        assert [level(node) for node in cluster.nodes] == [its_level] * nodes, f"{earlier} is too old: run ./dev earlier"
        upgrade_and_roll_back(level_3_clients.Level3Clients(cluster, seed, slapd), earlier, rng, writes_while_down=10)
    assert nodes == 4 or cluster.nodes[0].status()["growth"]["bytes_in_narrow_sets"] > 0


def test_no_request_fails_while_nodes_of_0_2_0_are_upgraded_and_taken_back(make_cluster, firnd_0_2_0, seed, rng):
    cluster = make_cluster(flags=["--sse-c-over-http"])
    for node in cluster.nodes:
        node.binary = firnd_0_2_0
        node.environment |= master_keys() | {"FIRN_TABLE_MAINTENANCE": "manual"}
    # The upgraded nodes send trace frames, which the others do not know.
    with contextlib.closing(SpanReceiver()) as receiver:
        for node in cluster.nodes:
            node.environment |= {"FIRN_TRACE_URL": receiver.url}
        cluster.start()
        assert [level(node) for node in cluster.nodes] == [2] * 4, f"{firnd_0_2_0} is not release 0.2.0"
        upgrade_and_roll_back(Level2Clients(cluster, seed), firnd_0_2_0, rng)
        assert receiver.trace_with("shard request", None)


def test_no_request_fails_while_nodes_of_0_1_0_are_upgraded_and_taken_back(make_cluster, firnd_0_1_0, seed, rng):
    cluster = make_cluster()
    for node in cluster.nodes:
        node.binary = firnd_0_1_0
    cluster.start()
    cluster.nodes[0].client().create_bucket(Bucket="steady")
    upgrade_and_roll_back(SteadyClients(cluster, "steady", seed), firnd_0_1_0, rng)
