"""The production profile: four nodes 1 ms apart behind HAProxy, with TLS from a private CA, and a narrow key."""

import contextlib
import importlib
import json
import os
import pathlib
import ssl
import tempfile
import types
import unittest.mock
import uuid

from harness import encryption, proxies
from harness.catalog import SCHEMA, Rest
from harness.certificates import Authority
from harness.cluster import Cluster
from harness.firn import Firn
from harness.identities import iam, make_user
from harness.server import FirnServer

# The variables of "A private CA" in docs/tables/engines.md.
TRUST_VARIABLES = ("REQUESTS_CA_BUNDLE", "SSL_CERT_FILE", "AWS_CA_BUNDLE")
NEIGHBOUR_BUCKET = "neighbour"
NEIGHBOUR_NAMESPACE, NEIGHBOUR_TABLE = "hr", "salaries"


def bundle_for_pyarrow():
    """A temporary copy of the system's CAs. PyArrow takes the path from SSL_CERT_FILE, but only on its first import."""
    system = ssl.get_default_verify_paths().cafile
    bundle = tempfile.NamedTemporaryFile(suffix=".crt", buffering=0)
    bundle.write(pathlib.Path(system).read_bytes() if system else b"")
    with unittest.mock.patch.dict(os.environ, SSL_CERT_FILE=bundle.name):
        importlib.import_module("pyarrow.fs")
    return bundle


# conftest.py imports this module before any that uses PyArrow.
BUNDLE = bundle_for_pyarrow()


@contextlib.contextmanager
def trusted_authority(folder):
    """Yields a new CA, which this process and its children trust beside the system's."""
    authority = Authority(folder)
    BUNDLE.write(b"\n" + authority.file.read_bytes())
    before = {name: os.environ.get(name) for name in TRUST_VARIABLES}
    os.environ.update(dict.fromkeys(TRUST_VARIABLES, BUNDLE.name))
    try:
        yield authority
    finally:
        for name, value in before.items():
            if value is None:
                del os.environ[name]
            else:
                os.environ[name] = value


class Front(FirnServer):
    """The load balancer with one key, in the place of a server. It has no process and no drives."""

    def __init__(self, site, credentials, port=None):
        super().__init__(site.root, credentials=credentials, scheme="https", ca_file=site.authority.file)
        self.site, self.port, self.drives = site, port or self.port, []

    @property
    def administrator(self):
        return self.site.administrator

    def add_bucket(self, name):
        """The grant is the group's, so it outlasts the test."""
        self.site.make_bucket(name, managed=False)
        self.site.firn.text("grant", "write", f"s3://{name}/", "--group", self.site.group)
        return name

    def log_text(self):
        return "".join(node.log_text() for node in self.site.cluster.nodes)

    def status(self):
        return FirnServer.status(self.administrator)


class ProductionSite:
    """`administrator` has the root key. `client_side` has the key of `user`, whose only rights are its grants."""

    def __init__(self, root, authority, flags=(), environment=None, node_authority=None):
        """With `node_authority`, the nodes have a CA that clients do not trust, so clients cannot reach them."""
        self.root, self.authority = pathlib.Path(root), authority
        self.cluster = Cluster(self.root, authority=node_authority or authority, rtt_ms=1)
        self.administrator = Front(self, (self.cluster.access_key, self.cluster.secret_key))
        for node in self.cluster.nodes:
            node.flags += ["--trusted-proxies", "127.0.0.1", "--server-url", self.administrator.endpoint, *flags]
            node.environment |= encryption.master_keys() | (environment or {})
        self.console = None
        self.firn = Firn(self.administrator)
        self.stack = contextlib.ExitStack()
        self.stack.callback(self.cluster.close)

    def with_console(self):
        """Before `start`: a second load balancer serves the nodes' consoles at `administrator.console_url`."""
        self.console = Front(self, (self.cluster.access_key, self.cluster.secret_key))
        self.administrator.console_url = self.console.endpoint
        for node in self.cluster.nodes:
            node.with_console().flags += ["--console-url", self.console.endpoint]
        return self

    def start(self):
        self.cluster.start(seconds=180)
        self.start_load_balancer()
        self.s3 = self.administrator.client()
        self.user = make_user(self.administrator)
        self.group = self.user.name
        iam(self.administrator).create_group(GroupName=self.group)
        iam(self.administrator).add_user_to_group(GroupName=self.group, UserName=self.user.name)
        self.client_side = self.front_of(self.user)
        self.make_bucket(NEIGHBOUR_BUCKET)
        self.s3.put_object(Bucket=NEIGHBOUR_BUCKET, Key="secret", Body=b"the neighbour's")
        return self

    def start_load_balancer(self):
        self.start_proxy(self.root, self.administrator, self.cluster.nodes)
        if self.console:
            ports = [types.SimpleNamespace(number=node.number, host=node.host, port=node.console_url.split(":")[-1])
                     for node in self.cluster.nodes]
            self.start_proxy(self.root / "console", self.console, ports)

    def start_proxy(self, folder, front, nodes):
        folder.mkdir(exist_ok=True)
        certificate, key = self.authority.issue(f"proxy-{front.port}")
        (folder / "proxy.pem").write_text(certificate.read_text() + key.read_text())
        (folder / "ca.crt").write_text(self.cluster.authority.file.read_text())
        (folder / "haproxy.cfg").write_text(proxies.haproxy_with_tls(front.port, nodes))
        command, _ = proxies.command_and_files("haproxy", folder)
        self.stack.enter_context(proxies.running("haproxy", command, folder, front))

    def close(self):
        self.stack.close()

    def front_of(self, user):
        """The load balancer with that user's key."""
        return Front(self, (user.access_key, user.secret_key), self.administrator.port)

    def make_bucket(self, name=None, versioned=True, encrypted=True, managed=True):
        """A bucket in which nobody has a right yet."""
        name = name or f"t-{uuid.uuid4().hex[:20]}"
        self.s3.create_bucket(Bucket=name)
        if versioned:
            self.s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
        if encrypted:
            encryption.set_default(self.s3, name)
        if managed:
            self.firn.text("table", "policy", name, "--managed")
        return name

    def add_neighbour(self, warehouse):
        """Another team's namespace and table."""
        rest = Rest(self.administrator, warehouse)
        rest.create_namespace(NEIGHBOUR_NAMESPACE)
        rest.ok("POST", f"namespaces/{NEIGHBOUR_NAMESPACE}/tables", {"name": NEIGHBOUR_TABLE, "schema": SCHEMA})

    def grant(self, level, target, user=None):
        """The request of `firn grant`, without the cost of a process."""
        body = {"level": level, "target": target, "user": (user or self.user).name}
        response = self.administrator.wire().post("/firn/admin/v1/grants", body=json.dumps(body).encode())
        assert response.status == 200, str(response)

    def revoke_all(self):
        """Takes from `user` every right except those of `Front.add_bucket`."""
        client, name = iam(self.administrator), self.user.name
        for policy in client.list_user_policies(UserName=name)["PolicyNames"]:
            client.delete_user_policy(UserName=name, PolicyName=policy)
