"""The drives that release 0.2.0 wrote, with all features of level 2, open in this build. So does the reverse."""

import datetime
import hashlib
import json
import shutil
import subprocess

from harness import encryption, events, tiers, versions
from harness.catalog import Rest, table_path
from harness.identities import anonymous, assume_role, error_code
from harness.lifecycle_rules import keys_of
from harness.packing import reconciliation
from harness.server import find_binary
from harness.sites import eventually
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter
from upgrade import contents_0_2_0 as contents
from upgrade import site_set as site_sets
from upgrade.write_0_2_0 import ARCHIVE, fill

site_set = site_sets.site_set
DENIED = "AccessDenied"


def unpack(archive, root, *options):
    """Returns the ids."""
    subprocess.run(["tar", "-xJf", archive, *options], cwd=root, check=True)
    return json.loads((root / "ids.json").read_text())


def address(version, ids):
    return {"Bucket": version.bucket, "Key": version.key, "VersionId": ids["versions"][version.label]}


def etag(version):
    digests = [hashlib.md5(part) for part in version.parts]
    if not version.multipart:
        return f'"{digests[0].hexdigest()}"'
    return f'"{hashlib.md5(b"".join(each.digest() for each in digests)).hexdigest()}-{len(digests)}"'


def check_listings(s3, ids, buckets, wanted):
    assert sorted(bucket["Name"] for bucket in s3.list_buckets()["Buckets"]) == sorted(buckets)
    newest = {(version.bucket, version.key): version for version in wanted}
    for bucket in {version.bucket for version in wanted}:
        listing = s3.list_object_versions(Bucket=bucket)
        rows = listing["Versions"] + listing.get("DeleteMarkers", [])
        assert sorted((row["Key"], row["VersionId"], row["IsLatest"], row.get("Size")) for row in rows) == sorted(
            (each.key, ids["versions"][each.label], newest[bucket, each.key] is each,
             sum(each.sizes) if each.sizes else None) for each in wanted if each.bucket == bucket)
        for row in rows:
            written = ids["modified"][f"{bucket}/{row['Key']}?{row['VersionId']}"]
            assert row["LastModified"] == datetime.datetime.fromisoformat(written), row


def check_version(s3, version, target, stored_etag=None):
    key, whole = encryption.read_key(version.mode), b"".join(version.parts)
    found = s3.get_object(**target, **key)
    assert found["Body"].read() == whole, version
    assert {name: found[name] for name in version.attributes} == version.attributes, version
    assert encryption.mode_of(found) == version.mode, version
    if stored_etag or version.mode == "plain":
        assert found["ETag"] == (stored_etag or etag(version)), version
    assert found.get("ObjectLockMode") == version.retention, version
    assert found.get("ObjectLockRetainUntilDate") == (version.retention and contents.FUTURE), version
    assert (found.get("ObjectLockLegalHoldStatus") == "ON") == version.legal_hold, version
    assert s3.get_object_tagging(**target)["TagSet"] == version.tags, version
    if len(whole) > 1_500:
        assert s3.get_object(**target, **key, Range="bytes=-1500")["Body"].read() == whole[-1_500:], version


def check_tables(server, ids):
    for name, format_version in contents.TABLES.items():
        table = TableWriter(server, "lake", name).refresh()
        snapshots = table.metadata["snapshots"]
        assert table.metadata["format-version"] == format_version
        assert [each["snapshot-id"] for each in snapshots] == ids["snapshots"][name]
        compacted = contents.SNAPSHOTS[-1:] * (len(snapshots) - len(contents.SNAPSHOTS))
        for snapshot, expected in zip(snapshots, contents.SNAPSHOTS + compacted, strict=True):
            found = sorted(map(table.named, table.scan(snapshot)), key=lambda row: row["id"])
            assert found == contents.rows(expected), name
        assert table.snapshot("first") == snapshots[0]
    rest = Rest(server, "lake")
    assert rest.ok("GET", "namespaces/db")["properties"]["owner"] == "data"
    (view,) = rest.ok("GET", table_path("ids", kind="views"))["metadata"]["versions"]
    assert view["representations"] == contents.VIEW_SQL
    policy = TableAdmin(server).policy("lake/db.events")["policy"]
    assert policy["min_input_files"] == {"value": "2", "source": "table"}


def check_settings(site):
    s3 = site.s3
    for bucket in contents.BUCKETS:
        enabled = s3.get_bucket_versioning(Bucket=bucket).get("Status") == "Enabled"
        assert enabled == (bucket in contents.VERSIONED), bucket
    for bucket, rules in contents.LIFECYCLE.items():
        assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == rules
    assert s3.get_bucket_tagging(Bucket="plain")["TagSet"] == contents.BUCKET_TAGS
    assert s3.get_bucket_cors(Bucket="plain")["CORSRules"] == contents.CORS
    assert json.loads(s3.get_bucket_policy(Bucket="plain")["Policy"]) == json.loads(contents.BUCKET_POLICY)
    assert site.firn.json("quota", "show", "plain")["quota_bytes"] == contents.QUOTA_BYTES
    (default,) = s3.get_bucket_encryption(Bucket="encrypted")["ServerSideEncryptionConfiguration"]["Rules"]
    assert default.items() >= contents.DEFAULT_KEY.items()
    lock = s3.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"]
    assert lock["Rule"] == contents.DEFAULT_RETENTION


def check_read_rights(server):
    def outcomes(caller):
        objects = [(contents.PUBLIC.bucket, contents.PUBLIC.key), (contents.PRIVATE.bucket, contents.PRIVATE.key),
                   ("versions", "report")]
        return [error_code(versions.read, caller.s3, *each) for each in objects]

    writer = contents.identity(server, "writer")
    assert outcomes(anonymous(server)) == [None, DENIED, DENIED]
    assert outcomes(contents.identity(server, "reader")) == [None, None, DENIED]
    assert outcomes(writer) == [None, DENIED, None]
    assert outcomes(contents.identity(server, "limited")) == [None, DENIED, DENIED]
    assert outcomes(assume_role(writer, contents.ROLE)) == [None, None, DENIED]
    assert error_code(assume_role, contents.identity(server, "reader"), contents.ROLE) == DENIED
    for name in ("disabled", "expired"):
        assert outcomes(contents.identity(server, name)) == ["InvalidAccessKeyId"] * 3, name


def check_contents(site, ids):
    """All that both sites have. Changes nothing."""
    check_listings(site.s3, ids, contents.BUCKETS, contents.VERSIONS)
    for version in contents.VERSIONS:
        if version.sizes != contents.MARKER:
            check_version(site.s3, version, address(version, ids))
    check_tables(site.server, ids)
    check_settings(site)
    check_read_rights(site.server)


def check_protection(east, ids):
    """Locks, keys, the quota and the table guard reject what they rejected before."""
    s3, bypass = east.s3, {"BypassGovernanceRetention": True}
    assert error_code(s3.delete_object, **address(contents.COMPLIANCE, ids), **bypass) == DENIED
    shorter = {"Mode": "COMPLIANCE", "RetainUntilDate": contents.FUTURE - datetime.timedelta(days=1)}
    assert error_code(s3.put_object_retention, **address(contents.COMPLIANCE, ids), Retention=shorter) == DENIED
    assert error_code(s3.delete_object, **address(contents.GOVERNANCE, ids)) == DENIED
    assert error_code(s3.delete_object, **address(contents.HELD, ids), **bypass) == DENIED
    assert error_code(versions.read, s3, "encrypted", "c/striped") == "InvalidRequest"
    other_key = encryption.customer(encryption.OTHER_CUSTOMER_KEY)
    assert error_code(versions.read, s3, "encrypted", "c/striped", **other_key) == DENIED
    assert error_code(versions.put, contents.identity(east.server, "reader").s3, "plain", "new") == DENIED
    assert error_code(versions.put, s3, "plain", "new", bytes(1 << 20)) == "QuotaExceeded"
    for name in contents.TABLES:
        for path in TableWriter(east.server, "lake", name).refresh().reachable():
            assert error_code(s3.delete_object, Bucket="lake", Key=path.removeprefix("s3://lake/")) == DENIED, path


def check_tiered(sites):
    """The tier holds the only copy at east."""
    assert tiers.count_tiered(sites.east.server, "tiered") == len(contents.TIERED)
    received = sites.east.server.metrics()[f'firn_tier_received_bytes_total{{tier="{contents.TIER}"}}']
    assert received >= sum(sum(version.sizes) for version in contents.TIERED)


def check_healthy(sites, level):
    sites.east.settle()
    for server in sites.servers:
        assert server.status()["metadata"]["feature_level"] == level
        for job in ("fsck", "verify"):
            found = server.run_job(job)
            assert found["problems"] == 0, found
    sites.east.firn.json("site", "verify", "--deep")


def check_resumed(sites, ids):
    """West and the webhook receive the backlog, and west needs no new copy for that."""
    sites.east.settle()
    assert {row["bucket"]: row["resyncs"] for row in sites.east.replicas()} == ids["resyncs"]
    eventually(lambda: len(sites.webhook.records()) >= len(contents.BACKLOG), explain=sites.webhook.records)
    events.await_delivery(sites.east.server, "hook")
    delivered = {record["s3"]["object"]["versionId"] for record in sites.webhook.records()}
    assert delivered == {ids["versions"][version.label] for version in contents.BACKLOG}
    assert sites.east.s3.get_bucket_notification_configuration(Bucket="versions")["QueueConfigurations"] == [
        contents.NOTIFICATION]


def continue_writing(sites, ids):
    """The old uploads, rules, keys and tables take new writes, which reach west."""
    s3, west = sites.east.s3, sites.west.s3
    writer = contents.identity(sites.east.server, "writer").s3
    versions.put(writer, "plain", "scratch/new")
    versions.put(writer, "tiered", "moved/new", contents.body("new", 20_000))
    for version in contents.UPLOADS:
        (upload,) = s3.list_multipart_uploads(Bucket=version.bucket)["Uploads"]
        target = {"Bucket": version.bucket, "Key": version.key, "UploadId": upload["UploadId"]}
        (part,) = s3.list_parts(**target)["Parts"]
        s3.complete_multipart_upload(**target, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    assert writer.put_object(Bucket="encrypted", Key="new", Body=b"new")["SSEKMSKeyId"].endswith("legal")
    locked = versions.put(writer, "locked", "new")
    assert error_code(s3.delete_object, Bucket="locked", Key="new", VersionId=locked) == DENIED
    s3.delete_object(**address(contents.UNLOCKED, ids))
    s3.delete_object(**address(contents.GOVERNANCE, ids), BypassGovernanceRetention=True)
    TableWriter(sites.east.server, "lake", "events").refresh().append(contents.rows([100]))
    tiers.await_tiered(sites.east.server, "tiered", len(contents.TIERED) + 1)
    eventually(lambda: "scratch/new" not in keys_of(s3, "plain"))

    sites.east.settle()
    for version in contents.UPLOADS:
        assert versions.read(west, version.bucket, version.key) == version.parts[0]
    assert versions.read(west, "encrypted", "new") == b"new"
    assert versions.read(s3, "tiered", "moved/new") == contents.body("new", 20_000)
    assert keys_of(west, "locked") == ["compliance", "held", "new"]
    found = sorted(row["id"] for row in TableWriter(sites.west.server, "lake", "events").rows())
    assert found == [*contents.SNAPSHOTS[-1], 100]
    assert error_code(versions.put, west, "plain", "new") == DENIED


def check_everything(sites, ids, level):
    check_resumed(sites, ids)
    check_contents(sites.east, ids)
    check_contents(sites.west, ids)
    check_tiered(sites)
    check_protection(sites.east, ids)
    continue_writing(sites, ids)
    check_healthy(sites, level)


def start_and_check(sites, ids, level):
    sites.start(find_binary())
    for site in sites.east, sites.west:  # The drives were unpacked, which makes them a copy.
        site.firn.json("deletion", "resume")
    check_everything(sites, ids, level)
    sites.stop()


def restore(servers, backup):
    """Replaces the metadata of stopped nodes, with the `firn` of the first one's release."""
    for drive in (drive for server in servers for drive in server.drives):
        if (drive / "meta").exists():
            shutil.rmtree(drive / "meta")
    first = servers[0]
    command = [first.binary.with_name("firn"), "metadata", "restore", backup, *first.drive_flags()]
    done = subprocess.run(command, capture_output=True, text=True, env=first.full_environment())
    assert done.returncode == 0, done.stderr


def restore_and_check(sites, ids, level):
    east = sites.east
    restore([east.server], sites.root / "backup")
    sites.start(find_binary())
    eventually(lambda: reconciliation(east.server) == "done", explain=east.server.log_tail)
    east.firn.json("tier", "recover", contents.TIER)
    check_contents(east, ids)
    check_tiered(sites)
    check_protection(east, ids)
    check_healthy(sites, level)


def fill_and_check_with(sites, release, level):
    sites.start(release)  # The drives get its feature level.
    sites.stop()
    sites.start(find_binary())
    written = fill(sites)
    sites.start(release)
    check_everything(sites, written, level)


def test_both_sites_serve_all_that_0_2_0_wrote_and_continue(site_set):
    start_and_check(site_set, unpack(ARCHIVE, site_set.root), level=2)


def test_the_backup_of_0_2_0_is_restored(site_set):
    restore_and_check(site_set, unpack(ARCHIVE, site_set.root), level=2)


def test_0_2_0_serves_all_that_this_build_wrote_and_continues(firnd_0_2_0, site_set):
    fill_and_check_with(site_set, firnd_0_2_0, level=2)
