"""Three nodes at the addresses that archived drives know. As for a SiteSet, only one exists at a time on a machine."""

import pytest

from harness.cluster import METADATA_OFFSET, SHARD_OFFSET, Cluster, Places
from harness.encryption import master_keys
from harness.firn import Firn
from upgrade.contents_0_3_0 import AUDIT
from upgrade.site_set import for_one_test, reserve_ports

NODES, FIRST_PORT = 3, 19_881
PORTS = [FIRST_PORT + offset + node for offset in (0, METADATA_OFFSET, SHARD_OFFSET) for node in range(NODES)]
FLAGS = ["--opaque-etags", "--sse-c-over-http", "--metrics-public", "--audit-table", AUDIT]
# No job may depend on the age of the archive.
ENVIRONMENT = {"FIRN_AUDIT_RETENTION": "0", "FIRN_PACK_AFTER": "0", "FIRN_TABLE_MAINTENANCE": "manual",
               "FIRN_TABLE_DELAY": "1s"}


class ArchivedCluster:
    """Nothing runs until `start`."""

    def __init__(self, root, flags=FLAGS):
        self.root, self.lock = root, reserve_ports("archived-cluster", PORTS)
        self.cluster = Cluster(root, NODES, flags=flags)
        self.cluster.places = Places(NODES, first=FIRST_PORT)
        self.cluster.nodes = [self.cluster.make_node(node.number, self.cluster.places) for node in self.cluster.nodes]
        self.servers = self.cluster.nodes
        self.configure(ENVIRONMENT | master_keys())

    def configure(self, variables):
        """Takes effect at each node's next start."""
        for node in self.servers:
            node.environment |= variables

    def start(self, binary, nodes=NODES):
        """Starts the first `nodes` nodes, and waits for their drives. All nodes get this program."""
        for node in self.servers:
            node.binary = binary
        for node in self.servers[:nodes]:
            node.launch()
        self.await_ready(nodes)

    def await_ready(self, nodes):
        for node in self.servers[:nodes]:
            node.await_ready()
        self.await_drives()

    def await_drives(self):
        """Until exactly the drives of the running nodes are in."""
        living = self.cluster.living()
        self.cluster.wait_until(lambda: self.cluster.drives_in() == sum(len(node.drives) for node in living), 90)

    def close(self):
        self.cluster.close()
        self.lock.close()


class NumberedCluster(ArchivedCluster):
    """The cluster assigns the node numbers, as on Kubernetes."""

    def __init__(self, root, is_new=False):
        super().__init__(root, ["--membership", "cluster"])
        self.is_new = is_new

    def await_ready(self, nodes):
        if self.is_new:
            self.cluster.wait_until(lambda: "run `firn init`" in self.servers[0].log_text(), 60)
            Firn(self.servers[0]).text("init")
        super().await_ready(nodes)

    def reverse_list(self):
        """From the next start on, nodes 1 and 3 have each other's position in --nodes."""
        for node in self.servers:
            at = node.flags.index("--nodes") + 1
            node.flags[at:at + 1] = [each.endpoint for each in reversed(self.servers)]


@pytest.fixture
def archived_cluster(request, tmp_path):
    yield from for_one_test(request, ArchivedCluster(tmp_path / "cluster"))
