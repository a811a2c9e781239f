"""Runs `firn` on a pseudo-terminal, and replays its output as a terminal would."""

import fcntl
import os
import pty
import re
import select
import struct
import subprocess
import termios
import time
from typing import Any

from harness.firn import Firn

TOKEN = re.compile(r"\x1b\[([0-9;]*)([A-Za-z])|(.)", re.DOTALL)
COLOUR = re.compile(r"\x1b\[[0-9;]*m")


def replay(output: str, columns: int) -> list[str]:
    """The lines left on the screen. Fails on a control sequence that firn has no reason to send."""
    lines, row, column = [""], 0, 0
    for parameters, command, letter in TOKEN.findall(output):
        assert (command == "m" or not parameters) and command in ("", "m", "K", "H", "J"), (parameters, command)
        assert letter in "\r\n" or letter >= " ", repr(letter)
        if command == "H":
            row, column = 0, 0
        elif command in ("K", "J"):
            lines[row] = lines[row][:column]
            lines = lines[:row + 1] if command == "J" else lines
        elif letter == "\r":
            column = 0
        elif letter:
            if letter == "\n" or column == columns:
                row, column = row + 1, 0
                lines += [""] * (row + 1 - len(lines))
            if letter != "\n":
                lines[row] = lines[row][:column].ljust(column) + letter + lines[row][column + 1:]
                column += 1
    return lines[:-1] if lines[-1] == "" else lines


class OnTerminal:
    """One command whose controlling terminal this is. `stdout` replaces the terminal as its standard output."""

    def __init__(self, firn: Firn, *words: Any, size: tuple[int, int] = (40, 120), stdout: int | None = None,
                 **variables: str) -> None:
        self.columns, self.received = size[1], b""
        self.master, slave = pty.openpty()
        fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("HHHH", *size, 0, 0))
        environment = firn.full_environment() | {"TERM": "xterm", "LC_ALL": "C.UTF-8", "NO_COLOR": ""} | variables
        # A shell starts background jobs with SIGINT ignored, and the tests may be one.
        command = ["env", "--default-signal=INT", "setsid", "--ctty", *firn.command(*words)]
        self.process = subprocess.Popen(command, stdin=slave, stdout=stdout or slave, stderr=slave, env=environment,
                                        cwd=firn.server.root)
        os.close(slave)

    def __enter__(self) -> "OnTerminal":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.communicate()
        os.close(self.master)

    @property
    def output(self) -> str:
        return self.received.decode(errors="replace")

    def read(self, deadline: float) -> bool:
        """False once the command has closed the terminal."""
        assert select.select([self.master], [], [], max(0, deadline - time.monotonic()))[0], self.output[-1000:]
        assert time.monotonic() < deadline, self.output[-1000:]
        try:
            more = os.read(self.master, 65536)
        except OSError:
            return False
        self.received += more
        return bool(more)

    def expect(self, pattern: str, seconds: float = 120) -> re.Match[str]:
        deadline = time.monotonic() + seconds
        while not (found := re.search(pattern, COLOUR.sub("", self.output))):
            assert self.read(deadline), f"ended without {pattern}: {self.output[-1000:]!r}"
        return found

    def finish(self, seconds: float = 180) -> int:
        deadline = time.monotonic() + seconds
        while self.read(deadline):
            pass
        return self.process.wait(seconds)

    def interrupt(self) -> int:
        os.write(self.master, b"\x03")
        return self.finish()

    def screen(self) -> list[str]:
        return replay(self.output, self.columns)
