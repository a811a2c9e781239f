"""A proxy on loopback in front of a tier's store. It counts the traffic, and can misbehave as other stores do."""

import contextlib
import http.server
import threading
import urllib.parse
from dataclasses import dataclass

from harness.wire import Answer


@dataclass
class Request:
    method: str
    target: str
    headers: dict
    body: bytes

    @property
    def path(self):
        return urllib.parse.unquote(urllib.parse.urlsplit(self.target).path)

    def payload(self):
        """The body without aws-chunked framing."""
        if self.headers.get("content-encoding") != "aws-chunked":
            return self.body
        payload, rest = b"", self.body
        while True:
            size, _, rest = rest.partition(b"\r\n")
            if not (count := int(size, 16)):
                return payload
            payload, rest = payload + rest[:count], rest[count + 2:]


def s3_error(status, code):
    return Answer(status, "", {}, f"<Error><Code>{code}</Code><Message>scripted</Message></Error>".encode())


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        proxy = self.server
        headers = {name.lower(): value for name, value in self.headers.items()}
        request = Request(self.command, self.path, headers, self.rfile.read(int(headers.get("content-length", 0))))
        answer = proxy.script(request) or proxy.wire.send(request.method, request.target, headers, request.body)
        # A body after the response to a HEAD would be read as the start of the next response.
        whole = b"" if request.method == "HEAD" else answer.body
        body = whole[:proxy.cut_after]
        proxy.log.append((request.method, answer.status, len(body)))
        self.close_connection = len(body) < len(whole)
        self.send_response_only(answer.status)
        for name, value in ({"content-length": len(answer.body)} | answer.headers).items():
            self.send_header(name, value)
        with contextlib.suppress(ConnectionError):
            self.end_headers()
            self.wfile.write(body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward


class Hold:
    """A script that holds the requests that `matches` selects, until `count` of them are in flight together."""

    def __init__(self, count, matches):
        self.count, self.matches, self.held, self.reached = count, matches, [], threading.Event()
        self.timed_out = False

    def __call__(self, request):
        if self.matches(request) and not self.reached.is_set() and not self.timed_out:
            self.held.append(request.path)
            if len(self.held) >= self.count:
                self.reached.set()
            if not self.reached.wait(25):  # Less than Firn's timeouts, so that no request is repeated.
                self.timed_out = True


class TierProxy(http.server.ThreadingHTTPServer):
    """`script` may change a request, or return a response in place of the store's."""

    request_queue_size = 512  # Firn opens the connections of a transfer window at once.

    def __init__(self, remote):
        super().__init__(("127.0.0.1", 0), Handler)
        self.wire = remote.wire()
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.script = lambda request: None
        self.cut_after = None  # Closes the connection after so many bytes of each response body.
        self.log = []  # Method, status and body bytes of each response.
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def served_bytes(self):
        return sum(size for _, _, size in self.log)

    def store_unverified(self, request):
        """Stores the body of a PUT without the client's checksums."""
        return self.wire.put(request.path, body=request.payload())
