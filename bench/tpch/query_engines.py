"""DuckDB and Trino, each with a way to run a query on any target."""

import contextlib
import dataclasses
import pathlib
from collections.abc import Callable, Iterator
from typing import Any

import duckdb
import duckdb_ext

from engines.trino_server import QUERY_SECONDS_MAX, TrinoServer, catalog_properties
from tables.meter import WAREHOUSE
from tpch.dataset import Target
from tpch.results import Rows

Query = Callable[[str], Rows]


@dataclasses.dataclass(frozen=True)
class Session:
    """The tables of one target in an engine. An engine yields one for each target, by the target's name."""

    query: Query
    open_table: Callable[[str, str], None]  # Points the table of that name at a metadata file.


def query_by(cursor: Any) -> Query:
    return lambda sql: [tuple(row) for row in cursor.execute(sql).fetchall()]


def attach_duckdb(db: Any, target: Target) -> Session:
    for extension in ("httpfs", "avro", "iceberg"):
        db.execute(f"load {extension}")
    db.execute("set enable_external_file_cache = false")  # Otherwise only the first query would read from the store.
    server = target.server
    db.execute(f"create secret (type s3, key_id '{server.access_key}', secret '{server.secret_key}', "
               f"region 'us-east-1', endpoint '{server.host}:{server.port}', url_style 'path', use_ssl false)")

    def open_table(table: str, metadata_file: str) -> None:
        db.execute(f"create or replace view {table} as from iceberg_scan('{metadata_file}')")

    for table, metadata_file in target.metadata_files.items():
        open_table(table, metadata_file)
    return Session(query_by(db), open_table)


@contextlib.contextmanager
def start_duckdb(folder: pathlib.Path, targets: list[Target]) -> Iterator[dict[str, Session]]:
    config: dict[str, Any] = {"extension_directory": duckdb_ext.get_extension_dir(),
                              "autoinstall_known_extensions": False, "temp_directory": str(folder / "spill")}
    with contextlib.ExitStack() as stack:
        yield {each.name: attach_duckdb(stack.enter_context(duckdb.connect(config=config)), each) for each in targets}


def attach_trino(engine: TrinoServer, name: str, target: Target) -> Session:
    import trino  # Installed by the engine's start.

    properties = catalog_properties("iceberg", target.server, WAREHOUSE)
    engine.add_catalog(name, "iceberg", properties | {"iceberg.register-table-procedure.enabled": "true"})
    engine.query(f"create schema {name}.{name}")
    registered: set[str] = set()

    def open_table(table: str, metadata_file: str) -> None:
        if table in registered:
            engine.query(f"call {name}.system.unregister_table('{name}', '{table}')")
        location, file = metadata_file.rsplit("/metadata/", 1)
        engine.query(f"call {name}.system.register_table('{name}', '{table}', '{location}', '{file}')")
        registered.add(table)

    for table, metadata_file in target.metadata_files.items():
        open_table(table, metadata_file)
    connection = trino.dbapi.connect(host="127.0.0.1", port=engine.port, user="firn", catalog=name, schema=name,
                                     request_timeout=QUERY_SECONDS_MAX)
    return Session(query_by(connection.cursor()), open_table)


@contextlib.contextmanager
def start_trino(folder: pathlib.Path, targets: list[Target]) -> Iterator[dict[str, Session]]:
    engine = TrinoServer(folder, jvm_flags=[])
    try:
        engine.start()
        yield {target.name: attach_trino(engine, target.name.replace("-", "_"), target) for target in targets}
    finally:
        engine.kill()


ENGINES = {"duckdb": start_duckdb, "trino": start_trino}
