"""The chart in both modes, with generated secrets, a bucket and users."""

import base64
import json

import pytest
from botocore.exceptions import ClientError

from harness.certificates import KEY, openssl
from harness.kubernetes.installation import DEPLOY, REQUESTS, Service
from harness.steady_clients import default_client

CHART = DEPLOY / "helm" / "firn"
VALUES = {"persistence": {"storageClass": "firn-local"}, "affinity": {"nodeAffinity": {}},
          "resources": {"requests": REQUESTS}, "buckets": [{"name": "lake", "versioning": True}],
          "users": [{"accessKey": "spark", "grants": [{"level": "write", "target": "lake", "prefix": "raw/"}]},
                    {"accessKey": "reader", "existingSecret": "reader", "policy": "readonly"}]}
SIZES = {"standalone": {}, "distributed": {"replicas": 3, "drivesPerNode": 2}}
READER_SECRET = "the-readers-secret"


class Release:
    def __init__(self, installation, mode, values):
        self.installation, self.mode, self.values = installation, mode, values
        self.kubectl, self.helm = installation.kubectl, installation.machine.helm

    def apply(self, *values, **options):
        return self.helm("upgrade", "--install", "firn", CHART, "--values", self.values,
                         *(f"--set={value}" for value in values), **options)

    def secret(self, name):
        data = json.loads(self.kubectl("get", "secret", name, "-o", "json"))["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def secrets(self):
        return self.secret("firn") | self.secret("firn-users")

    def client(self, access_key, secret_key):
        return default_client(Service(self.installation.service().endpoint, access_key, secret_key))

    def uninstall(self):
        self.helm("uninstall", "firn", "--wait")
        self.kubectl("wait", "--for=delete", "pod", "-l", "app.kubernetes.io/name=firn", "--timeout=120s")


@pytest.fixture(scope="module", params=SIZES)
def release(request, installation, tmp_path_factory):
    values = tmp_path_factory.mktemp("chart") / "values.json"
    values.write_text(json.dumps(VALUES | SIZES[request.param] | {"mode": request.param}))
    installation.kubectl("delete", "secret", "firn", "--ignore-not-found")
    installation.kubectl("create", "secret", "generic", "reader", f"--from-literal=secretKey={READER_SECRET}")
    made = Release(installation, request.param, values)
    made.apply()
    made.client("spark", made.secrets()["spark"]).put_object(Bucket="lake", Key="raw/a", Body=b"a" * 100_000)
    yield made
    made.uninstall()
    installation.kubectl("delete", "job,pvc,secret", "--all", "--timeout=120s")


def test_the_bucket_and_the_users_exist_when_helm_returns(release):
    secrets = release.secrets()
    root = release.client(secrets["rootUser"], secrets["rootPassword"])
    assert root.get_bucket_versioning(Bucket="lake")["Status"] == "Enabled"
    reader = release.client("reader", READER_SECRET)
    assert reader.get_object(Bucket="lake", Key="raw/a")["Body"].read() == b"a" * 100_000
    with pytest.raises(ClientError, match="AccessDenied"):
        release.client("spark", secrets["spark"]).put_object(Bucket="lake", Key="other", Body=b"")
    assert len(release.installation.status()["drives"]) == 6


def test_an_upgrade_keeps_the_secrets_and_the_pods(release):
    revision = ("get", "statefulset", "firn", "-o", "jsonpath={.metadata.generation}")
    secrets, before = release.secrets(), release.kubectl(*revision)
    release.apply("buckets[0].name=second")
    assert (release.secrets(), release.kubectl(*revision)) == (secrets, before)
    listed = release.client(secrets["rootUser"], secrets["rootPassword"]).list_buckets()["Buckets"]
    assert [bucket["Name"] for bucket in listed] == ["lake", "second"]


def test_the_mode_cannot_change(release):
    (other,) = SIZES.keys() - {release.mode}
    assert "the mode cannot change" in release.apply(f"mode={other},replicas=null,drivesPerNode=4", fails=True)


def test_a_reinstallation_with_tls_finds_its_data_and_secrets(release, tmp_path):
    secrets = release.secrets()
    release.uninstall()
    certificate, key = tmp_path / "tls.crt", tmp_path / "tls.key"
    openssl("req", "-x509", *KEY, "-days", "2", "-subj", "/CN=firn", "-keyout", key, "-out", certificate, "-addext",
            "subjectAltName=DNS:firn.default.svc.cluster.local,DNS:*.firn-nodes.default.svc.cluster.local,IP:127.0.0.1")
    release.kubectl("create", "secret", "generic", "tls", f"--from-file={certificate}", f"--from-file={key}",
                    f"--from-file=ca.crt={certificate}")
    release.apply("tls.enabled=true,tls.certSecret=tls")
    if release.mode == "distributed":
        release.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "pod", "-l",
                        "app.kubernetes.io/name=firn-init", "--timeout=120s")
    assert release.secrets() == secrets
    read = release.kubectl("exec", "firn-0", "--", "curl", "-sS", "--cacert", "/etc/firn/tls/ca.crt", "--aws-sigv4",
                           "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "--user",
                           f"reader:{READER_SECRET}", "https://firn.default.svc.cluster.local:9000/lake/raw/a")
    assert read == "a" * 100_000
