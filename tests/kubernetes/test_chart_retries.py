"""A pipeline repeats `helm upgrade --install` with corrected values until the cluster forms. The tests run in order."""

import json

import pytest

from harness.kubernetes.chart import CHART, VALUES

PODS = ("get", "pods", "-l", "app.kubernetes.io/name=firn", "-o")


@pytest.fixture(scope="module")
def apply(installation):
    installation.kubectl("create", "quota", "claims", "--hard=persistentvolumeclaims=6")  # Enough for three pods.

    def run(*flags, **options):
        return installation.machine.helm("upgrade", "--install", "firn", CHART, "--values=-", *flags,
                                         input=json.dumps(VALUES), **options)

    yield run
    installation.machine.helm("uninstall", "firn", "--wait")
    installation.kubectl("delete", "quota", "claims")


def await_pods(installation, phases):
    installation.machine.wait_until(
        lambda: installation.kubectl(*PODS, "jsonpath={.items[*].status.phase}").split() == phases, 180)


def init_jobs(installation):
    return [name for name in installation.kubectl("get", "jobs", "-o", "name").split() if "firn-init" in name]


def test_the_cluster_forms_after_a_rejected_job_a_mistyped_image_and_too_many_replicas(installation, apply):
    assert "is invalid" in apply("--set=image.tag=mistyped,jobs.resources.requests.cpu=2,jobs.resources.limits.cpu=1",
                                 fails=True)
    await_pods(installation, ["Pending"] * 3)
    assert init_jobs(installation) == []
    assert "delete its claims" in apply("--set=persistence.storageClass=other", fails=True)

    apply()
    await_pods(installation, ["Running"] * 3)
    assert len(init_jobs(installation)) == 1

    apply("--set=replicas=3", "--wait", "--wait-for-jobs", "--timeout=5m")
    assert [drive["state"] for drive in installation.status()["drives"]] == ["in"] * 6


def test_a_cluster_that_has_formed_is_neither_restarted_nor_created_again(installation, apply):
    before = installation.kubectl(*PODS, "jsonpath={..metadata.uid}")
    installation.kubectl("delete", *init_jobs(installation))  # As a policy that cleans up finished Jobs does.
    apply("--set=replicas=3")
    assert (installation.kubectl(*PODS, "jsonpath={..metadata.uid}"), init_jobs(installation)) == (before, [])

    apply("--set=replicas=3,maintenance=true")
    installation.kubectl("wait", "--for=delete", "pod", "-l", "app.kubernetes.io/name=firn", "--timeout=180s")
    assert "firn-init" not in apply("--set=replicas=3", "--dry-run=server"), "the volumes may only be unmounted"
