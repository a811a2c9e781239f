"""Keycloak signs a user in, and the token becomes rights in S3 and in the catalog."""

import pytest
from playwright.sync_api import expect
from pyiceberg.exceptions import ForbiddenError

from harness import identities
from harness.catalog import Rest, pyiceberg_catalog, table_path
from harness.firn import Firn
from harness.identities import allow, document, error_code, unique
from harness.table_rights import VEND, prefix_of, vended
from harness.tables import rows
from harness.web_users import await_next_second, openid_variables, web_role, web_session

pytestmark = pytest.mark.engines

# The names of these users' groups are those of policies.
GROUPS = {"ann": "keycloak-writers", "bob": "keycloak-readers"}


@pytest.fixture(scope="module", autouse=True)
def policy_claim(server, keycloak):
    Firn(server).text("oidc", "add", keycloak.issuer, "--client-id", "firn", "--policy-claim", "policy")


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


@pytest.fixture
def teams(make_server, keycloak):
    """A server on which each of two groups can write the tables of its warehouse."""
    server = make_server().with_console().start()
    keycloak.add_to(server)
    for team in ("sales", "hr"):
        server.client().create_bucket(Bucket=f"{team}-lake")
        Firn(server).text("group", "add", f"{team}-admins")
        Firn(server).text("grant", "write", f"{team}-lake", "--group", f"{team}-admins")
    return server


def test_the_groups_of_a_user_become_s3_rights(server, keycloak, lake):
    ann, bob = (web_session(server, keycloak.sign_in(user)).s3 for user in GROUPS)
    ann.put_object(Bucket=lake, Key="raw/a", Body=b"rows")
    assert bob.get_object(Bucket=lake, Key="raw/a")["Body"].read() == b"rows"
    assert error_code(bob.put_object, Bucket=lake, Key="raw/a", Body=b"") == "AccessDenied"
    assert error_code(ann.put_object, Bucket=lake, Key="elsewhere", Body=b"") == "AccessDenied"
    assert error_code(web_session, server, keycloak.sign_in("ann", client="other")) == "InvalidIdentityToken"


def test_a_trust_policy_admits_one_user_to_a_role(server, keycloak, bucket):
    name = keycloak.issuer.removeprefix("http://")
    trusted = identities.trust({"Federated": f"arn:aws:iam::{identities.DEFAULT_ACCOUNT}:oidc-provider/{name}"},
                               "sts:AssumeRoleWithWebIdentity",
                               Condition={"StringEquals": {f"{name}:aud": "firn", f"{name}:email": "bob@example.com"}})
    role = identities.make_role(server, allow("s3:PutObject", f"arn:aws:s3:::{bucket}/*"), trusted)
    web_session(server, keycloak.sign_in("bob"), role).s3.put_object(Bucket=bucket, Key="a", Body=b"")
    assert error_code(web_session, server, keycloak.sign_in("ann"), role) == "AccessDenied"


def test_the_token_alone_opens_the_catalog(server, keycloak, lake):
    ann, bob = (pyiceberg_catalog(server, lake, {"token": keycloak.sign_in(user)}) for user in GROUPS)
    ann.create_namespace("db")
    ann.create_table("db.t", rows(1).schema).append(rows(10))
    assert len(bob.load_table("db.t").scan().to_arrow()) == 10
    with pytest.raises(ForbiddenError):
        bob.drop_table("db.t")


def test_a_grant_reaches_the_members_of_a_group(teams, keycloak):
    sam = pyiceberg_catalog(teams, "sales-lake", {"token": keycloak.sign_in("sam")})
    sam.create_namespace("db")
    sam.create_table("db.t", rows(1).schema).append(rows(10))
    with pytest.raises(ForbiddenError):
        pyiceberg_catalog(teams, "sales-lake", {"token": keycloak.sign_in("hanna")}).load_table("db.t")
    token = keycloak.sign_in("eve")
    assert error_code(web_session, teams, token) == "AccessDenied", "/partners/sales-admins is another group"
    Firn(teams).text("group", "add", "partners:sales-admins")
    Firn(teams).text("grant", "read", "sales-lake/db", "--group", "partners:sales-admins")
    assert len(pyiceberg_catalog(teams, "sales-lake", {"token": token}).load_table("db.t").scan().to_arrow()) == 10


def test_two_clients_have_their_own_role_policies(make_server, keycloak):
    server = make_server(environment=openid_variables(keycloak.issuer, ROLE_POLICY="readonly") | openid_variables(
        keycloak.issuer, "_OTHER", CLIENT_ID="other", ROLE_POLICY="readwrite")).start()
    sessions = [web_session(server, keycloak.sign_in("ann", client)) for client in ("firn", "other")]
    assert [error_code(each.s3.create_bucket, Bucket="lake") for each in sessions] == ["AccessDenied", None]


def test_one_command_signs_a_user_out_everywhere(teams, keycloak, open_console):
    identities.iam(teams).put_group_policy(GroupName="sales-admins", PolicyName="cli",
                                           PolicyDocument=document(allow("firn:ListGroups")))
    token, cli = keycloak.sign_in("sam"), keycloak.firn(teams, "sam")
    page, rest = keycloak.console(open_console, teams, "sam"), Rest(teams, "sales-lake", token)
    rest.create_namespace("db")
    key = prefix_of(rest.create_table("t")["metadata"]) + "file"
    writers = [vended(teams, rest.ok("GET", table_path("t"), headers=VEND)),
               web_session(teams, token, web_role(teams, keycloak.issuer, allow("s3:*")))]
    own, other = web_session(teams, token, DurationSeconds=604800), web_session(teams, keycloak.sign_in("hanna"))

    def access():
        return [rest.send("GET", table_path("t")).ok, cli.run("group", "list").returncode == 0,
                error_code(own.sts.get_caller_identity) is None,
                *(error_code(each.s3.put_object, Bucket="sales-lake", Key=key) is None for each in writers)]

    assert access() == [True] * 5
    Firn(teams).text("oidc", "end-sessions", keycloak.issuer, "sam")
    assert access() == [False] * 5
    page.reload()
    expect(page.get_by_role("link", name="Sign in with")).to_be_visible()
    other.sts.get_caller_identity()
    await_next_second()
    keycloak.firn(teams, "sam").text("group", "list")
