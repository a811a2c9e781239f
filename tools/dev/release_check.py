"""Builds the files of a release and runs the gate against them. Continues where it stopped.

Exit status: 0 if every part asked for has passed with today's inputs, 1 if not, 2 for a usage error, and 3 if a run
with --brief or --dist found no failure. See docs/internals/releasing.md.
"""

import argparse
import dataclasses
import json
import pathlib
import shutil
import subprocess
import sys
import time

from part_inputs import LONG_TESTS
from part_runner import Job, only_run, run_parts, say
from release_records import (
    FOLDERS,
    PASSED,
    STATE,
    Part,
    Record,
    Standing,
    digest_of_programs,
    head,
    modification_times,
    read_parts,
    uncommitted,
    write_record,
)
from soak import Soak

NOT_RECORDED = 3


def select(parts: list[Part], words: list[str], brief: bool) -> list[Part]:
    """A word names a shard, a part, a tier or a check. A brief run takes the first shard, unless another is named."""
    if unknown := set(words).difference(*({part.name, part.row, part.tier, part.check} for part in parts)):
        raise ValueError(f"no part '{min(unknown)}': --list prints the parts")
    return [part for part in parts if part.name in words
            or ((not words or {part.row, part.tier, part.check} & set(words)) and not (brief and part.shard > 1))]


def unpack(folder: pathlib.Path, programs: pathlib.Path) -> None:
    """Each part gets a fresh copy, so that no test can change the programs of another part."""
    tarballs = list(folder.glob("firn-*-linux-*.tar.gz"))
    if len(tarballs) != 1:
        sys.exit(f"release-check: {folder} must contain one tarball of ./dev dist, and has {len(tarballs)}")
    shutil.rmtree(programs, ignore_errors=True)
    programs.mkdir(parents=True)
    if subprocess.run(["tar", "-xf", tarballs[0], "-C", programs, "--strip-components=1"]).returncode != 0:
        sys.exit(f"release-check: cannot unpack {tarballs[0]}")
    say(f"  programs of {tarballs[0]}")


def with_files(job: Job, folders: dict[str, pathlib.Path]) -> Job:
    """Makes the job test the files of a release."""
    programs, finish = STATE / "programs" / job.part.name, job.finish
    job.options.append("--locked")
    if "programs" in job.part.needs:
        unpack(folders["files"], programs)
        job.options += ["--programs", str(programs)]
        job.variables["RELEASE_FILES"] = str(folders["files"])
    if "arm64" in job.part.needs:
        job.variables["FIRN_DIST_ARM64"] = str(folders["files-arm64"])

    def remove_and_finish(outcome: str, detail: str) -> None:
        shutil.rmtree(programs, ignore_errors=True)
        finish(outcome, detail)

    return dataclasses.replace(job, finish=remove_and_finish)


class RecordedRun:
    """The record says "unfinished" until the end, whatever stops this process."""

    def __init__(self, part: Part, standing: Standing) -> None:
        self.part, self.standing = part, standing
        self.times, self.folders = modification_times(), standing.folders
        self.record = Record(standing.commit, "unfinished", "running or interrupted", time.time(), 0,
                             standing.key(part), {})
        write_record(part.name, self.record)
        self.trace = STATE / "traces" / f"{part.name}.txt"
        self.trace.parent.mkdir(exist_ok=True)
        self.trace.write_text("")

    def job(self) -> Job:
        log = STATE / "logs" / f"{self.part.name}.log"
        return with_files(Job(self.part, log, self.finish, variables={"FIRN_TRACE_INPUTS": str(self.trace)}), FOLDERS)

    def traced(self, kind: str) -> set[str]:
        """The files of this kind that the key does not cover. tests/trace_inputs.py describes the lines."""
        inputs = self.standing.inputs_of(self.part)
        lines = (line.split("\t") for line in self.trace.read_text().splitlines())
        found = {path for each, path, importing in lines if each == kind and (not importing or importing in inputs)}
        return found.intersection(self.standing.tree.files).difference(inputs, [LONG_TESTS])

    def why_invalid(self) -> str | None:
        changed = uncommitted() or sorted(name for name, _ in self.times.items() ^ modification_times().items())
        if changed or head() != self.standing.commit:
            return f"{changed[0] if changed else 'the commit'} changed during the run"
        if any(self.folders[name] != self.standing.folders[name] for name in self.part.builders):
            return "the files in build/dist changed during the run"
        if unlisted := self.traced("test"):
            return f"it ran {min(unlisted)}, which parts.txt does not list for it"
        return None

    def finish(self, outcome: str, detail: str) -> None:
        name, folder, programs = self.part.name, "", ""
        self.standing.look_at_files()
        if reason := self.why_invalid():
            outcome, detail = "invalid", reason
        elif outcome == PASSED and name in FOLDERS:
            folder, programs = self.standing.folders[name], digest_of_programs(FOLDERS[name])
            outcome, detail = (outcome, detail) if folder else ("failed", "built no files")
        read = {path: self.standing.tree.files[path] for path in sorted(self.traced("read"))}
        write_record(name, dataclasses.replace(self.record, outcome=outcome, detail=detail, read=read, folder=folder,
                                               programs=programs, seconds=time.time() - self.record.began))
        say(f"{name}: {outcome} ({detail})")


def check(asked: list[Part], standing: Standing, again: bool) -> None:
    by_name = {part.name: part for part in read_parts()}

    def prepare(part: Part) -> Job | None:
        if changed := uncommitted():
            sys.exit(f"release-check: {changed[0]} is not committed. Commit it, or use --brief or --dist, "
                     "which record nothing.")
        if head() != standing.commit:
            sys.exit("release-check: the commit changed during the run")
        if standing.has_passed(part) and not (again and part in asked):
            return None
        if missing := [name for name in part.builders if not standing.has_passed(by_name[name])]:
            say(f"{part.name}: not run, because the part {missing[0]} has not passed")
            return None
        return RecordedRun(part, standing).job()

    builders = set(FOLDERS).intersection(name for part in asked for name in (part.name, *part.builders))
    run_parts([part for part in by_name.values() if part.name in builders], prepare)
    run_parts([part for part in asked if part.name not in builders], prepare)


def try_out(asked: list[Part], dist: pathlib.Path, brief: bool) -> int:
    """Tests existing files with the tests of the working tree, and records nothing."""
    folders = {"files": dist, "files-arm64": dist.with_name("arm64")}
    results: dict[str, tuple[str, str]] = {}

    def prepare(part: Part) -> Job:
        return with_files(Job(part, STATE / "logs" / f"{part.name}.trial.log",
                              lambda outcome, detail: results.update({part.name: (outcome, detail)}),
                              ["--brief"] if brief else []), folders)

    run_parts(asked, prepare)
    for name, (outcome, detail) in results.items():
        say(f"{name:20} {'no failure' if outcome == PASSED else outcome:10} {detail}")
    say("Nothing was recorded: " + ("this was a brief run." if brief else "--dist tests files of any commit."))
    return NOT_RECORDED if all(outcome == PASSED for outcome, _ in results.values()) else 1


def print_times(gate: list[Part], standing: Standing) -> None:
    """By each part's last pass, also if that is outdated."""
    minutes = {part: record.seconds / 60 for part in gate if (record := standing.last_pass(part))}
    shared = [minutes[part] for part in minutes if part.cores == "one"]
    on_two_cores = sum(minutes.values()) - sum(shared) + max([sum(shared) / 2, *shared])
    say(f"Time of the gate: {sum(minutes.values()):.0f} min in sum, about {on_two_cores:.0f} min on two cores. "
        f"{len(minutes)} of {len(gate)} parts have a time.")


def print_status(asked: list[Part], standing: Standing) -> int:
    soak, passed, due = Soak(standing.tree), 0, 0
    for part in asked:
        if soak.decides(part, standing.record(part)):
            say(soak.describe(part))
            has_passed = not soak.why_due(part)
        else:
            say(standing.describe(part))
            has_passed = standing.has_passed(part)
        passed += has_passed
        due += part.check == "soak" and not has_passed
    if gate := [part for part in asked if part.check == "gate"]:
        print_times(gate, standing)
    say(f"{passed} of {len(asked)} parts have passed for {standing.commit[:8]}")
    if due:
        say(f"Soak shards that are due: {due}. Run ./dev soak --due, or ./dev release-check soak.")
    if changed := uncommitted():
        say(f"The working tree differs from that commit: {changed[0]} is not committed.")
    return 0 if passed == len(asked) and not changed else 1


def still_needed(asked: list[Part], words: list[str], standing: Standing) -> list[Part]:
    """Leaves out the soak shards that are not due, unless a word names the shard, its part or its tier."""
    soak = Soak(standing.tree)
    return [part for part in asked if part.check == "gate" or {part.name, part.row, part.tier} & set(words)
            or standing.record(part) or soak.why_due(part)]


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="./dev release-check", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART",
                        help="a part, a shard, gate, soak, full or nightly; by default the gate runs")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--status", action="store_true", help="print each part's result and time")
    mode.add_argument("--list", action="store_true", help="print the parts, their tiers and their needs")
    mode.add_argument("--matrix", action="store_true", help="print the tests that a release needs, as a JSON list")
    mode.add_argument("--again", action="store_true", help="also run the parts that have passed")
    parser.add_argument("--brief", action="store_true", help="run a small sample of each part, and record nothing")
    parser.add_argument("--dist", type=pathlib.Path, metavar="DIR",
                        help="test this existing folder of ./dev dist, and record nothing")
    return parser


def main() -> int:
    parser = make_parser()
    options = parser.parse_intermixed_args()
    try:
        asked = select(read_parts(), options.parts, options.brief)
    except ValueError as error:
        parser.error(str(error))
    tests = [part for part in asked if part.name not in FOLDERS]
    is_trial = options.brief or options.dist is not None
    if is_trial and (options.status or options.list or options.matrix or options.again or not tests):
        parser.error("--brief and --dist only run tests against existing files")
    if options.list:
        say("\n".join(f"{part.name:20} {part.check} {part.tier:8} {', '.join(part.needs)}" for part in asked))
        return 0
    if is_trial:
        with only_run():
            return try_out(tests, (options.dist or FOLDERS["files"]).resolve(), options.brief)
    standing = Standing()
    if options.matrix:
        say(json.dumps([part.name for part in still_needed(tests, options.parts, standing)]))
        return 0
    if not options.status:
        chosen = [part for part in asked if options.parts or part.check == "gate"]
        with only_run():
            check(still_needed(chosen, options.parts, standing), standing, options.again)
    return print_status(asked, standing if head() == standing.commit else Standing())


if __name__ == "__main__":
    sys.exit(main())
