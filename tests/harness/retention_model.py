"""A TableModel whose table has row retention. It decides from each row's own time whether the row may go."""

import collections
import datetime

from harness.table_admin import TableAdmin
from harness.table_model import FIXED_COLUMNS, TableModel
from harness.table_writer import COLUMNS
from harness.timed_table import (
    AT,
    HOUR,
    LOADED,
    TIME_TYPES,
    TimedTable,
    as_type,
    now,
    period_end,
    time_columns,
)

AGES_IN_HOURS = [1, 36, 24 * 30, 24 * 400]
# The rows' times lie up to this many hours before or after the cut-off.
SPREADS_IN_HOURS = [1, 1, 14, 14, 36, 24 * 45, 24 * 500, 24 * 900]


class RetentionModel(TableModel):
    def __init__(self, server, warehouse, name, rng):
        self.kind, self.age = rng.choice(TIME_TYPES), rng.choice(AGES_IN_HOURS) * HOUR
        cutoff = now() - self.age
        self.times = [None] + [cutoff + rng.uniform(-1, 0.6) * spread * HOUR for spread in SPREADS_IN_HOURS]
        self.is_retaining = False  # Whether a run may have committed since the last check.
        self.totals = collections.Counter()
        others = [each | {"id": each["id"] + 2} for each in FIXED_COLUMNS[len(COLUMNS) :]]
        super().__init__(server, warehouse, name, rng, False, TimedTable, COLUMNS + time_columns(self.kind) + others)
        self.table.has_time_bounds = rng.random() < 0.6  # Without them, only the partition protects a row.
        self.partition_by(AT)
        self.seen = self.table.metadata
        TableAdmin(server).policy(self.table.full_name, retain_rows=f"{self.age // HOUR}h", force=True)

    def changes(self):
        changes = super().changes() | {self.change_partitioning: 1.2, self.rename_time_column: 0.2}
        return changes | {self.stale_append: changes[self.append] / 5}

    def new_value(self, column):
        if column["type"] not in TIME_TYPES:
            return super().new_value(column)
        return as_type(self.rng.choice(self.times[:: 1 if column["id"] == AT else 4]), column["type"])

    def partition_by(self, *sources):
        fields = ["region"] if self.rng.random() < 0.3 else []
        for source in sources:
            hours = [] if (source, self.kind) == (AT, "date") else ["hour"]
            fields.append((source, self.rng.choice(["year", "month", "day", "identity", *hours])))
        self.table.partition_by(*fields)

    def change_partitioning(self):
        self.table.refresh()
        self.partition_by(*self.rng.choice([[AT], [AT], [AT], [LOADED, AT], [LOADED], []]))

    def rename_time_column(self):
        self.table.rename(AT, f"at_{next(self.ids)}")

    def stale_append(self):
        rebased = self.rebased
        self.stale_write([])
        if self.rebased > rebased:
            parent = self.table.snapshot(self.table.snapshot()["parent-snapshot-id"])
            self.totals["appends rebased over a removal"] += parent["summary"].get("firn.job") == "retain"

    def transform_of(self, row):
        fields = self.table.spec(row.partition[0])
        return next((field["transform"] for field in fields if field["source-id"] == AT), None)

    def is_expired(self, row, time):
        transform = self.transform_of(row)
        if not transform or row.values[AT] is None:
            return False
        latest_zone = datetime.timedelta() if self.kind == "timestamptz" else 12 * HOUR
        return period_end(row.values[AT], transform) + latest_zone + self.age <= time

    def without_retained(self, rows, found):
        if not self.is_retaining:
            return rows
        keys, time = {row.values[1] for row in found}, now()
        gone = {key for key, row in rows.items() if key not in keys and self.is_expired(row, time)}
        self.totals.update(f"rows removed by {self.transform_of(rows[key])}" for key in gone)
        return {key: row for key, row in rows.items() if key not in gone}

    def check_complete(self, began):
        """After a run beside which nothing was written."""
        left = [key for key, row in self.rows.items() if self.is_expired(row, began - datetime.timedelta(seconds=1))]
        assert not left, f"the run left the expired rows {left}"
        self.totals["complete removals"] += 1
