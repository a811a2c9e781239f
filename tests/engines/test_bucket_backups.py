"""Engines read a bucket backup without Firn, and every point that is written under their load restores."""

import contextlib
import datetime
import random
import re
import shutil
import threading
import time

import pytest

from engines import backup_load
from engines.embedded_engines import DuckDb
from engines.manual_settings import statements
from engines.rest_catalog import firn_catalog
from harness import encryption
from harness.backup_guide import PREPARATION, WITH_ENGINES, BackupGuide, firn_with_key, running_target
from harness.catalog import Rest
from harness.example_stack import parse_properties
from harness.firn import Firn
from harness.table_admin import wait_for

pytestmark = pytest.mark.engines

LOAD_SECONDS = 90
MOVED = "If the target's bucket has another name"


@pytest.fixture
def start_target(private_ca, tmp_path):
    with contextlib.ExitStack() as stack:
        yield lambda kind: stack.enter_context(running_target(kind, tmp_path / f"target-{kind}", private_ca))


@pytest.fixture
def own_duckdb(tmp_path, private_ca):
    """The shared one has a secret for another server."""
    duckdb = DuckDb(tmp_path)
    duckdb.query(f"set ca_cert_file = '{private_ca.file}'")
    yield duckdb
    duckdb.stop()


@pytest.mark.parametrize("bucket", ["lake", "lake-copy"])
def test_spark_and_duckdb_read_the_backup_of_a_lost_store(bucket, start_target, make_server, spark_sql, own_duckdb,
                                                          tmp_path):
    target = start_target("minio")
    source = make_server(environment=encryption.master_keys() | {"FIRN_DEFAULT_BUCKETS": "lake"}).start()
    encryption.set_default(source.client(), "lake")
    Rest(source, "lake").create_namespace("db")
    orders = backup_load.SparkMerges(firn_catalog(source, "lake"))
    orders.start(spark_sql)
    is_moved = bucket != "lake"
    headings = [*PREPARATION, "Find the metadata file", *(each for each in WITH_ENGINES if is_moved or each != MOVED)]
    with BackupGuide(tmp_path / "terminal", source, target, headings) as guide:
        firn = firn_with_key(source, guide.prepare_target(bucket)[0])
        for _ in range(2):
            orders.step()
            orders.step()
            firn.text("table", "compact", "lake/db.orders")
            firn.text("table", "expire", "lake/db.orders", "--older-than", "0s")
            orders.step()  # The newest snapshot has a delete file.
            firn.text("backup", "add", "lake", "--url", target.endpoint, "--bucket", bucket, "--wait")
        orders.observe()
        rows = orders.rows_at(max(orders.snapshots.values(), key=lambda snapshot: snapshot["sequence-number"]))
        assert len(rows) == 74
        source.kill()
        shutil.rmtree(source.root)

        guide.replacements["s3://lake/.firn-backup"] = f"s3://{bucket}/.firn-backup"
        path = re.search(r's3://[^"]+', guide.run("Find the metadata file"))[0]
        folder, _, name = path.removeprefix("s3://lake/").removesuffix(".metadata.json").rpartition("/metadata/")
        catalog = f"backup_{target.port}"  # Spark serves other tests too.
        guide.replacements |= {"METADATA_FILE": path, "TABLE_FOLDER": folder, "FILE_NAME": name}
        guide.replacements |= {text: text.replace("backup", catalog)
                               for text in ("catalog.backup", "memory:backup", "backup.system", "backup.db")}

        own_duckdb.query(f"set s3_endpoint = '{target.address}'")  # The default would be AWS.
        secret, select = statements(guide.take("With DuckDB", "sql"))
        own_duckdb.query(secret)
        assert sorted(own_duckdb.query(guide.take(MOVED, "sql") if is_moved else select)) == rows

        settings = guide.take("With Spark", "properties") + (guide.take(MOVED, "properties") if is_moved else "")
        for setting, value in parse_properties(settings).items():
            spark_sql.session.conf.set(setting, value)
        register, select = statements(guide.take("With Spark", "sql"))
        spark_sql.query(register)
        assert sorted(spark_sql.query(select)) == rows


class Repeated(threading.Thread):
    """Calls `step` with a pause, and keeps its errors."""

    def __init__(self, step, pause_seconds):
        super().__init__(daemon=True)
        self.step, self.pause_seconds, self.errors = step, pause_seconds, []
        self.stopping, self.succeeded_at = threading.Event(), 0

    def run(self):
        while not self.stopping.wait(self.pause_seconds):
            try:
                self.step()
                self.succeeded_at = time.time()
            except Exception as error:
                self.errors.append(f"{self.step.__qualname__}: {str(error)[:300]}")

    def stop(self):
        self.stopping.set()
        self.join()


class BackedUpBucket:
    """A bucket of the site with its writers, and a target that the guide's steps have prepared."""

    def __init__(self, site, target, name, folder, rng):
        self.name, self.target, client = site.make_bucket(name), target, site.client_side
        site.grant("admin", f"{name}/db")
        site.grant("write", f"s3://{name}/")
        Rest(client, name).create_namespace("db")
        with BackupGuide(folder, site.administrator, target, PREPARATION) as guide:
            writer_key, self.reader_key = guide.prepare_target(name)
        self.firn = firn_with_key(site.administrator, writer_key)
        catalog = firn_catalog(client, name)
        self.events, self.orders = backup_load.FlinkStream(catalog), backup_load.SparkMerges(catalog)
        self.delta = backup_load.Delta(client, name, random.Random(rng.random()))
        self.objects = backup_load.PlainObjects(client, name, random.Random(rng.random()))
        self.maintenance = [backup_load.Maintenance(table) for table in (self.events, self.orders)]
        self.threads = [Repeated(self.observe, 1), Repeated(self.orders.step, 5), Repeated(self.delta.step, 2),
                        Repeated(self.objects.step, 0.3), *(Repeated(each.step, 10) for each in self.maintenance)]

    def observe(self):
        self.events.observe()
        self.orders.observe()

    def add_backup(self):
        added = self.firn.run("backup", "add", self.name, "--url", self.target.endpoint, "--interval", "10s", "--wait",
                              seconds=300)
        assert added.returncode == 0 and "Warning" not in added.stdout, added

    def start(self, spark, flink, stack):
        self.events.start(flink)
        stack.callback(self.events.stop)
        self.orders.start(spark)
        self.orders.step()
        wait_for(self.events.observe, 600)

    def restore_every_point(self, make_empty_server):
        """Returns the times of the points."""
        url = ["--url", self.target.endpoint]
        with make_empty_server() as server:
            listed = firn_with_key(server, self.reader_key).json("backup", "list", self.name, *url)["points"]
        times = [datetime.datetime.fromisoformat(point["time"]).timestamp() for point in listed]
        for point, point_time in zip(listed, times, strict=True):
            with make_empty_server() as server:
                firn, began = firn_with_key(server, self.reader_key), time.monotonic()
                restored = firn.json("backup", "restore", self.name, *url, "--at", point["time"])
                seconds = time.monotonic() - began
                assert (restored["point"], restored["tables"]) == (point["time"], 2)
                models = (self.events, self.orders, self.delta, self.objects)
                counts = [model.check(server, point_time) for model in models]
                firn.text("backup", "verify", self.name, *url, "--at", point["time"], "--deep")
                assert Firn(server).run("verify").returncode == 0
            copied = restored["buckets"][0]["copied_versions"]
            print(f"{self.name} {point['time']}: {copied} objects in {seconds:.1f} s;",
                  "{} streamed, {} merged and {} Delta rows, {} plain objects".format(*counts))
        return times


def test_every_point_under_load_restores(make_production_site, start_target, make_server, spark_sql, flink_sql,
                                         tmp_path, rng):
    site = make_production_site(environment={"FIRN_TABLE_MAINTENANCE": ""})
    buckets = [BackedUpBucket(site, start_target(kind), f"to-{kind}", tmp_path / f"terminal-{kind}", rng)
               for kind in ("minio", "firn")]
    threads = [thread for bucket in buckets for thread in bucket.threads]
    with contextlib.ExitStack() as load:
        for bucket in buckets:
            bucket.start(spark_sql, flink_sql, load)
        for thread in threads:
            thread.start()
            load.callback(thread.stop)
        load.callback(lambda: [thread.stopping.set() for thread in threads])
        for bucket in buckets:
            bucket.add_backup()
        time.sleep(LOAD_SECONDS / 2)
        site.cluster.leader().kill()
        killed_at = time.time()
        time.sleep(LOAD_SECONDS / 2)
        print("errors of the writers:", *(error for thread in threads for error in thread.errors), sep="\n")
        wait_for(lambda: all(thread.succeeded_at > killed_at for thread in threads), 300)
        for bucket in buckets:
            assert any(each["timestamp-ms"] / 1000 > killed_at and "flink.job-id" in each["summary"]
                       for each in bucket.events.snapshots.values()), flink_sql.log_tail()
    for bucket in buckets:
        bucket.delta.observe()
        bucket.add_backup()
        bucket.observe()
        for maintenance in bucket.maintenance:
            print(maintenance.name, dict(maintenance.changes))
            assert all(maintenance.changes[job] for job in ("compact", "expire", "empty-trash"))
    site.cluster.kill()

    @contextlib.contextmanager
    def make_empty_server():
        server = make_server("empty", environment=encryption.master_keys()).start()
        yield server
        server.kill()
        shutil.rmtree(server.root)

    for bucket in buckets:
        times = bucket.restore_every_point(make_empty_server)
        # The first point and the last come from `backup add`.
        assert times[1] < killed_at < times[-2]
