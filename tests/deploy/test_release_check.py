"""./dev release-check in a small repository. The driver and the shell functions are real; builds and tests are not."""

import json
import os
import shutil
import signal
import subprocess
import sys
import time

import pytest

from harness.server import REPOSITORY

PARTS = """\
files 1 release -
tests 2 full programs
unit 1 nightly -
s3-tests 1 release suite,programs
"""
DEV = r"""#!/usr/bin/env bash
set -euo pipefail
cd "$(dirname "$0")"
root=$PWD venv=$PWD/build/venv
say() { echo "$*" >&2; }
die() { say "$*"; exit 1; }
ensure_packages() { :; }
ensure_tools() { :; }
ensure_venv() { :; }
source tools/dev/tests.sh
cmd_dist() {
  eval "${DIST_STEP:-}"
  mkdir -p build/dist/amd64 build/stage/firn/bin
  echo "$(git rev-parse HEAD) $RANDOM$RANDOM" >build/stage/firn/bin/firnd
  tar -czf build/dist/amd64/firn-1-linux-amd64.tar.gz -C build/stage firn
}
report() { echo "<testsuite>$1</testsuite>" >build/report.xml && count_junit build/report.xml; }
passing() { report '<testcase name="a"/>'; }
skipping() { report "<testcase name='a'/><testcase name='b'><skipped message='$1'/></testcase>"; }
part_tests() { echo "tests-$shard$brief" >>build/ran && cp "$(tested_firnd)" build/tested && eval "${STEP:-passing}"; }
part_unit() { echo "unit$brief" >>build/ran && eval "${UNIT_STEP:-passing}"; }
"cmd_$1" "${@:2}"
"""
OURS = ("tests", "unit")


class Checkout:
    def __init__(self, root):
        self.root = root
        shutil.copytree(REPOSITORY / "tools/dev", root / "tools/dev", ignore=shutil.ignore_patterns("__pycache__"))
        self.write({"dev": DEV, "tools/dev/parts.txt": PARTS, ".gitignore": "build\n", "source": "", "build/ran": ""})
        (root / "dev").chmod(0o755)
        self.git("init")
        self.commit()

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def git(self, *words):
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        return subprocess.run([*command, *words], cwd=self.root, check=True, capture_output=True, text=True).stdout

    def commit(self):
        self.git("add", ".")
        self.git("commit", "--allow-empty", "-m", "change")

    def head(self):
        return self.git("rev-parse", "HEAD")[:8]

    def start(self, *words, **variables):
        kept = {name: value for name, value in os.environ.items() if not name.startswith("S3_TESTS_")}
        return subprocess.Popen([self.root / "dev", "release-check", *words], env=kept | variables, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def check(self, *words, **variables):
        with self.start(*words, **variables) as process:
            self.output = process.communicate()[0]
        return process.returncode

    def ran(self):
        """The parts that have run since the last call."""
        names = (self.root / "build/ran").read_text().split()
        self.write({"build/ran": ""})
        return names

    def outcome(self, name):
        status = self.check("--status", name)
        outcome = self.output.splitlines()[0][19:29].strip()
        assert status != 0 or outcome == "passed", self.output
        return outcome


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)


def test_it_tests_the_unpacked_tarball_and_continues_after_a_failure(checkout):
    assert checkout.check(*OURS, STEP='passing; [ "$shard" = 2 ] || count_failure first') == 1
    assert checkout.ran() == ["tests-1", "tests-2", "unit"]
    assert (checkout.root / "build/tested").read_text().startswith(checkout.head())
    assert [checkout.outcome(name) for name in ("tests-1", "tests-2")] == ["failed", "passed"]
    assert (checkout.check(*OURS), checkout.ran()) == (0, ["tests-1"])
    assert (checkout.check("full", "nightly"), checkout.ran()) == (0, [])
    assert checkout.check("--status") == 1 and "4 of 5 parts have passed" in checkout.output


@pytest.mark.parametrize("step, outcome", [
    (":", "failed"),
    ("passing; report ''", "failed"),
    ("passing; false", "failed"),
    ("passing; exit 0", "failed"),
    ("passing; kill -9 $$", "failed"),
    ("passing; run_cases missing_binary '*'", "failed"),
    ("skipping './dev earlier builds it'", "incomplete"),
    ("skipping 'no MinIO: install micromamba'", "incomplete"),
    ("skipping 'no AVX-512 here'", "passed"),
    ("passing; touch new", "invalid"),
    ("passing; echo edit >source; : >source; touch -d tomorrow source", "invalid"),
    ('passing; [ -z "${PYTEST_ADDOPTS:-}${FIRN_PROCEDURE_STEPS:-}${GTEST_FILTER:-}" ]', "passed"),
])
def test_only_a_complete_run_passes(checkout, step, outcome):
    status = checkout.check("unit", UNIT_STEP=step, PYTEST_ADDOPTS="-k a", FIRN_PROCEDURE_STEPS="1", GTEST_FILTER="a")
    assert (status, checkout.outcome("unit")) == (int(outcome != "passed"), outcome)


def test_a_failed_repetition_replaces_the_pass(checkout):
    assert checkout.check("unit") == 0
    assert checkout.check("--again", "unit", UNIT_STEP="false") == 1
    assert checkout.outcome("unit") == "failed"


def test_a_new_commit_builds_and_runs_again(checkout):
    assert checkout.check("tests-1") == 0
    first = checkout.head()
    checkout.commit()
    assert checkout.outcome("tests-1") == "outdated" and first in checkout.output
    assert checkout.check("tests-1", DIST_STEP="exit 1") == 1
    assert checkout.ran() == ["tests-1"], "the files of the first commit must not be tested again"
    assert checkout.check("tests-1") == 0
    assert (checkout.root / "build/tested").read_text().startswith(checkout.head())


def test_a_commit_during_a_part_counts_for_neither_commit(checkout):
    assert checkout.check("unit", UNIT_STEP="passing; git -c user.name=a -c user.email=a commit --allow-empty -mb") == 1
    assert checkout.outcome("unit") == "not run"


def test_other_files_outdate_only_the_parts_that_tested_them(checkout):
    assert checkout.check("tests-1", "unit") == 0
    subprocess.run([checkout.root / "dev", "dist"], check=True)
    assert [checkout.outcome(name) for name in ("files", "tests-1", "unit")] == ["outdated", "outdated", "passed"]
    assert checkout.check("files") == 0 and checkout.outcome("tests-1") == "outdated"
    assert checkout.check("tests-1", STEP="passing; cmd_dist") == 1
    assert checkout.outcome("tests-1") == "invalid"


@pytest.mark.parametrize("name", ["source", "untracked"])
def test_a_dirty_tree_runs_nothing_and_has_not_passed(checkout, name):
    assert checkout.check("unit") == 0
    checkout.write({name: "edit"})
    for words in (OURS, ["unit"], ["--status", "unit"]):
        assert checkout.check(*words) == 1 and f"{name} is not committed" in checkout.output
    assert checkout.ran() == ["unit"]


def test_brief_runs_and_other_folders_record_nothing(checkout):
    assert checkout.check("--brief", "tests") == 1 and "must contain one tarball" in checkout.output
    assert checkout.check("files") == 0
    assert (checkout.check("--brief", *OURS), checkout.ran()) == (3, ["tests-1yes", "unityes"])
    assert checkout.check("--brief", "unit", UNIT_STEP="false") == 1
    kept = shutil.move(checkout.root / "build/dist/amd64", checkout.root / "build/kept")
    checkout.write({"source": "edit"})
    assert checkout.check("--dist", kept, "tests-1") == 3
    assert [checkout.outcome(name) for name in ("tests-1", "unit")] == ["not run", "not run"]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_an_interrupted_part_runs_again(checkout, number):
    waiting = checkout.root / "build/waiting"
    step = "passing; touch build/waiting; while [ -e build/waiting ]; do sleep 0.05; done"
    with checkout.start("unit", UNIT_STEP=step) as process:
        try:
            while not waiting.exists() and process.poll() is None:
                time.sleep(0.02)
            assert checkout.check("unit") == 1 and "another check is running" in checkout.output
            process.send_signal(number)
            assert process.wait() != 0
        finally:
            waiting.unlink(missing_ok=True)
    assert checkout.outcome("unit") == "unfinished"
    assert (checkout.check("unit"), checkout.ran()) == (0, ["unit", "unit"])


def test_a_damaged_record_counts_as_none(checkout):
    assert checkout.check("unit") == 0
    next(checkout.root.glob("build/release-check/records/*/unit.json")).write_text("{")
    assert checkout.outcome("unit") == "not run"


def test_s3_tests_needs_its_variables_and_a_passed_test_in_every_group(checkout):
    assert checkout.check("s3-tests") == 1 and "Set S3_TESTS_CHECKOUT" in checkout.output
    checkout.write({"build/suite/s3tests/file": "", "build/venv/bin/python": '#!/bin/sh\necho "$ROWS"; exit $STATUS'})
    (checkout.root / "build/venv/bin/python").chmod(0o755)
    suite = {"S3_TESTS_CHECKOUT": str(checkout.root / "build/suite"), "S3_TESTS_PYTHON": sys.executable}
    row = "list v1   {} passed   1 failed   0 skipped   2 excluded\n".format
    for rows, status in (("as listed", "0"), (row(7) + row(0), "0"), (row(7), "1")):
        assert checkout.check("s3-tests", ROWS=rows, STATUS=status, **suite) == 1
    assert checkout.check("s3-tests", ROWS=row(7) + row(5), STATUS="0", **suite) == 0
    assert "12 passed" in checkout.output


def test_the_matrix_lists_the_shards_and_an_unknown_name_is_an_error(checkout):
    assert checkout.check("--matrix") == 0
    assert json.loads(checkout.output) == ["tests-1", "tests-2", "unit", "s3-tests"]
    assert checkout.check("unit", "tests-3") == 2 and checkout.ran() == []


def test_the_table_and_the_functions_name_the_same_parts_and_needs():
    lines = (REPOSITORY / "tools/dev/parts.txt").read_text().splitlines()
    rows = [line.split() for line in lines if not line.startswith("#")]
    defined = subprocess.run(["bash", "-c", "source tools/dev/tests.sh; compgen -A function"], cwd=REPOSITORY,
                             check=True, capture_output=True, text=True).stdout.split()
    needs = {f"need_{need}" for row in rows for need in row[3].split(",") if need != "-"}
    assert {name for name in defined if name.startswith(("part_", "need_"))} == needs | {f"part_{r[0]}" for r in rows}
    assert {row[2] for row in rows} == {"release", "full", "nightly"}


@pytest.mark.parametrize("options, sizes", [([], [3, 3]), (["--whole-files"], [4, 2]), (["--sample=2"], [2, 2])])
def test_shards_divide_the_selected_tests(tmp_path, options, sizes):
    for name in "abc":
        (tmp_path / f"test_{name}.py").write_text("def test_1(): pass\ndef test_2(): pass\ndef test_no(): pass\n")
    command = [sys.executable, "-m", "pytest", "-q", "--collect-only", "-p", "shards", "-k", "not test_no", *options]
    environment = os.environ | {"PYTHONPATH": str(REPOSITORY / "tests"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    outputs = [subprocess.run([*command, f"--shard={shard}/2"], cwd=tmp_path, env=environment, check=True,
                              capture_output=True, text=True).stdout for shard in (1, 2)]
    shares = [{line for line in output.splitlines() if "::" in line} for output in outputs]
    assert list(map(len, shares)) == sizes and shares[0].isdisjoint(shares[1])
