"""The stores of the tests of replication rules, and changes that these tests share."""

import contextlib
import io
import shutil
import threading

import pytest
from boto3.s3.transfer import TransferConfig

from harness import tiers
from harness.bucket_replication import StoreProxy
from harness.server import FirnServer
from harness.tier_proxy import s3_error

MIB = 1 << 20
FLAGS = ["--metrics-public"]


def running(server):
    yield server.start()
    server.kill()
    shutil.rmtree(server.root, ignore_errors=True)


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    yield from running(FirnServer(tmp_path_factory.mktemp("source"), flags=FLAGS))


@pytest.fixture(scope="module")
def remote(tmp_path_factory):
    yield from running(tiers.remote_store("firn", tmp_path_factory.mktemp("remote")))


@pytest.fixture(scope="module")
def minio(tmp_path_factory):
    yield from running(tiers.remote_store("minio", tmp_path_factory.mktemp("minio")))


@pytest.fixture(scope="module")
def empty(tmp_path_factory):
    """The server into which a backup is restored."""
    yield from running(FirnServer(tmp_path_factory.mktemp("empty")))


@pytest.fixture(params=["remote", pytest.param("minio", marks=pytest.mark.engines)])
def any_store(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def proxy(remote):
    with StoreProxy(remote) as started:
        yield started


@contextlib.contextmanager
def in_one_batch(link, proxy, script):
    """The changes of the block are sent as one batch, to `script`. They follow an outage, and the new object `first`.

    The upload of `first` fails only after the block, so no batch can be read while the block runs.
    """
    held, written = threading.Event(), threading.Event()

    def fail_late(_):
        held.set()
        written.wait(60)
        return s3_error(500, "InternalError")

    proxy.script = fail_late
    link.put("first")
    assert held.wait(60)
    yield
    proxy.script = script
    written.set()


def reject(proxy, matches, status=403, code="AccessDenied"):
    proxy.script = lambda request: s3_error(status, code) if request.method == "PUT" and matches(request) else None


def heal(proxy):
    proxy.script = lambda request: None


def put_in_parts(link, key, body, part_bytes=5 * MIB):
    config = TransferConfig(multipart_threshold=part_bytes, multipart_chunksize=part_bytes)
    link.s3.upload_fileobj(io.BytesIO(body), link.bucket, key, Config=config, ExtraArgs={"Metadata": {"in": "parts"}})
