"""Writes contents_0_2_0.py to a SiteSet, and contents_0_3_0.py to an ArchivedCluster.

In tests/, `FIRND=$(../dev earlier 0.3.0) python -m upgrade.write_0_3_0` made the archive.
"""

import pathlib
import tempfile

from harness import encryption, versions
from harness.identities import Identity, error_code, iam
from harness.ldap import Slapd, group_dn, sign_in, user_dn
from harness.releases import MatchingFirn
from harness.sites import eventually
from harness.system_tables import add_journal, await_rows, journal_of, rows_of
from upgrade import contents_0_3_0 as contents
from upgrade import write_0_2_0
from upgrade.archived_cluster import ENVIRONMENT, ArchivedCluster
from upgrade.contents import FOLDER
from upgrade.contents_0_2_0 import MARKER
from upgrade.site_set import SiteSet
from upgrade.write_0_2_0 import modification_times, open_uploads, pack, write, write_store

ARCHIVE = FOLDER / "0.3.0.tar.xz"
CLUSTER_FOLDER = "cluster"


def open_codings(node):
    return {row["erasure"] for row in node.status()["sets"] if row["open"]}


def write_identities(node, slapd):
    """Returns each user's access key and secret key."""
    firn, keys = MatchingFirn(node), {}
    for name, policy in contents.GROUP_POLICIES.items():
        firn.json("ldap", "add-group", group_dn(name))
        iam(node).create_policy(PolicyName=name, PolicyDocument=policy)
        firn.text("policy", "attach", name, "--group", group_dn(name))
    firn.json("ldap", "add-user", "auditor")
    for table in contents.AUDITOR_READS:
        firn.text("grant", "read", table, "--user", user_dn("auditor"))
    for login in contents.USERS:
        sign_in(node, login)
        key = firn.json("key", "add", user_dn(login))
        keys[login] = [key["access_key"], key["secret_key"]]
    iam(node).put_user_policy(UserName=user_dn("bob"), PolicyName="home", PolicyDocument=contents.BOB_POLICY)
    firn.text("user", "disable", user_dn("disabled"))
    slapd.remove(user_dn("absent"))
    eventually(lambda: firn.json("user", "show", user_dn("absent"))["ldap"] == "absent")
    return keys


def write_with_all_nodes(node, slapd):
    """Returns the version ids and the users' keys."""
    s3 = node.client()
    for bucket, expiration in contents.EXPIRATION.items():
        add_journal(s3, bucket, {"JournalTableConfiguration": {"RecordExpiration": expiration}})
    versions.set_versioning(s3, contents.RAW)
    assert open_codings(node) == {"4+2"}
    ids = write(s3, contents.WIDE)
    for table in contents.AUDITOR_READS:
        await_rows(node, table, lambda row: row["key"] == contents.WIDE[-1].key)
    keys = write_identities(node, slapd)
    bob = Identity(node, *keys["bob"]).s3
    assert error_code(versions.put, bob, contents.HOMES, contents.INTRUSION) == "AccessDenied"
    return ids | write(bob, [contents.HOME]), keys


def write_without_node_3(store):
    """Returns the version ids and the ETag of the open upload's part."""
    cluster, node = store.cluster, store.servers[0]
    store.servers[2].kill()
    store.await_drives()
    cluster.wait_until(lambda: open_codings(node) == {"3+3"}, 90)
    s3 = node.client()
    part = open_uploads(s3, [contents.UPLOAD])[contents.UPLOAD.label]
    ids = write(s3, contents.NARROW)
    for table in contents.AUDITOR_READS:
        await_rows(node, table, lambda row: row["key"] == contents.NARROW[-1].key)
    await_rows(node, journal_of(contents.HOMES), lambda row: True)
    return ids, part


def etags(s3, ids):
    return {version.label: s3.head_object(Bucket=version.bucket, Key=version.key, VersionId=ids[version.label],
                                          **encryption.read_key(version.mode))["ETag"]
            for version in contents.VERSIONS if version.sizes != MARKER}


def restart(store, variables, nodes):
    assert set(store.cluster.stop()[:nodes]) == {0}
    store.configure(variables)
    store.start(store.servers[0].binary, nodes)


def fill(store, needs_backlog=True):
    """Fills started, empty nodes, and ends them. Returns the ids. Node 3 is killed, and misses the later writes.

    The system tables commit at least every 20 seconds, so a busy machine may leave no backlog.
    """
    first, second, _ = store.servers
    store.cluster.wait_until(lambda: len(store.cluster.voters()) == 3, 90)
    with Slapd(store.root / "ldap") as slapd:
        contents.fill_directory(slapd, contents.USERS)
        restart(store, slapd.settings(), nodes=3)
        ids, keys = write_with_all_nodes(first, slapd)
        narrow, part = write_without_node_3(store)
        restart(store, dict.fromkeys(slapd.settings(), "") | {"FIRN_TABLE_DELAY": "1h"}, nodes=2)
    s3 = second.client()
    ids |= narrow | write(s3, contents.BACKLOG)
    made = {"versions": ids, "keys": keys, "etags": etags(s3, ids) | {contents.UPLOAD.label: part},
            "modified": modification_times(s3, contents.EXPIRATION)}
    committed = [row["key"] for table in contents.AUDITOR_READS for row in rows_of(first, table)]
    MatchingFirn(first).text("metadata", "backup", store.root / "backup")
    assert [first.stop(), second.stop()] == [0, 0]  # The second has no quorum for its last commit.
    if needs_backlog:
        assert committed and contents.BACKLOG[-1].key not in committed and list(second.root.glob("*/firn.audit-*"))
    store.configure(ENVIRONMENT)
    return made


def main():
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        paths = write_store(ArchivedCluster(folder / CLUSTER_FOLDER), fill)
        pack(ARCHIVE, folder, paths + write_store(SiteSet(folder), write_0_2_0.fill))


if __name__ == "__main__":
    main()
