"""HTTP, Kafka and Redis clients trust the same CAs."""

import contextlib
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.certificates import Authority
from harness.firn import Firn


def trusts(server, pool, kind, certificate):
    """Whether the server sends a request to a new target. The command's result does not matter."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*certificate)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(60)
        address = f"127.0.0.1:{listener.getsockname()[1]}"
        flags = {"http": ["--url", f"https://{address}/"], "kafka": ["--brokers", address, "--topic", "t", "--tls"],
                 "redis": ["--redis", address, "--key", "k", "--tls"]}[kind]
        pool.submit(Firn(server).refused, "event-target", "add", kind, *flags)
        connection, _ = listener.accept()
        with contextlib.suppress(OSError), context.wrap_socket(connection, server_side=True) as secured:
            return bool(secured.recv(1))
    return False


@pytest.mark.parametrize("kind", ["http", "kafka", "redis"])
@pytest.mark.parametrize("variable", ["FIRN_CERTS_DIR", "SSL_CERT_DIR", "SSL_CERT_FILE"])
def test_a_new_ca_applies_without_a_restart(make_server, tmp_path, variable, kind):
    authority, folder = Authority(tmp_path / "authority"), tmp_path / "certs" / "CAs"
    certificate = authority.issue("target")
    folder.mkdir(parents=True)
    (folder / "notes.txt").write_text("This is no certificate.")
    values = {"FIRN_CERTS_DIR": folder.parent, "SSL_CERT_DIR": f"{tmp_path}:{folder}", "SSL_CERT_FILE": folder / "ca"}
    server = make_server(environment={variable: str(values[variable])}).start()
    with ThreadPoolExecutor() as pool:
        assert not trusts(server, pool, kind, certificate)
        (folder / "ca").write_bytes(authority.file.read_bytes())
        assert trusts(server, pool, kind, certificate)
        server.kill()
