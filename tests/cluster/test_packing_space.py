"""Measures the space of small objects before and after packing. The figures are printed."""

import contextlib

import pytest

from harness.firn import Firn
from harness.packing import FLAGS, KIB, SmallObjects, await_extents, packed, set_packing
from harness.tier_trial import live_bytes, wait_until

COUNTS = {2 * KIB: 2000, 16 * KIB: 500, 17_000: 600, 64 * KIB: 250}


def stop(servers):
    """A clean stop flushes the metadata."""
    for server in servers:
        server.ask_to_stop()
    assert [server.stop() for server in servers] == [0] * len(servers)


def metadata_bytes(servers):
    """The size of the table and blob files of each copy of the metadata."""
    sizes = []
    for state in (drive / "meta" / "state" for server in servers for drive in server.drives):
        sizes.append(0)
        for file in [*state.glob("*.sst"), *state.glob("*.blob")]:
            with contextlib.suppress(FileNotFoundError):
                sizes[-1] += file.stat().st_size
    return [size for size in sizes if size]


def start(servers):
    for server in servers:
        server.launch()
    for server in servers:
        server.await_ready()
    Firn(servers[0]).status_when(lambda status: all(drive["state"] == "in" for drive in status["drives"]))


@pytest.mark.faults_only
@pytest.mark.faults
@pytest.mark.parametrize("size", COUNTS)
@pytest.mark.parametrize("nodes", [1, 6])
def test_packed_objects_take_at_most_1_7_times_their_size(make_server, make_cluster, rng, nodes, size):
    servers = [make_server(flags=FLAGS)] if nodes == 1 else make_cluster(nodes=nodes, drives=1, flags=FLAGS).nodes
    start(servers)
    count = COUNTS[size]
    objects = SmallObjects(servers[0], rng)
    objects.put("warehouse/events/data/file-", [size] * count)
    shards_before = live_bytes(servers[0])
    stop(servers)
    metadata_before = metadata_bytes(servers)
    set_packing(servers)
    start(servers)
    wait_until(lambda: packed(*servers) > count - 1, "the packs")
    await_extents(servers[0], 8)
    wait_until(lambda: 1.4 < live_bytes(servers[0]) / objects.size() < 1.7, "the drives' usage")
    shards = live_bytes(servers[0])
    assert objects.wrong() == []
    # The bodies leave the metadata. Older records may still await their compaction.
    wait_until(lambda: max(metadata_bytes(servers)) < 500 * count, lambda: metadata_bytes(servers), 60)
    stop(servers)
    after = metadata_bytes(servers)
    print(f"{nodes} nodes, {count} objects of {size} bytes: shards {shards_before / objects.size():.2f} -> "
          f"{shards / objects.size():.3f} times their size; metadata {max(metadata_before) // count} -> "
          f"{max(after) // count} bytes each in {len(after)} copies; in all "
          f"{(shards + sum(after) - 300 * count) / objects.size():.3f} times beyond 300 bytes")
