"""Tables with a dated history, in a server that has a tier."""

import contextlib
import pathlib
import random
import shutil
import uuid
from collections.abc import Iterator
from typing import Any

from harness import tiers
from harness.catalog import Rest
from harness.server import FirnServer
from harness.table_admin import AUTOMATIC, Json, TableAdmin, wait_for
from harness.table_writer import TableWriter

DAY_MS = 86_400_000
# Without the body cache, every read of a tiered file reaches the tier.
SHORT_DAY = ["--lifecycle-day", "1s", "--body-cache", "0"]
REGIONS = [f"r{number}" for number in range(8)]


class DatedTable(TableWriter):
    """Its snapshots are dated `days_ago` days back."""

    days_ago = 0

    def new_snapshot(self, *arguments: Any) -> Json:
        snapshot: Json = super().new_snapshot(*arguments)
        return snapshot | {"timestamp-ms": snapshot["timestamp-ms"] - self.days_ago * DAY_MS}

    def replace(self, days_ago: int, rows: list[Json], branch: str = "main") -> tuple[int, str]:
        """Overwrites the partition of `rows`. Returns the id of the snapshot and the path of the new file."""
        self.days_ago = days_ago
        new = self.data_file(rows)
        old = [file for file in self.files_at(self.refresh().snapshot(branch)) if file.partition == new.partition]
        return self.commit([new], old, branch=branch), new.path


class Lake:
    """One warehouse of a server with the tier COLD. Compaction is off."""

    def __init__(self, server: FirnServer, tier: tiers.Tier, **bucket_options: Any) -> None:
        self.server, self.tier, self.admin, self.s3 = server, tier, TableAdmin(server), server.client()
        self.bucket = f"t-{uuid.uuid4().hex[:20]}"
        self.s3.create_bucket(Bucket=self.bucket, **bucket_options)
        Rest(server, self.bucket).create_namespace("db")
        self.admin.policy(self.bucket, compaction="off")

    def table(self, name: str = "t", **options: Any) -> Any:
        return DatedTable(self.server, self.bucket, name).create(**options)

    def reader(self, name: str = "t") -> Any:
        """It has cached no file."""
        return DatedTable(self.server, self.bucket, name).refresh()

    def set_rules(self, *rules: Json) -> None:
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.bucket, LifecycleConfiguration={"Rules": list(rules)})

    def classes(self) -> dict[str, str]:
        """The storage class of each object, by path."""
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=self.bucket)
        return {f"s3://{self.bucket}/{entry['Key']}": entry["StorageClass"]
                for page in pages for entry in page.get("Contents", [])}

    def cold(self) -> set[str]:
        return {path for path, storage_class in self.classes().items() if storage_class != "STANDARD"}

    def await_cold(self, paths: set[str]) -> None:
        with contextlib.suppress(AssertionError):
            wait_for(lambda: self.cold() == paths)
        assert self.cold() == paths

    def tier_now(self, table: Any, **options: Any) -> Json:
        """Runs the job once, after any automatic run that is under way."""
        result = self.admin.run("tier", table.full_name, **options)
        assert result["outcome"] != "failed", result
        return result

    def tier_reads(self) -> int:
        return int(self.tier.requests(self.server, "GET"))


@contextlib.contextmanager
def tiered_server(root: pathlib.Path, *flags: str, automatic: bool = True) -> Iterator[tuple[FirnServer, tiers.Tier]]:
    remote = FirnServer(root / "remote", credentials=tiers.CREDENTIALS)
    server = FirnServer(root / "server", flags=["--metrics-public", *flags], environment=AUTOMATIC if automatic else {})
    try:
        yield server.start(), tiers.Tier(remote.start()).add(server)
    finally:
        for each in (server, remote):
            each.kill()
            shutil.rmtree(each.root, ignore_errors=True)


def expiry_rule(prefix: str = "", days: int = 1) -> Json:
    return {"ID": f"expire-{prefix}", "Status": "Enabled", "Filter": {"Prefix": prefix}, "Expiration": {"Days": days}}


def ninety_days(lake: Lake, rng: random.Random) -> tuple[Any, list[int]]:
    """A table of 8 partitions, one of which was overwritten on each of 90 days. Also returns each day's snapshot."""

    def rows(region: str) -> list[Json]:
        return [{"id": rng.getrandbits(40), "region": region, "value": rng.randbytes(1024).hex()} for _ in range(200)]

    table = lake.table(partition_by=["region"])
    table.days_ago = 90
    snapshots = [table.append([row for region in REGIONS for row in rows(region)])]
    snapshots += [table.replace(days_ago, rows(REGIONS[days_ago % 8]))[0] for days_ago in range(89, -1, -1)]
    return table, snapshots


def move_history(lake: Lake, table: Any, days: int = 14) -> str:
    """Adds a transition rule and waits for its moves. At least 60 % of the bucket must go cold. Returns the figures."""
    lake.set_rules(tiers.transition_rule("COLD", days=days))
    wait_for(lambda: lake.admin.show(table.full_name).get("tiering", {}).get("tiered_files"))
    assert lake.tier_now(table)["outcome"] == "unchanged"
    objects = lake.s3.list_objects_v2(Bucket=lake.bucket)["Contents"]
    data = sum(entry["Size"] for entry in objects if entry["Key"].endswith(".parquet"))
    total = sum(entry["Size"] for entry in objects)
    cold = [entry["Size"] for entry in objects if entry["StorageClass"] == "COLD"]
    assert sum(cold) >= 0.6 * total
    return f"{len(cold)} files went cold: {sum(cold) / data:.0%} of the data, {sum(cold) / total:.0%} with metadata"
