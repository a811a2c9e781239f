"""Master keys, the request parameters of each kind of encryption, and a scan of files for plaintext."""

import base64
import hashlib
import mmap
import os
import pathlib
import shutil
from collections.abc import Iterable, Iterator
from typing import Any

from harness.server import FirnServer

Parameters = dict[str, Any]

BLOCK = 65_520
MASTER_KEYS = {name: base64.b64encode(name.encode().ljust(32, b".")).decode() for name in ("main", "sales", "legal")}
CUSTOMER_KEY = b"customer-key-number-one-32-bytes"
OTHER_CUSTOMER_KEY = b"customer-key-number-two-32-bytes"


def master_keys(*names: str) -> dict[str, str]:
    """The environment of a server that has these keys, or all. The first is the default."""
    return {"FIRN_MASTER_KEY": ",".join(f"{name}:{MASTER_KEYS[name]}" for name in names or MASTER_KEYS)}


def customer(key: bytes = CUSTOMER_KEY, prefix: str = "") -> Parameters:
    """With the prefix "CopySource", the parameters of a copy's source."""
    return {f"{prefix}SSECustomerAlgorithm": "AES256", f"{prefix}SSECustomerKey": base64.b64encode(key).decode(),
            f"{prefix}SSECustomerKeyMD5": base64.b64encode(hashlib.md5(key).digest()).decode()}


def kms(key: str) -> Parameters:
    return {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": key}


WRITE: dict[str, Parameters] = {"plain": {}, "s3": {"ServerSideEncryption": "AES256"}, "kms": kms("sales"),
                                "c": customer()}


def read_key(mode: str, prefix: str = "") -> Parameters:
    """The parameters of reads and parts for an object that was written with WRITE[mode]."""
    return customer(prefix=prefix) if mode == "c" else {}


def mode_of(response: Parameters) -> str:
    if response.get("SSECustomerAlgorithm") == "AES256":
        return "c"
    return {None: "plain", "AES256": "s3", "aws:kms": "kms"}[response.get("ServerSideEncryption")]


def set_default(s3: Any, bucket: str, kms_key: str | None = None) -> None:
    default = {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": kms_key} if kms_key else {"SSEAlgorithm": "AES256"}
    rules = [{"ApplyServerSideEncryptionByDefault": default}]
    s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": rules})


def serve(root: pathlib.Path, session: Any) -> Iterator[FirnServer]:
    """For a fixture: a server with all master keys that takes customer keys over HTTP."""
    flags = ["--sse-c-over-http", "--lifecycle-day", "1s"]
    server = FirnServer(root, flags=flags, environment=master_keys())
    session.servers = [*getattr(session, "servers", []), server]
    yield server.start()
    code = server.stop()
    session.servers.remove(server)
    log = server.log_tail()
    shutil.rmtree(root, ignore_errors=True)
    assert code == 0, log


def data_regions(descriptor: int, size: int) -> Iterator[tuple[int, int]]:
    """Skips the holes and the unwritten space of segments."""
    end = 0
    while end < size:
        try:
            start = os.lseek(descriptor, end, os.SEEK_DATA)
        except OSError:
            return
        end = os.lseek(descriptor, start, os.SEEK_HOLE)
        yield start, end


def found_in(paths: Iterable[pathlib.Path], needles: dict[str, bytes]) -> set[str]:
    """The names of the needles that occur in these files, or in the files below these folders."""
    found: set[str] = set()
    for file in (each for path in paths for each in (path, *path.rglob("*")) if each.is_file()):
        if size := file.stat().st_size:
            with open(file, "rb") as opened, mmap.mmap(opened.fileno(), 0, prot=mmap.PROT_READ) as content:
                for start, end in list(data_regions(opened.fileno(), size)):
                    found |= {name for name, needle in needles.items()
                              if name not in found and content.find(needle, start, end) >= 0}
    return found
