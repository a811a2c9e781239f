"""Builds the Debian package of the programs under test, and installs it into a fresh root file system."""

import os
import pathlib
import re
import shutil
import subprocess
import sys

from harness.server import REPOSITORY, find_binary

sys.path += [str(REPOSITORY / "deploy" / folder) for folder in ("debian", "release")]

import emulation  # noqa: E402
from bootstrap import bootstrap_command  # noqa: E402


def run(*command, **options):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{command}: {done.stdout[-2000:]}{done.stderr[-2000:]}"
    return done.stdout


def is_unpacked_tarball():
    return not (find_binary().parents[1] / "CMakeCache.txt").exists()


def build_directory():
    """An unpacked tarball has none, so the tests of CMake's own rules then use the source build."""
    return REPOSITORY / "build" / "release" if is_unpacked_tarball() else find_binary().parents[1]


def build_compiler():
    (path,) = re.findall(r"^CMAKE_CXX_COMPILER:\w+=(.*)", (build_directory() / "CMakeCache.txt").read_text(), re.M)
    return path


def build_package(directory):
    """For the programs of a release, this copies the package of that release."""
    if is_unpacked_tarball():
        assert "RELEASE_FILES" in os.environ, f"{find_binary()} is not in a build: set RELEASE_FILES to its release"
        (package,) = pathlib.Path(os.environ["RELEASE_FILES"]).glob("*.deb")
        return pathlib.Path(shutil.copy(package, directory))
    script = REPOSITORY / "deploy" / "debian" / "build_package.py"
    printed = run(sys.executable, script, "--build", build_directory(), "--output", directory, "--uncompressed")
    return pathlib.Path(printed.splitlines()[-1])


def unpack(package, directory):
    run("dpkg-deb", "--raw-extract", package, directory)
    return directory


def bootstrap(root, package=None):
    """Creates a minimal system of this machine's release from its apt sources. Only the package is added."""
    added = ["--hook-dir=/usr/share/mmdebstrap/hooks/file-mirror-automount", f"--include={package}"] if package else []
    run(*bootstrap_command(root, "--mode=root", *added))


def inside(root, *command, user="root", emulated=False):
    """Returns the command line that runs `command` in the root. Its mounts disappear when it exits."""
    script = 'mount -t proc proc "$0/proc" && exec "$@"'
    arm64 = [sys.executable, emulation.__file__] if emulated else []
    return ["unshare", "--mount", "bash", "-c", script, str(root), *arm64, "chroot", f"--userspec={user}:{user}",
            str(root), *map(str, command)]
