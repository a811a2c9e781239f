"""Counts the rows of a store's metadata by kind, from a backup. See docs/internals/formats/metadata-keys.md."""

import collections
import struct

import pyarrow

FAMILIES = ("current", "uploads", "inline", "extents", "degraded", "freed", "buckets", "default")
# The keys of the other families begin with a number, and not with a letter for their kind.
LETTERED = {"uploads", "extents", "degraded", "buckets", "default"}
HEADER_BYTES = 4096
COMPRESSED = 1 << 31
BLOCK_HEAD, ROW_HEAD = struct.Struct("<IIQ"), struct.Struct("<BII")


def blocks_in(backup):
    """Yields each block's payload, decompressed, and its number of rows."""
    block = HEADER_BYTES
    while block < len(backup):
        payload_bytes, rows, _ = BLOCK_HEAD.unpack_from(backup, block)
        block += BLOCK_HEAD.size + payload_bytes
        payload = backup[block - payload_bytes:block]
        if rows & COMPRESSED:
            payload = pyarrow.CompressedInputStream(pyarrow.BufferReader(payload), "zstd").read()
        yield payload, rows & ~COMPRESSED


def decompressed(backup):
    """The rows, for a search for bytes."""
    return b"".join(payload for payload, _ in blocks_in(backup))


def rows_in(backup):
    """Yields the family and the key of each row."""
    for payload, rows in blocks_in(backup):
        row = 0
        for _ in range(rows):
            family, key_bytes, value_bytes = ROW_HEAD.unpack_from(payload, row)
            key = row + ROW_HEAD.size
            row = key + key_bytes + value_bytes
            yield FAMILIES[family], payload[key:key + key_bytes]


def kind_of(family, key):
    if family not in LETTERED:
        return family
    if family == "buckets" and key.startswith(b"e"):
        return "entry " + key[9:].split(b"\0")[0].decode()
    return f"{family} {key[:1].decode()}"


def count_rows(server):
    """By kinds such as "current", "extents p" and "entry table-policy"."""
    path = server.root / "rows.backup"
    server.run_job("backup", query=[("file", str(path))])
    try:
        return collections.Counter(kind_of(*row) for row in rows_in(path.read_bytes()))
    finally:
        path.unlink()
