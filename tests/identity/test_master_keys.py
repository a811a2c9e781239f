"""Master keys from a setting and from Vault, their rotation, and the secrets that they seal."""

import base64
import json
import os
import re

import pytest

from harness import events, security_programs, tiers
from harness.cluster import CLUSTER_KEY
from harness.events import add_target
from harness.firn import Firn
from harness.identities import allow, error_code, make_user
from harness.metadata_rows import decompressed
from harness.server import REPOSITORY, DidNotStart
from harness.tiers import CREDENTIALS, wait_until

make_tier, make_webhook = tiers.make_tier, events.make_webhook

BODY = os.urandom(100_000)
ZEROS = base64.b64encode(bytes(32)).decode()
SSE_S3 = {"ServerSideEncryption": "AES256"}


def new_key(name):
    return f"{name}:{base64.b64encode(os.urandom(32)).decode()}"


def restart(server, **environment):
    server.stop()
    server.environment = environment
    return server.start()


def fill(server, **encryption):
    """Returns a user who may read the encrypted object "secret" and the plain object "open"."""
    s3 = server.client()
    s3.create_bucket(Bucket="lake")
    s3.put_object(Bucket="lake", Key="secret", Body=BODY, **(encryption or SSE_S3))
    s3.put_object(Bucket="lake", Key="open", Body=BODY)
    return make_user(server, allow("s3:GetObject"))


def read(s3, key="secret"):
    return s3.get_object(Bucket="lake", Key=key)["Body"].read()


def write(server, **encryption):
    """The error code, if any."""
    return error_code(server.client().put_object, Bucket="lake", Key="new", Body=BODY, **encryption)


def keys_by_wrapper(server):
    status = json.loads(Firn(server).run("kms", "status", "--json").stdout)
    return {row["name"] or row["source"]: row for row in status["master_keys"]}


def found_in(path, secrets):
    files = [path] if path.is_file() else [file for file in path.rglob("*") if file.is_file()]
    contents = (file.read_bytes() for file in files if "segments" not in file.parts)
    return {secret for content in contents for secret in secrets if secret.encode() in content}


def test_drives_logs_and_backups_hold_no_secret(make_server, make_tier, make_webhook, tmp_path):
    key = new_key("main")
    flags = ["--access-log", "access.log", "--audit-log", "audit.log", "--log-level", "trace"]
    server = make_server(environment={"FIRN_MASTER_KEY": key}, flags=flags).start()
    user = fill(server)
    session = user.sts.get_session_token()["Credentials"]
    make_tier().add(server)
    webhook = make_webhook(token="token-of-the-webhook")
    add_target(server, "hook", "--url", webhook.url, secret=webhook.token)
    assert read(user.s3) == BODY
    Firn(server).text("metadata", "backup", str(tmp_path / "backup"))
    (tmp_path / "backup").write_bytes(decompressed((tmp_path / "backup").read_bytes()))
    server.stop()

    secrets = [server.secret_key, user.secret_key, CREDENTIALS[1], webhook.token, key.partition(":")[2],
               session["SecretAccessKey"], session["SessionToken"]]
    for place in (server.root, tmp_path / "backup"):
        assert found_in(place, [*secrets, "secret"]) == {"secret"}  # The object's name shows that the scan works.


def test_rotation_rewrites_no_object_and_frees_the_old_key(make_server):
    old, new = new_key("old"), new_key("new")
    server = make_server(environment={"FIRN_MASTER_KEY": old}).start()
    user = fill(server, ServerSideEncryption="aws:kms", SSEKMSKeyId="old")
    before = server.client().head_object(Bucket="lake", Key="secret")

    restart(server, FIRN_MASTER_KEY=f"{new},{old}")
    assert "no master key absent" in Firn(server).refused("kms", "rotate", "--from", "old", "--to", "absent")
    Firn(server).text("kms", "rotate", "--from", "old")
    assert list(keys_by_wrapper(server)) == ["new"]

    restart(server, FIRN_MASTER_KEY=new)
    assert read(user.s3) == BODY
    after = server.client().head_object(Bucket="lake", Key="secret")
    assert (after["ETag"], after["LastModified"]) == (before["ETag"], before["LastModified"])
    assert write(server, ServerSideEncryption="aws:kms", SSEKMSKeyId="old") is None


@pytest.mark.parametrize("wrong", [{"FIRN_MASTER_KEY": f"main:{ZEROS}"}, {}], ids=["another value", "absent"])
def test_without_the_right_master_key_requests_fail_and_nothing_is_lost(make_server, wrong):
    key = new_key("main")
    server = make_server(environment={"FIRN_MASTER_KEY": key}).start()
    user = fill(server)

    s3 = restart(server, **wrong).client()
    assert read(s3, "open") == BODY
    assert error_code(read, s3) == "ServiceUnavailable"
    assert error_code(read, user.s3, "open") == "ServiceUnavailable"
    assert write(server, **SSE_S3) == ("ServiceUnavailable" if wrong else "NotImplemented")
    assert "not configured, or has another value" in keys_by_wrapper(server)["main"]["problem"]

    restart(server, FIRN_MASTER_KEY=key)
    assert read(user.s3) == BODY
    assert error_code(read, server.client(), "new") == "NoSuchKey"


def test_a_master_key_that_is_added_later_protects_the_stored_secrets(make_server):
    server = make_server().start()
    server.client().create_bucket(Bucket="lake")
    user = make_user(server, allow("s3:ListBucket"))
    assert list(keys_by_wrapper(server)) == ["none"]
    assert write(server, **SSE_S3) == "NotImplemented"

    key = new_key("main")
    restart(server, FIRN_MASTER_KEY=key)
    wait_until(lambda: list(keys_by_wrapper(server)) == ["main"])
    server.access_key = None  # The stored root credential is sealed now.
    with pytest.raises(DidNotStart, match="cannot open the stored root credential"):
        restart(server)
    server.environment = {"FIRN_MASTER_KEY": key}
    server.start()
    assert user.s3.list_objects_v2(Bucket="lake")["KeyCount"] == 0


@pytest.mark.parametrize("key", [ZEROS, f"main:{ZEROS[4:]}", f":{ZEROS}", f"twice:{ZEROS},twice:{ZEROS}"])
def test_an_invalid_master_key_stops_the_start_and_is_not_shown(make_server, key):
    with pytest.raises(DidNotStart, match="FIRN_MASTER_KEY: write NAME:BASE64") as failure:
        make_server(environment={"FIRN_MASTER_KEY": key}).start()
    assert key[-20:] not in str(failure.value)


@pytest.mark.faults_only
def test_a_cluster_opens_its_secrets_after_its_key_has_changed(make_cluster):
    cluster = make_cluster().start()
    user = make_user(cluster.nodes[0], allow("s3:ListAllMyBuckets"))

    def start_with(**environment):
        cluster.stop()
        for node in cluster.nodes:
            node.environment = {"FIRN_CLUSTER_KEY": "another-key-of-the-cluster"} | environment
        cluster.start()

    start_with()
    assert error_code(user.s3.list_buckets) == "ServiceUnavailable"
    assert "FIRN_PREVIOUS_CLUSTER_KEY" in keys_by_wrapper(cluster.nodes[0])["cluster-key"]["problem"]
    start_with(FIRN_PREVIOUS_CLUSTER_KEY=CLUSTER_KEY)
    wait_until(lambda: any("sealing keys by the current key" in node.log_text() for node in cluster.nodes))
    start_with()
    assert error_code(user.s3.list_buckets) is None


@pytest.mark.engines
def test_vault_holds_the_master_keys(make_server, tmp_path):
    policy = re.search(r"```hcl\n(.*?)```", (REPOSITORY / "docs/operations/keys.md").read_text(), re.S)[1]
    with security_programs.vault(tmp_path) as vault:
        vault.call("/v1/sys/mounts/transit", {"type": "transit"})
        for name in ("firn", "finance"):
            vault.call(f"/v1/transit/keys/{name}", {})
        vault.call("/v1/sys/policies/acl/firn", {"policy": policy})
        token = vault.call("/v1/auth/token/create", {"policies": ["firn"]})["auth"]["client_token"]
        (tmp_path / "token").write_text(token + "\n")
        server = make_server(flags=["--vault-url", vault.url, "--vault-token-path", str(tmp_path / "token")]).start()
        arn = "arn:aws:kms:us-east-1:000000000000:key/finance"
        user = fill(server, ServerSideEncryption="aws:kms", SSEKMSKeyId=arn)

        (tmp_path / "token").write_text(security_programs.VAULT_ROOT_TOKEN)
        assert write(server, ServerSideEncryption="aws:kms", SSEKMSKeyId="invented") == "KMS.NotFoundException"
        assert vault.call("/v1/transit/keys?list=true")["data"]["keys"] == ["finance", "firn"]
        (tmp_path / "token").write_text(token)

        for name in ("firn", "finance"):
            vault.call(f"/v1/transit/keys/{name}/rotate", {})
        Firn(server).text("kms", "rotate")
        for name in ("firn", "finance"):
            vault.call(f"/v1/transit/keys/{name}/config", {"min_decryption_version": 2})
        restart(server)
        assert read(user.s3) == BODY
        assert keys_by_wrapper(server)["finance"]["bucket_keys"] == 1

    s3 = restart(server).client()
    assert read(s3, "open") == BODY
    assert error_code(read, s3) == "ServiceUnavailable"
    assert write(server, **SSE_S3) == "ServiceUnavailable"
    server.stop()
    assert not found_in(server.root, [token, user.secret_key])
