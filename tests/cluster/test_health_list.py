"""The health list of a cluster."""

from harness.encrypted_versions import master_keys
from harness.firn import Firn
from harness.health import cleared, healthy, problems, raised
from harness.identities import allow, make_user
from harness.sites import eventually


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
    assert len(problems(first, "check_failed")) == 1
    text = Firn(first).text("status")
    assert "drives    2 of 6 in" in text and "check_failed, since" not in text
    assert text.count("node_unreachable, since") == 2

    second.start()
    third.start()
    cleared(first, "metadata_no_leader")
    cleared(first, "node_unreachable")
    cleared(first, "metadata_degraded")
    cleared(first, "check_failed")
    healthy(first)


def test_every_node_lists_the_failed_drive_and_the_missing_key_of_another(make_cluster):
    cluster, key = make_cluster(nodes=4), master_keys("right")
    for node in cluster.nodes:
        node.environment = node.environment | key
    first, _, third, fourth = cluster.start().nodes
    make_user(first, allow("s3:GetObject"))
    healthy(first)
    right = third.environment
    third.environment = right | master_keys("right")
    third.restart()
    assert "on node 3" in raised(first, "key_unusable", "right")["message"]
    third.environment = right
    third.restart()
    healthy(first)

    fourth.kill()
    fourth.drives[1].rename(fourth.root / "away")
    fourth.start()
    eventually(lambda: [each["subject"] for each in problems(first, "drive_out")] == ["8"])
    eventually(lambda: all(problems(node, "drive_out") == problems(first, "drive_out") for node in cluster.nodes))
    here, there = (node.status()["drives"][7] for node in (fourth, first))
    assert there["node"] == 4 and there["why"] and there["out_since"]
    assert all(here[field] == there[field] for field in ("path", "why", "out_since"))
    assert f"  4     {there['path']} ({there['why']})" in Firn(first).text("status")
