"""Old metadata files, the limit of a table's metadata, and the warnings before it."""

import json

import pytest

from harness import backups
from harness.clocked_table import ClockedTable, clocked_table
from harness.firn import Firn
from harness.health import cleared, problems, raised
from harness.streams import Stream
from harness.table_admin import AUTOMATIC, wait_for
from harness.table_jobs import await_checked

LIMIT = 64 << 20
SHORT_LOG = {"write.metadata.previous-versions-max": "3"}


def touch(stream, count):
    for number in range(count):
        stream.set({"n": f"{stream.metadata['last-updated-ms']}-{number}"})


def test_a_requested_expiry_deletes_the_tables_own_files_that_have_left_the_log(server, warehouse):
    stream = Stream(server, warehouse).create(properties=SHORT_LOG).unmark()
    folder = f"{stream.refresh().metadata['location']}/metadata"
    stream.objects.put(
        f"{folder}/00001-other.metadata.json", json.dumps(stream.metadata | {"table-uuid": "0" * 32}).encode()
    )
    stream.objects.put(f"{folder}/v0001.metadata.json", json.dumps(stream.metadata).encode())
    touch(stream, 9)
    before = stream.sizes()
    preview = stream.job("expire", older_than="0s", dry_run=True)
    assert stream.sizes() == before
    result = stream.job("expire", older_than="0s")
    gone = {key: size for key, size in before.items() if key not in stream.sizes()}
    assert sorted(int(key.rsplit("/", 1)[1][:5]) for key in gone) == list(range(7))
    assert not any("other" in key for key in gone) and not stream.sizes(".firn-trash/")
    assert preview["counts"] == result["counts"] and result["outcome"] == "changed"
    assert (result["counts"]["metadata_files_removed"], result["counts"]["metadata_bytes_removed"]) == (
        7,
        sum(gone.values()),
    )


@pytest.mark.parametrize("properties", [{"firn.expire.metadata-files": "false"}, {"gc.enabled": "false"}])
def test_a_property_keeps_them(server, warehouse, properties):
    stream = Stream(server, warehouse).create(properties=SHORT_LOG | properties)
    touch(stream, 9)
    assert stream.job("expire", older_than="0s")["outcome"] == "unchanged"
    assert stream.metadata_files() == list(range(10))


def test_a_versioned_bucket_keeps_no_versions_of_them(server, warehouse):
    s3 = server.administrator.client()
    s3.put_bucket_versioning(Bucket=warehouse, VersioningConfiguration={"Status": "Enabled"})
    stream = Stream(server, warehouse).create(properties=SHORT_LOG)
    touch(stream, 9)
    stream.job("expire", older_than="0s")
    listed = s3.list_object_versions(Bucket=warehouse)
    assert len(listed["Versions"]) == 4 and "DeleteMarkers" not in listed


def test_they_stay_for_an_hour_after_they_were_current_and_then_go_without_a_commit(make_server, tmp_path):
    with clocked_table(make_server, tmp_path, properties=SHORT_LOG) as table:
        table.advance(3 * 3600)
        touch(table, 6)
        table.advance(50 * 60)
        assert "Old metadata files stay" in table.job("expire")["reason"]
        assert table.metadata_files() == list(range(7))
        assert table.advance(2 * 3600)["jobs"]["expire"]["due_unix_ms"] is None
        assert table.metadata_files() == [3, 4, 5, 6]


def test_a_new_table_loses_them_without_a_policy_and_an_older_one_only_with_it(make_server, tmp_path):
    with clocked_table(make_server, tmp_path, properties=SHORT_LOG) as new:
        old = ClockedTable(new.server, new.clock).create(properties=SHORT_LOG).unmark()
        chosen = ClockedTable(new.server, new.clock)
        chosen.create(properties=SHORT_LOG | {"write.metadata.delete-after-commit.enabled": "false"})
        for stream in (old, chosen, new):
            stream.checkpoint(9)
        new.advance(2 * 3600)
        assert new.metadata_files() == [6, 7, 8, 9] and len(new.snapshot_ids()) == 9
        assert (len(old.metadata_files()), len(chosen.metadata_files())) == (11, 10)
        old.admin.policy(old.warehouse, expire_older_than="30d")
        wait_for(lambda: len(old.metadata_files()) == 4)


def test_a_table_opens_after_the_restore_of_a_backup_whose_metadata_file_has_expired(make_server, tmp_path, rng):
    server = make_server(flags=["--reclaim-grace", "1"]).start()
    # A small file would be in the backup itself.
    stream = Stream(server).create(properties=SHORT_LOG | {"padding": rng.randbytes(100_000).hex()})
    stream.checkpoint(2)
    Firn(server).text("metadata", "backup", str(tmp_path / "backup"))
    stream.checkpoint(6)
    stream.job("expire", older_than="0s", retain_last=8)
    assert stream.metadata_files() == [5, 6, 7, 8]
    assert any("/00002-" in key for key in stream.sizes(".firn-trash/"))

    backups.lose_metadata(server)
    assert backups.restore(server, tmp_path / "backup").returncode == 0
    stream.connect(server.start())
    assert stream.ids_at() == [1, 2]


def test_many_old_files_that_nothing_removes_are_listed(make_server):
    server = make_server(environment=AUTOMATIC).start()
    stream = Stream(server).create(properties=SHORT_LOG).unmark()
    s3, folder = server.client(), stream.refresh().metadata["location"].split("/", 3)[3] + "/metadata"
    keys = [f"{folder}/00000-{number}.metadata.json" for number in range(64)]
    s3.put_object(Bucket=stream.warehouse, Key=keys[0], Body=json.dumps(stream.metadata).encode().ljust(16 << 20))
    for key in keys[1:]:
        s3.copy_object(Bucket=stream.warehouse, Key=key, CopySource={"Bucket": stream.warehouse, "Key": keys[0]})
    touch(stream, 5)
    assert "1.0 GiB" in raised(server, "table_metadata_files_kept", stream.full_name)["message"]
    stream.set({"firn.expire.metadata-files": "true"})
    cleared(server, "table_metadata_files_kept")
    stream.job("expire", older_than="0s")
    assert len(stream.metadata_files()) == 4


def test_the_warning_comes_a_week_before_the_limit_at_a_commit_every_ten_seconds(make_server):
    """Each snapshot here stands for ten, of 915 bytes each."""
    server = make_server(environment=AUTOMATIC).start()
    hourly = Stream(server).create().register_history(864, 8_000_000, every_ms=3_600_000)
    stream = Stream(server).create().register_history(864, 7_900_000, every_ms=99_000)
    message = raised(server, "table_metadata_growing", stream.full_name)["message"]
    assert "reaches the limit in 7 days" in message and "its oldest snapshots expire" in message
    wait_for(lambda: hourly.admin.show(hourly.full_name)["jobs"]["compact"]["last"])
    assert len(problems(server, "table_metadata_growing")) == 1

    stream.admin.policy(stream.full_name, expire_older_than="30d")
    assert raised(server, "table_metadata_growing", stream.full_name), "that age does not help"
    stream.admin.policy(stream.full_name, managed="on")
    cleared(server, "table_metadata_growing")


def test_the_warning_names_a_table_whose_own_retention_beats_the_count(make_server):
    server = make_server(environment=AUTOMATIC).start()
    stream = Stream(server).create().register_history(864, 7_900_000, every_ms=99_000)
    stream.set({"history.expire.max-snapshot-age-ms": 30 * 86_400_000})

    def is_listed_with(text):
        return text in raised(server, "table_metadata_growing", stream.full_name)["message"]

    for inherited in ({"managed": "on"}, {"expire_older_than": "60d"}):
        stream.admin.policy(stream.warehouse, **inherited)
        await_checked(stream.admin, stream.full_name)
        assert is_listed_with("within the age that the table asks to keep")
    stream.set({"history.expire.max-snapshot-age-ms": 86_400_000})
    cleared(server, "table_metadata_growing")
    stream.set({"history.expire.min-snapshots-to-keep": 100_000})
    assert is_listed_with("its commits fail")


def test_at_the_limit_the_oldest_snapshots_expire_and_the_commit_succeeds(make_server):
    server = make_server(environment=AUTOMATIC, flags=["--metadata-cache", "64MiB"]).start()
    stream = Stream(server).create().register_history(400, LIMIT - 100, every_ms=60_000)
    too_much = {"requirements": [], "updates": [{"action": "set-properties", "updates": {"note": "n" * 1000}}]}
    stream.admin.policy(stream.warehouse, expire="off")
    wait_for(lambda: "its commits fail" in raised(server, "table_metadata_growing", stream.full_name)["message"])
    status, content = stream.send("POST", too_much)
    assert status == 400 and b"expire some snapshots first" in content

    stream.admin.policy(stream.warehouse, expire="default")
    assert stream.admin.show(stream.full_name)["snapshots"] == 400, "nothing expires before a commit needs the room"
    assert stream.send("POST", too_much)[0] == 200
    kept = [each["snapshot-id"] for each in stream.metadata["snapshots"]]
    points = [ref["snapshot-id"] for name, ref in stream.metadata["refs"].items() if name != "main"]
    assert kept == sorted(points) + list(range(101, 401)) and 1 <= len(points) <= 2
    history = wait_for(lambda: stream.admin.history(stream.full_name)["history"])
    assert history[0]["reason"].startswith("The table's metadata had reached its limit. Removed")
