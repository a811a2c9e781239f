"""LDAP on several nodes and sites, and across a rollback."""

import pytest

from harness import sites
from harness.events import eventually
from harness.firn import Firn
from harness.identities import Identity, error_code
from harness.ldap import Slapd, group_dn, refusal, sign_in, try_sign_in, user_dn
from harness.releases import MatchingFirn

make_site, pair = sites.make_site, sites.pair
ANN, DATA = user_dn("ann"), group_dn("data")


@pytest.fixture
def slapd(tmp_path):
    with Slapd(tmp_path / "ldap") as started:
        started.add_group("data", started.add_user("ann"), started.add_user("bob"))
        yield started


def admit_group(server):
    Firn(server).text("ldap", "add-group", DATA)
    Firn(server).text("policy", "attach", "readwrite", "--group", DATA)


def listing(caller, server):
    return error_code(caller.at(server).s3.list_buckets)


def test_a_new_leader_shuts_out_a_removed_user_on_all_nodes(make_cluster, slapd):
    cluster = make_cluster()
    for node in cluster.nodes:
        node.environment |= slapd.settings()
    admit_group(cluster.start().nodes[0])
    ann, bob = sign_in(cluster.nodes[1], "ann"), sign_in(cluster.nodes[2], "bob")
    assert [listing(ann, node) for node in cluster.nodes] == [None] * 4
    cluster.leader().kill()
    slapd.remove(ANN)
    eventually(lambda: all(listing(ann, node) == "AccessDenied" for node in cluster.living()))
    assert [listing(bob, node) for node in cluster.living()] == [None] * 3


def test_a_replica_site_signs_in_stored_users_and_follows_removals(pair, slapd):
    east, west = (site.server for site in pair)
    for server in (east, west):
        server.environment |= slapd.settings()
        server.restart()
    admit_group(east)
    sign_in(east, "ann")
    eventually(lambda: refusal(west, "ann") is None)
    ann = sign_in(west, "ann")
    assert listing(ann, west) is None and "Site east manages users" in try_sign_in(west, "bob")["Message"]
    slapd.remove(ANN)
    eventually(lambda: listing(ann, west) == "AccessDenied")


def test_a_user_that_the_previous_release_has_rewritten_is_still_checked(make_server, slapd, each_earlier):
    server = make_server(environment=slapd.settings())
    current, server.binary = server.binary, each_earlier  # The drives get its feature level.
    server.start()
    server.binary = current
    server.restart()
    admit_group(server)
    sign_in(server, "ann")
    added = Firn(server).json("key", "add", ANN)
    key = Identity(server, added["access_key"], added["secret_key"])
    server.binary = each_earlier
    server.restart()
    assert listing(key, server) is None
    MatchingFirn(server).text("user", "end-sessions", ANN)
    slapd.remove(ANN)
    server.binary = current
    server.restart()
    eventually(lambda: listing(key, server) == "InvalidAccessKeyId")
