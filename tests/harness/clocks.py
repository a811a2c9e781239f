"""Moves the wall clock of running servers that were started with `clock_of(file)`."""

import email.utils
import time

from harness.cluster import clock_of
from harness.sites import eventually

MINUTE, HOUR, DAY = 60, 3600, 86_400
# libfaketime also shifts a worker's CPU clock, so a compaction is charged the offset and waits for that much budget.
CPU_FOR_AN_OFFSET = ("--table-cpu", "6400")


def offset_of(server):
    """How many seconds the server's Date header is ahead of this machine's clock."""
    date = server.wire().get("/minio/health/live", sign=False).headers["date"]
    return email.utils.parsedate_to_datetime(date).timestamp() - time.time()


def move_clock(file, seconds, *servers):
    """Sets the offset, and waits until the servers have it: libfaketime caches the file for up to two seconds."""
    new = file.with_suffix(".new")
    new.write_text(f"{seconds:+d}s")
    new.replace(file)  # A server must not read the file while it is empty.
    eventually(lambda: all(abs(offset_of(server) - seconds) < MINUTE for server in servers))


def restart_with_offset(server, file, seconds):
    """Restarts one server with a clock that is `seconds` ahead."""
    server.stop()
    file.write_text(f"{seconds:+d}s")
    server.environment = server.environment | clock_of(file)
    return server.start()
