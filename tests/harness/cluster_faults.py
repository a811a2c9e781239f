"""What may happen to a node of a cluster. Each fault is a context: it holds inside, and is over, not always mended, after."""

import contextlib
import os
import random
import shutil
import threading
import time

from harness.failing_drives import remount
from harness.firn import Firn
from harness.records import flip, records_of


@contextlib.contextmanager
def killed(cluster, node, rng):
    """kill -9; started again at the end."""
    node.kill()
    yield
    node.launch()


@contextlib.contextmanager
def killed_for_a_moment(cluster, node, rng):
    """kill -9, and at once up again, before anybody may have noticed."""
    node.kill()
    node.launch()
    yield


@contextlib.contextmanager
def stopped(cluster, node, rng):
    """As an operator stops it. The previous fault may have launched the node a moment ago."""
    cluster.wait_until(lambda: not node.is_running() or node.handles_sigterm(), 60)
    node.ask_to_stop()
    yield
    node.stop(60)
    node.launch()


@contextlib.contextmanager
def frozen(cluster, node, rng):
    node.freeze()
    yield
    node.thaw()


@contextlib.contextmanager
def parted(cluster, node, rng):
    """Neither hears the others nor is heard by them."""
    cluster.network.part([node.number])
    yield
    cluster.network.heal()


def deaf(cluster, node, rng):
    """Is heard, and hears nothing."""
    return cut(cluster, [(other, node.number) for other in others(cluster, node)])


def mute(cluster, node, rng):
    """Hears, and is not heard."""
    return cut(cluster, [(node.number, other) for other in others(cluster, node)])


def estranged(cluster, node, rng):
    """Does not reach one of the others, and that one not it; both reach the rest."""
    other = rng.choice(others(cluster, node))
    return cut(cluster, [(other, node.number), (node.number, other)])


def others(cluster, node):
    return [host for host in cluster.network.hosts if host != node.number]


@contextlib.contextmanager
def cut(cluster, ways):
    """Nothing arrives by these ways, each from one host to another."""
    for source, target in ways:
        cluster.network.cut_way(source, target)
    yield
    cluster.network.heal()


@contextlib.contextmanager
def flapping(cluster, node, rng):
    """Parted and reached again, several times a second to every other second."""
    pauses = random.Random(rng.random())

    def flap(ended):
        while not ended.is_set():
            cluster.network.part([node.number])
            ended.wait(pauses.uniform(0.05, 2))
            cluster.network.heal()
            ended.wait(pauses.uniform(0.05, 2))

    try:
        with meanwhile(flap):
            yield
    finally:
        cluster.network.heal()


@contextlib.contextmanager
def meanwhile(act):
    """Runs `act` beside what is within, and tells it by the event it gets that this has ended."""
    ended = threading.Event()
    thread = threading.Thread(target=act, args=(ended,))
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


@contextlib.contextmanager
def lossy(cluster, node, rng):
    """Every fifth packet to it is lost."""
    cluster.network.lose(node.number, 0.2)
    yield
    cluster.network.heal()


@contextlib.contextmanager
def ahead(cluster, node, rng):
    """Its clock is an hour wrong, and at the end right again: two jumps."""
    node.kill()
    node.set_clock(rng.choice([-3600, 3600]))
    node.launch()
    yield
    node.kill()
    node.set_clock(0)
    node.launch()


@contextlib.contextmanager
def jumping(cluster, node, rng):
    """Its clock jumps by an hour, forth and back, while it runs."""
    node.kill()
    node.clock_jumps = True
    node.set_clock(0)
    node.launch()
    jump = rng.choice([-3600, 3600])

    def leap(ended):
        while not ended.wait(2):
            node.set_clock(0 if node.clock_offset else jump)

    try:
        with meanwhile(leap):
            yield
    finally:
        node.set_clock(0)
        time.sleep(2)  # It looks at the file once a second.
        node.clock_jumps = False


@contextlib.contextmanager
def flipped(cluster, node, rng, count=20):
    """One byte in each of so many records on its drives."""
    records = [record for drive in node.drives for record in records_of(drive)]
    for record in rng.sample(records, min(count, len(records))):
        regions = record.regions()
        flip(record.path, regions[rng.choice(sorted(regions))])
    yield


@contextlib.contextmanager
def full(cluster, node, rng):
    """Its drives have no space left. They must be file systems of their own."""
    balloons = [drive.parent / "balloon" for drive in node.drives]
    for balloon in balloons:
        fill(balloon)
    yield
    for balloon in balloons:
        balloon.unlink()


def drive_loses_power(cluster, node, rng):
    """One drive, and the node goes on: whatever is asked of it answers EIO. It comes back with what was flushed."""
    return without_power(node, [rng.choice(node.file_systems)])


def all_drives_lose_power(cluster, node, rng):
    """The same to all that it has."""
    return without_power(node, node.file_systems)


@contextlib.contextmanager
def without_power(node, drives):
    for drive in drives:
        drive.cut()
    yield
    start_with(node, drives)


@contextlib.contextmanager
def drive_is_lost(cluster, node, rng):
    """One drive loses its power, and an empty one takes its place."""
    drive = rng.choice(node.file_systems)
    drive.cut()
    yield
    node.kill()
    remount([drive])
    shutil.rmtree(drive.directory)
    drive.directory.mkdir()
    node.launch()


def reads_fail(cluster, node, rng):
    """One of its drives, which must be of the model "error", answers EIO to them."""
    return answering_eio(node, rng.choice(node.file_systems), "pread")


def writes_fail(cluster, node, rng):
    return answering_eio(node, rng.choice(node.file_systems), "pwrite")


@contextlib.contextmanager
def answering_eio(node, drive, kind):
    drive.fail(kind)
    yield
    drive.heal()
    start_with(node, [drive])


def start_with(node, drives):
    """Again, with drives that are well."""
    node.kill()
    remount(drives)
    node.launch()


def fill(balloon):
    with open(balloon, "wb", buffering=0) as file:
        # A large write can fail as a whole and leave most of a MiB free.
        for block in [b"x" * (1 << 20)] * 3 + [b"x" * 4096] * 2:
            with contextlib.suppress(OSError):  # ENOSPC.
                while file.write(block):
                    pass
            # The file system kept some for its own notes until it knew where all this goes.
            with contextlib.suppress(OSError):
                os.fsync(file.fileno())


@contextlib.contextmanager
def drained(cluster, node, rng):
    """Its shards move away, and begin to come back. Refused while others are away, and then nothing happens."""
    Firn(rng.choice(cluster.living())).run("drain-node", node.number)
    yield

    def stays():
        return any(Firn(each).run("drain-node", node.number, "--undo").returncode == 0 for each in cluster.living())

    cluster.wait_until(stays, 60)


OF_PROCESSES = [killed, killed_for_a_moment, stopped, frozen, ahead, jumping]
OF_NETWORKS = [parted, deaf, mute, estranged, flapping, lossy]
OF_DRIVES = [flipped]
OF_FILE_SYSTEMS = [full, drive_loses_power, all_drives_lose_power]  # Of which each drive must have its own.
BY_OPERATORS = [drained]
