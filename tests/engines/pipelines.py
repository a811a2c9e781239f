"""What the tests of pipelines share: projects, keys, background programs, and a view of the stored objects."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any, TypeVar
from xml.etree import ElementTree

import pyarrow.parquet
import requests

from engines import programs
from harness.firn import Firn
from harness.identities import Identity, error_code, root
from harness.server import FirnServer

T = TypeVar("T")
PROJECTS = pathlib.Path(__file__).with_name("projects")
READ_ONLY = {"list", "get"}
READ_WRITE = READ_ONLY | {"put", "delete"}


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


def store_objects(server: FirnServer, bucket: str, contents: Mapping[str, bytes], prefix: str = "") -> None:
    for key, content in contents.items():
        response = server.wire().put(f"/{bucket}/{prefix}{key}", body=content)
        assert response.status == 200, str(response)


def local_files(folder: pathlib.Path) -> dict[str, bytes]:
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def notes(ids: Iterable[int], text: str = "note") -> list[dict[str, Any]]:
    return [{"id": n, "note": f"{text} {n}"} for n in ids]


def by_id(records: Iterable[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """The records in the form and order of `notes`."""
    return sorted(({"id": each["id"], "note": each["note"]} for each in records), key=lambda each: each["id"])


def parquet_records(*files: bytes) -> list[dict[str, Any]]:
    """Starts no thread, which would stay in the test's network namespace."""
    return [record for content in files for record in
            pyarrow.parquet.ParquetFile(pyarrow.BufferReader(content)).read(use_threads=False).to_pylist()]


def rights(user: Identity, folder: str) -> set[str]:
    """Tries each of READ_WRITE on an object in `folder`, which is s3://BUCKET/PREFIX/. Returns those that succeed."""
    bucket, prefix = folder.split("/", 3)[2:]
    owner, probe = root(user.server).s3, {"Bucket": bucket, "Key": f"{prefix}probe"}
    owner.put_object(**probe, Body=b"")
    codes = {"list": error_code(user.s3.list_objects_v2, Bucket=bucket, Prefix=prefix),
             "get": error_code(user.s3.get_object, **probe),
             "put": error_code(user.s3.put_object, **probe, Body=b""),
             "delete": error_code(user.s3.delete_object, **probe)}
    owner.delete_object(**probe)
    assert set(codes.values()) <= {None, "AccessDenied"}, codes
    return {action for action, code in codes.items() if code is None}


def assert_confined(user: Identity, folder: str, expected: set[str] = READ_WRITE) -> None:
    """The key has the expected rights in `folder`, and none in a folder with a longer name or at the bucket's top."""
    assert rights(user, folder) == expected
    assert rights(user, f"{folder.removesuffix('/')}-other/") == set()
    assert rights(user, f"s3://{folder.split('/')[2]}/") == set()


class Service:
    """A program in the background. Leaving its context kills it with its children."""

    def __init__(self, command: list[str | pathlib.Path], folder: pathlib.Path, settings: Mapping[str, str],
                 name: str = "") -> None:
        self.log_path = folder / f"{name or command[1]}.log"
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
