"""Runs a TableModel's changes beside maintenance jobs and kill -9, on one server or on the nodes of a cluster.

The seed fixes the random choices. Their timing against the jobs and crashes is not repeatable.
"""

import collections
import http.client
import threading
import time

from harness.catalog import Rest, table_path
from harness.retention_model import RetentionModel
from harness.table_admin import AdminError, TableAdmin
from harness.table_model import TableModel
from harness.table_reader import Missing, Unavailable
from harness.table_writer import Conflict
from harness.timed_table import now

STEPS_PER_TABLE = 400
CHECK_EVERY = 25
# Names and options, with their weights.
JOBS = [
    (("compact", {"method": "deletes"}), 6),
    (("compact", {}), 10),
    (("expire", {"older_than": "0s"}), 5),
    (("orphans", {"older_than": "0s"}), 1),
    (("empty-trash", {"older_than": "0s"}), 1),
]
CLUSTERINGS = ["default", "default", "score", "id", "score,value", "id,region,score"]
OUTAGES = (OSError, http.client.HTTPException, Unavailable, AdminError)


class TableTrial:
    def __init__(self, servers, rng, steps_per_crash):
        self.servers, self.rng, self.steps_per_crash = servers, rng, steps_per_crash
        self.server, self.warehouse = servers[0], "model"
        self.totals = collections.Counter()
        self.model = self.job = self.killer = None
        self.job_saw_crash = False
        self.held_at = None  # The table's sequence number when a hold was taken.
        self.s3 = self.server.client()
        self.s3.create_bucket(Bucket=self.warehouse)
        Rest(self.server, self.warehouse).create_namespace("db")

    def run(self, steps):
        for first in range(0, steps, STEPS_PER_TABLE):
            large_files = first // STEPS_PER_TABLE % 8 == 1
            arguments = self.server, self.warehouse, f"t{first}", self.rng
            self.model = TableModel(*arguments, large_files) if large_files else RetentionModel(*arguments)
            for step in range(first, min(steps, first + STEPS_PER_TABLE)):
                try:
                    self.step(step)
                except AssertionError as failure:
                    failure.add_note(f"at step {step}, in {self.model.table.full_name}, job {self.job}")
                    raise
            self.finish_table()
        return self.totals

    def step(self, number):
        if not self.killer and self.rng.random() < 1 / self.steps_per_crash:
            self.killer = threading.Timer(self.rng.random() * 0.15, self.rng.choice(self.servers).kill)
            self.killer.start()
        try:
            self.tend_job()
            self.administer()
            self.change()
            if number % CHECK_EVERY == 0:
                self.check()
        except OUTAGES:
            if not self.killer:
                raise
            self.recover()
        if self.killer and self.killer.finished.is_set() and self.rng.random() < 0.2:
            self.recover()

    def change(self):
        changes = self.model.changes()
        (change,) = self.rng.choices(list(changes), list(changes.values()))
        try:
            change()
            self.model.settle()
            self.totals[change.__name__] += 1
        except (Conflict, Missing):
            # Compaction replaced a file that the change names, or orphan removal took one that it had just written.
            assert self.job or self.job_saw_crash, "a change was rejected although no job ran"
            self.model.abandon()
            self.totals[f"{change.__name__} rejected"] += 1
            self.check()

    def tend_job(self):
        admin = TableAdmin(self.server)
        if self.job and (result := admin.poll(self.job).get("result")):
            self.end_job(result)
        elif not self.job and self.rng.random() < 0.08:
            if not self.model.large_files and self.rng.random() < 0.2:
                admin.policy(self.model.table.full_name, cluster_by=self.rng.choice(CLUSTERINGS))
            ((name, options),) = self.rng.choices(*zip(*JOBS, strict=True))
            self.job = admin.start(name, self.model.table.full_name, **options)
        elif not self.job and not self.model.large_files and self.rng.random() < 0.05:
            self.retain(admin)

    def retain(self, admin):
        """Most runs race with the changes. The others must leave no expired row."""
        if self.killer:  # A request whose response is lost would run unnoticed.
            return
        began, self.model.is_retaining = now(), True
        self.job = admin.start("retain", self.model.table.full_name)
        if self.held_at is None and self.rng.random() < 0.4:
            self.end_job(admin.wait(self.job))
            self.model.check_complete(began)

    def administer(self):
        """Only while no crash is due, because the model must know the outcome."""
        if self.killer or self.job:
            return
        if self.rng.random() < (0.004 if self.held_at is None else 0.03):
            self.toggle_hold()
        elif self.held_at is None and self.rng.random() < 0.003:
            self.drop_and_undrop(purge=self.rng.random() < 0.3)

    def toggle_hold(self):
        table, takes = self.model.table, self.held_at is None
        TableAdmin(self.server).hold(table.full_name, "1h" if takes else "0s")
        self.held_at = table.refresh().metadata["last-sequence-number"] if takes else None
        self.totals["holds"] += takes

    def drop_and_undrop(self, purge):
        table = self.model.table
        before = table.refresh().metadata
        table.rest.ok("DELETE", table_path(table.name), params={"purgeRequested": purge})
        TableAdmin(self.server).undrop(table.full_name)
        assert table.refresh().metadata == before
        self.totals["undrops after a purge" if purge else "undrops"] += 1
        self.check(listing=True)

    def end_job(self, result):
        if self.held_at is not None and result["job"] in ("compact", "retain"):
            snapshots = self.model.table.refresh().metadata.get("snapshots", [])
            assert all(each["sequence-number"] <= self.held_at for each in snapshots if "firn.job" in each["summary"])
            self.totals["compactions under a hold" if result["job"] == "compact" else "removals under a hold"] += 1
        self.job = None
        assert result["outcome"] != "failed" or self.job_saw_crash or self.killer, result
        assert result["job"] != "compact" or not result.get("skipped"), result
        self.totals.update({f"{result['job']} {name}": count for name, count in result.get("counts", {}).items()})
        self.totals[f"{result['job']} {result['outcome']}"] += 1
        self.check(listing=result["job"] != "compact")
        self.model.is_retaining = False

    def check(self, listing=False):
        """A snapshot that expires while it is read may lose its files. One that stays may not."""
        table = self.model.table
        while True:
            retained = {each["snapshot-id"] for each in table.refresh().metadata.get("snapshots", [])}
            try:
                self.model.check()
                if listing and (missing := table.reachable() - self.paths()):
                    raise Missing(sorted(missing))
                return
            except Missing:
                if retained <= {each["snapshot-id"] for each in table.refresh().metadata.get("snapshots", [])}:
                    raise

    def paths(self):
        prefix = self.model.table.metadata["location"].split("/", 3)[3]
        query, paths = {"list-type": "2", "prefix": prefix}, set()
        while True:
            page = self.server.wire().get(f"/{self.warehouse}", query=query)
            if page.status != 200:
                raise Unavailable(str(page))
            paths |= {f"s3://{self.warehouse}/{key}" for key in page.texts("Contents/Key")}
            if not (token := page.text("NextContinuationToken")):
                return paths
            query["continuation-token"] = token

    def recover(self):
        self.killer.join()
        self.killer, self.job_saw_crash = None, True
        self.totals["crashes"] += 1
        for server in self.servers:
            if not server.is_running():
                server.start()
        self.server = self.rng.choice(self.servers)
        deadline = time.monotonic() + 120
        while True:
            try:
                self.model.table.connect(self.server)
                self.model.resolve()
                return self.check(listing=True)
            except OUTAGES:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)

    def finish_table(self):
        """Runs every job once more, reads the table without the caches, and drops it."""
        if self.killer:
            self.recover()
        admin, table = TableAdmin(self.server), self.model.table
        if self.job:
            self.end_job(admin.wait(self.job))
        self.job_saw_crash = False
        if self.held_at is not None:
            self.toggle_hold()
        for (name, options), _ in JOBS:
            # After an expiry and an undrop, early orphans may be older than all that is left of the table.
            exclusive = {"exclusive_location": True} if name == "orphans" else {}
            self.end_job(admin.run(name, table.full_name, **options, **exclusive))
        self.totals.update({"rebased commits": self.model.rebased, "plans that pruned": self.model.pruned})
        if not self.model.large_files:
            self.totals += self.model.totals
        table.avro.cache_clear()
        table.columns.cache_clear()
        self.check(listing=True)
        extra = {path for path in self.paths() - table.reachable() if not path.endswith(".metadata.json")}
        assert not extra, f"cleanup left {sorted(extra)[:5]}"
        admin.policy(table.full_name, trash_retention="0s")
        table.rest.ok("DELETE", table_path(table.name), params={"purgeRequested": "true"})
