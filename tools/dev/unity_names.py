"""Finds file-private C++ names that a unity build would confuse.

A unity build compiles several sources of a target as one, so their anonymous namespaces merge. Two private functions of
one name then become overloads, and a call may silently select the other file's. The check covers whole targets, because
adding a source shifts the batches. Rename what it finds. A test file can instead put its contents into a namespace of
its own name, inside the anonymous one.

It reads declarations that start in the first column, which clang-format guarantees at namespace scope.
"""

import argparse
import collections
import dataclasses
import json
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterable, Iterator, Mapping

ROOT = pathlib.Path(__file__).resolve().parents[2]

NOT_CODE = re.compile(r"""R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\\n])*'|//[^\n]*|/\*.*?\*/"""
                      r"|^#(?:\\\n|[^\n])*", re.S | re.M)
NAMESPACE = re.compile(r"namespace\s*([\w:]*)\s*\{$")
TYPE = re.compile(r"(?:struct|class|union|enum(?: class)?|concept)\s+(\w+)\b(?!::|\s*[;<])")
ALIAS = re.compile(r"using (\w+) =\s*([^;]*)")
USING = re.compile(r"using [\w:]*?(\w+)::(\w+);")
DECLARATOR = re.compile(r"[\s*&](\w+)\s*$")
ARGUMENTS = re.compile(r"\[\[.*?\]\]|\b(?:alignas|decltype)\([^()]*\)|<[^<>]*>")
INTERNAL = re.compile(r"(?:static|constexpr|using)\b|const\b[^(]*[={]")


@dataclasses.dataclass(frozen=True)
class Declaration:
    namespace: tuple[str, ...]
    name: str
    line: int
    private: bool
    alias_of: str | None = None


def code_of(text: str) -> str:
    """The text without comments, literals and preprocessor lines. Line numbers stay."""
    return NOT_CODE.sub(lambda found: "\n" * found[0].count("\n"), text)


def declared_name(statement: str) -> tuple[str, str | None] | None:
    """The name that a statement declares, and what it stands for if it is an alias or a using-declaration."""
    if alias := ALIAS.match(statement):
        return alias[1], alias[2]
    if imported := USING.match(statement):
        return imported[2], f"{imported[1]}::{imported[2]}"
    if re.match(r"using |namespace |static_assert|[A-Z_]+\(|\W(?!\[)", statement):
        return None
    while (shorter := ARGUMENTS.sub(" ", statement)) != statement:
        statement = shorter
    statement = statement.strip().removeprefix("template").strip()
    if re.match(r"(struct|class|union|enum|concept)\b", statement):
        named = TYPE.match(statement)
    else:
        named = DECLARATOR.search(re.split(r"[(={;\[]", statement)[0])
    return (named[1], None) if named and named[1] != "operator" else None


def declarations(code: str) -> Iterator[Declaration]:
    """The declarations at namespace scope."""
    scopes: list[str] = []
    lines = code.split("\n")
    depth = 0  # Open braces other than those of namespaces.
    for index, line in enumerate(lines):
        line = line.rstrip()
        if depth == 0 and (opened := NAMESPACE.match(line)):
            scopes.append(opened[1])
        elif depth == 0 and line == "}" and scopes:
            scopes.pop()
        else:
            if depth == 0 and line[:1].strip() and (found := declared_name(" ".join(lines[index:index + 3]))):
                namespace = tuple(part for scope in scopes if scope for part in scope.split("::"))
                yield Declaration(namespace, found[0], index + 1, "" in scopes or bool(INTERNAL.match(line)), found[1])
            depth += line.count("{") - line.count("}")


def opens(code: str, namespace: tuple[str, ...]) -> bool:
    return not namespace or re.search(rf"^namespace [\w:]*\b{namespace[-1]}\b", code, re.M) is not None


def faults(sources: Mapping[str, str], headers: Mapping[str, str]) -> Iterator[str]:
    """`sources` are those of one target, and `headers` all that they can include. Both map a path to its `code_of`."""
    private: dict[tuple[tuple[str, ...], str], dict[str, Declaration]] = collections.defaultdict(dict)
    for path, code in sources.items():
        for found in declarations(code):
            if found.private:
                private[found.namespace, found.name].setdefault(path, found)
    public = {(found.namespace, found.name): path for path, code in headers.items() for found in declarations(code)}
    words = {path: set(re.findall(r"(?<![\w.:])(?<!->)\w+", code)) for path, code in sources.items()}
    for (namespace, name), places in private.items():
        (first, declaration), *others = places.items()
        for path, other in others:
            if other.alias_of is None or other.alias_of != declaration.alias_of:
                yield f"{path}:{other.line}: `{name}` is also private to {first}"
        visible = (public.get((namespace[:length], name)) for length in range(len(namespace), -1, -1))
        header = next(filter(None, visible), None)
        users = (path for path in sources.keys() - places if name in words[path] and opens(sources[path], namespace))
        if header and any(users):
            for path, each in places.items():
                yield f"{path}:{each.line}: `{name}` hides or overloads the one in {header}"


def included_headers(sources: Iterable[pathlib.Path], folders: list[pathlib.Path]) -> set[pathlib.Path]:
    found: set[pathlib.Path] = set()
    pending = list(sources)
    while pending:
        path = pending.pop()
        for name in re.findall(r'^#include "([^"]+)"', path.read_text(), re.M):
            header = next((folder / name for folder in [path.parent, *folders] if (folder / name).exists()), None)
            if header and header not in found:
                found.add(header)
                pending.append(header)
    return found


def read_code(paths: Iterable[pathlib.Path]) -> dict[str, str]:
    return {str(path.relative_to(ROOT)): code_of(path.read_text()) for path in sorted(paths)}


def main() -> int:
    arguments = argparse.ArgumentParser(description=__doc__)
    arguments.add_argument("build", type=pathlib.Path, help="a configured build directory with unity builds")
    build = arguments.parse_args().build
    tracked = {ROOT / path for path in subprocess.run(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard", "*.cpp"],
        cwd=ROOT, check=True, capture_output=True, text=True).stdout.split("\n")}
    sources: dict[pathlib.Path, set[pathlib.Path]] = collections.defaultdict(set)
    folders = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        batch = pathlib.Path(entry["file"])
        if batch.parent.name == "Unity":
            sources[batch.parent] |= tracked & set(map(pathlib.Path, re.findall(r'#include "(.*)"', batch.read_text())))
            folders[batch.parent] = [pathlib.Path(folder) for folder in re.findall(r" -I(\S+)", entry["command"])]
    found = [fault for target, paths in sources.items()
             for fault in faults(read_code(paths), read_code(included_headers(paths, folders[target])))]
    print(*found, f"unity names: {len(sources)} targets, {len(found)} faults", sep="\n")
    return 1 if found or not sources else 0


if __name__ == "__main__":
    sys.exit(main())
