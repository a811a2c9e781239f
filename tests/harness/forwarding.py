"""Sites with TLS that forward requests to each other, and the load balancers of their page in the manual."""

import contextlib
import pathlib
import re

from harness import proxies
from harness.audit import AuditFile
from harness.long_link import LongLink
from harness.server import ACCESS_KEY, REPOSITORY, SECRET_KEY, FirnServer
from harness.sites import Site

PAGE = REPOSITORY / "docs" / "operations" / "site-load-balancing.md"


def balancer_configuration(port, addresses, forwards):
    """The manual's HAProxy configuration with TLS, and with the backends that follow the writer or use both sites."""
    follow, frontend_line, both = re.findall(r"```haproxy\n(.*?)```", PAGE.read_text(), re.DOTALL)
    text = proxies.haproxy_with_tls(port, []).partition("backend firn\n    balance")[0]
    if forwards:
        text = text.replace("    default_backend", frontend_line + "    default_backend")
    text += both if forwards else follow
    for name, address in zip(("east", "west"), addresses, strict=True):
        text = text.replace(f"{name}.example.com:9000", address)
    return text


class ForwardingSites:
    """The home `east` and its replica `west`, with one root key. Each reaches the other through `site.link`, the link
    that leads to that site. Clients reach the servers directly, or through `balancer`."""

    def __init__(self, root, authority, rtt_ms=0, flags=(), environment=None):
        self.root, self.authority = pathlib.Path(root), authority
        self.rtt_ms, self.flags, self.environment = rtt_ms, flags, environment
        self.stack = contextlib.ExitStack()
        self.servers = []

    def make_site(self, name, binary=None, flags=()):
        certificate, key = self.authority.issue(f"{self.root.name}-{name}")
        audit = self.root / name / "audit.log"
        own = ["--tls-cert", certificate, "--tls-key", key, "--trusted-proxies", "127.0.0.1", "--audit-log", audit]
        server = FirnServer(
            self.root / name,
            flags=[*map(str, own), "--metrics-public", *self.flags, *flags],
            environment=self.environment,
            scheme="https",
            ca_file=self.authority.file,
        )
        server.binary, server.audit = binary or server.binary, AuditFile(audit)
        self.servers.append(server)
        self.stack.callback(server.kill)
        site = Site(name, server.start())
        site.link = self.stack.enter_context(LongLink.to(server.port, self.rtt_ms))
        site.url = site.link.url.replace("http:", "https:")
        return site

    def add(self, site):
        self.east.add(site, "--site-ca-file", self.authority.file, "--own-ca-file", self.authority.file)

    def start(self, forwards=True, west_flags=()):
        self.east, self.west = self.make_site("east"), self.make_site("west", flags=west_flags)
        self.add(self.west)
        for name in ("west", "east") if forwards else ():
            assert self.east.firn.json("site", "set", name, "--forward", "on")["warnings"] == []
        return self

    def change_links(self, **settings):
        for site in (self.east, self.west):
            site.link.change(**settings)

    def cut_links(self):
        """Closes the connections between the sites, and resets new ones until `restore_links`."""
        self.change_links(accepts=False, close=True)

    def restore_links(self):
        self.change_links(accepts=True, up_back=True)

    def balancer(self, forwards=True, is_far=False):
        """Starts HAProxy. Returns an object with its address, and the `client` and `wire` of a server.
        With `is_far`, it reaches the sites through their links."""
        folder = self.root / "balancer"
        front = FirnServer(folder, credentials=(ACCESS_KEY, SECRET_KEY), scheme="https", ca_file=self.authority.file)
        certificate, key = self.authority.issue(f"proxy-{front.port}")
        (folder / "proxy.pem").write_text(certificate.read_text() + key.read_text())
        (folder / "ca.crt").write_text(self.authority.file.read_text())
        addresses = [f"127.0.0.1:{(site.link if is_far else site.server).port}" for site in (self.east, self.west)]
        (folder / "haproxy.cfg").write_text(balancer_configuration(front.port, addresses, forwards))
        command, _ = proxies.command_and_files("haproxy", folder)
        self.stack.enter_context(proxies.running("haproxy", command, folder, front))
        return front

    def close(self):
        self.stack.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
