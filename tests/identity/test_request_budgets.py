"""One request takes bounded time and memory, and a quota bounds what clients store."""

import concurrent.futures
import hmac
import resource
import time

import pytest
import requests
from botocore.exceptions import ClientError

from harness.catalog import Rest, set_property, table_path
from harness.firn import Firn
from harness.identities import allow, assume_role, deny, error_code, make_user
from harness.table_rights import table_rights

MIB = 1 << 20


@pytest.mark.parametrize("patterns", [["*${aws:UserAgent}b"] * 900, ["*" + "a" * 9000 + "b"] * 2, ["*?b"] * 2500])
def test_matching_stops_at_its_budget_and_denies(server, bucket, patterns):
    # Without the budget no pattern matches, and the Allow decides after seconds.
    policy = [allow("s3:*"), deny("s3:*", Condition={"StringLike": {"aws:Referer": patterns}})]
    session = assume_role(make_user(server, allow("s3:*")), policy=policy)
    headers = {"x-amz-security-token": session.token}
    assert session.wire().get(f"/{bucket}", headers=headers).status == 200
    response = session.wire().get(f"/{bucket}", headers=headers | {"User-Agent": "a" * 10_000, "Referer": "a" * 20_000})
    assert response.status == 403 and b"take too long to match" in response.body


def test_a_large_ordinary_policy_decides_a_thousand_keys(server, bucket):
    resources = [f"arn:aws:s3:::{bucket}/*/folder-{number}/*" for number in range(300)]
    user = make_user(server, allow("s3:DeleteObject", resources))
    keys = [
        {"Key": f"warehouse/sales/orders/data/day=2026-01-01/folder-299/{number:040}.parquet"} for number in range(1000)
    ]
    assert "Errors" not in user.s3.delete_objects(Bucket=bucket, Delete={"Objects": keys, "Quiet": True})


def test_catalog_bodies_get_no_500_under_a_memory_limit(make_server):
    server = make_server().start()
    server.client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    resource.prlimit(server.process.pid, resource.RLIMIT_DATA, (512 * MIB, resource.RLIM_INFINITY))

    def statuses(user, values, count=16):
        body = b'{"name":"t","x":[' + b"[0]," * values + b"0]}"
        authorization = Rest(server, "lake", user).session.headers

        def send(_):
            return requests.post(f"{server.endpoint}/_iceberg/v1/lake/namespaces/db/tables", data=body,
                                 headers=authorization, timeout=120).status_code

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            return set(pool.map(send, range(count)))

    writer = make_user(server, table_rights("lake"))
    assert statuses(make_user(server), 2_000_000) == {403}
    assert statuses(writer, 2_000_000) <= {413, 503}
    assert statuses(writer, 500_000) <= {400, 503}  # Eight of these bodies at once leave no room to parse one.
    # Thread stacks count against the limit, and their number depends on the libraries.
    resource.prlimit(server.process.pid, resource.RLIMIT_DATA, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    assert statuses(writer, 500_000, count=1) == {400}  # It has no schema.


def test_a_flood_gets_429_and_an_expired_token_still_gets_401(make_server):
    server = make_server().start()
    claims = f"firn1.{int(time.time()) - 5}.{server.access_key.encode().hex()}"
    key = hmac.digest(server.secret_key.encode(), b"firn bearer token", "sha256")
    wrong, expired = (
        Rest(server, "lake", "wrong"),
        Rest(server, "lake", f"{claims}.{hmac.digest(key, claims.encode(), 'sha256').hex()}"),
    )
    while (status := wrong.send("GET", "namespaces").status_code) == 401:
        pass
    assert status == 429
    assert {[each.send("GET", "namespaces").status_code for each in (wrong, expired)][1] for _ in range(30)} == {401}


def test_a_quota_counts_the_parts_of_open_uploads(server, s3, bucket):
    Firn(server).text("quota", "set", bucket, "3MiB")
    uploads = [
        {"Bucket": bucket, "Key": key, "UploadId": s3.create_multipart_upload(Bucket=bucket, Key=key)["UploadId"]}
        for key in "ab"
    ]
    codes = [
        error_code(s3.upload_part, **uploads[number % 2], PartNumber=number, Body=bytes(MIB)) for number in range(1, 6)
    ]
    assert codes == [None] * 3 + ["QuotaExceeded"] * 2
    assert error_code(s3.put_object, Bucket=bucket, Key="c", Body=b"x") == "QuotaExceeded"
    part = s3.list_parts(**uploads[0])["Parts"][0]
    s3.complete_multipart_upload(**uploads[0], MultipartUpload={"Parts": [{"PartNumber": 2, "ETag": part["ETag"]}]})
    s3.abort_multipart_upload(**uploads[1])
    s3.put_object(Bucket=bucket, Key="c", Body=bytes(2 * MIB))


def test_a_quota_counts_writes_in_progress(server, s3, bucket):
    Firn(server).text("quota", "set", bucket, "4MiB")
    with concurrent.futures.ThreadPoolExecutor(10) as pool:
        codes = list(
            pool.map(lambda key: error_code(s3.put_object, Bucket=bucket, Key=key, Body=bytes(3 * MIB)), "abcdefghij")
        )
    assert codes.count(None) == s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 1


def test_a_quota_holds_while_uploads_complete(server, s3, bucket):
    Firn(server).text("quota", "set", bucket, "1MiB")

    def upload(number):
        own = {"Bucket": bucket, "Key": str(number)}
        own["UploadId"] = s3.create_multipart_upload(**own)["UploadId"]
        part = {"PartNumber": 1, "ETag": s3.upload_part(**own, PartNumber=1, Body=bytes(MIB // 10))["ETag"]}
        s3.complete_multipart_upload(**own, MultipartUpload={"Parts": [part]})

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for _ in range(6):
            codes = list(pool.map(lambda number: error_code(upload, number), range(24)))
            # A completion is rejected only if too many parts were accepted.
            left = s3.list_multipart_uploads(Bucket=bucket).get("Uploads", [])
            assert 0 < codes.count(None) <= 10
            for each in left:
                own = {"Bucket": bucket, "Key": each["Key"], "UploadId": each["UploadId"]}
                assert "Parts" not in s3.list_parts(**own)
                s3.abort_multipart_upload(**own)
            s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": str(number)} for number in range(24)]})


def test_a_quota_counts_the_files_of_catalog_commits(server, bucket):
    catalog = Rest(server, bucket)
    catalog.create_namespace("db")
    catalog.create_table("t")
    Firn(server).text("quota", "set", bucket, "1MiB")
    statuses = [
        catalog.send("POST", table_path("t"), set_property("p", letter * 400_000)).status_code for letter in "abc"
    ]
    assert statuses == [200, 200, 403]
    catalog.ok("DELETE", table_path("t"))


def count_until_rejected(write):
    """Calls `write` with 0, 1, 2 and so on. Returns the number of calls that succeeded."""
    for number in range(200):
        if (code := error_code(write, number)) is not None:
            assert code == "QuotaExceeded"
            return number
    pytest.fail("the quota never applied")


LONG, TAGS = "x" * 1000, [{"Key": f"{number}", "Value": "x" * 99} for number in range(10)]


@pytest.mark.parametrize("kind", ["key", "metadata", "upload", "copy", "tags", "rename", "markers", "batch of markers"])
def test_a_quota_bounds_metadata(server, s3, bucket, kind):
    """Each write adds about 1,000 bytes of metadata, and no data."""
    def named(number, suffix=""):
        return {"Bucket": bucket, "Key": f"{number}{suffix}"}

    def delete_in_batch(number):
        objects = {"Objects": [{"Key": f"{number}{LONG}"}]}
        for failure in s3.delete_objects(Bucket=bucket, Delete=objects).get("Errors", []):
            raise ClientError({"Error": failure}, "DeleteObjects")

    s3.put_object(**named("source"), Metadata={"m": LONG})
    if "markers" in kind:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    Firn(server).text("quota", "set", bucket, "20KiB")
    writes = {
        "key": lambda n: s3.put_object(**named(n, LONG)),
        "metadata": lambda n: s3.put_object(**named(n), Metadata={"m": LONG}),
        "upload": lambda n: s3.create_multipart_upload(**named(n), Metadata={"m": LONG}),
        "copy": lambda n: s3.copy_object(**named(n), CopySource=named("source")),
        "tags": lambda n: (s3.put_object(**named(n)), s3.put_object_tagging(**named(n), Tagging={"TagSet": TAGS})),
        "rename": lambda n: (s3.put_object(**named(n)), s3.rename_object(**named(n, LONG), RenameSource=f"{n}")),
        "markers": lambda n: s3.delete_object(**named(n, LONG)),
        "batch of markers": delete_in_batch}
    assert 15 <= count_until_rejected(writes[kind]) <= 20
    s3.delete_object(**named("source"), VersionId="null")


@pytest.mark.parametrize("keys", [[f"{number}{LONG}" for number in range(1000)], [LONG] * 1000], ids=["many", "one"])
def test_a_quota_bounds_the_markers_of_one_request(server, s3, bucket, keys):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket=bucket, Key=LONG)
    Firn(server).text("quota", "set", bucket, "20KiB")
    s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key} for key in keys]})
    assert len(s3.list_object_versions(Bucket=bucket)["DeleteMarkers"]) == 18


@pytest.mark.parametrize("is_versioned", [False, True])
def test_every_object_of_a_bucket_that_is_full_of_metadata_can_be_deleted(server, s3, bucket, is_versioned):
    if is_versioned:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    Firn(server).text("quota", "set", bucket, "2KiB")
    s3.put_object(Bucket=bucket, Key=LONG)
    count = count_until_rejected(lambda number: s3.put_object(Bucket=bucket, Key=str(number)))
    s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": str(number)} for number in range(count)]})
    s3.delete_object(Bucket=bucket, Key=LONG)
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0
    assert error_code(s3.delete_object, Bucket=bucket, Key="absent") == ("QuotaExceeded" if is_versioned else None)


def test_a_quota_bounds_empty_parts(server, s3, bucket):
    Firn(server).text("quota", "set", bucket, "1KiB")
    upload = {"Bucket": bucket, "Key": "k", "UploadId": s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]}
    assert count_until_rejected(lambda number: s3.upload_part(**upload, PartNumber=number + 1)) == 16


def test_a_quota_bounds_namespaces(server, bucket):
    catalog, large = Rest(server, bucket), {"p": "x" * 30_000}
    Firn(server).text("quota", "set", bucket, "100KiB")
    names = (["a"], ["a", "b"], ["a", "b", "c"], ["d"])
    assert [catalog.send("POST", "namespaces", {"namespace": name, "properties": large}).status_code
            for name in names] == [200, 200, 200, 403]
    catalog.create_namespace("d")
    assert catalog.send("POST", "namespaces/d/properties", {"updates": large}).status_code == 403
    catalog.ok("POST", "namespaces/a/properties", {"removals": ["p"]})
