"""`firn tier add`, `list`, `check` and `remove`, with a second Firn or MinIO as the remote store."""

import json
import shutil
import urllib.parse
import uuid

import pytest

from harness import tiers
from harness.certificates import Authority
from harness.firn import Firn
from harness.server import FirnServer, free_port
from harness.tier_proxy import TierProxy, s3_error

make_tier = tiers.make_tier


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    root = tmp_path_factory.mktemp("tier-admin")
    local = FirnServer(root / "local", flags=["--lifecycle-day", "1", "--tier-delete-after", "1", "--body-cache", "0",
                                              "--tier-sweep-period", "1"])
    remote = FirnServer(root / "remote", credentials=tiers.CREDENTIALS)
    try:
        yield local.start(), remote.start()
    finally:
        local.kill()
        remote.kill()
        shutil.rmtree(root)


@pytest.fixture
def local(servers):
    return servers[0]


@pytest.fixture
def tier(servers):
    """Not added yet."""
    unique = uuid.uuid4().hex[:10]
    return tiers.Tier(servers[1], f"T{unique.upper()}", f"cold-{unique}")


@pytest.fixture
def proxy(tier):
    with TierProxy(tier.remote) as made:
        yield made


def listed(local, tier):
    return next((row for row in Firn(local).json("tier", "list")["tiers"] if row["name"] == tier.name), None)


def rejection(local, tier, *flags, name=None, url=None, bucket=None, **environment):
    """The message of a `tier add` that fails and changes nothing."""
    firn, before = tier.firn(local), Firn(local).json("tier", "list")["tiers"]
    firn.environment |= environment
    done = firn.run("tier", "add", name or tier.name, "--url", url or tier.remote.endpoint,
                    "--bucket", bucket or tier.bucket, *flags)
    assert done.returncode in (1, 2), done
    assert [row["name"] for row in Firn(local).json("tier", "list")["tiers"]] == [row["name"] for row in before]
    return done.stderr


def move_one(local, tier, body):
    s3 = local.client()
    bucket = f"from-{tier.bucket}"
    s3.create_bucket(Bucket=bucket)
    s3.put_object(Bucket=bucket, Key="k", Body=body)
    s3.put_bucket_lifecycle_configuration(Bucket=bucket,
                                          LifecycleConfiguration={"Rules": [tiers.transition_rule(tier.name)]})
    tiers.await_tiered(local, bucket, 1)
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == body
    return bucket


def test_a_tier_is_added_checked_and_removed_and_its_secret_is_never_shown(local, tier):
    firn = tier.add(local, "--prefix", "a/b", "--region", "eu-west-1").firn(local)
    row = listed(local, tier)
    assert (row["prefix"], row["region"], row["upload_checksum"], row["objects"]) == ("a/b/", "eu-west-1", "CRC32C", 0)
    shown = firn.text("tier", "list") + firn.text("tier", "check", tier.name) + json.dumps(row) + local.log_text()
    assert f"{tier.remote.endpoint}/{tier.bucket}/a/b/" in shown and tier.remote.secret_key not in shown
    assert tier.versions() == []
    firn.text("tier", "remove", tier.name)
    assert listed(local, tier) is None
    for command in ("check", "remove", "recover"):
        assert "no tier" in firn.refused("tier", command, tier.name)


def test_bad_input_is_rejected(local, tier):
    assert "upper-case" in rejection(local, tier, name="cold")
    assert "local drives" in rejection(local, tier, name="STANDARD")
    assert "http://" in rejection(local, tier, url="127.0.0.1:9000")
    assert "path" in rejection(local, tier, url=f"{tier.remote.endpoint}/{tier.bucket}")
    assert "bucket's name" in rejection(local, tier, bucket="a/b")
    assert "prefix" in rejection(local, tier, "--prefix", "a/../b")
    assert "archive class" in rejection(local, tier, "--storage-class", "DEEP_ARCHIVE")
    assert "FIRN_REMOTE_SECRET_KEY" in rejection(local, tier, FIRN_REMOTE_SECRET_KEY="")
    for body in (b"", b"[]", b'{"url": 1}'):
        assert local.wire().put("/firn/admin/v1/tiers/COLD", body=body).status == 400


def test_a_store_that_cannot_be_used_is_rejected_with_the_reason(local, tier):
    assert "SignatureDoesNotMatch" in rejection(local, tier, FIRN_REMOTE_SECRET_KEY="another secret")
    assert "NoSuchBucket" in rejection(local, tier, bucket="absent")
    assert "cannot connect" in rejection(local, tier, url=f"http://127.0.0.1:{free_port()}")


def test_a_tier_cannot_be_this_installation(local):
    own = tiers.Tier(local, "OWN", "own-bucket")
    with TierProxy(local) as other_address:
        assert "this installation" in rejection(local, own, url=other_address.url)
    assert own.versions() == []


def test_replace_changes_the_credentials_but_not_the_location(local, make_tier, tmp_path):
    tier = make_tier(name="ROTATED").add(local)
    bucket = move_one(local, tier, b"data")
    tier.stop()
    tier.remote.secret_key = "the-next-secret-key"
    tier.start()
    assert local.wire().get(f"/{bucket}/k").status == 503
    assert "SignatureDoesNotMatch" in Firn(local).refused("tier", "check", tier.name)
    assert "--replace" in rejection(local, tier)
    assert "cannot change" in rejection(local, tier, "--replace", "--prefix", "elsewhere")
    file = tmp_path / "credentials"
    file.write_text(f"FIRN_REMOTE_ACCESS_KEY={tier.remote.access_key}\nFIRN_REMOTE_SECRET_KEY={tier.remote.secret_key}\n")
    Firn(local).text("tier", "add", tier.name, "--url", tier.remote.endpoint, "--bucket", tier.bucket, "--replace",
                     "--credentials-file", file)
    for _ in range(4):  # Each connection may reach another thread.
        assert local.wire().get(f"/{bucket}/k").body == b"data"


def test_a_tier_with_a_rule_or_with_objects_cannot_be_removed(local, tier):
    bucket = move_one(local, tier.add(local), b"data")
    assert bucket in Firn(local).refused("tier", "remove", tier.name)
    local.client().delete_bucket_lifecycle(Bucket=bucket)
    assert "object" in Firn(local).refused("tier", "remove", tier.name)
    assert listed(local, tier)["referenced_bytes"] == 4
    assert local.wire().get(f"/{bucket}/k").body == b"data"


def test_a_store_that_ignores_crc32c_gets_md5_and_one_that_ignores_both_is_rejected(local, tier, proxy, rng):
    proxy.script = lambda request: request.method == "PUT" and proxy.store_unverified(request)
    assert "wrong Content-MD5" in rejection(local, tier, url=proxy.url)
    proxy.script = lambda request: "x-amz-trailer" in request.headers and proxy.store_unverified(request)
    tier.add(local, url=proxy.url)
    assert listed(local, tier)["upload_checksum"] == "MD5" and tier.versions() == []
    move_one(local, tier, rng.randbytes(2_000_000))


@pytest.mark.parametrize("fault", ["damaged on the way", "acknowledged but not stored"])
def test_a_failed_upload_is_noticed_and_repeated(local, tier, proxy, rng, fault):
    tier.add(local, url=proxy.url)
    uploads = []

    def fail_once(request):
        if request.method != "PUT" or tiers.is_mark(request.path):
            return None
        uploads.append(request.path)
        if len(uploads) > 1:
            return None
        request.body = request.body[:500] + bytes([request.body[500] ^ 1]) + request.body[501:]
        return s3_error(200, "") if fault == "acknowledged but not stored" else None

    proxy.script = fail_once
    move_one(local, tier, rng.randbytes(100_000))
    assert len(uploads) == 2


def test_a_bucket_that_archives_or_keeps_its_objects_is_rejected(local, tier, proxy):
    proxy.script = lambda request: "range" in request.headers and s3_error(403, "InvalidObjectState")
    assert "archive class" in rejection(local, tier, url=proxy.url)
    assert tier.versions() == []
    proxy.script = lambda request: request.method == "DELETE" and s3_error(403, "AccessDenied")
    assert "Cannot delete" in rejection(local, tier, url=proxy.url)


def test_a_store_without_version_listings_is_accepted(local, tier, proxy):
    proxy.script = lambda request: "versions" in request.target and s3_error(501, "NotImplemented")
    tier.add(local, url=proxy.url)
    assert tier.versions() == []


@pytest.mark.parametrize("kind", ["firn", pytest.param("minio", marks=pytest.mark.engines)])
def test_a_sweep_reads_all_pages_and_deletes_only_its_own_keys_with_all_their_versions(local, make_tier, kind):
    tier = make_tier(kind, name=f"SWEPT_{kind.upper()}", versioned=True)

    def in_short_pages(request):
        query = urllib.parse.parse_qsl(urllib.parse.urlsplit(request.target).query, keep_blank_values=True)
        return ("versions", "") in query and proxy.wire.get(request.path, query=[*query, ("max-keys", "3")])

    with TierProxy(tier.remote) as proxy:
        proxy.script = in_short_pages
        move_one(local, tier.add(local, url=proxy.url), b"data")
        [used] = tier.objects()
        folder = used.rpartition("/")[0]
        orphans = [f"{folder}/00{number:030x}" for number in range(4)]
        foreign = [f"{folder}/{number}-notes" for number in ("0", "00", "000", "0000")] + [orphans[0] + ".copy"]
        foreign.append(orphans[0].replace(tier.name, "OTHER"))
        for key in foreign + orphans + orphans[:1] * 4:
            tier.s3.put_object(Bucket=tier.bucket, Key=key, Body=b"x")
        tier.s3.delete_object(Bucket=tier.bucket, Key=orphans[1])
        tiers.wait_until(lambda: sorted(key for key, _ in tier.versions()) == sorted([used, *foreign]))


def test_a_tier_over_tls_needs_a_trusted_certificate(local, make_tier, tmp_path, rng):
    authority = Authority(tmp_path / "authority")
    certificate, key = authority.issue("tier")
    tier = make_tier(name="SECURE", versioned=True, scheme="https", ca_file=authority.file,
                     flags=["--tls-cert", str(certificate), "--tls-key", str(key)])
    assert "certificate" in rejection(local, tier)
    assert "certificate" in rejection(local, tier, "--tier-ca-file", Authority(tmp_path / "other").file)
    tier.add(local, "--tier-ca-file", authority.file)
    assert tier.versions() == []
    move_one(local, tier, rng.randbytes(5_000_000))


@pytest.mark.engines
@pytest.mark.parametrize("versioned", [False, True])
def test_minio_verifies_crc32c_and_keeps_nothing_of_a_probe(local, make_tier, versioned):
    tier = make_tier("minio", name=f"MINIO_{versioned:d}", versioned=versioned)
    assert "SignatureDoesNotMatch" in rejection(local, tier, FIRN_REMOTE_SECRET_KEY="another secret")
    tier.add(local).firn(local).text("tier", "check", tier.name)
    assert listed(local, tier)["upload_checksum"] == "CRC32C"
    assert tier.versions() == []
