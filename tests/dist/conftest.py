"""The files of one ./dev dist, which the tests here share."""

import shutil

import pytest

from dist.files import release_files, unpacked


@pytest.fixture(scope="session")
def release(tmp_path_factory):
    return release_files("FIRN_DIST", tmp_path_factory)


@pytest.fixture(scope="session")
def archive(release):
    (path,) = release.glob("*.image.tar")
    return path


@pytest.fixture(scope="session")
def minio_archive(release):
    (path,) = release.glob("*.minio-image.tar")
    return path


@pytest.fixture(scope="session")
def tree(release, tmp_path_factory):
    """The unpacked tarball."""
    folder = tmp_path_factory.mktemp("unpacked here")
    yield unpacked(release, folder)
    shutil.rmtree(folder)
