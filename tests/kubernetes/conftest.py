"""One Kubernetes for all tests of this folder."""

import shutil

import pytest

from harness.kubernetes.installation import Applications, Installation
from harness.kubernetes.node import Node
from harness.kubernetes.programs import install
from harness.network import Unavailable
from harness.steady_clients import default_client


@pytest.fixture(scope="session")
def machine(tmp_path_factory):
    programs = install()
    folder = tmp_path_factory.mktemp("kubernetes")
    try:
        with Node(folder, programs) as node:
            yield node
    except Unavailable as cause:
        pytest.skip(str(cause))
    finally:
        for large in ("var/lib", "drives"):  # Logs are kept, with those of the pods.
            shutil.rmtree(folder / large, ignore_errors=True)


@pytest.fixture(scope="module")
def installation(machine):
    with Installation(machine) as made:
        yield made


@pytest.fixture
def serve(seed):
    """Begins the load on what is installed; it ends with the test."""
    begun = []

    def begin(installation, bucket, pause=0.5):
        service = installation.service()
        default_client(service).create_bucket(Bucket=bucket)
        begun.append(Applications(service, bucket, seed, pause))
        begun[0].wait_for_more(4)
        return begun[0]

    yield begin
    for clients in begun:
        clients.abandon()
