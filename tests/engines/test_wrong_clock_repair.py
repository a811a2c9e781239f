"""The repair of docs/operations/deletion-pause.md, as Spark sees it."""

import datetime
import re
import time

import pyarrow
import pytest

from engines.rest_catalog import firn_catalog
from harness.catalog import pyiceberg_catalog
from harness.cluster import clock_of
from harness.server import REPOSITORY

pytestmark = pytest.mark.engines
AHEAD_SECONDS = 800  # Signatures allow 900.


def test_writes_and_time_travel_work_after_the_repair(make_server, spark_sql, tmp_path):
    (tmp_path / "clock").write_text(f"+{AHEAD_SECONDS}s")
    server = make_server()
    right, server.environment = server.environment, server.environment | clock_of(tmp_path / "clock")
    server.start().client().create_bucket(Bucket="lake")
    writer, rows, now = pyiceberg_catalog(server, "lake"), pyarrow.table({"id": [1]}), time.time
    writer.create_namespace("sales")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(time, "time", lambda: now() + AHEAD_SECONDS)
        writer.create_table("sales.orders", rows.schema).append(rows)
    server.stop()
    server.environment = right
    catalog = firn_catalog(server.start(), "lake")
    spark_sql.attach(catalog)
    table = f"{catalog.name}.sales.orders"
    with pytest.raises(Exception, match="Expected sorted snapshot log entries"):
        spark_sql.query(f"insert into {table} values (2)")

    page = (REPOSITORY / "docs/operations/deletion-pause.md").read_text()
    [repair] = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    exec(repair, {"catalog": pyiceberg_catalog(server, "lake")})
    spark_sql.query(f"refresh table {table}")
    spark_sql.query(f"insert into {table} values (2)")
    soon = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=1)
    assert spark_sql.query(f"select count(*) from {table} timestamp as of '{soon.isoformat()}'") == [(2,)]
