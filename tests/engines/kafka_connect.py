"""A Kafka broker and a standalone Kafka Connect worker with one connector, on the loopback interface."""

import pathlib
import subprocess
from collections.abc import Mapping, Sequence

from engines import class_path, downloads, jvm
from engines.rest_catalog import RestCatalog
from harness.server import free_port

# The sink needs a class that Kafka 4.4 has moved.
KAFKA = ["org.apache.kafka:kafka_2.13:4.1.2", "org.apache.kafka:connect-runtime:4.1.2",
         "org.slf4j:slf4j-simple:1.7.36"]
# Maven Central has no distribution of the sink, only its libraries.
SINK = [
    *(f"org.apache.iceberg:iceberg-{module}:1.12.0"
      for module in ("kafka-connect", "parquet", "orc", "aws", "aws-bundle")),
    "org.apache.hadoop:hadoop-client-api:3.4.1",
    "org.apache.hadoop:hadoop-client-runtime:3.4.1",
]
TOPIC = "events"
CLUSTER_ID = "ZmlybmZpcm5maXJuZmlybg"


class KafkaConnect:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.address = f"127.0.0.1:{free_port()}"
        self.processes: list[subprocess.Popen[bytes]] = []

    def properties_file(self, name: str, properties: Mapping[str, object]) -> pathlib.Path:
        path = self.folder / f"{name}.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
        return path

    def java(self, name: str, *arguments: object) -> subprocess.Popen[bytes]:
        command = [jvm.java(17), *jvm.SHORT_RUN_FLAGS, "-Xmx1g", f"-Djava.io.tmpdir={self.folder}",
                   "-cp", ":".join(map(str, class_path.resolve(KAFKA))), *arguments]
        with open(self.folder / f"{name}.log", "wb") as log:
            return subprocess.Popen(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                    cwd=self.folder, env=jvm.ENVIRONMENT)

    def start_broker(self) -> None:
        controller = f"127.0.0.1:{free_port()}"
        settings = self.properties_file("broker", {
            "process.roles": "broker,controller",
            "node.id": 1,
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{controller}",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"1@{controller}",
            "log.dirs": self.folder / "topics",
            "broker.session.timeout.ms": 120_000,
            "group.initial.rebalance.delay.ms": 0,
            "offsets.topic.num.partitions": 1,
            "offsets.topic.replication.factor": 1,
            "transaction.state.log.num.partitions": 1,
            "transaction.state.log.replication.factor": 1,
            "transaction.state.log.min.isr": 1,
        })
        formatting = self.java("format", "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", settings)
        assert formatting.wait() == 0, self.log_tail()
        self.processes.append(self.java("broker", "kafka.Kafka", settings))

    def start_worker(self, artifacts: Sequence[str], connector: Mapping[str, object]) -> None:
        """Runs `connector`, whose plugin consists of the Maven `artifacts`."""
        plugin = self.folder / "plugins" / "connector"
        plugin.mkdir(parents=True)
        for jar in class_path.resolve(artifacts):
            (plugin / jar.name).symlink_to(jar)
        worker = self.properties_file("worker", {
            "bootstrap.servers": self.address,
            "listeners": f"http://127.0.0.1:{free_port()}",
            "key.converter": "org.apache.kafka.connect.storage.StringConverter",
            "value.converter": "org.apache.kafka.connect.json.JsonConverter",
            "value.converter.schemas.enable": "false",
            "offset.storage.file.filename": self.folder / "offsets",
            "offset.flush.interval.ms": 500,  # An idle task notices a commit request only this often.
            "plugin.discovery": "service_load",
            "plugin.path": plugin.parent,
        })
        self.processes.append(self.java("worker", "org.apache.kafka.connect.cli.ConnectStandalone", worker,
                                        self.properties_file("connector", connector)))

    def start_sink(self, catalog: RestCatalog, table: str) -> None:
        self.start_worker(SINK, {
            "name": "iceberg",
            "connector.class": "org.apache.iceberg.connect.IcebergSinkConnector",
            "topics": TOPIC,
            "iceberg.tables": f"db.{table}",
            "iceberg.tables.auto-create-enabled": "true",
            "iceberg.tables.evolve-schema-enabled": "true",
            "iceberg.control.commit.interval-ms": 2000,
            "iceberg.control.commit.timeout-ms": 5000,
            "iceberg.catalog.type": "rest",
        } | {f"iceberg.catalog.{key}": value for key, value in catalog.java_properties().items()})

    def produce(self, messages: Sequence[str]) -> None:
        """Waits for the broker, if it is still starting."""
        downloads.install_python_packages()
        from confluent_kafka import Producer

        errors = []
        producer = Producer({"bootstrap.servers": self.address, "enable.idempotence": True, "log_level": 0})
        for message in messages:
            producer.produce(TOPIC, message, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        assert errors == [None] * len(messages), self.log_tail()

    def has_topic(self, name: str) -> bool:
        """False while the broker is starting."""
        downloads.install_python_packages()
        from confluent_kafka import KafkaException, Producer

        try:
            return name in Producer({"bootstrap.servers": self.address, "log_level": 0}).list_topics(timeout=5).topics
        except KafkaException:
            return False

    def assert_running(self) -> None:
        assert all(process.poll() is None for process in self.processes), self.log_tail()
        assert "unrecoverable exception" not in (self.folder / "worker.log").read_text(), self.log_tail()

    def log_tail(self) -> str:
        return "\n".join(f"{log.name}: {log.read_text(errors='replace')[-4000:]}" for log in self.folder.glob("*.log"))

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
