"""The policy `delete_versions`, and the warnings that cleanup frees no space without it."""

import pytest

from harness.catalog import table_path
from harness.firn import Firn
from harness.health import cleared, raised
from harness.identities import allow, deny, make_user
from harness.lifecycle_rules import put_rules, rule
from harness.table_admin import AUTOMATIC, AdminError, TableAdmin, wait_for
from harness.table_jobs import rows_of
from tables.test_versioned_tables import TRASH, VersionedTable


def expired(server, **options):
    """Returns a table, and the key of a data file that is in its trash."""
    table = VersionedTable(server, **options)
    _, replaced = table.replace(2, rows_of(1))
    table.replace(1, rows_of(2))
    table.job("expire", older_than="0s")
    return table, table.at(replaced)["Key"]


def test_the_original_and_its_marker_go_with_the_copy_and_not_before(server):
    table, key = expired(server)
    table.admin.policy(table.bucket, delete_versions="on")
    table.job("empty-trash", dry_run=True)
    assert table.job("restore-trash")["counts"]["files_restored"] == 3 and table.versions(key) == ([key], [])
    table.job("orphans", older_than="0s")
    assert table.versions(key) == ([key], [key])
    counts = table.job("empty-trash")["counts"]
    assert counts["files_deleted"] == 3 and "bytes_kept" not in counts
    assert table.versions() == (table.current_keys(), []) and table.rows()[0]["id"] == 2


def test_other_versions_of_the_key_stay_hidden(server):
    table = VersionedTable(server)
    table.admin.policy(table.full_name, delete_versions="on")
    at = table.at(table.store("data", ".parquet", b"first"))
    first = table.s3.head_object(**at)["VersionId"]
    table.s3.put_object(**at, Body=b"second")
    table.job("orphans", older_than="0s")
    table.job("empty-trash")
    assert table.versions(at["Key"]) == ([at["Key"]], [at["Key"]]) and not table.current_keys(at["Key"])
    assert table.s3.get_object(**at, VersionId=first)["Body"].read() == b"first"


def test_a_locked_original_keeps_its_copy_until_the_lock_ends(server):
    table = VersionedTable(server, lock=True)
    table.admin.policy(table.full_name, delete_versions="on")
    at = table.at(table.store("data", ".parquet", b"orphan"))
    held = at | {"VersionId": table.s3.head_object(**at)["VersionId"]}
    table.s3.put_object_legal_hold(**held, LegalHold={"Status": "ON"})
    table.job("orphans", older_than="0s")
    assert table.job("empty-trash")["skipped"] == {"its old version is locked": 1}
    assert table.versions(at["Key"]) == ([at["Key"]], [at["Key"]])
    table.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    table.job("empty-trash")
    assert table.versions(at["Key"]) == table.versions(TRASH) == ([], [])


def test_a_purged_table_can_come_back_and_then_leaves_nothing(server):
    table, _ = expired(server)
    table.admin.policy(table.full_name, delete_versions="on")
    table.rest.ok("DELETE", table_path("t") + "?purgeRequested=true")
    wait_for(lambda: not table.current_keys("db/"))
    table.admin.undrop(table.full_name)
    assert table.rows()[0]["id"] == 2
    table.rest.ok("DELETE", table_path("t") + "?purgeRequested=true")
    assert Firn(server).json("table", "forget", table.full_name)["bytes_kept"] == 0
    assert table.versions() == ([], [])


def test_a_purge_without_a_retention_leaves_nothing(make_server):
    table = VersionedTable(make_server(environment=AUTOMATIC).start())
    table.replace(0, rows_of(1))
    table.admin.policy(table.bucket, delete_versions="on", trash_retention="0s")
    table.rest.ok("DELETE", table_path("t") + "?purgeRequested=true")
    wait_for(lambda: table.versions() == ([], []))


def test_versions_in_an_extra_location_stay(server):
    table = VersionedTable(server)
    table.admin.policy(table.full_name, delete_versions="on", extra_location=f"s3://{table.bucket}/raw")
    table.s3.put_object(Bucket=table.bucket, Key="raw/source.parquet", Body=b"source")
    imported = table.data_file(rows_of(1))
    imported.fields["file_path"] = f"s3://{table.bucket}/raw/source.parquet"
    table.commit([imported])
    table.replace(0, rows_of(2))
    table.job("expire", older_than="0s")
    table.job("empty-trash")
    assert table.versions("raw/") == (["raw/source.parquet"],) * 2 and table.versions(TRASH) == ([], [])


@pytest.mark.parametrize("is_purged", [False, True])
def test_versions_in_a_shared_location_stay(server, is_purged):
    table, key = expired(server)
    table.update({"action": "set-properties", "updates": {"firn.shared-location": "true"}})
    table.admin.policy(table.full_name, delete_versions="on")
    if is_purged:
        table.rest.ok("DELETE", table_path("t") + "?purgeRequested=true")
        wait_for(lambda: not table.current_keys("db/"))
        for copy in filter(lambda each: each.endswith(".metadata.json"), table.current_keys(TRASH)):
            text = table.s3.get_object(Bucket=table.bucket, Key=copy)["Body"].read()
            table.s3.put_object(Bucket=table.bucket, Key=copy, Body=text.replace(b"firn.shared-location", b"other"))
        Firn(server).json("table", "forget", table.full_name)
    else:
        table.job("empty-trash")
    assert table.versions(key) == ([key], [key])
    assert not any(copy.endswith(key) for copy in table.current_keys(TRASH))


def test_it_needs_the_right_to_delete_versions_in_the_whole_bucket(server):
    table = VersionedTable(server)
    bucket = f"arn:aws:s3:::{table.bucket}"
    common = [allow("firn:SetTablePolicy"), allow("s3:DeleteObject")]
    for rights in ([], [allow("s3:DeleteObjectVersion", f"{bucket}/db/*")],
                   [allow("s3:DeleteObjectVersion"), deny("s3:DeleteObjectVersion", f"{bucket}/hr/*")]):
        admin = TableAdmin(make_user(server, common + rights))
        for target in (table.bucket, f"{table.bucket}/db", table.full_name):
            for value in ("on", "default"):
                with pytest.raises(AdminError, match="AccessDenied"):
                    admin.policy(target, delete_versions=value)
        assert admin.policy(table.full_name, delete_versions="off")
    admin = TableAdmin(make_user(server, [*common, allow("s3:DeleteObjectVersion", f"{bucket}/*")]))
    assert admin.policy(table.full_name, delete_versions="on")["policy"]["delete_versions"]["value"] == "on"


def test_without_it_the_versions_stay_and_the_commands_say_so(server):
    table, key = expired(server)
    firn = Firn(server)
    assert "--delete-versions on" in firn.text("table", "policy", table.bucket, "--managed")
    assert table.admin.policy(table.bucket)["policy"]["delete_versions"] == {"value": "off", "source": "default"}
    said = " ".join(firn.text("table", "trash", table.full_name, "--empty").split())
    assert "stay as old versions" in said and "--delete-versions on" in said and "bytes deleted 0 B" in said
    assert table.versions(key) == ([key], [key])

    def warns(prefix, **more):
        put_rules(table.s3, table.bucket, rule("old", prefix, NoncurrentVersionExpiration={"NoncurrentDays": 7} | more))
        return "warnings" in table.admin.policy(table.full_name)

    assert not warns("") and not warns("db/") and warns("logs/") and warns("", NewerNoncurrentVersions=1)


def test_the_health_list_names_a_bucket_whose_cleanup_frees_nothing(make_server):
    server = make_server(environment=AUTOMATIC).start()
    table, _ = expired(server)
    assert f"{table.bucket} --delete-versions on" in raised(server, "table_versions_kept", table.bucket)["remedy"]
    table.admin.policy(table.bucket, delete_versions="off")
    cleared(server, "table_versions_kept")
    table.rest.ok("DELETE", table_path("t") + "?purgeRequested=true")
    cleared(server, "table_versions_kept")
    table.admin.policy(table.bucket, delete_versions="default")
    raised(server, "table_versions_kept", table.bucket)
    put_rules(table.s3, table.bucket, rule("old", NoncurrentVersionExpiration={"NoncurrentDays": 7}))
    cleared(server, "table_versions_kept")
