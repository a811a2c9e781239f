"""The audit log: its fields, its file and its event target."""

import os
import signal

import pytest

from harness import audit, events, sigv4
from harness.events import add_target, eventually
from harness.identities import allow, assume_role, deny, make_user, root, unique

audited, make_webhook = audit.audited, events.make_webhook


@pytest.fixture
def name(audited):
    return root(audited).s3.create_bucket(Bucket=unique("audit"))["Location"].strip("/")


def fields(record, *names):
    return tuple(record.get(name) for name in names)


def test_a_line_says_who_did_what_and_which_statement_decided(audited, name):
    user = make_user(audited, [allow("s3:*", Sid="All"), deny("s3:DeleteObject", Sid="Keep")])
    wire, key = user.wire(), 'a "b"\nü'
    written = audited.audit.of(wire.put(f"/{name}/{key}", b"12345", headers={"x-forwarded-for": "192.0.2.9"}))
    assert fields(written, "principal", "access_key", "source_address") == (user.arn, user.access_key, "192.0.2.9")
    assert fields(written, "operation", "action", "resource") == ("PutObject", "s3:PutObject",
                                                                  f"arn:aws:s3:::{name}/{key}")
    assert fields(written, "decision", "sid", "status", "error_code", "received_bytes") == ("allow", "All", 200, "", 5)
    assert written["time"].endswith("Z") and written["peer"].startswith("127.0.0.1:")
    outcome = ("decision", "reason", "error_code")
    assert fields(audited.audit.of(wire.delete(f"/{name}/k")), *outcome) == ("deny", "explicit_deny", "AccessDenied")
    assert fields(audited.audit.of(wire.head(f"/{name}/k")), *outcome) == ("allow", "statement", "NoSuchKey")
    stale = wire.get(f"/{name}/{key}", headers={"if-match": '"other"'})
    assert fields(audited.audit.of(stale), *outcome) == ("allow", "statement", "PreconditionFailed")


def test_a_batch_delete_lists_the_decision_on_each_key(audited, name):
    user = make_user(audited, allow("s3:DeleteObject", f"arn:aws:s3:::{name}/a"))
    record = audited.audit.of(user.s3.delete_objects(Bucket=name, Delete={"Objects": [{"Key": "a"}, {"Key": "b"}]}))
    assert [fields(check, "resource", "decision") for check in record["checks"][1:]] == [
        (f"arn:aws:s3:::{name}/a", "allow"), (f"arn:aws:s3:::{name}/b", "deny")]


def test_no_line_has_a_secret_a_token_or_a_signature(audited, name):
    user = make_user(audited, allow("*"))
    session = assume_role(user)
    wire = session.wire()
    url = wire.presigned("PUT", f"/{name}/k", [("X-Amz-Security-Token", session.token)])
    record = audited.audit.of(wire.send("PUT", url, {"host": wire.host}, b"x"))
    assert fields(record, "status", "access_key", "parent_key") == (200, session.access_key, user.access_key)
    wrong = audited.audit.of(wire.send("PUT", sigv4.forged(url), {"host": wire.host}, b"x"))
    assert fields(wrong, "principal", "access_key", "decision", "error_code") == (
        "anonymous", session.access_key, "none", "SignatureDoesNotMatch")
    swapped = user.wire()
    swapped.signer.access_key, swapped.signer.secret_key = user.secret_key, user.access_key
    assert fields(audited.audit.of(swapped.get("/")), "access_key", "error_code") == ("", "InvalidAccessKeyId")
    text = audited.audit.path.read_text() + audited.log_text()
    for secret in (audited.secret_key, user.secret_key, session.secret_key, session.token, sigv4.quote(session.token),
                   url[-64:-1]):
        assert secret not in text


def test_lines_follow_a_rotation_and_reach_a_target_that_was_down(make_server, make_webhook, tmp_path):
    path, webhook = tmp_path / "audit.log", make_webhook()
    server = make_server(flags=["--audit-log", str(path), "--audit-target", "siem"]).start()
    sent = [server.wire().get("/")]
    webhook.status = lambda _: 500
    add_target(server, "siem", "--url", webhook.url)
    eventually(lambda: webhook.requests)
    webhook.status = lambda _: 200
    audit.AuditFile(path).of(sent[0])
    path.rename(tmp_path / "audit.log.1")
    server.process.send_signal(signal.SIGHUP)
    eventually(path.exists)
    sent.append(server.wire().get("/missing"))
    last = audit.AuditFile(path).of(sent[-1])
    wanted = {response.headers["x-amz-request-id"] for response in sent}
    eventually(lambda: wanted <= {message["request_id"] for message in list(webhook.messages)})
    assert last in webhook.messages
    assert server.stop() == 0


def test_lines_that_cannot_be_kept_are_dropped_and_counted(make_server, tmp_path):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    reader = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
    server = make_server(flags=["--audit-log", str(pipe), "--audit-target", "absent", "--metrics-public"]).start()
    os.close(reader)
    # Lines of about 24 kB, as control characters are escaped. The target's queue holds 32 MiB.
    connection, target = server.wire().connect(), "/b/" + "%01" * 4000
    for _ in range(1500):
        connection.request("GET", target)
        connection.getresponse().read()
    assert server.metrics()['firn_audit_dropped_total{sink="target"}'] > 0
    eventually(lambda: server.metrics()['firn_audit_dropped_total{sink="file"}'] >= 1500)
    assert server.stop() == 0
