"""One virtualenv for each Python program, because their dependencies conflict. They are cached with the downloads.

`pinned/NAME.in` lists what a program needs, and `pinned/NAME.txt` every package with its version. To renew the latter:

    cd tests && ../build/venv/bin/python -m engines.programs NAME
"""

import fcntl
import hashlib
import os
import pathlib
import subprocess
import sys
from collections.abc import Mapping

from engines import downloads

PINNED = pathlib.Path(__file__).with_name("pinned")
UV = "uv==0.14.1"
# These need versions of mashumaro, pyarrow or NumPy that do not work on the tests' Python. Debian 12 has this one.
OLDER_PYTHON = {"dbt": "3.11", "paimon": "3.11", "superset": "3.11"}
INHERITED_VARIABLES = ("PATH", "TMPDIR")


class Failed(AssertionError):
    """A program ended with an error. The message has the end of its output."""


def uv(*arguments: str | pathlib.Path) -> None:
    program = downloads.python_packages((UV,)) / "bin" / "uv"
    subprocess.run([program, "--quiet", "--no-config", "--no-python-downloads", "--cache-dir", downloads.CACHE / "uv",
                    *arguments], check=True)


def interpreter(name: str) -> str:
    """For uv's option --python: a path or a version."""
    return OLDER_PYTHON.get(name) or str(pathlib.Path(sys.executable).resolve())


def virtualenv(name: str) -> pathlib.Path:
    """The `bin` directory of a virtualenv with exactly the packages of `pinned/NAME.txt`."""
    requirements = PINNED / f"{name}.txt"
    python = interpreter(name)
    digest = hashlib.sha256(python.encode() + requirements.read_bytes()).hexdigest()[:16]
    home = downloads.CACHE / f"venv-{name}-{digest}"
    home.parent.mkdir(parents=True, exist_ok=True)
    # Scripts contain the virtualenv's path, so it cannot be staged and renamed.
    with open(f"{home}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (home / "installed").exists():
            uv("venv", "--clear", "--python", python, home)
            uv("pip", "install", "--python", home, "--no-deps", "--requirements", requirements)
            (home / "installed").touch()
    return home / "bin"


def environment(home: pathlib.Path, settings: Mapping[str, str]) -> dict[str, str]:
    """The variables of a program that must see no credentials, proxies or configuration of the user."""
    inherited = {name: os.environ[name] for name in INHERITED_VARIABLES if name in os.environ}
    return inherited | {"HOME": str(home), "LANG": "C.UTF-8", "DO_NOT_TRACK": "true",
                        "AWS_EC2_METADATA_DISABLED": "true", **settings}


def run(command: list[str | pathlib.Path], folder: pathlib.Path, settings: Mapping[str, str],
        seconds: float = 900) -> str:
    """Runs a command that must succeed, with `folder` as its home and working directory. Returns its output."""
    done = subprocess.run(command, cwd=folder, env=environment(folder, settings), stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=seconds)
    if done.returncode != 0:
        raise Failed(f"{command}: {done.returncode}\n{done.stdout[-6000:]}\n{done.stderr[-6000:]}")
    return done.stdout


def shell(script: str, folder: pathlib.Path, *paths: pathlib.Path) -> str:
    """Runs lines of which each must succeed. Their programs are in `paths`, or in the system's directories."""
    return run(["bash", "-eu", "-o", "pipefail", "-c", script], folder,
               {"PATH": ":".join([*map(str, paths), os.defpath])})


def pin(name: str) -> None:
    """Writes `pinned/NAME.txt` with the newest versions that `pinned/NAME.in` allows."""
    uv("pip", "compile", "--upgrade", "--no-header", "--no-annotate", "--python", interpreter(name),
       "--no-emit-package", "psycopg2",  # It has no wheel. List psycopg2-binary instead.
       "--output-file", PINNED / f"{name}.txt", PINNED / f"{name}.in")


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        pin(argument)
