"""Holds of metadata backups and long-term restore points wait for feature level 5."""

import pytest

from harness.backups import Directory
from harness.firn import Firn
from harness.restores import BODY_BYTES, FAST_RECLAIM, HELD, RELEASED, Objects, back_up, held_bytes, recover
from harness.server import find_binary
from harness.table_admin import AdminError, TableAdmin
from upgrade import test_drives_0_4_0 as level_4
from upgrade.contents_0_4_0 import WAREHOUSE
from upgrade.write_0_4_0 import LEVEL_4_FOLDER

store = level_4.store


def test_nothing_is_held_below_level_5(store, rng, tmp_path):
    level_4.unpack_cluster(store, LEVEL_4_FOLDER)
    nodes, folder = store.servers, Directory(tmp_path / "backups")
    for node in nodes:
        node.flags += FAST_RECLAIM
    store.start(find_binary())
    objects = Objects(nodes[0], rng, "first", "second", bucket="held")
    backup = back_up(nodes, folder)
    objects.delete("first")
    assert held_bytes(nodes[0]) == 0 and RELEASED in recover(nodes[0], "--backup", backup).stdout
    with pytest.raises(AdminError, match="feature level 5"):
        TableAdmin(nodes[0]).policy(WAREHOUSE, daily_points=30)

    Firn(nodes[0]).text("raise-level")
    assert RELEASED in recover(nodes[0], "--backup", backup).stdout
    backup = back_up(nodes, folder)
    objects.delete("second")
    assert held_bytes(nodes[0]) >= BODY_BYTES and HELD in recover(nodes[0], "--backup", backup).stdout
