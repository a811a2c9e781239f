"""A single-node Trino server on the loopback interface. Tests create their catalogs by SQL."""

import contextlib
import shutil
import subprocess
import time

import requests

from engines import downloads, jars, jvm
from harness.server import free_port

VERSION = 476
JAVA_VERSION = 25
PLUGINS = ("iceberg", "delta-lake", "hive", "blackhole")
FILE_METASTORE = {
    "iceberg": {"iceberg.catalog.type": "TESTING_FILE_METASTORE"},
    "delta_lake": {"hive.metastore": "file"},
    "hive": {"hive.metastore": "file"},
}
START_SECONDS_MAX = 900
QUERY_SECONDS_MAX = 900

JVM_FLAGS = ["-Xms1g", "-Xmx3g", "-XX:ReservedCodeCacheSize=256m",
             "-XX:+ExitOnOutOfMemoryError", "-XX:+EnableDynamicAgentLoading", "-Djdk.attach.allowAttachSelf=true",
             "--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow", "-Dfile.encoding=UTF-8"]


def install():
    """Returns the directory of the unpacked server, which has only the plugins that the tests use."""
    home = downloads.CACHE / f"trino-{VERSION}-with-{len(PLUGINS)}-plugins"
    if not home.exists():
        [archive] = jars.fetch([f"io.trino:trino-server:{VERSION}:tar.gz"])
        with downloads.staged(home) as staging:
            # Plugins share jars by hard links, so the archive cannot be unpacked in part.
            subprocess.run(["tar", "--extract", "--file", archive, "--strip-components=1", "-C", staging], check=True)
            for plugin in (staging / "plugin").iterdir():
                if plugin.name not in PLUGINS:
                    shutil.rmtree(plugin)
    return home


def catalog_properties(connector, server, bucket):
    """Trino's native S3 file system, and a file metastore in `bucket`."""
    return FILE_METASTORE[connector] | {
        "hive.metastore.catalog.dir": f"s3://{bucket}/warehouse",
        "fs.native-s3.enabled": "true",
        "s3.endpoint": server.endpoint,
        "s3.region": "us-east-1",
        "s3.path-style-access": "true",
        "s3.aws-access-key": server.access_key,
        "s3.aws-secret-key": server.secret_key,
    }


class TrinoServer:
    """A benchmark should pass other `jvm_flags`: the default ones limit the JIT."""

    def __init__(self, folder, jvm_flags=jvm.SHORT_RUN_FLAGS):
        self.folder = folder
        self.jvm_flags = jvm_flags
        self.port = free_port()
        self.log_path = folder / "trino.log"
        self.process = None
        self.catalogs = []

    def start(self):
        """Returns when the server accepts queries."""
        downloads.install_python_packages()
        home = install()
        config = self.folder / "config.properties"
        config.write_text("".join(f"{name}={value}\n" for name, value in self.properties(home).items()))
        command = [jvm.java(JAVA_VERSION), *JVM_FLAGS, *self.jvm_flags, f"-Djava.io.tmpdir={self.folder}",
                   f"-Dconfig={config}", "-cp", home / "lib" / "*", "io.trino.server.TrinoServer"]
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                                            env={"AWS_EC2_METADATA_DISABLED": "true", "LANG": "C.UTF-8"})
        deadline = time.monotonic() + START_SECONDS_MAX
        while not self.is_ready():
            assert self.process.poll() is None, f"Trino exited with {self.process.returncode}:\n{self.log_tail()}"
            assert time.monotonic() < deadline, f"Trino did not start:\n{self.log_tail()}"
            time.sleep(0.5)

    @contextlib.contextmanager
    def running(self):
        try:
            self.start()
            yield self
        finally:
            self.kill()

    def properties(self, home):
        return {
            "node.environment": "test",
            "node.bind-ip": "127.0.0.1",
            "node.internal-address": "127.0.0.1",
            "http-server.http.port": self.port,
            "http-server.log.enabled": "false",
            "discovery.uri": f"http://127.0.0.1:{self.port}",
            "web-ui.enabled": "false",
            "plugin.dir": home / "plugin",
            "catalog.management": "dynamic",
            "catalog.store": "memory",
            "query.max-run-time": f"{QUERY_SECONDS_MAX}s",
        }

    def is_ready(self):
        try:
            response = requests.get(f"http://127.0.0.1:{self.port}/v1/info", timeout=30)
        except requests.RequestException:
            return False
        return response.ok and not response.json()["starting"]

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def cpu_seconds(self):
        return jvm.cpu_seconds(self.process.pid)

    def log_tail(self, lines=60):
        return "\n".join(self.log_path.read_text(errors="replace").splitlines()[-lines:])

    def query(self, sql, session=None):
        """Runs one statement to its end and returns its rows as tuples. `session` holds session properties."""
        import trino  # Installed by start().

        with trino.dbapi.connect(host="127.0.0.1", port=self.port, user="firn", session_properties=session,
                                 timezone="UTC", request_timeout=QUERY_SECONDS_MAX) as connection:
            return [tuple(row) for row in connection.cursor().execute(sql).fetchall()]

    def create_catalog(self, connector, server, bucket):
        """Returns the name of a new catalog that reaches `bucket` through `server`."""
        name = f"{connector}_{server.port}"
        self.add_catalog(name, connector, catalog_properties(connector, server, bucket))
        return name

    def attach(self, catalog):
        """Adds a RestCatalog under its name, until the server ends."""
        self.add_catalog(catalog.name, "iceberg", catalog.trino_properties())
        self.catalogs.pop()

    def add_catalog(self, name, connector, properties):
        assignments = ", ".join(f"\"{key}\" = '{value}'" for key, value in properties.items())
        self.query(f"create catalog {name} using {connector} with ({assignments})")
        self.catalogs.append(name)

    @contextlib.contextmanager
    def scope(self):
        """Drops the catalogs that the block adds. Each test has a scope."""
        before = len(self.catalogs)
        try:
            yield self
        finally:
            while len(self.catalogs) > before:
                self.query(f"drop catalog {self.catalogs.pop()}")
