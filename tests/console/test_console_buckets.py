"""The console's pages for buckets, their settings, lifecycle rules and tiers."""

import datetime
import json
import re

from playwright.sync_api import expect

from harness import tiers
from harness.console import check_page, press, screenshots, tab_to, type_into
from harness.console_buckets import (
    VERSIONED,
    body_of,
    button,
    cells_of,
    dialog,
    listed_names,
    make_bucket,
    object_path,
    panel,
    pick,
    submit,
    table,
    visit,
)
from harness.encryption import kms, master_keys
from harness.firn import Firn
from harness.identities import allow, anonymous, document, error_code, make_user, root, unique

make_tier = tiers.make_tier


def rejected(page, label, reason):
    press(page, button(dialog(page), label))
    expect(dialog(page)).to_contain_text(reason)


def choose(page, label, text):
    """Picks the option of a list that begins with the text."""
    tab_to(page, page.get_by_label(label, exact=True))
    page.keyboard.type(text)


def field(scope, label):
    return scope.get_by_label(re.compile(f"^{label}( \\*)?$"))


def test_buckets_are_listed_created_emptied_and_deleted(console_server, open_console):
    s3, filled = make_bucket(console_server, {"a": bytes(2048), "b/c": bytes(1024)})
    page = open_console(console_server, "/buckets")
    type_into(page, "Filter buckets", filled)
    expect(table(page, "Buckets").locator("tbody td")).to_contain_text([filled, "2", "3 KiB"])
    check_page(page, "buckets")

    versioned, locked = unique("versioned"), unique("locked")
    press(page, "button", "Create bucket")
    for name, reason in (("Bad_Name", "lower-case letters"), (filled, "already")):
        type_into(page, "Name", name)
        press(page, button(dialog(page), "Create"))
        expect(dialog(page).get_by_role("alert")).to_contain_text(reason)
    check_page(page, "create-bucket")
    page.keyboard.press("Escape")
    for name, option in ((locked, "Object lock"), (versioned, "Versioning")):
        visit(page, "/buckets")
        press(page, "button", "Create bucket")
        type_into(page, "Name", name)
        press(page, "checkbox", option, "Space")
        submit(page, "Create")
        expect(page.get_by_role("heading", level=1)).to_have_text(name)
        assert s3.get_bucket_versioning(Bucket=name)["Status"] == "Enabled"
    assert error_code(s3.get_object_lock_configuration, Bucket=locked) is None
    assert error_code(s3.get_object_lock_configuration, Bucket=versioned) == "ObjectLockConfigurationNotFoundError"

    s3.put_object(Bucket=versioned, Key="a/b", Body=b"1")
    s3.delete_object(Bucket=versioned, Key="a/b")
    press(page, "link", "Settings")
    for action, reason in (("Delete bucket", "not empty"), ("Empty bucket", None), ("Delete bucket", None)):
        press(page, "button", action)
        expect(button(dialog(page), action)).to_be_disabled()
        type_into(page, f"Type {versioned} to confirm", versioned)
        if reason:
            rejected(page, action, reason)
        submit(page, "Cancel" if reason else action)
    expect(page.get_by_role("heading", level=1)).to_have_text("Buckets")
    assert error_code(s3.head_bucket, Bucket=versioned) == "404"


def edit_protection(page, s3, bucket):
    press(page, "button", "Edit versioning")
    press(page, "radio", "Off", "ArrowDown")
    submit(page, "Save")
    assert s3.get_bucket_versioning(Bucket=bucket)["Status"] == "Enabled"

    press(page, "button", "Edit object lock")
    press(page, "checkbox", "Turn on object lock", "Space")
    choose(page, "Default retention of new versions", "G")
    type_into(page, field(page, "Period"), "3")
    submit(page, "Save")
    rule = s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"]["Rule"]
    assert rule == {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 3}}

    press(page, "button", "Edit default encryption")
    press(page, "radio", "Off", "ArrowUp")
    type_into(page, "Key name", "sales")
    submit(page, "Save")
    [rule] = s3.get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"]["Rules"]
    assert rule["ApplyServerSideEncryptionByDefault"] == {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "sales"}


def edit_access(page, server, bucket):
    s3, nobody = root(server).s3, anonymous(server).s3
    own = {"Sid": "Keep", "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject",
           "Resource": f"arn:aws:s3:::{bucket}/frozen/*"}
    press(page, "button", "Edit bucket policy")
    type_into(page, "Policy document", "{")
    press(page, button(dialog(page), "Save"))
    expect(dialog(page).get_by_role("alert")).to_be_visible()
    type_into(page, "Policy document", document(own))
    submit(page, "Save")

    press(page, "button", "Add anonymous access")
    type_into(page, "Prefix", "*")
    rejected(page, "Save", "cannot contain")
    type_into(page, "Prefix", "public/")
    submit(page, "Save")
    assert body_of(nobody, bucket, "public/a") == b"open"
    assert error_code(nobody.get_object, Bucket=bucket, Key="private") == "AccessDenied"

    press(page, "button", "Edit public access block")
    press(page, "checkbox", "Reject new public ACLs", "Space")
    submit(page, "Save")
    blocks = s3.get_public_access_block(Bucket=bucket)["PublicAccessBlockConfiguration"]
    assert [name for name, is_on in blocks.items() if is_on] == ["BlockPublicAcls"]
    check_page(page, "settings")

    press(page, "button", "Remove statement 1")
    submit(page, "Remove")
    assert json.loads(s3.get_bucket_policy(Bucket=bucket)["Policy"])["Statement"] == [own]
    assert error_code(nobody.get_object, Bucket=bucket, Key="public/a") == "AccessDenied"


def test_each_setting_is_saved_and_takes_effect(make_server, open_console, tmp_path):
    server = make_server(environment=master_keys()).with_console().start()
    s3, bucket = make_bucket(server, {"public/a": b"open", "private": b"closed"})
    page = open_console(server, f"/buckets/{bucket}/settings")
    edit_protection(page, s3, bucket)

    press(page, "button", "Edit quota")
    type_into(page, "Limit", "1.5")
    choose(page, "Unit", "K")
    submit(page, "Save")
    assert Firn(server).json("quota", "show", bucket)["quota_bytes"] == 1536

    press(page, "button", "Edit delta protection")
    page.get_by_role("radio", name="Protect").check()
    submit(page, "Save")
    expect(panel(page, "Delta protection")).to_contain_text("Protected")
    assert Firn(server).json("bucket", "show", bucket)["delta"] == "protect"

    press(page, "button", "Edit tags")
    press(page, "button", "Add tag")
    type_into(page, "Tag 1 key", "team")
    type_into(page, "Tag 1 value", "data")
    submit(page, "Save")
    assert s3.get_bucket_tagging(Bucket=bucket)["TagSet"] == [{"Key": "team", "Value": "data"}]
    edit_access(page, server, bucket)

    (tmp_path / "fits").write_bytes(bytes(100))
    (tmp_path / "large").write_bytes(bytes(7 << 20))
    press(page, "link", "Objects")
    pick(page, "Upload files", [tmp_path / "fits", tmp_path / "large"])
    expect(panel(page, "Uploads")).to_contain_text(re.compile("1 of 2 files, 1 failed.*quota"))
    visit(page, object_path(bucket, "fits"))
    expect(panel(page, "Details")).to_contain_text(re.compile("SSE-KMS, key .*sales.*Governance, until"))
    older = s3.put_object(Bucket=bucket, Key="fits", Body=b"older", **kms("legal"))["VersionId"]
    s3.put_object(Bucket=bucket, Key="fits", Body=b"newer")
    page.reload()
    press(page, "button", f"Make current: version …{older[-8:]}")
    submit(page, "Make current")
    current = s3.get_object(Bucket=bucket, Key="fits")
    assert current["Body"].read() == b"older" and current["SSEKMSKeyId"].endswith("legal")


def test_editing_a_lifecycle_rule_keeps_everything_else(console_server, open_console):
    s3, bucket = make_bucket(console_server, {"logs/a": b"12345"})
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration=VERSIONED)
    conditions = {"Prefix": "a\r\n<b>", "Tags": [{"Key": "k", "Value": ""}], "ObjectSizeGreaterThan": 2**62 + 1}
    rules = [
        {"ID": "rich", "Status": "Disabled", "Filter": {"And": conditions},
         "Expiration": {"Date": datetime.datetime(2100, 1, 1, tzinfo=datetime.UTC)},
         "NoncurrentVersionExpiration": {"NoncurrentDays": 5, "NewerNoncurrentVersions": 2}},
        {"ID": "old <i>form</i>", "Status": "Enabled", "Prefix": "tmp/",
         "Expiration": {"Days": 9, "ExpiredObjectDeleteMarker": False}},
    ]
    minimum = {"TransitionDefaultMinimumObjectSize": "all_storage_classes_128K"}

    def store():
        s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules}, **minimum)

    def assert_stored():
        stored = s3.get_bucket_lifecycle_configuration(Bucket=bucket)
        assert {name: stored[name] for name in ("Rules", *minimum)} == {"Rules": rules, **minimum}

    store()
    page = open_console(console_server, f"/buckets/{bucket}/lifecycle")
    press(page, "button", "Edit rich")
    check_page(page, "lifecycle-rule")
    type_into(page, "Delete after days", "6")
    rules.append({"ID": "meanwhile", "Status": "Enabled", "Filter": {},
                  "Expiration": {"ExpiredObjectDeleteMarker": True}})
    store()
    submit(page, "Save")
    rules[0]["NoncurrentVersionExpiration"]["NoncurrentDays"] = 6
    assert_stored()

    press(page, "button", "Edit old <i>form</i>")
    type_into(page, "Abort incomplete uploads after days", "2")
    submit(page, "Save")
    press(page, "button", "Add rule")
    for label, text in (("Name", "logs"), ("Prefix", "logs/"), ("Smaller than (bytes)", "99"),
                        ("Expire after days", "30")):
        type_into(page, label, text)
    submit(page, "Save")
    rules[1]["AbortIncompleteMultipartUpload"] = {"DaysAfterInitiation": 2}
    rules.append({"ID": "logs", "Status": "Enabled", "Filter": {"And": {"Prefix": "logs/", "ObjectSizeLessThan": 99}},
                  "Expiration": {"Days": 30}})
    assert_stored()
    press(page, "button", "Check rules")
    assert [row[:4] for row in cells_of(table(page, "Upcoming actions"))] == [["logs", "Expire", "1", "5 B"]]
    check_page(page, "lifecycle")

    press(page, "button", "Remove rich")
    submit(page, "Remove")
    del rules[0]
    assert_stored()
    press(page, "button", "Edit logs")
    rules[-1]["Status"] = "Disabled"
    store()
    rejected(page, "Save", "Someone else has changed")
    assert_stored()


def add_tier(page, tier):
    press(page, "button", "Add tier")
    for label, text in (("Name", tier.name.lower()), ("Endpoint", tier.remote.endpoint), ("Bucket", tier.bucket),
                        ("Access key", tier.remote.access_key), ("Secret key", "not-the-secret")):
        type_into(page, field(dialog(page), label), text)
    press(page, button(dialog(page), "Test and add"))
    expect(dialog(page).get_by_role("alert")).to_be_visible()
    check_page(page, "add-tier")
    type_into(page, field(dialog(page), "Secret key"), tier.remote.secret_key)
    submit(page, "Test and add")


def test_a_tier_is_added_filled_by_a_rule_restored_from_and_removed(make_server, make_tier, open_console):
    server, tier = make_server().with_console().start(), make_tier()
    s3, bucket = make_bucket(server, {"cold.txt": b"frozen"})
    page = open_console(server, "/tiers")
    expect(page.get_by_text("No tiers yet")).to_be_visible()
    add_tier(page, tier)
    tiers.Tier(tier.remote, "SPARE", "spare").add(server)

    visit(page, f"/buckets/{bucket}/lifecycle")
    press(page, "button", "Add rule")
    type_into(page, "Name", "archive")
    press(page, button(dialog(page), "Add transition").first)
    type_into(page, "Move after days", "0")
    choose(page, "To tier", "C")
    screenshots(page, "lifecycle-transition")
    submit(page, "Save")
    expect(table(page, "Rules")).to_contain_text("Move to COLD at once")
    tiers.await_tiered(server, bucket, 1)

    visit(page, object_path(bucket, "cold.txt"))
    expect(page.locator("pre")).to_have_text("frozen")
    press(page, "button", "Restore from tier")
    submit(page, "Restore")
    expect(panel(page, "Details")).to_contain_text("TierCOLDLocal copyUntil")
    assert 'ongoing-request="false"' in s3.head_object(Bucket=bucket, Key="cold.txt")["Restore"]

    visit(page, "/tiers")
    expect(panel(page, "COLD")).to_contain_text("Remote objects1")
    press(page, "button", "Check COLD")
    expect(panel(page, "COLD")).to_contain_text("deleted a test object")
    check_page(page, "tiers")
    tier.stop()
    press(page, "button", "Check COLD")
    expect(panel(page, "COLD").get_by_role("alert")).to_be_visible()
    press(page, "button", "Remove COLD")
    rejected(page, "Remove", "Remove the rule first")
    submit(page, "Cancel")
    press(page, "button", "Remove SPARE")
    submit(page, "Remove")
    assert [each["name"] for each in Firn(server).json("tier", "list")["tiers"]] == ["COLD"]


def test_a_user_with_one_folder_can_work_there_and_sees_which_rights_are_missing(console_server, open_console):
    _, bucket = make_bucket(console_server, {"home/ann/a.txt": b"mine", "home/bob/b.txt": b"secret"})
    user = make_user(console_server, [
        allow("s3:ListBucket", f"arn:aws:s3:::{bucket}", Condition={"StringLike": {"s3:prefix": "home/ann/*"}}),
        allow("s3:GetObject", f"arn:aws:s3:::{bucket}/home/ann/*")])
    page = open_console(console_server, "/buckets", user)
    main = page.get_by_role("main")
    expect(main).to_contain_text(bucket)
    expect(page.get_by_role("link", name="Tiers")).to_have_count(0)
    check_page(page, "buckets-restricted")
    type_into(page, "Open a bucket by name", f"{bucket}/home/ann")
    page.keyboard.press("Enter")
    expect(listed_names(page)).to_have_text(["a.txt"])

    press(page, "link", "a.txt")
    expect(page.locator("pre")).to_have_text("mine")
    expect(main).not_to_contain_text(re.compile("Tags|Delete|denied"))
    screenshots(page, "object-restricted")

    for path, right in ((object_path(bucket, "home/bob/b.txt"), "s3:GetObject."),
                        (f"/buckets/{bucket}", "home/ann/"),
                        (f"/buckets/{bucket}/lifecycle", "s3:GetLifecycleConfiguration"), ("/tiers", "firn:ListTiers"),
                        (f"/buckets/{bucket}/settings", "s3:GetBucketPolicy")):
        visit(page, path)
        expect(main).to_contain_text(right)
        expect(main).not_to_contain_text(re.compile("secret|2 objects|Edit"))
