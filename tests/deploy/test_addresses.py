"""Nodes that are told nothing of addresses serve all that their machine has."""

import json
import os
import urllib.request

import pytest

from harness import own_network as namespaces
from harness.cluster import Places

own_network = namespaces.own_network


class SixPlaces(Places):
    """Nodes know each other by IPv6, and are not told where to listen. Clients of tests come by IPv4."""

    def __init__(self, nodes):
        super().__init__(nodes)
        self.list = self.list.replace("127.0.0.1", "[::1]")

    def command(self, number, argv):
        listen = argv.index("--listen")
        return [*argv[:listen], *argv[listen + 2:], "--node-id", str(number)]


def test_a_cluster_speaks_ipv6_and_serves_both(own_network, make_cluster):
    if not os.path.exists("/proc/net/if_inet6"):
        pytest.skip("this machine has no IPv6")
    cluster = make_cluster(flags=["--access-log", "access.log"])
    places = SixPlaces(len(cluster.nodes))
    for node in cluster.nodes:
        node.places, node.port = places, places.of(node.number)[1]
        node.flags[node.flags.index("--nodes") + 1] = places.list
    cluster.start()
    node = cluster.nodes[1]
    node.client().create_bucket(Bucket="bucket")
    with urllib.request.urlopen(f"http://[::1]:{node.port}/firn/health/ready") as answer:
        assert answer.status == 200
    assert cluster.stop() == [0, 0, 0, 0]
    peers = {json.loads(line)["peer"].rsplit(":", 1)[0] for line in (node.root / "access.log").read_text().splitlines()}
    assert peers == {"127.0.0.1", "[::1]"}
