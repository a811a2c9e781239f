"""A site of one machine or of a cluster, with the handles that an operator has on it."""

import base64
import contextlib
import hashlib
import json
import shutil
import subprocess
import time

from harness.cluster import clock_of
from harness.deletion import copy_drives
from harness.firn import Firn
from harness.health import problems
from harness.server import find_binary
from harness.sites import Site, eventually
from harness.tier_trial import flags

# The jobs poll four times in each of these periods, so shorter ones cost CPU time.
FLAGS = [*flags(lifecycle_day=2, tier_delete_after=2, tier_sweep_period=2), "--pack-after", "1s", "--io-threads", "1"]
# In a cluster, each poll is a round of Raft messages.
CLUSTER_FLAGS = [*flags(lifecycle_day=10, tier_delete_after=10, tier_sweep_period=10), "--pack-after", "3s",
                 "--io-threads", "1", "--membership", "cluster", "--stop-wait", "9m", "--rebuild-after", "60"]
VOLUME_SIZE = "1g"


def slowly(condition, explain=lambda: ""):
    """`eventually` for conditions that cost CPU time, on a machine that may be overloaded."""
    return eventually(lambda: condition() or time.sleep(0.6), 180, explain)


def overwrite_in_place(source, drive):
    """As a block-level snapshot does, keeps the creation time by which Firn recognises a file copy."""
    identity, aside = drive / "firn.drive", drive.with_suffix(".identity")
    identity.rename(aside)
    copy_drives([source], [drive])
    aside.write_bytes(identity.read_bytes())
    aside.rename(identity)


@contextlib.contextmanager
def volume_at(path):
    """Yields whether a tmpfs could be mounted there."""
    path.mkdir(parents=True)
    mount = ["mount", "-t", "tmpfs", "-o", f"size={VOLUME_SIZE}", "firn-test", path]
    mounted = bool(shutil.which("mount")) and subprocess.run(mount, capture_output=True).returncode == 0
    try:
        yield mounted
    finally:
        if mounted:
            subprocess.run(["umount", "--lazy", path], check=True)


def resize(volume, size=None):
    """By default it leaves almost no free space. Returns False if the volume holds more than `size`."""
    size = size or shutil.disk_usage(volume).used + (128 << 10)
    return subprocess.run(["mount", "-o", f"remount,size={size}", volume], capture_output=True).returncode == 0


class Store(Site):
    """`volumes` has each node's tmpfs, or is empty. `spares` are the nodes that a cluster can grow by."""

    def __init__(self, name, nodes, volumes, spares=()):
        super().__init__(name, nodes[0])
        self.nodes, self.volumes, self.spares = nodes, volumes, list(spares)
        backups = self.server.root / "scheduled-backups"
        backups.mkdir()
        for node in nodes + self.spares:
            node.flags += ["--backup-target", str(backups)]
        self.drives = [drive for node in nodes for drive in node.drives]
        self.keys, self.rotations = ["key-0"], 0
        self.backup = self.snapshot = None
        self.out = []
        self.was_full = False
        # For each client, the oldest of its states that this site can have.
        self.oldest = {}
        # The backup or snapshot that this site went back to, until the sites are in sync again.
        self.went_back_to = None

    @property
    def is_cluster(self):
        return len(self.nodes) > 1

    def configure(self, node, wrong_key=False, clock=None):
        def value(name):
            return base64.b64encode(hashlib.sha256(f"{self.name} {name} {wrong_key}".encode()).digest()).decode()

        kept = {name: each for name, each in node.environment.items() if name.endswith("CLUSTER_KEY")}
        node.environment = kept | {"FIRN_MASTER_KEY": ",".join(f"{name}:{value(name)}" for name in self.keys),
                                   "FIRN_TABLE_MAINTENANCE": "auto",
                                   "FIRN_TABLE_DELAY": "10" if self.is_cluster else "1"}
        if clock:
            (node.root / "wrong-clock").write_text(clock)
            node.environment |= clock_of(node.root / "wrong-clock")

    def launch(self, nodes=None, **faults):
        """A cluster node without any drive stays down."""
        for node in nodes or self.nodes:
            if not node.is_running() and not set(node.drives) <= set(self.out):
                self.configure(node, **faults)
                node.launch()

    def start(self, nodes=None, **faults):
        self.launch(nodes, **faults)
        for node in self.running():
            node.await_ready()

    def running(self):
        return [node for node in self.nodes if node.is_running()]

    def kill(self, nodes=None):
        for node in nodes or self.nodes:
            node.kill()

    def restart(self, nodes=None, **faults):
        self.kill(nodes)
        self.start(nodes, **faults)

    def insist(self, *words):
        """Repeats a command until it succeeds, as the manual says to do after an interruption."""
        runs = []

        def succeeds():
            runs.append(self.firn.run(*words, seconds=120))
            return runs[-1].returncode == 0

        slowly(succeeds, lambda: runs[-1])

    def run_offline(self, *words):
        command = [find_binary("firn"), *words, "--drives", *self.server.drives]
        done = subprocess.run(command, capture_output=True, text=True, env=self.server.full_environment())
        assert done.returncode == 0, done.stderr

    def each_firn(self):
        return [Firn(node) for node in self.running()]

    def unreadable_objects(self):
        """The names that `firn verify` lists, as BUCKET/KEY."""
        return self.verify()["names"]

    def verify(self):
        done = slowly(lambda: (run := self.firn.run("verify", "--json")).returncode in (0, 3) and run)
        return json.loads(done.stdout)["unreadable_objects"]

    def location(self, drive):
        return drive.with_suffix(".out") if drive in self.out else drive

    def change_drives(self, drives, change):
        """Restarts one node at a time."""
        for node in self.nodes:
            if own := [drive for drive in drives if drive in node.drives]:
                node.kill()
                for drive in own:
                    change(drive)
                self.start([node])
                if self.is_cluster and node.is_running():
                    eventually(lambda node=node: node.wire().get("/").status == 200)
                if self.is_cluster and self.running() == self.nodes:
                    slowly(lambda node=node: self.has_rejoined(node))

    def has_rejoined(self, node):
        """A node serves requests before it votes again, and before it has filled a drive that is back."""
        lacks_voters = any(not each["subject"] for each in problems(node, "metadata_degraded"))
        return not lacks_voters and (set(node.drives) & set(self.out) or node.status()["metadata"]["full_size"])

    def fill(self, volumes):
        self.was_full = True
        slowly(lambda: all(map(resize, volumes)))

    def take_out(self, drive):
        self.out.append(drive)
        drive.rename(self.location(drive))

    def put_back(self, drive):
        self.location(drive).rename(drive)
        self.out.remove(drive)

    def replace(self, drive):
        shutil.rmtree(self.location(drive))
        self.out.remove(drive)
        drive.mkdir()
