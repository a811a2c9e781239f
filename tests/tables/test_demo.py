"""The program behind `./dev demo`."""

import subprocess
import sys

from harness.server import REPOSITORY, find_binary


def test_the_demo_compacts_its_table():
    command = [sys.executable, REPOSITORY / "tools/dev/demo.py", "--firnd", find_binary(), "--commits", "5"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stderr
    assert "Before: data files 5," in done.stdout and "After: data files 1," in done.stdout
