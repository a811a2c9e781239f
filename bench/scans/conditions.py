"""Runs the mix on a healthy cluster, and again during background work or an outage."""

import os
import pathlib
import shutil
import signal
import time
from collections.abc import Callable

from harness.catalog import Rest
from harness.firn import Firn
from harness.server import FirnServer
from harness.sites import eventually
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter
from lib import clusters, generator, processes
from lib.program import Json
from scans.loads import BUCKET, MIX, NODES
from tables import inputs

RUN = {"count": 10**9, "time-max": "8s"}
WARM_UP = {"time-max": "2s"}
WAIT_SECONDS = 900
TABLE_FILES, ROWS_PER_FILE = 24, 300_000


class Cluster:
    def __init__(self, nodes: clusters.FirndNodes, load: generator.Generator, dataset: Json,
                 folder: pathlib.Path) -> None:
        self.nodes, self.load, self.options = nodes, load, dataset | MIX | RUN
        self.first = FirnServer(folder, credentials=(nodes.access, nodes.secret))
        self.first.host, self.first.port = clusters.HOST, nodes.base

    def scan(self) -> Json:
        """After a warm-up, because restarted nodes must first allocate their buffers and connect."""
        self.load.must(self.nodes, BUCKET, **(self.options | WARM_UP))
        summary = self.load.must(self.nodes, BUCKET, **self.options)
        return {name: summary[name] for name in ("operations", "p50_ms", "p99_ms")}

    def during(self, begin: Callable[[], object], lasts: Callable[[], bool]) -> Json:
        healthy = self.scan()
        begin()
        eventually(lasts, WAIT_SECONDS)
        return {"healthy": healthy, "during": self.scan(), "lasted": lasts()}

    def is_degraded(self) -> bool:
        return bool(self.first.below_full_redundancy())

    def is_rebuilding(self) -> bool:
        return self.is_degraded() and all(drive["state"] == "in" for drive in self.first.status()["drives"])

    def is_moving(self) -> bool:
        return bool(self.first.status()["growth"]["moving"])

    def replace_drive(self) -> None:
        """A node adopts an empty drive at its start. Clients use another node."""
        self.nodes.stop(kill=True)
        for entry in self.nodes.drives.paths[-1].iterdir():
            shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
        self.nodes.start()

    def kill_node(self) -> None:
        address = self.nodes.address_of(1)
        for pid in processes.tree(self.nodes.pid):
            if address in processes.read(f"/proc/{pid}/cmdline").split("\0"):
                os.kill(pid, signal.SIGKILL)


def idle_rebuild(cluster: Cluster) -> Json:
    cluster.replace_drive()
    eventually(cluster.is_rebuilding, WAIT_SECONDS)
    begun = time.monotonic()
    eventually(lambda: not cluster.is_degraded(), WAIT_SECONDS)
    return {"seconds": time.monotonic() - begun}


def rebuild(cluster: Cluster) -> Json:
    found = cluster.during(cluster.replace_drive, cluster.is_rebuilding)
    eventually(lambda: not cluster.is_degraded(), WAIT_SECONDS)
    return found


def compaction(cluster: Cluster) -> Json:
    """Sorts a table."""
    Rest(cluster.first, BUCKET).create_namespace("db")
    name, admin = f"{BUCKET}/db.events", TableAdmin(cluster.first)
    table = TableWriter(cluster.first, BUCKET, "events").create(2, inputs.EVENT_COLUMNS)
    admin.policy(name, cluster_by="c3")
    body, fields = inputs.content_of(inputs.events(0, ROWS_PER_FILE), inputs.EVENT_COLUMNS)
    files = [table.raw_file(body, **fields) for _ in range(TABLE_FILES)]
    healthy = cluster.scan()
    table.commit(files)
    with Firn(cluster.first).start("table", "compact", name) as job:
        found = {"healthy": healthy, "during": cluster.scan(), "lasted": job.poll() is None}
        output = job.communicate()
    if job.returncode != 0:
        raise RuntimeError(f"the compaction failed: {output}")
    return found


def rebalance(cluster: Cluster) -> Json:
    found = cluster.during(lambda: Firn(cluster.first).json("drain-drive", NODES * clusters.DRIVES_EACH),
                           cluster.is_moving)
    eventually(lambda: not cluster.is_moving(), WAIT_SECONDS)
    return found


def node_down(cluster: Cluster) -> Json:
    return cluster.during(cluster.kill_node, cluster.is_degraded)


# In this order, because the last two leave the cluster changed.
ROWS = {"idle-rebuild": idle_rebuild, "rebuild": rebuild, "compaction": compaction, "rebalance": rebalance,
        "node-down": node_down}
