"""SeaweedFS and Garage as servers under test, and the installation of all three peers from conda-forge."""

import json
import pathlib
import secrets
import subprocess
import sys
from typing import Any

from . import servers

TESTS = pathlib.Path(__file__).resolve().parents[2] / "tests"
# The program and its packages, by the name of the server. MinIO is the installation that the tests use.
PROGRAMS = {
    "minio": ("minio", ["minio-server", "minio-client"]),
    "seaweedfs": ("weed", ["seaweedfs=4.18"]),
    "garage": ("garage", ["garage=2.2.0"]),
}
ONE_COPY = "one copy, no erasure coding, no fsync"


def install(name: str) -> pathlib.Path:
    sys.path.append(str(TESTS))
    from harness.conda import find_program

    program, packages = PROGRAMS[name]
    if (found := find_program(program, packages)) is None:
        sys.exit(f"bench: install micromamba, put {program} on the PATH, or name it in {program.upper()}_BINARY")
    return pathlib.Path(found)


def first_line(*command: str | pathlib.Path) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip().split("\n")[0]


class SeaweedFs(servers.Started):
    """Master, volume server, filer and S3 gateway in one process. Volumes are spread over all drives."""

    note = ONE_COPY
    answers_early = True  # The master creates no volume in its first 15 seconds.

    def __init__(self, name: str, binary: pathlib.Path, setup: servers.Setup) -> None:
        super().__init__(name, binary, setup)
        listeners = ["master.port", "volume.port", "filer.port"]
        listeners += [f"{part}.port.grpc" for part in ("master", "volume", "filer", "s3")]
        self._ports = {listener: servers.free_port() for listener in listeners}
        self._identities = setup.folder / f"{name}.json"
        keys = [{"accessKey": self.access, "secretKey": self.secret}]
        identity = {"name": "bench", "credentials": keys, "actions": ["Admin", "Read", "List", "Write"]}
        self._identities.write_text(json.dumps({"identities": [identity]}))

    def arguments(self, uncached: bool) -> list[str]:
        flags = {
            "ip": "127.0.0.1", "ip.bind": "127.0.0.1", "master.telemetry": "false",
            "master.peers": "none",  # A single master does not wait for an election.
            "dir": ",".join(map(str, self.drives.paths)), "master.dir": self.drives.paths[0],
            "master.volumeSizeLimitMB": 1024, "volume.max": 10, "volume.preStopSeconds": 0,
            "s3": "true", "s3.port": self.address.rsplit(":", 1)[1], "s3.port.iceberg": 0,
            "s3.config": self._identities,
            **{f"{part}.localSocket": self._setup.folder / f"{self.name}-{part}.sock" for part in ("filer", "s3")},
            **self._ports,
        }
        return ["-logtostderr=true", "server", *(f"-{flag}={value}" for flag, value in flags.items())]

    def about(self) -> dict[str, Any]:
        return {**super().about(), "version": first_line(self.binary, "version")}


class Garage(servers.Started):
    """One node with LMDB on the first drive, and blocks on all drives."""

    note = ONE_COPY

    def __init__(self, name: str, binary: pathlib.Path, setup: servers.Setup) -> None:
        super().__init__(name, binary, setup)
        self.access, self.secret = "GK" + secrets.token_hex(12), secrets.token_hex(32)  # Garage takes no other format.
        self._rpc_address, self._rpc_secret = f"127.0.0.1:{servers.free_port()}", secrets.token_hex(32)
        self._config = setup.folder / f"{name}.toml"

    def configuration(self) -> str:
        folders = ", ".join(f'{{ path = "{path}/data", capacity = "1G" }}' for path in self.drives.paths)  # A weight.
        return "\n".join([
            f'metadata_dir = "{self.drives.paths[0]}/meta"', f"data_dir = [{folders}]",
            'db_engine = "lmdb"', "replication_factor = 1",
            f'rpc_bind_addr = "{self._rpc_address}"', f'rpc_public_addr = "{self._rpc_address}"',
            f'rpc_secret = "{self._rpc_secret}"',
            "[s3_api]", 's3_region = "us-east-1"', f'api_bind_addr = "{self.address}"', ""])

    def arguments(self, uncached: bool) -> list[str]:
        return ["--config", str(self._config), "server"]

    def environment(self) -> dict[str, str]:
        return {"RUST_LOG": "garage=warn"}  # By default it logs every request.

    def start(self, uncached: bool = False) -> None:
        is_new = not (self.drives.paths[0] / "meta").exists()
        for path in self.drives.paths:
            (path / "data").mkdir(exist_ok=True)
        self._config.write_text(self.configuration())
        super().start(uncached)
        if is_new:
            node = self._admin("node", "id", "--quiet").split("@")[0]
            self._admin("layout", "assign", "--zone", "bench", "--capacity", "20G", node)
            self._admin("layout", "apply", "--version", "1")
            self._admin("key", "import", "--yes", "-n", "bench", self.access, self.secret)
            self._admin("key", "allow", "--create-bucket", self.access)

    def _admin(self, *words: str) -> str:
        done = subprocess.run([self.binary, "--config", self._config, *words], capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"garage {' '.join(words[:2])} failed: {done.stderr[-500:]}")
        return done.stdout.strip()

    def about(self) -> dict[str, Any]:
        return {**super().about(), "version": first_line(self.binary, "--version").split(" [")[0]}


def make_servers(setup: servers.Setup) -> list[servers.Started]:
    kinds = {"minio": servers.Minio, "seaweedfs": SeaweedFs, "garage": Garage}
    made: list[servers.Started] = [kind(name, install(name), setup) for name, kind in kinds.items()]
    for server in made:
        server.may_fail = True
    return made
