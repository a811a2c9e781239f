"""Site replication sends ciphertext unchanged, and access settings in order with the data."""

import datetime
import json
import shutil
import types

import pytest
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from harness import identities, site_following
from harness.encrypted_versions import (
    CUSTOMER_KEY,
    FLAGS,
    MARK,
    MIB,
    MODES,
    EncryptedObjects,
    found_on_drives,
    marked,
    master_keys,
    only_default,
)
from harness.encryption import set_default
from harness.identities import allow, anonymous, deny, document, error_code
from harness.returned import await_returned, fail_over
from harness.site_calls import CallFailed, SiteClient, decode, mac
from harness.site_following import await_problem, counter
from harness.site_proxy import DROP, SiteProxy
from harness.sites import Site, eventually, make_site

__all__ = ["make_site"]

FAILURES = "firn_site_replication_failures_total"
CONTROL = b"plaintext-of-a-plain-object"


class RecordingProxy(SiteProxy):
    """Keeps the bodies of all responses."""

    def __init__(self, target):
        super().__init__(target)
        self.responses = []

    def _copy(self, source, sink, length, call):
        self.responses.append(body := bytearray())
        recorder = types.SimpleNamespace(sendall=lambda piece: (body.extend(piece), sink.sendall(piece)))
        return super()._copy(source, recorder, length, call)

    def saw(self, *needles):
        return {needle for needle in needles for body in list(self.responses) if needle in bytes(body)}


@pytest.fixture
def record():
    proxies = []

    def start(site):
        proxies.append(RecordingProxy(site.server.endpoint))
        site.url = proxies[-1].url
        return proxies[-1]

    yield start
    for proxy in proxies:
        proxy.close()


@pytest.fixture
def keyed_site(make_site):
    def make(name, *keys):
        return make_site(name, flags=[*FLAGS, "--metrics-public"], environment=master_keys(*keys) if keys else {})

    return make


def objects_at(site, rng, bucket="data", **options):
    site.s3.create_bucket(Bucket=bucket, **options)
    return EncryptedObjects(site.s3, bucket, rng)


def expect_verified(site):
    result = site.firn.json("site", "verify", "--deep")
    assert result["complete"]
    assert all(not row["differences"] and not row["unhashed_versions"] for row in result["replicas"])
    return sum(row["hashed_bytes"] for row in result["replicas"])


@pytest.mark.faults
def test_each_mode_is_readable_at_a_replica_with_other_master_keys(keyed_site, record, rng, full):
    east, west = keyed_site("east", "east", "team"), keyed_site("west", "west")
    link = record(east)
    objects = objects_at(east, rng)
    for mode in MODES:
        objects.put_each_shape(mode, "scanned-", parts=full)
    east.add(west)
    east.settle()
    for mode in MODES:
        objects.put_each_shape(mode, "logged-")
    if full:  # Only its ciphertext is long enough to travel in pieces.
        objects.put("sse-s3", "in-pieces", 32 * MIB - 1000)
    renamed = objects.put("sse-kms", "before-rename", 300_000)
    assert site_following.rename(east, "data", renamed, "sse-kms/renamed").status == 200
    objects.remember("sse-kms/renamed", objects.bodies.pop(renamed))
    east.s3.put_object(Bucket="data", Key="plain", Body=marked(rng, 300_000, CONTROL))
    east.settle()

    assert expect_verified(west) > sum(map(len, objects.bodies.values())) + 300_000
    assert link.calls["bucket-key"] == 2
    needles = MARK, CUSTOMER_KEY.encode(), CONTROL
    assert link.saw(*needles) == found_on_drives(west.server, *needles) == {CONTROL}
    east.server.kill()
    west.server.restart()
    objects.expect_readable(west.s3)
    assert error_code(west.s3.get_object, Bucket="data", Key="sse-c/logged-100") == "InvalidRequest"


@pytest.mark.faults_only
def test_encryption_continues_after_a_switchover_and_a_resync_shares_ciphertext(keyed_site, rng):
    east, west = keyed_site("east", "east", "team"), keyed_site("west", "west", "team")
    east.add(west)
    objects = objects_at(east, rng)
    set_default(east.s3, "data")
    sources = [objects.put(mode, "from-east", 400_000) for mode in MODES]
    east.settle()
    east.firn.json("site", "switchover", "west")

    objects.s3 = west.s3
    for mode, source in zip(MODES, sources, strict=True):
        objects.put(mode, "from-west", 400_000)
        objects.put_parts(mode, "range", (source, 70_000, 300_000))
    west.s3.put_object(Bucket="data", Key="by-default", Body=MARK)
    objects.remember("by-default", MARK)
    west.settle()
    received = counter(east, site_following.RECEIVED)
    east.firn.json("site", "resync", "--bucket", "data")
    eventually(lambda: "resync finished" in east.server.log_text(), explain=east.status)
    assert counter(east, site_following.RECEIVED) - received < 300_000
    west.settle()
    expect_verified(east)
    west.server.kill()
    objects.expect_readable(east.s3)


@pytest.mark.faults_only
def test_a_cluster_with_several_groups_keeps_keys_and_policies_across_a_leader_change(keyed_site, make_cluster, rng):
    cluster, environment = make_cluster(flags=[*FLAGS, "--metadata-groups", "2"]), master_keys("west")
    for node in cluster.nodes:
        node.environment |= environment
    leader = cluster.start().leader()
    entry, other = [node for node in cluster.nodes if node is not leader][:2]
    east = keyed_site("east", "east", "team")
    east.add(Site("west", entry))
    buckets = [objects_at(east, rng, f"data-{number}") for number in range(2)]
    for objects in buckets:
        public = allow("s3:GetObject", f"arn:aws:s3:::{objects.bucket}/sse-s3/*", Principal="*")
        east.s3.put_bucket_policy(Bucket=objects.bucket, Policy=document(public))
        objects.put("sse-s3", "before", 300_000)
    east.settle()
    leader.kill()
    for objects in buckets:
        for mode in MODES:
            objects.put(mode, "after", 300_000)
    east.settle()

    east.server.kill()
    for objects in buckets:
        objects.expect_readable(other.client(retries=5))
        assert error_code(anonymous(other).s3.head_object, **objects.at("sse-s3/after")) is None


def test_a_replica_without_a_master_key_stalls_only_the_buckets_that_need_one(keyed_site, rng):
    east, west = keyed_site("east", "east"), keyed_site("west")
    east.add(west)
    managed, customer = objects_at(east, rng, "managed"), objects_at(east, rng, "customer")
    east.settle()
    key = managed.put("sse-s3", "key", 100)
    customer.put("sse-c", "key", 300_000)

    await_problem(west, "managed", "site west has no master key")
    assert error_code(west.s3.head_object, Bucket="managed", Key=key) == "404"
    east.settle(bucket="customer")
    customer.expect_readable(west.s3)

    west.server.environment = master_keys("west")
    west.server.restart()
    east.settle()
    managed.expect_readable(west.s3)


def test_replication_and_repair_work_without_the_master_key_of_the_objects(keyed_site, rng):
    east, west = keyed_site("east", "east", "team"), keyed_site("west", "west", "team")
    east.add(west)
    objects = objects_at(east, rng)
    objects.put("sse-kms", "first", 100)
    east.settle()
    west.server.kill()
    objects.put_each_shape("sse-kms", parts=False)

    environments = [site.server.environment for site in (east, west)]
    east.server.kill()
    for site in east, west:
        site.server.environment = only_default(site.server.environment)
        site.server.start()
        assert error_code(site.s3.get_object, Bucket="data", Key="sse-kms/first") is not None
    east.settle()
    assert west.server.stop() == 0
    shutil.rmtree(west.server.drives[5])
    west.server.drives[5].mkdir()
    west.server.start().wait_until_whole()
    expect_verified(west)

    east.server.kill()
    west.server.environment = environments[1]
    west.server.restart()
    objects.expect_readable(west.s3)


def bucket_key_of(client, bucket):
    """The id of the key that the bucket's only version refers to."""
    (fed,) = decode(client.call("versions", bucket))[1]
    record = decode(decode(decode(fed)[1][0])[2][0])
    return decode(record[14][0])[1][0]


def open_key(client, key_id, sealed):
    return AESGCM(mac(client.key, b"firn bucket keys v1")).decrypt(sealed[:12], sealed[12:], key_id.hex().encode())


def test_a_site_receives_only_the_keys_of_its_buckets_and_never_in_the_clear(keyed_site, record, rng):
    east, west, north = keyed_site("east", "east"), keyed_site("west"), keyed_site("north")
    link = record(east)
    for name in "shared", "secret":
        objects_at(east, rng, name).put("sse-s3", "key", 100)
    east.add(west, "--bucket", "shared")
    east.add(north)
    for site, bucket in (west, "shared"), (north, "secret"):
        await_problem(site, bucket, "no master key")
    assert link.calls["bucket-key"] == 0
    limited, full = SiteClient(west, east), SiteClient(north, east)
    (shared, _), (secret, _) = limited.bucket("shared"), full.bucket("secret")

    for bucket in shared, secret:
        with pytest.raises(CallFailed, match="access_denied"):
            limited.call("bucket-key", bucket, bucket_key_of(full, secret))
    key_id = bucket_key_of(limited, shared)
    sealed = {decode(limited.call("bucket-key", shared, key_id))[1][0] for _ in range(2)}
    (key,) = {open_key(limited, key_id, each) for each in sealed}
    assert (len(sealed), len(key)) == (2, 32)

    west.server.environment = master_keys("west")
    west.server.restart()
    east.settle(west, "shared")
    assert link.calls["bucket-key"] == 1
    needles = key, key.hex().encode()
    assert link.saw(*needles) | found_on_drives(west.server, *needles) == set()


def test_access_settings_reach_the_replica_before_the_data_that_they_protect(keyed_site, record):
    east, west = keyed_site("east", "east"), keyed_site("west", "west")
    link = record(east)
    east.add(west)
    east.s3.create_bucket(Bucket="data", ObjectOwnership="ObjectWriter")
    public = allow("s3:GetObject", "arn:aws:s3:::data/open/*", Principal="*")
    east.s3.put_bucket_policy(Bucket="data", Policy=document(public))
    for key in "open/first", "by-acl":
        east.s3.put_object(Bucket="data", Key=key, Body=b"public", ACL="public-read" if key == "by-acl" else "private")
    east.settle()
    stranger = anonymous(west.server).s3
    for key in "open/first", "by-acl":
        assert stranger.get_object(Bucket="data", Key=key)["Body"].read() == b"public"

    link.cut()
    closed = deny("s3:GetObject", "arn:aws:s3:::data/open/secret*", Principal="*")
    east.s3.put_bucket_policy(Bucket="data", Policy=document(public, closed))
    east.s3.put_object_acl(Bucket="data", Key="by-acl", ACL="private")
    for number in range(20):
        east.s3.put_object(Bucket="data", Key=f"open/secret-{number}", Body=b"secret")
    link.heal()

    def all_arrived():
        count = west.s3.list_objects_v2(Bucket="data", Prefix="open/secret")["KeyCount"]
        assert error_code(stranger.get_object, Bucket="data", Key="open/secret-0") == "AccessDenied"
        return count == 20

    eventually(all_arrived)
    assert error_code(stranger.get_object, Bucket="data", Key="by-acl") == "AccessDenied"
    assert json.loads(west.s3.get_bucket_policy(Bucket="data")["Policy"]) == json.loads(document(public, closed))
    expect_verified(west)


def test_data_waits_for_the_user_policy_that_protects_it(keyed_site, record):
    east, west = keyed_site("east"), keyed_site("west")
    link = record(east)
    east.add(west)
    user = identities.make_user(east.server, allow("s3:GetObject"))
    reader = user.at(west.server).s3
    east.s3.create_bucket(Bucket="data")
    east.s3.put_object(Bucket="data", Key="open", Body=b"open")
    east.settle()
    assert error_code(reader.get_object, Bucket="data", Key="open") is None

    link.hook = lambda call, _: DROP if call == "identities" else None
    closed = document(deny("s3:GetObject", "arn:aws:s3:::data/secret"))
    identities.iam(east.server).put_user_policy(UserName=user.name, PolicyName="closed", PolicyDocument=closed)
    failures = counter(west, FAILURES)
    east.s3.put_object(Bucket="data", Key="secret", Body=b"secret")

    def has_arrived():
        return error_code(west.s3.head_object, Bucket="data", Key="secret") is None

    eventually(lambda: has_arrived() or counter(west, FAILURES) >= failures + 2)
    assert not has_arrived()
    link.hook = lambda *_: None
    eventually(has_arrived)
    assert error_code(reader.get_object, Bucket="data", Key="secret") == "AccessDenied"


def test_a_bucket_of_returned_writes_is_private_and_keeps_owner_encryption_and_locks(keyed_site, rng):
    east, west = keyed_site("east", "east"), keyed_site("west", "west")
    east.add(west)
    account = identities.make_account(east.server)
    s3 = account.s3
    s3.create_bucket(Bucket="data", ObjectOwnership="ObjectWriter", ObjectLockEnabledForBucket=True, ACL="public-read")
    set_default(s3, "data")
    s3.put_bucket_policy(Bucket="data", Policy=document(allow("s3:GetObject", "arn:aws:s3:::data/*", Principal="*")))
    east.settle()
    eventually(lambda: error_code(account.at(west.server).s3.head_bucket, Bucket="data") is None)
    west.server.kill()
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    body = marked(rng, 100_000)
    version = s3.put_object(Bucket="data", Key="lost", Body=body, ACL="public-read", ObjectLockMode="COMPLIANCE",
                            ObjectLockRetainUntilDate=until)["VersionId"]
    stranger = anonymous(east.server).s3
    assert stranger.get_object(Bucket="data", Key="lost")["Body"].read() == body

    fail_over(east, west)
    east.server.start()
    returned = {"Bucket": "data-returned-1"}
    await_returned(east, "data-returned-1")
    assert error_code(stranger.get_object, **returned, Key="lost") == "AccessDenied"
    assert error_code(stranger.list_objects_v2, **returned) == "AccessDenied"
    assert error_code(s3.get_bucket_policy, **returned) == "NoSuchBucketPolicy"
    kept = s3.get_object(**returned, Key="lost")
    assert (kept["Body"].read(), kept["ServerSideEncryption"]) == (body, "AES256")
    assert s3.put_object(**returned, Key="new", Body=b"new")["ServerSideEncryption"] == "AES256"
    assert error_code(s3.delete_object, **returned, Key="lost", VersionId=version) is not None
