"""Control groups for a test's servers, made below the test's own group so that its limits keep applying."""

import contextlib
import pathlib
import uuid

import pytest

ROOT = pathlib.Path("/sys/fs/cgroup")
V1_FILES = {"memory.max": "memory.limit_in_bytes"}


def own_group(controller):
    """The directory of this process's group, and whether it is of cgroup v1."""
    groups = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    for names, path in groups.items():
        if controller in names.split(","):
            return ROOT / controller / path.lstrip("/"), True
    return ROOT / groups.get("", "").lstrip("/"), False


@contextlib.contextmanager
def limited(server, name, value):
    """Starts `server` in a new group whose file `name` (as in cgroup v2) is `value`, and yields that file.

    Skips the test where it cannot make such a group."""
    parent, v1 = own_group(name.split(".")[0])
    group = parent / f"firn-test-{uuid.uuid4().hex[:12]}"
    limit = group / (V1_FILES.get(name, name) if v1 else name)
    with contextlib.ExitStack() as cleanup:
        try:
            group.mkdir()
            cleanup.callback(group.rmdir)
            limit.write_text(str(value))
        except OSError as failure:
            pytest.skip(f"cannot set {name} in a cgroup below {parent}: {failure}")
        cleanup.callback(server.kill)
        command = server.command
        server.command = lambda: ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs"), *command()]
        server.start()
        yield limit
