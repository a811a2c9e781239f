"""For each fault of the cluster's model, the status names the cause first, and its remedy ends the problem."""

import contextlib
import re
import shlex
import time

import pytest

from cluster.test_last_resorts import fill, holds
from cluster.test_recover import await_plan, finish, recover
from harness import cluster_faults as faults
from harness.failing_drives import DriveSet, Unavailable
from harness.firn import Firn
from harness.health import cleared, healthy, problems, raised
from harness.sites import eventually


def shown(node):
    """The entries that `firn status` prints: their severity, code, and lines."""
    entries = re.findall(r"^(CRITICAL|WARNING) +(\w+).*\n((?: {10}.*\n)+)", Firn(node).text("status"), re.M)
    return [(severity, code, [line.strip() for line in lines.splitlines()]) for severity, code, lines in entries]


def await_only(node, codes, provoke=lambda: None):
    """Waits until the text of the status has only entries with these codes. Returns the first one's remedy."""
    def look():
        provoke()
        entries = shown(node)
        return entries and all(code in codes for _, code, _ in entries) and entries[0][2][-1]

    return eventually(look, 90, lambda: problems(node))


def write_some(node):
    for number in range(4):
        node.wire().put(f"/bucket/probe-{number}", bytes(200_000))


def has_recovered(cluster, bodies):
    for node in cluster.nodes:
        node.await_ready(90)
        healthy(node, 120)
    for number in range(4):
        cluster.nodes[0].client(retries=8).delete_object(Bucket="bucket", Key=f"probe-{number}")
    holds(cluster.nodes[-1], bodies)


@pytest.mark.faults_only
@pytest.mark.parametrize("fault", [faults.killed, faults.stopped, faults.frozen, faults.parted, faults.deaf,
                                   faults.mute, faults.estranged], ids=lambda fault: fault.__name__)
def test_a_node_that_cannot_be_reached_is_one_entry(make_network_cluster, rng, fault):
    cluster = make_network_cluster()
    bodies = fill(cluster, rng, 6)
    node = cluster.leader()
    observer = next(each for each in cluster.nodes if each is not node)
    with fault(cluster, node, rng):
        if fault is not faults.estranged:  # That marks no drive out.
            for code in "node_unreachable", "drive_out", "objects_degraded":
                raised(observer, code)
            assert [code for _, code, _ in shown(observer)] == ["node_unreachable"]
            assert "It causes drive_out, objects_degraded" in shown(observer)[0][2][1]
            assert all(each["remedy"] == problems(observer)[0]["remedy"] for each in problems(observer, "drive_out"))
        remedy = await_only(observer, {"node_unreachable", "metadata_no_leader"})
        named = int(re.match(r"Start or restart node (\d+), or repair its network\.", remedy)[1])
        assert named == node.number or fault is faults.estranged
        if fault in faults.OF_NETWORKS:
            cluster.network.heal()
        else:
            node.kill()
            node.launch()
        has_recovered(cluster, bodies)
        if fault is faults.killed:
            node.kill()  # The fault ends by starting it.


@pytest.mark.faults_only
@pytest.mark.parametrize("fault", [faults.killed_for_a_moment, faults.flapping, faults.lossy, faults.jumping,
                                   faults.flipped, faults.drained], ids=lambda fault: fault.__name__)
def test_a_passing_fault_never_advises_new_drives_or_a_recovery(make_network_cluster, rng, fault):
    cluster = make_network_cluster()
    bodies = fill(cluster, rng, 6)
    voters = cluster.voters()
    node = next(each for each in cluster.nodes if each.number not in voters)
    observer = cluster.leader()
    with fault(cluster, node, rng):
        if fault is faults.flipped:
            Firn(node).run("scrub")
        end = time.monotonic() + 8
        while time.monotonic() < end:
            for entry in problems(observer):
                assert re.match(r"Wait |Start or restart node|Synchronise the clock", entry["remedy"]), entry
            time.sleep(0.1)
    has_recovered(cluster, bodies)


@pytest.mark.faults_only
def test_a_wrong_clock_is_one_entry(make_network_cluster, rng):
    cluster = make_network_cluster()
    bodies = fill(cluster, rng, 6)
    node = cluster.nodes[2]
    with faults.ahead(cluster, node, rng):
        assert await_only(cluster.nodes[0], {"clock_skew"}) == "Synchronise the clock of node 3."
    has_recovered(cluster, bodies)


@pytest.fixture
def with_failing_drives(tmp_path, make_cluster, rng):
    """A cluster, its objects, and its last node, whose drives are file systems that can fail."""
    try:
        disks = DriveSet(tmp_path, "error", "xfs", mib=512, count=2)
    except Unavailable as cause:
        pytest.skip(str(cause))
    with contextlib.ExitStack() as stack:
        stack.callback(disks.remove)
        stack.callback(disks.close)
        cluster = make_cluster(drives=[2, 2, 2, disks.directories])
        stack.callback(cluster.kill)
        node = cluster.start().nodes[3]
        node.file_systems = disks.drives
        yield cluster, fill(cluster, rng, 12), node


@pytest.mark.faults_only
@pytest.mark.parametrize("fault", [faults.drive_loses_power, faults.drive_is_lost, faults.reads_fail,
                                   faults.writes_fail], ids=lambda fault: fault.__name__)
def test_a_failed_drive_is_one_entry_and_its_command_replaces_it(with_failing_drives, rng, fault, tmp_path):
    cluster, bodies, node = with_failing_drives
    observer = cluster.nodes[0]

    def provoke():
        write_some(observer)
        Firn(node).run("verify")

    with fault(cluster, node, rng):
        eventually(lambda: provoke() or problems(observer, "drive_out"), 30, lambda: problems(observer))
        eventually(lambda: "replace-drive" in await_only(observer, {"drive_out"}))
        (_, _, lines), = shown(observer)
        words = shlex.split(re.search(r"run 'firn (replace-drive \d+ DIRECTORY)' on its node", lines[-1])[1])
        spare = tmp_path / "spare"
        spare.mkdir()
        Firn(node).text(*words[:-1], spare)
        has_recovered(cluster, bodies)


@pytest.mark.faults_only
def test_a_node_whose_drives_have_all_failed_is_told_to_restart(with_failing_drives, rng):
    cluster, bodies, node = with_failing_drives
    observer = cluster.nodes[0]
    with faults.all_drives_lose_power(cluster, node, rng):
        remedy = await_only(observer, {"writes_rejected"}, lambda: write_some(observer))
        assert remedy.startswith("Bring back the failed drives of node 4, and restart it.")
    has_recovered(cluster, bodies)


@pytest.mark.faults_only
def test_a_full_node_needs_space(with_failing_drives, rng):
    cluster, bodies, node = with_failing_drives
    observer = cluster.nodes[0]
    with faults.full(cluster, node, rng):
        codes = {"metadata_full", "drive_full", "drive_nearly_full"}
        remedy = await_only(observer, codes, lambda: write_some(observer))
        assert re.search(r"[Aa]dd space|free space", remedy)
    has_recovered(cluster, bodies)


@pytest.mark.faults_only
def test_machines_that_return_after_a_recovery_are_stale_and_need_no_new_drives(make_cluster, rng):
    cluster = make_cluster().start()
    bodies = fill(cluster, rng)
    lost = [cluster.nodes[number - 1] for number in cluster.voters()[:2]]
    left = [node for node in cluster.nodes if node not in lost]
    time.sleep(1)  # The learner is not part of a commit.
    for node in lost:
        node.kill()
    raised(left[0], "metadata_no_leader")
    first = shown(left[0])[0]
    assert first[1] == "metadata_no_leader" and "If they are lost for good, run 'firn recover'" in first[2][-1]
    recover(left[0], "--accept-loss", await_plan(cluster, left[0], "the only voter"))
    raised(left[0], "objects_unreadable")
    assert problems(left[0])[0]["remedy"].startswith("Start or restart node")

    for node in lost:
        node.launch()
    for node in lost:
        raised(left[0], "node_stale", str(node.number))
    cleared(left[0], "node_unreachable")
    text = Firn(left[0]).text("status")
    assert "replace-drive" not in text and len(re.findall(r"^ +\d +- +stale ", text, re.M)) == 2
    assert shown(left[0])[0][2][-1].startswith("Run 'firn recover', and accept its plan.")
    done = recover(left[0], "--accept-loss", await_plan(cluster, left[0], "stale metadata of nodes"))
    assert done.returncode == 0, done
    cleared(left[0], "node_stale")
    finish(left[0], cluster.nodes)
    has_recovered(cluster, bodies)


def test_every_fault_of_the_model_is_tested_here():
    with open(__file__) as source:
        named = set(re.findall(r"faults\.(\w+)", source.read()))
    model = faults.OF_PROCESSES + faults.OF_NETWORKS + faults.OF_DRIVES + faults.OF_FILE_SYSTEMS + faults.BY_OPERATORS
    assert {fault.__name__ for fault in model} <= named


def test_a_retired_drive_of_an_idle_node_has_no_open_file(make_cluster, rng):
    cluster = make_cluster().start()
    fill(cluster, rng, 4)
    for node in cluster.nodes:
        for _ in range(8):  # Each connection may reach another thread.
            write_some(node)
    node = cluster.nodes[1]
    firn = Firn(node)
    firn.text("drain-drive", 3, "--wait")
    eventually(lambda: firn.run("retire-drive", 3).returncode == 0)
    eventually(lambda: "drive 3 is retired and closed" in node.log_text())
    retired = f"{node.drives[0]}/"
    eventually(lambda: not [path for path in node.open_files() if path.startswith(retired)], 3, node.open_files)
