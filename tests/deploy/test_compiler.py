"""The check of the compiler at configure time, and the compiler cache."""

import os
import re
import shutil
import subprocess

from harness.package import build_compiler, run
from harness.server import REPOSITORY


def test_the_compiler_that_miscompiles_coroutines_is_rejected_every_time(tmp_path):
    for _ in range(2):
        done = subprocess.run(["cmake", "-S", REPOSITORY, "-B", tmp_path, "-G", "Ninja", "-DCMAKE_CXX_COMPILER=g++-12"],
                              capture_output=True, text=True)
        message = " ".join(done.stderr.split())
        assert done.returncode == 1 and "miscompiles temporaries" in message and "Use clang" in message
    forms = re.findall(r"\+= MISBEHAVES\((.*)\);", (REPOSITORY / "cmake/check_coroutines.cpp").read_text())
    assert len(forms) >= 8 and [form for form in forms if form not in message] == []


def test_the_cache_serves_any_clone_until_its_precompiled_header_changes(tmp_path):
    compiler = build_compiler()
    environment = os.environ | {"CCACHE_DIR": str(tmp_path / "cache")}

    def write_header(clone, value):
        (clone / "value.h").write_text(f"#pragma once\nconstexpr int kValue = {value};\n")

    def make_clone(name, value):
        clone = tmp_path / name
        shutil.copytree(REPOSITORY / "cmake", clone / "cmake")
        write_header(clone, value)
        (clone / "main.cpp").write_text("int main() { return kValue; }\n")
        (clone / "CMakeLists.txt").write_text(
            "cmake_minimum_required(VERSION 3.25)\nproject(probe CXX)\ninclude(cmake/Toolchain.cmake)\n"
            "add_executable(probe main.cpp)\ntarget_precompile_headers(probe PRIVATE value.h)\n")
        run("cmake", "-B", "build", "-G", "Ninja", f"-DCMAKE_CXX_COMPILER={compiler}", cwd=clone, env=environment)
        return clone

    def build(clone):
        """Returns the program's exit status, and the cache's hits so far."""
        for path in clone.rglob("main.cpp.o"):
            path.unlink()
        run("ninja", "-C", clone / "build", env=environment)
        counters = dict(line.split() for line in run("ccache", "--print-stats", env=environment).splitlines())
        hits = int(counters["direct_cache_hit"]) + int(counters["preprocessed_cache_hit"])
        return subprocess.run([clone / "build/bin/probe"]).returncode, hits

    first, second, other = make_clone("first", 1), make_clone("second", 1), make_clone("other", 3)
    assert [build(first), build(first), build(second), build(other)] == [(1, 0), (1, 1), (1, 2), (3, 2)]
    write_header(second, 2)
    assert build(second) == (2, 2)
