"""Kills servers and cuts their link while tables change at the writer, and opens the tables at the replica each time.

The seed fixes the random choices, but not their timing.
"""

import collections
import contextlib
import random
import socket
import threading
import time

from harness.site_proxy import SiteProxy
from harness.sites import eventually

BUCKET = "lake"
FAULTS_PER_GENERATION = 10


class Link(SiteProxy):
    """Forwards any protocol, 10 ms late, so that faults meet transfers under way."""

    def _exchange(self, client_pair, server_pair):
        (client, _), (server, _) = client_pair, server_pair
        if not self._down:
            threading.Thread(target=self._pump, args=(server, client), daemon=True).start()
            self._pump(client, server)
        return False

    @staticmethod
    def _pump(source, sink):
        with contextlib.suppress(OSError):
            while piece := source.recv(256 << 10):
                time.sleep(0.01)
                sink.sendall(piece)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


class SiteTrial:
    """`links` are the proxies before both servers. `settle` waits until the replica has everything."""

    def __init__(self, servers, links, table_types, settle, rng):
        (self.writer, self.replica), self.links = servers, links
        self.table_types, self.settle, self.rng = table_types, settle, rng
        self.s3 = self.replica.client()
        self.totals, self.broken = collections.Counter(), []
        self.tables, self.seen = [], []
        self.writer_runs = threading.Event()
        self.writer_runs.set()

    def run(self, faults):
        for first in range(0, faults, FAULTS_PER_GENERATION):
            self.tables = [make(self.writer, BUCKET, f"{make.kind}{first}", random.Random(self.rng.random()))
                           for make in self.table_types]
            for table in self.tables:
                table.create()
                table.observe()
            self.settle()
            with self.changing():
                for _ in range(min(FAULTS_PER_GENERATION, faults - first)):
                    self.inject()
            self.finish_generation()

    @contextlib.contextmanager
    def changing(self):
        done = threading.Event()
        threads = [threading.Thread(target=self.change, args=(table, done)) for table in self.tables]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            done.set()
            self.writer_runs.set()
            for thread in threads:
                thread.join()

    def change(self, table, done):
        while not done.wait(table.rng.random() * 0.4):
            self.writer_runs.wait()
            kills = self.totals["writer killed"]
            try:
                self.totals[f"{table.kind} {table.step()}"] += 1
            except Exception as failure:  # Each client has its own errors for a server that was killed.
                self.totals[f"{table.kind} interrupted"] += 1
                if kills == self.totals["writer killed"]:
                    self.totals[f"{table.kind} failed without a kill: {failure!r:.60}"] += 1

    def await_traffic(self):
        """Returns while the replica receives changes."""
        def keys():
            return [table.keys(self.s3) for table in self.tables if table.kind == "delta"]

        before = keys()
        eventually(lambda: keys() != before, 300, lambda: self.replica.log_tail() + str(self.totals))
        time.sleep(self.rng.random() * 0.3)

    def inject(self):
        self.await_traffic()
        fault = self.rng.choice(["writer killed", "replica killed", "link cut"])
        if fault == "writer killed":
            self.writer_runs.clear()
        self.totals[fault] += 1
        if fault == "writer killed":
            self.writer.kill()
        if fault == "replica killed":
            self.replica.kill()
        for link in self.links:
            link.cut()
        if fault == "replica killed":
            self.replica.start()
        for table in self.tables:
            self.check(table, fault)
        for link in self.links:
            link.heal()
        if fault == "writer killed":
            self.writer.start()
            self.writer_runs.set()

    def check(self, table, fault):
        """The replica may still apply changes that it has received. A version that these replace may lose its files."""
        while True:
            pointer = table.pointer(self.replica, self.s3)
            try:
                assert pointer is not None, "the table is gone"
                self.seen.append((table, *table.read(self.replica, pointer)))
                self.totals[f"{table.kind} opened"] += 1
                return
            except Exception as failure:
                if table.pointer(self.replica, self.s3) == pointer:
                    self.note_broken(table, f"after {fault}: {failure!r:.300}")
                    return

    def note_broken(self, table, reason):
        self.totals[f"{table.kind} BROKEN"] += 1
        self.broken.append(f"{table.name} {reason}")

    def finish_generation(self):
        """Compares what the replica showed with the writer's history, and expects the newest rows in the end."""
        counts = [table.observe() for table in self.tables]
        self.settle()
        newest = collections.defaultdict(int)
        for table, version, ids in self.seen:
            if sorted(ids) != list(range(table.rows_at(version))):
                self.note_broken(table, f"has {len(ids)} rows at version {version}, not {table.rows_at(version)}")
            if version < newest[table.name]:
                self.note_broken(table, f"went back from version {newest[table.name]} to {version}")
            newest[table.name] = version
        for table, count in zip(self.tables, counts, strict=True):
            self.seen = []
            self.check(table, "the last fault")
            if [sorted(ids) for _, _, ids in self.seen] != [list(range(count))]:
                self.note_broken(table, "does not reach the writer's rows")
        self.seen = []
