"""The calls between sites: who may make them, and what happens to damaged, slow and hanging ones."""

import os
import time

import pytest

from harness import site_proxy
from harness.certificates import Authority
from harness.site_calls import CallFailed, SiteClient, decode, encode
from harness.site_proxy import proxy_for
from harness.sites import contents, eventually, make_site, pair

__all__ = ["make_site", "pair", "proxy_for"]

MIB = 1 << 20


def read(site, bucket, key):
    return site.s3.get_object(Bucket=bucket, Key=key)["Body"].read()


def problem_of(site, peer):
    return next(each["problem"] for each in site.status()["sites"] if each["name"] == peer.name) or ""


def tokens_of(client, bucket):
    """By key, from the first page of a scan."""
    versions = map(decode, decode(client.call("versions", bucket))[1])
    return {decode(each[1][0])[1][0].decode(): decode(each[2][0])[2][0] for each in versions}


def test_only_the_key_of_a_member_opens_a_call(pair):
    east, west = pair
    east.s3.create_bucket(Bucket="data")
    east.settle()
    client = SiteClient(west, east)
    bucket, head = client.bucket("data")
    body = encode(bucket)
    headers = client.headers("versions", body)

    for changed, reason in [({"set": os.urandom(16)}, "other-set"), ({"receiver": os.urandom(16)}, "other-site"),
                            ({"sender": os.urandom(16)}, "unknown-caller"), ({"version": 2}, "version"),
                            ({"sender": client.receiver}, "unknown-caller"),
                            ({"time_ms": int(time.time() - 3600) * 1000}, "request_time_too_skewed: the clocks")]:
        with pytest.raises(CallFailed, match=reason):
            client.call("versions", bucket, **changed)
    for call, sent, sent_headers, reason in [
            ("versions", body, {}, "malformed"), ("settings", body, headers, "signature"),
            ("versions", body + encode(None, None, 1), headers, "signature"),
            ("versions", body, headers | {"x-firn-site-signature": "0" * 64}, "signature")]:
        with pytest.raises(CallFailed, match=reason):
            client.send(call, sent, sent_headers)
    client.send("versions", body, headers)
    with pytest.raises(CallFailed, match="received the call twice"):
        client.send("versions", body, headers)
    with pytest.raises(CallFailed, match="not_implemented"):
        client.call("no-such-call")
    flood = body + encode(None, b"") * 50_000  # 100 KB that would decode to 5 MB.
    with pytest.raises(CallFailed, match="bad_request"):
        client.send("verify-hash", flood, client.headers("verify-hash", flood))
    with pytest.raises(CallFailed, match="site_diverged"):
        client.call("log", bucket, (decode(head)[1][0], 12345))

    # The root credential opens no call, and a site's key opens no S3 request.
    wire = east.server.wire()
    assert wire.post("/firn/site/v1/versions", body).headers["x-firn-site-rejected"] == "malformed"
    assert wire.get("/data", headers=headers, sign=False).code == "AccessDenied"
    assert wire.get("/firn/admin/v1/sites", headers=headers, sign=False).status == 403

    west.server.kill()
    east.firn.json("site", "remove", "west")
    with pytest.raises(CallFailed, match="access_denied: site east has removed site west"):
        client.call("versions", bucket)


def test_a_site_reads_only_the_buckets_that_it_takes(make_site):
    east, west, north = make_site("east"), make_site("west"), make_site("north")
    for name in ("shared", "secret"):
        east.s3.create_bucket(Bucket=name)
        east.s3.put_object(Bucket=name, Key="key", Body=name.encode())
    east.add(west, "--bucket", "shared")
    east.add(north)
    east.settle()
    limited, full = SiteClient(west, east), SiteClient(north, east)
    (shared, _), (secret, head) = limited.bucket("shared"), full.bucket("secret")
    token = tokens_of(full, secret)["key"]
    assert full.call("bytes", secret, token, 0, 6) == b"secret"
    assert limited.call("bytes", shared, tokens_of(limited, shared)["key"], 0, 6) == b"shared"

    with pytest.raises(KeyError):
        limited.bucket("secret")
    for call, *members in [("begin-sync",), ("log", head), ("settings",), ("versions",), ("bytes", token, 0, 6),
                           ("bodies", (token, 6)), ("delta", (token, 6)),
                           ("verify-page",), ("verify-hash",)]:
        with pytest.raises(CallFailed, match="access_denied: site west may not read the bucket secret"):
            limited.call(call, secret, *members)
    with pytest.raises(CallFailed, match="no_such_bucket"):
        limited.call("versions", (b"shared", secret[1]))
    with pytest.raises(CallFailed, match="source_changed"):
        limited.call("bytes", shared, token, 0, 6)
    with pytest.raises(CallFailed, match="source_changed"):
        limited.call("delta", shared, (token, 6))
    assert decode(limited.call("bodies", shared, (token, 6)))[1] == [b""]
    with pytest.raises(CallFailed, match="invalid_range"):
        full.call("bytes", secret, token, 1, 2**64 - 1)


def test_a_token_outlives_overwrites_and_deletes(pair):
    east, west = pair
    east.s3.create_bucket(Bucket="data")
    bodies = {"overwritten": os.urandom(MIB), "deleted": os.urandom(MIB), "inline": b"first"}
    for key, body in bodies.items():
        east.s3.put_object(Bucket="data", Key=key, Body=body)
    east.settle()
    client = SiteClient(west, east)
    west.server.kill()
    bucket, _ = client.bucket("data")
    tokens = tokens_of(client, bucket)

    for _ in range(2):
        east.s3.put_object(Bucket="data", Key="overwritten", Body=os.urandom(MIB))
        east.s3.put_object(Bucket="data", Key="inline", Body=os.urandom(5))
    east.s3.delete_object(Bucket="data", Key="deleted")
    for key, body in bodies.items():
        assert client.call("bytes", bucket, tokens[key], 1, len(body) - 2) == body[1:-1]
        assert len(tokens[key]) < 100

    assert decode(decode(client.call("bodies", bucket, (tokens["deleted"], MIB)))[1][0])[1] == [bodies["deleted"]]
    too_many = encode(bucket) + encode(None, (tokens["inline"], 5)) * 65
    for call, body in [("bodies", too_many), ("bodies", encode(bucket, (tokens["deleted"], MIB + 1))),
                       ("delta", encode(bucket, (tokens["deleted"], 16 * MIB + 1)))]:
        with pytest.raises(CallFailed, match="bad_request: .* too large"):
            client.send(call, body, client.headers(call, body))

    client.call("begin-sync", bucket)  # The writer no longer keeps the old bytes.
    east.s3.put_object(Bucket="data", Key="inline", Body=b"other")
    with pytest.raises(CallFailed, match="source_changed"):
        client.call("bytes", bucket, tokens["inline"], 0, 5)


def test_damaged_pages_and_streams_are_rejected_reported_and_repeated(make_site, proxy_for):
    east, west = make_site("east"), make_site("west", flags=["--metrics-public"])
    proxy = proxy_for(east)
    east.add(west)
    for call, action, size in [("log", site_proxy.FLIP, 100_000), ("bytes", site_proxy.FLIP, 5 * MIB),
                               ("bytes", site_proxy.FLIP_REQUEST, MIB)]:
        bucket = f"{call}-{action}"
        east.s3.create_bucket(Bucket=bucket)
        east.s3.put_object(Bucket=bucket, Key="key", Body=b"old")
        east.settle()
        proxy.hook = lambda name, _, call=call, action=action: action if name == call else None
        proxy.heal()  # Ends the long polls that have passed the hook.
        before, body = west.server.metrics().get("firn_site_damaged_transfers_total", 0), os.urandom(size)
        east.s3.put_object(Bucket=bucket, Key="key", Body=body)

        eventually(lambda name=bucket: "damaged in transit" in str(west.replicas("west", name)), explain=west.status)
        assert west.server.metrics()["firn_site_damaged_transfers_total"] > before
        assert read(west, bucket, "key") == b"old"
        proxy.hook = lambda *_: None
        east.settle()
        assert read(west, bucket, "key") == body


def test_a_hanging_site_delays_neither_clients_nor_other_sites_nor_a_stop(make_site, proxy_for):
    east = make_site("east", flags=["--stop-grace", "600"])
    west, north = make_site("west"), make_site("north")
    to_east, to_west = proxy_for(east), proxy_for(west)
    east.add(west)
    east.add(north)
    east.s3.create_bucket(Bucket="data")
    east.settle()
    north.server.kill()
    stalled = to_east.once("bytes", site_proxy.STALL)
    east.s3.put_object(Bucket="data", Key="large", Body=bytes(31 * MIB))
    assert stalled.wait(60)
    to_west.hang()
    north.server.start()

    for number in range(50):
        east.s3.put_object(Bucket="data", Key=f"small-{number}", Body=b"x" * number)
    eventually(lambda: any(row["state"] == "in_sync" for row in north.replicas("north")), explain=north.status)
    assert contents(north.s3, "data") == contents(east.s3, "data")
    assert "did not respond" in problem_of(east, west)
    assert east.server.stop(seconds=25) == 0  # The stalled stream would be kept for five minutes.
    assert west.server.stop(seconds=25) == 0


def test_status_says_what_is_at_the_url_of_a_site(make_site, proxy_for):
    east, west, other = make_site("east"), make_site("west"), make_site("other")
    proxy = proxy_for(west)
    east.add(west)

    def problem_with(target):
        proxy.target = target
        proxy.heal()
        problem_of(east, west)  # A call may have been on an old connection.
        return problem_of(east, west)

    assert "belongs to no set of sites" in problem_with(other.server.endpoint)
    other.add(make_site("another"))
    assert "belongs to another set of sites" in problem_with(other.server.endpoint)
    assert "is another site of the set" in problem_with(east.server.endpoint)
    with site_proxy.web_server() as url:
        assert "is not a Firn server" in problem_with(url)
    assert problem_with(west.server.endpoint) == ""

    proxy.cut()
    assert "site west is unreachable" in problem_of(east, west)
    east.firn.json("site", "set", "west", "--url", west.server.endpoint)
    assert problem_of(east, west) == ""


def test_sites_verify_certificates(make_site, tmp_path):
    authority, other = Authority(tmp_path / "authority"), Authority(tmp_path / "other", "other-authority")

    def secure(name):
        certificate, key = authority.issue(name)
        return make_site(name, flags=["--tls-cert", str(certificate), "--tls-key", str(key)], scheme="https",
                         ca_file=authority.file)

    east, west = secure("east"), secure("west")
    east.add(west, "--site-ca-file", authority.file, "--own-ca-file", authority.file)
    east.s3.create_bucket(Bucket="data")
    for size in (0, 100, 100_000, 4 * MIB, 9 * MIB):
        east.s3.put_object(Bucket="data", Key=str(size), Body=os.urandom(size))
    east.settle()
    assert contents(west.s3, "data") == contents(east.s3, "data")

    east.firn.json("site", "set", "west", "--site-ca-file", other.file)
    assert "certificate" in problem_of(east, west)


@pytest.mark.parametrize("size", [100_000, 300_000])
def test_a_limited_replica_finishes_its_first_objects_before_it_has_received_many(make_site, size):
    east, west = make_site("east"), make_site("west", flags=["--metrics-public"])
    east.add(west, "--bandwidth", "512KiB")
    east.s3.create_bucket(Bucket="data")
    east.settle()
    west.server.stop()
    for number in range(20_000_000 // size):
        east.s3.put_object(Bucket="data", Key=f"{number:03}", Body=os.urandom(size))
    west.server.start()
    eventually(lambda: west.s3.list_objects_v2(Bucket="data")["KeyCount"] * size >= 2_000_000)
    assert west.server.metrics()["firn_site_received_bytes_total"] < 10 * MIB


def test_the_bandwidth_limit_bounds_the_bytes_that_a_site_pulls(make_site):
    east, west = make_site("east"), make_site("west", flags=["--metrics-public"])
    east.s3.create_bucket(Bucket="data")
    for number in range(12):
        east.s3.put_object(Bucket="data", Key=str(number), Body=os.urandom(100_000 if number % 2 else 2 * MIB))
    rate, started = MIB, time.monotonic()
    east.add(west, "--bandwidth", "1MiB")

    def received():
        count = west.server.metrics().get("firn_site_received_bytes_total", 0)
        assert count <= rate * (time.monotonic() - started) + 2 * MIB  # Each connection buffers up to 200 KiB.
        return count

    eventually(lambda: received() > 3 * MIB)
    east.firn.json("site", "set", "west", "--bandwidth", "0")
    east.settle()
    assert contents(west.s3, "data") == contents(east.s3, "data")
