"""Terraform's AWS provider, run by OpenTofu, manages a bucket and identities."""

import base64
import http.server
import json
import os
import pathlib
import shutil
import subprocess
import threading
import urllib.parse

import pytest

from engines import downloads
from harness import identities
from harness.identities import error_code

pytestmark = pytest.mark.engines

# The SDK puts the account id before the host of S3 Control, so that host cannot be an IP address.
CONTROL_HOST = "control.localhost"


def install(package, version):
    prefix = downloads.CACHE / f"{package}-{version}"
    if not prefix.exists():
        with downloads.staged(prefix) as staging:
            downloads.install_from_conda_forge(f"{package}={version}", staging)
    return prefix


class OnlyFirn(http.server.ThreadingHTTPServer):
    """The proxy for every host name. It passes S3 Control to the server, and records and rejects all else."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def relay(self):
            url = urllib.parse.urlsplit(self.path)
            if self.command == "CONNECT" or not (url.hostname or "").endswith(CONTROL_HOST):
                self.server.rejected.append(self.path)
                return self.send_error(403)
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            target = url._replace(scheme="", netloc="").geturl()
            response = self.server.firn.wire().send(self.command, target, dict(self.headers), body)
            self.send_response_only(response.status)
            for name, value in response.headers.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(response.body)

        do_GET = do_PUT = do_POST = do_DELETE = do_HEAD = do_CONNECT = relay

    def __init__(self, firn):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.firn, self.rejected = firn, []


@pytest.fixture
def firn(make_server):
    return make_server(environment={"FIRN_MASTER_KEY": f"main:{base64.b64encode(os.urandom(32)).decode()}"}).start()


@pytest.fixture
def tofu(firn, tmp_path):
    program = install("opentofu", "1.11.5") / "bin" / "tofu"
    plugins = install("terraform-provider-aws", "6.46.0") / "plugins"
    folder = tmp_path / "module"
    folder.mkdir()
    shutil.copy(pathlib.Path(__file__).with_name("lake.tf"), folder)
    with OnlyFirn(firn) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        address = f"http://127.0.0.1:{proxy.server_port}"
        environment = firn.sdk_environment() | {
            "HOME": str(tmp_path), "HTTP_PROXY": address, "HTTPS_PROXY": address, "CHECKPOINT_DISABLE": "1",
            "TF_VAR_endpoint": firn.endpoint, "TF_VAR_control_endpoint": f"http://{CONTROL_HOST}:{firn.port}",
            "TF_INPUT": "0"}

        def run(command, *arguments):
            done = subprocess.run([program, command, "-no-color", *arguments], cwd=folder, env=environment,
                                  capture_output=True, text=True, timeout=900)
            assert done.returncode == 0, done.stdout[-6000:] + done.stderr[-6000:]
            return done.stdout

        try:
            run("init", f"-plugin-dir={plugins}")
            yield run
        finally:
            proxy.shutdown()
        assert proxy.rejected == []


def test_a_second_plan_is_empty_and_destroy_removes_everything(firn, tofu):
    tofu("apply", "-auto-approve")
    assert "No changes." in tofu("plan", "-detailed-exitcode")

    s3, iam = firn.client(), identities.iam(firn)
    assert s3.get_bucket_tagging(Bucket="lake")["TagSet"] == [{"Key": "team", "Value": "data"}]
    assert s3.get_bucket_versioning(Bucket="lake")["Status"] == "Enabled"
    assert [rule["ID"] for rule in s3.get_bucket_lifecycle_configuration(Bucket="lake")["Rules"]] == ["old"]
    key = json.loads(tofu("output", "-json", "key"))
    user = identities.Identity(firn, key["id"], key["secret"])
    assert user.s3.put_object(Bucket="lake", Key="in/a", Body=b"rows")["ServerSideEncryption"] == "AES256"
    assert error_code(user.s3.put_object, Bucket="lake", Key="in/frozen/a", Body=b"") == "AccessDenied"
    assert error_code(user.s3.get_object, Bucket="lake", Key="in/a") == "AccessDenied"
    reader = identities.assume_role(user, iam.get_role(RoleName="reader")["Role"]["Arn"])
    assert reader.s3.get_object(Bucket="lake", Key="in/a")["Body"].read() == b"rows"

    tofu("destroy", "-auto-approve")
    summary = iam.get_account_summary()["SummaryMap"]
    assert [summary[name] for name in ("Users", "Groups", "Roles", "Policies")] == [0, 0, 0, 0]
    assert s3.list_buckets()["Buckets"] == []
