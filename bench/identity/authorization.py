"""Measures the cost of authorisation in a GET of 4 KiB.

The base is any firnd with the root key. It is compared with this build for the root key, and for a user whose
policy has 50 statements, in directories of 10 and 10,000 users. By default the figure is the server's CPU time, as the
median ratio over interleaved rounds. With --instructions it is callgrind's count, which leaves out the kernel.
A second server of the base shows the noise.

  PYTHONPATH=bench:tests build/venv/bin/python bench/identity/authorization.py BASE_FIRND [--instructions]
"""

import argparse
import contextlib
import io
import json
import os
import pathlib
import random
import statistics
import tempfile
import zipfile
from collections.abc import Iterator
from typing import Any

import instructions

from harness.server import FirnServer, find_binary
from lib import generator

BASE = "base, root key"
BUCKET = "bench"
OBJECTS = 500
STATEMENTS = 50
USER_SECRET = "the-secret-of-every-user"


def policy() -> dict[str, Any]:
    """Every statement has the action and the bucket of the requests. Only the last one has their prefix."""
    statements: list[dict[str, Any]] = [
        {"Effect": "Deny" if number % 5 == 0 else "Allow", "Action": ["s3:GetObject", "s3:PutObject"],
         "Resource": [f"arn:aws:s3:::{BUCKET}/team{number}/*"]} for number in range(STATEMENTS - 1)]
    statements.append({"Effect": "Allow", "Action": ["s3:Get*"], "Resource": [f"arn:aws:s3:::{BUCKET}/p/*"]})
    return {"Version": "2012-10-17", "Statement": statements}


def add_users(server: FirnServer, count: int) -> None:
    names = [f"user{number}" for number in range(count)]
    files = {"policies": {"fifty": policy()},
             "users": {name: {"secretKey": USER_SECRET, "status": "enabled"} for name in names},
             "user_mappings": {name: {"policy": "fifty"} for name in names}}
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(f"iam-assets/{name}.json", json.dumps(content))
    response = server.wire(timeout=600).put("/minio/admin/v3/import-iam", buffer.getvalue())
    if response.status != 200:
        raise SystemExit(f"the import of the users failed: {response}")


class Subject:
    """A server with the objects and `users` users. Without users, the root key reads."""

    def __init__(self, folder: pathlib.Path, binary: pathlib.Path, users: int, load: generator.Generator) -> None:
        self.server = FirnServer(folder, flags=["--io-threads", "1"])
        self.server.binary, self.load, self.users = binary, load, users
        address = f"{self.server.host}:{self.server.port}"
        self.root = instructions.Server(address, access=self.server.access_key, secret=self.server.secret_key)
        last_user = instructions.Server(address, access=f"user{users - 1}", secret=USER_SECRET)
        self.reader = last_user if users else self.root

    def fill(self) -> None:
        self.server.start()
        self.load.must(self.root, BUCKET, op="bucket", count=1, conc=1)
        self.load.must(self.root, BUCKET, op="put", count=OBJECTS, conc=16)
        if self.users:
            add_users(self.server, self.users)
        self.read(2 * OBJECTS)

    def read(self, count: int) -> None:
        self.load.must(self.reader, BUCKET, op="get", count=count, objects=OBJECTS, conc=16)

    def cpu_ns(self) -> int:
        tasks = pathlib.Path(f"/proc/{self.server.process.pid}/task")
        return sum(int(path.read_text().split()[0]) for path in tasks.glob("*/schedstat"))

    def microseconds_per_get(self, count: int) -> float:
        before = self.cpu_ns()
        self.read(count)
        return (self.cpu_ns() - before) / count / 1000

    def instructions_per_get(self, count: int) -> float:
        """Restarts the server under callgrind."""
        self.server.stop()
        folder, plain = self.server.root, self.server.command()
        self.server.command = lambda: ["valgrind", "--tool=callgrind", "--instr-atstart=no",
                                       f"--callgrind-out-file={folder}/callgrind", *plain, "--io-backend", "threads"]
        self.server.start(instructions.START_S)
        self.read(4 * OBJECTS)
        counter = instructions.Counter(self.server.process.pid, folder)
        counter.take("warm-up")
        self.read(count)
        counted = counter.take("get")[0] / count
        self.server.kill()
        return counted


@contextlib.contextmanager
def subjects(base: pathlib.Path, work: pathlib.Path) -> Iterator[dict[str, Subject]]:
    cpus = ",".join(map(str, sorted(os.sched_getaffinity(0))))
    load = generator.Generator(generator.build(work), cpus)
    rows = {BASE: (base, 0), "base again": (base, 0), "root key": (find_binary(), 0),
            "10 users": (find_binary(), 10), "10,000 users": (find_binary(), 10_000)}
    made = {name: Subject(work / str(number), binary, users, load)
            for number, (name, (binary, users)) in enumerate(rows.items())}
    try:
        for subject in made.values():
            subject.fill()
        yield made
    finally:
        for subject in made.values():
            subject.server.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("base", type=pathlib.Path, help="the firnd to compare with: an earlier one, or this build")
    parser.add_argument("--instructions", action="store_true", help="count instructions; needs valgrind")
    parser.add_argument("--rounds", type=int, default=25)
    parser.add_argument("--count", type=int, default=5000, help="requests in each round")
    parser.add_argument("--keep", type=pathlib.Path, help="a new folder in which to keep the drives and the profiles")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as work, subjects(arguments.base, arguments.keep or pathlib.Path(work)) as rows:
        measure = Subject.instructions_per_get if arguments.instructions else Subject.microseconds_per_get
        rounds = [{name: measure(rows[name], arguments.count) for name in random.sample(list(rows), len(rows))}
                  for _ in range(1 if arguments.instructions else arguments.rounds)]
    unit = "instructions" if arguments.instructions else "µs"
    for name in rows:
        ratios = sorted(each[name] / each[BASE] - 1 for each in rounds)
        print(f"{name:16}{statistics.median(each[name] for each in rounds):12,.1f} {unit}"
              f"{statistics.median(ratios):+8.1%}  (quartiles {ratios[len(ratios) // 4]:+.1%},"
              f" {ratios[len(ratios) * 3 // 4]:+.1%})")


if __name__ == "__main__":
    main()
