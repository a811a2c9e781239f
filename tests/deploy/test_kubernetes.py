"""The manifests and the chart: they are well-formed, mean what firnd understands, and pass what judges manifests."""

import copy
import os
import re
import subprocess

import pytest
import yaml

from deploy.schema import document_faults
from deploy.tools import tool
from harness.server import REPOSITORY, find_binary

MANIFESTS = REPOSITORY / "deploy" / "kubernetes"
CHART = REPOSITORY / "deploy" / "helm" / "firn"
SECRETS = {"rootUser": "firn-test-root", "rootPassword": "firn-test-root-secret", "clusterKey": "0123456789abcdef"}
GIVEN = [f"--set={key}={value}" for key, value in SECRETS.items()]
TLS = ["--set=tls.enabled=true", "--set=tls.certSecret=firn-tls"]
ALL_ON = [*TLS, "--set=ingress.enabled=true", "--set=ingress.hosts[0]=s3.example.com", "--set=replicas=6",
          "--set=drivesPerNode=1", "--set=metrics.public=true", "--set=networkPolicy.allowExternal=false",
          "--set=environment.FIRN_BODY_CACHE=1GiB", "--set=persistence.storageClass=local", "--set=erasure=8+4"]


def render(*flags, name="store"):
    return subprocess.run([tool("helm"), "template", name, str(CHART), "--namespace", "storage", "--kube-version", "1.31.0", *flags],
                          capture_output=True, text=True)


def documents_of(text):
    return [document for document in yaml.safe_load_all(text) if document]


def rendered(*flags):
    done = render(*GIVEN, *flags)
    assert done.returncode == 0, done.stderr
    return documents_of(done.stdout)


def manifest():
    return documents_of((MANIFESTS / "firn.yaml").read_text())


VARIANTS = {"manifest": manifest, "chart": rendered, "chart with everything": lambda: rendered(*ALL_ON),
            "chart without volumes": lambda: rendered("--set=persistence.enabled=false")}


# Programs in Go take minutes to build where they are not yet: with the engines.
needs_tools = pytest.mark.engines


@pytest.fixture(params=[name if name == "manifest" else pytest.param(name, marks=needs_tools) for name in VARIANTS])
def documents(request):
    return VARIANTS[request.param]()


def hooks_of(document):
    return document["metadata"].get("annotations", {}).get("helm.sh/hook", "").split(",")


def is_preparation(document):
    return "pre-upgrade" in hooks_of(document)


def is_drain(document):
    return document["metadata"]["name"].endswith("-prepare")


def is_for_rollback(document):
    return any(hook.endswith("-rollback") for hook in hooks_of(document))


def is_initialisation(document):
    return "-firn-init" in document["metadata"]["name"]


def is_ordinary(document):
    is_node_list = document["kind"] == "ConfigMap" and document["metadata"]["name"].endswith("-nodes")
    return not (is_preparation(document) or is_for_rollback(document) or is_initialisation(document) or is_node_list)


def only(documents, kind, fits=is_ordinary):
    (found,) = [document for document in documents if document["kind"] == kind and fits(document)]
    return found


def container(documents):
    (found,) = only(documents, "StatefulSet")["spec"]["template"]["spec"]["containers"]
    return found


def value_of(entry, documents=()):
    if "value" in entry:
        return entry["value"]
    source = entry["valueFrom"]
    if "configMapKeyRef" in source:
        reference = source["configMapKeyRef"]
        return only(documents, "ConfigMap", lambda each: each["metadata"]["name"] == reference["name"])["data"][reference["key"]]
    if source.get("secretKeyRef", {}).get("optional"):
        return ""
    return SECRETS[source["secretKeyRef"]["key"]] if "secretKeyRef" in source else ""  # A label that no pod has yet.


def environment(documents):
    """As the container gets it, secrets filled in."""
    return {each["name"]: value_of(each, documents) for each in container(documents)["env"]}


def test_the_objects_are_what_kubernetes_takes(documents):
    assert [fault for document in documents for fault in document_faults(document)] == []


def test_what_is_wrong_would_be_seen():
    for break_it in (lambda pod: pod["containers"][0].update(imagePullPolcy="Always"),
                     lambda pod: pod["containers"][0]["ports"][0].pop("containerPort"),
                     lambda pod: pod.update(terminationGracePeriodSeconds="60")):
        broken = copy.deepcopy(only(manifest(), "StatefulSet"))
        break_it(broken["spec"]["template"]["spec"])
        assert document_faults(broken)


def test_local_volumes_fit_the_claims():
    storage_class, volume = documents_of((MANIFESTS / "local-volumes.yaml").read_text())
    assert document_faults(storage_class) + document_faults(volume) == []
    assert volume["spec"]["storageClassName"] == storage_class["metadata"]["name"]
    for claim in only(manifest(), "StatefulSet")["spec"]["volumeClaimTemplates"]:
        assert claim["spec"]["accessModes"] == volume["spec"]["accessModes"]
        assert claim["spec"]["resources"]["requests"]["storage"] == volume["spec"]["capacity"]["storage"]


def maintained_chart():
    stopped = rendered("--set=maintenance=true")
    assert only(stopped, "StatefulSet")["spec"]["replicas"] == 0
    return rendered(), [document for document in stopped if document["kind"] == "Pod"]


@pytest.mark.parametrize("made", [lambda: (manifest(), documents_of((MANIFESTS / "maintenance-pod.yaml").read_text())),
                                  pytest.param(maintained_chart, marks=needs_tools)], ids=["manifest", "chart"])
def test_a_pod_for_maintenance_has_what_its_node_has_and_is_none(made):
    documents, pods = made()
    stateful = only(documents, "StatefulSet")
    node, firnd = stateful["spec"]["template"]["spec"], container(documents)
    assert len(pods) in (1, stateful["spec"]["replicas"])
    for number, pod in enumerate(pods):
        name, spec, (asleep,) = f"{stateful['metadata']['name']}-{number}", pod["spec"], pod["spec"]["containers"]
        assert document_faults(pod) == []
        assert (pod["metadata"]["name"], spec["hostname"]) == (f"{name}-maintenance", name)
        assert not stateful["spec"]["selector"]["matchLabels"].items() <= pod["metadata"]["labels"].items()
        (first,) = spec["initContainers"]  # Waits for the end of firnd, whose locks are on the drives.
        assert [first[key] for key in ("image", "securityContext", "volumeMounts")] == [
            asleep[key] for key in ("image", "securityContext", "volumeMounts")]
        assert asleep["command"] == ["sleep", "infinity"]
        assert spec["securityContext"] == node["securityContext"]
        assert asleep["securityContext"] == firnd["securityContext"]
        assert asleep["image"] == firnd["image"]
        assert [each for each in asleep["env"] if each not in firnd["env"]] == []
        assert {"FIRN_NODES", "FIRN_DRIVES", "FIRN_CLUSTER_KEY"} <= {each["name"] for each in asleep["env"]}
        claims = {each["name"]: each["persistentVolumeClaim"]["claimName"]
                  for each in spec["volumes"] if "emptyDir" not in each}
        assert claims == {each["metadata"]["name"]: f"{each['metadata']['name']}-{name}"
                          for each in stateful["spec"]["volumeClaimTemplates"]}
        assert [each for each in firnd["volumeMounts"] if each not in asleep["volumeMounts"]] == []


@needs_tools
def test_a_second_release_is_a_pool_of_the_first_ones_cluster(tmp_path):
    page = (REPOSITORY / "docs" / "operations" / "deploying.md").read_text()
    (values,) = [block for block in re.findall(r"```yaml\n(.*?)```", page, re.DOTALL) if "joins:" in block]
    (tmp_path / "big.yaml").write_text(values)
    done = render(f"--values={tmp_path / 'big.yaml'}", name="big")
    assert done.returncode == 0, done.stderr
    documents = documents_of(done.stdout)
    assert [fault for document in documents for fault in document_faults(document)] == []
    refused = subprocess.run([find_binary(), "--node-id", "9"], capture_output=True, text=True,
                             env={"PATH": os.environ["PATH"]} | environment(documents))
    assert (refused.returncode, "between 1 and 8" in refused.stderr) == (2, True)
    policy = only(documents, "NetworkPolicy", lambda each: each["metadata"]["name"] == "big-firn-pools")["spec"]
    (among,) = policy["podSelector"]["matchExpressions"]
    assert among == {"key": "app.kubernetes.io/instance", "operator": "In", "values": ["firn", "big"]}
    assert policy["ingress"] == [{"from": [{"podSelector": policy["podSelector"]}]}]
    assert policy["egress"] == [{"to": [{"podSelector": policy["podSelector"]}]}]
    apart = only(documents, "StatefulSet")["spec"]["template"]["spec"]["affinity"]["podAntiAffinity"]
    assert apart["requiredDuringSchedulingIgnoredDuringExecution"][0]["labelSelector"] == policy["podSelector"]
    assert "needed together" in render(*GIVEN, "--set=joins.releases={firn}").stderr


def test_firnd_knows_every_variable_and_forms_a_cluster_of_so_many_nodes(documents):
    given = environment(documents)
    known = subprocess.run([find_binary(), "--help"], capture_output=True, text=True, check=True).stdout
    assert [name for name in given if name not in known] == []
    replicas = only(documents, "StatefulSet")["spec"]["replicas"]
    # It reads everything, and counts the nodes, before it finds that it can't be the last but one of them.
    refused = subprocess.run([find_binary(), "--node-id", str(replicas + 1)], capture_output=True, text=True,
                             env={"PATH": os.environ["PATH"]} | given)
    assert refused.returncode == 2
    assert f"between 1 and {replicas}" in refused.stderr


def test_each_drive_is_a_volume(documents):
    drives = environment(documents)["FIRN_DRIVES"]
    span = re.fullmatch(r"(/data)(?:\{1\.\.\.(\d+)\}|1)", drives)
    paths = [f"/data{i}" for i in range(1, int(span[2] or 1) + 1)]
    mounts = {mount["mountPath"]: mount["name"] for mount in container(documents)["volumeMounts"]
              if mount["mountPath"].startswith("/data")}
    assert sorted(mounts) == sorted(paths)
    stateful = only(documents, "StatefulSet")["spec"]
    volumes = {each["metadata"]["name"] for each in stateful.get("volumeClaimTemplates", [])}
    volumes |= {each["name"] for each in stateful["template"]["spec"].get("volumes", [])}
    assert set(mounts.values()) <= volumes


def test_nodes_find_each_other_by_the_headless_service(documents):
    stateful = only(documents, "StatefulSet")
    name, service = stateful["metadata"]["name"], stateful["spec"]["serviceName"]
    assert re.match(rf"https?://{name}-{{0\.\.\.\d+}}\.{service}[.:]", environment(documents)["FIRN_NODES"])
    headless = only(documents, "Service", lambda each: each["spec"].get("clusterIP") == "None")
    assert headless["metadata"]["name"] == service
    assert headless["spec"]["publishNotReadyAddresses"] is True
    assert stateful["spec"]["podManagementPolicy"] == "Parallel"
    assert {each["port"] for each in headless["spec"]["ports"]} == {9000, 9100, 9200}
    labels = stateful["spec"]["template"]["metadata"]["labels"]
    selectors = [each["spec"]["selector"] for each in documents if each["kind"] == "Service"]
    selectors += [only(documents, "PodDisruptionBudget")["spec"]["selector"]["matchLabels"],
                  stateful["spec"]["selector"]["matchLabels"]]
    assert all(selector.items() <= labels.items() for selector in selectors)


def test_the_container_may_do_little(documents):
    pod = only(documents, "StatefulSet")["spec"]["template"]["spec"]
    context, inner = pod["securityContext"], container(documents)["securityContext"]
    assert context["runAsNonRoot"] is True and context["runAsUser"] > 10_000
    assert context["seccompProfile"] == {"type": "RuntimeDefault"}
    assert inner["readOnlyRootFilesystem"] is True and inner["allowPrivilegeEscalation"] is False
    assert inner["capabilities"] == {"drop": ["ALL"]}
    assert pod["automountServiceAccountToken"] is False
    assert {"cpu", "memory"} <= container(documents)["resources"]["requests"].keys()


def test_there_is_time_to_stop(documents):
    pod = only(documents, "StatefulSet")["spec"]["template"]["spec"]
    pause = int(container(documents)["lifecycle"]["preStop"]["exec"]["command"][1])
    grace = int(environment(documents)["FIRN_STOP_GRACE"])
    wait = int(environment(documents)["FIRN_STOP_WAIT"])
    assert pod["terminationGracePeriodSeconds"] >= pause + wait + grace + 30
    probes = container(documents)
    assert probes["livenessProbe"]["httpGet"]["path"] == "/firn/health/live"
    assert probes["readinessProbe"]["httpGet"]["path"] == "/firn/health/ready?settled=true"


@needs_tools
def test_the_chart_uses_an_existing_secret():
    given = documents_of(render("--set=existingSecret=elsewhere").stdout)
    assert [each for each in given if each["kind"] == "Secret"] == []
    names = {each["valueFrom"]["secretKeyRef"]["name"] for each in container(given)["env"]
             if "secretKeyRef" in each.get("valueFrom", {})}
    assert names == {"elsewhere"}


@needs_tools
def test_tls_of_the_chart_is_for_clients_and_nodes():
    documents = rendered(*TLS)
    given = environment(documents)
    assert given["FIRN_NODES"].startswith("https://")
    assert {given[name] for name in ("FIRN_TLS_CERT", "FIRN_TLS_KEY", "FIRN_PEER_TLS_CA")} == {
        "/etc/firn/tls/tls.crt", "/etc/firn/tls/tls.key", "/etc/firn/tls/ca.crt"}
    assert container(documents)["readinessProbe"]["httpGet"]["scheme"] == "HTTPS"


@needs_tools
def test_the_chart_can_name_the_profile_that_allows_io_uring():
    pod = only(rendered("--set=seccompProfile.type=Localhost"), "StatefulSet")["spec"]["template"]["spec"]
    assert pod["securityContext"]["seccompProfile"] == {"type": "Localhost", "localhostProfile": "firn.json"}


@needs_tools
def test_the_chart_can_do_without_a_seccomp_profile():
    pod = only(rendered("--set=seccompProfile.type=Unconfined"), "StatefulSet")["spec"]["template"]["spec"]
    assert pod["securityContext"]["seccompProfile"] == {"type": "Unconfined"}


@needs_tools
def test_drives_without_volumes_are_under_no_limit_of_ephemeral_storage():
    for flags, counted in (([], True), (["--set=persistence.enabled=false"], False)):
        resources = container(rendered(*flags))["resources"]
        assert [("ephemeral-storage" in resources[kind]) for kind in ("requests", "limits")] == [counted, counted]
        assert "memory" in resources["limits"]


MONITOR = ["--set=metrics.serviceMonitor.enabled=true", "--set=metrics.public=true"]


@needs_tools
def test_prometheus_asks_each_pod_once():
    documents = rendered(*MONITOR)
    wanted = only(documents, "ServiceMonitor")["spec"]["selector"]["matchLabels"]
    service = only(documents, "Service", lambda each: wanted.items() <= each["metadata"]["labels"].items())
    (endpoint,) = only(documents, "ServiceMonitor")["spec"]["endpoints"]
    assert endpoint["port"] in {port["name"] for port in service["spec"]["ports"]}
    assert "tlsConfig" not in endpoint
    assert "needs metrics.token or metrics.public=true" in render(*GIVEN, MONITOR[0]).stderr


@needs_tools
def test_prometheus_trusts_who_signed_the_certificate():
    (endpoint,) = only(rendered(*MONITOR, *TLS), "ServiceMonitor")["spec"]["endpoints"]
    assert endpoint["scheme"] == "https"
    assert endpoint["tlsConfig"] == {"ca": {"secret": {"name": "firn-tls", "key": "ca.crt"}},
                                     "serverName": "store-firn.storage.svc.cluster.local"}


@needs_tools
def test_the_chart_has_nothing_that_helm_calls_an_error():
    done = subprocess.run([tool("helm"), "lint", "--strict", "--kube-version", "1.31.0", str(CHART), *GIVEN], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout


@needs_tools
def test_kube_score_finds_nothing_critical(documents, tmp_path):
    judged = [document for document in documents if document["kind"] != "Secret"]
    judged += documents_of((MANIFESTS / "maintenance-pod.yaml").read_text())
    path = tmp_path / "objects.yaml"
    path.write_text(yaml.safe_dump_all(judged))
    # A limit of CPU would slow a node down while cores are idle; what it may take together is in the requests.
    done = subprocess.run([tool("kube-score"), "score", "--ignore-container-cpu-limit", "--output-format", "ci", str(path)],
                          capture_output=True, text=True)
    assert [line for line in done.stdout.splitlines() if line.startswith("[CRITICAL]")] == []
    assert "[OK]" in done.stdout, done.stderr


def test_the_network_policy_leaves_egress_open(documents):
    assert only(documents, "NetworkPolicy")["spec"]["egress"] == [{}]


@needs_tools
def test_the_network_policy_takes_further_egress_rules():
    before = only(rendered("--set=networkPolicy.restrictEgress=true"), "NetworkPolicy")["spec"]["egress"]
    assert [list(rule) for rule in before] == [["to"], ["ports"]], "the nodes and DNS"
    after = only(rendered("--set=networkPolicy.extraEgress[0].ports[0].port=8181"), "NetworkPolicy")["spec"]["egress"]
    assert after == [*before, {"ports": [{"port": 8181}]}]
