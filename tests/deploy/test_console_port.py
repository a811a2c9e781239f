"""The package, the image, the manifests and the chart serve the console on port 9001."""

import pathlib
import re
import shutil
import subprocess
import urllib.request

import pytest

from deploy.schema import document_faults
from deploy.test_docker import FOLDER, composition, instructions
from deploy.test_kubernetes import (
    CHART,
    GIVEN,
    TLS,
    container,
    documents_of,
    environment,
    manifest,
    needs_tools,
    only,
    render,
    rendered,
)
from deploy.test_systemd import SETTINGS, UNIT
from deploy.tools import tool
from harness.server import free_port

VARIABLE = "FIRN_CONSOLE_ADDRESS"
INGRESS = ["--set=consoleIngress.enabled=true", "--set=consoleIngress.hosts[0]=console.example.com"]


def console_objects(documents):
    return {each["kind"]: each for each in documents if each["metadata"]["name"].endswith("-console")}


def open_ports(documents):
    return [each["port"] for each in only(documents, "NetworkPolicy")["spec"]["ingress"][0]["ports"]]


def test_a_bare_port_serves_the_console_on_the_host_of_s3(make_server):
    port = free_port()
    server = make_server(environment={VARIABLE: str(port)}).start()
    with urllib.request.urlopen(f"http://{server.host}:{port}/") as page:
        assert page.headers.get_content_type() == "text/html"
    listening = subprocess.run(["ss", "-Hltn", f"sport = :{port}"], capture_output=True, text=True, check=True).stdout
    assert [line.split()[3] for line in listening.splitlines()] == [f"{server.host}:{port}"]


def test_the_package_opens_the_port_only_through_its_settings_file():
    assert re.search(rf"^{VARIABLE}=9001$", SETTINGS, re.MULTILINE)
    assert "console" not in UNIT.lower(), "an upgrade that keeps the old file must not open a new port"


def test_the_image_and_compose_publish_the_port():
    final = dict(instructions(-1))
    assert final["ENV"] == f"{VARIABLE}=9001" and "9001" in final["EXPOSE"].split()
    ports = [port for service in composition()["services"].values() for port in service["ports"]]
    released = {f"127.0.0.1:{port}:9000" for port in range(9001, 9005)}
    assert set(ports) == released | {"127.0.0.1:9090:9001"}
    assert "**/node_modules" in (FOLDER / "Dockerfile.dockerignore").read_text().split()


@pytest.mark.parametrize("made", [manifest, pytest.param(rendered, marks=needs_tools)])
def test_a_service_leads_to_the_console_of_the_pods(made):
    documents = made()
    assert environment(documents)[VARIABLE] == "9001"
    assert "args" not in container(documents), "release 0.1.0 rejects an unknown flag, but not an unknown variable"
    assert {"name": "console", "containerPort": 9001} in container(documents)["ports"]
    service = console_objects(documents)["Service"]["spec"]
    assert [(each["port"], each["targetPort"]) for each in service["ports"]] == [(9001, "console")]
    assert open_ports(documents) == ["s3", "console"]


@needs_tools
def test_the_console_has_its_own_service_type_and_ingress():
    documents = rendered(*TLS, *INGRESS, "--set=ingress.enabled=true", "--set=service.type=LoadBalancer",
                         "--set=consoleService.port=443")
    assert [fault for each in documents for fault in document_faults(each)] == []
    service, ingress = (console_objects(documents)[kind] for kind in ("Service", "Ingress"))
    assert service["spec"]["type"] == "ClusterIP", "publishing S3 does not publish the console"
    assert service["spec"]["ports"] == [{"name": "https", "port": 443, "targetPort": "console"}]
    (rule,) = ingress["spec"]["rules"]
    assert rule["host"] == "console.example.com"
    assert rule["http"]["paths"] == [{"path": "/", "pathType": "Prefix", "backend": {
        "service": {"name": service["metadata"]["name"], "port": {"name": "https"}}}}]
    assert "needs console.enabled" in render(*GIVEN, *INGRESS, "--set=console.enabled=false").stderr


def rendered_with_old_values(folder):
    """As `helm upgrade --reuse-values` does: the new templates see none of the new defaults."""
    chart = shutil.copytree(CHART, folder / "firn")
    shutil.copy(pathlib.Path(__file__).with_name("values-0.1.0.yaml"), chart / "values.yaml")
    return lambda *flags: documents_of(subprocess.run(
        [tool("helm"), "template", "store", chart, "--kube-version", "1.31.0", *GIVEN, *flags],
        capture_output=True, text=True, check=True).stdout)


@needs_tools
def test_the_console_is_off_when_disabled_and_with_reused_values(tmp_path):
    reused = rendered_with_old_values(tmp_path)
    for documents in (rendered("--set=console.enabled=false"), reused()):
        assert environment(documents)[VARIABLE] == "", "overrides the image's value"
        assert console_objects(documents) == {}
        assert open_ports(documents) == ["s3"]
        assert 9001 not in [each["containerPort"] for each in container(documents)["ports"]]
    enabled = reused("--set=console.enabled=true", *INGRESS)
    assert [fault for each in enabled for fault in document_faults(each)] == []
    assert console_objects(enabled)["Service"]["spec"]["ports"][0]["port"] == 9001
