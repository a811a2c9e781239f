"""Measures the CPU time of encrypted and plain GETs and PUTs, for Firn and for MinIO.

Both servers have six drives with 4+2 coding and one master key, and serve one client over HTTP. Only the server's CPU
time counts. The rounds alternate between the servers, and each figure is the median of its rounds. Firn reads its
drives with O_DIRECT; MinIO may use the page cache.
"""

import argparse
import base64
import collections
import contextlib
import json
import os
import pathlib
import random
import statistics
import tempfile
from collections.abc import Callable
from typing import Any

from harness import tiers
from harness.server import REPOSITORY, FirnServer

BUCKET = "bench"
MODES = {"plain": {}, "encrypted": {"x-amz-server-side-encryption": "AES256"}}

Call = Callable[[FirnServer, str, bytes], None]


def put(server: FirnServer, mode: str, body: bytes) -> None:
    response = server.wire().put(f"/{BUCKET}/{mode}", body, headers=MODES[mode], payload="UNSIGNED-PAYLOAD")
    if response.status != 200:
        raise RuntimeError(f"PUT failed: {response}")


def get(server: FirnServer, mode: str, body: bytes) -> None:
    response = server.wire().get(f"/{BUCKET}/{mode}")
    if response.body != body or any(response.headers.get(name) != value for name, value in MODES[mode].items()):
        raise RuntimeError(f"GET returned other bytes or another encryption: {response}")


def cpu_ms(server: FirnServer, call: Call, mode: str, body: bytes, count: int) -> float:
    before = server.cpu_seconds()
    for _ in range(count):
        call(server, mode, body)
    return float(server.cpu_seconds() - before) / count * 1000


def measure(servers: dict[str, FirnServer], body: bytes, rounds: int, gets: int) -> dict[str, Any]:
    samples: dict[tuple[str, str], list[float]] = collections.defaultdict(list)
    for _ in range(rounds):
        for name, server in servers.items():
            for mode in MODES:
                samples[f"put_{mode}", name].append(cpu_ms(server, put, mode, body, 2))
                get(server, mode, body)  # Warms the server up.
                samples[f"get_{mode}", name].append(cpu_ms(server, get, mode, body, gets))
    results: dict[str, Any] = collections.defaultdict(dict)
    for (workload, name), values in samples.items():
        results[workload][f"{name}_cpu_ms"] = round(statistics.median(values), 1)
        results[workload][f"{name}_rounds"] = [round(value, 1) for value in values]
    for figures in results.values():
        figures["cpu_ratio"] = round(figures["firn_cpu_ms"] / figures["minio_cpu_ms"], 2)
    return {"object_bytes": len(body), "gets_per_round": gets, **results}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--object-mib", type=int, default=64)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--gets", type=int, default=20, help="in each round")
    options = parser.parse_args()
    minio = tiers.find_minio()
    if minio is None:
        parser.error(tiers.NO_MINIO)
    key = "bench:" + base64.b64encode(os.urandom(32)).decode()
    minio_key = {"MINIO_KMS_SECRET_KEY": key}
    with contextlib.ExitStack() as cleanup:
        folder = pathlib.Path(
            cleanup.enter_context(tempfile.TemporaryDirectory(prefix="encryption-", dir=REPOSITORY / "build")))
        servers = {
            "firn": FirnServer(folder / "firn", environment={"FIRN_MASTER_KEY": key}),
            "minio": tiers.MinioServer(folder / "minio", minio, [folder / "minio" / f"drive{i}" for i in range(6)],
                                       environment={"MINIO_STORAGE_CLASS_STANDARD": "EC:2", **minio_key}),
        }
        for server in servers.values():
            cleanup.callback(server.kill)
            server.start().client(retries=5).create_bucket(Bucket=BUCKET)
        body = random.Random(0).randbytes(options.object_mib << 20)
        print(json.dumps(measure(servers, body, options.rounds, options.gets), indent=1))


if __name__ == "__main__":
    main()
