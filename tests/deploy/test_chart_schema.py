"""The chart rejects typos and impossible sizes, and still accepts the values of released charts."""

import json
import pathlib
import re
import shutil
import subprocess

import pytest
import yaml

from deploy.schema import document_faults
from deploy.test_chart_values import render_values
from deploy.test_kubernetes import CHART, GIVEN, documents_of, environment, only, render, rendered
from deploy.tools import tool

pytestmark = pytest.mark.engines

RELEASED = sorted(pathlib.Path(__file__).parent.glob("values-*.yaml"))
BACKUP = "bucketBackups[0].bucket=lake,bucketBackups[0].url=https://backup.example.com"


@pytest.mark.parametrize("values, message", [
    ("replica=6", "'replica' not allowed"),
    ("persistence.sise=1Ti", "'sise' not allowed"),
    ("metrics.serviceMonitor.enable=true", "'enable' not allowed"),
    ("resources.limits.memroy=1Gi", "memroy"),
    ("users[0].accessKey=spark,users[0].secretkey=long-enough", "'secretkey' not allowed"),
    ("mode=single", "/mode"),
    ("drivesPerNode=0", "/drivesPerNode"),
    ("erasure=4+5", "/erasure"),
    ("service.port=90000", "/service/port"),
    ("persistence.size=1TB", "/persistence/size"),
    ("persistence.size=500m", "/persistence/size"),
    ("buckets[0].name=Lake", "/buckets/0/name"),
    ("buckets[0].name=lake,buckets[0].purge=true", "/buckets/0/purge"),
    ("policies[0].name=empty", "/policies/0"),
    ("persistence.size=500", "500 is too small"),
    ("mode=standalone,persistence.size=0.1Gi", "Use at least 256Mi"),
    ("replicas=1", "set mode=standalone"),
    ("replicas=2", "4+2 needs at least 3 nodes"),
    ("erasure=8+2", "8+2 needs at least 5 nodes"),
    ("mode=standalone,replicas=4", "standalone mode has one node"),
    ("mode=standalone,drivesPerNode=3", "set erasure=1+2"),
    ("mode=standalone,drivesPerNode=4,erasure=4+2", "needs 6 drives"),
    ("mode=standalone,metadataVolumes.enabled=true", "needs several data volumes"),
    ("mode=standalone,erasure=8+4", "a single volume holds 6"),
    ("rootPassword=short", "rootPassword: use at least 8"),
    ("rootPassword=correct horse battery", "printable ASCII characters without spaces"),
    ("rootUser=team/admin", "rootUser: it must not contain"),
    ("joins.releases={firn},joins.nodes={http://firn-0:9000}", "a pool needs the secrets"),
    ("buckets[0].name=firn", "the name firn is reserved"),
    ("buckets[0].name=lake,buckets[1].name=lake", "lake is listed twice"),
    ("bucketBackups[0].bucket=lake,bucketBackups[0].existingSecret=s", "/bucketBackups/0"),
    (BACKUP, "lake needs either existingSecret or roleArn"),
    (f"{BACKUP},bucketBackups[0].existingSecret=s,bucketBackups[0].roleArn=r", "either existingSecret or roleArn"),
    (f"{BACKUP},bucketBackups[0].roleArn=r,bucketBackups[0].replace=true", "'replace' not allowed"),
    (f"{BACKUP},bucketBackups[0].roleArn=r,bucketBackups[0].keep=30", "/bucketBackups/0/keep"),
    (f"{BACKUP},{BACKUP.replace('[0]', '[1]')}", "bucketBackups: lake is listed twice"),
    ("users[0].accessKey=spark,users[0].secretKey=long-enough,users[0].existingSecret=s", "has both")])
def test_a_mistake_is_rejected_with_its_cause(values, message):
    done = render(f"--set={values},generateSecretsOffline=true")
    assert done.returncode != 0
    assert message in done.stderr


@pytest.mark.parametrize("flags", [
    "--set=replicas=3", "--set=replicas=2,erasure=2+2", "--set=replicas=2,environment.FIRN_PARITY=EC:2",
    "--set-string=replicas=6,drivesPerNode=2,service.port=80,backup.keep=3", "--set=persistence.size=1.5T",
    "--set=persistence.size=1e12", "--set=resources=null,affinity=null,service.annotations=null",
    "--set=global.imageRegistry=x,enabled=true,x-anchor=1", "--set=mode=standalone,replicas=1,drivesPerNode=4",
    "--set=replicas=1,joins.releases={firn},joins.nodes={http://firn-0:9000}"])
def test_unusual_but_valid_values_are_accepted(flags):
    assert [fault for document in rendered(flags) for fault in document_faults(document)] == []


@pytest.mark.parametrize("values", RELEASED, ids=lambda path: path.stem)
def test_the_values_of_a_released_chart_give_the_same_cluster(values, tmp_path):
    """As a values file, and as the defaults that `helm upgrade --reuse-values` puts in the place of the new ones."""
    chart = shutil.copytree(CHART, tmp_path / "firn")
    shutil.copy(values, chart / "values.yaml")
    reused = documents_of(subprocess.run(
        [tool("helm"), "template", "store", chart, "--namespace=storage", "--kube-version=1.31.0", *GIVEN],
        capture_output=True, text=True, check=True).stdout)
    for documents in (reused, rendered(f"--values={values}"), rendered()):
        stateful = only(documents, "StatefulSet")["spec"]
        claims = {each["metadata"]["name"]: each["spec"]["resources"]["requests"]["storage"]
                  for each in stateful["volumeClaimTemplates"]}
        assert (stateful["replicas"], claims) == (4, {f"data{number}": "1Ti" for number in range(1, 5)})
        assert environment(documents)["FIRN_NODES"] == (
            "http://store-firn-{0...3}.store-firn-nodes.storage.svc.cluster.local:9000")
    is_restricted = yaml.safe_load(values.read_text())["networkPolicy"].get("restrictEgress", True)
    assert ({} not in only(reused, "NetworkPolicy")["spec"]["egress"]) == is_restricted


def test_reused_values_may_be_null(tmp_path):
    """A null removes the default at the installation. With --reuse-values it then reaches the schema."""
    chart = shutil.copytree(CHART, tmp_path / "firn")
    defaults = yaml.safe_load(RELEASED[-1].read_text())
    del defaults["tolerations"], defaults["erasure"], defaults["resources"], defaults["service"]["annotations"]
    (chart / "values.yaml").write_text(json.dumps(defaults))
    done = subprocess.run([tool("helm"), "template", "store", chart, "--kube-version=1.31.0", *GIVEN,
                           "--set=tolerations=null,erasure=null,resources=null,service.annotations=null"],
                          capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def test_the_schema_and_the_defaults_have_the_same_names():
    names = set(json.loads((CHART / "values.schema.json").read_text())["properties"])
    assert names - {"global", "enabled"} == set(yaml.safe_load((CHART / "values.yaml").read_text()))


def test_the_examples_of_the_readme_render(tmp_path):
    blocks = re.findall(r"```yaml\n(.*?)```", (CHART / "README.md").read_text(), re.DOTALL)
    assert len(blocks) >= 3
    for block in blocks:
        done = render_values(tmp_path, block)
        assert done.returncode == 0, done.stderr
        assert [fault for document in documents_of(done.stdout) for fault in document_faults(document)] == []
