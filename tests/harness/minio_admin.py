"""MinIO's admin API: its real client mc, and the same requests without it."""

import hashlib
import json
import os
import subprocess

import pytest
from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305
from cryptography.hazmat.primitives.kdf.argon2 import Argon2id

from harness import identities, tiers
from harness.firn import Firn

ARGON2_AES, ARGON2_CHACHA, PBKDF2_AES = range(3)
FRAGMENT_BYTES, TAG_BYTES, HEADER_BYTES = 16 << 10, 16, 41


def crypt(password, header, data, encrypt):
    salt, algorithm, nonce = header[:32], header[32], header[33:]
    if algorithm == PBKDF2_AES:
        key = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 8192)
    else:
        key = Argon2id(salt=salt, length=32, iterations=1, lanes=4, memory_cost=64 << 10).derive(password.encode())
    cipher = ChaCha20Poly1305(key) if algorithm == ARGON2_CHACHA else AESGCM(key)
    first_tag = cipher.encrypt(nonce + bytes(4), b"", None)
    step = FRAGMENT_BYTES + (0 if encrypt else TAG_BYTES)
    fragments = [data[at:at + step] for at in range(0, max(len(data), 1), step)]
    return b"".join((cipher.encrypt if encrypt else cipher.decrypt)(
        nonce + number.to_bytes(4, "little"), fragment, (b"\x80" if number == len(fragments) else b"\0") + first_tag)
        for number, fragment in enumerate(fragments, 1))


def seal(password, plain, algorithm=PBKDF2_AES):
    header = os.urandom(32) + bytes([algorithm]) + os.urandom(8)
    return header + crypt(password, header, plain, True)


def unseal(password, sealed):
    return crypt(password, sealed[:HEADER_BYTES], sealed[HEADER_BYTES:], False)


def signed_request(caller, method, path, query=(), body=b""):
    headers = {"x-amz-security-token": caller.token} if caller.token else {}
    return caller.wire().request(method, path, query=query, headers=headers, body=body)


def firn_as(caller):
    """The command `firn` with the long-term key of an identity."""
    return Firn(caller.server, {"AWS_ACCESS_KEY_ID": caller.access_key, "AWS_SECRET_ACCESS_KEY": caller.secret_key})


class MinioAdmin:
    """Sends the requests of mc as a server's root or as an identity."""

    def __init__(self, caller):
        self.caller = identities.root(caller)

    def send(self, method, route, sealed=None, body=b"", **query):
        if sealed is not None:
            body = seal(self.caller.secret_key, json.dumps(sealed).encode())
        return signed_request(self.caller, method, f"/minio/admin/v3/{route}", query, body)

    def call(self, *arguments, **parameters):
        """The JSON of a successful response, decrypted if necessary."""
        response = self.send(*arguments, **parameters)
        assert response.status in (200, 204), str(response)
        if response.headers.get("content-type") == "application/octet-stream":
            return json.loads(unseal(self.caller.secret_key, response.body))
        return json.loads(response.body) if response.body else None

    def error(self, *arguments, **parameters):
        """The status and code of a request that must fail."""
        response = self.send(*arguments, **parameters)
        assert response.status >= 400, str(response)
        return response.status, json.loads(response.body)["Code"]

    def message(self, *arguments, **parameters):
        """The status and message of a request that must fail."""
        response = self.send(*arguments, **parameters)
        assert response.status >= 400, str(response)
        return response.status, json.loads(response.body)["Message"]

    def add_user(self, *policies):
        name, secret = identities.unique("user"), identities.unique("secret")
        self.call("PUT", "add-user", {"secretKey": secret, "status": "enabled"}, accessKey=name)
        if policies:
            self.call("POST", "idp/builtin/policy/attach", {"user": name, "policies": policies})
        return identities.Identity(self.caller.server, name, secret, name=name)

    def add_policy(self, *statements):
        name = identities.unique("policy")
        self.call("PUT", "add-canned-policy", body=identities.document(*statements).encode(), name=name)
        return name

    def add_service_account(self, *statements, **fields):
        if statements:
            fields["policy"] = json.loads(identities.document(*statements))
        made = self.call("PUT", "add-service-account", fields)["credentials"]
        return identities.Identity(self.caller.server, made["accessKey"], made["secretKey"])


class Mc:
    """The real client. Its alias "it" has the given credentials."""

    def __init__(self, caller, folder):
        self.program = (tiers.find_minio() or pytest.skip(tiers.NO_MINIO)).with_name("mc")
        self.folder, self.environment = folder, {"HOME": str(folder), "MC_UPDATE": "off"}
        self.alias("it", caller)

    def alias(self, name, caller):
        caller = identities.root(caller)
        credential = f"://{caller.access_key}:{caller.secret_key}@"
        if caller.server.ca_file:
            self.environment["SSL_CERT_FILE"] = str(caller.server.ca_file)
        self.environment[f"MC_HOST_{name}"] = caller.server.endpoint.replace("://", credential)
        return self

    def run(self, words, *more, stdin=""):
        return subprocess.run([self.program, "--config-dir", self.folder / "mc", *words.split(), *more],
                              capture_output=True, text=True, env=self.environment, cwd=self.folder, timeout=120,
                              input=stdin, check=False)

    def text(self, *words, stdin=""):
        done = self.run(*words, stdin=stdin)
        assert done.returncode == 0, done
        return done.stdout

    def json(self, *words):
        """One object for each line."""
        return [json.loads(line) for line in self.text(*words, "--json").splitlines()]

    def refused(self, *words):
        done = self.run(*words)
        assert done.returncode != 0, done
        return done.stderr
