"""The test runner's own rules: tests/tiers.py."""

import os
import re
import subprocess
import sys

import pytest

import tiers
from harness.server import REPOSITORY, free_port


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


def test_every_listed_long_test_exists():
    for name in tiers.LONG_TESTS:
        file, _, test = name.partition("[")[0].partition("::")
        assert (f"def {test}(" if test else "def test_") in (REPOSITORY / "tests" / file).read_text(), name


def test_smoke_and_slow_divide_the_tests_between_them(tmp_path):
    source = ("import pytest\n@pytest.fixture\ndef browser(): pass\n@pytest.fixture\ndef page(browser): pass\n"
              "def test_page(page): pass\ndef test_api(): pass\n")
    for option, selected in (("--smoke", "test_api"), ("--slow", "test_page")):
        listed = run_pytest(tmp_path, source, option, "--collect-only").stdout
        assert re.findall(r"::(\w+)", listed) == [selected]


def test_the_long_tests_are_those_that_depend_on_the_option(tmp_path):
    source = ("import pytest\n@pytest.fixture\ndef full(): pass\n@pytest.fixture\ndef rounds(full): pass\n"
              "def test_scaled(rounds): pass\n@pytest.mark.faults_only\ndef test_soak(): pass\ndef test_api(): pass\n")
    listed = run_pytest(tmp_path, source, "-p", "shards", "-m", "long", "--collect-only").stdout
    assert re.findall(r"::(\w+)", listed) == ["test_scaled", "test_soak"]
    readers = [path.name for path in (REPOSITORY / "tests").glob("*/*.py")
               if re.search(r'getoption\("(--)?full', path.read_text())]
    assert not readers, "only the fixture `full` puts a test into the nightly run"


def test_servers_that_have_not_started_get_different_ports():
    ports = [free_port() for _ in range(20_000)]
    assert all(len(set(ports[at:at + 4])) == 4 for at in range(len(ports) - 4))
