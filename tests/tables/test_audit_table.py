"""The audit table, and the protection that it shares with the journals."""

import io
import re
import time

import pyarrow.parquet
import pytest
from pyiceberg.exceptions import ForbiddenError

from harness import bucket_replication as replication
from harness import health
from harness.catalog import Rest, oauth_settings, set_property, table_path
from harness.clocks import DAY, HOUR, MINUTE, restart_with_offset
from harness.events import eventually
from harness.firn import Firn
from harness.identities import allow, anonymous, document, error_code, make_user
from harness.lifecycle_rules import PAST, put_rules, rule
from harness.packing import jobs_show
from harness.revocations import restore
from harness.server import DidNotStart
from harness.system_tables import AUDIT, FAST, await_key, await_rows, is_loss, load, rows_of
from harness.wire import md5_header

FLAGS = [*FAST, "--audit-table", AUDIT]
DROPPED = 'firn_audit_dropped_total{sink="table"}'
PATH = table_path("audit", "firn")


@pytest.fixture
def store(make_server):
    made = make_server(flags=FLAGS).start()
    made.client().create_bucket(Bucket="raw")
    return made


def metadata_key(store):
    return load(store, AUDIT).metadata_location.removeprefix("s3://lake/")


def data_key(store):
    """The key of one of the table's data files."""
    await_rows(store, AUDIT, lambda row: True)
    return next(iter(load(store, AUDIT).scan().plan_files())).file.file_path.removeprefix("s3://lake/")


def test_a_row_has_typed_columns_and_text_stays_text(store):
    user, key = make_user(store, allow("s3:*", Sid="All")), "a \"b\"\n\t'ü'\x01"
    wire = user.wire()
    response = wire.put(f"/raw/{key}", b"12345", headers={"user-agent": 'it\'s "me"\t\xfc'})
    user.s3.delete_objects(Bucket="raw", Delete={"Objects": [{"Key": "x"}, {"Key": "y"}]})
    rows = await_rows(store, AUDIT, lambda row: row["principal"] == user.arn, 2)
    put, batch = sorted(rows, key=lambda row: row["operation"], reverse=True)
    expected = {"request_id": response.headers["x-amz-request-id"], "access_key": user.access_key, "bucket": "raw",
                "key": key, "user_agent": 'it\'s "me"\tü', "decision": "allow", "action": "s3:PutObject", "sid": "All",
                "status": 200, "received_bytes": 5, "error_code": None, "lost_records": None, "node": 0}
    assert {name: put[name] for name in expected} == expected
    assert abs(put["time"].timestamp() - time.time()) < 300
    assert [check["resource"] for check in batch["checks"][1:]] == ["arn:aws:s3:::raw/x", "arn:aws:s3:::raw/y"]
    created = await_rows(store, AUDIT, lambda row: row["operation"] == "CreateUser")[0]
    assert user.name in dict(created["target"]).values()
    assert [str(field.transform) for field in load(store, AUDIT).spec().fields] == ["day"]


def test_an_idle_server_stops_committing_even_under_probes(store):
    store.client().put_object(Bucket="raw", Key="last")
    await_key(store, AUDIT, "last")

    def await_steps(count):
        steps = 'firn_job_runs_total{job_name="audit-table"}'
        start = store.metrics()[steps]
        eventually(lambda: store.health("/firn/health/ready") and store.metrics()[steps] >= start + count)
        return time.time() * 1000

    quiet_from, quiet_until = await_steps(2), await_steps(3)
    appends = [each.timestamp_ms for each in load(store, AUDIT).snapshots() if each.summary.operation.value == "append"]
    assert appends and not [ms for ms in appends if quiet_from < ms < quiet_until]


def test_a_stalled_table_is_listed_and_keeps_to_its_memory(store):
    await_rows(store, AUDIT, lambda row: True)
    firn, wire = Firn(store), store.wire()
    firn.json("quota", "set", "lake", "1KiB")
    assert "quota" in health.raised(store, "system_table_stalled", AUDIT)["message"]
    # Each of these has a row of about 128 KiB, so 400 exceed the buffer.
    body = "<Delete><Quiet>true</Quiet>" + f"<Object><Key>{'k' * 1000}</Key></Object>" * 130 + "</Delete>"
    headers = {"content-md5": md5_header(body.encode())}
    for _ in range(400):
        assert wire.post("/raw", body.encode(), query=[("delete", "")], headers=headers).status == 200
    dropped = store.metrics()[DROPPED]
    assert 100 < dropped < 200
    firn.json("quota", "clear", "lake")
    health.cleared(store, "system_table_stalled")

    def accounted():
        rows = load(store, AUDIT).scan(selected_fields=("operation", "lost_records")).to_arrow().to_pylist()
        return sum(row["operation"] == "DeleteObjects" or row["lost_records"] or 0 for row in rows)

    eventually(lambda: accounted() >= 400)


def test_old_rows_expire_and_compaction_keeps_the_others(make_server):
    store = make_server(flags=FLAGS).start()
    s3 = store.client()
    s3.create_bucket(Bucket="raw")
    for number in range(3):
        s3.put_object(Bucket="raw", Key=f"k{number}")
        await_key(store, AUDIT, f"k{number}")
    Firn(store).json("table", "compact", AUDIT)
    assert "replace" in [snapshot.summary.operation.value for snapshot in load(store, AUDIT).snapshots()]
    keys = [row["key"] for row in rows_of(store, AUDIT) if row["bucket"] == "raw" and row["key"]]
    assert sorted(keys) == ["k0", "k1", "k2"]
    store.flags += ["--audit-retention", "2s"]
    store.restart()
    eventually(lambda: "delete" in [each.summary.operation.value for each in load(store, AUDIT).snapshots()])
    eventually(lambda: not any(row["bucket"] == "raw" for row in rows_of(store, AUDIT)))


def test_a_lifecycle_rule_of_the_warehouse_removes_no_record(make_server):
    store = make_server(flags=[*FLAGS, "--lifecycle-day", "1s"]).start()
    s3 = store.client()
    await_rows(store, AUDIT, lambda row: True)
    eventually(lambda: len(load(store, AUDIT).snapshots()) > 1, 60)
    Firn(store).json("table", "expire", AUDIT, "--older-than", "0s")
    trashed = eventually(lambda: s3.list_objects_v2(Bucket="lake", Prefix=".firn-trash/").get("Contents"), 60)
    # Expiry removes old metadata files, so this one leaves the log after it.
    # It is like a data file that waits for its commit: in the table's location, and without a pin.
    first = load(store, AUDIT).metadata.metadata_log[0].metadata_file.removeprefix("s3://lake/")
    eventually(lambda: first not in str(load(store, AUDIT).metadata.metadata_log), 60)
    put_rules(s3, "lake", rule("all", Expiration={"Date": PAST}))
    for number in range(3):
        s3.put_object(Bucket="lake", Key=f"k{number}")
        eventually(lambda key=f"k{number}": error_code(s3.head_object, Bucket="lake", Key=key) == "404")
    trashed_file = next(row["Key"] for row in trashed if "/.firn-system/" in row["Key"])
    for key in (first, trashed_file):
        assert error_code(s3.head_object, Bucket="lake", Key=key) is None
    assert not any(map(is_loss, await_key(store, AUDIT, "k2")))

    key = data_key(store)
    Firn(store).json("table", "drop", AUDIT, "--force")
    for number in range(3):
        s3.put_object(Bucket="lake", Key=f"l{number}")
        eventually(lambda key=f"l{number}": error_code(s3.head_object, Bucket="lake", Key=key) == "404")
    s3.head_object(Bucket="lake", Key=key)


def log_under_offset(store, clock, seconds, key):
    restart_with_offset(store, clock, seconds).wire().get(f"/raw/{key}", sign=False)


def keys_as_of(store, time_ms):
    table = load(store, AUDIT)
    scan = table.scan(snapshot_id=table.snapshot_as_of_timestamp(time_ms).snapshot_id)
    return set(scan.to_arrow()["key"].to_pylist())


def latest_time(store):
    metadata = load(store, AUDIT).metadata
    return max(each.timestamp_ms for each in [*metadata.snapshots, *metadata.snapshot_log]) / 1000


@pytest.mark.parametrize("offset", [30 * MINUTE, 6 * HOUR])
def test_a_confirmation_of_the_clock_repairs_future_times(store, tmp_path, offset):
    log_under_offset(store, tmp_path / "clock", offset, "future")
    log_under_offset(store, tmp_path / "clock", 0, "later")
    await_key(store, AUDIT, "later")
    between = int(time.time() * 1000)
    store.wire().get("/raw/last", sign=False)
    await_key(store, AUDIT, "last")
    assert Firn(store).json("deletion", "resume", "--dry-run")["misdated_tables"] == [AUDIT]
    assert latest_time(store) > time.time() + MINUTE
    assert f"Table {AUDIT} had times in the future" in Firn(store).text("deletion", "resume")
    assert latest_time(store) <= time.time()
    assert {"future", "later", "last"} <= keys_as_of(store, int(time.time() * 1000))
    assert load(store, AUDIT).snapshot_as_of_timestamp(between) is None, "no answer instead of a wrong one"


def test_times_from_a_jump_of_the_clock_need_no_confirmation(store, tmp_path):
    await_rows(store, AUDIT, lambda row: True)
    log_under_offset(store, tmp_path / "clock", 200 * DAY, "future")
    log_under_offset(store, tmp_path / "clock", 0, "later")
    eventually(lambda: latest_time(store) <= time.time() and "later" in keys_as_of(store, int(time.time() * 1000)), 20)


@pytest.mark.parametrize(("before", "after"), [(0, -800), (800, 0)], ids=["before the trusted time", "after it"])
def test_a_clock_that_steps_back_backdates_no_snapshot(store, tmp_path, before, after):
    await_rows(store, AUDIT, lambda row: True)
    log_under_offset(store, tmp_path / "clock", before, "first")
    await_key(store, AUDIT, "first")
    times = {each.snapshot_id: each.timestamp_ms for each in load(store, AUDIT).metadata.snapshots}
    log_under_offset(store, tmp_path / "clock", after, "past")
    await_key(store, AUDIT, "past")
    store.wire().get("/raw/later", sign=False)
    await_key(store, AUDIT, "later")
    assert times.items() <= {each.snapshot_id: each.timestamp_ms for each in load(store, AUDIT).snapshots()}.items()


def test_a_restored_backup_has_its_rows_after_later_commits_and_an_expiry(make_server, tmp_path):
    store = make_server(flags=[*FLAGS, "--reclaim-grace", "1s"]).start()
    s3, firn = store.client(), Firn(store)
    await_rows(store, AUDIT, lambda row: True)
    assert "7d" in re.search(r"trash.retention.*", firn.text("table", "policy", AUDIT))[0], "as long as the backups"
    s3.put_object(Bucket="lake", Key="before")
    await_key(store, AUDIT, "before")
    firn.json("metadata", "backup", tmp_path / "backup")
    saved = metadata_key(store)
    eventually(lambda: saved not in str(load(store, AUDIT).metadata.metadata_log) + metadata_key(store), 60)
    firn.json("table", "compact", AUDIT)
    firn.json("table", "expire", AUDIT, "--older-than", "0s")
    trash = s3.list_objects_v2(Bucket="lake", Prefix=".firn-trash/")["Contents"]
    assert any(row["Key"].endswith(saved) for row in trash), "the trash keeps the bytes that the backup names"
    restore(store, tmp_path / "backup")
    store.start().client().put_object(Bucket="lake", Key="after")
    assert "before" in [row["key"] for row in await_key(store, AUDIT, "after")]


def test_nobody_writes_the_table_not_even_the_root(store):
    s3, rest, key = store.client(), Rest(store, "lake"), data_key(store)
    assert rest.send("POST", PATH, set_property("a")).status_code == 403
    rename = {"source": {"namespace": ["firn"], "name": "audit"},
              "destination": {"namespace": ["firn"], "name": "mine"}}
    assert rest.send("POST", "tables/rename", rename).status_code == 403
    beside = key.rsplit("/", 1)[0] + "/forged.parquet"
    for forged in (beside, f".firn-trash/{'0' * 32}/20260131T235959.999Z/{beside}"):
        assert error_code(s3.put_object, Bucket="lake", Key=forged) == "AccessDenied"
    assert error_code(s3.put_object_tagging, Bucket="lake", Key=key, Tagging={"TagSet": []}) == "AccessDenied"
    assert error_code(s3.create_multipart_upload, Bucket="lake", Key=beside) == "AccessDenied"
    s3.put_object(Bucket="lake", Key="ordinary")


def test_reading_and_dropping_need_rights_of_their_own(store):
    key, firn = data_key(store), Firn(store)
    engine = make_user(store, allow(["s3:*", "s3tables:*"]))
    assert error_code(engine.s3.get_object, Bucket="lake", Key=key) == "AccessDenied"
    assert error_code(engine.s3.copy_object, Bucket="raw", Key="copy", CopySource=f"lake/{key}") == "AccessDenied"
    assert error_code(engine.s3.delete_object, Bucket="lake", Key=f"{key}.old") == "AccessDenied"
    assert error_code(store.client().delete_object, Bucket="lake", Key=f"{key}.old") is None
    assert error_code(store.client().delete_object, Bucket="lake", Key=key) is not None
    for method in ("GET", "DELETE"):
        assert Rest(store, "lake", engine).send(method, PATH).status_code == 403
    public = allow("s3:GetObject", "arn:aws:s3:::lake/*", Principal="*")
    store.client().put_bucket_policy(Bucket="lake", Policy=document(public))
    assert error_code(anonymous(store).s3.get_object, Bucket="lake", Key=key) == "AccessDenied"

    auditor = make_user(store)
    settings = oauth_settings(store) | {"credential": f"{auditor.access_key}:{auditor.secret_key}"}
    firn.json("grant", "admin", "lake", "--user", auditor.name)
    with pytest.raises(ForbiddenError, match="firn:ReadSystemTable"):
        load(store, AUDIT, settings)
    firn.json("grant", "read", AUDIT, "--user", auditor.name)
    assert load(store, AUDIT, settings).scan().to_arrow().num_rows > 0
    assert Rest(store, "lake", auditor).send("DELETE", PATH).status_code == 403

    firn.json("grant", "admin", AUDIT, "--user", auditor.name)
    assert Rest(store, "lake", auditor).send("DELETE", f"{PATH}?purgeRequested=true").status_code == 204
    eventually(lambda: error_code(store.client().head_object, Bucket="lake", Key=key) == "404")
    store.client().put_object(Bucket="raw", Key="after the drop")
    await_key(store, AUDIT, "after the drop")


def test_a_replication_rule_copies_none_of_its_files(store):
    await_rows(store, AUDIT, lambda row: True)
    user = make_user(store, allow(["s3:*", "firn:AddReplicationTarget"]))
    user.s3.put_bucket_versioning(Bucket="lake", VersioningConfiguration={"Status": "Enabled"})
    copy = replication.versioned_bucket(user.s3)
    target = replication.admin(store, store).json("replication-target", "add", "self", "--url", store.endpoint,
                                                  "--bucket", copy)
    replication.put_rules(user.s3, "lake", replication.rule(target["arn"]))
    for name in ("first", "second"):
        user.s3.put_object(Bucket="lake", Key=name)
        await_key(store, AUDIT, name)
    eventually(lambda: error_code(user.s3.head_object, Bucket=copy, Key="second") is None)
    assert user.s3.list_objects_v2(Bucket=copy, Prefix=".")["KeyCount"] == 0


def test_a_users_table_of_that_name_is_left_alone(make_server):
    store = make_server(flags=FAST).start()
    store.client().create_bucket(Bucket="lake")
    rest = Rest(store, "lake")
    rest.create_namespace("db")
    rest.create_table("mine")
    store.flags += ["--audit-table", "lake/db.mine"]
    store.restart()
    assert "did not create" in health.raised(store, "system_table_stalled")["message"]
    assert Rest(store, "lake").send("POST", table_path("mine"), set_property("a")).status_code == 200


@pytest.mark.parametrize("flags", [["--audit-table", "lake/audit"], ["--audit-table", "lake/a.b.c"],
                                   ["--audit-retention", "90"]])
def test_a_wrong_setting_stops_the_start(make_server, flags):
    with pytest.raises(DidNotStart, match=flags[0]):
        make_server(flags=flags).start()


def test_after_a_backup_older_than_the_trash_the_table_is_replaced_and_its_other_files_stay(make_server, rng, tmp_path):
    store = make_server(flags=[*FLAGS, "--reclaim-grace", "1s"]).start()
    s3, firn = store.client(), Firn(store)
    await_rows(store, AUDIT, lambda row: True)
    s3.put_object(Bucket="lake", Key="kept")
    await_key(store, AUDIT, "kept")
    # The backup holds a file of up to 16 KiB itself, so only a larger one can be lost.
    s3.delete_objects(Bucket="lake", Delete={"Objects": [{"Key": rng.randbytes(500).hex()} for _ in range(100)]})
    await_rows(store, AUDIT, lambda row: row["operation"] == "DeleteObjects")
    firn.json("metadata", "backup", tmp_path / "backup")
    firn.json("table", "policy", AUDIT, "--min-input-files", "2")
    firn.json("table", "compact", AUDIT)
    firn.json("table", "expire", AUDIT, "--older-than", "0s")
    eventually(lambda: firn.json("table", "trash", AUDIT, "--empty", "--older-than", "0s") and
               jobs_show([store], "reclaim", "reclaimed"), 60)
    restore(store, tmp_path / "backup")
    s3 = store.start().client()
    lost = firn.json("verify", code=3)["unreadable_objects"]["names"]
    assert [name for name in lost if name.endswith(".parquet")]

    assert "register" not in firn.text("table", "drop", AUDIT, "--force")
    files = [item["Key"] for item in s3.list_objects_v2(Bucket="lake", Prefix=".firn-system/firn/audit/")["Contents"]]
    saved = [pyarrow.parquet.read_table(io.BytesIO(s3.get_object(Bucket="lake", Key=key)["Body"].read()))
             for key in files if key.endswith(".parquet") and f"lake/{key}" not in lost]
    assert "kept" in pyarrow.concat_tables(saved)["key"].to_pylist()
    for key in files:
        if f"lake/{key}" in lost:
            s3.delete_object(Bucket="lake", Key=key)
    firn.json("verify")
    s3.put_object(Bucket="lake", Key="after")
    await_key(store, AUDIT, "after")


def test_a_table_that_never_pauses_is_compacted_behind_its_commits(make_server):
    store = make_server(flags=FLAGS, environment={"FIRN_TABLE_MAINTENANCE": "auto"}).start()
    s3 = store.client()
    s3.create_bucket(Bucket="raw")
    s3.put_object(Bucket="raw", Key="first")
    await_key(store, AUDIT, "first")

    def is_compacted():
        s3.put_object(Bucket="raw", Key="next")
        return any(snapshot.summary.operation.value == "replace" for snapshot in load(store, AUDIT).snapshots())

    eventually(is_compacted)
