"""The guide for Kubernetes, and the sections on Kubernetes of the other guides, on four machines."""

import base64
import dataclasses
import json

import pytest

from harness.guide import Guide
from harness.kubernetes.installation import DEPLOY, REQUESTS, Installation
from harness.operator_guide import BODIES, KUBERNETES, all_but
from harness.steady_clients import default_client


@pytest.fixture
def disks(machine):
    with machine.all_machines() as names, Installation(machine, names) as installation:
        machine.kubectl("delete", "secret", "firn")  # The guide creates its own.
        yield installation
        machine.helm("uninstall", "firn", "--wait", "--ignore-not-found")


def test_a_release_is_installed_upgraded_and_given_a_new_volume(machine, disks, tmp_path):
    (tmp_path / "deploy").symlink_to(DEPLOY)
    (tmp_path / "bin").mkdir()
    for name in ("helm", "kubectl"):
        (tmp_path / "bin" / name).symlink_to(machine.programs / "bin" / name)
    environment = {"KUBECONFIG": str(machine.kubeconfig)}

    with Guide("deploy-on-kubernetes", tmp_path, environment=environment) as guide:
        guide.replacements["registry.example.com/firn"] = "firn"
        guide.run("Create the secrets")
        # The pods share this machine's cores.
        (tmp_path / "values.yaml").write_text(
            guide.take("Install the chart", "yaml") + f"resources: {json.dumps({'requests': REQUESTS})}\n")
        guide.run("Install the chart")
        guide.run("Check that it worked", seconds=120)
        assert len(guide.run("Connect a client")) >= 8

    password = base64.b64decode(machine.kubectl("get", "secret", "firn", "-o", "jsonpath={.data.rootPassword}"))
    s3 = default_client(dataclasses.replace(disks.service(), access_key="admin", secret_key=password.decode()))
    for key, body in BODIES.items():
        s3.put_object(Bucket="lake", Key=key, Body=body)

    volume = ("get", "pvc", "data2-firn-1", "-o", "jsonpath={.spec.volumeName}")
    before = machine.kubectl(*volume)
    for page in ("upgrade", "replace-a-drive-or-node"):
        with Guide(page, tmp_path, environment=environment, elsewhere=all_but(page, [KUBERNETES])) as guide:
            guide.run(KUBERNETES)
    machine.wait_until(lambda: (machine.answers(*volume) or before) != before, 300)
    disks.await_ready()
    assert [drive["state"] for drive in disks.status()["drives"]] == ["in"] * 8
    assert {key: s3.get_object(Bucket="lake", Key=key)["Body"].read() for key in BODIES} == BODIES
