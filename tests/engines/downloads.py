"""Downloads of the engine tests. They are cached outside the checkout, so that every clone on a machine shares them."""

import contextlib
import functools
import hashlib
import importlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "firn"
REQUIREMENTS = pathlib.Path(__file__).with_name("requirements.txt")
CONDA_INSTALL = pathlib.Path(__file__).resolve().parents[2] / "tools" / "dev" / "conda_install.py"
PIP_INSTALL = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--retries", "5",
               "--use-pep517", "--cache-dir", CACHE / "pip"]


@functools.cache
def install_python_packages():
    """Installs requirements.txt into the running environment. pip makes no request if it is already satisfied."""
    subprocess.run([*PIP_INSTALL, "-r", REQUIREMENTS], check=True)
    importlib.invalidate_caches()


def python_packages(requirements):
    """A directory for PYTHONPATH with packages that must not replace those of the running environment."""
    directory = CACHE / f"python-{hashlib.sha256(repr((sys.version_info[:2], requirements)).encode()).hexdigest()[:16]}"
    if not directory.exists():
        with staged(directory) as staging:
            subprocess.run([*PIP_INSTALL, "--no-deps", "--no-compile", "--target", staging, *requirements], check=True)
    return directory


@contextlib.contextmanager
def staged(directory):
    """Yields an empty directory that is renamed to `directory` on success: an interrupted run caches nothing."""
    directory.parent.mkdir(parents=True, exist_ok=True)
    staging = pathlib.Path(tempfile.mkdtemp(prefix=f"{directory.name}.", dir=directory.parent))
    try:
        yield staging
        if not directory.exists():  # A concurrent run may have finished first.
            staging.rename(directory)
    finally:
        shutil.rmtree(staging, ignore_errors=True)


def debian_programs(package):
    """The `bin` directory of a Debian package. It is only unpacked, because installing it would start a service."""
    directory = CACHE / f"debian-{package}"
    if not directory.exists():
        with staged(directory) as staging:
            subprocess.run(["apt-get", "-qq", "download", package], cwd=staging, check=True)
            [archive] = staging.glob("*.deb")
            subprocess.run(["dpkg-deb", "--extract", archive, staging], check=True)
            archive.unlink()
    return directory / "usr" / "bin"


def java(version):
    """The `java` program of a major version: the system's if there is one, otherwise conda-forge's."""
    on_path = [pathlib.Path(program).resolve().parents[1] / "release"] if (program := shutil.which("java")) else []
    for release in [*on_path, *sorted(pathlib.Path("/usr/lib/jvm").glob("*/release"))]:
        if release.exists() and f'JAVA_VERSION="{version}' in release.read_text():
            return release.parent / "bin" / "java"
    prefix = CACHE / f"openjdk-{version}"
    if not prefix.exists():
        with staged(prefix) as staging:
            install_from_conda_forge(f"openjdk={version}", staging)
    return prefix / "bin" / "java"


def install_from_conda_forge(package, prefix):
    """Uses conda's rattler library, because Debian 12 has no conda client."""
    install_python_packages()
    subprocess.run([sys.executable, CONDA_INSTALL, package, prefix], check=True)
