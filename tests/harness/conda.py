"""Programs from conda-forge. Needs only the standard library, because the benchmark imports it too."""

import fcntl
import os
import pathlib
import shutil
import subprocess

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]


def find_program(name, packages):
    """The path in NAME_BINARY or on the PATH, or else that of `packages` in build/NAME. None without micromamba."""
    if found := os.environ.get(f"{name.upper()}_BINARY") or shutil.which(name):
        return pathlib.Path(found)
    if not shutil.which("micromamba"):
        return None
    folder = REPOSITORY / "build" / name
    folder.parent.mkdir(exist_ok=True)
    with open(folder.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "installed").exists():
            shutil.rmtree(folder, ignore_errors=True)
            subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", folder, "--override-channels",
                            "--channel", "conda-forge", *packages], check=True)
            (folder / "installed").touch()
    return folder / "bin" / name
