"""The metrics paths accept the token of `mc admin prometheus generate`, for a live key with admin:Prometheus."""

import base64
import hashlib
import hmac
import json
import time

import pytest

from harness import identities
from harness.prometheus import TOKEN, WITH_TOKEN

PATHS = ["/firn/metrics", *(f"/minio/v2/metrics/{page}" for page in ("cluster", "node", "bucket", "resource")),
         "/minio/metrics/v3", "/minio/metrics/v3/api/requests"]
SCRAPE = identities.allow("admin:Prometheus")


def encoded(part):
    return base64.urlsafe_b64encode(part if isinstance(part, bytes) else json.dumps(part).encode()).decode().rstrip("=")


def token_of(caller, header=None, digest=hashlib.sha512, secret=None, **changes):
    """A claim of None is left out."""
    claims = {"iss": "prometheus", "sub": caller.access_key, "exp": int(time.time()) + 3600} | changes
    signed = encoded(header or {"alg": "HS512", "typ": "JWT"}) + "." + \
        encoded({name: value for name, value in claims.items() if value is not None})
    key = caller.secret_key if secret is None else secret
    return signed + "." + encoded(hmac.digest(key.encode(), signed.encode(), digest))


def statuses(server, token, paths=tuple(PATHS)):
    headers = {} if token is None else {"authorization": f"Bearer {token}"}
    responses = [server.wire().get(path, headers=headers, sign=False) for path in paths]
    assert all(b"# TYPE" not in response.body for response in responses if response.status != 200)
    return {response.status for response in responses}


@pytest.fixture(scope="module")
def scraper(server):
    return identities.make_user(server, SCRAPE)


def test_a_key_needs_the_right(server, scraper):
    assert statuses(server, token_of(server)) == {200}
    assert statuses(server, token_of(scraper)) == {200}
    for policy in (None, identities.allow(["s3:*", "admin:ServerInfo"]),
                   [identities.allow("admin:*"), identities.deny("admin:Prometheus")]):
        assert statuses(server, token_of(identities.make_user(server, policy))) == {403}
    assert statuses(server, token_of(identities.make_account(server))) == {403}


def with_subject(token, access_key):
    header, _, signature = token.split(".")
    return f"{header}.{encoded({'iss': 'prometheus', 'sub': access_key, 'exp': 2**33})}.{signature}"


DEFECTS = {
    "no token": lambda key: None,
    "wrong secret": lambda key: token_of(key, secret="another secret"),
    "unknown key": lambda key: token_of(key, sub="nobody", secret="unknown key"),
    "empty key": lambda key: token_of(key, sub="", secret=""),
    "another subject": lambda key: with_subject(token_of(key), key.server.access_key),
    "subject is a list": lambda key: token_of(key, sub=[key.access_key]),
    "expired": lambda key: token_of(key, exp=int(time.time()) - 5),
    "no expiry": lambda key: token_of(key, exp=None),
    "expiry is text": lambda key: token_of(key, exp="99999999999"),
    "not valid yet": lambda key: token_of(key, nbf=int(time.time()) + 3600),
    "another issuer": lambda key: token_of(key, iss="console"),
    "no issuer": lambda key: token_of(key, iss=None),
    "none": lambda key: token_of(key, {"alg": "none"}).rpartition(".")[0] + ".",
    "none with a signature": lambda key: token_of(key, {"alg": "none"}),
    "HS256": lambda key: token_of(key, {"alg": "HS256"}, hashlib.sha256),
    "HS256 named HS512": lambda key: token_of(key, digest=hashlib.sha256),
    "RS512": lambda key: token_of(key, {"alg": "RS512"}),
    "critical extension": lambda key: token_of(key, {"alg": "HS512", "crit": ["x"], "x": 1}),
    "no signature": lambda key: token_of(key).rpartition(".")[0] + ".",
    "short signature": lambda key: token_of(key)[:-2],
    "too long": lambda key: token_of(key, padding="x" * 3000),
    "not JSON": lambda key: "e30.bm90.c2ln",
}


@pytest.mark.parametrize("defect", DEFECTS)
def test_a_defective_token_is_rejected(server, scraper, defect):
    assert statuses(server, DEFECTS[defect](scraper)) == {403}


def test_a_token_ends_with_its_key_or_its_right(server):
    iam, user = identities.iam(server), identities.make_user(server, SCRAPE)
    token, key = token_of(user), {"UserName": user.name, "AccessKeyId": user.access_key}
    iam.update_access_key(**key, Status="Inactive")
    assert statuses(server, token) == {403}
    iam.update_access_key(**key, Status="Active")
    assert statuses(server, token) == {200}
    iam.delete_user_policy(UserName=user.name, PolicyName="test")
    assert statuses(server, token) == {403}
    iam.put_user_policy(UserName=user.name, PolicyName="test", PolicyDocument=identities.as_document(SCRAPE))
    assert statuses(server, token) == {200}
    iam.delete_access_key(**key)
    assert statuses(server, token) == {403}


def test_temporary_credentials_cannot_make_a_token(server, scraper):
    assert statuses(server, token_of(identities.assume_role(scraper))) == {403}


def test_a_token_opens_nothing_but_the_metrics(server, bucket):
    headers = {"authorization": f"Bearer {token_of(server)}"}
    for path in ("/", f"/{bucket}", "/firn/admin/v1/status", "/firn/admin/v1/traffic", "/minio/admin/v3/list-users",
                 f"/_iceberg/v1/{bucket}/namespaces"):
        assert server.wire().get(path, headers=headers, sign=False).status in (400, 401, 403), path


def test_the_metrics_token_and_public_metrics_cover_all_paths(make_server):
    server = make_server(environment=WITH_TOKEN).start()
    assert (statuses(server, TOKEN), statuses(server, TOKEN[:-1]), statuses(server, None)) == ({200}, {403}, {403})
    assert statuses(server, token_of(server)) == {200}
    server.environment = {"MINIO_PROMETHEUS_AUTH_TYPE": "public"}
    assert statuses(server.restart(), None, [path for path in PATHS if "bucket" not in path]) == {200}
