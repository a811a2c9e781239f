"""Batch uploads at and past each limit, on one io thread with 512 MiB of memory."""

import gzip
import json
import select
import socket
import tarfile
import zlib

import pytest

from harness.events import eventually

MIB = 1 << 20
BATCH = {"x-amz-meta-snowball-auto-extract": "true"}


def entry(name="f", content=b"", kind=tarfile.REGTYPE, records=None, style=tarfile.PAX_FORMAT):
    info = tarfile.TarInfo(name)
    info.size, info.type, info.pax_headers = len(content), kind, records or {}
    return info.tobuf(style) + content + bytes(-len(content) % 512)


def packed(tar):
    return gzip.compress(tar, 1)


def with_empty_blocks(count):
    """Four empty deflate blocks take five bytes."""
    plain = packed(entry())
    return plain[:10] + b"\x02\x08\x20\x80\x00" * (count // 4) + plain[10:]


def cases():
    """Yields a name, a body, and the error code if there is one."""
    yield "key", entry("k" * 1024), None
    yield "key + 1", entry("k" * 1025), "KeyTooLongError"
    for style in (tarfile.PAX_FORMAT, tarfile.GNU_FORMAT):
        yield "name", entry("./" * 2047 + "kk", style=style), None
        yield "name + 1", entry("./" * 2048 + "k", style=style), "KeyTooLongError"
        yield "name that is empty when cut", entry("./" * 3000 + "k", style=style), "KeyTooLongError"
        yield "huge name", packed(entry("a/" * 15 * MIB + "k", style=style)), "InvalidRequest"
    yield "extended header", entry(content=bytes(MIB), kind=b"K") + entry(), None
    yield "extended header + 1", entry(content=bytes(MIB + 1), kind=b"K") + entry(), "InvalidRequest"
    yield "records", entry(records={f"r{n}": "v" for n in range(64)}), None
    yield "records + 1", entry(records={f"r{n}": "v" for n in range(65)}), "InvalidRequest"
    long_size = entry(records={"size": "0" * 1_000_000})[:-512]
    yield "a size for many headers", packed(long_size + entry(kind=b"g") * 50_000 + entry()), "InvalidRequest"
    yield "files", packed(entry("./" * 700) * 10_000), None
    yield "files + 1", packed(entry() * 10_001), "InvalidRequest"
    yield "bytes", entry(content=bytes(32 * MIB - 512)), None
    yield "bytes + 1", bytes(32 * MIB + 1), "EntityTooLarge"
    yield "inflated bytes", packed(bytes(31 * MIB)), None
    yield "more inflated bytes", packed(bytes(32 * MIB)), "EntityTooLarge"
    yield "blocks", with_empty_blocks(99_000), None
    yield "more blocks", with_empty_blocks(25_000_000), "InvalidRequest"
    yield "gzip members", packed(b"") * 1_000_000, "InvalidRequest"


def peak_bytes(server):
    return int(server.process_status("VmHWM")) << 10


@pytest.fixture
def small(make_server):
    server = make_server(flags=["--io-threads", "1"])
    command = server.command
    server.command = lambda: ["prlimit", f"--data={512 * MIB}", *command()]
    server.start().client().create_bucket(Bucket="batch")
    return server


def test_each_limit_is_checked_before_it_costs_memory(small):
    before = peak_bytes(small)
    for name, body, code in cases():
        response = small.wire().put("/batch/all.tar", body=body, headers=BATCH)
        assert (response.status, response.code) == (400, code) if code else response.status == 200, name
        assert peak_bytes(small) - before < 160 * MIB, name


def test_blocks_may_end_anywhere(small, rng):
    content, deflate = bytes(rng.choices(b"ab", k=600_000)), zlib.compressobj(wbits=31)
    tar = entry(content=content)
    pieces = [deflate.compress(tar[at : at + 64]) + deflate.flush(zlib.Z_BLOCK) for at in range(0, len(tar), 64)]
    assert small.wire().put("/batch/all.tar", body=b"".join(pieces) + deflate.flush(), headers=BATCH).status == 200
    assert small.wire().get("/batch/f").body == content


def test_health_probes_overtake_an_archive_that_inflates_to_nothing(small):
    anyone = {"Effect": "Allow", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::batch/*"}
    small.client().put_bucket_policy(Bucket="batch", Policy=json.dumps({"Statement": [anyone]}))
    body = with_empty_blocks(101_000)
    head = "PUT /batch/all.tar HTTP/1.1\r\nHost: 127.0.0.1\r\nx-amz-meta-snowball-auto-extract: true\r\n"

    def probes_before_the_response():
        with socket.create_connection(("127.0.0.1", small.port)) as upload:
            upload.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body)
            count = 0
            while not select.select([upload], [], [], 0)[0]:
                assert small.wire().get("/firn/health/live").status == 200
                count += 1
            assert upload.recv(12) == b"HTTP/1.1 400"
            return count

    eventually(lambda: probes_before_the_response() >= 8, 30)
