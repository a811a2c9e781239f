"""A writer commits on a head that only a compaction has replaced. It is rebased unless it needs a compacted file."""

import contextlib

import pyarrow
import pytest

from harness.catalog import duckdb_session, pyiceberg_catalog, table_path
from harness.compaction import check_snapshot, ids, new_table, rows, small_files
from harness.identities import deny
from harness.manifest_schemas import ADDED, DATA
from harness.table_admin import TableAdmin
from harness.table_reader import TableReader
from harness.table_rights import catalog_user, prefix_of, table_rights
from harness.table_writer import Conflict

FORMATS = pytest.mark.parametrize("format_version", [2, 3])


def compact(server, name):
    assert TableAdmin(server).compact(name)["outcome"] == "changed"


def compactable(server, format_version=2, **options):
    """It has the ids below 30."""
    table = new_table(server, format_version, **options)
    table.commit(small_files(table, 3))
    return table


@contextlib.contextmanager
def unaware(table):
    """In the block, the writer does not load the table."""
    table.refresh = lambda: table
    try:
        yield
    finally:
        del table.refresh


def keys(server, table):
    return {each["Key"] for each in server.administrator.client().list_objects_v2(Bucket=table.warehouse)["Contents"]}


@FORMATS
@pytest.mark.parametrize("partition_by", [[], ["region"]])
def test_an_append_follows_the_compactions(server, format_version, partition_by):
    table = compactable(server, format_version, partition_by=partition_by)
    table.commit(small_files(table, 2, 30))
    lineage = {row.values[1]: row.row_id for row in table.scan(table.snapshot())}
    compact(server, table.full_name)
    with unaware(table):
        snapshot_id = table.append(rows([50, 51]) + rows([52], "b"), attempts=1, summary={"batch": "7"})

    head = table.snapshot()
    parent = table.snapshot(head["parent-snapshot-id"])
    assert (head["snapshot-id"], head["summary"]) == (snapshot_id, {"operation": "append", "batch": "7"})
    assert (parent["summary"]["firn.job"], head["sequence-number"]) == ("compact", parent["sequence-number"] + 1)
    assert head["timestamp-ms"] > parent["timestamp-ms"]
    assert ids(table) == list(range(53))
    added = [file for file in table.files() if file.snapshot_id == snapshot_id]
    assert len(table.files()) == 1 + len(added)
    assert {(file.sequence_number, file.file_sequence_number) for file in added} == {(head["sequence-number"],) * 2}
    if format_version == 3:
        after = {row.values[1]: row.row_id for row in table.scan(head)}
        assert lineage.items() <= after.items()
        assert sorted(after[each] for each in (50, 51, 52)) == [head["first-row-id"] + i for i in range(3)]
        assert len(set(after.values())) == 53 and max(after.values()) < table.metadata["next-row-id"]
    for path in (head["manifest-list"], table.manifests(head)[0]["manifest_path"], added[0].path):
        assert server.wire().delete(path.removeprefix("s3:/")).status == 403
    compact(server, table.full_name)
    check_snapshot(table)
    assert ids(table) == list(range(53))


@FORMATS
def test_an_equality_delete_reaches_the_compacted_rows_and_not_its_own(server, format_version):
    table = compactable(server, format_version)
    compact(server, table.full_name)
    with unaware(table):
        table.upsert(rows([5, 30], value="new"), attempts=1)
    assert sorted((row["id"], row["value"]) for row in table.rows()) == [
        (each, "new" if each in (5, 30) else "old") for each in range(31)]


@FORMATS
@pytest.mark.parametrize("change", ["position delete", "overwrite", "removal", "replace"])
def test_any_other_change_conflicts_and_leaves_no_file(server, format_version, change):
    table = compactable(server, format_version)
    first, written = table.files(DATA)[0], set()
    compact(server, table.full_name)
    before, put = keys(server, table), table.objects.put
    table.objects.put = lambda path, body: (written.add(path.split("/", 3)[3]), put(path, body))
    changes = {
        "position delete": lambda: table.delete_where(lambda row: row["id"] == 1, attempts=1),
        "overwrite": lambda: table.commit(small_files(table, 1, 30), removed=[first], attempts=1),
        "removal": lambda: table.commit([], removed=table.files(), summary={"operation": "append"}, attempts=1),
        "replace": lambda: table.append(rows([30]), summary={"operation": "replace"}, attempts=1),
    }
    with unaware(table), pytest.raises(Conflict):
        changes[change]()
    assert ids(table) == list(range(30))
    assert keys(server, table) == before | written


def test_an_append_that_drops_a_manifest_conflicts(server):
    table = compactable(server)
    compact(server, table.full_name)
    table.manifests_without = lambda *_: []
    with unaware(table), pytest.raises(Conflict):
        table.append(rows([30]), attempts=1)
    assert ids(table) == list(range(30))


@pytest.mark.parametrize("rival_first", [False, True])
def test_a_commit_of_another_writer_still_conflicts(server, rival_first):
    table = compactable(server)
    stale = table.metadata
    if rival_first:
        table.append(rows([30]))
    compact(server, table.full_name)
    if not rival_first:
        table.append(rows([30]))
    table.metadata = stale
    with unaware(table), pytest.raises(Conflict):
        table.append(rows([31]), attempts=1)
    assert ids(table) == list(range(31))


def stale_request(server, table):
    """An append that is not sent, after which the table is compacted."""
    sent = []
    table.update = lambda *updates, requirements: sent.append({"updates": list(updates), "requirements": requirements})
    table.append(rows([30]))
    compact(server, table.full_name)
    return sent[0]


def status_of(rest, request, **options):
    return rest.send("POST", table_path("t"), request, **options).status_code


def test_a_repeated_request_adds_its_rows_once(server):
    table = compactable(server)
    request, key = stale_request(server, table), {"Idempotency-Key": "0199c5d2-7b3a-7c1e-9a57-2f5d6c1b8e44"}
    assert [status_of(table.rest, request, headers=each) for each in (key, key, {})] == [200, 200, 409]
    compact(server, table.full_name)
    assert status_of(table.rest, request) == 409
    assert ids(table) == list(range(31))


@pytest.mark.parametrize("fault", ["damaged list", "damaged manifest", "requirement", "tag", "no summary"])
def test_a_request_that_cannot_be_repeated_conflicts(server, fault):
    table = compactable(server)
    request = stale_request(server, table)
    snapshot = request["updates"][0]["snapshot"]
    if fault.startswith("damaged"):
        path = snapshot["manifest-list"] if fault == "damaged list" else table.manifests(snapshot)[0]["manifest_path"]
        table.objects.put(path, table.objects.get(path)[:-20])
    elif fault == "requirement":
        request["requirements"].append({"type": "assert-current-schema-id", "current-schema-id": 9})
    elif fault == "tag":
        request["updates"].append(request["updates"][1] | {"ref-name": "v1", "type": "tag"})
    else:
        snapshot["summary"] = None
    assert status_of(table.rest, request) == 409
    assert ids(table) == list(range(30))


@pytest.mark.parametrize(("action", "pattern", "status"), [
    ("s3:GetObjectTagging", "*", 200), ("s3:GetObject", "*-m0.avro", 409), ("s3:PutObject", "*.avro", 403)])
def test_a_rebase_obeys_the_callers_denies(server, action, pattern, status):
    table = compactable(server)
    request = stale_request(server, table)
    denied = deny(action, f"arn:aws:s3:::{table.warehouse}/{prefix_of(table.metadata)}{pattern}")
    before = keys(server, table)
    assert status_of(catalog_user(server, table.warehouse, [*table_rights(table.warehouse), denied]), request) == status
    assert status == 200 or keys(server, table) == before


@pytest.mark.parametrize("format_version", [1, 2])
def test_pyiceberg_appends_twice_in_one_transaction_without_a_retry(server, warehouse, format_version):
    def batch(*values):
        return pyarrow.table({"id": pyarrow.array(values, "int64")})

    properties = {"format-version": str(format_version), "commit.retry.num-retries": "0"}
    table = pyiceberg_catalog(server, warehouse).create_table("db.t", batch().schema, properties=properties)
    for each in range(3):
        table.append(batch(each))
    compact(server, f"{warehouse}/db.t")
    with table.transaction() as transaction:
        transaction.append(batch(3, 4))
        transaction.append(batch(5))
        transaction.set_properties(loaded="5")

    assert [each.summary.operation.value for each in table.snapshots()[-3:]] == ["replace", "append", "append"]
    assert sorted(table.scan().to_arrow()["id"].to_pylist()) == list(range(6))
    summary, tasks = table.current_snapshot().summary, list(table.scan().plan_files())
    assert (summary["total-records"], summary["total-data-files"], table.properties["loaded"]) == ("6", "3", "5")
    assert int(summary["total-files-size"]) == sum(task.file.file_size_in_bytes for task in tasks)


def test_duckdb_inserts_across_a_compaction(server, warehouse):
    db = duckdb_session(server, warehouse)
    db.execute("create table lake.db.t (id bigint)")
    for each in range(3):
        db.execute(f"insert into lake.db.t values ({each})")
    db.execute("begin; insert into lake.db.t values (3)")
    compact(server, f"{warehouse}/db.t")
    db.execute("commit")

    assert db.sql("select id from lake.db.t order by id").fetchall() == [(each,) for each in range(4)]
    table = TableReader(server, warehouse).refresh()
    assert sorted(file.sequence_number for file in table.files()) == [3, 5]


def test_an_append_to_a_branch_follows_a_compaction_of_main(server):
    table = compactable(server)
    table.set_ref("dev", "branch", table.snapshot()["snapshot-id"])
    compact(server, table.full_name)
    with unaware(table):
        table.append(rows([30]), branch="dev", attempts=1)
    assert len(table.rows("dev")) == 31


@FORMATS
def test_a_position_delete_in_a_file_that_was_not_compacted_is_rebased(server, format_version):
    table = compactable(server, format_version, partition_by=["region"])
    table.append(rows([30, 31], "b"))
    compact(server, table.full_name)
    with unaware(table):
        table.delete_where(lambda row: row["id"] == 30, attempts=1)
    assert ids(table) == [*range(30), 31]


def test_a_second_vector_for_a_file_whose_deletes_were_converted_conflicts(server):
    table = compactable(server, 3)
    table.commit([table.equality_delete_file([{"id": 1}])])
    assert TableAdmin(server).compact(table.full_name, method="deletes")["outcome"] == "changed"
    with unaware(table), pytest.raises(Conflict):
        table.delete_where(lambda row: row["id"] == 2, attempts=1)


def test_a_replacement_in_format_3_gets_new_row_ids(server):
    table = compactable(server, 3)
    manifest = table.write_manifest(7, 0, [(ADDED, table.data_file(rows([100, 101])))])
    snapshot = table.new_snapshot(7, None, [manifest], {"operation": "append"})
    compact(server, table.full_name)
    free = table.refresh().metadata["next-row-id"]
    assert free > snapshot["first-row-id"]
    table.update({"action": "remove-snapshot-ref", "ref-name": "main"},
                 {"action": "add-snapshot", "snapshot": snapshot},
                 {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": 7})
    assert [(row.values[1], row.row_id) for row in table.scan(table.snapshot())] == [(100, free), (101, free + 1)]
    assert table.metadata["next-row-id"] == free + 2 and "parent-snapshot-id" not in table.snapshot()
