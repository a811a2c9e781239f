"""Vault and Open Policy Agent from conda-forge, on loopback."""

import contextlib
import json
import os
import subprocess
import urllib.error
import urllib.request

import pytest

from harness.conda import find_program
from harness.server import free_port
from harness.tiers import wait_until

VAULT_ROOT_TOKEN = "vault-root-token-of-a-test"


class Program:
    def __init__(self, name, folder):
        self.binary, self.folder = find_program(name, [name]), folder
        if self.binary is None:
            pytest.skip(f"no {name}: put it on the PATH, or install micromamba")
        self.address = f"127.0.0.1:{free_port()}"
        self.url = f"http://{self.address}"
        self.process = None

    def call(self, path, body=None):
        request = urllib.request.Request(self.url + path, None if body is None else json.dumps(body).encode(),
                                         {"X-Vault-Token": VAULT_ROOT_TOKEN})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
            return json.loads(response.read() or "{}")

    def responds(self, path):
        assert self.process.poll() is None, (self.folder / "program.log").read_text()
        try:
            return self.call(path) is not None
        except (urllib.error.URLError, ConnectionError):
            return False

    @contextlib.contextmanager
    def running(self, arguments, health):
        with open(self.folder / "program.log", "ab") as log:
            self.process = subprocess.Popen([self.binary, *arguments], stdout=log, stderr=log,
                                            env={"HOME": str(self.folder), "PATH": os.environ["PATH"]})
        try:
            wait_until(lambda: self.responds(health))
            yield self
        finally:
            self.process.kill()
            self.process.wait()


def vault(folder):
    program = Program("vault", folder)
    return program.running(["server", "-dev", f"-dev-listen-address={program.address}",
                            f"-dev-root-token-id={VAULT_ROOT_TOKEN}"], "/v1/sys/mounts/secret")


def opa(folder, rego):
    (folder / "firn.rego").write_text(rego)
    program = Program("opa", folder)
    return program.running(["run", "--server", "--skip-version-check", "--addr", program.address,
                            str(folder / "firn.rego")], "/health")
