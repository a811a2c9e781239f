"""A fixture that runs a test in a network namespace of its own."""

import concurrent.futures
import contextlib
import ctypes
import multiprocessing
import os

import pytest

from harness.network import Unavailable, run

CLONE_NEWNET = 0x40000000


@pytest.fixture
def own_network():
    with loopback_only():
        yield


@contextlib.contextmanager
def loopback_only():
    """For this thread and what it starts: nobody else reaches what listens on all addresses."""
    before = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(CLONE_NEWNET) != 0:
        pytest.skip(f"unshare: {os.strerror(ctypes.get_errno())}")
    try:
        run("ip", "link", "set", "lo", "up")
        yield
    except Unavailable as cause:
        pytest.skip(str(cause))
    finally:
        assert libc.setns(before, 0) == 0
        os.close(before)


def in_new_process(function, *arguments):
    """For a library with a global thread pool, such as PyIceberg, whose threads keep the namespace they began in."""
    with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
        return process.submit(function, *arguments).result()
