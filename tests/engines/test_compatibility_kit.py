"""Apache Iceberg's REST compatibility kit, with a user who administers one warehouse."""

import pathlib
import subprocess

import pytest

from engines import class_path, jars, jvm
from harness.catalog import catalog_uri
from harness.firn import Firn
from harness.identities import make_user

pytestmark = pytest.mark.engines

VERSION = "1.11.0"
KIT = [f"org.apache.iceberg:iceberg-{module}:{VERSION}:jar:{classifier}" for module, classifier in
       [("open-api", "tests"), ("open-api", "test-fixtures"), ("core", "tests"), ("api", "tests")]]
LIBRARIES = [
    *(f"org.apache.iceberg:iceberg-{module}:{VERSION}" for module in ("core", "aws", "aws-bundle")),
    "org.apache.hadoop:hadoop-client-api:3.4.1",
    "org.apache.hadoop:hadoop-client-runtime:3.4.1",
    "org.assertj:assertj-core:3.27.7",
    "org.junit.jupiter:junit-jupiter:5.14.4",
    "org.junit.platform:junit-platform-launcher:1.14.4",
    "org.slf4j:slf4j-simple:2.0.17",
]
SETTINGS = {"rck.local": "false", "rck.requires-namespace-create": "true", "rck.supports-serverside-retry": "true",
            "rck.supports-names-with-dot": "true", "org.slf4j.simpleLogger.defaultLogLevel": "error"}

# The tests that do not pass, each with the start of the expected message.
# The specification has no route for a namespace without levels. The kit makes these tests optional.
EMPTY_NAMESPACE = "org.opentest4j.TestAbortedException"
TABLES = dict.fromkeys(["createAndDropEmptyNamespace", "listNamespacesWithEmptyNamespace", "listTablesInEmptyNamespace",
                        "namespacePropertiesOnEmptyNamespace"], EMPTY_NAMESPACE) | {
    # It moves the metadata file with java.nio. The specification allows any location, and this one is in S3.
    "testLoadTableWithMissingMetadataFile": "java.nio.file.NoSuchFileException"}
# Java's client does not call its own metrics reporter for a scan that the server plans. No response affects that.
SERVER_PLANNING = {"testCatalogWithCustomMetricsReporter": "org.opentest4j.AssertionFailedError: expected: 1 but"}
VIEWS = {"listViewsInEmptyNamespace": EMPTY_NAMESPACE}


@pytest.mark.parametrize(("part", "planning", "count", "exceptions"), [
    ("tables", "client", 106, TABLES), ("tables", "server", 106, TABLES | SERVER_PLANNING),
    ("views", "client", 51, VIEWS)], ids=["tables", "tables with server planning", "views"])
def test_the_kit_passes(server, bucket, tmp_path, part, planning, count, exceptions):
    user = make_user(server)
    Firn(server).text("grant", "admin", bucket, "--user", user.name)
    Firn(server).text("grant", "write", f"s3://{bucket}/", "--user", user.name)
    settings = SETTINGS | {"uri": catalog_uri(server), "warehouse": bucket, "scan-planning-mode": planning,
                           "credential": f"{user.access_key}:{user.secret_key}",
                           "s3.access-key-id": user.access_key, "s3.secret-access-key": user.secret_key}
    command = [*jvm.command(jvm.java(17), tmp_path, [*jars.fetch(KIT), *class_path.resolve(LIBRARIES)]),
               *(f"-D{name}={value}" for name, value in settings.items()),
               pathlib.Path(__file__).with_name("CompatibilityKit.java"), part]

    done = subprocess.run(command, env=jvm.ENVIRONMENT, cwd=tmp_path, capture_output=True, text=True)

    assert done.returncode == 0, done.stderr[-5000:]
    results = [line.split("\t") for line in done.stdout.splitlines()]
    others = {name: reason for outcome, name, reason in results if outcome != "SUCCESSFUL"}
    assert others.keys() == exceptions.keys(), f"{others}\n{done.stderr[-5000:]}"
    assert all(others[name].startswith(start) for name, start in exceptions.items()), others
    assert len(results) == count
