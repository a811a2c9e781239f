"""The stores that these tests share. tiers.py leaves each test that uses them to `./dev test full`."""

import contextlib
import functools
import shutil

import pytest

from harness.other_stores import await_writes, make_store


@pytest.fixture(scope="session")
def other_stores(tmp_path_factory):
    """Returns the store of a kind, and starts it at its first use."""
    with contextlib.ExitStack() as cleanup:
        @functools.cache
        def started(kind):
            root = tmp_path_factory.mktemp(kind)
            cleanup.callback(shutil.rmtree, root, ignore_errors=True)
            server = make_store(kind, root)
            cleanup.callback(server.kill)
            await_writes(server.start())
            return server

        yield started


@pytest.fixture
def store(request, other_stores, kind):
    """The store of the test's parameter `kind`. The report of a failure has its log."""
    server = other_stores(kind)
    request.node.servers = [*getattr(request.node, "servers", []), server]
    return server
