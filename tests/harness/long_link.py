"""TCP relays on loopback that behave like a long link, and count what passes.

    with LongLink.to(server.port, rtt_ms=80) as link:   # Clients connect to link.url.
        link.change(rtt_ms=20)
        link.change(up=False)                           # Nothing arrives until it is up again.
        link.take()["peak"]

The relays run in a process of their own, so that a test's threads cannot delay them. A new connection costs one round
trip, and a connection has at most WINDOW unacknowledged bytes in each direction. There is no slow start and no loss.
"""

import asyncio
import collections
import json
import re
import select
import selectors
import socket
import subprocess
import sys
import threading

# About what Linux allows by default: 40 MB/s at 80 ms.
WINDOW = 3 << 20
REQUEST_LINE = re.compile(rb"(GET|HEAD|PUT|POST|DELETE) [^ ]+ HTTP/1\.[01]\r\n")


class LongLink:
    """`routes` has pairs of a port on `host`, or 0 for any, and the host and port that it leads to."""

    def __init__(self, routes, rtt_ms=0, host="127.0.0.1"):
        self.process = subprocess.Popen(
            [sys.executable, "-I", __file__, host], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        self.lock = threading.Lock()
        self.port = self.call(routes=routes, rtt_ms=rtt_ms)["ports"][0]
        self.url = f"http://{host}:{self.port}"

    @classmethod
    def to(cls, port, rtt_ms=0):
        return cls([(0, ("127.0.0.1", port))], rtt_ms)

    def call(self, **command):
        with self.lock:
            print(json.dumps(command), file=self.process.stdin, flush=True)
            return json.loads(self.process.stdout.readline())

    def change(self, **settings):
        """Takes `rtt_ms`, `up`, and more `routes`. `up_back` is `up` for the target's bytes alone. Without `accepts`,
        new connections are reset."""
        self.call(**settings)

    def close_connections(self):
        """What is on its way is lost. New connections work."""
        self.call(close=True)

    def counts(self):
        """`connections`, `bytes_out` (to the target) and `bytes_back`. For plain HTTP also `requests`, each method, and
        `peak`: the most requests that waited for a response at once."""
        return collections.Counter(self.call()["counts"])

    def take(self):
        """The counts, which then start again from zero."""
        return collections.Counter(self.call(reset=True)["counts"])

    def close(self):
        self.process.kill()
        self.process.communicate()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Relays:
    """The settings and counts that all connections share."""

    def __init__(self, loop):
        self.loop, self.rtt_ms, self.up = loop, 0, True
        self.counts, self.waiting, self.servers = collections.Counter(), set(), []
        self.ends, self.up_back, self.accepts = set(), True, True

    async def serve(self):
        """Answers each line of standard input, until that is closed."""
        while line := await self.loop.run_in_executor(None, sys.stdin.readline):
            command = json.loads(line)
            for name in command.keys() & {"rtt_ms", "up", "up_back", "accepts"}:
                setattr(self, name, command[name])
            ports = [await self.listen(*route) for route in command.get("routes", [])]
            for end in list(self.ends) if command.get("close") else []:
                end.line.clear()
                end.transport.close()
            print(json.dumps({"ports": ports, "counts": self.counts}), flush=True)
            if command.get("reset"):
                self.counts.clear()

    async def listen(self, port, target):
        server = await self.loop.create_server(lambda: NearEnd(self, target), sys.argv[1], port, backlog=1024)
        self.servers.append(server)
        return server.sockets[0].getsockname()[1]


class End(asyncio.Protocol):
    """One socket of a relayed connection. What it receives reaches the other one half a round trip later."""

    counter = ""

    def __init__(self, relays, other=None):
        self.relays, self.loop, self.other = relays, relays.loop, other
        self.line = collections.deque()  # When each piece is due. An empty one is the end of the stream.
        self.opens = 0 if other else self.loop.time() + relays.rtt_ms / 1000
        self.unacknowledged, self.timer, self.writable, self.ended, self.lost = 0, None, True, False, False

    def connection_made(self, transport):
        self.transport = transport
        self.relays.ends.add(self)
        transport.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def data_received(self, data):
        self.relays.counts[self.counter] += len(data)
        self.unacknowledged += len(data)
        if self.unacknowledged >= WINDOW:
            self.transport.pause_reading()
        self.send(data)

    def eof_received(self):
        self.send(b"")
        return True

    def connection_lost(self, _):
        self.lost = True
        self.relays.ends.discard(self)
        self.resume_writing()
        self.send(b"")

    def pause_writing(self):
        self.writable = False

    def resume_writing(self):
        self.writable = True

    def send(self, data):
        self.line.append((max(self.loop.time(), self.opens) + self.relays.rtt_ms / 2000, data))
        if self.timer is None:
            self.timer = self.loop.call_at(self.line[0][0], self.deliver)

    def deliver(self):
        now, delivered = self.loop.time(), 0
        up = self.relays.up and (self.relays.up_back or self.counter == "bytes_out")
        while self.line and self.line[0][0] <= now and up and self.other and self.other.writable:
            data = self.line.popleft()[1]
            delivered += len(data)
            self.other.write(data, self)
        if delivered >= WINDOW // 256 or self.unacknowledged >= WINDOW:
            self.loop.call_later(self.relays.rtt_ms / 2000, self.acknowledge, delivered)
        else:
            self.acknowledge(delivered)  # Saves a timer for each small message.
        due = self.line and self.line[0][0]
        self.timer = self.loop.call_at(due if due > now else now + 0.002, self.deliver) if self.line else None

    def write(self, data, sender):
        if self.transport.is_closing():
            return
        if data:
            self.transport.write(data)
            return
        sender.ended = True
        if sender.lost or self.ended:
            self.transport.close()
            sender.transport.close()
            return
        try:
            self.transport.write_eof()
        except OSError:
            self.transport.abort()

    def acknowledge(self, size):
        self.unacknowledged -= size
        if self.unacknowledged < WINDOW:
            self.transport.resume_reading()


class FarEnd(End):
    counter = "bytes_back"


class NearEnd(End):
    """The client's side. It opens the connection to the target, and counts requests."""

    counter = "bytes_out"

    def __init__(self, relays, target):
        super().__init__(relays)
        self.target, self.refused = target, False

    def connection_made(self, transport):
        super().connection_made(transport)
        self.relays.counts["connections"] += 1
        self.connecting = self.loop.create_task(self.connect())

    async def connect(self):
        await asyncio.sleep(self.relays.rtt_ms / 1000)
        try:
            if not self.relays.accepts:
                raise ConnectionRefusedError
            _, self.other = await self.loop.create_connection(lambda: FarEnd(self.relays, self), *self.target)
        except OSError:
            self.refused = True
            self.transport.abort()

    def deliver(self):
        if not self.refused:
            super().deliver()

    def data_received(self, data):
        if request := REQUEST_LINE.match(data):
            counts, waiting = self.relays.counts, self.relays.waiting
            waiting.add(self)
            counts.update(["requests", request[1].decode()])
            counts["peak"] = max(counts["peak"], len(waiting))
        super().data_received(data)

    def write(self, data, sender):
        if not data.startswith(b"HTTP/1.1 100 "):
            self.relays.waiting.discard(self)
        super().write(data, sender)

    def connection_lost(self, error):
        self.relays.waiting.discard(self)
        super().connection_lost(error)


class PreciseSelector(selectors.EpollSelector):
    """epoll rounds a timeout up to a millisecond, which would double a round trip of 1 ms."""

    def select(self, timeout=None):
        select.select([self], [], [], timeout)
        return super().select(0)


if __name__ == "__main__":
    event_loop = asyncio.SelectorEventLoop(PreciseSelector())
    event_loop.run_until_complete(Relays(event_loop).serve())
