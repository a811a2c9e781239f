"""`firn recover` on running nodes: after the loss of a quorum, and after the loss of all metadata."""

import base64
import re
import shutil
import time

import pytest

from cluster.test_last_resorts import SPARE, destroy, fill, forget_metadata, holds
from harness import health
from harness.deletion import reasons
from harness.firn import Firn
from harness.restores import recover


def await_plan(cluster, node, text, *words):
    """Returns the id of the plan that contains `text`."""
    shown = []

    def look():
        shown[:] = [recover(node, *words)]
        assert text in shown[0].stdout, shown[0]
        # The id changes when another node begins to respond.
        assert shown[0].stdout.count("does not respond") <= sum(not each.is_running() for each in cluster.nodes)
        return True

    cluster.wait_until(look, 60)
    return re.search(r"--accept-loss (\w+)", shown[0].stdout)[1]


def leftovers(nodes):
    patterns = ("meta.before-*", "firn.backup-*", "firn.recovery")
    return [path for node in nodes for drive in node.drives for pattern in patterns for path in drive.glob(pattern)]


def finish(node, nodes):
    health.raised(node, "recovery_unfinished")
    assert reasons(node)
    assert "The recovery is finished" in Firn(node).text("recover", "--finish")
    for each in nodes:
        health.cleared(each, "recovery_unfinished", seconds=0)
    assert not reasons(node) and not leftovers(nodes)
    assert "No recovery is under way" in Firn(node).text("recover", "--finish")


def back_up(node, tmp_path):
    Firn(node).text("metadata", "backup", tmp_path / "backup")
    return tmp_path / "backup"


def test_a_standalone_server_gets_its_metadata_back(make_server, tmp_path):
    server = make_server().start()
    server.client().create_bucket(Bucket="bucket")
    server.client().put_object(Bucket="bucket", Key="key", Body=bytes(100_000))
    backup = back_up(server, tmp_path)
    assert "nothing to recover" in recover(server).stdout
    server.stop()
    assert "start firnd" in recover(server).stderr
    for drive in server.drives:
        shutil.rmtree(drive / "meta")
    assert "name a backup" in recover(server).stderr
    plan = re.search(r"--accept-loss (\w+)", recover(server, "--backup", backup).stdout)[1]
    assert "not the current one" in recover(server, "--backup", backup, "--accept-loss", "0").stderr
    assert not leftovers([server])
    assert "Start firnd" in recover(server, "--backup", backup, "--accept-loss", plan).stdout
    server.start()
    assert "No problems found" in recover(server, "--backup", backup, "--accept-loss", plan).stdout
    assert server.client().get_object(Bucket="bucket", Key="key")["Body"].read() == bytes(100_000)
    finish(server, [server])
    assert "not the current one" in recover(server, "--backup", backup, "--accept-loss", plan).stderr


def test_a_plan_ends_when_its_backup_is_replaced(make_server, tmp_path):
    server = make_server().start()
    older = back_up(server, tmp_path).rename(tmp_path / "older")
    server.client().create_bucket(Bucket="later")
    backup = back_up(server, tmp_path)
    plan = re.search(r"--accept-loss (\w+)", recover(server, "--backup", backup).stdout)[1]
    older.replace(backup)
    assert "not the current one" in recover(server, "--backup", backup, "--accept-loss", plan).stderr


@pytest.mark.faults_only
def test_a_restore_without_the_master_key_of_its_time_is_no_success(make_server, tmp_path):
    old, new = (f"{name}:{base64.b64encode(name.encode().ljust(32)).decode()}" for name in ("old", "new"))
    server = make_server(environment={"FIRN_MASTER_KEY": old}).start()
    server.client().create_bucket(Bucket="bucket")
    server.client().put_object(Bucket="bucket", Key="key", Body=b"secret", ServerSideEncryption="AES256")
    backup = back_up(server, tmp_path)
    server.environment = {"FIRN_MASTER_KEY": f"{new},{old}"}
    Firn(server.restart()).text("kms", "rotate", "--from", "old")
    server.environment = {"FIRN_MASTER_KEY": new}
    plan = re.search(r"--accept-loss (\w+)", recover(server.restart(), "--backup", backup).stdout)[1]
    done = recover(server, "--backup", backup, "--accept-loss", plan)
    assert done.returncode != 0 and re.search(r"CRITICAL: .*\bold\b", done.stdout), done
    server.environment = {"FIRN_MASTER_KEY": f"{new},{old}"}
    assert recover(server.restart(), "--backup", backup, "--accept-loss", plan).returncode == 0
    assert server.client().get_object(Bucket="bucket", Key="key")["Body"].read() == b"secret"


def test_a_restore_that_fails_puts_the_metadata_back(make_server, tmp_path):
    server = make_server().start()
    backup = back_up(server, tmp_path)
    server.client().create_bucket(Bucket="later")
    server.stop()
    server.drives[-1].rename(tmp_path / "unmounted")
    server.drives.pop()  # A restore needs all drives.
    server.start()
    plan = re.search(r"--accept-loss (\w+)", recover(server, "--backup", backup).stdout)[1]
    assert "the plan has failed" in recover(server, "--backup", backup, "--accept-loss", plan).stderr
    server.await_ready()
    assert [each["Name"] for each in server.client().list_buckets()["Buckets"]] == ["later"]


@pytest.mark.faults_only
@pytest.mark.parametrize("restarts", [False, True])
def test_a_lost_quorum_is_recovered_and_a_late_node_rejoins(make_cluster, rng, restarts):
    cluster = make_cluster(flags=SPARE).start()
    bodies = fill(cluster, rng)
    voters = [cluster.nodes[number - 1] for number in cluster.voters()]
    lost, late = voters[:2]
    left = [node for node in cluster.nodes if node not in (lost, late)]
    time.sleep(1)  # The learner is not part of a commit.
    destroy(lost)
    late.kill()
    for node in left if restarts else []:
        node.kill()
        node.launch()
    plan = await_plan(cluster, left[0], "the only voter")
    assert "First try to bring back" in recover(left[0]).stdout and not leftovers(left)
    pids = [node.process.pid for node in left]
    done = recover(left[0], "--accept-loss", plan)
    assert "The metadata is recovered" in done.stdout, done
    assert [node.process.pid for node in left if node.is_running()] == pids
    holds(left[1], bodies)
    assert Firn(left[0]).run("recover", "--finish").returncode == 1

    late.launch()
    lost.launch()
    plan = await_plan(cluster, left[0], f"stale metadata of node {late.number} ")
    done = recover(left[0], "--accept-loss", plan)
    assert "The metadata is recovered" in done.stdout, done
    cluster.wait_until_whole(120)
    assert recover(left[0], "--accept-loss", plan).returncode == 0
    finish(left[0], cluster.nodes)
    holds(late, bodies)


@pytest.mark.faults_only
@pytest.mark.parametrize("flags", [[], ["--metadata-groups", "2"]])
def test_all_metadata_is_restored_although_everything_is_killed_again_and_again(make_cluster, rng, tmp_path, flags):
    cluster = make_cluster(flags=flags).start()
    bodies = fill(cluster, rng)
    node = cluster.nodes[2]
    backup = back_up(node, tmp_path)
    cluster.stop()
    for each in cluster.nodes:
        forget_metadata(each)
        each.launch()
    plan = await_plan(cluster, node, "Plan: restore", "--backup", backup)
    assert all(each.is_running() for each in cluster.nodes)
    for text in ("stopping after signal", "carrying out the recovery plan", "is now the leader", "marked in"):
        seen = node.log_text().count(text)
        command = Firn(node).start("recover", "--backup", backup, "--accept-loss", plan, "--drives", *node.drives)
        deadline = time.monotonic() + 20
        while node.log_text().count(text) == seen and command.poll() is None and time.monotonic() < deadline:
            time.sleep(0.002)
        cluster.kill()
        command.kill()
        command.communicate()
        for each in cluster.nodes:
            each.launch()
    node.await_ready(60)
    done = recover(node, "--backup", backup, "--accept-loss", plan)
    assert done.returncode == 0, done
    holds(cluster.nodes[0], bodies)
    finish(node, cluster.nodes)


@pytest.mark.faults_only
def test_the_output_leads_from_corrupt_metadata_to_a_restore(make_cluster, rng, tmp_path):
    cluster = make_cluster(nodes=3).start()
    bodies = fill(cluster, rng)
    node = cluster.nodes[1]
    backup = back_up(node, tmp_path)
    cluster.kill()
    for file in cluster.root.glob("*/*/meta/*/CURRENT"):
        file.write_text("damaged")
    node.launch()
    assert node.process.wait(60) == 1
    node.environment |= {"FIRN_NODES": cluster.places.list, "FIRN_LISTEN": f"{node.host}:{node.port}"}
    assert "rename DRIVE/meta to DRIVE/meta.corrupt" in recover(node).stderr
    for each in cluster.nodes:
        for drive in each.drives:
            (drive / "meta").rename(drive / "meta.corrupt")
        each.launch()
    cluster.wait_until(lambda: "run `firn recover`" in Firn(node).run("status").stderr, 60)
    stranger = Firn(node, {"FIRN_ROOT_USER": node.access_key, "FIRN_ROOT_PASSWORD": "another-password"})
    assert "only its own root credential" in stranger.refused("recover")
    plan = await_plan(cluster, node, "nodes 1, 2, 3 are only unmounted", "--backup", backup)
    assert recover(node, "--backup", backup, "--accept-loss", plan).returncode == 0
    holds(cluster.nodes[0], bodies)


@pytest.mark.faults_only
def test_a_serving_cluster_goes_back_to_a_backup_and_keeps_later_shards_until_the_finish(make_cluster, rng, tmp_path):
    cluster = make_cluster(flags=["--stop-wait", "9m", "--reclaim-grace", "1"]).start()
    bodies = fill(cluster, rng)
    node = cluster.nodes[1]
    backup = back_up(node, tmp_path)
    node.client().put_object(Bucket="bucket", Key="later", Body=bytes(1 << 20))
    plan = await_plan(cluster, node, "THE STORE IS SERVING", "--backup", backup)
    done = recover(node, "--backup", backup, "--accept-loss", plan)
    assert done.returncode == 0, done
    for each in cluster.nodes:
        holds(each, bodies)
        assert any((drive / f"meta.before-{plan}").exists() for drive in each.drives)

    def orphans():
        return Firn(node).json("fsck")["orphaned"]["records"]

    time.sleep(15)
    assert orphans() == 6
    finish(node, cluster.nodes)
    cluster.wait_until(lambda: orphans() == 0, 180)


@pytest.mark.faults_only
def test_a_backup_is_preferred_to_a_node_that_has_fallen_behind_it(make_cluster, tmp_path):
    cluster = make_cluster().start()
    *lost, behind = cluster.nodes
    lost[0].client().create_bucket(Bucket="early")
    time.sleep(1)
    behind.stop()
    lost[0].client(retries=5).create_bucket(Bucket="late")
    backup = back_up(lost[0], tmp_path)
    cluster.kill()
    for node in lost:
        forget_metadata(node)
    for node in cluster.nodes:
        node.launch()
    await_plan(cluster, behind, "No scheduled backup could be read")
    behind.environment = behind.environment | {"FIRN_BACKUP_TARGET": str(backup)}
    plan = await_plan(cluster, behind, "The backup is newer")
    assert recover(behind, "--accept-loss", plan).returncode == 0
    assert [each["Name"] for each in behind.client().list_buckets()["Buckets"]] == ["early", "late"]


@pytest.mark.faults_only
def test_nodes_of_two_clusters_get_no_plan(make_cluster):
    cluster = make_cluster(nodes=3).start()
    first = cluster.nodes[0]
    cluster.stop()
    for drive in [drive for node in cluster.nodes for drive in node.drives]:
        drive.rename(drive.with_suffix(".unmounted"))
    cluster.start()
    first.stop()
    for drive in first.drives:
        shutil.rmtree(drive)
        drive.with_suffix(".unmounted").rename(drive)
    first.launch()
    cluster.wait_until(lambda: "the cluster that you want to keep" in recover(first).stderr, 60)


def test_a_node_that_joined_after_the_backup_rejoins(make_cluster, rng, tmp_path):
    cluster = make_cluster(room=5).start()
    first = cluster.nodes[0]
    bodies = fill(cluster, rng, 6)
    backup = back_up(first, tmp_path)
    late = cluster.add_node().await_ready(120)
    cluster.wait_until(lambda: cluster.drives_in() == 10, 60)
    plan = await_plan(cluster, first, "Plan: restore", "--backup", backup)
    assert "The metadata is recovered" in recover(first, "--backup", backup, "--accept-loss", plan).stdout
    holds(late.await_ready(), bodies)
    assert len(first.status()["nodes"]) == 5
