"""Two sites, a tier and a webhook at the addresses that archived drives know.

The drives store these addresses and connect to them at once, and a tier's URL cannot be changed. So the ports are
fixed, below those that other tests choose from, and only one SiteSet exists at a time on a machine.
"""

import errno
import pathlib
import shutil
import socket

import pytest

from harness.encryption import master_keys
from harness.events import Webhook
from harness.releases import MatchingFirn
from harness.server import FirnServer
from harness.sites import Site, eventually

PORTS = {"east": 19_871, "west": 19_872, "tier": 19_873, "webhook": 19_874}
DRIVES = ["drive1", "drive2", "drive3"]
WEBHOOK_TOKEN = "test-webhook-token"
# No job may depend on the age of the archive. On drives that are over a day old, lifecycle first pauses for a 24th of
# its day: here for 2 s.
ENVIRONMENT = {"FIRN_ERASURE": "2+1", "FIRN_PACK_AFTER": "0", "FIRN_TABLE_MAINTENANCE": "manual",
               "FIRN_LIFECYCLE_DAY": "48s"}


def reserve_ports(name, ports):
    """Waits for other processes. Returns the lock: an abstract socket, which has the scope of the ports."""
    lock = socket.socket(socket.AF_UNIX)

    def acquired():
        try:
            lock.bind(f"\0firn-test-{name}")
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            return False
        return True

    eventually(acquired, 900, lambda: "another test keeps the ports")
    try:
        for port in ports:  # Fails before a server could connect to an unrelated program.
            socket.create_server(("127.0.0.1", port)).close()
    except OSError:
        lock.close()
        raise
    return lock


class SiteSet:
    """East is the home and the writer. It has the tier and the webhook. Nothing runs until `start`."""

    def __init__(self, root):
        self.root, self.lock = pathlib.Path(root), reserve_ports("site-set", PORTS.values())
        self.east, self.west = (Site(name, self.make_server(name)) for name in ("east", "west"))
        for site in (self.east, self.west):
            site.firn = MatchingFirn(site.server)
        self.tier = self.make_server("tier")
        self.servers = [self.tier, self.east.server, self.west.server]
        self.webhook = Webhook(token=WEBHOOK_TOKEN)
        self.webhook.port = PORTS["webhook"]
        self.webhook.url = f"http://127.0.0.1:{self.webhook.port}/events"

    def make_server(self, name):
        server = FirnServer(self.root / name, drives=[self.root / name / drive for drive in DRIVES],
                            flags=["--sse-c-over-http", "--metrics-public", "--reclaim-grace", "1"],
                            environment=ENVIRONMENT | master_keys("main", "sales", "legal"),
                            credentials=(f"test-{name}-root", f"test-{name}-root-secret"))
        server.port = PORTS[name]
        return server

    def start(self, binary):
        self.webhook.start()
        for server in self.servers:
            server.binary = binary
            server.launch()
        for server in self.servers:
            server.await_ready()

    def stop(self):
        self.webhook.stop()
        for server in self.servers:
            server.ask_to_stop()
        assert [server.stop() for server in self.servers] == [0, 0, 0]

    def close(self):
        self.webhook.stop()
        for server in self.servers:
            server.kill()
        self.lock.close()


def for_one_test(request, made):
    request.node.servers = made.servers
    yield made
    made.close()
    if not (request.config.getoption("--keep") and getattr(request.node, "failed", False)):
        shutil.rmtree(made.root, ignore_errors=True)


@pytest.fixture
def site_set(request, tmp_path):
    yield from for_one_test(request, SiteSet(tmp_path / "sites"))
