"""Which OpenID Connect tokens become credentials."""

import functools
import hmac
import time
import urllib.parse

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from harness import oidc
from harness.identities import allow, anonymous, error_code, iam, make_account, make_role, root, temporary, trust
from harness.query_api import post
from harness.tiers import wait_until


def register(owner, provider, condition=None):
    """Returns a function that exchanges a token for credentials of a role that trusts the provider."""
    arn = iam(owner).create_open_id_connect_provider(Url=provider.url, ClientIDList=[oidc.CLIENT_ID])
    trusted = trust({"Federated": arn["OpenIDConnectProviderArn"]}, "sts:AssumeRoleWithWebIdentity",
                    **({"Condition": condition} if condition else {}))
    role, server = make_role(owner, allow("s3:ListAllMyBuckets"), trusted), root(owner).server
    sts = anonymous(server).sts
    return lambda token: temporary(server, sts.assume_role_with_web_identity(RoleArn=role, RoleSessionName="web",
                                                                             WebIdentityToken=token))


@pytest.fixture
def provider():
    with oidc.Provider() as made:
        yield made


def test_valid_tokens_sign_in_with_one_fetch_of_the_keys(server, provider):
    sign_in = register(server, provider)
    for token in (provider.token(), provider.token({"alg": "PS256"}), provider.token({"alg": "ES256", "kid": "ec"}),
                  provider.token(aud=["other", oidc.CLIENT_ID]), provider.token(aud="account", azp=oidc.CLIENT_ID)):
        assert error_code(sign_in(token).s3.list_buckets) is None
    assert provider.requests == 2


def test_forged_and_unfit_tokens_are_rejected(server, provider):
    sign_in = register(server, provider)
    public = provider.keys["rsa"].public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    stranger = oidc.new_key("RS256")
    head, _, signature = provider.token().split(".")
    tokens = {
        "no algorithm": provider.token({"alg": "none"}, lambda _: b""),
        "no algorithm, with a signature": provider.token({"alg": "none"}, lambda _: b"x"),
        "HMAC by the public key": provider.token({"alg": "HS256"}, lambda text: hmac.digest(public, text, "sha256")),
        "another key": provider.token(signer=lambda text: oidc.sign(stranger, "RS256", text)),
        "its own key": provider.token({"kid": "own", "jwk": oidc.public_members(stranger)},
                                      lambda text: oidc.sign(stranger, "RS256", text)),
        "a zero signature": provider.token({"alg": "ES256", "kid": "ec"}, lambda _: bytes(64)),
        "a key of another type": provider.token({"alg": "ES256"}, lambda _: bytes(64)),
        "changed claims": f"{head}.{provider.token(sub='bob').split('.')[1]}.{signature}",
        "a critical extension": provider.token({"crit": ["b64"]}),
        "no expiry": provider.token(exp=None),
        "an expiry as text": provider.token(exp="never"),
        "not valid yet": provider.token(nbf=int(time.time()) + 600),
        "another audience": provider.token(aud="other"),
        "no audience": provider.token(aud=None),
        "another issuer": provider.token(iss=provider.url + "/other"),
        "no subject": provider.token(sub=None),
        "no token": "not-a-token",
    }
    codes = {name: error_code(sign_in, token) for name, token in tokens.items()}
    assert codes == dict.fromkeys(tokens, "InvalidIdentityToken")
    assert error_code(sign_in, provider.token(exp=int(time.time()) - 1)).startswith("ExpiredToken")
    assert error_code(sign_in, provider.token()) is None


def test_each_algorithm_accepts_only_its_own_signature(server, provider):
    provider.keys |= {algorithm: oidc.new_key(algorithm) for algorithm in oidc.CURVES}
    sign_in = register(server, provider)
    key_ids = {scheme + bits: "rsa" for scheme in ("RS", "PS") for bits in ("256", "384", "512")}
    key_ids |= {algorithm: algorithm for algorithm in oidc.CURVES}
    accepted = set()
    for claimed in key_ids:
        for used, key_id in key_ids.items():
            key = provider.keys[key_id]
            token = provider.token({"alg": claimed, "kid": key_id}, functools.partial(oidc.sign, key, used))
            if error_code(sign_in, token) is None:
                accepted.add((claimed, used))
    assert accepted == {(algorithm, algorithm) for algorithm in key_ids}


def test_weak_keys_and_malformed_signatures_are_rejected(server, provider):
    provider.keys |= {"short": rsa.generate_private_key(65537, 1024), "p384": oidc.new_key("ES384")}
    sign_in, header, key = register(server, provider), {"alg": "ES256", "kid": "ec"}, provider.keys["ec"]

    def padded(text):
        signature = oidc.sign(key, "ES256", text)
        return b"\0" + signature[:32] + b"\0" + signature[32:]

    tokens = {
        "1024 bits": provider.token({"kid": "short"}),
        "another curve": provider.token({"alg": "ES256", "kid": "p384"}),
        "DER": provider.token(header, lambda text: key.sign(text, ec.ECDSA(hashes.SHA256()))),
        "padded numbers": provider.token(header, padded),
        "a trailing byte": provider.token(signer=lambda text: oidc.sign(provider.keys["rsa"], "RS256", text) + b"\0"),
    }
    codes = {name: error_code(sign_in, token) for name, token in tokens.items()}
    assert codes == dict.fromkeys(tokens, "InvalidIdentityToken")
    assert error_code(sign_in, provider.token(header)) is None


def test_a_trust_policy_sees_the_subject_and_the_audience(server, provider):
    sign_in = register(server, provider, {"StringEquals": {f"{provider.name}:sub": "alice",
                                                           f"{provider.name}:aud": oidc.CLIENT_ID}})
    assert error_code(sign_in, provider.token()) is None
    assert error_code(sign_in, provider.token(sub="bob")) == "AccessDenied"


def test_a_signer_lends_no_rights_to_a_token(server, provider):
    register(server, provider)
    form = {"Action": "AssumeRoleWithWebIdentity", "RoleSessionName": "web", "WebIdentityToken": provider.token(),
            "RoleArn": make_role(server, allow("*"), trust("arn:aws:iam::000000000000:root", "sts:*"))}
    assert "must not be signed" in str(post(root(server), urllib.parse.urlencode(form), "sts"))


def test_an_outage_and_a_new_key_need_no_restart(server, provider):
    sign_in = register(server, provider)
    provider.down = True
    assert error_code(sign_in, provider.token()) == "IDPCommunicationError"
    provider.down = False
    wait_until(lambda: error_code(sign_in, provider.token()) is None)
    old = provider.token()
    provider.keys = {"next": oidc.new_key("RS256")}
    wait_until(lambda: error_code(sign_in, provider.token({"kid": "next"})) is None)
    assert error_code(sign_in, old) == "InvalidIdentityToken"


def test_only_the_issuers_of_the_default_account_are_contacted(server, provider):
    sign_in = register(make_account(server), provider)
    assert error_code(sign_in, provider.token()) == "InvalidIdentityToken"
    assert provider.requests == 0
    register(server, provider)
    assert error_code(sign_in, provider.token()) is None
