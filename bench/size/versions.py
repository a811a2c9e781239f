"""One key with many versions."""

import concurrent.futures
import pathlib
from collections.abc import Iterator

from harness import lifecycle_rules
from harness.table_reader import Objects
from size.meter import SizedServer, await_true
from tables.meter import WAREHOUSE, Figures

WRITERS = 10
KEPT_VERSIONS = 100
PATH = f"s3://{WAREHOUSE}/state"


def run(folder: pathlib.Path, count: int) -> Iterator[tuple[str, Figures]]:
    with SizedServer(folder) as server:
        s3, objects, wire = server.firnd.client(), Objects(server.firnd), server.firnd.wire()
        s3.put_bucket_versioning(Bucket=WAREHOUSE, VersioningConfiguration={"Status": "Enabled"})

        def write(versions: int) -> None:
            own = Objects(server.firnd)
            for _ in range(versions):
                own.put(PATH, bytes(100))

        def fill() -> None:
            with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
                list(pool.map(write, [count // WRITERS] * WRITERS))

        def list_versions() -> None:
            page = wire.get(f"/{WAREHOUSE}", query={"versions": None})
            while page.text("IsTruncated") == "true":
                after = {"key-marker": "state", "version-id-marker": page.text("NextVersionIdMarker")}
                page = wire.get(f"/{WAREHOUSE}", query={"versions": None} | after)

        def keep_newest() -> None:
            action = {"NoncurrentDays": 1, "NewerNoncurrentVersions": KEPT_VERSIONS}
            lifecycle_rules.put_rules(s3, WAREHOUSE, lifecycle_rules.rule("keep", NoncurrentVersionExpiration=action))
            await_true(lambda: server.get("usage")["buckets"][0]["noncurrent_versions"] <= KEPT_VERSIONS)

        yield "PUT", server.step(count, fill)
        yield "GET", server.repeat(2000, lambda: objects.get(PATH))
        yield "LIST of objects", server.repeat(200, lambda: wire.get(f"/{WAREHOUSE}"))
        yield "LIST of versions, each", server.step(count, list_versions)
        yield "expiry of all but the newest", server.step(count, keep_newest)
        yield "LIST of the rest", server.repeat(50, list_versions)
        yield "PUT under the rule", server.repeat(500, lambda: objects.put(PATH, bytes(100)))
