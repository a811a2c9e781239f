"""Debian's Ceph on loopback: one monitor, one OSD that keeps its data in memory, and the S3 gateway (RGW)."""

import fcntl
import os
import shutil
import subprocess
import sysconfig
import uuid

from harness.server import REPOSITORY, FirnServer, free_port

ROOT = REPOSITORY / "build" / "ceph"
LIBRARIES = ROOT / "usr/lib" / sysconfig.get_config_var("MULTIARCH")
PACKAGES = ("ceph-mon", "ceph-osd", "radosgw")
# The other dependencies manage disks and services.
UNPACKED = ("ceph", "radosgw", "lib", "python3")
CREDENTIALS = ("CEPHTESTACCESSKEY", "ceph-test-secret-key")
CONFIGURATION = """
[global]
fsid = {fsid}
mon host = v2:127.0.0.1:{monitor_port}
public addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
admin socket =
run dir = {root}
crash dir = {root}
log file =
log to stderr = false
mon cluster log to file = false
erasure code dir = {libraries}/ceph/erasure-code
plugin dir = {libraries}/ceph
osd pool default size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0

[mon]
mon data = {root}/monitor
mon data avail crit = 0
paxos propose interval = 0.05

[osd]
osd data = {root}/osd
osd objectstore = memstore
memstore device bytes = 4294967296
osd class dir = {libraries}/rados-classes
cluster addr = 127.0.0.1

[client]
rgw data = {root}
rgw frontends = beast endpoint=127.0.0.1:{port}
rgw thread pool size = 32
"""


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, **options)
    assert done.returncode == 0, done


def install():
    """Unpacks the packages, and the dependencies that this machine lacks, in build/ceph.

    Installing them would need root, add a user and start services.
    """
    ROOT.parent.mkdir(exist_ok=True)
    with open(ROOT.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if (ROOT / "installed").exists():
            return
        shutil.rmtree(ROOT, ignore_errors=True)
        state = ROOT / "apt"
        for folder in ("lists", "archives"):
            (state / folder / "partial").mkdir(parents=True)
        apt = ["apt-get", "-qq", "-o", f"Dir::State::Lists={state}/lists", "-o", f"Dir::Cache={state}",
               "-o", "Debug::NoLocking=true", "-o", "Acquire::Retries=3"]
        run(*apt, "update")
        run(*apt, "install", "--download-only", "--reinstall", "--no-install-recommends", *PACKAGES, "ceph-base",
            "ceph-common")
        for archive in state.glob("archives/*.deb"):
            if archive.name.startswith(UNPACKED):
                run("dpkg-deb", "--extract", archive, ROOT)
        shutil.rmtree(state)
        (ROOT / "installed").touch()


class Ceph(FirnServer):
    """It has the methods of FirnServer that need only a process and S3. It can be started once."""

    def __init__(self, root):
        super().__init__(root, credentials=CREDENTIALS)
        self.log_path = self.root / "ceph.log"
        self.daemons = []

    def full_environment(self):
        folders = [LIBRARIES, LIBRARIES / "ceph", ROOT / "lib" / LIBRARIES.name]
        return {"PATH": os.defpath, "HOME": str(self.root), "CEPH_CONF": str(self.root / "ceph.conf"),
                "LD_LIBRARY_PATH": os.pathsep.join(map(str, folders)),
                "PYTHONPATH": str(ROOT / "usr/lib/python3/dist-packages")}

    def command(self):
        return [program("radosgw"), "--foreground"]

    def health(self, path):
        return super().health("/")

    def tool(self, *command):
        run(*command, env=self.full_environment(), cwd=self.root, timeout=300)

    def spawn(self, name, identity):
        with open(self.log_path, "ab") as log:
            self.daemons.append(subprocess.Popen(
                [program(name), "--foreground", "--id", identity], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env=self.full_environment(), cwd=self.root))

    def start(self, seconds=300):
        install()
        fsid, osd, monitor_port = str(uuid.uuid4()), str(uuid.uuid4()), free_port()
        (self.root / "ceph.conf").write_text(CONFIGURATION.format(
            fsid=fsid, root=self.root, libraries=LIBRARIES, monitor_port=monitor_port, port=self.port))
        self.tool(program("monmaptool"), "--create", "--fsid", fsid, "--addv", "a", f"[v2:127.0.0.1:{monitor_port}]",
                  "monmap")
        self.tool(program("ceph-mon"), "--mkfs", "--id", "a", "--monmap", "monmap")
        self.spawn("ceph-mon", "a")
        self.tool("/usr/bin/python3", program("ceph"), "osd", "new", osd)
        (self.root / "osd").mkdir()
        self.tool(program("ceph-osd"), "--mkfs", "--id", "0", "--osd-uuid", osd)
        self.spawn("ceph-osd", "0")
        self.tool(program("radosgw-admin"), "user", "create", "--uid", "test", "--display-name", "test",
                  "--access-key", self.access_key, "--secret-key", self.secret_key)
        return super().start(seconds)

    def kill(self):
        super().kill()
        for daemon in self.daemons:
            daemon.kill()
            daemon.wait()


def program(name):
    return str(ROOT / "usr/bin" / name)
