"""An HTTP proxy on loopback in front of a site, which counts calls and injects faults."""

import collections
import contextlib
import http.server
import re
import socket
import threading
import time
from urllib.parse import urlsplit

import pytest

SITE_PATH = "/firn/site/v1/"

# The actions of a hook. None forwards the call unchanged.
DROP = "drop"  # Closes the connection without forwarding the request.
HANG = "hang"  # Forwards nothing and never responds.
LOSE = "lose"  # Forwards the request, and closes the connection in place of the response.
CUT = "cut"  # Closes the connection in the middle of the response's body.
STALL = "stall"  # Stops reading in the middle of the response's body, and keeps both connections.
FLIP = "flip"  # Changes a byte in the middle of the response's body.
FLIP_REQUEST = "flip-request"  # Changes the last byte of the request's body.


def read_head(stream):
    """The head of a message and the length of its body. The head is empty at the end of the stream."""
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        if not (line := stream.readline()):
            return b"", 0
        head += line
    length = re.search(rb"\r\ncontent-length: *(\d+)", head, re.IGNORECASE)
    return head, int(length[1]) if length else 0


def flipped(data, at):
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]


class SiteProxy:
    """Forwards to `target`, an http URL. Set `Site.url` to `url` before the site is added.

    `hook(call, request_body)` returns the action for each call of the site protocol. It runs in the connection's thread
    and may block. A call that libcurl repeats on a new connection reaches the hook twice.
    """

    def __init__(self, target):
        self.target = target
        self.hook = lambda call, body: None
        self.admin_hook = lambda: None  # For requests outside the site protocol.
        self.delay = 0.0  # Seconds before each request is forwarded.
        self.calls = collections.Counter()  # By name, when they arrive.
        self.response_bytes = collections.Counter()  # By the name of the call.
        self.last_request = {}  # By the name of the call: the head and the body.
        self._down = None
        self._lock = threading.Lock()
        self._sockets = set()
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=256)
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def cut(self):
        """Closes all connections, and new ones until `heal`."""
        self._down = DROP
        self._close_connections()

    def hang(self):
        """No further request gets a response until `heal`."""
        self._down = HANG

    def heal(self):
        self._down = None
        self._close_connections()

    def once(self, call, action, when=lambda: True):
        """Applies `action` to the next such call for which `when` holds. The returned event is then set."""
        done, previous = threading.Event(), self.hook

        def hook(name, body):
            with self._lock:
                if name == call and not done.is_set() and when():
                    done.set()
                    return action
            return previous(name, body)

        self.hook = hook
        return done

    def close(self):
        with contextlib.suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        self.cut()

    def _close_connections(self):
        with self._lock:
            for each in self._sockets:
                with contextlib.suppress(OSError):
                    each.shutdown(socket.SHUT_RDWR)

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    @contextlib.contextmanager
    def _tracked(self, connection):
        with self._lock:
            self._sockets.add(connection)
        try:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with connection.makefile("rb") as stream:
                yield connection, stream
        finally:
            with self._lock:
                self._sockets.discard(connection)
            connection.close()

    def _serve(self, connection):
        target = urlsplit(self.target)
        with contextlib.suppress(OSError), self._tracked(connection) as client:
            with self._tracked(socket.create_connection((target.hostname, target.port))) as server:
                while self._exchange(client, server):
                    pass

    def _exchange(self, client_pair, server_pair):
        """Handles one request. Returns whether the connection stays open."""
        (client, requests), (server, responses) = client_pair, server_pair
        head, length = read_head(requests)
        if not head:
            return False
        body = requests.read(length)
        path = head.split(b" ")[1].decode()
        call = path.removeprefix(SITE_PATH) if path.startswith(SITE_PATH) else None
        with self._lock:
            self.calls[call] += 1
            self.last_request[call] = head, body
        action = self._down or (self.hook(call, body) if call else self.admin_hook())
        if action == HANG:
            requests.read()
        if action in (DROP, HANG):
            return False
        time.sleep(self.delay)
        server.sendall(head + (flipped(body, len(body) - 1) if action == FLIP_REQUEST else body))

        head, length = read_head(responses)
        if not head or action == LOSE:
            return False
        client.sendall(head)
        if action is None or action == FLIP_REQUEST:
            return self._copy(responses, client, length, call)
        self._copy(responses, client, length // 2, call)
        if action == STALL:
            requests.read()
        if action != FLIP or not (byte := responses.read(1)):
            return False
        client.sendall(flipped(byte, 0))
        return self._copy(responses, client, length - length // 2 - 1, call)

    def _copy(self, source, sink, length, call):
        while length > 0 and (piece := source.read1(min(length, 256 << 10))):
            sink.sendall(piece)
            length -= len(piece)
            with self._lock:
                self.response_bytes[call] += len(piece)
        return length == 0


@contextlib.contextmanager
def web_server():
    """The URL of a server that is not Firn. It responds with 501 to everything."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@pytest.fixture
def proxy_for():
    """Puts a proxy in front of a site that has not been added yet."""
    proxies = []

    def make(site):
        proxies.append(SiteProxy(site.server.endpoint))
        site.url = proxies[-1].url
        return proxies[-1]

    yield make
    for proxy in proxies:
        proxy.close()
