"""Event targets and the notification configuration of a bucket."""

import uuid

import pytest

from harness import events
from harness.certificates import Authority
from harness.events import CREATED, add_target, await_delivery, configure, eventually, rule, target_status
from harness.firn import Firn
from harness.server import free_port

make_webhook = events.make_webhook


@pytest.fixture
def name():
    return f"hook-{uuid.uuid4().hex[:8]}"


def stored(s3, bucket):
    found = s3.get_bucket_notification_configuration(Bucket=bucket)
    del found["ResponseMetadata"]
    return found


def test_a_configuration_reads_back_and_an_empty_one_removes_it(server, s3, bucket, name, make_webhook):
    arn = add_target(server, name, "--url", make_webhook().url)["arn"]
    assert arn == f"arn:firn:sqs::{name}:webhook"
    assert stored(s3, bucket) == {}
    configuration = {
        "QueueConfigurations": [{"Id": "a<b", **rule(arn, CREATED, prefix="in/", Suffix=".csv")}],
        "TopicConfigurations": [
            {"Id": "b", "TopicArn": f"arn:minio:sqs::{name}:webhook", "Events": ["s3:ObjectRemoved:Delete"]}],
        "LambdaFunctionConfigurations": [
            {"Id": "c", "LambdaFunctionArn": f"arn:firn:lambda:us-east-1:{name}:webhook",
             "Events": ["s3:LifecycleTransition", "s3:ObjectCreated:PutRetention"]}]}
    s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration=configuration)
    assert stored(s3, bucket) == configuration
    assert bucket in Firn(server).refused("event-target", "remove", name)

    configure(s3, bucket)
    assert stored(s3, bucket) == {}
    eventually(lambda: target_status(server, name)["buckets"] == [])
    Firn(server).json("event-target", "remove", name)
    assert "no event target" in Firn(server).refused("event-target", "check", name)


def test_a_bad_configuration_gets_s3s_error_and_changes_nothing(server, s3, wire, bucket, name, make_webhook):
    arn = add_target(server, name, "--url", make_webhook().url)["arn"]
    configure(s3, bucket, rule(arn))
    before = stored(s3, bucket)

    def queue(target=arn, event=CREATED, more="", filters=()):
        rules = "".join(f"<FilterRule><Name>{n}</Name><Value>{v}</Value></FilterRule>" for n, v in filters)
        return (f"<QueueConfiguration><Queue>{target}</Queue><Event>{event}</Event>{more}"
                f"<Filter><S3Key>{rules}</S3Key></Filter></QueueConfiguration>")

    destination = "Unable to validate the following destination configurations"
    for content, status, text in [
        (queue("arn:firn:sqs::unknown:webhook"), 400, destination),
        (queue(f"arn:firn:sqs::{name}:kafka"), 400, destination),
        (queue(f"arn:firn:sqs:eu-west-1:{name}:webhook"), 400, destination),
        (queue("arn:aws:sqs:us-east-1:123456789012:queue"), 400, destination),
        (queue("hook"), 400, "The ARN could not be parsed"),
        (queue(event="s3:Unknown"), 400, "The event is not supported"),
        (queue(event="s3:ObjectAccessed:GetRetention"), 400, "The event is not supported"),
        (queue(event="s3:Replication:*"), 400, "The event is not supported"),
        (queue(filters=[("infix", "a")]), 400, "either prefix or suffix"),
        (queue(filters=[("prefix", "a"), ("Prefix", "b")]), 400, "more than one prefix"),
        (queue(filters=[("suffix", "a" * 1025)]), 400, "cannot exceed 1024 bytes"),
        (queue(filters=[("prefix", "a")]) + queue(event="s3:ObjectCreated:Put", filters=[("prefix", "ab")]), 400,
         "ambiguously defined"),
        (queue(more="<Id>a</Id>") + queue(event="s3:ObjectRemoved:*", more="<Id>a</Id>"), 400, "Same ID"),
        ("".join(queue(filters=[("prefix", f"{i}/")]) for i in range(101)), 400, "more than 100"),
        (queue(more="<Unknown/>"), 400, "MalformedXML"),
        (f"<QueueConfiguration><Queue>{arn}</Queue></QueueConfiguration>", 400, "MalformedXML"),
        ("<QueueConfiguration>", 400, "MalformedXML"),
        ("<EventBridgeConfiguration/>", 501, "NotImplemented"),
    ]:
        body = f"<NotificationConfiguration>{content}</NotificationConfiguration>".encode()
        response = wire.put(f"/{bucket}", query=[("notification", "")], body=body)
        assert response.status == status and text in response.body.decode(), (content[:300], str(response))
        assert text in ("MalformedXML", "NotImplemented") or b"<Code>InvalidArgument</Code>" in response.body
    assert stored(s3, bucket) == before
    with pytest.raises(s3.exceptions.NoSuchBucket):
        configure(s3, "no-such-bucket", rule(arn))
    configure(s3, bucket)


def test_a_bad_target_is_not_stored(server, name, make_webhook):
    closed = f"127.0.0.1:{free_port()}"
    assert "failed the check" in add_target(server, name, "--url", f"http://{closed}/", code=1)["error"]
    for flags, text in [(["--url", f"ftp://{closed}/"], "must start with http"),
                        (["--url", f"http://{closed}/", "--topic", "t"], "a webhook has no"),
                        (["--brokers", "127.0.0.1", "--topic", "t"], "HOST:PORT"),
                        (["--brokers", closed], "a topic has"),
                        ([], "either --url")]:
        assert text in Firn(server).run("event-target", "add", name, *flags).stderr
    assert name not in Firn(server).text("event-target", "list")
    add_target(server, name, "--url", f"http://{closed}/", "--skip-check")
    assert "exists already" in add_target(server, name, "--url", make_webhook().url, code=1)["error"]


def test_a_webhook_with_tls_and_a_token_that_is_replaced(server, s3, bucket, name, make_webhook, tmp_path):
    authority = Authority(tmp_path / "ca")
    hook = make_webhook(token="right-token", certificate=authority.issue("hook"))
    assert "certificate" in add_target(server, name, "--url", hook.url, code=1)["error"]
    flags = ["--url", hook.url, "--target-ca-file", authority.file]
    configure(s3, bucket, rule(add_target(server, name, *flags, secret="wrong-token")["arn"]))
    s3.put_object(Bucket=bucket, Key="k")
    eventually(lambda: "HTTP status 401" in target_status(server, name)["last_error"])
    assert "HTTP status 401" in Firn(server).refused("event-target", "check", name)
    shown = Firn(server).text("event-target", "list")
    assert "HTTP status 401" in shown and f"arn:firn:sqs::{name}:webhook" in shown

    shown += str(add_target(server, name, *flags, "--replace", secret="right-token"))
    await_delivery(server, name)
    assert list(hook.events()) == [(bucket, "k")]
    assert target_status(server, name)["last_error"] == ""
    Firn(server).text("event-target", "check", name)
    assert hook.messages[-1]["Event"] == "s3:TestEvent"
    shown += str(Firn(server).json("event-target", "list")) + server.log_text()
    assert "right-token" not in shown and "wrong-token" not in shown
    configure(s3, bucket)
