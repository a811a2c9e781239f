"""The Unity Catalog server vends Firn's credentials, with the settings of docs/pipelines/unity-catalog.md.

No engine has an S3 key. The harness reads the tables' files too, without an engine.
"""

import json
import sys
import time

import pytest

from engines import downloads, jars, jvm, programs, spark_sql
from engines.pipeline_page import isolated_page
from engines.pipelines import (
    PROJECTS,
    READ_ONLY,
    assert_confined,
    by_id,
    notes,
    parquet_records,
    rights,
    stored_objects,
)
from engines.unity_server import UnityServer, UnityTable
from harness.firn import Firn
from harness.identities import Identity, assume_role
from harness.manifest_schemas import POSITION_DELETES
from harness.server import find_binary
from harness.table_admin import AUTOMATIC, TableCli, wait_for

pytestmark = pytest.mark.engines
DELTA_TABLE = "s3://lake/unity/visits"


@pytest.fixture(scope="module")
def unity(tmp_path_factory):
    return UnityServer(tmp_path_factory.mktemp("unity"))


@pytest.fixture(scope="module")
def page(unity):
    downloads.install_python_packages()
    jars.fetch(spark_sql.JARS)
    with isolated_page("unity-catalog", unity.folder, **AUTOMATIC) as made, unity.running():
        (made.server.root / "trust.json").write_text(made.block("Keys", "json"))
        made.create_keys()
        made.replacements["UNITY_TOKEN"] = unity.token
        programs.shell(made.block("Server", "sh"), unity.folder)
        yield made


@pytest.fixture
def add_catalog(page, tmp_path):
    server = page.server
    variables = (f"export FIRN_ENDPOINT={server.endpoint} AWS_ACCESS_KEY_ID={server.access_key} "
                 f"AWS_SECRET_ACCESS_KEY={server.secret_key}\n")
    yield lambda: programs.shell(variables + page.block("Maintenance", "sh"), tmp_path, find_binary("firn").parent)
    Firn(server).run("catalog", "remove", "unity")


def printed_rows(arguments, folder, settings):
    return by_id(json.loads(programs.run([sys.executable, *arguments], folder, settings).splitlines()[-1]))


@pytest.fixture
def spark(page, tmp_path):
    """Runs statements in a new Spark, and returns the rows of the last."""
    jvm.write_properties(tmp_path / "spark-defaults.conf", spark_sql.SETTINGS | page.properties("Iceberg") | {
        "spark.driver.extraClassPath": ":".join(map(str, jars.fetch(spark_sql.JARS))),
        "spark.driver.extraJavaOptions": " ".join(jvm.isolated_flags(tmp_path))})
    settings = jvm.spark_environment() | {"SPARK_CONF_DIR": str(tmp_path), "PYSPARK_PYTHON": sys.executable}
    return lambda *statements: printed_rows([PROJECTS / "unity/spark_statements.py", *statements], tmp_path, settings)


@pytest.fixture
def pyiceberg_append(page, tmp_path):
    """Commits each batch, and returns all rows of the table."""
    (tmp_path / ".pyiceberg.yaml").write_text(page.block("Iceberg", "yaml"))
    return lambda table, *batches: printed_rows([PROJECTS / "unity/append.py", table, *map(json.dumps, batches)],
                                                tmp_path, {})


def test_each_key_reaches_only_its_folder(page, unity, pyiceberg_append):
    assert rights(page.user("unity"), "s3://lake/unity/") == set()
    assert_confined(assume_role(page.user("unity"), "arn:aws:iam::000000000000:role/unity-tables"), "s3://lake/unity/")

    for name in ("mine", "other"):
        assert pyiceberg_append(f"db.{name}", notes(range(10), name)) == notes(range(10), name)
    mine, other = (UnityTable(unity, page.server, name).refresh() for name in ("mine", "other"))
    vended = Identity(page.server, *(mine.config[f"s3.{part}"]
                                     for part in ("access-key-id", "secret-access-key", "session-token")))
    assert_confined(vended, mine.metadata["location"] + "/")
    assert rights(vended, other.metadata["location"] + "/") == set()


def test_spark_and_pyiceberg_share_a_table_that_firn_maintains(page, unity, spark, pyiceberg_append, add_catalog):
    expected = notes(range(100, 200), "changed") + notes(range(200, 1000))
    assert spark("create table unity.db.orders (id bigint, note string) using iceberg "
                 "tblproperties ('write.delete.mode' = 'merge-on-read')",
                 "insert into unity.db.orders select id, 'note ' || id from range(1000)",
                 "update unity.db.orders set note = 'changed ' || id where id < 200",
                 "delete from unity.db.orders where id < 100",
                 "select * from unity.db.orders") == expected
    expected += notes(range(1000, 1100))
    assert pyiceberg_append("db.orders", expected[-100:]) == expected
    table = UnityTable(unity, page.server, "orders")
    assert table.files(POSITION_DELETES) and by_id(table.rows()) == expected

    add_catalog()
    admin = TableCli(page.server)
    result = admin.compact(table.full_name)
    assert result["outcome"] == "changed" and len(table.files()) == 1, result
    result = admin.expire(table.full_name, older_than="0s", retain_last=1)
    assert result["outcome"] == "changed" and len(table.refresh().metadata["snapshots"]) == 1, result
    assert by_id(table.rows()) == expected

    expected += notes(range(1100, 1200))
    assert pyiceberg_append("db.orders", expected[-100:]) == expected
    assert spark("select * from unity.db.orders") == expected


def test_delta_rs_uses_an_external_table(page, unity, tmp_path):
    def delta_rs(response, new_rows=()):
        write = (f"deltalake.write_deltalake('{DELTA_TABLE}', pyarrow.Table.from_pylist({new_rows}), mode='append', "
                 "storage_options=storage_options)")
        lines = ["import deltalake, json, pyarrow", f"response = {response}", page.block("Delta Lake", "python"),
                 write if new_rows else "",
                 f"table = deltalake.DeltaTable('{DELTA_TABLE}', storage_options=storage_options)",
                 "found = deltalake.QueryBuilder().register('t', table).execute('select * from t').read_all()",
                 "print(json.dumps(pyarrow.table(found).to_pylist()))"]
        return printed_rows(["-c", "\n".join(lines)], tmp_path, {})

    creating = unity.call("temporary-path-credentials", {"url": DELTA_TABLE, "operation": "PATH_CREATE_TABLE"})
    delta_rs(creating, notes(range(100)))
    columns = [{"name": name, "position": position, "type_name": kind.upper(), "type_text": kind,
                "type_json": json.dumps({"name": name, "type": kind, "nullable": True, "metadata": {}})}
               for position, (name, kind) in enumerate([("id", "long"), ("note", "string")])]
    table = unity.call("tables", {"catalog_name": "main", "schema_name": "db", "name": "visits", "columns": columns,
                                  "table_type": "EXTERNAL", "data_source_format": "DELTA",
                                  "storage_location": DELTA_TABLE})
    reading, writing = (unity.call("temporary-table-credentials", {"table_id": table["table_id"], "operation": each})
                        for each in ("READ", "READ_WRITE"))
    delta_rs(writing, notes(range(100, 200)))
    with pytest.raises(programs.Failed, match="403 Forbidden"):
        delta_rs(reading, notes([200]))
    assert delta_rs(reading) == notes(range(200))

    stored = stored_objects(page.server, "lake", "unity/visits/")
    actions = [json.loads(line) for key in stored if key.endswith(".json") for line in stored[key].splitlines()]
    added = [stored[action["add"]["path"]] for action in actions if "add" in action]
    assert by_id(parquet_records(*added)) == notes(range(200))
    key = reading["aws_temp_credentials"]
    assert_confined(Identity(page.server, key["access_key_id"], key["secret_access_key"], key["session_token"]),
                    f"{DELTA_TABLE}/", READ_ONLY)


def test_firn_compacts_a_table_without_a_request(page, unity, pyiceberg_append, add_catalog):
    pyiceberg_append("db.events", *(notes(range(first, first + 10)) for first in range(0, 100, 10)))
    table = UnityTable(unity, page.server, "events")
    assert len(table.files()) == 10
    add_catalog()
    wait_for(lambda: len(table.files()) == 1 or time.sleep(1), 300)
    assert pyiceberg_append("db.events", notes([100])) == by_id(table.rows()) == notes(range(101))
