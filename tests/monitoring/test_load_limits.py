"""Limits on load, and `firn top`. The tests assert only that no limit is exceeded: bench/limits.py has the rates."""

import concurrent.futures
import contextlib
import json
import threading
import time
import uuid

import pytest
import requests

from harness.catalog import Rest, table_path
from harness.firn import Firn
from harness.identities import allow, assume_role, error_code, iam, make_role, make_user, unique
from harness.server import FirnServer
from harness.teams import firn_as

KIB = 1024
EVERYTHING = allow(["s3:*", "s3tables:*", "sts:*"])


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    own = FirnServer(tmp_path_factory.mktemp("limits"), flags=["--metrics-public"]).start()
    yield own
    assert own.stop() == 0


@pytest.fixture
def firn(server):
    return Firn(server)


@pytest.fixture
def bucket(server):
    name = server.add_bucket(unique("limited"))
    server.client().put_object(Bucket=name, Key="k", Body=b"v")
    return name


def delayed(server):
    return server.metrics().get('firn_limited_requests_total{result="delayed"}', 0)


def at_once(*calls):
    with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
        return list(pool.map(lambda call: call(), calls))


def seconds_of(*calls):
    start = time.monotonic()
    at_once(*calls)
    return time.monotonic() - start


def reader(caller, bucket):
    s3 = caller.s3
    return lambda: s3.get_object(Bucket=bucket, Key="k")["Body"].read()


def post_form(form):
    assert requests.post(form["url"], data=form["fields"], files={"file": b"x"}, timeout=60).status_code == 204


def test_all_credentials_of_a_user_share_its_limit(server, firn, bucket):
    user, neighbour = make_user(server, EVERYTHING), make_user(server, EVERYTHING)
    Rest(server, bucket).create_namespace("db")
    catalog = Rest(server, bucket, user)
    url = user.s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "k"})
    form = user.s3.generate_presigned_post(bucket, "posted")
    calls = [reader(user, bucket), reader(assume_role(user), bucket),
             reader(assume_role(user, make_role(server, EVERYTHING)), bucket), lambda: catalog.ok("GET", "namespaces"),
             lambda: requests.get(url, timeout=60).raise_for_status(), lambda: post_form(form)]
    assert firn.text("limit", "set", "--user", user.name, "--requests", "2") == \
        f"The user {user.name} is limited to 2 requests a second.\n"
    assert seconds_of(*calls) >= (len(calls) - 2) / 2

    before = delayed(server)
    at_once(*[reader(neighbour, bucket)] * 8)
    assert firn.text("limit", "clear", "--user", user.name) == f"The user {user.name} has no limit.\n"
    at_once(*calls)
    assert delayed(server) == before


def test_the_members_of_a_group_share_its_limit(server, firn, bucket):
    group, members = unique("group"), [make_user(server, EVERYTHING) for _ in range(2)]
    iam(server).create_group(GroupName=group)
    for member in members:
        iam(server).add_user_to_group(GroupName=group, UserName=member.name)
    firn.text("limit", "set", "--group", group, "--requests", "4")
    firn.text("grant", "read", bucket, "--group", group)  # Another change of the group keeps the limit.
    assert seconds_of(*[reader(member, bucket) for member in members] * 4) >= 1


def test_a_bucket_counts_s3_and_the_catalog_but_no_denied_request(server, firn, bucket):
    user, outsider = make_user(server, EVERYTHING), make_user(server)
    Rest(server, bucket).create_namespace("db")
    Rest(server, bucket).create_table("t")
    catalogs = [Rest(server, bucket, caller) for caller in (user, user, outsider)]
    firn.text("limit", "set", bucket, "--requests", "2")
    before = delayed(server)
    for _ in range(10):
        assert error_code(reader(outsider, bucket)) == "AccessDenied"
        assert catalogs[2].send("GET", table_path("t")).status_code == 403
        assert server.wire().get(f"/{bucket}/k", sign=False).status == 403
    assert delayed(server) == before
    assert seconds_of(reader(user, bucket), lambda: server.wire().get(f"/{bucket}/k"),
                      lambda: catalogs[0].ok("GET", table_path("t")), lambda: catalogs[1].ok("GET", "namespaces")) >= 1


def test_a_copy_counts_at_its_source_too_unless_it_is_denied(server, firn, bucket):
    other = server.add_bucket(unique("other"))
    outsider = make_user(server, allow("s3:*", [f"arn:aws:s3:::{other}/*"]))
    copy = {"Bucket": other, "Key": "k", "CopySource": f"{bucket}/k"}
    firn.text("limit", "set", bucket, "--requests", "2")
    before = delayed(server)
    assert {error_code(outsider.s3.copy_object, **copy) for _ in range(10)} == {"AccessDenied"}
    assert delayed(server) == before
    s3 = server.client()
    assert seconds_of(*[lambda: s3.copy_object(**copy)] * 4) >= 1


def test_bytes_are_limited_in_both_directions_and_arrive_whole(server, firn, bucket, rng):
    user, body = make_user(server, EVERYTHING), rng.randbytes(1024 * KIB)
    firn.text("limit", "set", "--user", user.name, "--bytes", "512KiB")
    firn.text("limit", "set", bucket, "--bytes", "3MB")
    start = time.monotonic()
    user.s3.put_object(Bucket=bucket, Key="k", Body=body)
    assert time.monotonic() - start >= 1
    assert reader(user, bucket)() == body
    assert time.monotonic() - start >= 3


def test_excess_gets_slow_down_and_changes_nothing(server, firn, bucket):
    user = make_user(server, EVERYTHING)
    firn.text("limit", "set", "--user", user.name, "--requests", "1")
    keys = [f"new/{number:02}" for number in range(40)]
    responses = at_once(*[lambda key=key: user.wire().put(f"/{bucket}/{key}", body=b"x") for key in keys])
    assert {(response.status, response.code) for response in responses} == {(200, None), (503, "SlowDown")}
    assert {response.headers.get("retry-after") for response in responses if response.status == 503} == {"1"}
    stored = [each["Key"] for each in server.client().list_objects_v2(Bucket=bucket, Prefix="new/")["Contents"]]
    assert stored == [key for key, response in zip(keys, responses, strict=True) if response.status == 200]


def test_a_team_cannot_lift_its_limit(server, firn, bucket):
    user = make_user(server)
    firn.text("grant", "admin", bucket, "--user", user.name)
    firn.text("grant", "admin", f"s3://{bucket}/", "--user", user.name)
    for target in ([bucket], ["--user", user.name]):
        firn.text("limit", "set", *target, "--requests", "100")
        assert "firn:ClearLimit" in firn_as(user).refused("limit", "clear", *target)
        assert "firn:SetLimit" in firn_as(user).refused("limit", "set", *target, "--requests", "1000")
    owner = make_user(server, allow("s3:*", [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]))
    owner.s3.delete_object(Bucket=bucket, Key="k")
    assert error_code(owner.s3.delete_bucket, Bucket=bucket) == "AccessDenied"
    firn.text("limit", "clear", bucket)
    owner.s3.delete_bucket(Bucket=bucket)


def test_limits_are_changed_one_rate_at_a_time_and_survive_a_restart(make_server):
    server = make_server().start()
    firn, user = Firn(server), make_user(server, name="etl")
    assert firn.text("limit", "list") == "No bucket, group or user has a limit.\n"
    for target in ([server.add_bucket("lake")], ["--user", user.name]):
        firn.text("limit", "set", *target, "--requests", "7")
        assert "7 requests and 1.0 MiB a second" in firn.text("limit", "set", *target, "--bytes", "1MiB")
    firn.text("limit", "set", "lake", "--requests", "0")
    assert "16 KiB" in firn.refused("limit", "set", "lake", "--bytes", "100")
    assert "nobody" in firn.refused("limit", "set", "--user", "nobody", "--requests", "1")
    for words in (["lake"], ["--requests", "1"], ["lake", "--user", "etl", "--requests", "1"],
                  ["lake", "--requests", "1.5"]):
        firn.refused("limit", "set", *words, code=2)
    server.restart()
    assert [(row["kind"], row["name"], row["requests_per_second"], row["bytes_per_second"])
            for row in firn.json("limit", "list")["limits"]] == [
        ("bucket", "lake", 0, 1 << 20), ("user", "etl", 7, 1 << 20)]


@contextlib.contextmanager
def repeating(*calls):
    stop = threading.Event()

    def repeat(call):
        while not stop.wait(0.02):
            call()

    with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
        futures = [pool.submit(repeat, call) for call in calls]
        try:
            yield
        finally:
            stop.set()
    for future in futures:
        future.result()


def names_in(top):
    return {(row["user"], row["access_key"], row["bucket"], row["operation"]) for row in top["rows"]}


def test_top_names_keys_buckets_and_operations_and_sees_a_running_download(server, firn, bucket, rng):
    user, slow = make_user(server, EVERYTHING), make_user(server, EVERYTHING)
    catalog = Rest(server, bucket, user)
    server.client().put_object(Bucket=bucket, Key="large", Body=rng.randbytes(4096 * KIB))
    firn.text("limit", "set", "--user", slow.name, "--bytes", "16KiB")
    with contextlib.closing(slow.s3.get_object(Bucket=bucket, Key="large")["Body"]), \
            repeating(reader(assume_role(user), bucket), lambda: catalog.ok("GET", "namespaces"),
                      lambda: user.wire().get(f"/absent-{uuid.uuid4().hex}/k")):
        assert names_in(firn.json("top")) >= {
            (user.name, user.access_key, bucket, "GetObject"),
            (user.name, user.access_key, bucket, "IcebergListNamespaces"),
            (user.name, user.access_key, "", "GetObject"), (slow.name, slow.access_key, bucket, "GetObject")}
        head, *lines = firn.text("top", "--by", "user").splitlines()
    assert head.split()[:2] == ["USER", "REQUESTS/S"] and lines[-1].startswith("total")
    assert sum(line.startswith(user.name) for line in lines) == 1
    assert "firn:GetLoad" in firn_as(user).refused("top")


def test_a_stop_does_not_wait_for_the_queue(make_server):
    server = make_server(flags=["--metrics-public"]).start()
    Firn(server).text("limit", "set", server.add_bucket("lake"), "--requests", "1")
    with concurrent.futures.ThreadPoolExecutor(30) as pool:
        futures = [pool.submit(server.wire().get, "/lake") for _ in range(30)]
        while delayed(server) + sum(future.done() for future in futures) < 30:
            time.sleep(0.05)
        assert server.stop() == 0
    assert sum(future.result().status == 200 for future in futures if not future.exception()) < 9


def test_the_nodes_of_a_cluster_share_a_limit_and_report_together(make_cluster):
    cluster = make_cluster().start()
    first, last = cluster.nodes[0], cluster.nodes[-1]
    firn, user = Firn(first), make_user(first, EVERYTHING)
    first.client().put_object(Bucket=first.add_bucket("lake"), Key="k", Body=b"v")
    firn.text("limit", "set", "--user", user.name, "--requests", "20")
    ends = []
    readers = [reader(user.at(node), "lake") for node in cluster.nodes]
    calls = [lambda read=read: (read(), ends.append(time.monotonic())) for read in readers]
    with repeating(*calls * 2):
        time.sleep(4)
        start = time.monotonic()
        rows = [row for row in firn.json("top", "--by", "user")["rows"] if row["user"] == user.name]
        time.sleep(4)
        end = time.monotonic()
    # The bursts of all nodes may fall into this time. Four separate limits would allow far more.
    assert sum(start <= each <= end for each in ends) <= 20 * (end - start) + 4 * 20
    assert len(rows) == 1 and rows[0]["delayed_per_second"] > 0

    traffic = json.loads(first.wire().get("/firn/admin/v1/traffic", query={"peers": "true"}).body)
    assert sorted(peer["node"] for peer in traffic["peers"]) == [node.number for node in cluster.nodes[1:]]
    assert any(sample["requests"] for peer in traffic["peers"] for sample in peer["samples"])
    last.kill()
    cluster.leader()
    assert firn.json("top")["silent_nodes"] == [last.number]
