"""Spans by OTLP, `firn trace` and `mc admin trace`."""

import json
import subprocess

import pytest

from harness import health
from harness.events import eventually
from harness.firn import Firn
from harness.identities import allow, assume_role, make_user
from harness.lifecycle_rules import put_rules
from harness.minio_admin import Mc, firn_as
from harness.tiers import await_tiered, make_tier, transition_rule  # noqa: F401
from harness.traces import CALLER, Lines, SpanReceiver, traceparent

BODY = bytes(300_000)


@pytest.fixture
def receiver():
    made = SpanReceiver()
    yield made
    made.close()


@pytest.fixture
def traced(make_server, receiver):
    def make(*flags):
        made = make_server(flags=["--trace-url", receiver.url, "--body-cache", "0", "--metrics-public", *flags],
                           environment={"FIRN_TRACE_TOKEN": "for-the-collector"}).start()
        made.client().create_bucket(Bucket="raw")
        return made

    return make


def send_secrets(server, bucket):
    """Makes requests with each kind of secret, and returns the secrets."""
    user = make_user(server, allow("*"))
    session = assume_role(user)
    wire = session.wire()
    url = wire.presigned("GET", f"/{bucket}/presigned", [("X-Amz-Security-Token", session.token)])
    assert wire.send("GET", url, {"host": wire.host}, b"").status == 404
    session.s3.put_object(Bucket=bucket, Key="last", Body=b"the body's secret")
    return [user.secret_key, session.secret_key, session.token[:40], url.split("X-Amz-Signature=")[1][:64],
            server.secret_key, "body's secret"]


def test_a_request_continues_its_callers_trace(traced, receiver):
    wire, other = traced().wire(), "1" * 32
    response = wire.put('/raw/a "b"\nü', BODY, headers=traceparent())
    spans = receiver.trace_with("PutObject")
    [root] = [span for span in spans if span["name"] == "PutObject"]
    assert root["parentSpanId"] == CALLER and root["kind"] == 2
    assert root["attributes"]["aws.request_id"] == response.headers["x-amz-request-id"]
    children = [span for span in spans if span["parentSpanId"] == root["spanId"]]
    assert {"authorize", "shard write", "metadata commit"} <= {span["name"] for span in children}
    assert {span["attributes"]["firn.drive"] for span in children if span["name"] == "shard write"} == set("123456")
    assert all(int(span["startTimeUnixNano"]) >= int(root["startTimeUnixNano"]) for span in children)
    assert receiver.posts[0][:2] == ("/v1/traces", "Bearer for-the-collector")

    assert wire.get('/raw/a "b"\nü', headers=traceparent(other)).body == BODY
    assert {"authorize", "metadata read", "shard read"} <= {s["name"] for s in receiver.trace_with("GetObject", other)}


def test_only_sampled_requests_are_traced(traced, receiver):
    wire = traced("--trace-percent", "0").wire()
    for headers in ({}, traceparent("2" * 32, "00"), {"traceparent": "00-nonsense"}, traceparent("0" * 32)):
        assert wire.put("/raw/k", b"", headers=headers).status == 200
    wire.head("/raw/k", headers=traceparent())
    assert receiver.trace_with("HeadObject") == receiver.spans


def test_a_job_that_works_is_a_trace_and_an_idle_one_is_not(traced, receiver):
    server = traced("--reclaim-grace", "1s")
    server.client().put_object(Bucket="raw", Key="k", Body=BODY)
    server.client().delete_object(Bucket="raw", Key="k")
    assert any(span["name"].startswith("metadata") for span in receiver.trace_with("job reclaim", None))
    succeeded = {span["name"] for span in receiver.spans if "status" not in span}
    assert not {"job events", "job trace-export", "Health"} & succeeded


def test_no_span_has_a_secret(traced, receiver):
    secrets = send_secrets(traced(), "raw")
    receiver.trace_with("PutObject", None)
    sent = b"".join(body for _, _, body in receiver.posts).decode()
    assert "/raw/presigned" in sent and not [secret for secret in secrets if secret in sent]


def test_a_failing_collector_costs_only_spans(traced, receiver):
    receiver.status = 500
    server = traced()
    server.client().put_object(Bucket="raw", Key="k")
    eventually(lambda: server.metrics()["firn_trace_spans_dropped_total"] > 0)
    receiver.status = 200
    eventually(lambda: server.wire().get("/raw/k") and server.metrics()["firn_trace_spans_exported_total"] > 0)
    health.healthy(server)


@pytest.mark.parametrize("count", [b"1", b'"1"', b'"99999"'])
def test_rejected_spans_count_as_dropped(traced, receiver, count):
    receiver.response = b'{"partialSuccess": {"rejectedSpans": %s}}' % count
    server = traced()
    server.client().put_object(Bucket="raw", Key="k")
    receiver.trace_with("PutObject", None)

    def counts_agree():
        counted = [server.metrics()[f"firn_trace_spans_{name}_total"] for name in ("dropped", "exported")]
        rejected = len(receiver.posts if b"1" in count else receiver.spans)
        return counted == [rejected, len(receiver.spans) - rejected]

    eventually(counts_agree)


def test_spans_wait_for_a_busy_collector(traced, receiver):
    receiver.status = 429
    server = traced()
    eventually(lambda: len(receiver.posts) > 3)  # The HTTP client itself tries three times.
    receiver.status = 200
    eventually(lambda: server.metrics()["firn_trace_spans_exported_total"] > 0)
    assert server.metrics()["firn_trace_spans_dropped_total"] == 0


def test_the_transfers_of_a_tier_are_spans_of_their_job_and_of_their_request(traced, receiver, make_tier):  # noqa: F811
    server = traced()
    make_tier().add(server)
    server.client().put_object(Bucket="raw", Key="cold", Body=BODY)
    put_rules(server.client(), "raw", transition_rule("COLD"))
    await_tiered(server, "raw", 1)
    assert "job lifecycle-transition" in [span["name"] for span in receiver.trace_with("tier write", None)]
    assert server.wire().get("/raw/cold", headers=traceparent()).body == BODY
    assert "GetObject" in [span["name"] for span in receiver.trace_with("tier read")]


def test_firn_trace_filters_and_shows_no_secret(server, bucket):
    firn, wire = Firn(server), server.wire()
    with (Lines(firn.start("trace", "--json")) as every, Lines(firn.start("trace", "--errors")) as errors,
          Lines(firn.start("trace", "--slower-than", "1h")) as slow):
        every.until("start", lambda: wire.get(f"/{bucket}/start"))
        errors.until("start", lambda: wire.get(f"/{bucket}/start"))
        secrets = send_secrets(server, bucket)
        wire.get(f"/{bucket}/end", headers={"user-agent": "\xfc\t"})
        shown, failed = every.until(f"{bucket}/end"), errors.until(f"{bucket}/end")
        assert slow.lines.empty() and slow.process.poll() is None
    assert not [secret for secret in secrets if secret in "".join(shown + failed)]
    last = json.loads(shown[-1])
    assert (last["operation"], last["status"], last["error_code"]) == ("GetObject", 404, "NoSuchKey")
    assert last["user_agent"].startswith("%FC")
    assert f"{bucket}/last" in "".join(shown) and f"{bucket}/last" not in "".join(failed)
    assert "AccessDenied" in firn_as(make_user(server, allow("s3:*"))).refused("trace")
    assert "250ms" in firn.refused("trace", "--slower-than", "5", code=2)


def test_mc_admin_trace_shows_requests_until_its_right_ends(server, bucket, tmp_path):
    user = make_user(server, allow("admin:ServerTrace"))
    mc = Mc(user, tmp_path)
    command = [mc.program, "--config-dir", tmp_path / "mc", "admin", "trace", "-v", "--errors", "it"]
    with Lines(subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=mc.environment)) as lines:
        lines.until("start", lambda: server.wire().get(f"/{bucket}/start"))
        secrets = send_secrets(server, bucket)
        shown = "".join(lines.until(f"{bucket}/end", lambda: server.wire().get(f"/{bucket}/end")))
        assert "s3.GetObject" in shown and "404 Not Found" in shown and f"{bucket}/last" not in shown
        assert not [secret for secret in secrets if secret in shown]
        server.client(service="iam").delete_user_policy(UserName=user.name, PolicyName="test")
        assert lines.process.wait(30) != 0
