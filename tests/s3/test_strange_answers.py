"""`firn` and a server that answers what no Firn would."""

import json
import socket
import threading
import types

import pytest

from harness.firn import Firn

STATUS_HINT = " Run 'firn status' to check the server's health."


@pytest.fixture
def asked_of(tmp_path):
    """`firn`, asking a server that gives this answer to every request."""
    listener = socket.create_server(("127.0.0.1", 0))

    def answer_all(answer):
        while True:
            try:
                connection, _ = listener.accept()
            except OSError:
                return
            with connection:
                connection.recv(65_536)
                connection.sendall(answer)

    def make(body, status=200):
        head = f"HTTP/1.1 {status} X\r\nContent-Length: {len(body)}\r\n\r\n"
        threading.Thread(target=answer_all, args=(head.encode() + body,), daemon=True).start()
        return Firn(types.SimpleNamespace(endpoint=f"http://127.0.0.1:{listener.getsockname()[1]}", root=tmp_path,
                                          access_key="someone", secret_key="some-secret-key", ca_file=None))

    yield make
    listener.shutdown(socket.SHUT_RDWR)
    listener.close()


@pytest.mark.parametrize("command, answer", [
    ("status", {"nodes": [1]}), ("scrub", {"nodes": [1]}), ("usage", {"buckets": [None]}),
    ("status", {"metadata": {"drives": ["x"]}}), ("fsck", {"state": "done", "result": {"unchecked_drives": ["a"]}})])
def test_an_answer_of_another_form_is_told_and_ends_nothing_badly(asked_of, command, answer):
    assert "unexpected response from the server" in asked_of(json.dumps(answer).encode()).refused(command)


def test_a_refusal_does_not_steer_the_terminal(asked_of):
    refusal = b"<Error><Code>No</Code><Message>&#27;]0;title&#7;\x1b[2Jnever</Message></Error>"
    assert asked_of(refusal, status=403).refused("status") == "No: \\x1b]0;title\\x07\\x1b[2Jnever"


@pytest.mark.parametrize("command, status, hint", [
    ("usage", 503, STATUS_HINT), ("usage", 500, STATUS_HINT),
    ("usage", 501, ""), ("usage", 400, ""), ("status", 503, "")])
def test_a_server_error_points_to_the_status_whatever_its_message(asked_of, command, status, hint):
    error = b"<Error><Code>Any</Code><Message>Any text.</Message></Error>"
    assert asked_of(error, status).refused(command) == "Any: Any text." + hint


@pytest.mark.parametrize("fields, hint", [({"unavailable": True}, STATUS_HINT), ({}, "")])
def test_a_job_without_quorum_points_to_the_status_whatever_its_message(asked_of, fields, hint):
    job = {"state": "failed", "error": "Any text."} | fields
    assert asked_of(json.dumps(job).encode()).refused("fsck") == "Any text." + hint
