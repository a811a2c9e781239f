"""Restarts and scaling with only helm and kubectl, under a checked load and slow repair. The tests run in order."""

import base64
import json
import shutil

import pytest

from harness.kubernetes.chart import CHART, PAUSE_SECONDS, VALUES, upgrade
from harness.kubernetes.installation import released_chart


@pytest.fixture(scope="module")
def release(installation, tmp_path_factory):
    folder = tmp_path_factory.mktemp("chart")
    (folder / "values.json").write_text(json.dumps(VALUES))
    installation.machine.helm("install", "firn", released_chart("0.3.0", folder), "--values", folder / "values.json")
    installation.await_rollout()
    yield installation
    installation.machine.helm("uninstall", "firn", "--wait")


def evict(release, pod):
    """As `kubectl drain` does. False while the disruption budget forbids it."""
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
    path = release.machine.folder / "eviction.json"
    path.write_text(json.dumps(eviction))
    return release.machine.answers("create", "--raw", f"/api/v1/namespaces/default/pods/{pod}/eviction", "-f", path)


def test_an_upgrade_from_the_chart_of_0_3_0_fails_no_request(release, serve):
    clients = serve(release, "upgraded", PAUSE_SECONDS)
    upgrade(release)
    release.kubectl("wait", "--for=jsonpath={.status.updatedReplicas}=1", "statefulset/firn", "--timeout=120s")
    assert not evict(release, "firn-0"), "a budget covers the pods of the earlier chart"
    release.await_rollout()
    assert "can be restarted" in release.kubectl("logs", "job/firn-prepare")
    assert release.kubectl("get", "pod/firn-0", "-o", "jsonpath={.spec.terminationGracePeriodSeconds}") == "600"
    clients.finish()


def test_a_broken_pod_is_repaired_as_the_manual_says(release):
    release.kubectl("set", "image", "pod/firn-1", "firnd=absent:1")
    release.kubectl("wait", "--for=condition=Ready=false", "pod/firn-1", "--timeout=120s")
    release.machine.wait_until(lambda: "lost" in str(release.status()["nodes"]), 120)
    release.machine.helm("upgrade", "firn", CHART, "--reuse-values", "--no-hooks", "--set=podLabels.repaired=yes")
    release.kubectl("delete", "pod", "firn-1")
    release.await_rollout(400)


def test_each_pod_gets_new_volumes_as_soon_as_the_budget_allows(release, serve):
    clients = serve(release, "replaced", PAUSE_SECONDS)
    clients.wait_for_more(8)
    for ordinal in range(4):
        pod = f"firn-{ordinal}"
        claims = [f"pvc/data{drive}-{pod}" for drive in (1, 2)]
        volumes = [release.kubectl("get", claim, "-o", "jsonpath={.spec.volumeName}") for claim in claims]
        before = release.kubectl("get", "pod", pod, "-o", "jsonpath={.metadata.uid}")
        release.kubectl("delete", *claims, "--wait=false")
        release.machine.wait_until(lambda pod=pod: evict(release, pod), 600)

        def has_new_volumes(pod=pod, before=before):
            shown = release.machine.answers("get", "pod", pod, "-o", "jsonpath={.metadata.uid} {.status.phase}")
            return shown and before not in shown and shown.endswith("Running")

        release.machine.wait_until(has_new_volumes, 300)
        for volume in volumes:
            shutil.rmtree(release.drives / volume.removeprefix("machine-1-"))
    release.await_rollout()
    clients.finish()


def test_replicas_go_to_six_four_and_six_without_a_restart(release, serve):
    def first_pods():
        return release.kubectl("get", "pod", "firn-0", "firn-1", "firn-2", "firn-3", "-o", "jsonpath={..uid}")

    clients, before = serve(release, "scaled", PAUSE_SECONDS), first_pods()
    upgrade(release, "replicas=6")
    release.await_rollout()
    upgrade(release, "replicas=4")
    assert "Node 5 was drained and retired" in release.kubectl("logs", "job/firn-prepare")
    release.kubectl("wait", "--for=delete", "pod/firn-4", "pod/firn-5", "--timeout=120s")
    assert [drive["state"] for drive in release.status()["drives"]] == ["in"] * 8
    upgrade(release, "replicas=6")
    release.await_rollout()
    assert [row["node"] for row in release.status()["nodes"]] == [1, 2, 3, 4, 7, 8]
    upgrade(release, "replicas=4")
    release.await_rollout()
    assert first_pods() == before
    clients.finish()


def test_the_cluster_key_changes_in_two_rollouts(release, serve):
    def restart_with(keys):
        release.kubectl("patch", "secret", "firn", "-p", json.dumps({"data": keys}))
        release.kubectl("rollout", "restart", "statefulset/firn")
        release.await_rollout(600)

    clients = serve(release, "rekeyed", PAUSE_SECONDS)
    old = release.kubectl("get", "secret", "firn", "-o", "jsonpath={.data.clusterKey}")
    restart_with({"clusterKey": base64.b64encode(b"another-cluster-key-2").decode(), "acceptedClusterKey": old})
    release.machine.wait_until(lambda: "nothing needs the second one" in str(release.status()["problems"]), 120)
    restart_with({"acceptedClusterKey": None})
    clients.finish()


def test_a_change_passes_with_a_credential_that_the_pods_do_not_have_yet_unless_it_removes_one(release):
    release.kubectl("patch", "secret", "firn", "-p", '{"stringData": {"rootPassword": "another-root-password"}}')
    upgrade(release)
    assert "The cluster was not checked" in release.kubectl("logs", "job/firn-prepare")
    upgrade(release, "replicas=3", fails=True)
    assert "cannot be drained" in release.kubectl("logs", "job/firn-prepare")
    assert release.kubectl("get", "statefulset/firn", "-o", "jsonpath={.spec.replicas}") == "4"
