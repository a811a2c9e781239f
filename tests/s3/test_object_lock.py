"""Object lock: default retention, governance and compliance mode, and legal holds."""

import datetime
import time

import pytest

from harness.versions import failure, list_versions, put, read, set_versioning, upload

DENIED = (403, "AccessDenied")
DAY = datetime.timedelta(days=1)
LATER = datetime.datetime(2140, 1, 2, 3, 4, 5, tzinfo=datetime.UTC)
MODES = ["GOVERNANCE", "COMPLIANCE"]


@pytest.fixture
def locked(s3, bucket):
    s3.create_bucket(Bucket=f"{bucket}-locked", ObjectLockEnabledForBucket=True)
    return f"{bucket}-locked"


def lock(mode, until=LATER):
    return {"ObjectLockMode": mode, "ObjectLockRetainUntilDate": until}


def retention(mode, until=LATER):
    return {"Mode": mode, "RetainUntilDate": until}


def default(**period):
    return {"ObjectLockEnabled": "Enabled"} | ({"Rule": {"DefaultRetention": period}} if period else {})


def put_version(s3, bucket, **arguments):
    """The arguments that name a new version."""
    return {"Bucket": bucket, "Key": "k", "VersionId": put(s3, bucket, "k", b"locked", **arguments)}


def lock_of(s3, **version):
    return {name: value for name, value in s3.head_object(**version).items() if name.startswith("ObjectLock")}


def test_a_locked_bucket_is_versioned_for_good(s3, locked):
    assert s3.get_object_lock_configuration(Bucket=locked)["ObjectLockConfiguration"] == default()
    assert failure(set_versioning, s3, locked, "Suspended") == (409, "InvalidBucketState")
    assert s3.get_bucket_versioning(Bucket=locked)["Status"] == "Enabled"


def test_an_existing_bucket_needs_versioning_first(s3, bucket):
    assert failure(s3.create_bucket, Bucket=bucket, ObjectLockEnabledForBucket=True) == (409, "BucketAlreadyOwnedByYou")
    configure = {"Bucket": bucket, "ObjectLockConfiguration": default()}
    assert failure(s3.put_object_lock_configuration, **configure) == (409, "InvalidBucketState")
    assert failure(s3.get_object_lock_configuration, Bucket=bucket) == (404, "ObjectLockConfigurationNotFoundError")
    put(s3, bucket, "k")
    set_versioning(s3, bucket)
    s3.put_object_lock_configuration(**configure)
    s3.put_object_legal_hold(Bucket=bucket, Key="k", LegalHold={"Status": "ON"})
    assert failure(s3.delete_object, Bucket=bucket, Key="k", VersionId="null") == DENIED


def test_a_bucket_without_object_lock_rejects_locks(s3, bucket):
    set_versioning(s3, bucket)
    version, key = put_version(s3, bucket), {"Bucket": bucket, "Key": "new"}
    calls = [
        (s3.put_object, key | lock("GOVERNANCE")),
        (s3.create_multipart_upload, key | {"ObjectLockLegalHoldStatus": "ON"}),
        (s3.copy_object, key | lock("COMPLIANCE") | {"CopySource": version}),
        (s3.put_object_retention, version | {"Retention": retention("GOVERNANCE")}),
        (s3.put_object_legal_hold, version | {"LegalHold": {"Status": "ON"}}),
        (s3.get_object_retention, version),
        (s3.get_object_legal_hold, version),
    ]
    for call, arguments in calls:
        assert failure(call, **arguments) == (400, "InvalidRequest"), call
    assert failure(read, s3, bucket, "new") == (404, "NoSuchKey")


@pytest.mark.parametrize(
    "period, code",
    [
        ({"Mode": "GOVERNANCE"}, "MalformedXML"),
        ({"Mode": "governance", "Days": 1}, "MalformedXML"),
        ({"Mode": "GOVERNANCE", "Days": 1, "Years": 1}, "MalformedXML"),
        ({"Mode": "GOVERNANCE", "Days": 0}, "InvalidRetentionPeriod"),
        ({"Mode": "COMPLIANCE", "Years": 101}, "InvalidRetentionPeriod"),
        ({"Mode": "COMPLIANCE", "Days": 2**32 + 1}, "InvalidRetentionPeriod"),
    ],
)
def test_an_invalid_default_changes_nothing(s3, locked, period, code):
    assert failure(s3.put_object_lock_configuration, Bucket=locked, ObjectLockConfiguration=default(**period)) == (
        400,
        code,
    )
    assert s3.get_object_lock_configuration(Bucket=locked)["ObjectLockConfiguration"] == default()


@pytest.mark.parametrize(
    "headers",
    [
        {"mode": "GOVERNANCE"},
        {"retain-until-date": "2140-01-01T00:00:00Z"},
        {"mode": "governance", "retain-until-date": "2140-01-01T00:00:00Z"},
        {"mode": "GOVERNANCE", "retain-until-date": "2020-01-01T00:00:00Z"},
        {"mode": "GOVERNANCE", "retain-until-date": "tomorrow"},
        {"legal-hold": "on"},
    ],
    ids=str,
)
def test_invalid_lock_headers_store_nothing(wire, locked, headers):
    headers = {f"x-amz-object-lock-{name}": value for name, value in headers.items()}
    assert wire.put(f"/{locked}/k", headers=headers).code == "InvalidArgument"
    assert list_versions(wire, locked) == ([], [])


def test_the_default_retention_covers_every_new_version(s3, locked):
    before = put_version(s3, locked)
    configuration = default(Mode="GOVERNANCE", Days=3)
    s3.put_object_lock_configuration(Bucket=locked, ObjectLockConfiguration=configuration)
    assert s3.get_object_lock_configuration(Bucket=locked)["ObjectLockConfiguration"] == configuration
    ids = [
        put(s3, locked, "k"),
        upload(s3, locked, "k", [b"part"])["VersionId"],
        s3.copy_object(Bucket=locked, Key="k", CopySource=before)["VersionId"],
    ]
    for version in (before | {"VersionId": each} for each in ids):
        head = s3.head_object(**version)
        assert head["ObjectLockMode"] == "GOVERNANCE"
        assert abs(head["ObjectLockRetainUntilDate"] - head["LastModified"] - 3 * DAY) < DAY / 24
        assert failure(s3.delete_object, **version) == DENIED
    assert lock_of(s3, **put_version(s3, locked, **lock("COMPLIANCE"))) == lock("COMPLIANCE")
    s3.put_object_lock_configuration(Bucket=locked, ObjectLockConfiguration=default())
    for version in (before, put_version(s3, locked)):
        for get in (s3.get_object_retention, s3.get_object_legal_hold):
            assert failure(get, **version) == (404, "NoSuchObjectLockConfiguration")
        s3.delete_object(**version)


@pytest.mark.parametrize("mode", MODES)
def test_retention_keeps_a_version(s3, wire, locked, mode):
    version = put_version(s3, locked, **lock(mode))
    assert s3.get_object_retention(**version)["Retention"] == retention(mode)
    assert failure(s3.delete_object, **version) == DENIED
    batch = {"Bucket": locked, "Delete": {"Objects": [{"Key": "k", "VersionId": version["VersionId"]}]}}
    assert s3.delete_objects(**batch)["Errors"][0]["Code"] == "AccessDenied"
    assert (
        wire.put(f"/{locked}/moved", query={"renameObject": None}, headers={"x-amz-rename-source": "k"}).status == 200
    )
    put(s3, locked, "k", b"newer")
    assert s3.delete_object(Bucket=locked, Key="k")["DeleteMarker"]
    assert read(s3, locked, "k", version["VersionId"]) == b"locked"
    assert ("Errors" in s3.delete_objects(**batch, BypassGovernanceRetention=True)) == (mode == "COMPLIANCE")
    if mode == "COMPLIANCE":
        assert failure(s3.delete_object, **version, BypassGovernanceRetention=True) == DENIED
    else:
        assert failure(s3.get_object, **version) == (404, "NoSuchVersion")


@pytest.mark.parametrize("mode", MODES)
def test_retention_is_only_extended_unless_governance_is_bypassed(s3, locked, mode):
    version = put_version(s3, locked, **lock(mode, LATER - DAY))
    put(s3, locked, "k")
    s3.put_object_retention(**version, Retention=retention(mode))
    other = next(each for each in MODES if each != mode)
    for changed in (retention(mode, LATER - DAY), retention(other), {}):
        assert failure(s3.put_object_retention, **version, Retention=changed) == DENIED
        if mode == "COMPLIANCE":
            assert (
                failure(s3.put_object_retention, **version, Retention=changed, BypassGovernanceRetention=True) == DENIED
            )
    past = retention(mode, datetime.datetime.now(datetime.UTC) - DAY)
    assert failure(s3.put_object_retention, **version, Retention=past, BypassGovernanceRetention=True) == (
        400,
        "InvalidArgument",
    )
    assert lock_of(s3, **version) == lock(mode)
    assert lock_of(s3, Bucket=locked, Key="k") == {}
    if mode == "GOVERNANCE":
        s3.put_object_retention(**version, Retention={}, BypassGovernanceRetention=True)
        s3.delete_object(**version)


def test_a_version_is_deleted_only_after_its_retention_has_ended(s3, wire, locked):
    version = put_version(s3, locked)
    for seconds in (1, 5, 30):  # On a loaded machine the date can pass before the request arrives.
        until = time.time() + seconds
        date = datetime.datetime.fromtimestamp(until, datetime.timezone(datetime.timedelta(hours=-5))).isoformat()
        body = f"<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>{date}</RetainUntilDate></Retention>".encode()
        if wire.put(f"/{locked}/k", query={"retention": None}, body=body).status == 200:
            break
    while (status := wire.request("DELETE", f"/{locked}/k", query={"versionId": version["VersionId"]}).status) == 403:
        assert time.time() < until + 60
        time.sleep(0.05)
    assert status == 204 and time.time() > until - 0.001


def test_a_legal_hold_cannot_be_bypassed(s3, locked):
    version = {"Bucket": locked, "Key": "k"}
    version["VersionId"] = upload(s3, locked, "k", [b"part"], ObjectLockLegalHoldStatus="ON", **lock("GOVERNANCE"))[
        "VersionId"
    ]
    assert lock_of(s3, **version) == lock("GOVERNANCE") | {"ObjectLockLegalHoldStatus": "ON"}
    assert failure(s3.delete_object, **version, BypassGovernanceRetention=True) == DENIED
    s3.put_object_legal_hold(**version, LegalHold={"Status": "OFF"})
    assert s3.get_object_legal_hold(**version)["LegalHold"] == {"Status": "OFF"}
    s3.delete_object(**version, BypassGovernanceRetention=True)


def test_a_delete_marker_has_no_lock(s3, locked):
    marker = {"Bucket": locked, "Key": "k", "VersionId": s3.delete_object(Bucket=locked, Key="k")["VersionId"]}
    assert failure(s3.put_object_legal_hold, **marker, LegalHold={"Status": "ON"}) == (405, "MethodNotAllowed")
    assert failure(s3.get_object_retention, **marker) == (405, "MethodNotAllowed")


def test_a_copy_does_not_inherit_the_lock(s3, bucket, locked):
    source = put_version(s3, locked, ObjectLockLegalHoldStatus="ON", **lock("COMPLIANCE"))
    for target, own in [(bucket, {}), (locked, {}), (locked, lock("GOVERNANCE", LATER - DAY))]:
        s3.copy_object(Bucket=target, Key="copy", CopySource=source, **own)
        assert lock_of(s3, Bucket=target, Key="copy") == own


def test_a_rename_rejects_lock_headers(s3, wire, locked):
    put(s3, locked, "k")
    headers = {"x-amz-rename-source": "k", "x-amz-object-lock-legal-hold": "ON"}
    assert wire.put(f"/{locked}/new", query={"renameObject": None}, headers=headers).status == 501
    assert read(s3, locked, "k") == b"x"


def test_locks_survive_kill_9(make_server):
    server = make_server().start()
    s3 = server.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    held = put_version(s3, "locked")
    s3.put_object_legal_hold(**held, LegalHold={"Status": "ON"})
    s3.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration=default(Mode="COMPLIANCE", Years=1))
    retained = put_version(s3, "locked")
    s3 = server.restart().client()
    for version in (held, retained, put_version(s3, "locked")):
        assert failure(s3.delete_object, **version, BypassGovernanceRetention=True) == DENIED
        assert s3.get_object(**version)["Body"].read() == b"locked"


def test_versions_and_locks_hold_on_every_node_after_the_leader_is_killed(make_cluster):
    cluster = make_cluster(nodes=3).start()
    first, second, third = (node.client(retries=8) for node in cluster.nodes)
    first.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    version = put_version(second, "locked")
    third.put_object_retention(**version, Retention=retention("COMPLIANCE"))
    marker = first.delete_object(Bucket="locked", Key="k")["VersionId"]
    cluster.leader().kill()
    for node in cluster.living():
        s3 = node.client(retries=8)
        assert failure(s3.delete_object, **version) == DENIED
        assert s3.get_object(**version)["Body"].read() == b"locked"
        assert node.wire().get("/locked/k").headers["x-amz-version-id"] == marker
        assert [row[1] for row in list_versions(node.wire(), "locked")[0]] == [marker, version["VersionId"]]
