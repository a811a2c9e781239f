"""SeaTunnel runs the job of docs/pipelines/seatunnel-and-alluxio.md. The harness reads its results."""

import json

import pytest

from engines import class_path, downloads, jars, jvm, programs
from engines.pipeline_page import isolated_page
from engines.pipelines import READ_ONLY, assert_confined, by_id, notes, parquet_records, store_objects, stored_objects
from harness.catalog import Rest
from harness.table_reader import TableReader

pytestmark = pytest.mark.engines

VERSION = "2.3.8"
PLUGINS = {"seatunnel.source.S3File": "connector-file-s3", "seatunnel.sink.S3File": "connector-file-s3",
           "seatunnel.sink.Iceberg": "connector-iceberg"}
LIBRARIES = [f"org.apache.seatunnel:seatunnel-hadoop3-3.1.4-uber:{VERSION}:jar:optional",
             "org.apache.hadoop:hadoop-aws:3.1.4", "com.amazonaws:aws-java-sdk-bundle:1.11.271",
             "javax.xml.bind:jaxb-api:2.3.1"]


def install(home):
    """Lays out the jars as the distribution does, which Maven does not have. Returns the client's command."""
    jvm.write_properties(home / "connectors" / "plugin-mapping.properties", PLUGINS)
    for jar in jars.fetch([f"org.apache.seatunnel:{name}:{VERSION}" for name in set(PLUGINS.values())]):
        (home / "connectors" / jar.name).symlink_to(jar)
    storage = {"type": "hdfs", "plugin-config": {"namespace": f"{home}/checkpoints/", "fs.defaultFS": "file:///"}}
    engine = {"checkpoint": {"interval": 300_000, "timeout": 600_000, "storage": storage}}
    (home / "seatunnel.yaml").write_text(json.dumps({"seatunnel": {"engine": engine}}))
    paths = [*jars.fetch(LIBRARIES), *class_path.resolve([f"org.apache.seatunnel:seatunnel-starter:{VERSION}"])]
    return [*jvm.command(downloads.java(17), home, paths), f"-DSEATUNNEL_HOME={home}",
            f"-Dseatunnel.config={home}/seatunnel.yaml",
            *jvm.opens("java.lang", "java.net", "java.nio", "java.util", "sun.nio.ch"),
            "-Dhazelcast.phone.home.enabled=false", "org.apache.seatunnel.core.starter.seatunnel.SeaTunnelClient"]


def test_seatunnel_copies_json_to_parquet_and_iceberg(tmp_path):
    seatunnel, expected = install(tmp_path), notes(range(6000))
    with isolated_page("seatunnel-and-alluxio", tmp_path) as page:
        page.create_keys()
        server, user = page.server, page.user("seatunnel")
        Rest(server, "lake").create_namespace("db")
        store_objects(server, "lake", {"db/": b"", "exports/": b""})
        store_objects(server, "lake", {f"incoming/{part}.json": "\n".join(map(json.dumps, expected[part::3])).encode()
                                       for part in range(3)})
        (tmp_path / "job.conf").write_text(page.block("SeaTunnel", "hocon"))

        programs.run([*seatunnel, "--config", "job.conf", "--master", "local"], tmp_path, {})

        assert by_id(parquet_records(*stored_objects(server, "lake", "exports/orders/").values())) == expected
        assert stored_objects(server, "lake", "exports/tmp/") == {}
        assert by_id(TableReader(server, "lake", "orders").rows()) == expected
        assert_confined(user, "s3://lake/incoming/", READ_ONLY)
        assert_confined(user, "s3://lake/exports/")
        assert_confined(user, "s3://lake/db/")
        assert Rest(server, "lake", user).send("POST", "namespaces", {"namespace": ["other"]}).status_code == 403
