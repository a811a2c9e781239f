"""The generator's options for each row."""

from lib import generator, servers
from lib.program import Json
from lib.workloads import MIB

BUCKET = "bench"
NODES = 4
MIX: Json = {"op": "scan", "conc": 8}
BESIDE_MINIO: dict[str, Json] = {
    "range-8m": {"op": "range", "range": 8 * MIB, "count": 128, "conc": 8, "order": "each"},
    "get-64m": {"op": "get", "count": 16, "conc": 4, "order": "each"},
    "multipart-64m": {"op": "multipart", "count": 8, "conc": 8, "prefix": "written/"},
    "mix": MIX | {"count": 228},
}


def fill(server: servers.Started, load: generator.Generator, objects: int) -> Json:
    """Starts the server on empty drives, and uploads the dataset. Returns the options that read it."""
    dataset = {"size": 64 * MIB, "part": 16 * MIB, "prefix": "data/", "objects": objects}
    server.fresh()
    load.must(server, BUCKET, op="bucket", count=1, conc=1, retries=30)
    load.must(server, BUCKET, op="multipart", count=objects, conc=8, retries=30, **dataset)
    return dataset | {"verify": True}
