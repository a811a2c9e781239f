"""The drives that release 0.4.0 wrote, with the lasting state of level 4, open in this build. So does the reverse."""

import pytest

from harness import versions
from harness.catalog import Rest, table_path
from harness.dialects import dialect_of, keys_of
from harness.firn import Firn
from harness.identities import error_code
from harness.ldap import Slapd
from harness.packing import reconciliation
from harness.server import find_binary
from harness.sites import eventually
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter
from harness.teams import admin_call
from harness.web_users import web_session
from upgrade import archived_cluster as archived_clusters
from upgrade import contents_0_3_0, write_0_3_0
from upgrade import contents_0_4_0 as contents
from upgrade import site_set as site_sets
from upgrade import test_drives_0_2_0 as level_2
from upgrade import test_drives_0_3_0 as level_3
from upgrade.contents_0_2_0 import body, rows
from upgrade.contents_0_4_0 import NAMESPACE, STREAM, WAREHOUSE
from upgrade.write_0_3_0 import CLUSTER_FOLDER
from upgrade.write_0_4_0 import ARCHIVE, LEVEL_4_FOLDER

site_set, archived_cluster = site_sets.site_set, archived_clusters.archived_cluster


@pytest.fixture
def store(request, tmp_path):
    yield from site_sets.for_one_test(request, archived_clusters.NumberedCluster(tmp_path / "cluster"))


def unpack_cluster(cluster, folder):
    return level_2.unpack(ARCHIVE, cluster.root, "--strip-components=1", folder)


def unpack_sites(sites):
    return level_2.unpack(ARCHIVE, sites.root, f"--exclude={CLUSTER_FOLDER}", f"--exclude={LEVEL_4_FOLDER}")


def check_dialects(node):
    s3 = node.client()
    for dialect, keys in contents.STORED_KEYS.items():
        bucket = f"like-{dialect}"
        assert (dialect_of(node, bucket), keys_of(s3, bucket)) == (dialect, keys)
        assert [versions.read(s3, bucket, key) for key in contents.UPLOADED_KEYS] == [
            body(key if key in keys else key.lstrip("/"), contents.OBJECT_BYTES) for key in contents.UPLOADED_KEYS]


def check_policies(node):
    policy = TableAdmin(node).policy(f"{NAMESPACE}.{STREAM}")["policy"]
    for target, source in ((WAREHOUSE, "warehouse"), (NAMESPACE, "namespace")):
        for name, value in contents.POLICIES[target].items():
            assert policy[name] == {"value": value, "source": source}, name


def check_snapshots_and_append(node, ids, name, wanted):
    table = TableWriter(node, WAREHOUSE, name).refresh()
    found = {each["snapshot-id"]: sorted(map(table.named, table.scan(each)), key=lambda row: row["id"])
             for each in table.metadata["snapshots"]}
    assert found == dict(zip(ids["snapshots"][name], map(rows, wanted), strict=True)), name
    table.append(rows([100]))
    assert sorted(row["id"] for row in table.rows()) == [*wanted[-1], 100], name


def check_stream(node, ids):
    key = Rest(node, WAREHOUSE).ok("GET", table_path(STREAM))["metadata-location"].removeprefix(f"s3://{WAREHOUSE}/")
    assert node.client().head_object(Bucket=WAREHOUSE, Key=key)["ETag"].endswith('-1"'), "the file shares no bytes"
    check_snapshots_and_append(node, ids, STREAM, [range(each + 1) for each in range(contents.STREAM_COMMITS)])


def check_undo(node, ids):
    admin, expired = TableAdmin(node), f"{NAMESPACE}.expired"
    assert sorted(row["table"] for row in admin.tables(WAREHOUSE)) == [expired, f"{NAMESPACE}.{STREAM}"]
    admin.policy(expired, expire="off")
    assert admin.run("undo-expiry", expired)["counts"]["snapshots_restored"] == len(contents.SNAPSHOTS) - 1
    admin.undrop(f"{NAMESPACE}.dropped")
    admin.undrop(f"{NAMESPACE}.purged")
    for name in contents.TABLES:
        check_snapshots_and_append(node, ids, name, contents.SNAPSHOTS)


def check_web_users(node, ids):
    def statuses(user):
        """Of loading two tables, and of changing two policies."""
        token = ids["tokens"][user]
        rest, session = Rest(node, WAREHOUSE, token), web_session(node, token)
        return [rest.send("GET", table_path(name)).status_code for name in (STREAM, "expired")] + [
            admin_call(session, "POST", "tables/policy", target=target, compaction="on")[0]
            for target in (NAMESPACE, WAREHOUSE)]

    assert statuses("lead") == [200, 200, 200, 403]
    assert statuses("analyst") == [200, 403, 403, 403]
    assert error_code(web_session, node, ids["tokens"]["former"]) == "AccessDenied"


def check_contents(store, ids, at_level=4):
    node = store.servers[0]
    status = node.status()
    assert status["metadata"]["feature_level"] == at_level
    assert {row["node"]: row["address"] for row in status["nodes"]} == {
        each.number: f"{each.host}:{each.port}" for each in store.servers}
    check_dialects(node)
    check_policies(node)
    check_stream(node, ids)
    check_web_users(node, ids)
    check_undo(node, ids)
    level_3.check_healthy(node)


def test_the_state_of_level_4_is_served_and_nodes_keep_their_numbers(store):
    ids = unpack_cluster(store, LEVEL_4_FOLDER)
    store.reverse_list()
    store.start(find_binary())
    Firn(store.servers[0]).json("deletion", "resume")  # Unpacked drives are a copy.
    check_contents(store, ids)


def test_the_compressed_backup_is_restored(store):
    ids = unpack_cluster(store, LEVEL_4_FOLDER)
    level_2.restore(store.servers, store.root / "backup")
    store.start(find_binary())
    store.cluster.wait_until(lambda: reconciliation(store.servers[0]) == "done", 90)
    check_contents(store, ids)


def test_the_key_of_an_absent_ldap_user_returns_with_its_entry(archived_cluster, tmp_path):
    ids, node = unpack_cluster(archived_cluster, CLUSTER_FOLDER), archived_cluster.servers[0]
    with Slapd(tmp_path / "ldap") as slapd:
        contents_0_3_0.fill_directory(slapd, contents_0_3_0.USERS)
        archived_cluster.configure(slapd.settings())
        archived_cluster.start(find_binary(), nodes=2)
        eventually(lambda: level_3.reads(level_3.user(node, ids, "absent")) == level_3.READS["ann"])
        assert level_3.reads(level_3.user(node, ids, "disabled")) == level_3.READS["disabled"]


def test_three_nodes_serve_all_that_0_4_0_wrote_and_continue(archived_cluster):
    level_3.check_cluster(archived_cluster, unpack_cluster(archived_cluster, CLUSTER_FOLDER), find_binary(), at_level=4)


def test_both_sites_serve_all_that_0_4_0_wrote_and_continue(site_set):
    level_2.start_and_check(site_set, unpack_sites(site_set), level=4)


def test_the_backup_of_a_site_of_0_4_0_is_restored(site_set):
    level_2.restore_and_check(site_set, unpack_sites(site_set), level=4)


def test_three_nodes_of_0_4_0_serve_all_that_this_build_wrote_and_continue(earlier, archived_cluster):
    archived_cluster.start(earlier)  # The drives get its feature level.
    assert archived_cluster.cluster.stop() == [0, 0, 0]
    archived_cluster.start(find_binary())
    written = write_0_3_0.fill(archived_cluster, needs_backlog=False)
    level_3.check_cluster(archived_cluster, written, earlier, at_level=4)


def test_sites_of_0_4_0_serve_all_that_this_build_wrote_and_continue(earlier, site_set):
    level_2.fill_and_check_with(site_set, earlier, level=4)
