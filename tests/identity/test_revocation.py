"""The directory within one site: revocations in a cluster, concurrent changes, restores and feature level 1."""

import concurrent.futures
import http.client
import shutil
import time

import pytest
from botocore.exceptions import ClientError

from harness.cluster import Cluster
from harness.identities import allow, assume_role, document, error_code, make_user, root
from harness.revocations import all_have_access, can_list, make_victims, restore, with_access
from harness.server import find_binary
from harness.sites import eventually
from upgrade.test_feature_level import machine, raise_level, restart_with  # noqa: F401


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    shared = Cluster(tmp_path_factory.mktemp("identities"), nodes=3)
    try:
        yield shared.start()
    finally:
        shared.close()
        for node in shared.nodes:
            shutil.rmtree(node.root, ignore_errors=True)


def once_led(function):
    """The result of `function` as soon as the cluster responds to it."""
    def attempt():
        try:
            return [function()]
        except AssertionError as failure:
            assert "503" in str(failure)
            return None
    return eventually(attempt)[0]


def request_across_a_thaw(node, victim, revoke):
    """The status of a request that waits in the socket of a frozen node, which has yet to apply the revocation."""
    node.freeze()
    try:
        revoke()
        url = victim.user.at(node).client(signature_version="s3v4").generate_presigned_url("list_buckets")
        connection = http.client.HTTPConnection(node.endpoint.removeprefix("http://"), timeout=60)
        connection.request("GET", url.removeprefix(node.endpoint))
    finally:
        node.thaw()
    with connection.getresponse() as response:
        return response.status


def test_concurrent_changes_through_several_nodes_are_all_kept(cluster):
    clients = [root(node).iam for node in cluster.nodes]
    clients[0].create_user(UserName="shared")

    def change(number):
        iam = clients[number % 3]
        iam.put_user_policy(UserName="shared", PolicyName=f"p{number}", PolicyDocument=document(allow("s3:*")))
        return error_code(iam.create_user, UserName=f"raced-{number // 3}", Path="/raced/")

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        outcomes = list(pool.map(change, range(30)))
    for first in range(0, 30, 3):
        assert sorted(outcomes[first:first + 3], key=str) == ["EntityAlreadyExists", "EntityAlreadyExists", None]
    for iam in clients:
        assert len(iam.list_user_policies(UserName="shared")["PolicyNames"]) == 30
        assert len(iam.list_users(PathPrefix="/raced/")["Users"]) == 10


def test_a_revocation_holds_on_every_node_once_it_is_acknowledged(cluster):
    nodes = cluster.nodes
    victims, late, bystander = make_victims(nodes[0]), make_victims(nodes[1]), make_user(nodes[2], allow("s3:*"))
    assert all(all_have_access(victims + late, node) for node in nodes)
    for turn, victim in enumerate(victims):
        victim.revoke(nodes[turn % 3])
        for node in nodes:
            assert not with_access([victim], node)

    for victim in late[:3]:
        leader = cluster.leader()
        lagging = next(node for node in nodes if node is not leader)
        once_led(lambda: victim.access(lagging))  # noqa: B023
        assert request_across_a_thaw(lagging, victim, lambda: victim.revoke(leader)) in (403, 503)  # noqa: B023

    former = cluster.leader()
    former.kill()
    survivor = next(node for node in nodes if node is not former)
    assert once_led(lambda: can_list(bystander, survivor))
    for victim in late[3:]:
        victim.revoke(survivor)
    former.start()
    for node in nodes:
        assert not once_led(lambda: with_access(victims + late, node))  # noqa: B023
        assert once_led(lambda: can_list(bystander, node))  # noqa: B023


def test_a_restart_keeps_sessions_and_a_restore_ends_them(make_server):
    server = make_server().start()
    user = make_user(server, allow(["s3:*", "sts:*"]))
    sessions = [assume_role(user), assume_role(root(server))]
    server.run_job("backup", query=[("file", str(server.root / "backup"))])
    server.restart()
    assert all(can_list(session, server) for session in sessions)

    assert "Repeat any revocation" in restore(server, server.root / "backup")
    server.start()
    assert can_list(user, server)
    assert not any(can_list(session, server) for session in sessions)
    assert "the metadata was restored" in server.log_text()
    fresh = assume_role(user.at(server))
    server.restart()
    assert [can_list(session, server) for session in (fresh, *sessions)] == [True, False, False]


def test_level_1_has_no_identities_and_the_earlier_release_still_opens_it(machine, firnd_0_1_0):  # noqa: F811
    restart_with(machine, firnd_0_1_0).create_bucket(Bucket="old")
    restart_with(machine, find_binary())
    assert root(machine).iam.list_users()["Users"] == []
    with pytest.raises(ClientError, match="firn raise-level"):
        make_user(machine)
    with pytest.raises(ClientError, match="firn raise-level"):
        assume_role(root(machine))
    assert [bucket["Name"] for bucket in restart_with(machine, firnd_0_1_0).list_buckets()["Buckets"]] == ["old"]
    restart_with(machine, find_binary())
    assert raise_level(machine).returncode == 0
    assert can_list(make_user(machine, allow("s3:*")), machine)


@pytest.mark.faults_only
def test_ten_thousand_users_are_created_and_loaded(make_server):
    server = make_server().start()
    first = make_user(server, allow("s3:*"))
    began, cpu = time.monotonic(), server.cpu_seconds()
    iam = root(server).iam
    for number in range(10_000):
        iam.create_user(UserName=f"user-{number}")
        iam.create_access_key(UserName=f"user-{number}")
    print(f"created in {time.monotonic() - began:.1f} s, with {server.cpu_seconds() - cpu:.1f} s of the server's CPU")
    server.restart()
    assert can_list(first, server)
    print(f"a start and one request took {server.cpu_seconds():.2f} s of CPU; {server.resident_bytes() >> 20} MiB")
    assert sum(len(page["Users"]) for page in iam.get_paginator("list_users").paginate(MaxItems=1000)) == 10_001
