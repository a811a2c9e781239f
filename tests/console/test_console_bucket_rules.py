"""A bucket's event, CORS and replication rules in the console, and the mark of a public bucket."""

from playwright.sync_api import expect

from harness import bucket_replication, events
from harness.console import check_page, press, type_into
from harness.console_buckets import button, dialog, make_bucket, panel, submit, table
from harness.events import make_webhook  # noqa: F401
from harness.identities import allow, document, error_code


def remove(page, noun):
    press(page, "button", f"Remove {noun} 1")
    submit(page, "Remove")


def test_cors_rules_are_added_changed_and_removed(console_server, open_console):
    s3, bucket = make_bucket(console_server)
    page = open_console(console_server, f"/buckets/{bucket}/settings")
    press(page, "button", "Add CORS rule")
    type_into(page, "Name", "<b>app</b>")
    type_into(page, "Origins", "https://*.*.example")
    press(page, button(dialog(page), "Save"))
    expect(dialog(page).get_by_role("alert")).to_contain_text("more than one wildcard")
    type_into(page, "Origins", "https://a.example\n https://b.example\n")
    press(page, "checkbox", "PUT", key="Space")
    type_into(page, "Seconds to cache", "60")
    check_page(page, "cors-rule")
    submit(page, "Save")
    first = {"ID": "<b>app</b>", "AllowedOrigins": ["https://a.example", "https://b.example"],
             "AllowedMethods": ["GET", "PUT"]}
    assert s3.get_bucket_cors(Bucket=bucket)["CORSRules"] == [first | {"MaxAgeSeconds": 60}]
    expect(panel(page, "CORS")).to_contain_text("<b>app</b>")

    press(page, "button", "Edit CORS rule 1")
    second = {"AllowedOrigins": ["*"], "AllowedMethods": ["HEAD"]}
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": [first | {"MaxAgeSeconds": 60}, second]})
    dialog(page).get_by_label("Seconds to cache").clear()
    submit(page, "Save")
    assert s3.get_bucket_cors(Bucket=bucket)["CORSRules"] == [first, second]
    remove(page, "CORS rule")
    remove(page, "CORS rule")
    assert error_code(s3.get_bucket_cors, Bucket=bucket) == "NoSuchCORSConfiguration"


def test_an_event_rule_keeps_what_the_form_does_not_offer(make_server, make_webhook, open_console):  # noqa: F811
    server, webhook = make_server().with_console().start(), make_webhook()
    s3, bucket = make_bucket(server)
    arn = events.add_target(server, "hook", "--url", webhook.url)["arn"]
    topic = {"Id": "acl", "TopicArn": arn, "Events": ["s3:ObjectAcl:Put"],
             "Filter": {"Key": {"FilterRules": [{"Name": "Suffix", "Value": ".csv"}]}}}
    s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={"TopicConfigurations": [topic]})
    page = open_console(server, f"/buckets/{bucket}/settings")

    press(page, "button", "Edit event rule 1")
    type_into(page, "Prefix", "a b/")
    press(page, "checkbox", "s3:ObjectRemoved:*", key="Space")
    check_page(page, "event-rule")
    submit(page, "Save")
    topic["Events"].append("s3:ObjectRemoved:*")
    topic["Filter"]["Key"]["FilterRules"].append({"Name": "prefix", "Value": "a b/"})
    press(page, "button", "Add event rule")
    dialog(page).get_by_label("Target").select_option(label="hook")
    submit(page, "Save")
    assert s3.get_bucket_notification_configuration(Bucket=bucket)["TopicConfigurations"] == [topic]
    s3.put_object(Bucket=bucket, Key="new", Body=b"x")
    assert events.key_of(events.eventually(webhook.records)[0]) == "new"

    remove(page, "event rule")
    remove(page, "event rule")
    assert list(s3.get_bucket_notification_configuration(Bucket=bucket)) == ["ResponseMetadata"]


def test_a_replication_rule_keeps_what_the_form_does_not_offer(make_server, console_server, open_console):
    server = make_server().with_console().start()
    link = bucket_replication.Link(server, console_server)
    tag = {"Key": "copy", "Value": "yes"}
    rule = bucket_replication.rule(link.arn, markers=False, Filter={"Tag": tag},
                                   Destination={"Bucket": link.arn, "StorageClass": "STANDARD"},
                                   SourceSelectionCriteria={"SseKmsEncryptedObjects": {"Status": "Disabled"}})
    role = "arn:aws:iam::000000000000:role/copier"
    bucket_replication.put_rules(link.s3, link.bucket, rule, role=role)
    page = open_console(server, f"/buckets/{link.bucket}/settings")
    expect(panel(page, "Replication")).to_contain_text("copy=yes")

    press(page, "button", "Edit replication rule 1")
    type_into(page, "Prefix", "tagged/")
    submit(page, "Save")
    press(page, "button", "Add replication rule")
    type_into(page, "Name", "rule-2")
    dialog(page).get_by_label("Target").select_option(label=link.name)
    press(page, "checkbox", "Delete markers", key="Space")
    submit(page, "Save")
    check_page(page, "bucket-rules")
    changed = rule | {"Filter": {"And": {"Prefix": "tagged/", "Tags": [tag]}}}
    assert link.s3.get_bucket_replication(Bucket=link.bucket)["ReplicationConfiguration"] == {
        "Role": role, "Rules": [changed, bucket_replication.rule(link.arn, priority=2)]}

    remove(page, "replication rule")
    remove(page, "replication rule")
    assert error_code(link.s3.get_bucket_replication, Bucket=link.bucket) == "ReplicationConfigurationNotFoundError"


def test_the_list_marks_public_buckets(make_server, open_console):
    server = make_server().with_console().start()
    (s3, public), (_, private) = make_bucket(server), make_bucket(server)
    for bucket, principal in ((public, "*"), (private, {"AWS": "arn:aws:iam::000000000000:root"})):
        statement = allow("s3:GetObject", f"arn:aws:s3:::{bucket}/*", Principal=principal)
        s3.put_bucket_policy(Bucket=bucket, Policy=document(statement))
    page = open_console(server, None)
    with page.expect_response(f"**/api/{private}?policyStatus="):
        page.goto("/buckets")
    marked = table(page, "Buckets").get_by_role("row").filter(has=page.get_by_text("Public", exact=True))
    expect(marked.get_by_role("link")).to_have_text([public])
    check_page(page, "public-bucket")
