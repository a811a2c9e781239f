"""firn import from Ceph, SeaweedFS and Garage. The result is compared with what the test wrote."""

import datetime
import json
import time

import pytest

from harness import imports
from harness.identities import allow, deny, document
from harness.imports import Migration, notes, query_of, reasons
from harness.other_stores import KINDS, ODD_KEYS, VERSIONED_KINDS, Relay, each_bucket_kind
from harness.written import MIB, WrittenBucket, in_parallel, read_history

destination = imports.destination


@pytest.fixture
def versioned():
    """A parameter of this name replaces it."""
    return False


@pytest.fixture
def move(store, destination, versioned):
    return Migration(store, destination).create("Enabled" if versioned else None)


@pytest.fixture
def written(move, versioned):
    return WrittenBucket(move.old, move.bucket, versioned)


def cut_over(move, written, *flags):
    """Returns the notes."""
    report = move.run("--final", *flags)
    assert report["counts"]["state"] == "cut_over"
    written.expect_at(move.server)
    return notes(report)


@each_bucket_kind
def test_escaped_partition_values_at_the_end_of_a_full_page(move, written):
    """Without a proxy. The copy asks for pages of 1,000 entries, and the comparison for 997."""
    keys = [f"ts=2024-01-01 10%3A33%3A00/é+{number:04} x" for number in range(1020)]
    in_parallel(written.put, keys)
    written.put(keys[999])  # A page of 1,000 versions ends between the two of this key.
    cut_over(move, written)


@each_bucket_kind
@pytest.mark.parametrize("page_entries", [1, 2])
def test_each_odd_key_at_the_end_of_a_page(move, written, kind, versioned, page_entries):
    # The next test has the keys that SeaweedFS cannot list.
    keys = [key for key in ODD_KEYS if not (kind == "seaweedfs" and versioned and key.startswith("a/"))]
    for key in keys * 2:
        written.put(key)
    for key in keys[::3] if versioned else []:
        written.delete(key)
    with Relay(move.source, page_entries) as relay:
        move.url = relay.url
        cut_over(move, written)
    pages = [query for query in map(query_of, relay.requests) if query.keys() & {"key-marker", "continuation-token"}]
    assert len(pages) >= len(keys) // page_entries


@pytest.mark.parametrize(("kind", "versioned"), [("seaweedfs", True)])
def test_keys_that_seaweedfs_does_not_list_prevent_the_cut_over(move, written):
    """Its ListObjectVersions omits folder markers. A page that ends in `t/` also makes it skip `t-1/` and `t.x`."""
    written.put("folder/", b"")
    for key in ("t/a", "t/b", "t/c", "t-1/a", "t.x", "u"):
        written.put(key)
    with Relay(move.source, page_entries=1) as relay:
        move.url = relay.url
        report = move.run("--final", code=3)
    missing = written.history.keys() - read_history(move.new, move.bucket).keys()
    assert missing == reasons(report, "differences").keys() == {"folder/", "t-1/a", "t.x"}
    assert report["counts"]["state"] == "different" and "skips keys" in notes(report)


@each_bucket_kind
def test_repeated_runs_copy_histories_parts_and_tags(move, written, kind, rng):
    tags = {} if kind == "garage" else {"team": "data", "tier": "1"}
    written.put("empty", b"")
    if not (kind == "seaweedfs" and written.versioned):
        written.put("folder/", b"")
    written.put("described", content_type="application/json", metadata={"owner": "a b+c"}, tags=tags)
    written.put("large", rng.randbytes(17 * MIB))
    written.put_parts("parts", [rng.randbytes(5 * MIB), rng.randbytes(6 * MIB), b"end"])
    for key in ("overwritten", "deleted", "revived", "deleted later") * 2:
        written.put(key)
    written.delete("deleted")
    written.delete("revived")
    written.put("revived")
    move.run()
    written.expect_at(move.server)

    written.put("overwritten")
    written.put("parts")
    written.put("new")
    written.delete("deleted later")
    cut_over(move, written)


@pytest.mark.parametrize("kind", VERSIONED_KINDS)
def test_null_versions_stay_below_later_versions(move, written):
    for key in ("kept", "overwritten", "deleted"):
        written.put(key)
    move.versioning("Enabled")
    written.versioned = True
    written.put("overwritten")
    written.delete("deleted")
    cut_over(move, written)
    for key in written.history:
        assert move.new.get_object(**move.at(key, "null"))["Body"].read() == f"{key} 0".encode()


@pytest.mark.parametrize("kind", VERSIONED_KINDS)
def test_a_refresh_updates_tags_and_locks(store, destination):
    move = Migration(store, destination).create(ObjectLockEnabledForBucket=True)
    written = WrittenBucket(move.old, move.bucket, versioned=True)
    # When a lock changes, SeaweedFS resets the content type to this one, and Last-Modified to the current second.
    old, new = (written.put("k", content_type="application/octet-stream", tags={"n": n}) for n in "01")
    until = datetime.datetime.now(datetime.UTC).replace(microsecond=0) + datetime.timedelta(days=1)
    move.old.put_object_retention(**move.at("k", old), Retention={"Mode": "GOVERNANCE", "RetainUntilDate": until})
    move.run()
    written.expect_at(destination)
    time.sleep(1)  # So that a new Last-Modified differs.
    written.retag("k", old, 1, {"changed": "old"})
    move.run("--refresh")
    written.expect_at(destination)
    move.old.put_object_legal_hold(**move.at("k", new), LegalHold={"Status": "ON"})
    cut_over(move, written, "--refresh")
    heads = [move.new.head_object(**move.at("k", version["VersionId"]))
             for version in move.new.list_object_versions(Bucket=move.bucket)["Versions"]]
    assert [(head.get("ObjectLockRetainUntilDate"), head.get("ObjectLockLegalHoldStatus") == "ON")
            for head in heads] == [(None, True), (until, False)]


@pytest.mark.parametrize("kind", ["ceph", "seaweedfs"])
def test_the_policy_is_imported_and_enforced(move, written):
    written.put("k")
    resource = f"arn:aws:s3:::{move.bucket}"
    policy = document(allow("s3:GetObject", f"{resource}/*", Principal="*"),
                      deny("s3:GetObject", f"{resource}/private/*", Principal="*"))
    move.old.put_bucket_policy(Bucket=move.bucket, Policy=policy)
    assert cut_over(move, written) == ""
    assert json.loads(move.new.get_bucket_policy(Bucket=move.bucket)["Policy"]) == json.loads(policy)
    move.new.put_object(**move.at("private/k"), Body=b"secret")
    anonymous = [move.server.wire().get(f"/{move.bucket}/{key}", sign=False).status for key in ("k", "private/k")]
    assert anonymous == [200, 403]


@pytest.mark.parametrize("kind", KINDS)
def test_lifecycle_rules_are_enabled_by_the_cut_over(move, written, kind):
    written.put("k")
    rules = [{"ID": "logs", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 9}},
             {"ID": "off", "Status": "Disabled", "Filter": {"Prefix": "off/"}, "Expiration": {"Days": 3}},
             {"ID": "uploads", "Status": "Enabled", "Filter": {"Prefix": "tmp/"},
              "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 2}}]
    if kind != "garage":
        rules.append({"ID": "with-tag", "Status": "Enabled", "Expiration": {"Days": 5},
                      "Filter": {"And": {"Prefix": "data/", "Tags": [{"Key": "a", "Value": "b"}]}}})
    move.old.put_bucket_lifecycle_configuration(Bucket=move.bucket, LifecycleConfiguration={"Rules": rules})

    def imported_rules():
        found = move.new.get_bucket_lifecycle_configuration(Bucket=move.bucket)["Rules"]
        return sorted(found, key=lambda rule: rule["ID"])

    move.run()
    assert imported_rules() == [rule | {"Status": "Disabled"} for rule in rules]
    cut_over(move, written)
    assert imported_rules() == rules


@pytest.mark.parametrize("kind", KINDS)
def test_cors_rules_are_imported_and_no_setting_is_invented(move, written):
    written.put("k")
    rules = [{"AllowedMethods": ["GET"], "AllowedOrigins": ["https://app.example"], "MaxAgeSeconds": 60}]
    move.old.put_bucket_cors(Bucket=move.bucket, CORSConfiguration={"CORSRules": rules})
    said = cut_over(move, written)
    assert move.new.get_bucket_cors(Bucket=move.bucket)["CORSRules"] == rules
    assert move.new.get_bucket_location(Bucket=move.bucket)["LocationConstraint"] is None
    assert "Status" not in move.new.get_bucket_versioning(Bucket=move.bucket)
    for setting in ("policy", "lifecycle", "tagging", "object-lock"):
        assert move.server.wire().get(f"/{move.bucket}", query={setting: ""}).status == 404, setting
    assert said == ""
