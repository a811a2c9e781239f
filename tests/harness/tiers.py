"""A second Firn or a MinIO as the remote store of a tier.

A test module gets the fixture with `make_tier = tiers.make_tier`, after `from harness import tiers`.
"""

import pathlib
import shutil
import signal
import time

import pytest

from harness.conda import find_program
from harness.firn import Firn
from harness.server import FirnServer, free_port

CREDENTIALS = ("tier-access-key", "tier-secret-key-that-is-never-shown")
MINIO_PACKAGES = ["minio-server", "minio-client"]
NO_MINIO = "no MinIO: put minio on the PATH, name it in MINIO_BINARY, or install micromamba"


def find_minio():
    """The path of the server, installed from conda-forge if necessary. None if there can be none."""
    return find_program("minio", MINIO_PACKAGES)


class MinioServer(FirnServer):
    """MinIO on one drive by default. It has the methods of FirnServer that need only a process and S3."""

    def __init__(self, root, binary, drives=None, **options):
        super().__init__(root, drives=drives or [pathlib.Path(root) / "drive"], **options)
        self.binary = binary
        self.log_path = self.root / "minio.log"

    def command(self):
        return [str(self.binary), "server", "--quiet", "--address", f"{self.host}:{self.port}",
                "--console-address", f"{self.host}:{free_port()}", *map(str, self.drives)]

    def full_environment(self):
        # The threshold lets folders of the root file system pass as drives.
        return {"HOME": str(self.root), "MINIO_ROOT_USER": self.access_key, "MINIO_ROOT_PASSWORD": self.secret_key,
                "MINIO_BROWSER": "off", "MINIO_UPDATE": "off", "MINIO_ROOTDRIVE_THRESHOLD_SIZE": "1MiB",
                **self.environment}

    def health(self, path):
        return super().health("/minio/health/cluster")


def remote_store(kind, root, **options):
    """A server that is not started yet."""
    if kind == "minio":
        return MinioServer(root, find_minio() or pytest.skip(NO_MINIO), credentials=CREDENTIALS, **options)
    return FirnServer(root, credentials=CREDENTIALS, **options)


def is_mark(key):
    return "/owner/" in key


class Tier:
    """A bucket of the started server `remote`, to be added to another server as the tier `name`."""

    def __init__(self, remote, name="COLD", bucket="cold", versioned=False):
        self.remote, self.name, self.bucket = remote, name, bucket
        self.s3 = remote.client(retries=3)
        self.s3.create_bucket(Bucket=bucket)
        if versioned:
            self.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})

    def firn(self, server):
        """The administration client of `server`, with the remote store's credentials in its environment."""
        firn = Firn(server)
        firn.environment |= {"FIRN_REMOTE_ACCESS_KEY": self.remote.access_key,
                             "FIRN_REMOTE_SECRET_KEY": self.remote.secret_key}
        return firn

    def add(self, server, *flags, url=None):
        """Runs `firn tier add`. With `--timeout 1`, reads from a hanging tier fail after a second."""
        self.firn(server).json("tier", "add", self.name, "--url", url or self.remote.endpoint, "--bucket", self.bucket,
                               *flags)
        return self

    def try_add(self, server, *flags):
        """Whether `firn tier add` succeeded."""
        added = self.firn(server).run("tier", "add", self.name, "--url", self.remote.endpoint, "--bucket", self.bucket,
                                      *flags)
        return added.returncode == 0

    def stop(self):
        """An outage: connections are rejected."""
        self.remote.kill()

    def start(self):
        self.remote.start()

    def hang(self):
        """Connections are accepted, and receive no response until `resume`."""
        self.remote.suspend()

    def resume(self):
        self.remote.process.send_signal(signal.SIGCONT)

    def objects(self):
        """The sizes of the current objects except owner marks, by key. A key ends with the id of its tier object."""
        return {key: size for key, size in self.listing().items() if not is_mark(key)}

    def marks(self):
        return [key for key in self.listing() if is_mark(key)]

    def listing(self):
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=self.bucket)
        return {entry["Key"]: entry["Size"] for page in pages for entry in page.get("Contents", [])}

    def versions(self):
        """The key and version id of all versions and delete markers in the bucket, except owner marks."""
        pages = self.s3.get_paginator("list_object_versions").paginate(Bucket=self.bucket)
        return [(entry["Key"], entry["VersionId"])
                for page in pages for entry in page.get("Versions", []) + page.get("DeleteMarkers", [])
                if not is_mark(entry["Key"])]

    def metric(self, servers, name, **labels):
        """The sum over one server or a list of nodes, since they started. They need --metrics-public."""
        wanted = [f'{label}="{value}"' for label, value in (labels | {"tier": self.name}).items()]
        samples = (sample for server in (servers if isinstance(servers, list) else [servers])
                   for sample in server.metrics().items())
        return int(sum(value for key, value in samples if key.startswith(name + "{") and all(w in key for w in wanted)))

    def requests(self, servers, method=None):
        """How many requests `servers` have sent to the tier, including those of `tier add`."""
        return self.metric(servers, "firn_tier_requests_total", **({"method": method} if method else {}))

    def received_bytes(self, servers):
        return self.metric(servers, "firn_tier_received_bytes_total")


def transition_rule(tier, prefix="", days=0):
    return {"ID": f"to-{tier}-{prefix}", "Status": "Enabled", "Filter": {"Prefix": prefix},
            "Transitions": [{"Days": days, "StorageClass": tier}]}


def wait_until(holds, seconds=120):
    deadline = time.monotonic() + seconds
    while not holds():
        assert time.monotonic() < deadline, "the condition never became true"
        time.sleep(0.05)


def await_tiered(server, bucket, count, seconds=120):
    """Waits until `count` versions of the bucket are in a tier."""
    deadline = time.monotonic() + seconds
    while (tiered := count_tiered(server, bucket)) != count:
        assert time.monotonic() < deadline, f"{tiered} of {count} versions are in a tier"
        time.sleep(0.1)


def count_tiered(server, bucket):
    pages = server.client(retries=3).get_paginator("list_object_versions").paginate(Bucket=bucket)
    return sum(entry["StorageClass"] != "STANDARD" for page in pages for entry in page.get("Versions", []))


@pytest.fixture
def make_tier(tmp_path):
    """Starts remote stores that end with the test. `kind` is "firn", or "minio" in a test with the mark `engines`."""
    made = []

    def make(kind="firn", name="COLD", versioned=False, **options):
        remote = remote_store(kind, tmp_path / f"tier-{len(made)}", **options)
        made.append(remote)
        return Tier(remote.start(), name, versioned=versioned)

    yield make
    for remote in made:
        remote.kill()
        shutil.rmtree(remote.root, ignore_errors=True)
