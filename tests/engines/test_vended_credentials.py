"""Spark and Trino work with the credentials that Firn's catalog vends, and reach nothing else."""

import dataclasses
import re

import pytest

from engines import table_engines
from harness import example_stack
from harness.catalog import Rest, pyiceberg_catalog
from harness.firn import Firn
from harness.identities import Identity, make_user
from harness.server import FirnServer
from harness.table_admin import wait_for
from harness.table_rights import READ, table_rights
from harness.tables import rows

pytestmark = pytest.mark.engines
DENIED = "(?i)forbidden|access ?denied|status code: 403"


@dataclasses.dataclass
class VendingCatalog:
    """The settings of deploy/examples, for a user without S3 keys."""

    name: str
    server: FirnServer
    user: Identity
    warehouse: str

    @property
    def credential(self):
        return f"{self.user.access_key}:{self.user.secret_key}"

    def java_properties(self):
        return example_stack.spark_catalog(self.server.endpoint, self.warehouse, self.credential)

    def trino_properties(self):
        return example_stack.trino_catalog(self.server.endpoint, self.warehouse, self.credential)


@pytest.fixture(params=["spark", "trino"])
def engine_of(request, server, bucket):
    Rest(server, bucket).create_namespace("db")

    def connect(user):
        catalog = VendingCatalog(user.name.replace("-", "_"), server, user, bucket)
        if request.param == "spark":
            return table_engines.Spark(request.getfixturevalue("spark_sql"), catalog)
        return table_engines.Trino(request.getfixturevalue("trino_server"), catalog)

    return connect


def test_one_grant_gives_an_engine_its_namespace(engine_of, server, bucket):
    catalog, user = pyiceberg_catalog(server, bucket), make_user(server)
    catalog.create_namespace("db2")
    catalog.create_table("db2.secret", schema=rows(1).schema).append(rows(1))
    Firn(server).text("grant", "write", f"{bucket}/db", "--user", user.name)
    engine = engine_of(user)
    engine.run("create table {db}.t as select 1 as id")
    engine.run("insert into {db}.t values (2)")
    assert sorted(engine.read("t", ["id"])) == [(1,), (2,)]
    for statement in ("select * from {db}2.secret", "create table {db}2.t as select 1 as id", "drop table {db}.t"):
        with pytest.raises(Exception) as caught:
            engine.run(statement)
        assert "is not authorized" in f"{caught.value} {getattr(caught.value, 'failure_info', '')}", statement


def test_an_engine_needs_no_s3_keys_and_stays_within_its_tables(engine_of, server, bucket, s3):
    engine = engine_of(make_user(server, table_rights(bucket, "m*") + table_rights(bucket, "shared", READ)))
    catalog = pyiceberg_catalog(server.administrator, bucket)
    for name in ("shared", "secret"):
        catalog.create_table(f"db.{name}", schema=rows(1).schema).append(rows(10))
    engine.run("create table {db}.mine as select * from {db}.shared")
    engine.run("insert into {db}.mine select * from {db}.shared where id < 2")
    engine.run("delete from {db}.mine where id >= 3")
    assert sorted(engine.read("mine", ["id"])) == [(0,), (0,), (1,), (1,), (2,)]

    # The root makes one table of the user name a file of another, and another write outside its location.
    [task] = catalog.load_table("db.secret").scan().plan_files()
    catalog.create_table("db.my_link", schema=rows(1).schema).add_files([task.file.file_path])
    catalog.create_table("db.my_outside", schema=rows(1).schema, properties={"write.data.path": f"s3://{bucket}/pay"})
    for statement in ("select note from {db}.secret", "select note from {db}.my_link",
                      "insert into {db}.shared select * from {db}.mine",
                      "insert into {db}.my_outside select * from {db}.mine"):
        with pytest.raises(Exception) as caught:
            engine.run(statement)
        causes = getattr(caught.value, "failure_info", "")  # Trino's message leaves them out.
        assert re.search(DENIED, f"{caught.value} {causes}"), statement
    assert len(catalog.load_table("db.shared").scan().to_arrow()) == 10
    assert s3.list_objects_v2(Bucket=bucket, Prefix="pay")["KeyCount"] == 0

    engine.run("drop table {db}.mine" + " purge" * isinstance(engine, table_engines.Spark))
    wait_for(lambda: not any(entry["Key"].endswith(".parquet") for entry in
                             s3.list_objects_v2(Bucket=bucket, Prefix="db/mine-").get("Contents", [])))
