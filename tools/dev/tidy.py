"""Layout and sizes of the sources, and clang-tidy over the compile commands of build/tidy.

A source that passed clang-tidy is recorded in ~/.cache/firn/tidy under a hash of the source, of every header of ours it
reads and of the checks, so an unchanged source costs nothing, in any checkout. Exit status 1 when there is a finding.
"""

import argparse
import ast
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import time

import clang_format
import clang_tidy
from recent_changes import recent_changes

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = ROOT / "build/tidy"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "firn/tidy"
CACHE_UNUSED_SECONDS_MAX = 30 * 86400
# The wheels' binaries themselves: their Python wrappers cost a quarter second per file.
CLANG_TIDY = pathlib.Path(clang_tidy.__file__).parent / "data/bin/clang-tidy"
CLANG_FORMAT = pathlib.Path(clang_format.__file__).parent / "data/bin/clang-format"
# clang-tidy is newer than the compiler. A warning that only it has is an error only if .clang-tidy names it.
TIDY_FLAGS = ["--quiet", "--extra-arg=-Wno-error"]
ALONE_SOURCES_MAX = 8
BATCH_SOURCES_MAX = 25
REQUIREMENTS = ROOT / "tools/dev/requirements.txt"
SOURCE_LINES_MAX, HEADER_LINES_MAX, FUNCTION_LINES_MAX = 500, 300, 60  # C++ functions: .clang-tidy has the limits.


def tracked(*patterns):
    listed = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *patterns],
        cwd=ROOT, check=True, capture_output=True, text=True).stdout.split("\0")
    return [path for path in listed if path and (ROOT / path).exists()]


def named_in_cmake(lists):
    """The sources that a CMake list names, by their paths in the tree."""
    named = set()
    for path in lists:
        folder = (ROOT / path).parent
        for word in re.findall(r"[^\s()\"]+\.(?:cpp|h)\b", (ROOT / path).read_text()):
            word = re.sub(r"\$\{(CMAKE|PROJECT)_SOURCE_DIR\}", str(ROOT), word)
            word = word.replace("${CMAKE_CURRENT_SOURCE_DIR}", str(folder))
            named.add((folder / word).resolve())
    return named


def cmake_faults(paths):
    lists = tracked("CMakeLists.txt", "*/CMakeLists.txt", "*.cmake")
    named = named_in_cmake(lists)
    for path in paths:
        if (ROOT / path).resolve() not in named:
            yield f"{path}: no CMake list names it"
    for path in lists:
        if path.startswith("cmake/"):
            continue
        for number, line in enumerate((ROOT / path).read_text().split("\n"), 1):
            call = re.match(r"\s*(?:target_link_libraries|link_libraries)\s*\(\s*(\S*)", line, re.IGNORECASE)
            # Generated code (protobuf's) is no module of ours.
            if call and not call[1].endswith("_proto"):
                yield f"{path}:{number}: links past firn_library, firn_tool and firn_test (cmake/Layers.cmake)"


def layout_faults(paths):
    for path in [*paths, *tracked("*.py", "*.go", "*.cmake", "dev")]:
        if path == "tools/dev/tidy.py":
            continue  # It spells out what it looks for.
        text = (ROOT / path).read_text()
        lines = text.split("\n")
        limit = HEADER_LINES_MAX if path.endswith(".h") else SOURCE_LINES_MAX
        if len(lines) - 1 > limit:
            yield f"{path}: {len(lines) - 1} lines, {limit} at most"
        for number, line in enumerate(lines, 1):
            if re.match(r'\s*#\s*include\s*"\.\./', line):
                yield f"{path}:{number}: includes by a relative path"
            if re.search(r"\.wait_(for|until)\(lock\b", line) and not path.startswith(("tests/", "bench/")):
                yield f"{path}:{number}: in a release, this wait follows the wall clock: use SteadyCondition"
            if re.search(r"\b(TODO|FIXME|XXX)\b", line):
                yield f"{path}:{number}: unfinished work belongs in an issue, not in the tree"


def python_faults(paths):
    for path in paths:
        for node in ast.walk(ast.parse((ROOT / path).read_text(), path)):
            if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
                length = node.end_lineno - node.lineno + 1
                if length > FUNCTION_LINES_MAX:
                    yield f"{path}:{node.lineno}: a function of {length} lines, {FUNCTION_LINES_MAX} at most"


def format_faults(paths):
    run = subprocess.run([CLANG_FORMAT, "--dry-run", "--Werror", *paths], cwd=ROOT, capture_output=True, text=True)
    for path in sorted(set(re.findall(r"^(\S+?):\d+:\d+: error: code should be clang-formatted", run.stderr, re.M))):
        yield f"{path}: not formatted: ./dev fmt"


def content_hash(path, memo={}):
    if path not in memo:
        memo[path] = hashlib.sha256(path.read_bytes()).digest() if path.exists() else b"absent"
    return memo[path]


def local_includes(path, include_dirs, memo={}):
    """Headers of ours that `path` names directly."""
    if path not in memo:
        found = set()
        for name in re.findall(r'#include "([^"]+)"', path.read_text(errors="replace")):
            for folder in [path.parent, *include_dirs]:
                if (folder / name).exists():
                    found.add((folder / name).resolve())
                    break
        memo[path] = found
    return memo[path]


@functools.cache
def library_flag(compiler: str) -> str:
    """Selects the compiler's C++ library. A configuration file may name it, which clang-tidy does not read."""
    libgcc = subprocess.check_output([compiler, "-print-libgcc-file-name"], text=True).strip()
    return f"--extra-arg=--gcc-install-dir={pathlib.Path(libgcc).parent}"


class Source:
    """An entry of compile_commands.json."""

    def __init__(self, entry):
        self.path, self.command = pathlib.Path(entry["file"]), entry["command"]
        self.flags = [*TIDY_FLAGS, library_flag(self.command.split()[0])]

    @functools.cached_property
    def inputs(self):
        """The source and every header of ours that it reads."""
        words = shlex.split(self.command)
        include_dirs = [pathlib.Path(w[2:]) for w in words if w.startswith("-I")]
        include_dirs += [pathlib.Path(b) for a, b in zip(words, words[1:]) if a in ("-I", "-isystem")]
        pending, seen = [self.path], set()
        while pending:
            path = pending.pop()
            if path not in seen:
                seen.add(path)
                pending += local_includes(path, include_dirs)
        return seen

    @functools.cached_property
    def verdict(self):
        """This file exists if the source has passed. Its name does not depend on the checkout's path."""
        digest = hashlib.sha256(content_hash(ROOT / ".clang-tidy") + content_hash(REQUIREMENTS))
        digest.update(" ".join([*self.flags, self.command.replace(str(ROOT), ".")]).encode())
        for name, path in sorted((str(path).removeprefix(f"{ROOT}/"), path) for path in self.inputs):
            digest.update(name.encode() + content_hash(path))
        return CACHE / digest.hexdigest()

    def has_passed(self):
        try:
            os.utime(self.verdict)  # Keeps it in the cache.
        except FileNotFoundError:
            return False
        return True


def tidy(batch):
    """The findings of clang-tidy. It reads the sources as one, because most of its time goes into their headers."""
    others = [f"--extra-arg={word}" for source in batch[1:] for word in ("-include", source.path)]
    command = [CLANG_TIDY, "-p", BUILD, *batch[0].flags, *others, batch[0].path]
    run = subprocess.run(command, capture_output=True, text=True)
    if run.returncode == 0:
        for source in batch:
            source.verdict.touch()
        return []
    if len(batch) > 1:  # Not all sources compile together, so only the findings of a single one count.
        return tidy(batch[:len(batch) // 2]) + tidy(batch[len(batch) // 2:])
    lines = [line for line in (run.stdout + run.stderr).split("\n") if re.search(r"\b(error|warning): ", line)]
    return ["\n".join(lines) or f"{batch[0].path}: {run.stderr.strip()[-2000:]}"]


def batches(sources, size):
    """Lists of at most `size` sources that have the same compiler flags."""
    groups = {}
    for source in sources:
        groups.setdefault(re.sub(r" -[oc] \S+", "", source.command), []).append(source)
    return [group[first:first + size] for group in groups.values() for first in range(0, len(group), size)]


def sources_for(paths, sources, chosen):
    """The sources that cover `paths` and are not in `chosen`. A header is covered by one source that reads it."""
    found = []
    for path in (ROOT / path for path in paths):
        if path.suffix not in (".h", ".cpp") or any(path in source.inputs for source in chosen + found):
            continue
        if path in sources:
            found.append(sources[path])
        elif readers := [source for source in sources.values() if path.suffix == ".h" and path in source.inputs]:
            found.append(min(readers, key=lambda source: len(source.inputs)))
    return found


def recent_sources(sources, commits, modified_max):
    """The added sources, the modified ones to check, and how many exceed the limit. Those that passed do not count."""
    changes = recent_changes(ROOT, commits)
    required = sources_for(sorted(changes.required, key=lambda path: path.endswith(".h")), sources, [])
    modified = [source for source in sources_for(changes.modified, sources, required) if not source.has_passed()]
    return required, modified[:modified_max], len(modified[modified_max:])


def prune_cache():
    CACHE.mkdir(parents=True, exist_ok=True)
    for verdict in CACHE.iterdir():
        if verdict.stat().st_mtime < time.time() - CACHE_UNUSED_SECONDS_MAX:
            verdict.unlink(missing_ok=True)


def tidy_faults(paths, arguments):
    prune_cache()
    known = {str(ROOT / path) for path in paths if not path.startswith("cmake/")}  # There Boost is compiled.
    entries = json.loads((BUILD / "compile_commands.json").read_text())
    sources = {pathlib.Path(entry["file"]): Source(entry) for entry in entries if entry["file"] in known}
    added, others, left = [], sources.values(), 0
    if arguments.commits:
        added, others, left = recent_sources(sources, arguments.commits, arguments.modified_max)
    added, others = ([source for source in each if not source.has_passed()] for each in (added, others))
    count = len(added) + len(others)
    print(f"clang-tidy: checking {count} sources; {left} modified sources are left to ./dev test full", flush=True)
    # A new source is read alone, which also finds a missing #include. The soak part sources-alone does that for all.
    work = batches(others + added[ALONE_SOURCES_MAX:], BATCH_SOURCES_MAX) + batches(added[:ALONE_SOURCES_MAX], 1)
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        return [fault for faults in pool.map(tidy, work) for fault in faults]


def main():
    arguments = argparse.ArgumentParser(description=__doc__)
    arguments.add_argument("--jobs", type=int, default=2)
    arguments.add_argument("--layout-only", action="store_true", help="sizes and lists, without clang-tidy")
    arguments.add_argument("--commits", type=int, help="clang-tidy only for sources that the last so many changed")
    arguments.add_argument("--modified-max", type=int, default=15,
                           help="with --commits: how many modified sources to check, besides the added ones")
    arguments = arguments.parse_args()
    paths = tracked("*.h", "*.cpp")
    faults = [*layout_faults(paths), *cmake_faults(paths), *python_faults(tracked("*.py")), *format_faults(paths)]
    if not arguments.layout_only:
        faults += tidy_faults(paths, arguments)
    print("\n".join(faults))
    print(f"tidy: {len(paths)} files, {len(faults)} faults")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
