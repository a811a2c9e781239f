"""generate.py ROOT OUTPUT: writes the C++ source that describes every stored or sent format (see describe.h).

It reads listed.txt, the tables of typed requests and the .proto files. A test cannot include a struct that is private
to a .cpp file, so its declaration is copied. OUTPUT is left alone if it would not change.
"""

import json
import os
import pathlib
import re
import sys
from collections.abc import Iterator

NOT_PRODUCT = {"bench", "build", "node_modules", "target", "tests"}
LITERAL = r"""("[^"]*"|'[^']*'|[\w:]+)"""


def product_sources(root: pathlib.Path) -> dict[str, str]:
    """The text of each source without its comments, by path."""
    sources = {}
    for folder, folders, files in os.walk(root):
        folders[:] = [name for name in folders if name not in NOT_PRODUCT and not name.startswith(".")]
        for path in (pathlib.Path(folder, name) for name in files if name.endswith((".h", ".cpp", ".proto"))):
            sources[str(path.relative_to(root))] = re.sub(r"(?m)(^|\s)//.*", "", path.read_text())
    return dict(sorted(sources.items()))


def find(pattern: str, text: str, missing: str) -> re.Match[str]:
    return re.search(pattern, text, re.MULTILINE | re.DOTALL) or sys.exit(f"tests/unit/formats: {missing}")


def namespace_of(path: str, text: str) -> str:
    """The file's first namespace that holds more than a forward declaration."""
    return find(r"^namespace (firn[\w:]*) \{\n(?!(?:(?:class|struct) \w+;\n)+\})", text, f"{path} has no namespace")[1]


def declaration(path: str, text: str, name: str) -> re.Match[str]:
    braced = rf"^(?:struct|enum class) {name}\b[^;{{]*\{{(?:[^\n]*\}};$|.*?^\}};)"
    return find(rf"{braced}|^(?:using|constexpr [^;=]*) {name} =[^;]*;", text,
                f"{path} does not declare {name} (listed.txt)")


def fact(block: str, line: str) -> str:
    return f"formats.add({json.dumps(block)}, {json.dumps(line)});"


def private_copy(path: str, text: str, names: list[str], namespace: str) -> str:
    found = sorted((declaration(path, text, name) for name in names), key=re.Match.start)
    copied = "\n".join(match[0] for match in found)
    aliases = [match[0] for match in re.finditer(r"(?m)^using [\w:]+::(\w+);", text)
               if re.search(rf"\b{match[1]}\b", copied)]
    return "\n".join([f"namespace {namespace} {{  // {path}", *aliases, copied, "}"])


def layout(qualified: str, declared: str) -> Iterator[str]:
    """Reserved bytes are left out, so that a later version can use them."""
    yield f"add_layout<{qualified}>(formats, {{"
    for name in re.findall(r"(?m)^  (?!static)[\w:]+(?:<[^>]*>)?\s+(\w+)(?:\[[^\]]*\])?(?: = [^;]*|\{\})?;", declared):
        if not name.startswith(("reserved", "zero")):
            yield f'  {{"{name}", offsetof({qualified}, {name}), sizeof({qualified}::{name})}},'
    yield "});"


def proto_facts(path: str, text: str) -> Iterator[str]:
    scopes: list[str] = []
    for statement, end in re.findall(r"\s*([^;{}]*?)\s*([;{}])", text):
        words = " ".join(statement.split())
        if end == "{":
            scopes.append(words.split()[1])
        elif end == "}":
            scopes.pop()
        elif not words.startswith(("option ", "import ", "reserved ")):
            line = re.sub(r"^(.*) (\w+) = (\d+)$", r"\3 \2 \1", words)
            yield fact(f"proto {'.'.join(scopes) or pathlib.PurePath(path).name}", line)


def request_facts(sources: dict[str, str], headers: set[str]) -> Iterator[str]:
    """The row `kName` of a table belongs to the struct `Name`. formats_test.cpp compares that with the library."""
    metadata = {path: text for path, text in sources.items() if path.startswith("metadata/")}
    everything = "\n".join(metadata.values())
    numbers = {name: number for number, name in re.findall(r"\{(\d+), &k(\w+)\}", everything)}
    defined = re.findall(r"\b(Command|Query)Type k(\w+) =\s*\w+_type<[^;]*?>\(\s*(\d+),", everything)
    if undefined := set(numbers) - {name for _, name, _ in defined}:
        sys.exit(f"tests/unit/formats: found no command_type with a literal level for {sorted(undefined)}")
    for kind, name, level in defined:
        if kind == "Query":
            yield fact("queries", f"{name} level {level}")
        elif name in numbers:
            headers.update(path for path, text in metadata.items() if f"\nstruct {name} {{" in text)
            yield f"add_command<firn::metadata::{name}>(formats, {numbers[name]}, {level});"


def name_facts(sources: dict[str, str]) -> Iterator[str]:
    for text in sources.values():
        for name, family, letter in re.findall(r"ScopedRows (k\w+)\{Family::(\w+), ('.')\}", text):
            yield fact("rows", f"{family} {letter} {name}")
        for name, value in re.findall(r'(?m)^(?:inline )?constexpr [^=;]* (k\w*(?:Kind|Setting)) = ("[^"]*");', text):
            yield fact("entries", f"{value} {name}")


def generate(root: pathlib.Path) -> str:
    sources = product_sources(root)
    headers: set[str] = set()
    private: dict[str, list[str]] = {}
    body = [*request_facts(sources, headers), *name_facts(sources)]
    for path in (path for path in sources if path.endswith(".proto")):
        body += proto_facts(path, sources[path])

    def scope(path: str) -> str:
        copy = f"::copy_{list(private).index(path)}" if path in private else ""
        return namespace_of(path, sources[path]) + copy

    listed = pathlib.Path(__file__).with_name("listed.txt").read_text().splitlines()
    for kind, path, *names in (line.split() for line in listed if line and not line.startswith("#")):
        if path not in sources or kind not in ("type", "layout", "constant", "needs"):
            sys.exit(f"tests/unit/formats/listed.txt: no such kind or file: {kind} {path}")
        if kind == "constant":
            for name in names:
                value = find(rf"\b{name} = {LITERAL}[,;]", sources[path], f"{path} has no literal {name}")[1]
                body.append(fact(f"constants {scope(path).removeprefix('firn::').split('::')[0]}", f"{name} {value}"))
            continue
        if path.endswith(".h"):
            headers.add(path)
        else:
            private.setdefault(path, []).extend(names)
        for name in names:
            if kind == "type":
                body.append(f"add_type<{scope(path)}::{name}>(formats);")
            elif kind == "layout":
                body += layout(f"{scope(path)}::{name}", declaration(path, sources[path], name)[0])
    return "\n".join([
        "// Written by tests/unit/formats/generate.py.",
        '#include "describe.h"',
        *(f'#include "{root / path}"' for path in sorted(headers)),
        *(private_copy(path, sources[path], names, scope(path)) for path, names in private.items()),
        "void firn::formats::add_product(Formats& formats) {", *body, "}", ""])


if __name__ == "__main__":
    source, output = generate(pathlib.Path(sys.argv[1]).resolve()), pathlib.Path(sys.argv[2])
    if not output.exists() or output.read_text() != source:
        output.write_text(source)
