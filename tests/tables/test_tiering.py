"""Lifecycle rules and the cold partition policy on tables of the built-in catalog."""

import time

import pytest

from harness import tiers
from harness.catalog import duckdb_session, table_path
from harness.compaction import large_files, small_files
from harness.firn import Firn
from harness.table_admin import AdminError, wait_for
from harness.table_jobs import await_checked, await_run, rows_of
from harness.table_tiering import SHORT_DAY, Lake, expiry_rule, move_history, ninety_days, tiered_server
from harness.table_writer import column


def running(request, folder, *flags):
    """Each test has its own server, because the background jobs of another test would count as requests to the tier."""
    with tiered_server(folder, *flags) as (server, tier):
        request.node.servers = [server]
        yield Lake(server, tier)


@pytest.fixture
def lake(request, tmp_path):
    yield from running(request, tmp_path)


@pytest.fixture
def fast_lake(request, tmp_path):
    """A lifecycle day lasts a second."""
    yield from running(request, tmp_path, *SHORT_DAY)


def history(table, *days_ago):
    """Overwrites the table on each of these days. Returns the snapshots and their files."""
    return zip(*(table.replace(days, rows_of(days)) for days in days_ago), strict=True)


def test_days_count_from_when_no_branch_head_reaches_a_file(lake):
    table = lake.table(partition_by=["region"])
    table.replace(100, [{"id": 0, "region": "never overwritten"}])
    snapshots, files = history(table, 100, 50, 10, 0)
    rows = [table.rows(snapshot) for snapshot in snapshots]
    lake.set_rules(tiers.transition_rule("COLD", days=30))
    run = await_run(lake.admin, table, "tier")
    # The second file is 50 days old, but was overwritten only 10 days ago.
    assert lake.cold() == {files[0]} and (run["counts"]["files_moved"], run["manual"]) == (1, False)
    shown = await_checked(lake.admin, table.full_name)
    assert 19.9 <= (shown["jobs"]["tier"]["due_unix_ms"] - shown["now_unix_ms"]) / 86_400_000 <= 21
    assert "1 of 5 data files" in Firn(lake.server).text("table", "show", table.full_name)

    reads = lake.tier_reads()
    assert lake.reader().rows() == rows[-1] and lake.tier_reads() == reads
    assert [lake.reader().rows(snapshot) for snapshot in snapshots] == rows and lake.tier_reads() > reads


def test_rules_that_expire_and_move_young_files_leave_branches_and_tags_readable(fast_lake):
    lake = fast_lake
    table = lake.table()
    tagged, tagged_file = table.replace(0, rows_of(0, 3))
    table.set_ref("audit", "tag", tagged)
    table.delete_where(lambda row: row["id"] == 0)
    forked, _ = table.replace(0, rows_of(10))
    table.set_ref("side", "branch", forked)
    _, replaced = table.replace(0, rows_of(20))
    table.replace(0, rows_of(30))
    snapshots = [snapshot["snapshot-id"] for snapshot in table.refresh().metadata["snapshots"]]
    rows = {snapshot: table.rows(snapshot) for snapshot in snapshots}

    # This orphan is younger than all files of the table, so they have been due when it is gone.
    orphan = table.store("data", ".parquet", b"orphan")
    lake.set_rules(expiry_rule(days=3), tiers.transition_rule("COLD", days=1))
    wait_for(lambda: orphan not in lake.classes())
    lake.await_cold({tagged_file, replaced})
    reads = lake.tier_reads()
    assert [row["id"] for ref in ("main", "side") for row in lake.reader().rows(ref)] == [30, 10]
    assert lake.tier_reads() == reads
    assert {snapshot: lake.reader().rows(snapshot) for snapshot in snapshots} == rows
    assert lake.reader().rows("audit") == rows[tagged]


@pytest.mark.parametrize("guard", ["on", "off"])
def test_a_reachable_file_expires_only_after_its_table_is_dropped(fast_lake, guard):
    lake = fast_lake
    table = lake.table()
    lake.admin.call("POST", "tables/guard", table=table.full_name, state=guard)
    history(table, 0, 0)
    orphan = table.store("data", ".parquet", b"orphan")
    lake.set_rules(expiry_rule())
    wait_for(lambda: orphan not in lake.classes())
    assert set(lake.classes()) >= table.refresh().reachable()

    table.rest.ok("DELETE", table_path("t"))
    wait_for(lambda: not lake.classes())


def test_a_rollback_and_a_new_branch_recall_their_files(lake):
    table = lake.table()
    snapshots, files = history(table, 90, 80, 70, 60)
    lake.set_rules(tiers.transition_rule("COLD", days=30))
    lake.await_cold(set(files[:3]))
    table.set_ref("main", "branch", snapshots[1])
    lake.await_cold({files[0], files[2]})
    # The former head is 60 days old, but has only now stopped being one.
    assert lake.tier_now(table)["outcome"] == "unchanged"

    lake.s3.delete_bucket_lifecycle(Bucket=lake.bucket)
    await_checked(lake.admin, table.full_name)
    table.set_ref("side", "branch", snapshots[0])
    lake.await_cold({files[2]})
    reads = lake.tier_reads()
    assert [lake.reader().rows(ref)[0]["id"] for ref in ("main", "side")] == [80, 90] and lake.tier_reads() == reads


def test_the_files_of_a_deleted_branch_count_from_its_deletion(lake):
    table = lake.table()
    snapshots, files = history(table, 90, 80, 70)
    table.set_ref("side", "branch", snapshots[0])
    lake.set_rules(tiers.transition_rule("COLD", days=30))
    lake.await_cold({files[1]})
    table.update({"action": "remove-snapshot-ref", "ref-name": "side"})
    assert lake.tier_now(table)["outcome"] == "unchanged" and lake.cold() == {files[1]}


def test_a_registration_recalls_the_head_and_all_metadata(lake):
    table = lake.table()
    _, files = history(table, 90, 0)
    table.delete_where(lambda row: row["id"] == 0)
    metadata = table.rest.ok("GET", table_path("t"))["metadata-location"]
    table.rest.ok("DELETE", table_path("t"))
    lake.set_rules(tiers.transition_rule("COLD"))
    lake.await_cold(set(lake.classes()))
    table.rest.ok("POST", "namespaces/db/register", {"name": "t", "metadata-location": metadata})
    lake.await_cold({files[0]})


def test_a_file_that_moved_before_its_commit_is_recalled(lake):
    table = lake.table()
    lake.set_rules(tiers.transition_rule("COLD", prefix="landing/"))
    table.replace(0, rows_of(0))
    await_checked(lake.admin, table.full_name)
    file = table.data_file(rows_of(1))
    outside = f"s3://{lake.bucket}/landing/1.parquet"
    table.objects.put(outside, table.objects.get(file.path))
    lake.await_cold({outside})
    file.fields["file_path"] = outside
    table.commit([file])
    lake.await_cold(set())


def test_a_file_goes_to_the_tier_of_its_latest_transition(lake):
    tiers.Tier(lake.tier.remote, "FROZEN", "frozen").add(lake.server)
    table = lake.table()
    _, files = history(table, 100, 95, 40, 0)
    rule = tiers.transition_rule("COLD", days=30)
    lake.set_rules(rule)
    lake.await_cold(set(files[:2]))
    lake.set_rules(rule | {"Transitions": [*rule["Transitions"], {"Days": 90, "StorageClass": "FROZEN"}]})
    wait_for(lambda: [lake.classes()[file] for file in files] == ["FROZEN", "COLD", "STANDARD", "STANDARD"])


def test_a_file_stays_if_its_snapshot_expires_soon(lake):
    table = lake.table()
    _, files = history(table, 70, 58, 40, 0)
    lake.admin.policy(table.full_name, expire_older_than="60d")
    lake.set_rules(tiers.transition_rule("COLD", days=30))
    assert await_run(lake.admin, table, "tier")["skipped"] == {"its snapshot expires soon": 1}
    assert lake.cold() == {files[1]}


def test_cleanup_moves_a_tiered_file_through_the_trash_without_reading_it(lake):
    table = lake.table()
    _, files = history(table, 90, 80)
    body = table.objects.get(files[0])
    lake.set_rules(tiers.transition_rule("COLD", days=30))
    lake.await_cold({files[0]})
    await_checked(lake.admin, table.full_name)
    reads = lake.tier_reads()
    assert lake.admin.expire(table.full_name)["counts"]["files_trashed"] == 3
    assert lake.admin.restore_trash(table.full_name)["counts"]["files_restored"] == 3
    assert lake.cold() == {files[0]} and lake.tier_reads() == reads and table.objects.get(files[0]) == body
    lake.admin.orphans(table.full_name, older_than="0s")
    assert lake.admin.empty_trash(table.full_name)["counts"]["files_deleted"] == 3 and not lake.cold()


def test_the_inputs_of_a_stitch_stay_while_a_head_has_the_stitched_file(lake):
    table = lake.table()
    inputs = large_files(table, 2)
    table.commit(inputs)
    assert lake.admin.compact(table.full_name)["counts"]["files_stitched"] == 2
    [stitched] = table.files()
    lake.set_rules(tiers.transition_rule("COLD"))
    assert lake.tier_now(table)["skipped"] == {"shares its bytes with a stitched file": 2} and not lake.cold()
    table.replace(0, rows_of(0))
    lake.tier_now(table)
    assert lake.cold() == {file.path for file in [*inputs, stitched]}


def test_a_file_stays_while_another_table_has_it(lake):
    table, clone = lake.table(), lake.table("clone")
    table.replace(90, rows_of(0))
    clone.commit(table.files())
    table.replace(80, rows_of(1))
    lake.set_rules(tiers.transition_rule("COLD", days=30))
    assert lake.tier_now(table)["skipped"] == {"also in another table": 1} and not lake.cold()


def partitioned_by_day(lake, *days_ago):
    """A table with two files for each of these days, and for the null day. Returns it and the paths by day."""
    table = lake.table(columns=[column(1, "id", "long", True), column(2, "day", "date")], partition_by=["day"])
    today = int(time.time()) // 86_400
    days = {ago: ago if ago is None else today - ago for ago in [*days_ago, None]}
    files = {ago: [table.data_file([{"id": i, "day": day}]) for i in range(2)] for ago, day in days.items()}
    table.commit([file for pair in files.values() for file in pair])
    return table, {ago: {file.path for file in pair} for ago, pair in files.items()}


def test_cold_partitions_move_only_by_policy_and_return_without_it(fast_lake):
    lake = fast_lake
    table, files = partitioned_by_day(lake, 200, 100, 5)
    rows = table.rows()
    lake.set_rules(tiers.transition_rule("COLD"))
    assert lake.tier_now(table)["outcome"] == "unchanged"

    Firn(lake.server).text("table", "policy", lake.bucket, "--cold-tier", "COLD", "--cold-after", "90d")
    lake.await_cold(files[200] | files[100])
    # The rule would move the inputs right after the compaction, and each upload reads its end back.
    lake.s3.delete_bucket_lifecycle(Bucket=lake.bucket)
    reads = lake.tier_reads()
    compacted = lake.admin.compact(table.full_name)
    assert compacted["counts"]["files_removed"] == 4 and lake.tier_reads() == reads
    assert compacted["skipped"] == {"The file, or a delete file that applies, is in a tier.": 4}
    assert lake.reader().rows() == rows

    history_files = files[5] | files[None]
    lake.set_rules(tiers.transition_rule("COLD"))
    lake.admin.policy(table.full_name, cold_tier="COLD", cold_after="150d")
    lake.await_cold(files[200] | history_files)
    lake.admin.policy(table.full_name, cold_tier="off")
    lake.await_cold(history_files)


def test_a_policy_that_cannot_work_is_rejected_or_explained(lake):
    table = lake.table()
    for settings, message in [({"cold_tier": "NONE", "cold_after": "1d"}, "firn tier add"),
                              ({"cold_tier": "COLD"}, "together"), ({"cold_after": "1d"}, "together")]:
        with pytest.raises(AdminError, match=message):
            lake.admin.policy(table.full_name, **settings)
    assert lake.admin.policy(table.full_name)["policy"]["cold_tier"] == {"value": "off", "source": "default"}
    lake.admin.policy(table.full_name, cold_tier="COLD", cold_after="1d")
    assert "not partitioned by time" in lake.tier_now(table)["reason"]


def test_the_job_never_runs_in_a_bucket_without_rules_or_policy(lake):
    table = lake.table()
    table.commit(small_files(table, 2))
    job = await_checked(lake.admin, table.full_name)["jobs"]["tier"]
    assert (job["last"], job["due_unix_ms"]) == (None, None)


def test_with_manual_maintenance_the_check_warns_and_a_request_moves_the_files(tmp_path):
    with tiered_server(tmp_path, automatic=False) as (server, tier):
        lake, firn = Lake(server, tier), Firn(server)
        table = lake.table()
        _, files = history(table, 90, 80)
        lake.set_rules(tiers.transition_rule("COLD", days=30))
        assert "firn table tier" in firn.run("lifecycle", "check", lake.bucket).stdout
        assert "Would move 1 file" in firn.text("table", "tier", table.full_name, "--dry-run") and not lake.cold()
        tier.stop()
        assert firn.json("table", "tier", table.full_name, code=1)["outcome"] == "failed" and not lake.cold()
        tier.start()
        wait_for(lambda: lake.admin.run("tier", table.full_name)["outcome"] == "changed")
        assert lake.cold() == {files[0]}


def test_ninety_days_of_history_go_cold_and_duckdb_reads_the_head_without_the_tier(lake, rng):
    table, snapshots = ninety_days(lake, rng)
    query = "select count(*), sum(id), sum(hash(value)) from lake.db.t"
    queries = [f"{query} at (version => {snapshot})" for snapshot in snapshots[::15]]
    db = duckdb_session(lake.server, lake.bucket)
    before = [db.execute(each).fetchall() for each in queries]
    print(move_history(lake, table))

    db = duckdb_session(lake.server, lake.bucket)
    requests = lake.tier.requests(lake.server)
    assert db.execute(query).fetchall() == before[-1] and lake.tier.requests(lake.server) == requests
    assert [db.execute(each).fetchall() for each in queries] == before
    assert lake.tier.requests(lake.server) > requests
