"""An HTTP server on loopback that stands between Firn and a REST catalog, and injects faults."""

import dataclasses
import http.client
import http.server
import json
import pathlib
import ssl
import threading
import urllib.parse
from collections.abc import Callable
from typing import Any


@dataclasses.dataclass
class Request:
    method: str
    target: str
    headers: dict[str, str]  # Names are in lower case.
    body: bytes

    @property
    def path(self) -> str:
        return self.target.partition("?")[0]

    @property
    def query(self) -> dict[str, str]:
        return dict(urllib.parse.parse_qsl(self.target.partition("?")[2]))

    @property
    def is_commit(self) -> bool:
        return self.method == "POST" and "/tables/" in self.path and not self.path.endswith("/metrics")


# A status, a body, which is sent as JSON unless it is bytes, and optional headers. None closes the connection.
Response = tuple[int, Any] | tuple[int, Any, dict[str, str]] | None
Handler = Callable[[Request], Response]


def forward_to(port: int, ca_file: pathlib.Path | None = None) -> Handler:
    def forward(request: Request) -> Response:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=300)
        if ca_file:
            context = ssl.create_default_context(cafile=ca_file)
            connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=300, context=context)
        connection.request(request.method, request.target, request.body or None, request.headers)
        with connection.getresponse() as response:
            return response.status, response.read()

    return forward


class Connection(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: "CatalogProxy"

    def serve(self) -> None:
        headers = {name.lower(): value for name, value in self.headers.items()}
        request = Request(self.command, self.path, headers, self.rfile.read(int(headers.get("content-length", 0))))
        self.server.requests.append(request)
        response = (self.server.intercept or self.server.backend)(request)
        if response is None:
            self.close_connection = True
            return
        status, content = response[:2]
        body = content if isinstance(content, bytes) else json.dumps(content).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        for name, value in (response[2] if len(response) == 3 else {}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_HEAD = do_POST = serve

    def handle(self) -> None:
        try:
            super().handle()
        except (ConnectionError, ssl.SSLError):
            return  # Firn hangs up on a response that is too large or too late.

    def log_message(self, format: str, *arguments: Any) -> None:
        pass


class CatalogProxy(http.server.ThreadingHTTPServer):
    """Passes each request to `intercept` if that is set, otherwise to `backend`. `tls` is a certificate and its key."""

    def __init__(self, backend: Handler, tls: tuple[pathlib.Path, pathlib.Path] | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Connection)
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*tls)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.backend = backend
        self.intercept: Handler | None = None
        self.requests: list[Request] = []
        self.hanging, self.closed = threading.Event(), threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def hang(self, _: Request) -> Response:
        self.hanging.set()
        self.closed.wait()
        return None

    def on_next_commit(self, fault: Handler) -> None:
        def once(request: Request) -> Response:
            if not request.is_commit:
                return self.backend(request)
            self.intercept = None
            return fault(request)

        self.intercept = once

    def commits(self) -> list[Request]:
        return [request for request in self.requests if request.is_commit]

    def close(self) -> None:
        self.closed.set()
        self.shutdown()
        self.server_close()
