"""dbt, Airflow and SQLMesh on Trino, with the settings of docs/pipelines/dbt-and-airflow.md.

PyIceberg reads the tables, and each row is compared with one computed in Python.
"""

import collections
import contextlib
import datetime
import json
from typing import NamedTuple

import pyarrow
import pytest

from engines import programs
from engines.airflow_server import AirflowServer
from engines.pipelines import copy_project, granted_user, stored_objects
from engines.trino_server import TrinoServer, catalog_properties
from harness import example_stack
from harness.catalog import pyiceberg_catalog
from harness.firn import Firn
from harness.table_admin import TableCli, wait_for

pytestmark = pytest.mark.engines

REGIONS = {customer: ("eu", "us", "asia")[customer % 3] for customer in range(12)}


class Order(NamedTuple):
    id: int
    customer: int
    amount: int
    updated_at: datetime.datetime


def orders_of_day(day):
    """Thirty orders, of which twenty change those of the day before."""
    return [Order(n, n % len(REGIONS), n * 7919 % 1000 + day, datetime.datetime(2025, 1, day, 12))
            for n in range(day * 10, day * 10 + 30)]


def totals(pairs):
    sums = collections.Counter()
    for key, amount in pairs:
        sums[key] += amount
    return sorted(sums.items())


class Shop:
    """Trino with Firn's catalog as `lake`, and with the CSV files of s3://landing/inbox/ as landing.files.orders."""

    def __init__(self, server, trino, folder):
        self.server, self.trino, self.s3, self.admin = server, trino, server.client(), TableCli(server)
        self.dbt, self.project = programs.virtualenv("dbt") / "dbt", copy_project("dbt", folder)
        self.settings = {"TRINO_PORT": str(trino.port)}
        self.delivered = []
        for bucket in ("lake", "landing"):
            self.s3.create_bucket(Bucket=bucket)
        self.catalog = pyiceberg_catalog(server, "lake")
        self.create_customers()
        self.connect_trino()

    def create_customers(self):
        """In enough files to start an automatic compaction."""
        rows = pyarrow.table({"id": list(REGIONS), "region": list(REGIONS.values())})
        self.catalog.create_namespace("raw")
        table = self.catalog.create_table("raw.customers", rows.schema)
        with table.transaction() as transaction:
            for index in range(len(rows)):
                transaction.append(rows.slice(index, 1))

    def connect_trino(self):
        user = granted_user(self.server, "trino", "read lake/raw", "admin lake/analytics", "read s3://landing/inbox/",
                            "write s3://landing/warehouse/")
        lake = example_stack.trino_catalog(self.server.endpoint, "lake", f"{user.access_key}:{user.secret_key}")
        landing = catalog_properties("hive", self.server, "landing") | {
            "s3.aws-access-key": user.access_key, "s3.aws-secret-key": user.secret_key}
        for name, connector, properties in [("lake", "iceberg", lake), ("landing", "hive", landing)]:
            self.trino.add_catalog(name, connector, properties)
        self.s3.put_object(Bucket="landing", Key="inbox/")
        self.trino.query("create schema landing.files")
        self.trino.query(f"create table landing.files.orders ({', '.join(f'{name} varchar' for name in Order._fields)})"
                         " with (format = 'CSV', external_location = 's3://landing/inbox/')")

    def deliver(self, day):
        orders = orders_of_day(day)
        self.delivered += orders
        self.s3.put_object(Bucket="landing", Key=f"inbox/{day}.csv",
                           Body="".join(",".join(map(str, order)) + "\n" for order in orders))

    def build(self, day):
        """Does without Airflow what its DAG does."""
        self.deliver(day)
        programs.run([self.dbt, "build"], self.project, self.settings)
        self.s3.delete_object(Bucket="landing", Key=f"inbox/{day}.csv")

    def rows(self, table, *columns):
        found = self.catalog.load_table(table).scan().to_arrow().to_pylist()
        return sorted(tuple(row[name] for name in columns) for row in found)

    def current_orders(self):
        return sorted({order.id: order for order in self.delivered}.values())

    def check_dbt_tables(self):
        assert self.rows("analytics.orders", *Order._fields) == self.current_orders()
        assert self.rows("analytics.order_log", *Order._fields) == sorted(self.delivered)
        assert self.rows("analytics.revenue", "region", "amount") == totals(
            (REGIONS[order.customer], order.amount) for order in self.current_orders())

        def replaced_at(order):
            return min((other.updated_at for other in self.delivered
                        if other.id == order.id and other.updated_at > order.updated_at), default=None)

        assert self.rows("analytics.order_history", "id", "amount", "dbt_valid_from", "dbt_valid_to") == sorted(
            (order.id, order.amount, order.updated_at, replaced_at(order)) for order in self.delivered)
        assert sorted(name for _, name in self.catalog.list_tables("analytics")) == [
            "order_history", "order_log", "orders", "revenue"]
        assert self.catalog.list_views("analytics") == [("analytics", "new_orders")]

    def compact(self, table):
        result = self.admin.compact(f"lake/{table}")
        assert result["outcome"] == "changed", result


@pytest.fixture(scope="module")
def trino_server(tmp_path_factory):
    """SQLMesh queries every catalog, and the shared Trino keeps some whose servers have ended."""
    with TrinoServer(tmp_path_factory.mktemp("trino")).running() as server:
        yield server


@pytest.fixture
def shop(default_server, trino_server, tmp_path):
    yield Shop(default_server, trino_server, tmp_path)
    assert " error " not in default_server.log_text(), default_server.log_tail()


def test_airflow_runs_dbt_for_each_new_object_and_keeps_its_logs_in_firn(shop, tmp_path):
    server, home = shop.server, copy_project("airflow", tmp_path)
    shop.s3.create_bucket(Bucket="airflow")
    user = granted_user(server, "airflow", "write s3://landing/inbox/", "write s3://airflow/logs/")
    connection = {"conn_type": "aws", "login": user.access_key, "password": user.secret_key,
                  "extra": {"endpoint_url": server.endpoint, "region_name": "us-east-1"}}
    variables = {"AIRFLOW_CONN_FIRN": json.dumps(connection), "DBT": str(shop.dbt),
                 "DBT_PROJECT_DIR": str(shop.project)}

    with contextlib.ExitStack() as cleanup:
        airflow = AirflowServer(home, shop.settings | variables, cleanup)
        airflow.wait_for_task("orders", "wait", "running", 1)
        for day in (1, 2):
            shop.deliver(day)
            airflow.wait_for_task("orders", "delete", "success", day)
            airflow.wait_for_task("orders", "wait", "running", 1)
            shop.check_dbt_tables()
            assert stored_objects(server, "landing", "inbox/") == {}

        builds = airflow.wait_for_task("orders", "dbt", "success", 2)
        assert len(builds) == 2
        for build, statement in zip(builds, ["CREATE TABLE (30 rows)", "MERGE (30 rows)"], strict=True):
            folder = f"logs/dag_id=orders/run_id={build['dag_run_id']}/task_id=dbt/"
            assert statement in stored_objects(server, "airflow", folder)["attempt=1.log"].decode()
            assert not (home / folder).exists()
            assert statement in airflow.log(build)


def test_dbt_and_sqlmesh_build_on_tables_that_firn_compacts(shop, tmp_path):
    sqlmesh, project = programs.virtualenv("sqlmesh") / "sqlmesh", copy_project("sqlmesh", tmp_path)
    for namespace in ("reports", "sqlmesh__reports"):
        Firn(shop.server).text("grant", "admin", f"lake/{namespace}", "--user", "trino")

    def physical(model):
        [name] = [name for _, name in shop.catalog.list_tables("sqlmesh__reports") if f"__{model}__" in name]
        return f"sqlmesh__reports.{name}"

    def check_reports():
        daily = totals((order.updated_at.date(), order.amount) for order in shop.delivered)
        amounts = [(order.id, order.amount) for order in shop.current_orders()]
        assert shop.rows(physical("daily"), "order_date", "amount") == daily
        assert shop.rows(physical("amounts"), "id", "amount") == amounts
        assert sorted(shop.trino.query("select * from lake.reports.amounts")) == amounts

    shop.build(1)
    shop.check_dbt_tables()
    programs.run([sqlmesh, "plan", "--auto-apply", "--execution-time", "2025-01-02 01:00"], project, shop.settings)
    check_reports()

    shop.build(2)
    programs.run([sqlmesh, "run", "--end", "2025-01-02"], project, shop.settings)
    check_reports()

    for table in ("analytics.orders", "analytics.order_log", "analytics.order_history", physical("amounts")):
        shop.compact(table)
    shop.admin.policy("lake/raw.customers", writer_pause="0s")
    [automatic] = wait_for(lambda: shop.admin.history("lake/raw.customers")["history"], 300)
    assert (automatic["job"], automatic["manual"], automatic["outcome"]) == ("compact", False, "changed"), automatic
    shop.check_dbt_tables()

    shop.build(3)
    shop.check_dbt_tables()
    programs.run([sqlmesh, "run", "--end", "2025-01-03"], project, shop.settings)
    check_reports()
