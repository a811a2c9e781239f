"""Builds the console's program and writes a C++ source that embeds its files.

    bundle.py WEB_DIR DOCS_DIR WORK_DIR OUTPUT.cpp

WORK_DIR gets a copy of WEB_DIR with its node_modules (web/), the built files (files/), their gzipped forms (gzip/) and
the list of inputs for the build system (inputs.d). Nothing is written to WEB_DIR. DOCS_DIR is the manual, which the
console shows.
"""

import gzip
import hashlib
import json
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Iterator

CONTENT_TYPES = {
    ".css": "text/css; charset=utf-8",
    ".html": "text/html; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".png": "image/png",
    ".svg": "image/svg+xml",
    ".txt": "text/plain; charset=utf-8",
}

SOURCE = """// Written by console/bundle.py.
#include "embedded_files.h"

asm({assembly});
{declarations}

std::span<const firn::console::EmbeddedFile> firn::console::embedded_files() {{
  static const EmbeddedFile kFiles[] = {{
{rows}
  }};
  return kFiles;
}}
"""


def inputs(directory: pathlib.Path) -> Iterator[pathlib.Path]:
    """Directories count too: their time changes when a file is added."""
    yield directory
    for path in sorted(directory.iterdir()):
        if path.name == "node_modules" or path.name.startswith("."):
            continue
        yield from inputs(path) if path.is_dir() else [path]


def copy_sources(web: pathlib.Path, copy: pathlib.Path) -> None:
    copy.mkdir(parents=True, exist_ok=True)
    for path in copy.iterdir():
        if path.is_file():
            path.unlink()
        elif path.name != "node_modules":
            shutil.rmtree(path)
    shutil.copytree(web, copy, ignore=shutil.ignore_patterns("node_modules"), dirs_exist_ok=True)


def install_packages(copy: pathlib.Path) -> None:
    """Only when the lock file has changed. No package's install script runs."""
    wanted = hashlib.sha256((copy / "package-lock.json").read_bytes()).hexdigest()
    stamp = copy / "node_modules" / ".installed"
    if stamp.exists() and stamp.read_text() == wanted:
        return
    subprocess.run(["npm", "ci", "--omit=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier",
                    "--loglevel=error", "--fetch-retries=5"], cwd=copy, check=True)
    stamp.write_text(wanted)


def embedding_source(files: pathlib.Path, packed: pathlib.Path) -> str:
    assembly, declarations, rows = [".pushsection .rodata"], [], []
    packed.mkdir()
    for number, path in enumerate(sorted(each for each in files.rglob("*") if each.is_file())):
        content = path.read_bytes()
        compressed = packed / f"{number}.gz"
        compressed.write_bytes(gzip.compress(content, 9, mtime=0))
        views = []
        for symbol, source in ((f"firn_console_{number}", path), (f"firn_console_{number}_gz", compressed)):
            assembly += [f"{symbol}:", f".incbin {json.dumps(str(source), ensure_ascii=False)}"]
            declarations.append(f'extern "C" __attribute__((visibility("hidden"))) const char {symbol}[];')
            views.append(f"{{{symbol}, {source.stat().st_size}}}")
        # The digest also makes this source change with any file, so that it is compiled again.
        texts = [f"/{path.relative_to(files)}", CONTENT_TYPES[path.suffix], hashlib.sha256(content).hexdigest()[:32]]
        rows.append(f"      {{{', '.join([*map(json.dumps, texts), *views])}}},")
    lines = [json.dumps(line + "\n", ensure_ascii=False) for line in [*assembly, ".popsection"]]
    return SOURCE.format(assembly="\n    ".join(lines), declarations="\n".join(declarations), rows="\n".join(rows))


def main() -> None:
    web, docs, work, output = (pathlib.Path(argument).absolute() for argument in sys.argv[1:])
    copy_sources(web, work / "web")
    install_packages(work / "web")
    for name in ("files", "gzip"):
        shutil.rmtree(work / name, ignore_errors=True)
    subprocess.run(["node", "build.mjs", str(work / "files"), str(docs)], cwd=work / "web", check=True)
    source = embedding_source(work / "files", work / "gzip")
    if not output.exists() or output.read_text() != source:
        output.write_text(source)
    target, *sources = (str(path).replace(" ", "\\ ") for path in [output, *inputs(web), *inputs(docs)])
    (work / "inputs.d").write_text(f"{target}: {' '.join(sources)}\n")


if __name__ == "__main__":
    try:
        main()
    except (OSError, subprocess.CalledProcessError) as failure:
        sys.exit(f"cannot build the console, which needs Node.js 26 or later and npm: {failure}")
