"""Row retention waits for feature level 5, because 0.4.0 does not know its job."""

import pytest

from harness.catalog import Rest
from harness.firn import Firn
from harness.releases import MatchingFirn
from harness.server import find_binary
from harness.sites import eventually
from harness.table_admin import AdminError, TableAdmin
from harness.timed_table import AT, DAY, TimedTable, now
from upgrade import test_drives_0_4_0 as level_4
from upgrade.test_site_releases import start_site
from upgrade.write_0_4_0 import LEVEL_4_FOLDER

store = level_4.store


def test_neither_the_setting_nor_a_request_is_stored_at_level_4(store):
    level_4.unpack_cluster(store, LEVEL_4_FOLDER)
    store.start(find_binary())
    node = store.servers[0]
    node.client().create_bucket(Bucket="timed")
    Rest(node, "timed").create_namespace("db")
    name, admin = TimedTable(node, "timed").create_timed((AT, "day")).full_name, TableAdmin(node)
    with pytest.raises(AdminError, match="feature level 5"):
        admin.policy(name, retain_rows="30d", force=True)
    with pytest.raises(AdminError, match="feature level 5"):
        admin.start("retain", name)
    Firn(node).text("raise-level")
    assert admin.policy(name, retain_rows="30d", force=True)["policy"]["retain_rows"]["value"] == "30d"


def test_a_site_of_the_previous_release_follows_a_removal_and_takes_the_table_over(make_server, earlier):
    east, west = start_site(make_server, "east", find_binary()), start_site(make_server, "west", earlier)
    east.s3.create_bucket(Bucket="lake")
    Rest(east.server, "lake").create_namespace("db")
    table, admin = TimedTable(east.server, "lake").create_timed((AT, "day")), TableAdmin(east.server)
    table.append([{"id": days, "at": now() - days * DAY} for days in (1, 50)])
    admin.policy(table.full_name, retain_rows="30d", force=True)
    MatchingFirn(east.server, east.admin_for(west).environment).json(*east.add_words(west))
    assert admin.retain(table.full_name)["outcome"] == "changed"
    east.settle()
    east.firn.json("site", "switchover", "west")
    table.connect(west.server)
    eventually(lambda: TableAdmin(west.server).show(table.full_name)["obstacle"] is None, explain=west.status)
    table.append([{"id": 60, "at": now() - 60 * DAY}])
    assert TableAdmin(west.server).compact(table.full_name)["outcome"] != "failed" and table.ids() == [1, 60]
