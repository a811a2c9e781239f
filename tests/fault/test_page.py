"""What docs/internals/faults.md says of its commands: each finds a test, and shows the figures of those that pass."""

import re
import subprocess
import sys

from harness.server import REPOSITORY

TESTS = REPOSITORY / "tests"
PAGE = REPOSITORY / "docs" / "internals" / "faults.md"


def names_of_tests():
    """As ctest and pytest look for them: of each C++ binary, and of each function with its file."""
    for file in [*TESTS.rglob("CMakeLists.txt"), *TESTS.rglob("test_*.py")]:
        if file.suffix == ".py":
            functions = re.findall(r"^def (test_\w+)", file.read_text(), re.M)
            yield from (f"{file.relative_to(TESTS)}::{name}" for name in functions)
        else:
            yield from re.findall(r"^firn_test\((\w+)", file.read_text(), re.M)


def test_every_command_of_the_page_finds_a_test():
    asked = set(re.findall(r"\./dev test (\w+)", PAGE.read_text())) - {"NAME", "faults"}
    names = list(names_of_tests())
    assert len(asked) > 30
    assert [each for each in sorted(asked) if not any(each in name for name in names)] == []


def test_every_kind_of_fault_has_a_command():
    listed = re.findall(r"^\| (D\d+) \|.*\| `(?:\./dev|bench/)[^`]+` \|$", PAGE.read_text(), re.M)
    assert listed == [f"D{number}" for number in range(1, 20)]


def test_figures_of_tests_that_pass_are_shown(tmp_path):
    (tmp_path / "test_counts.py").write_text("def test_that_counts():\n    print('12 kills')\n")
    shown = subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "conftest", f"--basetemp={tmp_path / 'base'}",
                            str(tmp_path / "test_counts.py")], cwd=TESTS, capture_output=True, text=True).stdout
    assert "test_that_counts\n  12 kills\n" in shown
