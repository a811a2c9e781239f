"""Under a new master key, an operator replaces the secrets that a lost one sealed."""

import contextlib

import pytest

from harness import events, tiers
from harness.bucket_replication import Link
from harness.catalog_proxy import CatalogProxy
from harness.encrypted_versions import master_keys
from harness.events import add_target
from harness.firn import Firn
from harness.identities import Identity, allow, error_code, make_user, root
from harness.sites import make_site
from harness.small_catalog import SmallCatalog
from harness.tier_trial import FAST

__all__ = ["make_site"]
make_tier, make_webhook = tiers.make_tier, events.make_webhook

BODY = b"contents" * 20_000


def restart(server, environment):
    server.environment = environment
    return server.restart()


def read(s3):
    return s3.get_object(Bucket="lake", Key="key")["Body"].read()


def fill(s3):
    s3.create_bucket(Bucket="lake")
    s3.put_object(Bucket="lake", Key="key", Body=BODY)


def test_keys_are_deleted_and_issued_and_the_others_return_with_the_master_key(make_server):
    lost, new = master_keys("lost"), master_keys("new")
    server = make_server(environment=lost).start()
    fill(server.client())
    revoked, kept = (make_user(server, allow("s3:GetObject")) for _ in range(2))
    revoked.sts.get_session_token()
    root(server).sts.get_session_token()

    admin = root(restart(server, new))
    assert error_code(read, kept.s3) == "ServiceUnavailable"
    assert kept.access_key in Firn(server).text("key", "list")
    intruder = make_user(server, allow("iam:*"))
    for caller, code in (intruder, "NoSuchEntity"), (admin, None):
        assert error_code(caller.iam.delete_access_key, UserName=revoked.name, AccessKeyId=revoked.access_key) == code
    assert error_code(admin.iam.update_access_key, AccessKeyId=kept.access_key, Status="Active") == "ValidationError"
    key = admin.iam.create_access_key(UserName=revoked.name)["AccessKey"]
    renewed = Identity(server, key["AccessKeyId"], key["SecretAccessKey"])
    assert read(renewed.s3) == BODY
    for caller in admin, renewed:
        caller.sts.get_session_token()

    restart(server, {"FIRN_MASTER_KEY": f"{new['FIRN_MASTER_KEY']},{lost['FIRN_MASTER_KEY']}"})
    assert read(kept.s3) == read(renewed.s3) == BODY
    assert error_code(read, revoked.s3) == "InvalidAccessKeyId"


def test_a_tier_is_entered_again_only_where_its_objects_are(make_server, make_tier):
    server = make_server(flags=FAST, environment=master_keys("lost")).start()
    tier, s3 = make_tier().add(server), server.client()
    fill(s3)
    s3.put_bucket_lifecycle_configuration(Bucket="lake",
                                          LifecycleConfiguration={"Rules": [tiers.transition_rule(tier.name)]})
    tiers.await_tiered(server, "lake", 1)

    restart(server, master_keys("lost"))
    assert not tier.try_add(server, "--replace")
    restart(server, master_keys("new"))
    assert error_code(read, s3) == "ServiceUnavailable"
    assert "missing master key" in Firn(server).text("tier", "list")
    assert not tier.try_add(server)
    assert not tier.try_add(server, "--replace", "--prefix", "elsewhere")
    tier.add(server, "--replace")
    assert read(s3) == BODY


def test_targets_and_catalogs_are_replaced_or_removed(make_server, make_webhook):
    server, remote = make_server(environment=master_keys("lost")).start(), make_server("remote").start()
    firn, webhook = Firn(server), make_webhook()
    for name in "kept", "removed":
        add_target(server, name, "--url", webhook.url)
    kept, removed = Link(server, remote).configure(), Link(server, remote)
    with contextlib.closing(CatalogProxy(SmallCatalog(remote))) as catalog:
        firn.text("catalog", "add", "other", "--url", catalog.url)

        restart(server, master_keys("new"))
        for noun in "event-target", "replication-target", "catalog":
            assert "missing master key" in firn.refused(noun, "list")
        add_target(server, "kept", "--url", webhook.url, "--replace")
        firn.text("event-target", "remove", "removed")
        kept.firn.json(*kept.add_words, "--replace")
        firn.text("replication-target", "remove", removed.name)
        firn.text("catalog", "remove", "other")
        firn.text("catalog", "add", "other", "--url", catalog.url)

    assert [target["name"] for target in firn.json("event-target", "list")["targets"]] == ["kept"]
    kept.put("key")
    tiers.wait_until(lambda: kept.status("key") == "COMPLETED", 30)


@pytest.mark.parametrize("command", [("promote", "--force"), ("remove", "west", "--force")], ids=["promote", "detach"])
def test_a_replica_becomes_writable(make_site, command):
    east, west = make_site("east"), make_site("west", environment=master_keys("lost"))
    fill(east.s3)
    make_user(east.server)
    east.add(west)
    east.settle()
    east.server.kill()

    restart(west.server, master_keys("new"))
    assert "missing master key" in west.firn.run("site", "status").stdout
    west.firn.text("site", *command)
    west.s3.put_object(Bucket="lake", Key="later", Body=BODY)
    assert read(make_user(west.server, allow("s3:GetObject")).s3) == BODY


def test_a_promoted_site_keeps_its_private_key_for_the_return_of_the_master_key(make_site):
    lost, new = master_keys("lost"), master_keys("new")
    east, west = make_site("east"), make_site("west", environment=lost)
    fill(east.s3)
    east.add(west)
    east.settle()

    restart(west.server, new)
    west.firn.text("site", "promote", "--force")
    west.s3.put_object(Bucket="lake", Key="key", Body=b"later")
    restart(west.server, {"FIRN_MASTER_KEY": f"{new['FIRN_MASTER_KEY']},{lost['FIRN_MASTER_KEY']}"})
    west.settle()
    assert read(east.s3) == b"later"


@pytest.mark.faults_only
def test_a_cluster_that_lost_its_key_issues_access_keys_under_a_master_key(make_cluster):
    cluster = make_cluster().start()
    fill(cluster.nodes[0].client())
    former = make_user(cluster.nodes[0], allow("s3:GetObject"))
    cluster.stop()
    environment = {"FIRN_CLUSTER_KEY": "another-key-of-the-cluster"} | master_keys("new")
    for node in cluster.nodes:
        node.environment = environment
    cluster.start()

    assert error_code(read, former.s3) == "ServiceUnavailable"
    Firn(cluster.nodes[1]).text("key", "remove", former.access_key)
    assert error_code(read, former.s3) == "InvalidAccessKeyId"
    assert read(make_user(cluster.nodes[2], allow("s3:GetObject")).s3) == BODY
