"""Pushes and pulls images by the OCI distribution API."""

import hashlib
import json
from collections.abc import Sequence
from typing import Any

import requests

MEDIA_TYPE = "application/vnd.oci.image"
MANIFEST = f"{MEDIA_TYPE}.manifest.v1+json"
CHUNK_BYTES = 16 << 20


def digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def send(method: str, url: str, **options: Any) -> requests.Response:
    response = requests.request(method, url, timeout=300, **options)
    assert response.ok, f"{method} {url}: {response.status_code} {response.text}"
    return response


class Repository:
    def __init__(self, url: str) -> None:
        self.url = url

    def push_blob(self, content: bytes, kind: str) -> dict[str, Any]:
        """The registry resumes its multipart upload for each chunk."""
        location = send("POST", f"{self.url}/blobs/uploads/").headers["Location"]
        for offset in range(0, len(content), CHUNK_BYTES):
            location = send("PATCH", location, data=content[offset:offset + CHUNK_BYTES]).headers["Location"]
        send("PUT", location, params={"digest": digest(content)})
        return {"mediaType": f"{MEDIA_TYPE}.{kind}", "digest": digest(content), "size": len(content)}

    def push(self, tag: str, config: bytes, layers: Sequence[bytes]) -> bytes:
        """Returns the manifest."""
        manifest = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST,
                               "config": self.push_blob(config, "config.v1+json"),
                               "layers": [self.push_blob(layer, "layer.v1.tar") for layer in layers]}).encode()
        send("PUT", f"{self.url}/manifests/{tag}", data=manifest, headers={"Content-Type": MANIFEST})
        return manifest

    def pull(self, tag: str) -> list[requests.Response]:
        """The response for each layer."""
        manifest = send("GET", f"{self.url}/manifests/{tag}", headers={"Accept": MANIFEST}).json()
        return [send("GET", f"{self.url}/blobs/{layer['digest']}") for layer in manifest["layers"]]

    def delete(self, manifest: bytes) -> None:
        send("DELETE", f"{self.url}/manifests/{digest(manifest)}")
