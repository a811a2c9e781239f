"""The requests that replication rules keep in flight on a long link, and their order."""

import threading

import pytest

from harness import replication_stores
from harness.bucket_replication import Link
from harness.long_link import LongLink
from harness.replication_stores import MIB, in_one_batch
from harness.sites import eventually
from harness.tier_proxy import Hold

source, remote, proxy = replication_stores.source, replication_stores.remote, replication_stores.proxy


@pytest.fixture
def wire(proxy):
    with LongLink.to(proxy.server_port) as started:
        yield started


def delete(link, *keys):
    link.s3.delete_objects(Bucket=link.bucket, Delete={"Objects": [{"Key": key} for key in keys]})


def test_delete_markers_fill_the_window(source, remote, proxy, wire):
    link = Link(source, remote, url=wire.url).configure()
    hold = Hold(128, lambda request: request.method == "DELETE")
    is_busy, has_deleted = threading.Event(), threading.Event()

    def script(request):
        """The deletes are committed in several commands. An upload keeps the rule busy until all are in the log."""
        if request.method == "PUT":
            is_busy.set()
            has_deleted.wait(20)
        hold(request)

    proxy.script = script
    wire.change(rtt_ms=20)
    wire.take()
    link.put("first")
    assert is_busy.wait(60)
    delete(link, *(f"k{number}" for number in range(200)))
    has_deleted.set()
    link.settle()
    counts = wire.take()
    assert hold.reached.is_set() and (counts["peak"], counts["DELETE"]) == (128, 200)
    assert len(link.remote_s3.list_object_versions(Bucket=link.destination)["DeleteMarkers"]) == 200


@pytest.mark.parametrize(("size", "flags", "in_flight"),
                         [(200 << 10, [], 92), (4 * MIB, [], 16), (10, ["--bandwidth", "512KiB"], 16)])
def test_uploads_fill_the_window_and_no_more(source, remote, proxy, wire, size, flags, in_flight):
    link = Link(source, remote, *flags, url=wire.url)
    link.put("k0", bytes(size))
    for number in range(1, in_flight + 4):
        link.s3.copy_object(Bucket=link.bucket, Key=f"k{number}", CopySource=f"{link.bucket}/k0")
    proxy.script = hold = Hold(in_flight, lambda request: request.method == "PUT")
    wire.change(rtt_ms=20)
    wire.take()
    link.configure(existing=True).settle()
    assert hold.reached.is_set() and wire.take()["peak"] == in_flight
    assert len(link.versions()) == in_flight + 4


def test_only_the_markers_of_data_files_overtake_each_other(source, remote, proxy):
    link = Link(source, remote, url=proxy.url).configure()
    release, arrived = threading.Event(), []

    def script(request):
        """After an outage, a marker begins with a HEAD."""
        key = request.path.removeprefix(f"/{link.destination}").lstrip("/")
        if key and key not in arrived:
            arrived.append(key)
        if key == "slow":
            release.wait(50)
        return None

    with in_one_batch(link, proxy, script):
        delete(link, "slow")
        link.put("between")
        delete(link, "fast", "t/_delta_log/0.json", "t/part-0")
        link.put("last")
    eventually(lambda: {"slow", "fast"} <= set(arrived) and "last" in link.replicas())
    assert set(arrived) == {"first", "slow", "between", "fast", "last"}
    release.set()
    link.settle()
    assert arrived[-2:] == ["t/_delta_log/0.json", "t/part-0"]


def test_a_marker_waits_until_the_upload_of_its_key_cannot_be_repeated(source, remote, proxy):
    """The progress cannot be saved past `slow`, so a crash would upload `brief` again after its deletion."""
    link = Link(source, remote, url=proxy.url).configure()
    link.put("slow")  # After an outage, a marker is sent only if the target has its key.
    link.put("old")
    link.settle()
    release, deleted = threading.Event(), []

    def script(request):
        if request.path.endswith("/slow"):
            release.wait(50)
        if request.method == "DELETE":
            deleted.append(request.path.rpartition("/")[2])
        return None

    with in_one_batch(link, proxy, script):
        delete(link, "slow")
        link.put("brief")
        delete(link, "brief", "old")
    eventually(lambda: "old" in deleted)
    assert deleted == ["old"]
    release.set()
    link.settle()
    assert deleted == ["old", "slow", "brief"]
