"""The servers of `s3_tests.py --sites`: two forwarding sites behind HAProxy in round robin, or one for comparison."""

import contextlib
import shutil

from harness.certificates import Authority
from harness.forwarding import ForwardingSites
from harness.identities import Identity, error_code
from harness.sites import eventually

RTT_MS = 50


@contextlib.contextmanager
def balanced_sites(folder, count, flags, environment):
    """Yields the load balancer. Its `servers` are those of the sites, and the CA's certificate is `folder`/tls.pem."""
    with ForwardingSites(folder, Authority(folder / "ca"), RTT_MS, flags, environment) as sites:
        if count == 2:
            sites.start()
        else:
            sites.east = sites.west = sites.make_site("east")
        shutil.copy(sites.authority.file, folder / "tls.pem")
        front = sites.balancer()
        front.servers = sites.servers
        yield front
        if count == 2:
            assert "firn_site_forwarded_requests_total" in str(sites.west.server.metrics()), "west forwarded nothing"


def await_users(servers, users):
    """The home makes the users, and the other site learns of them a moment later."""
    keys = [(user["access_key"], user["secret_key"]) for user in users.values() if "access_key" in user]
    callers = [Identity(server, *key) for server in servers for key in keys]
    eventually(lambda: not any(error_code(caller.sts.get_caller_identity) for caller in callers))
