"""Firn on the test Kubernetes. Manifests and chart are changed only where they need more machines or resources."""

import copy
import dataclasses
import json
import shutil
import subprocess
import types

import yaml

from harness.cluster import CLUSTER_KEY
from harness.server import ACCESS_KEY, REPOSITORY, SECRET_KEY
from harness.steady_clients import SteadyClients

DEPLOY = REPOSITORY / "deploy"
RELEASES = {"0.1.0": "29113470f482813ec3ce93726001994c745fe6a3", "0.2.0": "a82d9ab3ff747975fcd8e8997b5906e4bb5fe48d",
            "0.3.0": "2eb47fbbe0ae4314922f8660971284f0447c4339", "0.4.0": "fb85f86b3dbe0384d945b173f514b42b065f0e67"}
DISKS = 24  # Six nodes with four drives each.
REQUESTS = {"cpu": "100m", "memory": "256Mi"}


@dataclasses.dataclass(frozen=True)
class Service:
    """What clients are given."""

    endpoint: str
    access_key: str = ACCESS_KEY
    secret_key: str = SECRET_KEY
    number: int = 1


class Applications(SteadyClients):
    """Their requests go to the service, and are tried again by the SDK alone."""

    def __init__(self, service, bucket, seed, pause):
        super().__init__(types.SimpleNamespace(nodes=[service]), bucket, seed, pause=pause)
        self.service = service

    def check_all(self):
        self.check(self.service)

    def finish(self):
        """No request failed, after the SDK's own retries, and all that was acknowledged is there."""
        super().finish()
        self.check_all()

    def through(self, clients, rng, call):
        return call(self.client(clients, self.one_up(rng)))


def released_chart(version, folder):
    archive = subprocess.run(["git", "archive", f"{RELEASES[version]}:deploy/helm"], cwd=REPOSITORY,
                             capture_output=True, check=True).stdout
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    return folder / "firn"


def documents(name):
    return list(yaml.safe_load_all((DEPLOY / "kubernetes" / name).read_text()))


class Installation:
    """What docs/operations/deploying.md has an operator prepare: the seccomp profile, the secret, and local volumes."""

    def __init__(self, machine, machines=None):
        """`machines` names those among which the disks are divided."""
        self.machine, self.machines = machine, machines or [machine.name]
        self.kubectl = machine.kubectl
        self.drives = machine.folder / "drives"

    def __enter__(self):
        profiles = self.machine.folder / "var" / "lib" / "kubelet" / "seccomp"
        profiles.mkdir(exist_ok=True)
        shutil.copy(DEPLOY / "seccomp" / "firn.json", profiles)
        self.kubectl("create", "secret", "generic", "firn", f"--from-literal=rootUser={Service.access_key}",
                     f"--from-literal=rootPassword={Service.secret_key}", f"--from-literal=clusterKey={CLUSTER_KEY}")
        storage_class, disk = documents("local-volumes.yaml")
        volumes = [storage_class]
        for number in range(1, DISKS + 1):
            volume = copy.deepcopy(disk)
            owner = self.machines[number % len(self.machines)]
            volume["metadata"]["name"] = f"{owner}-disk{number}"
            volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"] = [owner]
            volume["spec"]["local"]["path"] = str(self.drives / f"disk{number}")
            (self.drives / f"disk{number}").mkdir(parents=True)
            volumes.append(volume)
        self.apply(volumes)
        return self

    def __exit__(self, *_):
        for kinds in ("statefulset,job,pod,service,pdb,networkpolicy", "pvc,secret", "pv"):
            self.kubectl("delete", kinds, "--all", "--timeout=120s")
        shutil.rmtree(self.drives)

    def apply(self, objects):
        self.kubectl("apply", "-f", "-", input=yaml.safe_dump_all(objects))

    def apply_manifest(self):
        objects = documents("firn.yaml")
        (stateful,) = [each for each in objects if each["kind"] == "StatefulSet"]
        pod = stateful["spec"]["template"]["spec"]
        del pod["affinity"]
        pod["containers"][0]["resources"]["requests"] = REQUESTS
        for claim in stateful["spec"]["volumeClaimTemplates"]:
            claim["spec"]["storageClassName"] = "firn-local"
        self.apply(objects)
        self.await_rollout()

    def await_rollout(self, seconds=600):
        self.kubectl("rollout", "status", "statefulset/firn", f"--timeout={seconds}s")

    def await_ready(self):
        """All pods that the StatefulSet wants."""
        self.kubectl("wait", "--for=jsonpath={.status.readyReplicas}=4", "statefulset/firn", "--timeout=120s")

    def firn(self, *words, pod="firn-0"):
        return self.kubectl("exec", pod, "--", "firn", *words)

    def status(self):
        return json.loads(self.firn("status", "--json"))

    def service(self):
        address = self.kubectl("get", "service", "firn", "-o", "jsonpath={.spec.clusterIP}")
        return Service(f"http://{address}:9000")
