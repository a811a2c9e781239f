"""The health list of a cluster."""

from harness.health import cleared, healthy, raised


def test_lost_nodes_and_a_wrong_clock_are_listed_until_they_are_mended(make_cluster):
    cluster = make_cluster(nodes=3)
    first, second, third = cluster.nodes
    third.clock_jumps = True
    third.set_clock(0)
    cluster.start()
    healthy(first)

    third.set_clock(300)
    raised(third, "clock_skew", "3")
    third.set_clock(0)
    cleared(third, "clock_skew")

    third.kill()
    raised(first, "node_unreachable", "3")
    assert raised(first, "metadata_degraded")["message"] == "The metadata has 2 of 3 voters."
    second.kill()
    raised(first, "metadata_no_leader")
    raised(first, "check_failed", "objects")

    second.start()
    third.start()
    cleared(first, "metadata_no_leader")
    cleared(first, "node_unreachable")
    cleared(first, "metadata_degraded")
    cleared(first, "check_failed")
    healthy(first)
