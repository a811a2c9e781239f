"""Who may administrate a server, and how its command-line client finds it."""

import json
import subprocess

from harness import sigv4
from harness.firn import Firn
from harness.server import find_binary

ADMIN = "/firn/admin/v1/"


def test_requests_without_the_root_signature_are_refused(server):
    wire = server.wire()
    requests = [("GET", "status"), ("GET", "usage"), ("POST", "jobs/scrub"), ("GET", "jobs/scrub"), ("POST", "jobs/verify"),
                ("POST", "jobs/backup"), ("POST", "drives/1/take"), ("GET", "nothing")]
    for method, path in requests:
        answer = wire.request(method, ADMIN + path, sign=False)
        assert (answer.status, answer.code) == (403, "AccessDenied"), path

        def tamper(headers):
            headers["authorization"] = sigv4.forged(headers["authorization"])
        answer = wire.request(method, ADMIN + path, prepare=tamper)
        assert (answer.status, answer.code) == (403, "SignatureDoesNotMatch"), path
    signed_for_another = wire.presigned("GET", ADMIN + "usage").replace("usage", "status", 1)
    assert wire.send("GET", signed_for_another, {"host": wire.host}).code == "SignatureDoesNotMatch"
    given_away = wire.presigned("GET", ADMIN + "status")
    assert wire.send("GET", given_away, {"host": wire.host}).code == "AccessDenied"
    assert json.loads(wire.get(ADMIN + "jobs/scrub").body)["state"] == "never", "nothing of it was done"
    assert json.loads(wire.get(ADMIN + "jobs/verify").body)["state"] == "never"

    wrong_secret = Firn(server, {"FIRN_ROOT_USER": server.access_key, "FIRN_ROOT_PASSWORD": "not-the-secret"})
    assert wrong_secret.refused("status").startswith("SignatureDoesNotMatch: ")
    stranger = Firn(server, {"FIRN_ROOT_USER": "stranger", "FIRN_ROOT_PASSWORD": server.secret_key})
    assert stranger.refused("scrub").startswith("InvalidAccessKeyId: ")


def test_requests_that_do_not_exist_are_refused(server):
    wire = server.wire()
    for method, path in [("GET", ""), ("GET", "nothing"), ("PUT", "status"), ("POST", "jobs/nothing"), ("POST", "drives/1/nothing")]:
        assert wire.request(method, ADMIN + path).status == 501, path
    for path in ["drives/x/take", "drives/0/take", "drives/70000/take", "jobs/backup", "jobs/scrub?bytes-per-second=fast"]:
        path, _, query = path.partition("?")
        answer = wire.post(ADMIN + path, query=[tuple(query.split("="))] if query else [])
        assert (answer.status, answer.code) == (400, "InvalidArgument"), path


# finding the server


def test_the_credential_is_found_beside_the_data(make_server):
    server = make_server(credentials=None).start()
    firn = Firn(server, environment={})
    assert "FIRN_ROOT_PASSWORD" in firn.refused("status", code=2)
    assert firn.json("status", "--data", server.root)["write_quorum"]
    assert firn.json("status", "--drives", *server.drives)["write_quorum"]


def test_without_an_endpoint_the_server_of_the_same_settings_is_asked(server):
    environment = {"FIRN_LISTEN": f"127.0.0.1:{server.port}", "FIRN_ROOT_USER": server.access_key,
                   "FIRN_ROOT_PASSWORD": server.secret_key}
    done = subprocess.run([find_binary("firn"), "status"], capture_output=True, text=True, timeout=30, env=environment)
    assert (done.returncode, "6 of 6 in" in done.stdout) == (0, True), done


def test_a_server_that_does_not_answer_is_named(make_server):
    never_started = make_server()
    assert Firn(never_started).refused("status") == f"no response from {never_started.endpoint}: Connection refused"


def test_https_needs_a_certificate_that_is_trusted(make_server, tmp_path):
    cert, key = tmp_path / "cert.pem", tmp_path / "key.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                    "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1",
                    "-keyout", str(key), "-out", str(cert)], check=True, capture_output=True)
    server = make_server(flags=["--tls-cert", str(cert), "--tls-key", str(key)], scheme="https", ca_file=cert).start()
    firn = Firn(server)
    assert firn.json("status")["write_quorum"]
    server.ca_file = None
    assert "certificate verify failed" in firn.refused("status")
