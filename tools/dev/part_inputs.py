"""The files of the repository on which the result of a part depends. parts.txt names its tests."""

import ast
import dataclasses
import functools
import hashlib
import pathlib
import posixpath
import re
import subprocess
from collections.abc import Iterable

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOAK_RECORD = "tests/soak.txt"
EVERYTHING = "*"
# Any other file counts as a source of the programs, unless it is a page.
NOT_SOURCES = ("tests/", "bench/", ".github/", ".ci/")
SOURCES_AMONG_THEM = ("bench/training.py",)
# Every Python part reads this file as it starts, but it selects tests only for the parts that list it.
LONG_TESTS = "tests/long_tests.txt"
ONLY_IF_LISTED = (LONG_TESTS, "tests/CMakeLists.txt", "tests/unit/", "tests/simulation/", "tests/fuzz/")
# A module that matches may give its tests this marker: see tests/shards.py.
MARKERS = {
    "@engines": re.compile(r"\bmark\.engines\b"),
    "@upgrade": re.compile(r"[(, \"](each_earlier|earlier|firnd_\d+_\d+_\d+|source_build)[,)\"]"),
}
PLUGINS = "tests/conftest.py"


def git(*arguments: str) -> str:
    return subprocess.run(["git", "--no-optional-locks", *arguments], cwd=ROOT, check=True, stdout=subprocess.PIPE,
                          text=True).stdout.rstrip("\n")


def files_of(commit: str) -> dict[str, str]:
    """The mode and the hash of each file."""
    entries = (entry.partition("\t") for entry in git("ls-tree", "-rz", commit).split("\0") if entry)
    return {path: content for content, _, path in entries if path != SOAK_RECORD}


def is_page(path: str) -> bool:
    return path.startswith("docs/") or path.endswith(".md")


def is_source(path: str) -> bool:
    return path in SOURCES_AMONG_THEM or not (is_page(path) or path.startswith(NOT_SOURCES))


def is_test(path: str) -> bool:
    return path.endswith(".py") and posixpath.basename(path).startswith("test_")


def matches(path: str, word: str) -> bool:
    return path.endswith(word[1:]) if word.startswith("*") else path.startswith(word)


@functools.cache
def text_of(path: str) -> str:
    return (ROOT / path).read_text(errors="replace") if (ROOT / path).is_file() else ""


@dataclasses.dataclass(frozen=True)
class Module:
    imports: set[str]
    """Dotted names that may be modules. They include its plugins, and the arguments of `python -m`."""
    names: set[str]
    """The components of all strings that may be paths."""


@functools.cache
def parse(path: str) -> Module:
    module = Module(set(), set())
    try:
        nodes = list(ast.walk(ast.parse(text_of(path))))
    except SyntaxError:
        return module  # The part fails when it imports this file.
    for node in nodes:
        if isinstance(node, ast.Import):
            module.imports.update(alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module.imports.update(f"{node.module or ''}.{alias.name}".lstrip(".") for alias in node.names)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str) and re.fullmatch(r"[\w./-]+", node.value):
            module.names.update(node.value.split("/"))
            module.imports.update([node.value] if re.fullmatch(r"harness(\.\w+)+", node.value) else [])
        elif isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "pytest_plugins":
            module.imports.update(ast.literal_eval(node.value))
    return module


class Tree:
    """The files of a commit, which must be the one that is checked out."""

    def __init__(self, commit: str) -> None:
        self.files = files_of(commit)
        self.imported = {path: self.imported_by(path) for path in self.files
                         if path.startswith("tests/") and path.endswith(".py")}
        self.libraries = set().union(*self.imported.values())

    def imported_by(self, path: str) -> set[str]:
        """The modules that load with this one: its imports, its packages, and a test's conftest.py files."""
        implied = ("__init__", "conftest") if is_test(path) else ("__init__",)
        found = {f"{folder}/{name}.py" for folder in pathlib.PurePath(path).parents for name in implied}
        for words in (name.split(".") for name in parse(path).imports):
            found.update(f"{base}/{'/'.join(words[:count + 1])}{ending}" for base in ("tests", posixpath.dirname(path))
                         for count in range(len(words)) for ending in (".py", "/__init__.py"))
        return {each for each in found if each in self.files and each != path}

    def closure(self, modules: Iterable[str]) -> set[str]:
        found, pending = set(), list(modules)
        while pending:
            if (path := pending.pop()) not in found:
                found.add(path)
                pending += self.imported[path]
        return found

    def marked(self, marker: str) -> set[str]:
        """The test files that may have a test with this marker. The plugins only define the markers."""
        marking = {path for path in self.imported if MARKERS[marker].search(text_of(path))}
        marking -= self.closure({PLUGINS} & self.imported.keys())
        return {path for path in self.imported if is_test(path) and not marking.isdisjoint(self.closure([path]))}

    def listed(self, words: Iterable[str]) -> set[str]:
        """The files that these words of parts.txt name."""
        found: set[str] = set()
        for word in words:
            found |= self.marked(word) if word in MARKERS else {path for path in self.files if matches(path, word)}
        return found

    def used_by(self, modules: set[str]) -> set[str]:
        """These modules, their imports, and the data and scripts that lie beside them or that they name."""
        modules = self.closure(modules)
        folders = {path.split("/")[1] for path in modules}
        names = set().union(*(parse(path).names for path in modules))
        found = set(modules)
        for path in self.files:
            top, *rest = path.split("/")
            if is_page(path) or is_test(path) or path.startswith(ONLY_IF_LISTED):
                continue
            if top == "bench" and top in names and rest[0] != "results":
                found.add(path)
            elif top == "tests" and path in self.libraries:
                found.update([path] if rest[-1] in names else [])
            elif top == "tests" and (len(rest) == 1 or rest[0] in folders or {rest[0], rest[1]} <= names):
                found.add(path)
        return found | self.closure(found & self.imported.keys())

    def inputs(self, words: Iterable[str], is_build: bool) -> set[str]:
        """A build contains its pages. A test depends on one only if it reads it, which its record lists."""
        found = self.listed(words)
        if not is_build and EVERYTHING not in words:
            found = {path for path in found if not is_page(path)}
        if modules := found & self.imported.keys():
            found |= self.used_by(modules)
        for path in [path for path in found if path.endswith(".cpp")]:
            found.update(re.findall(r'"/?(docs/[\w/.-]+)"', text_of(path)))
        return found | set(filter(is_source, self.files))

    def digest(self, paths: Iterable[str]) -> str:
        lines = "".join(f"{self.files.get(path)} {path}\n" for path in sorted(paths))
        return hashlib.sha256(lines.encode()).hexdigest()
