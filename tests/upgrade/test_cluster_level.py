"""A changed coding and metadata drives need feature level 5, because release 0.4.0 would drop both from the map."""

from cluster.test_last_resorts import fill, holds

from harness.firn import Firn
from harness.health import cleared, raised
from harness.server import find_binary
from upgrade.test_feature_level import raise_level, restart_with


def test_codings_and_metadata_drives_wait_for_the_level(make_cluster, earlier, rng):
    cluster = make_cluster(drives=[4, 2, 2, 2])
    first, second, _, old = cluster.nodes
    first.metadata_drives = first.drives[2:]
    old.binary = earlier
    bodies = fill(cluster.start(), rng, 6)
    assert "raise-level" in raised(second, "metadata_misplaced", "1")["remedy"]
    assert "feature level 5" in Firn(second).refused("erasure", "set", "6+3", "--force")
    for node in second, old:
        assert "feature level 5" in Firn(node).refused("add-drive", node.root / "flash", "--metadata")

    restart_with(old, find_binary())
    cluster.wait_until(lambda: raise_level(first).returncode == 0, 60)
    Firn(first).status_when(lambda status: [drive["places"] for drive in status["drives"][2:4]] == [0, 0], 120)
    cleared(second, "metadata_misplaced")
    cluster.wait_until_whole()
    Firn(old).text("erasure", "set", "6+3", "--force")
    holds(old, bodies)
