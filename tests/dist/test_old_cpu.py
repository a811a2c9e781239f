"""The programs on a CPU that lacks x86-64-v2, such as the default of older hypervisors."""

import platform
import shutil
import subprocess

import pytest

from harness.server import find_binary

EMULATOR = shutil.which("qemu-x86_64-static")


@pytest.mark.skipif(not EMULATOR or platform.machine() != "x86_64", reason="needs qemu-user-static on x86-64")
@pytest.mark.parametrize("program", ["firnd", "firn"])
def test_an_old_cpu_gets_a_message_and_not_an_illegal_instruction(program):
    old, new = (subprocess.run([EMULATOR, "-cpu", model, find_binary(program), "--version"], capture_output=True,
                               text=True, timeout=120) for model in ("kvm64", "Nehalem"))
    assert old.returncode == 1 and "needs an x86-64-v2 CPU" in old.stderr
    assert new.returncode == 0
