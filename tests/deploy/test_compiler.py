"""The check of the compiler at configure time, and the compiler cache."""

import os
import re
import shutil
import subprocess

from harness.package import build_directory, run
from harness.server import REPOSITORY


def test_the_compiler_that_miscompiles_coroutines_is_rejected_every_time(tmp_path):
    for _ in range(2):
        done = subprocess.run(["cmake", "-S", REPOSITORY, "-B", tmp_path, "-G", "Ninja", "-DCMAKE_CXX_COMPILER=g++-12"],
                              capture_output=True, text=True)
        message = " ".join(done.stderr.split())
        assert done.returncode == 1 and "miscompiles temporaries" in message and "Use clang" in message
    forms = re.findall(r"\+= MISBEHAVES\((.*)\);", (REPOSITORY / "cmake/check_coroutines.cpp").read_text())
    assert len(forms) >= 8 and [form for form in forms if form not in message] == []


def test_the_cache_serves_a_source_again_until_its_precompiled_header_changes(tmp_path):
    (compiler,) = re.findall(r"^CMAKE_CXX_COMPILER:\w+=(.*)", (build_directory() / "CMakeCache.txt").read_text(), re.M)
    inside = {"cwd": tmp_path, "env": os.environ | {"CCACHE_DIR": str(tmp_path / "cache")}}

    def build():
        """Returns the program's exit status, and the cache's hits so far."""
        for path in tmp_path.rglob("main.cpp.o"):
            path.unlink()
        run("ninja", "-C", "build", **inside)
        counters = dict(line.split() for line in run("ccache", "--print-stats", **inside).splitlines())
        hits = int(counters["direct_cache_hit"]) + int(counters["preprocessed_cache_hit"])
        return subprocess.run([tmp_path / "build/bin/probe"]).returncode, hits

    shutil.copytree(REPOSITORY / "cmake", tmp_path / "cmake")
    (tmp_path / "value.h").write_text("#pragma once\nconstexpr int kValue = 1;\n")
    (tmp_path / "main.cpp").write_text("int main() { return kValue; }\n")
    (tmp_path / "CMakeLists.txt").write_text(
        "cmake_minimum_required(VERSION 3.25)\nproject(probe CXX)\ninclude(cmake/Toolchain.cmake)\n"
        "add_executable(probe main.cpp)\ntarget_precompile_headers(probe PRIVATE value.h)\n")
    run("cmake", "-B", "build", "-G", "Ninja", f"-DCMAKE_CXX_COMPILER={compiler}", **inside)
    assert [build(), build()] == [(1, 0), (1, 1)]
    (tmp_path / "value.h").write_text("#pragma once\nconstexpr int kValue = 2;\n")
    assert build() == (2, 1)
