"""Builds the files of a release and runs every tier of tests against them. Continues where it stopped.

Exit status: 0 if every part asked for has passed on this commit, 1 if not, 2 for a usage error, and 3 if a run with
--brief or --dist found no failure. See docs/releasing.md.
"""

import argparse
import contextlib
import dataclasses
import fcntl
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator

from release_records import (
    FOLDERS,
    PASSED,
    ROOT,
    STATE,
    Part,
    Record,
    Standing,
    digest,
    head,
    modification_times,
    read_parts,
    uncommitted,
    write_record,
)

NOT_RECORDED = 3
LOG_TAIL_LINES = 25
CLOSING_LINE = re.compile(r"^(\d+) passed, (\d+) failed, (\d+) skipped$", re.MULTILINE)
# Installing something cannot remove these skips. Any other skip leaves a part incomplete.
HARDWARE_SKIP = re.compile(r"^skipped: .*(this processor does not|no AVX\S+ here|this file system has no such reads)",
                           re.MULTILINE)
# These could select other programs, fewer tests or fewer seeds.
IGNORED_VARIABLES = ("FIRN_", "FIRND", "PYTEST_", "GTEST_")


def say(text: str) -> None:
    print(text, flush=True)


def select(parts: list[Part], words: list[str], brief: bool) -> list[Part]:
    """A word names a shard, a part or a tier. A brief run takes only the first shard, unless another one is named."""
    if unknown := set(words).difference(*({part.name, part.row, part.tier} for part in parts)):
        raise ValueError(f"no part '{min(unknown)}': --list prints the parts")
    return [part for part in parts if part.name in words
            or ((not words or part.row in words or part.tier in words) and not (brief and part.shard > 1))]


def unpack(folder: pathlib.Path) -> pathlib.Path:
    """Each part gets a fresh copy, so that no test can change the programs of a later part."""
    tarballs = list(folder.glob("firn-*-linux-*.tar.gz"))
    if len(tarballs) != 1:
        sys.exit(f"release-check: {folder} must contain one tarball of ./dev dist, and has {len(tarballs)}")
    programs = STATE / "programs"
    shutil.rmtree(programs, ignore_errors=True)
    programs.mkdir()
    if subprocess.run(["tar", "-xf", tarballs[0], "-C", programs, "--strip-components=1"]).returncode != 0:
        sys.exit(f"release-check: cannot unpack {tarballs[0]}")
    say(f"  programs of {tarballs[0]}")
    return programs


def wait_for(process: subprocess.Popen[bytes]) -> int:
    """After an interrupt, the tests get time to stop their servers and unmount their drives."""
    try:
        return process.wait()
    except KeyboardInterrupt:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGINT)
        try:
            process.wait(120)
        except (subprocess.TimeoutExpired, KeyboardInterrupt):
            os.killpg(process.pid, signal.SIGKILL)
        raise


def judge(status: int, output: str) -> tuple[str, str]:
    """Returns the outcome and its reason."""
    closings = list(CLOSING_LINE.finditer(output))
    if not closings:
        return "failed", f"ended with status {status} and no result"
    closing = closings[-1]
    passed, failed, skipped = map(int, closing.groups())
    if status != 0 or failed:
        return "failed", closing[0] if failed else f"ended with status {status}"
    is_complete = passed > 0 and skipped == len(HARDWARE_SKIP.findall(output))
    return PASSED if is_complete else "incomplete", closing[0]


def execute(part: Part, folders: dict[str, pathlib.Path], log: pathlib.Path, brief: bool = False) -> tuple[str, str]:
    say(f"{part.name}: running, output in {log.relative_to(ROOT)}")
    command = [str(ROOT / "dev"), "part", part.row, "--shard", f"{part.shard}/{part.shards}", "--locked"]
    command += ["--brief"] if brief else []
    environment = {name: value for name, value in os.environ.items() if not name.startswith(IGNORED_VARIABLES)}
    environment["AWS_EC2_METADATA_DISABLED"] = "true"
    if "programs" in part.needs:
        command += ["--programs", str(unpack(folders["files"]))]
        environment["RELEASE_FILES"] = str(folders["files"])
    if "arm64" in part.needs:
        environment["FIRN_DIST_ARM64"] = str(folders["files-arm64"])
    log.parent.mkdir(exist_ok=True)
    with log.open("wb") as file:
        status = wait_for(subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file,
                                           start_new_session=True))
    output = log.read_text(errors="replace")
    outcome, detail = judge(status, output)
    if outcome != PASSED:
        say("\n".join(f"  {line}" for line in output.splitlines()[-LOG_TAIL_LINES:]))
    return outcome, detail


def run_recorded(part: Part, standing: Standing) -> None:
    """The record says "unfinished" until the end, whatever stops this process."""
    times = modification_times()
    record = Record(standing.commit, "unfinished", "running or interrupted", time.time(), 0, {})
    write_record(part.name, record)
    outcome, detail = execute(part, FOLDERS, STATE / "logs" / f"{part.name}.log")
    files = {name: digest(FOLDERS[name]) for name in part.files}
    changed = uncommitted() or sorted(name for name, _ in times.items() ^ modification_times().items())
    if changed or head() != standing.commit:
        outcome, detail = "invalid", f"{changed[0] if changed else 'the commit'} changed during the run"
    elif any(files[name] != standing.digests[name] for name in part.builders):
        outcome, detail = "invalid", "the files in build/dist changed during the run"
    elif outcome == PASSED and not all(files.values()):
        outcome, detail = "failed", "built no files"
    seconds = time.time() - record.began
    write_record(part.name, dataclasses.replace(record, outcome=outcome, detail=detail, seconds=seconds, files=files))
    say(f"{part.name}: {outcome} ({detail})")


def check(asked: list[Part], again: bool) -> int:
    standing = Standing()
    builders = {name for part in asked for name in part.builders}
    for part in read_parts():
        if part not in asked and part.name not in builders:
            continue
        if changed := uncommitted():
            sys.exit(f"release-check: {changed[0]} is not committed. Commit it, or use --brief or --dist, "
                     "which record nothing.")
        if head() != standing.commit:
            sys.exit("release-check: the commit changed during the run")
        if standing.has_passed(part) and not (again and part in asked):
            continue
        if missing := [name for name in part.builders if not standing.is_built(name)]:
            say(f"{part.name}: not run, because the part {missing[0]} has not passed")
            continue
        run_recorded(part, standing)
        standing.digests = Standing().digests
    return print_status(asked)


def try_out(asked: list[Part], dist: pathlib.Path, brief: bool) -> int:
    """Tests existing files with the tests of the working tree, and records nothing."""
    folders = {"files": dist, "files-arm64": dist.with_name("arm64")}
    results = {part.name: execute(part, folders, STATE / "logs" / f"{part.name}.trial.log", brief) for part in asked}
    for name, (outcome, detail) in results.items():
        say(f"{name:18} {'no failure' if outcome == PASSED else outcome:10} {detail}")
    say("Nothing was recorded: " + ("this was a brief run." if brief else "--dist tests files of any commit."))
    return NOT_RECORDED if all(outcome == PASSED for outcome, _ in results.values()) else 1


def print_status(asked: list[Part]) -> int:
    standing = Standing()
    for part in asked:
        say(standing.describe(part))
    passed = sum(map(standing.has_passed, asked))
    say(f"{passed} of {len(asked)} parts have passed on {standing.commit[:8]}")
    if changed := uncommitted():
        say(f"The working tree differs from that commit: {changed[0]} is not committed.")
    return 0 if passed == len(asked) and not changed else 1


@contextlib.contextmanager
def only_run() -> Iterator[None]:
    STATE.mkdir(parents=True, exist_ok=True)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup ignores SIGHUP.
            signal.signal(number, signal.default_int_handler)
    with (STATE / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            yield
        except BlockingIOError:
            sys.exit("release-check: another check is running in this checkout")
        except KeyboardInterrupt:
            sys.exit("release-check: interrupted. Run the same command to continue.")


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="./dev release-check", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help="a part, a shard, full or nightly; default: all parts")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--status", action="store_true", help="print which part has passed on which commit")
    mode.add_argument("--list", action="store_true", help="print the parts, their tiers and their needs")
    mode.add_argument("--matrix", action="store_true", help="print the parts that test, as a JSON list")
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
        say("\n".join(f"{part.name:18} {part.tier:8} {', '.join(part.needs)}" for part in asked))
        return 0
    if options.matrix:
        say(json.dumps([part.name for part in tests]))
        return 0
    if options.status:
        return print_status(asked)
    with only_run():
        if is_trial:
            return try_out(tests, (options.dist or FOLDERS["files"]).resolve(), options.brief)
        return check(asked, options.again)


if __name__ == "__main__":
    sys.exit(main())
