"""A machine of a Kubernetes, in namespaces of its own: whatever it starts, mounts or listens on ends with it."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import time
import uuid

from harness.kubernetes import image, settings
from harness.kubernetes.programs import Failed, run
from harness.network import Network
from harness.network import run as run_here

CGROUPS = pathlib.Path("/sys/fs/cgroup")

# The first process of the namespaces. All others end with it, and it ends when the tests do, as its input ends then.
# A kubelet wants three settings of the kernel, which hold for the whole machine: it is shown that they are made.
FIRST = """
set -e
mount --make-rshared /
mount -t tmpfs none /run
for each in lib log; do mkdir -p "$0/var/$each"; mount --bind "$0/var/$each" "/var/$each"; done
for each in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
  name=${each%=*}; shown=/run/${name##*/}
  echo "${each#*=}" >"$shown"; mount --bind "$shown" "/proc/sys/$name"
done
echo 1 >/proc/sys/net/ipv4/ip_forward
echo ready
read -r || true
"""


class Node:
    """Up within `with`. Pods and services are reached from here. Logs are in `folder`, those of pods in its var/log.

    The first machine makes the network and runs the control plane. The others are given it as `control`.
    """

    def __init__(self, folder, programs, number=1, control=None):
        self.folder, self.programs, self.number, self.control = folder, programs, number, control
        self.name = f"machine-{number}"  # As in deploy/kubernetes/local-volumes.yaml.
        self.images = control.images if control else folder / "images.tar"
        self.kubeconfig = folder / "kubeconfig"
        self.undo = contextlib.ExitStack()
        self.outer = None

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        if self.outer:
            self.outer.kill()  # And with it all that was launched, for which the rest waits.
        self.undo.close()

    def start(self):
        self.network = self.control.network if self.control else self.make_network()
        self.address = self.network.address(self.number)
        settings.write(self.folder, self.programs, self.network, self.number, self.make_cgroup())
        self.begin_namespaces(self.network)
        if not self.control:
            image.save(self.images)
            self.undo.callback(self.images.unlink)
            self.start_control()
        self.start_machine()

    def make_network(self):
        network = Network(len(settings.PODS_BY_MACHINE))
        self.undo.callback(network.close)
        run_here("ip", "route", "add", settings.SERVICES, "via", network.address(1))
        for number, pods in settings.PODS_BY_MACHINE.items():
            route = ("ip", "route", "add", pods, "via", network.address(number))
            run_here(*route)
            for other in set(network.hosts) - {number}:
                network.inside(other, *route)
        return network

    @contextlib.contextmanager
    def all_machines(self):
        """Adds three machines for a while, and yields the names of all four."""
        with contextlib.ExitStack() as stack:
            names = [self.name]
            for number in self.network.hosts[1:]:
                added = Node(self.folder / f"machine-{number}", self.programs, number, self)
                stack.callback(shutil.rmtree, added.folder / "var/lib", ignore_errors=True)
                stack.callback(self.kubectl, "delete", "node", added.name, "--ignore-not-found")
                names.append(stack.enter_context(added).name)
            yield names

    def make_cgroup(self):
        name = f"firn-{uuid.uuid4().hex[:8]}"
        if (CGROUPS / "cgroup.controllers").exists():
            roots = {CGROUPS}
            for controller in (CGROUPS / "cgroup.controllers").read_text().split():
                (CGROUPS / "cgroup.subtree_control").write_text(f"+{controller}")
        else:  # Version 1 has a tree for each controller.
            roots = {each.resolve() for each in CGROUPS.iterdir()}
        for root in roots:
            (root / name).mkdir()
            self.undo.callback(remove_cgroup, root / name)
        return name

    def begin_namespaces(self, network):
        apart = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        self.outer = subprocess.Popen(network.command(self.number, [*apart, "bash", "-c", FIRST, self.folder]),
                                      text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.undo.enter_context(self.outer)
        assert self.outer.stdout.readline() == "ready\n", "no namespaces for a Kubernetes"
        self.first = pathlib.Path(f"/proc/{self.outer.pid}/task/{self.outer.pid}/children").read_text().strip()

    def command(self, *argv):
        """As it is run on the machine of this Kubernetes."""
        return ["nsenter", f"--target={self.first}", "--mount", "--pid", "--net", "--", *map(str, argv)]

    def launch(self, name, *argv):
        path = f"{self.programs}/bin:{self.programs}/usr/bin:{os.environ['PATH']}"
        with open(self.folder / f"{name}.log", "ab") as log:
            process = subprocess.Popen(self.command(name, *argv), stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                                       env=os.environ | {"PATH": path})
        self.undo.callback(process.wait)

    def start_control(self):
        key = self.folder / "accounts.key"
        run(["openssl", "genrsa", "-out", key, "2048"])
        self.launch("etcd", "--data-dir", self.folder / "etcd", "--unsafe-no-fsync")
        self.launch("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--bind-address={self.address}",
                    f"--service-cluster-ip-range={settings.SERVICES}", f"--cert-dir={self.folder / 'certificates'}",
                    f"--token-auth-file={self.folder / 'tokens'}", "--authorization-mode=RBAC",
                    "--kubelet-preferred-address-types=InternalIP",
                    "--service-account-issuer=https://kubernetes.default",
                    f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}")
        self.wait_until(lambda: self.answers("get", "--raw=/readyz"), 90)
        inside = (f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--bind-address=127.0.0.1")
        self.launch("kube-controller-manager", *inside, f"--service-account-private-key-file={key}")
        self.launch("kube-scheduler", *inside)
        self.launch("coredns", "-conf", self.folder / "Corefile")

    def start_machine(self):
        self.launch("containerd", "--config", self.folder / "containerd.toml")
        ctr = self.command(self.programs / "usr/bin/ctr", "--namespace=k8s.io")
        self.wait_until(lambda: subprocess.run([*ctr, "version"], capture_output=True).returncode == 0, 30)
        run([*ctr, "images", "import", self.images])
        self.launch("kubelet", "--config", self.folder / "kubelet.yaml", f"--kubeconfig={self.kubeconfig}",
                    f"--hostname-override={self.name}", f"--node-ip={self.address}")
        self.launch("kube-proxy", f"--kubeconfig={self.kubeconfig}", f"--cluster-cidr={settings.PODS}",
                    f"--hostname-override={self.name}", "--conntrack-max-per-core=0")
        self.wait_until(lambda: self.answers("wait", "--for=condition=Ready", f"node/{self.name}", "--timeout=60s"), 60)

    def wait_until(self, holds, seconds):
        deadline = time.monotonic() + seconds
        while not holds():
            assert time.monotonic() < deadline, f"not within {seconds} s; the logs are in {self.folder}"
            time.sleep(0.5)

    def answers(self, *argv):
        try:
            return self.kubectl(*argv)
        except Failed:
            return None

    def kubectl(self, *argv, **options):
        return run([self.programs / "bin/kubectl", f"--kubeconfig={self.kubeconfig}", *argv], **options)

    def helm(self, *argv, **options):
        return run([self.programs / "bin/helm", f"--kubeconfig={self.kubeconfig}", *argv], **options)


def remove_cgroup(group):
    """Once its processes have ended, which takes a moment after they were killed."""
    for folder, _, _ in os.walk(group, topdown=False):
        for _ in range(50):
            with contextlib.suppress(OSError):
                os.rmdir(folder)
                break
            time.sleep(0.1)
