"""Two sites with a tier, their clients, and the loop of steps and checks. The seed fixes choices, but not timing."""

import itertools
import os
import random
import time

from harness.catalog import Rest, set_property, table_path
from harness.encryption import set_default
from harness.lifecycle_rules import put_rules, rule
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter
from harness.tiers import transition_rule
from procedures import checks, cluster_steps, steps
from procedures.clients import ObjectClient, TableClient, Writing, expect, list_versions
from procedures.model import BUCKETS, WAREHOUSE
from procedures.stores import slowly

# With days of a few seconds, only a clock that is weeks ahead reaches this age.
EXPIRY_DAYS = 500_000
# The share of the reads without two drives that are made. Their restarts cost more than most steps.
DRIVE_CHECKS = float(os.environ.get("FIRN_PROCEDURE_DRIVE_CHECKS", "1"))


class Trial:
    def __init__(self, seed, east, west, tier):
        self.rng, self.rng_of_checks = random.Random(seed), random.Random(f"checks {seed}")
        self.stores, self.writer, self.replica, self.tier = (east, west), east, west, tier
        self.buckets, self.log, self.began = [*BUCKETS, WAREHOUSE], [], time.monotonic()
        # A term ends when the writer changes or goes back in time.
        self.term, self.synced_term = 0, None
        self.has_kept_a_restore = False
        serials = itertools.count()
        self.object_clients = [ObjectClient(bucket, number, random.Random(self.rng.random()), serials)
                               for number, bucket in enumerate([*BUCKETS, "plain"])]
        self.table_client = TableClient(random.Random(self.rng.random()))
        self.clients = [*self.object_clients, self.table_client]

    def note(self, text):
        self.log.append(f"{time.monotonic() - self.began:6.1f} s  {text}")

    def set_up(self):
        for store in self.stores:
            store.launch()
        for store in self.stores:
            if store.is_cluster:
                store.insist("init")
            store.start()
            slowly(lambda store=store: self.tier.try_add(store.server), lambda store=store: self.tier.add(store.server))
        s3, server = self.writer.server.client(retries=8), self.writer.server
        for bucket in self.buckets:
            s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
        if self.rng.random() < 0.5:
            set_default(s3, WAREHOUSE, self.writer.keys[0])
        for bucket in BUCKETS:
            moves = [transition_rule(self.tier.name, f"{client.prefix}cold/", 1) for client in self.object_clients]
            put_rules(s3, bucket, rule("expiry", Expiration={"Days": EXPIRY_DAYS}), *moves)
        Rest(server, WAREHOUSE).create_namespace("db")
        table = TableWriter(server, WAREHOUSE).create()
        TableAdmin(server).policy(table.full_name, expire="on", expire_older_than="30d")
        self.writer.add(self.replica)

    def writing(self, must_succeed=False, nodes=None):
        return Writing(self.clients, nodes or self.writer.running(), must_succeed)

    def write(self, must_succeed=False):
        with self.writing(must_succeed) as writing:
            writing.finish()

    def observe(self):
        """Resolves the requests without a response, so that their clients write again."""
        if not all(client.timeline.is_certain for client in self.clients):
            checks.check_contents(self, self.writer, "after a step")

    def age(self):
        """Writes, and leaves time for packing, transitions and deletions."""
        self.write()
        time.sleep(self.rng.choice((0, 3, 6)) * (3 if self.writer.is_cluster else 1))

    def swap_roles(self):
        self.writer, self.replica, self.term = self.replica, self.writer, self.term + 1

    def start_tier(self):
        if not self.tier.remote.is_running():
            self.tier.start()

    def reconnect(self):
        self.start_tier()
        self.replica.start()

    def apply_remedy(self, store, problem):
        """The remedies that no procedure includes. All other problems must end by themselves."""
        if (problem["code"], problem["subject"]) in (("deletion_paused", "clock"), ("clock_set_back", "")):
            self.note(f"  resume deletion at {store.name}")
            store.firn.run("deletion", "resume")
        if problem["code"] == "table_times_ahead":
            self.note(f"  repair the times of {problem['subject']}")
            namespace, name = problem["subject"].removeprefix(f"{WAREHOUSE}/").split(".")
            repair = set_property("firn.repair-future-times", "true")
            Rest(store.server, WAREHOUSE).send("POST", table_path(name, namespace), repair)
        if problem["code"] == "repair_failing":
            for upload in store.verify()["uploads"]:
                self.note(f"  abort the upload of {upload['key']}")
                store.server.wire().delete(f"/{upload['bucket']}/{upload['key']}",
                                           query={"uploadId": upload["upload_id"]})
        if problem["code"] == "objects_unreadable":
            names = store.unreadable_objects()
            self.delete_returned(store, lambda bucket, row: row.is_among(bucket, names))
        if problem["code"] == "tier_damaged":
            wire = store.server.wire()
            self.delete_returned(store, lambda bucket, row: row.is_tiered and checks.read_failure(wire, bucket, row))

    def delete_returned(self, store, is_unreadable):
        """After a restore, a resync can set aside versions that were deleted since the backup, and have no data."""
        wire = store.server.wire()
        for bucket in checks.patiently(lambda: checks.returned_buckets(wire)):
            for row in checks.patiently(lambda bucket=bucket: list_versions(wire, bucket)):
                if is_unreadable(bucket, row):
                    self.note(f"  delete {bucket}/{row.key} at {store.name}")
                    expect(wire.delete(f"/{bucket}/{row.key}", query={"versionId": row.version_id}))

    def await_health(self, store):
        """Ends the outages that the site can see, and returns as soon as one node's health list is empty."""
        self.reconnect()
        if store.out:
            steps.end_drive_outage(self, store)
        server, problems = self.rng_of_checks.choice(store.nodes), []

        def is_healthy():
            problems[:] = checks.problems_of(store, server)
            for problem in problems:
                self.apply_remedy(store, problem)
            return not problems

        slowly(is_healthy, lambda: f"{store.name} stays unhealthy: {problems}")

    def await_replica(self):
        in_sync = ["in_sync"] * len(self.buckets)
        slowly(lambda: [row["state"] for row in self.writer.replicas()] == in_sync, self.writer.status)

    def check(self, without_drives_of=()):
        """Ends all outages, and reads each site as soon as it claims to be healthy or in sync."""
        for store in (self.writer, self.replica):
            self.await_health(store)
            if store.is_cluster:
                checks.check_metadata_copies(store.nodes)
            if store is self.replica:
                self.await_replica()
            if store in without_drives_of and self.rng_of_checks.random() < DRIVE_CHECKS:
                checks.check_without_two_drives(self, store)
                self.await_health(store)
            else:
                checks.check_contents(self, store, "healthy" if store is self.writer else "in sync")
        self.synced_term = self.term
        for store in self.stores:
            store.oldest, store.went_back_to = {client: client.timeline.floor for client in self.clients}, None

    def run_step(self, step, store):
        self.note(f"{step.__name__}:{store.name} (the writer is {self.writer.name})")
        store.start()
        step(self, store)
        self.observe()
        is_checked = self.rng.random() < (0.2 if step in steps.OUTAGES else 0.6)
        if step in steps.OUTAGES or not is_checked:
            self.write()
            self.observe()
        if is_checked:
            self.note("  check")
            self.check([each for each in self.stores if each.out or (each is store and self.rng.random() < 0.3)])
            # A cluster may elect a leader at any time.
            self.write(must_succeed=not self.writer.is_cluster)
            self.observe()

    def run(self, count, names=()):
        """`names` replaces the random steps, each as STEP:SITE."""
        self.set_up()
        self.write()
        self.check()
        choices = steps.STEPS + (cluster_steps.STEPS if self.stores[0].is_cluster else ())
        by_name = {step.__name__: step for step in choices}
        for name in names or [None] * count:
            step, store = self.rng.choice(choices), self.rng.choice((self.writer, self.writer, self.replica))
            if name:
                step, store = by_name[name.split(":")[0]], self.stores[name.endswith(":west")]
            self.run_step(step, self.stores[0] if step in cluster_steps.STEPS else store)
        self.note("the end")
        self.check(self.stores)
        self.writer.insist("site", "verify", "--deep")
        assert all(client.acknowledged for client in self.object_clients)
