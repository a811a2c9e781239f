"""Several site networks joined by slow, lossy links.

Each site has a router with a link to a bridge in one more namespace. The kernel may lack netem, so vde's wirefilter
delays the packets, and nftables drops them. Tests reach every node directly, without delay or loss.
"""

import os
import signal
import subprocess
import time

from harness.network import Network, Unavailable, run

BACKBONE = "198.19.255"


class WideNetwork:
    """`sizes` has the number of hosts of each site. `delay_ms` and `loss_percent` apply to each direction."""

    def __init__(self, sizes, delay_ms, loss_percent=0):
        self.sites, self.links, self.core = [], [], None
        self.loss_percent = loss_percent
        try:
            self.core = Network(1)
            self.core.inside(1, "ip", "link", "add", "backbone", "up", "type", "bridge")
            for size in sizes:
                self.sites.append(Network(size + 1))
                self.add_link(len(self.sites), delay_ms / 2)
            for number in range(1, len(sizes) + 1):
                self.add_routes(number)
            self.heal()
        except Unavailable:
            self.close()
            raise

    def router(self, number, *argv):
        site = self.sites[number - 1]
        return site.inside(site.hosts[-1], *argv)

    def add_link(self, number, delay_ms):
        site, port = self.sites[number - 1], f"site{number}"
        self.router(number, "ip", "tuntap", "add", "wan", "mode", "tap")
        self.router(number, "ip", "address", "add", f"{BACKBONE}.{number}/24", "dev", "wan")
        self.router(number, "ip", "link", "set", "wan", "txqueuelen", "10000", "up")
        self.router(number, "sysctl", "-qw", "net.ipv4.ip_forward=1")
        self.core.inside(1, "ip", "tuntap", "add", port, "mode", "tap")
        self.core.inside(1, "ip", "link", "set", port, "txqueuelen", "10000", "master", "backbone", "up")
        run("which", "dpipe", "vde_plug", "wirefilter")
        pipe = ["dpipe", *site.command(site.hosts[-1], ["vde_plug", "tap://wan"]),
                "=", "wirefilter", "-d", str(delay_ms), "=", *self.core.command(1, ["vde_plug", f"tap://{port}"])]
        # dpipe makes a process group of its own.
        self.links.append(subprocess.Popen(pipe, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        deadline = time.monotonic() + 30
        while "NO-CARRIER" in self.router(number, "ip", "link", "show", "wan"):
            if time.monotonic() > deadline:
                raise Unavailable("vde_plug does not open its tap device")
            time.sleep(0.05)

    def add_routes(self, number):
        site = self.sites[number - 1]
        for other, remote in enumerate(self.sites, 1):
            if other == number:
                continue
            self.router(number, "ip", "route", "add", f"{remote.subnet}.0/24", "via", f"{BACKBONE}.{other}")
            for host in site.hosts[:-1]:
                site.inside(host, "ip", "route", "add", f"{remote.subnet}.0/24", "via", site.address(site.hosts[-1]))

    def filter(self, number, rule):
        self.router(number, "nft", "flush ruleset; add table ip wan; "
                    f"add chain ip wan pass {{ type filter hook forward priority 0; }}; add rule ip wan pass {rule}")

    def cut(self, number):
        """No packet reaches or leaves the site, which counts from 1."""
        self.filter(number, "drop")

    def heal(self):
        for number in range(1, len(self.sites) + 1):
            loss = f"numgen random mod 100 < {self.loss_percent} counter drop" if self.loss_percent else "accept"
            self.filter(number, f"iifname wan {loss}")

    def dropped_packets(self):
        """By random loss, since the last `heal`."""
        rules = (self.router(number, "nft", "list", "ruleset") for number in range(1, len(self.sites) + 1))
        return sum(int(text.split("packets ")[1].split()[0]) for text in rules)

    def close(self):
        for link in self.links:
            if link.poll() is None:
                os.killpg(link.pid, signal.SIGKILL)
            link.wait()
        self.links = []
        for network in [*self.sites, self.core]:
            if network:
                network.close()


def move_into(server, network, host=1):
    """Makes a server that has not started listen in that host's namespace."""
    command = server.command
    server.host, server.port = network.address(host), 9000
    server.command = lambda: network.command(host, command())
    return server
