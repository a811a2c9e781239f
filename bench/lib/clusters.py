"""The same servers as clusters: several processes on this machine, two drives each, measured together.

All clients speak to the first node. CPU, memory and device figures are those of all nodes.
"""

import itertools
import os
import shlex

from . import servers

DRIVES_EACH = 2
# In a container MinIO rejects nodes on 127.0.0.1. bench/README.md shows how to use another local address.
HOST = os.environ.get("BENCH_NODE_HOST", "127.0.0.1")
# A node has ports 100 and 200 above that of S3, and a cluster consecutive ones: so many are its own.
_bases = itertools.cycle(range(17000, 19000, 300))


class Nodes:
    """Mixed into a server before its class: `node_arguments` in place of `arguments`."""

    def __init__(self, name, binary, setup, *rest):
        super().__init__(name, binary, setup, *rest)
        self.nodes = setup.nodes
        self.base = next(_bases)
        self.address = self.address_of(0)
        self.scheme = "https" if self.tls else "http"

    def address_of(self, node):
        return f"{HOST}:{self.base + node}"

    def drives_of(self, node):
        return [str(path) for path in self.drives.paths[node * DRIVES_EACH:(node + 1) * DRIVES_EACH]]

    def command(self, uncached):
        """One shell is the parent of all, so that they are found as one tree, and ends with the last of them."""
        lines = [shlex.join([str(self.binary), *self.node_arguments(node, uncached), *self.flags]) + " &"
                 for node in range(self.nodes)]
        return ["sh", "-c", "\n".join(["trap : TERM", *lines, "until wait; do :; done"])]

    def signal(self, number):
        os.killpg(self.pid, number)


class FirndNodes(Nodes, servers.Firnd):
    """Four or more form a cluster by themselves."""

    def node_arguments(self, node, uncached):
        line = ["--nodes", f"{self.scheme}://{HOST}:{{{self.base}...{self.base + self.nodes - 1}}}",
                "--listen", self.address_of(node), "--drives", *self.drives_of(node), *self.tls_arguments()]
        if self.tls:
            line += ["--peer-tls-ca", str(self._setup.certificate.chain)]
        return line + (self.uncached if uncached else [])

    def environment(self):
        return {**super().environment(), "FIRN_CLUSTER_KEY": self.root_key[1]}


class MinioNodes(Nodes, servers.Minio):
    """One erasure set over all drives, with two parity shards: on eight drives 6+2, which takes fewer bytes than 4+2."""

    def node_arguments(self, node, _uncached):
        everything = [f"{self.scheme}://{self.address_of(other)}{path}"
                      for other in range(self.nodes) for path in self.drives_of(other)]
        return ["server", "--quiet", "--address", self.address_of(node),
                "--console-address", f"127.0.0.1:{self.base + 100 + node}", *self.tls_arguments(), *everything]
