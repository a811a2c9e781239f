"""Writers commit while a compaction is between its scan and its commit. No row may be lost, doubled or resurrected."""

import json

import pytest

from harness.catalog_proxy import CatalogProxy
from harness.compaction import check_snapshot, ids, large_files, new_table, rows, small_files
from harness.manifest_schemas import DATA, EQUALITY_DELETES, POSITION_DELETES
from harness.small_catalog import SmallCatalog
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter
from harness.worker_gate import WorkerGate

FORMATS = pytest.mark.parametrize("format_version", [2, 3])
METHODS = pytest.mark.parametrize("method", ["rewritten", "stitched"])


class Race:
    def __init__(self, folder, start_server):
        self.gate = WorkerGate(folder / "gate")
        self.server = start_server(self.gate.environment)
        self.admin = TableAdmin(self.server)

    def table(self, format_version=2, method="rewritten"):
        """Partition a has the ids below 30. Partition b needs the worker, which holds the commit of a stitch too."""
        table = new_table(self.server, format_version, partition_by=["region"])
        files = (large_files if method == "stitched" else small_files)(table, 3)
        table.commit(files + small_files(table, 2, 30, "b"))
        return table

    def during_compaction(self, table):
        return self.gate.holding(self.admin, table.full_name)

    def leftovers(self, table):
        listed = self.server.client().list_objects_v2(Bucket=table.warehouse, Prefix="db/")["Contents"]
        paths = {f"s3://{table.warehouse}/{each['Key']}" for each in listed if "/firn-" in each["Key"]}
        return paths - table.refresh().reachable()


@pytest.fixture(scope="module")
def race(tmp_path_factory, start_module_server):
    return Race(tmp_path_factory.mktemp("race"), start_module_server)


def without(*gone):
    return [each for each in range(50) if each not in gone]


def delete(table, *gone):
    assert table.delete_where(lambda row: row["id"] in gone) == len(gone)


@FORMATS
@METHODS
def test_late_position_deletes_are_carried_over(race, format_version, method):
    """iceberg-compaction#163: deletes committed during a rewrite were dropped, and their rows came back."""
    table = race.table(format_version, method)
    with race.during_compaction(table) as result:
        delete(table, 0, 15, 41)
        delete(table, 16, 29)
        lineage = table.lineage() if format_version == 3 else None

    assert ids(table) == without(0, 15, 16, 29, 41)
    assert result["counts"][f"files_{method}"] >= 3 and result["counts"]["commits"] == 1, result
    assert (len(table.files(DATA)), len(table.files(POSITION_DELETES))) == (2, 2)
    assert lineage is None or table.lineage() == lineage
    check_snapshot(table)


@FORMATS
def test_late_deletes_are_moved_past_the_rows_that_the_rewrite_dropped(race, format_version):
    """In format 3, the writer replaces the vector that the rewrite applied."""
    table = race.table(format_version)
    delete(table, 1, 2)
    table.commit([table.equality_delete_file(rows([11]))])
    with race.during_compaction(table) as result:
        delete(table, 5, 12)

    assert ids(table) == without(1, 2, 5, 11, 12)
    assert (result["counts"]["delete_files_added"], result["counts"]["outputs_discarded"]) == (1, 0), result
    assert [file.fields["record_count"] for file in table.files(POSITION_DELETES)] == [2]


@FORMATS
@METHODS
def test_late_equality_deletes_keep_applying(race, format_version, method):
    """iceberg#10312: an equality delete committed during compaction was lost."""
    table = race.table(format_version, method)
    with race.during_compaction(table) as result:
        table.commit([table.equality_delete_file(rows([7]))])
        table.upsert(rows([8], value="new"))

    assert ids(table) == without(7)
    assert [row["value"] for row in table.rows() if row["id"] == 8] == ["new"]
    assert result["counts"][f"files_{method}"] >= 3 and len(table.files(EQUALITY_DELETES)) == 2, result
    check_snapshot(table)


def test_a_late_equality_delete_with_an_old_sequence_number_keeps_applying(race):
    table = race.table()
    table.append(rows([50]))
    with race.during_compaction(table) as result:
        deletes = table.equality_delete_file(rows([7]))
        deletes.sequence_number = 2
        table.commit([deletes])

    assert ids(table) == [*without(7), 50]
    assert result["counts"]["outputs_discarded"] == 1, result


@METHODS
def test_an_output_is_discarded_if_a_writer_replaced_an_input(race, method):
    """seaweedfs#10775: a concurrent commit was silently dropped."""
    table = race.table(method=method)
    with race.during_compaction(table) as result:
        table.commit([table.data_file(rows(range(1, 10)))], removed=table.files(DATA)[:1])

    assert ids(table) == without(0)
    assert result["counts"]["outputs_discarded"] == 1 and result["outcome"] == "changed", result
    assert race.leftovers(table) == set()


@FORMATS
@pytest.mark.parametrize("kind", ["position", "equality"])
def test_rows_that_a_rollback_restores_are_not_lost(race, format_version, kind):
    table = race.table(format_version)
    earlier = table.snapshot()["snapshot-id"]
    if kind == "position":
        delete(table, 1)
    else:
        table.commit([table.equality_delete_file(rows([1]))])
    with race.during_compaction(table) as result:
        table.set_ref("main", "branch", earlier)
        delete(table, 2)

    assert ids(table) == without(2)
    assert result["counts"]["outputs_discarded"] == 1 and len(table.files(DATA)) == 2, result
    assert race.leftovers(table) == set()


def test_a_late_equality_delete_on_a_dropped_column_keeps_applying(race):
    table = race.table()
    table.append(rows([50], value="doomed"))
    deletes = table.equality_delete_file(rows([50], value="doomed"), key=["value"])
    table.set_columns(table.schema["fields"][:2])
    with race.during_compaction(table) as result:
        table.commit([deletes])

    assert ids(table) == without() and result["counts"]["outputs_discarded"] == 1, result


def test_a_replaced_table_gets_no_old_rows(race):
    table = race.table()
    with race.during_compaction(table) as result:
        table.update({"action": "remove-snapshot-ref", "ref-name": "main"})
        table.append(rows([99]))

    assert (result["outcome"], ids(table)) == ("unchanged", [99])
    assert race.leftovers(table) == set()


def test_row_ids_that_a_format_upgrade_assigned_are_kept(race):
    table = race.table()
    with race.during_compaction(table) as result:
        table.update({"action": "upgrade-format-version", "format-version": 3})
        table.append(rows([50], "c"))
        lineage = table.lineage()

    assert result["counts"]["files_removed"] == 5 and table.lineage() == lineage, result


def test_an_upgrade_just_before_the_commit_does_not_fail_the_job(server, warehouse):
    """Upgrades as soon as the job has stored its output, which is usually after its last look at the table."""
    admin, s3 = TableAdmin(server), server.wire()
    for number in range(20):
        table = TableWriter(server, warehouse, f"t{number}").create()
        for key in range(3):
            table.append(rows([key]))
        output = {"list-type": "2", "prefix": table.metadata["location"].split("/", 3)[3] + "/data/firn-"}
        request = admin.start("compact", table.full_name)
        while not s3.get(f"/{warehouse}", query=output).texts("Contents/Key") and "result" not in admin.poll(request):
            pass
        table.update({"action": "upgrade-format-version", "format-version": 3})
        result = admin.wait(request)
        assert (result["outcome"], ids(table)) == ("changed", [0, 1, 2]), result


def test_late_deletes_are_found_after_the_history_has_expired(race):
    table = race.table()
    with race.during_compaction(table) as result:
        delete(table, 3)
        table.append(rows([50], "c"))
        old = [each["snapshot-id"] for each in table.metadata["snapshots"][:-1]]
        table.update({"action": "remove-snapshots", "snapshot-ids": old})

    assert ids(table) == [*without(3), 50] and result["counts"]["files_removed"] == 5, result


@pytest.fixture
def proxy(server):
    made = CatalogProxy(SmallCatalog(server))
    path = "/firn/admin/v1/catalogs/race"
    assert server.wire().request("PUT", path, body=json.dumps({"url": made.url}).encode()).status == 200
    yield made
    server.wire().request("DELETE", path)
    made.close()


@pytest.mark.parametrize("change", ["upsert", "position delete", "overwrite"])
def test_a_commit_that_loses_a_race_is_validated_again(server, bucket, proxy, change):
    table = proxy.backend.create("t", f"s3://{bucket}/t")
    files = small_files(table, 5)
    table.commit(files)

    def write_first(request):
        if change == "upsert":
            table.commit([table.equality_delete_file(rows([0, 1])), table.data_file(rows([1]))])
        elif change == "position delete":
            delete(table, 0)
        else:
            table.commit([table.data_file(rows(range(1, 10)))], removed=files[:1])
        return proxy.backend(request)

    proxy.on_next_commit(write_first)
    result = TableAdmin(server).compact("race/db.t")

    assert ids(table) == without(0)
    assert (result["counts"]["commit_conflicts"], result["counts"]["commits"]) == (1, 1), result
    check_snapshot(table)


def test_another_catalogs_table_is_sorted_and_its_deletes_are_converted(server, bucket, proxy):
    table, admin = proxy.backend.create("t", f"s3://{bucket}/t"), TableAdmin(server)
    table.commit([table.data_file(rows(range(first, 30, 3))) for first in range(3)])
    table.commit([table.equality_delete_file(rows([4, 5]))])

    assert admin.compact("race/db.t", method="deletes")["counts"]["delete_files_converted"] == 1
    # Java looks for concurrent position deletes only in these snapshots.
    assert table.refresh().snapshot()["summary"]["operation"] in ("overwrite", "delete")
    assert not table.files(EQUALITY_DELETES)

    admin.policy("race/db.t", cluster_by="id")
    assert admin.compact("race/db.t")["counts"]["files_sorted"] == 3
    [output] = table.files()
    assert [row[1] for row in table.records(output)] == [n for n in range(30) if n not in (4, 5)]
