"""Trino runs the manual's queries on the audit table and on a journal."""

import re

import pyarrow as pa
import pytest

from harness.catalog import catalog_uri, oauth_settings, pyiceberg_catalog
from harness.firn import Firn
from harness.identities import make_user
from harness.server import REPOSITORY
from harness.system_tables import add_journal, await_rows

pytestmark = pytest.mark.engines
AUDIT = "audit/firn.requests"


def query_in(page):
    return re.search(r"```sql\n(.*?);\n```", (REPOSITORY / "docs" / page).read_text(), re.DOTALL)[1]


def test_the_manuals_queries_find_the_reader_and_the_deletions_within_a_minute(make_server, trino_server):
    server = make_server(flags=["--audit-table", AUDIT]).start()
    s3, firn = server.client(), Firn(server)
    journal = add_journal(s3, "raw")
    await_rows(server, AUDIT, lambda row: True)
    s3.create_bucket(Bucket="lake")
    catalog = pyiceberg_catalog(server, "lake")
    catalog.create_namespace("sales")
    rows = pa.table({"id": [1, 2]})
    catalog.create_table("sales.orders", rows.schema).append(rows)
    reader, auditor = make_user(server), make_user(server)
    firn.json("grant", "read", "lake/sales.orders", "--user", reader.name)
    settings = oauth_settings(server) | {"credential": f"{reader.access_key}:{reader.secret_key}"}
    assert pyiceberg_catalog(server, "lake", settings).load_table("sales.orders").scan().to_arrow().num_rows == 2
    for key in ("logs/2026/a", "logs/2026/kept", "other/b"):
        s3.put_object(Bucket="raw", Key=key)
    s3.delete_objects(Bucket="raw", Delete={"Objects": [{"Key": "logs/2026/a"}, {"Key": "other/b"}]})
    await_rows(server, journal, lambda row: row["record_type"] == "DELETE", 2, seconds=60)
    await_rows(server, AUDIT, lambda row: row["operation"] == "DeleteObjects", seconds=60)

    for name, table in (("audit", AUDIT), ("journals", journal)):
        firn.json("grant", "read", table, "--user", auditor.name)
        trino_server.add_catalog(name, "iceberg", {
            "iceberg.catalog.type": "rest", "iceberg.rest-catalog.uri": catalog_uri(server),
            "iceberg.rest-catalog.warehouse": table.split("/")[0], "iceberg.rest-catalog.security": "OAUTH2",
            "iceberg.rest-catalog.oauth2.credential": f"{auditor.access_key}:{auditor.secret_key}",
            "iceberg.rest-catalog.vended-credentials-enabled": "true", "fs.native-s3.enabled": "true",
            "s3.endpoint": server.endpoint, "s3.region": "us-east-1", "s3.path-style-access": "true"})
    yesterday = query_in("operations/audit.md")
    assert trino_server.query(yesterday) == []
    today = yesterday.replace("current_date", "(current_date + INTERVAL '1' DAY)")
    assert reader.arn in [row[0] for row in trino_server.query(today)]
    assert [row[:2] for row in trino_server.query(query_in("journal.md"))] == [("logs/2026/a", server.access_key)]
