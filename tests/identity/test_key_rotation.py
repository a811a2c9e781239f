"""A master key's name stands for one value, and leads to its successor after a rotation, at every site."""

import pytest

from harness.encrypted_versions import master_keys
from harness.encryption import set_default
from harness.firn import Firn
from harness.identities import error_code
from harness.site_following import await_problem
from harness.sites import eventually, make_site

__all__ = ["make_site"]

BODY = b"contents" * 5000


def keys(*names):
    """Random master keys, each as NAME:BASE64."""
    return master_keys(*names)["FIRN_MASTER_KEY"].split(",")


def using(*configured):
    return {"FIRN_MASTER_KEY": ",".join(configured)}


def restart(server, *configured):
    server.environment = using(*configured)
    return server.restart()


def put(s3, bucket, master_key, key="key"):
    """The error code, if any."""
    return error_code(s3.put_object, Bucket=bucket, Key=key, Body=BODY, ServerSideEncryption="aws:kms",
                      SSEKMSKeyId=master_key)


def read(s3, bucket, key="key"):
    return s3.get_object(Bucket=bucket, Key=key)["Body"].read()


@pytest.mark.parametrize("name", ["main", "team"])
def test_another_value_under_a_known_name_wraps_nothing(make_server, name):
    right = keys("main", "team", "spare")
    server = make_server(environment=using(*right)).start()
    s3 = server.client()
    for bucket in "first", "second", "third":
        s3.create_bucket(Bucket=bucket)
    assert put(s3, "first", name) is put(s3, "third", "spare") is None

    restart(server, *(keys(name)[0] if key.startswith(name) else key for key in right))
    assert put(s3, "second", name) == "ServiceUnavailable"
    assert "another name" in Firn(server).refused("kms", "rotate", "--from", "spare", "--to", name)
    eventually(lambda: f"cannot unwrap stored keys: master key {name}" in server.log_text(), 20)

    restart(server, *right)
    assert put(s3, "second", name) is None
    assert {read(s3, bucket) for bucket in ("first", "second", "third")} == {BODY}
    Firn(server).json("kms", "status")


def test_a_rotation_continues_after_a_key_that_it_cannot_unwrap(make_server):
    main, lost, new = keys("main", "lost", "new")
    server = make_server(environment=using(main, lost)).start()
    s3 = server.client()
    buckets = [f"bucket-{number}" for number in range(6)]
    for bucket in buckets:
        s3.create_bucket(Bucket=bucket)
        assert put(s3, bucket, "main") is put(s3, bucket, "lost", "other") is None

    restart(server, new, main)
    assert "master key lost" in Firn(server).refused("kms", "rotate", "--to", "new")
    restart(server, new)
    assert {read(s3, bucket) for bucket in buckets} == {BODY}


@pytest.mark.parametrize("old", ["main", "team"])
def test_a_rotated_name_leads_to_its_successor_at_both_sites(make_site, old):
    east, west = sites = [make_site(name, environment=master_keys("main", "team")) for name in ("east", "west")]
    for bucket in "early", "between":
        east.s3.create_bucket(Bucket=bucket)
    set_default(east.s3, "early", old)
    east.add(west)
    east.settle()

    remaining = {}
    for site in west, east:
        configured = keys("new") + site.server.environment["FIRN_MASTER_KEY"].split(",")
        remaining[site] = [key for key in configured if not key.startswith(old)]
        restart(site.server, *configured)
        site.firn.json("kms", "rotate", "--from", old)
        assert put(east.s3, "between", old) is None
        east.settle()
    for site in sites:
        restart(site.server, *remaining[site])
        site.firn.json("kms", "status")
        assert read(site.s3, "between") == BODY

    east.settle()
    east.firn.json("site", "switchover", "west")
    west.s3.put_object(Bucket="early", Key="key", Body=BODY)
    west.settle()
    assert read(east.s3, "early") == BODY
    assert put(west.s3, "early", "invented") == "KMS.NotFoundException"


def test_a_replica_fetches_a_bucket_key_again_but_never_under_a_wrong_value(make_site):
    main, team = keys("main", "team")
    east, west = make_site("east", environment=master_keys("team")), make_site("west", environment=using(main, team))
    for bucket in "first", "second":
        east.s3.create_bucket(Bucket=bucket)
    east.add(west)
    assert put(east.s3, "first", "team") is None
    east.settle()

    restart(west.server, main, *keys("team"))
    assert put(east.s3, "second", "team") is None
    await_problem(west, "second", "cannot store a bucket key")

    restart(west.server, main)
    west.firn.json("site", "resync", "--bucket", "first", "--wait")
    east.settle()
    assert read(west.s3, "first") == read(west.s3, "second") == BODY
    west.firn.json("kms", "status")
