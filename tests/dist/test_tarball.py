"""The tarball, in root file systems that have none of its libraries."""

import concurrent.futures
import os
import re
import shutil
import socket
import ssl
import sys

import pytest

from dist import workload
from dist.confined import TOP, ConfinedServer, make_glibc_root
from harness.certificates import Authority
from harness.package import bootstrap, run

DEBIAN_BUNDLE = "etc/ssl/certs/ca-certificates.crt"
RHEL_BUNDLE = "etc/pki/tls/certs/ca-bundle.crt"
SUSE_BUNDLE = "etc/ssl/ca-bundle.pem"


@pytest.fixture(scope="module", params=[make_glibc_root, bootstrap], ids=["glibc 2.28", "minimal Debian"])
def system(request, tree, tmp_path_factory):
    root = tmp_path_factory.mktemp("system") / "root"
    try:
        request.param(root)
        shutil.copytree(tree, root / TOP.lstrip("/"), copy_function=os.link)
        yield root
    finally:
        run("rm", "-rf", "--one-file-system", root.parent)


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path / "authority")


@pytest.fixture
def confined(request, system, authority, tmp_path):
    server = ConfinedServer(tmp_path / "logs", system, authority)
    request.node.servers = [server]
    yield server
    server.kill()
    for folder in ("srv", "etc/ssl", "etc/pki"):
        shutil.rmtree(system / folder, ignore_errors=True)


def test_it_stores_reads_over_tls_and_compacts(confined, authority):
    confined.trust(authority, "srv/ca.crt")
    confined.start()
    client = [confined.endpoint, confined.ca_file]
    run(sys.executable, workload.__file__, "write", *client, env=confined.full_environment())
    compacted = confined.firn("table", "compact", "lake/db.numbers", "--ca-file", "/srv/ca.crt")
    assert compacted.returncode == 0, compacted
    run(sys.executable, workload.__file__, "check", *client, env=confined.full_environment())
    assert confined.stop() == 0


@pytest.mark.parametrize("bundle", [DEBIAN_BUNDLE, RHEL_BUNDLE, SUSE_BUNDLE])
def test_both_programs_trust_only_the_bundle_of_the_host(confined, authority, make_server, tmp_path, bundle):
    confined.trust(authority, bundle)
    confined.start()
    added = confined.firn("event-target", "add", "trusted", "--url", confined.endpoint)
    assert added.returncode == 0, added

    other = Authority(tmp_path / "other", name="other")
    certificate, key = other.issue("other")
    unknown = make_server(scheme="https", ca_file=other.file, flags=["--tls-cert", certificate, "--tls-key", key])
    unknown.start()
    for words in (["event-target", "add", "unknown", "--url"], ["status", "--endpoint"]):
        rejected = confined.firn(*words, unknown.endpoint)
        assert rejected.returncode == 1 and "certificate" in rejected.stderr, rejected

    confined.trust(other, "srv/other.crt")
    assert confined.firn("status", "--endpoint", unknown.endpoint, SSL_CERT_FILE="/srv/other.crt").returncode == 0
    assert "certificate" in confined.firn("status", SSL_CERT_FILE="/srv/other.crt").stderr


def test_kafka_trusts_the_bundle_of_a_host_that_is_not_debian(confined, authority):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue("broker"))
    confined.trust(authority, RHEL_BUNDLE)
    confined.start()

    def first_bytes(listener):
        with listener.accept()[0] as plain, context.wrap_socket(plain, server_side=True) as connection:
            return connection.recv(4)

    with socket.create_server(("127.0.0.1", 0)) as listener, concurrent.futures.ThreadPoolExecutor() as pool:
        listener.settimeout(60)
        received = pool.submit(first_bytes, listener)
        confined.firn("event-target", "add", "kafka", "--brokers", f"127.0.0.1:{listener.getsockname()[1]}", "--tls",
                      "--topic", "events")
        assert len(received.result()) == 4


def test_a_library_path_does_not_replace_the_bundled_libraries(tree):
    loaded = run("ldd", tree / "bin/firnd", env=os.environ | {"LD_LIBRARY_PATH": "/usr/lib/x86_64-linux-gnu"})
    from_host = {name for name, path in re.findall(r"(\S+) => (.+) \(0x", loaded) if not path.startswith(str(tree))}
    assert from_host == {"libc.so.6", "libdl.so.2", "libm.so.6", "libpthread.so.0", "libresolv.so.2", "librt.so.1"}


def test_the_programs_run_through_symbolic_links(tree, make_server, tmp_path):
    server = make_server()
    server.binary = tmp_path / "firnd"
    server.binary.symlink_to(tree / "bin/firnd")
    assert len(server.start().status()["drives"]) == 6
