"""The real mc against Firn: server information, tiers, replication, and the provisioning of a new installation."""

import json
import re

import pytest

from harness import encryption, events, sites, tiers
from harness.bucket_replication import current_objects, versioned_bucket
from harness.identities import Identity, allow, anonymous, document, error_code
from harness.minio_admin import Mc
from harness.sites import eventually

pytestmark = pytest.mark.engines
make_tier, make_site, make_webhook = tiers.make_tier, sites.make_site, events.make_webhook
SUPPORTED = "--replicate delete-marker,existing-objects"


def test_mc_shows_a_machine_and_a_buckets_usage(make_server, tmp_path):
    server = make_server().start()
    mc, s3 = Mc(server, tmp_path), server.client()
    lake = versioned_bucket(s3)
    for key in "aab":
        s3.put_object(Bucket=lake, Key=key, Body=bytes(1024))
    shown = mc.text("admin info it")
    for part in ("Version: Firn ", "Drives: 6/6 OK", "% (total: ", "3.0 KiB Used, 1 Bucket, 2 Objects, 3 Versions",
                 "6 drives online, 0 drives offline, EC:2"):
        assert part in shown
    usage = mc.json(f"stat it/{lake}")[0]["Usage"]
    assert (usage["size"], usage["objectsCount"], usage["versionsCount"]) == (3072, 2, 3)
    assert mc.json(f"du it/{lake}")[0]["size"] == 2048
    assert "is ready" in mc.text("ready it") and "status=ok" in mc.text("ping it --count 1")
    server.stop()
    server.drives[0].rename(server.drives[0].with_name("gone"))
    assert "5 drives online, 1 drive offline" in mc.alias("it", server.start()).text("admin info it")


def test_mc_shows_a_cluster_with_a_node_down(make_cluster, tmp_path):
    cluster = make_cluster().start()
    mc = Mc(cluster.nodes[0], tmp_path)
    eventually(lambda: "8 drives online, 0 drives offline" in mc.text("admin info it"))
    assert mc.text("admin info it").count("Version: Firn ") == 4
    assert mc.text("ping it --distributed --count 1").count("status=ok") == 4
    cluster.nodes[2].kill()
    eventually(lambda: "1 node offline, 6 drives online, 2 drives offline" in mc.text("admin info it"))
    assert f":{cluster.nodes[2].port}\n   Uptime: offline\n   Drives: 0/2" in mc.text("admin info it --offline")


@pytest.mark.parametrize(("kind", "store"), [("minio", "minio"), ("s3", "firn")])
def test_mc_moves_an_object_to_a_tier_and_restores_it(make_server, make_tier, tmp_path, kind, store):
    server, tier = make_server(flags=["--lifecycle-day", "2s"]).start(), make_tier(store)
    mc, body = Mc(server, tmp_path), "cold bytes " * 20_000
    keys = f"--access-key {tier.remote.access_key} --secret-key {tier.remote.secret_key}"
    add = f"ilm tier add {kind} it COLD --endpoint {tier.remote.endpoint} --bucket cold --prefix lake/"
    mc.text(f"{add} {keys}")
    mc.text(f"ilm tier update it COLD {keys}")
    mc.text("ilm tier check it COLD")
    assert tier.remote.endpoint in mc.text("ilm tier ls it")
    assert tier.remote.secret_key not in mc.text("ilm tier ls it --json")
    mc.text("mb it/lake")
    mc.text("pipe it/lake/old", stdin=body)
    mc.text("ilm rule add it/lake --transition-days 1 --transition-tier COLD")
    assert "COLD" in mc.text("ilm rule ls it/lake")
    tiers.await_tiered(server, "lake", 1)
    assert tier.objects() and mc.text("cat it/lake/old") == body
    assert mc.json("ilm tier info it")[0]["tiers"][1]["Stats"]["totalSize"] == len(body)
    assert "215 KiB" in mc.text("ilm tier info it COLD")
    assert "Remove the rule first" in mc.refused("ilm tier rm it COLD")
    mc.text("ilm restore it/lake/old --days 3000")
    tier.stop()
    assert mc.text("cat it/lake/old") == body
    mc.refused("ilm tier check it COLD")
    tier.start()
    mc.text(f"{add.replace('COLD', 'SPARE')} {keys}")
    mc.text("ilm tier rm it SPARE")
    assert "SPARE" not in mc.text("ilm tier ls it")


def await_status(mc, bucket, pattern):
    eventually(lambda: re.search(pattern, mc.text(f"replicate status it/{bucket}"), re.DOTALL))


@pytest.mark.parametrize("store", ["minio", "firn"])
def test_mc_replicates_a_bucket(make_server, make_tier, tmp_path, store):
    server, remote = make_server().start(), make_tier(store, versioned=True)
    mc, s3 = Mc(server, tmp_path).alias("other", remote.remote), server.client()
    lake = versioned_bucket(s3)
    s3.put_object(Bucket=lake, Key="before", Body=b"1")
    add = f"replicate add it/{lake} --remote-bucket other/cold --id first --priority 1"
    assert SUPPORTED in mc.refused(add) and "asynchronous" in mc.refused(f"{add} {SUPPORTED} --sync")
    mc.text(f"{add} {SUPPORTED}")
    s3.put_object(Bucket=lake, Key="after", Body=b"2")
    eventually(lambda: current_objects(remote.s3, "cold") == current_objects(s3, lake))
    assert f"{remote.remote.host}:{remote.remote.port}/cold" in mc.text(f"replicate ls it/{lake}")
    await_status(mc, lake, r"Queued: +\S+ 0 objects.*Link: +\S+ online")

    arn = mc.json(f"replicate ls it/{lake}")[0]["rule"]["Destination"]["Bucket"]
    lost = remote.s3.head_object(Bucket="cold", Key="before")["VersionId"]
    remote.s3.delete_object(Bucket="cold", Key="before", VersionId=lost)
    mc.text(f"replicate resync start it/{lake} --remote-bucket {arn}")
    eventually(lambda: "Completed" in mc.text(f"replicate resync status it/{lake}"))
    assert current_objects(remote.s3, "cold") == current_objects(s3, lake)
    assert mc.json(f"replicate backlog it/{lake}") == []
    mc.text(f"replicate update it/{lake} --id first --remote-bucket other/cold --bandwidth 5M")
    assert mc.json(f"replicate status it/{lake}")[0]["remoteTargets"][0]["bandwidthlimit"] == 5_000_000
    mc.text(f"replicate import it/{lake}", stdin=mc.text(f"replicate export it/{lake}"))

    second = versioned_bucket(remote.s3)
    mc.text(f"replicate add it/{lake} --remote-bucket other/{second} --id second --priority 2 {SUPPORTED}")
    mc.text(f"replicate rm it/{lake} --id second")
    assert len(mc.json(f"replicate status it/{lake}")[0]["remoteTargets"]) == 1
    remote.stop()
    s3.put_object(Bucket=lake, Key="waits", Body=b"3")
    await_status(mc, lake, r"Queued: +\S+ [1-9].*Link: +\S+ offline")
    mc.text(f"replicate rm it/{lake} --all --force")
    assert "not set" in mc.refused(f"replicate ls it/{lake}")


def test_mc_adds_sites(make_site, tmp_path):
    east, west, north = map(make_site, ("east", "west", "north"))
    mc = Mc(east.server, tmp_path).alias("east", east.server).alias("west", west.server).alias("north", north.server)
    mc.text("mb east/lake")
    assert "not enabled" in mc.text("admin replicate status east")
    assert "one writer" in mc.text("admin replicate add east west")
    assert "home site, east" in mc.refused("admin replicate add west east north")
    assert "Added north." in mc.text("admin replicate add east west north")
    mc.text("pipe east/lake/key", stdin="text")
    east.settle()
    assert mc.text("cat north/lake/key") == "text" and "permissions" in mc.refused("pipe west/lake/key")
    assert all(site.url in mc.text("admin replicate info east") for site in (east, west, north))
    eventually(lambda: "1/1 Buckets in sync" in mc.text("admin replicate status west"))
    north.server.kill()
    shown = mc.text("admin replicate status east")
    assert "0/1 Buckets in sync" in shown and "offline" in shown


def test_mc_sets_events_and_encryption(make_server, make_webhook, tmp_path):
    server, webhook = make_server(environment=encryption.master_keys("main")).start(), make_webhook()
    mc, arn = Mc(server, tmp_path), events.add_target(server, "hook", "--url", webhook.url)["arn"]
    mc.text("mb it/lake")
    mc.text(f"event add it/lake {arn} --event put,delete")
    mc.text("encrypt set sse-kms main it/lake")
    assert arn in mc.text("event ls it/lake") and "main" in mc.text("encrypt info it/lake")
    mc.text("pipe it/lake/key", stdin="text")
    eventually(webhook.events)
    assert server.client().head_object(Bucket="lake", Key="key")["ServerSideEncryption"] == "aws:kms"
    for words in ("event rm it/lake --force", "encrypt set sse-s3 it/lake", "encrypt clear it/lake"):
        mc.text(words)
    assert arn not in mc.text("event ls it/lake")


def provision(mc, server):
    """Creates whatever is missing, with the commands of the post-install job of MinIO's Helm chart."""
    def exists(words):
        return mc.run(words).returncode == 0

    mc.text(f"alias set store {server.endpoint} {server.access_key} {server.secret_key}")
    created = []
    for bucket, flags, versioning, access in (("public", "", "enable", "download"), ("scratch", "", "suspend", "none"),
                                              ("inbox", "", None, "upload"), ("open", "", None, "public"),
                                              ("locked", "--with-lock", None, "none")):
        if not exists(f"stat store/{bucket}"):
            created.append(mc.text(f"mb {flags} store/{bucket}"))
        elif bucket == "scratch":
            mc.text(f"rm -r --force store/{bucket}")
        if versioning:
            mc.text(f"version {versioning} store/{bucket}")
        mc.text(f"anonymous set {access} store/{bucket}")
    if not exists("admin policy info store writer"):
        created.append("writer")
    mc.text("admin policy create store writer writer.json")
    for user, policy in (("console", "consoleAdmin"), ("loader", "writer")):
        if not exists(f"admin user info store {user}"):
            created.append(mc.text("admin user add store", stdin=f"{user}\n{user}-secret\n"))
        mc.text(f"admin policy attach store {policy} --user={user}")
    if not exists("admin user svcacct info store nightly"):
        created.append(mc.text("admin user svcacct add --access-key nightly --secret-key nightly-secret "
                               "--policy reader.json store loader"))
    return len(created)


def test_provisioning_with_mc_can_be_repeated(make_server, tmp_path):
    server = make_server().start()
    mc, s3, objects = Mc(server, tmp_path), server.client(), "arn:aws:s3:::*/*"
    (tmp_path / "writer.json").write_text(document(allow(["s3:PutObject", "s3:GetObject"], objects)))
    (tmp_path / "reader.json").write_text(document(allow("s3:GetObject", objects)))
    assert provision(mc, server) == 9
    loader, nightly = (Identity(server, name, f"{name}-secret") for name in ("loader", "nightly"))
    for bucket in ("public", "scratch", "locked"):
        loader.s3.put_object(Bucket=bucket, Key="key", Body=b"x")
    assert provision(mc, server) == 0
    assert current_objects(s3, "scratch") == {}
    assert s3.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"]["ObjectLockEnabled"]
    assert [error_code(anonymous(server).s3.get_object, Bucket=name, Key="key") for name in ("public", "locked")] == [
        None, "AccessDenied"]
    assert nightly.s3.get_object(Bucket="locked", Key="key")["Body"].read() == b"x"
    assert error_code(nightly.s3.put_object, Bucket="locked", Key="key", Body=b"y") == "AccessDenied"
    assert "s3:PutObject" in json.dumps(json.loads(mc.text("admin user policy store loader")))
