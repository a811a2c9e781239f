"""Upgrades from released charts, and the checks that read the cluster. The pods are never scheduled."""

import json

import pytest

from harness.kubernetes.installation import DEPLOY, released_chart

CHART = DEPLOY / "helm" / "firn"
UNSCHEDULED = "--set=nodeSelector.machine=none"
INGRESS = "--set=ingress.enabled=true,ingress.hosts={s3.example.com}"
SECRETS = "--set=rootUser=admin,rootPassword=a-long-password,clusterKey=0123456789abcdef"
MASTER_KEY = "main:" + "A" * 43 + "="


@pytest.fixture
def cluster(machine):
    yield machine
    machine.helm("uninstall", "firn", "--ignore-not-found")
    machine.kubectl("delete", "pod,pvc,secret", "--all", "--timeout=120s")


def upgrade(cluster, *flags, **options):
    """Without the hook, whose pod would not be scheduled either."""
    return cluster.helm("upgrade", "firn", CHART, "--no-hooks", *flags, **options)


def get(cluster, kind):
    return json.loads(cluster.kubectl("get", kind, "firn", "-o", "json"))


def server_url(cluster):
    variables = get(cluster, "statefulset")["spec"]["template"]["spec"]["containers"][0]["env"]
    return {each["name"]: each.get("value") for each in variables}.get("FIRN_SERVER_URL")


@pytest.mark.parametrize("version", ["0.1.0", "0.2.0"])
def test_a_released_chart_upgrades_with_reused_and_with_repeated_values(cluster, version, tmp_path):
    values = (UNSCHEDULED, INGRESS, SECRETS)
    cluster.helm("install", "firn", released_chart(version, tmp_path), *values)
    secret, policy = get(cluster, "secret")["data"], get(cluster, "networkpolicy")["spec"]["egress"]

    assert "WARNING: The network policy restricts outgoing" in upgrade(cluster, "--reuse-values")
    assert get(cluster, "networkpolicy")["spec"]["egress"] == policy
    assert "WARNING" not in upgrade(cluster, *values)
    assert get(cluster, "networkpolicy")["spec"]["egress"] == [{}]
    assert get(cluster, "secret")["data"] == secret
    assert server_url(cluster) is None, "a load balancer may serve this host over HTTPS"

    upgrade(cluster, *values, "--set=ingress.hosts={new.example.com}")
    upgrade(cluster, "--reuse-values")
    assert server_url(cluster) == "http://new.example.com"


def test_an_installation_of_0_4_0_that_never_formed_is_replaced_also_through_kustomize(machine, tmp_path):
    def uid():
        return machine.kubectl("-n", "other", "get", "statefulset/firn", "-o", "jsonpath={.metadata.uid}")

    machine.helm("install", "firn", released_chart("0.4.0", tmp_path), "-n", "other", "--create-namespace", UNSCHEDULED)
    try:
        command = ("upgrade", "firn", CHART, "-n", "other", "--reuse-values", "--timeout=60s")
        planned = json.loads(machine.helm(*command, "--dry-run=server", "--output=json"))
        hooks = [hook["manifest"] for hook in planned["hooks"]]
        (tmp_path / "all.yaml").write_text("\n---\n".join([planned["manifest"], *hooks]))
        (tmp_path / "kustomization.yaml").write_text("resources: [all.yaml]")
        assert machine.kubectl("kustomize", tmp_path).count("kind: StatefulSet") == 2

        before = uid()
        machine.helm(*command)
        assert uid() != before
        assert "firn-init" in machine.kubectl("-n", "other", "get", "jobs")
    finally:
        machine.kubectl("delete", "namespace", "other", "--timeout=120s")


def test_a_value_that_a_released_chart_ignored_can_be_removed(cluster, tmp_path):
    cluster.helm("install", "firn", released_chart("0.2.0", tmp_path), UNSCHEDULED, SECRETS, "--set=replica=6")
    assert "'replica' not allowed" in upgrade(cluster, "--reuse-values", fails=True)
    values = json.loads(cluster.helm("get", "values", "firn", "--output=json"))
    del values["replica"]
    upgrade(cluster, "--values=-", input=json.dumps(values))


def test_secrets_that_the_values_omit_are_kept_and_never_replaced(cluster):
    cluster.helm("install", "firn", CHART, UNSCHEDULED, SECRETS, f"--set=masterKey={MASTER_KEY}")
    secret = get(cluster, "secret")["data"]
    upgrade(cluster, UNSCHEDULED)
    assert get(cluster, "secret")["data"] == secret

    cluster.kubectl("wait", "--for=create", "pvc/data1-firn-0", "--timeout=60s")
    cluster.kubectl("delete", "secret", "firn")
    assert "the Secret firn lacks this key" in upgrade(cluster, UNSCHEDULED, fails=True)
    cluster.helm("uninstall", "firn", "--wait")
    assert "the claim data1-firn-0 exists" in cluster.helm("install", "firn", CHART, UNSCHEDULED, fails=True)


def test_a_changed_volume_size_is_rejected_with_the_command_that_enlarges_a_claim(cluster):
    cluster.helm("install", "firn", CHART, UNSCHEDULED, SECRETS)
    upgrade(cluster, "--reuse-values", "--set=persistence.size=1024Gi", "--dry-run=server")
    said = upgrade(cluster, "--reuse-values", "--set=persistence.size=2Ti", fails=True)
    assert "Keep 1Ti" in said and "patch pvc data1-firn-0" in said
