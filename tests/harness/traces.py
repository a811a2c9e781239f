"""Receivers of spans: a small HTTP server, and the OpenTelemetry Collector in front of it."""

import http.server
import json
import pathlib
import queue
import socket
import subprocess
import threading
from typing import Any

from harness.events import eventually
from harness.server import REPOSITORY, free_port

Span = dict[str, Any]
TRACE, CALLER = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"


def traceparent(trace: str = TRACE, flags: str = "01") -> dict[str, str]:
    return {"traceparent": f"00-{trace}-{CALLER}-{flags}"}


def attributes(holder: dict[str, Any]) -> dict[str, Any]:
    return {each["key"]: next(iter(each["value"].values())) for each in holder.get("attributes", [])}


class SpanReceiver(http.server.ThreadingHTTPServer):
    """Takes OTLP's JSON. Each span gets the `instance` of its process, and its attributes as a dictionary."""

    class Handler(http.server.BaseHTTPRequestHandler):
        server: "SpanReceiver"

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            self.server.keep(self.path, self.headers["Authorization"], body)
            self.send_response(self.server.status)
            self.send_header("Content-Length", str(len(self.server.response)))
            self.end_headers()
            self.wfile.write(self.server.response)

        def log_message(self, *_: Any) -> None:
            pass

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.url, self.status = f"http://127.0.0.1:{self.server_port}", 200
        self.response = b""
        self.spans: list[Span] = []
        self.posts: list[tuple[str, str, bytes]] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def keep(self, path: str, authorization: str, body: bytes) -> None:
        self.posts.append((path, authorization, body))
        for process in json.loads(body)["resourceSpans"]:
            instance = attributes(process["resource"])["service.instance.id"]
            for scope in process["scopeSpans"]:
                self.spans += [span | {"instance": instance, "attributes": attributes(span)} for span in scope["spans"]]

    def trace_with(self, name: str, trace: str | None = TRACE) -> list[Span]:
        """Waits for a span of that name, and returns the spans of its trace so far. None is any trace."""
        found = eventually(lambda: [s for s in self.spans if s["name"] == name and trace in (None, s["traceId"])])
        return [span for span in self.spans if span["traceId"] == found[0]["traceId"]]

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class Collector:
    """Built from its Go modules. It parses OTLP, and passes the spans on to `receiver`."""

    def __init__(self, folder: pathlib.Path, receiver: SpanReceiver) -> None:
        program, port = REPOSITORY / "build" / "otel-collector" / "collector", free_port()
        subprocess.run(["go", "build", "-mod=readonly", "-buildvcs=false", "-o", program, "."],
                       cwd=REPOSITORY / "tests" / "engines" / "otel_collector", check=True)
        settings = {
            "receivers": {"otlp": {"protocols": {"http": {"endpoint": f"127.0.0.1:{port}"}}}},
            "exporters": {"otlp_http": {"endpoint": receiver.url, "encoding": "json", "compression": "none"}},
            "service": {"pipelines": {"traces": {"receivers": ["otlp"], "exporters": ["otlp_http"]}},
                        "telemetry": {"metrics": {"level": "none"}}}}
        (folder / "collector.json").write_text(json.dumps(settings))
        self.url = f"http://127.0.0.1:{port}"
        self.process = subprocess.Popen([program, "--config", folder / "collector.json"])

        def is_listening() -> bool:
            assert self.process.poll() is None, "the collector has ended"
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        eventually(is_listening)

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class Lines:
    """The output of a command that does not end by itself."""

    def __init__(self, process: "subprocess.Popen[str]") -> None:
        self.process = process
        self.lines: queue.Queue[str] = queue.Queue()
        threading.Thread(target=lambda: [self.lines.put(line) for line in process.stdout or []], daemon=True).start()

    def __enter__(self) -> "Lines":
        return self

    def __exit__(self, *_: Any) -> None:
        self.process.kill()
        self.process.wait()

    def until(self, text: str, act: Any = lambda: None) -> list[str]:
        """Repeats `act` until a line has `text`. Returns the lines up to that one."""
        found: list[str] = []

        def has_come() -> bool:
            act()
            while not self.lines.empty():
                found.append(self.lines.get())
                if text in found[-1]:
                    return True
            return False

        eventually(has_come, 30)
        return found
