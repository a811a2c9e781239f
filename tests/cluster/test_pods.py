"""Nodes as Kubernetes runs them: listed by name, each at another address whenever it is started again."""

import concurrent.futures
import time

import pytest
from cluster.test_growth import check_all, put_some

from harness.network import Unavailable
from harness.pods import Pods
from harness.steady_clients import SteadyClients

REACHED_SECONDS_MAX = 20  # After names lead to a node again. Up to five were seen, on a busy machine.


@pytest.fixture
def make_pods(make_cluster):
    """Not started yet; skips the test where there can't be network namespaces."""

    def make(**options):
        try:
            return Pods(make_cluster(network=True, **options))
        except Unavailable as cause:
            pytest.skip(str(cause))

    return make


@pytest.fixture
def serve(seed, full):
    """Begins the load on a cluster that has started; it ends with the test."""
    begun = []

    def begin(cluster):
        cluster.nodes[0].client().create_bucket(Bucket="steady")
        begun.append(SteadyClients(cluster, "steady", seed, pause=0 if full else 1))
        begun[0].wait_for_more(4)
        return begun[0]

    yield begin
    for clients in begun:
        clients.abandon()


def reach_each_other(cluster):
    return all(row["state"] in ("here", "reached") for node in cluster.nodes for row in node.status()["nodes"])


@pytest.mark.faults
@pytest.mark.parametrize("restarted_before", [0, pytest.param(2, marks=pytest.mark.faults_only)])
def test_a_stateful_set_grows_from_four_nodes_to_six(make_pods, serve, restarted_before):
    """Its template names six nodes then, so the old ones are restarted too: the last first, each when the one before is
    ready. The new ones are there before that, as Kubernetes has it, or come in the midst of it."""
    pods = make_pods(room=6)
    cluster = pods.cluster.start()
    clients = serve(cluster)
    pods.have_template(6)
    for restarted, node in enumerate(cluster.nodes[::-1]):
        if restarted == restarted_before:
            added = pods.add(6)
            pods.tell(added)
            if restarted == 0:
                clients.up |= {each.await_ready(60) for each in added}
        with clients.avoiding(node):
            assert node.stop(60) == 0
            pods.update(node)
            pods.move(node)
            node.launch()
            pods.tell([node])
            node.await_ready(60)
    clients.up |= {each.await_ready(60) for each in added}
    cluster.wait_until(lambda: cluster.drives_in() == 12, 60)
    clients.finish()
    with concurrent.futures.ThreadPoolExecutor(len(cluster.nodes)) as threads:
        list(threads.map(clients.check, cluster.nodes))
    cluster.wait_until(lambda: reach_each_other(cluster), REACHED_SECONDS_MAX)
    cluster.wait_until(lambda: len(cluster.voters()) == 5, 30)  # So that any two of six may go.


def test_nodes_are_found_again_where_their_names_lead(make_pods, rng):
    """They come up late; a node dies and is back elsewhere; then all are back in each other's places."""
    pods = make_pods()
    cluster = pods.cluster
    pods.forget(cluster.nodes[2:])
    for node in cluster.nodes:
        node.launch()
    cluster.wait_until(lambda: "waiting: node 3 is not responding" in cluster.nodes[0].log_text(), 30)
    pods.tell(cluster.nodes)
    for node in cluster.nodes:
        node.await_ready(30)
    bodies = put_some(cluster, rng, 8)

    leader = cluster.leader()
    pods.move(leader)  # As when its machine dies: nobody is told that its connections are no more.
    leader.kill()
    come_back(pods, [leader])

    cluster.kill()
    hosts = [node.host for node in cluster.nodes]
    for node, host in zip(cluster.nodes, hosts[1:] + hosts[:1], strict=True):
        pods.move(node, host)
    come_back(pods, cluster.nodes)
    for node in cluster.nodes:
        check_all(node, bodies)


@pytest.mark.faults_only
def test_a_node_whose_name_led_nowhere_for_long_is_found_as_soon(make_pods):
    pods = make_pods()
    cluster = pods.cluster.start()
    leader = cluster.leader()
    away = next(node for node in cluster.nodes if node is not leader)
    assert away.stop(60) == 0
    pods.move(away)
    pods.forget([away])
    time.sleep(75)  # gRPC asks for such a name ever less often: after that long, once in 40 s and more.
    come_back(pods, [away])


def come_back(pods, nodes):
    """Until they run, names lead to where they, or others, were before."""
    cluster = pods.cluster
    for node in nodes:
        node.launch()
    for node in nodes:
        cluster.wait_until(lambda: node.health("/firn/health/live") == 200, 30)
    pods.tell(nodes)
    for node in nodes:
        node.await_ready(REACHED_SECONDS_MAX)
    cluster.wait_until(lambda: reach_each_other(cluster), REACHED_SECONDS_MAX)
