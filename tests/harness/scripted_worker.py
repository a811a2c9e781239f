"""The worker's side of docs/internals/formats/worker-protocol.md, for scripts that play a faulty firn-table-worker."""

import ctypes
import os
import re
import socket
import struct
import sys

HEADER = struct.Struct("<4sHHII")
READY, READ, WRITE, CLOSE, RESULT, FAILURE = range(6, 12)


def number(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + number(value >> 7)


def text(value: str) -> bytes:
    return number(len(value.encode())) + value.encode()


class Channel:
    def __init__(self, connection: socket.socket, version: int = 4) -> None:
        self.version = version
        self.hash = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
        self.hash.argtypes, self.hash.restype = [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64], ctypes.c_uint64
        self.socket = connection
        self.stream = self.socket.makefile("rb")

    def send(self, kind: int, payload: bytes = b"") -> None:
        checksum = self.hash(payload, len(payload), kind) & 0xFFFFFFFF
        self.socket.sendall(HEADER.pack(b"FTWP", self.version, kind, len(payload), checksum) + payload)

    def receive_frame(self) -> tuple[int, bytes]:
        _, _, kind, size, _ = HEADER.unpack(self.stream.read(HEADER.size))
        return kind, self.stream.read(size)

    def receive(self) -> bytes:
        return self.receive_frame()[1]


def replace_output(worker: str, body: bytes) -> None:
    """Relays the frames of the real worker, but stores the smaller Parquet file `body`, padded, as its output."""
    server = Channel(socket.socket(fileno=3))
    ours, theirs = socket.socketpair()
    os.posix_spawn(worker, [worker, *sys.argv[1:]], {}, file_actions=[(os.POSIX_SPAWN_DUP2, theirs.fileno(), 3)])
    theirs.close()
    child, footer = Channel(ours), -8 - int.from_bytes(body[-8:-4], "little")
    while True:
        kind, payload = child.receive_frame()
        if kind == WRITE and payload.startswith(b"PAR1"):
            payload = body[:footer] + bytes(len(payload) - len(body)) + body[footer:]
        server.send(kind, payload)
        if kind != WRITE:
            child.send(*server.receive_frame())


class ScriptedWorker(Channel):
    """Starts by receiving a rewrite task."""

    def __init__(self, version: int = 4) -> None:
        super().__init__(socket.socket(fileno=3), version)
        self.send(READY)
        paths = [path.decode() for path in re.findall(rb"s3://[ -~]+?\.parquet", self.receive())]
        self.input_path, self.output_path = paths[0], paths[-1]

    def read(self, path: str, offset: int = 0, length: int = 4) -> bytes:
        self.send(READ, text(path) + number(offset) + number(length))
        return self.receive()

    def write(self, mebibytes: int) -> None:
        """Returns when the server has handled the writes."""
        for _ in range(mebibytes):
            self.send(WRITE, bytes(1 << 20))
        self.read(self.input_path)

    def close(self) -> None:
        self.send(CLOSE)
        self.receive()

    def succeed(self, path: str, rows: int, size: int) -> None:
        """Reports an unpartitioned data file without optional fields, and an empty row map."""
        file = b"\0" + text(path) + text("PARQUET") + b"\0" + number(rows) + number(size) + bytes(14)
        self.send(RESULT, b"\1" + file + text("") + number(rows))
