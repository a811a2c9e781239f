"""A position delete that names a data file which a compaction has replaced would delete nothing."""

import pytest

from harness.manifest_schemas import DATA
from harness.table_writer import Conflict, TableWriter

ROWS = [{"id": number, "region": "eu", "value": "v"} for number in range(3)]


def delete_first_row(table, data, **options):
    """Commits without the validation that Java does."""
    by_vector = table.metadata["format-version"] == 3
    deletes = table.vector_file(data, {0}) if by_vector else table.position_delete_file([(data, 0)])
    table.commit([deletes], attempts=1, **options)


@pytest.fixture(params=[2, 3])
def compacted(server, warehouse, request):
    """A table, the data file that was replaced, and its replacement. The branch `old` precedes the replacement."""
    table = TableWriter(server, warehouse).create(request.param)
    table.set_ref("old", "branch", table.append(ROWS))
    [old] = table.files(DATA)
    new = table.data_file(ROWS)
    table.commit([new], removed=[old], summary={"operation": "replace"})
    table.append([{"id": 9}])
    return table, old, new


def ids(table, ref="main"):
    return sorted(row["id"] for row in table.rows(ref))


def test_a_delete_for_a_replaced_file_is_a_conflict(compacted):
    table, old, new = compacted
    head = table.snapshot()
    for _ in range(2):  # The second attempt is decided from the cache.
        with pytest.raises(Conflict):
            delete_first_row(table, old)
    assert table.refresh().snapshot() == head
    delete_first_row(table, new)
    assert ids(table) == [1, 2, 9]


def test_deletes_that_do_apply_are_accepted(compacted):
    table, old, new = compacted
    delete_first_row(table, old, branch="old")
    assert ids(table, "old") == [1, 2]
    table.commit([table.equality_delete_file([{"id": 9}])])
    table.commit([old], removed=[new])
    delete_first_row(table, old)
    assert ids(table) == [1, 2]


def test_a_delete_that_dangles_after_a_compaction_blocks_no_later_commit(server, warehouse):
    table = TableWriter(server, warehouse).create()
    table.append(ROWS)
    [old] = table.files(DATA)
    delete_first_row(table, old)
    new = table.data_file(ROWS[1:])
    table.commit([new], removed=[old], summary={"operation": "replace"})
    delete_first_row(table, old, summary={"operation": "replace"})
    delete_first_row(table, new)
    assert ids(table) == [2]
