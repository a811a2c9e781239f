"""A table that is partitioned by time, and the specification's time transforms."""

import datetime
import struct

from harness.table_writer import COLUMNS, TableWriter, column, statistics

UTC = datetime.UTC
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=UTC)
DAY, HOUR = datetime.timedelta(days=1), datetime.timedelta(hours=1)
MICROSECOND = datetime.timedelta(microseconds=1)
AT, LOADED = 4, 5  # The field ids of the two time columns, which follow COLUMNS.
TIME_TYPES = ("timestamptz", "timestamp", "date")


def now():
    return datetime.datetime.now(UTC)


def time_columns(kind="timestamptz"):
    return [column(AT, "at", kind), column(LOADED, "loaded", "timestamptz")]


def as_type(instant, kind):
    if instant is None or kind == "timestamptz":
        return instant
    return instant.date() if kind == "date" else instant.replace(tzinfo=None)


def as_instant(value):
    """A value without a zone counts as UTC."""
    if not isinstance(value, datetime.datetime):
        value = datetime.datetime.combine(value, datetime.time())
    return value.replace(tzinfo=UTC)


def transformed(value, transform):
    if not isinstance(value, datetime.date):
        return value
    at = as_instant(value)
    if transform in ("year", "month"):
        return at.year - 1970 if transform == "year" else 12 * (at.year - 1970) + at.month - 1
    tick = MICROSECOND if isinstance(value, datetime.datetime) else DAY
    return (at - EPOCH) // {"day": DAY, "hour": HOUR, "identity": tick}[transform]


def period_end(value, transform):
    """The first instant after the partition of `value`."""
    at = as_instant(value)
    if transform == "year":
        return datetime.datetime(at.year + 1, 1, 1, tzinfo=UTC)
    if transform == "month":
        return datetime.datetime(at.year + at.month // 12, at.month % 12 + 1, 1, tzinfo=UTC)
    if transform == "hour":
        return at.replace(minute=0, second=0, microsecond=0) + HOUR
    if transform == "identity" and isinstance(value, datetime.datetime):
        return at + MICROSECOND
    return as_instant(at.date()) + DAY


class TimedTable(TableWriter):
    """Its time columns have dates and datetimes as values."""

    has_time_bounds = True

    def create_timed(self, *fields, kind="timestamptz", format_version=2, **options):
        self.create(format_version, COLUMNS + time_columns(kind), **options)
        self.partition_by(*fields)
        return self

    def partition_by(self, *fields):
        """Each field is a column's name, or a pair of a field id and a transform."""
        ids = {each["name"]: each["id"] for each in self.schema["fields"]}
        known = {field["name"]: field for spec in self.metadata["partition-specs"] for field in spec["fields"]}
        chosen, following = [], self.metadata["last-partition-id"] + 1
        for each in fields:
            source, transform = (ids[each], "identity") if isinstance(each, str) else each
            name = each if isinstance(each, str) else f"{transform}_{source}"
            new = {"source-id": source, "name": name, "transform": transform, "field-id": following}
            chosen.append(known.get(name, new))
            following += name not in known
        spec = {"spec-id": len(self.metadata["partition-specs"]), "fields": chosen}
        self.update({"action": "add-spec", "spec": spec}, {"action": "set-default-spec", "spec-id": -1})

    def partition_of(self, row):
        spec_id, values = super().partition_of(row)
        transforms = [field["transform"] for field in self.spec(spec_id)]
        return spec_id, tuple(map(transformed, values, transforms))

    def partition_type(self, field):
        return super().partition_type(field) if field["transform"] == "identity" else "int"

    def file_of_rows(self, columns, rows, partition, options=None, **fields):
        bounds = {name: each for name, each in statistics(columns, rows).items() if name.endswith("bounds")}
        for each in columns:
            times = [row[each["name"]] for row in rows if each["type"] in TIME_TYPES and row.get(each["name"])]
            if times and self.has_time_bounds:
                pack = struct.Struct("<i" if each["type"] == "date" else "<q").pack
                for name, time in (("lower_bounds", min(times)), ("upper_bounds", max(times))):
                    bounds[name].append({"key": each["id"], "value": pack(transformed(time, "identity"))})
        return super().file_of_rows(columns, rows, partition, options, **(bounds | fields))

    def rename(self, field_id, name):
        fields = self.refresh().schema["fields"]
        self.set_columns([each | {"name": name} if each["id"] == field_id else each for each in fields])

    def ids(self, ref="main"):
        return sorted(row["id"] for row in self.rows(ref))
