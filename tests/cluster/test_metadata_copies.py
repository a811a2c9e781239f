"""An added drive takes a copy of its node's metadata when the node has too few."""

import shutil

import pytest

from cluster.test_last_resorts import fill, forget_metadata, holds
from cluster.test_recover import await_plan, back_up, recover
from harness.deletion import reasons
from harness.failing_drives import DriveSet, Unavailable
from harness.firn import Firn
from harness.health import cleared, healthy, problems, raised
from harness.metadata_drives import (
    add_drive,
    await_copies,
    drives_with_copy,
    number_of,
    remove_drive,
    renew_drive,
)
from harness.server import lose
from harness.sites import eventually


def write_until_drives_are_out(cluster, node, count):
    """A node notices a lost drive at its next write there."""
    def are_out():
        response = node.wire().put("/bucket/probe", bytes(200_000))
        assert response.status == 200, (str(response), problems(node))
        return len(problems(node, "drive_out")) == count

    cluster.wait_until(are_out, 120)
    node.client(retries=10).delete_object(Bucket="bucket", Key="probe")


def test_two_voters_survive_the_loss_of_their_last_original_drives(make_cluster, rng):
    cluster = make_cluster().start()
    bodies = fill(cluster, rng, 8)
    first, second, third = (cluster.nodes[number - 1] for number in cluster.voters())
    for node in first, second:
        renew_drive(node, node.drives[1])
    for node in first, second:
        healthy(node, 120)
        lose(node, 0)
    write_until_drives_are_out(cluster, third, 2)
    for node in first, second:
        entry = raised(third, "metadata_degraded", str(node.number))
        assert entry["message"] == f"The metadata on node {node.number} has 1 of 2 copies."
        bodies[f"of {node.number}"] = rng.randbytes(200_000)
        node.client(retries=10).put_object(Bucket="bucket", Key=f"of {node.number}", Body=bodies[f"of {node.number}"])
    holds(first, bodies)


def test_all_drives_of_a_node_are_renewed_and_an_older_backup_is_restored(make_cluster, rng, tmp_path):
    cluster = make_cluster(flags=["--metadata-groups", "2"]).start()
    bodies = fill(cluster, rng, 8)
    node, other = cluster.nodes[:2]
    backup = back_up(node, tmp_path)
    for drive in list(node.drives):
        renew_drive(node, drive)
        assert drives_with_copy(node) == node.drives, "the old drive is closed after the new one has its copy"
    node.restart()
    healthy(node, 120)
    assert not reasons(node), "a promoted drive is not taken for a copied one"

    number = number_of(node.drives[0])
    lose(node, 0)
    write_until_drives_are_out(cluster, other, 1)
    node.drives[0].mkdir()
    Firn(node).text("replace-drive", number, "--wait")
    await_copies(node, node.drives)
    healthy(node, 120)

    cluster.kill()
    for each in cluster.nodes:
        forget_metadata(each)
        each.launch()
    plan = await_plan(cluster, node, "Plan: restore", "--backup", backup)
    done = recover(node, "--backup", backup, "--accept-loss", plan)
    assert "The metadata is recovered" in done.stdout, done
    holds(other, bodies)
    await_copies(node, node.drives)


def test_an_added_drive_stands_in_for_a_failed_one(make_cluster, rng):
    cluster = make_cluster().start()
    bodies = fill(cluster, rng, 4)
    node = cluster.nodes[cluster.voters()[1] - 1]
    kept, failed = node.drives
    added = add_drive(node, node.root / "added")
    healthy(node, 120)
    assert not (added / "meta").exists(), "a node with two copies needs no third metadata drive"

    node.kill()
    away = failed.rename(node.root / "away")
    node.start()
    await_copies(node, [kept, added])
    cleared(node, "metadata_degraded")

    # The failed drive's record is too old to show that the node has not run on the added drive alone.
    node.kill()
    away.rename(failed)
    added.rename(away)
    before = len(node.log_text())
    node.start()
    assert "It does not vote until it has caught up" in node.log_text()[before:]
    await_copies(node, [kept, failed])
    holds(node, bodies)


def test_a_node_with_one_drive_gets_a_second_copy_and_can_give_up_the_first(make_cluster, rng):
    cluster = make_cluster(drives=[2, 2, 2, 1]).start()
    bodies = fill(cluster, rng, 4)
    node = cluster.nodes[3]
    healthy(node)
    original, added = node.drives[0], add_drive(node, node.root / "added")
    await_copies(node, [original, added])
    remove_drive(node, original)
    healthy(node.restart(), 120)
    holds(node, bodies)


@pytest.mark.faults_only
def test_a_drive_whose_log_cannot_be_synced_has_a_readable_reason(tmp_path, make_cluster):
    try:
        disks = DriveSet(tmp_path, "error", "ext4", mib=512, count=1)
    except Unavailable as cause:
        pytest.skip(str(cause))
    cluster = make_cluster(drives=[[disks.directories[0], tmp_path / "second"], 2, 2, 2])
    try:
        node = cluster.start().nodes[0]
        s3 = node.client(retries=10)
        s3.create_bucket(Bucket="bucket")
        disks.drives[0].fail("pwrite")
        eventually(lambda: s3.put_object(Bucket="bucket", Key="small") and problems(node, "drive_out"))
        message = raised(node, "drive_out", "1")["message"]
        assert "metadata log" in message and "unwrap" not in message and "{" not in message, message
    finally:
        cluster.kill()
        disks.close()
        disks.remove()
        shutil.rmtree(tmp_path / "second", ignore_errors=True)


def test_a_node_without_metadata_ignores_the_outdated_map_of_a_node_that_starts(make_cluster, rng):
    cluster = make_cluster().start()
    bodies = fill(cluster, rng, 4)
    first, joining, third, outdated = cluster.nodes
    assert outdated.stop(60) == 0
    add_drive(joining, joining.drives[0].with_name("added"))
    cluster.kill()
    forget_metadata(joining)
    outdated.launch()
    joining.launch()
    eventually(lambda: "has a metadata quorum" in joining.log_text() or not joining.is_running(), 120)
    assert joining.is_running(), joining.log_tail()

    first.launch()
    third.launch()
    for node in cluster.nodes:
        node.await_ready()
    cluster.wait_until_whole(120)
    holds(joining, bodies)
