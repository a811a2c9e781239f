"""The events of GetObject and HeadObject, which MinIO has and AWS does not."""

from harness import events
from harness.events import add_target, configure, eventually, rule
from harness.firn import Firn
from harness.identities import anonymous, error_code
from harness.minio_admin import Mc

make_webhook = events.make_webhook


def received(hook):
    return sorted((each["eventName"], each["s3"]["object"]["key"]) for each in hook.records())


def test_mcs_default_rule_reports_successful_reads(make_server, make_webhook, tmp_path):
    server, hook, other = make_server().start(), make_webhook(), make_webhook()
    s3 = server.client()
    s3.create_bucket(Bucket="lake")
    for key in ("a.txt", "b.bin", "last.txt"):
        s3.put_object(Bucket="lake", Key=key, Body=b"hello", ContentType="text/plain", Metadata={"by": "ann"})
    s3.get_object(Bucket="lake", Key="a.txt")
    add_target(server, "hook", "--url", hook.url)
    add_target(server, "other", "--url", other.url)
    configure(s3, "lake", rule("arn:firn:sqs::other:webhook", "s3:ObjectAccessed:Head"))
    Mc(server, tmp_path).text("event add it/lake arn:minio:sqs::hook:webhook --suffix .txt")
    got = s3.get_object(Bucket="lake", Key="a.txt")
    s3.head_object(Bucket="lake", Key="a.txt")
    s3.get_object(Bucket="lake", Key="b.bin")
    assert error_code(s3.get_object, Bucket="lake", Key="missing.txt") == "NoSuchKey"
    assert error_code(s3.get_object, Bucket="lake", Key="a.txt", IfNoneMatch=got["ETag"]) == "304"
    assert error_code(anonymous(server).s3.get_object, Bucket="lake", Key="a.txt") == "AccessDenied"
    s3.get_object(Bucket="lake", Key="last.txt")
    configure(s3, "lake")
    s3.get_object(Bucket="lake", Key="a.txt")
    assert server.stop() == 0
    assert received(hook) == [("s3:ObjectAccessed:Get", "a.txt"), ("s3:ObjectAccessed:Get", "last.txt"),
                              ("s3:ObjectAccessed:Head", "a.txt")]
    assert received(other) == [("ObjectAccessed:Head", "a.txt")]
    (record,) = [each for each in hook.records()
                 if each["responseElements"]["x-amz-request-id"] == got["ResponseMetadata"]["RequestId"]]
    assert record["userIdentity"] == {"principalId": server.access_key}
    assert record["s3"]["object"] == {"key": "a.txt", "size": 5, "eTag": got["ETag"].strip('"'),
                                      "contentType": "text/plain",
                                      "userMetadata": {"content-type": "text/plain", "X-Amz-Meta-By": "ann"}}


def test_a_read_during_the_targets_outage_succeeds_and_is_reported_afterwards(make_server, make_webhook):
    server, hook = make_server(flags=["--metrics-public"]).start(), make_webhook()
    s3 = server.client()
    s3.create_bucket(Bucket="lake")
    s3.put_object(Bucket="lake", Key="k", Body=b"hello")
    configure(s3, "lake", rule(add_target(server, "hook", "--url", hook.url)["arn"], "s3:ObjectAccessed:*"))
    hook.stop()
    assert s3.get_object(Bucket="lake", Key="k")["Body"].read() == b"hello"
    eventually(lambda: "cannot send to event target hook" in server.log_text())
    hook.start()
    assert eventually(lambda: received(hook)) == [("ObjectAccessed:Get", "k")]

    hook.stop()
    s3.head_object(Bucket="lake", Key="k")
    configure(s3, "lake")
    Firn(server).text("event-target", "remove", "hook")
    eventually(lambda: server.metrics()['firn_read_events_dropped_total{target="hook"}'] == 1)
