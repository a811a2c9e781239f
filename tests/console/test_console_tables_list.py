"""The list of tables, names that are not plain, and the settings for engines."""

import contextlib
import io
import json
import re
import types
import urllib.parse

import pyarrow
import pytest
from playwright.sync_api import expect

from engines.embedded_engines import ClickHouse, DuckDb
from engines.rest_catalog import RestCatalog
from harness.catalog import Rest, catalog_uri, pyiceberg_catalog
from harness.catalog_proxy import CatalogProxy
from harness.console import check_page, press, type_into
from harness.console_tables import (
    append_orders,
    cells,
    copied,
    create_orders,
    region,
    rows_of,
    run_duckdb,
    stat,
    table_path,
    with_key,
)
from harness.identities import allow, make_user
from harness.server import REPOSITORY
from harness.small_catalog import SmallCatalog
from harness.table_rights import table_rights

pytestmark = pytest.mark.filterwarnings("ignore:.*missing the OAuth2 server URI")
ENGINES = ["PyIceberg", "Spark", "Trino", "Flink", "DuckDB", "ClickHouse"]
HTML = "<img src=x onerror=alert(1)>"


@pytest.fixture(autouse=True)
def no_instance_metadata(monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@pytest.fixture
def store(make_server):
    """A server of its own, with the empty bucket `lake`."""
    server = make_server().with_console().start()
    server.client().create_bucket(Bucket="lake")
    return server


def code_of_engines(page, engines=ENGINES):
    """The settings and the query of each engine, as its buttons copy them. Ends on the first engine's tab."""
    found = {}
    for engine in ENGINES:
        tab = page.get_by_role("tab", name=engine)
        expect(tab).to_have_attribute("aria-selected", "true")
        if engine in engines:
            found[engine] = copied(page, f"{engine} settings"), copied(page, f"{engine} query")
        press(page, tab, key="ArrowRight")
    return found


def run_python(code, caller):
    variables = {}
    with contextlib.redirect_stdout(io.StringIO()):
        exec(with_key(code, caller), variables)
    return variables


def test_an_empty_store_shows_a_program_that_creates_the_first_table(store, open_console):
    page = open_console(store, "/tables")
    expect(region(page, "Create your first table")).to_be_visible()
    check_page(page, "tables-empty")
    run_python(copied(page, "Python program"), store)
    page.reload()
    expect(rows_of(page, "Tables")).to_contain_text(["Healthy"])
    [[_, namespace, warehouse, files, _, rows, _, _]] = cells(page, "Tables")
    assert (warehouse, namespace, files, rows) == ("lake", "demo", "1", "3")


def test_the_list_pages_and_searches_the_tables_of_all_catalogs(store, open_console):
    append_orders(create_orders(store, "lake", "analytics.orders"), 0, 30)
    rest = Rest(store, "lake")
    rest.create_namespace("db")
    for number in range(1, 27):
        rest.create_table(f"t{number}")
    with contextlib.closing(CatalogProxy(SmallCatalog(store))) as proxy:
        proxy.backend.create("clicks", "s3://lake/clicks").append([{"id": 1}, {"id": 2}])
        body = json.dumps({"url": proxy.url}).encode()
        assert store.wire().request("PUT", "/firn/admin/v1/catalogs/nessie", body=body).status == 200
        page = open_console(store, "/tables")
        links = page.get_by_role("table", name="Tables").get_by_role("link")
        expect(page.get_by_text("28 tables")).to_be_visible()
        expect(links).to_have_text(["orders in lake/analytics", *(f"t{n} in lake/db" for n in range(1, 25))])
        expect(rows_of(page, "Tables").last).to_contain_text("Empty")
        check_page(page, "tables-list")
        press(page, "button", "Next")
        expect(links).to_have_text(["t25 in lake/db", "t26 in lake/db", "clicks in nessie/db"])

        type_into(page, "Search tables", "LAKE t2")
        expect(links).to_have_count(8)
        type_into(page, "Search tables", "s")
        expect(links).to_have_text(["orders in lake/analytics", "clicks in nessie/db"])
        press(page, "link", "nessie")
        expect(rows_of(page, "Tables")).to_contain_text([re.compile("nessie Other catalog.*Healthy")])

        press(page, "link", "clicks in nessie/db")
        expect(stat(page, "Rows")).to_have_text("2")
        expect(page.get_by_role("button", name=re.compile("Drop|Rename"))).to_have_count(0)
        press(page, "link", "db")
        press(page, "link", "clicks in nessie/db")
        press(page, "link", "Schema")
        assert [row[0] for row in cells(page, "Columns")] == ["id", "region", "value"]
        press(page, "link", "Connect")
        expect(region(page, "Connect an engine")).to_contain_text("through the catalog nessie")
        proxy.intercept = lambda _: (403, {"error": {"message": "No.", "type": "ForbiddenException", "code": 403}})
        page.reload()
        expect(page.get_by_role("alert")).to_contain_text("Catalog nessie: HTTP status 403")
        expect(page.get_by_role("group", name="Health")).to_contain_text("Not maintained")
    page.goto(table_path("lake/db.missing"))
    expect(page.get_by_role("alert")).to_contain_text("There is no table lake/db.missing.")


def squeezed(code):
    """Without white space, and without the quotes around the catalog's name."""
    return re.sub(r"\s+", "", re.sub(r"(?<!: )([`\"])lake\1", "lake", code))


def documented_settings(server):
    text = (REPOSITORY / "docs/tables/engines.md").read_text().replace("127.0.0.1:9000", f"{server.host}:{server.port}")
    blocks = {engine: re.search(rf"^## {engine}\n.*?^```\w+\n(.*?)^```", text, re.M | re.S)[1] for engine in ENGINES}
    return {engine: re.sub(r"(?m)^SELECT .*", "", block) for engine, block in blocks.items()}


def properties_of(text):
    return dict(line.split("=", 1) for line in text.splitlines())


def sql_options(text):
    """The options of SQL statements, whatever their order and case."""
    return {(name.lower(), value) for name, value in re.findall(r"([\w.-]+)'? (?:= )?('[^']*'|true|false)", text)}


def statements_of(engine, catalog):
    statements = []
    engine.attach(types.SimpleNamespace(query=statements.append), catalog)
    return " ".join(statements)


def test_the_settings_are_those_of_the_manual_and_of_the_engine_tests(store, open_console):
    catalog = pyiceberg_catalog(store, "lake")
    catalog.create_namespace("db")
    rows = pyarrow.table({"id": [1, 2, 3]})
    catalog.create_table("db.events", rows.schema).append(rows)
    user = make_user(store, table_rights("lake"))
    page = open_console(store, table_path("lake/db.events", "connect"), user)
    vended = code_of_engines(page)
    check_page(page, "table-connect")
    for engine, documented in documented_settings(store).items():
        assert squeezed(vended[engine][0]) == squeezed(documented), engine
    assert run_python("\n".join(vended["PyIceberg"]), user)["table"].scan().to_arrow() == rows

    press(page, page.get_by_role("checkbox"), key="Space")
    keyed = code_of_engines(page, ["PyIceberg", "Spark", "Trino", "Flink"])
    assert user.secret_key not in str([vended, keyed]) and user.access_key not in str([vended, keyed])
    assert run_python("\n".join(keyed["PyIceberg"]), store)["table"].scan().to_arrow() == rows
    settings = {engine: with_key(code, store) for engine, (code, _) in (vended | keyed).items()}
    tested = RestCatalog("lake", catalog_uri(store), "lake", store, oauth=True)
    assert properties_of(settings["Trino"]) == tested.trino_properties() | {"connector.name": "iceberg"}
    spark = {f"spark.sql.catalog.lake.{name}": value for name, value in tested.java_properties().items()}
    assert spark.items() <= properties_of(settings["Spark"]).items()
    flink = {(name, f"'{value}'") for name, value in tested.client_properties().items()}
    assert flink <= sql_options(settings["Flink"])
    assert sql_options(settings["DuckDB"]) == sql_options(statements_of(DuckDb, tested))
    assert sql_options(settings["ClickHouse"]) == sql_options(statements_of(ClickHouse, tested))


def test_names_with_markup_and_control_characters_are_text(store, open_console):
    """The catalog rejects ASCII control characters in the name of a table or namespace, but not in other names."""
    store.client().create_bucket(Bucket="1st.lake")
    catalog = pyiceberg_catalog(store, "1st.lake")
    namespace, name, column = "<b>'q1'", f"{HTML} \"a`b\".c\\%2F+\u202e", f"{HTML}\x1b[0m\n"
    shown_name, shown_column = name.replace("\u202e", "\\u202E"), f"{HTML}\\u001B[0m\\n"
    catalog.create_namespace((namespace,))
    catalog.create_namespace((namespace, "Inner"))
    identifier = (namespace, "Inner", name)
    rows = pyarrow.table({"kind": [column], column: [7]})
    table = catalog.create_table(identifier, rows.schema, "s3://1st.lake/t", properties={column: column})
    with table.update_spec() as spec:
        spec.add_identity("kind")
    with table.update_schema() as schema:
        schema.update_column("kind", doc=column)
    table.append(rows, snapshot_properties={column: column})
    table.manage_snapshots().create_tag(table.current_snapshot().snapshot_id, column).commit()

    page = open_console(store, "/tables")
    press(page, "link", f"{shown_name} in 1st.lake/{namespace}.Inner")
    expect(page.get_by_role("heading", level=1)).to_have_text(shown_name)
    expect(stat(page, "Rows")).to_have_text("1")
    for tab, label, places in (("Schema", "Columns", 2), ("Partitions", "Partitions", 1),
                               ("Snapshots", "Branches and tags", 1), ("Properties", "Table properties", 2)):
        press(page, "link", tab)
        assert sum(shown_column in cell for row in cells(page, label) for cell in row) == places, tab
        expect(page.locator("main img, main b")).to_have_count(0)
    press(page, "link", "Connect")
    code = code_of_engines(page)
    check_page(page, "table-hostile")
    assert run_python("\n".join(code["PyIceberg"]), store)["table"].name() == identifier
    backquoted = f"`Inner`.`{name.replace('`', '``')}`"
    assert code["Spark"][1] == f"SELECT * FROM `firn_1st_lake`.`{namespace}`.{backquoted} LIMIT 10;"
    assert code["Flink"][1] == f"SELECT * FROM `firn_1st_lake`.{backquoted} LIMIT 10;"
    assert "'base-namespace' = '<b>''q1'''" in code["Flink"][0] and "nested-namespace-enabled=true" in code["Trino"][0]
    assert code["Trino"][1] == code["DuckDB"][1]
    assert run_duckdb("\n".join(code["DuckDB"]), store) == [(column, 7)]
    escaped = name.replace("\\", "\\\\").replace("`", "``")
    assert code["ClickHouse"][1] == f"SELECT * FROM `firn_1st_lake`.`{namespace}.Inner.{escaped}` LIMIT 10;"

    reader = make_user(store, [allow("s3tables:*")])
    address = urllib.parse.urlsplit(page.url)
    page = open_console(store, f"{address.path}?{address.query.replace('connect', 'schema')}", reader)
    assert cells(page, "Columns")[1][0] == shown_column
