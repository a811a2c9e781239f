"""Debian's Redis server on loopback."""

import json
import shutil
import subprocess

from harness.events import eventually
from harness.server import free_port


class Redis:
    """It syncs each write before it replies. `call` uses a Unix socket, so the settings of `port` do not affect it."""

    def __init__(self, folder):
        folder.mkdir()
        self.folder, self.port, self.process = folder, free_port(), None
        self.address = f"127.0.0.1:{self.port}"
        self.flags = ["--port", self.port]

    def start(self):
        # The package redis-server would start a service. Its program is a link to this one, which looks at argv[0].
        program = shutil.which("redis-check-rdb")
        assert program, "install redis-tools"
        command = ["redis-server", "--bind", "127.0.0.1", "--unixsocket", "socket", "--logfile", "log", "--save", "",
                   "--appendonly", "yes", "--appendfsync", "always", "--user", "test", "on", ">test", "~*", "+@all",
                   *map(str, self.flags)]
        self.process = subprocess.Popen(command, executable=program, cwd=self.folder, stdin=subprocess.DEVNULL)

        def started():
            assert self.process.poll() is None, (self.folder / "log").read_text()
            return self.run("PING").stdout.strip() == '"PONG"'

        eventually(started)
        return self

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def run(self, *words):
        return subprocess.run(["redis-cli", "-s", "socket", "--user", "test", "--pass", "test", "--no-auth-warning",
                               "--json", *map(str, words)], cwd=self.folder, capture_output=True, text=True, timeout=60)

    def call(self, *words):
        return json.loads(self.run(*words).stdout)

    def hash(self, key):
        return {field: json.loads(value) for field, value in self.call("HGETALL", key).items()}

    def list(self, key):
        return [json.loads(value) for value in self.call("LRANGE", key, 0, -1)]

    def records(self, key):
        """The events of a key in the access format."""
        return [record for [entry] in self.list(key) for record in entry["Event"]]
