"""firnd under the system calls that a container, or systemd, lets it make."""

import errno
import functools
import json
import os
import pathlib
import platform
import shutil
import subprocess
import sys

import pytest

from harness import seccomp
from harness.certificates import Authority
from harness.compaction import new_table, small_files
from harness.firn import Firn
from harness.seccomp import IO_URING
from harness.server import REPOSITORY, DidNotStart
from harness.table_admin import TableAdmin

PROFILE = REPOSITORY / "deploy" / "seccomp" / "firn.json"
UNIT = REPOSITORY / "deploy" / "systemd" / "firnd.service"

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64" or not seccomp.NUMBERS.exists(),
                                reason=f"filters are made from {seccomp.NUMBERS}, which is not there")


def confine(server, profile):
    """The server's command under a profile. A call that the profile does not name kills the server."""
    command = server.command
    server.command = lambda: [sys.executable, seccomp.__file__, "--strict", str(profile), *command()]
    return server


def rejecting(folder, names, code=errno.EPERM):
    profile = folder / "profile.json"
    profile.write_text(json.dumps(seccomp.rejecting(names, code)))
    return profile


def use(server, rng):
    body = rng.randbytes(3_000_000)
    s3 = server.client(retries=5)
    s3.create_bucket(Bucket="confined")
    s3.put_object(Bucket="confined", Key="k", Body=body)
    assert s3.get_object(Bucket="confined", Key="k")["Body"].read() == body
    s3.delete_object(Bucket="confined", Key="k")
    assert "Contents" not in s3.list_objects_v2(Bucket="confined")


def compact_a_table(server):
    """The table worker inherits the server's filter."""
    table = new_table(server, 3)
    table.commit(small_files(table, 2))
    table.delete_where(lambda row: row["id"] == 1)
    result = TableAdmin(server).compact(table.full_name)
    assert result["outcome"] == "changed", result


@pytest.mark.parametrize("names, code", [(IO_URING, errno.EPERM), (IO_URING, errno.ENOSYS), (IO_URING, errno.EACCES),
                                         (["io_uring_setup"], errno.ENOMEM), (["io_uring_enter"], errno.EPERM),
                                         (["io_uring_register"], errno.EINVAL)])
def test_without_io_uring_a_thread_pool_takes_over(make_server, tmp_path, rng, names, code):
    server = confine(make_server(), rejecting(tmp_path, names, code)).start()
    use(server, rng)
    body = rng.randbytes(1_000_000)
    server.client().put_object(Bucket="confined", Key="kept", Body=body)
    (line,) = [line for line in server.log_text().splitlines() if "io_uring is unavailable" in line]
    assert "using a thread pool" in line
    assert server.status()["io_backend"] == "threads"
    assert "disk I/O  thread pool" in Firn(server).text("status")
    server.restart()
    assert server.client().get_object(Bucket="confined", Key="kept", Range="bytes=70000-")["Body"].read() == body[70000:]
    assert server.stop() == 0


def test_io_uring_is_the_default(server):
    assert server.status()["io_backend"] == ("io_uring" if seccomp.io_uring_available() else "threads")


def test_io_uring_that_was_asked_for_and_is_rejected_stops_the_start(make_server, tmp_path):
    server = confine(make_server(flags=["--io-backend", "io_uring"]), rejecting(tmp_path, IO_URING))
    with pytest.raises(DidNotStart, match="Operation not permitted.*deploy/seccomp/firn.json"):
        server.start()
    assert server.process.returncode == 1


def test_a_kernel_whose_switch_is_off_is_named_as_the_cause(make_server, tmp_path):
    switch = pathlib.Path("/proc/sys/kernel/io_uring_disabled")
    if os.geteuid() != 0 or not switch.exists():
        pytest.skip(f"{switch} is not there, or can't be covered by another file")
    profile, says = rejecting(tmp_path, IO_URING), tmp_path / "says"
    says.write_text("2\n")
    server = confine(make_server(), profile)
    command = server.command
    covered = f'mount --bind "$0" {switch} && exec "$@"'
    server.command = lambda: ["unshare", "--mount", "sh", "-c", covered, str(says), *command()]
    assert "kernel.io_uring_disabled is 2" in server.start().log_text()


@pytest.mark.parametrize("backend", ["auto", "threads"])
def test_the_containers_profile_has_all_that_one_machine_needs(make_server, tmp_path, rng, backend):
    flags = ["--io-backend", backend, "--access-log", str(tmp_path / "access.log")]
    server = confine(make_server(flags=flags), PROFILE).start()
    use(server, rng)
    compact_a_table(server)
    server.client().put_object(Bucket="confined", Key="kept", Body=rng.randbytes(1_000_000))
    assert server.stop() == 0
    server.start()  # From here on, metadata is read from table files.
    assert server.client().list_objects_v2(Bucket="confined")["KeyCount"] == 1
    for words in [("status",), ("scrub",), ("fsck",), ("metadata", "backup", str(tmp_path / "backup"))]:
        Firn(server).text(*words)
    server.restart()
    assert server.stop() == 0


def test_a_call_that_the_profile_lacks_fails_these_tests(make_server, tmp_path):
    """firnd ignores a failure of madvise, so only the strict filter can reveal that it is missing."""
    profile = tmp_path / "profile.json"
    profile.write_text(PROFILE.read_text().replace('"madvise",', ""))
    with pytest.raises(DidNotStart, match="ended with -31"):
        confine(make_server(), profile).start()


@pytest.mark.parametrize("tls", [False, True])
def test_the_containers_profile_has_all_that_a_cluster_needs(make_cluster, tmp_path, rng, tls):
    cluster = make_cluster(authority=Authority(tmp_path / "authority") if tls else None)
    for node in cluster.nodes:
        confine(node, PROFILE)
    cluster.start(120)
    use(cluster.nodes[1], rng)
    cluster.nodes[2].kill()
    cluster.nodes[2].start()
    cluster.wait_until_whole()
    assert cluster.stop() == [0, 0, 0, 0]


def test_the_containers_profile_allows_no_more_than_it_should():
    profile = json.loads(PROFILE.read_text())
    names = {name for rule in profile["syscalls"] for name in rule["names"]}
    assert profile["defaultAction"] == "SCMP_ACT_ERRNO"
    assert names >= set(IO_URING)
    assert not names & {"bpf", "mount", "umount2", "ptrace", "unshare", "setns", "keyctl", "add_key", "perf_event_open",
                        "kexec_load", "init_module", "finit_module", "reboot", "swapon", "userfaultfd", "pivot_root",
                        "process_vm_readv", "open_by_handle_at", "personality"}


@functools.lru_cache
def in_set(name):
    """What systemd's name for a set of calls stands for."""
    lines = subprocess.run(["systemd-analyze", "syscall-filter", name], capture_output=True, text=True, check=True).stdout
    calls = set()
    for line in lines.splitlines()[1:]:
        word = line.strip()
        if word and not word.startswith("#"):
            calls |= in_set(word) if word.startswith("@") else {word}
    return calls


@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="there is no systemd-analyze")
def test_the_units_filter_has_all_that_firnd_needs(make_server, tmp_path, rng):
    allowed = set()
    for line in UNIT.read_text().splitlines():
        if line.startswith("SystemCallFilter="):
            words = line.split("=", 1)[1]
            calls = set()
            for word in words.removeprefix("~").split():
                calls |= in_set(word) if word.startswith("@") else {word}
            allowed = allowed - calls if words.startswith("~") else allowed | calls
    assert allowed >= set(IO_URING)
    # What systemd itself allows always, to be able to start anything.
    allowed |= in_set("@default") | {"execve"}
    profile = tmp_path / "unit.json"
    profile.write_text(json.dumps({"defaultAction": "SCMP_ACT_ERRNO", "syscalls": [
        {"names": sorted(allowed), "action": "SCMP_ACT_ALLOW"}]}))
    server = confine(make_server(), pathlib.Path(profile)).start()
    use(server, rng)
    compact_a_table(server)
    assert server.stop() == 0
