"""An OpenID Connect provider on loopback: discovery, a key set, tokens signed by its keys, and the code flow."""

import base64
import hashlib
import http.server
import json
import secrets
import threading
import time
import urllib.parse

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils

CLIENT_ID = "firn"
CURVES = {"ES256": ec.SECP256R1, "ES384": ec.SECP384R1, "ES512": ec.SECP521R1}


def encode(raw):
    return base64.urlsafe_b64encode(raw).rstrip(b"=").decode()


def number(value, length=None):
    return encode(value.to_bytes(length or (value.bit_length() + 7) // 8, "big"))


def new_key(algorithm):
    if algorithm in CURVES:
        return ec.generate_private_key(CURVES[algorithm]())
    return rsa.generate_private_key(65537, 2048)


def public_members(key):
    public = key.public_key().public_numbers()
    if isinstance(key, rsa.RSAPrivateKey):
        return {"kty": "RSA", "n": number(public.n), "e": number(public.e)}
    length = (key.key_size + 7) // 8
    return {"kty": "EC", "crv": f"P-{key.key_size}", "x": number(public.x, length), "y": number(public.y, length)}


def sign(key, algorithm, message):
    digest = getattr(hashes, f"SHA{algorithm[2:]}")()
    if algorithm in CURVES:
        parts = utils.decode_dss_signature(key.sign(message, ec.ECDSA(digest)))
        return b"".join(part.to_bytes((key.key_size + 7) // 8, "big") for part in parts)
    pss = padding.PSS(padding.MGF1(digest), digest.digest_size)
    return key.sign(message, pss if algorithm.startswith("PS") else padding.PKCS1v15(), digest)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        provider, target = self.server.provider, urllib.parse.urlsplit(self.path)
        if target.path.endswith("/authorize"):
            self.respond(302, {}, Location=provider.authorize(dict(urllib.parse.parse_qsl(target.query))))
        else:
            self.respond(200, provider.document(self.path))

    def do_POST(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        token = self.server.provider.redeem(form, self.headers["Authorization"])
        self.respond(*((200, {"id_token": token}) if token else (400, {"error": "invalid_grant"})))

    def respond(self, status, document, **headers):
        self.server.provider.requests += 1
        body = json.dumps(document).encode()
        self.send_response(500 if self.server.provider.down else status)
        for name, value in (headers | {"Content-Length": str(len(body))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Provider:
    """Use it as a context manager. `keys` maps key ids to private keys; `requests` counts what it was asked.

    Its authorisation endpoint shows no page. It signs in at once with `claims`, or denies if they are None.
    """

    def __init__(self):
        self.keys = {"rsa": new_key("RS256"), "ec": new_key("ES256")}
        self.requests = 0
        self.down = False
        self.claims = {}
        self.client_secret = None
        self.codes = {}
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.provider = self
        self.name = f"127.0.0.1:{self.server.server_port}/realm"  # As in ARNs and condition keys.
        self.url = f"http://{self.name}"

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def document(self, path):
        if path.endswith("/keys"):
            return {"keys": [{"kid": name, "use": "sig", **public_members(key)} for name, key in self.keys.items()]}
        return {"issuer": self.url, "jwks_uri": f"{self.url}/keys",
                "authorization_endpoint": f"{self.url}/authorize", "token_endpoint": f"{self.url}/token"}

    def authorize(self, query):
        """The address to which the browser returns."""
        result = {"error": "access_denied"}
        if self.claims is not None and (query["response_type"], query["code_challenge_method"]) == ("code", "S256"):
            result = {"code": secrets.token_urlsafe()}
            self.codes[result["code"]] = query
        return query["redirect_uri"] + "?" + urllib.parse.urlencode(result | {"state": query["state"], "iss": self.url})

    def redeem(self, form, authorization):
        """The ID token for a code, once. None unless the client, the redirect URI and the PKCE verifier are right."""
        asked, client = self.codes.pop(form["code"], None), (form.get("client_id"), form.get("client_secret"))
        if authorization:
            client = tuple(map(urllib.parse.unquote, base64.b64decode(authorization.split()[1]).decode().split(":")))
        sent = client, form["redirect_uri"], encode(hashlib.sha256(form["code_verifier"].encode()).digest())
        if not asked:
            return None
        if sent != ((asked["client_id"], self.client_secret), asked["redirect_uri"], asked["code_challenge"]):
            return None
        return self.token(**{"aud": asked["client_id"], "nonce": asked["nonce"]} | self.claims)

    def token(self, header=None, signer=None, **claims):
        """A valid token for "alice", unless arguments say otherwise. A claim of None is left out."""
        header = {"alg": "RS256", "kid": "rsa"} | (header or {})
        claims = {"iss": self.url, "sub": "alice", "aud": CLIENT_ID, "exp": int(time.time()) + 3600} | claims
        claims = {name: value for name, value in claims.items() if value is not None}
        message = ".".join(encode(json.dumps(part).encode()) for part in (header, claims)).encode()
        signature = signer(message) if signer else sign(self.keys[header["kid"]], header["alg"], message)
        return f"{message.decode()}.{encode(signature)}"
