"""A streaming writer and automatic compaction."""

import time

from harness.catalog import new_warehouse
from harness.table_admin import AUTOMATIC
from harness.table_writer import TableWriter


def test_upserts_never_fail_and_the_file_count_stays_bounded(make_server, rng, full):
    """Each commit has an append and an equality delete. The long form runs for ten minutes with default settings."""
    commits, interval, environment = (600, 1, {"FIRN_TABLE_MAINTENANCE": "auto"}) if full else (150, 0.05, AUTOMATIC)
    server = make_server(environment=environment).start()
    table = TableWriter(server, new_warehouse(server)).create()
    expected, counts, start = {}, [], time.monotonic()
    for number in range(commits):
        time.sleep(max(0, start + number * interval - time.monotonic()))
        rows = [{"id": key, "region": "eu", "value": str(number)} for key in rng.sample(range(5000), 50)]
        table.upsert(rows)  # Raises after four retries, as Java does.
        expected |= {row["id"]: row for row in rows}
        manifests = table.manifests(table.snapshot())
        counts.append(sum(each["added_files_count"] + each["existing_files_count"] for each in manifests))

    assert table.rows() == sorted(expected.values(), key=repr)
    replaces = [each for each in table.metadata["snapshots"] if each["summary"]["operation"] == "replace"]
    print(f"{commits} commits, {len(replaces)} compactions, at most {max(counts)} live files of {2 * commits} written")
    assert replaces and max(counts) <= (200 if full else commits)
