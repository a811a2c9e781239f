"""Four engines read the same rows before and after Firn compacts a table that one of them wrote, in three catalogs."""

import contextlib
import itertools

import pyarrow.parquet as pq
import pytest
from pyiceberg.manifest import DataFileContent

from engines import compaction_cases as cases
from engines.catalog_servers import JdbcServer, NessieServer
from engines.expected_table import MERGE_ON_READ, ExpectedTable, assert_same_rows
from engines.maintenance import Maintenance
from harness.firn import Firn

pytestmark = pytest.mark.engines

CATALOGS = ("firn", "nessie", "jdbc")
ENGINES = ("spark", "trino", "duckdb", "pyiceberg")

# The features that an engine cannot write or read, or that a catalog cannot hold. docs/tables/engines.md has the
# same list. Every other combination runs.
EXCEPTIONS = {
    ("spark", "write"): {"time"},
    ("spark", "read"): {"time"},
    ("trino", "write"): {"deletion vectors"},
    ("trino", "read"): {"deletion vectors", "row lineage"},
    ("duckdb", "write"): {"format 1", "expiry"},
    ("duckdb", "read"): {"nulls in equality columns"},
    ("pyiceberg", "write"): {"format 3", "position deletes"},
    ("pyiceberg", "read"): {"equality deletes", "row lineage"},
    ("nessie", "hold"): {"format 3", "history", "expiry"},
}

FEATURES = {
    cases.primitive_types: set(),
    cases.time_and_uuid: {"time"},
    cases.nested_types: set(),
    cases.format_1: {"format 1"},
    cases.partitioned: set(),
    cases.evolved_spec: set(),
    cases.evolved_schema: set(),
    cases.sort_order: set(),
    cases.position_deletes: {"position deletes"},
    cases.equality_deletes: {"equality deletes"},
    cases.equality_deletes_with_nulls: {"equality deletes", "nulls in equality columns"},
    cases.format_3: {"format 3"},
    cases.deletion_vectors: {"format 3", "deletion vectors"},
    cases.upgraded_to_format_3: {"format 3", "position deletes"},
    cases.large_row_groups: set(),
    cases.large_row_groups_in_format_3: {"format 3"},
}
STITCHED = (cases.large_row_groups, cases.large_row_groups_in_format_3)
DELETES = {"position deletes", "deletion vectors", "equality deletes", "nulls in equality columns"}
LINEAGE = ["id", "_row_id", "_last_updated_sequence_number"]


def can(name, verb, features):
    return not features & EXCEPTIONS.get((name, verb), set())


def combinations(features):
    """Parametrises a test with each catalog, case and writer that go together."""
    return pytest.mark.parametrize("lake, case, writer", [
        pytest.param(catalog, case, writer, id=f"{catalog}-{case.__name__}-{writer}")
        for catalog, case, writer in itertools.product(CATALOGS, features, ENGINES)
        if can(catalog, "hold", features[case]) and can(writer, "write", features[case])
    ], indirect=["lake"])


class Lake:
    """A catalog with the engines attached."""

    def __init__(self, kind, engines, maintenance):
        self.kind, self.engines, self.maintenance = kind, engines, maintenance

    def fill(self, case, writer):
        table = ExpectedTable(self.engines["pyiceberg"], self.engines[writer])
        case(table, self.engines["spark"])
        return table

    def readers(self, features):
        return {name: engine for name, engine in self.engines.items() if can(name, "read", features)}

    def lineage(self, table):
        """Row ids and sequence numbers, on which the engines must agree."""
        first, *others = (sorted(reader.read(table.name, LINEAGE)) for reader in self.readers({"row lineage"}).values())
        assert others and all(other == first for other in others)
        assert len({row_id for _, row_id, sequence in first if row_id is not None and sequence}) == len(table.rows)
        return first


@pytest.fixture(scope="module")
def firn_lake(own_catalog, four_engines):
    return Lake("firn", four_engines, Maintenance(own_catalog.storage, own_catalog.warehouse))


def other_lake(server_class, server, attach_engines, tmp_path_factory):
    bucket = f"{server_class.KIND}-compaction"
    server.client().create_bucket(Bucket=bucket)
    other = server_class(tmp_path_factory.mktemp(bucket), server, bucket)
    try:
        other.start()
        other.add_to_firn()
        yield Lake(other.KIND, attach_engines(other.catalog), Maintenance(server, other.catalog.name))
        Firn(server).text("catalog", "remove", other.catalog.name)
    finally:
        other.kill()


@pytest.fixture(scope="module")
def nessie_lake(server, attach_engines, tmp_path_factory):
    yield from other_lake(NessieServer, server, attach_engines, tmp_path_factory)


@pytest.fixture(scope="module")
def jdbc_lake(server, attach_engines, tmp_path_factory):
    yield from other_lake(JdbcServer, server, attach_engines, tmp_path_factory)


@pytest.fixture
def lake(request, server):
    """It names `server`, so that the production profile applies."""
    return request.getfixturevalue(f"{request.param}_lake")


def check_filters(table, readers):
    last = max(table.rows)
    table.check_filter(readers, f"id = 0 or id >= {last}", lambda row: row["id"] in (0, last))
    if "region" in table.sources:
        table.check_filter(readers, "region = 'a b/ü=%' and quantity < 0 and note >= 'note 05'",
                           lambda row: row["region"] == "a b/ü=%" and (row["quantity"] or 0) < 0
                           and (row["note"] or "") >= "note 05")


def open_file(table, file):
    return table.load().io.new_input(file.file_path).open()


@contextlib.contextmanager
def without_vectorized_reads(table):
    """The manual's setting for booleans that PyArrow has encoded with RLE."""
    name = "read.parquet.vectorization.enabled"
    table.load().transaction().set_properties({name: "false"}).commit_transaction()
    yield
    table.load().transaction().remove_properties(name).commit_transaction()


@combinations(FEATURES)
def test_rows_stay_the_same(lake, case, writer):
    table, features = lake.fill(case, writer), FEATURES[case]
    has_deletes = any(file.content != DataFileContent.DATA for file in table.files())
    assert has_deletes == bool(features & DELETES)
    has_rle = case is cases.primitive_types and writer == "pyiceberg"
    with without_vectorized_reads(table) if has_rle else contextlib.nullcontext():
        table.check(lake.readers(features))
    lineage = "format 3" in features and lake.lineage(table)

    lake.maintenance.compact(table, stitched=case in STITCHED)

    # No deletes or RLE booleans are left, so engines that could not read them can now read the table.
    readers = lake.readers(features - DELETES)
    table.check(readers)
    check_filters(table, readers)
    assert not lineage or lake.lineage(table) == lineage
    if case is cases.sort_order:
        [file] = table.files()
        found = pq.read_table(open_file(table, file))["quantity"].to_pylist()
        values = sorted((value for value in found if value is not None), reverse=True)
        assert found == values + [None] * (len(found) - len(values))
        assert file.sort_order_id == table.load().sort_order().order_id


@pytest.mark.parametrize("lake", CATALOGS, indirect=True)
def test_files_of_all_engines_become_one(lake):
    table = ExpectedTable(lake.engines["pyiceberg"], None)
    table.create(f"{cases.PRIMITIVE} {cases.NESTED}", properties=MERGE_ON_READ)
    for index, engine in enumerate(lake.engines.values()):
        table.writer = engine
        table.append(range(20 * index, 20 * index + 20))
    for first, name in ((18, "spark"), (38, "trino"), (58, "duckdb")):
        table.writer = lake.engines[name]
        table.delete(range(first, first + 4))
    table.check(lake.engines)
    lake.maintenance.compact(table)
    assert len(table.files()) == 1
    table.check(lake.engines)


@pytest.mark.parametrize("lake", ["firn"], indirect=True)
def test_parquet_java_filters_a_stitched_file_by_its_page_indexes(lake, spark_sql, tmp_path):
    """Iceberg's readers ignore page indexes. Spark's own Parquet reader uses them, and the bloom filters."""
    table = lake.fill(cases.large_row_groups, "spark")
    lake.maintenance.compact(table, stitched=True)
    [file] = table.files()
    path = tmp_path / "stitched.parquet"
    path.write_bytes(open_file(table, file).read())
    chunk = pq.read_metadata(path).row_group(2).column(0)
    assert chunk.has_column_index and chunk.has_offset_index
    ids = (3, 699, 950, 2099)
    assert_same_rows(spark_sql.query(f"select * from parquet.`{path}` where id in {ids}"),
                     table.expected(lambda row: row["id"] in ids), "parquet-java")


@combinations({cases.partitioned: set(), cases.large_row_groups: set(),
               cases.large_row_groups_in_format_3: {"format 3", "deletion vectors"}})
def test_engines_go_on_after_maintenance(lake, case, writer):
    table = lake.fill(case, writer)
    is_format_3 = "format 3" in FEATURES[case]
    readers = lake.readers({"deletion vectors"} if is_format_3 else set())
    old_snapshot, old_rows = table.load().current_snapshot().snapshot_id, table.expected()
    lake.maintenance.compact(table, stitched=case in STITCHED)
    compacted_snapshot = table.load().current_snapshot().snapshot_id

    last = max(table.rows)
    table.append(range(last + 1, last + 21))
    table.delete(range(last - 5, last + 5))  # In a stitched file, these rows are in the last row group.
    table.update(range(2, 6))
    table.check(readers)
    if can(lake.kind, "hold", {"history"}):
        for (name, reader), snapshot in itertools.product(readers.items(), (old_snapshot, compacted_snapshot)):
            assert_same_rows(reader.read(table.name, list(table.sources), snapshot=snapshot), old_rows, name)

    expires = can(lake.kind, "hold", {"expiry"})
    if expires and can(writer, "write", {"expiry"}):
        table.writer.expire(table.name)
        assert len(table.load().snapshots()) == 1
    table.append(range(last + 21, last + 41))  # Copy-on-write may have left a partition with one file.
    lineage = is_format_3 and lake.lineage(table)
    lake.maintenance.compact(table, method="rewrite")
    if expires:
        lake.maintenance.remove_history(table)
    table.check(readers)
    assert not lineage or lake.lineage(table) == lineage
