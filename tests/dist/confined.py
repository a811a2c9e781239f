"""Runs the tarball's programs in a root file system that has none of their libraries."""

import os
import shutil
import subprocess

from harness.package import inside, run
from harness.server import FirnServer

NOBODY = "65534"
TOP = "/somewhere else/firn"


def make_glibc_root(root, arm64=False):
    environment = root.with_name("conda")
    platform, glibc = ("linux-aarch64", "2.34") if arm64 else ("linux-64", "2.28")
    run("micromamba", "create", "--yes", "--quiet", "--prefix", environment, "--override-channels",
        "--channel", "conda-forge", "--platform", platform, f"sysroot_{platform}={glibc}")
    (libraries,) = environment.glob("*-conda-linux-gnu/sysroot/lib64")
    shutil.copytree(libraries, root / "lib64")
    (root / "lib").symlink_to("lib64")
    for folder in ("proc", "dev", "tmp"):
        (root / folder).mkdir()
    run("cp", "--archive", "/dev/null", "/dev/urandom", root / "dev")
    assert f"version {glibc}" in run(*inside(root, "/lib64/libc.so.6", user=NOBODY, emulated=arm64))
    assert list(root.rglob("libstdc++*")) + list(root.rglob("libgcc_s*")) == []


class ConfinedServer(FirnServer):
    """Serves HTTPS from inside the root, as an unprivileged user."""

    def __init__(self, logs, system, authority, emulated=False):
        super().__init__(logs, drives=[system / f"srv/drive{number}" for number in range(1, 7)], scheme="https",
                         ca_file=authority.file)
        self.system, self.emulated = system, emulated
        (system / "srv").mkdir(exist_ok=True)
        for file in authority.issue("server"):
            shutil.copy(file, system / "srv")

    def program(self, name, *words):
        return inside(self.system, f"{TOP}/bin/{name}", *words, user=NOBODY, emulated=self.emulated)

    def launch(self):
        run("chown", "-R", NOBODY, self.system / "srv")
        super().launch()

    def command(self):
        return self.program("firnd", "--listen", f"{self.host}:{self.port}", "--drives", "/srv/drive{1...6}",
                            "--tls-cert", "/srv/server.crt", "--tls-key", "/srv/server.key")

    def full_environment(self):
        return {"PATH": os.environ["PATH"], "FIRN_ROOT_USER": self.access_key, "FIRN_ROOT_PASSWORD": self.secret_key,
                "FIRN_TABLE_MAINTENANCE": "manual", "FIRN_ENDPOINT": self.endpoint}

    def firn(self, *words, **variables):
        return subprocess.run(self.program("firn", *words), text=True, capture_output=True,
                              env=self.full_environment() | variables)

    def trust(self, authority, path):
        (self.system / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(authority.file, self.system / path)
