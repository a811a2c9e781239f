"""Runs the soak shards that have waited longest against the source build, and records them in tests/soak.txt.

Exit status: 0 if all of them passed, 1 if not, and 2 for a usage error. See docs/internals/releasing.md.
"""

import argparse
import functools
import subprocess
import sys
import time
from typing import NamedTuple

from part_inputs import ROOT, SOAK_RECORD, Tree, files_of, is_page, matches
from part_runner import Job, only_run, run_parts, say, slot_count
from release_records import PASSED, STATE, Part, Record, head, modification_times, read_parts, status_line, uncommitted

HEADING = """\
# The last run of each soak shard. ./dev soak writes this file: commit it. Dates are in UTC.
# shard              date              commit        minutes  result
"""


class Run(NamedTuple):
    date: str
    commit: str
    minutes: str
    outcome: str


def date_of(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M", time.gmtime(seconds))


def read_runs() -> dict[str, Run]:
    """A damaged line counts as no run."""
    path = ROOT / SOAK_RECORD
    rows = [line.split() for line in path.read_text().splitlines() if not line.startswith("#")] if path.exists() else []
    return {row[0]: Run(*row[1:]) for row in rows if len(row) == len(Run._fields) + 1}


def write_run(name: str, run: Run) -> None:
    runs = read_runs() | {name: run}
    lines = [f"{part.name:20} {each.date:17} {each.commit:13} {each.minutes:>7}  {each.outcome}\n"
             for part in read_parts() if (each := runs.get(part.name))]
    (ROOT / SOAK_RECORD).write_text(HEADING + "".join(lines))


@functools.cache
def files_if_known(commit: str) -> dict[str, str] | None:
    known = subprocess.run(["git", "cat-file", "-e", f"{commit}^{{commit}}"], cwd=ROOT, capture_output=True)
    return files_of(commit) if known.returncode == 0 else None


class Soak:
    """Compares the recorded runs with a tree."""

    def __init__(self, tree: Tree) -> None:
        self.runs = read_runs()
        self.tree = tree
        self.listed = functools.cache(tree.listed)

    def watched(self, part: Part, paths: list[str]) -> list[str]:
        """Those of the paths that belong to the part's modules or tests. They need not exist any longer."""
        return [path for path in paths if not is_page(path)
                and (path in self.listed(part.words) or any(matches(path, word) for word in part.words))]

    def why_due(self, part: Part) -> str | None:
        run = self.runs.get(part.name)
        if run is None or run.outcome != PASSED:
            return f"its last run was {run.outcome}" if run else "it has never run"
        then = files_if_known(run.commit)
        if then is None:
            return "that commit is not in this clone"
        changed = self.watched(part, sorted({path for path, _ in then.items() ^ self.tree.files.items()}))
        folders = dict.fromkeys(path.partition("/")[0] for path in changed)
        return f"changed since: {', '.join(folders)}" if changed else None

    def decides(self, part: Part, local: Record | None) -> bool:
        """A local result with today's inputs takes precedence, unless the shard has failed since."""
        run = self.runs.get(part.name)
        failed_since = run and local and run.outcome != PASSED and run.date >= date_of(local.began)
        return part.check == "soak" and (local is None or bool(failed_since))

    def describe(self, part: Part) -> str:
        run, reason = self.runs.get(part.name), self.why_due(part)
        if run is None:
            return f"{part.name:20} {'due':10} {reason}"
        detail = f"{run.date[:10]}, {reason or 'its modules are unchanged'}"
        return status_line(part, "due" if reason else PASSED, run.commit, run.minutes, detail)

    def by_waiting_time(self, parts: list[Part]) -> list[Part]:
        """A failed run also sends a shard to the back, so that it cannot keep the others from running."""
        return sorted(parts, key=lambda part: self.runs[part.name].date if part.name in self.runs else "")


def run_shards(parts: list[Part], soak: Soak) -> bool:
    """A run counts for the commit at its start. Other work may go on, if it leaves the shard's modules alone."""
    outcomes = []

    def prepare(part: Part) -> Job | None:
        if changed := soak.watched(part, uncommitted()):
            say(f"{part.name}: not run, because {changed[0]} is not committed")
            return None
        commit, began, times = head(), time.time(), modification_times()

        def finish(outcome: str, detail: str) -> None:
            touched = sorted(name for name, _ in times.items() ^ modification_times().items())
            if changed := soak.watched(part, uncommitted() + touched):
                say(f"{part.name}: {outcome} ({detail}), but not recorded: {changed[0]} changed during the run")
                return
            write_run(part.name, Run(date_of(began), commit[:12], f"{(time.time() - began) / 60:.0f}", outcome))
            outcomes.append(outcome)
            say(f"{part.name}: {outcome} ({detail})")

        return Job(part, STATE / "logs" / f"{part.name}.soak.log", finish)

    run_parts(parts, prepare)
    if outcomes:
        say(f"Commit {SOAK_RECORD}.")
    return outcomes == [PASSED] * len(parts)


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev soak", description=__doc__)
    parser.add_argument("words", nargs="*", metavar="N | SHARD",
                        help="the number of shards (default: one for each core), or names of shards or parts")
    parser.add_argument("--due", action="store_true", help="only the shards that a release needs; by default all those")
    parser.add_argument("--list", action="store_true", help="print the shards in their order, and run nothing")
    options = parser.parse_intermixed_args()
    soak = Soak(Tree(head()))
    parts = soak.by_waiting_time([part for part in read_parts() if part.check == "soak"])
    counts = [int(word) for word in options.words if word.isdecimal()]
    if names := {word for word in options.words if not word.isdecimal()}:
        if unknown := names.difference(*({part.name, part.row} for part in parts)):
            parser.error(f"no soak shard '{min(unknown)}': --list prints them")
        parts = [part for part in parts if {part.name, part.row} & names]
    if options.due:
        parts = [part for part in parts if soak.why_due(part)]
    if counts or not (names or options.due or options.list):
        parts = parts[:min(counts, default=slot_count())]
    if options.list:
        say("\n".join(map(soak.describe, parts)))
        return 0
    with only_run():
        return 0 if run_shards(parts, soak) else 1


if __name__ == "__main__":
    sys.exit(main())
