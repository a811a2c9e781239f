"""Measures the CPU time of transitions, for Firn and for MinIO, and the bytes that Firn fetches for ranges.

Both sources have six drives with 4+2 coding, and move the same objects to one remote MinIO over HTTP. Only the source's
CPU time counts, from the new rule until the source is at rest again. Its idle rate is subtracted. MinIO's scanner runs
at its fastest, or it would find the objects only after many minutes.

  PYTHONPATH=bench:tests build/venv/bin/python bench/lifecycle/transition.py [--reclaim]
"""

import argparse
import contextlib
import pathlib
import random
import subprocess
import tempfile
import time
from typing import Any

from harness import tiers
from harness.server import REPOSITORY, FirnServer
from lib.result_format import format_result

MIB = 1 << 20
BUCKET = "source"
IDLE_SECONDS = 15
SETTLE_SECONDS = 5
RANGES = 20


def add_tier_to_minio(source: FirnServer, tier: tiers.Tier) -> None:
    alias = f"http://{source.access_key}:{source.secret_key}@{source.host}:{source.port}"
    command = [source.binary.with_name("mc"), "ilm", "tier", "add", "minio", "source", tier.name,
               "--endpoint", tier.remote.endpoint, "--bucket", tier.bucket,
               "--access-key", tier.remote.access_key, "--secret-key", tier.remote.secret_key]
    subprocess.run(command, env={"HOME": str(source.root), "MC_HOST_source": alias}, check=True, capture_output=True)


def measure_transition(source: FirnServer, tier: tiers.Tier, body: bytes, count: int) -> dict[str, float]:
    s3, total = source.client(retries=3), len(body) * count
    s3.create_bucket(Bucket=BUCKET)
    for number in range(count):
        s3.put_object(Bucket=BUCKET, Key=f"data/{number}", Body=body)
    time.sleep(SETTLE_SECONDS)
    before = source.cpu_seconds()
    time.sleep(IDLE_SECONDS)
    start, remote_start, began = source.cpu_seconds(), tier.remote.cpu_seconds(), time.monotonic()
    idle_rate = (start - before) / IDLE_SECONDS
    rules = {"Rules": [tiers.transition_rule(tier.name, "data/")]}
    s3.put_bucket_lifecycle_configuration(Bucket=BUCKET, LifecycleConfiguration=rules)
    while sum(tier.objects().values()) < total:  # Polls the remote store, so that the source does not pay for it.
        if time.monotonic() - began > 900:
            raise TimeoutError(f"the transitions do not end:\n{source.log_tail()}")
        time.sleep(1)
    time.sleep(SETTLE_SECONDS)
    cpu, wall = source.cpu_seconds() - start, time.monotonic() - began
    remote_cpu = tier.remote.cpu_seconds() - remote_start
    tiers.await_tiered(source, BUCKET, count)
    assert s3.get_object(Bucket=BUCKET, Key="data/0")["Body"].read() == body
    figures = {"cpu_s": cpu, "idle_cpu_s": idle_rate * wall, "wall_s": wall, "remote_cpu_s": remote_cpu,
               "cpu_s_per_gb": (cpu - idle_rate * wall) / total * 1e9}
    return {name: round(value, 3) for name, value in figures.items()}


def measure_ranges(source: FirnServer, tier: tiers.Tier, body: bytes) -> dict[int, int]:
    """For each length, the most bytes that a range fetched beyond it."""
    rng, extra = random.Random(1), {}
    for length in (size for size in (1, 4096, 65536, MIB, 16 * MIB) if size < len(body)):
        fetched = []
        for _ in range(RANGES):
            offset, before = rng.randrange(len(body) - length), tier.received_bytes(source)
            answer = source.wire().get(f"/{BUCKET}/data/0", headers={"range": f"bytes={offset}-{offset + length - 1}"})
            assert answer.body == body[offset:offset + length]
            fetched.append(tier.received_bytes(source) - before)
        extra[length] = max(fetched) - length
    return extra


def run(folder: pathlib.Path, minio: pathlib.Path, body: bytes, count: int, flags: list[str]) -> dict[str, Any]:
    remote = tiers.MinioServer(folder / "remote", minio, credentials=tiers.CREDENTIALS)
    firn = FirnServer(folder / "firn", flags=["--metrics-public", *flags])
    other = tiers.MinioServer(folder / "minio", minio, [folder / "minio" / f"drive{i}" for i in range(6)],
                              environment={"MINIO_STORAGE_CLASS_STANDARD": "EC:2", "MINIO_SCANNER_SPEED": "fastest"})
    results: dict[str, Any] = {"object_bytes": len(body), "objects": count, "firn_flags": flags}
    with contextlib.ExitStack() as cleanup:
        for server in (remote, firn, other):
            cleanup.callback(server.kill)
        tier = tiers.Tier(remote.start(), bucket="from-firn").add(firn.start())
        results["firn"] = measure_transition(firn, tier, body, count)
        results["range_extra_bytes_max"] = measure_ranges(firn, tier, body)
        firn.kill()
        tier = tiers.Tier(remote, bucket="from-minio")
        add_tier_to_minio(other.start(), tier)
        results["minio"] = measure_transition(other, tier, body, count)
    results["cpu_ratio"] = round(results["firn"]["cpu_s_per_gb"] / results["minio"]["cpu_s_per_gb"], 2)
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--objects", type=int, default=32)
    parser.add_argument("--object-kib", type=int, default=32 << 10)
    parser.add_argument("--reclaim", action="store_true", help="Firn also frees the local space within the measurement")
    options = parser.parse_args()
    minio = tiers.find_minio()
    if minio is None:
        parser.error(tiers.NO_MINIO)
    body = random.Random(0).randbytes(options.object_kib << 10)
    flags = ["--reclaim-grace", "1"] if options.reclaim else []
    with tempfile.TemporaryDirectory(prefix="transition-", dir=REPOSITORY / "build") as folder:
        print(format_result(run(pathlib.Path(folder), minio, body, options.objects, flags)), end="")


if __name__ == "__main__":
    main()
