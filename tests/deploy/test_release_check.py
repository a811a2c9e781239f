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
files 1 release gate all -
    docs/
whole-tree 1 release gate all programs
    *
tests 2 full gate all programs
    tests/first/
unit 1 nightly gate one -
    tests/unit/
s3-tests 1 release gate one suite,programs
long 3 weekly soak one -
    tests/long/ module/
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
build_programs() { :; }
source tools/dev/tests.sh
cmd_dist() {
  eval "${DIST_STEP:-}"
  mkdir -p build/dist/amd64 build/stage/firn/bin
  echo "$(git rev-parse HEAD) $RANDOM$RANDOM" >build/stage/firn/bin/firnd
  echo "${COMPILER:-}" >build/stage/firn/bin/firn
  cp -r docs build/stage/firn
  tar -czf build/dist/amd64/firn-1-linux-amd64.tar.gz -C build/stage firn
}
report() { echo "<testsuite>$1</testsuite>" >"$results/report.xml" && count_junit "$results/report.xml"; }
passing() { report '<testcase name="a"/>'; }
skipping() { report "<testcase name='a'/><testcase name='b'><skipped message='$1'/></testcase>"; }
part_tests() { echo "tests-$shard$brief" >>build/ran && cp "$(tested_firnd)" build/tested && eval "${STEP:-passing}"; }
part_unit() { echo "unit$brief" >>build/ran && eval "${UNIT_STEP:-passing}"; }
part_whole-tree() { echo whole-tree >>build/ran && passing; }
part_long() { echo "long-$shard" >>build/ran && eval "${LONG_STEP:-passing}"; }
"cmd_$1" "${@:2}"
"""
FILES = {
    "dev": DEV, "tools/dev/parts.txt": PARTS, ".gitignore": "build\n__pycache__\n", "build/ran": "", "source": "",
    "module/code.cpp": "", "docs/executed.md": "", "docs/imported.md": "", "docs/other.md": "", "docs/compared.md": "",
    "tests/pytest.ini": "[pytest]\naddopts = -p no:cacheprovider\n",
    "tests/conftest.py": "",
    "tests/harness/pages.py": "import harness.inner\ndef read(name): open(f'../docs/{name}.md').close()\n",
    "tests/harness/inner.py": "",
    "tests/harness/unused.py": "",
    "tests/first/data.json": "",
    "tests/first/test_first.py": "from harness import pages\ndef test_first(): pages.read('executed')\n",
    "tests/second/test_second.py": "from harness import pages, unused\npages.read('imported')\ndef test_second(): 0\n",
    "tests/unit/unit_test.cpp": 'open(REPOSITORY "/docs/compared.md");',
}
OURS = ("tests", "unit")
LONG = ["long-1", "long-2", "long-3"]


class Checkout:
    def __init__(self, root):
        self.root = root
        shutil.copytree(REPOSITORY / "tools/dev", root / "tools/dev", ignore=shutil.ignore_patterns("__pycache__"))
        self.write(FILES | {"tests/trace_inputs.py": (REPOSITORY / "tests/trace_inputs.py").read_text()})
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

    def change(self, *names):
        self.write({name: f"{FILES.get(name, '')}# {time.time_ns()}\n" for name in names})
        self.commit()

    def head(self):
        return self.git("rev-parse", "HEAD")[:8]

    def start(self, *words, command="release-check", **variables):
        kept = {name: value for name, value in os.environ.items() if not name.startswith("S3_TESTS_")}
        kept["RELEASE_CHECK_SLOTS"] = "1"
        return subprocess.Popen([self.root / "dev", command, *words], env=kept | variables, text=True,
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
        outcome = self.output.splitlines()[0][21:31].strip()
        assert status != 0 or outcome == "passed", self.output
        return outcome

    def with_outcome(self, outcome):
        self.check("--status")
        return [line.split()[0] for line in self.output.splitlines() if line[21:31].strip() == outcome]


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
    assert checkout.check("--status") == 1 and "4 of 9 parts have passed" in checkout.output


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
    ("skipping 'not under the production profile: it stops its server'", "passed"),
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


def test_a_changed_source_builds_and_runs_again(checkout):
    assert checkout.check("tests-1") == 0
    first = checkout.head()
    checkout.change("source")
    assert checkout.outcome("tests-1") == "outdated" and first in checkout.output
    assert checkout.check("tests-1", DIST_STEP="exit 1") == 1
    assert checkout.ran() == ["tests-1"], "the files of the first commit must not be tested again"
    assert checkout.check("tests-1") == 0
    assert (checkout.root / "build/tested").read_text().startswith(checkout.head())


def test_a_change_outdates_only_the_parts_that_use_the_file(checkout):
    checkout.write({"build/venv/bin/python": f'#!/bin/sh\nexec {sys.executable} "$@"'})
    (checkout.root / "build/venv/bin/python").chmod(0o755)
    step = "PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 run_python_tests -k test_first"
    assert checkout.check("whole-tree", "tests-1", "unit", STEP=step) == 0
    for name, outdated in {
        "tests/soak.txt": [],
        "docs/other.md": ["files", "whole-tree"],
        "docs/imported.md": ["files", "whole-tree"],
        "docs/executed.md": ["files", "whole-tree", "tests-1"],
        "docs/compared.md": ["files", "whole-tree", "unit"],
        "tests/second/test_second.py": ["whole-tree"],
        "tests/harness/unused.py": ["whole-tree"],
        "tests/harness/inner.py": ["whole-tree", "tests-1"],
        "tests/conftest.py": ["whole-tree", "tests-1"],
        "tests/first/data.json": ["whole-tree", "tests-1"],
        "tests/first/test_new.py": ["whole-tree", "tests-1"],
        "tests/unit/unit_test.cpp": ["whole-tree", "unit"],
        "new_module/code.cpp": ["files", "whole-tree", "tests-1", "unit"],
    }.items():
        checkout.change(name)
        assert checkout.with_outcome("outdated") == outdated, name
        checkout.git("reset", "--hard", "HEAD^")
    assert checkout.check("--again", "tests-1", STEP=step.replace("first", "second")) == 1
    assert "it ran tests/second/test_second.py, which parts.txt does not list" in checkout.output


def test_files_with_a_new_page_need_only_the_check_of_the_whole_tree(checkout):
    assert checkout.check("whole-tree", "tests-1", "unit") == 0
    checkout.ran()
    checkout.change("docs/other.md")
    assert (checkout.check("whole-tree", "tests-1", "unit"), checkout.ran()) == (0, ["whole-tree"])
    assert checkout.check("--again", "files") == 0 and checkout.with_outcome("outdated") == ["whole-tree"]


def test_parts_for_one_core_run_side_by_side_with_their_own_ports(checkout):
    note = 'mkdir -p build/active; echo "$TEST_PORTS" | tee "build/ports-$part$shard" >"build/active/$part$shard"; '
    meet = "timeout 60 sh -c 'until [ -e build/ports-long1 -a -e build/ports-long2 ]; do sleep 0.05; done' && passing"
    alone = '[ "$(ls build/active)" = tests1 ] && passing; rm build/active/tests1'
    assert checkout.check("tests-1", "long-1", "long-2", STEP=note + alone, LONG_STEP=note + meet,
                          RELEASE_CHECK_SLOTS="2", TEST_PORTS="100-200") == 0
    ports = [(checkout.root / f"build/ports-{name}").read_text().strip() for name in ("tests1", "long1", "long2")]
    assert ports == ["100-200", "100-150", "150-200"]


def test_the_status_adds_up_the_times_of_the_gate(checkout):
    assert checkout.check(*OURS, "long-1") == 0
    for path in checkout.root.glob("build/release-check/records/*/*.json"):
        path.write_text(json.dumps(json.loads(path.read_text()) | {"seconds": 600}))
    checkout.change("source")
    checkout.check("--status")
    assert checkout.output.count(" 10 min  ") == 4
    assert "40 min in sum, about 40 min on two cores. 4 of 6 parts have a time" in checkout.output


def test_the_soak_runs_in_rotation_and_keeps_its_record_in_the_repository(checkout):
    first = checkout.head()
    checkout.write({"tests/soak.txt": f"long-1 2020-01-02 {first} - passed\nlong-2 2020-01-01 {first} - passed\n"})
    assert (checkout.check("2", command="soak"), checkout.ran()) == (0, ["long-3", "long-2"])
    assert (checkout.check(command="soak", LONG_STEP="false"), checkout.ran()) == (1, ["long-1"])
    rows = [line.split() for line in (checkout.root / "tests/soak.txt").read_text().splitlines()[2:]]
    assert [(row[0], row[2][:8], row[4]) for row in rows] == [
        ("long-1", first, "failed"), ("long-2", first, "passed"), ("long-3", first, "passed")]
    assert all(row[1] > "2021" for row in rows)
    assert (checkout.check("--due", command="soak"), checkout.ran()) == (0, ["long-1"])
    assert checkout.check("unit", command="soak") == 2


def test_a_release_needs_the_soak_shards_whose_modules_have_changed(checkout):
    assert checkout.check("long", command="soak") == 0
    checkout.change("source", "module/README.md", "tests/first/test_first.py")
    assert checkout.check("--status", "soak") == 0
    assert (checkout.check("--matrix", "soak"), json.loads(checkout.output)) == (0, [])
    checkout.git("rm", "module/code.cpp")
    checkout.commit()
    assert checkout.with_outcome("due") == LONG and "changed since: module" in checkout.output
    assert checkout.check("long-1", command="soak") == 0
    checkout.commit()
    checkout.ran()
    assert (checkout.check("soak"), checkout.ran()) == (0, ["long-2", "long-3"])
    assert checkout.check("long-2", command="soak", LONG_STEP="false") == 1
    assert checkout.with_outcome("due") == ["long-2"]
    checkout.write({"tests/soak.txt": "long-1 2020-01-01 0123456789ab - passed\n"})
    assert checkout.outcome("long-1") == "due" and "not in this clone" in checkout.output


def test_a_soak_shard_is_not_recorded_if_its_modules_are_edited(checkout):
    assert checkout.check("long-1", command="soak", LONG_STEP="passing; touch -d tomorrow module/code.cpp") == 1
    checkout.write({"module/code.cpp": "edit"})
    assert (checkout.check("long-2", command="soak"), checkout.ran()) == (1, ["long-1"])
    assert not (checkout.root / "tests/soak.txt").exists()
    checkout.commit()
    assert checkout.check("long-1", command="soak", LONG_STEP="passing; echo edit >source") == 0


def test_a_commit_during_a_part_makes_it_invalid(checkout):
    assert checkout.check("unit", UNIT_STEP="passing; git -c user.name=a -c user.email=a commit --allow-empty -mb") == 1
    assert checkout.outcome("unit") == "invalid"


def test_other_files_outdate_only_the_parts_that_tested_them(checkout):
    assert checkout.check("tests-1", "unit") == 0
    subprocess.run([checkout.root / "dev", "dist"], check=True)
    assert [checkout.outcome(name) for name in ("files", "tests-1", "unit")] == ["outdated", "outdated", "passed"]
    assert checkout.check("files", COMPILER="newer") == 0 and checkout.outcome("tests-1") == "outdated"
    assert checkout.check("tests-1") == 0
    checkout.write({"build/optimized/firnd.profdata": "another training"})
    assert checkout.check("--again", "files", COMPILER="newer") == 0 and checkout.outcome("tests-1") == "outdated"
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
    assert json.loads(checkout.output) == ["whole-tree", "tests-1", "tests-2", "unit", "s3-tests", *LONG]
    assert checkout.check("unit", "tests-3") == 2 and checkout.ran() == []


def test_the_table_and_the_functions_name_the_same_parts_and_needs():
    lines = (REPOSITORY / "tools/dev/parts.txt").read_text().splitlines()
    rows = [line.split() for line in lines if line[:1].isalpha()]
    defined = subprocess.run(["bash", "-c", "source tools/dev/tests.sh; compgen -A function"], cwd=REPOSITORY,
                             check=True, capture_output=True, text=True).stdout.split()
    needs = {f"need_{need}" for row in rows for need in row[5].split(",") if need != "-"}
    assert {name for name in defined if name.startswith(("part_", "need_"))} == needs | {f"part_{r[0]}" for r in rows}
    assert {row[2] for row in rows} == {"release", "full", "nightly"}
    assert {row[3] for row in rows} == {"gate", "soak"} and {row[4] for row in rows} == {"one", "all"}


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
