"""The steps of deploy/examples/README.md, with the engines as local processes."""

import os
import pathlib
import shutil
import subprocess

import pytest

from engines import downloads, jars, jvm, spark_sql
from harness import example_stack

pytestmark = pytest.mark.engines


def run_spark_sql(folder, endpoint, credential):
    """Runs the spark-sql program on a copy of the example's directory. Only the endpoint differs."""
    downloads.install_python_packages()
    import pyspark

    settings = shutil.copytree(example_stack.SPARK_FILE.parent, folder / "conf")
    (settings / example_stack.SPARK_FILE.name).write_text(
        example_stack.SPARK_FILE.read_text().replace(example_stack.ENDPOINT, endpoint))
    jars.fetch(spark_sql.JARS)
    home = pathlib.Path(pyspark.__file__).parent
    # No AWS_ variables supply keys or a region: the container has none either.
    environment = {"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "AWS_EC2_METADATA_DISABLED": "true",
                   "SPARK_HOME": home, "SPARK_CONF_DIR": settings, **jvm.spark_environment(),
                   "DEFAULT_ARTIFACT_REPOSITORY": jars.CACHE.as_uri(), "LAKE_CREDENTIAL": credential}
    script = example_stack.readme_command(r"spark-sql -f /opt/spark/conf/(\S+)")
    java_options = " ".join([*jvm.SHORT_RUN_FLAGS, f"-Djava.io.tmpdir={folder}", f"-Duser.home={folder}"])
    done = subprocess.run([home / "bin" / "spark-sql", "--conf", f"spark.jars.ivy={folder / 'ivy'}",
                           "--driver-java-options", java_options, "-f", settings / script],
                          env=environment, cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=900)
    assert done.returncode == 0, done.stderr[-6000:]


def test_trino_reads_the_table_that_spark_wrote(make_server, trino_server, tmp_path):
    server = make_server(environment={"FIRN_DEFAULT_BUCKETS": "lake"}).start()
    credential = example_stack.create_engine_key(server)
    run_spark_sql(tmp_path, server.endpoint, credential)

    trino_server.add_catalog("lake", "iceberg", example_stack.trino_catalog(server.endpoint, "lake", credential))
    rows = trino_server.query(example_stack.readme_command(r'trino --execute "(.*)"'))
    assert rows == [("east", 165), ("west", 80)]
    assert "".join(f'"{region}","{total}"\n' for region, total in rows) in example_stack.README
