"""Events reach a real Redis server."""

import signal
import subprocess

import pytest

from harness.certificates import Authority
from harness.events import Writer, add_target, await_delivery, configure, eventually, first_deliveries, rule
from harness.events import target_status as status
from harness.firn import Firn
from harness.redis_server import Redis
from harness.tiers import NO_MINIO, MinioServer, find_minio

USER, PASSWORD = "firn", "redis-password"


@pytest.fixture
def redis(tmp_path):
    made = Redis(tmp_path / "redis")
    yield made
    made.kill()


def connect(server, redis, writer):
    """Sends the writer's events to the list `log` and to the hash `index`."""
    arns = [add_target(server, "log", "--redis", redis.address, "--key", "log", "--format", "access")["arn"],
            add_target(server, "index", "--redis", redis.address, "--key", "index")["arn"]]
    for bucket in writer.buckets:
        server.client().create_bucket(Bucket=bucket)
        configure(server.client(), bucket, *map(rule, arns))


def assert_delivered(server, redis, writer):
    for name in ("log", "index"):
        await_delivery(server, name)
    assert first_deliveries(redis.records("log")) == writer.expected
    assert {name: value["Records"][0]["s3"]["object"]["eTag"] for name, value in redis.hash("index").items()} == {
        f"{bucket}/{key}": history[-1][1] for (bucket, key), history in writer.expected.items() if history[-1][1]}


def test_no_event_is_missing_after_an_outage_and_kill_9(redis, make_server, rng):
    server, writer = make_server().start(), Writer(rng, ["one", "two"])
    connect(server, redis.start(), writer)
    writer.run(server.client(), 30)
    assert_delivered(server, redis, writer)
    # Redis now reads commands, but neither runs them nor replies.
    redis.call("CLIENT", "PAUSE", 600_000, "WRITE")
    writer.run(server.client(), 30)
    eventually(lambda: "blocked_clients:2" in redis.run("INFO", "clients").stdout)
    redis.kill()
    eventually(lambda: redis.address in status(server, "log")["last_error"])
    writer.run(server.client(), 30)
    server.kill()
    redis.start()
    server.start()
    writer.run(server.client(), 10)
    assert_delivered(server, redis, writer)


def test_a_rejected_command_is_repeated_and_a_closed_idle_connection_is_no_failure(redis, make_server, rng):
    server, writer = make_server().start(), Writer(rng, ["lake"])
    connect(server, redis.start(), writer)
    for _ in range(2):
        writer.run(server.client(), 5)
        assert_delivered(server, redis, writer)
        assert redis.call("CLIENT", "KILL", "USER", "default") >= 2
    assert "cannot deliver" not in server.log_text()
    redis.call("CONFIG", "SET", "maxmemory", 1)
    writer.run(server.client(), 20)
    eventually(lambda: "OOM" in status(server, "log")["last_error"])
    redis.call("CONFIG", "SET", "maxmemory", 0)
    assert_delivered(server, redis, writer)


def test_an_expired_object_leaves_the_hash_and_a_read_changes_nothing(redis, make_server):
    server = make_server(flags=["--lifecycle-day", "1s"]).start()
    s3, arn = server.client(), add_target(server, "index", "--redis", redis.start().address, "--key", "index")["arn"]
    s3.create_bucket(Bucket="lake")
    configure(s3, "lake", rule(arn, "s3:ObjectCreated:*", "s3:LifecycleExpiration:*", "s3:ObjectAccessed:*"))
    s3.put_object(Bucket="lake", Key="old", Body=b"1")
    written = eventually(lambda: redis.hash("index"))
    for _ in range(50):
        s3.get_object(Bucket="lake", Key="old")["Body"].read()
        assert redis.hash("index") == written
    s3.put_bucket_lifecycle_configuration(Bucket="lake", LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}]})
    eventually(lambda: not redis.hash("index"))


def test_a_frozen_server_times_out_and_does_not_hold_up_a_shutdown(redis, make_server, rng):
    server, writer = make_server().start(), Writer(rng, ["lake"])
    connect(server, redis.start(), writer)
    redis.process.send_signal(signal.SIGSTOP)
    writer.run(server.client(), 20)
    eventually(lambda: "timed out" in status(server, "log")["last_error"])
    assert server.stop() == 0
    redis.process.send_signal(signal.SIGCONT)
    assert_delivered(server.start(), redis, writer)


def test_tls_and_credentials(redis, make_server, rng, tmp_path):
    authority = Authority(tmp_path / "ca")
    certificate, key = authority.issue("redis")
    redis.flags = ["--port", 0, "--tls-port", redis.port, "--tls-cert-file", certificate, "--tls-key-file", key,
                   "--tls-auth-clients", "no", "--requirepass", PASSWORD + "-default",
                   "--user", USER, "on", f">{PASSWORD}", "~log", "+type", "+rpush"]
    redis.start()
    server, trusted = make_server().start(), ["--target-ca-file", authority.file]

    def add(*flags, host="127.0.0.1", user=USER, secret=PASSWORD, code=1):
        added = add_target(server, "log", "--redis", f"{host}:{redis.port}", "--key", "log", "--format", "access",
                           "--tls", "--replace", *flags, user=user, secret=secret, code=code)
        return added["error"] if code else added

    assert "invalid certificate" in add()
    assert "hostname mismatch" in add(*trusted, host="localhost")
    assert "WRONGPASS" in add(*trusted, secret="wrong")
    assert "NOAUTH" in add(*trusted, user=None, secret=None)
    add(*trusted, user=None, secret=PASSWORD + "-default", code=0)
    assert add(*trusted, code=0) == {
        "name": "log", "type": "redis", "arn": "arn:firn:sqs::log:redis", "address": redis.address, "key": "log",
        "format": "access", "tls": True, "auth": "password"}
    s3, writer = server.client(), Writer(rng, ["lake"])
    s3.create_bucket(Bucket="lake")
    configure(s3, "lake", rule("arn:firn:sqs::log:redis"))
    writer.run(s3, 10)
    await_delivery(server, "log")
    assert first_deliveries(redis.records("log")) == writer.expected
    listed = Firn(server).text("event-target", "list")
    assert f"log at {redis.address}" in listed and PASSWORD not in server.log_text() + listed

    authority.issue("redis", "subjectAltName=DNS:localhost\n")
    redis.kill()
    redis.start()
    assert "IP address mismatch" in add(*trusted)
    add(*trusted, host="localhost", code=0)


def test_the_check_names_a_wrong_type_of_key_and_never_the_password(redis, make_server):
    redis.start().call("SET", "taken", "text")
    server, flags = make_server().start(), ["--redis", redis.address, "--key", "taken"]
    assert "is a string, and the format namespace needs a hash" in add_target(server, "a", *flags, code=1)["error"]
    redis.kill()
    redis.flags += ["--rename-command", "AUTH", ""]
    redis.start()
    error = add_target(server, "a", *flags, secret=PASSWORD, code=1)["error"]
    assert "unknown command" in error and PASSWORD not in error


@pytest.mark.parametrize("form", ["namespace", "access"])
def test_audit_records_are_stored_as_they_are(redis, make_server, form):
    server = make_server(flags=["--audit-target", "siem"]).start()
    add_target(server, "siem", "--redis", redis.start().address, "--key", "audit", "--format", form)
    request_id = server.client().create_bucket(Bucket="lake")["ResponseMetadata"]["RequestId"]
    stored = (lambda: redis.list("audit")) if form == "access" else (lambda: redis.hash("audit").values())
    eventually(lambda: any(request_id in record.values() for record in stored()))


def variables(redis, name, **settings):
    return {f"MINIO_NOTIFY_REDIS_{setting}_{name}": value
            for setting, value in {"ENABLE": "on", "ADDRESS": redis.address, **settings}.items()}


def test_variables_that_cannot_be_used_do_not_stop_the_start(redis, make_server):
    environment = {
        **variables(redis, "good", KEY="k", QUEUE_DIR="/queue"), **variables(redis, "keyless"),
        **variables(redis, "taken", KEY="k"),
        "MINIO_NOTIFY_WEBHOOK_ENABLE_taken": "on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_taken": "http://127.0.0.1:1/",
        "MINIO_NOTIFY_NATS_ENABLE": "on", "MINIO_NOTIFY_AMQP_ENABLE": "on"}
    server = make_server(environment=environment).start()
    assert [(each["arn"], each.get("format")) for each in Firn(server).json("event-target", "list")["targets"]] == [
        ("arn:firn:sqs::good:redis", "namespace"), ("arn:firn:sqs::taken:webhook", None)]
    log = server.log_text()
    assert "needs a key" in log and "QUEUE_DIR" not in log
    for name in ("REDIS_ENABLE_taken", "NATS_ENABLE", "AMQP_ENABLE"):
        assert f"MINIO_NOTIFY_{name} is ignored" in log


def comparable(value, path=""):
    """Maps the path of each field to its value, but for the differences that docs/events.md lists."""
    if path.endswith(("/x-minio-deployment-id", "/x-minio-origin-endpoint", "/responseElements/content-length")):
        return {}
    if isinstance(value, dict) and value.get("eventName") == "s3:ObjectAccessed:Get":
        value["s3"]["object"].pop("sequencer", None)
    if isinstance(value, dict | list):
        members = value.items() if isinstance(value, dict) else enumerate(value)
        return {leaf: found for name, each in members for leaf, found in comparable(each, f"{path}/{name}").items()}
    if path.endswith("/size") and value == 0:
        return {}
    own = ("/eventTime", "/EventTime", "/x-amz-request-id", "/versionId", "/sequencer", "/configurationId",
           "/ownerIdentity/principalId", "/x-amz-id-2", "/userAgent")
    return {path: type(value) if path.endswith(own) else value}


def exercise(server, redis, mc):
    """Makes each kind of change in a plain and in a versioned bucket. Returns the hash after each, and the list."""
    s3, hashes = server.client(), []
    alias = server.endpoint.replace("://", f"://{server.access_key}:{server.secret_key}@")

    def run(call, **arguments):
        result = call(**arguments)
        record = eventually(lambda: redis.records("log")[len(hashes):])[0]
        field = f"{arguments['Bucket']}/{arguments['Key']}"
        wanted = None if record["eventName"] == "s3:ObjectRemoved:Delete" else record["eventName"]
        if wanted == "s3:ObjectAccessed:Get":
            wanted = "s3:ObjectCreated:PutTagging"
        eventually(lambda: redis.hash("index").get(field, {"Records": [{}]})["Records"][0].get("eventName") == wanted)
        hashes.append(redis.hash("index"))
        return result

    for bucket in ("plain", "versioned"):
        s3.create_bucket(Bucket=bucket)
        if bucket == "versioned":
            s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        for name, events in (("log", "put,delete,get"), ("index", "put,delete")):
            arn = f"arn:minio:sqs:us-east-1:{name}:redis"
            subprocess.run([mc, "event", "add", f"store/{bucket}", arn, "--event", events], check=True,
                           env={"HOME": str(server.root), "MC_HOST_store": alias}, stdout=subprocess.DEVNULL)
        first, parts = {"Bucket": bucket, "Key": "dir/a b+ü.csv"}, {"Bucket": bucket, "Key": "parts"}
        run(s3.put_object, **first, Body=b"12345", ContentType="text/csv", Metadata={"job-id": "7"})
        run(s3.copy_object, Bucket=bucket, Key="copy", CopySource=first)
        run(s3.put_object_tagging, Bucket=bucket, Key="copy", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        run(s3.get_object, Bucket=bucket, Key="copy")
        upload = s3.create_multipart_upload(**parts)["UploadId"]
        etag = s3.upload_part(**parts, UploadId=upload, PartNumber=1, Body=b"part")["ETag"]
        run(s3.complete_multipart_upload, **parts, UploadId=upload,
            MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
        run(s3.delete_object, **first)
        version = run(s3.put_object, Bucket=bucket, Key="empty", Body=b"").get("VersionId")
        run(s3.delete_object, Bucket=bucket, Key="empty", **({"VersionId": version} if version else {}))
    return {"hashes": hashes, "list": redis.list("log")}


def test_minio_writes_the_same_with_the_same_variables(redis, make_server, tmp_path):
    binary = find_minio() or pytest.skip(NO_MINIO)
    mc = binary.with_name("mc")
    redis.flags += ["--user", USER, "on", f">{PASSWORD}", "~*", "+@all", "--requirepass", "other"]
    redis.start()
    environment = {"MINIO_SITE_REGION": "us-east-1",
                   **variables(redis, "log", KEY="log", FORMAT="access", USER=USER, PASSWORD=PASSWORD),
                   **variables(redis, "index", KEY="index", USER=USER, PASSWORD=PASSWORD)}
    firn = make_server(environment=environment)
    minio = MinioServer(tmp_path / "minio", binary, environment=environment,
                        credentials=(firn.access_key, firn.secret_key))
    written = []
    for server in (firn, minio):
        try:
            written.append(comparable(exercise(server.start(), redis, mc)))
        finally:
            server.kill()
        redis.call("FLUSHALL")
    assert written[0] == written[1]
