"""`firn` ends with a reason if a node is frozen, and tells it from one that is only busy."""

import contextlib
import socket

from harness.catalog_proxy import CatalogProxy
from harness.certificates import Authority
from harness.firn import Firn
from harness.server import FirnServer


def test_every_kind_of_command_ends_if_the_node_is_frozen(make_server):
    server = make_server().start()
    server.suspend()
    reads = [["status"], ["jobs"], ["scrub"], ["table", "list"], ["import", "--status"], ["support-bundle"]]
    changes = [["verify"], ["drain-node", 1, "--wait"], ["table", "compact", "a/b.c"], ["site", "switchover", "west"],
               ["tier", "recover", "COLD"], ["kms", "rotate"], ["user", "add", "ada"], ["replace-drive", 1]]
    running = [(words, Firn(server).start("--timeout", 1, *words)) for words in reads + changes]
    for words, process in running:
        text, errors = process.communicate(timeout=60)
        assert (process.returncode, text) == (1, ""), words
        assert errors.startswith(f"firn: no response from {server.endpoint}: timed out after 1 s waiting for the resp")
        assert "frozen" in errors and "--endpoint" in errors
        assert ("may still take effect" in errors) == (words in changes), words


def test_an_explicit_timeout_also_ends_a_busy_request(make_server):
    with contextlib.closing(CatalogProxy(lambda request: silent.hang(request))) as silent:
        done = Firn(make_server().start()).run("--timeout", 3, "catalog", "add", "slow", "--url", silent.url)
    assert done.returncode == 1 and "timed out after 3 s" in done.stderr and "passes its health check" in done.stderr


def test_a_timeout_names_the_tls_handshake(make_server, tmp_path):
    authority = Authority(tmp_path / "certificates")
    certificate, key = authority.issue("node")
    server = make_server(flags=["--tls-cert", str(certificate), "--tls-key", str(key)], scheme="https",
                         ca_file=authority.file).start()
    server.suspend()
    message = Firn(server).run("verify", "--timeout", 1).stderr
    assert "in the TLS handshake" in message and "may still take effect" not in message


def test_a_timeout_names_the_connection(tmp_path):
    absent = FirnServer(tmp_path)
    address = absent.host, absent.port
    # Linux drops new connections while the listener's queue is full.
    with socket.create_server(address, backlog=0), socket.create_connection(address):
        assert "timed out after 1 s connecting" in Firn(absent).run("status", "--timeout", 1).stderr
