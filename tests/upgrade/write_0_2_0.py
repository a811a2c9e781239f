"""Writes contents_0_2_0.py to a SiteSet.

In tests/, `FIRND=$(../dev earlier 0.2.0) python -m upgrade.write_0_2_0` made the archive.
"""

import datetime
import json
import subprocess
import tempfile

from harness import encryption, events, tiers, versions
from harness.catalog import SCHEMA, Rest
from harness.identities import document, root, trust
from harness.lifecycle_rules import put_rules
from harness.minio_admin import MinioAdmin
from harness.packing import packed, restart_packing
from harness.server import find_binary
from harness.sites import eventually
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter
from upgrade import contents_0_2_0 as contents
from upgrade.contents import FOLDER
from upgrade.site_set import DRIVES, WEBHOOK_TOKEN, SiteSet

ARCHIVE = FOLDER / "0.2.0.tar.xz"


def parameters(version):
    """Of the request that creates it."""
    made = version.attributes | encryption.WRITE[version.mode] | {"Tagging": f"bucket={version.bucket}"}
    if version.retention:
        made |= {"ObjectLockMode": version.retention, "ObjectLockRetainUntilDate": contents.FUTURE}
    return made | ({"ObjectLockLegalHoldStatus": "ON"} if version.legal_hold else {})


def write(s3, wanted):
    """Returns the version ids by label."""
    ids = {}
    for version in wanted:
        target = (version.bucket, version.key)
        if version.sizes == contents.MARKER:
            ids[version.label] = s3.delete_object(Bucket=version.bucket, Key=version.key)["VersionId"]
        elif version.multipart:
            ids[version.label] = versions.upload(s3, *target, version.parts, **parameters(version)).get("VersionId")
        else:
            ids[version.label] = versions.put(s3, *target, *version.parts, **parameters(version))
    return {label: each or "null" for label, each in ids.items()}


def await_only_the_pack(server):
    """Until the drives hold the shards of one extent, and nothing else."""
    def counts():
        found = server.run_job("fsck")
        return found["extents"], found["records"]

    eventually(lambda: counts() == (1, len(DRIVES)), explain=counts)


def write_packed(sites):
    """Comes first, so that the count of extents proves that only the pack is left."""
    ids = write(sites.east.s3, contents.PACKED)
    sites.east.settle()
    for server in (sites.east.server, sites.west.server):
        restart_packing(server)
        eventually(lambda server=server: packed(server) == len(contents.PACKED), explain=server.log_tail)
        await_only_the_pack(server)
        restart_packing(server, "0")
    return ids


def write_tiered(sites):
    east, tier = sites.east, tiers.Tier(sites.tier, contents.TIER).add(sites.east.server)
    ids = write(east.s3, contents.TIERED)
    east.settle()
    rules = contents.LIFECYCLE["tiered"]
    # The noncurrent version needs a rule of its own, which is not kept.
    put_rules(east.s3, "tiered", rules[0] | {"NoncurrentVersionTransitions": [
        {"NoncurrentDays": 0, "StorageClass": contents.TIER}]})
    tiers.await_tiered(east.server, "tiered", len(contents.TIERED))
    await_only_the_pack(east.server)  # No local copy is left.
    assert sum(tier.objects().values()) > sum(sum(version.sizes) for version in contents.TIERED)
    return ids


def write_identities(east):
    admin, iam = MinioAdmin(east.server), root(east.server).iam
    for name, status in (("reader", "enabled"), ("writer", "enabled"), ("disabled", "disabled")):
        user = contents.identity(east.server, name)
        admin.call("PUT", "add-user", {"secretKey": user.secret_key, "status": status}, accessKey=user.access_key)
    policy = iam.create_policy(PolicyName="read-plain", PolicyDocument=contents.GROUP_POLICY)["Policy"]["Arn"]
    iam.create_group(GroupName="readers")
    iam.attach_group_policy(GroupName="readers", PolicyArn=policy)
    for user in ("test-reader", "test-disabled"):
        iam.add_user_to_group(GroupName="readers", UserName=user)
    iam.put_user_policy(UserName="test-writer", PolicyName="write", PolicyDocument=contents.WRITER_POLICY)
    iam.create_role(RoleName="auditor", AssumeRolePolicyDocument=trust("arn:aws:iam::000000000000:user/test-writer"))
    iam.attach_role_policy(RoleName="auditor", PolicyArn=policy)
    for name, lifetime in (("limited", "33000d"), ("expired", "1s")):
        key = contents.identity(east.server, name)
        admin.call("PUT", "add-service-account", {
            "targetUser": "test-writer", "accessKey": key.access_key, "secretKey": key.secret_key,
            "policy": json.loads(document(contents.READ_PLAIN))})
        east.firn.json("key", "set", key.access_key, "--expires-in", lifetime)


def write_tables(server):
    """Returns the snapshot ids by table."""
    rest, admin, snapshots = Rest(server, "lake"), TableAdmin(server), {}
    rest.create_namespace("db", owner="data")
    for name, format_version in contents.TABLES.items():
        table = TableWriter(server, "lake", name).create(format_version, partition_by=["region"])
        table.set_ref("first", "tag", table.append(contents.rows(range(10))))
        table.append(contents.rows(range(10, 20)))
        table.delete_where(lambda row: row["id"] % 5 == 0)
        if name == "events":
            admin.policy(table.full_name, min_input_files=2)
            assert admin.compact(table.full_name)["outcome"] == "changed"
        snapshots[name] = [each["snapshot-id"] for each in table.refresh().metadata["snapshots"]]
    version = {"version-id": 1, "schema-id": 0, "timestamp-ms": 1, "summary": {}, "default-namespace": ["db"],
               "representations": contents.VIEW_SQL}
    rest.ok("POST", "namespaces/db/views", {"name": "ids", "schema": SCHEMA, "view-version": version, "properties": {}})
    return snapshots


def write_settings(sites):
    east, s3 = sites.east, sites.east.s3
    s3.put_bucket_tagging(Bucket="plain", Tagging={"TagSet": contents.BUCKET_TAGS})
    s3.put_bucket_cors(Bucket="plain", CORSConfiguration={"CORSRules": contents.CORS})
    s3.put_bucket_policy(Bucket="plain", Policy=contents.BUCKET_POLICY)
    east.firn.json("quota", "set", "plain", contents.QUOTA_BYTES)
    s3.put_bucket_encryption(Bucket="encrypted", ServerSideEncryptionConfiguration={"Rules": [contents.DEFAULT_KEY]})
    s3.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": contents.DEFAULT_RETENTION})
    for bucket, rules in contents.LIFECYCLE.items():
        put_rules(s3, bucket, *rules)
    events.add_target(east.server, "hook", "--url", sites.webhook.url, secret=WEBHOOK_TOKEN)
    events.configure(s3, "versions", contents.NOTIFICATION)


def open_uploads(s3, wanted):
    """Returns the ETag of each upload's part, by label."""
    etags = {}
    for version in wanted:
        target = {"Bucket": version.bucket, "Key": version.key}
        upload = s3.create_multipart_upload(**target, **parameters(version))["UploadId"]
        etags[version.label] = s3.upload_part(**target, UploadId=upload, PartNumber=1, Body=version.parts[0])["ETag"]
    return etags


def modification_times(s3, buckets):
    listings = [(bucket, s3.list_object_versions(Bucket=bucket)) for bucket in buckets]
    return {f"{bucket}/{row['Key']}?{row['VersionId']}": row["LastModified"].astimezone(datetime.UTC).isoformat()
            for bucket, listing in listings for row in listing.get("Versions", []) + listing.get("DeleteMarkers", [])}


def fill(sites):
    """Fills started, empty servers, and ends them. Returns the ids. East is killed, so its next start replays a log."""
    east, s3 = sites.east, sites.east.s3
    east.add(sites.west)
    for bucket in contents.BUCKETS:
        s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=bucket == "locked")
    ids = write(s3, [contents.NULL_VERSION])
    for bucket in contents.VERSIONED:
        versions.set_versioning(s3, bucket)
    ids |= write_packed(sites) | write_tiered(sites)
    write_identities(east)
    ids |= write(s3, contents.OTHERS)
    open_uploads(s3, contents.UPLOADS)
    snapshots = write_tables(east.server)
    write_settings(sites)
    east.settle()
    eventually(lambda: all(row["state"] in ("manager", "in_sync") for row in east.status()["identities"]))
    resyncs = {row["bucket"]: row["resyncs"] for row in east.replicas()}
    assert sorted(resyncs) == sorted(contents.BUCKETS)
    assert sites.west.server.stop() == 0
    sites.webhook.stop()
    ids |= write(s3, contents.BACKLOG)
    modified = modification_times(s3, [bucket for bucket in contents.BUCKETS if bucket != "lake"])
    made = {"versions": ids, "snapshots": snapshots, "resyncs": resyncs, "modified": modified}
    east.server.run_job("backup", query=[("file", str(sites.root / "backup"))])
    east.server.kill()
    assert sites.tier.stop() == 0
    return made


def write_store(store, fill_store):
    """Fills a SiteSet or an ArchivedCluster with the build that FIRND names. Returns the paths to archive."""
    try:
        store.start(find_binary())
        (store.root / "ids.json").write_text(json.dumps(fill_store(store), indent=1))
    finally:
        store.close()
    drives = [drive for server in store.servers for drive in server.drives]
    return [*drives, store.root / "backup", store.root / "ids.json"]


def pack(archive, folder, paths):
    assert not archive.exists(), "an archive is never rewritten"
    for file in (file for path in paths for file in path.rglob("*") if file.is_file()):
        if file.stat().st_size:
            subprocess.run(["fallocate", "--dig-holes", file], check=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "-I", "xz -9e", "-cf", archive,
                    *(path.relative_to(folder) for path in paths)], cwd=folder, check=True)


def main():
    with tempfile.TemporaryDirectory() as folder:
        pack(ARCHIVE, folder, write_store(SiteSet(folder), fill))


if __name__ == "__main__":
    main()
