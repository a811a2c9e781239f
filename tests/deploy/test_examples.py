"""deploy/examples without a container engine. tests/engines/test_example_stack.py runs its engines."""

import os
import re
import subprocess

import pytest
import yaml

from deploy.schema import document_faults
from deploy.test_kubernetes import documents_of, only
from engines import downloads, jars, spark_sql, trino_server
from harness import example_stack
from harness.catalog import Rest
from harness.conda import find_program
from harness.example_stack import FOLDER, SPARK_FILE, TRINO_FILE, parse_properties, read_settings
from harness.identities import Identity, error_code
from harness.server import ACCESS_KEY, REPOSITORY, SECRET_KEY

SERVICES = yaml.safe_load((FOLDER / "compose.yaml").read_text())["services"]
OBJECTS = documents_of((FOLDER / "kubernetes.yaml").read_text())
PODS = {each["metadata"]["name"]: each["spec"]["template"]["spec"] for each in OBJECTS if "template" in each["spec"]}


def test_the_images_have_the_versions_that_the_engine_tests_run():
    (spark,) = re.findall(r"^pyspark==(\S+)$", downloads.REQUIREMENTS.read_text(), re.MULTILINE)
    firn = yaml.safe_load((REPOSITORY / "deploy/helm/firn/Chart.yaml").read_text())["appVersion"]
    images = {"firn": f"firn:{firn}", "trino": f"trinodb/trino:{trino_server.VERSION}",
              "spark": f"apache/spark:{spark}-scala2.12-java17-ubuntu"}
    assert {name: service["image"] for name, service in SERVICES.items()} == images
    assert {name: pod["containers"][0]["image"] for name, pod in PODS.items()} == images
    assert spark_sql.JARS == [coordinate for coordinate in jars.SPARK if coordinate.startswith("org.apache.iceberg:")]


def test_the_manual_shows_the_same_settings():
    page = (REPOSITORY / "docs/tables/engines.md").read_text()
    for engine, file in (("Spark", SPARK_FILE), ("Trino", TRINO_FILE)):
        section = page.split(f"\n## {engine}\n")[1].split("\n## ")[0]
        (block,) = re.findall(r"```properties\n(.*?)```", section, re.DOTALL)
        settings = read_settings(file, "http://127.0.0.1:9000")
        assert parse_properties(block) == {name: value for name, value in settings.items() if name != "spark.jars.ivy"}


def test_compose_and_kubernetes_configure_the_same_stack():
    assert [fault for each in OBJECTS for fault in document_faults(each)] == []
    (firnd,) = PODS["firn"]["containers"]
    assert {each["name"]: each["value"] for each in firnd["env"]} == {
        name: value for name, value in SERVICES["firn"]["environment"].items() if not name.startswith("FIRN_ROOT_")}
    assert {port["port"] for port in only(OBJECTS, "Service")["spec"]["ports"]} == {9000, 9001}
    generated = yaml.safe_load((FOLDER / "kustomization.yaml").read_text())["configMapGenerator"]
    for name, files in ((each["name"], each["files"]) for each in generated):
        assert {FOLDER / file for file in files} == set((FOLDER / name).iterdir())
        assert PODS[name]["volumes"][0]["configMap"] == {"name": name}
        (mount,) = PODS[name]["containers"][0]["volumeMounts"]
        assert SERVICES[name]["volumes"] == [f"./{name}:{mount['mountPath']}:ro"]


def test_no_credential_is_stored_and_no_port_is_public():
    assert all(SERVICES["firn"]["environment"][name].startswith(f"${{{name}:?")
               for name in ("FIRN_ROOT_USER", "FIRN_ROOT_PASSWORD"))
    assert [each for each in OBJECTS if each["kind"] == "Secret"] == []
    for file in (SPARK_FILE, TRINO_FILE):
        settings = read_settings(file, credential="FROM-THE-ENVIRONMENT")
        assert [value for name, value in settings.items() if re.search(r"credential$|key|secret|token", name)] == [
            "FROM-THE-ENVIRONMENT"]
    assert (FOLDER / ".gitignore").read_text().split() == [".env"]
    assert "**/.env" in (REPOSITORY / "deploy/docker/Dockerfile.dockerignore").read_text().split()
    assert all(port.startswith("127.0.0.1:") for service in SERVICES.values() for port in service.get("ports", []))


def test_the_readme_creates_a_key_for_tables_only(make_server):
    server = make_server(environment={"FIRN_DEFAULT_BUCKETS": SERVICES["firn"]["environment"]["FIRN_DEFAULT_BUCKETS"]})
    engines = Identity(server.start(), *example_stack.create_engine_key(server).split(":"))
    Rest(server, "lake", engines).create_namespace("shop")
    assert error_code(engines.s3.put_object, Bucket="lake", Key="object", Body=b"") == "AccessDenied"


@pytest.mark.engines
def test_kustomize_links_the_generated_settings():
    kubectl = find_program("kubectl", ["kubernetes-client"])
    if kubectl is None:
        pytest.skip("no kubectl, and no micromamba to install it")
    built = documents_of(subprocess.run([kubectl, "kustomize", FOLDER], capture_output=True, text=True,
                                        check=True).stdout)
    assert [fault for each in built for fault in document_faults(each)] == []
    settings = {each["metadata"]["name"]: each["data"] for each in built if each["kind"] == "ConfigMap"}
    for name, file in (("spark", SPARK_FILE), ("trino", TRINO_FILE)):
        (deployment,) = [each for each in built if each["metadata"]["name"] == name]
        (volume,) = deployment["spec"]["template"]["spec"]["volumes"]
        assert settings[volume["configMap"]["name"]][file.name] == file.read_text()


@pytest.mark.engines
@pytest.mark.parametrize("file", ["examples/compose.yaml", "docker/compose.yaml"])
def test_compose_accepts_the_file_only_with_credentials(file):
    compose = find_program("docker-compose", ["docker-compose"])
    if compose is None:
        pytest.skip("docker compose: not installed, and no micromamba to install it")

    def check(**variables):
        return subprocess.run([compose, "--env-file", os.devnull, "-f", REPOSITORY / "deploy" / file, "config", "-q"],
                              capture_output=True, text=True, env={"PATH": os.environ["PATH"]} | variables)

    done = check(FIRN_ROOT_USER=ACCESS_KEY, FIRN_ROOT_PASSWORD=SECRET_KEY, FIRN_CLUSTER_KEY="0123456789abcdef")
    assert done.returncode == 0, done.stderr
    assert "is missing a value" in check().stderr
