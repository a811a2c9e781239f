"""`firn erasure plan` and `firn erasure set`."""

import collections
import functools
import time

import pytest

from cluster.test_growth import assert_no_shard_is_missing, check_all, put_some, settled
from cluster.test_recover import await_plan, back_up, finish, recover
from harness.cluster_trial import Trial
from harness.firn import Firn
from harness.health import cleared, healthy, raised
from harness.records import records_of
from harness.sites import eventually


def put(node, rng, prefix, count=8):
    s3 = node.client(retries=10)
    bodies = {f"{prefix}/{number}": rng.randbytes(rng.choice([40_000, 300_000, 1_500_000])) for number in range(count)}
    for key, body in bodies.items():
        s3.put_object(Bucket="bucket", Key=key, Body=body)
    return bodies


def shards_on_drives(cluster, bodies):
    """The numbers of shards that these objects have, read from the segment files. Each needs a size of its own."""
    sizes, shards = {len(body) for body in bodies.values()}, collections.defaultdict(set)
    for record in (record for node in cluster.nodes for drive in node.drives for record in records_of(drive)):
        if record.extent_bytes in sizes:
            shards[record.extent_bytes].add(record.shard)
    assert set(shards) == sizes
    return {len(each) for each in shards.values()}


def put_marked(node, rng, size, count=12):
    bodies = {f"marked/{size + number}": rng.randbytes(size + number) for number in range(count)}
    s3 = node.client(retries=10)
    for key, body in bodies.items():
        s3.put_object(Bucket="bucket", Key=key, Body=body)
    return bodies


def test_new_objects_get_the_new_coding_also_in_an_outage(make_cluster, rng):
    cluster = make_cluster(flags=["--erasure", "4+2"]).start()
    first, *_, last = cluster.nodes
    firn = Firn(first)
    bodies = put_some(cluster, rng, 6)
    plan = {row["erasure"]: row for row in firn.json("erasure", "plan")["codings"]}
    assert plan["6+3"]["usable_bytes"] == pytest.approx(plan["4+2"]["usable_bytes"], rel=1e-6)
    assert (plan["4+2"]["drive_failures"], plan["4+2"]["node_failures"]) == (2, 1)
    assert plan["8+3"]["with_a_node_down"] == "4+4"
    assert "8+2" not in plan and "needs 5 nodes" in firn.text("erasure", "plan", "8+2")
    assert "needs 5 nodes" in firn.refused("erasure", "set", "8+2", "--force")
    assert "their metadata only 3" in firn.refused("erasure", "set", "4+4", "--force")
    assert "written as 4+4" in firn.refused("erasure", "set", "8+3")
    assert "is not K+M" in firn.refused("erasure", "set", "eight")

    said = firn.text("erasure", "set", "8+3", "--force")
    assert "8+3 instead of 4+2" in said and "cannot shrink below 4 nodes" in said
    assert "already" in Firn(last).text("erasure", "set", "8+3")
    newer = put_marked(last, rng, 100_000)
    assert shards_on_drives(cluster, newer) == {11}
    earlier, = last.status()["growth"]["earlier_codings"]
    assert earlier == {"erasure": "4+2", "bytes": sum(map(len, bodies.values())), "more": False}
    assert "erasure coding 8+3; " in firn.text("status")

    last.kill()
    cluster.wait_until(lambda: cluster.drives_in() == 6, 60)
    assert "All drives must be in" in firn.refused("erasure", "set", "4+2")
    during = put_marked(first, rng, 200_000)
    assert shards_on_drives(cluster, during) == {8}
    last.start()  # With its original --erasure.
    healthy(first, 120)

    assert "instead of 8+3" in firn.text("erasure", "set", "4+2")
    assert shards_on_drives(cluster, put_marked(first, rng, 250_000)) == {6}
    assert "with the earlier erasure coding 8+3" in firn.refused("drain-node", 4)
    check_all(last, bodies | newer | during)
    assert_no_shard_is_missing(first)


def test_a_standalone_server_keeps_its_coding(make_server):
    firn = Firn(make_server().start())
    assert "Only a cluster" in firn.refused("erasure", "plan")
    assert "Only a cluster" in firn.refused("erasure", "set", "3+3")


def test_parity_that_the_metadata_cannot_match_is_listed(make_cluster):
    node = make_cluster(flags=["--erasure", "4+4"]).start().nodes[1]
    entry = raised(node, "metadata_less_redundant")
    assert entry["message"] == "With 4+4, objects survive the loss of 4 drives, but their metadata only of 3."
    Firn(node).text("erasure", "set", "5+3", "--force")
    cleared(node, "metadata_less_redundant")


def without_drives(cluster, numbers, check):
    """Runs `check` while these drives, each of another node, are gone."""
    paths = {row["path"] for row in cluster.nodes[0].status()["drives"] if row["drive"] in numbers}
    gone = [(node, drive) for node in cluster.nodes for drive in node.drives if str(drive) in paths]
    assert len(gone) == len(numbers)
    for node, drive in gone:
        node.stop(60)
        drive.rename(drive.with_suffix(".gone"))
        node.start()
    total = sum(len(node.drives) for node in cluster.nodes)
    cluster.wait_until(lambda: cluster.drives_in() == total - len(gone), 60)
    check()
    for _, drive in gone:
        drive.with_suffix(".gone").rename(drive)
    cluster.wait_until_whole(180)


def survives_any(status, coding, failures):
    """By the map: no choice of so many drives has more shards of a set of this coding than its parity."""
    parity = int(coding.split("+")[1])
    counts = (collections.Counter(each["drives"]) for each in status["sets"] if each["erasure"] == coding)
    return all(sum(count for _, count in each.most_common(failures)) <= parity for each in counts)


def delete_the_load(node):
    """Its objects that were overwritten after the backup have lost their shards."""
    s3 = node.client(retries=10)
    for page in s3.get_paginator("list_objects_v2").paginate(Bucket="trial"):
        s3.delete_objects(Bucket="trial", Delete={"Objects": [{"Key": each["Key"]} for each in page["Contents"]]})
    for upload in s3.list_multipart_uploads(Bucket="trial").get("Uploads", []):
        s3.abort_multipart_upload(Bucket="trial", Key=upload["Key"], UploadId=upload["UploadId"])


@pytest.mark.faults_only
def test_a_cluster_grows_to_twelve_nodes_and_changes_to_eight_plus_three(make_cluster, checker, seed, rng, tmp_path):
    # No rebuild may stand in for the drives that the test removes.
    # After the restore, the reconciliation waits for --rebuild-after, because overwritten objects have lost shards.
    flags = ["--erasure", "4+2", "--repair-rate", "1MiB", "--rebuild-after", "60s"]
    cluster = make_cluster(room=12, flags=flags).start()
    old = put_some(cluster, rng, 20)
    trial = Trial(cluster, checker, tmp_path, seed).start()
    try:
        for _ in range(7):
            cluster.add_node().await_ready(120)
        cluster.wait_until(lambda: cluster.drives_in() == 22 and settled(cluster.nodes[0].status()), 600)
        cluster.wait_until(lambda: len(cluster.voters()) == 5, 120)
        backup = back_up(cluster.nodes[0], tmp_path)

        leader = cluster.leader()
        other = next(node for node in cluster.nodes if node is not leader)
        change = Firn(other).start("erasure", "set", "8+3")
        time.sleep(rng.uniform(0, 0.2))  # Before, during or after its commit.
        leader.kill()
        change.communicate()
        trial.wait_for_more(10, 120)
        leader.start()
        eventually(lambda: Firn(other).run("erasure", "set", "8+3").returncode == 0, 120)
        cluster.add_node().await_ready(120)  # With the original --erasure.
        cluster.wait_until(lambda: cluster.drives_in() == 24 and settled(cluster.nodes[0].status()), 600)
        print(trial.judge(300))
    finally:
        trial.abandon()
    for node in cluster.nodes:
        node.places = cluster.nodes[-1].places
        node.flags[1] = node.places.list
    first = cluster.nodes[0]
    new = put(first, rng, "new", 20)
    assert shards_on_drives(cluster, put_marked(first, rng, 100_000)) == {11}
    status = first.status()
    assert survives_any(status, "4+2", 2) and survives_any(status, "8+3", 3) and not survives_any(status, "4+2", 3)
    for coding, failures, bodies in ("4+2", 2, old | new), ("8+3", 3, new):
        drives = rng.choice([each for each in status["sets"] if each["erasure"] == coding])["drives"][:failures]
        without_drives(cluster, drives, lambda bodies=bodies: check_all(first, bodies))

    firn = Firn(first)
    assert firn.run("drain-node", 12, "--wait", seconds=600).returncode == 0
    check_all(first, old | new)
    assert_no_shard_is_missing(first)

    plan = await_plan(cluster, first, "New objects are written as 4+2", "--backup", backup)
    assert "The metadata is recovered" in recover(first, "--backup", backup, "--accept-loss", plan).stdout
    assert first.status()["erasure"] == "4+2"
    check_all(cluster.nodes[5], old)
    cleared(first, "reconciliation_pending", 300)
    finish(first, cluster.nodes)
    again = functools.partial(firn.run, "erasure", "set", "8+3")
    eventually(lambda: again().returncode == 0, 180, again)
    check_all(cluster.nodes[7], old | put(first, rng, "again"))
    delete_the_load(first)
    assert_no_shard_is_missing(first)
