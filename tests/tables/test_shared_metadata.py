"""A large metadata file refers to the start of the one before it. It must read as any other file does."""

import json

import pytest

from harness.backups import lose_metadata, restore
from harness.encryption import master_keys, mode_of, set_default
from harness.firn import Firn
from harness.sites import contents, make_site  # noqa: F401
from harness.streams import Stream

FILE_BYTES = 200_000


def long_stream(server, warehouse=None):
    """Its current file was written in full."""
    stream = Stream(server, warehouse).create().register_history(100, FILE_BYTES)
    stream.checkpoint()
    return stream


def current_key(stream):
    return json.loads(stream.send("GET")[1])["metadata-location"].split("/", 3)[3]


def commit_shares(stream):
    """Commits, and compares the stored file with the catalog's result. Only a composed object has such an ETag."""
    stream.checkpoint()
    stored = stream.server.client().get_object(Bucket=stream.warehouse, Key=current_key(stream))
    document = json.loads(stored["Body"].read())
    assert document == stream.metadata
    assert list(document)[:3] == ["format-version", "table-uuid", "snapshots"]
    assert stored["ContentType"] == "application/json"
    return stored["ETag"].endswith('-1"')


@pytest.fixture
def stream(server, warehouse):
    return long_stream(server, warehouse)


def test_a_file_is_written_in_full_only_when_its_tail_has_grown_or_its_start_has_changed(stream):
    assert [commit_shares(stream) for _ in range(60)].count(False) == 1
    stream.update({"action": "remove-snapshots", "snapshot-ids": [1]})
    assert json.loads(stream.objects.get(f"s3://{stream.warehouse}/{current_key(stream)}")) == stream.metadata
    assert commit_shares(stream)


def test_a_file_that_was_replaced_is_not_shared(server, stream):
    Firn(server).text("table", "guard", stream.full_name, "off")
    server.client().put_object(Bucket=stream.warehouse, Key=current_key(stream), Body=b" " * 2 * FILE_BYTES)
    assert [commit_shares(stream), commit_shares(stream)] == [False, True]


def test_a_compressed_file_is_not_shared(stream):
    stream.set({"write.metadata.compression-codec": "gzip"})
    stream.set({"write.metadata.compression-codec": "none"})
    assert commit_shares(stream)


def test_a_backup_opens_the_table_after_the_file_that_it_shares_was_deleted(make_server, tmp_path):
    server = make_server(environment={"FIRN_RECLAIM_GRACE": "1s"}).start()
    stream = long_stream(server)
    shared = current_key(stream)
    stream.set({"write.metadata.previous-versions-max": 1})
    assert commit_shares(stream)
    server.client().delete_object(Bucket=stream.warehouse, Key=shared)
    Firn(server).text("metadata", "backup", tmp_path / "backup")
    stream.checkpoint(3)
    stream.job("expire", older_than="0s", retain_last=5)
    lose_metadata(server)
    assert restore(server, tmp_path / "backup").returncode == 0
    stream.connect(server.start())
    assert stream.ids_at() == [1, 2]
    assert server.run_job("verify")["problems"] == 0


def test_each_file_has_the_encryption_of_its_time(make_server):
    server = make_server(environment=master_keys()).start()
    stream, s3 = long_stream(server), server.client()

    def encryption():
        head = s3.head_object(Bucket=stream.warehouse, Key=current_key(stream))
        return mode_of(head), head.get("SSEKMSKeyId", "").removeprefix("arn:aws:kms:") or None

    for mode, key in [("s3", None), ("kms", "sales"), ("kms", "legal"), ("plain", None)]:
        if mode == "plain":
            s3.delete_bucket_encryption(Bucket=stream.warehouse)
        else:
            set_default(s3, stream.warehouse, key)
        commit_shares(stream)
        assert encryption() == (mode, key)
        assert commit_shares(stream)
        assert encryption() == (mode, key)


def test_a_promoted_site_continues_the_table(make_site):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    stream = long_stream(east.server)
    east.add(west)
    assert commit_shares(stream)
    east.settle()
    assert contents(east.s3, stream.warehouse) == contents(west.s3, stream.warehouse)
    east.server.kill()
    west.firn.json("site", "promote", "--force")
    stream.connect(west.server)
    assert [commit_shares(stream), commit_shares(stream)] == [False, True]
    assert stream.ids_at() == [1, 2, 3, 4]
