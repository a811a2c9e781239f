"""conda-forge's PostgreSQL on the loopback interface, with `psql` as its client."""

import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
from typing import Any

from engines import downloads
from harness.server import free_port
from harness.table_admin import wait_for

PACKAGE = "postgresql=18"


class PostgresServer:
    """PostgreSQL does not run as root, so root starts it as `nobody`.

    That user can reach neither the download cache nor pytest's folders. The programs and the data are therefore in a
    temporary folder of their own.
    """

    def __init__(self, log_path: pathlib.Path) -> None:
        self.log_path = log_path
        self.port = free_port()
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="firn-postgres-"))
        self.programs = self.home / "conda" / "bin"
        self.options: dict[str, Any] = {"cwd": self.home, "env": {"LANG": "C.UTF-8", "PGTZ": "UTC"}}
        self.process: subprocess.Popen[bytes] | None = None

    def install(self) -> None:
        if not self.programs.exists():
            downloads.install_from_conda_forge(PACKAGE, self.programs.parent)

    def start(self, settings: str) -> None:
        """`settings` are lines for postgresql.conf."""
        self.install()
        if os.geteuid() == 0:
            shutil.chown(self.home, "nobody")
            self.options |= {"user": "nobody", "group": 65534, "extra_groups": []}
        self.run("initdb", "--pgdata=data", "--username=postgres", "--auth=trust", "--no-sync")
        with open(self.home / "data" / "postgresql.conf", "a") as file:
            file.write(f"listen_addresses = '127.0.0.1'\nport = {self.port}\nunix_socket_directories = ''\n{settings}")
        self.launch("data")

    def recover(self, folder: str, settings: str) -> None:
        """Replaces the server by one that recovers the base backup in `folder` of its home."""
        self.kill()
        (self.home / folder / "recovery.signal").touch()
        (self.home / folder / "postgresql.auto.conf").write_text(settings)
        (self.home / folder).chmod(0o700)
        subprocess.run(["chown", "--recursive", "--reference", self.home, self.home / folder], check=True)
        self.launch(folder)

    def launch(self, folder: str) -> None:
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen([self.programs / "postgres", "-D", folder], stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log, **self.options)
        wait_for(self.is_ready, 300)

    def is_ready(self) -> bool:
        assert self.process is not None and self.process.poll() is None, self.log_path.read_text()
        return "ready to accept connections" in self.log_path.read_text()

    def run(self, program: str, *arguments: str) -> str:
        done = subprocess.run([self.programs / program, *arguments], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=300, **self.options)
        assert done.returncode == 0, done.stderr
        return str(done.stdout)

    def psql(self, sql: str) -> str:
        """Runs the statements in one transaction. Returns the rows, without a header."""
        return self.run("psql", f"postgresql://postgres@127.0.0.1:{self.port}/postgres", "--no-psqlrc", "--quiet",
                        "--tuples-only", "--no-align", "--command", sql)

    def kill(self) -> None:
        if self.process is not None:
            self.process.send_signal(signal.SIGQUIT)  # Also ends its child processes, without a checkpoint.
            self.process.wait()

    def stop(self) -> None:
        self.kill()
        shutil.rmtree(self.home)
