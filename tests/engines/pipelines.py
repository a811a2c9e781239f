"""What the tests of pipelines share: projects, keys, background programs, and a view of the stored objects."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Mapping
from typing import TypeVar
from xml.etree import ElementTree

import requests

from engines import programs
from harness.firn import Firn
from harness.identities import Identity
from harness.server import FirnServer

T = TypeVar("T")
PROJECTS = pathlib.Path(__file__).with_name("projects")


def copy_project(name: str, parent: pathlib.Path) -> pathlib.Path:
    """The programs write into their project's folder."""
    return pathlib.Path(shutil.copytree(PROJECTS / name, parent / name))


def granted_user(server: FirnServer, name: str, *grants: str) -> Identity:
    """A grant is a level and a target, such as "read lake/db"."""
    firn = Firn(server)
    key = firn.json("user", "add", name)
    for grant in grants:
        firn.text("grant", *grant.split(), "--user", name)
    return Identity(server, key["access_key"], key["secret_key"], name=name)


def key_variables(user: Identity) -> dict[str, str]:
    return {"AWS_ACCESS_KEY_ID": str(user.access_key), "AWS_SECRET_ACCESS_KEY": str(user.secret_key),
            "AWS_DEFAULT_REGION": "us-east-1"}


def stored_objects(server: FirnServer, bucket: str, prefix: str = "") -> dict[str, bytes]:
    """The contents by key, without `prefix` and without folder markers. Uses no SDK, unlike the programs."""
    wire = server.wire()
    listing = ElementTree.fromstring(wire.get(f"/{bucket}", query=[("list-type", "2"), ("prefix", prefix)]).body)
    assert listing.findtext("{*}IsTruncated") == "false"
    keys = [str(key.text) for key in listing.iterfind("{*}Contents/{*}Key")]
    responses = {key.removeprefix(prefix): wire.get(f"/{bucket}/{key}") for key in keys if not key.endswith("/")}
    assert all(response.status == 200 for response in responses.values()), responses
    return {key: response.body for key, response in responses.items()}


class Service:
    """A program in the background. Leaving its context kills it with its children."""

    def __init__(self, command: list[str | pathlib.Path], folder: pathlib.Path, settings: Mapping[str, str]) -> None:
        self.log_path = folder / f"{command[1]}.log"
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(command, cwd=folder, env=programs.environment(folder, settings),
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def __enter__(self) -> "Service":
        return self

    def __exit__(self, *_: object) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def wait_for(self, look: Callable[[], T], seconds: float = 600) -> T:
        """The first true result of `look`. Fails at once if the program ends."""
        deadline = time.monotonic() + seconds
        while not (found := look()):
            assert self.process.poll() is None and time.monotonic() < deadline, self.log_path.read_text()[-6000:]
            time.sleep(0.5)
        return found

    def wait_for_url(self, url: str) -> None:
        def responds() -> bool:
            try:
                return requests.get(url, timeout=30).ok
            except requests.RequestException:
                return False

        self.wait_for(responds)
