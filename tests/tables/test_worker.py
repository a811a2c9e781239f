"""The table worker with large bitmaps and large outputs."""

import io
import json
import random
import struct

import pyarrow
import pyarrow.parquet
import pytest

from harness.compaction import ids, new_table, rows, small_files
from harness.manifest_schemas import DATA, POSITION_DELETES
from harness.table_admin import TableAdmin
from harness.table_reader import FILE_PATH_ID, POSITION_ID
from harness.table_writer import COLUMNS, arrow_schema, parquet_bytes
from harness.worker_gate import WorkerGate

ROWS = 200_000


def numbered_file(table, first):
    content = pyarrow.table([pyarrow.array(range(first, first + ROWS))], schema=arrow_schema(COLUMNS[:1]))
    return table.raw_file(parquet_bytes(content), ROWS)


def delete_file(table, data, positions):
    if table.metadata["format-version"] == 3:
        return table.vector_file(data, positions)
    content = pyarrow.table({"file_path": [data.path] * len(positions), "pos": sorted(positions)})
    body = parquet_bytes(content, row_group_size=30_000, data_page_size=10_000)
    return table.raw_file(body, len(positions), content=POSITION_DELETES, referenced_data_file=data.path)


def read_parquet(table, file):
    return pyarrow.parquet.read_table(io.BytesIO(table.objects.get(file.path)))


def read_vector(table, file, data):
    body = table.objects.get(file.path)
    size, flags, magic = struct.unpack("<II4s", body[-12:])
    assert (body[:4], body[-16 - size : -12 - size], flags, magic) == (b"PFA1", b"PFA1", 0, b"PFA1")
    (blob,) = json.loads(body[-12 - size : -12])["blobs"]
    assert blob == {
        "type": "deletion-vector-v1",
        "fields": [2147483645],
        "snapshot-id": -1,
        "sequence-number": -1,
        "offset": file.fields["content_offset"],
        "length": file.fields["content_size_in_bytes"],
        "properties": {"referenced-data-file": data.path, "cardinality": str(file.fields["record_count"])},
    }
    return list(table.vector(file))


def read_positions(table, file, data):
    content = read_parquet(table, file)
    assert [int(field.metadata[b"PARQUET:field_id"]) for field in content.schema] == [FILE_PATH_ID, POSITION_ID]
    assert content["file_path"].unique().to_pylist() == [data.path]
    for side in ("lower_bounds", "upper_bounds"):
        assert {"key": FILE_PATH_ID, "value": data.path.encode()} in file.fields[side]
    positions = content["pos"].to_pylist()
    assert positions == sorted(positions)
    return positions


@pytest.mark.parametrize("format_version", [2, 3])
def test_dense_sparse_and_consecutive_deletes_are_applied_and_carried_over(make_server, tmp_path, format_version):
    """The positions need all three kinds of Roaring container."""
    gate = WorkerGate(tmp_path / "gate")
    server = make_server(environment=gate.environment).start()
    table, chance = new_table(server, format_version), random.Random(7)
    files = [numbered_file(table, 0), numbered_file(table, ROWS)]
    early, late = (
        {*chance.sample(range(65_536), 9000), *range(start, start + 40_000), *chance.sample(range(ROWS), 300), ROWS - 1}
        for start in (70_000, 120_000)
    )
    table.commit(files)
    applied = delete_file(table, files[0], early)
    table.commit([applied])
    with gate.holding(TableAdmin(server), table.full_name) as result:
        table.commit([delete_file(table, files[0], early | late), delete_file(table, files[1], late)], [applied])

    assert result["counts"]["outputs_discarded"] == 0, result
    (data,), (carried,) = table.files(DATA), table.files(POSITION_DELETES)
    written = read_parquet(table, data)["id"].to_pylist()
    assert sorted(written) == [each for each in range(2 * ROWS) if each not in early]
    positions = (read_vector if format_version == 3 else read_positions)(table, carried, data)
    assert sorted(written[each] for each in positions) == sorted((late - early) | {ROWS + each for each in late})
    assert (carried.fields["referenced_data_file"], carried.fields["record_count"]) == (data.path, len(positions))


def test_a_vector_supersedes_a_position_delete_file_only_for_its_data_file(server):
    table = new_table(server)
    first, second = small_files(table, 2)
    table.commit([first, second])
    table.commit([table.position_delete_file([(first, 1), (second, 1), (second, 10**12)])])
    table.update({"action": "upgrade-format-version", "format-version": 3})
    table.commit([table.vector_file(first, {2})])
    assert TableAdmin(server).compact(table.full_name)["counts"]["files_removed"] == 2
    assert ids(table) == [each for each in range(20) if each not in (2, 11)]


def test_a_large_output_is_stored_in_parts(server, rng):
    table = new_table(server, properties={"write.parquet.compression-codec": "uncompressed"})
    values = [rng.randbytes(50_000).hex() for _ in range(180)]
    for half in (range(90), range(90, 180)):
        content = [row for each in half for row in rows([each], value=values[each])]
        options = {"compression": "none"}
        table.commit([table.file_of_rows(COLUMNS, content, None, options, lower_bounds=[], upper_bounds=[])])
    assert TableAdmin(server).compact(table.full_name, method="rewrite")["outcome"] == "changed"

    (data,) = table.files()
    assert read_parquet(table, data).sort_by("id")["value"].to_pylist() == values
    head = server.client().head_object(Bucket=table.warehouse, Key=data.path.split("/", 3)[3])
    assert head["ETag"].endswith('-3"') and head["ContentLength"] == data.fields["file_size_in_bytes"]
    assert "Uploads" not in server.client().list_multipart_uploads(Bucket=table.warehouse)
