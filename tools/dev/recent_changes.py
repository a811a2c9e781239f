"""The C++ files that the working tree and the last commits added or modified. tidy.py chooses its sources from them."""

import dataclasses
import pathlib
import re
import subprocess
from collections.abc import Iterator

CPP = ["--", "*.h", "*.cpp"]
PATCH = ["--patch", "--unified=0", "--find-renames", "-l0", "--no-color", "--no-ext-diff", "--no-prefix"]


@dataclasses.dataclass
class Changes:
    """Present paths, the most recently changed first. A move without an edit is not a change."""

    required: list[str]  # New files.
    modified: list[str]


def git(root: pathlib.Path, *arguments: str) -> str:
    return subprocess.run(["git", "-c", "core.quotePath=false", *arguments], cwd=root, check=True, capture_output=True,
                          text=True, errors="replace").stdout


def patches(root: pathlib.Path, commits: int) -> Iterator[str]:
    """One patch for each file and commit, the newest first."""
    # The first commit of a shallow clone has no parent, and would seem to add every file.
    listed = git(root, "rev-list", f"--max-count={commits}", "--min-parents=1", "--no-merges", "HEAD").split()
    for compared in [["HEAD"], *([f"{commit}^", commit] for commit in listed)]:
        yield from re.split(r"^diff --git .*", git(root, "diff", *PATCH, *compared, *CPP), flags=re.MULTILINE)[1:]


def recent_changes(root: pathlib.Path, commits: int) -> Changes:
    required = git(root, "ls-files", "--others", "--exclude-standard", *CPP).splitlines()
    modified = []
    moved_to: dict[str, str] = {}
    for patch in patches(root, commits):
        header = patch.partition("\n@@")[0]
        if moved := re.search(r"^rename from (.*)\nrename to (.*)", header, re.MULTILINE):
            moved_to[moved[1]] = moved_to.get(moved[2], moved[2])
        if edited := re.search(r"^\+\+\+ ([^\t\n]*)", header, re.MULTILINE):
            path = moved_to.get(edited[1], edited[1])
            if "\nnew file mode" in header:
                required.append(path)
            elif edited[1] != "/dev/null":
                modified.append(path)
    return Changes(list(dict.fromkeys(required)), [path for path in dict.fromkeys(modified) if path not in required])
