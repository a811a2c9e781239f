"""Each site packs for itself, and replication does not notice."""

from harness.packing import FLAGS, SmallObjects, assert_healthy, await_extents, packed, restart_packing
from harness.sites import contents, eventually, make_site  # noqa: F401


def test_a_replica_that_was_down_receives_packed_objects_and_packs_them(make_site, rng):  # noqa: F811
    east, west = make_site("east", flags=FLAGS), make_site("west", flags=FLAGS)
    objects = SmallObjects(east.server, rng)
    east.add(west)
    east.settle()
    assert west.server.stop() == 0
    objects.put("key", [3000, 50_000] * 10)
    restart_packing(east.server)
    eventually(lambda: packed(east.server) == 20)
    assert east.server.run_job("fsck")["extents"] == 11, "the old extents are held for the replica"

    restart_packing(west.server)
    east.settle()
    eventually(lambda: packed(west.server) == 20)
    for site in (east, west):
        await_extents(site.server, 1)
        assert_healthy(site.server)
    objects.put("later", [3000])
    east.settle()
    assert contents(west.server.client(), objects.name) == contents(east.server.client(), objects.name)
    east.firn.text("site", "verify")
