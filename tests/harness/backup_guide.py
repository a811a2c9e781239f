"""Targets with TLS for bucket backups, and the steps of "Back up and restore" that several tests share."""

import contextlib
import os
import pathlib
import shutil
import uuid
from collections.abc import Iterator

from harness import encryption, tiers
from harness.certificates import Authority
from harness.firn import Firn
from harness.guide import GUIDES, Guide, steps_of
from harness.minio_admin import Mc
from harness.production import TRUST_VARIABLES
from harness.server import FirnServer

PAGE = "back-up-and-restore"
PREPARATION = ["Prepare the target", "Create a read key"]
WITH_ENGINES = ["With DuckDB", "With Spark", "If the target's bucket has another name"]
Key = tuple[str, str]


@contextlib.contextmanager
def running_target(kind: str, root: pathlib.Path, authority: Authority) -> Iterator[FirnServer]:
    """A Firn or a MinIO with TLS and SSE-S3."""
    target = make_target(kind, root, authority)
    try:
        yield target.start()
    finally:
        target.kill()
        shutil.rmtree(root, ignore_errors=True)


def make_target(kind: str, root: pathlib.Path, authority: Authority) -> FirnServer:
    certificate, key = authority.issue(f"target-{uuid.uuid4().hex[:8]}")
    tls = {"scheme": "https", "ca_file": authority.file}
    if kind == "firn":
        flags = ["--tls-cert", str(certificate), "--tls-key", str(key)]
        return tiers.remote_store(kind, root, flags=flags, environment=encryption.master_keys("legal"), **tls)
    folder = root / ".minio" / "certs"
    folder.mkdir(parents=True)
    shutil.copy(certificate, folder / "public.crt")
    shutil.copy(key, folder / "private.key")
    master_key = encryption.master_keys("legal")["FIRN_MASTER_KEY"]
    return tiers.remote_store(kind, root, environment={"MINIO_KMS_SECRET_KEY": master_key}, **tls)


def add_key(target: FirnServer, policy: pathlib.Path) -> Key:
    """The key of a new user of the target, whose only rights are in that file."""
    name = policy.stem
    if isinstance(target, tiers.MinioServer):
        mc, secret = Mc(target, policy.parent), uuid.uuid4().hex
        mc.text(f"admin policy create it {name} {policy.name}")
        mc.text(f"admin user add it {name} {secret}")
        mc.text(f"admin policy attach it {name} --user {name}")
        return name, secret
    firn = Firn(target)
    firn.text("policy", "add", name, policy)
    added = firn.json("user", "add", name, "--policy", name)
    return added["access_key"], added["secret_key"]


def firn_with_key(server: FirnServer, key: Key) -> Firn:
    """The client of `server`, with the target's key in its environment."""
    firn = Firn(server)
    firn.environment |= {"FIRN_REMOTE_ACCESS_KEY": key[0], "FIRN_REMOTE_SECRET_KEY": key[1]}
    return firn


class BackupGuide(Guide):
    """The reader's terminal, for the sections `headings` or else for all that need no engine."""

    def __init__(self, folder: pathlib.Path, source: FirnServer, target: FirnServer,
                 headings: list[str] | None = None) -> None:
        every = {step.heading for step in steps_of((GUIDES / f"{PAGE}.md").read_text())}
        super().__init__(PAGE, folder, source, elsewhere=every - set(headings) if headings else WITH_ENGINES,
                         environment={name: os.environ[name] for name in TRUST_VARIABLES})
        self.folder, self.target = folder, target
        self.replacements |= {"backup.example.com": target.address, "ADMIN_KEY": target.access_key,
                              "ADMIN_SECRET": target.secret_key}

    def use_key(self, role: str, key: Key) -> Key:
        self.replacements |= {f"{role.upper()}_KEY": key[0], f"{role.upper()}_SECRET": key[1]}
        return key

    def create_key(self, role: str) -> Key:
        """With the policy that the page has written for the role `writer` or `reader`."""
        return self.use_key(role, add_key(self.target, self.folder / f"backup-{role}.json"))

    def prepare_target(self, bucket: str) -> tuple[Key, Key]:
        """Runs the sections PREPARATION for a bucket of that name. Returns the writer's key and the reader's."""
        self.replacements |= {"--bucket lake": f"--bucket {bucket}", ":::lake": f":::{bucket}"}
        for heading in PREPARATION:
            self.run(heading)
        return self.create_key("writer"), self.create_key("reader")

    def point_at(self, server: FirnServer) -> None:
        self.shell(f"export FIRN_ENDPOINT={server.endpoint} AWS_ENDPOINT_URL={server.endpoint} "
                   f"AWS_ACCESS_KEY_ID={server.access_key} AWS_SECRET_ACCESS_KEY={server.secret_key}")
