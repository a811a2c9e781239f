"""Targets of scheduled metadata backups, and the commands that read them."""

import json
import os
import pathlib
import shutil
import subprocess

from harness.server import find_binary
from harness.tiers import wait_until

STORE_KEYS = ("backup-store-user", "backup-store-secret-7f3a")


def number_of(name):
    return int(name.split("-")[2])


def series_of(name):
    return name.split("-")[4]


class Target:
    def backups(self):
        """The names of the complete backups, oldest first."""
        return sorted((name for name in self.files() if name.endswith(".backup")), key=number_of)

    def await_number(self, number):
        wait_until(lambda: any(number_of(name) >= number for name in self.backups()), 60)

    def schedule(self, server, interval="1s", keep=2):
        """From the server's next start on."""
        server.environment = server.environment | self.settings | {
            "FIRN_BACKUP_TARGET": self.location, "FIRN_BACKUP_INTERVAL": interval, "FIRN_BACKUP_KEEP": str(keep)}
        return server


class Directory(Target):
    def __init__(self, path):
        self.path, self.location, self.settings = pathlib.Path(path), str(path), {}
        self.path.mkdir()

    def files(self):
        return sorted(os.listdir(self.path))

    def read(self, name):
        return (self.path / name).read_bytes()

    def write(self, name, body):
        (self.path / name).write_bytes(body)


class Bucket(Target):
    def __init__(self, store):
        self.store, self.s3, self.location = store, store.client(), "s3://vault/nightly"
        self.settings = {"FIRN_BACKUP_URL": store.endpoint, "FIRN_BACKUP_ACCESS_KEY": store.access_key,
                         "FIRN_BACKUP_SECRET_KEY": store.secret_key}
        self.s3.create_bucket(Bucket="vault")

    def files(self):
        listed = self.s3.list_objects_v2(Bucket="vault").get("Contents", [])
        return [each["Key"].removeprefix("nightly/") for each in listed]

    def read(self, name):
        return self.s3.get_object(Bucket="vault", Key=f"nightly/{name}")["Body"].read()

    def write(self, name, body):
        self.s3.put_object(Bucket="vault", Key=f"nightly/{name}", Body=body)

    def uploads(self):
        return self.s3.list_multipart_uploads(Bucket="vault").get("Uploads", [])


def offline(*words, environment=None, stdin=b"", seconds=120):
    """Runs `firn metadata` without a server. The ended process."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("FIRN_", "MINIO_", "AWS_"))}
    done = subprocess.run([find_binary("firn"), "metadata", *map(str, words)], capture_output=True, timeout=seconds,
                          env=kept | (environment or {}), input=stdin, check=False)
    return subprocess.CompletedProcess(done.args, done.returncode, done.stdout.decode(), done.stderr.decode())


def restore(server, source, *flags, **options):
    return offline("restore", source, *flags, "--drives", *server.drives, **options)


def lose_metadata(*servers):
    for server in servers:
        server.kill()
        for drive in server.drives:
            shutil.rmtree(drive / "meta")


def last_backup(server):
    """The name of the newest verified backup, or None."""
    return (server.status()["backup"]["last"] or {}).get("name")


def await_backup(server, after=None):
    """Waits for a verified backup other than `after`, and returns its name."""
    wait_until(lambda: last_backup(server) not in (None, after), 60)
    return last_backup(server)


def backup_failure(server):
    """The last step of the job on this node as JSON text, if it failed. Otherwise empty."""
    jobs = json.loads(server.wire().get("/firn/admin/v1/jobs").body)["jobs"]
    text = json.dumps([job for job in jobs if "metadata-backup" in job.values()])
    return text if '"failed"' in text else ""
