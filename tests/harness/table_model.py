"""A model of one table's rows, and the random changes that a writer makes to both the model and the table."""

import dataclasses
import itertools
import math

from harness.random_filters import matches, random_filter
from harness.table_reader import Missing
from harness.table_writer import COLUMNS, Conflict, TableWriter, column

REGIONS = ["eu", "us", None]
ROWS_MAX = 150
FIXED_COLUMNS = [*COLUMNS, column(4, "padding", "binary"), column(5, "score", "double")]
SCORES = [None, math.nan, -math.inf, -1.5, -0.0, 0.0, 0.1, 7.0]
# For each column. Uncompressed, so that the row group is large enough to be stitched.
PADDING_BYTES = 260 << 10
PLAIN = {"compression": "none", "use_dictionary": False, "write_statistics": False}
BY_VALUE = {
    "order-id": 1,
    "fields": [{"source-id": 3, "transform": "identity", "direction": "desc", "null-order": "nulls-last"}],
}
UNPARTITIONED = (0, ())
FILTERED_TYPES = ("int", "long", "double", "string")


@dataclasses.dataclass(frozen=True)
class ModelRow:
    values: dict  # By field id.
    partition: tuple
    lineage: tuple | None = None  # The row id and last updated sequence number, once they were seen.


def differ(first, second):
    """NaN equals NaN, and the two zeros differ."""
    return repr(first) != repr(second) if isinstance(first, float) else first != second


class TableModel:
    """Each change sets `intended` before it commits. The caller then calls `settle`, or `resolve` after a failure."""

    is_retaining = False

    def __init__(self, server, warehouse, name, rng, large_files, writer=TableWriter, columns=FIXED_COLUMNS):
        self.rng, self.ids = rng, itertools.count()
        self.rows, self.intended, self.tags = {}, {}, {}
        self.large_files, self.fixed = large_files, len(columns)
        request = {"write-order": BY_VALUE} if rng.random() < 0.3 else {}
        if rng.random() < 0.5:  # A sort then has several outputs.
            request["properties"] = {"write.target-file-size-bytes": "8000"}
        if large_files:
            request = {"properties": {"write.target-file-size-bytes": str(6 << 20)}}
        self.table = writer(server, warehouse, name).create(rng.choice([2, 2, 3]), columns, **request)
        if rng.random() < 0.5:
            self.table.partition_by("region")
        self.seen = self.table.metadata  # As the writer's last change left it.
        self.rebased = self.pruned = 0

    def changes(self):
        """With their weights."""
        room = len(self.rows) < (ROWS_MAX // 4 if self.large_files else ROWS_MAX)
        by_key = 0.1 if self.large_files else 1  # An equality delete rules out a stitch.
        return {
            self.append: 40 if room else 0,
            self.upsert: 20 * by_key,
            self.stale_upsert: 8 * by_key,
            self.delete_by_key: 8 * by_key,
            self.delete_by_position: 8 if self.large_files else 12,
            self.copy_on_write: 3,
            self.change_schema: 0.3 if self.large_files else 2,
            self.change_partitioning: 0.4,
            self.upgrade: 0.1,
            self.tag: 1,
            self.roll_back: 0.5,
        }

    def new_value(self, column):
        make = {"int": lambda: self.rng.randrange(100), "long": lambda: self.rng.randrange(1 << 40)}
        make |= {"string": lambda: f"v{self.rng.randrange(1000)}", "binary": lambda: None}
        make |= {"double": lambda: self.rng.choice(SCORES)}
        return make[column["type"]]()

    def new_row(self, key):
        row = {each["name"]: self.new_value(each) for each in self.table.schema["fields"]}
        return row | {"id": key, "region": self.rng.choice(REGIONS)}

    def intend(self, added=(), removed=()):
        self.intended = {key: row for key, row in self.rows.items() if key not in removed}
        for row in added:
            values = {each["id"]: row[each["name"]] for each in self.table.schema["fields"]}
            self.intended[row["id"]] = ModelRow(values, self.table.partition_of(row))

    def some_keys(self):
        return self.rng.sample(sorted(self.rows), min(len(self.rows), self.rng.randint(1, 5)))

    def key_deletes(self, keys):
        if self.rng.random() < 0.3:
            return [self.table.equality_delete_file([{"id": key} for key in keys], partition=UNPARTITIONED)]
        by_partition = {}
        for key in keys:
            by_partition.setdefault(self.rows[key].partition, []).append({"id": key})
        return [self.table.equality_delete_file(rows, partition=where) for where, rows in by_partition.items()]

    def append(self):
        rows = [self.new_row(next(self.ids)) for _ in range(self.rng.randint(1, 6))]
        if self.large_files:
            rows = [row | {"region": rows[0]["region"]} for row in rows[:2]]
            rows[0]["padding"] = bytes(PADDING_BYTES * len(rows[0]))
        self.intend(rows)
        self.table.commit([self.table.data_file(rows, **PLAIN)] if self.large_files else self.table.data_files(rows))

    def upsert(self):
        if keys := self.some_keys():
            rows = [self.new_row(key) for key in keys]
            self.intend(rows)
            self.table.commit(self.table.data_files(rows) + self.key_deletes(keys))

    def stale_upsert(self):
        self.stale_write(self.some_keys())

    def stale_write(self, keys):
        """Without loading the table first, and without a retry."""
        self.table.metadata = self.seen
        head = self.table.snapshot()
        rows = [self.new_row(key) for key in [*keys, next(self.ids)]]
        self.intend(rows)
        files = self.table.data_files(rows) + (self.key_deletes(keys) if keys else [])
        try:
            committed = self.table.commit(files, attempts=1, base=self.seen)
        except (Conflict, Missing) as rejection:
            if self.table.refresh().metadata == self.seen:
                assert isinstance(rejection, Missing), "a commit on the current metadata got a conflict"
                raise  # Orphan removal may have taken the new files. The caller knows whether a job ran.
            self.abandon()
        else:
            snapshot = self.table.snapshot(committed)
            self.rebased += bool(head and snapshot and snapshot["parent-snapshot-id"] != head["snapshot-id"])

    def delete_by_key(self):
        if keys := self.some_keys():
            self.intend(removed=keys)
            self.table.commit(self.key_deletes(keys))

    def delete_by_position(self):
        keys = self.some_keys()
        self.intend(removed=keys)
        assert self.table.delete_where(lambda row: row["id"] in keys) == len(keys) or self.is_retaining

    def copy_on_write(self):
        """Replaces one data file by a copy that lacks a row. The copied rows count as new."""
        scanned = self.table.scan(self.table.refresh().snapshot())
        if not scanned:
            return
        victim = self.rng.choice(scanned)
        kept = [self.table.named(row) for row in scanned if row.file is victim.file and row is not victim]
        self.intend(kept, removed=[victim.values[1]])
        self.table.commit(self.table.data_files(kept), removed=[victim.file])

    def change_schema(self):
        columns = list(self.table.refresh().schema["fields"])
        new_id = self.table.metadata["last-column-id"] + 1
        if len(columns) < self.fixed + 2 or (len(columns) < self.fixed + 4 and self.rng.random() < 0.4):
            name = next(name for i in itertools.count() if (name := f"c{i}") not in {each["name"] for each in columns})
            columns.append(column(new_id, name, self.rng.choice(["int", "string"])))
        else:
            old = columns.pop(self.rng.randrange(self.fixed, len(columns)))
            renamed = old | {"name": f"renamed_{len(self.table.metadata['schemas'])}"}
            promoted = old | {"type": "long"} if old["type"] == "int" else old
            columns += self.rng.choice([[], [renamed], [promoted]])
        self.table.set_columns(columns)

    def change_partitioning(self):
        partitioned = self.table.refresh().metadata["default-spec-id"] != 0
        self.table.partition_by(*([] if partitioned else ["region"]))

    def upgrade(self):
        self.table.update({"action": "upgrade-format-version", "format-version": 3})

    def tag(self):
        if head := self.table.refresh().snapshot():
            name = self.rng.choice(["first", "second"])
            self.tags.pop(name, None)
            if self.is_retaining:
                self.rows = self.intended = self.without_retained(self.rows, self.table.scan(head))
            self.table.set_ref(name, "tag" if name == "first" else "branch", head["snapshot-id"])
            self.tags[name] = dict(self.rows)

    def roll_back(self):
        if self.tags:
            name = self.rng.choice(sorted(self.tags))
            self.intended = dict(self.tags[name])
            self.table.set_ref("main", "branch", self.table.refresh().snapshot(name)["snapshot-id"])

    def settle(self):
        self.rows = self.intended
        self.seen = self.table.metadata

    def abandon(self):
        self.intended = self.rows

    def resolve(self):
        """After a commit whose outcome is unknown: the table has all of it or none."""
        # No earlier commit can take effect after this one.
        self.table.update({"action": "set-properties", "updates": {"barrier": str(self.rng.random())}})
        found = self.table.scan(self.table.refresh().snapshot())
        if not self.differences(found, self.without_retained(self.rows, found)):
            self.abandon()
        self.settle()

    def without_retained(self, rows, found):
        """`rows`, without those that row retention has rightly removed from the scan `found`."""
        return rows

    def differences(self, found, expected):
        ids = [each["id"] for each in self.table.schema["fields"]]
        keys = sorted(row.values[1] for row in found)
        if keys != sorted(expected):
            doubled = {key for key, following in itertools.pairwise(keys) if key == following}
            return f"lost {set(expected) - set(keys)}, resurrected {set(keys) - set(expected)}, doubled {doubled}"
        for row in found:
            model = expected[row.values[1]]
            if wrong := [i for i in ids if differ(row.values.get(i), model.values.get(i))]:
                return f"row {row.values[1]} in {row.file.path} differs in columns {wrong}"
            if row.file.partition != model.partition:
                return f"row {row.values[1]} is in partition {row.file.partition}, not {model.partition}"
            if model.lineage not in (None, (row.row_id, row.last_updated)):
                return f"row {row.values[1]} has lineage {(row.row_id, row.last_updated)}, not {model.lineage}"
        return None

    def check(self):
        """Compares the main branch and the other refs with the model, as of the last refresh."""
        found = self.table.scan(self.table.snapshot())
        self.rows = self.intended = self.without_retained(self.rows, found)
        assert not (problem := self.differences(found, self.rows)), problem
        row_ids = [row.row_id for row in found if row.row_id is not None]
        assert len(set(row_ids)) == len(row_ids), "row ids repeat"
        for row in found:
            if row.row_id is not None:
                key = row.values[1]
                self.rows[key] = dataclasses.replace(self.rows[key], lineage=(row.row_id, row.last_updated))
        if found:
            self.check_filter(found)
        for name, expected in self.tags.items():
            problem = self.differences(self.table.scan(self.table.snapshot(name)), expected)
            assert not problem, f"ref {name}: {problem}"

    def check_filter(self, found):
        """A plan has every row that matches, once, and no deleted row."""
        rows = [self.table.named(row) for row in found]
        names = [each["name"] for each in self.table.schema["fields"] if each["type"] in FILTERED_TYPES]
        expression = random_filter(self.rng, names, rows)
        planned = [self.table.named(row) for row in self.table.planned_rows(self.table.snapshot(), filter=expression)]
        keys = [row["id"] for row in planned]
        assert len(set(keys)) == len(keys) and set(keys) <= set(self.rows), f"{expression} gives deleted rows"
        assert {row["id"] for row in rows if matches(expression, row)} <= set(keys), f"{expression} misses rows"
        self.pruned += len(planned) < len(rows)
