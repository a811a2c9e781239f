"""Trino's Iceberg, Delta Lake and Hive connectors. Every row read is compared with a row computed in Python."""

import concurrent.futures
import hashlib
import os
import pathlib

import pytest

from engines.leader_failure import kill_leader_during, non_voter, objects
from harness.tables import REGIONS

pytestmark = pytest.mark.engines

BUCKET = "lake"
PARTITIONING = {"iceberg": "partitioning", "delta_lake": "partitioned_by", "hive": "partitioned_by"}
CONNECTORS = list(PARTITIONING)


@pytest.fixture
def trino(trino_server):
    return trino_server


def select_rows(ids):
    """A query that generates the rows of `ids`, a range."""
    return f"""
        select id, cast(id * 7919 % 100003 as double) / 16 as amount,
               lower(to_hex(md5(to_utf8(cast(id as varchar))))) as note,
               cast(element_at(array{list(REGIONS)}, id % 4 + 1) as varchar) as region
        from table(sequence(start => {ids.start}, stop => {ids.stop - 1})) as ids(id)"""


def expected_rows(ids):
    return [(n, n * 7919 % 100_003 / 16, hashlib.md5(str(n).encode()).hexdigest(), REGIONS[n % 4]) for n in ids]


def assert_rows(trino, table, expected, where="true"):
    found = sorted(trino.query(f"select id, amount, note, region from {table} where {where}"))
    assert len(found) == len(expected)
    assert [pair for pair in zip(found, expected, strict=True) if pair[0] != pair[1]][:5] == []


def create_table(trino, connector, server, ids):
    """Creates a partitioned Parquet table with the rows of `ids`. Returns the catalog's name and the table's."""
    catalog = trino.create_catalog(connector, server, BUCKET)
    trino.query(f"create schema {catalog}.db")
    properties = f"{PARTITIONING[connector]} = array['region']" + (", format = 'PARQUET'" * (connector == "hive"))
    assert trino.query(f"create table {catalog}.db.t with ({properties}) as {select_rows(ids)}") == [(len(ids),)]
    return catalog, f"{catalog}.db.t"


def change_rows(trino, table, rows):
    """Runs UPDATE, DELETE and MERGE on a table that holds `rows`, with ids from 0. Returns the rows expected then."""
    added = range(len(rows), len(rows) + 500)
    trino.query(f"update {table} set amount = -1 where id < 1000")
    trino.query(f"delete from {table} where id < 100")
    trino.query(f"""
        merge into {table} t using ({select_rows(range(added.start - 500, added.stop))}) s on t.id = s.id
        when matched then update set amount = -2
        when not matched then insert values (s.id, s.amount, s.note, s.region)""")
    amounts = dict.fromkeys(range(1000), -1) | dict.fromkeys(range(added.start - 500, added.start), -2)
    return [(n, amounts.get(n, amount), *rest) for n, amount, *rest in rows[100:]] + expected_rows(added)


def compact(trino, connector, catalog):
    """Rewrites the table's small files and deletes the files that it does not use afterwards."""
    execute = f"alter table {catalog}.db.t execute"
    hive = {f"{catalog}.non_transactional_optimize_enabled": "true"}
    trino.query(f"{execute} optimize", hive if connector == "hive" else None)
    if connector == "iceberg":
        for procedure in ("expire_snapshots", "remove_orphan_files"):
            trino.query(f"{execute} {procedure}(retention_threshold => '0s')",
                        {f"{catalog}.{procedure}_min_retention": "0s"})
    if connector == "delta_lake":
        trino.query(f"call {catalog}.system.vacuum('db', 't', '0s')", {f"{catalog}.vacuum_min_retention": "0s"})


def data_files(s3):
    return {key for key in objects(s3, BUCKET, "") if "/region=" in key and "/.trino" not in key}


@pytest.fixture
def lake(request, make_server, make_production_site):
    """A server with BUCKET, and its nodes. Under the production profile, its key may only write objects there."""
    if not request.config.getoption("--production"):
        server = make_server().start()
        server.client(retries=5).create_bucket(Bucket=BUCKET)
        return server, [server]
    site = make_production_site()
    site.grant("write", f"s3://{site.make_bucket(BUCKET, managed=False)}/")
    return site.client_side, site.cluster.nodes


@pytest.mark.parametrize("connector", CONNECTORS)
def test_rows_read_equal_rows_written_and_survive_a_kill(trino, lake, connector):
    server, nodes = lake
    s3 = server.client(retries=5)
    catalog, table = create_table(trino, connector, server, range(100_000))
    for first in (100_000, 101_000):
        trino.query(f"insert into {table} {select_rows(range(first, first + 1000))}")
    rows = expected_rows(range(102_000))
    assert_rows(trino, table, rows[:5000:4], where="region = 'eu' and id < 5000")

    if connector == "hive":  # A non-transactional Hive table can only delete entire partitions.
        trino.query(f"delete from {table} where region = 'sa'")
        rows = [row for row in rows if row[3] != "sa"]
    else:
        rows = change_rows(trino, table, rows)
    files = data_files(s3)
    compact(trino, connector, catalog)
    assert 0 < len(data_files(s3)) < len(files)

    for node in nodes:
        node.restart()
    assert_rows(trino, table, rows)
    trino.query(f"drop table {table}")
    assert data_files(s3) == set()
    assert s3.list_multipart_uploads(Bucket=BUCKET).get("Uploads", []) == []
    assert " error " not in server.log_text(), server.log_tail()


@pytest.mark.parametrize("connector", CONNECTORS)
def test_rows_read_equal_rows_written_on_four_nodes_with_the_leader_killed(trino, make_cluster, connector):
    cluster = make_cluster().start(180)
    non_voter(cluster).client(retries=5).create_bucket(Bucket=BUCKET)
    catalog, table = create_table(trino, connector, non_voter(cluster), range(1000))
    rows = expected_rows(range(200_000))

    def insert():
        small_files = {f"{catalog}.target_max_file_size": "32kB"}  # Spreads the PUTs over the whole statement.
        assert trino.query(f"insert into {table} {select_rows(range(1000, len(rows)))}", small_files) == [(199_000,)]

    killed = kill_leader_during(insert, cluster, BUCKET, "warehouse/db/")
    assert_rows(trino, table, rows)

    killed.start(180)
    cluster.wait_until_whole(180)
    assert_rows(trino, f"{trino.create_catalog(connector, killed, BUCKET)}.db.t", rows)


def write_files(server, ids):
    """Stores one text file of one row for each id. Keys rise with the ids."""
    wire = server.wire()

    def put(number):
        response = wire.put(f"/{BUCKET}/files/part-{number:06}", f"{number}\n".encode())
        assert response.status == 200, str(response)

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(put, ids))


def evict_from_page_cache(server):
    for path in (path for drive in server.drives for path in drive.rglob("*") if path.is_file()):
        try:
            with open(path, "rb") as file:
                os.fdatasync(file.fileno())  # Dirty pages cannot be evicted.
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        except FileNotFoundError:  # Deleted by a compaction.
            continue


def bytes_read_from_disk(server):
    lines = pathlib.Path(f"/proc/{server.process.pid}/io").read_text().splitlines()
    return int(dict(line.split(": ") for line in lines)["read_bytes"])


def test_a_hive_table_of_20000_files_is_complete_after_a_restart_with_a_cold_page_cache(trino, make_server):
    """A clean stop flushes a metadata table, and rising keys keep these tables from being merged.

    Each round is slightly longer than two listing pages. A page therefore starts in a cached block at the end of one
    metadata table and continues into the next table, which is not cached.
    """
    rounds, files_per_round = 10, 2001
    count = rounds * files_per_round
    server = make_server().start()
    server.client().create_bucket(Bucket=BUCKET)
    for first in range(0, count, files_per_round):
        write_files(server, range(first, first + files_per_round))
        assert server.stop(120) == 0
        server.start()
    catalog = trino.create_catalog("hive", server, BUCKET)
    trino.query(f"create schema {catalog}.db")
    trino.query(f"create table {catalog}.db.files (id bigint) "
                f"with (format = 'TEXTFILE', external_location = 's3://{BUCKET}/files')")
    assert server.stop(120) == 0
    server.start()

    read_before = bytes_read_from_disk(server)
    evict_from_page_cache(server)
    found = trino.query(f"select count(*), count(distinct id), sum(id) from {catalog}.db.files")
    assert found == [(count, count, sum(range(count)))]
    assert bytes_read_from_disk(server) > read_before, "the page cache was not cold"
