"""Shared bytes and the policy `delete_versions` wait for feature level 5, because 0.4.0 knows neither."""

import pytest

from harness.firn import Firn
from harness.health import cleared, raised
from harness.server import find_binary
from harness.table_admin import AdminError
from tables.test_versioned_tables import VersionedTable
from upgrade import test_drives_0_4_0 as level_4
from upgrade.write_0_4_0 import LEVEL_4_FOLDER

store = level_4.store
SIZE = 50_000


def test_only_a_move_at_level_5_is_counted_once(store):
    level_4.unpack_cluster(store, LEVEL_4_FOLDER)
    store.start(find_binary())
    node, other = store.servers[:2]
    Firn(node).json("deletion", "resume")  # Unpacked drives are a copy.
    for each in store.servers:
        cleared(each, "deletion_paused")  # Any node may run a table job.
    table = VersionedTable(node)
    empty = Firn(other).json("quota", "show", table.bucket)["used_bytes"]

    def counted_after_a_move():
        table.store("data", ".parquet", bytes(SIZE))
        assert table.job("orphans", older_than="0s")["counts"]["files_trashed"] == 1
        return Firn(other).json("quota", "show", table.bucket)["used_bytes"] - empty

    assert counted_after_a_move() == 2 * SIZE
    with pytest.raises(AdminError, match="feature level 5"):
        table.admin.policy(table.bucket, delete_versions="on")
    Firn(node).text("raise-level")
    assert counted_after_a_move() == 3 * SIZE
    Firn(node).text("quota", "set", table.bucket, str(3 * SIZE))
    raised(other, "quota_full", table.bucket)

    table.admin.policy(table.bucket, delete_versions="on")
    table.job("empty-trash")
    assert Firn(other).json("quota", "show", table.bucket)["used_bytes"] == empty
