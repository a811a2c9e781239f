"""Flink's table API in one JVM, driven through Py4J. Each job runs on a mini cluster on the loopback interface."""

import pathlib
import re
import subprocess
from collections.abc import Mapping, Sequence
from typing import Any
from unittest import mock

from engines import class_path, downloads, jvm
from engines.rest_catalog import RestCatalog

MODULES = ("clients", "table-api-java-bridge", "table-planner-loader", "table-runtime", "connector-files",
           "connector-base", "csv")
ARTIFACTS = [
    *(f"org.apache.flink:flink-{module}:2.1.1" for module in MODULES),
    "org.apache.iceberg:iceberg-flink-runtime-2.1:1.12.0",
    "org.apache.iceberg:iceberg-aws-bundle:1.12.0",
    "org.apache.hadoop:hadoop-client-api:3.4.1",
    "org.apache.hadoop:hadoop-client-runtime:3.4.1",
    "org.slf4j:slf4j-simple:1.7.36",
]
JVM_FLAGS = ["-Xmx1500m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Duser.timezone=UTC",
             *(f"--add-opens=java.base/java.{package}=ALL-UNNAMED" for package in ("lang", "nio", "util"))]
LOOPBACK = ("rest.address", "rest.bind-address", "jobmanager.bind-host", "jobmanager.rpc.address", "taskmanager.host",
            "taskmanager.bind-host")
SETTINGS = dict.fromkeys(LOOPBACK, "127.0.0.1") | {
    "parallelism.default": "1",
    "table.exec.iceberg.infer-source-parallelism": "false",
    "restart-strategy.type": "none",  # A restart would hide a failed commit.
    "classloader.check-leaked-classloader": "false",  # Parquet caches codecs across jobs.
    "pekko.ask.timeout": "5 min",
    "heartbeat.timeout": "5 min",
}
STREAMING = {"execution.runtime-mode": "streaming", "execution.checkpointing.interval": "1 s",
             "execution.checkpointing.min-pause": "500 ms"}


class FlinkSql:
    """`connectors` are further Maven artifacts."""

    def __init__(self, folder: pathlib.Path, connectors: Sequence[str] = ()) -> None:
        downloads.install_python_packages()
        from py4j import java_gateway

        paths = ":".join(map(str, [java_gateway.find_jar_path(), *class_path.resolve([*ARTIFACTS, *connectors])]))
        command = [jvm.java(17), *jvm.SHORT_RUN_FLAGS, *JVM_FLAGS, f"-Djava.io.tmpdir={folder}", "-cp", paths,
                   "py4j.GatewayServer", "--die-on-broken-pipe", "--enable-auth", "0"]
        self.log_path = folder / "flink.log"
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                            text=True, cwd=folder, env=jvm.ENVIRONMENT)
        port, token = (self.process.stdout.readline().strip() for _ in range(2))
        self.gateway = java_gateway.JavaGateway(
            gateway_parameters=java_gateway.GatewayParameters(port=int(port), auth_token=token))
        self.batch = self.environment({"execution.runtime-mode": "batch"})
        self.streaming = self.environment(STREAMING)

    def environment(self, settings: Mapping[str, str | None]) -> Any:
        """`settings` add to SETTINGS. None selects Flink's default."""
        flink = self.gateway.jvm.org.apache.flink
        configuration = flink.configuration.Configuration()
        for key, value in (SETTINGS | settings).items():
            if value is not None:
                configuration.setString(key, value)
        return flink.table.api.TableEnvironment.create(configuration)

    def attach(self, catalog: RestCatalog) -> None:
        properties = catalog.java_properties() | {"type": "iceberg", "catalog-type": "rest"}
        assignments = ", ".join(f"'{key}' = '{value}'" for key, value in properties.items())
        for environment in (self.batch, self.streaming):
            environment.executeSql(f"create catalog {catalog.name} with ({assignments})")

    def query(self, sql: str) -> list[tuple[Any, ...]]:
        """Runs a statement to its end in batch mode."""
        from py4j import java_gateway, protocol

        # PySpark replaces this function for the whole process, with one that looks up errors in Spark's JVM.
        with mock.patch.object(java_gateway, "get_return_value", protocol.get_return_value):
            return self.execute(sql)

    def execute(self, sql: str) -> list[tuple[Any, ...]]:
        result = self.batch.executeSql(sql)
        if not re.match(r"\s*(select|show)\b", sql):
            getattr(result, "await")()
            return []
        found, rows = result.collect(), []
        while found.hasNext():
            row = found.next()
            rows.append(tuple(row.getField(index) for index in range(row.getArity())))
        return rows

    def task_failures(self) -> int:
        """Counts those too from which a job has recovered."""
        return self.log_path.read_text(errors="replace").count(" to FAILED with failure cause")

    def log_tail(self) -> str:
        return self.log_path.read_text(errors="replace")[-8000:]

    def stop(self) -> None:
        self.gateway.close()
        self.process.kill()
        self.process.communicate()
