"""Writes contents_0_2_0.py to a SiteSet, and contents_0_3_0.py and contents_0_4_0.py to a cluster each.

In tests/, `python -m upgrade.write_0_4_0` made the archive. FIRND named the program in the tarball of release 0.4.0.
"""

import json
import pathlib
import tempfile
import time

from harness import oidc
from harness.dialects import set_dialect
from harness.firn import Firn
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter
from harness.web_users import web_session
from upgrade import contents_0_4_0 as contents
from upgrade import write_0_2_0, write_0_3_0
from upgrade.archived_cluster import ArchivedCluster, NumberedCluster
from upgrade.contents import FOLDER
from upgrade.contents_0_2_0 import body, rows
from upgrade.contents_0_4_0 import NAMESPACE, WAREHOUSE
from upgrade.site_set import SiteSet
from upgrade.write_0_2_0 import pack, write_store

ARCHIVE = FOLDER / "0.4.0.tar.xz"
LEVEL_4_FOLDER = "level-4"


def write_dialects(node):
    s3 = node.client()
    for dialect in contents.STORED_KEYS:
        s3.create_bucket(Bucket=f"like-{dialect}")
        set_dialect(node, f"like-{dialect}", dialect)
        for key in contents.UPLOADED_KEYS:
            s3.put_object(Bucket=f"like-{dialect}", Key=key, Body=body(key, contents.OBJECT_BYTES))


def write_tables(node):
    """Returns the snapshot ids by table."""
    admin, snapshots = TableAdmin(node), {}
    node.client().create_bucket(Bucket=WAREHOUSE)
    stream = TableWriter(node, WAREHOUSE, contents.STREAM)
    stream.rest.create_namespace("db")
    for target, settings in contents.POLICIES.items():
        admin.policy(target, **settings)
    stream.create()
    snapshots[contents.STREAM] = [stream.append(rows([each]), summary=contents.STREAM_SUMMARY)
                                  for each in range(contents.STREAM_COMMITS)]
    for name in contents.TABLES:
        table = TableWriter(node, WAREHOUSE, name).create()
        snapshots[name] = [table.append(rows(ids[-10:])) for ids in contents.SNAPSHOTS]
    assert admin.expire(f"{NAMESPACE}.expired", older_than="0s")["counts"]["files_trashed"] > 0
    Firn(node).json("table", "drop", f"{NAMESPACE}.dropped", "--force")
    Firn(node).json("table", "drop", f"{NAMESPACE}.purged", "--purge", "--force")
    return snapshots


def write_web_users(node):
    """Returns each user's token."""
    firn, keys = Firn(node), node.root / "keys.json"
    with oidc.Provider() as provider:
        keys.write_text(json.dumps(provider.document("/keys")))
        tokens = {name: provider.token(iss=contents.ISSUER, sub=name, groups=groups, iat=int(time.time()),
                                       exp=contents.TOKEN_EXPIRY) for name, groups in contents.TOKEN_GROUPS.items()}
    firn.json("oidc", "add", contents.ISSUER, "--client-id", oidc.CLIENT_ID, "--group-claim", "groups",
              "--keys-file", keys)
    for group, grant in contents.GRANTS.items():
        firn.json("group", "add", group)
        firn.json("grant", *grant, "--group", group)
    web_session(node, tokens["former"])
    firn.json("oidc", "end-sessions", contents.ISSUER, "former")
    return tokens


def fill(store):
    """Fills started, empty nodes, and kills them. Returns the ids."""
    node = store.servers[0]
    store.cluster.wait_until(lambda: len(store.cluster.voters()) == 3, 90)
    write_dialects(node)
    made = {"snapshots": write_tables(node), "tokens": write_web_users(node)}
    store.cluster.wait_until(lambda: "in the trash" in Firn(node).text("table", "dropped", WAREHOUSE), 90)
    Firn(node).text("metadata", "backup", store.root / "backup")
    store.cluster.kill()
    return made


def write_stores(folder):
    """Returns the paths to archive."""
    paths = write_store(NumberedCluster(folder / LEVEL_4_FOLDER, is_new=True), fill)
    paths += write_store(ArchivedCluster(folder / write_0_3_0.CLUSTER_FOLDER), write_0_3_0.fill)
    return paths + write_store(SiteSet(folder), write_0_2_0.fill)


def main():
    with tempfile.TemporaryDirectory() as folder:
        pack(ARCHIVE, folder, write_stores(pathlib.Path(folder)))


if __name__ == "__main__":
    main()
