"""Other Iceberg REST catalogs on the loopback interface, with their tables' files in a bucket of Firn."""

import abc
import pathlib
import subprocess
import time
from collections.abc import Sequence

import requests

from engines import class_path, jars, jvm
from engines.rest_catalog import REGION, RestCatalog
from harness.firn import Firn
from harness.server import FirnServer, free_port

NESSIE = "org.projectnessie.nessie:nessie-quarkus:0.99.0:jar:runner"
ICEBERG_VERSION = "1.11.0"
JDBC_LIBRARIES = (
    f"org.apache.iceberg:iceberg-core:{ICEBERG_VERSION}",
    f"org.apache.iceberg:iceberg-aws:{ICEBERG_VERSION}",
    f"org.apache.iceberg:iceberg-aws-bundle:{ICEBERG_VERSION}",
    "org.eclipse.jetty.ee10:jetty-ee10-servlet:12.1.12",
    "org.slf4j:slf4j-simple:2.0.17",
    "org.xerial:sqlite-jdbc:3.53.2.1",
)
# Has the REST fixture's servlet.
JDBC_FIXTURE = f"org.apache.iceberg:iceberg-core:{ICEBERG_VERSION}:jar:tests"
JAVA_VERSION = 25
START_SECONDS_MAX = 900


class CatalogServer(abc.ABC):
    """Needs no authentication. `bucket` must exist, and `catalog` describes the server to the engines."""

    KIND = ""
    PATH = ""

    def __init__(self, folder: pathlib.Path, storage: FirnServer, bucket: str,
                 jvm_flags: Sequence[str] = jvm.SHORT_RUN_FLAGS) -> None:
        self.folder, self.storage, self.bucket, self.jvm_flags = folder, storage, bucket, jvm_flags
        self.port = free_port()
        self.log_path = folder / f"{self.KIND}.log"
        self.process: subprocess.Popen[bytes] | None = None
        uri = f"http://127.0.0.1:{self.port}{self.PATH}"
        self.catalog = RestCatalog(f"{self.KIND}_{self.port}", uri, "warehouse", storage)

    @abc.abstractmethod
    def java_arguments(self) -> list[str]:
        """Downloads the server if it is not cached."""

    def start(self) -> None:
        """Returns when the server responds."""
        command = [str(jvm.java(JAVA_VERSION)), "-Xmx512m", *self.jvm_flags, f"-Djava.io.tmpdir={self.folder}",
                   *self.java_arguments()]
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                                            env=jvm.ENVIRONMENT)
        deadline = time.monotonic() + START_SECONDS_MAX
        while not self.is_ready():
            assert self.process.poll() is None, f"{self.KIND} exited with {self.process.returncode}:\n{self.log_tail()}"
            assert time.monotonic() < deadline, f"{self.KIND} did not start:\n{self.log_tail()}"
            time.sleep(0.5)

    def is_ready(self) -> bool:
        with requests.Session() as session:
            session.trust_env = False
            try:
                return bool(session.get(f"{self.catalog.uri}/v1/config", timeout=60).ok)
            except requests.RequestException:
                return False

    def add_to_firn(self) -> None:
        """Firn then knows its tables as `catalog.name`/NAMESPACE.TABLE."""
        Firn(self.storage).text("catalog", "add", self.catalog.name, "--url", self.catalog.uri,
                                "--warehouse", self.catalog.warehouse, "--timeout", 300)

    def cpu_seconds(self) -> float:
        assert self.process is not None
        return jvm.cpu_seconds(self.process.pid)

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def log_tail(self, lines: int = 60) -> str:
        return "\n".join(self.log_path.read_text(errors="replace").splitlines()[-lines:])


class NessieServer(CatalogServer):
    """Keeps its commits in memory."""

    KIND = "nessie"
    PATH = "/iceberg"

    def java_arguments(self) -> list[str]:
        s3 = "nessie.catalog.service.s3.default-options"
        settings = {
            "quarkus.http.host": "127.0.0.1",
            "quarkus.http.port": self.port,
            "quarkus.http.access-log.enabled": "false",
            "quarkus.management.host": "127.0.0.1",
            "quarkus.management.port": free_port(),
            "quarkus.otel.sdk.disabled": "true",
            "nessie.version.store.type": "IN_MEMORY",
            "nessie.server.authentication.enabled": "false",
            "nessie.catalog.default-warehouse": "warehouse",
            "nessie.catalog.warehouses.warehouse.location": f"s3://{self.bucket}/nessie",
            f"{s3}.endpoint": self.storage.endpoint,
            f"{s3}.path-style-access": "true",
            f"{s3}.region": REGION,
            f"{s3}.request-signing-enabled": "false",
            f"{s3}.access-key": "urn:nessie-secret:quarkus:firn.s3",
            "firn.s3.name": self.storage.access_key,
            "firn.s3.secret": self.storage.secret_key,
        }
        [runner] = jars.fetch([NESSIE])
        return [*(f"-D{name}={value}" for name, value in settings.items()), "-jar", str(runner)]


class JdbcServer(CatalogServer):
    """Iceberg's JDBC catalog on SQLite, behind Iceberg's REST fixture."""

    KIND = "jdbc"

    def java_arguments(self) -> list[str]:
        libraries = [*class_path.resolve(JDBC_LIBRARIES), *jars.fetch([JDBC_FIXTURE])]
        properties = self.catalog.java_properties() | {
            "uri": f"jdbc:sqlite:{self.folder}/catalog.db?synchronous=off",
            "warehouse": f"s3://{self.bucket}/jdbc",
            "jdbc.schema-version": "V1",
            "clients": "1",  # SQLite allows one writer.
        }
        launcher = pathlib.Path(__file__).with_name("JdbcRestServer.java")
        return ["--enable-native-access=ALL-UNNAMED", "-cp", ":".join(map(str, libraries)), str(launcher),
                str(self.port), *(f"{name}={value}" for name, value in properties.items())]
