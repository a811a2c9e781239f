"""A handmade table with the commands and inspections that tests of expiry, orphan removal and the trash need."""

import time

from harness.firn import Firn
from harness.table_admin import TableAdmin
from harness.table_files import HandmadeTable

TRASH = ".firn-trash/"


class Table(HandmadeTable):
    """With the maintenance commands. Each returns the job's JSON and checks that the job did not fail."""

    def connect(self, server):
        super().connect(server)
        self.server, self.admin, self.full_name = server, TableAdmin(server), f"{self.bucket}/db.{self.name}"

    def job(self, name, **options):
        result = self.admin.run(name, self.full_name, **options)
        assert result["outcome"] != "failed", result
        return result

    def expire_all(self, **options):
        return self.job("expire", older_than="0s", **options)

    def orphans(self, **options):
        return self.job("orphans", older_than="0s", **options)

    def snapshot(self, *manifests, age=1000, summary=None, branch="main", parent="head"):
        """Commits a snapshot, by default with one new data file. A branch of None stages it."""
        snapshot_id, (add, ref) = self.snapshot_updates(*(manifests or [self.manifest(self.data())]))
        add["snapshot"]["timestamp-ms"] -= age
        add["snapshot"]["summary"] |= summary or {}
        if parent != "head":
            add["snapshot"]["parent-snapshot-id"] = parent
        self.update(add, *([ref | {"ref-name": branch}] if branch else []))
        if branch == "main":
            self.head = snapshot_id
        return snapshot_id

    def ref(self, name, kind, snapshot_id, **limits):
        limits = {key.replace("_", "-"): value for key, value in limits.items()}
        self.update({"action": "set-snapshot-ref", "ref-name": name, "type": kind, "snapshot-id": snapshot_id} | limits)

    def set(self, name, value):
        self.update({"action": "set-properties", "updates": {name: str(value)}})

    def metadata(self):
        return self.rest.metadata(self.name)

    def snapshots(self):
        return {snapshot["snapshot-id"] for snapshot in self.metadata()["snapshots"]}

    def trashed(self):
        """The original keys of the files in the trash."""
        return {key.split("/", 3)[3] for key in self.keys() if key.startswith(TRASH) and key.split("/")[2][0].isdigit()}

    def pending(self):
        return sorted(key for key in self.keys() if key.startswith(TRASH) and "/pending/" in key)

    def read(self, key):
        return self.s3.get_object(Bucket=self.bucket, Key=key)["Body"].read()

    def backdate(self, key, days):
        """Moves an object of the trash to an earlier time."""
        stamp = time.strftime("%Y%m%dT%H%M%S.000Z", time.gmtime(time.time() - days * 86400))
        parts = key.split("/")
        at = 3 if parts[2] == "pending" else 2
        parts[at] = stamp + parts[at][len(stamp) :]
        source = {"x-amz-copy-source": f"/{self.bucket}/{key}"}
        target = "/".join(["", self.bucket, *parts])
        assert self.server.wire().put(target, headers=source).status == 200
        assert self.server.wire().delete(f"/{self.bucket}/{key}").status == 204

    def guard(self, state):
        assert Firn(self.server).run("table", "guard", self.full_name, state).returncode == 0

    def register(self, path, **request):
        self.rest.ok("POST", "namespaces/db/register", {"name": self.name, "metadata-location": path} | request)
