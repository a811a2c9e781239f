"""Buckets of small objects, and servers that pack them at once."""

import pathlib
import random
import shutil
import subprocess
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor

from harness.firn import Firn
from harness.server import FirnServer, find_binary
from harness.tier_trial import live_bytes, wait_until

KIB = 1024
FLAGS = ["--metrics-public", "--reclaim-grace", "1"]
SHARDS = 6


def set_packing(servers: Iterable[FirnServer], age: str = "1s") -> None:
    """Takes effect at the next start."""
    for server in servers:
        server.environment = server.environment | {"FIRN_PACK_AFTER": age}


def restart_packing(server: FirnServer, age: str = "1s") -> None:
    assert server.stop() == 0
    set_packing([server], age)
    server.start()


def packed(*servers: FirnServer) -> int:
    """The versions that these processes have packed."""
    return int(sum(server.metrics().get("firn_packed_versions_total", 0) for server in servers))


def await_extents(server: FirnServer, most: int) -> None:
    """Until so few extents are left, and the drives hold nothing else."""
    def holds() -> bool:
        found = server.run_job("fsck")
        return found["extents"] <= most and found["records"] == SHARDS * found["extents"]

    wait_until(holds, lambda: f"{server.run_job('fsck')}, {live_bytes(server)} bytes")


def assert_healthy(server: FirnServer) -> None:
    found = server.run_job("verify")
    assert not found["problems"], found


def restore(servers: Sequence[FirnServer], backup: pathlib.Path) -> None:
    """Leaves the servers stopped, with packing off."""
    for server in servers:
        server.kill()
    for drive in (drive for server in servers for drive in server.drives):
        shutil.rmtree(drive / "meta", ignore_errors=True)
    set_packing(servers, "0")
    command = [find_binary("firn"), "metadata", "restore", backup, "--drives", *servers[0].drives]
    done = subprocess.run(command, capture_output=True, text=True, env=servers[0].full_environment())
    assert done.returncode == 0, done.stderr


def reconciliation(server: FirnServer) -> str | None:
    return (server.status()["reconciliation"] or {}).get("state")


def jobs_show(servers: Sequence[FirnServer], name: str, reason: str) -> bool:
    lines = (line for server in servers for line in Firn(server).text("jobs").splitlines())
    return any(line.startswith(f"{name} ") and reason in line for line in lines)


def await_kept_packs(servers: Sequence[FirnServer], reason: str) -> None:
    """Until the recovery has given up for this reason, and the orphan sweep has run since the reconciliation."""
    wait_until(lambda: jobs_show(servers, "pack-recovery", reason), servers[0].log_tail)
    for server in servers:  # The sweep runs at each start.
        server.kill()
        server.launch()
    for server in servers:
        server.await_ready()
    wait_until(lambda: jobs_show(servers, "pack-recovery", reason), servers[0].log_tail)
    wait_until(lambda: jobs_show(servers, "orphan-sweep", "orphans"), servers[0].log_tail)


class SmallObjects:
    """A bucket, and the bodies that it must have."""

    def __init__(self, server: FirnServer, rng: random.Random, name: str = "small") -> None:
        self.server, self.rng, self.name = server, rng, name
        self.bodies: dict[str, bytes] = {}
        server.client(retries=8).create_bucket(Bucket=name)

    def put(self, prefix: str, sizes: Iterable[int]) -> list[str]:
        bodies = {f"{prefix}{number:05}": self.rng.randbytes(size) for number, size in enumerate(sizes)}

        def put_one(key: str) -> None:
            response = self.server.wire().put(f"/{self.name}/{key}", body=bodies[key])
            assert response.status == 200, str(response)

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(put_one, bodies))
        self.bodies |= bodies
        return list(bodies)

    def delete(self, keys: Sequence[str]) -> None:
        self.server.client().delete_objects(Bucket=self.name, Delete={"Objects": [{"Key": key} for key in keys]})
        for key in keys:
            del self.bodies[key]

    def size(self) -> int:
        return sum(map(len, self.bodies.values()))

    def wrong(self) -> list[str]:
        """The keys that do not return their bodies."""
        with ThreadPoolExecutor(8) as pool:
            read = pool.map(lambda key: self.server.wire().get(f"/{self.name}/{key}").body, self.bodies)
            return [key for key, body in zip(self.bodies, read, strict=True) if body != self.bodies[key]]
