"""MinIO's metrics paths and the traffic history report what a known workload did."""

import json
import pathlib
import re
import shutil
import time

import pytest
import yaml

from harness import identities, prometheus
from harness.minio_admin import Mc
from harness.prometheus import samples_of
from harness.server import REPOSITORY, FirnServer
from harness.sites import eventually

make_prometheus = prometheus.make_prometheus

VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
RECEIVED = 103_000 + len(VERSIONING)

TOKEN = "the-metrics-token-of-this-test"


def scrape(server, path):
    """The samples without the label "server", which must name this server wherever it appears."""
    response = server.wire().get(f"/minio/{path}", headers={"authorization": f"Bearer {TOKEN}"}, sign=False)
    assert response.status == 200, str(response)
    text = re.sub(rf',?server="{server.host}:{server.port}"', "", response.body.decode())
    assert "server=" not in text
    return samples_of(text.replace("{}", "").replace("{,", "{"))


def assert_includes(found, expected):
    assert {name: found.get(name) for name in expected} == expected


@pytest.fixture(scope="module")
def used(tmp_path_factory):
    """A server after nine S3 requests, once it has read its usage."""
    server = FirnServer(tmp_path_factory.mktemp("used"), flags=["--metrics-public"],
                        environment={"FIRN_METRICS_TOKEN": TOKEN})
    server.started = time.time()
    try:
        wire = server.start().wire()
        responses = [wire.put("/lake"), wire.put("/lake", VERSIONING, query={"versioning": None}),
                     wire.put("/lake/x", bytes(1000)), wire.put("/lake/x", bytes(100_000)),
                     wire.put("/lake/y", bytes(1000)), wire.put("/lake/z", bytes(1000)), wire.delete("/lake/z"),
                     wire.get("/lake/x"), wire.head("/lake/missing")]
        assert [response.status for response in responses] == [200] * 6 + [204, 200, 404]
        server.status()
        eventually(lambda: scrape(server, "v2/metrics/cluster").get("minio_cluster_usage_deletemarker_total"))
        yield server
    finally:
        server.kill()
        shutil.rmtree(server.root, ignore_errors=True)


def test_the_cluster_page_has_health_usage_and_s3_traffic(used):
    found = scrape(used, "v2/metrics/cluster")
    assert_includes(found, {
        "minio_cluster_health_status": 1, "minio_cluster_nodes_online_total": 1, "minio_cluster_nodes_offline_total": 0,
        "minio_cluster_drive_online_total": 6, "minio_cluster_drive_offline_total": 0, "minio_cluster_write_quorum": 5,
        "minio_cluster_bucket_total": 1, "minio_cluster_usage_total_bytes": 103_000,
        "minio_cluster_usage_object_total": 2, "minio_cluster_usage_version_total": 5,
        "minio_s3_traffic_received_bytes": RECEIVED, "minio_s3_traffic_sent_bytes": 100_000,
        'minio_s3_requests_4xx_errors_total{api="headobject"}': 1,
        'minio_s3_requests_5xx_errors_total{api="headobject"}': 0})
    apis = {re.search('api="(.*)"', name)[1]: value for name, value in found.items() if "s3_requests_total" in name}
    assert apis == \
        {"putbucket": 1, "putbucketversioning": 1, "putobject": 4, "deleteobject": 1, "getobject": 1, "headobject": 1}
    sets = {re.match(r"\w+_set_(\w+)", name)[1]: value for name, value in found.items() if "erasure_set" in name}
    assert sets == {"online_drives": 6, "read_quorum": 4, "write_quorum": 5, "healing_drives": 0, "status": 1}
    assert not [name for name in found if "kms" in name or "heal_time" in name], "neither has happened"


def test_drives_on_one_file_system_count_its_space_once(used):
    found = scrape(used, "v2/metrics/cluster")
    raw, free = (found[f"minio_cluster_capacity_raw_{kind}_bytes"] for kind in ("total", "free"))
    free_of_one = scrape(used, "v2/metrics/node")[f'minio_node_drive_free_bytes{{drive="{used.drives[0]}"}}']
    assert 0 < free <= raw and free < 3 * free_of_one  # Other tests change the free space meanwhile.
    assert found["minio_cluster_capacity_usable_total_bytes"] == raw // 6 * 4
    assert found["minio_cluster_capacity_usable_free_bytes"] == free // 6 * 4


def test_the_process_figures_are_the_kernels(used):
    cpu_before, found = used.cpu_seconds(), scrape(used, "v2/metrics/cluster")
    assert cpu_before - 0.1 <= found["minio_node_process_cpu_total_seconds"] <= used.cpu_seconds() + 0.1
    assert used.started - 1 <= found["minio_node_process_starttime_seconds"] <= time.time()
    assert found["minio_node_process_resident_memory_bytes"] == pytest.approx(used.resident_bytes(), rel=0.3)
    assert found["minio_node_file_descriptor_open_total"] == pytest.approx(len(used.open_files()), abs=10)
    total = re.search(r"MemTotal: *(\d+)", pathlib.Path("/proc/meminfo").read_text())[1]
    assert scrape(used, "v2/metrics/resource")["minio_node_mem_total"] == int(total) * 1024


def test_public_metrics_name_no_bucket(used):
    for path, status in (("v2/metrics/bucket", 403), ("metrics/v3/cluster/usage/buckets", 403), ("metrics/v3", 200)):
        assert any("lake" in name for name in scrape(used, path))
        response = used.wire().get(f"/minio/{path}", sign=False)
        assert response.status == status and b"lake" not in response.body


def test_the_node_and_bucket_pages(used):
    node, drive = scrape(used, "v2/metrics/node"), f'{{drive="{used.drives[0]}"}}'
    assert_includes(node, {"minio_node_drive_total": 6, "minio_node_drive_online_total": 6,
                           'minio_s3_requests_total{api="putobject"}': 4, "minio_cluster_bucket_total": None})
    total, occupied, free = (node[f"minio_node_drive_{kind}_bytes{drive}"] for kind in ("total", "used", "free"))
    assert total == occupied + free and occupied > 0
    assert_includes(scrape(used, "v2/metrics/bucket"), {
        f'minio_bucket_usage_{name}{{bucket="lake"}}': value for name, value in
        {"total_bytes": 103_000, "object_total": 2, "version_total": 5, "deletemarker_total": 1}.items()})


def test_version_3_selects_groups_by_path(used):
    everything = scrape(used, "metrics/v3")
    assert_includes(everything, {
        'minio_api_requests_total{name="PutBucket",type="s3"}': 1, "minio_cluster_erasure_set_overall_health": 1,
        'minio_api_requests_traffic_received_bytes{type="s3"}': RECEIVED, "minio_cluster_health_drives_online_count": 6,
        "minio_cluster_usage_objects_versions_count": 5, 'minio_cluster_usage_buckets_objects_count{bucket="lake"}': 2,
        "minio_system_drive_count": 6})
    assert set(scrape(used, "metrics/v3/cluster/usage")) == {name for name in everything if "_cluster_usage_" in name}
    for path in ("metrics/v3/scanner", "metrics/v3/clus", "v2/metrics", "v2/metrics/other"):
        assert used.wire().get(f"/minio/{path}", sign=False).status == 501
    assert used.wire().put("/minio/v2/metrics/cluster", sign=False).status == 405


def test_every_name_of_version_2_is_documented(used):
    page = (REPOSITORY / "docs" / "operations" / "metrics.md").read_text()
    patterns = [re.sub(r"{(.*?)}", lambda choices: f"({choices[1].replace(',', '|')})", name)
                for name in re.findall(r"`(minio_[\w{},]+)`", page.partition("### Missing names")[0])]
    served = {name.partition("{")[0] for path in ("cluster", "node", "bucket", "resource")
              for name in scrape(used, f"v2/metrics/{path}")}
    assert {name for name in served if not re.fullmatch("|".join(patterns), name)} == set()


def test_the_traffic_history_counts_s3_requests_and_nothing_else(used):
    def history(**query):
        return json.loads(used.wire().get("/firn/admin/v1/traffic", query=query).body)

    def total(field):
        return sum(sample[field] for sample in history()["samples"])

    eventually(lambda: total("requests") >= 9)
    expected = {"requests": 9, "client_errors": 1, "server_errors": 0, "received_bytes": RECEIVED,
                "sent_bytes": 100_000}
    assert {field: total(field) for field in expected} == expected
    assert_includes(history(), {"node": None, "interval_ms": 10_000})
    sample = next(sample for sample in history()["samples"] if sample["requests"])
    assert 0 < sample["latency_ms"]["p50"] <= sample["latency_ms"]["p90"] <= sample["latency_ms"]["p99"]
    assert sample in history(after_ms=str(sample["end_ms"] - 1))["samples"]
    assert sample not in history(after_ms=str(sample["end_ms"]))["samples"]
    assert used.wire().get("/firn/admin/v1/traffic", query={"after_ms": "soon"}).status == 400


@pytest.mark.engines
def test_prometheus_scrapes_a_cluster_with_the_configuration_of_mc(make_cluster, make_prometheus, tmp_path):
    cluster = make_cluster(nodes=4).start()
    nodes, targets = cluster.nodes, [f"{node.host}:{node.port}" for node in cluster.nodes]
    nodes[0].client().create_bucket(Bucket="lake")
    mc = Mc(identities.make_user(nodes[0], identities.allow("admin:Prometheus")), tmp_path)
    jobs = [yaml.safe_load(mc.text(f"admin prometheus generate it {words}"))["scrape_configs"][0]
            for words in ("cluster", "node", "bucket", "resource", "system --api-version v3")]
    jobs[0]["static_configs"] = [{"targets": targets}]
    watching = make_prometheus(*jobs)
    watching.wait_until(lambda: watching.values("up") == [1] * 8)
    watching.wait_until(lambda: watching.values("minio_cluster_bucket_total") == [1] * 4
                        and watching.values("minio_cluster_drive_online_total") == [8] * 4
                        and len(watching.values("minio_cluster_capacity_usable_total_bytes > 0")) == 4)
    assert sorted(labels["server"] for labels, _ in watching.query("minio_node_process_starttime_seconds")) == targets
    assert watching.values('minio_s3_requests_total{job="minio-job",api="putbucket"}') == [1]

    nodes[3].kill()
    watching.wait_until(lambda: watching.values("max(minio_cluster_drive_offline_total)") == [2]
                        and watching.values("max(minio_cluster_nodes_online_total)") == [3])
    assert min(watching.values("minio_cluster_health_erasure_set_online_drives")) < 6
