"""deploy/kubernetes on a Kubernetes."""

import pytest

from harness.kubernetes.installation import REQUESTS, documents


@pytest.fixture(scope="module")
def firn(installation):
    installation.apply_manifest()
    return installation


def test_a_node_has_the_rights_that_its_manifest_leaves_it(firn):
    told = firn.kubectl("exec", "firn-0", "--", "cat", "/proc/1/status")
    status = dict(line.split(":", 1) for line in told.splitlines())
    assert status["Uid"].split() == ["10001"] * 4
    assert {status[name].strip() for name in ("CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb")} == {"0" * 16}
    assert (status["NoNewPrivs"].strip(), status["Seccomp"].strip()) == ("1", "2")
    assert "Read-only file system" in firn.kubectl("exec", "firn-0", "--", "sh", "-c", "(: >/x) 2>&1 || true")


def test_clients_notice_nothing_of_a_rolling_restart(firn, serve):
    clients = serve(firn, "restarted")
    firn.kubectl("rollout", "restart", "statefulset/firn")
    firn.await_rollout()
    clients.finish()


def test_a_machine_is_not_drained_while_a_node_is_away(firn, serve):
    clients = serve(firn, "drained")
    firn.kubectl("cordon", "machine-1")
    firn.kubectl("delete", "pod", "firn-2")  # Its successor finds no machine.
    drained = firn.kubectl("drain", "machine-1", "--timeout=10s", fails=True)
    assert "violate the pod's disruption budget" in drained
    firn.kubectl("uncordon", "machine-1")
    firn.await_ready()
    clients.finish()


def test_what_wants_firnd_stopped_is_done_in_pods_of_maintenance(firn, serve):
    """As docs/operations/administration.md has it. Afterwards one node has no metadata, and gets it from the others."""
    clients = serve(firn, "maintained")
    clients.stop()
    firn.kubectl("scale", "statefulset", "firn", "--replicas=0")
    firn.kubectl("wait", "--for=delete", "pod", "-l", "app.kubernetes.io/name=firn", "--timeout=120s")
    (pod,) = documents("maintenance-pod.yaml")
    pod["spec"]["containers"][0]["resources"]["requests"] = REQUESTS
    firn.apply([pod])
    firn.kubectl("wait", "--for=condition=Ready", "pod/firn-0-maintenance", "--timeout=60s")
    told = firn.firn("metadata", "force-membership", "--drives", "/data{1...4}", pod="firn-0-maintenance")
    assert "Node 1: last log entry" in told and "DRY RUN" in told
    firn.kubectl("exec", "firn-0-maintenance", "--", "sh", "-c",
                 "for drive in /data[0-9]*; do mv $drive/meta $drive/meta-before; done")
    firn.kubectl("delete", "pod", "-l", "app.kubernetes.io/name=firn-maintenance")
    firn.kubectl("scale", "statefulset", "firn", "--replicas=4")
    firn.await_ready()
    clients.check_all()


def test_a_stateful_set_that_was_deleted_finds_its_data_when_it_is_applied_again(firn, serve):
    clients = serve(firn, "deleted")
    clients.stop()
    firn.kubectl("delete", "statefulset", "firn")
    firn.kubectl("wait", "--for=delete", "pod", "-l", "app.kubernetes.io/name=firn", "--timeout=120s")
    firn.apply_manifest()
    clients.check_all()
