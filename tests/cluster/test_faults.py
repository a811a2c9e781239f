"""Each fault alone, and all at random, while clients go on: nothing acknowledged is lost, and no answer is stale."""

import collections
import contextlib
import itertools
import time

import pytest
from cluster.test_growth import assert_no_shard_is_missing, check_all, put_some

from harness import cluster_faults, failing_drives

KINDS = {fault.__name__.replace("_", " "): fault for fault in cluster_faults.OF_PROCESSES + cluster_faults.OF_NETWORKS}
DRIVE_FAULTS = {"cache": [cluster_faults.drive_loses_power, cluster_faults.drive_is_lost]}
DRIVE_FAULTS["error"] = [cluster_faults.reads_fail, cluster_faults.writes_fail, *DRIVE_FAULTS["cache"]]
DRIVE_MIB = 1024  # Of each drive that is a file system of its own.


@pytest.fixture
def trial(make_trial):
    return make_trial()


@pytest.mark.faults_only
@pytest.mark.parametrize("kind", KINDS)
def test_a_fault_of_one_node_is_survived(trial, rng, kind):
    cluster = trial.cluster
    trial.wait_for_more(20)
    for node in cluster.leader(), rng.choice(cluster.nodes):
        with KINDS[kind](cluster, node, rng):
            trial.wait_for_more(20)
    print(trial.judge())


@pytest.mark.faults_only
def test_a_node_that_is_stopped_during_its_start_exits_cleanly(trial, rng):
    cluster, node = trial.cluster, trial.cluster.leader()
    with cluster_faults.killed_for_a_moment(cluster, node, rng), cluster_faults.stopped(cluster, node, rng):
        assert node.process.wait(60) == 0
    trial.wait_for_more(20)
    print(trial.judge())


@pytest.mark.faults_only
def test_flipped_bytes_on_one_node_are_survived(trial, rng):
    trial.wait_for_more(40)
    with cluster_faults.flipped(trial.cluster, rng.choice(trial.cluster.nodes), rng):
        trial.wait_for_more(20)
    print(trial.judge())


@pytest.mark.faults_only
def test_full_drives_of_one_node_are_survived(make_trial, rng):
    try:
        trial = make_trial(mib=DRIVE_MIB)
    except failing_drives.Unavailable as cause:
        pytest.skip(str(cause))
    trial.wait_for_more(20)
    with cluster_faults.full(trial.cluster, rng.choice(trial.cluster.nodes), rng):
        trial.wait_for_more(20, 120)
    print(trial.judge())


@pytest.mark.faults
@pytest.mark.parametrize("model", ["error", pytest.param("cache", marks=pytest.mark.faults_only)])
def test_failing_drives_of_one_node_are_survived(make_trial, rng, full, model):
    """One of the faults that drives of a model can have, chosen by the seed, or each of them twice."""
    try:
        trial = make_trial(mib=DRIVE_MIB, model=model)
    except failing_drives.Unavailable as cause:
        pytest.skip(str(cause))
    cluster = trial.cluster
    bodies = put_some(cluster, rng, 8)
    for kind in 2 * DRIVE_FAULTS[model] if full else [rng.choice(DRIVE_FAULTS[model])]:
        node = rng.choice([cluster.leader(), *cluster.nodes])
        with kind(cluster, node, rng):
            trial.wait_for_more(20)
            for other in cluster.nodes:
                if other is not node:
                    check_all(other, bodies)
            cluster.wait_until(lambda: cluster.drives_in() == 7, 60)
        cluster.wait_until_whole(120)
        assert_no_shard_is_missing(rng.choice(cluster.nodes))
    print(trial.judge())


@pytest.mark.faults
def test_any_two_of_six_nodes_may_go_at_once(make_trial, rng, full):
    """One pair that the seed chooses, or all of them, one after another."""
    trial = make_trial(nodes=6, each=1)
    cluster = trial.cluster
    bodies = put_some(cluster, rng, 6)
    pairs = list(itertools.combinations(cluster.nodes, 2))
    for pair in rng.sample(pairs, len(pairs) if full else 1):
        cluster.wait_until(lambda: len(cluster.voters()) == 5, 60)
        trial.wait_for_more(10)
        kill_at_once(pair)
        trial.wait_for_more(20)
        for node in cluster.living():
            check_all(node, bodies)
        for node in pair:
            node.launch()
        for node in pair:
            node.await_ready(90)
        cluster.wait_until_whole(120)
    print(trial.judge())


def kill_at_once(nodes):
    for node in nodes:
        node.process.kill()
    for node in nodes:
        node.kill()  # Waits for its end.


@pytest.mark.faults_only
def test_restarts_one_after_another_and_of_all_nodes_at_once_are_survived(trial, rng):
    counts = collections.Counter()
    while sum(counts.values()) < 32:
        how = rng.choice(["all killed", "all stopped", "one after another", "the leader killed"])
        restart(trial.cluster, how, rng)
        counts[how] += 1
        trial.wait_for_more(2, 90)
    print(f"{dict(counts)}: {trial.judge()}")


def restart(cluster, how, rng):
    if how == "one after another":
        for node in rng.sample(cluster.nodes, len(cluster.nodes)):
            node.stop(60)
            node.start(60)
        return
    nodes = [cluster.leader()] if how == "the leader killed" else cluster.nodes
    for node in nodes:
        node.ask_to_stop() if how == "all stopped" else node.kill()
    for node in rng.sample(nodes, len(nodes)):
        node.stop(60)
        node.launch()
        time.sleep(rng.choice([0, 0, 1]))
    for node in nodes:
        node.await_ready(90)


@pytest.mark.faults
@pytest.mark.parametrize("nodes", [4, pytest.param(6, marks=pytest.mark.faults_only)])
def test_all_faults_at_random_are_survived(make_trial, rng, full, request, nodes):
    """The six give up what is away for longer than some seconds, as is done by default after minutes."""
    kinds = [*KINDS.values(), *cluster_faults.OF_DRIVES, *cluster_faults.BY_OPERATORS]
    flags = ["--rebuild-after", "5"] if nodes == 6 else []
    try:
        trial = make_trial(nodes, mib=DRIVE_MIB, flags=flags)
        kinds += cluster_faults.OF_FILE_SYSTEMS
    except failing_drives.Unavailable as cause:
        print(f"no drives run full or lose their power: {cause}")
        trial = make_trial(nodes, flags=flags)
    seconds = request.config.getoption("--fault-seconds") or (1_200 if full else 45)
    end = time.monotonic() + seconds
    # Bytes that flip stay flipped until they are read: two nodes of which some are damaged are more than may be lost.
    damaged = rng.choice(trial.cluster.nodes)
    faults = collections.Counter()
    while time.monotonic() < end:
        befall(trial, rng, kinds, damaged, faults)
    print(f"{sum(faults.values())} faults in {seconds} s: {dict(faults)}; {trial.judge()}")


def befall(trial, rng, kinds, damaged, faults):
    """One or two faults at once, on nodes at random, one within the other."""
    cluster = trial.cluster
    with contextlib.ExitStack() as stack:
        touched = None  # By a fault of its drives: another would meet files that it can't read or write.
        for _ in range(rng.choice([1, 1, 2])):
            kind = rng.choice(kinds)
            node = damaged if kind is cluster_faults.flipped else rng.choice(cluster.nodes)
            of_drives = kind in cluster_faults.OF_DRIVES + cluster_faults.OF_FILE_SYSTEMS
            again = of_drives and node is touched
            if node.is_running() and not node.frozen and node.has_right_clock() and not again:
                stack.enter_context(kind(cluster, node, rng))
                faults[kind.__name__] += 1
                touched = node if of_drives else touched
            time.sleep(rng.uniform(0, 3))
        time.sleep(rng.uniform(0, 5))
    trial.look()
    for node in cluster.nodes:
        if not node.is_running():
            node.launch()
    if rng.random() < 0.5:
        trial.wait_for_more(1, 90)
