"""The inputs of the real parts of the release check, and the cache of ./dev earlier."""

import os
import shutil
import subprocess
import sys
from unittest import mock

import pytest
import shards

from harness.server import REPOSITORY

with mock.patch.object(sys, "path", [*sys.path, str(REPOSITORY / "tools/dev")]):
    import part_inputs
    import release_records

BUILD = r"""#!/bin/sh
cd "$(dirname "$0")" && echo built >>"$BUILDS" && mkdir -p build/release/bin build/release/lib/firn
printf '#!/bin/sh\necho earlier' >build/release/bin/firnd && chmod +x build/release/bin/firnd
touch build/release/lib/firn/firn-table-worker
"""


@pytest.fixture(scope="module")
def tree():
    return part_inputs.Tree("HEAD")


def test_every_word_of_the_table_names_files(tree):
    assert [word for word in {word for part in release_records.read_parts() for word in part.words}
            if not tree.listed([word])] == []


def test_every_test_of_the_whole_tree_exists():
    for file, _, test in (name.partition("::") for name in shards.WHOLE_TREE):
        assert f"def {test or 'test_'}" in (REPOSITORY / "tests" / file).read_text()


def test_the_parts_depend_on_the_files_that_they_use(tree):
    gate = {part.row: part for part in release_records.read_parts() if part.check == "gate"}
    inputs = {row: tree.inputs(part.words, row in release_records.FOLDERS) for row, part in gate.items()}

    def users(path):
        assert path in tree.files
        return {row for row in gate if path in inputs[row]} - {"whole-tree"}

    assert users("base/include/firn/base/errc.h") == gate.keys() - {"whole-tree"}
    assert users("docs/internals/architecture.md") == {"files", "files-arm64"}
    assert users("docs/s3-compatibility.md") == {"files", "files-arm64", "unit"}
    assert users("tests/fault/test_kill.py") == {"faults"}
    assert "faults" not in users("tests/engines/trino_server.py") | users("tests/unit/main.cpp")
    assert users("tests/kubernetes/test_manifests.py") == set()
    assert users("tests/harness/server.py") >= {"features", "faults", "cluster", "upgrade", "dist", "s3-tests"}
    assert "cluster" in users("tests/s3/test_unreadable.py") & users("tests/fault/linearizability/go.mod")
    assert "production-engines" in users("tests/compat/test_minio_go.py")


def test_a_machine_builds_an_earlier_release_once(tmp_path):
    def run(folder, *command):
        variables = {"XDG_CACHE_HOME": str(tmp_path / "cache"), "BUILDS": str(tmp_path / "builds")}
        return subprocess.run(command, cwd=folder, env=os.environ | variables, check=True, stdout=subprocess.PIPE,
                              text=True).stdout.strip()

    root = tmp_path / "checkout"
    shutil.copytree(REPOSITORY / "tools/dev", root / "tools/dev")
    (root / "dev").write_text(BUILD)
    (root / "dev").chmod(0o755)
    run(root, "sh", "-c", "git init -q && git add dev && git -c user.name=a -c user.email=a commit -qm earlier")
    shutil.copy(REPOSITORY / "dev", root)
    for _ in range(2):
        firnd = run(root, "./dev", "earlier", "HEAD")
        assert (firnd, run(root, firnd)) == (str(root / "build/earlier/build/release/bin/firnd"), "earlier")
        assert (root / "build/earlier/build/release/lib/firn/firn-table-worker").exists()
        shutil.rmtree(root / "build")
    assert (tmp_path / "builds").read_text() == "built\n"
