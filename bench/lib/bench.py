"""Runs rows on all servers, interleaved."""

import contextlib
import time

from . import figures, profile, workloads
from .generator import LoadError
from .measure import measured, wait_until_quiet
from .servers import START_LIMIT_S

START_RETRIES = 30  # A cluster answers 503 for a moment after its start, and after it was frozen.


class Bench:
    """The servers, the generator and how often. `servers[0]` is the one that others are compared with."""

    def __init__(self, servers, generator, runs, scale, say, profiles=False, cold_cache=True, production=None):
        self.servers = servers
        self.generator = generator
        self.runs = runs
        self.scale = scale
        self.say = say
        self.cold_cache = cold_cache  # Whether read caches are enabled in cold rows.
        self.production = production  # Sets each new bucket up as in production, if it is given.
        self.notes = []  # What the reader of the result must know.
        self.profiles = {} if profiles else None  # Of the first server: samples by category, by row.

    def note(self, text):
        self.notes.append(text)

    @contextlib.contextmanager
    def alone(self, server, at_rest=True):
        """The others that are ours do not run meanwhile. Waiting for rest also lets a cluster's nodes reconnect."""
        server.thaw()
        if at_rest:
            wait_until_quiet(server)
        try:
            yield server
        finally:
            if len(self.servers) > 1:
                server.freeze()

    def order(self, run):
        """Every other run goes backwards, so that a drift of the machine favours nobody."""
        return self.servers if run % 2 == 0 else self.servers[::-1]

    def create_bucket(self, server, bucket):
        if self.production:
            self.production.create_bucket(server, bucket)
            return
        self.generator.must(server, bucket, op="bucket", count=1, conc=1)
        deadline = time.monotonic() + START_LIMIT_S
        while server.answers_early and self.generator.run(server, bucket, op="put", prefix="ready/", count=1, conc=1)["errors"]:
            if time.monotonic() > deadline:
                raise LoadError(f"{server.name} accepts no writes; its log ends with:\n{server.log_tail()}")
            time.sleep(0.5)
        if server.answers_early:
            wait_until_quiet(server)  # It is still creating volumes, and must not be stopped meanwhile.

    def start_family(self, bucket):
        for server in self.servers:
            server.fresh()
            self.create_bucket(server, bucket)
            if len(self.servers) > 1:
                server.freeze()

    def by_run(self, measure):
        """`measure(server, run)` on fresh drives for each run and server, one server at a time."""
        results = {server.name: [] for server in self.servers}
        for run in range(self.runs):
            for server in self.order(run):
                with self.on_fresh_drives(server, "bench"):
                    results[server.name].append(measure(server, run))
        return results

    @contextlib.contextmanager
    def on_fresh_drives(self, server, bucket):
        server.fresh()
        self.create_bucket(server, bucket)
        yield
        server.remove()

    def restart_uncached(self, servers):
        for server in servers:
            if server.owned:
                server.stop()
                server.start(uncached=True)
                if len(self.servers) > 1:
                    server.freeze()

    def options(self, row, server, run):
        return workloads.options_of(row, run, server.quick, self.scale, self.runs)

    def run_family(self, name, rows, keep):
        """Measures the rows and hands each result to `keep(row name, runs by server)`."""
        for row in rows:
            if row.fresh:
                keep(row.name, self.run_on_fresh_drives(row))
        rows = [row for row in rows if not row.fresh]
        if rows:
            self.run_on_shared_drives(f"bench-{name}", rows, keep)

    def run_on_shared_drives(self, bucket, rows, keep):
        self.start_family(bucket)
        self.load_datasets(bucket, rows)
        for row in rows:
            results = self.run_row(bucket, row)
            self.profile(bucket, row, results)
            keep(row.name, results)
        cold = [row for row in rows if row.cold]
        if cold and not self.cold_cache:
            self.restart_uncached(server for server in self.servers if server.caches_bodies)
        for row in cold:
            keep(row.name + "-cold", self.run_cold(bucket, row))
        for server in self.servers:
            server.remove()

    def load_datasets(self, bucket, rows):
        datasets = dict.fromkeys(row.dataset for row in rows if not row.writes)
        for server in self.servers:
            with self.alone(server):
                for dataset in datasets:
                    self.load_dataset(server, bucket, dataset)

    def load_dataset(self, server, bucket, dataset):
        """A peer has a second attempt, which writes the same objects again."""
        options = dict(dataset.load_options(), seed=workloads.DATASET_SEED, retries=START_RETRIES)
        try:
            self.generator.must(server, bucket, **options)
        except LoadError as error:
            if not server.may_fail:
                raise
            self.note(f"{dataset.prefix} was loaded twice: {' '.join(str(error).split())[:200]}")
            wait_until_quiet(server)
            self.generator.must(server, bucket, **options)

    def run_row(self, bucket, row):
        for server in self.servers:
            self.warm_up(server, bucket, row)
        results = {server.name: [] for server in self.servers}
        for run in range(self.runs):
            for server in self.order(run):
                results[server.name].append(self.run_once(server, bucket, row, run))
        for server in self.servers:
            self.check_writes(server, bucket, row, self.runs - 1, results[server.name][-1])
        return results

    def run_on_fresh_drives(self, row):
        def measure(server, run):
            self.warm_up(server, "bench", row)
            result = self.run_once(server, "bench", row, run)
            self.check_writes(server, "bench", row, run, result)
            return result
        results = self.by_run(measure)
        if self.profiles is not None:
            with self.on_fresh_drives(self.servers[0], "bench"):
                self.profile("bench", row, results)
        return results

    def warm_up(self, server, bucket, row):
        load = self.generator.run if server.may_fail else self.generator.must  # The measured run reports the failure.
        for options in (workloads.heating(row), workloads.warm_up(row, self.options(row, server, 0))):
            if options:
                with self.alone(server):
                    load(server, bucket, **{"retries": START_RETRIES, **options})

    def run_once(self, server, bucket, row, run):
        options = self.options(row, server, run)
        if row.rereads and server.caches_bodies:
            self.empty_cache(server, bucket, row)
        result = self.measure(server, bucket, options)
        check_keys(result, workloads.expected_keys(row, options))
        self.say(row.name, server.name, run, result)
        return result

    def profile(self, bucket, row, results):
        """One more run of the first server, for as long as a profile needs, with its stacks sampled: if asked for."""
        if self.profiles is None:
            return
        server = self.servers[0]
        cpu_ms = figures.medians(results[server.name]).get("cpu_ms_per_op", 1)
        options = workloads.profiled(row, self.options(row, server, self.runs), cpu_ms)
        with self.alone(server):
            if row.op == "delete-batch":
                self.generator.must(server, bucket, op="put", size=row.dataset.size, count=options["objects"],
                                    conc=row.dataset.conc, prefix=options["prefix"])
            found = profile.sampled(server.pid, lambda: self.generator.must(server, bucket, **options))
        self.profiles[row.name] = found
        self.say(f"{row.name} profile", server.name, 0, {"samples": sum(found.values())})

    def run_cold(self, bucket, row):
        results = {server.name: [] for server in self.servers}
        for run in range(self.runs):
            for server in self.order(run):
                if self.cold_cache and server.caches_bodies:
                    self.empty_cache(server, bucket, row)
                server.drives.drop_caches()
                result = self.measure(server, bucket, workloads.cold_options(self.options(row, server, run)))
                results[server.name].append(result)
                self.say(row.name + "-cold", server.name, run, result)
        return results

    def empty_cache(self, server, bucket, row):
        with self.alone(server):
            self.generator.must(server, bucket, op="put", **workloads.cold_warm_up(row))
            server.stop()
            server.start()
            self.generator.must(server, bucket, op="get", **workloads.cold_warm_up(row))

    def measure(self, server, bucket, options):
        with self.alone(server, at_rest=False):  # The window begins with its own wait.
            return measured(server, self.generator, bucket, options)

    def check_writes(self, server, bucket, row, run, result):
        try:
            self.read_back(server, bucket, row, run)
        except LoadError as error:
            if not server.may_fail:
                raise
            result["errors"] += 1
            result["error"] = result["error"] or str(error)

    def read_back(self, server, bucket, row, run):
        """What that run wrote is what was sent: else the figures are worth nothing."""
        reads = workloads.read_back(row, self.options(row, server, run))
        if not reads:
            return
        with self.alone(server):
            summary = self.generator.must(server, bucket, **reads)
        if summary["verified"] != reads["count"] * reads["size"]:
            raise LoadError(f"{server.name}: {row.name}: only {summary['verified']} bytes could be verified")


def check_keys(result, expected):
    """A listing that misses keys is an error like a failed request."""
    if expected is not None and result["keys"] != expected and not result["errors"]:
        result["errors"] += 1
        result["error"] = f"{result['keys']} keys, expected {expected}"
