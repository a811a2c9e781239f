"""Writers of one bucket, each with a model that can judge any restored point of that bucket.

A writer's `step` makes one change, and may fail while the cluster has no leader. The next step then repeats it.
`check` takes the server with the restored bucket, and the point's time in seconds.
"""

import bisect
import collections
import random
import threading
import time

from engines.rest_catalog import RestCatalog
from harness.catalog import Rest, pyiceberg_catalog
from harness.replicated_tables import DeltaTable
from harness.server import FirnServer
from harness.table_admin import TableAdmin

# A point has every change that was acknowledged this long before its time.
SLACK_SECONDS = 5


def newest_before(seen: list[tuple[float, int]], point_time: float) -> int:
    """`seen` has times, each with a version that existed by then."""
    return max((version for when, version in seen if when < point_time - SLACK_SECONDS), default=0)


class IcebergTable:
    """Records each snapshot that the source has had. A subclass knows its rows."""

    name: str

    def __init__(self, catalog: RestCatalog) -> None:
        self.catalog, self.sql_name = catalog, f"{catalog.name}.db.{self.name}"
        self.rest = Rest(catalog.storage, catalog.warehouse)
        self.snapshots, self.seen, self.lock = {}, [], threading.Lock()

    def observe(self) -> int:
        """Returns the last sequence number."""
        with self.lock:
            metadata = self.rest.metadata(self.name)
            self.snapshots = self.snapshots | {each["snapshot-id"]: each for each in metadata.get("snapshots", [])}
            self.seen.append((time.time(), metadata["last-sequence-number"]))
        return metadata["last-sequence-number"]

    def rows_at(self, snapshot: dict) -> list[tuple[int, int]]:
        raise NotImplementedError

    def check(self, server: FirnServer, point_time: float) -> int:
        """Reads the current snapshot and the oldest. Returns the number of current rows."""
        table = pyiceberg_catalog(server, self.catalog.warehouse).load_table(("db", self.name))
        current = table.current_snapshot()
        assert current.sequence_number >= newest_before(self.seen, point_time), f"{self.name} is too old"
        assert current.timestamp_ms / 1000 <= point_time, f"{self.name} is too new"
        oldest = min(table.snapshots(), key=lambda snapshot: snapshot.sequence_number)
        for snapshot_id in (oldest.snapshot_id, current.snapshot_id):
            found = table.scan(snapshot_id=snapshot_id).to_arrow()
            rows = sorted(zip(found["id"].to_pylist(), found["amount"].to_pylist(), strict=True))
            assert rows == self.rows_at(self.snapshots[snapshot_id]), f"{self.name}, snapshot {snapshot_id}"
        return len(rows)


class FlinkStream(IcebergTable):
    """Flink appends the ids in order, so a snapshot has the first ones."""

    name = "events"
    # A commit can fail with the leader.
    SETTINGS = {"execution.runtime-mode": "streaming", "execution.checkpointing.interval": "3 s",
                "restart-strategy.type": "fixed-delay", "restart-strategy.fixed-delay.attempts": "20"}

    def start(self, flink) -> None:
        properties = self.catalog.java_properties() | {"type": "iceberg", "catalog-type": "rest"}
        assignments = ", ".join(f"'{key}' = '{value}'" for key, value in properties.items())
        run = flink.environment(self.SETTINGS).executeSql
        run(f"create catalog {self.catalog.name} with ({assignments})")
        run(f"create table {self.sql_name} (id bigint, amount bigint)")
        run("create temporary table ids (id bigint) with ('connector' = 'datagen', 'rows-per-second' = '20', "
            "'fields.id.kind' = 'sequence', 'fields.id.start' = '0', 'fields.id.end' = '30000')")
        self.job = run(f"insert into {self.sql_name} select id, id * 7 from ids").getJobClient().get()
        self.result = self.job.getJobExecutionResult()

    def stop(self) -> None:
        if not self.result.isDone():
            self.job.cancel().get()

    def rows_at(self, snapshot: dict) -> list[tuple[int, int]]:
        return [(n, n * 7) for n in range(int(snapshot["summary"]["total-records"]))]


class SparkMerges(IcebergTable):
    """Round r sets the amount of the ids from 10 r to 10 r + 29 to r, and deletes the first of them."""

    name = "orders"

    def start(self, spark) -> None:
        self.spark, self.finished_rounds = spark, 0
        self.starts = []  # The table's sequence number before each round.
        spark.attach(self.catalog)
        spark.query(f"create table {self.sql_name} (id bigint, amount bigint) using iceberg "
                    "tblproperties ('write.merge.mode' = 'merge-on-read')")

    def step(self) -> None:
        number, first = self.finished_rounds, self.finished_rounds * 10
        if len(self.starts) == number:
            self.starts.append(self.observe())
        self.spark.query(f"merge into {self.sql_name} t using (select id from range({first}, {first + 30})) s "
                         f"on t.id = s.id when matched and s.id = {first} then delete "
                         f"when matched then update set amount = {number} "
                         f"when not matched and s.id > {first} then insert (id, amount) values (s.id, {number})")
        self.finished_rounds += 1

    def rows_at(self, snapshot: dict) -> list[tuple[int, int]]:
        last_merge = max(each["sequence-number"] for each in self.snapshots.values()
                         if each["summary"]["operation"] != "replace"
                         and each["sequence-number"] <= snapshot["sequence-number"])
        rows = {}
        for number in range(bisect.bisect_left(self.starts, last_merge)):
            rows |= dict.fromkeys(range(number * 10, number * 10 + 30), number)
            del rows[number * 10]
        return sorted(rows.items())


class Maintenance:
    """Compacts and expires a table, and deletes the expired files for good."""

    def __init__(self, table: IcebergTable) -> None:
        self.name = f"{table.catalog.warehouse}/db.{table.name}"
        self.admin = TableAdmin(table.catalog.storage.administrator, seconds=60)
        self.changes = collections.Counter()

    def step(self) -> None:
        # The age leaves time to observe each snapshot.
        for job, options in {"compact": {}, "expire": {"older_than": "10s", "retain_last": 2},
                             "empty-trash": {"older_than": "0s"}}.items():
            self.changes[job] += self.admin.run(job, self.name, **options)["outcome"] == "changed"


class Delta(DeltaTable):
    def __init__(self, writer: FirnServer, bucket: str, rng: random.Random) -> None:
        super().__init__(writer, bucket, "delta", rng)
        self.seen = []
        self.create()

    def observe(self) -> int:
        count = super().observe()
        self.seen.append((time.time(), self.table.version()))
        return count

    def check(self, server: FirnServer, point_time: float) -> int:
        version, ids = self.read(server, None)
        assert version >= newest_before(self.seen, point_time), "the Delta table is too old"
        assert sorted(ids) == list(range(self.rows_at(version))), f"version {version} of the Delta table"
        return len(ids)


class PlainObjects:
    """Puts, overwrites and deletes objects one after the other, so a point must have one of the states between."""

    KEYS = [f"raw/{name}" for name in ("a", "b", "c d", "e+f", "g/h", "é", "i", "j")]

    def __init__(self, writer: FirnServer, bucket: str, rng: random.Random) -> None:
        self.s3, self.bucket, self.rng = writer.client(), bucket, rng
        self.states, self.began, self.seen = [{}], [0.0], []
        self.pending = None

    def step(self) -> None:
        if not self.pending:
            key, state = self.rng.choice(self.KEYS), dict(self.states[-1])
            if state.pop(key, None) is None or self.rng.random() < 0.7:
                state[key] = self.rng.randbytes(self.rng.choice([10, 30_000, 200_000]))
            self.states.append(state)
            self.began.append(time.time())
            self.pending = key
        if self.pending in self.states[-1]:
            self.s3.put_object(Bucket=self.bucket, Key=self.pending, Body=self.states[-1][self.pending])
        else:
            self.s3.delete_object(Bucket=self.bucket, Key=self.pending)
        self.seen.append((time.time(), len(self.states) - 1))
        self.pending = None

    def check(self, server: FirnServer, point_time: float) -> int:
        s3 = server.client()
        keys = [each["Key"] for each in s3.list_objects_v2(Bucket=self.bucket, Prefix="raw/").get("Contents", [])]
        found = {key: s3.get_object(Bucket=self.bucket, Key=key)["Body"].read() for key in keys}
        possible = self.states[newest_before(self.seen, point_time):bisect.bisect_right(self.began, point_time + 0.001)]
        is_possible = found in possible
        assert is_possible, f"the source did not have these objects at that time: {keys}"
        return len(found)
