"""The users of an OpenID Connect provider: their groups, the end of their sessions, and their use of the CLI."""

import hashlib
import time
import uuid

import pytest

from harness import oidc
from harness.catalog import Rest, table_path
from harness.console_client import ConsoleClient
from harness.firn import Firn
from harness.identities import allow, assume_role, deny, document, error_code, iam, make_role, unique
from harness.imports import serve
from harness.minio_admin import MinioAdmin
from harness.server import FirnServer
from harness.table_rights import VEND, prefix_of, vended
from harness.web_users import firn_with_token, openid_variables, web_role, web_session

ALL = {"sts", "derived", "vended", "bearer", "console"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    yield from serve(FirnServer(tmp_path_factory.mktemp("sso")).with_console())


@pytest.fixture(scope="module")
def file(server):
    """The key of a file in the table lake/db.t."""
    server.client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    key = prefix_of(Rest(server, "lake").create_table("t")["metadata"]) + "file"
    server.client().put_object(Bucket="lake", Key=key)
    return key


@pytest.fixture
def provider(server):
    with oidc.Provider() as made:
        configure(server, made, "--group-claim", "groups", "--policy-claim", "policy")
        yield made


def configure(server, provider, *flags, client=oidc.CLIENT_ID):
    Firn(server).text("oidc", "add", provider.url, "--client-id", client, "--replace", *flags)


def make_group(server, *statements, name=None):
    name = name or unique("group")
    Firn(server).text("group", "add", name)
    if statements:
        iam(server).put_group_policy(GroupName=name, PolicyName="test", PolicyDocument=document(*statements))
    return name


def grant(server, group):
    for target in (["lake/db"], ["lake", "--prefix", "/"]):
        Firn(server).text("grant", "read", *target, "--group", group)
    return group


def works(session):
    return error_code(session.sts.get_caller_identity) is None


class Person:
    """One user, signed in on every path."""

    def __init__(self, server, provider, file, **claims):
        provider.claims = {"iat": int(time.time())} | claims
        self.file, self.token = file, provider.token(**provider.claims)
        self.rest, session = Rest(server, "lake", self.token), web_session(server, self.token, DurationSeconds=86400)
        self.keys = {"sts": session, "derived": assume_role(session),
                     "vended": vended(server, self.rest.ok("GET", table_path("t"), headers=VEND))}
        self.browser = ConsoleClient(server)
        assert self.browser.finish_oidc(self.browser.begin_oidc(provider)) is None

    def reads(self):
        """The paths on which the table can be read."""
        results = {name: error_code(each.s3.head_object, Bucket="lake", Key=self.file) is None
                   for name, each in self.keys.items()}
        results["bearer"] = self.rest.send("GET", table_path("t")).ok
        results["console"] = self.browser.get(f"/api/lake/{self.file}").ok
        return {name for name, passed in results.items() if passed}


def test_changes_of_a_group_reach_live_sessions_on_every_path(server, provider, file):
    firn, group, later = Firn(server), grant(server, make_group(server)), unique("later")
    others = [str(uuid.uuid4()) for _ in range(198)]
    person = Person(server, provider, file, groups=[*others, f"/{group}", later])
    assert person.reads() == ALL
    assert len(person.keys["vended"].token) < 7_600  # This leaves room for a longer location and more claims.
    for command, paths in (("disable", set()), ("enable", ALL), ("remove", set()), ("add", set())):
        firn.text("group", command, group)
        assert person.reads() == paths, command
    grant(server, group)
    assert person.reads() == ALL
    make_group(server, deny(["s3:*", "s3tables:*"]), name=later)
    assert not person.reads()


def test_groups_count_only_with_the_group_claim(server, provider):
    group = make_group(server, allow("s3:*"))
    session = web_session(server, provider.token(groups=[group], policy="readonly"))
    configure(server, provider, "--policy-claim", "groups")
    assert not works(session)
    assert error_code(web_session, server, provider.token(groups=[group])) == "AccessDenied"


def test_only_the_whole_path_names_a_group(server, provider):
    top = make_group(server)
    make_group(server, name=f"{top}:eu")
    accepted = [top, f"/{top}", f"/{top}/eu", f"{top}/eu"]
    rejected = [f"/other/{top}", f"/{top}/us", f"/{top}:eu", top.upper(), f"other,{top}", f"//{top}", "/", ""]
    assert [value for value in accepted + rejected
            if error_code(web_session, server, provider.token(groups=[value])) is None] == accepted


def test_a_groups_deny_binds_claimed_policies_and_roles(server, provider, file):
    closed, other = (web_role(server, provider.url, allow("s3:*")) for _ in range(2))
    group = make_group(server, deny("s3:PutObject"), deny("sts:AssumeRole", closed))
    token = provider.token(groups=[group], policy="readwrite")
    s3 = web_session(server, token).s3
    assert error_code(s3.head_object, Bucket="lake", Key=file) is None
    assert error_code(s3.put_object, Bucket="lake", Key="a") == "AccessDenied"
    assert [error_code(web_session, server, token, role) for role in (closed, other)] == ["AccessDenied", None]
    for incomplete in ({"_claim_names": {"groups": "src1"}}, {"hasgroups": True}):
        assert error_code(web_session, server, provider.token(policy="readwrite", **incomplete)) == "AccessDenied"


def test_a_new_client_does_not_inherit_a_role_policy(make_server, provider):
    server = make_server(environment=openid_variables(provider.url, ROLE_POLICY="consoleAdmin")).start()
    configure(server, provider, "--client-id", "notebook", "--group-claim", "groups")
    tokens = [provider.token(), provider.token(aud="notebook")]
    assert [error_code(web_session, server, token) for token in tokens] == [None, "AccessDenied"]


def test_one_command_ends_all_that_a_subject_began(server, provider, file):
    group = grant(server, make_group(server, allow("sts:AssumeRole")))
    ann, bob = (Person(server, provider, file, sub=name, groups=[group]) for name in ("ann", "bob"))
    role, second = web_role(server, provider.url, allow("*")), make_role(server, allow("*"))
    for person in (ann, bob):
        direct = web_session(server, person.token, role)
        person.keys |= {"role": direct, "chained": assume_role(direct, second),
                        "assumed": assume_role(person.keys["sts"], second)}
    Firn(server).text("oidc", "end-sessions", provider.url, "ann")
    server.restart()
    assert (ann.reads(), bob.reads()) == (set(), ALL | {"role", "chained", "assumed"})
    for token in (ann.token, provider.token(sub="ann", groups=[group])):
        assert error_code(web_session, server, token) == error_code(web_session, server, token, role) == "AccessDenied"
    # The provider's clock is ahead.
    again = web_session(server, provider.token(sub="ann", groups=[group], iat=int(time.time()) + 600))
    assert works(again)
    Firn(server).text("oidc", "end-sessions", provider.url, "ann")
    assert not works(again)


def test_each_name_of_a_user_ends_its_sessions_at_that_provider(server, provider):
    def sign_in(name, at=provider):
        return web_session(server, at.token(sub=f"id-{name}", preferred_username=name, email=f"{name}@example.com",
                                            policy="readonly"))

    with oidc.Provider() as second:
        configure(server, second, "--policy-claim", "policy")
        sessions = [sign_in("a", second), *map(sign_in, "abcde")]
    for name in ("a", "B@example.com"):
        Firn(server).text("oidc", "end-sessions", provider.url, name)
    for name in ("id-c", oidc.encode(hashlib.sha256(f"openid:id-d:{provider.url}".encode()).digest())):
        assert MinioAdmin(server).send("POST", "revoke-tokens/builtin", user=name, fullRevoke="true").status == 204
    assert list(map(works, sessions)) == [True, False, False, False, False, True]
    assert "No provider" in Firn(server).refused("oidc", "end-sessions", provider.url + "x", "a")
    assert Firn(server).run("oidc", "end-sessions", provider.url, "").returncode != 0


def test_role_sessions_end_with_their_client_and_their_provider(server, provider):
    role = web_role(server, provider.url, allow("s3:*"))
    first = web_session(server, provider.token(), role)
    configure(server, provider, client="next")
    second = web_session(server, provider.token(aud="next"), role)
    assert (works(first), works(second)) == (False, True)
    Firn(server).text("oidc", "remove", provider.url)
    configure(server, provider, client="next")
    assert not works(second)


def test_each_client_in_the_variables_has_its_rights_and_its_sessions_do_not_return(make_server, provider):
    readers = openid_variables(provider.url, ROLE_POLICY="readonly")
    writers = openid_variables(provider.url, "_APP", CLIENT_ID="app", ROLE_POLICY="writeonly")
    server = make_server(environment=readers | writers).start()
    server.client().create_bucket(Bucket="lake")
    reader, writer = (web_session(server, provider.token(aud=client)) for client in ("firn", "app"))
    for call, codes in (("put_object", ["AccessDenied", None]), ("get_object", [None, "AccessDenied"])):
        assert [error_code(getattr(each.s3, call), Bucket="lake", Key="a") for each in (reader, writer)] == codes
    assert "writeonly" in Firn(server).text("oidc", "show", provider.url)
    for variables, expected in ((readers, [True, False]), ({}, [False, False]), (readers | writers, [False, False])):
        server.environment = variables
        server.restart()
        assert [works(reader), works(writer)] == expected
    assert works(web_session(server, provider.token(aud="app")))


def test_a_provider_of_the_variables_takes_a_group_claim_and_cannot_be_removed(make_server, provider):
    server = make_server(environment=openid_variables(provider.url)).start()
    firn, token = Firn(server), provider.token(groups=[make_group(server)])
    arn = firn.json("oidc", "show", provider.url)["arn"]
    for code in ("AccessDenied", None):
        assert error_code(web_session, server, token) == code
        assert "MINIO_IDENTITY_OPENID_CONFIG_URL" in firn.refused("oidc", "remove", provider.url)
        assert error_code(iam(server).delete_open_id_connect_provider, OpenIDConnectProviderArn=arn) == "DeleteConflict"
        configure(server, provider, "--group-claim", "groups")
    server.environment = {}
    server.restart()
    firn.text("oidc", "remove", provider.url)
    assert error_code(web_session, server, token) == "InvalidIdentityToken"


def test_the_cli_needs_no_stored_key(server, provider):
    group = make_group(server, allow("firn:ListGroups"))
    token = provider.token(groups=[group])
    role = web_role(server, provider.url, allow("firn:ListGroups"))
    for firn in (firn_with_token(server, token), firn_with_token(server, provider.token(), AWS_ROLE_ARN=role),
                 Firn(server, web_session(server, token).sdk_environment())):
        assert group in firn.text("group", "list")
        assert "AccessDenied" in firn.refused("user", "add", "nobody")
    assert "token has expired" in firn_with_token(server, provider.token(exp=1)).refused("group", "list")
    assert "absent" in Firn(server, {"AWS_WEB_IDENTITY_TOKEN_FILE": "absent"}).run("group", "list").stderr
    Firn(server, server.sdk_environment() | {"AWS_SESSION_TOKEN": "of another system"}).text("group", "list")


def test_a_session_cannot_change_its_own_groups(server, provider):
    own, other = make_group(server, allow("*")), make_group(server)
    firn = firn_with_token(server, provider.token(groups=[own]))
    firn.text("policy", "attach", "readonly", "--group", other)
    assert "their own" in firn.refused("policy", "attach", "readonly", "--group", own)
