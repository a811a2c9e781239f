"""The cluster key changes in two rolling restarts, under load."""

import pytest

from harness import health
from harness.cluster import CLUSTER_KEY
from harness.identities import allow, make_user
from harness.steady_clients import SteadyClients, default_client

NEW_KEY = "another-cluster-key-2"


def restart_with(clients, node, **variables):
    node.environment.pop("FIRN_ACCEPTED_CLUSTER_KEY", None)
    node.environment |= variables
    with clients.avoiding(node):
        node.restart()
    clients.cluster.wait_until_whole()


@pytest.mark.faults_only
def test_the_key_changes_while_serving_and_the_old_one_ends(make_cluster, seed):
    cluster = make_cluster().start()
    first, last = cluster.nodes[0], cluster.nodes[-1]
    first.client().create_bucket(Bucket="data")
    user = make_user(first, allow("s3:ListAllMyBuckets"))
    clients = SteadyClients(cluster, "data", seed, make_client=default_client, pause=0.2)
    clients.wait_for_more(4)
    for node in cluster.nodes:
        restart_with(clients, node, FIRN_CLUSTER_KEY=NEW_KEY, FIRN_ACCEPTED_CLUSTER_KEY=CLUSTER_KEY)
        clients.wait_for_more(4)
        if node is first:
            assert "Keep it" in health.raised(first, "cluster_key_accepted")["message"]
    cluster.wait_until(lambda: "nothing needs" in health.raised(first, "cluster_key_accepted")["message"], 60)
    for node in cluster.nodes:
        restart_with(clients, node)
        clients.wait_for_more(4)
    clients.finish()
    clients.check(first)
    health.cleared(first, "cluster_key_accepted")
    assert user.s3.list_buckets()["Buckets"][0]["Name"] == "data"
    assert not health.problems(first, "key_unusable")
    assert not any("different root credential" in node.log_text() for node in cluster.nodes)

    last.stop()
    last.environment["FIRN_CLUSTER_KEY"] = CLUSTER_KEY
    last.launch()
    cluster.wait_until(lambda: "different cluster keys" in str(health.problems(first, "node_unreachable")), 60)
