"""Spark with the manual's settings under a limit on load. In local mode, a failed task fails its job."""

import pytest

from engines.manual_settings import ManualSettings
from harness.identities import make_user

pytestmark = pytest.mark.engines


def test_spark_finishes_under_a_limit(production, spark_sql):
    warehouse, user = production.make_bucket(), make_user(production.administrator)
    production.grant("write", warehouse, user)
    lake = user.name.replace("-", "_")
    ManualSettings(production.administrator, user.access_key, user.secret_key, warehouse, lake).connect_spark(spark_sql)
    spark_sql.query(f"create namespace {lake}.db")
    spark_sql.query(f"create table {lake}.db.t (id bigint, text string) "
                    "tblproperties ('read.split.target-size' = 262144)")
    production.firn.text("limit", "set", "--user", user.name, "--requests", "10", "--bytes", "1MiB")
    production.firn.json("top")

    spark_sql.query(f"insert into {lake}.db.t select id, sha2(cast(id as string), 256) from range(0, 300000, 1, 40)")
    [row] = [row for row in production.firn.json("top", "--by", "user")["rows"] if row["user"] == user.name]
    assert row["delayed_per_second"] > 0
    assert spark_sql.query(f"select sum(id), count_if(text = sha2(cast(id as string), 256)) from {lake}.db.t") == \
        [(sum(range(300000)), 300000)]
