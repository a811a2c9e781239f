"""Runs parts as processes of `./dev part`, side by side where they need one core, and judges their output."""

import contextlib
import dataclasses
import fcntl
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

from part_inputs import ROOT
from release_records import PASSED, STATE, Part

LOG_TAIL_LINES = 25
CLOSING_LINE = re.compile(r"^(\d+) passed, (\d+) failed, (\d+) skipped$", re.MULTILINE)
# Installing something cannot remove these skips. Any other skip leaves a part incomplete.
ALLOWED_SKIP = re.compile(r"^skipped: .*(this processor does not|no AVX\S+ here|this file system has no such reads"
                          r"|not under the production profile:)", re.MULTILINE)
# These could select other programs, fewer tests or fewer seeds.
IGNORED_VARIABLES = ("FIRN_", "FIRND", "PYTEST_", "GTEST_")
# As in tests/harness/server.py and tests/conftest.py. firnd keeps a fiftieth of a file system free.
ALL_PORTS = "20000-32000"
TESTS_BYTES = 10**10
STOP_SECONDS = 120


@dataclasses.dataclass
class Job:
    """One run of a part."""

    part: Part
    log: pathlib.Path
    finish: Callable[[str, str], None]
    """Receives the outcome and its reason."""
    options: list[str] = dataclasses.field(default_factory=list)
    variables: dict[str, str] = dataclasses.field(default_factory=dict)


def say(text: str) -> None:
    print(text, flush=True)


def judge(status: int, output: str) -> tuple[str, str]:
    """Returns the outcome and its reason."""
    closings = list(CLOSING_LINE.finditer(output))
    if not closings:
        return "failed", f"ended with status {status} and no result"
    closing = closings[-1]
    passed, failed, skipped = map(int, closing.groups())
    if status != 0 or failed:
        return "failed", closing[0] if failed else f"ended with status {status}"
    is_complete = passed > 0 and skipped == len(ALLOWED_SKIP.findall(output))
    return PASSED if is_complete else "incomplete", closing[0]


def slot_count() -> int:
    """One for each core, as far as the free space allows. RELEASE_CHECK_SLOTS sets the number."""
    space = shutil.disk_usage(ROOT)
    fit = min(len(os.sched_getaffinity(0)), (space.free - space.total // 50) // TESTS_BYTES)
    return max(1, int(os.environ.get("RELEASE_CHECK_SLOTS", fit)))


def ports_of(slots: list[int], count: int) -> str:
    first, end = map(int, os.environ.get("TEST_PORTS", ALL_PORTS).split("-"))
    each = (end - first) // count
    return f"{first + slots[0] * each}-{first + (slots[-1] + 1) * each}"


def start(job: Job, ports: str) -> subprocess.Popen[bytes]:
    say(f"{job.part.name}: running, output in {job.log.relative_to(ROOT)}")
    command = [str(ROOT / "dev"), "part", job.part.row, "--shard", f"{job.part.shard}/{job.part.shards}", *job.options]
    environment = {name: value for name, value in os.environ.items() if not name.startswith(IGNORED_VARIABLES)}
    environment |= job.variables | {"AWS_EC2_METADATA_DISABLED": "true", "TEST_PORTS": ports}
    job.log.parent.mkdir(exist_ok=True)
    with job.log.open("wb") as file:
        return subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file,
                                start_new_session=True)


def finish(job: Job, status: int) -> None:
    output = job.log.read_text(errors="replace")
    outcome, detail = judge(status, output)
    if outcome != PASSED:
        say("\n".join(f"  {line}" for line in output.splitlines()[-LOG_TAIL_LINES:]))
    job.finish(outcome, detail)


def stop(processes: list[subprocess.Popen[bytes]]) -> None:
    """The tests get time to stop their servers and unmount their drives."""
    try:
        for process in processes:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGINT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            for process in processes:
                process.wait(STOP_SECONDS)
    finally:
        for process in processes:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)


def run_parts(parts: list[Part], prepare: Callable[[Part], Job | None]) -> None:
    """Starts the first waiting part that fits into the free slots. `prepare` returns None to leave a part out."""
    count, waiting = slot_count(), list(parts)
    running: dict[subprocess.Popen[bytes], tuple[Job, list[int]]] = {}
    try:
        while waiting or running:
            free = sorted(set(range(count)).difference(*(slots for _, slots in running.values())))
            if part := next((part for part in waiting if free and (part.cores == "one" or not running)), None):
                waiting.remove(part)
                slots = free[:1] if part.cores == "one" else free
                if job := prepare(part):
                    running[start(job, ports_of(slots, count))] = job, slots
            elif ended := next((process for process in running if process.poll() is not None), None):
                finish(running.pop(ended)[0], ended.returncode)
            else:
                time.sleep(0.05)
    finally:
        stop(list(running))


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
