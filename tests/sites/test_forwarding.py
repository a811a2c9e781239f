"""A replica forwards requests to the writer: docs/operations/site-load-balancing.md."""

import base64
import hashlib
import zlib

import pytest

from harness import encryption, sigv4
from harness.catalog import Rest, failure, set_property, table_path
from harness.certificates import Authority
from harness.forwarding import ForwardingSites
from harness.identities import Identity, allow, assume_role, deny, document, error_code, make_user, unique
from harness.raw_requests import chunked, send_lines
from harness.site_calls import SiteClient, decode, encode
from harness.sites import eventually

MIB = 1 << 20
WEST_FLAGS = ("--domain", "west.test", "--server-url", "https://s3.west.test")


@pytest.fixture(scope="module")
def shared_sites(tmp_path_factory):
    root = tmp_path_factory.mktemp("forwarding")
    with ForwardingSites(root, Authority(root / "ca"), environment=encryption.master_keys()) as sites:
        yield sites.start(west_flags=WEST_FLAGS)
        assert sites.west.server.stop() == 0


@pytest.fixture
def sites(request, shared_sites):
    request.node.servers = shared_sites.servers
    return shared_sites


@pytest.fixture
def bucket(sites):
    """Created through west, which does not have it yet."""
    name = unique("bucket")
    sites.west.s3.create_bucket(Bucket=name)
    return name


def received_bytes(site, bucket):
    return site.server.metrics().get(f'firn_site_forwarded_bytes_total{{bucket="{bucket}",direction="received"}}', 0)


def test_the_probe_is_true_only_at_the_writer(sites, bucket):
    sites.east.settle(bucket=bucket)
    paths = ["/firn/health/writer", f"/firn/health/writer?bucket={bucket}", "/firn/health/writer?bucket=missing"]
    assert [sites.east.server.health(path) for path in paths] == [200, 200, 503]
    assert [sites.west.server.health(path) for path in paths] == [503, 503, 503]
    assert sites.west.server.health("/minio/health/cluster") == 200


def test_every_form_of_body_reaches_the_writer(sites, bucket, rng):
    wire, body = sites.west.server.wire(), rng.randbytes(700_000)
    pieces = [body[:300_000], body[300_000:]]
    crc = [("x-amz-checksum-crc32", base64.b64encode(zlib.crc32(body).to_bytes(4, "big")).decode())]
    responses = {
        "plain": wire.put(f"/{bucket}/plain", body),
        "signed": wire.put_chunked(f"/{bucket}/signed", pieces),
        "trailer": wire.put_chunked(f"/{bucket}/trailer", pieces, mode=sigv4.STREAMING_TRAILER, trailers=crc),
        "presigned": wire.send("PUT", wire.presigned("PUT", f"/{bucket}/presigned"), {"host": wire.host}, body),
        "hosted": wire.put("/hosted", body, host=f"{bucket}.west.test"),
    }
    assert {key: response.status for key, response in responses.items()} == dict.fromkeys(responses, 200)
    # With TLS, boto3 sends a trailer, no length and Expect.
    sites.west.s3.put_object(Bucket=bucket, Key="boto3", Body=body, ChecksumAlgorithm="CRC32")
    for key in [*responses, "boto3"]:
        assert sites.east.s3.get_object(Bucket=bucket, Key=key)["Body"].read() == body, key


@pytest.mark.parametrize("name", ["east", "west"])
def test_errors_are_those_of_one_site(sites, bucket, name):
    wire = getattr(sites, name).server.wire()
    assert wire.put(f"/{bucket}/key", b"first").status == 200
    conflict = wire.put(f"/{bucket}/key", bytes(5 * MIB), headers={"if-none-match": "*"})
    assert (conflict.status, conflict.text("RequestId")) == (412, conflict.headers["x-amz-request-id"])
    damaged = wire.put(f"/{bucket}/key", b"x", payload=hashlib.sha256(b"y").hexdigest())
    assert damaged.code == "XAmzContentSHA256Mismatch"
    assert send_lines(wire, "PUT", f"/{bucket}/key").status == 411
    coded = [("transfer-encoding", "chunked")]
    assert send_lines(wire, "PUT", f"/{bucket}/key", coded, b"second", framed=chunked(b"second")).status == 411
    head = wire.head(f"/{bucket}/key")
    assert (head.status, head.headers["content-length"]) == (200, "5")
    assert wire.get(f"/{bucket}/key", headers={"if-none-match": head.headers["etag"]}).status == 304
    assert [wire.head(f"/{bucket}/missing").status, wire.get("/missing/key").code] == [404, "NoSuchBucket"]
    assert bucket in wire.get("/").texts("Buckets/Bucket/Name")
    assert wire.delete(f"/{bucket}/key").status == 204


def test_only_the_writer_asks_for_a_body(sites, bucket):
    wire = sites.west.server.wire()
    for target, status in ((f"/{bucket}/key", b"403"), (wire.presigned("PUT", f"/{bucket}/key"), b"100")):
        with wire.socket() as connection:
            head = f"PUT {target} HTTP/1.1\r\nHost: {wire.host}\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n"
            connection.sendall(head.encode())
            assert connection.recv(1000).split()[1] == status


def test_a_rejection_does_not_wait_for_the_rest_of_the_body(sites, bucket):
    """The timeout is below those of the link and of a silent client."""
    wire = sites.west.server.wire(timeout=20)
    with wire.socket() as connection:
        head = f"PUT /{bucket}/key HTTP/1.1\r\nHost: {wire.host}\r\nContent-Length: 99\r\n\r\n"
        connection.sendall(head.encode() + b"some")
        assert connection.recv(1000).split()[1] == b"403"
    assert {wire.put(f"/{bucket}/key", bytes(8 * MIB), sign=False).code for _ in range(10)} == {"AccessDenied"}


def test_a_sites_own_settings_wait_for_a_new_bucket(sites, bucket):
    wire, query = sites.west.server.wire(), {"notification": None}
    assert wire.get(f"/{bucket}", query=query).status in (200, 503)
    assert wire.get("/missing", query=query).code == "NoSuchBucket"
    sites.east.settle(bucket=bucket)
    requests = sites.west.server.metrics().get(name := f'firn_site_forwarded_requests_total{{bucket="{bucket}"}}')
    assert wire.get(f"/{bucket}", query=query).status == 200
    assert sites.west.server.metrics().get(name) == requests


@pytest.mark.parametrize(("mode", "is_local"), [("plain", True), ("s3", True), ("c", False)])
def test_replicated_bytes_do_not_cross_the_link(sites, bucket, rng, mode, is_local):
    body = rng.randbytes(3 * MIB)
    sites.east.s3.put_object(Bucket=bucket, Key="key", Body=body, **encryption.WRITE[mode])
    sites.east.settle(bucket=bucket)
    sites.east.link.take()
    for asked, expected in (({}, body), ({"Range": "bytes=-1000000"}, body[-1_000_000:])):
        response = sites.west.s3.get_object(Bucket=bucket, Key="key", **asked, **encryption.read_key(mode))
        assert response["Body"].read() == expected
    assert received_bytes(sites.west, bucket) == (0 if is_local else len(body) + 1_000_000)
    assert (sites.east.link.take()["bytes_back"] < MIB // 2) == is_local


def test_a_replica_that_is_behind_serves_nothing_old(sites, bucket, rng):
    east, west = sites.east, sites.west
    for key in ("replaced", "deleted"):
        east.s3.put_object(Bucket=bucket, Key=key, Body=bytes(MIB))
    east.settle(bucket=bucket)
    west.firn.json("site", "set", "west", "--bandwidth", "64KiB")
    try:
        body = rng.randbytes(MIB)
        east.s3.put_object(Bucket=bucket, Key="replaced", Body=body)
        east.s3.delete_object(Bucket=bucket, Key="deleted")
        assert west.s3.get_object(Bucket=bucket, Key="replaced")["Body"].read() == body
        assert error_code(west.s3.get_object, Bucket=bucket, Key="deleted") == "NoSuchKey"
        assert [row["Key"] for row in west.s3.list_objects_v2(Bucket=bucket)["Contents"]] == ["replaced"]
        assert received_bytes(west, bucket) >= MIB
    finally:
        west.firn.json("site", "set", "west", "--bandwidth", "0")


def test_the_writer_judges_and_audits_the_clients_own_address(sites, bucket):
    elsewhere = {"NotIpAddress": {"aws:SourceIp": "192.0.2.0/24"}}
    rule = deny("s3:GetObject", f"arn:aws:s3:::{bucket}/*", Principal="*", Condition=elsewhere)
    sites.west.s3.put_bucket_policy(Bucket=bucket, Policy=document(rule))
    sites.west.s3.put_object(Bucket=bucket, Key="key", Body=b"secret")
    sites.east.settle(bucket=bucket)
    for site in (sites.east, sites.west):
        wire = site.server.wire()
        assert wire.get(f"/{bucket}/key", headers={"x-forwarded-for": "198.51.100.7"}).status == 403
        response = wire.get(f"/{bucket}/key", headers={"x-forwarded-for": "192.0.2.7"})
        assert response.body == b"secret"
        assert "192.0.2.7" in str(sites.east.server.audit.of(response))
    sites.west.server.audit.of(wire.get("/firn/admin/v1/status"))
    assert response.headers["x-amz-request-id"] not in sites.west.server.audit.read()


def test_the_writer_runs_only_signed_requests_of_a_forwarding_site(sites, bucket):
    client, wire = SiteClient(sites.west, sites.east), sites.east.server.wire()
    head = f"PUT {wire.presigned('PUT', f'/{bucket}/key')} HTTP/1.1\r\nHost: {wire.host}\r\nContent-Length: 0\r\n\r\n"

    def status(signed=None, **changed):
        """The status for the client, or None if the response is unsigned."""
        relayed = base64.b64encode(encode(head.encode(), unique("id").encode(), b"192.0.2.7"))
        headers = client.headers("relay", signed or relayed, **changed) | {"x-firn-relayed": relayed.decode()}
        sealed = wire.post("/firn/site/v1/relay/request", headers=headers, sign=False).headers.get("x-firn-site")
        return sealed and decode(base64.b64decode(sealed))[1][0]

    assert [status(signed=b"another"), status(time_ms=1)] == [None, 503]
    sites.east.firn.text("site", "set", "west", "--forward", "off")
    try:
        assert status() == 503
    finally:
        sites.east.firn.text("site", "set", "west", "--forward", "on")
    assert wire.head(f"/{bucket}/key").status == 404
    assert status() == 200


def test_a_key_that_is_blocked_at_the_replica_is_rejected_there(sites, bucket):
    user = make_user(sites.east.server, allow("s3:ListBucket"))
    callers = [user, assume_role(user)]

    def outcomes(site):
        return [error_code(each.at(site.server).s3.list_objects_v2, Bucket=bucket) for each in callers]

    assert outcomes(sites.west) == [None, None]
    sites.east.settle(bucket=bucket)
    sites.west.firn.text("site", "block", "--key", user.access_key)
    assert outcomes(sites.west) == ["InvalidAccessKeyId"] * 2
    assert outcomes(sites.east) == [None, None]


def test_the_catalog_and_its_vended_credentials_work_at_both_sites(sites, bucket):
    user = make_user(sites.east.server)
    sites.east.firn.text("grant", "write", bucket, "--user", user.name)
    Rest(sites.west.server, bucket).create_namespace("db")
    eventually(lambda: error_code(user.at(sites.west.server).sts.get_caller_identity) is None)
    rest = Rest(sites.west.server, bucket, user)
    rest.create_table("events")
    rest.ok("POST", table_path("events"), set_property("owner"))
    stale = set_property("owner") | {"requirements": [{"type": "assert-current-schema-id", "current-schema-id": 7}]}
    assert failure(rest.send("POST", table_path("events"), stale)) == (409, "CommitFailedException")

    headers = {"X-Iceberg-Access-Delegation": "vended-credentials", "X-Forwarded-Proto": "https"}
    loaded = rest.ok("GET", table_path("events"), headers=headers)
    config, folder = loaded["config"], loaded["metadata"]["location"].split("/", 3)[3]
    assert config["s3.endpoint"] == "https://s3.west.test"
    for site in (sites.west, sites.east):
        keys = (config[f"s3.{name}"] for name in ("access-key-id", "secret-access-key", "session-token"))
        s3 = Identity(site.server, *keys).s3
        s3.put_object(Bucket=bucket, Key=f"{folder}/data/{site.name}", Body=b"rows")
        assert error_code(s3.put_object, Bucket=bucket, Key="outside") == "AccessDenied"


def test_a_copy_never_reads_a_replica(sites, bucket):
    other = unique("other")
    sites.east.s3.create_bucket(Bucket=other)
    sites.east.s3.put_object(Bucket=other, Key="key", Body=b"old")
    copy = {"Bucket": bucket, "Key": "copy", "CopySource": f"{other}/key"}
    sites.west.s3.copy_object(**copy)
    sites.east.firn.text("site", "switchover", "west", "--bucket", other)
    assert [error_code(site.s3.copy_object, **copy) for site in (sites.east, sites.west)] == ["InvalidRequest"] * 2
    sites.east.s3.put_object(Bucket=other, Key="key", Body=b"new")
    assert sites.west.s3.get_object(Bucket=other, Key="key")["Body"].read() == b"new"
    sites.west.firn.text("site", "switchover", "east", "--bucket", other)


def test_an_abandoned_upload_stores_nothing(sites, bucket):
    wire = sites.west.server.wire()
    with wire.socket() as connection:
        target = wire.presigned("PUT", f"/{bucket}/key")
        connection.sendall(f"PUT {target} HTTP/1.1\r\nHost: {wire.host}\r\nContent-Length: {MIB}\r\n\r\n".encode())
        connection.sendall(bytes(MIB - 1))

    def writers_record():
        rows = map(str, sites.east.server.audit.read().values())
        return [row for row in rows if bucket in row and "PutObject" in row]

    assert "IncompleteBody" in str(eventually(writers_record))
    assert wire.head(f"/{bucket}/key").status == 404


def test_the_setting_needs_tls_and_all_buckets(sites, bucket):
    for words, reason in (
        (["west", "--bucket", bucket], "take all buckets"),
        (["east", "--url", "http://127.0.0.1:1"], "https://"),
        (["west", "--forward", "yes"], "on or off"),
    ):
        done = sites.east.firn.run("site", "set", *words)
        assert done.returncode != 0
        assert reason in done.stderr
    assert [site["forward"] for site in sites.west.status()["sites"]] == [True, True]
