"""Equality deletes become position deletes or deletion vectors, and no data file is rewritten for that."""

import pytest

from harness.automatic_compaction import backdated
from harness.catalog import pyiceberg_catalog
from harness.compaction import check_snapshot, ids, new_table, rows, small_files
from harness.manifest_schemas import DATA, EQUALITY_DELETES, POSITION_DELETES
from harness.table_admin import TableAdmin, wait_for
from harness.table_writer import Conflict

FORMATS = pytest.mark.parametrize("format_version", [2, 3])
UNPARTITIONED = (0, ())


def convert(server, table):
    return TableAdmin(server).compact(table.full_name, method="deletes")


def paths(table, content):
    return {file.path for file in table.files(content)}


def delete_keys(table, *keys, **options):
    table.commit([table.equality_delete_file(rows(keys), **options)])


@FORMATS
def test_rows_and_data_files_stay_and_each_file_has_one_delete_file(server, format_version):
    table = new_table(server, format_version)
    table.commit(small_files(table, 3))
    table.delete_where(lambda row: row["id"] in (0, 10))
    for value in ("first", "second"):
        table.upsert(rows([1, 2, 99], value=value))
        table.upsert(rows([2, 11], value=value + " again"))
        before = table.lineage() if format_version == 3 else table.rows()
        data = paths(table, DATA)

        assert convert(server, table)["reason"] == "Converted 2 equality delete files."

        assert (table.lineage() if format_version == 3 else table.rows()) == before
        assert paths(table, DATA) == data and not table.files(EQUALITY_DELETES)
        targets = [file.fields["referenced_data_file"] for file in table.files(POSITION_DELETES)]
        assert len(set(targets)) == len(targets) and None not in targets
        assert {file.is_vector for file in table.files(POSITION_DELETES)} == {format_version == 3}
        check_snapshot(table)
    assert convert(server, table)["reason"] == "No equality delete can be converted."


def test_the_scope_of_each_delete_is_kept(server):
    table = new_table(server)
    table.partition_by("region")
    table.append([*rows(range(4), "a"), *rows(range(4), "b"), {"id": 8, "region": "a", "value": None}])
    delete_keys(table, 1)
    delete_keys(table, 2, partition=UNPARTITIONED)
    table.commit([table.equality_delete_file([{"region": "a", "value": None}], key=("value",))])
    table.append(rows([1, 2]))
    before = table.rows()
    assert convert(server, table)["counts"]["delete_files_converted"] == 3
    assert table.rows() == before and ids(table) == [0, 0, 1, 1, 2, 3, 3]


def test_pyiceberg_can_read_the_table_afterwards(server):
    table = new_table(server)
    table.commit(small_files(table, 2))
    table.upsert(rows([3], value="new"))
    convert(server, table)
    loaded = pyiceberg_catalog(server, table.warehouse).load_table("db.t")
    assert sorted(loaded.scan().to_arrow().to_pylist(), key=repr) == table.rows()


@pytest.mark.parametrize(("age_seconds", "setting", "left"), [(0, "on", 1), (40, "on", 0), (40, "off", 1)])
def test_an_automatic_run_converts_after_half_a_minute(auto, age_seconds, setting, left):
    table = auto.table(convert_deletes=setting)
    with backdated(table, age_seconds):
        table.commit(small_files(table, 2))
        delete_keys(table, 3)
    auto.run(table)
    assert len(table.files(EQUALITY_DELETES)) == left and len(table.files(DATA)) == 2 and 3 not in ids(table)


def test_the_scheduler_comes_back_for_a_delete_without_another_commit(auto):
    table = auto.table()
    with backdated(table, 27):
        table.commit(small_files(table, 1))
        delete_keys(table, 3)
    auto.admin.policy(table.full_name, compaction="default")
    wait_for(lambda: not table.files(EQUALITY_DELETES))


def test_a_delete_stays_while_it_applies_to_a_file_that_cannot_be_read(server):
    table = new_table(server)
    table.commit([*small_files(table, 1), table.raw_file(b"PAR1", 1)])
    delete_keys(table, 3)
    result = convert(server, table)
    assert sum(result["skipped"].values()) == 1 and len(table.files(EQUALITY_DELETES)) == 1


def converting(auto, table):
    return auto.gate.holding(auto.admin, table.full_name, method="deletes")


@FORMATS
def test_deletes_that_arrive_meanwhile_are_kept(auto, format_version):
    table = auto.table(format_version)
    table.commit(small_files(table, 2))
    delete_keys(table, 1, 11)
    with converting(auto, table) as result:
        table.delete_where(lambda row: row["id"] == 2)
        delete_keys(table, 3)
    assert result["counts"]["delete_files_converted"] == 1 and len(table.files(EQUALITY_DELETES)) == 1
    assert ids(table) == [each for each in range(20) if each not in (1, 2, 3, 11)]


def test_a_delete_that_was_rolled_back_meanwhile_deletes_nothing(auto):
    table = auto.table()
    appended = table.commit(small_files(table, 2))
    delete_keys(table, 1)
    with converting(auto, table):
        table.set_ref("main", "branch", appended)
    assert ids(table) == list(range(20))


def test_a_delete_stays_for_the_output_of_a_compaction_that_came_first(auto):
    table = auto.table()
    table.commit(files := small_files(table, 2))
    started = table.metadata
    delete_keys(table, 1, 11)
    with converting(auto, table):
        table.compact_from(started, files[0])
    assert ids(table) == [each for each in range(20) if each not in (1, 11)]


@FORMATS
def test_a_compaction_that_missed_a_conversion_is_rejected(server, format_version):
    """Spark validates only deletes and overwrites, and relies on the equality delete applying to its output."""
    table = new_table(server, format_version)
    table.commit(files := small_files(table, 2))
    started = table.metadata
    delete_keys(table, 1)
    after_delete = table.metadata
    convert(server, table)

    with pytest.raises(Conflict):
        table.compact_from(started, files[0])

    table.compact_from(started, files[1])
    table.compact_from(after_delete, files[0])
    assert ids(table) == [0, *range(2, 20)]


def test_a_delete_that_must_stay_is_not_converted_again_and_again(server):
    table = new_table(server)
    table.partition_by("region")
    table.commit([*small_files(table, 1), table.raw_file(b"PAR1", 1, (1, ("b",)))])
    delete_keys(table, 3, partition=UNPARTITIONED)
    convert(server, table)
    assert not table.files(POSITION_DELETES) and convert(server, table)["outcome"] == "unchanged"


def test_each_vector_has_a_file_of_its_own(server):
    """When DuckDB 1.5 replaces a vector, it drops all that share its path, and their rows return."""
    table = new_table(server, 3)
    table.commit(small_files(table, 3))
    table.commit([table.equality_delete_file([{"id": each} for each in (0, 10, 20)])])
    TableAdmin(server).compact(table.full_name, method="deletes")
    assert len({file.path for file in table.files() if file.is_vector}) == 3
