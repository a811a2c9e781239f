"""Spark and Trino append without retries, and a compaction commits while their request is on its way."""

import contextlib
import dataclasses
import urllib.parse

import pytest

from engines.rest_catalog import firn_catalog
from harness.catalog import Rest
from harness.catalog_proxy import CatalogProxy, forward_to
from harness.table_admin import TableAdmin

pytestmark = pytest.mark.engines


class Race:
    """The table db.t, which engines reach through a proxy."""

    def __init__(self, server, warehouse, proxy):
        direct = firn_catalog(server, warehouse)
        self.catalog = dataclasses.replace(direct, uri=proxy.url + urllib.parse.urlsplit(direct.uri).path)
        self.table, self.full_name = f"{direct.name}.db.t", f"{warehouse}/db.t"
        self.admin, self.rest, self.proxy = TableAdmin(server), Rest(server, warehouse), proxy

    @contextlib.contextmanager
    def behind_a_compaction(self):
        outcomes = []

        def compact_first(request):
            outcomes.append(self.admin.compact(self.full_name)["outcome"])
            response = self.proxy.backend(request)
            outcomes.append(response[0])
            return response

        self.proxy.on_next_commit(compact_first)
        yield
        assert outcomes == ["changed", 200]

    def clean_up(self):
        assert self.admin.expire(self.full_name, older_than="0s")["outcome"] == "changed"
        assert self.admin.orphans(self.full_name, older_than="0s")["outcome"] != "failed"


@pytest.fixture
def race(server, bucket):
    Rest(server, bucket).create_namespace("db")

    def forward(request):
        del request.headers["host"]  # The catalog would name the proxy as the S3 endpoint.
        return forward_to(server.port, server.ca_file)(request)

    with contextlib.closing(CatalogProxy(forward)) as proxy:
        yield Race(server, bucket, proxy)


@pytest.mark.parametrize("format_version", [1, 2, 3])
def test_spark_appends_to_an_evolved_table(spark_sql, race, format_version):
    spark_sql.attach(race.catalog)
    table, query = race.table, spark_sql.query
    query(f"create table {table} (id int, part string) using iceberg "
          f"tblproperties ('format-version' = '{format_version}', 'commit.retry.num-retries' = '0')")
    for key in range(2):
        query(f"insert into {table} values ({key}, 'a')")
    query(f"alter table {table} add partition field part")
    query(f"alter table {table} alter column id type bigint")
    query(f"insert into {table} values (-1, 'a')")  # This append merges the manifests of the old spec.
    base = race.rest.metadata("t")["current-snapshot-id"]
    with race.behind_a_compaction():
        query(f"insert into {table} values (2, 'a'), (3, 'b'), (4, null)")

    head = race.rest.metadata("t")["current-snapshot-id"]
    added = spark_sql.session.read.option("start-snapshot-id", base).option("end-snapshot-id", head).table(table)
    assert sorted(row.id for row in added.collect()) == [2, 3, 4]
    assert query(f"select id from {table} version as of {base} order by id") == [(-1,), (0,), (1,)]
    query(f"insert into {table} values (5, 'b')")
    with race.behind_a_compaction():
        query(f"insert into {table} values (6, 'b')")
    race.clean_up()
    assert query(f"select id from {table} order by id") == [(key,) for key in range(-1, 7)]
    assert query(f"select id from {table} where part is null") == [(4,)]
    if format_version == 3:
        assert query(f"select count(distinct _row_id) from {table}") == [(8,)]


def test_trino_appends(trino_server, race):
    trino_server.attach(race.catalog)
    table, query = race.table, trino_server.query
    query(f"create table {table} (id bigint, part varchar) with (partitioning = array['part'], max_commit_retry = 0)")
    for key in range(2):
        query(f"insert into {table} values ({key}, 'a')")
    with race.behind_a_compaction():
        query(f"insert into {table} values (2, 'a'), (3, null)")
    race.clean_up()
    assert query(f"select id from {table} order by id") == [(key,) for key in range(4)]
    assert query(f"select id from {table} where part is null") == [(3,)]
