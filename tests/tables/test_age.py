"""The short form of `./dev bench age`: whatever a steady load leaves behind goes away by itself."""

import time

from harness.aged_store import WAREHOUSE, AgedStore
from harness.metadata_rows import count_rows
from harness.sites import eventually
from harness.steady_loads import VersionedBucket
from harness.table_admin import TableAdmin

STEPS, COMMITS_PER_STEP, SNAPSHOTS_MAX = 30, 4, 20
DAY = 24 * 3600
# The identity directory keeps its newest rows of these kinds, and a receipt is erased by a later one.
REPLACED_BY_LATER_ROWS = {"entry iam-log", "entry iam-record", "buckets k", "buckets o"}
# The three tables keep about 40 files.
ROWS_OF_FILES = {"current", "inline", "extents h", "extents p", "extents t"}


def leftovers(store):
    """The kinds of rows of which each step, or each commit, may have left one."""
    found = {}
    for name, server in store.servers.items():
        for kind, count in count_rows(server).items():
            limit = STEPS * COMMITS_PER_STEP if kind in ROWS_OF_FILES else STEPS
            if count >= limit and kind not in REPLACED_BY_LATER_ROWS:
                found[f"{name}: {kind}"] = count
    versioned = store.usage()[VersionedBucket.NAME]
    counts = {"logs": versioned["objects"] - VersionedBucket.KEYS, "old versions": versioned["noncurrent_versions"],
              "uploads": versioned["uploads"], "tier objects": len(store.tier.objects())}
    return found | {name: count for name, count in counts.items() if count}


def test_a_steady_load_leaves_nothing_behind_when_its_retentions_have_passed(tmp_path):
    with AgedStore(tmp_path, settings={"FIRN_TABLE_DELAY": "1s", "FIRN_PACK_AFTER": "0"}) as store:
        store.admin.policy(WAREHOUSE, expire_max_snapshots=SNAPSHOTS_MAX, restore_points="off")
        # By default, the stream's last snapshot stays for good, with every file that was not yet compacted.
        store.stream.set({"write.metadata.previous-versions-max": 2, "firn.expire.max-writer-age-ms": 7 * DAY * 1000})
        for _ in range(STEPS):
            for _ in range(COMMITS_PER_STEP):
                store.stream.step()
            store.step_other_loads()
        del store.server.environment["FIRN_AUDIT_TABLE"]  # It would record the checks below.
        store.crash()
        assert {"writer: current", "logs", "old versions", "uploads"} <= leftovers(store).keys()
        eventually(lambda: store.admin.show(store.stream.full_name)["snapshots"] <= 2 * SNAPSHOTS_MAX, 180)

        def is_clean_a_day_later():
            store.clock.advance(DAY)
            for name in ("writer", "replica"):  # Such a jump pauses deletion.
                TableAdmin(store.servers[name]).call("POST", "deletion/resume")
            time.sleep(1)
            return not leftovers(store)

        eventually(is_clean_a_day_later, 300, lambda: leftovers(store))
        store.check_rows()
