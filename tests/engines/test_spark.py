"""Spark 3.5: Parquet by both committers, Iceberg by S3FileIO and s3a, Delta by s3a; a million rows each."""

import pathlib
import subprocess
import sys
import time

import pytest

from engines import downloads, jvm
from engines.leader_failure import kill_leader_during, non_voter
from harness.programs import client_environment, find_program
from harness.table_admin import TableCli

pytestmark = pytest.mark.engines

HERE = pathlib.Path(__file__).parent
ROWS, APPENDED = 1_000_000, 100_000  # As in spark_jobs.py.
APPEND_SECONDS_MAX = 300  # Far more than a machine at work on other things needs.


class Spark:
    """The process of spark_jobs.py."""

    def __init__(self, server, format, jars, folder):
        self.errors = folder / "spark.err"
        with open(self.errors, "wb") as errors:
            self.process = subprocess.Popen([sys.executable, str(HERE / "spark_jobs.py"), format, jars], stdin=subprocess.PIPE,
                                            stdout=subprocess.PIPE, stderr=errors, text=True, cwd=folder,
                                            env=client_environment(server, folder, jvm.spark_environment()))
        self.finish(("ready",))

    def begin(self, job, bucket, endpoint=""):
        self.process.stdin.write(f"{job} {bucket} {endpoint}\n")
        self.process.stdin.flush()

    def finish(self, words=("passed", "failed")):
        """How the job came out, and what it printed before."""
        printed = []
        for line in self.process.stdout:
            if line.strip() in words:
                return line.strip(), printed
            printed.append(line.rstrip())
        raise AssertionError(f"Spark ended: {printed}\n{self.errors.read_text(errors='replace')[-4000:]}")

    def run(self, job, bucket, endpoint=""):
        self.begin(job, bucket, endpoint)
        outcome, printed = self.finish()
        assert outcome == "passed", "\n".join(printed[-60:]) + self.errors.read_text(errors="replace")[-2000:]
        return printed

    def end(self):
        self.process.stdin.close()
        self.process.wait(60)


@pytest.fixture(scope="module")
def jars():
    downloads.install_python_packages()
    from engines import jars as maven
    assert find_program("java"), "there is no Java: ./dev test engines installs it"
    assert find_program("mvn"), "there is no Maven: ./dev test engines installs it"
    return ",".join(str(path) for path in maven.fetch(maven.SPARK))


@pytest.fixture(scope="module")
def spark(server, jars, tmp_path_factory):
    """With Iceberg's extensions."""
    started = Spark(server, "iceberg", jars, tmp_path_factory.mktemp("spark"))
    yield started
    started.end()


@pytest.fixture(scope="module")
def delta_spark(server, jars, tmp_path_factory):
    """With Delta's extensions."""
    started = Spark(server, "delta", jars, tmp_path_factory.mktemp("delta-spark"))
    yield started
    started.end()


def finds_what_it_wrote(server, spark, job, bucket):
    errors = server.log_text().count(" error ")
    assert len(spark.run(job, bucket)) >= 3
    uploads = server.administrator.client().list_multipart_uploads(Bucket=bucket)
    assert uploads.get("Uploads", []) == [], "uploads were left"
    assert server.log_text().count(" error ") == errors, server.log_tail()


@pytest.mark.parametrize("job", ["parquet-rename", "parquet-magic", "iceberg-s3fileio", "iceberg-s3a", "iceberg-rest-signed"])
def test_a_job_finds_what_it_wrote(server, bucket, spark, job):
    finds_what_it_wrote(server, spark, job, bucket)


def test_spark_uses_the_catalog_and_reads_a_table_that_firn_compacted(server, bucket, spark):
    finds_what_it_wrote(server, spark, "iceberg-rest", bucket)
    before = spark.run("compacted-write", bucket)
    assert TableCli(server).compact(f"{bucket}/db.small")["outcome"] == "changed"
    assert spark.run("compacted-read", bucket) == before


def test_a_delta_table_holds_what_was_written(server, bucket, delta_spark):
    finds_what_it_wrote(server, delta_spark, "delta-s3a", bucket)


@pytest.mark.parametrize("format", ["parquet", "iceberg", "delta"])
def test_rows_read_equal_rows_written_on_four_nodes_with_the_leader_killed(request, make_cluster, format):
    spark = request.getfixturevalue("delta_spark" if format == "delta" else "spark")
    cluster = make_cluster().start(180)
    node, job = non_voter(cluster), f"many-files-{format}"
    node.client(retries=5).create_bucket(Bucket=job)

    def write_and_compare():
        assert spark.run(job, job, node.endpoint) == [f"rows: {APPENDED}", "differences: []"]

    kill_leader_during(write_and_compare, cluster, job, "warehouse/")


def test_a_table_survives_the_kill_of_its_server(make_server, spark):
    lake = make_server().start()
    s3 = lake.client(retries=5)
    s3.create_bucket(Bucket="survivor")
    assert spark.run("survivor-make", "survivor", lake.endpoint) == [f"rows: {ROWS}"]
    lake.restart()
    assert spark.run("survivor-read", "survivor") == [f"rows: {ROWS}"]

    there = data_files(s3)
    spark.begin("survivor-append", "survivor")
    assert there, "the table is not where it was looked for"
    deadline = time.monotonic() + APPEND_SECONDS_MAX
    while data_files(s3) == there:
        assert spark.process.poll() is None and time.monotonic() < deadline, "nothing was appended"
    lake.restart()
    outcome, _ = spark.finish()
    allowed = {"passed": [ROWS + APPENDED], "failed": [ROWS, ROWS + APPENDED]}[outcome]
    assert spark.run("survivor-read", "survivor") in [[f"rows: {count}"] for count in allowed]


def data_files(s3):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket="survivor", Prefix="warehouse/db/survivor/data/")
    return {found["Key"] for page in pages for found in page.get("Contents", [])}
