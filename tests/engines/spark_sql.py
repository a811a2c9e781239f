"""A local Spark session with Iceberg that runs SQL statements. A Python process can have one at a time."""

import os
import pathlib
import sys
from collections.abc import Mapping, Sequence
from typing import Any
from unittest import mock

from engines import downloads, jars, jvm
from engines.rest_catalog import RestCatalog
from harness import example_stack

EXAMPLE = example_stack.read_settings(example_stack.SPARK_FILE)
JARS = EXAMPLE["spark.jars.packages"].split(",")
SETTINGS = {
    "spark.master": "local[1]",
    "spark.driver.memory": "2g",
    "spark.driver.bindAddress": "127.0.0.1",
    "spark.driver.host": "127.0.0.1",
    "spark.log.level": "ERROR",
    "spark.ui.enabled": "false",
    "spark.ui.showConsoleProgress": "false",
    "spark.sql.shuffle.partitions": "1",
    "spark.sql.session.timeZone": "UTC",
    "spark.sql.datetime.java8API.enabled": "true",
    "spark.sql.extensions": EXAMPLE["spark.sql.extensions"],
}


class SparkSql:
    """`settings` add to SETTINGS. A benchmark should pass other `jvm_flags`: the default ones limit the JIT."""

    def __init__(self, folder: pathlib.Path, settings: Mapping[str, str] | None = None,
                 jvm_flags: Sequence[str] = jvm.SHORT_RUN_FLAGS) -> None:
        downloads.install_python_packages()
        from pyspark.sql import SparkSession

        builder = SparkSession.builder.config(map=SETTINGS | {
            "spark.driver.extraClassPath": ":".join(map(str, jars.fetch(JARS))),
            "spark.driver.extraJavaOptions": " ".join([*jvm_flags, f"-Djava.io.tmpdir={folder}",
                                                       f"-Dderby.stream.error.file={folder}/derby.log"]),
            "spark.sql.warehouse.dir": str(folder / "spark-warehouse"),
        } | dict(settings or {}))
        environment = jvm.ENVIRONMENT | jvm.spark_environment() | {
            "PYSPARK_PYTHON": sys.executable, "PYTHONPATH": str(pathlib.Path(__file__).parents[1])}  # For spark_udfs.
        with mock.patch.dict(os.environ, environment):  # PySpark has no parameter for the JVM's environment.
            self.session = builder.getOrCreate()
        self.gateway = self.session.sparkContext._gateway

    def attach(self, catalog: RestCatalog) -> None:
        prefix = f"spark.sql.catalog.{catalog.name}"
        self.session.conf.set(prefix, EXAMPLE[example_stack.SPARK_CATALOG])
        for key, value in ({"type": "rest"} | catalog.java_properties()).items():
            self.session.conf.set(f"{prefix}.{key}", value)

    def query(self, sql: str) -> list[tuple[Any, ...]]:
        return [tuple(row) for row in self.session.sql(sql).collect()]

    def java_table(self, name: str) -> Any:
        """The org.apache.iceberg.Table of CATALOG.NAMESPACE.TABLE."""
        return self.gateway.jvm.org.apache.iceberg.spark.Spark3Util.loadIcebergTable(self.session._jsparkSession, name)

    def cpu_seconds(self) -> float:
        return jvm.cpu_seconds(self.gateway.proc.pid)

    def stop(self) -> None:
        context = type(self.session.sparkContext)
        self.session.stop()
        self.gateway.shutdown()
        self.gateway.proc.kill()
        self.gateway.proc.wait()
        context._gateway = context._jvm = None  # The next session starts a new JVM.
