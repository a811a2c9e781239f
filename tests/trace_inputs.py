"""A pytest plugin: appends the repository's files that a run uses to the file that FIRN_TRACE_INPUTS names.

The release check loads it with -p, and outdates a part when one of those files changes. A line has three fields,
separated by tabs: `test` for the file of a test that ran or `read` for a file that was opened, its path, and the module
that read it while being imported.
"""

import functools
import os
import pathlib
import sys

import pytest

ROOT = f"{pathlib.Path(__file__).resolve().parents[1]}/"
TRACE = os.environ["FIRN_TRACE_INPUTS"]
collecting = True


@functools.cache
def write(*fields):
    with open(TRACE, "a") as file:
        file.write("\t".join(fields) + "\n")


def in_repository(path):
    """Returns the relative path, or an empty string."""
    try:
        path = os.path.abspath(os.fsdecode(path))
    except (OSError, TypeError):  # The working directory is gone, or this is a descriptor.
        return ""
    return path.removeprefix(ROOT) if path.startswith(ROOT) and not path.startswith(f"{ROOT}build/") else ""


def importing_module():
    frame = sys._getframe()
    while frame and frame.f_code.co_name != "<module>":
        frame = frame.f_back
    return in_repository(frame.f_code.co_filename) if frame and frame.f_code.co_filename.endswith(".py") else ""


def audit(event, arguments):
    path = in_repository(arguments[0]) if event == "open" else ""
    # pytest imports more modules than it runs. The release check follows the imports itself.
    if path and "__pycache__" not in path and not (collecting and path.endswith(".py")):
        write("read", path, importing_module() if collecting else "")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item):
    global collecting
    collecting = False
    write("test", in_repository(item.path), "")


sys.addaudithook(audit)
