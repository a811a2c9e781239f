"""A store with most features in use, under a fast clock."""

import contextlib

from harness import events
from harness.backups import Directory
from harness.catalog import Rest
from harness.fast_clock import FastClock
from harness.server import FirnServer
from harness.sites import Site
from harness.steady_loads import Staff, TimedStream, VersionedBucket
from harness.table_admin import TableAdmin
from harness.tiers import CREDENTIALS, Tier

WAREHOUSE = "lake"
JOURNAL_DAYS = 7  # The shortest retention.
# Work that follows the monotonic clock would otherwise hardly ever run.
SHORT_PERIODS = {"FIRN_TABLE_CPU": "6400", "FIRN_RECLAIM_GRACE": "2s", "FIRN_PACK_AFTER": "10s",
                 "FIRN_AUDIT_RETENTION": "1m"}
# Those of a node with 4 GiB. Larger caches take longer than a run to fill.
CACHES = {"FIRN_BODY_CACHE": "256MiB", "FIRN_METADATA_CACHE": "256MiB"}


class AgedStore:
    """A managed table with a stream. Unless `only_stream`, also the other steady loads, events, a journal, the audit
    table, scheduled backups, a tier and a second site. `settings` are further variables of the two sites."""

    def __init__(self, folder, only_stream=False, settings=None):
        self.folder, self.only_stream = folder, only_stream
        self.clock = FastClock(folder)
        self.settings = SHORT_PERIODS | CACHES | {"FIRN_TABLE_MAINTENANCE": "auto"} | (settings or {})
        self.cleanup = contextlib.ExitStack()
        self.servers, self.other_loads = {}, []

    def __enter__(self):
        with self.cleanup as cleanup:
            cleanup.enter_context(self.clock.signing())
            self.server = self.new_server("writer", self.settings).with_console()
            if self.only_stream:
                del self.server.environment["FIRN_PACK_AFTER"]
            else:
                self.server.environment["FIRN_AUDIT_TABLE"] = "audit/firn.audit"
                Directory(self.folder / "backups").schedule(self.server, "6h", 28)
            self.admin = TableAdmin(self.server.start())
            self.server.client().create_bucket(Bucket=WAREHOUSE)
            Rest(self.server, WAREHOUSE).create_namespace("db")
            # The stream sometimes waits for a compaction, in real time.
            self.admin.policy(WAREHOUSE, managed="on", writer_pause="10s")
            self.stream = TimedStream(self.server, self.clock, WAREHOUSE).create()
            if not self.only_stream:
                self.add_features()
            self.cleanup = cleanup.pop_all()
        return self

    def __exit__(self, *_):
        self.cleanup.close()

    def new_server(self, name, settings, **options):
        server = self.servers[name] = FirnServer(self.folder / name, flags=["--metrics-public"],
                                                 environment=self.clock.environment | settings, **options)
        self.cleanup.callback(server.kill)
        return server

    def add_features(self):
        s3 = self.server.client()
        self.tier = Tier(self.new_server("tier", SHORT_PERIODS, credentials=CREDENTIALS).start()).add(self.server)
        self.other_loads = [VersionedBucket(self.server, self.tier.name), Staff(self.server)]
        self.webhook = events.Webhook().start()
        self.cleanup.callback(self.webhook.stop)
        arn = events.add_target(self.server, "hook", "--url", self.webhook.url)["arn"]
        events.configure(s3, VersionedBucket.NAME, events.rule(arn))
        expiry = {"RecordExpiration": {"Expiration": "ENABLED", "Days": JOURNAL_DAYS}}
        s3.create_bucket_metadata_configuration(Bucket=VersionedBucket.NAME,
                                                MetadataConfiguration={"JournalTableConfiguration": expiry})
        replica = self.new_server("replica", self.settings, credentials=("west-root", "west-root-secret-key"))
        Site("east", self.server).add(Site("west", replica.start()))

    def step_other_loads(self):
        for load in self.other_loads:
            load.step()
        if self.other_loads:
            self.webhook.messages.clear()

    def crash(self):
        """Kills the writer and starts it again."""
        self.stream.connect(self.server.restart())

    def usage(self):
        return {row["bucket"]: row for row in self.admin.call("GET", "usage")["buckets"]}

    def check_rows(self):
        records = self.admin.show(self.stream.full_name)["files"]["records"]
        assert records == self.stream.checkpoints, f"{records} rows after {self.stream.checkpoints} commits"
