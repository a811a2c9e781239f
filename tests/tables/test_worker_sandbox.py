"""The table worker reaches no file, socket, program or other process."""

import ctypes
import errno
import json
import socket
import sys

import pytest

from harness import seccomp
from harness.compaction import new_table, small_files
from harness.server import find_binary
from harness.table_admin import TableAdmin
from harness.worker_probe import ATTEMPTS, errors_in, probing_worker

LANDLOCK_VERSION = ctypes.CDLL(None).syscall(444, None, ctypes.c_size_t(0), 1)
ALL_DENIED = dict.fromkeys(ATTEMPTS, errno.EPERM)


@pytest.fixture
def attempt(make_server, tmp_path):
    """Runs a probing worker on a host that rejects some system calls, and returns the server's log."""
    def run(*rejected, on_thread=False):
        worker = find_binary().resolve().parents[1] / "lib/firn/firn-table-worker"
        program = probing_worker(tmp_path, worker, listener.getsockname()[1], on_thread)
        server = make_server(environment={"FIRN_TABLE_WORKER": program})
        if rejected:
            if not seccomp.NUMBERS.exists():
                pytest.skip(f"filters are made from {seccomp.NUMBERS}, which is not there")
            rules = seccomp.rejecting([name for name in rejected if name != "PR_SET_SECCOMP"])
            if "PR_SET_SECCOMP" in rejected:
                option = {"index": 0, "value": 0xFFFF, "valueTwo": seccomp.PR_SET_SECCOMP, "op": "SCMP_CMP_MASKED_EQ"}
                rules["syscalls"].append({"names": ["prctl"], "action": "SCMP_ACT_ERRNO", "args": [option]})
            profile, command = tmp_path / "profile.json", server.command
            profile.write_text(json.dumps(rules))
            server.command = lambda: [sys.executable, seccomp.__file__, str(profile), *command()]
        table = new_table(server.start())
        table.commit(small_files(table, 2))
        TableAdmin(server).compact(table.full_name, method="rewrite")
        return server.log_text()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield run


@pytest.mark.parametrize("on_thread", [False, True])
def test_every_attempt_fails(attempt, on_thread):
    log = attempt(on_thread=on_thread)
    assert errors_in(log) == ALL_DENIED
    assert "the table worker has" not in log


def test_the_unit_and_the_profile_of_earlier_releases_allow_the_filter(attempt):
    assert errors_in(attempt("seccomp", "landlock_create_ruleset")) == ALL_DENIED


def test_a_worker_that_cannot_bind_all_its_threads_takes_no_task(attempt):
    log = attempt("seccomp", on_thread=True)
    assert "cannot apply the seccomp filter" in log and not errors_in(log)


def test_landlock_alone_denies_what_the_kernel_supports(attempt):
    log = attempt("seccomp", "PR_SET_SECCOMP")
    assert f"the table worker has {'a partial' if LANDLOCK_VERSION > 0 else 'no'} sandbox" in log
    for name, version in {"open": 1, "create": 1, "execve": 1, "trace": 1, "connect": 4, "signal": 6}.items():
        assert errors_in(log)[name] or version > LANDLOCK_VERSION, name


def test_without_either_mechanism_the_server_warns_and_the_attempts_succeed(attempt):
    log = attempt("seccomp", "PR_SET_SECCOMP", "landlock_create_ruleset")
    assert "the table worker has no sandbox" in log
    assert errors_in(log) | {"trace": 0} == dict.fromkeys(ATTEMPTS, 0)  # Yama may forbid tracing.
