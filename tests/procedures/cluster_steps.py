"""What Kubernetes does to a cluster, and nodes that are full or slow. None of these steps may lose anything."""

import contextlib
import shutil

from harness.deletion import copy_drives
from harness.failing_drives import DriveSet, Unavailable, stalling
from harness.metadata_drives import renew_drive
from procedures import checks
from procedures.stores import VOLUME_SIZE, resize, slowly


def await_probe(node):
    slowly(lambda: node.health("/firn/health/ready?settled=true") == 200, node.log_tail)


def split_off_node(trial, store):
    """Returns one node and the others. The writer reaches a replica through its first node, so that one is spared."""
    node = trial.rng.choice(store.nodes if store is trial.writer else store.nodes[1:])
    trial.note(f"  node {node.number}")
    return node, [each for each in store.nodes if each is not node]


def roll(trial, store, change=lambda node: None):
    """Restarts the nodes as a StatefulSet does: the next one as soon as the probe passes."""
    for node in reversed(store.nodes):
        with trial.writing():
            assert node.stop(180) == 0
            change(node)
            store.start([node])
            await_probe(node)


def rollout_restart(trial, store):
    trial.check()
    roll(trial, store)


def rollout_with_a_dead_drive(trial, store):
    trial.check()
    store.change_drives([trial.rng.choice(store.drives)], store.take_out)
    roll(trial, store)


def new_volumes(trial, store):
    def empty(node):
        for drive in node.drives:
            shutil.rmtree(drive)
            drive.mkdir()

    trial.check()
    roll(trial, store, empty)


def replace_working_drive(trial, store):
    node, _ = split_off_node(trial, store)
    old = trial.rng.choice(node.drives)
    trial.check()
    with trial.writing():
        store.drives[store.drives.index(old)] = renew_drive(node, old)
    checks.check_metadata_copies(store.nodes)
    store.backup = store.snapshot = None  # They have the old drive.


def rotate_cluster_key(trial, store):
    trial.check()
    old = store.server.environment["FIRN_CLUSTER_KEY"]
    keys = {"FIRN_CLUSTER_KEY": old + "+", "FIRN_ACCEPTED_CLUSTER_KEY": old}
    roll(trial, store, lambda node: node.environment.update(keys))
    for node in store.nodes:
        del node.environment["FIRN_ACCEPTED_CLUSTER_KEY"]
    store.restart()


def drain_machines(trial, store):
    """Three nodes get SIGTERM together. Each stays down until the cluster has served without it."""
    trial.check()
    staying = trial.rng.choice(store.nodes) if store is trial.writer else store.server
    pending = [node for node in store.nodes if node is not staying]
    for node in pending:
        node.ask_to_stop()
    while pending:
        stopped = slowly(lambda: [node for node in pending if not node.is_running()])
        assert [node.process.returncode for node in stopped] == [0], "one node stops at a time"
        checks.check_serving(trial, store, [staying])
        pending.remove(stopped[0])
        store.launch(stopped)
        stopped[0].await_ready()


def scale_up_and_down(trial, store):
    """Four nodes become six and four again, once or twice. The added ones are one pool, or one pool each."""
    def prepare(nodes):
        store.insist("prepare", "--pool", "*", "--members", *(f"{node.host}:{node.port}" for node in nodes))

    trial.check()
    are_two_pools, rounds = trial.rng.random() < 0.5, trial.rng.choice((1, 1, 2))
    trial.note(f"  {rounds} times, in {1 + are_two_pools} pools")
    for node in store.spares:
        listed = store.nodes + ([node] if are_two_pools else store.spares)
        node.flags[1:node.flags.index("--metadata-port-offset")] = [each.endpoint for each in listed]  # Of --nodes.
        node.environment = store.server.environment
    for _ in range(rounds):
        prepare(store.nodes + store.spares)
        with trial.writing():
            store.launch(store.spares)
            for node in store.spares:
                await_probe(node)
        checks.check_serving(trial, store, store.spares)
        with trial.writing():
            prepare(store.nodes)
        assert [node.process.wait(120) for node in store.spares] == [0, 0]
    for drive in (drive for node in store.spares for drive in node.drives):
        shutil.rmtree(drive)


def cold_start_without_a_node(trial, store):
    trial.check()
    _, others = split_off_node(trial, store)
    store.kill()
    store.start(others)
    await_probe(others[0])
    checks.check_serving(trial, store, others)
    store.start()


def full_node(trial, store):
    """Other data takes one node's free space. Another node may restart meanwhile."""
    node, others = split_off_node(trial, store)
    volume, restarts = node.drives[0].parent, trial.rng.random() < 0.5
    if not store.volumes:
        return
    trial.check()
    with trial.writing():
        store.fill([volume])
    checks.check_serving(trial, store, others)
    if restarts:
        trial.note(f"  restart node {others[-1].number}")
        assert others[-1].stop(180) == 0
        checks.check_serving(trial, store, others[:-1])
    resize(volume, VOLUME_SIZE)
    store.start()


@contextlib.contextmanager
def on_own_file_system(store, drive, root):
    """Moves the drive to a file system that can be frozen, which a tmpfs cannot."""
    def move_there(_):
        copy_drives([drive], disks.directories)
        shutil.rmtree(drive)
        drive.symlink_to(disks.directories[0])

    def move_back(_):
        drive.unlink()
        copy_drives(disks.directories, [drive])

    root.mkdir()
    disks = DriveSet(root, "log", "ext4", mib=[1024])
    try:
        store.change_drives([drive], move_there)
        yield disks.drives[0].mount_point
        store.change_drives([drive], move_back)
    finally:
        disks.close()
        disks.remove()


def slow_drive(trial, store):
    def is_listed():
        checks.check_serving(trial, store, others)
        return "drive_slow" in [each["code"] for each in checks.status_of(others[0])["problems"]]

    node, others = split_off_node(trial, store)
    drive, root = trial.rng.choice(node.drives), node.root / f"slow-{len(trial.log)}"
    trial.check()
    with contextlib.suppress(Unavailable), on_own_file_system(store, drive, root) as mount, stalling(mount):
        slowly(is_listed)


STEPS = (rollout_restart, rollout_with_a_dead_drive, new_volumes, rotate_cluster_key, drain_machines,
         scale_up_and_down, cold_start_without_a_node, full_node, slow_drive, replace_working_drive)
