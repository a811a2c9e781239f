"""The S3 routes behind `mc watch` and `mc find`, which are MinIO's extensions."""

import contextlib
import http.client
import json
import subprocess

import pytest

from harness.console_client import ConsoleClient
from harness.identities import allow, assume_role, deny, document, make_user, root
from harness.minio_admin import Mc, MinioAdmin
from harness.table_admin import wait_for

EVENTS = [("events", name) for name in ("s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectAccessed:*")]


@contextlib.contextmanager
def watch(caller, bucket, query=()):
    """Yields the events as (name, key), until the server ends the response."""
    caller = root(caller)
    wire = caller.wire()
    token = [("X-Amz-Security-Token", caller.token)] if caller.token else []
    with contextlib.closing(wire.connect()) as connection:
        connection.request("GET", wire.presigned("GET", f"/{bucket}", [*EVENTS, *query, *token]))
        response = connection.getresponse()
        assert response.status == http.client.OK, response.read()
        yield ((record["eventName"], record["s3"]["object"]["key"])
               for line in response for record in json.loads(line)["Records"] or ())


def test_a_watch_reports_the_later_changes_that_pass_its_filters(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="in/earlier.csv")
    with watch(server, bucket, [("prefix", "in/"), ("suffix", ".csv")]) as some, watch(server, bucket) as every:
        keys = ["out/a.csv", "in/a.txt", "in/a +%41\n.csv"]
        for key in keys:
            s3.put_object(Bucket=bucket, Key=key)
        s3.put_object_tagging(Bucket=bucket, Key=keys[2], Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        s3.delete_object(Bucket=bucket, Key=keys[2])
        expected = [*(("s3:ObjectCreated:Put", key) for key in keys), ("s3:ObjectRemoved:Delete", keys[2])]
        assert [next(every) for _ in expected] == expected
        assert [next(some), next(some)] == expected[2:]


def test_a_watch_of_reads_or_of_all_buckets_is_refused(wire, bucket):
    assert wire.get(f"/{bucket}", query=EVENTS[2:]).code == "InvalidArgument"
    assert wire.get("/", query=EVENTS).code == "NotImplemented"


def test_a_console_session_cannot_watch(console_server):
    console_server.client().create_bucket(Bucket="watched")
    console = ConsoleClient(console_server)
    console.sign_in()
    assert console.get("/api/watched", params=EVENTS, stream=True).status_code == 501


@pytest.mark.parametrize("loss", ["key", "secret", "user policy", "bucket policy", "session"])
def test_a_watch_ends_with_its_rights(server, s3, bucket, loss):
    user = make_user(server, allow(["s3:ListenBucketNotification", "sts:*"]))
    if loss == "secret":
        user = MinioAdmin(server).add_user("readwrite")
    iam = root(server).iam
    with watch(assume_role(user) if loss == "session" else user, bucket) as events:
        s3.put_object(Bucket=bucket, Key="before")
        assert next(events)[1] == "before"
        if loss == "key":
            iam.update_access_key(UserName=user.name, AccessKeyId=user.access_key, Status="Inactive")
        elif loss == "secret":
            MinioAdmin(server).call("PUT", "add-user", {"secretKey": "another-secret", "status": "enabled"},
                                    accessKey=user.access_key)
        elif loss == "bucket policy":
            refusal = deny("s3:ListenBucketNotification", f"arn:aws:s3:::{bucket}", Principal="*")
            s3.put_bucket_policy(Bucket=bucket, Policy=document(refusal))
        else:
            iam.put_user_policy(UserName=user.name, PolicyName="no", PolicyDocument=document(deny("s3:*")))
        s3.put_object(Bucket=bucket, Key="after")
        assert next(events, None) is None
    assert server.health("/firn/health/live") == 200


def test_a_watch_sees_writes_through_other_nodes_and_ends_when_its_node_stops(make_cluster):
    cluster = make_cluster().start()
    first, second = cluster.nodes[:2]
    second.client().create_bucket(Bucket="lake")
    with watch(first, "lake") as events:
        second.client().put_object(Bucket="lake", Key="a")
        assert next(events)[1] == "a"
        first.ask_to_stop()
        assert next(events, None) is None


@pytest.mark.faults_only
def test_the_change_log_is_trimmed_behind_a_watch_and_ends_after_it(make_server):
    server = make_server(flags=["--metrics-public"]).start()
    s3 = server.client()
    s3.create_bucket(Bucket="lake")

    def logged():
        return server.metrics().get('firn_change_log_rows{group="0"}')

    def write_and_await_trim(key):
        s3.put_object(Bucket="lake", Key=key)
        wait_for(lambda: logged() == 1)
        wait_for(lambda: logged() == 0, 300)

    with watch(server, "lake") as events:
        write_and_await_trim("watched")
        s3.put_object(Bucket="lake", Key="later")
        assert [next(events)[1], next(events)[1]] == ["watched", "later"]
        wait_for(lambda: logged() == 1)
        wait_for(lambda: logged() == 0, 300)
    write_and_await_trim("abandoned")


def listed(caller, bucket, query):
    page = root(caller).wire().get(f"/{bucket}", query=[*query, ("metadata", "true")]).xml()
    return [(entry.findtext("Key"), {each.tag: each.text for each in entry.iterfind("UserMetadata/*")},
             entry.findtext("UserTags")) for entry in page if entry.tag in ("Contents", "Version")]


@pytest.mark.parametrize("query", [[("list-type", "2")], [("versions", None)]])
def test_a_listing_has_the_metadata_and_tags_that_its_caller_can_read(server, s3, bucket, query):
    for key in ("hidden", "open", "tags"):
        s3.put_object(Bucket=bucket, Key=key, ContentType="text/csv", Tagging="team=a%20b&tier=1",
                      Metadata={"data-owner": "<ann>", "no&name": "x"})
    metadata, tags = {"content-type": "text/csv", "X-Amz-Meta-Data-Owner": "<ann>"}, "team=a%20b&tier=1"
    assert listed(server, bucket, query) == [(key, metadata, tags) for key in ("hidden", "open", "tags")]

    arn = f"arn:aws:s3:::{bucket}"
    user = make_user(server, [allow("s3:List*"), allow(["s3:GetObject", "s3:GetObjectVersion"], f"{arn}/open"),
                              allow("s3:GetObject*Tagging", f"{arn}/tags")])
    assert listed(user, bucket, query) == [("hidden", {}, None), ("open", metadata, None), ("tags", {}, tags)]


@pytest.mark.engines
def test_mc_finds_by_tags_and_metadata(server, s3, bucket, tmp_path):
    s3.put_object(Bucket=bucket, Key="tagged", Tagging="team=data%20lake")
    s3.put_object(Bucket=bucket, Key="owned", Metadata={"owner": "ann"})
    mc = Mc(server, tmp_path)
    assert mc.text(f"find it/{bucket} --tags", "team=data l.*").split() == [f"it/{bucket}/tagged"]
    assert mc.text(f"find it/{bucket} --metadata X-Amz-Meta-Owner=ann").split() == [f"it/{bucket}/owned"]


@pytest.mark.engines
def test_mc_watches_a_bucket(server, s3, bucket, tmp_path):
    mc, output = Mc(server, tmp_path), tmp_path / "events"
    with output.open("w") as sink:
        process = subprocess.Popen([mc.program, "watch", "--json", f"it/{bucket}"], stdout=sink, env=mc.environment)

    def reported():
        s3.put_object(Bucket=bucket, Key="a b+c", Body=b"123")
        return output.read_text().endswith("\n")

    try:
        wait_for(reported)
    finally:
        process.kill()
        process.wait()
    event = json.loads(output.read_text().splitlines()[0])["events"]
    assert (event["type"], event["size"]) == ("s3:ObjectCreated:Put", 3) and event["path"].endswith("/a b+c")
