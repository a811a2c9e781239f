"""tools/dev/tidy.py and .clang-tidy, on a small repository of their own."""

import json
import os
import re
import shutil
import subprocess

import pytest

from harness.package import build_compiler, run
from harness.server import REPOSITORY

TOOLS_PYTHON = REPOSITORY / "build/venv-tools/bin/python"

# A finding of bugprone-sizeof-expression.
FINDING = "inline int size() { return sizeof(sizeof(int)); }\n"


class Checkout:
    def __init__(self, root, cache):
        self.root, self.cache = root, cache
        shutil.copytree(REPOSITORY / "tools/dev", root / "tools/dev")
        shutil.copy(REPOSITORY / ".clang-tidy", root)
        self.git("init", "--quiet")
        self.commit({".gitignore": "build\ntools\n", ".clang-format": "DisableFormat: true\n"})

    def git(self, *arguments):
        run("git", "-c", "user.name=test", "-c", "user.email=test@example.com", *arguments, cwd=self.root)

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def commit(self, files):
        self.write(files)
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message", "change")

    def tidy(self, *arguments):
        """The output of tidy.py, with a CMake list and compile commands for the present files."""
        paths = [path for path in self.root.rglob("*") if path.suffix in (".h", ".cpp")]
        commands = [{"directory": str(self.root / "build/tidy"), "file": str(path),
                     "command": f"{build_compiler()} -std=c++23 -I{self.root}/build/tidy -c {path}"}
                    for path in paths if path.suffix == ".cpp"]
        self.write({"CMakeLists.txt": "\n".join(map(str, paths)),
                    "build/tidy/compile_commands.json": json.dumps(commands)})
        done = subprocess.run([TOOLS_PYTHON, "tools/dev/tidy.py", *map(str, arguments)], cwd=self.root, text=True,
                              capture_output=True, env=os.environ | {"XDG_CACHE_HOME": str(self.cache)})
        assert done.stderr == "" and done.returncode == (" 0 faults" not in done.stdout), done
        return done.stdout

    def files_with_findings(self, *arguments):
        return set(re.findall(r"(\w+\.\w+):\d+:\d+: error", self.tidy(*arguments)))


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path / "first", tmp_path / "cache")


def test_headers_of_any_folder_are_checked_but_not_generated_ones(checkout):
    checkout.write({"new_module/ours.h": FINDING, "build/tidy/generated.h": FINDING.replace("size(", "other("),
                    "new_module/user.cpp": '#include "ours.h"\n#include "generated.h"\n'})
    assert checkout.files_with_findings() == {"ours.h"}


def test_added_sources_are_always_checked_and_modified_ones_newest_first(checkout):
    texts = {f"{name}.cpp": FINDING + f"int {name};\n" * 20 for name in ("moved", "older", "newer", "kept")}
    checkout.commit(texts)
    checkout.commit({"added.cpp": FINDING})
    checkout.commit({"older.cpp": texts["older.cpp"] + "\n"})
    checkout.commit({"newer.cpp": texts["newer.cpp"] + "\n"})
    checkout.git("mv", "moved.cpp", "elsewhere.cpp")
    checkout.git("mv", "added.cpp", "renamed.cpp")
    checkout.commit({})
    checkout.write({"untracked.cpp": FINDING})
    always = {"renamed.cpp", "untracked.cpp"}
    assert checkout.files_with_findings("--commits", 4) == always | {"newer.cpp", "older.cpp"}
    assert checkout.files_with_findings("--commits", 4, "--modified-max", 1) == always | {"newer.cpp"}
    assert "2 modified sources are left" in checkout.tidy("--commits", 4, "--modified-max", 0)


def test_a_verdict_holds_in_another_checkout_until_a_header_changes(checkout, tmp_path):
    files = {"user.cpp": '#include "used.h"\n', "used.h": "int size();\n"}
    checkout.commit(files)
    assert "checking 1 sources" in checkout.tidy()
    other = Checkout(tmp_path / "second", checkout.cache)
    other.commit(files)
    assert "checking 0 sources" in other.tidy()
    other.commit({"used.h": FINDING})
    assert other.files_with_findings("--commits", 1) == {"used.h"}


@pytest.mark.parametrize("faulty", ["a.cpp", "b.cpp", "c.cpp"])
def test_a_finding_is_reported_in_any_source_of_a_batch(checkout, faulty):
    checkout.commit({f"{name}.cpp": f"int {name};\n" for name in "abc"} | {faulty: FINDING})
    assert checkout.files_with_findings() == {faulty}
    assert "checking 1 sources" in checkout.tidy()


def test_modified_sources_are_read_in_a_batch_and_added_ones_alone(checkout):
    declares, uses = "int declared();\n", "int used() { return declared(); }\n"
    checkout.commit({"declares.cpp": "\n", "uses.cpp": "\n"})
    checkout.commit({"declares.cpp": declares})
    checkout.commit({"uses.cpp": uses, "new_uses.cpp": uses})
    assert checkout.files_with_findings("--commits", 2) == {"new_uses.cpp"}


def test_the_linter_reads_the_same_library_as_the_compiler(checkout):
    macros = run(build_compiler(), "-E", "-dM", "-include", "version", "-x", "c++", os.devnull)
    release = re.search(r"_GLIBCXX_RELEASE (\d+)", macros)[1]
    checkout.commit({"a.cpp": f"#include <version>\n#if _GLIBCXX_RELEASE != {release}\n#error other\n#endif\n"})
    assert checkout.files_with_findings() == set()


def test_sources_that_only_compile_apart_pass(checkout):
    checkout.commit({"a.cpp": "static int same = 1;\n", "b.cpp": "static long same = 2;\n"})
    assert " 0 faults" in checkout.tidy()
