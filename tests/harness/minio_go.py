"""Runs a case of client_comparison with minio-go or madmin-go, by the program in compat/minio_go.

A case's call is a tuple of arguments, or a list of steps. A step is a method's name followed by its arguments.
A test module gets the fixture with `run_go = minio_go.run_go`.
"""

import json
import re
import shutil
import subprocess

import pytest

from harness import conda
from harness.client_comparison import Case, fill, run_driver
from harness.server import REPOSITORY

# minio-go needs it. Debian 12 has Go 1.19.
GO_MINOR = 26


def find_go():
    if go := shutil.which("go"):
        version = subprocess.run([go, "version"], capture_output=True, text=True, check=True).stdout
        if int(re.search(r"go1\.(\d+)", version)[1]) >= GO_MINOR:
            return go
    installed = conda.find_program(f"go1_{GO_MINOR}", [f"go-nocgo=1.{GO_MINOR}"])
    assert installed, f"install Go 1.{GO_MINOR} or micromamba"
    return installed.with_name("go")


@pytest.fixture(scope="module")
def run_go(stores):
    program = REPOSITORY / "build" / "minio-go" / "driver"
    subprocess.run([find_go(), "build", "-mod=readonly", "-buildvcs=false", "-o", program, "."],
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
