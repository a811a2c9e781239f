"""Several firnd processes on this machine that form one cluster."""

import pathlib
import shutil
import signal
import time

from harness.certificates import EXTENSIONS
from harness.long_link import LongLink
from harness.network import Network, Unavailable
from harness.server import ACCESS_KEY, SECRET_KEY, DidNotStart, FirnServer, free_port

CLUSTER_KEY = "firn-test-cluster-key"
# Below each other: S3's ports, then metadata's, then those of shards.
METADATA_OFFSET, SHARD_OFFSET = 20, 40


WHY_NOT_WHOLE = ("objects_below_full_redundancy", "why_unknown", "repair", "growth", "problems")


def free_ports(count):
    """The first of so many neighbouring ports that are free, and free at the offsets too."""
    return free_port([offset + i for offset in (0, METADATA_OFFSET, SHARD_OFFSET) for i in range(count)])


class Places:
    """Where the nodes listen: on this machine's own address, one port after another."""

    def __init__(self, nodes, room=None, first=None):
        self.first = first or free_ports(room or nodes)
        self.list = f"http://127.0.0.1:{{{self.first}...{self.first + nodes - 1}}}"
        self.flags = ["--metadata-port-offset", str(METADATA_OFFSET), "--shard-port-offset", str(SHARD_OFFSET)]

    def with_nodes(self, nodes):
        return Places(nodes, first=self.first)

    def of(self, number):
        return "127.0.0.1", self.first + number - 1

    def command(self, _, argv):
        return argv


class DistantPlaces(Places):
    """Each node listens on a loopback address of its own, and the list names relays that lead there."""

    def with_nodes(self, nodes):
        return DistantPlaces(nodes, first=self.first)

    def of(self, number):
        return f"127.0.0.{number + 1}", self.first + number - 1

    def command(self, number, argv):
        return [*argv, "--node-id", str(number)]

    def routes(self, nodes):
        places = map(self.of, range(1, nodes + 1))
        return [(port + offset, (host, port + offset)) for host, port in places
                for offset in (0, METADATA_OFFSET, SHARD_OFFSET)]


class NetworkPlaces:
    """The same in a network: an address for each node, and the ports that operators have."""

    flags = []

    def __init__(self, network, nodes):
        self.network = network
        self.list = f"http://{network.subnet}.{{1...{nodes}}}:9000"

    def with_nodes(self, nodes):
        return NetworkPlaces(self.network, nodes)

    def of(self, number):
        return self.network.address(number), 9000

    def command(self, number, argv):
        return self.network.command(number, argv)


class Node(FirnServer):
    """One process of a cluster; `number` counts from 1."""

    def __init__(self, root, number, places, drives, flags=(), authority=None):
        paths = drives if isinstance(drives, list) else [pathlib.Path(root) / f"drive{i}" for i in range(1, drives + 1)]
        super().__init__(root, drives=paths, environment={"FIRN_CLUSTER_KEY": CLUSTER_KEY},
                         scheme="https" if authority else "http", ca_file=authority and authority.file,
                         flags=["--nodes", places.list, *places.flags, *flags])
        self.number, self.places = number, places
        self.host, self.port = places.of(number)
        self.file_systems = []  # Those of its drives, where a test may make them fail.
        self.frozen = False
        self.clock_offset = 0  # Seconds ahead of everybody else's.
        self.clock_jumps = False
        if authority:
            self.flags += tls_flags(authority, f"node-{number}", self.host)

    def command(self):
        return self.places.command(self.number, super().command())

    def full_environment(self):
        return super().full_environment() | ({} if self.has_right_clock() else clock_of(self.clock_file()))

    def clock_file(self):
        return self.root / "clock"

    def set_clock(self, seconds):
        """From its next launch on; at once where it was launched with a clock that jumps."""
        self.root.mkdir(parents=True, exist_ok=True)
        self.clock_file().write_text(f"{seconds:+d}s")
        self.clock_offset = seconds

    def has_right_clock(self):
        return not self.clock_offset and not self.clock_jumps

    def freeze(self):
        """Not a word until `thaw`, and yet its connections stand."""
        self.process.send_signal(signal.SIGSTOP)
        self.frozen = True

    def thaw(self):
        if self.frozen and self.is_running():
            self.process.send_signal(signal.SIGCONT)
        self.frozen = False

    def kill(self):
        super().kill()
        self.frozen = False


def tls_flags(authority, name, host="127.0.0.1"):
    """A node with a certificate of its own, which S3 clients and other nodes are shown."""
    certificate, key = authority.issue(name, EXTENSIONS.replace("\n", f",IP:{host}\n", 1))
    return ["--tls-cert", str(certificate), "--tls-key", str(key), "--peer-tls-ca", str(authority.file)]


def clock_of(file):
    """Environment of a process whose wall clock goes by a file; time that is measured passes as everywhere."""
    library = next(iter(sorted(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))), None)
    if library is None:
        raise Unavailable("no libfaketime in /usr/lib")
    return {"LD_PRELOAD": str(library), "FAKETIME_TIMESTAMP_FILE": str(file), "FAKETIME_CACHE_DURATION": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_DONT_RESET": "1"}


class Cluster:
    """Nodes with two drives each by default. All are told the same; each finds itself by the address it listens on.

    `network`: each in a namespace of its own. `drives`: how many each has, or one list of directories for each. `room`:
    it may grow to so many nodes. `authority`: of certificates, with which they speak TLS to clients and to each other.
    `rtt_ms`: the round trip between any two nodes, through `link`. Tests reach each node without delay.
    """

    def __init__(self, root, nodes=4, drives=2, flags=(), network=False, room=None, authority=None, rtt_ms=None):
        self.root, self.flags, self.drives_each, self.authority = pathlib.Path(root), flags, drives, authority
        self.network = Network(room or nodes) if network else None
        self.link = None
        if rtt_ms is None:
            self.places = NetworkPlaces(self.network, nodes) if network else Places(nodes, room)
        else:
            assert not network, "relays work only on loopback"
            self.places = DistantPlaces(nodes, room)
            self.link = LongLink(self.places.routes(room or nodes), rtt_ms)
        self.nodes = [self.make_node(number, self.places) for number in range(1, nodes + 1)]
        self.access_key, self.secret_key = ACCESS_KEY, SECRET_KEY

    def make_node(self, number, places):
        drives = self.drives_each[number - 1] if isinstance(self.drives_each, list) else self.drives_each
        return Node(self.root / f"node{number}", number, places, drives, self.flags, self.authority)

    def add_node(self):
        """One more, with the list that is longer by it. The others keep theirs."""
        number = self.nodes[-1].number + 1
        node = self.make_node(number, self.places.with_nodes(number))
        self.nodes.append(node)
        node.launch()
        return node

    def let_go(self, node):
        """It was retired: its process has ended, and its drives are deleted."""
        self.nodes = [each for each in self.nodes if each is not node]
        shutil.rmtree(node.root)

    def start(self, seconds=60):
        """All at once; returns when every node answers S3 clients and every drive is in."""
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            node.await_ready(seconds)
        self.wait_until(lambda: self.drives_in() == sum(len(node.drives) for node in self.nodes), seconds)
        return self

    def living(self):
        return [node for node in self.nodes if node.is_running() and not node.frozen]

    def drives_in(self):
        return sum(drive["state"] == "in" for drive in self.living()[0].status()["drives"])

    def leader(self):
        """The node that leads the metadata, as the others see it; waits until there is one."""
        found = []

        def look():
            lead = [row["node"] for node in self.living() for row in node.status()["nodes"] if row["leads"]]
            found[:] = [node for number in lead for node in self.nodes if node.number == number and node.is_running()]
            return bool(found)

        self.wait_until(look, 30)
        return found[0]

    def voters(self):
        """The numbers of the nodes that vote on metadata."""
        return [row["node"] for row in self.leader().status()["nodes"] if row["votes"]]

    def wait_until_whole(self, seconds=60):
        """Until all drives are in and no object is short of a shard."""
        count = sum(len(node.drives) for node in self.nodes)
        try:
            self.wait_until(lambda: self.drives_in() == count and self.living()[0].below_full_redundancy() == 0, seconds)
        except DidNotStart as failure:
            for node in self.living():
                status = node.status()
                failure.add_note(f"node {node.number}: { {name: status.get(name) for name in WHY_NOT_WHOLE} }")
            raise

    def wait_until(self, holds, seconds):
        deadline = time.monotonic() + seconds
        while True:
            try:
                if holds():
                    return
            except (AssertionError, OSError) as failure:  # A node that is busy with an election answers 503.
                if time.monotonic() > deadline:
                    raise failure
            if time.monotonic() > deadline:
                tails = "\n".join(f"node {node.number}:\n{node.log_tail(15)}" for node in self.nodes)
                raise DidNotStart(f"the cluster did not get there within {seconds} s\n{tails}")
            time.sleep(0.1)

    def stop(self):
        """All at once; their exit codes."""
        for node in self.nodes:
            node.ask_to_stop()
        return [node.stop() for node in self.nodes]

    def kill(self):
        for node in self.nodes:
            node.kill()

    def close(self):
        """Ends all that the cluster has on this machine but files."""
        self.kill()
        if self.link:
            self.link.close()
            self.link = None
        if self.network:
            self.network.close()
