"""tools/dev/tidy.py and .clang-tidy, on a small repository of their own."""

import json
import os
import re
import shutil
import subprocess

import pytest

from harness.package import run
from harness.server import REPOSITORY

TOOLS_PYTHON = REPOSITORY / "build/venv-tools/bin/python"

# `Text` notices a copy of its bytes and a second destruction, as a std::string does by crashing.
PRELUDE = """\
#include <coroutine>
int faults, alive;
struct Text {
  Text() { ++alive; }
  Text(const Text&) : Text() {}
  Text(const Text&, int) : Text() {}
  ~Text() { --alive, faults += self != this; }
  Text* self = this;
};
struct Request { Text text; int number = 0; };
struct Range { int offset, length; };
struct Reply : std::suspend_never { Text await_resume() { return {}; } };
struct Task {
  struct promise_type {
    Task get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() {}
  };
};
template <class T> Reply send(T) { return {}; }
Reply view(const Request&) { return {}; }
Text make() { return {}; }
int measure(const Request&, Text = Text()) { return 0; }
extern "C" int printf(const char*, ...);
"""
MISCOMPILED = [
    "co_await send(Request{text, 1})",
    "co_await send(Request{.text = text})",
    "co_await send(Request(text, 1))",
    "co_await send(Request{})",
    "co_await send<Request>({text})",
    "co_await view({text, 1})",
    "co_await send(measure(Request{text}))",
    "measure(Request{text}, co_await Reply{})",
    "Request made{co_await Reply{}, 1}",
    "co_await send([text] {})",
    "co_await send([moved = make()] {})",
    "co_await send(flag ? text : make())",
    "Text chosen = flag ? co_await Reply{} : make()",
    "struct Peer { static Reply call(Request = {}) { return {}; } }; co_await Peer::call()",
]
CORRECT = [
    "Request request{text}; co_await send(request)",
    "auto reply = send(Request{text}); co_await reply",
    "co_await send(Range{1, 2})",
    "co_await send(Text{text, 1})",
    "co_await send<Text>({})",
    "co_await send(make())",
    "co_await send([&text, flag] {})",
    "co_await send([&] { return measure(Request{text}); })",
    "send([text]() -> Task { co_await Reply{}; })",
    "co_await send(flag ? 1 : 2)",
    "if (measure(Request{text})) co_await Reply{}",
]
FORMS = MISCOMPILED + CORRECT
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
                     "command": f"/usr/bin/g++ -std=c++20 -I{self.root}/build/tidy -c {path}"}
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


def program_of_forms():
    """One line for each form, after the prelude. The program prints the numbers of those that misbehave."""
    functions = [f"Task form{n}(bool flag) {{ Text text; {form}; co_return; }}\n" for n, form in enumerate(FORMS)]
    calls = [f'faults = alive = 0, form{n}(true); if (faults || alive) printf("{n} ");\n' for n in range(len(FORMS))]
    return "".join([PRELUDE, *functions, "int main() {\n", *calls, "}\n"])


def test_the_compiler_miscompiles_exactly_the_listed_forms(tmp_path):
    """If a newer compiler fails this test, the checks for co_await can go."""
    run("g++", "-std=c++20", "-x", "c++", "-", "-o", tmp_path / "forms", input=program_of_forms())
    assert [FORMS[int(number)] for number in run(tmp_path / "forms").split()] == MISCOMPILED


def test_clang_tidy_finds_exactly_the_miscompiled_forms(checkout):
    checkout.write({"forms.cpp": program_of_forms()})
    lines = re.findall(r"forms.cpp:(\d+):\d+: error: .*custom-temporary-beside-co-await", checkout.tidy())
    first = PRELUDE.count("\n") + 1
    assert [FORMS[line - first] for line in sorted(set(map(int, lines)))] == MISCOMPILED


def test_co_await_in_an_arm_of_a_conditional_is_found_without_clang_tidy(checkout):
    wrong = ["x = c ? co_await f() : y;", "x = c ? y\n  : co_await f();", 'x = c ? g("a;//") : co_await f();',
             "x = c ? Y{1'000} : co_await f();"]
    right = ["x = co_await f(c ? 1 : 2);", "x = c ? 1 : 2; co_await f();", "// Ready?\nco_await f();",
             "g(\"?\", '?', co_await f());", "if (c ? a : b) { co_await f(); }"]
    checkout.write({f"case{number}.cpp": text for number, text in enumerate(wrong + right)})
    found = re.findall(r"case(\d+).cpp:1: co_await in an arm", checkout.tidy("--layout-only"))
    assert sorted(map(int, found)) == list(range(len(wrong)))


def test_headers_of_any_folder_are_checked_but_not_generated_ones(checkout):
    checkout.write({"new_module/ours.h": FINDING, "build/tidy/generated.h": FINDING.replace("size(", "other("),
                    "new_module/user.cpp": '#include "ours.h"\n#include "generated.h"\n'})
    assert checkout.files_with_findings() == {"ours.h"}


def test_added_sources_are_always_checked_and_modified_ones_newest_first(checkout):
    texts = {f"{name}.cpp": FINDING + f"int {name};\n" * 20 for name in ("moved", "older", "newer", "awaits", "kept")}
    checkout.commit(texts)
    checkout.commit({"added.cpp": FINDING, "awaits.cpp": texts["awaits.cpp"] + "// co_await send({text});\n"})
    checkout.commit({"older.cpp": texts["older.cpp"] + "\n"})
    checkout.commit({"newer.cpp": texts["newer.cpp"] + "\n"})
    checkout.git("mv", "moved.cpp", "elsewhere.cpp")
    checkout.git("mv", "added.cpp", "renamed.cpp")
    checkout.commit({})
    checkout.write({"untracked.cpp": FINDING})
    always = {"renamed.cpp", "awaits.cpp", "untracked.cpp"}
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
