"""`firn tier add --replace` with another URL."""

import threading

from s3.test_restore_again import restore_and_start

from harness import tiers
from harness.firn import Firn
from harness.tier_proxy import TierProxy

make_tier = tiers.make_tier
MIB = 1 << 20


def start(make_server):
    server = make_server(flags=["--lifecycle-day", "1", "--body-cache", "0"]).start()
    server.client().create_bucket(Bucket="lake")
    return server


def transition(server, tier):
    server.client().put_bucket_lifecycle_configuration(
        Bucket="lake", LifecycleConfiguration={"Rules": [tiers.transition_rule(tier.name)]})


def replace(server, tier):
    return tier.firn(server).run("tier", "add", tier.name, "--url", tier.remote.endpoint, "--bucket", tier.bucket,
                                 "--replace")


def test_a_tier_follows_its_objects_to_another_url(make_server, make_tier, rng):
    server, old, new = start(make_server), make_tier(), make_tier(versioned=True)
    s3, bodies = server.client(), {key: rng.randbytes(MIB + 1) for key in ("a", "b", "deleted")}
    transition(server, old.add(server))
    s3.put_object(Bucket="lake", Key="deleted", Body=bodies.pop("deleted"))
    tiers.await_tiered(server, "lake", 1)
    (unreferenced,) = old.objects()
    for key, body in bodies.items():
        s3.put_object(Bucket="lake", Key=key, Body=body)
    tiers.await_tiered(server, "lake", 3)
    s3.delete_object(Bucket="lake", Key="deleted")
    stored = {key: old.s3.get_object(Bucket=old.bucket, Key=key)["Body"].read() for key in old.objects()}
    old.stop()
    assert "2 of the 2 objects" in replace(server, new).stderr

    # Neither an object that waits for deletion, nor an orphan, nor a noncurrent version counts.
    late = next(key for key in stored if key != unreferenced)
    for key, body in (stored | {late[:-8] + "0" * 8: b"orphan"}).items():
        new.s3.put_object(Bucket=new.bucket, Key=key, Body=body)
    marker = new.s3.delete_object(Bucket=new.bucket, Key=late)["VersionId"]
    assert "1 of the 2 objects" in replace(server, new).stderr
    assert Firn(server).json("tier", "list")["tiers"][0]["url"] == old.remote.endpoint

    new.s3.delete_object(Bucket=new.bucket, Key=late, VersionId=marker)
    assert replace(server, new).returncode == 0
    assert {key: s3.get_object(Bucket="lake", Key=key)["Body"].read() for key in bodies} == bodies


def test_an_upload_to_the_old_url_is_not_committed_after_the_change(make_server, make_tier, rng):
    server, old, new, body = start(make_server), make_tier(), make_tier(), rng.randbytes(MIB + 1)
    reached, released = threading.Event(), threading.Event()

    def hold(request):
        if request.method == "PUT":
            reached.set()
            released.wait(60)

    with TierProxy(old.remote) as proxy:
        transition(server, old.add(server, url=proxy.url))
        proxy.script = hold
        server.client().put_object(Bucket="lake", Key="k", Body=body)
        assert reached.wait(60)
        changed = replace(server, new)
        released.set()
        assert changed.returncode == 0, changed
        tiers.await_tiered(server, "lake", 1)
    assert server.client().get_object(Bucket="lake", Key="k")["Body"].read() == body


def test_a_restored_tier_moves_before_its_recovery(make_server, make_tier, tmp_path, rng):
    server, old, new, body = start(make_server), make_tier(), make_tier(), rng.randbytes(MIB + 1)
    old.add(server)
    server.client().put_object(Bucket="lake", Key="k", Body=body)
    Firn(server).text("metadata", "backup", tmp_path / "backup")
    transition(server, old)
    tiers.await_tiered(server, "lake", 1)
    restore_and_start(server, tmp_path / "backup")
    assert "none of its objects" in replace(server, new).stderr

    for key in old.objects():
        new.s3.put_object(Bucket=new.bucket, Key=key, Body=old.s3.get_object(Bucket=old.bucket, Key=key)["Body"].read())
    old.stop()
    assert replace(server, new).returncode == 0
    Firn(server).json("tier", "recover", new.name)
    assert server.client().get_object(Bucket="lake", Key="k")["Body"].read() == body
