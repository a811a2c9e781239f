"""`firn lifecycle check` and the log name the tables that an expiry rule can break."""

import json

import deltalake
import pyarrow
import pytest

from harness import health
from harness.catalog import table_path
from harness.firn import Firn
from harness.table_admin import wait_for
from harness.table_tiering import expiry_rule
from harness.table_writer import TableWriter


@pytest.fixture
def check(server, s3, warehouse):
    """Sets expiry rules for these prefixes, and returns the result of the command."""

    def run(*prefixes, status="Enabled"):
        rules = [expiry_rule(prefix, days=30) | {"Status": status} for prefix in prefixes]
        s3.put_bucket_lifecycle_configuration(Bucket=warehouse, LifecycleConfiguration={"Rules": rules})
        return json.loads(Firn(server).run("lifecycle", "check", warehouse, "--json", seconds=300).stdout)

    return run


def write_delta_table(server, path):
    deltalake.write_deltalake(path, pyarrow.table({"id": [1], "day": ["1"]}), partition_by=["day"], storage_options={
        "aws_endpoint_url": server.endpoint, "aws_allow_http": "true", "aws_region": "us-east-1",
        "aws_access_key_id": server.access_key, "aws_secret_access_key": server.secret_key})


def test_tables_without_protection_are_warned_of_and_those_of_the_catalog_are_noted(server, s3, warehouse, check):
    write_delta_table(server, f"s3://{warehouse}/lake/deep/delta")
    for key in ["lake/hudi/.hoodie/hoodie.properties", "lake/logs/metadata/readme.txt", "other/_delta_log/0.json"]:
        s3.put_object(Bucket=warehouse, Key=key, Body=b"x")
    for name in ("own", "foreign"):
        table = TableWriter(server, warehouse, name).create(location=f"s3://{warehouse}/lake/{name}")
        table.append([{"id": 1}])
    table.rest.ok("DELETE", table_path("foreign"))

    result = check("lake/")
    expected = [("Iceberg", "lake/foreign/"), ("Hudi", "lake/hudi/"), ("Delta", "lake/deep/delta/")]
    assert len(result["warnings"]) == len(expected)
    for warning, (kind, location) in zip(result["warnings"], expected, strict=True):
        assert f"{kind} table at s3://{warehouse}/{location} " in warning and '"expire-lake/"' in warning
        wait_for(lambda warning=warning: warning.split(" can ")[1] in server.log_text())
    [note] = result["notes"]
    assert "db.own" in note and "do not expire" in note

    for prefix in ("lake/de", "lake/deep/delta/day=1/", "lake/deep/delta/_delta"):
        [warning] = check(prefix)["warnings"]
        assert "Delta" in warning
    for result in (check("lake/logs/", "tmp/"), check("", status="Disabled")):
        assert (result["warnings"], result["notes"]) == ([], [])


def test_an_encrypted_table_of_the_catalog_is_warned_of(server, warehouse, check):
    TableWriter(server, warehouse).create(properties={"encryption.key-id": "key"})
    [warning] = check("")["warnings"]
    assert "encrypted Iceberg table" in warning


def test_a_search_that_reaches_its_limit_says_so(server, warehouse, check):
    objects = TableWriter(server, warehouse).objects
    objects.put(f"s3://{warehouse}/deep/{'a/' * 40}b", b"")
    for number in range(260):
        objects.put(f"s3://{warehouse}/wide/{number}/{'a/' * 20}b", b"")
    for prefix in ("deep/", "wide/"):
        [warning] = check(prefix)["warnings"]
        assert "too many keys" in warning
    assert not check("wide/1")["warnings"]


def test_the_health_list_names_a_table_that_appears_under_an_expiry_rule(make_server):
    server = make_server().start()
    s3 = server.client()
    s3.create_bucket(Bucket="lake")
    s3.put_bucket_lifecycle_configuration(Bucket="lake", LifecycleConfiguration={"Rules": [expiry_rule("", days=30)]})
    health.healthy(server)
    write_delta_table(server, "s3://lake/delta")
    assert "Delta table at s3://lake/delta/" in health.raised(server, "lifecycle_breaks_table", "lake", 300)["message"]
    s3.delete_bucket_lifecycle(Bucket="lake")
    health.cleared(server, "lifecycle_breaks_table")
