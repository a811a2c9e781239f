"""The import of MinIO's IAM export."""

import io
import json
import zipfile

import pytest

from harness import identities, tiers
from harness.firn import Firn
from harness.identities import Identity, allow, deny, document, error_code, unique
from harness.minio_admin import Mc, MinioAdmin

SECRET = "an-imported-secret"


def archive(**files):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as zipped:
        for name, content in files.items():
            zipped.writestr(f"iam-assets/{name}.json", content if isinstance(content, bytes) else json.dumps(content))
    return buffer.getvalue()


def policy(*statements):
    return json.loads(document(*statements))


def user(status="enabled"):
    return {"secretKey": SECRET, "status": status}


def service_account(parent, **more):
    return {"parent": parent, "secretKey": SECRET, "status": "on", "sessionPolicy": None,
            "expiration": "1970-01-01T00:00:00Z"} | more


def rights(server, access_key, bucket="lake"):
    """The error codes of a listing and of a write."""
    s3 = Identity(server, access_key, SECRET).s3
    return error_code(s3.list_objects_v2, Bucket=bucket), error_code(s3.put_object, Bucket=bucket, Key="key", Body=b"x")


ALL, READ, NONE, UNKNOWN = (None, None), (None, "AccessDenied"), ("AccessDenied",) * 2, ("InvalidAccessKeyId",) * 2
LIST = allow(["s3:ListBucket"], ["arn:aws:s3:::*"])


def test_an_export_keeps_its_keys_and_rights_and_can_be_repeated(make_server, tmp_path):
    server = make_server().start()
    server.client().create_bucket(Bucket="lake")
    firn, path = Firn(server), tmp_path / "iam.zip"
    many = {f"user{number}": user() for number in range(150)}
    path.write_bytes(archive(
        policies={"readwrite": policy(allow(["s3:*"], ["arn:aws:s3:::*"])), "writeonly": policy(LIST),
                  "no-writes": policy(deny("s3:PutObject"))},
        users={"ann": user(), "bob": user(), "cat": user("disabled"), "dan": user(), **many},
        groups={"careful": {"status": "enabled", "members": ["bob", *many]}},
        user_mappings={"ann": {"policy": "readwrite,gone"}, "bob": {"policy": "readwrite"},
                       "dan": {"policy": "writeonly"}, "uid=eve,dc=example": {"policy": "readwrite"}},
        group_mappings={"careful": {"policy": "no-writes"}},
        stsuser_mappings={"uid=joe,dc=example": {"policy": "readwrite"}},
        svcaccts={"ann-all": service_account("ann"), "ann-list": service_account("ann", sessionPolicy=policy(LIST)),
                  "ann-off": service_account("ann", status="off"), "of-root": service_account("minio-root"),
                  "ann-old": service_account("ann", expiration="2020-01-01T00:00:00Z"),
                  "of-ldap": service_account("ann", claims={"ldapUser": "uid=ann,dc=example"})}))
    assert firn.text("iam", "import", path, "--dry-run").startswith(
        "Would import 154 users, 1 group, 3 service accounts and 2 policies.")
    assert firn.json("user", "list")["users"] == []

    report = firn.json("iam", "import", path)
    assert report["policies"] == ["no-writes", "writeonly"]
    assert {(each["kind"], each["name"]) for each in report["skipped"]} == {
        ("user mapping", "ann"), ("user mapping", "uid=eve,dc=example"), ("STS mapping", "uid=joe,dc=example"),
        ("service account", "of-root"), ("service account", "ann-old"), ("service account", "of-ldap")}
    expected = {"ann": ALL, "bob": READ, "cat": UNKNOWN, "dan": READ, "user99": NONE, "ann-all": ALL, "ann-list": READ,
                "ann-off": UNKNOWN, "of-root": UNKNOWN, "of-ldap": UNKNOWN}
    assert {key: rights(server, key) for key in expected} == expected

    before = [firn.json(noun, "list") for noun in ("user", "group", "policy", "key")]
    assert firn.json("iam", "import", path) == report
    assert [firn.json(noun, "list") for noun in ("user", "group", "policy", "key")] == before
    firn.text("iam", "import", path, "--root-user", "minio-root")
    assert rights(server, "of-root") == ALL


def test_an_invalid_export_changes_nothing(server):
    admin, name = MinioAdmin(server), unique("user")
    victim = admin.add_user()
    valid = {f"{name}-{number:03}": user() for number in range(100)}
    for body, reason in (
            (b"not a zip", "not a zip archive"), (archive(other={}), "not an export"),
            (archive(users=valid)[:-30], "not a zip archive"),
            (archive(users=valid, groups=b"{" + b" " * (33 << 20) + b"}"), "more than 32 MiB"),
            (archive(users=valid, groups=b'{"a":[' + b"0," * 1_000_000 + b"0]}"), "too many values"),
            (archive(users=valid, policies={"bad": {"Statement": [{"Effect": "Maybe"}]}}), "policy bad"),
            (archive(users=valid | {"zed": {"secretKey": "short", "status": "enabled"}}), "user zed"),
            (archive(users=valid | {"zed": user(), "ZED": user()}), "already exists"),
            (archive(users=valid | {"zed": user()}, svcaccts={victim.name: service_account("zed")}), "already in use"),
            (archive(users=valid, svcaccts={"key": service_account(f"{name}-000", sessionPolicy="{}")}), "a policy")):
        response = admin.send("PUT", "import-iam-v2", body=body)
        assert response.status == 400 and reason in json.loads(response.body)["Message"], str(response)
        assert admin.error("GET", "user-info", accessKey=f"{name}-000")[0] == 404


def test_an_import_needs_its_right_and_only_the_root_gets_root_keys(server, bucket):
    server = server.administrator
    admin, key = MinioAdmin(server), unique("key")
    plain, administrator = admin.add_user("readwrite"), admin.add_user(admin.add_policy(allow("*")))
    promotion = archive(users={plain.name: user()}, user_mappings={plain.name: {"policy": "consoleAdmin"}})
    assert MinioAdmin(plain).error("PUT", "import-iam-v2", body=promotion) == (403, "AccessDenied")
    of_root = archive(svcaccts={key: service_account(server.access_key)})
    assert MinioAdmin(administrator).call("PUT", "import-iam-v2", body=of_root)["added"]["serviceAccounts"] == []
    query = {"root_user": server.access_key}
    response = administrator.wire().post("/firn/admin/v1/iam/import", query=query, body=of_root)
    assert response.status == 403 and rights(server, key, bucket) == UNKNOWN
    assert admin.call("PUT", "import-iam-v2", body=of_root)["added"]["serviceAccounts"] == [key]
    assert rights(server, key, bucket) == ALL


@pytest.mark.engines
def test_an_export_of_minio_gives_the_same_rights_as_there(make_server, tmp_path):
    minio = tiers.remote_store("minio", tmp_path / "minio")
    (tmp_path / "list.json").write_text(document(LIST))
    (tmp_path / "careful.json").write_text(document(deny("s3:PutObject", "arn:aws:s3:::lake/*", Condition={
        "StringLike": {"aws:username": "b*"}})))
    keys = ["ann", "bob", "cat", "dan", "ann-all", "ann-list", "ann-off", "of-root"]
    try:
        minio.start().client().create_bucket(Bucket="lake")
        mc = Mc(minio, tmp_path)
        for words in (*(f"user add it {name} {SECRET}" for name in keys[:4]), "user disable it cat",
                      "policy create it careful careful.json", "group add it team bob",
                      "policy attach it readwrite careful --group team", "policy attach it readwrite --user ann",
                      "policy attach it readonly diagnostics --user dan",
                      f"accesskey create it ann --access-key ann-all --secret-key {SECRET} --expiry-duration 24h",
                      f"user svcacct add it ann --access-key ann-list --secret-key {SECRET} --policy list.json",
                      f"user svcacct add it ann --access-key ann-off --secret-key {SECRET}",
                      "user svcacct disable it ann-off",
                      f"user svcacct add it {minio.access_key} --access-key of-root --secret-key {SECRET}",
                      "cluster iam export it"):
            mc.text(f"admin {words}")
        expected = {key: [code is None for code in rights(minio, key)] for key in keys}
    finally:
        minio.kill()
    assert expected["bob"] == [True, False] and expected["of-root"] == [True, True]

    by_mc, by_firn = make_server("mc", credentials=tiers.CREDENTIALS).start(), make_server("firn").start()
    assert "Added users: ann, bob, cat, dan" in Mc(by_mc, tmp_path).text("admin cluster iam import it it-iam-info.zip")
    report = Firn(by_firn).json("iam", "import", tmp_path / "it-iam-info.zip", "--root-user", minio.access_key)
    assert (report["policies"], report["skipped"]) == (["careful", "readonly"], [])
    for server in (by_mc, by_firn):
        identities.root(server).s3.create_bucket(Bucket="lake")
        assert {key: [code is None for code in rights(server, key)] for key in keys} == expected
