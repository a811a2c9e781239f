"""Events reach a real Kafka broker."""

import json
import subprocess
import uuid

import pytest

from engines import class_path, downloads, jvm
from engines.kafka_connect import CLUSTER_ID, KAFKA, KafkaConnect
from harness.certificates import Authority
from harness.events import Writer, add_target, await_delivery, configure, eventually, first_deliveries, key_of, rule
from harness.events import target_status as status
from harness.firn import Firn
from harness.server import free_port

pytestmark = pytest.mark.engines

USER, PASSWORD = "firn", "kafka-password"
PARTITIONS = 3
# Kafka 4 rejects the SCRAM messages of librdkafka before 2.6.1.
KAFKA_3 = ["org.apache.kafka:kafka_2.13:3.9.1", "org.slf4j:slf4j-simple:1.7.36"]


class Broker(KafkaConnect):
    """Listens in plain text on `address`, and with TLS and SASL on `secure`."""

    def __init__(self, folder, artifacts):
        super().__init__(folder)
        self.class_path = ":".join(map(str, class_path.resolve(artifacts)))
        self.secure, controller = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
        self.authority = Authority(folder / "ca")
        (folder / "broker.pem").write_text("".join(file.read_text() for file in self.authority.issue("broker")))
        module = "org.apache.kafka.common.security"
        self.settings = self.properties_file("broker", {
            "process.roles": "broker,controller",
            "node.id": 1,
            "listeners": f"PLAINTEXT://{self.address},SASL_SSL://{self.secure},CONTROLLER://{controller}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"1@{controller}",
            "log.dirs": folder / "topics",
            "num.partitions": PARTITIONS,
            "offsets.topic.replication.factor": 1,
            "offsets.topic.num.partitions": 1,
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": folder / "broker.pem",
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
            "listener.name.sasl_ssl.plain.sasl.jaas.config":
                f'{module}.plain.PlainLoginModule required user_{USER}="{PASSWORD}";',
            "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": f"{module}.scram.ScramLoginModule required;",
        })
        formatting = self.java("format", "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", self.settings,
                               "--add-scram", f"SCRAM-SHA-512=[name={USER},password={PASSWORD}]")
        assert formatting.wait() == 0, self.log_tail()

    def java(self, name, *arguments):
        command = [downloads.java(17), *jvm.SHORT_RUN_FLAGS, "-Xmx512m", f"-Djava.io.tmpdir={self.folder}",
                   "-cp", self.class_path, *arguments]
        with open(self.folder / f"{name}.log", "wb") as log:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=jvm.ENVIRONMENT)

    def start(self):
        self.processes = [self.java("broker", "kafka.Kafka", self.settings)]

        def started():
            assert self.processes[0].poll() is None, self.log_tail()
            return "Kafka Server started" in (self.folder / "broker.log").read_text()

        eventually(started, 300)

    def records(self, topic):
        downloads.install_python_packages()
        from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

        consumer = Consumer({"bootstrap.servers": self.address, "group.id": uuid.uuid4().hex, "log_level": 0,
                             "enable.auto.commit": False, "enable.partition.eof": True})
        consumer.assign([TopicPartition(topic, number, OFFSET_BEGINNING) for number in range(PARTITIONS)])
        records, ended = [], set()
        while len(ended) < PARTITIONS:
            message = consumer.poll(120)
            if message.error():
                assert message.error().code() == KafkaError._PARTITION_EOF
                ended.add(message.partition())
                continue
            [record] = json.loads(message.value())["Records"]
            assert message.key().decode() == f"{record['s3']['bucket']['name']}/{key_of(record)}"
            records.append(record)
        consumer.close()
        return records


@pytest.fixture
def broker(request, tmp_path):
    made = Broker(tmp_path, getattr(request, "param", KAFKA))
    try:
        made.start()
        yield made
    finally:
        made.stop()


def test_a_broker_that_was_down_gets_every_event(broker, make_server, rng):
    server = make_server().start()
    s3, arn = server.client(), add_target(server, "bus", "--brokers", broker.address, "--topic", "outage")["arn"]
    writer = Writer(rng, ["one", "two"])
    for bucket in writer.buckets:
        s3.create_bucket(Bucket=bucket)
        configure(s3, bucket, rule(arn))
    writer.run(s3, 200)
    broker.stop()
    writer.run(s3, 200)
    eventually(lambda: "topic outage" in status(server, "bus")["last_error"])
    assert "failed the check" in Firn(server).refused("event-target", "check", "bus")
    assert server.stop() == 0
    server.start()
    writer.run(s3, 100)
    server.restart()
    broker.start()
    writer.run(s3, 100)
    await_delivery(server, "bus")
    assert first_deliveries(broker.records("outage")) == writer.expected
    assert server.stop() == 0


@pytest.mark.parametrize(("broker", "mechanism"), [(KAFKA, "plain"), (KAFKA_3, "scram-sha-512")], indirect=["broker"])
def test_tls_and_sasl(broker, make_server, rng, mechanism):
    server = make_server().start()
    flags = ["--brokers", broker.secure, "--topic", mechanism, "--tls", "--auth", mechanism]
    assert "certificate" in add_target(server, "bus", *flags, user=USER, secret=PASSWORD, code=1)["error"]
    flags += ["--target-ca-file", broker.authority.file]
    assert "uthentication" in add_target(server, "bus", *flags, user=USER, secret="wrong", code=1)["error"]
    s3, writer = server.client(), Writer(rng, ["lake"])
    s3.create_bucket(Bucket="lake")
    configure(s3, "lake", rule(add_target(server, "bus", *flags, user=USER, secret=PASSWORD)["arn"]))
    writer.run(s3, 20)
    await_delivery(server, "bus")
    assert first_deliveries(broker.records(mechanism)) == writer.expected
    assert PASSWORD not in server.log_text() + str(Firn(server).json("event-target", "list"))
