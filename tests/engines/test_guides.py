"""The sections of the guides that need an engine. deploy/test_guides_tables.py runs the others."""

import json
import os

import pytest

from deploy.test_guides_tables import CONNECT_WITH_ENGINES, STREAM_WITH_ENGINES, count_rows, printed_keys
from engines.embedded_engines import DuckDb
from engines.manual_settings import ManualSettings, statements
from harness.example_stack import parse_properties
from harness.firn import Firn
from harness.guide import GUIDES, Guide, shows, steps_of
from harness.production import TRUST_VARIABLES
from harness.table_admin import wait_for

pytestmark = pytest.mark.engines

# Spark and Trino serve other tests too, so the catalog needs a name of its own there.
CATALOG = "from_the_guide"


@pytest.fixture
def store(request, make_production_site):
    """A server with the bucket `lake` and automatic maintenance. The reader has its root key."""
    if not request.config.getoption("--production"):
        server = request.getfixturevalue("default_server")
        Firn(server).text("bucket", "create", "lake")
        return server
    site = make_production_site(environment={"FIRN_TABLE_MAINTENANCE": ""})
    site.add_neighbour(site.make_bucket("lake"))
    return site.administrator


def open_sections(page, headings, server, folder):
    others = {step.heading for step in steps_of((GUIDES / f"{page}.md").read_text())} - set(headings)
    trust = {name: os.environ[name] for name in TRUST_VARIABLES}
    return Guide(page, folder, server, elsewhere=others, environment=trust)


def use_key(guide, key, secret):
    guide.replacements |= {"KEY:SECRET": f"{key}:{secret}", "'KEY'": f"'{key}'", "'SECRET'": f"'{secret}'"}


def insert_and_select(guide, engine):
    insert, select = statements(guide.take("Configure the engine", "sql").replace("lake.", f"{CATALOG}."))
    engine.query(insert)
    rows = "\n".join(f"{city} {degrees}" for city, degrees in engine.query(select))
    assert shows(guide.take("Configure the engine", "text"), rows), rows
    guide.run("Check that it worked")


@pytest.fixture
def guide(store, tmp_path):
    """Its attribute `settings` has the key that the reader has created."""
    headings = ["Create a key", "Try the key", *CONNECT_WITH_ENGINES]
    with open_sections("connect-an-engine", headings, store, tmp_path) as opened:
        keys = printed_keys(opened.run("Create a key"))
        use_key(opened, *keys)
        opened.settings = ManualSettings(store, *keys, "lake", CATALOG)
        opened.run("Try the key")
        yield opened


def test_connect_spark(guide, spark_sql):
    guide.settings.connect_spark(spark_sql)
    insert_and_select(guide, spark_sql)


def test_connect_trino(guide, trino_server):
    guide.settings.connect_trino(trino_server)
    insert_and_select(guide, trino_server)


def test_connect_duckdb(guide, tmp_path, request):
    duckdb = DuckDb(tmp_path)
    request.addfinalizer(duckdb.stop)
    guide.settings.connect_by_sql(duckdb, "DuckDB")
    insert_and_select(guide, duckdb)


def test_stream_with_flink(store, flink_sql, tmp_path):
    headings = ["Bound the history", "Start the stream", *STREAM_WITH_ENGINES]
    with open_sections("stream-into-a-table", headings, store, tmp_path) as guide:
        guide.run("Bound the history")
        guide.run("Start the stream", count=1)
        guide.take("Start the stream", "python")  # Flink takes this program's place.
        key = json.loads((tmp_path / "stream.json").read_text())
        catalog = ManualSettings(store, key["access_key"], key["secret_key"], "lake", "lake").block("Flink")

        flink = flink_sql.environment(parse_properties(guide.take("With Flink", "properties")))
        results = [flink.executeSql(statement) for statement in statements(catalog + guide.take("With Flink", "sql"))]
        job = results[-1].getJobClient().get()
        ended = job.getJobExecutionResult()

        def has_two_commits():
            assert not ended.isDone(), flink_sql.log_tail()
            return len(Firn(store).json("table", "snapshots", "lake/db.events")["snapshots"]) >= 2

        try:
            wait_for(has_two_commits, 900)
        finally:
            if not ended.isDone():
                job.cancel().get()
        assert count_rows(guide, "db.events") > 0
