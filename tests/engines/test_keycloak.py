"""Keycloak signs a user in, and the token becomes rights in S3 and in the catalog."""

import json
import subprocess
import time

import pytest
import requests
from pyiceberg.exceptions import ForbiddenError

from engines import downloads, jars, jvm
from harness import identities
from harness.catalog import pyiceberg_catalog
from harness.firn import Firn
from harness.identities import allow, document, error_code, unique
from harness.server import free_port
from harness.tables import rows

pytestmark = pytest.mark.engines

KEYCLOAK = "org.keycloak:keycloak-quarkus-dist:26.5.6:tar.gz"
START_SECONDS_MAX = 900
PASSWORD = "a password of the test"
# Each user is in one group, and the group's name is that of a policy.
GROUPS = {"ann": "keycloak-writers", "bob": "keycloak-readers"}
REALM = {
    "realm": "lake",
    "enabled": True,
    "accessTokenLifespan": 1800,
    "groups": [{"name": group} for group in GROUPS.values()],
    "users": [{"username": name, "enabled": True, "firstName": name, "lastName": name, "email": f"{name}@example.com",
               "groups": [group], "credentials": [{"type": "password", "value": PASSWORD}]}
              for name, group in GROUPS.items()],
    "clients": [{"clientId": client, "publicClient": True, "directAccessGrantsEnabled": True, "protocolMappers": [{
        "name": "groups", "protocol": "openid-connect", "protocolMapper": "oidc-group-membership-mapper",
        "config": {"claim.name": "groups", "full.path": "false", "access.token.claim": "true"},
    }]} for client in ("firn", "other")],
}


class Keycloak:
    def __init__(self, port):
        self.issuer = f"http://127.0.0.1:{port}/realms/{REALM['realm']}"
        self.session = requests.Session()
        self.session.trust_env = False

    def is_ready(self):
        try:
            return self.session.get(self.issuer, timeout=60).ok
        except requests.RequestException:
            return False

    def sign_in(self, user, client="firn"):
        form = {"grant_type": "password", "client_id": client, "username": user, "password": PASSWORD}
        response = self.session.post(f"{self.issuer}/protocol/openid-connect/token", data=form, timeout=120)
        assert response.ok, response.text
        return response.json()["access_token"]


@pytest.fixture(scope="module")
def keycloak(server, tmp_path_factory):
    home, port = tmp_path_factory.mktemp("keycloak"), free_port()
    [archive] = jars.fetch([KEYCLOAK])
    subprocess.run(["tar", "--extract", "--file", archive, "--strip-components=1", "-C", home], check=True)
    (home / "data" / "import").mkdir(parents=True)
    (home / "data" / "import" / "lake-realm.json").write_text(json.dumps(REALM))
    environment = jvm.ENVIRONMENT | {"PATH": "/usr/bin:/bin", "JAVA": str(downloads.java(25)),
                                     "JAVA_OPTS": " ".join(["-Xmx600m", *jvm.SHORT_RUN_FLAGS])}
    command = [home / "bin" / "kc.sh", "start-dev", "--import-realm", "--http-host=127.0.0.1", f"--http-port={port}",
               "--cache=local"]
    with open(home / "log", "wb") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)
    try:
        keycloak, deadline = Keycloak(port), time.monotonic() + START_SECONDS_MAX
        while not keycloak.is_ready():
            assert process.poll() is None and time.monotonic() < deadline, (home / "log").read_text()[-4000:]
            time.sleep(0.5)
        Firn(server).text("oidc", "add", keycloak.issuer, "--client-id", "firn", "--policy-claim", "groups")
        yield keycloak
    finally:
        process.kill()
        process.wait()


@pytest.fixture(scope="module")
def lake(server, s3):
    """A warehouse, and the policies of the two groups."""
    name = unique("lake")
    s3.create_bucket(Bucket=name)
    warehouse = f"arn:aws:s3tables:::bucket/{name}"
    resources = [f"arn:aws:s3:::{name}/raw/*", warehouse, f"{warehouse}/*"]
    rights = {"ann": ["s3:*", "s3tables:*"], "bob": ["s3:GetObject", "s3tables:Get*", "s3tables:List*"]}
    for user, actions in rights.items():
        policy = document(allow(actions, resources))
        identities.iam(server).create_policy(PolicyName=GROUPS[user], PolicyDocument=policy)
    return name


def exchange(server, token, role_arn="arn:minio:iam:::role/none"):
    response = identities.anonymous(server).sts.assume_role_with_web_identity(
        RoleArn=role_arn, RoleSessionName="web", WebIdentityToken=token)
    return identities.temporary(server, response)


def test_the_groups_of_a_user_become_s3_rights(server, keycloak, lake):
    ann, bob = (exchange(server, keycloak.sign_in(user)).s3 for user in GROUPS)
    ann.put_object(Bucket=lake, Key="raw/a", Body=b"rows")
    assert bob.get_object(Bucket=lake, Key="raw/a")["Body"].read() == b"rows"
    assert error_code(bob.put_object, Bucket=lake, Key="raw/a", Body=b"") == "AccessDenied"
    assert error_code(ann.put_object, Bucket=lake, Key="elsewhere", Body=b"") == "AccessDenied"
    assert error_code(exchange, server, keycloak.sign_in("ann", client="other")) == "InvalidIdentityToken"


def test_a_trust_policy_admits_one_user_to_a_role(server, keycloak, bucket):
    name = keycloak.issuer.removeprefix("http://")
    trusted = identities.trust({"Federated": f"arn:aws:iam::{identities.DEFAULT_ACCOUNT}:oidc-provider/{name}"},
                               "sts:AssumeRoleWithWebIdentity",
                               Condition={"StringEquals": {f"{name}:aud": "firn", f"{name}:email": "bob@example.com"}})
    role = identities.make_role(server, allow("s3:PutObject", f"arn:aws:s3:::{bucket}/*"), trusted)
    exchange(server, keycloak.sign_in("bob"), role).s3.put_object(Bucket=bucket, Key="a", Body=b"")
    assert error_code(exchange, server, keycloak.sign_in("ann"), role) == "AccessDenied"


def test_the_token_alone_opens_the_catalog(server, keycloak, lake):
    ann, bob = (pyiceberg_catalog(server, lake, {"token": keycloak.sign_in(user)}) for user in GROUPS)
    ann.create_namespace("db")
    ann.create_table("db.t", rows(1).schema).append(rows(10))
    assert len(bob.load_table("db.t").scan().to_arrow()) == 10
    with pytest.raises(ForbiddenError):
        bob.drop_table("db.t")
