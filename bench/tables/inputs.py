"""Data files and commits, prepared outside the measured windows."""

import concurrent.futures
import itertools
import random
import struct
import threading
from collections.abc import Sequence
from typing import Any

import numpy
import pyarrow
import pyarrow.compute

from harness.manifest_schemas import ADDED
from harness.table_writer import TableWriter, arrow_schema, column, parquet_bytes

UPLOAD_THREADS = 8
WORDS = numpy.array([f"{number * 2654435761 % 16**6:x}" for number in range(2000)])
KINDS = ["long"] * 4 + ["int"] * 4 + ["double"] * 3 + ["string"] * 5
EVENT_COLUMNS = [column(number, "id" if number == 1 else f"c{number}", kind) for number, kind in enumerate(KINDS, 1)]
BOUND_FORMATS = {"long": "<q", "int": "<i", "double": "<d"}

# The bytes of a data file, and the fields of its manifest entry.
Content = tuple[bytes, dict[str, Any]]


def events(first: int, count: int) -> Any:
    """16 columns: ids, a time, small numbers, prices, four strings with few values, and a text."""
    rng = numpy.random.default_rng(first)
    ids = numpy.arange(first, first + count)
    longs = [ids, ids * 1000 + rng.integers(0, 1000, count), *(rng.integers(0, top, count) for top in (10**6, 10**9))]
    ints = [rng.integers(0, top, count) for top in (2, 24, 100, 5000)]
    prices = [rng.integers(0, top, count) / 100 for top in (100, 10**4, 10**6)]
    strings = [pyarrow.array(WORDS[rng.integers(0, top, count)]) for top in (4, 20, 200, 1000, 2000, 2000, 2000)]
    text = pyarrow.compute.binary_join_element_wise(*strings[4:], " ")
    return pyarrow.table([*longs, *ints, *prices, *strings[:4], text], schema=arrow_schema(EVENT_COLUMNS))


def content_of(rows: Any, columns: Sequence[dict[str, Any]]) -> Content:
    """A zstd file with one row group and page indexes, and its statistics as an engine writes them."""
    fields: dict[str, Any] = {"value_counts": [], "null_value_counts": [], "lower_bounds": [], "upper_bounds": []}
    for each in columns:
        extremes = pyarrow.compute.min_max(rows[each["name"]]).as_py().values()
        layout = BOUND_FORMATS.get(each["type"])
        bounds = [struct.pack(layout, value) if layout else value.encode() for value in extremes]
        for name, value in zip(fields, [len(rows), 0, *bounds], strict=True):
            fields[name].append({"key": each["id"], "value": value})
    return parquet_bytes(rows, write_page_index=True), fields | {"record_count": len(rows)}


def upload(table: Any, server: Any, contents: Sequence[Content], partitions: Sequence[Any] = (None,)) -> list[Any]:
    """Stores each content as an object of its own, in the partitions in turn."""
    local = threading.local()

    def store(content: Content, partition: Any) -> Any:
        if not hasattr(local, "writer"):
            local.writer = TableWriter(server, table.warehouse, table.name)
            local.writer.metadata = table.metadata
        return local.writer.raw_file(content[0], partition=partition, **content[1])

    with concurrent.futures.ThreadPoolExecutor(UPLOAD_THREADS) as pool:
        return list(pool.map(store, contents, itertools.cycle(partitions)))


def prepare_appends(table: Any, batches: Sequence[Sequence[Any]]) -> list[dict[str, Any]]:
    """Writes the manifests and lists of one append for each batch. Returns the requests, to be sent in order."""
    requests, parent = [], table.snapshot()
    manifests = list(table.manifests(parent))
    for batch in batches:
        snapshot_id = random.getrandbits(62) + 1
        number = table.metadata["last-sequence-number"] + 1
        manifest = table.write_manifest(snapshot_id, batch[0].spec_id, [(ADDED, file) for file in batch])
        manifests.insert(0, manifest | {"sequence_number": number, "min_sequence_number": number})
        snapshot = table.new_snapshot(snapshot_id, parent, manifests, {"operation": "append"})
        head = {"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": parent and parent["snapshot-id"]}
        branch = {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": snapshot_id}
        requests.append({"requirements": [head], "updates": [{"action": "add-snapshot", "snapshot": snapshot}, branch]})
        table.metadata["last-sequence-number"], parent = number, snapshot
    return requests


def send_appends(table: Any, requests: Sequence[dict[str, Any]]) -> None:
    for request in requests:
        table.update(*request["updates"], requirements=request["requirements"])


def batched(items: Sequence[Any], size: int) -> list[Sequence[Any]]:
    return [items[first : first + size] for first in range(0, len(items), size)]
