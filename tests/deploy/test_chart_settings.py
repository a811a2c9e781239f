"""Settings that the chart derives: those of standalone mode, generated secrets, URLs and the network policy."""

import base64
import os
import subprocess

import pytest

from deploy.schema import document_faults
from deploy.test_kubernetes import (
    GIVEN,
    TLS,
    container,
    documents_of,
    environment,
    is_drain,
    is_preparation,
    only,
    render,
    rendered,
)
from harness.server import find_binary

pytestmark = pytest.mark.engines

STANDALONE = "--set=mode=standalone"
OPENSHIFT = "--api-versions=security.openshift.io/v1"
HOSTS = "--set=ingress.enabled=true,ingress.hosts={*.s3.example.com,s3.example.com}"


@pytest.mark.parametrize("drives, setting", [(1, {"FIRN_DATA": "/data1"}), (6, {"FIRN_DRIVES": "/data{1...6}"})])
def test_standalone_mode_is_one_pod_without_cluster_settings(drives, setting):
    documents = rendered(STANDALONE, f"--set=drivesPerNode={drives}", *TLS)
    assert [fault for document in documents for fault in document_faults(document)] == []
    stateful, given = only(documents, "StatefulSet")["spec"], environment(documents)
    assert (stateful["replicas"], len(stateful["volumeClaimTemplates"])) == (1, drives)
    assert {name: given[name] for name in given.keys() & {"FIRN_DATA", "FIRN_DRIVES"}} == setting
    assert given.keys().isdisjoint({"FIRN_NODES", "FIRN_CLUSTER_KEY", "FIRN_PEER_TLS_CA"})
    assert [port["name"] for port in container(documents)["ports"]] == ["s3", "console"]
    assert "PodDisruptionBudget" not in {document["kind"] for document in documents}


def test_a_forced_rollout_neither_waits_nor_holds():
    documents = rendered("--set=rollout.force=true")
    assert "FIRN_STOP_WAIT" not in environment(documents)
    assert container(documents)["readinessProbe"]["httpGet"]["path"] == "/firn/health/ready"
    assert only(documents, "StatefulSet")["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] == 60
    assert "--force" in only(documents, "Job", is_drain)["spec"]["template"]["spec"]["containers"][0]["args"]


def test_the_hook_needs_no_object_of_the_release_and_is_omitted_where_no_cluster_runs():
    pod = only(rendered(*TLS), "Job", is_drain)["spec"]["template"]["spec"]
    secrets = [each["valueFrom"]["secretKeyRef"] for each in pod["containers"][0]["env"] if "valueFrom" in each]
    assert all(each["optional"] for each in [*secrets, pod["volumes"][0]["secret"]])
    assert "serviceAccountName" not in pod
    for flag in (STANDALONE, "--set=maintenance=true"):
        assert not any(map(is_preparation, rendered(flag)))


def test_the_budget_of_the_founding_release_covers_the_pods_of_a_pool():
    pool = documents_of(render(*GIVEN, "--set=joins.releases={store},joins.nodes={http://a:9000}", name="big").stdout)
    assert "PodDisruptionBudget" not in {document["kind"] for document in pool}
    selector = only(rendered(), "PodDisruptionBudget")["spec"]["selector"]["matchLabels"]
    assert selector.items() <= only(pool, "StatefulSet")["spec"]["template"]["metadata"]["labels"].items()


def test_only_missing_secrets_are_generated_and_the_pods_do_not_depend_on_them():
    first, second = (documents_of(render("--set=rootUser=admin,generateSecretsOffline=true").stdout) for _ in range(2))
    one, other = (only(documents, "Secret") for documents in (first, second))
    assert base64.b64decode(one["data"]["rootUser"]) == b"admin"
    for key in ("rootPassword", "clusterKey"):
        assert one["data"][key] != other["data"][key] and len(base64.b64decode(one["data"][key])) == 40
    assert one["metadata"]["annotations"] == {"helm.sh/resource-policy": "keep"}
    assert only(first, "StatefulSet") == only(second, "StatefulSet")
    assert "annotations" not in only(rendered(), "Secret")["metadata"], "given secrets are deleted with the release"


@pytest.mark.parametrize("flags, missing", [
    ([], "rootUser"), (["--set=rootUser=admin,rootPassword=long-enough"], "clusterKey"),
    ([*GIVEN, "--set=users[0].accessKey=spark"], "the secretKey of spark")])
def test_no_secret_is_generated_where_the_next_rendering_would_replace_it(flags, missing):
    done = render(*flags)
    assert done.returncode != 0 and f"{missing}: this rendering cannot read the cluster" in done.stderr


@pytest.mark.parametrize("flags, user", [
    ([], 10001), ([OPENSHIFT], None), (["--set=openShift=true"], None), ([OPENSHIFT, "--set=openShift=false"], 10001),
    ([OPENSHIFT, "--set=securityContext.runAsUser=1000680000"], 1000680000)])
def test_openshift_assigns_the_ids(flags, user):
    documents = rendered("--set=buckets[0].name=lake", *flags)
    assert [fault for document in documents for fault in document_faults(document)] == []
    for kind in ("StatefulSet", "Job"):
        context = only(documents, kind)["spec"]["template"]["spec"]["securityContext"]
        assert context.get("runAsUser") == user
        assert ("runAsGroup" in context) == ("fsGroup" in context) == bool(user)
        assert (context["runAsNonRoot"], context["fsGroupChangePolicy"]) == (True, "OnRootMismatch")


def test_backups_can_use_the_role_of_the_service_account():
    role = "arn:aws:iam::111122223333:role/firn"
    flags = [f"--set=backup.target=s3://backups/firn,backup.roleArn={role}",
             rf"--set=serviceAccount.annotations.eks\.amazonaws\.com/role-arn={role}"]
    documents = rendered(*flags)
    assert only(documents, "ServiceAccount")["metadata"]["annotations"] == {"eks.amazonaws.com/role-arn": role}
    given = environment(documents)
    assert given["FIRN_BACKUP_ROLE_ARN"] == role and "FIRN_BACKUP_ACCESS_KEY" not in given
    assert "either roleArn or the keys" in render(*GIVEN, *flags, "--set=backup.accessKey=key").stderr


def test_a_changed_secret_restarts_the_pods():
    before, after = (only(rendered(f"--set=rootPassword={password}"), "StatefulSet")["spec"]["template"]
                     for password in ("first-password", "second-password"))
    assert before != after


@pytest.mark.parametrize("values, url", [
    ("ingress.path=/", "http://s3.example.com"),
    ("ingress.tls[0].hosts={s3.example.com}", "https://s3.example.com"),
    ("ingress.tls[0].hosts={*.example.com}", "https://s3.example.com"),
    ("ingress.tls[0].secretName=default", "https://s3.example.com"),
    ("ingress.tls[0].hosts={other.example.com}", "http://s3.example.com"),
    ("environment.FIRN_SERVER_URL=https://cdn.example.com", "https://cdn.example.com"),
    ("environment.MINIO_SERVER_URL=https://cdn.example.com", None),
    ("ingress.path=/s3", None),
    ("ingress.enabled=false", None)])
def test_the_server_url_follows_the_ingress(values, url):
    variables = container(rendered(HOSTS, f"--set={values}"))["env"]
    assert [each["value"] for each in variables if each["name"] == "FIRN_SERVER_URL"] == ([url] if url else [])


def test_firnd_accepts_both_urls():
    given = environment(rendered(HOSTS, "--set=consoleIngress.enabled=true,consoleIngress.hosts={console.example.com}",
                                 "--set=consoleIngress.tls[0].hosts={console.example.com}"))
    assert given["FIRN_CONSOLE_URL"] == "https://console.example.com"
    # The node id is checked after the other settings.
    rejected = subprocess.run([find_binary(), "--node-id", "5"], capture_output=True, text=True,
                              env={"PATH": os.environ["PATH"]} | given)
    assert "between 1 and 4" in rejected.stderr


def test_the_network_policy_admits_further_clients():
    rules = only(rendered("--set=networkPolicy.allowExternal=false,networkPolicy.extraIngress[0].ports[0].port=s3"),
                 "NetworkPolicy")["spec"]["ingress"]
    assert "from" in rules[0] and rules[-1] == {"ports": [{"port": "s3"}]}


@pytest.mark.parametrize("values, count", [("mode=distributed", 2), ("mode=standalone,drivesPerNode=8,erasure=5+3", 4)])
def test_metadata_volumes_have_their_own_class_and_setting(values, count):
    documents = rendered("--set", f"{values},persistence.storageClass=disk",
                         "--set", "metadataVolumes.enabled=true,metadataVolumes.storageClass=flash")
    assert [fault for document in documents for fault in document_faults(document)] == []
    claims = {claim["metadata"]["name"]: (claim["spec"]["storageClassName"],
                                          claim["spec"]["resources"]["requests"]["storage"])
              for claim in only(documents, "StatefulSet")["spec"]["volumeClaimTemplates"]}
    names = [f"meta{number}" for number in range(1, count + 1)]
    assert [name for name, claim in claims.items() if claim == ("flash", "100Gi")] == names
    assert claims["data1"][0] == "disk"
    assert {mount["mountPath"] for mount in container(documents)["volumeMounts"]} >= {f"/{name}" for name in claims}
    assert environment(documents)["FIRN_METADATA_DRIVES"] == f"/meta{{1...{count}}}"
