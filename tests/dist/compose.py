"""Docker Compose on the API socket of a private Podman, in a network namespace that has no route out."""

import contextlib
import json
import os
import pathlib
import subprocess
import tempfile
import time

from harness.conda import find_program
from harness.package import run

CONFIGURATION = """
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "cni"
network_config_dir = "{folder}/networks"
"""
# Podman and its network plugins keep their state in these two folders.
ISOLATE = ("mkdir -p /var/lib/cni && mount -t tmpfs none /var/lib/cni && mount -t tmpfs none /run"
           ' && ip link set lo up && exec "$@"')
TIMEOUT = 120


def poll(condition, describe):
    deadline = time.monotonic() + TIMEOUT
    while not (result := condition()):
        assert time.monotonic() < deadline, describe()
        time.sleep(0.5)
    return result


class Engine:
    def __init__(self, folder):
        (folder / "containers.conf").write_text(CONFIGURATION.format(folder=folder))
        socket = folder / "socket"
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "DOCKER_HOST": f"unix://{socket}",
                            "CONTAINERS_CONF": f"{folder}/containers.conf"}
        self.program = ["podman", "--root", folder / "root", "--runroot", folder / "run", "--tmpdir", folder / "tmp"]
        self.service = subprocess.Popen(["unshare", "--net", "--mount", "sh", "-c", ISOLATE, "sh", *self.program,
                                         "--log-level=fatal", "system", "service", "--time=0", f"unix://{socket}"],
                                        env=self.environment)
        self.enter = ["nsenter", f"--target={self.service.pid}", "--net", "--mount"]
        poll(lambda: socket.exists() or self.service.poll() is not None, lambda: "Podman has no socket")
        assert self.service.poll() is None

    def host(self, *words, **variables):
        """Runs a program where the published ports are."""
        return subprocess.run([*self.enter, *words], env=self.environment | variables, capture_output=True, text=True)

    def attempt(self, *words):
        return self.host(*self.program, *words)

    def __call__(self, *words):
        return run(*self.enter, *self.program, *words, env=self.environment)


@contextlib.contextmanager
def started_engine():
    with tempfile.TemporaryDirectory() as folder:  # Podman rejects a long path.
        engine = Engine(pathlib.Path(folder))
        try:
            yield engine
        finally:
            engine.attempt("rm", "--all", "--force", "--time=0")
            engine.service.terminate()
            engine.service.wait()


class Project:
    """One Compose file. Podman schedules health checks through systemd, so this class runs them instead."""

    def __init__(self, engine, file):
        self.engine = engine
        self.command = [find_program("docker-compose", ["docker-compose"]), "--project-name=test", "--file", file]

    def __call__(self, *words):
        return run(*self.engine.enter, *self.command, *words, env=self.engine.environment)

    def containers(self):
        """The result of `podman inspect`, by service."""
        names = self.engine("ps", "--all", "--quiet").split()
        found = json.loads(self.engine("inspect", *names)) if names else []
        return {each["Config"]["Labels"]["com.docker.compose.service"]: each for each in found}

    def logs(self):
        logs = {name: self.engine.attempt("logs", each["Id"]) for name, each in self.containers().items()}
        return "".join(f"--- {name}\n{each.stdout}{each.stderr}" for name, each in logs.items())

    def check_health(self):
        """Returns the services whose check passed."""
        return {name for name, each in self.containers().items()
                if each["State"]["Running"] and each["Config"].get("Healthcheck")
                and self.engine.attempt("healthcheck", "run", each["Id"]).returncode == 0}

    def up(self, *services):
        with tempfile.TemporaryFile("w+") as log:
            process = subprocess.Popen([*self.engine.enter, *self.command, "up", "--detach", "--pull=never", *services],
                                       env=self.engine.environment, stdout=log, stderr=log)

            def ended():
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(2)
                    return True
                self.check_health()
                return False

            try:
                poll(ended, self.logs)
            finally:
                process.kill()
            log.seek(0)
            assert process.wait() == 0, log.read() + self.logs()

    def await_health(self, *services):
        def healthy():
            assert all(self.containers()[name]["State"]["Running"] for name in services), self.logs()
            return self.check_health() >= set(services)

        poll(healthy, self.logs)

    def exit_code(self, service):
        poll(lambda: self.containers()[service]["State"]["Status"] == "exited", self.logs)
        return self.containers()[service]["State"]["ExitCode"]

    def down(self):
        self("down", "--volumes", "--timeout=0")
