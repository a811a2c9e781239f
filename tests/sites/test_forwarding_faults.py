"""Forwarding sites behind HAProxy, with a long link, switchovers and outages."""

import concurrent.futures
import contextlib
import http.client
import subprocess
import threading
import time

import pytest

from harness.catalog import Rest, failure
from harness.certificates import Authority
from harness.cluster_trial import build_checker
from harness.conditional_clients import Clients
from harness.forwarding import ForwardingSites
from harness.identities import error_code
from harness.sites import eventually
from harness.tier_proxy import TierProxy
from harness.tiers import await_tiered, make_tier, transition_rule  # noqa: F401
from harness.wire import read_answer

MIB = 1 << 20


@pytest.fixture
def start_sites(request, tmp_path):
    """Starts the sites, with the bucket `lake` and its object `key` at both."""
    with contextlib.ExitStack() as stack:

        def start(forwards=True, **options):
            sites = stack.enter_context(ForwardingSites(tmp_path, Authority(tmp_path / "ca"), **options))
            request.node.servers = sites.servers
            sites.start(forwards).east.s3.create_bucket(Bucket="lake")
            sites.east.s3.put_object(Bucket="lake", Key="key", Body=b"value")
            sites.east.settle()
            return sites

        yield start


def switch_over(sites, times):
    for number in range(times):
        old, new = (sites.east, sites.west) if number % 2 == 0 else (sites.west, sites.east)
        old.firn.text("site", "switchover", new.name)
        time.sleep(1)


def test_a_load_balancer_follows_the_writer(start_sites):
    sites = start_sites(forwards=False, rtt_ms=80)
    assert error_code(sites.west.s3.put_object, Bucket="lake", Key="key") == "AccessDenied"
    wire = sites.balancer(forwards=False, is_far=True).wire()

    def all_succeed():
        return all(wire.put("/lake/key", b"new").status == 200 for _ in range(4))

    for old, new in ((sites.east, sites.west), (sites.west, sites.east)):
        eventually(all_succeed)
        old.firn.text("site", "switchover", new.name)
        assert [site.server.health("/firn/health/writer") for site in (old, new)] == [503, 200]
    eventually(all_succeed)


def test_without_the_writer_reads_fail_until_forwarding_is_off(start_sites):
    sites = start_sites()
    west, wire = sites.west, sites.west.server.wire()
    with wire.socket() as connection:
        target = wire.presigned("PUT", "/lake/partial")
        connection.sendall(f"PUT {target} HTTP/1.1\r\nHost: {wire.host}\r\nContent-Length: {2 * MIB}\r\n\r\n".encode())
        connection.sendall(bytes(MIB))
        eventually(lambda: sites.east.link.counts()["bytes_out"] > MIB)
        sites.east.link.close()
        connection.sendall(bytes(MIB))
        response = http.client.HTTPResponse(connection, method="PUT")
        response.begin()
        assert read_answer(response, "PUT").code == "SiteUnreachable"
    assert [wire.get(path).code for path in ("/lake/key", "/lake", "/")] == ["SiteUnreachable"] * 3
    assert wire.get("/_iceberg/v1/config", query={"warehouse": "lake"}).status == 503

    assert west.firn.json("site", "set", "west", "--forward", "off")["forward"] is False
    assert [wire.get("/lake/key").body, wire.put("/lake/key").status] == [b"value", 403]
    assert error_code(sites.east.s3.head_object, Bucket="lake", Key="partial") == "404"


def test_a_bucket_that_is_not_replicated_stays_at_its_site(tmp_path):
    with ForwardingSites(tmp_path, Authority(tmp_path / "ca")) as sites:
        sites.east, sites.west = east, west = sites.make_site("east"), sites.make_site("west")
        west.s3.create_bucket(Bucket="private")
        west.s3.put_object(Bucket="private", Key="key", Body=b"value")
        east.s3.create_bucket(Bucket="lake")
        sites.add(west)
        for name in ("east", "west"):
            east.firn.text("site", "set", name, "--forward", "on")
        assert west.s3.get_object(Bucket="private", Key="key")["Body"].read() == b"value"
        assert error_code(west.s3.copy_object, Bucket="lake", Key="key", CopySource="private/key") == "InvalidRequest"
        east.firn.text("site", "switchover", "west")
        east.s3.head_bucket(Bucket="lake")
        assert error_code(east.s3.get_object, Bucket="private", Key="key") == "NoSuchBucket"
        assert error_code(east.s3.copy_object, Bucket="lake", Key="key", CopySource="private/key") == "NoSuchBucket"


def test_writes_succeed_at_once_after_a_restart_of_the_writer(start_sites):
    sites = start_sites(flags=["--io-threads", "1"])
    wire = sites.west.server.wire()
    assert wire.put("/lake/key", b"first").status == 200
    assert sites.east.server.stop() == 0
    sites.east.server.start()
    # An early error leaves no new connection in the pool.
    assert wire.put("/missing/key", bytes(8 * MIB)).code == "NoSuchBucket"
    assert wire.put("/lake/key", b"second").status == 200


def test_a_site_that_leaves_its_set_attracts_no_client(start_sites):
    sites = start_sites()
    east, west = sites.east, sites.west
    east.firn.text("site", "remove", "west")
    eventually(lambda: west.status()["removed"])
    assert "removed" in west.server.wire().get("/lake/key").text("Message")
    assert "--forward on" in east.admin_for(west).text(*east.add_words(west), "--site-ca-file", sites.authority.file)
    east.firn.text("site", "remove", "west")
    eventually(lambda: west.status()["removed"])
    west.firn.text("site", "remove", "west")
    for path in ("/firn/health/writer", "/firn/health/writer?bucket=lake"):
        assert [site.server.health(path) for site in (east, west)] == [200, 503]


def test_a_silent_link_ends_in_an_error(start_sites):
    sites = start_sites()
    wire = sites.west.server.wire()
    assert wire.get("/lake/key").status == 200
    sites.change_links(up=False)
    assert wire.get("/lake/key").code == "SiteUnreachable"
    sites.change_links(up=True)
    assert wire.get("/lake/key").body == b"value"


def test_a_write_whose_response_is_lost_is_not_sent_again(start_sites):
    sites = start_sites(flags=["--io-threads", "1"])
    east, wire = sites.east, sites.west.server.wire()
    east.s3.put_bucket_versioning(Bucket="lake", VersioningConfiguration={"Status": "Enabled"})
    assert wire.head("/lake/key").status == 200  # libcurl repeats only on a connection that it has used before.

    def lose_response(send, has_run):
        east.link.change(rtt_ms=3000)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            sent = pool.submit(send)
            eventually(has_run)
            east.link.change(rtt_ms=0)
            east.link.close_connections()
            return sent.result()

    def markers():
        return east.s3.list_object_versions(Bucket="lake").get("DeleteMarkers", [])

    assert lose_response(lambda: wire.delete("/lake/key"), markers).code == "SiteUnreachable"
    assert len(markers()) == 1

    here, there = Rest(sites.west.server, "lake"), Rest(east.server, "lake")
    here.ok("GET", "namespaces")
    response = lose_response(
        lambda: here.send("POST", "namespaces", {"namespace": ["db"]}),
        lambda: there.ok("GET", "namespaces")["namespaces"],
    )
    assert failure(response) == (500, "CommitStateUnknownException")


def test_a_replica_without_the_bytes_gets_them_from_the_writer(start_sites, make_tier, rng):  # noqa: F811
    """The writer's copy is slow too, so its white space passes through the replica."""
    sites, body = start_sites(), rng.randbytes(MIB)
    tiers = [make_tier() for _ in range(2)]
    with TierProxy(tiers[0].remote) as proxy:
        tiers[0].add(sites.east.server, "--timeout", "60", url=proxy.url)
        tiers[1].add(sites.west.server)
        for key in ("cold/key", "cold/source"):
            sites.east.s3.put_object(Bucket="lake", Key=key, Body=body)
        rules = {"Rules": [transition_rule("COLD", "cold/")]}
        sites.west.s3.put_bucket_lifecycle_configuration(Bucket="lake", LifecycleConfiguration=rules)
        sites.west.firn.text("site", "set", "west", "--forward", "off")
        for site in (sites.east, sites.west):
            await_tiered(site.server, "lake", 2)
        sites.west.firn.text("site", "set", "west", "--forward", "on")
        tiers[1].stop()
        assert sites.west.s3.get_object(Bucket="lake", Key="cold/key")["Body"].read() == body

        proxy.script = lambda request: time.sleep(19) if request.method == "GET" else None
        copied = sites.west.server.wire().put("/lake/copy", headers={"x-amz-copy-source": "lake/cold/source"})
        assert copied.xml().tag == "CopyObjectResult", str(copied)
        assert copied.headers["transfer-encoding"] == "chunked"
    assert sites.west.s3.get_object(Bucket="lake", Key="copy")["Body"].read() == body


class SwitchingClients(Clients):
    unknown_statuses = (503,)
    may_lose_uploads = True  # An open upload stays at the old writer.


@pytest.mark.faults
def test_conditional_requests_through_both_sites_are_linearizable(start_sites, tmp_path, seed, full):
    sites = start_sites(rtt_ms=50)
    clients = SwitchingClients(sites.balancer(), "lake", seed)
    switchovers, switched = (10 if full else 2), threading.Event()
    clients.finished = lambda: clients.faults or switched.is_set()

    def disturb():
        try:
            time.sleep(2)
            switch_over(sites, switchovers)
        finally:
            switched.set()

    clients.run(0, disturb)
    clients.write(tmp_path / "history.jsonl")
    verdict = subprocess.run([build_checker(tmp_path), tmp_path / "history.jsonl"], capture_output=True, text=True)
    print(f"{len(clients.notes)} requests through {switchovers} switchovers: {clients.statuses}")
    assert verdict.stdout.strip() == "Ok"
    assert all(clients.statuses.get(outcome) for outcome in ("put 200", "put 412", "delete 204", "read 200"))
    for site in (sites.east, sites.west):
        assert site.server.metrics()['firn_site_forwarded_requests_total{bucket="lake"}'] > 0
