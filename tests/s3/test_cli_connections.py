"""The requests that `firn` sends, the servers that it trusts, and its messages when a connection fails."""

import contextlib
import http.server
import signal
import socket
import ssl
import struct
import threading
import time

import pytest

from harness.certificates import Authority, openssl
from harness.firn import Firn
from harness.server import FirnServer

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"
RESET = None


class ScriptedHandler(http.server.BaseHTTPRequestHandler):
    def respond(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path != "/firn/health/live":
            self.server.requests.append(self)
        self.server.may_respond.wait(60)
        if self.server.response is RESET:
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.connection.close()
        else:
            self.wfile.write(self.server.response)

    do_GET = do_PUT = do_DELETE = respond

    def do_POST(self):
        """As a node of release 0.4.0, which does not name itself."""
        self.server.requests.append(self)
        self.wfile.write(OK)


class ScriptedServer(http.server.ThreadingHTTPServer):
    """Sends the same bytes in response to every request. `firn` is a client for it."""

    def __init__(self, root, response, identity):
        super().__init__(("127.0.0.1", 0), ScriptedHandler)
        self.response, self.requests, self.may_respond = response, [], threading.Event()
        self.may_respond.set()
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*identity)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.firn = Firn(FirnServer(root, scheme="https" if identity else "http"))
        self.firn.server.port = self.server_port

    def shutdown_request(self, request):
        request.close()  # shutdown() would send a FIN before a reset.


@pytest.fixture
def serve(tmp_path):
    with contextlib.ExitStack() as stack:
        def start(response=OK, identity=None):
            server = stack.enter_context(ScriptedServer(tmp_path, response, identity))
            threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
            stack.callback(server.shutdown)
            stack.callback(server.may_respond.set)
            return server

        yield start


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path / "certificates")


def ask(server, name="ada"):
    return server.firn.run("user", "show", name)


@pytest.mark.parametrize(("name", "segment"), [("a+b@c%41", "a%2Bb%40c%2541"), ("..", "..")])
def test_a_name_is_encoded_once_and_not_normalised(serve, name, segment):
    server = serve()
    ask(server, name)
    assert server.requests[0].path == f"/firn/admin/v1/users/{segment}"


def test_a_request_has_no_default_headers_of_libcurl(serve):
    server = serve()
    server.firn.run("quota", "set", "bucket", "1GiB")
    assert {name.lower() for name in server.requests[0].headers} == {
        "host", "x-amz-date", "x-amz-content-sha256", "authorization", "connection", "content-length"}


def test_proxy_variables_are_ignored(serve):
    server, proxy = serve(), serve()
    server.firn.environment |= dict.fromkeys(["http_proxy", "all_proxy"], proxy.firn.server.endpoint)
    server.firn.environment |= {"no_proxy": "", "NO_PROXY": ""}
    ask(server)
    assert (len(server.requests), len(proxy.requests)) == (1, 0)


def test_the_address_rule_of_the_server_does_not_apply(serve):
    server = serve()
    server.firn.server.host = "0.0.0.0"  # Linux connects to loopback. firnd rejects it as a target's address.
    ask(server)
    assert len(server.requests) == 1


@pytest.mark.parametrize(("response", "message"), [
    (RESET, ": Connection reset by peer"),
    (b"", ": end of stream"),
    (OK[:-1], ": partial message"),
    (b"SSH-2.0-other\r\n", ": bad version"),
    (b"HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n",
     "status 503; check that the endpoint is a Firn server, or that its load balancer has a ready node"),
    (b"HTTP/1.1 307 Moved\r\nLocation: /other\r\nContent-Length: 0\r\n\r\n",
     "status 307; check that the endpoint is a Firn server"),
], ids=["reset", "closed", "truncated", "not-http", "busy", "redirect"])
def test_a_failed_request_is_explained_and_not_repeated(serve, response, message):
    server = serve(response)
    done = ask(server)
    assert (done.returncode, len(server.requests)) == (1, 1)
    assert done.stderr.endswith(message + "\n")


def test_a_job_that_an_earlier_release_has_started_is_not_started_again(serve):
    body = b'{"state":"never","served_by":{"node":1,"address":"127.0.0.1:1"}}'
    server = serve(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
    done = server.firn.run("verify")
    assert done.returncode == 1 and "use the --endpoint of one node" in done.stderr
    assert [request.command for request in server.requests].count("POST") == 1


def test_a_reset_under_tls_is_reported_as_a_reset(serve, authority):
    server = serve(RESET, authority.issue("node"))
    server.firn.server.ca_file = authority.file
    done = ask(server)
    assert done.returncode == 1 and done.stderr.endswith(": Connection reset by peer\n")


def test_https_to_a_plain_port_is_explained(serve):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(60)
        firn = serve().firn
        firn.server.scheme, firn.server.port = "https", listener.getsockname()[1]
        process = firn.start("user", "show", "ada")
        with listener.accept()[0] as connection:
            connection.sendall(OK)
            assert process.communicate(timeout=60)[1].endswith(": wrong version number (SSL routines)\n")


@pytest.mark.parametrize("variable", ["SSL_CERT_FILE", "SSL_CERT_DIR"])
def test_the_variables_of_openssl_apply_without_a_ca_file(serve, authority, tmp_path, variable):
    server = serve(identity=authority.issue("node"))
    openssl("rehash", authority.folder)
    server.firn.environment[variable] = str(authority.file if variable == "SSL_CERT_FILE" else authority.folder)
    ask(server)
    assert len(server.requests) == 1
    server.firn.server.ca_file = Authority(tmp_path / "other", "other").file
    assert "certificate verify failed" in ask(server).stderr


def test_a_certificate_must_name_the_host_and_chain_to_a_trusted_root(serve, authority):
    certificate, key = authority.issue("node")
    server = serve(identity=(certificate, key))
    for host, trusted in [("localhost", authority.file), ("127.0.0.1", certificate)]:
        server.firn.server.host, server.firn.server.ca_file = host, trusted
        assert ask(server).stderr.endswith(": certificate verify failed (SSL routines)\n"), host
    assert not server.requests


def test_the_time_while_firn_is_stopped_does_not_count(serve):
    server = serve(b"")
    server.may_respond.clear()
    process = server.firn.start("--timeout", 4, "user", "show", "ada")
    while not server.requests and process.poll() is None:
        time.sleep(0.01)
    process.send_signal(signal.SIGSTOP)
    time.sleep(4.5)
    process.send_signal(signal.SIGCONT)
    time.sleep(0.3)
    server.may_respond.set()
    assert process.communicate(timeout=60)[1].endswith(": end of stream\n")
