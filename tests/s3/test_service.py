"""What the server says beside S3: health, metrics, virtual hosts, TLS."""

import re
import socket
import time

import pytest

from harness.server import REPOSITORY, SECRET_KEY, lose


@pytest.mark.parametrize("path", ["/firn/health/live", "/firn/health/ready", "/minio/health/live", "/minio/health/ready",
                                  "/minio/health/cluster"])
def test_health_is_anonymous_and_says_only_its_status(wire, path):
    answer = wire.get(path, sign=False)
    assert (answer.status, answer.body) == (200, b"")
    assert wire.head(path, sign=False).status == 200


def test_metrics_need_a_token(make_server):
    server = make_server(environment={"FIRN_METRICS_TOKEN": "scrape-me"}).start()
    wire = server.wire()
    assert wire.get("/firn/metrics", sign=False).status in (401, 403)
    assert wire.get("/firn/metrics", sign=False, headers={"authorization": "Bearer wrong"}).status in (401, 403)
    answer = wire.get("/firn/metrics", sign=False, headers={"authorization": "Bearer scrape-me"})
    assert answer.status == 200
    assert b"# TYPE" in answer.body


def test_metrics_can_be_public(make_server):
    server = make_server(flags=["--metrics-public"]).start()
    wire = server.wire()
    wire.put("/metered")
    wire.put("/metered/k", body=b"x")
    # A request is counted after its answer was sent.
    await_metrics(server, {'firn_s3_requests_total{operation="PutObject",status="2xx"}': 1})
    assert SECRET_KEY.encode() not in wire.get("/firn/metrics", sign=False).body


def await_metrics(server, expected, seconds=30):
    """Until these have these values; returns all."""
    deadline = time.monotonic() + seconds
    while True:
        seen = server.metrics()
        told = {name: seen.get(name) for name in expected}
        if told == expected:
            return seen
        assert time.monotonic() < deadline, told
        time.sleep(0.1)


def test_metrics_tell_that_a_drive_has_died(make_server, rng):
    server = make_server(flags=["--metrics-public"]).start()
    s3 = server.client()
    s3.create_bucket(Bucket="metered")
    s3.put_object(Bucket="metered", Key="before", Body=rng.randbytes(120_000))
    await_metrics(server, {'firn_drives{state="in"}': 6, 'firn_drives{state="out"}': 0, 'firn_drive_in{drive="2"}': 1,
                           "firn_objects_below_full_redundancy": 0, "firn_write_quorum": 1,
                           'firn_metadata_has_leader{group="0"}': 1})
    lose(server, 1)
    for size in (120_000, 2_000):
        s3.put_object(Bucket="metered", Key=f"after-{size}", Body=rng.randbytes(size))
    dead = await_metrics(server, {'firn_drives{state="in"}': 5, 'firn_drives{state="out"}': 1, 'firn_drive_in{drive="2"}': 0,
                                  "firn_objects_below_full_redundancy": 2, "firn_write_quorum": 1})
    assert 0 < dead['firn_drive_free_bytes{drive="3"}'] <= dead['firn_drive_capacity_bytes{drive="3"}']
    assert 'firn_drive_free_bytes{drive="2"}' not in dead


def test_every_metric_is_on_the_page_for_operators(make_server):
    server = make_server(flags=["--metrics-public", "--access-log", "-"]).start()
    await_metrics(server, {"firn_objects_below_full_redundancy": 0})
    page = (REPOSITORY / "docs" / "operations" / "metrics.md").read_text()
    told = re.findall(r"^# TYPE (\S+)", server.wire().get("/firn/metrics", sign=False).body.decode(), re.MULTILINE)
    assert set(told) <= set(re.findall(r"^\| `(firn_\w+)", page, re.MULTILINE))


def test_metrics_are_nobodys_by_default(wire):
    assert wire.get("/firn/metrics", sign=False).status in (401, 403)


def test_buckets_can_be_host_names(make_server):
    server = make_server(environment={"MINIO_DOMAIN": "s3.example.com"}).start()
    wire = server.wire()
    assert wire.put("/hosted").status == 200
    assert wire.put("/a/b", body=b"by host", host="hosted.s3.example.com").status == 200
    assert wire.get("/hosted/a/b").body == b"by host"
    assert wire.get("/", host=f"hosted.s3.example.com:{server.port}").texts("Contents/Key") == ["a/b"]
    assert wire.get("/hosted/a/b", host="s3.example.com").body == b"by host"
    assert wire.delete("/a/b", host="hosted.s3.example.com").status == 204


def test_a_log_of_requests_can_be_kept(make_server, tmp_path):
    server = make_server(flags=["--access-log", str(tmp_path / "access.log")]).start()
    wire = server.wire()
    wire.put("/logged")
    answer = wire.get("/logged/none%0Aforged")
    server.stop()
    lines = (tmp_path / "access.log").read_text().splitlines()
    assert any("CreateBucket" in line for line in lines)
    assert [line for line in lines if answer.headers["x-amz-request-id"] in line]
    assert SECRET_KEY not in "\n".join(lines)


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    import subprocess
    folder = tmp_path_factory.mktemp("tls")
    cert, key = folder / "cert.pem", folder / "key.pem"
    make_certificate(subprocess, cert, key, "first")
    return cert, key


def make_certificate(subprocess, cert, key, name):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                    "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", str(key), "-out", str(cert)],
                   check=True, capture_output=True)


def test_https_serves_and_takes_a_new_certificate_without_a_restart(make_server, certificate):
    import ssl
    import subprocess
    cert, key = certificate
    server = make_server(flags=["--tls-cert", str(cert), "--tls-key", str(key)], scheme="https", ca_file=cert).start()
    s3 = server.client()
    s3.create_bucket(Bucket="secure")
    s3.put_object(Bucket="secure", Key="k", Body=b"x" * 3_000_000)
    assert s3.get_object(Bucket="secure", Key="k")["Body"].read() == b"x" * 3_000_000
    before = ssl.get_server_certificate(("127.0.0.1", server.port))
    make_certificate(subprocess, cert, key, "second")
    deadline = time.monotonic() + 30
    while ssl.get_server_certificate(("127.0.0.1", server.port)) == before:
        assert time.monotonic() < deadline, "the new certificate was not taken"
        time.sleep(0.1)
    assert server.client().get_object(Bucket="secure", Key="k")["ContentLength"] == 3_000_000


def test_old_tls_versions_are_refused(make_server, certificate):
    import ssl
    cert, key = certificate
    server = make_server(flags=["--tls-cert", str(cert), "--tls-key", str(key)], scheme="https", ca_file=cert).start()
    context = ssl.create_default_context(cafile=cert)
    context.maximum_version = ssl.TLSVersion.TLSv1_1
    context.minimum_version = ssl.TLSVersion.MINIMUM_SUPPORTED
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    with pytest.raises((ssl.SSLError, ConnectionError)):
        with socket.create_connection(("127.0.0.1", server.port)) as connection:
            context.wrap_socket(connection, server_hostname="127.0.0.1")


def test_an_idle_server_uses_little_memory(make_server):
    assert make_server().start().resident_bytes() < 100 << 20
