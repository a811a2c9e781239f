"""A writer and a replica that reads through a proxy, for a module's fixture."""

import shutil

from harness.server import FirnServer
from harness.site_proxy import SiteProxy
from harness.sites import Site


def proxied_sites(root, buckets, **server_options):
    """Yields the writer, its replica and the proxy once, and then removes them."""
    servers = [FirnServer(root / name, **server_options) for name in ("east", "west")]
    proxy = SiteProxy(servers[0].endpoint)
    try:
        east, west = (Site(server.root.name, server.start()) for server in servers)
        east.url = proxy.url
        for bucket in buckets:
            east.s3.create_bucket(Bucket=bucket)
        east.add(west)
        east.settle()
        yield east, west, proxy
        assert west.server.stop() == 0
    finally:
        proxy.close()
        for server in servers:
            server.kill()
        shutil.rmtree(root, ignore_errors=True)
