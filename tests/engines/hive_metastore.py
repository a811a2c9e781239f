"""Hive's standalone metastore on the loopback interface, with Derby as its database."""

import pathlib
import socket
import subprocess
from collections.abc import Mapping

from engines import class_path, downloads, jars, jvm
from harness.server import free_port
from harness.table_admin import wait_for

# Later versions have no `get_table` call, which Spark's built-in client uses.
VERSION = "4.0.0"
# The distribution expects Hadoop to be installed.
HADOOP = ["org.apache.hadoop:hadoop-common:3.3.4", "org.apache.hadoop:hadoop-aws:3.3.4"]
HADOOP_WITHOUT_DEPENDENCIES = [f"org.apache.hadoop:hadoop-{module}:3.3.4"
                               for module in ("distcp", "hdfs", "hdfs-client", "mapreduce-client-core")]
PACKAGE = "org.apache.hadoop.hive.metastore"
SECONDS_MAX = 900


def install() -> pathlib.Path:
    home = downloads.CACHE / f"hive-metastore-{VERSION}"
    if not home.exists():
        [archive] = jars.fetch([f"org.apache.hive:hive-standalone-metastore-server:{VERSION}:tar.gz:bin"])
        with downloads.staged(home) as staging:
            subprocess.run(["tar", "--extract", "--file", archive, "--strip-components=1", "-C", staging], check=True)
    return home


class HiveMetastore:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.port = free_port()
        self.log_path = folder / "metastore.log"
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, settings: Mapping[str, str], xml: str) -> None:
        """Both `settings` and `xml` go into metastore-site.xml. Returns when the server accepts connections."""
        properties = {
            "metastore.thrift.bind.host": "127.0.0.1",
            "metastore.thrift.port": str(self.port),
            "javax.jdo.option.ConnectionURL": f"jdbc:derby:{self.folder}/derby;create=true",
            # The defaults of these two name classes of the full Hive distribution.
            "metastore.task.threads.always": f"{PACKAGE}.events.EventCleanerTask",
            "metastore.expression.proxy": f"{PACKAGE}.DefaultPartitionExpressionProxy",
            **settings,
        }
        elements = "".join(f"<property><name>{name}</name><value>{value}</value></property>"
                           for name, value in properties.items())
        (self.folder / "metastore-site.xml").write_text(f"<configuration>{elements}{xml}</configuration>")
        self.launch("tools.schematool.MetastoreSchemaTool", "-dbType", "derby", "-initSchema")
        assert self.process.wait(SECONDS_MAX) == 0, self.log_tail()
        self.launch("HiveMetaStore")
        wait_for(self.is_listening, SECONDS_MAX)

    def launch(self, main_class: str, *arguments: str) -> None:
        home = install()
        paths = [self.folder, home / "lib" / "*", *class_path.resolve(HADOOP), *jars.fetch(HADOOP_WITHOUT_DEPENDENCIES)]
        command = [downloads.java(17), *jvm.SHORT_RUN_FLAGS, "-Xmx1g", f"-Djava.io.tmpdir={self.folder}",
                   "-Dderby.system.durability=test", "-cp", ":".join(map(str, paths)), f"{PACKAGE}.{main_class}",
                   *arguments]
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                                            env=jvm.ENVIRONMENT | {"METASTORE_HOME": str(home),
                                                                   "METASTORE_CONF_DIR": str(self.folder)})

    def is_listening(self) -> bool:
        assert self.process is not None and self.process.poll() is None, self.log_tail()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def log_tail(self) -> str:
        return self.log_path.read_text(errors="replace")[-8000:]

    def stop(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
