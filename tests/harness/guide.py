"""Runs the commands of a page of docs/guides as written, and checks the output that it shows.

    with Guide("free-space", tmp_path, server) as guide:
        guide.run("Find the space")                 # the section's remaining blocks
        guide.run("Tables", count=1)                # only its next block
        guide.run("Tables", seconds=60)             # repeats each block with output until that output appears
        values = guide.take("Install", "yaml")      # a block that the test itself must use

Leaving the `with` fails if a block was neither run nor taken. A `text` block is the output of the block before it. In
it, `…` stands for any text, and the amount of white space does not matter. Ids, times, sizes, durations and percentages
may differ. Counts must be equal, unless `run` is given `any_counts=True`.
"""

import dataclasses
import os
import pathlib
import re
import sys
import time
from collections.abc import Collection, Mapping

from harness.manual import DOCS, FENCE, Terminal, blocks_of, set_up_block
from harness.production import TRUST_VARIABLES
from harness.server import FirnServer, find_binary

GUIDES = DOCS / "guides"
NUMBER = r"\d+(?:[.,]\d+)*"
# Shown text of one of these forms matches any printed text of the same form.
VARYING = [
    r"\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?)?",
    r"\b\d{8}T\d{6}",
    r"\b\d\d:\d\d:\d\d(?:\.\d+)?",
    r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b",
    r"\b[0-9a-f]{8,}\b",
    r"\b[A-Z0-9]{20}\b",
    rf"\b{NUMBER} ?(?:[KMGTP]i?B|B|[Bb]ytes)\b",
    rf"\b{NUMBER} ?(?:us|ms|s|min|h|seconds?|minutes?|hours?)\b",
    rf"\b{NUMBER} ?%",
]
# `firn table` prints such a line every five seconds while a job runs.
PROGRESS = re.compile(r"^(Running( on node \d+)?(: .*)?|Waiting for another job to finish)\n", re.M)


def shows(shown: str, printed: str, any_counts: bool = False) -> bool:
    """Whether the page's sample describes the whole of the printed text."""
    forms = [*VARYING, NUMBER] if any_counts else VARYING
    tokens = re.compile("|".join(f"({form})" for form in forms) + "|.")
    parts = [tokens.sub(lambda found: forms[found.lastindex - 1] if found.lastindex else re.escape(found[0]),
                        " ".join(part.split())) for part in shown.split("…")]
    return re.fullmatch(".*".join(parts), " ".join(printed.split())) is not None


@dataclasses.dataclass
class Step:
    heading: str
    language: str
    text: str
    output: str | None = None


def steps_of(markdown: str) -> list[Step]:
    """Each block belongs to the nearest heading above it, of any level."""
    steps: list[Step] = []
    heading = ""
    for found in re.finditer(rf"{FENCE.pattern}|^#+ (?P<heading>[^\n]*)", markdown, FENCE.flags):
        if found["heading"]:
            heading = found["heading"]
            continue
        language, text = blocks_of(found[0])[0]
        if language == "text" and steps and steps[-1].heading == heading and steps[-1].output is None:
            steps[-1].output = text
        else:
            steps.append(Step(heading, language, text))
    return steps


class Guide:
    """One terminal in `folder`, after the manual's shell set-up. Programs in `folder`/bin come first on its PATH.

    `replacements` maps the page's example values to the test's, in commands and in output. With a `server`, it starts
    with that server's address, root key and CA. `elsewhere` names the sections that another test runs.
    """

    def __init__(self, page: str | pathlib.Path, folder: pathlib.Path, server: FirnServer | None = None, *,
                 environment: Mapping[str, str] | None = None, elsewhere: Collection[str] = ()) -> None:
        self.text = (GUIDES / f"{page}.md" if isinstance(page, str) else page).read_text()
        steps = steps_of(self.text)
        assert set(elsewhere) <= {step.heading for step in steps}, f"not all of {elsewhere} have blocks"
        self.pending = [step for step in steps if step.heading not in elsewhere]
        self.replacements: dict[str, str] = {}
        if server:
            self.replacements = {"http://127.0.0.1:9000": server.endpoint, "trial-password": server.secret_key,
                                 "AWS_ACCESS_KEY_ID=admin": f"AWS_ACCESS_KEY_ID={server.access_key}"}
        if server and server.ca_file:
            environment = dict.fromkeys(TRUST_VARIABLES, str(server.ca_file)) | dict(environment or {})
        folder.mkdir(parents=True, exist_ok=True)
        path = [folder / "bin", find_binary().parent, pathlib.Path(sys.executable).parent, os.defpath]
        self.terminal = Terminal(folder, {"HOME": str(folder), "PATH": ":".join(map(str, path)), "LANG": "C.UTF-8",
                                          "AWS_EC2_METADATA_DISABLED": "true", **(environment or {})})
        self.shell(set_up_block())

    def __enter__(self) -> "Guide":
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        self.terminal.close()
        assert failure or not self.pending, f"these blocks were never run: {self.pending}"

    def localized(self, text: str) -> str:
        names = "|".join(map(re.escape, sorted(self.replacements, key=len, reverse=True)))
        return re.sub(names, lambda found: self.replacements[found[0]], text) if names else text

    def shell(self, script: str) -> str:
        """Runs a step of the test's own in the reader's terminal."""
        return PROGRESS.sub("", self.terminal.run(self.localized(script)))

    def take(self, heading: str, language: str) -> str:
        """Returns the section's next block of that language. Its output, if any, remains as a `text` block."""
        step = next((step for step in self.pending if (step.heading, step.language) == (heading, language)), None)
        assert step, f'no {language} block is left under "{heading}"'
        index = self.pending.index(step)
        self.pending[index:index + 1] = [Step(heading, "text", step.output)] if step.output else []
        return self.localized(step.text)

    def run(self, heading: str, count: int | None = None, *, seconds: float = 0, fails: bool = False,
            any_counts: bool = False) -> str:
        """Runs `sh` and `python` blocks, and returns all that they printed. With `fails`, each block must fail."""
        steps = [step for step in self.pending if step.heading == heading][:count]
        assert steps and count in (None, len(steps)), f'{len(steps)} blocks are left under "{heading}"'
        return "".join(self._run_step(step, seconds, fails, any_counts) for step in steps)

    def _run_step(self, step: Step, seconds: float, fails: bool, any_counts: bool) -> str:
        assert step.language in ("sh", "python"), f"take this block, since it cannot be run:\n{step.text}"
        script = step.text if step.language == "sh" else f"python - <<'END_OF_BLOCK'\n{step.text}END_OF_BLOCK\n"
        shown = self.localized(step.output or "…")
        deadline = time.monotonic() + (seconds if step.output else 0)
        while True:
            failed, printed = self._attempt(script) if fails or seconds and step.output else (False, self.shell(script))
            if failed == fails and shows(shown, printed, any_counts):
                break
            assert time.monotonic() < deadline, f"{step.text}\nfailed: {failed}\nshown:\n{shown}\nprinted:\n{printed}"
            time.sleep(0.25)
        self.pending.remove(step)
        return printed

    def _attempt(self, script: str) -> tuple[bool, str]:
        """Uses a subshell, so that the terminal survives a failure. Variables that the script sets are lost."""
        printed, _, status = self.shell(f"set +e\n(\nset -e\n{script})\necho \" $?\"\nset -e").rpartition(" ")
        return int(status) != 0, printed
