"""Buckets with MinIO's dialect. tests/compat/test_minio_dialect.py compares them with MinIO itself."""

import json

import pyarrow
import pytest
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.exceptions import BadRequestError

from harness import sites
from harness.bucket_access import open_to, post_form, signed_fields
from harness.catalog import pyiceberg_catalog, s3_keys
from harness.dialects import as_minio, dialect_of, keys_of, set_dialect
from harness.firn import Firn
from harness.identities import allow, anonymous, deny, document, error_code, make_user, root, unique
from harness.imports import Migration, reasons
from harness.server import DidNotStart
from harness.wire import read_answer

make_site = sites.make_site
ORIGIN = "https://app.example"


@pytest.fixture
def media(server, bucket):
    set_dialect(server, bucket, "minio")
    return bucket


def new_bucket(server):
    server.client().create_bucket(Bucket=(name := unique("new")))
    return name


def preflight(server, bucket, origin=ORIGIN):
    headers = {"origin": origin, "access-control-request-method": "PUT"}
    return server.wire().request("OPTIONS", f"/{bucket}/key", headers=headers, sign=False)


def ways_to_change(caller, bucket, key):
    """The error code of each kind of request that would replace or remove the object."""
    s3, at = caller.s3, {"Bucket": bucket, "Key": key}
    batch = s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key}]})

    def upload():
        named = at | {"UploadId": s3.create_multipart_upload(**at)["UploadId"]}
        part = {"PartNumber": 1, "ETag": s3.upload_part(**named, PartNumber=1, Body=b"x")["ETag"]}
        s3.complete_multipart_upload(**named, MultipartUpload={"Parts": [part]})

    def rename(source, target):
        headers = {"x-amz-rename-source": f"/{bucket}/{source}"}
        return caller.wire().put(f"/{bucket}/{target}", query={"renameObject": None}, headers=headers).code

    return {"put": error_code(s3.put_object, **at, Body=b"x"), "delete": error_code(s3.delete_object, **at),
            "batch": batch.get("Errors", [{}])[0].get("Code"), "upload": error_code(upload),
            "copy": error_code(s3.copy_object, **at, CopySource=f"{bucket}/open"),
            "form": post_form(caller.server, bucket, signed_fields(caller, bucket, {"key": key})).code,
            "force": caller.wire().delete(f"/{bucket}/{key}", headers={"x-minio-force-delete": "true"}).code,
            "rename onto": rename("open", key), "rename away": rename(key, "moved")}


def test_a_leading_slash_is_dropped_wherever_a_key_is_named(server, s3, media):
    s3.put_object(Bucket=media, Key="/faces//1.png", Body=b"face")
    s3.copy_object(Bucket=media, Key="//copy", CopySource=f"{media}//faces/1.png")
    assert post_form(server, media, signed_fields(root(server), media, {"key": "/form"})).status == 204
    assert keys_of(s3, media) == ["copy", "faces/1.png", "form"]
    assert s3.get_object(Bucket=media, Key="/copy")["Body"].read() == b"face"
    s3.delete_object(Bucket=media, Key="/copy")
    s3.delete_objects(Bucket=media, Delete={"Objects": [{"Key": "/form"}, {"Key": "/faces/1.png"}]})
    assert keys_of(s3, media) == []


def test_a_copy_reads_its_source_in_the_dialect_of_that_bucket(server, s3, media):
    plain = new_bucket(server)
    for key in ("/a", "a"):
        s3.put_object(Bucket=plain, Key=key, Body=key.encode())
    s3.copy_object(Bucket=media, Key="/b", CopySource=f"{plain}//a")
    s3.copy_object(Bucket=plain, Key="/b", CopySource=f"{media}//b")
    assert s3.get_object(Bucket=plain, Key="/b")["Body"].read() == b"/a"
    assert (keys_of(s3, plain), keys_of(s3, media)) == (["/a", "/b", "a"], ["b"])


@pytest.mark.parametrize("key", ["/", "//", "/./a", "/b/../a", "/.."])
def test_a_key_that_would_name_the_bucket_or_leave_its_folder_is_rejected(server, s3, media, key):
    s3.put_object(Bucket=media, Key="open", Body=b"x")
    assert set(ways_to_change(root(server), media, key).values()) == {"InvalidArgument"}
    assert keys_of(s3, media) == ["open"]


@pytest.mark.parametrize("rules", [{}, {"Id": "firn:minio"}], ids=["aws", "minio"])
@pytest.mark.parametrize("key", ["/secret/a/k", "//secret/a/k", "/secret//a/k"])
def test_a_dropped_slash_does_not_pass_a_deny(server, s3, media, key, rules):
    for name in ("open", "secret/a/k"):
        s3.put_object(Bucket=media, Key=name, Body=b"kept")
    policy = json.loads(document(allow("s3:*"), deny("s3:*", f"arn:aws:s3:::{media}/secret/a/*"))) | rules
    user = make_user(server, json.dumps(policy))
    assert set(ways_to_change(user, media, key).values()) == {"AccessDenied"}
    assert error_code(user.s3.get_object, Bucket=media, Key=key) == "AccessDenied"
    assert user.wire().get(f"/{media}/{key}", raw_path=f"/{media}/{key.replace('/', '%2F')}").code == "AccessDenied"
    for target in (media, new_bucket(server)):
        assert error_code(user.s3.copy_object, Bucket=target, Key="c", CopySource=f"{media}/{key}") == "AccessDenied"
    explained = Firn(server).run("policy", "explain", "s3:GetObject", f"{media}/{key}", "--user", user.name)
    assert "Denied" in explained.stdout
    assert user.s3.get_object(Bucket=media, Key="/open")["Body"].read() == b"kept"
    assert s3.get_object(Bucket=media, Key=key)["Body"].read() == b"kept"


def test_a_dropped_slash_does_not_pass_a_condition_on_the_source_of_a_copy(server, s3, media):
    s3.put_object(Bucket=media, Key="secret/k", Body=b"x")
    condition = {"StringLike": {"s3:x-amz-copy-source": f"{media}/secret/*"}}
    user = make_user(server, document(allow("s3:*"), deny("s3:PutObject", Condition=condition)))
    copy = {"Bucket": new_bucket(server), "Key": "c", "CopySource": f"{media}//secret/k"}
    assert error_code(user.s3.copy_object, **copy) == "AccessDenied"


def test_a_dropped_slash_does_not_pass_the_guard_or_a_deny_of_a_table(server, s3, media):
    catalog, rows = pyiceberg_catalog(server, media), pyarrow.table({"id": [1, 2]})
    catalog.create_namespace("db")
    table = catalog.create_table("db.t", rows.schema)
    table.append(rows)
    key = table.scan().plan_files()[0].file.file_path.removeprefix(f"s3://{media}")
    s3.put_object(Bucket=media, Key="open", Body=b"x")
    assert set(ways_to_change(root(server), media, key).values()) == {"AccessDenied"}
    user = make_user(server, document(allow("s3:*"), deny("s3tables:*")))
    assert [error_code(user.s3.get_object, Bucket=media, Key=each) for each in (key, "/open")] == ["AccessDenied", None]
    assert table.scan().to_arrow() == rows


def test_an_ignored_acl_needs_no_right_and_never_takes_effect(server, s3, media):
    user = make_user(server, document(allow("s3:PutObject")))
    user.s3.put_object(Bucket=media, Key="ignored", Body=b"x", ACL="public-read")
    s3.put_bucket_ownership_controls(Bucket=media, OwnershipControls={"Rules": [{"ObjectOwnership": "ObjectWriter"}]})
    assert error_code(user.s3.put_object, Bucket=media, Key="k", Body=b"x", ACL="public-read") == "AccessDenied"
    s3.put_object(Bucket=media, Key="shared", Body=b"x", ACL="public-read")
    read = anonymous(server).s3.get_object
    assert [error_code(read, Bucket=media, Key=key) for key in ("ignored", "shared")] == ["AccessDenied", None]


def test_a_public_policy_is_read_back_as_sent_and_an_empty_one_removes_it(s3, wire, media):
    policy = json.loads(open_to(media, "s3:GetObject")) | {"Id": "mine"}
    s3.put_bucket_policy(Bucket=media, Policy=json.dumps(policy))
    s3.put_object(Bucket=media, Key="k", Body=b"x")
    assert json.loads(s3.get_bucket_policy(Bucket=media)["Policy"]) == policy
    assert wire.get(f"/{media}/missing", sign=False).status == 404
    link = wire.get(f"/{media}/k", query={"response-content-disposition": "attachment"}, sign=False)
    assert link.headers["content-disposition"] == "attachment"
    page = wire.get(f"/{media}/k", query={"response-content-type": "text/html"}, sign=False)
    assert page.headers["content-security-policy"] == "sandbox"
    misspelled = open_to(media, "s3:*", Conditions={"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}})
    assert error_code(s3.put_bucket_policy, Bucket=media, Policy=misspelled) == "MalformedPolicy"
    s3.put_bucket_policy(Bucket=media, Policy=document())
    assert [wire.get(f"/{media}/{key}", sign=False).status for key in ("k", "missing")] == [403, 403]


@pytest.mark.parametrize(("mark", "status"), [({}, 403), ({"Id": "firn:minio"}, 200)])
def test_writing_a_policy_again_does_not_change_its_rules(s3, wire, media, mark, status):
    s3.put_bucket_versioning(Bucket=media, VersioningConfiguration={"Status": "Enabled"})
    version = s3.put_object(Bucket=media, Key="k", Body=b"x")["VersionId"]
    s3.delete_object(Bucket=media, Key="k")
    for element in (mark, {}):
        s3.put_bucket_policy(Bucket=media, Policy=json.dumps(json.loads(open_to(media, "s3:GetObject")) | element))
        assert wire.get(f"/{media}/k", query={"versionId": version}, sign=False).status == status


def test_a_deny_binds_anonymous_callers_wherever_it_does_on_minio(s3, wire, media):
    arn = f"arn:aws:s3:::{media}"
    s3.put_bucket_policy(Bucket=media, Policy=document(
        allow("s3:*", f"{arn}/*", Principal="*"),
        deny(["s3:GetObject", "s3:DeleteObject"], f"{arn}/private", Principal="*"),
        deny("s3:*", f"{arn}/linked", Principal="*", Condition={"StringEquals": {"aws:Referer": ""}})))
    for key, expected in (("private", [403, 403]), ("linked", [403, 403]), ("open", [200, 204])):
        s3.put_object(Bucket=media, Key=key, Body=b"x")
        assert [wire.request(method, f"/{media}/{key}", {"versionId": "null"}, sign=False).status
                for method in ("GET", "DELETE")] == expected


def test_the_change_is_refused_while_the_policy_names_a_leading_slash(server, s3, bucket):
    statement = deny("s3:GetObject", f"arn:aws:s3:::{bucket}//private/*", Principal="*")
    s3.put_bucket_policy(Bucket=bucket, Policy=document(statement).replace("/", r"\/"))
    assert "policy names" in Firn(server).refused("bucket", "set", bucket, "--dialect", "minio")


def test_a_table_whose_files_could_not_be_guarded_is_not_registered(server, media):
    catalog, rows = pyiceberg_catalog(server, media), pyarrow.table({"id": [1]})
    other = SqlCatalog("other", uri="sqlite:///:memory:", warehouse=f"s3://{media}/other", **s3_keys(server),
                       **{"s3.endpoint": server.endpoint, "py-io-impl": "pyiceberg.io.fsspec.FsspecFileIO"})
    for each in (catalog, other):
        each.create_namespace("db")
    table = other.create_table("db.t", rows.schema, properties={"write.data.path": f"s3://{media}//data"})
    table.append(rows)
    table.delete()  # Only an older snapshot has the file.
    with pytest.raises(BadRequestError, match="Cannot guard /data/"):
        catalog.register_table("db.t", table.metadata_location)


def test_a_form_gets_the_type_of_its_extension_unless_that_runs_scripts(server, s3, media):
    for key, expected in (("a.PNG", "image/png"), ("a.html", "application/octet-stream")):
        post_form(server, media, signed_fields(root(server), media, {"key": key}))
        assert s3.head_object(Bucket=media, Key=key)["ContentType"] == expected


def test_every_origin_is_allowed_until_the_bucket_has_rules(server, s3, media):
    allowed = preflight(server, media)
    assert (allowed.status, allowed.headers["access-control-allow-origin"]) == (204, ORIGIN)
    assert preflight(server, new_bucket(server)).status == 403
    rule = {"AllowedOrigins": ["https://other.example"], "AllowedMethods": ["PUT"]}
    s3.put_bucket_cors(Bucket=media, CORSConfiguration={"CORSRules": [rule]})
    assert preflight(server, media).status == 403


def test_a_well_known_credential_or_a_list_limits_the_origins(make_server):
    server = as_minio(make_server(credentials=("minioadmin", "minioadmin")), "data").start()
    bucket, origins = new_bucket(server), (ORIGIN, "http://localhost:3000", "http://localhost.example")
    assert [preflight(server, bucket, origin).status for origin in origins] == [403, 204, 403]
    server.environment["MINIO_API_CORS_ALLOW_ORIGIN"] = ORIGIN
    server.restart()
    assert [preflight(server, bucket, origin).status for origin in origins] == [204, 403, 403]


def test_the_change_is_refused_while_any_stored_key_starts_with_a_slash(server, s3, bucket):
    def refusal():
        return Firn(server).refused("bucket", "set", bucket, "--dialect", "minio")

    at = {"Bucket": bucket, "Key": "/a"}
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    upload = s3.create_multipart_upload(**at)["UploadId"]
    version = s3.put_object(**at, Body=b"x")["VersionId"]
    assert "has objects" in refusal()
    for each in (version, s3.delete_object(**at)["VersionId"]):
        assert "versions or delete markers" in refusal()
        s3.delete_object(**at, VersionId=each)
    assert "uploads" in refusal() and dialect_of(server, bucket) == "aws"
    s3.abort_multipart_upload(**at, UploadId=upload)
    for dialect, keys in (("minio", ["a"]), ("aws", ["/a", "a"])):
        set_dialect(server, bucket, dialect)
        s3.put_object(**at, Body=b"x")
        assert (dialect_of(server, bucket), keys_of(s3, bucket)) == (dialect, keys)


def test_a_write_that_began_before_the_change_cannot_store_an_unreachable_key(server, s3, wire, bucket):
    connection = wire.connect()
    connection.request("PUT", wire.presigned("PUT", f"/{bucket}//a"),
                       headers={"content-length": "1", "expect": "100-continue"})
    assert connection.sock.recv(100).startswith(b"HTTP/1.1 100")
    set_dialect(server, bucket, "minio")
    connection.send(b"x")
    assert read_answer(connection.getresponse(), "PUT").code == "InvalidArgument"
    assert keys_of(s3, bucket) == []


@pytest.mark.parametrize("first", ["aws", "minio"])
def test_the_first_start_or_the_setting_decides_for_new_buckets(make_server, first):
    server, other = make_server(environment={"FIRN_DEFAULT_BUCKETS": "lake"}), "aws" if first == "minio" else "minio"
    commands = {"aws": server.command, "minio": as_minio(server).command}
    starts = ((first, "", first), (other, "", first), (first, other, other), (first, "", other))
    for command, setting, expected in starts:
        server.command, server.environment["FIRN_BUCKET_DIALECT"] = commands[command], setting
        server.restart()
        assert (dialect_of(server, "lake"), dialect_of(server, new_bucket(server))) == (first, expected)
    server.environment["FIRN_BUCKET_DIALECT"] = "ceph"
    with pytest.raises(DidNotStart, match="aws or minio"):
        server.restart()


def test_sites_carry_the_dialect(make_site):
    east, west = make_site("east", flags=["--bucket-dialect", "minio"]), make_site("west")
    scanned = new_bucket(east.server)
    east.add(west)
    followed, changed = new_bucket(east.server), new_bucket(east.server)
    east.settle()
    set_dialect(east.server, changed, "aws")
    east.settle()
    assert "replica" in west.firn.refused("bucket", "set", scanned, "--dialect", "aws")
    east.firn.json("site", "switchover", "west")
    for bucket, key in ((scanned, "a"), (followed, "a"), (changed, "/a")):
        west.s3.put_object(Bucket=bucket, Key="/a", Body=b"x")
        assert keys_of(west.s3, bucket) == [key]


def test_an_import_keeps_the_dialect_and_the_keys_of_its_source(server, make_server):
    destination = as_minio(make_server()).start()
    plain, like_minio, prepared = (Migration(server, destination).create() for _ in range(3))
    set_dialect(server, like_minio.bucket, "minio")
    prepared.new.create_bucket(Bucket=prepared.bucket)
    for move in (plain, like_minio, prepared):
        move.put("a"), move.put("/a")
    for move, dialect, keys in ((plain, "aws", ["/a", "a"]), (like_minio, "minio", ["a"])):
        move.run()
        assert (dialect_of(destination, move.bucket), keys_of(move.new, move.bucket)) == (dialect, keys)
    assert "MinIO's dialect" in reasons(prepared.run(code=3), "failures")["/a"]


def test_a_denied_head_bucket_names_the_region(make_server):
    server = make_server(flags=["--region", "eu-central-1"]).start()
    for bucket in (new_bucket(server), "missing"):
        denied = server.wire().head(f"/{bucket}", sign=False)
        assert (denied.status, denied.headers["x-amz-bucket-region"]) == (403, "eu-central-1")
