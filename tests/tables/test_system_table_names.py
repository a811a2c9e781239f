"""A request that was allowed before a system table's name was reserved cannot forge that table."""

import concurrent.futures
import http.server
import json
import socket
import threading
import urllib.parse

import pytest

from harness import health
from harness.catalog import SCHEMA, Rest, set_property, table_path
from harness.identities import allow, make_user
from harness.system_tables import FAST, add_journal, await_key, journal_of, load

JOURNAL = journal_of("raw")


class SlowAuthoriser(http.server.BaseHTTPRequestHandler):
    """Allows everything. Decisions about the journal wait for `server.released`."""

    def do_POST(self):
        if b"table/b_raw/journal" in self.rfile.read(int(self.headers["Content-Length"])):
            self.server.asked.set()
            self.server.released.wait()
        body = b'{"result": true}'
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture
def authoriser():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), SlowAuthoriser) as server:
        server.asked, server.released = threading.Event(), threading.Event()
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield server
        server.released.set()
        server.shutdown()


def start(make_server, authoriser):
    """The server, and the catalog as a user with all ordinary rights sees it."""
    store = make_server(flags=[*FAST, "--opa-url", f"http://127.0.0.1:{authoriser.server_port}/allow"]).start()
    store.client().create_bucket(Bucket="aws-s3")
    rest = Rest(store, "aws-s3", make_user(store, allow(["s3:*", "s3tables:*"])))
    rest.create_namespace("b_raw")
    return store, rest


def create_journal(store):
    add_journal(store.client(), "raw")
    store.client().put_object(Bucket="raw", Key="first")
    await_key(store, JOURNAL, "first")


def test_a_request_with_a_late_body_is_decided_again(make_server, authoriser):
    store, rest = start(make_server, authoriser)
    authoriser.released.set()
    url = urllib.parse.urlsplit(f"{rest.base}/aws-s3/tables/rename")
    names = [{"namespace": ["b_raw"], "name": name} for name in ("journal", "mine")]
    body = json.dumps({"source": names[0], "destination": names[1]}).encode()
    with socket.create_connection((url.hostname, url.port), 60) as connection, connection.makefile("rb") as reply:
        connection.sendall(f"POST {url.path} HTTP/1.1\r\nHost: {url.netloc}\r\nContent-Length: {len(body)}\r\n"
                           f"Authorization: {rest.session.headers['Authorization']}\r\n"
                           "Expect: 100-continue\r\n\r\n".encode())
        assert reply.readline().split()[1] == b"100" and reply.readline() == b"\r\n"
        create_journal(store)
        connection.sendall(body)
        assert reply.readline().split()[1] == b"503"
    assert rest.send("POST", "tables/rename", json.loads(body)).status_code == 403


def test_a_commit_that_waited_does_not_reach_the_table(make_server, authoriser):
    store, rest = start(make_server, authoriser)
    change = set_property("forged") | {"identifier": {"namespace": ["b_raw"], "name": "journal"}}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        commit = pool.submit(rest.send, "POST", "transactions/commit", {"table-changes": [change]})
        assert authoriser.asked.wait(60)
        create_journal(store)
        authoriser.released.set()
        # 503: the machine was so slow that Firn stopped waiting for the decision.
        assert commit.result().status_code in (403, 503)
    assert "forged" not in load(store, JOURNAL).properties


def test_a_table_that_was_created_just_after_the_reservation_is_not_adopted(make_server, authoriser):
    store, rest = start(make_server, authoriser)
    table = {"name": "journal", "schema": SCHEMA, "location": f"s3://aws-s3/.firn-system/b_raw/journal/{'0' * 32}"}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        creation = pool.submit(rest.send, "POST", "namespaces/b_raw/tables", table)
        assert authoriser.asked.wait(60)
        add_journal(store.client(), "other")
        authoriser.released.set()
        assert creation.result().status_code == 200
    add_journal(store.client(), "raw")
    assert "did not create" in health.raised(store, "system_table_stalled", JOURNAL)["message"]
    assert Rest(store, "aws-s3").send("DELETE", table_path("journal", "b_raw")).status_code == 204
    store.client().put_object(Bucket="raw", Key="first")
    await_key(store, JOURNAL, "first")
