"""`firn` in a cluster: waiting for drains, frozen nodes, and errors that name the node to ask."""

import json

import pytest

from harness.cluster import CLUSTER_KEY
from harness.firn import Firn
from harness.support_bundle import leaks, unpack
from harness.terminal import OnTerminal


@pytest.fixture
def start(make_cluster, rng):
    def start_filled(*flags):
        cluster = make_cluster(flags=flags).start()
        s3 = cluster.nodes[0].client(retries=5)
        s3.create_bucket(Bucket="data")
        for number in range(40):
            s3.put_object(Bucket="data", Key=str(number), Body=rng.randbytes(300_000))
        return cluster

    return start_filled


def slots_of(node, drive):
    return next(row["places"] for row in node.status()["drives"] if row["drive"] == drive)


def other_than(cluster, node):
    return next(each for each in cluster.nodes if each is not node)


def test_a_drain_is_awaited_while_the_asked_leader_dies(start):
    cluster = start("--move-rate", "1MiB")
    leader = cluster.leader()
    other = other_than(cluster, leader)
    drive = 2 * other.number
    with OnTerminal(Firn(leader), "drain-drive", drive, "--wait") as shown:
        shown.expect(r"% Draining: \d+ of \d+ slots")
        leader.kill()
        shown.expect("drives out")  # Only another node can have said that.
        leader.start()
        assert shown.finish(300) == 0, shown.screen()
    assert shown.screen() == [f"Drive {drive} is drained. To remove it, run: firn retire-drive {drive}"]
    assert "removed from the cluster" in Firn(other).text("retire-drive", drive)


def test_a_drain_that_stalls_or_is_cancelled_exits_with_1(start):
    cluster = start()
    leader = cluster.leader()
    firn, down = Firn(leader), other_than(cluster, leader)
    down.kill()
    cluster.wait_until(lambda: cluster.drives_in() == 6, 60)
    drive = 2 * leader.number
    stalled = firn.run("drain-drive", drive, "--wait", "--stall-timeout", 2)
    assert (stalled.returncode, stalled.stdout) == (1, "")
    assert f"the drain of drive {drive} has made no progress for 2 seconds" in stalled.stderr
    assert f"Drives that are out: {2 * down.number - 1}, {2 * down.number}" in stalled.stderr

    with OnTerminal(firn, "drain-drive", drive, "--wait") as shown:
        shown.expect("Draining")
        firn.text("drain-drive", drive, "--undo")
        assert shown.finish() == 1
    assert "cancelled" in shown.screen()[0]


def test_a_node_drain_and_a_new_drive_are_awaited(start, tmp_path):
    cluster = start()
    node = cluster.nodes[0]
    (tmp_path / "added").mkdir()
    status = Firn(node).json("add-drive", tmp_path / "added", "--wait")
    assert (status["growth"]["moving"], status["growth"]["waiting"]) == (0, 0) and slots_of(node, 9) > 0
    assert Firn(node).run("drain-node", 4, "--wait", seconds=300).returncode == 0
    assert (slots_of(node, 7), slots_of(node, 8)) == (0, 0)
    assert "removed from the cluster" in Firn(node).text("retire-node", 4)


def test_commands_name_a_frozen_peer_and_cover_the_other_nodes(start):
    cluster = start()
    asked = cluster.leader()
    frozen, firn = other_than(cluster, asked), Firn(asked)
    frozen.freeze()
    commands = [["jobs"], ["scrub"], ["support-bundle", "bundle.zip"], ["status"], ["fsck"], ["raise-level"]]
    running = [firn.start(*words, "--json") for words in commands]
    jobs, scrub, bundle, status, fsck, level = (json.loads(each.communicate(timeout=120)[0]) for each in running)
    assert [each.returncode for each in running] == [1, 1, 1, 0, 0, 1]
    (failed,), (unchecked,) = jobs["failed_nodes"], scrub["unchecked_nodes"]
    assert failed["node"] == unchecked["node"] == frozen.number
    assert all(frozen.endpoint in why and "frozen" in why for why in (failed["error"], unchecked["why"]))
    assert len(scrub["drives"]) == 6 and len(fsck["unchecked_drives"]) == 2
    assert [row["node"] for row in status["nodes"] if row["state"] == "lost"] == [frozen.number]
    assert f"Node {frozen.number} is unreachable" in level["error"]

    assert {row["part"].split("/")[0] for row in bundle["missing"]} == {f"node-{frozen.number}"}
    files = unpack(asked.root / "bundle.zip")
    for node in cluster.living():
        assert json.loads(files[f"node-{node.number}/settings.json"])["cluster"]["node_id"] == node.number
    assert leaks(files, {"cluster key": CLUSTER_KEY, "root password": asked.secret_key}) == []


def test_errors_point_to_the_status_if_the_other_voters_are_frozen(make_cluster):
    cluster = make_cluster().start()
    leader = cluster.leader()
    asked, *frozen = sorted((cluster.nodes[number - 1] for number in cluster.voters()), key=lambda node: node is leader)
    for node in frozen:
        node.freeze()
    for process in [Firn(asked).start(*words) for words in (["usage"], ["verify"], ["drain-drive", 1])]:
        errors = process.communicate(timeout=120)[1]
        assert process.returncode == 1 and "Run 'firn status'" in errors
        assert "metadata leader" in errors or "a majority of the metadata nodes" in errors


def test_errors_name_the_node_that_has_the_drive_or_the_job(start, make_server):
    cluster = start()
    first, third = Firn(cluster.nodes[0]), Firn(cluster.nodes[2])
    advice = f"repeat the command with --endpoint {third.server.endpoint}"
    assert first.refused("replace-drive", 5).endswith(f"Drive 5 belongs to node 3: {advice}")
    assert "--endpoint" not in third.refused("replace-drive", 5)

    report = third.text("verify")
    assert first.refused("verify", "--attach").endswith(f"Node 3 has run one: {advice}")
    assert third.text("verify", "--attach") == report

    source = make_server("source").start()
    source.client().create_bucket(Bucket="old")
    source.client().put_object(Bucket="old", Key="large", Body=bytes(4 << 20))
    body = {"url": source.endpoint, "access_key": source.access_key, "secret_key": source.secret_key,
            "bytes_per_second": 1000}
    assert third.server.wire().post("/firn/admin/v1/imports", body=json.dumps(body).encode()).status < 300
    assert f"Node 3 is running one: {advice}" in first.text("import", "--status")
    assert first.refused("import", "--cancel").endswith(f"Node 3 is running one: {advice}")
