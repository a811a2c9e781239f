"""Nodes of release 0.3.0 know no shares, so a compaction stays on one node until the level is raised."""

from harness.backlogs import backlog_files
from harness.compaction import new_table
from harness.firn import Firn
from harness.server import find_binary
from harness.table_admin import AUTOMATIC, TableAdmin
from upgrade import archived_cluster
from upgrade.test_drives_0_2_0 import unpack
from upgrade.write_0_3_0 import ARCHIVE, CLUSTER_FOLDER

store = archived_cluster.archived_cluster


def test_compactions_are_shared_from_level_4(store):
    unpack(ARCHIVE, store.root, "--strip-components=1", CLUSTER_FOLDER)
    store.configure(AUTOMATIC)
    store.start(find_binary())
    node = store.servers[0]
    admin, table = TableAdmin(node), new_table(node, partition_by=["region"])
    admin.policy(table.full_name, compaction="off")
    backlog = table.commit(backlog_files(table, 55))
    counts = admin.compact(table.full_name)["counts"]
    assert counts["files_removed"] == 550 and "files_shared" not in counts

    table.set_ref("main", "branch", backlog)
    assert admin.show(table.full_name)["files"]["backlog_seconds"] is None
    Firn(node).text("raise-level")
    assert admin.compact(table.full_name)["counts"]["files_shared"] > 0
