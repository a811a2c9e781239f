"""Planned stops without an operator: the probe that holds a rollout, turns at SIGTERM, and `firn prepare`."""

import base64
import json
import random
import shutil
import subprocess
import time

import pytest

from harness.firn import Firn
from harness.health import cleared, raised

SETTLED = "/firn/health/ready?settled=true"
STOP_WAIT = ["--stop-wait", "9m"]
OBJECTS = 16


def body(number, size):
    return random.Random(number).randbytes(size)


def is_ready(node):
    return node.is_running() and node.health(SETTLED) == 200


def message(node, code):
    return " ".join(each["message"] for each in node.status()["problems"] if each["code"] == code)


@pytest.fixture
def filled(make_cluster):
    def make(nodes=4, size=100_000, flags=()):
        cluster = make_cluster(nodes=nodes, flags=[*STOP_WAIT, "--body-cache", "0", *flags]).start(120)
        cluster.wait_until(lambda: all(map(is_ready, cluster.nodes)), 60)
        s3 = cluster.nodes[0].client(retries=5)
        s3.create_bucket(Bucket="data")
        for number in range(OBJECTS):
            s3.put_object(Bucket="data", Key=str(number), Body=body(number, size))
        cluster.size = size
        return cluster

    return make


def check_objects(cluster):
    s3 = cluster.nodes[0].client(retries=3)
    for number in range(OBJECTS):
        assert s3.get_object(Bucket="data", Key=str(number))["Body"].read() == body(number, cluster.size)


def empty_drives(node):
    for drive in node.drives:
        shutil.rmtree(drive)
        drive.mkdir()


@pytest.mark.faults
def test_a_node_with_new_volumes_is_ready_only_after_its_repair(filled):
    cluster = filled(size=1 << 20, flags=["--repair-rate", "1MiB"])
    first = cluster.nodes[0]
    for node in cluster.nodes[:1:-1]:
        assert node.stop(60) == 0
        empty_drives(node)
        node.launch()
        node.await_ready(60)
        assert not is_ready(node)
        raised(node, "rollout_held")
        cluster.wait_until(lambda node=node: "repair" in message(node, "rollout_held"), 30)
        cluster.wait_until(lambda node=node: is_ready(node), 120)
        assert first.below_full_redundancy() == 0
        assert "holding the rollout" in node.log_text()
    check_objects(cluster)
    cleared(first, "rollout_held")


@pytest.mark.faults
def test_a_node_waits_to_stop_while_another_is_down(filled):
    cluster = filled()
    first, _, dead, last = cluster.nodes
    dead.kill()
    last.ask_to_stop()
    assert "node 4" in raised(first, "stop_waiting")["message"]
    assert last.health("/firn/health/ready") == 503 and "waiting to stop" in last.log_text()
    check_objects(cluster)
    dead.start(60)
    assert last.process.wait(60) == 0
    assert "without a turn" not in last.log_text()
    cleared(first, "stop_waiting")
    check_objects(cluster)


@pytest.mark.faults_only
def test_a_node_stops_at_its_deadline_and_says_what_it_waited_for(filled):
    cluster = filled()
    last = cluster.nodes[3]
    last.flags[last.flags.index("9m")] = "3s"
    last.restart()
    cluster.wait_until(lambda: is_ready(last), 60)
    cluster.nodes[2].kill()
    assert last.stop(60) == 0
    assert "because --stop-wait has passed: without node 4" in last.log_text()


@pytest.mark.faults_only
def test_nodes_that_are_stopped_together_take_turns(filled):
    cluster = filled()
    pending = cluster.nodes[1:]
    for node in pending:
        node.ask_to_stop()
    while pending:
        cluster.wait_until(lambda: not all(node.is_running() for node in pending), 60)
        time.sleep(3)  # A second node would have ended by now.
        (stopped,) = [node for node in pending if not node.is_running()]
        check_objects(cluster)
        pending.remove(stopped)
        stopped.start(60)
    assert not any("without a turn" in node.log_text() for node in cluster.nodes)


@pytest.mark.faults_only
def test_a_whole_cluster_stops_at_once_and_starts_with_a_dead_node(filled):
    cluster = filled()
    assert cluster.stop() == [0] * 4
    living = cluster.nodes[:3]
    for node in living:
        node.launch()
    for node in living:
        node.await_ready(60)
    cluster.wait_until(lambda: list(map(is_ready, living)) == [True, True, False], 60)
    check_objects(cluster)
    cluster.nodes[3].start(60)
    cluster.wait_until(lambda: all(map(is_ready, cluster.nodes)), 60)


@pytest.mark.faults_only
def test_a_rollout_ends_although_a_drive_is_dead_for_good(filled):
    cluster = filled(flags=["--rebuild-after", "10"])
    damaged, last = cluster.nodes[1], cluster.nodes[3]
    damaged.kill()
    shutil.rmtree(damaged.drives[1])
    damaged.drives[1].touch()
    damaged.start(60)
    for node in (last, cluster.nodes[2], damaged):
        cluster.wait_until(lambda: all(map(is_ready, cluster.nodes)), 180)
        assert node.stop(120) == 0
        check_objects(cluster)
        node.start(60)
    assert message(last, "drive_out")


@pytest.mark.faults_only
def test_a_wrong_master_key_stops_the_rollout_at_one_node(make_cluster):
    right, wrong = ("main:" + base64.b64encode(letter * 32).decode() for letter in (b"r", b"w"))
    cluster = make_cluster()
    for node in cluster.nodes:
        node.environment["FIRN_MASTER_KEY"] = right
    first, last = cluster.start().nodes[0], cluster.nodes[3]
    first.client().create_bucket(Bucket="data")
    first.client().put_object(Bucket="data", Key="k", Body=b"secret", ServerSideEncryption="AES256")
    last.environment["FIRN_MASTER_KEY"] = wrong
    last.restart()
    cluster.wait_until_whole()

    def is_held():
        assert not is_ready(last), "it was ready"
        return "key_unusable" in message(first, "rollout_held")

    cluster.wait_until(is_held, 30)
    assert "no longer holding" not in last.log_text()
    last.environment["FIRN_MASTER_KEY"] = right
    last.restart()
    cluster.wait_until(lambda: all(map(is_ready, cluster.nodes)), 60)


def prepare(cluster, members, *options, through=0):
    addresses = [f"{node.host}:{node.port}" for node in cluster.nodes[:members]]
    first = cluster.nodes[through]
    command = Firn(first).command("prepare", "--json", "--pool", "*", *options, "--members", *addresses)
    done = subprocess.run(command, env=first.full_environment(), capture_output=True, text=True, timeout=600)
    return done.returncode, done.stdout


@pytest.mark.faults_only
def test_prepare_drains_and_retires_the_surplus_nodes(filled):
    cluster = filled(nodes=6)
    code, said = prepare(cluster, 2)
    assert code == 1 and "cannot drain node" in said
    assert not any(drive["leaving"] for drive in cluster.nodes[0].status()["drives"])
    for through, retired in ((5, [5, 6]), (0, [])):
        code, said = prepare(cluster, 4, "--stall-timeout", "120", through=through)
        assert (code, json.loads(said)) == (0, {"members": [1, 2, 3, 4], "retired": retired, "draining": [],
                                                "returning": []})
    for node in cluster.nodes[4:]:
        assert node.process.wait(60) == 0
    assert cluster.nodes[3].stop(60) == 0
    check_objects(cluster)


@pytest.mark.faults_only
def test_prepare_rejects_a_restart_beside_a_dead_node_unless_that_one_is_first(filled):
    cluster = filled()
    cluster.nodes[3].kill()
    assert prepare(cluster, 4)[0] == 0
    cluster.nodes[3].start(60)
    cluster.wait_until_whole()
    cluster.nodes[1].kill()
    cluster.leader()
    code, said = prepare(cluster, 4, "--patience", "3")
    assert code == 1 and "node 4 cannot stop now" in said and "--no-hooks" in said
    assert prepare(cluster, 4, "--force")[0] == 0
