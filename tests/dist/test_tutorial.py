"""The tutorial, with programs that are installed outside the checkout."""

import pathlib
import sys
import tempfile

import pytest

from deploy.test_tutorial import TUTORIAL, own_network, reader, sign_in_to_console  # noqa: F401
from dist.files import unpacked
from harness.package import build_directory, run


@pytest.fixture
def tmp_path():
    """./dev puts pytest's own folders into the checkout."""
    with tempfile.TemporaryDirectory() as folder:
        yield pathlib.Path(folder)


@pytest.fixture(params=["wheel", "tarball", "cmake"])
def programs(request, release, tmp_path):
    prefix = tmp_path / "installed"
    prefix.mkdir()
    if request.param == "wheel":
        run(sys.executable, "-m", "venv", prefix)
        run(prefix / "bin/pip", "install", "--no-index", "--disable-pip-version-check", *release.glob("*.whl"))
    elif request.param == "tarball":
        prefix = unpacked(release, prefix)
    else:
        run("cmake", "--install", build_directory(), "--prefix", prefix, "--strip")
    return prefix / "bin"


def test_the_tutorial_works_after_an_installation(reader):  # noqa: F811
    assert "rows: 3000" in reader.follow(TUTORIAL)
    sign_in_to_console(TUTORIAL)
