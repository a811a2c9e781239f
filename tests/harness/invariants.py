"""Finds the violations of FIRN_INVARIANT in the logs of servers. conftest.py fails the test that was running."""

import contextlib
import threading

MARK = b"invariant violated at "


class LogWatch:
    """Keeps no file open, because tests unmount the file systems of their servers."""

    def __init__(self):
        self.lock = threading.Lock()
        self.logs = {}  # For each path, the process that writes it and the offset of the first unread line.
        self.found = []

    def add(self, path, process, offset):
        self.read(path)
        with self.lock:
            self.logs[path] = (process, offset)

    def read(self, path):
        """Call it before the log is deleted."""
        with self.lock:
            if path not in self.logs:
                return
            process, offset = self.logs.pop(path)
            running = process.returncode is None
            with contextlib.suppress(OSError), open(path, "rb") as log:
                log.seek(offset)
                for line in log:
                    if not line.endswith(b"\n"):
                        break
                    offset += len(line)
                    if MARK in line:
                        self.found.append(f"{path}: {line.decode(errors='replace').rstrip()}")
            if running:
                self.logs[path] = (process, offset)

    def take_violations(self):
        """The lines since the last call."""
        for path in list(self.logs):
            self.read(path)
        with self.lock:
            found, self.found = self.found, []
        return found


WATCH = LogWatch()
