"""Spark, Trino and delta-rs on one Delta table, with `firn bucket set --delta protect`: docs/tables/delta.md.

The engines write through a relay. The check bypasses it, and replays the log without a Delta library.
"""

import collections
import concurrent.futures
import io
import itertools
import json
import re
import shutil
import sys
import threading
import time
import urllib.parse
import uuid

import deltalake
import pyarrow
import pyarrow.parquet
import pytest

from engines import downloads
from engines.delta_spark import DeltaSpark, StatementFailed
from engines.trino_server import catalog_properties
from harness.firn import Firn
from harness.lifecycle_rules import keys_of
from harness.server import FirnServer
from harness.tier_proxy import TierProxy

pytestmark = pytest.mark.engines

LOG_ENTRY = re.compile(r"/_delta_log/\d{20}\.json$")
DATA_FILE = re.compile(r"^t/[^_].*\.parquet$")
DELAY_SECONDS_MAX = 0.4
PAUSE_SECONDS_MAX = 1.5
# For each of Trino and delta-rs. Without this bound they make 98 % of the commits.
STATEMENTS_PER_SPARK_STATEMENT = 1.5


class Relay(TierProxy):
    lost_responses = 0

    def on_log_write(self, action):
        self.script = lambda request: action(request) if is_log_write(request) else None

    def on_next_log_write(self, action):
        def once(request):
            self.script = lambda request: None
            return action(request)

        self.on_log_write(once)

    def lose_response(self, request):
        assert self.wire.send(request.method, request.target, request.headers, request.body).status == 200
        self.lost_responses += 1
        raise ConnectionAbortedError

    def age_listing(self, request):
        """Spark's log cleanup spares the entries of the current day, whatever the retention."""
        if "list-type=2" not in request.target:
            return None
        response = self.wire.send(request.method, request.target, request.headers)
        response.body = re.sub(rb"<LastModified>\d{4}", b"<LastModified>2020", response.body)
        return response

    def handle_error(self, request, client_address):
        if not isinstance(sys.exception(), ConnectionError):
            super().handle_error(request, client_address)


def is_log_write(request):
    return request.method == "PUT" and LOG_ENTRY.search(request.path)


class Table:
    """Has the single column `id`, in a bucket of its own."""

    def __init__(self, server, relay, mode):
        self.server, self.relay, self.mode, self.s3 = server, relay, mode, server.client()
        self.bucket = f"lake-{uuid.uuid4().hex[:8]}"
        self.s3.create_bucket(Bucket=self.bucket)
        Firn(server).text("bucket", "set", self.bucket, "--delta", mode)
        self.url, self.in_spark = f"s3://{self.bucket}/t", f"delta.`s3a://{self.bucket}/t`"
        self.options = {"aws_endpoint_url": relay.url, "aws_allow_http": "true", "aws_region": "us-east-1",
                        "aws_access_key_id": server.access_key, "aws_secret_access_key": server.secret_key}

    def append(self, number):
        """By delta-rs, which also creates the table."""
        rows = pyarrow.table({"id": [number]})
        deltalake.write_deltalake(self.url, rows, mode="append", storage_options=self.options)

    def schema_in_trino(self, trino, **properties):
        name = self.bucket.replace("-", "_")
        properties |= catalog_properties("delta_lake", self.server, self.bucket)
        trino.add_catalog(name, "delta_lake", properties | {
            "s3.endpoint": self.relay.url,
            "delta.register-table-procedure.enabled": "true",
            "delta.enable-non-concurrent-writes": "true",
            "delta.vacuum.min-retention": "0s",
        })
        trino.query(f"create schema {name}.db")
        return f"{name}.db"

    def in_trino(self, trino, **properties):
        schema = self.schema_in_trino(trino, **properties)
        trino.query(f"call {schema.removesuffix('.db')}.system.register_table('db', 't', '{self.url}')")
        return f"{schema}.t"

    def keys(self, pattern):
        return [key for key in keys_of(self.s3, self.bucket) if re.search(pattern, key)]

    def read(self, key):
        return self.s3.get_object(Bucket=self.bucket, Key=key)["Body"].read()

    def ids_in(self, keys):
        files = (pyarrow.parquet.read_table(io.BytesIO(self.read(key))) for key in keys)
        return sorted(number for rows in files for number in rows["id"].to_pylist())

    def replayed_ids(self):
        entries, files = self.keys(LOG_ENTRY), set()
        assert entries == [f"t/_delta_log/{version:020}.json" for version in range(len(entries))]
        for action in (json.loads(line) for key in entries for line in self.read(key).splitlines()):
            if "add" in action:
                files.add(action["add"]["path"])
            if "remove" in action:
                files.remove(action["remove"]["path"])
        return self.ids_in(f"t/{urllib.parse.unquote(path)}" for path in files)

    def ids_by(self, spark):
        return sorted(n for [n] in spark.query(f"select id from {self.in_spark}"))


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    own = FirnServer(tmp_path_factory.mktemp("firn"), flags=["--metrics-public"])
    yield own.start()
    own.kill()
    shutil.rmtree(own.root)


@pytest.fixture(scope="module")
def relay(server):
    with Relay(server) as running:
        yield running


def running_spark(server, relay, tmp_path_factory):
    downloads.install_python_packages()
    driver = DeltaSpark(tmp_path_factory.mktemp("spark"), server, relay.url)
    yield driver
    driver.stop()


@pytest.fixture(scope="module")
def spark(server, relay, tmp_path_factory):
    yield from running_spark(server, relay, tmp_path_factory)


@pytest.fixture(scope="module")
def second_spark(server, relay, tmp_path_factory):
    yield from running_spark(server, relay, tmp_path_factory)


@pytest.fixture
def table(request, server, relay):
    """Protected, unless the test's parameter says "off"."""
    yield Table(server, relay, getattr(request, "param", "protect"))
    relay.script = lambda request: None


def rejections(server):
    return server.metrics()["firn_delta_overwrites_rejected_total"]


def race(relay, sparks, others, commits, rng):
    """Each writer appends one new id at a time, until `commits` and one collision have happened.

    Returns the writer of each acknowledged id, and the errors.
    """
    writers, started, collided = sparks | others, collections.Counter(), threading.Event()
    ids, acknowledged, errors = itertools.count(1), {}, []

    def delay(request):
        time.sleep(rng.uniform(0, DELAY_SECONDS_MAX))
        if "if-none-match" not in request.headers and relay.wire.head(request.path).status == 200:
            collided.set()

    def write(name):
        while len(acknowledged) < commits or not collided.is_set():
            assert len(errors) < commits and len(acknowledged) < 20 * commits, errors[-3:]
            if name in others:
                time.sleep(rng.uniform(0, PAUSE_SECONDS_MAX))
                if started[name] > STATEMENTS_PER_SPARK_STATEMENT * sum(started[spark] for spark in sparks):
                    continue
            started[name] += 1
            number = next(ids)
            try:
                writers[name](number)
                acknowledged[number] = name
            except Exception as error:
                errors.append((name, str(error)))

    relay.on_log_write(delay)
    with concurrent.futures.ThreadPoolExecutor(len(writers)) as pool:
        list(pool.map(write, writers))
    assert set(acknowledged.values()) == set(writers), errors[-3:]
    return acknowledged, errors


@pytest.mark.parametrize("table", ["protect", "off"], indirect=True)
def test_four_writers_lose_rows_only_without_protection(server, relay, spark, second_spark, trino_server, table, rng,
                                                        full):
    table.append(0)
    in_trino, before = table.in_trino(trino_server), rejections(server)
    assert table.ids_by(spark) == table.ids_by(second_spark) == [0]
    sparks = {"spark 1": lambda n: spark.query(f"insert into {table.in_spark} values ({n})"),
              "spark 2": lambda n: second_spark.query(f"insert into {table.in_spark} values ({n})")}
    others = {"trino": lambda n: trino_server.query(f"insert into {in_trino} values ({n})"), "delta-rs": table.append}
    acknowledged, errors = race(relay, sparks, others, 500 if full else 30, rng)

    found, rejected = table.replayed_ids(), rejections(server) - before
    lost = collections.Counter(name for number, name in acknowledged.items() if number not in found)
    print(f"acknowledged {collections.Counter(acknowledged.values())}, lost {lost}, {rejected:.0f} rejected writes,",
          f"failed {collections.Counter(name for name, _ in errors)}")
    if table.mode == "off":
        assert lost
        return
    assert found == [0, *sorted(acknowledged)]
    assert table.ids_by(spark) == found
    assert sorted(n for [n] in trino_server.query(f"select id from {in_trino}")) == found
    assert rejected > 0
    assert [text for name, text in errors if name in sparks and "--delta protect" not in text] == []


@pytest.mark.parametrize("table", ["protect", "off"], indirect=True)
def test_sparks_losing_statement_commits_nothing(relay, spark, table):
    table.append(0)
    relay.on_next_log_write(lambda _: table.append(1))
    insert = f"insert into {table.in_spark} values (2)"
    if table.mode == "off":
        spark.query(insert)
        assert table.replayed_ids() == [0, 2]
        return
    with pytest.raises(StatementFailed, match="AWSS3IOException.*--delta protect"):
        spark.query(insert)
    assert table.replayed_ids() == table.ids_by(spark) == [0, 1]
    assert table.ids_in(table.keys(DATA_FILE)) == [0, 1, 2]
    spark.query(insert)
    spark.query(f"vacuum {table.in_spark} retain 0 hours")
    assert table.replayed_ids() == table.ids_in(table.keys(DATA_FILE)) == [0, 1, 2]


def test_spark_repeats_a_commit_after_a_lost_response(relay, spark, table):
    """Another writer commits the next version before the SDK repeats the PUT."""
    def lose_response(request):
        try:
            relay.lose_response(request)
        finally:
            table.append(2)

    table.append(0)
    before = relay.lost_responses
    relay.on_next_log_write(lose_response)
    spark.query(f"insert into {table.in_spark} values (1)")
    assert (relay.lost_responses, table.replayed_ids()) == (before + 1, [0, 1, 2])


def test_trino_with_lock_files_fails_a_losing_commit_and_repeats_its_own(server, relay, trino_server, table):
    table.append(0)
    name = table.in_trino(trino_server, **{"s3.exclusive-create": "false"})
    before = rejections(server), relay.lost_responses
    relay.on_next_log_write(lambda _: table.append(1))
    with pytest.raises(Exception, match="Failed to write Delta Lake transaction log entry"):
        trino_server.query(f"insert into {name} values (2)")
    assert table.replayed_ids() == [0, 1]
    relay.on_next_log_write(relay.lose_response)
    trino_server.query(f"insert into {name} values (2)")
    assert (rejections(server), relay.lost_responses) == (before[0] + 1, before[1] + 1)
    assert table.replayed_ids() == [0, 1, 2]


@pytest.mark.parametrize("checkpoints", ["classic", "v2"])
def test_spark_maintains_drops_and_creates_a_table(server, relay, spark, table, checkpoints):
    name, before = f"in_{checkpoints}", rejections(server)
    spark.query(f"create database {name} location 's3a://{table.bucket}/'")
    create = (f"create table {name}.t using delta tblproperties (delta.checkpointInterval = 3, "
              f"delta.checkpointPolicy = '{checkpoints}') as select id from range")
    spark.query(f"{create}(1)")
    for number in (1, 2):
        spark.query(f"insert into {name}.t values ({number})")
    spark.query(f"restore {name}.t to version as of 1")
    assert table.replayed_ids() == [0, 1]
    spark.query(f"optimize {name}.t")
    spark.query(f"vacuum {name}.t retain 0 hours")
    [compacted] = table.keys(DATA_FILE)
    assert table.replayed_ids() == table.ids_in([compacted]) == [0, 1]
    assert table.keys(r"3\.checkpoint\.parquet$" if checkpoints == "classic" else r"/_sidecars/.*\.parquet$")

    relay.script = relay.age_listing
    for number in (3, 4, 5):
        spark.query(f"insert into {name}.t values ({number})")
    relay.script = lambda request: None
    assert table.keys(LOG_ENTRY)[0] > f"t/_delta_log/{3:020}.json"
    spark.query("clear cache")
    assert table.ids_by(spark) == [0, 1, 3, 4, 5]

    spark.query(f"drop table {name}.t")
    assert table.keys("^t/") == []
    spark.query(f"{create}(7, 9)")
    assert (table.replayed_ids(), rejections(server)) == ([7, 8], before)


def test_trino_maintains_drops_and_creates_a_table(server, trino_server, table):
    schema, before = table.schema_in_trino(trino_server), rejections(server)
    create = f"table {schema}.t with (location = '{table.url}', checkpoint_interval = 2) as select bigint"
    trino_server.query(f"create {create} '0' id")
    for number in (1, 2):
        trino_server.query(f"insert into {schema}.t values ({number})")
    trino_server.query(f"alter table {schema}.t execute optimize")
    trino_server.query(f"call {schema.split('.')[0]}.system.vacuum('db', 't', '0s')")
    assert table.replayed_ids() == [0, 1, 2]
    assert table.keys(r"2\.checkpoint\.parquet$")
    trino_server.query(f"create or replace {create} '3' id")
    assert table.replayed_ids() == [3]
    trino_server.query(f"drop table {schema}.t")
    for key in table.keys("^t/"):  # Trino keeps the files of a table with a location.
        table.s3.delete_object(Bucket=table.bucket, Key=key)
    trino_server.query(f"create {create} '4' id")
    assert (table.replayed_ids(), rejections(server)) == ([4], before)


def test_delta_rs_maintains_a_table(server, table):
    table.options["aws_endpoint_url"] = server.endpoint  # Some of these calls keep the GIL, which the relay needs.
    before = rejections(server)
    for number in range(3):
        table.append(number)
    delta = deltalake.DeltaTable(table.url, storage_options=table.options)
    delta.restore(1)
    delta.optimize.compact()
    delta.vacuum(retention_hours=0, dry_run=False, enforce_retention_duration=False)
    [compacted] = table.keys(DATA_FILE)
    assert table.replayed_ids() == table.ids_in([compacted]) == [0, 1]
    delta.alter.set_table_properties({"delta.logRetentionDuration": "interval 0 seconds"})
    delta.create_checkpoint()
    delta.cleanup_metadata()
    table.append(3)
    assert len(table.keys(LOG_ENTRY)) <= 2
    found = deltalake.DeltaTable(table.url, storage_options=table.options).to_pyarrow_table()["id"].to_pylist()
    assert (sorted(found), rejections(server)) == ([0, 1, 3], before)
