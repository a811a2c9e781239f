"""Keycloak on loopback, with one realm."""

import contextlib
import json
import subprocess
import time

import requests

from engines import downloads, jars, jvm
from harness.firn import Firn
from harness.server import free_port
from harness.web_users import firn_with_token

KEYCLOAK = "org.keycloak:keycloak-quarkus-dist:26.5.6:tar.gz"
START_SECONDS_MAX = 900
PASSWORD = "a password of the test"
GROUPS = {"ann": "/keycloak-writers", "bob": "/keycloak-readers", "sam": "/sales-admins", "hanna": "/hr-admins",
          "eve": "/partners/sales-admins"}


def group_mapper(claim, full_path):
    return {"name": claim, "protocol": "openid-connect", "protocolMapper": "oidc-group-membership-mapper",
            "config": {"claim.name": claim, "full.path": full_path, "access.token.claim": "true",
                       "id.token.claim": "true"}}


REALM = {
    "realm": "lake",
    "enabled": True,
    "accessTokenLifespan": 1800,
    "groups": [*({"name": name} for name in ("keycloak-writers", "keycloak-readers", "sales-admins", "hr-admins")),
               {"name": "partners", "subGroups": [{"name": "sales-admins"}]}],
    "users": [{"username": name, "enabled": True, "firstName": name, "lastName": name, "email": f"{name}@example.com",
               "groups": [group], "credentials": [{"type": "password", "value": PASSWORD}]}
              for name, group in GROUPS.items()],
    "clients": [{"clientId": client, "publicClient": True, "directAccessGrantsEnabled": True, "redirectUris": ["*"],
                 "protocolMappers": [group_mapper("groups", "true"), group_mapper("policy", "false")]}
                for client in ("firn", "other")],
}


class Keycloak:
    """Its tokens have the user's groups twice: as full paths in the claim `groups`, and as names in `policy`."""

    def __init__(self, home):
        self.home, self.port = home, free_port()
        self.issuer = f"http://127.0.0.1:{self.port}/realms/{REALM['realm']}"
        self.session = requests.Session()
        self.session.trust_env = False

    @contextlib.contextmanager
    def running(self):
        home = self.home
        [archive] = jars.fetch([KEYCLOAK])
        subprocess.run(["tar", "--extract", "--file", archive, "--strip-components=1", "-C", home], check=True)
        (home / "data" / "import").mkdir(parents=True)
        (home / "data" / "import" / "lake-realm.json").write_text(json.dumps(REALM))
        environment = jvm.ENVIRONMENT | {"PATH": "/usr/bin:/bin", "JAVA": str(downloads.java(25)),
                                         "JAVA_OPTS": " ".join(["-Xmx600m", *jvm.SHORT_RUN_FLAGS])}
        command = [home / "bin" / "kc.sh", "start-dev", "--import-realm", "--http-host=127.0.0.1",
                   f"--http-port={self.port}", "--cache=local"]
        with open(home / "log", "wb") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)
        try:
            deadline = time.monotonic() + START_SECONDS_MAX
            while not self.is_ready():
                assert process.poll() is None and time.monotonic() < deadline, (home / "log").read_text()[-4000:]
                time.sleep(0.5)
            yield self
        finally:
            process.kill()
            process.wait()

    def is_ready(self):
        try:
            return self.session.get(self.issuer, timeout=60).ok
        except requests.RequestException:
            return False

    def add_to(self, server):
        """Lets the users' groups reach the server's groups."""
        Firn(server).text("oidc", "add", self.issuer, "--client-id", "firn", "--group-claim", "groups")

    def sign_in(self, user, client="firn"):
        """An access token."""
        form = {"grant_type": "password", "client_id": client, "username": user, "password": PASSWORD}
        response = self.session.post(f"{self.issuer}/protocol/openid-connect/token", data=form, timeout=120)
        assert response.ok, response.text
        return response.json()["access_token"]

    def firn(self, server, user):
        """The CLI as that user."""
        return firn_with_token(server, self.sign_in(user))

    def console(self, open_console, server, user):
        """A page of the console, after the user has signed in on Keycloak's form."""
        page = open_console(server, signed_in=False, origins=[self.issuer])
        page.get_by_role("link", name="Sign in with").click(timeout=120_000)
        page.locator("#username").fill(user, timeout=120_000)
        page.locator("#password").fill(PASSWORD)
        page.locator("#kc-login").click()
        page.get_by_role("banner").filter(has_text=user).wait_for()
        return page
