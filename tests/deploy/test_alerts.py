"""The Prometheus alert rules: they name metrics that firnd serves, pass promtool, and fire when they should."""

import re
import subprocess

import pytest
import yaml

from deploy.test_kubernetes import needs_tools, only, rendered
from harness import events, sites, tiers
from harness.certificates import Authority
from harness.server import REPOSITORY

RULES = REPOSITORY / "deploy" / "prometheus" / "firn-alerts.yaml"
TARGET = 'job="firn",instance="a:9000"'

make_webhook, make_tier, make_site = events.make_webhook, tiers.make_tier, sites.make_site


def rules_of(document):
    return [rule for group in document["groups"] for rule in group["rules"]]


def shipped_rules():
    return rules_of(yaml.safe_load(RULES.read_text()))


@pytest.fixture(scope="module")
def promtool():
    """Runs promtool. Debian's package is unpacked rather than installed, because installing it starts a server."""
    folder = REPOSITORY / "build" / "deploy-tools" / "prometheus"
    program = folder / "usr" / "bin" / "promtool"
    if not program.exists():
        folder.mkdir(parents=True, exist_ok=True)
        fetched = subprocess.run(["apt-get", "download", "prometheus"], cwd=folder, capture_output=True, text=True)
        if fetched.returncode != 0:
            pytest.skip(f"apt-get download prometheus: {fetched.stderr.strip()}")
        (package,) = folder.glob("prometheus_*.deb")
        subprocess.run(["dpkg-deb", "--extract", package, folder], check=True)
        package.unlink()

    def run(*arguments):
        done = subprocess.run([program, *arguments], capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr

    return run


def test_every_metric_in_a_rule_is_served(make_cluster, make_tier, make_webhook, make_site, tmp_path):
    named = {name for rule in shipped_rules() for name in re.findall(r"firn_\w+", rule["expr"])}
    assert "firn_objects_unreadable" in named
    cluster = make_cluster(nodes=3, flags=["--metrics-public"], authority=Authority(tmp_path / "ca")).start()
    first = cluster.nodes[0]
    make_tier().add(first)
    first.client().create_bucket(Bucket="lake")
    arn = events.add_target(first, "hook", "--url", make_webhook().url)["arn"]
    events.configure(first.client(), "lake", events.rule(arn))
    sites.Site("east", first).add(make_site("west"), "--own-ca-file", first.ca_file)

    def all_are_served():
        assert named - {sample.split("{")[0] for node in cluster.nodes for sample in node.metrics()} == set()
        return True

    cluster.wait_until(all_are_served, 60)


def test_every_alert_is_documented():
    page = (REPOSITORY / "docs" / "operations" / "monitoring.md").read_text()
    assert set(re.findall(r"^\| `(Firn\w+)`", page, re.MULTILINE)) == {rule["alert"] for rule in shipped_rules()}


HEALTHY = {"firn_objects_unreadable": 0, "firn_objects_below_full_redundancy": 0, "firn_repair_failing_extents": 0,
           "firn_write_quorum": 1, "firn_metadata_has_leader": 1, 'firn_drives{state="out"}': 0,
           "firn_drive_free_bytes": 50, "firn_drive_capacity_bytes": 100, "firn_clock_difference_seconds": 0,
           "firn_tls_certificate_expiry_seconds": 90 * 86400, 'firn_tier_errors_total{kind="corrupt"}': 3,
           "firn_tier_needs_recovery": 0, "firn_event_lag_seconds": 10, "firn_site_lag_max_seconds": 600,
           "firn_site_reachable": 1, 'firn_site_buckets{state="behind"}': 2, 'firn_site_buckets{state="stalled"}': 0}
# Changes to HEALTHY (None removes the metric, a string is a rising series), and the alerts that fire after two hours.
FAULTS = [({}, []),
          ({"firn_objects_unreadable": 46}, ["FirnObjectsUnreadable"]),
          ({"firn_objects_unreadable": None}, ["FirnObjectHealthUnknown"]),
          ({"firn_objects_below_full_redundancy": 1}, ["FirnRedundancyLow"]),
          ({"firn_repair_failing_extents": 1}, ["FirnRepairFailing"]),
          ({"firn_write_quorum": 0}, ["FirnRefusesWrites"]),
          ({"firn_metadata_has_leader": 0}, ["FirnRefusesWrites"]),
          ({'firn_drives{state="out"}': 2}, ["FirnDriveOut"]),
          ({"firn_drive_free_bytes": 0}, ["FirnFull", "FirnDriveFull"]),
          ({"firn_clock_difference_seconds": 90}, ["FirnClockWrong"]),
          ({'firn_tier_errors_total{kind="corrupt"}': "0+1"}, ["FirnTierDamaged"]),
          ({"firn_tier_needs_recovery": 1}, ["FirnTierNeedsRecovery"]),
          ({"firn_event_lag_seconds": 600}, ["FirnEventsDelayed"]),
          ({"firn_site_lag_max_seconds": 1000}, ["FirnSiteLagging"]),
          ({"firn_site_reachable": 0, "firn_site_lag_max_seconds": None}, ["FirnSiteUnreachable"]),
          ({'firn_site_buckets{state="stalled"}': 1}, ["FirnReplicaStopped"]),
          ({'firn_site_buckets{state="diverged"}': 1}, ["FirnReplicaStopped"]),
          ({"firn_tls_certificate_expiry_seconds": 86400}, ["FirnCertificateEnds"])]


def check_alerts(promtool, rules, target, faults, folder):
    def case(changes, firing):
        series = [{"series": f"{name}{{{target}}}".replace("}{", ","),
                   "values": f"{value}x120" if isinstance(value, str) else f"{value}+0x120"}
                  for name, value in (HEALTHY | changes).items() if value is not None]
        expected = [{"labels": f'{{alertname="{alert}"}}', "value": 1} for alert in firing]
        return {"interval": "1m", "input_series": series, "promql_expr_test": [
            {"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "2h", "exp_samples": expected}]}

    tests = folder / "tests.yaml"
    tests.write_text(yaml.safe_dump({"rule_files": [str(rules)], "tests": [case(*fault) for fault in faults]}))
    promtool("check", "rules", "--lint-fatal", rules)
    promtool("test", "rules", tests)


@needs_tools
def test_each_fault_fires_its_alert_and_no_other(promtool, tmp_path):
    assert {alert for _, firing in FAULTS for alert in firing} == {rule["alert"] for rule in shipped_rules()}
    check_alerts(promtool, RULES, TARGET, FAULTS, tmp_path)


@needs_tools
def test_the_chart_alerts_on_its_own_release_only(promtool, tmp_path):
    assert "PrometheusRule" not in {document["kind"] for document in rendered()}
    documents = rendered("--set=metrics.prometheusRule.enabled=true")
    service = only(documents, "Service", lambda each: each["spec"].get("clusterIP") == "None")
    rules = tmp_path / "rules.yaml"
    rules.write_text(yaml.safe_dump(only(documents, "PrometheusRule")["spec"]))
    job = f'job="{service["metadata"]["name"]}"'
    check_alerts(promtool, rules, f'namespace="storage",{job}', FAULTS, tmp_path)
    check_alerts(promtool, rules, f'namespace="other",{job}', [(changes, []) for changes, _ in FAULTS], tmp_path)
