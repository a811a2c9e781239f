"""The guard: S3 cannot remove or replace a file that a catalog table reaches, and can remove every other file."""

import concurrent.futures
import threading
import time
import uuid

import botocore.exceptions
import pytest

from harness.catalog import SCHEMA, Rest, failure
from harness.firn import Firn
from harness.table_files import HandmadeTable
from harness.tables import rows

WAIT_SECONDS_MAX = 120


@pytest.fixture
def table(server, warehouse):
    return HandmadeTable(server, warehouse).create()


def own_table(server):
    server.client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    return HandmadeTable(server, "lake").create()


def wait_until(condition):
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.1)


def many_files(table, count):
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        return [keys[0] for keys in pool.map(lambda _: table.data(), range(count))]


def delete(table, wire, key):
    return wire.delete(f"/{table.bucket}/{key}")


def put(table, wire, key):
    return wire.put(f"/{table.bucket}/{key}", body=b"other")


def copy(table, wire, key):
    return wire.put(
        f"/{table.bucket}/{key}",
        headers={
            "x-amz-copy-source": f"/{table.bucket}/{table.put('other', b'other')}"
        },
    )


def multipart(table, wire, key):
    upload = table.s3.create_multipart_upload(Bucket=table.bucket, Key=key)["UploadId"]
    etag = table.s3.upload_part(
        Bucket=table.bucket, Key=key, UploadId=upload, PartNumber=1, Body=b"other"
    )["ETag"]
    part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
    body = f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>"
    return wire.post(
        f"/{table.bucket}/{key}", body=body.encode(), query=[("uploadId", upload)]
    )


def rename(table, wire, source, target):
    return wire.put(
        f"/{table.bucket}/{target}",
        query=[("renameObject", None)],
        headers={"x-amz-rename-source": f"/{table.bucket}/{source}"},
    )


def rename_away(table, wire, key):
    return rename(table, wire, key, "moved")


def rename_over(table, wire, key):
    return rename(table, wire, table.put("other", b"other"), key)


WRITES = [delete, put, copy, multipart, rename_away, rename_over]


def content(table, wire, key):
    response = wire.get(f"/{table.bucket}/{key}")
    return response.body if response.status == 200 else None


def commit_files(table):
    """Commits a snapshot of one new data file with statistics. Returns its id and the keys of its files."""
    data = table.data()
    manifest = table.manifest(data)
    snapshot = table.commit(manifest)
    return snapshot, {
        *data,
        table.key(manifest.manifest_path),
        table.lists[snapshot],
        *table.add_statistics(),
    }


@pytest.mark.parametrize("write", WRITES)
@pytest.mark.parametrize("after_expiry", [False, True], ids=["settled", "unsettled"])
def test_live_files_cannot_be_removed_or_replaced(table, wire, write, after_expiry):
    first, _ = commit_files(table)
    _, live = commit_files(table)
    if after_expiry:
        table.expire(first)
    for key in live | {table.metadata_file()}:
        before = content(table, wire, key)
        response = write(table, wire, key)
        assert (response.status, response.code) == (403, "AccessDenied"), key
        assert "db.t" in response.text("Message")
        assert content(table, wire, key) == before


@pytest.mark.parametrize("write", WRITES)
def test_expired_files_can_be_removed_or_replaced_at_once(table, wire, write):
    first, expired = commit_files(table)
    commit_files(table)
    table.expire(first)
    for key in expired:
        before = content(table, wire, key)
        assert write(table, wire, key).status in (200, 204), key
        assert content(table, wire, key) != before


def test_a_batch_deletes_all_but_the_live_files(table):
    first, _ = commit_files(table)
    _, live = commit_files(table)
    table.data(3)  # Orphans.
    table.expire(first)
    live.add(table.metadata_file())
    assert table.delete(table.keys()) == live
    assert table.keys() == live


def test_removed_statistics_can_be_deleted(table):
    snapshot = table.commit(table.manifest(table.data()))
    statistics = table.add_statistics()
    table.update({"action": "remove-statistics", "snapshot-id": snapshot})
    assert table.delete(statistics) == {statistics[1]}


@pytest.mark.parametrize("scheme", ["s3", "s3a", "s3n"])
def test_existing_entries_and_old_manifests_stay_pinned(server, warehouse, scheme):
    table = HandmadeTable(server, warehouse, scheme=scheme).create()
    carried, removed, shared, adopted = table.data(4)
    old = table.manifest([shared])
    first = table.commit(table.manifest([carried, removed]), old)
    table.commit(table.manifest(existing=[carried, adopted], deleted=[removed]), old)
    assert table.delete([carried, removed, shared, adopted]) == {
        carried,
        removed,
        shared,
        adopted,
    }
    table.expire(first)
    assert table.delete([carried, removed, shared, adopted]) == {
        carried,
        shared,
        adopted,
    }


def test_a_released_manifest_is_pinned_again_when_it_returns(table):
    data, probe = table.data(2)
    old = table.manifest([data])
    first = table.commit(old, table.manifest([probe]))
    table.commit(table.manifest(table.data()))
    table.expire(first)
    assert not table.delete([probe])  # This has run the release.
    table.commit(old)
    assert table.delete([data, table.key(old.manifest_path)]) == {
        data,
        table.key(old.manifest_path),
    }


def test_a_file_of_two_tables_is_pinned_until_both_release_it(server, table):
    other = HandmadeTable(server, table.bucket, "other").create()
    data = table.data()
    snapshots = [(each, each.commit(each.manifest(data))) for each in (table, other)]
    for (each, snapshot), kept in zip(snapshots, [set(data), set()], strict=True):
        each.commit()
        each.expire(snapshot)
        assert table.delete(data) == kept


def test_paths_outside_the_warehouse_are_not_checked(table):
    data = table.data()
    table.commit(
        table.manifest(
            ["/path/to/data-a.parquet", f"s3://{table.bucket}-other/a.parquet", *data]
        )
    )
    assert table.delete(data) == set(data)


@pytest.mark.parametrize("count", [99, 1200])
def test_a_large_commit_is_pinned_ahead(table, count):
    data = many_files(table, count)
    snapshot = table.commit(table.manifest(data))
    table.commit(table.manifest(existing=data[:10]))
    assert table.delete(data) == set(data)
    table.expire(snapshot)
    assert table.delete(data) == set(data[:10])


def test_a_table_can_be_created_with_many_files(server, warehouse):
    table = HandmadeTable(server, warehouse)
    data = many_files(table, 150)
    table.update(
        {"action": "add-schema", "schema": SCHEMA},
        {"action": "set-current-schema", "schema-id": -1},
        {"action": "add-spec", "spec": {"spec-id": 0, "fields": []}},
        {"action": "set-default-spec", "spec-id": -1},
        {"action": "add-sort-order", "sort-order": {"order-id": 0, "fields": []}},
        {"action": "set-default-sort-order", "sort-order-id": -1},
        {"action": "set-location", "location": table.path("t")},
        *table.snapshot_updates(table.manifest(data))[1],
        requirements=[{"type": "assert-create"}],
    )
    assert table.delete(data) == set(data)


@pytest.mark.parametrize(
    "missing", ["data file", "data file of a large commit", "manifest", "manifest list"]
)
def test_a_commit_that_names_a_deleted_file_is_rejected(table, missing):
    data = many_files(table, 1001 if "large" in missing else 2)
    manifest = table.manifest(data)
    snapshot, updates = table.snapshot_updates(manifest)
    key = {
        "manifest": table.key(manifest.manifest_path),
        "manifest list": table.lists[snapshot],
    }.get(missing, data[-1])
    assert not table.delete([key])
    before = table.metadata_file()
    response = table.send(updates)
    assert failure(response)[0] == 400 and key in response.text
    assert table.metadata_file() == before
    assert table.delete(table.keys()) == {before}


@pytest.mark.parametrize("kind", ["manifest", "manifest list"])
@pytest.mark.parametrize(
    "damage",
    [
        lambda body: b"",
        lambda body: body[:-5],
        lambda body: body[:-1] + bytes([body[-1] ^ 1]),
        lambda body: b"PAR1" * 100,
    ],
    ids=["empty", "truncated", "sync", "other"],
)
def test_a_commit_with_a_corrupt_file_is_rejected(table, wire, kind, damage):
    manifest = table.manifest(table.data())
    snapshot, updates = table.snapshot_updates(manifest)
    key = (
        table.key(manifest.manifest_path)
        if kind == "manifest"
        else table.lists[snapshot]
    )
    table.put(key, damage(content(table, wire, key)))
    before = table.metadata_file()
    response = table.send(updates)
    assert failure(response)[0] == 400 and key in response.text
    assert table.metadata_file() == before


def register(table, name, key):
    table.rest.ok(
        "POST",
        "namespaces/db/register",
        {"name": name, "metadata-location": table.path(key)},
    )


def is_pinned(table, wire, key):
    """Writes the object's own content over it, which is harmless where it succeeds."""
    return (
        wire.put(f"/{table.bucket}/{key}", body=content(table, wire, key)).status == 403
    )


def test_a_drop_keeps_all_files_and_the_table_can_be_registered_again(table, wire):
    """lakekeeper/lakekeeper#1735: a drop without `purgeRequested` purged, so Trino's unregister deleted data."""
    live = commit_files(table)[1] | commit_files(table)[1] | {table.metadata_file()}
    metadata, before = table.metadata_file(), table.keys()
    table.drop()
    assert not any(is_pinned(table, wire, key) for key in live)
    register(table, "t", metadata)
    wait_until(lambda: all(is_pinned(table, wire, key) for key in live))
    assert table.keys() == before
    assert table.delete(before) == live


def test_nothing_is_released_while_a_manifest_is_unreadable(table, wire):
    first, old = commit_files(table)
    hidden = table.data()
    lost = table.manifest(hidden)
    second = table.commit(lost)
    commit_files(table)
    metadata = table.metadata_file()
    table.drop()
    table.put(table.key(lost.manifest_path), b"damaged")
    register(table, "t", metadata)
    wait_until(lambda: all(is_pinned(table, wire, key) for key in old))
    table.expire(first)
    assert table.delete(old) == old
    table.expire(second)
    assert not table.delete(old | set(hidden))


def test_a_purge_deletes_only_the_tables_own_files(server, table):
    other = HandmadeTable(server, table.bucket, "other").create()
    shared, orphan = table.data(2)
    other.commit(other.manifest([shared]))
    outside = table.put("t2/data.parquet")
    commit_files(table)
    table.commit(table.manifest([shared, outside, *table.data()]))
    stored = table.keys()
    kept = {shared, orphan, outside} | {k for k in stored if k.startswith("other/")}
    table.drop(purge=True)
    wait_until(lambda: table.untrashed_keys() <= kept)
    assert table.untrashed_keys() == kept


def test_a_purge_right_after_a_registration_deletes_all_files(table):
    commit_files(table)
    metadata = table.metadata_file()
    table.drop()
    register(table, "t", metadata)
    table.drop(purge=True)
    wait_until(lambda: not table.untrashed_keys())


def test_a_purge_deletes_nothing_if_gc_is_disabled(server, warehouse):
    table = HandmadeTable(server, warehouse).create(**{"gc.enabled": "false"})
    commit_files(table)
    before = table.keys()
    table.drop(purge=True)
    for name in (
        "first",
        "second",
    ):  # The second purge runs in a later pass of the job than the table's clean-up.
        HandmadeTable(server, warehouse, name).create().drop(purge=True)
        wait_until(lambda: table.untrashed_keys() <= before)
    assert table.untrashed_keys() == before


def test_a_client_that_cleans_up_after_a_committed_create_leaves_the_table_readable(
    catalog, server, warehouse
):
    """apache/iceberg#15050: a proxy turned the response into a 503, and the client deleted its files."""
    with catalog.create_table_transaction("db.t", schema=rows(1).schema) as transaction:
        transaction.append(rows(20))
    files = HandmadeTable(server, warehouse)
    assert (
        len(files.delete(files.keys())) == 4
    )  # Metadata file, manifest list, manifest and data file.
    assert catalog.load_table("db.t").scan().to_arrow().num_rows == 20


def test_a_retried_commit_is_replayed_or_its_clean_up_is_rejected(table):
    """Altinity/ClickHouse#1982: the response was lost, the retry got 409, and the client deleted its files."""
    data = table.data()
    manifest = table.manifest(data)
    snapshot, updates = table.snapshot_updates(manifest)
    empty = [{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": None}]
    key = {"Idempotency-Key": str(uuid.uuid4())}
    assert [table.send(updates, empty, headers=key).status_code for _ in range(2)] == [
        200,
        200,
    ]
    assert table.send(updates, empty).status_code == 409
    written = {*data, table.key(manifest.manifest_path), table.lists[snapshot]}
    assert table.delete(written) == written


def test_pyiceberg_expires_snapshots_and_their_files_can_be_deleted(
    catalog, server, warehouse
):
    written = catalog.create_table("db.t", schema=rows(1).schema)
    written.append(rows(10))
    first = written.current_snapshot().snapshot_id
    old = [task.file.file_path for task in written.scan().plan_files()]
    written.overwrite(rows(5))
    written.maintenance.expire_snapshots().by_id(first).commit()
    files = HandmadeTable(server, warehouse)
    assert files.key(old[0]) not in files.delete(files.keys())
    assert catalog.load_table("db.t").scan().to_arrow().num_rows == 5


def test_expired_files_are_released_while_commits_continue(server, table):
    stop, live = threading.Event(), set()
    expired = many_files(table, 200)
    snapshots = [table.commit(table.manifest([key])) for key in expired[:30]] + [
        table.commit(table.manifest(expired))
    ]
    table.commit()
    remover = HandmadeTable(server, table.bucket)
    remover.s3 = server.client(retries=3)  # On a busy machine, a release can outlast one request, which gets SlowDown.

    def append():
        while not stop.is_set():
            data = table.data()
            table.commit(table.manifest(data))
            live.update(data)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        appending = pool.submit(append)
        try:
            for snapshot in snapshots:
                remover.expire(snapshot)
                assert not remover.delete([table.lists[snapshot]])
            assert not remover.delete(expired)
        finally:
            stop.set()
    appending.result()
    assert live and table.delete(live) == live


def test_kill_during_a_release_loses_no_pin_and_keeps_none(make_server, rng):
    server = make_server().start()
    table = own_table(server)
    data = many_files(table, 2200)
    live = set(rng.sample(data, 100))
    everything = table.manifest(data)
    current = table.manifest(existing=live)
    for _ in range(3):
        snapshot = table.commit(everything)
        table.commit(current)
        table.expire(snapshot)
        # Deleting a live file starts the release. The sleep moves the kill to a different step of it in each round.
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            deleting = pool.submit(table.delete, [min(live)])
            time.sleep(rng.uniform(0.005, 0.1))
            server.kill()
        assert isinstance(
            deleting.exception(), botocore.exceptions.BotoCoreError
        ) or deleting.result() == {min(live)}
        table.connect(server.start())
        assert table.delete(live) == live
    assert table.delete(data) == live


def test_a_purge_continues_after_a_kill(make_server):
    server = make_server().start()
    table = own_table(server)
    table.commit(table.manifest(many_files(table, 1100)))
    table.drop(purge=True)
    table.connect(server.restart())
    wait_until(lambda: not table.untrashed_keys())


def test_any_node_enforces_and_releases_pins(make_cluster):
    cluster = make_cluster().start(WAIT_SECONDS_MAX)
    table = own_table(cluster.nodes[0])
    snapshots = [commit_files(table) for _ in range(len(cluster.nodes) + 1)]
    for node, (snapshot, keys) in zip(cluster.nodes, snapshots, strict=False):
        remover = HandmadeTable(node, "lake")
        assert remover.delete(keys) == keys
        table.expire(snapshot)
        assert not remover.delete(keys)
    table.drop(purge=True)
    wait_until(lambda: not table.untrashed_keys())


def test_an_administrator_can_switch_the_guard_off_and_on(server, table):
    firn, name = Firn(server), f"{table.bucket}/db.t"
    first, second = table.data(2)
    manifest = table.manifest([first, second])
    table.commit(manifest)
    assert firn.json("table", "guard", name, "off") == {"table": name, "guard": False}
    assert not table.delete([first])
    later = table.data()
    table.commit(manifest, table.manifest(later))
    assert firn.text("table", "guard", name, "on") == f"The guard of {name} is on.\n"
    assert table.delete([second, *later]) == {second, *later}
    assert "no table" in firn.refused("table", "guard", f"{name}2", "off")
    assert firn.run("table", "guard", "db.t", "off").returncode != 0
