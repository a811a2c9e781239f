"""A bucket as in production: SSE-S3 by default, and a key that is limited to it. MinIO's client sets up both stores."""

import base64
import json
import secrets
import subprocess
import time

from . import peers, servers

NODES = 4
ACTIONS = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload", "s3:ListBucket"]


def new_master_key() -> str:
    return "bench:" + base64.b64encode(secrets.token_bytes(32)).decode()


class Production:
    def __init__(self, setup: servers.Setup) -> None:
        assert setup.certificate
        self._folder, self._certificate = setup.folder, setup.certificate.chain
        self._mc = peers.install("minio").with_name("mc")

    def create_bucket(self, server: servers.Started, bucket: str) -> None:
        """From now on, the generator uses the narrow key."""
        user, secret = servers.new_key()
        resources = [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]
        policy = self._folder / "policy.json"
        policy.write_text(json.dumps(
            {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ACTIONS, "Resource": resources}]}))
        self._run(server, "mb", "--ignore-existing", f"store/{bucket}")
        self._run(server, "encrypt", "set", "sse-s3", f"store/{bucket}")
        self._run(server, "admin", "policy", "create", "store", bucket, str(policy))
        self._run(server, "admin", "user", "add", "store", user, secret)
        self._run(server, "admin", "policy", "attach", "store", bucket, "--user", user)
        server.access, server.secret = user, secret

    def _run(self, server: servers.Started, *words: str) -> None:
        """Retries, because a cluster responds before all of its nodes are ready."""
        environment = {"HOME": str(self._folder), "SSL_CERT_FILE": str(self._certificate),
                       "MC_HOST_store": f"https://{':'.join(server.root_key)}@{server.address}"}
        deadline = time.monotonic() + servers.START_LIMIT_S
        while (done := subprocess.run([self._mc, *words], env=environment, capture_output=True, text=True)).returncode:
            if time.monotonic() > deadline:
                raise RuntimeError(f"{server.name}: mc {' '.join(words[:3])} failed: {done.stderr[-500:]}")
            time.sleep(0.5)
