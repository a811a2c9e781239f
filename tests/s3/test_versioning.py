"""Bucket versioning: version ids on every operation, delete markers, null versions and ListObjectVersions."""

import concurrent.futures
import datetime
import itertools
import threading

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from harness.firn import Firn
from harness.versions import failure, list_versions, put, read, set_versioning, upload

MIB = 1 << 20
UNKNOWN = "0000000000000001000000000000abcd"
PRECONDITION_FAILED = (412, "PreconditionFailed")


@pytest.fixture
def versioned(s3, bucket):
    set_versioning(s3, bucket)
    return bucket


def test_versioning_is_enabled_and_suspended(s3, bucket):
    assert "Status" not in s3.get_bucket_versioning(Bucket=bucket)
    for status in ("Suspended", "Enabled", "Enabled", "Suspended"):
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status, "MFADelete": "Disabled"})
        assert s3.get_bucket_versioning(Bucket=bucket)["Status"] == status


@pytest.mark.parametrize(
    "content, code",
    [
        ("", "IllegalVersioningConfigurationException"),
        ("<Status>enabled</Status>", "MalformedXML"),
        ("<Status>Enabled</Status><Status>Suspended</Status>", "MalformedXML"),
        ("<Status>Enabled</Status><ExcludeFolders>true</ExcludeFolders>", "NotImplemented"),
        ("<Status>Enabled</Status><MfaDelete>Enabled</MfaDelete>", "NotImplemented"),
    ],
)
def test_a_configuration_that_is_not_enforced_changes_nothing(s3, wire, bucket, content, code):
    body = f"<VersioningConfiguration>{content}</VersioningConfiguration>".encode()
    assert wire.put(f"/{bucket}", query={"versioning": None}, body=body).code == code
    assert "Status" not in s3.get_bucket_versioning(Bucket=bucket)


def test_a_plain_bucket_reports_no_versions(s3, wire, bucket):
    for method in ("PUT", "GET", "HEAD", "DELETE", "GET"):
        headers = wire.request(method, f"/{bucket}/k").headers
        assert not {"x-amz-version-id", "x-amz-delete-marker"} & set(headers), method


def test_every_version_is_read_by_its_id(s3, versioned, rng):
    bodies = [b"", b"inline", rng.randbytes(300_000)]
    ids = [put(s3, versioned, "k", body, Metadata={"n": str(n)}) for n, body in enumerate(bodies)]
    assert len(set(ids)) == 3
    assert s3.get_object(Bucket=versioned, Key="k")["VersionId"] == ids[-1]
    for n, (version, body) in enumerate(zip(ids, bodies, strict=True)):
        named = {"Bucket": versioned, "Key": "k", "VersionId": version}
        assert read(s3, versioned, "k", version) == body
        head = s3.head_object(**named)
        assert (head["VersionId"], head["ContentLength"], head["Metadata"]) == (version, len(body), {"n": str(n)})
        attributes = s3.get_object_attributes(**named, ObjectAttributes=["ObjectSize"])
        assert (attributes["VersionId"], attributes["ObjectSize"]) == (version, len(body))
        for response in (s3.get_object_acl(**named), s3.put_object_acl(**named, ACL="private")):
            assert response["ResponseMetadata"]["HTTPHeaders"]["x-amz-version-id"] == version
    assert read(s3, versioned, "k", ids[1], Range="bytes=2-4") == b"lin"
    assert failure(read, s3, versioned, "k", ids[1], IfMatch=head["ETag"]) == PRECONDITION_FAILED
    for key, version in [("k", UNKNOWN), ("k", "null"), ("other", ids[0])]:
        assert failure(read, s3, versioned, key, version) == (404, "NoSuchVersion")


def test_the_parts_of_an_older_version_are_read(s3, versioned, rng):
    parts = [rng.randbytes(5 * MIB), b"tail"]
    version = upload(s3, versioned, "k", parts)["VersionId"]
    put(s3, versioned, "k")
    assert read(s3, versioned, "k", version, PartNumber=2) == b"tail"
    assert s3.head_object(Bucket=versioned, Key="k", VersionId=version, PartNumber=1)["PartsCount"] == 2
    assert read(s3, versioned, "k", version) == b"".join(parts)


def test_a_delete_marker_hides_the_key_until_it_is_removed(s3, wire, versioned):
    version, path = put(s3, versioned, "k", b"kept"), f"/{versioned}/k"
    deleted = s3.delete_object(Bucket=versioned, Key="k")
    marker = deleted["VersionId"]
    assert deleted["DeleteMarker"] and marker != version
    assert "Contents" not in s3.list_objects_v2(Bucket=versioned)
    assert failure(s3.delete_bucket, Bucket=versioned) == (409, "BucketNotEmpty")
    for method, query in [("GET", {}), ("HEAD", {}), ("GET", {"tagging": None}), ("GET", {"acl": None})]:
        for named, status in [({}, 405 if "tagging" in query else 404), ({"versionId": marker}, 405)]:
            response = wire.request(method, path, query=query | named)
            shown = (response.status, response.headers["x-amz-delete-marker"], response.headers["x-amz-version-id"])
            assert shown == (status, "true", marker), (method, query)
    rejected = wire.get(path, query={"versionId": marker})
    assert (rejected.text("ResourceType"), rejected.headers["allow"]) == ("DeleteMarker", "DELETE")
    assert "last-modified" in rejected.headers
    assert wire.request("DELETE", path, query={"tagging": None, "versionId": marker}).status == 405

    removed = s3.delete_object(Bucket=versioned, Key="k", VersionId=marker)
    assert (removed["DeleteMarker"], removed["VersionId"]) == (True, marker)
    assert read(s3, versioned, "k") == b"kept"
    for _ in range(2):
        removed = s3.delete_object(Bucket=versioned, Key="k", VersionId=version)
        assert removed["VersionId"] == version and "DeleteMarker" not in removed
    s3.delete_bucket(Bucket=versioned)


def reported_versions(s3, bucket):
    """The x-amz-version-id of each operation that reads or changes the current version of "k"."""
    at = {"Bucket": bucket, "Key": "k"}
    calls = {
        "get_object": {},
        "head_object": {},
        "get_object_attributes": {"ObjectAttributes": ["ETag"]},
        "put_object_tagging": {"Tagging": {"TagSet": [{"Key": "a", "Value": "1"}]}},
        "get_object_tagging": {},
        "delete_object_tagging": {},
        "put_object_acl": {"ACL": "private"},
        "get_object_acl": {},
    }
    responses = {name: getattr(s3, name)(**at, **arguments) for name, arguments in calls.items()}
    return {name: each["ResponseMetadata"]["HTTPHeaders"].get("x-amz-version-id") for name, each in responses.items()}


@pytest.mark.parametrize("ownership", ["BucketOwnerEnforced", "ObjectWriter"])
@pytest.mark.parametrize("status, expected", [(None, None), ("Enabled", "null"), ("Suspended", "null")])
def test_a_versioned_bucket_reports_the_null_version(s3, bucket, ownership, status, expected):
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": ownership}]})
    put(s3, bucket, "k")
    if status:
        set_versioning(s3, bucket, status)
    reported = reported_versions(s3, bucket)
    assert reported == dict.fromkeys(reported, expected)


@pytest.mark.parametrize("status, expected", [(None, None), ("Suspended", "null")])
def test_copies_and_renames_report_a_new_null_version_and_uploads_do_not(s3, wire, bucket, status, expected):
    if status:
        set_versioning(s3, bucket, status)
    assert "VersionId" not in upload(s3, bucket, "k", [b"x"])
    assert "VersionId" not in s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    for key in ("k", "copy"):
        copied = s3.copy_object(Bucket=bucket, Key=key, CopySource=f"{bucket}/k", MetadataDirective="REPLACE")
        assert (copied.get("VersionId"), copied.get("CopySourceVersionId")) == (expected, None)
    renamed = wire.put(f"/{bucket}/new", query={"renameObject": None}, headers={"x-amz-rename-source": "copy"})
    assert (renamed.status, renamed.headers.get("x-amz-version-id")) == (200, expected)


def test_the_target_bucket_decides_whether_a_copy_reports_the_null_version(s3, bucket):
    suspended = f"{bucket}-suspended"
    s3.create_bucket(Bucket=suspended)
    set_versioning(s3, suspended, "Suspended")
    put(s3, bucket, "k")
    assert s3.copy_object(Bucket=suspended, Key="k", CopySource=f"{bucket}/k")["VersionId"] == "null"
    assert "VersionId" not in s3.copy_object(Bucket=bucket, Key="k", CopySource=f"{suspended}/k")


def test_a_key_has_one_null_version(s3, wire, bucket):
    put(s3, bucket, "k", b"before")
    set_versioning(s3, bucket)
    version = put(s3, bucket, "k", b"enabled")
    assert read(s3, bucket, "k", "null") == b"before"
    assert s3.head_object(Bucket=bucket, Key="k", VersionId="null")["VersionId"] == "null"
    set_versioning(s3, bucket, "Suspended")
    assert put(s3, bucket, "k", b"suspended") == "null"
    assert read(s3, bucket, "k", "null") == b"suspended"
    assert list_versions(wire, bucket)[0] == [("k", "null", "Version", True), ("k", version, "Version", False)]
    deleted = s3.delete_object(Bucket=bucket, Key="k")
    assert (deleted["DeleteMarker"], deleted["VersionId"]) == (True, "null")
    assert list_versions(wire, bucket)[0] == [("k", "null", "DeleteMarker", True), ("k", version, "Version", False)]
    s3.delete_object(Bucket=bucket, Key="k", VersionId="null")
    assert read(s3, bucket, "k") == b"enabled"


def test_each_version_has_its_own_tags(s3, versioned):
    old, new = put(s3, versioned, "k", Tagging="a=1"), put(s3, versioned, "k")
    key = {"Bucket": versioned, "Key": "k"}
    tags = [{"Key": "b", "Value": "2"}]
    assert s3.put_object_tagging(**key, Tagging={"TagSet": tags})["VersionId"] == new
    assert s3.get_object_tagging(**key, VersionId=old)["TagSet"] == [{"Key": "a", "Value": "1"}]
    assert s3.delete_object_tagging(**key, VersionId=old)["VersionId"] == old
    assert s3.get_object_tagging(**key, VersionId=old)["TagSet"] == []
    current = s3.get_object_tagging(**key)
    assert (current["VersionId"], current["TagSet"]) == (new, tags)
    assert failure(s3.delete_object_tagging, **key, VersionId=UNKNOWN) == (404, "NoSuchVersion")


@pytest.mark.parametrize("size", [100, 300_000])
def test_an_older_version_is_the_source_of_copies(s3, versioned, rng, size):
    body = rng.randbytes(size)
    old = put(s3, versioned, "k", body)
    new = put(s3, versioned, "k", b"newer")
    source = {"Bucket": versioned, "Key": "k", "VersionId": old}
    assert s3.copy_object(Bucket=versioned, Key="c", CopySource=f"{versioned}/k")["CopySourceVersionId"] == new
    s3.copy_object(Bucket=versioned, Key="summed", CopySource=source, ChecksumAlgorithm="SHA256")
    assert read(s3, versioned, "summed", ChecksumMode="ENABLED") == body

    target = {"Bucket": versioned, "Key": "part"}
    target["UploadId"] = s3.create_multipart_upload(**target)["UploadId"]
    part = s3.upload_part_copy(**target, PartNumber=1, CopySource=source, CopySourceRange="bytes=10-19")
    assert part["CopySourceVersionId"] == old
    s3.complete_multipart_upload(
        **target, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["CopyPartResult"]["ETag"]}]}
    )
    assert read(s3, versioned, "part") == body[10:20]

    revived = s3.copy_object(Bucket=versioned, Key="k", CopySource=source)
    assert revived["CopySourceVersionId"] == old and revived["VersionId"] not in (old, new)
    s3.delete_object(**source)
    assert read(s3, versioned, "k") == body
    assert failure(s3.copy_object, Bucket=versioned, Key="c", CopySource=source) == (404, "NoSuchVersion")


def test_a_delete_marker_is_not_copied(s3, versioned):
    put(s3, versioned, "k")
    source = {"Bucket": versioned, "Key": "k"}
    marker = s3.delete_object(**source)["VersionId"]
    assert failure(s3.copy_object, Bucket=versioned, Key="c", CopySource=source) == (404, "NoSuchKey")
    assert failure(s3.copy_object, Bucket=versioned, Key="c", CopySource=source | {"VersionId": marker}) == (
        400,
        "InvalidRequest",
    )


def test_a_rename_keeps_the_history_of_both_keys(s3, wire, versioned):
    source, replaced = put(s3, versioned, "a", b"moved"), put(s3, versioned, "b", b"replaced")
    renamed = wire.put(f"/{versioned}/b", query={"renameObject": None}, headers={"x-amz-rename-source": "a"})
    assert read(s3, versioned, "b", renamed.headers["x-amz-version-id"]) == b"moved"
    assert failure(read, s3, versioned, "a") == (404, "NoSuchKey")
    assert (read(s3, versioned, "a", source), read(s3, versioned, "b", replaced)) == (b"moved", b"replaced")


def test_delete_objects_reports_markers_and_versions(s3, wire, versioned):
    kept, gone = put(s3, versioned, "a"), put(s3, versioned, "b")
    marker = s3.delete_object(Bucket=versioned, Key="c")["VersionId"]
    objects = [
        {"Key": "a"},
        {"Key": "b", "VersionId": gone},
        {"Key": "c", "VersionId": marker},
        {"Key": "a", "VersionId": "x"},
    ]
    result = s3.delete_objects(Bucket=versioned, Delete={"Objects": objects})
    added = result["Deleted"][0]["DeleteMarkerVersionId"]
    assert result["Deleted"] == [
        {"Key": "a", "DeleteMarker": True, "DeleteMarkerVersionId": added},
        objects[1],
        objects[2] | {"DeleteMarker": True, "DeleteMarkerVersionId": marker},
    ]
    assert [(error["VersionId"], error["Code"]) for error in result["Errors"]] == [("x", "InvalidArgument")]
    assert list_versions(wire, versioned)[0] == [("a", added, "DeleteMarker", True), ("a", kept, "Version", False)]


def test_write_conditions_apply_to_the_current_version(s3, versioned):
    key = {"Bucket": versioned, "Key": "k"}
    old, new = (s3.put_object(**key, Body=body)["ETag"] for body in (b"old", b"new"))
    for condition in ({"IfMatch": old}, {"IfNoneMatch": new}, {"IfNoneMatch": "*"}):
        assert failure(s3.put_object, **key, **condition) == PRECONDITION_FAILED
    s3.delete_object(**key, IfMatch=new)
    assert failure(s3.put_object, **key, IfMatch=new) == (404, "NoSuchKey")
    assert failure(s3.delete_object, **key, IfMatch="*") == PRECONDITION_FAILED
    s3.put_object(**key, IfNoneMatch="*")


@pytest.mark.parametrize("target", ["plain", "current", "older"])
def test_a_delete_checks_size_and_time(s3, bucket, target):
    if target != "plain":
        set_versioning(s3, bucket)
    version = put(s3, bucket, "k", b"12345")
    named = {"Key": "k"} | ({"VersionId": version} if target == "older" else {})
    modified = s3.head_object(Bucket=bucket, Key="k")["LastModified"]
    if target == "older":
        put(s3, bucket, "k", b"1234")
    earlier = modified - datetime.timedelta(seconds=1)
    assert failure(s3.delete_object, Bucket=bucket, **named, IfMatchSize=4) == PRECONDITION_FAILED
    assert failure(s3.delete_object, Bucket=bucket, **named, IfMatchLastModifiedTime=earlier) == PRECONDITION_FAILED
    result = s3.delete_objects(
        Bucket=bucket, Delete={"Objects": [named | {"Size": 0}, named | {"LastModifiedTime": earlier}]}
    )
    assert [error["Code"] for error in result["Errors"]] == ["PreconditionFailed"] * 2
    assert read(s3, bucket, "k", named.get("VersionId")) == b"12345"
    s3.delete_object(Bucket=bucket, **named, IfMatchSize=5, IfMatchLastModifiedTime=modified)
    assert failure(read, s3, bucket, "k", named.get("VersionId"))[0] == 404


def random_history(s3, bucket, rng, steps):
    """Writes at random. Returns what ListObjectVersions must show."""
    history = {key: [] for key in ("a", "a/", "a/1", "a/b/2", "a0", "b/1", "b/2", "c d+é")}
    enabled = False
    for step in range(steps):
        if step % 20 == 8:
            enabled = step % 60 != 28
            set_versioning(s3, bucket, "Enabled" if enabled else "Suspended")
        key, action = rng.choice(list(history)), rng.random() if step > 8 else 1
        if action < 0.15 and history[key]:
            version, _ = history[key].pop(rng.randrange(len(history[key])))
            s3.delete_object(Bucket=bucket, Key=key, VersionId=version)
            continue
        if action < 0.4:
            added = (s3.delete_object(Bucket=bucket, Key=key)["VersionId"], "DeleteMarker")
        else:
            added = (put(s3, bucket, key), "Version")
        assert (added[0] != "null") == enabled
        history[key] = [added, *(entry for entry in history[key] if entry[0] != added[0])]
    return [(key, *entry, at == 0) for key in sorted(history) for at, entry in enumerate(history[key])]


def test_every_form_of_the_listing_matches_a_model(s3, wire, bucket, rng):
    rows = random_history(s3, bucket, rng, 80)
    for prefix, delimiter, page in itertools.product(("", "a", "a/", "x"), ("", "/"), (1, 3, 1000)):
        matching = [
            (row, row[0].find(delimiter, len(prefix)) if delimiter else -1) for row in rows if row[0].startswith(prefix)
        ]
        expected = (
            [row for row, cut in matching if cut < 0],
            sorted({row[0][: cut + 1] for row, cut in matching if cut >= 0}),
        )
        assert list_versions(wire, bucket, prefix=prefix, delimiter=delimiter, max_keys=page) == expected, (
            prefix,
            delimiter,
            page,
        )
    assert list_versions(wire, bucket, key_marker="a/1")[0] == [row for row in rows if row[0] > "a/1"]
    assert list_versions(wire, bucket, max_keys=0) == ([], [])
    pages = s3.get_paginator("list_object_versions").paginate(Bucket=bucket, PaginationConfig={"PageSize": 7})
    by_sdk = [(entry["Key"], entry["VersionId"]) for page in pages for entry in page.get("Versions", [])]
    assert by_sdk == [row[:2] for row in rows if row[2] == "Version"]
    current = [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]
    assert current == [key for key, _, kind, latest in rows if latest and kind == "Version"]


def test_a_bucket_is_emptied_page_by_page(s3, bucket, rng):
    random_history(s3, bucket, rng, 50)
    for page in s3.get_paginator("list_object_versions").paginate(Bucket=bucket, PaginationConfig={"PageSize": 2}):
        for entry in page.get("Versions", []) + page.get("DeleteMarkers", []):
            s3.delete_object(Bucket=bucket, Key=entry["Key"], VersionId=entry["VersionId"])
    s3.delete_bucket(Bucket=bucket)


def test_acknowledged_versions_survive_kill_9(make_server, rng):
    server = make_server().start()
    s3 = server.client()
    s3.create_bucket(Bucket="kept")
    set_versioning(s3, "kept")
    bodies, written, enough = [rng.randbytes(size) for size in (10, 5_000, 100_000)], {}, threading.Event()

    def write(body):
        try:
            while True:
                written[put(s3, "kept", "k", body)] = body
                written[s3.delete_object(Bucket="kept", Key="k")["VersionId"]] = None
                if len(written) >= 40:
                    enough.set()
        except (BotoCoreError, ClientError):
            enough.set()

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = pool.map(write, bodies)
        enough.wait()
        server.kill()
        list(writers)
    assert len(written) >= 40
    s3 = server.start().client()
    assert s3.get_bucket_versioning(Bucket="kept")["Status"] == "Enabled"
    listed = {version: kind for _, version, kind, _ in list_versions(server.wire(), "kept")[0]}
    for version, body in written.items():
        assert listed[version] == ("Version" if body else "DeleteMarker")
        assert not body or read(s3, "kept", "k", version) == body
    assert put(s3, "kept", "k") not in listed
    Firn(server).json("verify")
