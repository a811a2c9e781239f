"""`firn site add`, `set` and `remove`."""

import http.server
import threading
import time

import pytest
from botocore.exceptions import ClientError

from harness import site_proxy, sites
from harness.certificates import Authority
from harness.firn import Firn
from harness.server import free_port
from harness.sites import Site, contents, eventually
from upgrade.test_feature_level import machine, restart_with  # noqa: F401

make_site, pair, proxy_for = sites.make_site, sites.pair, site_proxy.proxy_for

DELETION_RECORD_SECONDS = 60


def fill(site, bucket, body=b"rows"):
    site.s3.create_bucket(Bucket=bucket)
    site.s3.put_object(Bucket=bucket, Key="file", Body=body)


def bucket_names(site):
    return [bucket["Name"] for bucket in site.s3.list_buckets()["Buckets"]]


def site_names(site):
    return sorted(each["name"] for each in site.status()["sites"])


def rejection(site, other, *flags, code=1, **words):
    """The error of `site add`. `words` replace the name or the values of its options."""
    given = {"name": other.name, "url": other.url, "own_url": site.url, "own_name": site.name} | words
    options = [word for name, value in given.items() if name != "name" and value
               for word in ("--" + name.replace("_", "-"), value)]
    return site.admin_for(other).json("site", "add", given["name"], *options, *flags, code=code)["error"]


@pytest.fixture
def web_server():
    server = http.server.HTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler)
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}"
    server.shutdown()
    server.server_close()


def test_a_failed_check_changes_neither_site(make_site, web_server):
    east, west = make_site("east"), make_site("west")
    fill(east, "lake")
    fill(west, "lake", b"other rows")
    before = contents(west.s3, "lake")
    closed = f"http://127.0.0.1:{free_port()}"

    for access_key in (west.server.access_key, "nobody"):
        wrong = Firn(east.server, east.firn.environment | {
            "FIRN_REMOTE_ACCESS_KEY": access_key, "FIRN_REMOTE_SECRET_KEY": "not-the-secret"})
        assert "rejected the credential" in wrong.refused(*east.add_words(west))
    assert "FIRN_REMOTE_ACCESS_KEY" in east.firn.refused(*east.add_words(west), code=2)
    assert "is not a Firn server" in rejection(east, west, url=web_server)
    assert closed in rejection(east, west, url=closed)
    assert "this site itself" in rejection(east, west, url=east.url)
    assert "without a path" in rejection(east, west, url=west.url + "/lake")
    assert "the name east is in use" in rejection(east, west, name="east")
    assert "lower-case" in rejection(east, west, name="West", code=2)
    assert "give --own-url" in rejection(east, west, own_url=None)
    assert "cannot use --own-url" in rejection(east, west, own_url=closed)
    assert "leads to another Firn server" in rejection(east, west, own_url=west.url)
    assert "there is no bucket absent" in rejection(east, west, "--bucket", "absent")
    assert "bucket lake exists at" in rejection(east, west)

    assert site_names(east) == site_names(west) == []
    assert contents(west.s3, "lake") == before
    west.s3.create_bucket(Bucket="still-independent")


def test_a_pairing_replicates_present_and_future_buckets_and_stores_no_credential(make_site):
    east, west = make_site("east"), make_site("west")
    fill(east, "present")
    fill(east, "adopted")
    west.s3.create_bucket(Bucket="adopted")
    fill(west, "private")

    printed = east.admin_for(west).text("site", "add", "west", "--url", west.url, "--own-url", east.url)
    assert "This site is site-1" in printed and "travels unencrypted" in printed
    fill(east, "future")
    west.settle()
    for bucket in ("present", "adopted", "future"):
        assert contents(west.s3, bucket) == contents(east.s3, bucket) != []
    assert "private" not in bucket_names(east)
    assert [row["name"] for row in west.status()["not_replicated"]] == ["private"]
    with pytest.raises(ClientError, match="site-1"):
        west.s3.create_bucket(Bucket="elsewhere")

    east.s3.delete_object(Bucket="future", Key="file")
    east.s3.delete_bucket(Bucket="future")
    eventually(lambda: "future" not in bucket_names(west))
    secret = west.server.secret_key.encode()
    small_files = [path for path in east.server.root.rglob("*") if path.is_file() and "meta" in str(path)]
    assert small_files and secret not in east.server.log_text().encode()
    assert [path for path in small_files if secret in path.read_bytes()] == []


def test_three_sites_learn_of_each_other_and_of_changes(make_site):
    east, west, north = make_site("east"), make_site("west"), make_site("north")
    fill(east, "lake")
    fill(east, "logs")
    east.add(west)
    assert "belongs to another set" in rejection(north, west)
    assert "the name west is in use" in rejection(east, north, name="west")
    assert "already a member, as west" in rejection(east, west, name="south")
    assert "at the home site, east" in rejection(west, north)
    east.admin_for(north).json("site", "add", "north", "--url", north.url, "--bucket", "lake")

    east.settle()
    eventually(lambda: sum(each["reachable"] for site in (west, north) for each in site.status()["sites"]) == 6)
    assert bucket_names(north) == ["lake"]
    assert {(row["bucket"], row["site"]) for row in west.replicas()} == {
        ("lake", "west"), ("lake", "north"), ("logs", "west")}
    assert {row["bucket"] for row in north.replicas()} == {"lake"}

    fill(north, "own")
    fill(north, "logs", b"other rows")
    assert "takes all buckets" in west.firn.refused("site", "set", "east", "--bucket", "lake")
    west.firn.json("site", "set", "north", "--bucket", "logs", "--bandwidth", "1MiB")
    eventually(lambda: [row["state"] for row in east.replicas("north")] == ["conflict"], explain=east.status)
    eventually(lambda: [each["bytes_per_second"] for each in north.status()["sites"]].count(1 << 20))
    assert north.s3.get_object(Bucket="logs", Key="file")["Body"].read() == b"other rows"
    north.s3.delete_object(Bucket="logs", Key="file")
    east.settle(north, "logs")
    assert contents(north.s3, "logs") == contents(east.s3, "logs")

    assert "still replicates" in north.firn.refused("site", "remove", "north", "--bucket", "logs")
    north.firn.json("site", "remove", "north", "--bucket", "lake")
    north.s3.put_object(Bucket="lake", Key="mine", Body=b"")
    assert bucket_names(east) == ["lake", "logs"]


@pytest.mark.faults_only
def test_an_interrupted_pairing_can_be_repeated(make_site, proxy_for):
    east, west = make_site("east"), make_site("west")
    fill(east, "lake")
    proxy = proxy_for(west)
    proxy.admin_hook = lambda: site_proxy.LOSE if proxy.calls[None] == 2 else None
    assert west.url in rejection(east, west)
    assert (site_names(east), site_names(west)) == (["east"], ["east", "west"])

    for _ in range(2):
        east.add(west)
    east.settle()
    assert site_names(east) == site_names(west) == ["east", "west"]


def test_a_removed_site_stays_read_only_until_it_is_added_again_or_detached(pair):
    east, west = pair
    fill(east, "lake")
    east.settle()
    assert "still writes bucket lake" in west.firn.refused("site", "remove", "east")
    assert "still a member" in west.firn.refused("site", "remove", "west", "--force")

    east.firn.json("site", "remove", "west")
    east.s3.put_object(Bucket="lake", Key="later", Body=b"more rows")
    eventually(lambda: "removed from its set" in west.server.log_text())
    with pytest.raises(ClientError, match="AccessDenied"):
        west.s3.put_object(Bucket="lake", Key="mine", Body=b"")
    assert len(contents(west.s3, "lake")) == 1

    east.add(west)
    east.settle()
    assert contents(west.s3, "lake") == contents(east.s3, "lake")

    east.firn.json("site", "remove", "west")
    assert west.firn.json("site", "remove", "west") == {"name": "west", "detached": True, "buckets": 1}
    west.s3.put_object(Bucket="lake", Key="mine", Body=b"")
    assert site_names(west) == []
    assert "bucket lake exists at" in rejection(east, west)


@pytest.mark.faults_only
def test_a_site_that_is_added_again_brings_no_deleted_bucket_back(pair):
    east, west = pair
    east.s3.create_bucket(Bucket="gone")
    east.settle()
    east.firn.json("site", "remove", "west")
    east.s3.delete_bucket(Bucket="gone")
    time.sleep(DELETION_RECORD_SECONDS + 3)
    east.add(west)
    fill(east, "lake")
    east.settle(bucket="lake")
    assert bucket_names(east) == ["lake"]
    assert "no longer has the bucket" in west.replicas(bucket="gone")[0]["problem"]
    west.firn.json("site", "remove", "west", "--bucket", "gone")
    west.s3.delete_bucket(Bucket="gone")
    east.settle()


def test_a_writer_that_was_removed_while_it_was_down_is_fenced_at_its_start(pair):
    east, west = pair
    fill(east, "lake")
    east.settle()
    east.server.kill()
    west.firn.json("site", "promote", "--force")
    west.firn.json("site", "remove", "east")
    east.server.start()
    with pytest.raises(ClientError, match="west"):
        east.s3.put_object(Bucket="lake", Key="late", Body=b"")
    assert east.status()["removed"]


def test_a_writer_whose_list_shrank_while_it_was_down_is_fenced_at_its_start(pair):
    east, west = pair
    fill(east, "lake")
    fill(east, "logs")
    east.settle()
    east.server.kill()
    west.firn.json("site", "promote", "--force")
    west.firn.json("site", "set", "east", "--bucket", "logs")
    east.server.start()
    with pytest.raises(ClientError, match="west"):
        east.s3.put_object(Bucket="lake", Key="late", Body=b"")


def member(site, name):
    return next(each for each in site.status()["sites"] if each["name"] == name)


def await_summary(site, peer, rate):
    """Returns when `site` has merged a summary that `peer` sent after the call."""
    peer.firn.json("site", "set", peer.name, "--bandwidth", str(rate))
    eventually(lambda: member(site, peer.name)["bytes_per_second"] == rate, explain=site.status)


def test_a_limited_site_cannot_widen_its_access(make_site):
    east, north = make_site("east"), make_site("north")
    fill(east, "lake")
    fill(east, "payroll")
    east.add(north, "--bucket", "lake")
    east.settle()
    for flags in (["--all-buckets"], ["--bucket", "lake", "--bucket", "payroll"]):
        assert "change bucket lists at site east" in north.firn.refused("site", "set", "north", *flags)

    # These steps are for a lost home, but this one is still running.
    north.firn.json("site", "promote", "--force")
    north.firn.json("site", "remove", "east")
    north.firn.json("site", "set", "north", "--all-buckets")
    await_summary(east, north, 1 << 20)
    status, limited = east.status(), member(east, "north")
    assert (status["home"], status["removed"]) == ("east", False)
    assert (limited["all_buckets"], limited["buckets"]) == (False, ["lake"])
    assert bucket_names(north) == ["lake"]


def test_a_copy_that_was_left_out_neither_fences_nor_deletes_the_bucket(make_site):
    east, north = make_site("east"), make_site("north")
    east.s3.create_bucket(Bucket="lake")
    fill(east, "logs")
    east.add(north, "--bucket", "lake", "--bucket", "logs")
    east.settle()
    north.server.kill()
    east.firn.json("site", "set", "north", "--bucket", "logs")
    east.server.kill()
    north.server.start()
    north.firn.json("site", "promote", "--force", "--bucket", "lake")
    east.server.start()
    eventually(lambda: member(north, "north")["buckets"] == ["logs"])
    await_summary(east, north, 1 << 20)
    east.s3.put_bucket_versioning(Bucket="lake", VersioningConfiguration={"Status": "Enabled"})

    north.s3.delete_bucket(Bucket="lake")
    for rate in (2 << 20, 3 << 20):
        await_summary(east, north, rate)
    east.s3.put_object(Bucket="lake", Key="later", Body=b"")


@pytest.mark.faults_only
def test_sites_verify_each_others_certificates(make_site, tmp_path):
    authority = Authority(tmp_path / "ca")
    certificate, key = authority.issue("site")
    options = {"flags": ["--tls-cert", str(certificate), "--tls-key", str(key)], "scheme": "https",
               "ca_file": authority.file}
    east, west = make_site("east", **options), make_site("west", **options)
    fill(east, "lake")
    assert "--remote-ca-file" in rejection(east, west)
    assert "cannot use --own-url" in rejection(east, west, "--site-ca-file", authority.file)
    assert east.add(west, "--site-ca-file", authority.file, "--own-ca-file", authority.file)["warnings"] == []
    east.settle()
    (warning,) = east.firn.json("site", "set", "west", "--system-ca")["warnings"]
    assert "certificate" in warning


def test_a_site_of_the_earlier_release_or_level_cannot_pair(make_site, machine, firnd_0_1_0):  # noqa: F811
    east, current = make_site("east"), machine.binary
    restart_with(machine, firnd_0_1_0)
    old = Site("old", machine)
    assert "a release without site replication" in rejection(east, old)
    restart_with(machine, current)
    assert "it has feature level 1; first run firn raise-level" in rejection(east, old)
    assert "this site has feature level 1" in rejection(old, east)
    assert site_names(east) == site_names(old) == []
    restart_with(machine, firnd_0_1_0).list_buckets()
