"""One pod on each of four machines, under a checked load and slow repair. The tests run in order."""

import concurrent.futures
import json

import pytest

from harness.kubernetes.chart import CHART, PAUSE_SECONDS, VALUES, upgrade
from harness.kubernetes.installation import Installation
from harness.kubernetes.programs import run
from harness.steady_clients import default_client


@pytest.fixture(scope="module")
def release(machine):
    with machine.all_machines() as names, Installation(machine, names) as installation:
        values = {name: value for name, value in VALUES.items() if name != "affinity"}
        machine.helm("install", "firn", CHART, "--values=-", input=json.dumps(values))
        installation.await_rollout()
        yield installation
        machine.helm("uninstall", "firn", "--wait")


def of_pods(release, field):
    pods = (f"firn-{ordinal}" for ordinal in range(4))
    return release.kubectl("get", "pod", *pods, "-o", f"jsonpath={{.items[*].{field}}}").split()


def test_each_machine_is_drained_as_soon_as_the_budget_allows(release, serve):
    def drain(name):
        release.kubectl("drain", name, "--timeout=600s")
        clients.wait_for_more(8)
        clients.check_all()
        release.kubectl("uncordon", name)

    clients, before = serve(release, "drained", PAUSE_SECONDS), of_pods(release, "metadata.uid")
    assert sorted(of_pods(release, "spec.nodeName")) == release.machines
    with concurrent.futures.ThreadPoolExecutor(2) as pool:  # The next drain is always waiting.
        list(pool.map(drain, release.machines))
    release.await_ready()
    assert not set(before) & set(of_pods(release, "metadata.uid"))
    clients.finish()


def test_a_cold_start_serves_without_the_first_pod(release, serve):
    s3, dead, body = default_client(release.service()), of_pods(release, "spec.nodeName")[0], bytes(range(256)) * 1000
    s3.create_bucket(Bucket="before")
    for key in "abcdefgh":
        s3.put_object(Bucket="before", Key=key, Body=body)
    upgrade(release, "maintenance=true")
    release.kubectl("wait", "--for=delete", *(f"pod/firn-{ordinal}" for ordinal in range(4)), "--timeout=120s")
    release.kubectl("cordon", dead)
    upgrade(release, "maintenance=false")
    release.kubectl("wait", "--for=jsonpath={.status.availableReplicas}=2", "statefulset/firn", "--timeout=180s")
    clients = serve(release, "cold", PAUSE_SECONDS)
    clients.wait_for_more(16)
    assert all(s3.get_object(Bucket="before", Key=key)["Body"].read() == body for key in "abcdefgh")
    assert of_pods(release, "status.phase") == ["Pending", "Running", "Running", "Running"]
    release.kubectl("uncordon", dead)
    release.await_ready()
    clients.finish()


def test_a_rollout_ends_although_a_drive_is_dead_for_good(release, serve, request):
    def drives_in():
        return [drive["state"] for drive in release.status()["drives"]].count("in")

    clients = serve(release, "degraded", PAUSE_SECONDS)
    volume = release.kubectl("get", "pvc/data2-firn-1", "-o", "jsonpath={.spec.volumeName}")
    disk = release.drives / volume.rpartition("-")[2]
    disk.rename(disk.with_suffix(".dead"))
    disk.mkdir()
    run(["chattr", "+i", disk])  # The bare mount point, as the manual prepares it.
    request.addfinalizer(lambda: run(["chattr", "-i", disk]))
    release.kubectl("delete", "pod", "firn-1")
    release.machine.wait_until(lambda: drives_in() == 7, 120)
    before = of_pods(release, "metadata.uid")
    release.kubectl("rollout", "restart", "statefulset/firn")
    release.await_rollout()
    assert not set(before) & set(of_pods(release, "metadata.uid"))
    assert drives_in() == 7
    clients.finish()
