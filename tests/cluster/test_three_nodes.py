"""Three nodes write with any one of them down, and every object then survives the loss of any one node."""

import pytest

from cluster.test_growth import check_all
from cluster.test_last_resorts import destroy
from harness import cluster_faults
from harness.firn import Firn
from harness.steady_clients import INLINE, LARGE, STRIPED, SteadyClients

SIZES = [0, 1000, 16_385, 300_000, 3_000_001, 9_000_000]


def codings(node):
    return {row["erasure"] for row in node.status()["sets"] if row["open"]}


def started(make_cluster, **options):
    cluster = make_cluster(nodes=3, **options).start()
    cluster.wait_until(lambda: len(cluster.voters()) == 3, 30)
    cluster.nodes[0].client().create_bucket(Bucket="bucket")
    return cluster


def write_all_sizes(cluster, rng, prefix):
    bodies = {f"{prefix}/{size}": rng.randbytes(size) for size in SIZES}
    for key, body in bodies.items():
        rng.choice(cluster.living()).client(retries=10).put_object(Bucket="bucket", Key=key, Body=body)
    return bodies


def await_even(cluster):
    cluster.wait_until_whole(120)

    def is_even():
        growth = cluster.living()[0].status()["growth"]
        return growth["moving"] + growth["waiting"] == 0

    cluster.wait_until(is_even, 120)


@pytest.mark.faults
def test_each_node_is_killed_in_turn_before_and_after_the_moves(make_cluster, rng):
    cluster = started(make_cluster)
    bodies = write_all_sizes(cluster, rng, "before")
    for turn, node in enumerate(2 * cluster.nodes):
        node.kill()
        bodies |= write_all_sizes(cluster, rng, turn)
        assert codings(cluster.living()[0]) == {"3+3"}
        for other in cluster.living():
            check_all(other, bodies)
        node.start(60)
        cluster.wait_until(lambda node=node: cluster.drives_in() == 6 and codings(node) == {"4+2"}, 60)
        if turn >= 2:
            await_even(cluster)
    assert node.status()["growth"]["bytes_in_narrow_sets"] >= 6 * sum(SIZES[2:])
    assert "3+3" in Firn(node).text("status")
    assert Firn(node).run("fsck").returncode == 0


@pytest.mark.faults_only
@pytest.mark.parametrize("lost", [0, 1, 2])
def test_objects_of_an_outage_survive_the_loss_of_any_node_with_its_drives(make_cluster, rng, lost):
    cluster = started(make_cluster)
    cluster.nodes[0].kill()
    bodies = write_all_sizes(cluster, rng, "outage")
    cluster.nodes[0].start(60)
    cluster.wait_until(lambda: cluster.drives_in() == 6 and len(cluster.voters()) == 3, 60)
    destroy(cluster.nodes[lost])
    for node in cluster.living():
        check_all(node, bodies)


@pytest.mark.faults_only
def test_twenty_rolling_restarts_refuse_no_request_and_form_few_sets(make_cluster, seed):
    cluster = started(make_cluster)
    sets = len(cluster.nodes[0].status()["sets"])
    clients = SteadyClients(cluster, "bucket", seed, [INLINE, STRIPED, LARGE], lambda node: node.client(), pause=0.2)
    try:
        for turn in range(20):
            node = cluster.nodes[turn % 3]
            node.ask_to_stop()
            with clients.avoiding(node):
                assert node.stop(60) == 0
                clients.wait_for_more(5)
                node.start(60)
                cluster.wait_until(lambda: cluster.drives_in() == 6, 60)
        clients.finish()
    finally:
        clients.stop()
    await_even(cluster)
    clients.check(cluster.nodes[0])
    assert len(cluster.nodes[0].status()["sets"]) <= 2 * sets


@pytest.mark.faults_only
@pytest.mark.parametrize("fault", [cluster_faults.killed, cluster_faults.frozen, cluster_faults.parted,
                                   cluster_faults.estranged])
def test_histories_are_linearizable_under_a_fault_of_each_node(make_trial, rng, fault):
    trial = make_trial(nodes=3)
    for node in trial.cluster.nodes:
        trial.wait_for_more(20)
        with fault(trial.cluster, node, rng):
            trial.wait_for_more(20)
    print(trial.judge())
