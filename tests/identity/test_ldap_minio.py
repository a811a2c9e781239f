"""LDAP with MinIO's variables, mc, and the export of a real MinIO."""

import json

import pytest

from harness import tiers
from harness.firn import Firn
from harness.identities import Identity, allow, deny, document, error_code
from harness.ldap import Slapd, group_dn, refusal, sign_in, user_dn
from harness.minio_admin import Mc

ANN, BOB, DATA, CAREFUL = user_dn("ann"), user_dn("bob"), group_dn("data"), group_dn("careful")
SECRET = "a-service-account-secret"
FOLDERS = ["${ldap:username}", "by/${aws:userid}", "dn/${ldap:user}", "own/${aws:username}"]
HOMES = document(allow(["s3:PutObject"], [f"arn:aws:s3:::lake/{folder}/*" for folder in FOLDERS]))
KEYS = ["k", "ann/k", "bob/k", f"by/{ANN}/k", "by/ann/k", f"dn/{ANN}/k", "own/ann/k", f"own/{ANN}/k", "secret/k"]


@pytest.fixture
def slapd(tmp_path):
    with Slapd(tmp_path / "ldap") as started:
        for name in ("ann", "bob", "cat"):
            started.add_user(name)
        started.add_group("data", BOB)
        started.add_group("careful", BOB)
        yield started


def set_up(server, folder):
    """The commands of a MinIO installation with LDAP."""
    folder.mkdir()
    mc = Mc(server, folder)
    mc.text("mb it/lake")
    for name, text in [("homes", HOMES), ("no-secrets", document(deny(["s3:*"], ["arn:aws:s3:::lake/secret/*"])))]:
        (folder / "policy.json").write_text(text)
        mc.text(f"admin policy create it {name} policy.json")
    mc.text("idp ldap policy attach it homes --user", "UID=ann, OU=people, DC=example, DC=com")
    mc.text("idp ldap policy attach it readwrite --group", DATA)
    mc.text("idp ldap policy attach it no-secrets --group", CAREFUL)
    mc.text("idp ldap policy attach it readwrite --user", user_dn("cat"))
    for name in ("ann", "bob", "cat"):
        mc.text(f"idp ldap accesskey create it {name} --access-key {name}-key --secret-key {SECRET}")
    return mc


def rights(server):
    callers = [sign_in(server, "ann"), sign_in(server, "bob"), Identity(server, "ann-key", SECRET),
               Identity(server, "bob-key", SECRET)]
    return [[key for key in KEYS if not error_code(each.s3.put_object, Bucket="lake", Key=key)] for each in callers]


def mappings(mc, *words):
    (found,) = mc.json("idp ldap policy entities it", *words)
    return json.loads(json.dumps(found["result"]), object_hook=lambda row: {
        name: sorted(value, key=str) if isinstance(value, list) else value
        for name, value in row.items() if value and name != "timestamp"})


def test_minios_set_up_gives_the_same_rights_directly_and_by_import(make_server, slapd, tmp_path):
    binary = tiers.find_minio() or pytest.skip(tiers.NO_MINIO)
    minio = tiers.MinioServer(tmp_path / "minio", binary, environment=slapd.minio_settings())
    try:
        theirs = set_up(minio.start(), tmp_path / "theirs")
        expected = rights(minio)
        queries = [(), ("--user", BOB), ("--group", DATA), ("--policy", "homes")]
        listed = [mappings(theirs, *words) for words in queries]
        theirs.text("admin cluster iam export it")
    finally:
        minio.kill()
    assert "ann/k" in expected[0] and "secret/k" not in expected[1] and "k" in expected[3]
    direct = make_server("direct", environment=slapd.minio_settings()).start()
    ours = set_up(direct, tmp_path / "ours")
    assert rights(direct) == expected and [mappings(ours, *words) for words in queries] == listed
    assert "MINIO_IDENTITY_LDAP" not in direct.log_text()

    export, imported = tmp_path / "theirs" / "it-iam-info.zip", make_server("imported").start()
    imported.client().create_bucket(Bucket="lake")
    report = Firn(imported).json("iam", "import", export, "--dry-run")
    assert not report["service_accounts"] and all("not configured" in each["reason"] for each in report["skipped"])
    slapd.remove(user_dn("cat"))
    imported.environment = slapd.minio_settings()
    imported.restart()
    for _ in range(2):
        report = Firn(imported).json("iam", "import", export)
        assert {each["name"] for each in report["skipped"]} == {user_dn("cat"), "cat-key"}
        assert rights(imported) == expected
    slapd.stop()
    assert "LDAP server" in Firn(imported).refused("iam", "import", export)


def test_users_manage_their_own_keys_and_nobody_elses(make_server, slapd, tmp_path):
    server = make_server(environment=slapd.minio_settings()).start()
    mc = set_up(server, tmp_path / "mc")
    ann, limited = sign_in(server, "ann"), sign_in(server, "ann", Policy=document(allow("*")))
    for alias, each in [("ann", ann), ("limited", limited)]:
        mc.environment[f"MC_HOST_{alias}"] = server.endpoint.replace(
            "://", f"://{each.access_key}:{each.secret_key}:{each.token}@")
    (made,) = mc.json("idp ldap accesskey create ann")
    key = Identity(server, made["accessKey"], made["secretKey"])
    assert [error_code(key.s3.put_object, Bucket="lake", Key=name) for name in ("ann/k", "k")] == [None, "AccessDenied"]
    mc.environment["MC_HOST_key"] = server.endpoint.replace("://", f"://{key.access_key}:{key.secret_key}@")
    mc.text("idp ldap accesskey create ann ann --access-key second")
    mc.text("admin accesskey create ann --access-key third")
    (listed,) = mc.json("idp ldap accesskey ls ann")
    assert {each["accessKey"] for each in listed["svcaccs"]} == {"ann-key", key.access_key, "second", "third"}
    for words in ["create ann bob", f"create ann {BOB}", "create limited", "create key", "ls ann bob", "rm ann bob-key",
                  "info ann bob-key", "create it nobody", "create it"]:
        mc.refused(f"idp ldap accesskey {words}")
    mc.refused("idp ldap policy attach ann readwrite --user", ANN)
    mc.refused("idp ldap policy attach it readwrite --group", group_dn("missing"))
    mc.text("idp ldap accesskey rm ann second")
    assert {each["user"] for each in mc.json("idp ldap accesskey ls it")} == {ANN, BOB, user_dn("cat")}

    mc.text("idp ldap accesskey sts-revoke it --all", ANN)
    assert error_code(ann.s3.put_object, Bucket="lake", Key="ann/k") == "AccessDenied"
    slapd.stop()
    mc.text("idp ldap policy detach it homes --user", ANN)
    assert error_code(key.s3.put_object, Bucket="lake", Key="ann/k") == "AccessDenied"


def test_minios_variables_can_switch_it_off_and_never_stop_a_start(make_server, slapd):
    server = make_server()
    for name, value in [("ENABLE", "off"), ("SERVER_INSECURE", "maybe"), ("USER_DN_SEARCH_FILTER", "")]:
        server.environment = slapd.minio_settings() | {f"MINIO_IDENTITY_LDAP_{name}": value}
        assert refusal(server.start(), "ann") == "NotImplemented" and server.stop() == 0
    assert server.log_text().count("LDAP is off") == 2


def test_the_cas_of_minios_certificate_directory_are_trusted(make_server, slapd, tmp_path):
    (tmp_path / "certs" / "CAs").mkdir(parents=True)
    (tmp_path / "certs" / "CAs" / "ldap.crt").write_bytes(slapd.authority.file.read_bytes())
    server = make_server(flags=["--certs-dir", str(tmp_path / "certs")], environment=slapd.minio_settings() | {
        "MINIO_IDENTITY_LDAP_SERVER_INSECURE": "off", "MINIO_IDENTITY_LDAP_SERVER_ADDR": f"127.0.0.1:{slapd.tls_port}"})
    assert Firn(server.start()).json("ldap", "check", "bob")["groups"] == [CAREFUL, DATA]


def test_a_ca_file_need_not_reach_the_root(make_server, slapd):
    """GnuTLS and OpenSSL differ here by default. The server's own certificate stands in for an issuing CA."""
    server = make_server(environment=slapd.settings(CA=str(slapd.certificate)))
    assert Firn(server.start()).json("ldap", "check", "bob")["groups"] == [CAREFUL, DATA]
