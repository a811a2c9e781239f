"""A firnd process that belongs to a test: own port, own drives, ended by its process id."""

import collections
import contextlib
import http.client
import json
import os
import pathlib
import random
import resource
import shutil
import signal
import socket
import subprocess
import time

import boto3
from botocore.config import Config

from harness.invariants import WATCH
from harness.wire import Wire

ACCESS_KEY = "firn-test-root"
SECRET_KEY = "firn-test-root-secret-key"
REPOSITORY = pathlib.Path(__file__).resolve().parents[2]

# Below the ports that the kernel gives to clients (32768-60999), so that no connection of a test can take them.
# Runs that overlap on one machine need a range each.
ALL_PORTS = range(*map(int, os.environ.get("TEST_PORTS", "20000-32000").split("-")))
# A port is chosen long before it is bound, so each pytest worker has its own share.
WORKER = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
PORTS_EACH = len(ALL_PORTS) // int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1"))
PORTS = ALL_PORTS[WORKER * PORTS_EACH:(WORKER + 1) * PORTS_EACH]
# Their servers may not have started yet, or be down for a while.
RECENT_PORTS = collections.deque(maxlen=len(PORTS) // 20)


def find_binary(name="firnd"):
    """FIRND names the server to test; the release build's by default. `firn` lies beside it."""
    firnd = pathlib.Path(os.environ.get("FIRND", REPOSITORY / "build" / "release" / "bin" / "firnd"))
    return firnd.with_name(name)


def is_free(port):
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
            return True
        except OSError:
            return False


def free_port(offsets=(0,)):
    """A port from which each of the offsets leads to a free one."""
    for _ in range(1000):
        first = random.SystemRandom().choice(PORTS[:len(PORTS) - max(offsets)])
        wanted = [first + offset for offset in offsets]
        if all(port not in RECENT_PORTS and is_free(port) for port in wanted):
            RECENT_PORTS.extend(wanted)
            return first
    raise RuntimeError("no free port")


class DidNotStart(Exception):
    pass


@contextlib.contextmanager
def connections(port, count):
    """That many, open at once."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    opened = []
    try:
        for _ in range(count):
            opened.append(socket.create_connection(("127.0.0.1", port), timeout=120))
        yield opened
    finally:
        for connection in opened:
            connection.close()
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def limit_files(server, count):
    """It may have so many open, from its next start on."""
    command = server.command
    server.command = lambda: ["prlimit", f"--nofile={count}:{count}", *command()]


def lose(server, place):
    """As if a drive had been pulled out: its files are gone, what is open fails at the next change of the metadata."""
    gone = server.drives[place].with_name(server.drives[place].name + "-gone")
    server.drives[place].rename(gone)  # A server that runs would make files amid the removal.
    shutil.rmtree(gone)


class FirnServer:
    """Six drives under `root` by default; `drives` names others."""

    def __init__(self, root, drives=None, flags=(), environment=None, credentials=(ACCESS_KEY, SECRET_KEY), scheme="http",
                 ca_file=None):
        self.root = pathlib.Path(root)
        self.root.mkdir(parents=True, exist_ok=True)
        self.drives = [pathlib.Path(d) for d in drives or [self.root / f"drive{i}" for i in range(1, 7)]]
        self.metadata_drives = []  # Those of `drives` that are listed in --metadata-drives.
        self.flags = list(flags)
        self.environment = environment or {}
        self.access_key, self.secret_key = credentials or (None, None)
        self.scheme = scheme
        self.ca_file = ca_file
        self.host, self.port = "127.0.0.1", free_port()
        self.binary = find_binary()
        self.log_path = self.root / "firnd.log"
        self.process = None
        self.console_url = None

    @property
    def endpoint(self):
        return f"{self.scheme}://{self.host}:{self.port}"

    @property
    def address(self):
        return f"{self.host}:{self.port}"

    @property
    def administrator(self):
        """The same server with its root key. It differs only in the production profile."""
        return self

    def add_bucket(self, name):
        """A bucket whose objects this key may read and write, also in later tests."""
        self.client().create_bucket(Bucket=name)
        return name

    def with_console(self):
        """From its next start on, it serves the web console at `console_url`."""
        while (port := free_port()) == self.port:
            pass
        self.console_url = f"{self.scheme}://{self.host}:{port}"
        self.environment = self.environment | {"FIRN_CONSOLE_ADDRESS": f"{self.host}:{port}"}
        return self

    def command(self):
        return [str(self.binary), "--listen", f"{self.host}:{self.port}", *self.drive_flags(), *self.flags]

    def drive_flags(self):
        flags = ["--drives", *(drive for drive in self.drives if drive not in self.metadata_drives)]
        return list(map(str, flags + (["--metadata-drives", *self.metadata_drives] if self.metadata_drives else [])))

    def with_metadata_drives(self, count=2, directories=None):
        self.metadata_drives = directories or [self.root / f"flash{number}" for number in range(1, count + 1)]
        self.drives += self.metadata_drives
        return self

    def full_environment(self):
        kept = {n: v for n, v in os.environ.items() if not n.startswith(("FIRN_", "MINIO_", "AWS_"))}
        if self.access_key:
            kept |= {"FIRN_ROOT_USER": self.access_key, "FIRN_ROOT_PASSWORD": self.secret_key}
        # Automatic compaction would change tables under a test. An empty value selects firnd's default.
        if self.binary == find_binary():
            kept["FIRN_TABLE_MAINTENANCE"] = "manual"
        return kept | self.environment

    def start(self, seconds=120):
        """Returns when the server is ready. Raises DidNotStart when it ends instead."""
        self.launch()
        return self.await_ready(seconds)

    def launch(self):
        assert not self.is_running(), "already running"
        with open(self.log_path, "ab") as log:
            offset = log.tell()
            self.process = subprocess.Popen(self.command(), stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                                            env=self.full_environment(), cwd=self.root)
        WATCH.add(self.log_path, self.process, offset)

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def await_ready(self, seconds=120):
        began = time.monotonic()
        while (waited := time.monotonic() - began) < seconds:
            if self.process.poll() is not None:
                raise DidNotStart(f"firnd ended with {self.process.returncode}:\n{self.log_tail()}")
            if self.health("/firn/health/ready") == 200:
                return self
            time.sleep(min(0.01 + waited / 10, 0.25))
        self.kill()
        raise DidNotStart(f"firnd was not ready within {seconds} s:\n{self.log_tail()}")

    def health(self, path):
        """Status of a health endpoint, None when nobody answers."""
        try:
            connection = self.wire(timeout=5).connect()
            connection.request("GET", path)
            return connection.getresponse().status
        except (OSError, http.client.HTTPException):
            return None

    def stop(self, seconds=30):
        """As an operator stops it; returns the exit code."""
        if self.process is None:
            return None
        self.ask_to_stop()
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            self.kill()
            raise
        finally:
            WATCH.read(self.log_path)

    def handles_sigterm(self):
        """False until firnd has read its settings and blocked the signal. Until then, SIGTERM kills the process."""
        return bool(int(self.process_status("SigBlk"), 16) & 1 << (signal.SIGTERM - 1))

    def ask_to_stop(self):
        if self.is_running():
            self.process.send_signal(signal.SIGTERM)

    def suspend(self):
        """SIGSTOP. Returns once every thread has stopped: until then, the server may still respond."""
        self.process.send_signal(signal.SIGSTOP)
        deadline = time.monotonic() + 120
        while not os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WNOHANG | os.WNOWAIT):
            assert time.monotonic() < deadline, "the server did not stop"
            time.sleep(0.005)

    def kill(self):
        """kill -9."""
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
        if self.process is not None:
            self.process.wait()
            WATCH.read(self.log_path)

    def restart(self):
        self.kill()
        return self.start()

    def log_text(self):
        return self.log_path.read_text(errors="replace") if self.log_path.exists() else ""

    def log_tail(self, lines=60):
        return "\n".join(self.log_text().splitlines()[-lines:])

    def process_status(self, field):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return next(line.split()[1] for line in status.splitlines() if line.startswith(f"{field}:"))

    def resident_bytes(self):
        return int(self.process_status("VmRSS")) * 1024

    def open_files(self):
        paths = []
        for file in pathlib.Path(f"/proc/{self.process.pid}/fd").iterdir():
            try:
                paths.append(os.readlink(file))
            except FileNotFoundError:
                continue
        return paths

    def cpu_seconds(self):
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def client(self, retries=0, service="s3", **config):
        """A boto3 client. Without retries, so that a test sees every failure."""
        options = {"s3": {"addressing_style": "path"}, "retries": {"max_attempts": retries}, "connect_timeout": 10,
                   "read_timeout": 60, "max_pool_connections": 32} | config
        return boto3.client(service, endpoint_url=self.endpoint, region_name="us-east-1",
                            aws_access_key_id=self.access_key, aws_secret_access_key=self.secret_key,
                            verify=str(self.ca_file) if self.ca_file else None, config=Config(**options))

    def wire(self, timeout=60):
        return Wire(self.endpoint, self.access_key or "none", self.secret_key or "none", timeout=timeout,
                    ca_file=self.ca_file)

    def status(self):
        """What `firn status` shows."""
        answer = self.wire().get("/firn/admin/v1/status")
        assert answer.status == 200, str(answer)
        return json.loads(answer.body)

    def metrics(self):
        """Values by name and labels, as Prometheus reads them. Needs --metrics-public."""
        answer = self.wire().get("/firn/metrics", sign=False)
        assert answer.status == 200, str(answer)
        samples = [line.rsplit(" ", 1) for line in answer.body.decode().splitlines() if not line.startswith("#")]
        return {name: float(value) for name, value in samples}

    def below_full_redundancy(self):
        return self.status()["objects_below_full_redundancy"]

    def wait_until_whole(self, repaired=0, seconds=60):
        """Until so many extents have been repaired since the start and no object is short of a shard."""
        deadline = time.monotonic() + seconds
        while True:
            status = self.status()
            if status["repair"]["extents_repaired"] >= repaired and status["objects_below_full_redundancy"] == 0:
                return
            assert time.monotonic() < deadline, (status["objects_below_full_redundancy"], status["repair"])
            time.sleep(0.05)

    def run_job(self, name, query=(), seconds=120):
        """Starts an administrative job and waits for its end; returns its result."""
        path, deadline = f"/firn/admin/v1/jobs/{name}", time.monotonic() + seconds
        state = self.wire().post(path, query=query)
        while state.status in (200, 202) and json.loads(state.body)["state"] == "running":
            assert time.monotonic() < deadline, f"{name} goes on and on"
            time.sleep(0.05)
            state = self.wire().get(path)
        outcome = json.loads(state.body)
        assert outcome.get("state") == "done", outcome
        return outcome["result"]

    def sdk_environment(self):
        """Variables for clients that read the standard ones."""
        return {"AWS_ACCESS_KEY_ID": self.access_key, "AWS_SECRET_ACCESS_KEY": self.secret_key,
                "AWS_REGION": "us-east-1", "AWS_DEFAULT_REGION": "us-east-1", "AWS_ENDPOINT_URL": self.endpoint,
                "AWS_EC2_METADATA_DISABLED": "true"}
