"""Connects each engine with its block of docs/tables/engines.md, changed only as the manual tells its reader to."""

import dataclasses
import re
from collections.abc import Mapping
from typing import Any

from harness.example_stack import SPARK_CATALOG, parse_properties
from harness.guide import steps_of
from harness.manual import DOCS
from harness.server import FirnServer

STEPS = steps_of((DOCS / "tables" / "engines.md").read_text())


def statements(sql: str) -> list[str]:
    return sql.split(";\n")[:-1]


@dataclasses.dataclass(frozen=True)
class ManualSettings:
    server: FirnServer
    key: str
    secret: str
    warehouse: str
    name: str  # The catalog's name in the engine. The engines serve many tests, so it cannot be `lake`.

    def block(self, heading: str, index: int = 0) -> str:
        text = [step.text for step in STEPS if step.heading == heading][index]
        if self.server.scheme == "https":
            text = text.replace(", USE_SSL false", "")
        values = {"http://127.0.0.1:9000/lake": f"{self.server.endpoint}/{self.warehouse}",
                  "http://127.0.0.1:9000": self.server.endpoint,
                  "127.0.0.1:9000": f"{self.server.host}:{self.server.port}",
                  "KEY:SECRET": f"{self.key}:{self.secret}", "'KEY'": f"'{self.key}'", "'SECRET'": f"'{self.secret}'",
                  "'lake'": f"'{self.warehouse}'", '"lake"': f'"{self.warehouse}"', "=lake": f"={self.warehouse}",
                  ".lake": f".{self.name}", " lake": f" {self.name}", "'ca.crt'": f"'{self.server.ca_file}'"}
        return re.sub("|".join(map(re.escape, values)), lambda found: values[found[0]], text)

    def spark_catalog(self) -> dict[str, str]:
        """Spark's settings without the jars and the extension."""
        return {name: value for name, value in parse_properties(self.block("Spark")).items()
                if name.startswith(SPARK_CATALOG.removesuffix("lake"))}

    def connect_spark(self, spark: Any) -> None:
        for name, value in self.spark_catalog().items():
            spark.session.conf.set(name, value)

    def connect_trino(self, trino: Any, more: Mapping[str, str] | None = None) -> None:
        properties = parse_properties(self.block("Trino")) | dict(more or {})
        trino.add_catalog(self.name, properties.pop("connector.name"), properties)

    def connect_by_sql(self, engine: Any, heading: str) -> None:
        """For Flink, DuckDB and ClickHouse. It leaves out a sample query."""
        trust = self.block("A private CA", 1) if heading == "DuckDB" and self.server.ca_file else ""
        for statement in statements(trust + self.block(heading)):
            if not statement.startswith("SELECT"):
                engine.query(statement)
