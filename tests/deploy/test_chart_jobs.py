"""The chart's Jobs and variables in pipelines: rollbacks, quotas, meshes, Argo CD, and zones by pod."""

import json
import os
import subprocess

import pytest

from deploy.schema import document_faults
from deploy.test_kubernetes import (
    GIVEN,
    TLS,
    container,
    hooks_of,
    is_for_rollback,
    is_preparation,
    only,
    render,
    rendered,
)

pytestmark = pytest.mark.engines

BUCKET = "--set=buckets[0].name=lake"


def jobs(*flags):
    documents = rendered(BUCKET, *flags)
    assert [fault for document in documents for fault in document_faults(document)] == []
    return [document for document in documents if document["kind"] == "Job"]


def pod_of(job):
    return job["spec"]["template"]


def run(command, folder, programs, **variables):
    """Runs a container's command, with shell scripts in the place of these programs."""
    for name, script in programs.items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    return subprocess.run(command, env={"PATH": f"{folder}:{os.environ['PATH']}", **variables}, capture_output=True,
                          text=True, timeout=60)


def test_a_rejection_fails_an_upgrade_but_not_a_rollback(tmp_path):
    rejecting = {"firn": 'case "$*" in status | *--help) ;; *) echo "rejected $*" >&2; exit 1 ;; esac'}
    results = {}
    for job in jobs():
        (step,) = pod_of(job)["spec"]["containers"]
        if "--members" in step.get("args", []):
            done = run([*step["command"], *step["args"]], tmp_path, rejecting, FIRN_ENDPOINT="http://firn")
            assert "rejected prepare" in done.stderr and "store-firn-3.*" in done.stderr
            assert "With Argo CD, set rollout.prepare=false" in done.stderr
            results[hooks_of(job)[0]] = done.returncode
    assert results == {"pre-upgrade": 1, "pre-rollback": 0}


def test_provisioning_does_not_fail_a_rollback(tmp_path):
    job = only(jobs(), "Job", lambda each: hooks_of(each) == ["post-rollback"])
    done = run(pod_of(job)["spec"]["containers"][0]["command"], tmp_path, {})  # The script is missing here.
    assert done.returncode == 0 and "the rollback continues" in done.stdout


def test_no_job_of_a_rollback_waits_for_a_secret():
    found = [job for job in jobs(*TLS, "--set=users[0].accessKey=spark,users[0].existingSecret=gone")
             if is_for_rollback(job)]
    sources = []
    for pod in (pod_of(job)["spec"] for job in found):
        sources += [each["valueFrom"]["secretKeyRef"] for each in pod["containers"][0]["env"] if "valueFrom" in each]
        sources += [each["secret"] for each in pod["volumes"] if "secret" in each]
    assert [source.get("optional") for source in sources] == [True] * 7


def test_the_first_hook_of_an_upgrade_has_a_deadline_and_the_drain_has_none():
    hooks = sorted((job for job in jobs() if is_preparation(job)),
                   key=lambda job: int(job["metadata"]["annotations"].get("helm.sh/hook-weight", 0)))
    assert [job["spec"].get("activeDeadlineSeconds") for job in hooks] == [600, None]
    pods = [pod_of(job) for job in hooks]
    for pod in pods:
        pod["spec"]["containers"][0].update(command=None, args=None)
    assert pods[0] == pods[1], "the second pod can start if the first can"


def test_every_job_takes_resources_labels_and_annotations():
    values = {"resources": {"limits": {"cpu": "2"}}, "labels": {"a": 1}, "annotations": {"b": "2"},
              "podLabels": {"c": True}, "podAnnotations": {"sidecar.istio.io/inject": True}}
    found = jobs(f"--set-json=jobs={json.dumps(values)}")
    assert len(found) == 6
    for job in found:
        pod = pod_of(job)
        assert pod["spec"]["containers"][0]["resources"] == values["resources"]
        assert (job["metadata"]["labels"]["a"], job["metadata"]["annotations"]["b"]) == ("1", "2")
        assert pod["metadata"]["labels"]["c"] == pod["metadata"]["annotations"]["sidecar.istio.io/inject"] == "true"


@pytest.mark.parametrize(("flags", "has_limit"), [([], False), (["--set=resources.limits.cpu=4000m"], True)])
def test_the_jobs_have_a_cpu_limit_if_the_nodes_have(flags, has_limit):
    assert {"cpu" in pod_of(job)["spec"]["containers"][0]["resources"]["limits"] for job in jobs(*flags)} == {has_limit}


@pytest.mark.parametrize(("mode", "waits"), [("distributed", True), ("standalone", False)])
def test_a_clusters_provisioning_waits_for_the_certificate(mode, waits):
    volumes = pod_of(only(jobs(*TLS, f"--set=mode={mode}"), "Job"))["spec"]["volumes"]
    assert [not each["secret"]["optional"] for each in volumes if "secret" in each] == [waits]


def test_the_hook_can_be_left_out():
    documents = rendered("--set=rollout.prepare=false")
    assert not any(is_for_rollback(each) or "pre-upgrade" in hooks_of(each) for each in documents)


def test_variables_come_from_secrets():
    documents = rendered("--set=envFrom[0].secretRef.name=vault,maintenance=true")
    offline = [each["spec"]["containers"][0] for each in documents if each["kind"] == "Pod"]
    sources = [each.get("envFrom") for each in (container(documents), *offline)]
    assert sources == [[{"secretRef": {"name": "vault"}}]] * 5


def test_each_pod_takes_its_zone_from_the_list(tmp_path):
    zones = [f"zone-{number % 3}" for number in range(12)]
    firnd = container(rendered("--set=replicas=12,extraArgs={--flag,a b}", f"--set-json=zones={json.dumps(zones)}"))
    printing = {"firn-entrypoint": 'printf "%s|" "$FIRN_ZONE" "$@"'}
    for number, zone in enumerate(zones):
        done = run([*firnd["command"], *firnd["args"]], tmp_path, printing, POD_NAME=f"store-firn-{number}")
        assert done.stdout == f"{zone}|--flag|a b|"
    assert "a zone for each of the 4 pods" in render(*GIVEN, "--set=zones={a,b,c}").stderr
    assert render(*GIVEN, "--set=zones={a,b,c,d;e}").returncode != 0
