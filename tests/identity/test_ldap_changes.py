"""Entries that move, close, vanish and return, and checks that are slow or fail."""

import contextlib
import json
import re
import select
import socket
import socketserver
import threading
import time

import pytest

from harness.events import eventually
from harness.firn import Firn
from harness.health import cleared, problems, raised
from harness.identities import deny, document
from harness.ldap import GROUPS, PEOPLE, Slapd, group_dn, refusal, sign_in, user_dn
from harness.ldap_rights import add_policy, await_sync, give, key_of, writes
from harness.minio_admin import MinioAdmin
from harness.network import Unavailable, run

ANN, DATA = user_dn("ann"), group_dn("data")
TYPO = "(&(objectClass=inetOrgPersn)(uid=%s))"
ACCOUNT_SCHEMA = "".join(
    f"attributetype ( 2.999.{number} NAME '{name}' SYNTAX 1.3.6.1.4.1.1466.115.121.1.40 )\n"
    for number, name in enumerate(
        ["objectGUID", "sAMAccountName", "userAccountControl", "accountExpires", "nsAccountLock"]))


@pytest.fixture
def slapd(tmp_path):
    with Slapd(tmp_path / "ldap") as started:
        started.add_group("data", started.add_user("ann"))
        yield started


@pytest.fixture
def store(make_server, slapd, tmp_path):
    server = make_server(flags=["--audit-log", str(tmp_path / "audit")], environment=slapd.settings()).start()
    server.client().create_bucket(Bucket="lake")
    give(server, "readwrite", group=DATA)
    return server


def restart(server, settings):
    server.environment = settings
    server.restart()


def add_users(server, slapd, count):
    """The key of each new user, by its DN."""
    dns = [slapd.add_user(f"u{number}") for number in range(count)]
    return {dn: key_of(server, give(server, "readwrite", user=dn)) for dn in dns}


@contextlib.contextmanager
def serving(address, handle):
    with socketserver.ThreadingTCPServer(address, lambda client, *_: handle(client)) as listener:
        listener.daemon_threads = True
        threading.Thread(target=listener.serve_forever, args=[0.05], daemon=True).start()
        try:
            yield listener.server_address[1]
        finally:
            listener.shutdown()


def relay(slapd, client, on_request=lambda _: None):
    with socket.create_connection(("127.0.0.1", slapd.port)) as upstream, contextlib.suppress(OSError):
        while data := (source := select.select([client, upstream], [], [])[0][0]).recv(65536):
            if source is client:
                on_request(data)
            (upstream if source is client else client).sendall(data)


def test_a_moved_user_keeps_its_name_keys_and_block_and_its_old_dn_gives_nothing(store, slapd):
    firn = Firn(store)
    give(store, "readwrite", user="ann")
    credentials = [sign_in(store, "ann"), key_of(store, "ann")]
    unit = slapd.add(f"ou=other,{PEOPLE}", "organizationalUnit", ou="other")
    moved = slapd.move(ANN, f"uid=anna,{unit}")
    eventually(lambda: firn.json("user", "show", ANN).get("ldap_dn") == moved)
    assert all(map(writes, credentials)) and firn.json("ldap", "check", ANN)["stored_name"] == ANN
    for name in ["Anna", moved, ANN.upper().replace(",", " , "), ANN.replace("ann", "\\61nn")]:
        assert firn.json("user", "show", name)["name"] == ANN
        assert firn.json("grant", "read", "lake/db", "--user", name)["name"] == ANN
    for name in ["ann", ANN + "\\", ANN.replace(",", "\\,", 1)]:
        assert "does not exist" in firn.refused("user", "show", name)

    slapd.set_members(DATA, moved)
    slapd.add_user("ann")
    other = firn.json("ldap", "add-user", "ann")["name"]
    assert other != ANN and firn.json("user", "show", "ann")["name"] == other
    assert refusal(store, "ann") == "AccessDenied" and all(map(writes, credentials))
    firn.text("user", "disable", "anna")
    slapd.set_members(DATA, slapd.move(moved, user_dn("anna")))
    assert refusal(store, "anna") == "AccessDenied"


def test_a_new_entry_at_a_deleted_users_dn_inherits_only_its_block(store, slapd):
    give(store, "consoleAdmin", user="ann")
    Firn(store).text("user", "disable", "ann")
    slapd.remove(ANN)
    slapd.add_user("ann")
    assert refusal(store, "ann") == "AccessDenied"
    shown = Firn(store).json("user", "show", "ann")
    assert (shown["name"], shown["policies"], shown["enabled"]) == (ANN, [], False)


def test_a_renamed_group_keeps_its_rights_and_its_old_dn_gives_nothing(store, slapd):
    interns, unstored = slapd.add_group("interns", ANN), slapd.add_group("unstored", ANN)
    give(store, add_policy(store, "no-pii", deny("s3:*", "arn:aws:s3:::lake/pii")), group=interns)
    names = ["interns", "unstored", "renamed"]
    store.client().put_bucket_policy(Bucket="lake", Policy=document(*(
        deny("s3:*", f"arn:aws:s3:::lake/{name}", Principal="*",
             Condition={"ForAnyValue:StringEquals": {"ldap:groups": group_dn(name)}}) for name in names)))
    ann = sign_in(store, "ann")
    for dn, name in [(interns, "externals"), (unstored, "renamed"), (DATA, "analysts")]:
        slapd.move(dn, group_dn(name))
    slapd.add_group("data", slapd.add_user("bob"))
    assert refusal(store, "bob") == "AccessDenied"
    await_sync(store)
    assert writes(ann) and not any(writes(ann, key) for key in ["pii", *names])
    assert Firn(store).json("ldap", "add-group", group_dn("externals"))["name"] == interns
    assert refusal(store, "bob") == "AccessDenied"
    assert give(store, "readonly", group=DATA) != DATA and not writes(sign_in(store, "bob"))


def test_a_group_that_is_created_again_denies_at_the_next_sign_in(store, slapd):
    restart(store, slapd.settings(SYNC_INTERVAL="1d"))
    give(store, add_policy(store, "nothing", deny("s3:*")), group=slapd.add_group("interns", ANN))
    slapd.remove(group_dn("interns"))
    slapd.add_group("interns", ANN)
    assert not writes(sign_in(store, "ann"))


def test_a_wrong_filter_pauses_removals_but_a_deletion_applies(store, slapd):
    keys = add_users(store, slapd, 4)
    restart(store, slapd.settings(USER_FILTER=TYPO))
    assert "4 users" in raised(store, "ldap_removals_paused")["message"]
    slapd.remove(user_dn("u0"))
    eventually(lambda: not writes(keys[user_dn("u0")]))
    assert list(map(writes, keys.values())) == [False, True, True, True]


def test_a_group_that_a_wrong_filter_hides_is_named(store, slapd):
    restart(store, slapd.settings() | {"FIRN_LDAP_GROUP_FILTER": "(&(objectClass=groupOfName)(member=%d))"})
    raised(store, "ldap_group_absent")
    restart(store, slapd.settings())
    cleared(store, "ldap_group_absent")


def test_a_deny_of_a_groups_former_dn_holds_after_the_user_returns(store, slapd):
    interns = slapd.add_group("interns", ANN)
    add_policy(store, "closed", deny("s3:PutObject", "arn:aws:s3:::lake/closed",
                                     Condition={"ForAnyValue:StringEquals": {"ldap:groups": interns}}))
    key = key_of(store, give(store, "closed", user="ann"))
    slapd.move(interns, group_dn("trainees"))
    away = slapd.move(ANN, f"uid=ann,{GROUPS}")
    eventually(lambda: not writes(key))
    slapd.move(away, ANN)
    eventually(lambda: writes(key))
    assert not writes(key, "closed")


def test_revoking_by_a_login_name_is_not_taken_for_a_providers_user(store):
    session = sign_in(store, "ann")
    Firn(store).text("oidc", "add", "https://127.0.0.1:1", "--client-id", "firn")
    status = MinioAdmin(store).send("POST", "revoke-tokens/builtin", user="ann", fullRevoke="true").status
    assert (status, writes(session)) in [(404, True), (204, False)]


def test_a_confirmed_removal_applies_once_and_keys_return(store, slapd):
    firn, keys = Firn(store), list(add_users(store, slapd, 3).values())
    firn.text("key", "disable", keys[0].access_key)
    assert "No removal" in firn.text("ldap", "confirm-removals")
    restart(store, slapd.settings(USER_BASE=GROUPS))
    raised(store, "ldap_removals_paused")
    assert writes(keys[2]) and firn.json("ldap", "confirm-removals") == {"users": 3}
    cleared(store, "ldap_removals_paused")
    assert not any(map(writes, keys))
    firn.text("key", "disable", keys[1].access_key)
    for user_filter in ["(uid=%s)", TYPO]:
        restart(store, slapd.settings(USER_FILTER=user_filter))
        await_sync(store)
        assert list(map(writes, keys)) == [False, False, True]


def test_the_state_of_an_account_is_read_whatever_the_filter(store, slapd):
    slapd.stop()
    slapd.start(ACCOUNT_SCHEMA)
    slapd.set(ANN, "objectClass", "inetOrgPerson", "extensibleObject")
    slapd.set(ANN, "objectGUID", "16 bytes of GUID")
    slapd.set(ANN, "sAMAccountName", "ann")
    key = key_of(store, give(store, "readwrite", user="ann"))
    assert ANN in raised(store, "ldap_state_unreadable")["message"]
    assert "cannot read userAccountControl" in Firn(store).text("ldap", "check", "ann")
    for attribute, closed, opened in [("userAccountControl", "514", "512"), ("nsAccountLock", "TRUE", "FALSE"),
                                      ("accountExpires", "132000000000000000", str(2**63 - 1))]:
        slapd.set(ANN, attribute, closed)
        assert refusal(store, "ann") == "AccessDenied"
        eventually(lambda: not writes(key))
        slapd.set(ANN, attribute, opened)
        eventually(lambda: writes(key))
    cleared(store, "ldap_state_unreadable")


def test_a_slow_run_checks_accounts_first_and_continues_after_a_restart(store, slapd):
    keys, asked = add_users(store, slapd, 8), []

    def delay(request):
        if found := re.search(rb"member..(uid=u\d.*?dc=com)", request, re.DOTALL):
            asked.append(found[1].decode())
            time.sleep(3.1)  # Each user then has a batch of its own.

    with serving(("127.0.0.1", 0), lambda client: relay(slapd, client, delay)) as port:
        restart(store, slapd.settings(SERVER=f"127.0.0.1:{port}", INSECURE="true"))
        eventually(lambda: asked)
        slapd.remove(asked[0])
        eventually(lambda: not writes(keys[asked[0]]))
        assert len(asked) < len(keys)
        eventually(lambda: len(asked) >= 3)
        store.kill()
        done, count = asked[:2], len(asked)
        store.start()
        eventually(lambda: len(asked) > count)
        assert asked[count] not in done


def test_users_who_are_not_checked_in_time_are_named(store, slapd):
    sign_in(store, "ann")
    assert not problems(store, "ldap_user_unchecked")
    slapd.stop()
    raised(store, "ldap_user_unchecked", ANN)
    slapd.start()
    cleared(store, "ldap_user_unchecked")


def test_the_next_address_is_tried_when_one_closes_the_connection(make_server, slapd, tmp_path):
    hosts, accepted = tmp_path / "hosts", []
    hosts.write_text("127.0.0.1 corp.test\n127.0.0.2 corp.test\n")
    prefix = ["unshare", "-m", "sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"', str(hosts)]
    try:
        run(*prefix, "true")
    except Unavailable as cause:
        pytest.skip(str(cause))

    def close_the_first(client):
        accepted.append(client.getsockname())
        if accepted[-1] != accepted[0]:
            relay(slapd, client)

    with serving(("127.0.0.1", 0), close_the_first) as port, serving(("127.0.0.2", port), close_the_first):
        settings = slapd.settings(SERVER=f"corp.test:{port}", INSECURE="true")
        server = make_server(environment=settings | {"RESOLV_MULTI": "on"})
        command = server.command
        server.command = lambda: prefix + command()
        firn = Firn(server.start())
        assert [firn.json("ldap", "check", "ann")["name"] for _ in range(2)] == [ANN] * 2 and len(accepted) == 3


def test_all_spellings_of_a_name_share_its_guesses_and_only_known_names_are_audited(store, tmp_path):
    assert refusal(store, "a-mistyped-password") == "AccessDenied"
    spellings = [a + b + c for a in "a\uff41" for b in "n\uff4e" for c in "n\uff4e"]
    assert "SlowDown" in [refusal(store, name, "wrong") for name in spellings * 4]
    store.stop()
    lines = [line for line in (tmp_path / "audit").read_text().splitlines() if "AssumeRoleWithLDAPIdentity" in line]
    assert any('"subject": "ann"' in json.dumps(json.loads(line)) for line in lines)
    assert not any("mistyped" in line for line in lines)
