"""Runs a guide for operators on servers of this machine, under the host names and paths of the page."""

import pathlib
import random
import re
from collections.abc import Collection, Sequence

from harness.guide import GUIDES, Guide, steps_of
from harness.server import FirnServer

# tests/kubernetes/test_chart_guides.py runs the sections of this name.
KUBERNETES = "On Kubernetes"
BODIES = {f"data/{number}": random.Random(number).randbytes(200_000) for number in range(20)}


def all_but(page: str, headings: Collection[str]) -> set[str]:
    return {step.heading for step in steps_of((GUIDES / f"{page}.md").read_text())} - set(headings)


class OperatorGuide(Guide):
    """The servers are firn-1, firn-2 and so on. Commands go to the first, and output has the page's names."""

    def __init__(self, page: str, folder: pathlib.Path, servers: Sequence[FirnServer],
                 elsewhere: Collection[str] = ()) -> None:
        self.servers = servers
        self.aliases: dict[str, str] = {}
        super().__init__(page, folder / "terminal", servers[0], elsewhere=elsewhere)

    def shell(self, script: str) -> str:
        hosts = {f"firn-{number}:9000": f"{each.host}:{each.port}" for number, each in enumerate(self.servers, 1)}
        names = self.aliases | hosts
        for shown, real in names.items():
            script = script.replace(shown, real)
        printed = super().shell(script)
        for shown, real in names.items():
            printed = printed.replace(real, shown)
        for server in self.servers:
            printed = printed.replace(f"{server.root}/drive", "/data")
        return re.sub(r"^disk I/O .*\n", "", printed, flags=re.M)  # That line depends on the kernel.


def fill(server: FirnServer) -> None:
    s3 = server.client(retries=5)
    s3.create_bucket(Bucket="lake")
    for key, body in BODIES.items():
        s3.put_object(Bucket="lake", Key=key, Body=body)


def check_filled(server: FirnServer) -> None:
    s3 = server.client(retries=8)
    assert [key for key, body in BODIES.items() if s3.get_object(Bucket="lake", Key=key)["Body"].read() != body] == []
