"""Switchover and forced promotion."""

import concurrent.futures
import contextlib
import copy
import itertools
import os
import threading
import time
from urllib.parse import urlsplit

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from harness.firn import Firn
from harness.lifecycle_rules import keys_of
from harness.site_proxy import SiteProxy
from harness.site_tables import lose_writer
from harness.sites import Site, contents, eventually, make_site, pair  # noqa: F401
from harness.table_admin import TableAdmin


def put_status(site, bucket, key="probe"):
    return site.server.wire().put(f"/{bucket}/{key}", body=b"x").status


class Racers:
    """Two threads per site try to create the same numbered log entries, as Delta writers do."""

    def __init__(self, sites, buckets):
        self.sites, self.buckets = sites, buckets
        self.won = []
        self.stopping = threading.Event()

    def race(self, site, bucket, name):
        s3, number = site.server.client(), 0
        while not self.stopping.is_set():
            try:
                if number is None:  # The first entry was taken. A restarting site may reject this listing too.
                    number = len(keys_of(s3, bucket))
                key, body = f"log/{number:08}", f"{name}/{number}".encode()
                s3.put_object(Bucket=bucket, Key=key, Body=body, IfNoneMatch="*")
                self.won.append((site.name, bucket, key, body))
                number += 1
            except ClientError as rejected:
                status = rejected.response["ResponseMetadata"]["HTTPStatusCode"]
                assert status in ((403, 409, 412, 503) if rejected.operation_name == "PutObject" else (503,)), rejected
                if status == 412:
                    number = None if number == 0 else number + 1
                else:
                    time.sleep(0.01)
            except BotoCoreError:
                time.sleep(0.05)

    @contextlib.contextmanager
    def running(self):
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            threads = [pool.submit(self.race, site, bucket, f"{site.name}-{copy}")
                       for site, bucket, copy in itertools.product(self.sites, self.buckets, range(2))]
            try:
                yield self
            finally:
                self.stopping.set()
                for thread in threads:
                    thread.result()

    def await_wins(self, site):
        first = len(self.won)
        eventually(lambda: all(sum(win[:2] == (site.name, bucket) for win in self.won[first:]) >= 5
                               for bucket in self.buckets))

    def check(self, writer):
        """Each entry has one winner, and has the winner's bytes at every site."""
        winners = {(bucket, key): body for _, bucket, key, body in self.won}
        assert len(winners) == len(self.won), "two writers created the same entry"
        writer.settle()
        for site in self.sites:
            wire = site.server.wire()
            assert {name: wire.get("/{}/{}".format(*name)).body for name in winners} == winners


def racers_on(east, west):
    for bucket in ("one", "two"):
        east.s3.create_bucket(Bucket=bucket)
    east.settle()
    return Racers([east, west], ["one", "two"])


def test_switchover_loses_no_write_and_each_conditional_write_has_one_winner(pair):  # noqa: F811
    east, west = pair
    with racers_on(east, west).running() as racers:
        racers.await_wins(east)
        assert east.firn.json("site", "switchover", "west")["buckets"] == 2
        assert (put_status(west, "one"), put_status(east, "one")) == (200, 403)
        racers.await_wins(west)
        west.s3.create_bucket(Bucket="three")
        assert east.server.wire().put("/four").status == 403
        assert east.firn.json("site", "switchover", "east")["buckets"] == 3
        assert (put_status(east, "three"), put_status(west, "three")) == (200, 403)
        racers.await_wins(east)
    racers.check(east)


@pytest.mark.faults_only
def test_switchover_is_repeatable_after_a_kill(pair, rng):  # noqa: F811
    writer, target = pair
    with racers_on(writer, target).running() as racers:
        for turn in range(6):
            racers.await_wins(writer)
            command = writer.firn.start("site", "switchover", target.name)
            if turn < 2:
                eventually(lambda: put_status(writer, "one") == 403)  # noqa: B023
            else:
                time.sleep(rng.uniform(0, 0.3))
            victim = (writer, target)[turn % 2] if turn < 2 else rng.choice(pair)
            victim.server.kill()
            command.kill()
            command.communicate()
            victim.server.start()
            writer.firn.json("site", "switchover", target.name)
            writer, target = target, writer
        racers.await_wins(writer)
    racers.check(writer)


@pytest.mark.faults_only
def test_switchover_changes_nothing_unless_the_target_can_take_over(pair):  # noqa: F811
    east, west = pair
    for bucket in ("one", "two"):
        east.s3.create_bucket(Bucket=bucket)
    east.settle()
    assert "no site north" in east.firn.refused("site", "switchover", "north")
    assert "no replicated bucket" in east.firn.refused("site", "switchover", "west", "--bucket", "none")
    west.server.stop()
    assert "Cannot reach the site west" in east.firn.refused("site", "switchover", "west")
    assert put_status(east, "one") == 200
    east.s3.create_bucket(Bucket="three")

    west.server.start()
    east.firn.json("site", "switchover", "west", "--bucket", "three")
    assert [put_status(site, bucket) for site in pair for bucket in ("one", "three")] == [200, 403, 403, 200]
    east.s3.create_bucket(Bucket="four")


@pytest.fixture
def lagging_pair(make_site):  # noqa: F811
    """West needs minutes for the object "big" of the bucket "data"."""
    east, west = make_site("east"), make_site("west")
    east.s3.create_bucket(Bucket="data")
    east.add(west, "--bandwidth", "64KiB")
    east.settle()
    east.s3.put_object(Bucket="data", Key="big", Body=os.urandom(16 << 20))
    return east, west


@pytest.mark.faults_only
def test_a_switchover_that_loses_its_site_advises_no_promotion(lagging_pair):
    east, west = lagging_pair
    with contextlib.closing(SiteProxy(east.url)) as balancer:
        def follow_the_writer():
            if put_status(east, "data") == 403:
                balancer.target = west.url

        balancer.admin_hook = follow_the_writer
        front = copy.copy(east.server)
        front.port = urlsplit(balancer.url).port
        done = Firn(front).run("site", "switchover", "west", "--now")
    assert done.returncode == 1 and "InvalidAccessKeyId" in done.stderr
    assert "outcome is unknown" in done.stderr and "promote" not in done.stderr


@pytest.mark.faults_only
def test_writes_continue_while_the_target_is_far_behind_and_a_stuck_switchover_can_be_undone(lagging_pair):
    east, west = lagging_pair
    admin = TableAdmin(east.server)
    assert admin.call("POST", "site/switchover", site="west")["state"] == "catching_up"
    assert put_status(east, "data") == 200
    for _ in range(2):
        assert admin.call("POST", "site/switchover", site="west", now=True)["state"] == "handed_over"
    assert (put_status(east, "data"), put_status(west, "data")) == (403, 403)

    west.server.kill()
    east.firn.json("site", "promote", "--force")
    assert put_status(east, "data") == 200 and keys_of(east.s3, "data") == ["big", "probe"]
    east.s3.create_bucket(Bucket="more")


def test_promotion_reports_the_loss_and_a_returning_writer_is_fenced_at_start(pair):  # noqa: F811
    east, west = pair
    east.s3.create_bucket(Bucket="data")
    east.settle()
    east.s3.put_object(Bucket="data", Key="replicated", Body=b"1")
    lose_writer(east, west, lambda: east.s3.put_object(Bucket="data", Key="late", Body=b"2"))

    preview = west.firn.run("site", "promote")
    assert preview.returncode == 1 and "--force" in preview.stdout and "both sites accept writes" in preview.stdout
    assert put_status(west, "data") == 403
    report = west.firn.json("site", "promote", "--force")
    [bucket], [peer] = report["buckets"], report["sites"]
    assert (bucket["name"], bucket["previous_writer"]) == ("data", "east") and bucket["last_change_unix_ms"]
    assert (peer["reachable"], peer["informed"]) == (False, False) and peer["last_contact_unix_ms"]
    assert put_status(west, "data", "new") == 200
    west.s3.create_bucket(Bucket="more")
    assert west.firn.json("site", "promote", "--force")["buckets"] == []

    east.server.start()
    rejected = east.server.wire().put("/data/stale", body=b"3")
    assert rejected.status == 403 and "west" in rejected.text("Message")
    west.settle()
    assert keys_of(east.s3, "data") == ["new", "replicated"]


@pytest.mark.faults_only
def test_promotion_fences_a_living_writer_before_it_returns(pair):  # noqa: F811
    east, west = pair
    east.s3.create_bucket(Bucket="data")
    east.settle()
    assert "switchover west" in west.firn.run("site", "promote").stdout
    assert "east is fenced" in west.firn.text("site", "promote", "--force")
    assert (put_status(east, "data"), put_status(west, "data")) == (403, 200)
    assert east.server.wire().put("/other").status == 403


@pytest.mark.faults_only
def test_promotion_skips_a_copy_that_is_no_longer_replicated(pair):  # noqa: F811
    east, west = pair
    for bucket in ("one", "two"):
        east.s3.create_bucket(Bucket=bucket)
    east.settle()
    west.firn.json("site", "set", "west", "--bucket", "one")
    assert "no longer replicates" in west.firn.refused("site", "promote", "--force", "--bucket", "two")
    assert [row["name"] for row in west.firn.json("site", "promote", "--force")["buckets"]] == ["one"]
    assert (put_status(east, "two"), put_status(west, "two")) == (200, 403)


@pytest.mark.faults_only
def test_promotion_catches_up_from_the_most_advanced_site(pair, make_site):  # noqa: F811
    east, west = pair
    north = make_site("north")
    east.add(north)
    east.s3.create_bucket(Bucket="data")
    east.settle()
    eventually(lambda: any(site["name"] == "north" and site["reachable"] for site in west.status()["sites"]))

    def write():
        for number in range(20):
            east.s3.put_object(Bucket="data", Key=f"late-{number}", Body=os.urandom(100_000))
        east.settle(north)

    lose_writer(east, west, write)
    assert west.firn.json("site", "promote", "--force")["buckets"][0]["missing_changes"] == 0
    assert len(keys_of(west.s3, "data")) == 20
    assert put_status(west, "data") == 200
    west.settle(north)
    assert contents(north.s3, "data") == contents(west.s3, "data")


@pytest.mark.faults_only
def test_promotion_leaves_a_bucket_in_its_first_sync_alone(make_site):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    east.s3.create_bucket(Bucket="large")
    east.s3.put_object(Bucket="large", Key="big", Body=os.urandom(32 << 20))
    east.add(west, "--bandwidth", "64KiB")
    eventually(lambda: west.server.wire().get("/large").status == 503)
    east.server.kill()
    report = west.firn.json("site", "promote", "--force")
    assert (report["buckets"], report["syncing"]) == ([], ["large"])
    assert west.server.wire().get("/_iceberg/v1/large/namespaces").status == 503


@pytest.mark.faults_only
def test_a_thousand_buckets_are_writable_within_30_seconds_of_a_hanging_writer(pair):  # noqa: F811
    east, west = pair
    names = [f"bucket-{number}" for number in range(1000)]
    for name in names:
        east.s3.create_bucket(Bucket=name)
    east.settle(seconds=600)
    east.server.suspend()
    began = time.monotonic()
    assert len(west.firn.json("site", "promote", "--force")["buckets"]) == len(names)
    seconds = time.monotonic() - began
    print(f"promotion of {len(names)} buckets: {seconds:.1f} s")
    assert {put_status(west, name) for name in names} == {200}
    assert seconds < 30


@pytest.mark.faults_only
def test_a_cluster_takes_over_and_hands_back(make_site, make_cluster):  # noqa: F811
    east = make_site("east")
    cluster = make_cluster(flags=["--metadata-groups", "2"]).start()
    west = Site("west", cluster.nodes[1])
    east.add(west)
    with racers_on(east, west).running() as racers:
        racers.await_wins(east)
        for writer, target in ((east, west), (west, east)):
            began = time.monotonic()
            writer.firn.json("site", "switchover", target.name)
            print(f"switchover to {target.name}: {time.monotonic() - began:.1f} s")
            racers.await_wins(target)
    racers.check(east)
    east.server.kill()
    west.firn.json("site", "promote", "--force")
    for node in cluster.nodes:
        assert {put_status(Site("west", node), bucket) for bucket in racers.buckets} == {200}
