"""The sections of the guides that need an engine. deploy/test_guides_tables.py runs the others."""

import json

import pytest

from deploy.test_guides_tables import CONNECT_WITH_ENGINES, STREAM_WITH_ENGINES, count_rows, printed_keys
from engines.embedded_engines import DuckDb
from harness.example_stack import SPARK_CATALOG, parse_properties
from harness.firn import Firn
from harness.guide import GUIDES, Guide, shows, steps_of
from harness.manual import DOCS
from harness.table_admin import wait_for

pytestmark = pytest.mark.engines

# Spark and Trino serve other tests too, so the catalog needs a name of its own there.
CATALOG = "from_the_guide"


def open_sections(page, headings, server, folder):
    Firn(server).text("bucket", "create", "lake")
    others = {step.heading for step in steps_of((GUIDES / f"{page}.md").read_text())} - set(headings)
    return Guide(page, folder, server, elsewhere=others)


def use_key(guide, key, secret):
    guide.replacements |= {"KEY:SECRET": f"{key}:{secret}", "'KEY'": f"'{key}'", "'SECRET'": f"'{secret}'"}


def statements(sql):
    return sql.split(";\n")[:-1]


def settings_of(guide, engine):
    steps = steps_of((DOCS / "tables" / "engines.md").read_text())
    return guide.localized(next(step.text for step in steps if step.heading == engine))


def insert_and_select(guide, engine, catalog):
    insert, select = statements(guide.take("Configure the engine", "sql").replace("lake.", f"{catalog}."))
    engine.query(insert)
    rows = "\n".join(f"{city} {degrees}" for city, degrees in engine.query(select))
    assert shows(guide.take("Configure the engine", "text"), rows), rows
    guide.run("Check that it worked")


@pytest.fixture
def guide(default_server, tmp_path):
    headings = ["Create a key", "Try the key", *CONNECT_WITH_ENGINES]
    with open_sections("connect-an-engine", headings, default_server, tmp_path) as opened:
        use_key(opened, *printed_keys(opened.run("Create a key")))
        opened.replacements["127.0.0.1:9000"] = f"{default_server.host}:{default_server.port}"
        opened.run("Try the key")
        yield opened


def test_connect_spark(guide, spark_sql):
    for name, value in parse_properties(settings_of(guide, "Spark")).items():
        if name.startswith(SPARK_CATALOG):
            spark_sql.session.conf.set(name.replace("lake", CATALOG), value)
    insert_and_select(guide, spark_sql, CATALOG)


def test_connect_trino(guide, trino_server):
    properties = parse_properties(settings_of(guide, "Trino"))
    trino_server.add_catalog(CATALOG, properties.pop("connector.name"), properties)
    insert_and_select(guide, trino_server, CATALOG)


def test_connect_duckdb(guide, tmp_path, request):
    duckdb = DuckDb(tmp_path)
    request.addfinalizer(duckdb.stop)
    for statement in statements(settings_of(guide, "DuckDB")):
        duckdb.query(statement)
    insert_and_select(guide, duckdb, "lake")


def test_stream_with_flink(default_server, flink_sql, tmp_path):
    headings = ["Bound the history", "Start the stream", *STREAM_WITH_ENGINES]
    with open_sections("stream-into-a-table", headings, default_server, tmp_path) as guide:
        guide.run("Bound the history")
        guide.run("Start the stream", count=1)
        guide.take("Start the stream", "python")  # Flink takes this program's place.
        key = json.loads((tmp_path / "stream.json").read_text())
        use_key(guide, key["access_key"], key["secret_key"])

        flink = flink_sql.environment(parse_properties(guide.take("With Flink", "properties")))
        results = [flink.executeSql(statement) for statement in statements(guide.take("With Flink", "sql"))]
        job = results[-1].getJobClient().get()
        ended = job.getJobExecutionResult()

        def has_two_commits():
            assert not ended.isDone(), flink_sql.log_tail()
            return len(Firn(default_server).json("table", "snapshots", "lake/db.events")["snapshots"]) >= 2

        try:
            wait_for(has_two_commits, 900)
        finally:
            if not ended.isDone():
                job.cancel().get()
        assert count_rows(guide, "db.events") > 0
