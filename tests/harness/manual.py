"""The manual's pages and code blocks, and terminals that run those blocks."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import textwrap
import uuid
from typing import NamedTuple

from harness.server import REPOSITORY

DOCS = REPOSITORY / "docs"
INDEX = DOCS / "README.md"
PAGES = [REPOSITORY / "README.md", REPOSITORY / "SECURITY.md", *sorted(DOCS.rglob("*.md"))]
FENCE = re.compile(r"^ *```(\w*)\n(.*?)^ *```$", re.M | re.S)


class Block(NamedTuple):
    language: str
    text: str


def blocks_of(markdown: str) -> list[Block]:
    return [Block(language, textwrap.dedent(text)) for language, text in FENCE.findall(markdown)]


def set_up_block() -> str:
    """The shell lines that every page assumes."""
    return blocks_of(INDEX.read_text().partition("\n## Set up your shell\n")[2])[0].text


class Terminal:
    """One bash that keeps its variables and directory from block to block, and exits when a command fails."""

    def __init__(self, directory: pathlib.Path, environment: dict[str, str]) -> None:
        self.process = subprocess.Popen(["bash", "-e", "-o", "pipefail"], cwd=directory, env=environment, text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                        start_new_session=True)

    def type(self, script: str) -> None:
        assert self.process.stdin
        self.process.stdin.write(script)
        self.process.stdin.flush()

    def run(self, script: str) -> str:
        """Waits for the script, and returns what it printed."""
        assert self.process.stdout
        end = uuid.uuid4().hex
        # `-e` ignores a failure on the left of `&&`, so the last status is checked too.
        self.type(f"{{\n{script}\n}} </dev/null\n[ $? = 0 ]\necho {end}\n")
        printed = ""
        for line in self.process.stdout:
            if line.endswith(f"{end}\n"):
                return printed + line.removesuffix(f"{end}\n")
            printed += line
        raise AssertionError(f"this block failed:\n{script}\n{printed}")

    def close(self) -> str:
        """Ends the shell and all that it started. Returns the output that was not read yet."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        return self.process.communicate()[0]
