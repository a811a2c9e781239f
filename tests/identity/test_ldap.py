"""Sign-in through a real OpenLDAP server, the rights of its users, and what ends them."""

import concurrent.futures
import json
import signal

import pytest
import requests

from harness.catalog import Rest, catalog_uri, table_path
from harness.certificates import Authority
from harness.console_client import SESSION, ConsoleClient
from harness.events import eventually
from harness.firn import Firn
from harness.health import cleared, raised
from harness.identities import Identity, allow, assume_role, deny, document, error_code, iam, make_role, trust
from harness.ldap import BASE, GROUPS, PASSWORD, PEOPLE, Slapd, group_dn, refusal, sign_in, try_sign_in, user_dn
from harness.ldap_rights import add_policy, give, key_of, sync_job, writes
from harness.server import DidNotStart

DENIED, DOWN = "AccessDenied", "IDPCommunicationError"
ANN, DATA = user_dn("ann"), group_dn("data")


@pytest.fixture
def slapd(tmp_path):
    with Slapd(tmp_path / "ldap") as started:
        started.add_group("data", started.add_user("ann"))
        yield started


@pytest.fixture
def start(make_server, slapd):
    """Starts a server with the bucket lake, on which the group DATA has all rights."""
    def started(*flags, **settings):
        server = make_server(flags=flags, environment=slapd.settings(**settings)).with_console().start()
        server.client().create_bucket(Bucket="lake")
        give(server, "readwrite", group=DATA)
        return server
    return started


def browser_of(server, login, password=PASSWORD, **options):
    browser = ConsoleClient(server)
    response = browser.request("POST", SESSION, json={"user_name": login, "password": password}, **options)
    browser.session = response.json()
    return browser


def test_a_user_signs_in_for_s3_the_catalog_and_the_console(start, slapd):
    server = start()
    Firn(server).text("grant", "write", "lake/db", "--group", DATA)
    ann = sign_in(server, "ann")
    assert writes(ann) and ann.sts.get_caller_identity()["Arn"] == f"arn:aws:iam::000000000000:user/{ANN}"
    token = requests.post(f"{catalog_uri(server)}/v1/oauth/tokens", timeout=60, data={
        "grant_type": "client_credentials", "client_id": ann.access_key, "client_secret": ann.secret_key,
        "session_token": ann.token}).json()["access_token"]
    catalog = Rest(server, "lake", token)
    catalog.create_namespace("db")
    catalog.create_table("t")
    assert Rest(server, "lake", key_of(server, ANN)).send("GET", table_path("t")).ok
    browser = browser_of(server, "ann")
    assert browser.session["name"] == "ann" and browser.get("/api/lake/k").content == b"x"
    assert browser.get("/api/firn/admin/v1/status").status_code == 403
    assert browser.get("/console/v1/sign-in").json()["ldap"] is True
    assert not browser_of(server, "ann", headers={"Origin": "http://elsewhere.example"}).cookies
    assert not writes(sign_in(server, "ann", Policy=document(allow("s3:GetObject"))))

    slapd.add_user("bob")
    assert "has a policy" in try_sign_in(server, "bob")["Message"]
    assert [user["name"] for user in Firn(server).json("user", "list")["users"]] == [ANN]
    Firn(server).text("user", "disable", ANN)
    assert refusal(server, "ann") == DENIED and not writes(ann)


def test_a_key_from_the_console_follows_its_ldap_user(start):
    server = start("--console-own-keys")
    made = browser_of(server, "ann").request("POST", "/console/v1/keys", json={}).json()
    key = Identity(server, made["access_key"], made["secret_key"])
    assert writes(key)
    Firn(server).text("user", "disable", ANN)
    assert not writes(key)


def test_only_the_right_password_binds_and_a_name_stays_text(start, slapd):
    server = start()
    wrong = try_sign_in(server, "ann", "wrong")
    assert wrong["Code"] == DENIED and try_sign_in(server, "nobody")["Message"] == wrong["Message"]
    for name in ["*", "a*", "ann)(uid=*", "ann)", "\\61nn", "%s", "%d", ANN]:
        assert refusal(server, name) == DENIED, name
    binds = slapd.log_text().count(f'BIND dn="{ANN}" method')
    assert refusal(server, "ann", "") == "ValidationError"
    for password in ["", "\0", PASSWORD + "\0more"]:
        assert not browser_of(server, "ann", password).cookies
    assert not browser_of(server, "ann\0").cookies
    assert slapd.log_text().count(f'BIND dn="{ANN}" method') == binds == 1
    assert PASSWORD not in server.log_text()


def test_guesses_are_limited_also_when_they_arrive_together(start, slapd):
    server = start()
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        codes = list(pool.map(lambda number: refusal(server, "ann", f"guess {number}"), range(40)))
    assert set(codes) == {DENIED, "SlowDown"} and codes.count(DENIED) < 25
    slapd.set_members(DATA, slapd.add_user("bob"))
    assert refusal(server, "bob") is None


def test_odd_names_work_and_policies_see_the_entrys_spelling(start, slapd):
    server = start(USER_FILTER="(|(uid=%s)(mail=%s))")
    unit = slapd.add(f"ou={'Long unit ' * 6}name,{PEOPLE}", "organizationalUnit", ou=f"{'Long unit ' * 6}name")
    name = "Doe, Zoë (R&D/QA*) " + "x" * 40
    dn = slapd.add_user("zoe", f"cn={name.replace(',', chr(92) + ',')},{unit}", cn=name, mail="zoe@example.com")
    team = slapd.add_group("R&D/QA*", dn)
    give(server, add_policy(server, "homes", allow("s3:PutObject", "arn:aws:s3:::lake/${ldap:username}/*"),
                            allow("s3:PutObject", "arn:aws:s3:::lake/shared/*",
                                  Condition={"ForAnyValue:StringEquals": {"ldap:groups": DATA}})),
         group=team.upper().replace(",", ", "))
    for typed in ["zoe", "ZOE", " zoe", "zoe@example.com"]:
        zoe = sign_in(server, typed)
        assert [writes(zoe, f"{home}/k") for home in ("zoe", "ZOE", "shared")] == [True, False, False], typed
    Firn(server).text("group", "remove", DATA)
    slapd.set_members(DATA, dn)
    eventually(lambda: writes(zoe, "shared/k"))
    stored = Firn(server).json("ldap", "check", dn)["name"]
    assert len(stored) > 128 and Firn(server).json("user", "show", stored)["ldap"] == "present"

    slapd.add_user("twin", mail="zoe@example.com")
    assert refusal(server, "zoe@example.com") == DENIED
    slapd.set_members(team, slapd.add_user("zoe/sub"))
    assert refusal(server, "zoe/sub") == "LimitExceeded"


def test_groups_follow_the_server_and_a_new_deny_applies_at_once(start, slapd):
    server = start(SYNC_INTERVAL="1d")
    interns = slapd.add_group("interns", ANN)
    ann = sign_in(server, "ann")
    key = key_of(server, ANN)
    give(server, add_policy(server, "no-writes", deny("s3:PutObject")), group=interns)
    assert not writes(ann) and not writes(key)
    assert "only on the LDAP server" in Firn(server).refused("group", "remove-member", interns, ANN)
    Firn(server).text("user", "add", "local")
    assert "only on the LDAP server" in Firn(server).refused("group", "add-member", DATA, "local")
    assert error_code(iam(server).update_group, GroupName=interns, NewGroupName="other") == "ValidationError"
    slapd.set_members(interns)
    sign_in(server, "ann")
    assert writes(ann) and writes(key)


def test_a_local_namesake_gives_an_ldap_user_nothing(start, slapd):
    server = start()
    bob = slapd.add_user("bob")
    Firn(server).text("user", "add", bob, "--policy", "readwrite")
    Firn(server).text("group", "add", slapd.add_group("admins", bob), "--policy", "consoleAdmin")
    assert refusal(server, "bob") == DENIED
    assert "already exists" in Firn(server).refused("ldap", "add-user", "bob")


@pytest.mark.parametrize("dialect", [{}, {"Id": "firn:minio"}], ids=["AWS", "MinIO"])
def test_a_login_name_does_not_stand_for_the_local_user_of_that_name(start, dialect):
    server = start()
    Firn(server).text("user", "add", "ann", "--policy", "consoleAdmin")
    own_keys = json.loads(document(allow("iam:CreateAccessKey", "arn:aws:iam::*:user/${aws:username}")))
    iam(server).put_group_policy(GroupName=DATA, PolicyName="own-keys", PolicyDocument=json.dumps(own_keys | dialect))
    ann = sign_in(server, "ann")
    assert error_code(ann.iam.create_access_key, UserName="ann") == DENIED
    assert ann.iam.create_access_key()["AccessKey"]["UserName"] == ANN
    server.client().put_bucket_policy(Bucket="lake", Policy=document(deny(
        "s3:PutObject", "arn:aws:s3:::lake/*", Principal="*", Condition={"StringEquals": {"aws:username": "ann"}})))
    assert writes(ann)
    Firn(server).text("user", "remove", "ann")
    assert not writes(ann) and ann.iam.create_access_key()["AccessKey"]["UserName"] == ANN


def test_another_users_attribute_or_a_hidden_one_disables_no_key(start, slapd):
    server = start(USER_FILTER="(|(uid=%s)(mail=%s))")
    dan = slapd.add_user("dan", f"cn=Dan Doe,{PEOPLE}", cn="Dan Doe")
    slapd.set_members(DATA, ANN, dan)
    session = sign_in(server, "dan")
    slapd.set(ANN, "mail", "dan")
    assert Firn(server).json("ldap", "check", dan)["login"] == "dan"
    slapd.stop()
    slapd.start("access to attrs=uid by * search")
    eventually(lambda: "cannot read the login name" in str(sync_job(server)))
    assert writes(session)


def test_the_login_name_is_never_that_of_another_entry(start, slapd):
    server = start(USER_FILTER="(|(mail=%s)(uid=%s))")
    eve = slapd.add_user("eve", f"cn=ann,{PEOPLE}", cn="ann")
    slapd.set_members(DATA, ANN, eve)
    assert Firn(server).json("ldap", "check", "eve")["login"] == "eve"
    slapd.set(eve, "mail", "ann")
    assert "another entry has its login name" in try_sign_in(server, "eve")["Message"]


def test_an_entry_that_is_replaced_between_two_checks_ends_its_predecessors_credentials(start, slapd):
    server = start(SYNC_INTERVAL="1d")
    credentials = [sign_in(server, "ann"), key_of(server, ANN)]
    slapd.remove(ANN)
    slapd.add_user("ann")
    assert writes(sign_in(server, "ann")) and not any(map(writes, credentials))
    assert "entry was replaced" in server.log_text()


def test_a_group_that_is_gone_is_named(start, slapd):
    server = start()
    slapd.remove(DATA)
    eventually(lambda: f"the group {DATA} apply to nobody" in server.log_text())
    assert Firn(server).json("group", "show", DATA)["ldap"] == "absent"
    raised(server, "ldap_group_absent", DATA)
    slapd.add_group("data")
    cleared(server, "ldap_group_absent")
    eventually(lambda: Firn(server).json("group", "show", DATA)["ldap"] == "present")


@pytest.mark.parametrize("removal", ["deleted", "filtered out"])
def test_a_removed_user_loses_all_credentials_and_a_successor_does_not_revive_them(start, slapd, removal):
    server = start(USER_FILTER="(&(uid=%s)(!(description=disabled)))")
    slapd.set_members(DATA, ANN, slapd.add_user("bob"))
    ann, bob, browser = sign_in(server, "ann"), sign_in(server, "bob"), browser_of(server, "ann")
    give(server, "readwrite", user="ann")
    role = make_role(server, document(allow("s3:*")), trust({"AWS": f"arn:aws:iam::000000000000:user/{ANN}"}))
    credentials = [ann, key_of(server, ANN), assume_role(ann), assume_role(ann, role)]
    assert all(map(writes, credentials))
    if removal == "deleted":
        slapd.remove(ANN)
    else:
        slapd.set(ANN, "description", "disabled")
    assert refusal(server, "ann") == DENIED
    eventually(lambda: Firn(server).json("user", "show", ANN)["ldap"] == "absent")
    assert not any(map(writes, credentials)) and browser.get(SESSION).status_code == 401 and writes(bob)
    assert "no longer has" in Firn(server).refused("key", "add", ANN)

    if removal == "deleted":
        slapd.add_user("ann")
    else:
        slapd.set(ANN, "description")
    assert writes(sign_in(server, "ann"))
    assert list(map(writes, credentials)) == [False, removal == "filtered out", False, False]
    slapd.set_members(DATA)
    eventually(lambda: not writes(bob))


@pytest.mark.parametrize("outage", ["stopped", "hung", "searches hidden", "groups hidden", "groups unreadable"])
def test_during_an_outage_sign_in_fails_and_existing_credentials_work(start, slapd, outage):
    server = start()
    ann = sign_in(server, "ann")
    key = key_of(server, ANN)
    if outage == "hung":
        slapd.process.send_signal(signal.SIGSTOP)
    else:
        slapd.stop()
    if outage == "groups unreadable":
        slapd.start(f'access to dn.subtree="{GROUPS}" by * search')
    elif outage.endswith("hidden"):
        slapd.start(f'access to dn.subtree="{BASE if outage == "searches hidden" else GROUPS}" by * auth')
    assert refusal(server, "ann") == DOWN and "LDAP server" in server.log_text()
    if outage != "hung":
        assert not browser_of(server, "ann").cookies
        eventually(lambda: sync_job(server)["failures"])
    assert writes(ann) and writes(key)
    server.restart()
    assert writes(ann) and writes(key)
    slapd.stop()
    slapd.start()
    assert writes(sign_in(server, "ann")) and writes(key)


def test_a_user_whose_groups_exceed_the_servers_limit_gets_no_part_of_them(start, slapd):
    server = start()
    slapd.set_members(DATA, ANN, slapd.add_user("bob"))
    ann, bob = sign_in(server, "ann"), sign_in(server, "bob")
    slapd.add_group("second", ANN)
    slapd.add_group("third", ANN)
    slapd.stop()
    slapd.start("sizelimit 2")
    assert "too many groups" in try_sign_in(server, "ann")["Message"]
    assert refusal(server, "ann", "wrong") == DENIED
    eventually(lambda: not writes(ann))
    assert writes(bob)


def test_tls_is_the_default_and_verifies_the_certificate(make_server, slapd, tmp_path):
    server, plain = make_server(), f"127.0.0.1:{slapd.port}"
    stranger = str(Authority(tmp_path / "stranger").file)
    for settings, works in [({"CA": ""}, False), ({"CA": stranger}, False), ({"SERVER": plain}, False),
                            ({"SERVER": f"localhost:{slapd.tls_port}"}, False), ({"CA": str(slapd.folder)}, True),
                            ({"CA": stranger, "SKIP_VERIFY": "true"}, True),
                            ({"SERVER": plain, "STARTTLS": "true"}, True),
                            ({"SERVER": plain, "STARTTLS": "true", "INSECURE": "true", "CA": stranger}, False),
                            ({"SERVER": plain, "INSECURE": "true"}, True)]:
        # The host's ldap.conf, here as a variable, must not switch the check off.
        server.environment = slapd.settings(**settings) | {"LDAPTLS_REQCERT": "never"}
        binds = slapd.log_text().count(" BIND ")
        done = Firn(server.start()).run("ldap", "check", "ann", "--json")
        assert (done.returncode == 0) == works == (slapd.log_text().count(" BIND ") > binds), (settings, done)
        assert not works or json.loads(done.stdout) == {"name": ANN, "login": "ann", "groups": [DATA]}
        assert server.stop() == 0


def accepts_certificate(server):
    accepted = Firn(server.start()).run("ldap", "check", "ann").returncode == 0
    assert server.stop() == 0
    return accepted


@pytest.mark.parametrize(("extensions", "works"), [
    ("subjectAltName=DNS:other.example\n", False), ("subjectAltName=DNS:other.example,IP:127.0.0.1\n", True),
    ("extendedKeyUsage=serverAuth\n", True)])
def test_the_common_name_counts_only_without_alternative_names(make_server, slapd, extensions, works):
    slapd.stop()
    slapd.certificate, slapd.key = slapd.authority.issue("127.0.0.1", extensions)
    slapd.start()
    assert accepts_certificate(make_server(environment=slapd.settings())) == works


def test_ssl_cert_dir_applies_unless_a_ca_is_named(make_server, slapd, tmp_path):
    stranger = Authority(tmp_path / "stranger")
    server, directories = make_server(), f"{tmp_path / 'missing'}:{slapd.folder}"
    for ca, works in [("", True), (str(stranger.file), False)]:
        server.environment = slapd.settings(CA=ca) | {"SSL_CERT_DIR": directories}
        assert accepts_certificate(server) == works, ca


def test_groups_by_login_name_in_several_bases(start, slapd):
    unix = slapd.add(f"ou=unix,{BASE}", "organizationalUnit", ou="unix")
    staff = slapd.add(f"cn=staff,{unix}", "posixGroup", cn="staff", gidNumber="50", memberUid="ann")
    server = start(GROUP_BASE=f"{GROUPS}; {unix};{BASE}", GROUP_FILTER="(|(member=%d)(memberUid=%s))")
    assert Firn(server).json("ldap", "check", "ANN")["groups"] == [DATA, staff]
    assert "has no entry" in Firn(server).refused("ldap", "add-group", group_dn("missing"))
    assert "has no entry" in Firn(server).refused("ldap", "add-user", f"cn=searcher,{BASE}")


@pytest.mark.parametrize(("settings", "said"), [
    ({"USER_FILTER": "(uid=ann)"}, "user filter"), ({"USER_BASE": "people"}, "not a DN"),
    ({"GROUP_FILTER": "(cn=*)"}, "group filter"), ({"GROUP_BASE": ""}, "or neither"),
    ({"SERVER": "ldaps://127.0.0.1"}, "HOST"), ({"CA": "/dev/null"}, "PEM"), ({"SYNC_INTERVAL": "0"}, "1s to 1d")])
def test_invalid_settings_stop_the_start(make_server, tmp_path, settings, said):
    server = make_server(environment=Slapd(tmp_path / "ldap").settings(**settings))
    with pytest.raises(DidNotStart):
        server.start()
    assert said in server.log_text()


def test_without_ldap_a_sign_in_says_so(server):
    assert try_sign_in(server, "ann")["Message"].startswith("LDAP is not configured")
    assert "not configured" in Firn(server).refused("ldap", "check", "ann")
