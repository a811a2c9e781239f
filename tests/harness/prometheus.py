"""A real Prometheus on loopback, with the shipped alert rules.

A test module gets the fixture with `make_prometheus = prometheus.make_prometheus`.
"""

import contextlib
import fcntl
import json
import math
import re
import shutil
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request

import pytest
import yaml

from harness.server import REPOSITORY, free_port

RULES = REPOSITORY / "deploy" / "prometheus" / "firn-alerts.yaml"
TOKEN = "metrics-token-of-a-test"
WITH_TOKEN = {"FIRN_METRICS_TOKEN": TOKEN}


def find_debian_program(name):
    """Prometheus or promtool. Debian's package is only unpacked, because installing it starts a server."""
    folder = REPOSITORY / "build" / "deploy-tools" / "prometheus"
    folder.mkdir(parents=True, exist_ok=True)
    program = folder / "usr" / "bin" / name
    with open(folder / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not program.exists():
            fetched = subprocess.run(["apt-get", "download", "prometheus"], cwd=folder, capture_output=True, text=True)
            if fetched.returncode != 0:
                pytest.skip(f"apt-get download prometheus: {fetched.stderr.strip()}")
            (package,) = folder.glob("prometheus_*.deb")
            subprocess.run(["dpkg-deb", "--extract", package, folder], check=True)
            package.unlink()
    return program


def shipped_rules():
    return [rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]]


def hastened_rules():
    """The shipped rules with each `for` cut to two seconds. Expressions and thresholds are unchanged."""
    return [rule | ({"for": "2s"} if "for" in rule else {}) for rule in shipped_rules()]


def job_for(servers, name="firn", path="/firn/metrics"):
    """The scrape job of docs/operations/monitoring.md. The servers need WITH_TOKEN in their environment."""
    job = {"job_name": name, "metrics_path": path, "scheme": servers[0].scheme, "authorization": {"credentials": TOKEN},
           "static_configs": [{"targets": [f"{server.host}:{server.port}" for server in servers]}]}
    return job | ({"tls_config": {"ca_file": str(servers[0].ca_file)}} if servers[0].ca_file else {})


def samples_of(text):
    """The values in a response to a scrape, by name and labels."""
    lines = [line.rsplit(" ", 1) for line in text.splitlines() if not line.startswith("#")]
    return {name: float(value) for name, value in lines}


class Prometheus:
    """Scrapes and evaluates once a second."""

    def __init__(self, folder, jobs):
        self.folder, self.address = folder, f"127.0.0.1:{free_port()}"
        folder.mkdir()
        (folder / "rules.yaml").write_text(yaml.safe_dump({"groups": [{"name": "firn", "rules": hastened_rules()}]}))
        settings = {"global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": ["rules.yaml"],
                    "scrape_configs": jobs}
        (folder / "prometheus.yaml").write_text(yaml.safe_dump(settings))
        command = [find_debian_program("prometheus"), "--config.file=prometheus.yaml", "--storage.tsdb.path=data",
                   f"--web.listen-address={self.address}"]
        with open(folder / "log", "wb") as log:
            self.process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log, env={})

    def call(self, path, **parameters):
        """The data of a response. Waits for Prometheus to start."""
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        deadline = time.monotonic() + 120
        while True:
            assert self.process.poll() is None and time.monotonic() < deadline, (self.folder / "log").read_text()
            try:
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as response:
                    return json.load(response)["data"]
            except urllib.error.HTTPError as failure:
                assert failure.code == 503, (parameters, failure.read())
            except urllib.error.URLError:
                pass
            time.sleep(0.1)

    def query(self, expression):
        """The labels and the value of each series. NaN, which a chart does not draw, is left out."""
        series = [(each["metric"], float(each["value"][1])) for each in self.call("query", query=expression)["result"]]
        return [(labels, value) for labels, value in series if not math.isnan(value)]

    def values(self, expression):
        return [value for _, value in self.query(expression)]

    def target_errors(self):
        return [target["lastError"] for target in self.call("targets")["activeTargets"] if target["lastError"]]

    def alerts(self, state=None):
        """The names of the alerts that are pending or firing, or only those in `state`."""
        return {each["labels"]["alertname"] for each in self.call("alerts")["alerts"] if state in (None, each["state"])}

    def wait_until(self, holds, explain=lambda: "", seconds=150):
        deadline = time.monotonic() + seconds
        while not holds():
            assert time.monotonic() < deadline, (explain(), self.alerts(), self.target_errors())
            time.sleep(0.5)

    def await_silence(self):
        """Until every target is scraped, and no alert is active in an evaluation that began afterwards."""
        self.wait_until(lambda: set(self.values("up")) == {1} and not self.query("up unless firn_objects_unreadable")
                        and len(self.values("up")) == len(self.call("targets")["activeTargets"]))
        evaluations = set()

        def silent():
            (group,) = self.call("rules")["groups"]
            assert [rule for rule in group["rules"] if rule["health"] == "err"] == []
            evaluations.add(group["lastEvaluation"])
            return len(evaluations) > 2 and not self.alerts()

        self.wait_until(silent)

    def await_firing(self, names):
        """Until each of the alerts has fired with a complete summary."""
        missing = set(names)

        def all_fired():
            for alert in self.call("alerts")["alerts"]:
                if alert["state"] == "firing":
                    assert not re.search(r"error expanding|<no value>|  | $", alert["annotations"]["summary"]), alert
                    missing.discard(alert["labels"]["alertname"])
            return not missing

        self.wait_until(all_fired, lambda: f"{missing} never fired")

    def close(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder / "data", ignore_errors=True)


@pytest.fixture
def make_prometheus(tmp_path):
    """Starts a Prometheus with these scrape jobs, which ends with the test."""
    with contextlib.ExitStack() as stack:
        yield lambda *jobs: stack.enter_context(contextlib.closing(Prometheus(tmp_path / "prometheus", list(jobs))))
