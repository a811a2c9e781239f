"""Bucket tags and CORS, through boto3 and as a browser sends requests."""

import concurrent.futures
import uuid

import pytest
from botocore.exceptions import ClientError

APP = "https://app.example.com"
RULES = [
    {
        "ID": "uploads",
        "AllowedOrigins": ["https://*.example.com"],
        "AllowedMethods": ["PUT", "GET"],
        "AllowedHeaders": ["Content-Type", "x-amz-*"],
        "ExposeHeaders": ["ETag"],
        "MaxAgeSeconds": 600,
    },
    {"AllowedOrigins": ["*"], "AllowedMethods": ["GET"]},
]


def tags(**pairs):
    return [{"Key": key, "Value": value} for key, value in pairs.items()]


def error_code(call, **arguments):
    with pytest.raises(ClientError) as raised:
        call(**arguments)
    return raised.value.response["Error"]["Code"]


def preflight(wire, path, method="PUT", origin=APP, headers=None, **more):
    asked = {"origin": origin, "access-control-request-method": method}
    if headers:
        asked["access-control-request-headers"] = headers
    return wire.request("OPTIONS", path, headers=asked, sign=False, **more)


def cors_of(response):
    prefix = "access-control-"
    return {n.lower().removeprefix(prefix): v for n, v in response.headers.items() if n.lower().startswith(prefix)}


@pytest.fixture
def control(server):
    """An S3 Control client, without the account id in front of the host name."""
    client = server.client(service="s3control", inject_host_prefix=False)

    def use_plain_host(request, **_):
        request.url = request.url.replace("//123456789012.", "//")

    client.meta.events.register("before-sign", use_plain_host)
    return client


def test_tags_are_replaced_and_deleted(s3, bucket):
    assert error_code(s3.get_bucket_tagging, Bucket=bucket) == "NoSuchTagSet"
    s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": tags(old="1")})
    put = s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": tags(b="", a="é 1")})
    assert put["ResponseMetadata"]["HTTPStatusCode"] == 204
    assert s3.get_bucket_tagging(Bucket=bucket)["TagSet"] == tags(a="é 1", b="")
    s3.delete_bucket_tagging(Bucket=bucket)
    assert error_code(s3.get_bucket_tagging, Bucket=bucket) == "NoSuchTagSet"


def test_settings_are_dropped_with_their_bucket(s3, bucket):
    s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": tags(a="1")})
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": RULES})
    s3.delete_bucket(Bucket=bucket)
    s3.create_bucket(Bucket=bucket)
    assert error_code(s3.get_bucket_tagging, Bucket=bucket) == "NoSuchTagSet"
    assert error_code(s3.get_bucket_cors, Bucket=bucket) == "NoSuchCORSConfiguration"


def test_the_calls_of_terraform_share_the_bucket_tags(s3, control):
    name = f"t-{uuid.uuid4().hex[:20]}"
    target = {"AccountId": "123456789012", "ResourceArn": f"arn:aws:s3:::{name}"}
    assert error_code(control.list_tags_for_resource, **target) == "NoSuchBucket"
    s3.create_bucket(Bucket=name, CreateBucketConfiguration={"Tags": tags(a="1", b="2", c="3")})
    assert control.list_tags_for_resource(**target)["Tags"] == tags(a="1", b="2", c="3")
    control.tag_resource(**target, Tags=tags(b="new", d="4"))
    control.untag_resource(**target, TagKeys=["c", "a"])
    assert s3.get_bucket_tagging(Bucket=name)["TagSet"] == tags(b="new", d="4")
    assert error_code(control.tag_resource, **target, Tags=tags(**{"aws:x": "1"})) == "InvalidTag"
    control.untag_resource(**target, TagKeys=["b", "d"])
    assert control.list_tags_for_resource(**target)["Tags"] == []


def test_concurrent_tag_updates_are_all_kept(s3, control, bucket):
    target = {"AccountId": "123456789012", "ResourceArn": f"arn:aws:s3:::{bucket}"}
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda key: control.tag_resource(**target, Tags=tags(**{key: "1"})), "abcdefgh"))
    assert [tag["Key"] for tag in s3.get_bucket_tagging(Bucket=bucket)["TagSet"]] == list("abcdefgh")


def test_a_bucket_may_have_the_name_of_the_s3_control_path(s3):
    s3.create_bucket(Bucket="v20180820")
    s3.put_object(Bucket="v20180820", Key="tags/arn:aws:s3:::b", Body=b"object")
    assert s3.get_object(Bucket="v20180820", Key="tags/arn:aws:s3:::b")["Body"].read() == b"object"


def test_a_browser_uploads_to_a_presigned_url(s3, wire, bucket):
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": RULES})
    assert s3.get_bucket_cors(Bucket=bucket)["CORSRules"] == RULES
    url = s3.generate_presigned_url("put_object", {"Bucket": bucket, "Key": "k"})
    target = url[url.index(f"/{bucket}") :]
    allowed = {
        "allow-origin": APP,
        "allow-methods": "PUT, GET",
        "expose-headers": "ETag",
        "max-age": "600",
        "allow-credentials": "true",
    }
    asked = preflight(wire, None, raw_path=target, headers="content-type,X-Amz-Meta-A")
    assert (asked.status, cors_of(asked)) == (200, allowed | {"allow-headers": "content-type, x-amz-meta-a"})
    stored = wire.send("PUT", target, {"host": wire.host, "origin": APP}, b"bytes")
    assert (stored.status, cors_of(stored)) == (200, allowed)
    assert "Origin" in asked.headers["vary"] and "Origin" in stored.headers["vary"]
    s3.delete_bucket_cors(Bucket=bucket)
    assert preflight(wire, f"/{bucket}/k").code == "AccessForbidden"


def test_errors_have_cors_headers_and_rules_grant_no_access(s3, wire, bucket):
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": RULES})
    s3.put_object(Bucket=bucket, Key="k", Body=b"private")
    origin = {"origin": "https://other.test"}
    responses = [
        wire.get(f"/{bucket}/missing", headers=origin),
        wire.get(f"/{bucket}/k", headers=origin, sign=False),
        wire.get(f"/{bucket}/k", headers=origin | {"authorization": "nonsense"}, sign=False),
    ]
    assert [response.status for response in responses] == [404, 403, 400]
    assert [cors_of(response) for response in responses] == [{"allow-origin": "*", "allow-methods": "GET"}] * 3
    unmatched = wire.put(f"/{bucket}/k", headers=origin)
    assert (unmatched.status, cors_of(unmatched)) == (200, {})
    assert "Origin" in unmatched.headers["vary"]


def test_cors_headers_do_not_outlast_their_request(s3, wire, bucket):
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": RULES})
    connection = wire.connect()
    seen = []
    for headers in ({"Origin": APP}, {}):
        connection.request("GET", f"/{bucket}/k", headers=headers)
        response = connection.getresponse()
        response.read()
        seen.append(response.getheader("Access-Control-Allow-Origin"))
    connection.close()
    assert seen == [APP, None]


def test_settings_survive_a_crash_and_apply_to_virtual_hosts(make_server):
    server = make_server(flags=["--domain", "firn.test"]).start()
    s3, wire = server.client(), server.wire()
    s3.create_bucket(Bucket="bkt", CreateBucketConfiguration={"Tags": tags(a="1")})
    s3.put_bucket_cors(Bucket="bkt", CORSConfiguration={"CORSRules": RULES})
    server.kill()
    server.start()
    assert server.client().get_bucket_tagging(Bucket="bkt")["TagSet"] == tags(a="1")
    assert preflight(wire, "/k", host="bkt.firn.test").status == 200
    assert preflight(wire, "/bkt/k", host="other.firn.test").status == 403
    assert cors_of(wire.get("/k", host="bkt.firn.test", headers={"origin": APP}))["allow-origin"] == APP


@pytest.mark.parametrize(
    "setting",
    "cors encryption lifecycle ownershipControls policy publicAccessBlock replication tagging website".split(),
)
def test_a_setting_of_a_new_bucket_is_absent_after_a_delete(wire, bucket, setting):
    for _ in range(2):
        assert wire.request("DELETE", f"/{bucket}", query={setting: None}).status == 204
        assert wire.get(f"/{bucket}", query={setting: None}).status == 404


def test_deleting_the_default_ownership_controls_leaves_acls_off(s3, bucket):
    s3.delete_bucket_ownership_controls(Bucket=bucket)
    assert error_code(s3.get_bucket_ownership_controls, Bucket=bucket) == "OwnershipControlsNotFoundError"
    assert error_code(s3.put_bucket_acl, Bucket=bucket, ACL="public-read") == "AccessControlListNotSupported"
    controls = {"Rules": [{"ObjectOwnership": "ObjectWriter"}]}
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls=controls)
    assert s3.get_bucket_ownership_controls(Bucket=bucket)["OwnershipControls"] == controls


def test_a_canned_acl_lists_the_owner_first_and_with_a_display_name(s3, bucket):
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": "ObjectWriter"}]})
    s3.put_bucket_acl(Bucket=bucket, ACL="public-read-write")
    s3.put_object(Bucket=bucket, Key="k", ACL="public-read-write")
    everyone = {"Type": "Group", "URI": "http://acs.amazonaws.com/groups/global/AllUsers"}
    for acl in (s3.get_bucket_acl(Bucket=bucket), s3.get_object_acl(Bucket=bucket, Key="k")):
        owner = {"Type": "CanonicalUser", "ID": acl["Owner"]["ID"], "DisplayName": "root"}
        grants = [(grant["Grantee"], grant["Permission"]) for grant in acl["Grants"]]
        assert grants == [(owner, "FULL_CONTROL"), (everyone, "READ"), (everyone, "WRITE")]


def test_every_node_sees_a_change_at_once(make_cluster):
    nodes = make_cluster(nodes=3).start().nodes
    nodes[0].client().create_bucket(Bucket="bkt", CreateBucketConfiguration={"Tags": tags(a="1")})
    for writer in nodes:
        s3 = writer.client()
        assert s3.get_bucket_tagging(Bucket="bkt")["TagSet"] == tags(a="1")
        s3.put_bucket_cors(Bucket="bkt", CORSConfiguration={"CORSRules": RULES})
        assert [preflight(node.wire(), "/bkt/k").status for node in nodes] == [200] * 3
        s3.delete_bucket_cors(Bucket="bkt")
        assert [preflight(node.wire(), "/bkt/k").status for node in nodes] == [403] * 3
