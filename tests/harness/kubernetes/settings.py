"""What the programs of a Kubernetes are told."""

import ipaddress
import json

import yaml

from harness.kubernetes import image

# These subnets are in the range for network tests (RFC 2544), and harness/network.py does not use them.
PODS, SERVICES = "198.19.253.0/24", "198.19.254.0/24"
PODS_BY_MACHINE = dict(enumerate(map(str, ipaddress.ip_network(PODS).subnets(2)), 1))
TOKEN = "administrator"

CONTAINERD = """
version = 2
root = "/var/lib/containerd"
state = "/run/containerd"
[grpc]
  address = "/run/containerd/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{pause}"
  disable_apparmor = true
  restrict_oom_score_adj = true  # Root of a container may lower none.
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
      BinaryName = "{programs}/bin/runc"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "{programs}/lib/cni"
    conf_dir = "{folder}/cni"
"""

# As kubeadm has it: nothing about the cluster's own names is kept.
COREFILE = """
cluster.local:53 {{
  bind {address}
  errors
  kubernetes {{
    kubeconfig {folder}/kubeconfig
  }}
}}
.:53 {{
  bind {address}
  template ANY ANY {{
    rcode NXDOMAIN
  }}
}}
"""


def pod_network(subnet):
    addresses = {"type": "host-local", "ranges": [[{"subnet": subnet}]], "routes": [{"dst": "0.0.0.0/0"}]}
    return {"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": addresses}]}


def kubeconfig(address):
    server = {"server": f"https://{address}:6443", "insecure-skip-tls-verify": True}
    return {"apiVersion": "v1", "kind": "Config", "current-context": "here",
            "clusters": [{"name": "here", "cluster": server}], "users": [{"name": "here", "user": {"token": TOKEN}}],
            "contexts": [{"name": "here", "context": {"cluster": "here", "user": "here"}}]}


def kubelet(address, control, cgroup):
    return {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "address": address,
            "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"},
            "clusterDNS": [control], "clusterDomain": "cluster.local", "resolvConf": "",
            "cgroupDriver": "cgroupfs", "cgroupRoot": f"/{cgroup}", "failSwapOn": False,
            "evictionHard": {"nodefs.available": "1%"}, "imageGCHighThresholdPercent": 100}


def write(folder, programs, network, number, cgroup):
    address, control = network.address(number), network.address(1)
    files = {"tokens": f'{TOKEN},administrator,1,"system:masters"\n',
             "containerd.toml": CONTAINERD.format(pause=image.PAUSE, programs=programs, folder=folder),
             "Corefile": COREFILE.format(address=address, folder=folder),
             "cni/10-pods.conflist": json.dumps(pod_network(PODS_BY_MACHINE[number])),
             "kubeconfig": yaml.safe_dump(kubeconfig(control)),
             "kubelet.yaml": yaml.safe_dump(kubelet(address, control, cgroup))}
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
