"""What a cluster loses by the restore of a metadata backup, and `firn recover --undo`."""

import pytest

from harness import health
from harness.backups import Directory
from harness.firn import Firn
from harness.restores import FAST_RECLAIM, check_newest_backup_restores_whole, check_undo


def test_the_newest_backup_restores_whole_and_a_schedule_ends_the_notice(make_cluster, rng, tmp_path):
    cluster = make_cluster(nodes=3, flags=[*FAST_RECLAIM, "--metadata-groups", "2"]).start()
    first = cluster.nodes[0]
    health.healthy(first)
    shown = Firn(first).text("status")
    assert "no problems" in shown and "backup    off" in shown and "NOTICE    backup_off" in shown
    assert first.health("/firn/health/ready") == 200
    check_newest_backup_restores_whole(cluster.nodes, Directory(tmp_path / "backups"), rng)
    assert first.status()["notices"] == []


@pytest.mark.parametrize("groups", ["1", "2"])
def test_a_restore_is_undone_and_so_is_a_later_one(make_cluster, rng, groups):
    cluster = make_cluster(nodes=3, flags=[*FAST_RECLAIM, "--metadata-groups", groups]).start()

    def check_that_all_nodes_keep_deleted_data():
        marks = [path.read_text() for path in cluster.root.glob("*/*/firn.recovery")]
        assert len(marks) == 3 and all('"is_undoable":true' in mark for mark in marks)

    check_undo(cluster.nodes, rng, "first", check_that_all_nodes_keep_deleted_data)
    check_undo(cluster.nodes[::-1], rng, "second")
