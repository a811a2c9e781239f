"""Variables and habits of Compose files that were written for MinIO."""

import json

import pytest
import requests

from harness import events
from harness.encryption import MASTER_KEYS
from harness.events import CREATED, add_target, await_delivery, configure, eventually, rule
from harness.health import cleared, raised
from harness.identities import allow, document, error_code, iam, trust
from harness.minio_admin import unseal
from harness.server import ACCESS_KEY, SECRET_KEY, DidNotStart

make_webhook = events.make_webhook
ARN = "arn:minio:sqs::hook:webhook"


def on_one_directory(server):
    server.command = lambda: [str(server.binary), "server", "--address", f"127.0.0.1:{server.port}",
                              str(server.root / "data")]
    return server


def test_empty_folders_of_a_new_directory_become_buckets(make_server):
    server = on_one_directory(make_server())
    for name in ("warehouse", "my-logs", "a..b", "used/folder"):
        (server.root / "data" / name).mkdir(parents=True)
    with pytest.raises(DidNotStart, match="not empty"):
        server.start()
    (server.root / "data/used/folder").rmdir()
    server.start().client().delete_bucket(Bucket="used")
    server.stop()
    assert [each["Name"] for each in server.start().client().list_buckets()["Buckets"]] == ["my-logs", "warehouse"]


def test_a_well_known_credential_serves_only_private_addresses_on_one_directory(make_server):
    server = on_one_directory(make_server(credentials=("minioadmin", "minioadmin"))).start()
    raised(server, "root_credential_well_known")
    assert "warning the root credential is well known" in server.log_path.read_text()
    for forwarded, status in (("10.1.2.3, fd00::1", 200), ("192.0.2.1", 403), ("192.0.2.1, 172.17.0.1", 403),
                              ("unknown", 403)):
        for path in ("/", "/firn/admin/v1/status"):
            assert server.wire().get(path, headers={"x-forwarded-for": forwarded}).status == status
    assert server.wire().get("/", headers={"x-real-ip": "192.0.2.1"}).status == 403
    for forwarded, status in (('for=10.1.2.3;by=192.0.2.1, for="[fd00::1]:80"', 200), ("proto=https", 200),
                              ("proto=http;For=192.0.2.1, for=10.1.2.3", 403), ('for="[2001:db8::1]"', 403),
                              ("for=_hidden", 403), ('host=", for=192.0.2.1', 403), ("for=", 403)):
        assert server.wire().get("/", headers={"forwarded": forwarded}).status == status, forwarded
    server.stop()
    server.access_key, server.secret_key = ACCESS_KEY, SECRET_KEY
    cleared(server.start(), "root_credential_well_known")
    assert server.wire().get("/", headers={"x-forwarded-for": "192.0.2.1"}).status == 200


def test_server_wide_origins_apply_to_buckets_without_rules(make_server):
    server = make_server(environment={"MINIO_API_CORS_ALLOW_ORIGIN": "https://*.example.com,http://app"}).start()
    s3 = server.client()
    for bucket in ("plain", "own"):
        s3.create_bucket(Bucket=bucket)
    s3.put_bucket_cors(Bucket="own", CORSConfiguration={"CORSRules": [
        {"AllowedOrigins": ["http://other"], "AllowedMethods": ["PUT"]}]})

    def allowed(path, origin):
        headers = {"origin": origin, "access-control-request-method": "PUT"}
        return server.wire().request("OPTIONS", path, headers=headers, sign=False).status == 200

    assert allowed("/plain/k", "https://a.example.com") and allowed("/", "http://app")
    assert not allowed("/plain/k", "http://other") and not allowed("/own/k", "http://app")
    for path in ("/", "/plain"):
        headers = server.wire().get(path, headers={"origin": "http://app"}).headers
        assert headers["access-control-allow-origin"] == "http://app"
        assert "ETag" in headers["access-control-expose-headers"]


def test_automatic_encryption_uses_the_default_key(make_server):
    server = make_server(environment={"MINIO_KMS_AUTO_ENCRYPTION": "on"})
    with pytest.raises(DidNotStart, match="set a master key"):
        server.start()
    server.environment = {"MINIO_KMS_SECRET_KEY": f"main:{MASTER_KEYS['main']}"}
    s3, old = server.start().client(), {"Bucket": "lake", "Key": "old"}
    s3.create_bucket(Bucket="lake")
    s3.put_object(**old, Body=b"plain")
    assert error_code(s3.copy_object, **old, CopySource="lake/old") == "InvalidRequest"
    server.stop()
    server.environment["MINIO_KMS_AUTO_ENCRYPTION"] = "on"
    s3 = server.start().client()
    s3.copy_object(**old, CopySource="lake/old")
    for answer in (s3.put_object(Bucket="lake", Key="new", Body=b"x"), s3.get_object(**old)):
        assert (answer["ServerSideEncryption"], answer["SSEKMSKeyId"]) == ("aws:kms", "arn:aws:kms:main")
    s3.put_object(**old, Body=b"x", ServerSideEncryption="aws:kms", SSEKMSKeyId="arn:aws:kms:main")


def test_variables_define_targets_that_get_minio_s_messages(make_server, make_webhook):
    hook, audit = make_webhook(token="secret"), make_webhook()
    server = make_server(environment={
        "MINIO_NOTIFY_WEBHOOK_ENABLE_hook": "on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_hook": hook.url + "?key=hidden",
        "MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_hook": "Bearer secret", "MINIO_NOTIFY_WEBHOOK_QUEUE_DIR_hook": "/queue",
        "MINIO_NOTIFY_KAFKA_ENABLE": "on", "MINIO_NOTIFY_KAFKA_BROKERS": "127.0.0.1:1",
        "MINIO_NOTIFY_KAFKA_TOPIC": "t", "MINIO_UPDATE": "off",
        "MINIO_AUDIT_WEBHOOK_ENABLE_a": "on", "MINIO_AUDIT_WEBHOOK_ENDPOINT_a": audit.url}).start()
    listed = server.wire().get("/firn/admin/v1/event-targets").body
    assert [each["name"] for each in json.loads(listed)["targets"]] == ["_", "hook", "minio-audit"]
    assert b"hidden" not in listed and "is ignored" not in server.log_path.read_text()
    s3 = server.client()
    s3.create_bucket(Bucket="lake")
    configure(s3, "lake", rule(ARN, CREATED, prefix="in/*/raw/", suffix="*.csv"))
    for key in ("in/raw/a.csv", "in/x/raw/a.json", "in/x/raw/a b.csv"):
        s3.put_object(Bucket="lake", Key=key, Body=b"1", ContentType="text/csv", Metadata={"job-id": "7"})
    s3.delete_object_tagging(Bucket="lake", Key="in/x/raw/a b.csv")
    await_delivery(server, "hook")
    assert [(each["EventName"], each["Key"]) for each in hook.messages] == [
        (f"s3:ObjectCreated:{name}", "lake/in/x/raw/a b.csv") for name in ("Put", "DeleteTagging")]
    record = hook.records()[0]
    assert (record["eventName"], record["eventSource"]) == ("s3:ObjectCreated:Put", "minio:s3")
    described = record["s3"]["object"]
    assert (described["key"], described["contentType"]) == ("in%2Fx%2Fraw%2Fa+b.csv", "text/csv")
    assert described["userMetadata"] == {"content-type": "text/csv", "X-Amz-Meta-Job-Id": "7"}
    assert hook.paths == {"/events?key=hidden"}
    eventually(lambda: audit.messages)


@pytest.mark.parametrize(("selected", "name"), [("*", "Post"), ("Post", "Post"), ("Put", "Put")])
def test_a_form_upload_is_a_post_unless_the_rule_names_only_put(make_server, make_webhook, selected, name):
    server, hook = make_server().start(), make_webhook()
    s3 = server.client()
    s3.create_bucket(Bucket="lake")
    configure(s3, "lake", rule(add_target(server, "hook", "--url", hook.url)["arn"], f"s3:ObjectCreated:{selected}"))
    form = s3.generate_presigned_post("lake", "k")
    assert requests.post(form["url"], data=form["fields"], files={"file": b"x"}, timeout=60).status_code == 204
    assert eventually(hook.records)[0]["eventName"] == f"ObjectCreated:{name}"


@pytest.mark.parametrize(("agent", "algorithm"), [("MinIO (Linux; x86_64) minio-py/7.2.20", 0),
                                                  ("MinIO (linux; amd64) madmin-go/3.0.70 mc/RELEASE", 2)])
def test_admin_replies_are_sealed_in_a_way_that_the_client_knows(server, agent, algorithm):
    server = server.administrator
    sealed = server.wire().get("/minio/admin/v3/list-users", headers={"user-agent": agent}).body
    assert sealed[32] == algorithm and isinstance(json.loads(unseal(server.secret_key, sealed)), dict)


def test_iam_answers_what_terraform_and_ansible_ask_before_they_delete_a_user(make_server):
    client, user = iam(make_server().start()), {"UserName": "ann"}
    assert error_code(client.list_ssh_public_keys, **user) == "NoSuchEntity"
    client.create_user(**user)
    assert client.list_ssh_public_keys(**user)["SSHPublicKeys"] == []
    assert client.list_signing_certificates(**user)["Certificates"] == []
    assert client.list_service_specific_credentials(**user)["ServiceSpecificCredentials"] == []
    assert client.list_mfa_devices(**user)["MFADevices"] == client.list_virtual_mfa_devices()["VirtualMFADevices"] == []
    for call in (client.get_login_profile, client.delete_login_profile):
        assert error_code(call, **user) == "NoSuchEntity"


def test_managed_policies_and_trust_policies_follow_iam_s_rules(make_server):
    client, text = iam(make_server().start()), document(allow("s3:GetObject"))
    tags = [{"Key": "a", "Value": "1"}, {"Key": "A", "Value": "2"}]
    policy = {"PolicyArn": client.create_policy(PolicyName="p", PolicyDocument=text, Tags=tags)["Policy"]["Arn"]}
    client.untag_policy(**policy, TagKeys=["A"])
    assert client.list_policy_tags(**policy)["Tags"] == tags[:1]
    for expected in ("v2", "v3"):
        assert client.create_policy_version(**policy, PolicyDocument=text)["PolicyVersion"]["VersionId"] == expected
        client.delete_policy_version(**policy, VersionId=expected)
    assert client.list_entities_for_policy(**policy, EntityFilter="LocalManagedPolicy")["PolicyUsers"] == []
    mistyped = trust("arn:aws:iam::000000000000:root", "sts:AsumeRole")
    assert error_code(client.create_role, RoleName="r", AssumeRolePolicyDocument=mistyped) == "MalformedPolicyDocument"
