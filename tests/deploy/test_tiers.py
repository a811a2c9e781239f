"""The test runner's own rules: tests/tiers.py."""

import os
import subprocess
import sys

import pytest

import tiers
from harness.server import REPOSITORY


def run_pytest(folder, source, *options, path="test_sample.py"):
    (folder / path).parent.mkdir(exist_ok=True)
    (folder / path).write_text(source)
    (folder / "pytest.ini").write_text("[pytest]\n")
    return subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "tiers", *options], cwd=folder, text=True,
                          env=os.environ | {"PYTHONPATH": str(REPOSITORY / "tests")}, capture_output=True)


@pytest.mark.parametrize("source", [
    "import pytest\ndef test_it(): pytest.skip('no loop device')\n",
    "import pytest\n@pytest.mark.skip(reason='later')\ndef test_it(): pass\n",
    "import pytest\npytest.importorskip('no_such_module')\ndef test_it(): pass\n",
], ids=["call", "mark", "module"])
def test_an_unexpected_skip_fails_on_a_privileged_machine(tmp_path, source):
    result = run_pytest(tmp_path, source)
    assert ("unexpected skip" in result.stdout) == tiers.can_inject_faults(), result.stdout


def test_an_expected_skip_passes(tmp_path):
    result = run_pytest(tmp_path, "import pytest\ndef test_it(): pytest.skip('this machine has no IPv6')\n")
    assert (result.returncode, "1 skipped" in result.stdout) == (0, True)


def test_a_renamed_smoke_test_is_an_error(tmp_path):
    result = run_pytest(tmp_path, "def test_renamed(): pass\n", "--smoke", path="fault/test_kill.py")
    assert result.returncode == pytest.ExitCode.USAGE_ERROR
    assert "the smoke test for 'kill -9' does not exist" in result.stderr
