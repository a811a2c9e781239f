"""A cluster that the current chart creates: a second pool, and a wrong master key. The tests run in order."""

import base64
import json

import pytest

from harness.kubernetes.chart import CHART, PAUSE_SECONDS, VALUES, upgrade
from harness.steady_clients import default_client


def set_master_key(release, letter):
    key = "main:" + base64.b64encode(letter * 32).decode()
    release.kubectl("patch", "secret", "firn", "-p", json.dumps({"stringData": {"masterKey": key}}))


def install(release, name, values, folder):
    (folder / "values.json").write_text(json.dumps(VALUES | values))
    release.machine.helm("install", name, CHART, "--values", folder / "values.json", "--wait", "--timeout=10m")


def numbers(release):
    return {row["address"].split(".")[0]: row["node"] for row in release.status()["nodes"]}


@pytest.fixture(scope="module")
def release(installation, tmp_path_factory):
    set_master_key(installation, b"r")
    install(installation, "firn", {}, tmp_path_factory.mktemp("chart"))
    yield installation
    installation.machine.helm("uninstall", "firn", "big", "--ignore-not-found", "--wait")


def test_a_wrong_master_key_stops_the_rollout_at_one_pod(release, serve):
    clients, s3 = serve(release, "keyed", PAUSE_SECONDS), default_client(release.service())
    s3.create_bucket(Bucket="secrets")
    s3.put_object(Bucket="secrets", Key="key", Body=b"secret", ServerSideEncryption="AES256")
    set_master_key(release, b"w")
    release.kubectl("rollout", "restart", "statefulset/firn")

    def is_held():
        problems = release.status()["problems"]
        return any(each["code"] == "rollout_held" and "key_unusable" in each["message"] for each in problems)

    release.machine.wait_until(is_held, 180)
    clients.wait_for_more(8)
    assert release.kubectl("get", "statefulset/firn", "-o", "jsonpath={.status.updatedReplicas}") == "1"
    assert all(s3.get_object(Bucket="secrets", Key="key")["Body"].read() == b"secret" for _ in range(20))
    set_master_key(release, b"r")
    release.kubectl("delete", "pod", "firn-3")
    release.await_rollout()
    clients.finish()


def test_the_first_pool_grows_and_shrinks_beside_a_second(release, serve, tmp_path):
    clients = serve(release, "pooled", PAUSE_SECONDS)
    joins = {"releases": ["firn"], "nodes": ["http://firn-{0...3}.firn-nodes:9000"]}
    install(release, "big", {"replicas": 2, "joins": joins}, tmp_path)
    before = numbers(release)
    assert sorted(before.values()) == [1, 2, 3, 4, 5, 6]
    upgrade(release, "replicas=5")
    release.await_rollout()
    assert numbers(release) == before | {"firn-4": 7}
    upgrade(release, "replicas=4")
    assert numbers(release) == before
    clients.finish()
