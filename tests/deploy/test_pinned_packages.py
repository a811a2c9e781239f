"""A new release of an indirect dependency must not change what the tests and linters run with."""

import importlib.metadata

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from harness.server import REPOSITORY


@pytest.mark.parametrize(("virtualenv", "path"), [("venv", "tests/requirements.txt"),
                                                  ("venv-tools", "tools/dev/requirements.txt")])
def test_every_python_dependency_is_pinned(virtualenv, path):
    folders = [str(folder) for folder in (REPOSITORY / "build" / virtualenv).glob("lib/*/site-packages")]
    lines = (REPOSITORY / path).read_text().splitlines()
    listed = [Requirement(line) for line in lines if line and not line.startswith("#")]
    pinned = {canonicalize_name(each.name) for each in listed if str(each.specifier).startswith("==")}
    needed = set()
    for each in listed:
        [installed] = importlib.metadata.distributions(name=each.name, path=folders)
        for dependency in map(Requirement, installed.requires or []):
            if not dependency.marker or any(dependency.marker.evaluate({"extra": x}) for x in {"", *each.extras}):
                needed.add(canonicalize_name(dependency.name))
        needed.add(canonicalize_name(each.name))
    assert needed - pinned == set()
