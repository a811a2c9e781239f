"""A Spark 4 Connect server on the loopback interface, and a client process that runs SQL statements on it."""

import json
import pathlib
import socket
import subprocess
from collections.abc import Mapping, Sequence
from typing import Any

from engines import jvm, programs
from harness.server import free_port
from harness.table_admin import wait_for

SETTINGS = {
    "spark.master": "local[1]",
    "spark.driver.memory": "2g",
    "spark.driver.bindAddress": "127.0.0.1",
    "spark.driver.host": "127.0.0.1",
    "spark.connect.grpc.binding.address": "127.0.0.1",
    "spark.log.level": "WARN",
    "spark.ui.enabled": "false",
    "spark.sql.shuffle.partitions": "1",
    "spark.databricks.delta.snapshotPartitions": "1",
}
SECONDS_MAX = 900
# Reads one statement per line, and writes one result per line. Both are JSON.
CLIENT = """
import json, sys
from pyspark.sql import SparkSession

spark = SparkSession.builder.remote(sys.argv[1]).getOrCreate()
for line in sys.stdin:
    try:
        result = {"rows": spark.sql(json.loads(line)).collect()}
    except Exception as error:
        result = {"error": str(error)[:6000]}
    print(json.dumps(result, default=str), flush=True)
"""


class SparkConnect:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.port = free_port()
        self.scripts = programs.virtualenv("spark-connect")
        self.log_path = folder / "spark.log"
        self.server: subprocess.Popen[bytes] | None = None
        self.client: subprocess.Popen[str] | None = None

    def start(self, jars: Sequence[pathlib.Path], settings: Mapping[str, str]) -> None:
        """Returns when the server accepts connections. Spark's own classes take precedence over those of `jars`."""
        [home] = self.scripts.parent.glob("lib/*/site-packages/pyspark")
        properties = SETTINGS | {
            "spark.connect.grpc.binding.port": str(self.port),
            "spark.driver.extraClassPath": ":".join(map(str, [home / "jars" / "*", *jars])),
            "spark.driver.extraJavaOptions": " ".join([*jvm.SHORT_RUN_FLAGS, f"-Djava.io.tmpdir={self.folder}"]),
            **settings,
        }
        (self.folder / "spark-defaults.conf").write_text("".join(f"{key}={properties[key]}\n" for key in properties))
        environment = jvm.spark_environment() | {"SPARK_HOME": str(home), "SPARK_CONF_DIR": str(self.folder)}
        options: dict[str, Any] = {"cwd": self.folder, "env": programs.environment(self.folder, environment)}
        with open(self.log_path, "ab") as log:
            self.server = subprocess.Popen(
                [home / "bin" / "spark-submit", "--class", "org.apache.spark.sql.connect.service.SparkConnectServer"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options)
            wait_for(self.is_listening, SECONDS_MAX)
            self.client = subprocess.Popen([self.scripts / "python", "-c", CLIENT, f"sc://127.0.0.1:{self.port}"],
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                                           **options)

    def is_listening(self) -> bool:
        assert self.server is not None and self.server.poll() is None, self.log_tail()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def query(self, sql: str) -> list[tuple[Any, ...]]:
        """Values without a JSON type come as strings."""
        print(json.dumps(sql), file=self.client.stdin, flush=True)
        result = json.loads(self.client.stdout.readline() or "{}")
        assert "rows" in result, f"{sql}: {result.get('error') or self.log_tail()}"
        return [tuple(row) for row in result["rows"]]

    def run_script(self, script: str) -> None:
        """Runs Python code as another client."""
        programs.run([self.scripts / "python", "-c", script], self.folder, {})

    def log_tail(self) -> str:
        return self.log_path.read_text(errors="replace")[-8000:]

    def stop(self) -> None:
        for process in filter(None, (self.client, self.server)):
            process.kill()
            process.communicate()
