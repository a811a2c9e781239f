"""The command line of Hadoop 3.4, whose s3a speaks by version 2 of AWS's SDK for Java: Spark 4 and later bring it along. Spark's
own tests here have s3a with version 1."""

import pytest

from engines import jvm
from harness import programs

pytestmark = pytest.mark.engines


@pytest.fixture(scope="module")
def class_path():
    from engines import jars
    assert programs.find_program("java") and programs.find_program("mvn"), "./dev test engines installs Java and Maven"
    return ":".join(str(path) for path in jars.fetch(jars.HADOOP))


@pytest.fixture
def hadoop(server, class_path, tmp_path):
    """Runs a command of `hadoop fs`; what it printed."""
    settings = {"fs.s3a.endpoint": server.endpoint, "fs.s3a.endpoint.region": "us-east-1", "fs.s3a.path.style.access": "true",
                "fs.s3a.connection.ssl.enabled": server.scheme == "https", "fs.s3a.access.key": server.access_key,
                "fs.s3a.secret.key": server.secret_key, "fs.s3a.multipart.size": "5M", "hadoop.tmp.dir": tmp_path / "tmp"}
    properties = (f"<property><name>{name}</name><value>{value}</value></property>" for name, value in settings.items())
    (tmp_path / "core-site.xml").write_text(f"<configuration>{''.join(properties)}</configuration>")
    program = [jvm.java(17), "-cp", f"{tmp_path}:{class_path}", "org.apache.hadoop.fs.FsShell"]
    return lambda *command: programs.run(server, [*program, *command], tmp_path)


def test_a_folder_is_uploaded_renamed_read_and_removed(hadoop, s3, bucket, tmp_path, rng):
    source, back = tmp_path / "source", tmp_path / "back"
    source.mkdir()
    contents = {"parts": rng.randbytes(12_000_000), "small": rng.randbytes(1_000), "empty": b""}
    for name, content in contents.items():
        (source / name).write_bytes(content)
    table = f"s3a://{bucket}/table"
    hadoop("-mkdir", table)
    hadoop("-put", source, f"{table}/day=1")
    assert "12000000" in hadoop("-ls", "-R", table)
    hadoop("-mv", f"{table}/day=1", f"{table}/day=2")
    hadoop("-get", f"{table}/day=2", back)
    assert {path.name: path.read_bytes() for path in back.iterdir()} == contents
    hadoop("-rm", "-r", "-skipTrash", table)
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0
