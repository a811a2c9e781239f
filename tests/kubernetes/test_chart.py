"""deploy/helm/firn on a Kubernetes."""

import json

import pytest

from harness.kubernetes.installation import DEPLOY, REQUESTS

CHART = DEPLOY / "helm" / "firn"
# Nodes may share the one machine.
VALUES = {"existingSecret": "firn", "persistence": {"storageClass": "firn-local"}, "affinity": {"nodeAffinity": {}},
          "resources": {"requests": REQUESTS}}


@pytest.fixture(scope="module")
def release(installation, tmp_path_factory):
    values = tmp_path_factory.mktemp("chart") / "values.json"
    values.write_text(json.dumps(VALUES))
    installation.machine.helm("install", "firn", CHART, "--values", values)
    installation.await_rollout()
    yield installation
    installation.machine.helm("uninstall", "firn", "--wait")


def upgrade(release, *values):
    release.machine.helm("upgrade", "firn", CHART, "--reuse-values", *(f"--set={value}" for value in values))


def test_a_release_grows_from_four_nodes_to_six_while_clients_read_and_write(release, serve):
    clients = serve(release, "grown")
    upgrade(release, "replicas=6")
    release.await_rollout()
    assert [drive["state"] for drive in release.status()["drives"]] == ["in"] * 24
    clients.finish()


def test_a_release_that_is_maintained_has_pods_for_it_and_returns_with_its_data(release, serve):
    clients = serve(release, "maintained")
    clients.stop()
    upgrade(release, "maintenance=true")
    release.kubectl("wait", "--for=condition=Ready", "pod/firn-3-maintenance", "--timeout=120s")
    told = release.firn("metadata", "force-membership", "--drives", "/data{1...4}", pod="firn-3-maintenance")
    assert "Node 4: last log entry" in told
    upgrade(release, "maintenance=false")
    release.await_rollout()
    clients.check_all()
