"""The script of the chart's Job, run against a local firnd with only the programs that the image is known to have."""

import base64
import copy
import io
import json
import shutil
import subprocess
import urllib.error
import urllib.request
import zipfile

import pytest
from botocore.exceptions import ClientError

from deploy.schema import document_faults
from deploy.test_chart_values import render_values
from deploy.test_kubernetes import CHART, documents_of, is_ordinary, only, rendered
from harness.certificates import Authority
from harness.firn import Firn
from harness.server import find_binary

pytestmark = pytest.mark.engines

ODD_SECRET = "a \"quoted\" \\n 'sécret' $(id) %s `x`"
READ = {"Version": "2012-10-17",
        "Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::lake/it's $HOME/*"}]}


@pytest.fixture
def provision(tmp_path):
    """Runs the Job's command with its files and variables. Returns the process, and the users' secret keys."""
    programs, files = tmp_path / "bin", tmp_path / "provision"
    programs.mkdir()
    files.mkdir()
    for name in ("sh", "curl", "sleep"):
        (programs / name).symlink_to(shutil.which(name))
    (programs / "firn").symlink_to(find_binary("firn"))

    def run(server, ca_file=None, existing_secrets=None, **values):
        values |= {"rootUser": server.access_key, "rootPassword": server.secret_key + "\n"}
        done = render_values(tmp_path, json.dumps(values))
        assert done.returncode == 0, done.stderr
        documents = documents_of(done.stdout)
        assert [fault for document in documents for fault in document_faults(document)] == []
        for name, text in only(documents, "ConfigMap")["data"].items():
            (files / name).write_text(text)
        secrets = {each["metadata"]["name"]: each["data"] for each in documents if each["kind"] == "Secret"}
        secrets = {name: {key: base64.b64decode(value).decode() for key, value in data.items()}
                   for name, data in secrets.items()} | (existing_secrets or {})
        (job,) = only(documents, "Job")["spec"]["template"]["spec"]["containers"]
        references = {each["name"]: each["valueFrom"]["secretKeyRef"] for each in job["env"] if "valueFrom" in each}
        variables = {name: secrets[each["name"]][each["key"]] for name, each in references.items()}
        variables |= {"PATH": str(programs), "TMPDIR": str(tmp_path), "FIRN_ENDPOINT": server.endpoint,
                      "CA_FILE": str(ca_file or server.ca_file or "")}
        command = [word.replace("/provision/", f"{files}/") for word in job["command"]]
        done = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=120)
        return done, secrets.get("store-firn-users")

    return run


def succeeded(result):
    done, secret_keys = result
    assert done.returncode == 0, done.stdout + done.stderr
    return secret_keys


def client_of(server, access_key, secret_key):
    user = copy.copy(server)
    user.access_key, user.secret_key = access_key, secret_key
    return user.client()


def error_code(call, **parameters):
    with pytest.raises(ClientError) as failure:
        call(**parameters)
    return failure.value.response["Error"]["Code"]


def anonymous_status(server, method, path):
    try:
        request = urllib.request.Request(f"{server.endpoint}/{path}", b"" if method == "PUT" else None, method=method)
        with urllib.request.urlopen(request) as response:
            return response.status
    except urllib.error.HTTPError as failure:
        return failure.code


def test_buckets_get_their_settings_and_keep_those_that_the_values_omit(make_server, provision):
    server = make_server(credentials=("firn-test-root", "a\"b\\n:$(id)%s")).start()
    s3 = server.client()
    buckets = [{"name": "plain", "versioning": False}, {"name": "kept", "versioning": True, "policy": "download"},
               {"name": "locked", "objectlocking": True}, {"name": "inbox", "policy": "upload"}]
    succeeded(provision(server, buckets=buckets))
    assert [s3.get_bucket_versioning(Bucket=each["name"]).get("Status") for each in buckets] == [
        None, "Enabled", "Enabled", None]
    s3.put_object(Bucket="kept", Key="a", Body=b"a")
    assert [anonymous_status(server, method, "kept/a") for method in ("PUT", "GET")] == [403, 200]
    assert [anonymous_status(server, method, "inbox/a") for method in ("PUT", "GET")] == [200, 403]

    retention = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}}
    lock = s3.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"]
    assert lock == {"ObjectLockEnabled": "Enabled"}
    s3.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration=retention)
    succeeded(provision(server, buckets=[{"name": "kept", "versioning": False, "policy": "none"}, buckets[2],
                                         {"name": "inbox"}]))
    assert s3.get_bucket_versioning(Bucket="kept")["Status"] == "Suspended"
    assert s3.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"] == retention
    assert (anonymous_status(server, "GET", "kept/a"), anonymous_status(server, "PUT", "inbox/b")) == (403, 200)
    assert s3.get_object(Bucket="kept", Key="a")["Body"].read() == b"a"
    s3.head_bucket(Bucket="plain")


def test_users_get_their_keys_and_rights_over_tls_and_follow_changed_values(make_server, provision, tmp_path):
    authority = Authority(tmp_path / "authority")
    certificate, key = authority.issue("server")
    server = make_server(flags=["--tls-cert", str(certificate), "--tls-key", str(key)], scheme="https",
                         ca_file=authority.file).start()
    users = [{"accessKey": "reader", "secretKey": ODD_SECRET, "policy": "read, writeonly"},
             {"accessKey": "spark", "grants": [{"level": "write", "target": "lake", "prefix": "raw/"}]}]
    secret_keys = succeeded(provision(server, buckets=[{"name": "lake"}], users=users,
                                      policies=[{"name": "read", "document": READ}]))
    reader, spark = client_of(server, "reader", ODD_SECRET), client_of(server, "spark", secret_keys["spark"])
    reader.put_object(Bucket="lake", Key="it's $HOME/a", Body=b"a")
    assert reader.get_object(Bucket="lake", Key="it's $HOME/a")["Body"].read() == b"a"
    spark.put_object(Bucket="lake", Key="raw/a", Body=b"a")
    assert error_code(reader.get_object, Bucket="lake", Key="raw/a") == "AccessDenied"
    assert error_code(spark.put_object, Bucket="lake", Key="other", Body=b"") == "AccessDenied"

    users = [{"accessKey": "reader", "secretKey": "the-second-secret", "policy": ["read"]},
             {"accessKey": "spark", "secretKey": secret_keys["spark"], "enabled": False}]
    as_text = json.dumps(READ, indent=2).replace("it's $HOME", "raw")
    succeeded(provision(server, users=users, policies=[{"name": "read", "document": as_text}]))
    assert error_code(reader.get_object, Bucket="lake", Key="raw/a") == "SignatureDoesNotMatch"
    reader = client_of(server, "reader", "the-second-secret")
    assert reader.get_object(Bucket="lake", Key="raw/a")["Body"].read() == b"a"
    assert error_code(reader.put_object, Bucket="lake", Key="b", Body=b"") == "AccessDenied"
    assert error_code(spark.get_object, Bucket="lake", Key="raw/a") == "InvalidAccessKeyId"


def test_the_job_waits_for_a_ca_that_arrives_late(make_server, provision, tmp_path):
    authority = Authority(tmp_path / "authority")
    certificate, key = authority.issue("server")
    server = make_server(flags=["--tls-cert", str(certificate), "--tls-key", str(key)], scheme="https",
                         ca_file=authority.file).start()
    late, pause = tmp_path / "late.crt", tmp_path / "bin" / "sleep"
    pause.unlink()  # The file appears during the script's first pause.
    pause.write_text(f"#!/bin/sh\n{shutil.which('cp')} {authority.file} {late}\n")
    pause.chmod(0o755)
    succeeded(provision(server, ca_file=late, buckets=[{"name": "lake"}]))
    server.client().head_bucket(Bucket="lake")


def test_a_user_without_policies_in_the_values_keeps_those_attached_by_hand(make_server, provision):
    server, ann = make_server().start(), {"accessKey": "ann", "secretKey": "the-secret-of-ann"}
    succeeded(provision(server, users=[ann]))
    Firn(server).text("policy", "attach", "readonly", "--user", "ann")
    for user, is_attached in ((ann, True), (ann | {"policy": []}, False)):
        succeeded(provision(server, users=[user]))
        assert ("readonly" in Firn(server).text("user", "show", "ann")) == is_attached


def test_statements_in_the_form_of_minios_chart_follow_minios_rules(make_server, provision):
    server = make_server().start()
    statement = {"resources": ["arn:aws:s3:::lake/*"], "actions": ["s3:ListBucket"],
                 "conditions": [{"StringEquals": '"aws:username": "ann"'}, {"StringEquals": '"s3:prefix": ["a/"]'}]}
    secret_keys = succeeded(provision(server, buckets=[{"name": "lake", "policy": "none", "purge": False}],
                                      policies=[{"name": "list", "statements": [statement]}],
                                      users=[{"accessKey": name, "policy": "list"} for name in ("ann", "bob")]))
    ann, bob = (client_of(server, name, secret_keys[name]) for name in ("ann", "bob"))
    assert ann.list_objects_v2(Bucket="lake", Prefix="a/")["KeyCount"] == 0  # AWS's rules would deny it.
    assert error_code(ann.list_objects_v2, Bucket="lake", Prefix="b/") == "AccessDenied"
    assert error_code(bob.list_objects_v2, Bucket="lake", Prefix="a/") == "AccessDenied"


def test_a_bucket_backup_follows_its_values_and_never_replaces_a_target(make_server, provision, tmp_path):
    authority = Authority(tmp_path / "authority")
    certificate, key = authority.issue("server")
    store = make_server("store", flags=["--tls-cert", str(certificate), "--tls-key", str(key)], scheme="https",
                        ca_file=authority.file, credentials=("store-user", "a\"b'\\n:$(id)%s")).start()
    for name in ("copy", "other"):
        store.client().create_bucket(Bucket=name)
    server = make_server().start()
    secrets = {"store-keys": {"accessKey": store.access_key, "secretKey": store.secret_key + "\n"}}
    backup = {"bucket": "lake", "url": store.endpoint, "targetBucket": "copy",
              "caCertificates": authority.file.read_text(), "existingSecret": "{{ .Release.Name }}-keys"}

    def apply(**changes):
        return provision(server, existing_secrets=secrets, buckets=[{"name": "lake"}], bucketBackups=[backup | changes])

    def settings():
        (row,) = server.status()["bucket_backups"]
        return [row[name] for name in ("target_bucket", "keep_days", "interval_seconds", "bandwidth")]

    succeeded(apply())
    assert settings() == ["copy", 30, 300, 0]
    succeeded(apply(keep="90d", interval="1m", bandwidth=100_000_000))
    assert settings() == ["copy", 90, 60, 100_000_000]
    done, _ = apply(targetBucket="other")
    assert done.returncode != 0 and "--replace" in done.stderr and "cannot add the backup of lake" in done.stderr
    assert settings()[0] == "copy"


def test_a_bucket_backups_values_stay_text_and_its_keys_are_no_arguments(make_server, provision, tmp_path):
    recorder = tmp_path / "bin" / "firn"
    recorder.unlink()
    recorder.write_text('#!/bin/sh\nprintf "%s\\n" "$FIRN_REMOTE_ACCESS_KEY/$FIRN_REMOTE_SECRET_KEY" "$@"\n')
    recorder.chmod(0o755)
    server = make_server().start()
    secrets = {"keys": {"accessKey": "ann", "secretKey": ODD_SECRET}}
    done, _ = provision(server, existing_secrets=secrets, bucketBackups=[
        {"bucket": "lake", "url": server.endpoint, "existingSecret": "keys", "region": "--replace"},
        {"bucket": "logs", "url": server.endpoint, "roleArn": ODD_SECRET, "kmsKey": "{{ 1 }}", "virtualHost": True}])
    assert done.stdout.splitlines() == [
        f"ann/{ODD_SECRET}", "backup", "add", "lake", "--region=--replace", f"--url={server.endpoint}",
        "/", "backup", "add", "logs", "--kms-key={{ 1 }}", f"--role-arn={ODD_SECRET}", f"--url={server.endpoint}",
        "--virtual-host", "Done."], done.stderr


def test_the_job_fails_with_the_servers_reason(make_server, provision):
    server = make_server().start()
    for values, message in (({"buckets": [{"name": "a..b"}]}, "InvalidBucketName"),
                            ({"policies": [{"name": "bad", "document": "{"}]}, "cannot store the policy bad"),
                            ({"users": [{"accessKey": "ann", "policy": "raedonly"}]}, "the policy raedonly"),
                            ({"users": [{"accessKey": server.access_key}]}, "cannot store the user")):
        done, _ = provision(server, **values)
        assert done.returncode != 0 and message in done.stderr, done.stderr


def test_the_shell_writes_a_valid_zip_archive():
    contents = {"a/first.json": ODD_SECRET * 10, "empty": ""}
    words = [word for pair in contents.items() for word in pair]
    written = subprocess.run(["/bin/sh", "-c", '. "$0" && print_zip "$@"', CHART / "files" / "zip.sh", *words],
                             env={"LC_ALL": "C", "PATH": ""}, capture_output=True, check=True).stdout
    with zipfile.ZipFile(io.BytesIO(written)) as archive:
        assert {name: archive.read(name).decode() for name in archive.namelist()} == contents


def test_the_job_is_a_client_of_the_nodes_and_not_one_of_them():
    bucket = "--set=buckets[0].name=lake"
    documents = rendered(bucket, "--set=networkPolicy.allowExternal=false")
    labels = only(documents, "Job")["spec"]["template"]["metadata"]["labels"].items()
    assert not only(documents, "StatefulSet")["spec"]["selector"]["matchLabels"].items() <= labels
    policy = only(documents, "NetworkPolicy", lambda each: each["metadata"]["name"] == "store-firn")["spec"]
    assert policy["ingress"][0]["from"][0]["podSelector"]["matchLabels"].items() <= labels
    for without in (rendered(), rendered(bucket, "--set=maintenance=true")):
        assert "Job" not in {document["kind"] for document in without if is_ordinary(document)}
