"""Random sequences of operator procedures lose only what the manual says, and the health list tells the truth.

FIRN_PROCEDURE_SEEDS and FIRN_PROCEDURE_CLUSTER_SEEDS choose the seeds, as "7" or "100-199". FIRN_PROCEDURE_STEPS is
the number of steps, or a list such as "backup:east,rotate:east,restore:east".
"""

import contextlib
import os

import pytest

from harness.tiers import make_tier  # noqa: F401
from procedures.stores import CLUSTER_FLAGS, FLAGS, Store, volume_at
from procedures.trial import Trial

SHORT_SEQUENCES = {
    1: "drive_outage:east,backup:east,restore:east",
    2: "rotate:west,switchover:east,failover:west",
    3: "snapshot:east,wrong_clock:east,roll_back:east",
}


def seeds(variable, default):
    first, _, last = os.environ.get(variable, default).partition("-")
    return range(int(first), int(last or first) + 1)


@pytest.fixture
def run_trial(make_server, make_cluster, make_tier, tmp_path):  # noqa: F811
    with contextlib.ExitStack() as stack:
        def make_store(name, is_cluster=False):
            volumes = [tmp_path / f"{name}-volume{number}" for number in range(1, 7 if is_cluster else 2)]
            mounted = [volume for volume in volumes if stack.enter_context(volume_at(volume))]
            if is_cluster:
                drives = [[volume / f"drive{2 * at + each}" for each in (1, 2)] for at, volume in enumerate(volumes)]
                cluster = make_cluster(name, drives=drives, flags=CLUSTER_FLAGS, room=6)
                spares = [cluster.make_node(number, cluster.places) for number in (5, 6)]
                store = Store(name, cluster.nodes, mounted[:4], spares)
            else:
                drives = [volumes[0] / f"drive{number}" for number in range(1, 7)]
                store = Store(name, [make_server(name, drives=drives, flags=FLAGS)], mounted)
            stack.callback(store.kill, store.nodes + store.spares)
            return store

        def run(seed, steps, with_cluster=False):
            chosen = os.environ.get("FIRN_PROCEDURE_STEPS", str(steps))
            tier = make_tier(flags=["--io-threads", "1"])
            trial = Trial(seed, make_store("east", with_cluster), make_store("west"), tier)
            try:
                trial.run(int(chosen)) if chosen.isdigit() else trial.run(0, chosen.split(","))
            except Exception as failure:
                failure.add_note("\n".join([f"seed {seed}, steps:", *trial.log]))
                raise
            print(*trial.log, sep="\n")

        yield run


@pytest.mark.parametrize("number", SHORT_SEQUENCES)
def test_short_procedures(run_trial, number):
    run_trial(number, SHORT_SEQUENCES[number])


@pytest.mark.faults_only
@pytest.mark.parametrize("number", seeds("FIRN_PROCEDURE_SEEDS", "100-119"))
def test_procedures_on_one_machine(run_trial, number):
    run_trial(number, 6)


@pytest.mark.faults_only
@pytest.mark.parametrize("number", seeds("FIRN_PROCEDURE_CLUSTER_SEEDS", "100-103"))
def test_procedures_with_a_cluster(run_trial, number):
    run_trial(number, 5, with_cluster=True)
