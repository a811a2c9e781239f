"""A Spark driver with Delta Lake in a process of its own, so that a test can have several."""

import concurrent.futures
import multiprocessing

from engines import jars
from engines.spark_sql import SparkSql

SETTINGS = {
    "spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension",
    "spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog",
    "spark.databricks.delta.retentionDurationCheck.enabled": "false",
    "spark.databricks.delta.snapshotPartitions": "1",
    "spark.sql.sources.parallelPartitionDiscovery.parallelism": "1",  # VACUUM runs so many tasks.
    "spark.hadoop.fs.s3a.retry.interval": "10ms",  # S3A repeats a rejected write seven times.
    "spark.hadoop.fs.s3a.path.style.access": "true",
    "spark.hadoop.fs.s3a.endpoint.region": "us-east-1",
}
_sessions = []  # In the driver's process.


class StatementFailed(Exception):
    """Has Spark's message."""


def _start(folder, settings):
    _sessions.append(SparkSql(folder, settings))


def _query(sql):
    try:
        return _sessions[0].query(sql)
    except Exception as error:  # Py4J's exceptions cannot be pickled.
        raise StatementFailed(str(error)[:4000]) from None


def _stop():
    _sessions.pop().stop()


class DeltaSpark:
    """Starts in the background. It uses Delta's default log store, and reaches `server` at `endpoint`."""

    def __init__(self, folder, server, endpoint):
        self.process = concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn"))
        self.started = self.process.submit(_start, folder, SETTINGS | {
            "spark.driver.extraClassPath": ":".join(map(str, jars.fetch(jars.SPARK))),
            "spark.hadoop.fs.s3a.endpoint": endpoint,
            "spark.hadoop.fs.s3a.access.key": server.access_key,
            "spark.hadoop.fs.s3a.secret.key": server.secret_key,
            "spark.hadoop.fs.s3a.buffer.dir": str(folder),
        })

    def query(self, sql):
        self.started.result()
        return self.process.submit(_query, sql).result()

    def stop(self):
        self.process.submit(_stop)
        self.process.shutdown()
