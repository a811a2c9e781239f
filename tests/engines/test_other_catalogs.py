"""Firn maintains tables of Nessie and of Iceberg's JDBC catalog, which PyIceberg and DuckDB write and read."""

import datetime
import re
import uuid

import pytest
from pyiceberg.catalog.rest import RestCatalog

from engines.catalog_servers import JdbcServer, NessieServer
from harness.catalog_proxy import CatalogProxy, forward_to
from harness.cluster import clock_of
from harness.firn import Firn
from harness.table_admin import TableCli
from harness.tables import rows

pytestmark = pytest.mark.engines


class Lake:
    """A catalog that Firn reaches through a proxy, and the engines directly."""

    def __init__(self, other, duckdb):
        self.other, self.duckdb, self.name = other, duckdb, other.catalog.name
        self.admin, self.s3 = TableCli(other.storage), other.storage.client()
        self.proxy = CatalogProxy(forward_to(other.port))
        Firn(other.storage).text("catalog", "add", self.name, "--url", self.proxy.url + other.PATH,
                                 "--warehouse", other.catalog.warehouse, "--timeout", 300)
        self.pyiceberg = RestCatalog(self.name, **other.catalog.client_properties())
        self.pyiceberg.create_namespace("db")
        duckdb.attach(other.catalog)

    def create(self, namespace=("db",)):
        """A table with the ids 0 to 29 in three files, and its name in Firn."""
        identifier = (*namespace, f"t{uuid.uuid4().hex[:8]}")
        table = self.pyiceberg.create_table(identifier, rows(1).schema)
        for first in (0, 10, 20):
            table.append(rows(10, first))
        return table, f"{self.name}/{'.'.join(identifier)}"

    def sql(self, table, statement):
        return self.duckdb.query(statement.format(f"{self.name}.db.{table.name()[-1]}"))

    def read(self, table):
        """The rows, on which both engines must agree."""
        found = sorted(tuple(row.values()) for row in table.refresh().scan().to_arrow().to_pylist())
        assert sorted(map(tuple, self.sql(table, "select * from {}"))) == found
        return found

    def keys(self, prefix):
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=self.other.bucket, Prefix=prefix)
        return {entry["Key"] for page in pages for entry in page.get("Contents", [])}

    def stored(self, table):
        return self.keys(key_of(table.location()) + "/")


def key_of(path):
    return path.split("/", 3)[3]


def live_files(table):
    return {key_of(task.file.file_path) for task in table.refresh().scan().plan_files()}


def running(server_class, server, tmp_path_factory, duckdb):
    bucket = f"{server_class.KIND}-{uuid.uuid4().hex[:8]}"
    server.client().create_bucket(Bucket=bucket)
    other = server_class(tmp_path_factory.mktemp(server_class.KIND), server, bucket)
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("AWS_EC2_METADATA_DISABLED", "true")
            other.start()
            lake = Lake(other, duckdb)
            yield lake
            Firn(server).text("catalog", "remove", lake.name)
            lake.proxy.close()
    finally:
        other.kill()


@pytest.fixture(scope="module")
def nessie(server, tmp_path_factory, duckdb):
    yield from running(NessieServer, server, tmp_path_factory, duckdb)


@pytest.fixture(scope="module")
def jdbc(server, tmp_path_factory, duckdb):
    yield from running(JdbcServer, server, tmp_path_factory, duckdb)


@pytest.fixture(params=["nessie", "jdbc"])
def lake(request, server):
    """It names `server`, so that the production profile applies."""
    return request.getfixturevalue(request.param)


def test_both_engines_read_the_same_rows_after_compaction(lake):
    table, name = lake.create()
    lake.sql(table, "insert into {0} select id + 100, day, region, amount, note from {0}")
    lake.sql(table, "delete from {} where id % 7 = 0")
    before = lake.read(table)
    assert [row[0] for row in before] == [each for each in (*range(30), *range(100, 130)) if each % 7]

    result = lake.admin.compact(name)
    assert (result["outcome"], result["skipped"]) == ("changed", {}), result
    assert result["counts"]["delete_files_removed"] > 0
    assert len(live_files(table)) == 1 and lake.read(table) == before
    assert lake.admin.compact(name)["outcome"] == "unchanged"

    table.append(rows(5, 200))
    lake.sql(table, "delete from {} where id = 1")
    assert [row[0] for row in lake.read(table)] == [row[0] for row in before[1:]] + list(range(200, 205))


def test_tables_in_nested_namespaces_are_found(lake):
    lake.pyiceberg.create_namespace(("db", "a b"))
    table, name = lake.create(("db", "a b"))
    assert name in [row["table"] for row in lake.admin.tables(lake.name)]
    assert lake.admin.compact(name)["outcome"] == "changed"
    assert len(live_files(table)) == 1


def test_a_missing_table_is_recognised(lake):
    for name in ("db.missing", "missing.t"):
        assert "There is no table" in Firn(lake.other.storage).refused("table", "show", f"{lake.name}/{name}")


@pytest.mark.parametrize("fault", ["lost response", "repeated request", "lost request", "lost race"])
def test_a_commit_survives_a_fault_while_a_writer_appends(lake, fault):
    table, name = lake.create()
    statuses = []

    def interfere(request):
        if fault in ("lost response", "repeated request"):
            statuses.append(lake.proxy.backend(request)[0])
        table.refresh().append(rows(10, 30))  # Nessie then no longer shows Firn's snapshot.
        if fault in ("lost response", "lost request"):
            return None
        response = lake.proxy.backend(request)
        statuses.append(response[0])
        return response

    lake.proxy.on_next_commit(interfere)
    result = lake.admin.compact(name)
    assert statuses == {"lost response": [200], "repeated request": [200, 409], "lost race": [409]}.get(fault, [])
    assert result["outcome"] == "changed", result
    assert [row[0] for row in lake.read(table)] == list(range(40))
    assert len(live_files(table)) <= 2


def test_nessie_gets_only_compaction_and_firn_says_why(nessie):
    table, name = nessie.create()
    assert nessie.admin.compact(name)["outcome"] == "changed"
    table.refresh().transaction().set_properties({"gc.enabled": "true"}).commit_transaction()
    before = nessie.stored(table)
    for result in (nessie.admin.expire(name, older_than="0s", retain_last=1),
                   nessie.admin.orphans(name, exclusive_location=True)):
        assert result["outcome"] == "unchanged" and "Nessie's garbage collector" in result["reason"], result
    assert nessie.stored(table) == before


def test_expired_files_of_a_jdbc_table_are_removed_a_day_later(jdbc):
    table, name = jdbc.create()
    inputs, before = live_files(table), jdbc.read(table)
    jdbc.admin.compact(name)
    assert jdbc.admin.expire(name, older_than="0s", retain_last=1)["counts"]["snapshots_removed"] == 3
    assert len(table.refresh().snapshots()) == 1
    assert inputs <= jdbc.stored(table)

    # The key of the record holds the time of the expiry.
    [record] = jdbc.keys(f".firn-trash/{table.metadata.table_uuid}/pending/")
    bucket, aged = jdbc.other.bucket, re.sub(r"pending/\d{4}", "pending/2020", record)
    jdbc.s3.copy_object(Bucket=bucket, Key=aged, CopySource=f"{bucket}/{record}")
    jdbc.s3.delete_object(Bucket=bucket, Key=record)
    assert jdbc.admin.expire(name, older_than="0s", retain_last=1)["outcome"] == "changed"
    assert not inputs & jdbc.stored(table)
    assert jdbc.read(table) == before


def test_a_commit_to_another_nessie_table_does_not_count_as_a_change(nessie):
    table, name = nessie.create()
    version = nessie.admin.show(name)["metadata_location"]
    nessie.create()
    assert nessie.admin.show(name)["metadata_location"] == version
    table.append(rows(1))
    assert nessie.admin.show(name)["metadata_location"] != version


def test_orphans_of_a_jdbc_table_are_removed_only_from_an_exclusive_location(make_server, tmp_path, monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    clock, orphan = tmp_path / "clock", "jdbc/db/t/data/orphan.parquet"
    clock.write_text("-4d")
    server = make_server(environment=clock_of(clock)).start()
    then = datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=4)
    for path in ("/files", f"/files/{orphan}"):
        assert server.wire().put(path, when=then).status == 200
    server.environment = {}
    server.restart()
    Firn(server).text("deletion", "resume")  # The clock has jumped.

    def keys():
        return {entry["Key"] for entry in server.client().list_objects_v2(Bucket="files", Prefix="jdbc/")["Contents"]}

    other, admin = JdbcServer(tmp_path, server, "files"), TableCli(server)
    try:
        other.start()
        other.add_to_firn()
        catalog, name = RestCatalog("jdbc", **other.catalog.client_properties()), f"{other.catalog.name}/db.t"
        catalog.create_namespace("db")
        catalog.create_table("db.t", rows(1).schema).append(rows(10))
        before = keys()
        result = admin.orphans(name)
        assert (result["outcome"], result["counts"]["orphan_files"], keys()) == ("unchanged", 1, before), result
        assert admin.orphans(name, exclusive_location=True)["outcome"] == "changed"
        assert before - keys() == {orphan}
        assert len(catalog.load_table("db.t").scan().to_arrow()) == 10
    finally:
        other.kill()
