"""One release with TLS, as a pipeline installs and upgrades it: `helm upgrade --install`, with rollbacks by itself."""

import concurrent.futures
import json

import pytest

from harness.certificates import KEY, openssl
from harness.kubernetes.chart import CHART, VALUES
from harness.kubernetes.programs import run
from harness.kubernetes.rollout_rule import replacing_unavailable_pods

TLS = {"tls": {"enabled": True, "certSecret": "tls"}, "buckets": [{"name": "lake"}], "environment": {},
       "resources": VALUES["resources"] | {"limits": {"cpu": "2"}}}
CURL = ('curl -fsS --cacert /etc/firn/tls/ca.crt --aws-sigv4 aws:amz:us-east-1:s3 '
        '-H "x-amz-content-sha256: UNSIGNED-PAYLOAD" --user "$FIRN_ROOT_USER:$FIRN_ROOT_PASSWORD"')
OBJECT, CONTENT = "https://127.0.0.1:9000/lake/object", " ".join(map(str, range(60_000)))


@pytest.fixture(scope="module")
def apply(installation, tmp_path_factory):
    values = tmp_path_factory.mktemp("chart") / "values.json"
    values.write_text(json.dumps(VALUES | TLS))
    installation.kubectl("create", "quota", "cpu", "--hard=limits.cpu=20")

    def upgrade(*flags, **options):
        return installation.machine.helm("upgrade", "--install", "firn", CHART, "--values", values, *flags, **options)

    yield upgrade
    installation.machine.helm("uninstall", "firn", "--wait")
    installation.kubectl("delete", "quota", "cpu")


def issue_certificate(installation, folder):
    certificate, key = folder / "tls.crt", folder / "tls.key"
    openssl("req", "-x509", *KEY, "-days", "2", "-subj", "/CN=firn", "-keyout", key, "-out", certificate, "-addext",
            "subjectAltName=DNS:firn.default.svc.cluster.local,DNS:*.firn-nodes.default.svc.cluster.local,IP:127.0.0.1")
    installation.kubectl("create", "secret", "generic", "tls", f"--from-file={certificate}", f"--from-file={key}",
                         f"--from-file=ca.crt={certificate}")


def test_a_cluster_forms_after_a_rejection_with_a_cpu_quota_and_a_late_certificate(installation, apply, tmp_path):
    assert "Unsupported value" in apply("--set=tolerations[0].operator=Exist", fails=True)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        second_attempt = pool.submit(apply, "--timeout=10m")
        installation.machine.wait_until(lambda: installation.machine.answers("get", "job/firn-provision"), 300)
        issue_certificate(installation, tmp_path)
        second_attempt.result()
    installation.await_rollout()
    assert [drive["state"] for drive in installation.status()["drives"]] == ["in"] * 8
    assert "lake" in installation.firn("usage")


def test_an_upgrade_that_rolls_back_beside_a_dead_pod_leaves_the_release_open_to_its_repair(installation, apply):
    # An empty cluster can spare any node.
    installation.kubectl("exec", "-i", "firn-0", "--", "sh", "-c", f"{CURL} -X PUT --data-binary @- {OBJECT}",
                         input=CONTENT)
    installation.kubectl("set", "image", "pod/firn-1", "firnd=absent:1")
    installation.machine.wait_until(lambda: "lost" in [row["state"] for row in installation.status()["nodes"]], 180)
    change = "--set=podLabels.repaired=yes"
    assert "--no-hooks" in apply(change, "--rollback-on-failure", "--timeout=100s", fails=True)
    apply(change, "--no-hooks")
    installation.kubectl("delete", "pod", "firn-1")
    installation.await_rollout()
    assert [drive["state"] for drive in installation.status()["drives"]] == ["in"] * 8


def test_a_mistyped_image_fails_at_a_deadline_and_a_rollback_to_it_is_undone_as_the_manual_says(installation, apply):
    helm = installation.machine.helm
    good = json.loads(helm("status", "firn", "--output=json"))["version"]
    said = apply("--set=image.tag=mistyped,rollout.preflightSeconds=10", "--timeout=10m", fails=True)
    assert "firn-preflight" in said
    assert "DeadlineExceeded" in installation.kubectl("get", "job/firn-preflight", "-o", "jsonpath={..reason}")

    helm("rollback", "firn")
    helm("rollback", "firn", "--timeout=10s", fails=True)  # The previous revision is now the one that failed.
    assert "another operation" in apply(fails=True)
    helm("rollback", "firn", good, "--no-hooks")
    apply("--set=podLabels.repaired=yes")
    assert "mistyped" not in installation.kubectl("get", "statefulset/firn", "-o", "jsonpath={..image}")


def test_a_rollback_repairs_a_stalled_rollout_that_has_spread_as_on_kubernetes_1_37(installation, apply):
    machine = installation.machine

    def has_bad_flag(pod):
        return "--mistyped" in (machine.answers("get", "pod", pod, "-o", "jsonpath={..args}") or "")

    with replacing_unavailable_pods(machine) as replaced:
        apply("--set=podLabels.repaired=yes,extraArgs={--mistyped}")
        machine.wait_until(lambda: has_bad_flag("firn-3"), 180)
        assert replaced == []

        container = machine.kubectl("get", "pod", "firn-1", "-o", "jsonpath={..containerStatuses[0].containerID}")
        run(machine.command(machine.programs / "usr/bin/ctr", "--namespace=k8s.io", "tasks", "kill", "--signal=KILL",
                            container.removeprefix("containerd://")))
        machine.wait_until(lambda: "firn-1" in replaced, 120)

        machine.helm("rollback", "firn", "--timeout=10m")
        installation.await_rollout()
    assert not any(has_bad_flag(f"firn-{ordinal}") for ordinal in range(4))
    assert installation.kubectl("exec", "firn-0", "--", "sh", "-c", f"{CURL} {OBJECT}") == CONTENT
