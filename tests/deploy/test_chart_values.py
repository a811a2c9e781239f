"""Helm parses every number in a values file as a float. The chart must still pass each value as it was written."""

import pytest

from deploy.test_kubernetes import GIVEN, documents_of, render

pytestmark = pytest.mark.engines

VALUES = """
image: {tag: 20261225}
stopGraceSeconds: 1000000
terminationGracePeriodSeconds: 2000000
persistence: {size: 1099511627776}
extraArgs: [--write-memory, 1073741824]
podLabels: {build: 20261225, canary: true}
environment:
  FIRN_SCRUB_PERIOD: 1209600
  FIRN_BODY_CACHE: 0
  FIRN_METRICS_PUBLIC: false
  FIRN_REGION: "007"
  FIRN_DOMAIN: [a.example, b.example]
  FIRN_ZONE:
  RATIO: 0.5
"""


def render_values(tmp_path, text, *flags):
    (tmp_path / "values.yaml").write_text(text)
    return render("--values", str(tmp_path / "values.yaml"), "--set=generateSecretsOffline=true", *flags)


def test_values_are_rendered_as_they_were_written(tmp_path):
    done = render_values(tmp_path, VALUES, *GIVEN)
    assert done.returncode == 0, done.stderr
    (stateful,) = [document["spec"] for document in documents_of(done.stdout) if document["kind"] == "StatefulSet"]
    pod = stateful["template"]
    (container,) = pod["spec"]["containers"]
    variables = {variable["name"]: variable.get("value") for variable in container["env"]}
    expected = {"FIRN_SCRUB_PERIOD": "1209600", "FIRN_BODY_CACHE": "0", "FIRN_METRICS_PUBLIC": "false",
                "FIRN_REGION": "007", "FIRN_DOMAIN": "a.example,b.example", "FIRN_ZONE": "",
                "FIRN_STOP_GRACE": "1000000", "RATIO": "0.5"}
    assert {name: variables[name] for name in expected} == expected
    assert container["args"] == ["--write-memory", "1073741824"]
    assert container["image"] == "firn:20261225"
    assert (pod["metadata"]["labels"]["build"], pod["metadata"]["labels"]["canary"]) == ("20261225", "true")
    assert "e+" not in done.stdout.split("kind: StatefulSet")[1]


def test_backup_keys_come_from_the_secret(tmp_path):
    values = "backup: {target: 's3://b/p', url: 'http://store', accessKey: a, secretKey: s}"
    done = render_values(tmp_path, values, *GIVEN)
    assert done.returncode == 0, done.stderr
    documents = {document["kind"]: document for document in documents_of(done.stdout)}
    (container,) = documents["StatefulSet"]["spec"]["template"]["spec"]["containers"]
    variables = {each["name"].removeprefix("FIRN_BACKUP_"): each for each in container["env"]}
    assert [variables[name]["value"] for name in ("TARGET", "INTERVAL", "KEEP")] == ["s3://b/p", "6h", "28"]
    assert documents["Secret"]["data"][variables["SECRET_KEY"]["valueFrom"]["secretKeyRef"]["key"]] == "cw=="


@pytest.mark.parametrize("text, name", [
    ("rootUser: root\nrootPassword: 0123456789\nclusterKey: '0123456789abcdef'\n", "rootPassword"),
    ("existingSecret: firn\nenvironment: {FIRN_METRICS_TOKEN: 0123456789}\n", "FIRN_METRICS_TOKEN"),
    ("existingSecret: firn\nenvironment: {FIRN_WRITE_MEMORY: 12345678901234567890}\n", "FIRN_WRITE_MEMORY"),
    ("existingSecret: firn\nimage: {tag: 1.10}\n", "image.tag")])
def test_a_value_whose_spelling_yaml_has_lost_must_be_quoted(tmp_path, text, name):
    done = render_values(tmp_path, text)
    assert done.returncode != 0
    assert f"{name}: put the value in quotes" in done.stderr


BOTH_INGRESSES = "ingress: {enabled: true, hosts: [a.example]}\nconsoleIngress: {enabled: true, hosts: [%s]}"
KEY = "A" * 43 + "="


@pytest.mark.parametrize("wrong, right, message", [
    ("{rootUser: minioadmin, rootPassword: minioadmin}",
     "{rootUser: minioadmin, rootPassword: minioadmin, environment: {FIRN_ALLOW_DEFAULT_CREDENTIALS: true}}",
     "well-known credential"),
    ("masterKey: garbage", f'masterKey: "new:{KEY}, old-1:{KEY}\\n"', "NAME:BASE64"),
    (f"masterKey: 'a:{KEY},a:{KEY}'", f"masterKey: 'a:{KEY}'", "each name once"),
    ("{rootUser: admin, rootPassword: password, environment: {FIRN_ALLOW_DEFAULT_CREDENTIALS: false}}",
     "{rootUser: admin, rootPassword: password, extraArgs: [--allow-default-credentials]}", "well-known credential"),
    (BOTH_INGRESSES % "a.example", (BOTH_INGRESSES % "a.example").replace("]}", "], annotations: {port: a}}", 1),
     "different hosts"),
    (BOTH_INGRESSES % "a.example", BOTH_INGRESSES % "b.example", "different hosts"),
    ('users: [{accessKey: ann, secretKey: "with a\\ttab"}]', 'users: [{accessKey: ann, secretKey: "with a space"}]',
     "secretKey")])
def test_values_that_would_fail_after_the_installation_are_rejected(tmp_path, wrong, right, message):
    done = render_values(tmp_path, wrong)
    assert done.returncode != 0 and message in done.stderr
    done = render_values(tmp_path, right)
    assert done.returncode == 0, done.stderr
