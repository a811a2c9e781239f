"""One `firn grant` gives an engine its tables, and nothing next door."""

import duckdb
import duckdb_ext
import pyarrow.dataset
import pyarrow.fs
import pytest
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.exceptions import ForbiddenError

from harness.catalog import SCHEMA, Rest, catalog_uri, pyiceberg_catalog, set_property, table_path
from harness.console_client import ConsoleClient
from harness.firn import Firn
from harness.identities import allow, assume_role, error_code, make_role, make_user, unique
from harness.server import free_port
from harness.tables import rows


def granted(server, *words):
    user = make_user(server)
    Firn(server).text("grant", *words, "--user", user.name)
    return user


@pytest.fixture
def engine_user(server, bucket):
    """May write the namespace `sales`, which does not exist yet. `sales2.secret` is next door."""
    catalog = pyiceberg_catalog(server, bucket)
    catalog.create_namespace("sales2")
    catalog.create_table("sales2.secret", schema=rows(1).schema).append(rows(1))
    return granted(server, "write", f"{bucket}/sales")


def test_pyiceberg_works_with_its_defaults(server, bucket, engine_user):
    catalog = RestCatalog("firn", uri=catalog_uri(server), warehouse=bucket,
                          credential=f"{engine_user.access_key}:{engine_user.secret_key}")
    catalog.create_namespace("sales")
    catalog.create_table("sales.orders", schema=rows(1).schema).append(rows(5))
    assert len(catalog.load_table("sales.orders").scan().to_arrow()) == 5
    with pytest.raises(ForbiddenError, match="s3tables:GetTableMetadataLocation"):
        catalog.load_table("sales2.secret")


def test_duckdb_works_with_its_defaults_and_never_uses_its_default_endpoint(server, bucket, engine_user):
    db = duckdb.connect(config={"extension_directory": duckdb_ext.get_extension_dir()})
    db.execute("set autoinstall_known_extensions = false; load httpfs; load parquet; load avro; load iceberg")
    # A closed port stands in for DuckDB's default endpoint, which is AWS.
    db.execute(f"set s3_endpoint = '127.0.0.1:{free_port()}'; set s3_url_style = 'path'; set http_retries = 0")
    db.execute(f"attach '{bucket}' as lake (type iceberg, endpoint '{catalog_uri(server)}', "
               f"client_id '{engine_user.access_key}', client_secret '{engine_user.secret_key}', "
               f"oauth2_server_uri '{catalog_uri(server)}/v1/oauth/tokens')")
    db.execute(
        "create schema lake.sales; create table lake.sales.t as select 1 as a; insert into lake.sales.t values (2)"
    )
    assert db.execute("select sum(a) from lake.sales.t").fetchall() == [(3,)]
    with pytest.raises(duckdb.Error, match="403|Forbidden|does not exist"):
        db.execute("select * from lake.sales2.secret")


@pytest.mark.parametrize(("level", "target", "expected"), [
    ("read", "", {"load a.t", "load a.u", "load a.b.t", "load ab.t"}),
    ("read", "/a.t", {"load a.t"}),
    ("read", "/a.b.*", {"load a.b.t"}),
    ("write", "/a.t", {"load a.t", "commit"}),
    ("write", "/a", {"load a.t", "load a.u", "load a.b.t", "commit", "create"}),
    ("admin", "/a", {"load a.t", "load a.u", "load a.b.t", "commit", "create", "drop"})])
def test_each_level_and_target_allows_what_it_says(server, bucket, level, target, expected):
    admin, tables = Rest(server, bucket), {"a.t": "a", "a.u": "a", "a.b.t": "a\x1fb", "ab.t": "ab"}
    for namespace in dict.fromkeys(tables.values()):
        admin.create_namespace(*namespace.split("\x1f"))
    for name, namespace in tables.items():
        admin.ok("POST", table_path("", namespace).rstrip("/"), {"name": name[-1], "schema": SCHEMA})
    user = granted(server, level, bucket + target)
    calls = {f"load {name}": ("GET", table_path(name[-1], namespace)) for name, namespace in tables.items()}
    calls |= {"commit": ("POST", table_path("t", "a"), set_property("p")), "drop": ("DELETE", table_path("u", "a")),
              "create": ("POST", "namespaces/a/tables", {"name": "new", "schema": SCHEMA})}
    rest = Rest(server, bucket, user)
    assert {name for name, call in calls.items() if rest.send(*call).ok} == expected
    assert error_code(user.s3.list_objects_v2, Bucket=bucket) == "AccessDenied"
    Firn(server).text("revoke", bucket + target, "--user", user.name)
    assert not any(rest.send(*call).ok for call in calls.values())


def test_a_prefix_grant_covers_one_folder_and_takes_its_name_literally(server, s3, bucket):
    user = granted(server, "write", bucket, "--prefix", "r*${aws:username}").s3
    keys = ("r*${aws:username}/a", "r*${aws:username}2/a", "raw${aws:username}/a")
    assert [error_code(user.put_object, Bucket=bucket, Key=key) for key in keys] == [
        None,
        "AccessDenied",
        "AccessDenied",
    ]
    assert user.list_objects_v2(Bucket=bucket, Prefix=keys[0])["KeyCount"] == 1
    user.head_bucket(Bucket=bucket)
    assert error_code(user.list_objects_v2, Bucket=bucket) == "AccessDenied"


def test_a_granted_folder_can_be_named_without_its_slash_and_shows_no_neighbour(server, s3, bucket):
    for key in ("raw/a", "raw/b/c", "raw.secret", "raw2/secret"):
        s3.put_object(Bucket=bucket, Key=key)
    user = granted(server, "read", bucket, "--prefix", "raw")
    for listing in (user.s3.list_objects, user.s3.list_objects_v2):
        assert [each["Key"] for each in listing(Bucket=bucket, Prefix="raw")["Contents"]] == ["raw/a", "raw/b/c"]
        folders = listing(Bucket=bucket, Prefix="raw", Delimiter="/")
        assert folders["CommonPrefixes"] == [{"Prefix": "raw/"}] and "Contents" not in folders
        assert {error_code(listing, Bucket=bucket, Prefix=prefix) for prefix in ("", "ra", "raw2")} == {"AccessDenied"}
    assert [error_code(user.s3.head_object, Bucket=bucket, Key=key) for key in ("raw", "raw2")] == ["404", "403"]
    files = pyarrow.fs.S3FileSystem(access_key=user.access_key, secret_key=user.secret_key, region="us-east-1",
                                    endpoint_override=server.endpoint)
    assert files.get_file_info(f"{bucket}/raw").type == pyarrow.fs.FileType.Directory
    s3.put_object(Bucket=bucket, Key="raw")
    assert error_code(user.s3.get_object, Bucket=bucket, Key="raw") == "AccessDenied"
    # The connection's next listing is not narrowed.
    assert user.s3.list_objects_v2(Bucket=bucket, Prefix="raw/b")["KeyCount"] == 1
    assert user.s3.list_objects_v2(Bucket=bucket, Prefix="raw/a")["KeyCount"] == 1


def test_the_versions_of_a_granted_folder_are_listed_without_its_slash(server, s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for key in ("raw/a", "raw/a", "raw.secret", "raw2/secret"):
        s3.put_object(Bucket=bucket, Key=key)
    listing = granted(server, "admin", bucket, "--prefix", "raw").s3.list_object_versions
    assert [each["Key"] for each in listing(Bucket=bucket, Prefix="raw")["Versions"]] == ["raw/a", "raw/a"]
    folders = listing(Bucket=bucket, Prefix="raw", Delimiter="/")
    assert folders["CommonPrefixes"] == [{"Prefix": "raw/"}] and "Versions" not in folders
    assert error_code(listing, Bucket=bucket, Prefix="ra") == "AccessDenied"
    writer = granted(server, "write", bucket, "--prefix", "raw").s3
    assert error_code(writer.list_object_versions, Bucket=bucket, Prefix="raw") == "AccessDenied"


def test_a_parents_marker_has_no_metadata_and_replaces_no_version(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="a/", Body=b"kept")
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.delete_object(Bucket=bucket, Key="a/")
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Suspended"})
    put = granted(server, "write", bucket, "--prefix", "a/b/c").s3.put_object
    assert error_code(put, Bucket=bucket, Key="a/") == "AccessDenied"
    assert s3.get_object(Bucket=bucket, Key="a/", VersionId="null")["Body"].read() == b"kept"
    put(Bucket=bucket, Key="a/b/", Metadata={"mode": "0"}, WebsiteRedirectLocation="/a/b/c/x")
    marker = s3.head_object(Bucket=bucket, Key="a/b/")
    assert not marker["Metadata"] and "WebsiteRedirectLocation" not in marker


def test_a_writer_creates_the_markers_of_parent_folders_and_changes_none(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="a/", Metadata={"mode": "700"})
    user = granted(server, "write", bucket, "--prefix", "a/b/c")
    files = pyarrow.fs.S3FileSystem(access_key=user.access_key, secret_key=user.secret_key, region="us-east-1",
                                    endpoint_override=server.endpoint)
    pyarrow.dataset.write_dataset(rows(3), f"{bucket}/a/b/c/set", filesystem=files, format="parquet")
    assert pyarrow.dataset.dataset(f"{bucket}/a/b/c/set", filesystem=files).count_rows() == 3
    assert s3.head_object(Bucket=bucket, Key="a/")["Metadata"] == {"mode": "700"}
    assert s3.head_object(Bucket=bucket, Key="a/b/")["ContentLength"] == 0

    s3.put_object(Bucket=bucket, Key="a/b/", Body=b"kept")
    reader = granted(server, "read", bucket, "--prefix", "a/b/c").s3
    assert {
        error_code(user.s3.put_object, Bucket=bucket, Key="a/b/"),
        error_code(user.s3.put_object, Bucket=bucket, Key="a/", Body=b"x"),
        error_code(user.s3.put_object, Bucket=bucket, Key="a/x/"),
        error_code(user.s3.copy_object, Bucket=bucket, Key="a/", CopySource=f"{bucket}/a/b/c/"),
        error_code(user.s3.create_multipart_upload, Bucket=bucket, Key="a/"),
        error_code(user.s3.delete_object, Bucket=bucket, Key="a/"),
        error_code(reader.put_object, Bucket=bucket, Key="a/"),
    } == {"AccessDenied"}
    assert s3.get_object(Bucket=bucket, Key="a/b/")["Body"].read() == b"kept"


def test_a_folder_without_its_slash_needs_a_grant_and_obeys_a_deny(server, bucket):
    listing = {"Action": "s3:ListBucket", "Resource": "*", "Condition": {"StringLike": {"s3:prefix": "raw/*"}}}
    plain, denied = (make_user(server, listing | {"Effect": effect}) for effect in ("Allow", "Deny"))
    Firn(server).text("grant", "read", bucket, "--prefix", "raw", "--user", denied.name)
    for user in plain, denied:
        assert error_code(user.s3.list_objects_v2, Bucket=bucket, Prefix="raw") == "AccessDenied"


def test_the_writer_of_one_table_can_create_its_namespace_and_no_other(server, bucket):
    user = granted(server, "write", f"{bucket}/sales.orders")
    catalog = RestCatalog("firn", uri=catalog_uri(server), warehouse=bucket,
                          credential=f"{user.access_key}:{user.secret_key}")
    for _ in range(2):
        catalog.create_namespace_if_not_exists("sales")
        catalog.create_table_if_not_exists("sales.orders", schema=rows(1).schema).append(rows(1))
    for name in ("other", "sales.eu"):
        with pytest.raises(ForbiddenError):
            catalog.create_namespace(name)


def test_a_grant_for_a_missing_bucket_gets_a_warning(server, bucket):
    words = ("--user", make_user(server).name)
    assert "Warning: The bucket mistyped does not exist" in Firn(server).text("grant", "read", "mistyped/db", *words)
    assert Firn(server).json("grant", "read", bucket, *words)["warnings"] == []


def test_groups_and_roles_take_grants_and_a_second_grant_replaces_the_level(server, bucket):
    firn, group, user, role = Firn(server), unique("group"), make_user(server, allow("sts:*")), make_role(server)
    firn.text("group", "add", group, "--member", user.name)
    for client, holder in ((user.s3, ("--group", group)), (assume_role(user, role).s3, ("--role", role.split("/")[1]))):
        for level, outcome in (("write", None), ("read", "AccessDenied")):
            firn.text("grant", level, *((bucket, "--prefix", "/") if outcome else (f"s3://{bucket}",)), *holder)
            assert (
                error_code(client.put_object, Bucket=bucket, Key="a"),
                error_code(client.head_bucket, Bucket=bucket),
            ) == (outcome, None)
    assert "has no grant" in firn.refused("revoke", bucket, "--group", group)
    for target in (f"{bucket}/a/b", f"{bucket}/a..b", f"{bucket}/a*", "*"):
        assert firn.run("grant", "read", target, "--user", user.name).returncode != 0


def test_the_console_tells_a_limited_user_what_it_can_reach(make_server):
    server = make_server().with_console().start()
    for name in ("lake", "photos", "other"):
        server.client().create_bucket(Bucket=name)
    user = granted(server, "read", "lake/sales")
    Firn(server).text("grant", "read", "photos", "--prefix", "2026", "--user", user.name)
    browser = ConsoleClient(server).sign_in(user)
    reachable = browser.get("/console/v1/reachable").json()
    assert ([each["name"] for each in reachable["buckets"]], reachable["warehouses"]) == (["photos"], ["lake"])
    assert browser.session["pages"] == [] and "sites" in ConsoleClient(server).sign_in().session["pages"]


@pytest.mark.parametrize(("resource", "verdict"), [
    ("{}/db.orders", "Allowed"), ("{}/db.other", "Denied"), ("arn:aws:s3tables:::bucket/{}/table/db/orders", "Allowed"),
    ("arn:aws:s3tables:::bucket/{}/table/db/other", "Denied"), ("arn:aws:s3tables:::bucket/{}/namespace/db", "Denied")])
def test_explain_takes_a_table_as_grant_and_a_403_name_it(server, warehouse, resource, verdict):
    firn, user = Firn(server), make_user(server).name
    firn.text("grant", "read", f"{warehouse}/db.orders", "--user", user)
    shown = firn.text("policy", "explain", "s3tables:GetTableData", resource.format(warehouse), "--user", user)
    assert shown.startswith(verdict)
    assert f"arn:aws:s3:::{warehouse}/a.b\n" in firn.text(
        "policy", "explain", "s3:GetObject", f"arn:aws:s3:::{warehouse}/a.b", "--user", user)
