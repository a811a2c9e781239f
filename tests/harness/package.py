"""Builds the Debian package of the programs under test, and installs it into a fresh root file system."""

import pathlib
import platform
import subprocess
import sys

from harness.server import REPOSITORY, find_binary


def run(*command, **options):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{command}: {done.stdout[-2000:]}{done.stderr[-2000:]}"
    return done.stdout


def build_directory():
    return find_binary().parents[1]


def build_package(directory):
    script = REPOSITORY / "deploy" / "debian" / "build_package.py"
    printed = run(sys.executable, script, "--build", build_directory(), "--output", directory)
    return pathlib.Path(printed.splitlines()[-1])


def unpack(package, directory):
    run("dpkg-deb", "--raw-extract", package, directory)
    return directory


def bootstrap(root, package):
    """Creates a minimal system of this machine's release from its apt sources. Only the package is added."""
    release = platform.freedesktop_os_release()["VERSION_CODENAME"]
    targets = run("apt-get", "indextargets", "--no-release-info", "--format", "deb $(REPO_URI) $(RELEASE) $(COMPONENT)",
                  "Created-By: Packages")
    sources = sorted({line for line in targets.splitlines() if line.split()[2].split("-")[0] == release})
    assert sources, f"apt has no source for {release}"
    proxies = [f"--aptopt={line}" for line in run("apt-config", "dump").splitlines() if "::Proxy" in line]
    run("mmdebstrap", "--mode=root", "--variant=essential", '--aptopt=Acquire::Retries "3"', *proxies,
        "--hook-dir=/usr/share/mmdebstrap/hooks/file-mirror-automount", f"--include={package}", release, root, *sources)


def inside(root, *command, user="root"):
    """Returns the command line that runs `command` in the root. Its mounts disappear when it exits."""
    script = 'mount -t proc proc "$0/proc" && exec chroot --userspec="$1:$1" "$0" "${@:2}"'
    return ["unshare", "--mount", "bash", "-c", script, str(root), user, *map(str, command)]
