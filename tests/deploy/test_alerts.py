"""The alert rules under promtool, and the chart's monitoring. tests/monitoring fires the alerts on real faults."""

import base64
import re
import subprocess

import pytest
import yaml

from deploy.test_kubernetes import TLS, needs_tools, only, rendered
from harness.prometheus import RULES, find_debian_program, shipped_rules
from harness.server import REPOSITORY

TARGET = 'job="firn",instance="a:9000"'


@pytest.fixture(scope="module")
def promtool():
    program = find_debian_program("promtool")

    def run(*arguments):
        done = subprocess.run([program, *arguments], capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr

    return run


def test_every_alert_is_documented():
    page = (REPOSITORY / "docs" / "operations" / "monitoring.md").read_text()
    assert set(re.findall(r"^\| `(Firn\w+)`", page, re.MULTILINE)) == {rule["alert"] for rule in shipped_rules()}


HEALTHY = {"firn_objects_unreadable": 0, "firn_objects_below_full_redundancy": 0, "firn_repair_failing_extents": 0,
           "firn_write_quorum": 1, "firn_metadata_has_leader": 1, 'firn_drives{state="out"}': 0,
           "firn_drive_free_bytes": 50, "firn_drive_capacity_bytes": 100, "firn_clock_difference_seconds": 0,
           "firn_tls_certificate_expiry_seconds": 90 * 86400, 'firn_tier_errors_total{kind="corrupt"}': 3,
           "firn_tier_needs_recovery": 0, "firn_event_lag_seconds": 10, "firn_site_lag_max_seconds": 600,
           "firn_site_reachable": 1, 'firn_site_buckets{state="behind"}': 2, 'firn_site_buckets{state="stalled"}': 0,
           'firn_nodes{state="lost"}': 0, 'firn_tier_errors_total{kind="unavailable"}': 3, "firn_lifecycle_paused": 0,
           "firn_bucket_replication_lag_seconds": 600, "firn_bucket_replication_failed_versions": 0,
           "firn_bucket_replication_stalled_buckets": 0, 'firn_table_jobs_total{outcome="changed"}': "0+1",
           'firn_table_jobs_total{outcome="failed"}': 9, "firn_table_load_failures_total": 9,
           "firn_table_queue_lag_seconds": 600, "firn_table_poll_failures_total": 9, "firn_audit_dropped_total": 9,
           'firn_kms_requests_total{outcome="no_such_key"}': "0+1", "firn_metadata_backup_age_seconds": 25 * 3600,
           "firn_bucket_backup_age_seconds": 25 * 3600, "firn_bucket_backup_lag_seconds": 4000,
           'firn_auth_rejections_total{reason="denied"}': "0+1"}
# Changes to HEALTHY (None removes the metric, a string is a rising series), and the alerts that fire after two hours.
FAULTS = [({}, []),
          ({"firn_objects_unreadable": 46}, ["FirnObjectsUnreadable"]),
          ({"firn_objects_unreadable": None}, ["FirnObjectHealthUnknown"]),
          ({"firn_objects_below_full_redundancy": 1}, ["FirnRedundancyLow"]),
          ({"firn_invariant_violations_total": 1}, ["FirnInvariantViolated"]),
          ({"firn_repair_failing_extents": 1}, ["FirnRepairFailing"]),
          ({"firn_write_quorum": 0}, ["FirnRefusesWrites"]),
          ({"firn_metadata_has_leader": 0}, ["FirnRefusesWrites"]),
          ({'firn_drives{state="out"}': 2}, ["FirnDriveOut"]),
          ({"firn_drive_free_bytes": 0}, ["FirnFull", "FirnDriveFull"]),
          ({'firn_health_problems{code="quota_nearly_full"}': 1}, ["FirnQuotaFull"]),
          ({'firn_health_problems{code="quota_full"}': 2}, ["FirnQuotaFull"]),
          ({"firn_clock_difference_seconds": 90}, ["FirnClockWrong"]),
          ({'firn_tier_errors_total{kind="corrupt"}': "0+1"}, ["FirnTierDamaged"]),
          ({"firn_tier_needs_recovery": 1}, ["FirnTierNeedsRecovery"]),
          ({'firn_health_problems{code="backup_failed"}': 1, 'firn_health_problems{code="drive_out"}': 1},
           ["FirnNeedsAttention"]),
          ({'firn_health_problems{code="backup_not_whole"}': 1}, ["FirnNeedsAttention"]),
          *(({f'firn_health_problems{{code="bucket_backup_{code}"}}': 1}, ["FirnBucketBackupFailing"])
            for code in ("failing", "lagging", "incomplete", "expiry")),
          ({"firn_bucket_backup_lag_seconds": 3 * 3600}, ["FirnBucketBackupOld"]),
          ({"firn_bucket_backup_age_seconds": 3 * 86400, "firn_bucket_backup_lag_seconds": 0}, ["FirnBucketBackupOld"]),
          ({"firn_metadata_backup_age_seconds": 3 * 86400}, ["FirnMetadataBackupOld"]),
          ({"firn_event_lag_seconds": 600}, ["FirnEventsDelayed"]),
          ({"firn_site_lag_max_seconds": 1000}, ["FirnSiteLagging"]),
          ({"firn_site_reachable": 0, "firn_site_lag_max_seconds": None}, ["FirnSiteUnreachable"]),
          ({'firn_site_buckets{state="stalled"}': 1}, ["FirnReplicaStopped"]),
          ({'firn_site_buckets{state="diverged"}': 1}, ["FirnReplicaStopped"]),
          ({'firn_nodes{state="lost"}': 1}, ["FirnNodeUnreachable"]),
          ({'firn_tier_errors_total{kind="unavailable"}': "0+1"}, ["FirnTierUnavailable"]),
          ({"firn_lifecycle_paused": 1}, ["FirnLifecyclePaused"]),
          ({"firn_bucket_replication_lag_seconds": 1000}, ["FirnReplicationLagging"]),
          ({"firn_bucket_replication_failed_versions": 1}, ["FirnReplicationFailing"]),
          ({"firn_bucket_replication_stalled_buckets": 1}, ["FirnReplicationFailing"]),
          ({'firn_table_jobs_total{outcome="failed"}': "0+1"}, ["FirnTableJobsFailing"]),
          ({"firn_table_load_failures_total": "0+1"}, ["FirnTableUnreadable"]),
          ({"firn_table_queue_lag_seconds": 4000}, ["FirnTableMaintenanceBehind"]),
          ({"firn_table_poll_failures_total": "0+1"}, ["FirnCatalogPollsFailing"]),
          ({'firn_kms_requests_total{outcome="rejected"}': "0+1"}, ["FirnKmsFailing"]),
          ({'firn_auth_rejections_total{reason="authorizer_unavailable"}': "0+1"}, ["FirnAuthorizerUnavailable"]),
          ({"firn_audit_dropped_total": "0+1"}, ["FirnAuditRecordsDropped"]),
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


@needs_tools
def test_the_service_monitor_sends_the_token_that_the_pods_expect():
    documents = rendered("--set=metrics.serviceMonitor.enabled=true", "--set=metrics.serviceMonitor.minioMetrics=true",
                         "--set=metrics.token=the-token", *TLS)
    secret = only(documents, "Secret")
    assert base64.b64decode(secret["data"]["metricsToken"]) == b"the-token"
    reference = {"name": secret["metadata"]["name"], "key": "metricsToken"}
    (container,) = only(documents, "StatefulSet")["spec"]["template"]["spec"]["containers"]
    variables = {variable["name"]: variable for variable in container["env"]}
    assert variables["FIRN_METRICS_TOKEN"]["valueFrom"] == {"secretKeyRef": reference}
    assert "FIRN_METRICS_PUBLIC" not in variables
    own, minio = only(documents, "ServiceMonitor")["spec"]["endpoints"]
    assert (own["path"], minio["path"]) == ("/firn/metrics", "/minio/v2/metrics/cluster")
    for endpoint in (own, minio):
        assert endpoint["authorization"] == {"type": "Bearer", "credentials": reference}
        assert endpoint["scheme"] == "https" and "ca" in endpoint["tlsConfig"]
    assert "relabelings" not in own
    assert minio["relabelings"] == [{"action": "replace", "targetLabel": "job", "replacement": "store-firn-minio"}]
