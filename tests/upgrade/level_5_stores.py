"""The servers of contents_0_5_0.py, at the addresses that archived drives know."""

from harness.certificates import Authority
from harness.redis_server import Redis
from harness.restores import FAST_RECLAIM
from harness.server import FirnServer
from harness.sites import Site
from upgrade.archived_cluster import ArchivedCluster
from upgrade.site_set import DRIVES, ENVIRONMENT, reserve_ports

PORTS = {"vault": 19_875, "redis": 19_876, "east": 19_877, "west": 19_878}


class Level5Stores:
    """Three nodes, the vault with their bucket backup, their Redis, and two sites with TLS. None runs at first."""

    def __init__(self, root):
        self.root, self.lock = root, reserve_ports("level-5", PORTS.values())
        self.archived = ArchivedCluster(root, ["--metrics-public"])
        self.nodes = self.archived.servers
        self.nodes[0].with_metadata_drives()
        self.vault = self.make_server("vault", FAST_RECLAIM)
        self.redis = Redis(root / "redis")
        self.redis.address = f"127.0.0.1:{PORTS['redis']}"
        self.redis.flags = ["--port", PORTS["redis"], "--requirepass", "only-the-user-test-may-write"]
        authority = Authority(root / "ca")
        self.east, self.west = (self.make_site(name, authority) for name in ("east", "west"))
        self.servers = [*self.nodes, self.vault, self.east.server, self.west.server]

    def make_server(self, name, flags, **options):
        server = FirnServer(self.root / name, drives=[self.root / name / drive for drive in DRIVES], flags=flags,
                            environment=ENVIRONMENT, **options)
        server.port = PORTS[name]
        return server

    def make_site(self, name, authority):
        """It trusts `authority` as the system's CA, so that the drives store no certificate that could expire."""
        certificate, key = map(str, authority.issue(name))
        server = self.make_server(name, ["--tls-cert", certificate, "--tls-key", key], scheme="https",
                                  ca_file=authority.file)
        server.environment = ENVIRONMENT | {"SSL_CERT_FILE": str(authority.file)}
        return Site(name, server)

    def start_cluster(self, binary):
        self.vault.start()
        self.archived.start(binary)

    def start_sites(self):
        self.east.server.start()
        self.west.server.start()

    def start(self, binary):
        self.start_cluster(binary)
        self.start_sites()

    def close(self):
        for server in (*self.servers, self.redis):
            server.kill()
        self.archived.close()
        self.lock.close()
