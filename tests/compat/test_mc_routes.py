"""MinIO's admin routes for the server, tiers, replication targets and sites, by the requests that mc sends."""

import json

import pytest

from harness import sites, tiers
from harness.bucket_replication import Link, current_objects, put_rules, rule, versioned_bucket
from harness.certificates import Authority
from harness.firn import Firn
from harness.identities import allow, deny, make_account, make_user, root, unique
from harness.minio_admin import MinioAdmin, signed_request
from harness.server import FirnServer, free_port
from harness.sites import eventually

make_site = sites.make_site
INVALID = (400, "XMinioAdminInvalidArgument")
ALL_STATUS = dict.fromkeys(("buckets", "users", "groups", "policies", "metrics", "ilm-expiry-rules"), "true")


@pytest.fixture(scope="module")
def stores(tmp_path_factory):
    """A server, and the other store of its tiers and targets."""
    own = FirnServer(tmp_path_factory.mktemp("own"), flags=["--lifecycle-day", "1s"])
    other = tiers.remote_store("firn", tmp_path_factory.mktemp("other"))
    try:
        yield own.start(), other.start()
    finally:
        own.kill()
        other.kill()


@pytest.fixture
def admin(stores):
    return MinioAdmin(stores[0])


@pytest.fixture
def remote(stores):
    return stores[1]


def drive_states(info):
    return [[drive["state"] for drive in server["drives"]] for server in info["servers"]]


def test_info_and_usage_count_all_versions_and_a_missing_drive(make_server):
    server = make_server().start()
    admin, s3 = MinioAdmin(server), server.client()
    lake = versioned_bucket(s3)
    s3.create_bucket(Bucket="empty")
    for key, size in (("a", 100), ("a", 20), ("b", 3)):
        s3.put_object(Bucket=lake, Key=key, Body=bytes(size))
    s3.delete_object(Bucket=lake, Key="b")
    assert admin.call("GET", "datausageinfo")["bucketsUsageInfo"] == {
        lake: {"size": 123, "objectsCount": 1, "versionsCount": 4, "deleteMarkersCount": 1},
        "empty": {"size": 0, "objectsCount": 0, "versionsCount": 0, "deleteMarkersCount": 0}}
    info = admin.call("GET", "info")
    assert [info[name]["count"] for name in ("buckets", "objects", "versions", "deletemarkers")] == [2, 1, 4, 1]
    assert (info["mode"], info["usage"], info["deploymentID"]) == ("online", {"size": 123}, server.status()["cluster"])
    assert info["backend"] == {"backendType": "Erasure", "onlineDisks": 6, "offlineDisks": 0, "standardSCParity": 2,
                               "totalSets": [1], "totalDrivesPerSet": [6]}
    assert info["servers"][0]["endpoint"] == f"{server.host}:{server.port}"
    total = sum(drive["totalspace"] for drive in info["servers"][0]["drives"])
    assert 0 < total < 2 * server.status()["drives"][0]["capacity_bytes"], "the drives share one file system"

    server.stop()
    server.drives[2].rename(server.drives[2].with_name("gone"))
    info = MinioAdmin(server.start()).call("GET", "info")
    assert drive_states(info) == [["ok", "ok", "offline", "ok", "ok", "ok"]]
    assert (info["backend"]["onlineDisks"], info["backend"]["offlineDisks"]) == (5, 1)


def test_info_of_a_cluster_shows_lost_nodes_also_without_a_leader(make_cluster):
    cluster = make_cluster().start()
    first, admin = cluster.nodes[0], MinioAdmin(cluster.nodes[0])
    info = eventually(lambda: drive_states(seen := admin.call("GET", "info")) == [["ok", "ok"]] * 4 and seen)
    assert [server["endpoint"] for server in info["servers"]] == [f"{node.host}:{node.port}" for node in cluster.nodes]
    assert {server["version"] for server in info["servers"]} == {f"Firn {first.status()['nodes'][0]['version']}"}
    assert "totalSets" not in info["backend"], "eight drives do not divide into sets of six"
    eventually(lambda: all(server["uptime"] > 0 for server in admin.call("GET", "info")["servers"]))

    def seen_with(*states):
        info = admin.call("GET", "info")
        return tuple(server["state"] for server in info["servers"]) == states and info

    cluster.nodes[3].kill()
    info = eventually(lambda: seen_with("online", "online", "online", "offline"))
    assert drive_states(info)[3] == ["offline", "offline"] and info["backend"]["offlineDisks"] == 2
    assert "uptime" not in info["servers"][3] and list(info["servers"][0]["network"].values()).count("offline") == 1
    cluster.nodes[1].kill()
    cluster.nodes[2].kill()
    info = eventually(lambda: seen_with("online", "offline", "offline", "offline"))
    assert (info["mode"], info["backend"]["onlineDisks"]) == ("offline", 2)
    assert list(info["objects"]) == list(info["usage"]) == ["error"]


def tier_body(remote, name, **fields):
    bucket = unique("cold").lower()
    remote.client().create_bucket(Bucket=bucket)
    store = {"Endpoint": remote.endpoint, "AccessKey": remote.access_key, "SecretKey": remote.secret_key,
             "Bucket": bucket}
    return {"Version": "v1", "Type": "s3", "Name": name, "S3": store | fields}


def test_a_tier_is_added_filled_and_removed(admin, remote):
    server, body = admin.caller.server, tier_body(remote, "COLD", Prefix="lake/")
    admin.call("PUT", "tier", body)
    admin.call("GET", "tier/COLD")
    (listed,) = admin.call("GET", "tier")
    assert (listed["Name"], listed["S3"]["Bucket"], listed["S3"]["Prefix"]) == ("COLD", body["S3"]["Bucket"], "lake/")
    assert remote.secret_key not in json.dumps(listed) and remote.access_key not in json.dumps(listed)

    s3, bucket = server.client(), unique("hot").lower()
    s3.create_bucket(Bucket=bucket)
    s3.put_object(Bucket=bucket, Key="old", Body=bytes(200_000))
    s3.put_bucket_lifecycle_configuration(Bucket=bucket,
                                          LifecycleConfiguration={"Rules": [tiers.transition_rule("COLD")]})
    tiers.await_tiered(server, bucket, 1)
    assert admin.call("GET", "tier-stats")[1] == {"Name": "COLD", "Type": "s3",
                                                  "Stats": {"totalSize": 200_000, "numVersions": 1}}
    assert admin.error("DELETE", "tier/COLD")[0] == 400
    admin.call("PUT", "tier", tier_body(remote, "SPARE"))
    assert admin.error("DELETE", "tier/SPARE", force="true")[0] == 501
    admin.call("DELETE", "tier/SPARE", force="false")
    assert [tier["Name"] for tier in admin.call("GET", "tier")] == ["COLD"]


def test_new_credentials_keep_a_tiers_other_settings(make_server, remote):
    server = make_server().start()
    admin, tier = MinioAdmin(server), tiers.Tier(remote, bucket=unique("cold").lower())
    tier.add(server, "--timeout", "7", "--prefix", "p/", "--storage-class", "STANDARD")
    before, user = Firn(server).json("tier", "list"), make_user(remote, allow("s3:*"))
    assert admin.error("POST", "tier/COLD", {"access": user.access_key, "secret": "a-wrong-secret"})[0] == 400
    admin.call("POST", "tier/COLD", {"access": user.access_key, "secret": user.secret_key, "azSP": {"TenantID": ""}})
    assert Firn(server).json("tier", "list") == before
    root(remote).iam.delete_access_key(UserName=user.name, AccessKeyId=user.access_key)
    assert admin.error("GET", "tier/COLD")[0] == 400


def test_new_credentials_do_not_drop_a_tiers_certificates(make_server, tmp_path):
    authority = Authority(tmp_path / "authority")
    certificate, key = authority.issue("tier")
    remote = make_server("remote", scheme="https", ca_file=authority.file,
                         flags=["--tls-cert", str(certificate), "--tls-key", str(key)]).start()
    server = make_server().start()
    tiers.Tier(remote).add(server, "--tier-ca-file", authority.file)
    status, message = MinioAdmin(server).message("POST", "tier/COLD", {"access": remote.access_key,
                                                                       "secret": remote.secret_key})
    assert status == 400 and "firn tier add --replace" in message
    assert Firn(server).json("tier", "list")["tiers"][0]["custom_ca"]


def test_tiers_that_firn_cannot_serve_are_rejected(admin, remote):
    good = tier_body(remote, "OTHER")
    for status, body in ((501, good | {"Type": "azure"}), (501, good | {"S3": good["S3"] | {"AWSRole": True}}),
                         (400, good | {"Type": "minio"}), (400, good | {"Name": ""}), (400, good | {"Name": "A/check"}),
                         (400, good | {"S3": good["S3"] | {"Bucket": 1}}),
                         (400, good | {"S3": good["S3"] | {"Endpoint": f"http://127.0.0.1:{free_port()}"}})):
        seen, message = admin.message("PUT", "tier", body)
        assert seen == status and remote.secret_key not in message, body
    assert admin.error("GET", "tier/OTHER")[0] == 400 and admin.error("GET", "tier/OTHER/recovery")[0] == 501
    assert admin.error("POST", "tier/OTHER", {"access": "a", "secret": "b"}) == INVALID
    assert admin.error("POST", "tier/OTHER", {"awsrole": True})[0] == 501


def target_body(remote, bucket, **fields):
    return {"endpoint": f"{remote.host}:{remote.port}", "targetbucket": bucket, "type": "replication", "path": "auto",
            "credentials": {"accessKey": remote.access_key, "secretKey": remote.secret_key},
            "healthCheckDuration": 60_000_000_000, **fields}


def extension(caller, method, bucket, **query):
    """One of MinIO's S3 subresources."""
    response = signed_request(caller, method, f"/{bucket}", {name.replace("_", "-"): query[name] for name in query})
    return json.loads(response.body) if response.status == 200 else response.status


def test_a_target_replicates_resyncs_and_is_removed(admin, remote):
    s3, other = admin.caller.s3, remote.client()
    source, copy = versioned_bucket(s3), versioned_bucket(other)
    s3.put_object(Bucket=source, Key="before", Body=b"1")
    arn = admin.call("PUT", "set-remote-target", target_body(remote, copy, bandwidthlimit=1 << 20), bucket=source)
    assert admin.call("PUT", "set-remote-target", target_body(remote, copy), bucket=source) == arn
    put_rules(s3, source, rule(arn))
    s3.put_object(Bucket=source, Key="after", Body=b"2")
    eventually(lambda: list(current_objects(other, copy)) == ["after"])
    (listed,) = admin.call("GET", "list-remote-targets", bucket=source)
    assert (listed["arn"], listed["bandwidthlimit"], listed["isOnline"]) == (arn, 1 << 20, True)
    assert listed["credentials"] == {} and admin.call("GET", "list-remote-targets", bucket=versioned_bucket(s3)) == []

    assert extension(admin.caller, "GET", source, replication_reset_status="") == {"target": []}
    assert extension(admin.caller, "PUT", source, replication_reset="", arn=arn, older_than="1h") == 501
    assert extension(admin.caller, "PUT", source, replication_reset="", arn=arn + "x") == 400
    assert extension(admin.caller, "PUT", source, replication_reset="", arn=arn) == {"target": [{"arn": arn}]}
    done = {"arn": arn, "resyncStatus": "Completed", "replicationCount": 2, "failedReplicationCount": 0}
    eventually(lambda: extension(admin.caller, "GET", source, replication_reset_status="") == {"target": [done]})
    assert current_objects(other, copy) == current_objects(s3, source)

    admin.call("PUT", "set-remote-target", target_body(remote, copy, arn=arn), bucket=source, update="true",
               bandwidth="true")
    assert admin.call("GET", "list-remote-targets", bucket=source)[0]["bandwidthlimit"] == 0
    put_rules(s3, source, rule(arn, Status="Disabled"))
    assert admin.error("DELETE", "remove-remote-target", bucket=source, arn=arn) == INVALID
    agents = ("MinIO (linux; amd64) minio-go/v7.0.90 mc/DEVELOPMENT", "aws-cli/2")
    assert [admin.caller.wire().request("DELETE", f"/{source}", {"replication": ""}, {"user-agent": agent}).status
            for agent in agents] == [200, 204]
    admin.call("DELETE", "remove-remote-target", bucket=source, arn=arn)
    assert copy not in Firn(admin.caller.server).text("replication-target", "list")


def test_a_target_that_rejects_the_credentials_is_offline_with_a_backlog(admin, remote):
    s3, user = admin.caller.s3, make_user(remote, allow("s3:*"))
    source, copy = versioned_bucket(s3), versioned_bucket(remote.client())
    body = target_body(remote, copy, credentials={"accessKey": user.access_key, "secretKey": user.secret_key})
    put_rules(s3, source, rule(arn := admin.call("PUT", "set-remote-target", body, bucket=source)))
    root(remote).iam.delete_access_key(UserName=user.name, AccessKeyId=user.access_key)
    s3.put_object(Bucket=source, Key="waits", Body=b"1")
    eventually(lambda: not admin.call("GET", "list-remote-targets", bucket=source)[0]["isOnline"])
    current = extension(admin.caller, "GET", source, replication_metrics="2")["currStats"]
    assert current["queued"]["curr"]["count"] == current["Stats"][arn]["pendingReplicationCount"] >= 1
    assert extension(admin.caller, "PUT", source, replication_reset="", arn=arn) == {"target": [{"arn": arn}]}
    assert extension(admin.caller, "GET", source, replication_reset_status="")["target"][0]["resyncStatus"] == "Ongoing"
    s3.delete_bucket_replication(Bucket=source)


def test_a_version_that_cannot_be_replicated_is_counted_and_named(admin, remote):
    link = Link(admin.caller.server, remote).configure()
    denial = deny("s3:PutObject", f"arn:aws:s3:::{link.destination}/bad*")
    user = make_user(remote, [allow("s3:*"), denial])
    link.firn.environment |= {"FIRN_REMOTE_ACCESS_KEY": user.access_key, "FIRN_REMOTE_SECRET_KEY": user.secret_key}
    link.firn.json(*link.add_words, "--replace")
    versions = {key: link.put(key) for key in ("bad-1", "good", "bad-2")}
    link.wait_for(lambda row: len(row["failures"]) == 2)
    lines = admin.send("GET", "replication/mrf", bucket=link.bucket, node="all").body.splitlines()
    assert sorted((row["object"], row["versionId"]) for row in map(json.loads, lines)) == [
        (key, versions[key]) for key in ("bad-1", "bad-2")]
    # The count is stored with the cursor, after the list.
    eventually(lambda: extension(admin.caller, "GET", link.bucket, replication_metrics="2")["currStats"]["failed"]
               == {"totals": {"count": 2}})
    link.s3.delete_bucket_replication(Bucket=link.bucket)


def test_a_target_of_the_installation_is_listed_but_never_changed(admin, remote):
    link = Link(admin.caller.server, remote).configure()
    assert [each["arn"] for each in admin.call("GET", "list-remote-targets", bucket=link.bucket)] == [link.arn]
    update = target_body(remote, link.destination, arn=link.arn)
    assert admin.error("PUT", "set-remote-target", update, bucket=link.bucket, update="true") == INVALID
    link.s3.delete_bucket_replication(Bucket=link.bucket)
    admin.call("DELETE", "remove-remote-target", bucket=link.bucket, arn=link.arn)
    assert link.name in link.firn.text("replication-target", "list")


def test_target_options_that_firn_would_not_honour_are_rejected(admin, remote):
    source, copy = versioned_bucket(admin.caller.s3), versioned_bucket(remote.client())
    for option in ({"replicationSync": True}, {"path": "off"}, {"healthCheckDuration": 5_000_000_000}, {"edge": True},
                   {"type": "ilm"}, {"api": "s3v2"}, {"storageclass": "STANDARD_IA"}):
        status, message = admin.message("PUT", "set-remote-target", target_body(remote, copy, **option), bucket=source)
        assert status == 501 and "firn replication-target" in message, option
    assert admin.error("PUT", "set-remote-target", target_body(remote, copy, credentials=[]), bucket=source) == INVALID
    assert admin.error("PUT", "set-remote-target", target_body(remote, copy), bucket="missing") == (404, "NoSuchBucket")
    assert admin.call("GET", "list-remote-targets", bucket=source) == []


def site_list(*members):
    return [{"name": site.name, "endpoints": site.url, "accessKey": site.server.access_key,
             "secretKey": site.server.secret_key} for site in members]


def test_sites_are_added_with_one_writer_and_never_in_sync_while_down(make_site):
    east, west = make_site("east"), make_site("west")
    admin = MinioAdmin(east.server)
    assert admin.call("GET", "site-replication/info") == {"enabled": False}
    for wrong in ({}, site_list(east), site_list(east, east), [1, 2]):
        assert admin.error("PUT", "site-replication/add", wrong) == INVALID
    east.s3.create_bucket(Bucket="lake")
    expiry = {"ID": "old", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 9}}
    east.s3.put_bucket_lifecycle_configuration(Bucket="lake", LifecycleConfiguration={"Rules": [expiry]})
    user = admin.add_user()
    assert "one writer" in admin.call("PUT", "site-replication/add", site_list(east, west))["status"]
    east.firn.json("site", "set", "west", "--bandwidth", "10MiB")
    assert "already" in admin.call("PUT", "site-replication/add", site_list(east, west))["status"]
    assert east.status()["sites"][1]["bytes_per_second"] == 10 << 20
    info = admin.call("GET", "site-replication/info")
    assert [(site["name"], site["endpoint"]) for site in info["sites"]] == [("east", east.url), ("west", west.url)]

    def differences():
        status = admin.call("GET", "site-replication/status", **ALL_STATUS)
        assert (status["MaxBuckets"], status["MaxUsers"], status["MaxILMExpiryRules"]) == (1, 1, 1)
        return [name for kind in ("Bucket", "User", "ILMExpiry") for name in status[f"{kind}Stats"]]

    east.settle()
    eventually(lambda: differences() == [])
    west.server.kill()
    assert differences() == ["lake", user.name, "lake/old"]
    status = admin.call("GET", "site-replication/status", **ALL_STATUS)
    assert not status["Metrics"]["replMetrics"]["west"]["isOnline"]
    assert [site["ReplicationCfgMismatch"] for site in status["BucketStats"]["lake"].values()] == [False, True]
    assert admin.error("PUT", "site-replication/add", site_list(east, west)) == INVALID
    assert admin.error("GET", "site-replication/status", entity="bucket", entityvalue="lake")[0] == 501


RIGHTS = {
    "ServerInfo": [("GET", "info")],
    "DataUsageInfo": [("GET", "datausageinfo")],
    "ListTier": [("GET", "tier"), ("GET", "tier/NONE"), ("GET", "tier-stats")],
    "SetTier": [("PUT", "tier"), ("POST", "tier/NONE"), ("DELETE", "tier/NONE")],
    "GetBucketTarget": [("GET", "list-remote-targets")],
    "SetBucketTarget": [("PUT", "set-remote-target"), ("DELETE", "remove-remote-target")],
    "ReplicationDiff": [("GET", "replication/mrf")],
    "SiteReplicationInfo": [("GET", "site-replication/info"), ("GET", "site-replication/status")],
    "SiteReplicationAdd": [("PUT", "site-replication/add")],
}


def allowed_routes(caller):
    routes = (route for routes in RIGHTS.values() for route in routes)
    return [route for route in routes if MinioAdmin(caller).send(*route).status != 403]


@pytest.mark.parametrize("right", RIGHTS)
def test_a_right_opens_only_its_own_routes(admin, right):
    user = admin.add_user("readwrite", admin.add_policy(allow(f"admin:{right}")))
    assert allowed_routes(user) == RIGHTS[right]


def test_a_change_needs_the_action_of_its_own_route(make_site, remote):
    east, west = make_site("east"), make_site("west")
    user = make_user(east.server, [allow("admin:*"), deny("firn:RemoveTier")])
    assert MinioAdmin(user).send("PUT", "site-replication/add", site_list(east, west)).status == 403
    assert MinioAdmin(east.server).call("GET", "site-replication/info") == {"enabled": False}
    MinioAdmin(user).call("PUT", "tier", tier_body(remote, "COLD"))
    assert MinioAdmin(user).send("DELETE", "tier/COLD").status == 403


def test_the_root_of_another_account_has_no_route(admin):
    assert allowed_routes(make_account(admin.caller.server)) == []


def test_a_resync_needs_its_own_right(admin, remote):
    link = Link(admin.caller.server, remote).configure()
    reader = make_user(link.source, allow("s3:GetReplicationConfiguration"))
    assert "currStats" in extension(reader, "GET", link.bucket, replication_metrics="2")
    assert extension(reader, "PUT", link.bucket, replication_reset="", arn=link.arn) == 403
    assert extension(reader, "GET", link.bucket, replication_reset_status="") == 403


@pytest.mark.parametrize(("path", "command"), [
    ("admin/v3/heal/", "firn scrub"), ("admin/v3/healthinfo", "firn support-bundle"), ("kms/v1/key/list", "firn kms"),
    ("admin/v4/site-replication/remove", "firn site remove"), ("admin/v3/help-config-kv", "firnd --help"),
    *((f"admin/v3/{path}", "firn support-bundle") for path in ("speedtest", "inspect-data", "profile", "top/locks")),
    ("admin/v3/start-job", "firn import"), ("admin/v3/unknown", "firn --help")])
def test_a_route_that_is_not_served_names_the_command(admin, path, command):
    response = signed_request(admin.caller, "GET", f"/minio/{path}")
    assert response.status == 501 and command in json.loads(response.body)["Message"]
