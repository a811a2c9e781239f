"""Installs the projects in npm/ from their lock files, so that a new release of a dependency cannot fail a test.

After a change to a package.json, run this in its folder:

    npm install --package-lock-only --omit-lockfile-registry-resolved
"""

import hashlib
import pathlib
import shutil
import subprocess

from engines import downloads
from harness.programs import find_program

PROJECTS = pathlib.Path(__file__).with_name("npm")


def install(name, folder):
    """Makes the project's packages importable from programs in `folder`."""
    npm = find_program("npm")
    assert npm, "npm is not installed: ./dev test installs it"
    digest = hashlib.sha256((PROJECTS / name / "package-lock.json").read_bytes()).hexdigest()[:16]
    installed = downloads.CACHE / f"npm-{name}-{digest}"
    if not installed.exists():
        with downloads.staged(installed) as staging:
            shutil.copytree(PROJECTS / name, staging, dirs_exist_ok=True)
            subprocess.run([npm, "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=staging, timeout=300,
                           check=True)
    (folder / "node_modules").symlink_to(installed / "node_modules")
