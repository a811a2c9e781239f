"""The wheel in a new virtual environment outside the checkout. Times are printed, not asserted."""

import importlib.metadata
import os
import pathlib
import re
import statistics
import sys
import sysconfig
import tempfile
import time

import pytest

from harness.package import run
from harness.server import REPOSITORY, FirnServer, find_binary

README = REPOSITORY / "deploy/python/README.md"
START_TIMES = """
import pytest, urllib.request

@pytest.mark.parametrize("number", range(5))
def test_start(firn_server, number):
    with urllib.request.urlopen(f"{firn_server.endpoint}/firn/health/ready") as response:  # No retry, unlike a client.
        assert response.status == 200
    assert firn_server.run("status")
"""
FIXTURES = """
import boto3, pytest

@pytest.fixture
def firn_settings():
    return {"FIRN_REGION": "eu-north-1"}

@pytest.mark.parametrize("number", range(2))
def test_each_test_has_an_empty_bucket(firn_server, number):
    s3 = boto3.client("s3", **firn_server.s3_options())
    assert s3.get_bucket_location(Bucket="test")["LocationConstraint"] == "eu-north-1"
    assert s3.list_objects_v2(Bucket="test")["KeyCount"] == 0
    s3.put_object(Bucket="test", Key="left", Body=b"")
"""


class Environment:
    def __init__(self, folder):
        self.folder = folder
        (folder / "tmp").mkdir()
        self.variables = {"PATH": f"{folder}/venv/bin:/usr/bin:/bin", "HOME": str(folder),
                          "TMPDIR": str(folder / "tmp"), "AWS_EC2_METADATA_DISABLED": "true"}

    def run(self, *command):
        return run(*command, env=self.variables, cwd=self.folder)

    def pytest(self, source, *options):
        (self.folder / "test_sample.py").write_text(source)
        return self.run("python", "-m", "pytest", "-q", "-p", "no:cacheprovider", *options, "test_sample.py")


@pytest.fixture(scope="module")
def installed(release):
    """pytest and the clients are those of this process, so that no package index is needed."""
    (wheel,) = release.glob("*.whl")
    with tempfile.TemporaryDirectory() as folder:
        environment = Environment(pathlib.Path(folder))
        started = time.monotonic()
        environment.run(sys.executable, "-m", "venv", "venv")
        environment.run("pip", "install", "--no-index", "--disable-pip-version-check", wheel)
        environment.install_seconds = time.monotonic() - started
        (environment.packages,) = environment.folder.glob("venv/lib/*/site-packages")
        (environment.packages / "clients.pth").write_text(sysconfig.get_path("purelib"))
        yield environment


def test_the_examples_of_its_readme_write_and_compact_a_table(installed):
    tests, script = re.findall(r"```python\n(.*?)```", README.read_text(), re.DOTALL)
    started = time.monotonic()
    assert "2 passed" in installed.pytest(tests)
    print(f"venv and pip install: {installed.install_seconds:.1f} s; the two tests: {time.monotonic() - started:.1f} s")
    assert installed.run("python", "-c", script).startswith("http://127.0.0.1:")


def test_the_fixture_returns_a_server_that_is_ready(installed):
    """Also prints the start time for the wheel's README. A bound on it would fail on a busy machine."""
    report = installed.pytest(START_TIMES, "--durations=0", "--durations-min=0")
    seconds = [float(each) for each in re.findall(r"^([\d.]+)s setup", report, re.MULTILINE)]
    assert "5 passed" in report and len(seconds) == 5
    print(f"median {statistics.median(seconds):.2f} s, slowest {max(seconds):.2f} s")


def test_each_test_gets_its_own_server_and_leaves_no_file(installed):
    assert "2 passed" in installed.pytest(FIXTURES)
    assert list((installed.folder / "tmp").glob("firn-*")) == []


def test_the_commands_are_on_the_path_and_firnd_receives_signals(installed, tmp_path):
    for name in ("firn", "firnd"):
        assert installed.run(name, "--version") == run(find_binary(name), "--version")
    server = FirnServer(tmp_path)
    server.binary = installed.folder / "venv/bin/firnd"
    try:
        assert server.start().stop() == 0
    finally:
        server.kill()


def test_it_is_typed_and_has_its_licenses(installed):
    (package,) = importlib.metadata.distributions(name="firn-server", path=[os.fspath(installed.packages)])
    assert {"py.typed", "LICENSE", "third-party-licenses.txt", "NOTICE.txt", "sbom.cdx.json"} <= {
        file.name for file in package.files}
    assert not package.requires
