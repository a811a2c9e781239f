"""Runs a case of client_comparison with minio-go or madmin-go, by the program in compat/minio_go.

A case's call is a tuple of arguments, or a list of steps. A step is a method's name followed by its arguments.
A test module gets the fixture with `run_go = minio_go.run_go`.
"""

import json
import subprocess

import pytest

from harness.client_comparison import Case, fill, run_driver
from harness.server import REPOSITORY


@pytest.fixture(scope="module")
def run_go(stores):
    program = REPOSITORY / "build" / "minio-go" / "driver"
    subprocess.run(["go", "build", "-mod=readonly", "-buildvcs=false", "-o", program, "."],
                   cwd=REPOSITORY / "tests" / "compat" / "minio_go", check=True)

    def run(store, case):
        steps = case.call if isinstance(case.call, list) else [(case.method, *case.call)]
        assert not steps or case.method in [step[0] for step in steps]
        text = json.dumps([{"method": method, "arguments": arguments} for method, *arguments in steps])
        return run_driver([program], store, {"steps": json.loads(fill(text, store))})

    return run


def methods(store, run):
    with store.prepared([], []):
        return run(store, Case("", [])).result
