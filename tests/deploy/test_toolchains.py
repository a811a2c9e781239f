"""How ./dev chooses and installs toolchains. The tools and micromamba are scripts that the tests write."""

import os
import pathlib
import re
import subprocess

import pytest

from harness.server import REPOSITORY

SCRIPT = """
set -euo pipefail
say() { echo "$*" >&2; }
source tools/dev/toolchains.sh
toolchain_table() { echo 'build,test  tool  1.100  tool  tool --version'; }
ensure_toolchains "$@"
tool --version
command -v dependency || true
"""
MICROMAMBA = r"""
echo "${*: -1}" >>"$HOME/installs"
while [ "$1" != --prefix ]; do shift; done
mkdir -p "$2/bin"
[ ! -e "$HOME/offline" ] || exit 1
printf '#!/bin/sh\necho tool 1.100.7\n' | tee "$2/bin/tool" >"$2/bin/dependency"
chmod +x "$2"/bin/*
"""


class Machine:
    def __init__(self, home: pathlib.Path) -> None:
        self.home = home
        (home / "installs").touch()
        self.add("micromamba", MICROMAMBA)

    def add(self, name: str, script: str) -> None:
        (self.home / name).write_text(f"#!/bin/bash\n{script}\n")
        (self.home / name).chmod(0o755)

    def start(self, *sets: str) -> subprocess.Popen[str]:
        return subprocess.Popen(["bash", "-c", SCRIPT, "dev", *sets], cwd=REPOSITORY, text=True,
                                env={"HOME": str(self.home), "PATH": f"{self.home}:{os.defpath}"},
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def version(self, *sets: str) -> str:
        output, errors = (process := self.start(*sets)).communicate()
        assert process.returncode == 0, errors
        return output.strip()

    def installs(self) -> list[str]:
        return (self.home / "installs").read_text().split()


@pytest.fixture
def machine(tmp_path: pathlib.Path) -> Machine:
    return Machine(tmp_path)


@pytest.mark.parametrize("printed", ["tool 1.100", "version go1.100.1 linux/amd64", "v2.0.0", "tool 26 2026-01-01"])
def test_a_tool_that_is_new_enough_is_used(machine: Machine, printed: str) -> None:
    machine.add("tool", f"echo {printed}")
    assert machine.version("build") == printed
    assert machine.installs() == []


@pytest.mark.parametrize("tool", [None, "echo tool 1.99.9", "echo 1.100 is not installed; exit 127", "echo unknown"])
def test_any_other_is_installed_once_and_without_its_dependencies_on_path(machine: Machine, tool: str | None) -> None:
    if tool:
        machine.add("tool", tool)
    assert machine.version("build", "test") == machine.version("test") == "tool 1.100.7"
    assert machine.installs() == ["tool=1.100"]


def test_only_the_named_sets_are_installed(machine: Machine) -> None:
    machine.add("tool", "echo tool 1.0")
    assert machine.version("bench") == "tool 1.0"


def test_concurrent_commands_share_an_installation(machine: Machine) -> None:
    processes = [machine.start("build") for _ in range(4)]
    assert {process.communicate()[0] for process in processes} == {"tool 1.100.7\n"}
    assert machine.installs() == ["tool=1.100"]


def test_a_failed_installation_names_the_tool_and_is_tried_again(machine: Machine) -> None:
    (machine.home / "offline").touch()
    output, errors = (process := machine.start("build")).communicate()
    assert (process.returncode, output) == (1, "")
    assert "tool 1.100 is not on PATH" in errors
    (machine.home / "offline").unlink()
    assert machine.version("build") == "tool 1.100.7"


def test_contributing_lists_the_versions_of_the_table() -> None:
    table = subprocess.check_output(["bash", "-c", "source tools/dev/toolchains.sh; toolchain_table"], cwd=REPOSITORY,
                                    text=True)
    required = {tuple(row.split()[1:3]) for row in table.splitlines()}
    listed = re.findall(r"(?m)^\| [\w.]+ \| ([\d.]+) \| `(\w+)` \|", (REPOSITORY / "CONTRIBUTING.md").read_text())
    assert {(package, version) for version, package in listed} == required
