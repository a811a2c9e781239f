"""Iceberg tables on encrypted objects: the catalog's files, compaction and the trash."""

import pytest

from harness.compaction import check_snapshot, ids, large_files, new_table, small_files
from harness.encryption import WRITE, kms, mode_of, set_default
from harness.manifest_schemas import DATA
from harness.table_admin import TableAdmin


@pytest.fixture(scope="module")
def server(server_with_keys):
    return server_with_keys


@pytest.fixture(scope="module")
def s3(server):
    return server.client()


def key_of(path):
    return path.split("/", 3)[3]


def protection(s3, table, path):
    head = s3.head_object(Bucket=table.warehouse, Key=key_of(path))
    return head.get("SSEKMSKeyId") or mode_of(head)


def encrypted(s3, table, files, parameters):
    """Encrypts files that no commit names yet."""
    for file in files:
        s3.put_object(Bucket=table.warehouse, Key=key_of(file.path), Body=table.objects.get(file.path), **parameters)
    return files


def stored(s3, table):
    return {f"s3://{table.warehouse}/{each['Key']}" for each in s3.list_objects_v2(Bucket=table.warehouse)["Contents"]}


def compact(server, table):
    """Returns the numbers of stitched and rewritten files."""
    before = table.rows()
    result = TableAdmin(server).compact(table.full_name)
    assert result["outcome"] == "changed" and table.rows() == before, result
    check_snapshot(table)
    return result["counts"]["files_stitched"], result["counts"]["files_rewritten"]


def test_every_file_of_a_table_gets_the_bucket_default_through_all_jobs(server, s3):
    table, admin = new_table(server), TableAdmin(server)
    earlier = stored(s3, table)
    set_default(s3, table.warehouse, "sales")
    table.commit(large_files(table, 2))
    assert compact(server, table) == (2, 0)
    table.commit(large_files(table, 2, 20))
    assert compact(server, table) == (3, 0)  # One input is itself stitched.
    table.commit(small_files(table, 2, 40))
    table.delete_where(lambda row: row["id"] in (3, 41))
    assert compact(server, table)[1] > 0
    assert {protection(s3, table, path) for path in stored(s3, table) - earlier} == {"sales"}

    before = {path: table.objects.get(path) for path in table.reachable()}
    trashed = admin.expire(table.full_name, older_than="0s", retain_last=1)["counts"]["files_trashed"]
    assert admin.restore_trash(table.full_name)["counts"]["files_restored"] == trashed > 0
    assert {path: table.objects.get(path) for path in before} == before
    admin.orphans(table.full_name, older_than="0s")
    assert admin.empty_trash(table.full_name)["counts"]["files_deleted"] >= trashed
    assert ids(table) == sorted(set(range(60)) - {3, 41})


@pytest.mark.parametrize(("make", "inputs", "default", "counts", "output"), [
    (large_files, ("kms", "kms"), None, (2, 0), "sales"),
    (large_files, ("s3", "kms"), "sales", (2, 0), "sales"),
    (large_files, ("s3", "plain"), None, (0, 2), "s3"),
    (large_files, ("s3", "s3"), "legal", (2, 0), "legal"),
    (large_files, ("plain", "plain"), "legal", (0, 2), "legal"),
    (small_files, ("kms", "s3", "plain"), "sales", (0, 3), "sales"),
    (small_files, ("kms", "kms"), "legal", (0, 2), "sales"),
])
def test_an_output_is_never_weaker_than_an_input_or_the_default(server, s3, make, inputs, default, counts, output):
    table = new_table(server)
    files = make(table, len(inputs))
    for file, mode in zip(files, inputs, strict=True):
        encrypted(s3, table, [file], WRITE[mode])
    table.commit(files)
    if default:
        set_default(s3, table.warehouse, default)
    assert compact(server, table) == counts
    [file], snapshot = table.files(), table.snapshot()
    assert protection(s3, table, file.path) == output
    written = [snapshot["manifest-list"], *(each["manifest_path"] for each in table.manifests(snapshot)
                                            if each["added_files_count"])]
    assert {protection(s3, table, path) for path in written} == {default or output}


def test_files_under_different_kms_keys_are_not_merged(server, s3):
    table = new_table(server)
    for first, count, key in ((0, 2, "sales"), (100, 3, "legal")):
        table.commit(encrypted(s3, table, small_files(table, count, first), kms(key)))
    table.commit(small_files(table, 4, 200))
    result = TableAdmin(server).compact(table.full_name)
    assert {protection(s3, table, file.path): file.fields["record_count"] for file in table.files()} == {
        "sales": 20, "legal": 30, "plain": 40}
    assert result["skipped"] == {"The other small files have another KMS key.": 3}


def test_sse_c_files_are_skipped_with_that_reason(server, s3):
    table = new_table(server)
    hidden = encrypted(s3, table, small_files(table, 2), WRITE["c"])
    table.commit(hidden + small_files(table, 3, 100))
    result = TableAdmin(server).compact(table.full_name)
    reason = "The file, or a delete file that applies, is encrypted with a customer key (SSE-C)."
    assert (result["counts"]["files_rewritten"], result["skipped"]) == (3, {reason: 2})
    assert {file.path for file in hidden} < {file.path for file in table.files(DATA)}
