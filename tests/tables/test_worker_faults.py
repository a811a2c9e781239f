"""The table worker dies, misbehaves or meets a bad delete file. The job gives a reason and leaves nothing behind."""

import json
import os
import pathlib
import shutil
import signal
import struct
import sys
import zlib

import pyarrow
import pytest

from harness.compaction import ids, new_table, rows, small_files
from harness.manifest_schemas import POSITION_DELETES
from harness.rewritten_table import RewrittenTable, arrow_rows, list_of, optional, struct_of
from harness.server import REPOSITORY, FirnServer, find_binary
from harness.table_admin import TableAdmin, wait_for
from harness.table_reader import VECTOR_MAGIC
from harness.table_writer import parquet_bytes
from harness.worker_gate import WorkerGate


def real_worker():
    return find_binary().resolve().parents[1] / "lib/firn/firn-table-worker"


class Rig:
    """A server whose worker program a test can replace."""

    def __init__(self, folder):
        self.folder, self.program = folder, folder / "worker"
        environment = {"FIRN_TABLE_WORKER": str(self.program)}
        self.server = FirnServer(folder / "data", flags=["--metrics-public"], environment=environment)
        self.admin = TableAdmin(self.server)

    def restore(self):
        self.program.unlink(missing_ok=True)
        self.program.symlink_to(real_worker())

    def install(self, script):
        self.program.unlink()
        self.program.write_text(script)
        self.program.chmod(0o755)

    def install_python(self, code):
        self.install(
            f"#!{sys.executable} -IBS\nimport os, sys, time\nsys.path.append({str(REPOSITORY / 'tests/harness')!r})\n"
            f"from scripted_worker import *\n{code}\nos.read(3, 1)\n"
        )

    def table(self, format_version=2):
        table = new_table(self.server, format_version)
        table.commit(small_files(table, 2))
        return table

    def compaction_changes_nothing(self, table, reason):
        before = stored(self.server, table)
        check_failure(self.admin.compact(table.full_name), reason)
        assert stored(self.server, table) == before
        wait_for(lambda: not workers(self.server))


def stored(server, table):
    s3 = server.client()
    assert s3.list_multipart_uploads(Bucket=table.warehouse).get("Uploads", []) == []
    objects = {each["Key"]: each["ETag"] for each in s3.list_objects_v2(Bucket=table.warehouse)["Contents"]}
    return table.refresh().metadata, objects


def check_failure(result, reason):
    assert result["outcome"] in ("unchanged", "failed"), result
    assert reason in json.dumps([result["reason"], result.get("skipped")]), result


def status_of(pid):
    """The fields of /proc/PID/stat from the state on. Empty if the process is gone."""
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    except (FileNotFoundError, ProcessLookupError):
        return []


def workers(server):
    """Includes zombies."""
    parent = [str(server.process.pid)]
    return [int(pid) for pid in os.listdir("/proc") if pid.isdigit() and status_of(pid)[1:2] == parent]


@pytest.fixture(scope="module")
def running_rig(tmp_path_factory):
    rig = Rig(tmp_path_factory.mktemp("worker"))
    rig.restore()
    rig.server.start()
    yield rig
    assert rig.server.stop() == 0, rig.server.log_tail()
    shutil.rmtree(rig.server.root)


@pytest.fixture
def rig(running_rig):
    running_rig.restore()
    return running_rig


def test_a_missing_program_is_named_and_the_next_job_recovers(rig):
    table = rig.table()
    rig.program.unlink()
    rig.compaction_changes_nothing(table, f"{rig.program}: No such file")
    rig.restore()
    assert rig.admin.compact(table.full_name)["outcome"] == "changed"
    assert ids(table) == list(range(20))
    assert 1 << 20 < rig.server.metrics()["firn_table_worker_peak_resident_bytes"] < 512 << 20


KILL = "os.kill(os.getpid(), 9)"
FAULTS = {
    "killed in an upload": (f"w.write(9); {KILL}", "was killed"),
    "killed after a small output": (f"w.write(1); w.close(); {KILL}", "was killed"),
    "killed after a large output": (f"w.write(9); w.close(); {KILL}", "was killed"),
    "fails with binary text": (r"w.write(1); w.close(); w.send(FAILURE, b'a\xff\nb')", "a? b"),
    "reads an unnamed file": ("w.read(w.input_path + '.other')", "does not name"),
    "reads too much": ("w.read(w.input_path, 0, 1 << 40)", "invalid range"),
    "writes after closing": ("w.write(1); w.close(); w.write(1)", "unexpected message"),
    "sends garbage": ("w.socket.sendall(bytes(16))", "not a frame"),
    "announces 4 GiB": ("w.socket.sendall(HEADER.pack(b'FTWP', w.version, RESULT, 2**32 - 1, 0))", "oversized"),
    "reports another path": ("w.write(1); w.close(); w.succeed(w.input_path, 20, 1 << 20)", "the path is not"),
    "reports another size": ("w.write(1); w.close(); w.succeed(w.output_path, 20, 5)", "the size is not"),
    "reports an open output": ("w.write(9); w.succeed(w.output_path, 20, 9 << 20)", "the size is not"),
}


@pytest.mark.parametrize("fault", FAULTS)
def test_a_faulty_worker_leaves_nothing_behind(rig, fault):
    code, reason = FAULTS[fault]
    rig.install_python(f"w = ScriptedWorker()\n{code}")
    rig.compaction_changes_nothing(rig.table(), reason)


def test_a_worker_of_another_release_asks_for_a_restart(rig):
    rig.install_python("ScriptedWorker(version=1)")
    rig.compaction_changes_nothing(rig.table(), "Restart firnd")


@pytest.mark.parametrize("mebibytes", [1, 9])
def test_an_output_never_replaces_an_object(rig, tmp_path, mebibytes):
    table, note = rig.table(), tmp_path / "output"
    rig.install_python(
        f"w = ScriptedWorker()\nw.write({mebibytes})\nos.symlink(w.output_path, {str(note)!r})\n"
        f"while os.path.islink({str(note)!r}): time.sleep(0.01)\nw.close()"
    )
    request = rig.admin.start("compact", table.full_name)
    wait_for(note.is_symlink)
    path = os.readlink(note)
    uploads = rig.server.client().list_multipart_uploads(Bucket=table.warehouse).get("Uploads", [])
    assert len(uploads) == (mebibytes > 8)
    table.objects.put(path, b"mine")
    note.unlink()
    check_failure(rig.admin.wait(request), "already exists")
    assert table.objects.get(path) == b"mine" and stored(rig.server, table)


@pytest.mark.parametrize("sort", [False, True])
def test_an_output_that_differs_from_its_inputs_is_not_committed(rig, sort):
    kinds = {"a": "long", "b": "long", "real": "float", "text": "string", "items": list_of(list_of("int")),
             "inner": struct_of(optional("x", "int")), "key": "int"}
    created = new_table(rig.server, columns=[optional(name, kind) for name, kind in kinds.items()])
    table = RewrittenTable(rig.server, created.warehouse).refresh()
    if sort:
        table.sort_by(("key", "identity", "asc", "nulls-last"))
    first = {"a": 0, "b": 1, "real": 0.0, "text": "", "items": [[1, 2], [3]], "inner": {"x": None}}
    second = {"a": 2, "b": 3, "real": 1.0, "text": "long" * 20, "items": []}
    table.add([first, second, {"a": 9}])
    table.commit([table.key_file([table.field("a")], [{"a": 9}])])

    def store(*content):
        body = parquet_bytes(arrow_rows(table.fields, list(content)), write_statistics=False)
        rig.install_python(f"replace_output({str(real_worker())!r}, {body!r})")

    changes = [{"a": None}, {"a": -(2**63)}, {"a": 1, "b": 0}, {"real": -0.0}, {"text": None}, {"text": "\0"},
               {"items": [[1], [2, 3]]}, {"items": [[2, 1], [3]]}, {"items": [[1, 2], [3], []]}, {"inner": None}]
    for wrong in [*((first | change, second) for change in changes), (second, first), (first, first),
                  (first | {"b": 3}, second | {"b": 1}), (first, second | {"text": "long" * 19 + "lone"})]:
        store(*wrong)
        assert "read back" in table.rejection(), wrong
    store(first, second)
    table.rewrite()


def test_a_task_that_needs_too_much_memory_fails_alone(rig):
    table = new_table(rig.server)
    huge = rows([20], value="x" * (70 << 20))
    file = table.file_of_rows(table.schema["fields"], huge, None, lower_bounds=[], upper_bounds=[])
    table.commit([file, *small_files(table, 1)])
    rig.install(f"#!/bin/sh\nexec {real_worker()} --memory-bytes={64 << 20}\n")
    rig.compaction_changes_nothing(table, "ran out of memory at its limit of 64 MiB")


@pytest.fixture
def idle_worker(make_server, tmp_path):
    """A real worker that waits for its first task, because its firnd is stopped."""
    gate = WorkerGate(tmp_path / "gate")
    server = make_server(environment=gate.environment).start()
    table = new_table(server)
    table.commit(small_files(table, 2))
    gate.close()
    request = TableAdmin(server).start("compact", table.full_name)
    wait_for(gate.starts)
    (pid,) = workers(server)
    assert pathlib.Path(f"/proc/{pid}/environ").read_bytes() == b"JE_ARROW_MALLOC_CONF=background_thread:false\0"
    server.process.send_signal(signal.SIGSTOP)
    wait_for(lambda: status_of(server.process.pid)[0] == "T")
    gate.open()
    wait_for(lambda: is_confined(pid))
    return server, table, request, pid


def is_confined(pid):
    limits = pathlib.Path(f"/proc/{pid}/limits").read_text().splitlines()
    is_limited = any(line.startswith("Max data size") and "unlimited" not in line for line in limits)
    return is_limited and status_of(pid)[0] == "S"


def test_a_worker_is_confined_and_its_death_costs_one_task(idle_worker):
    server, table, request, pid = idle_worker
    assert sorted(os.listdir(f"/proc/{pid}/fd")) == ["0", "1", "2", "3"]
    assert pathlib.Path(f"/proc/{pid}/oom_score_adj").read_text() == "1000\n"
    assert os.getpriority(os.PRIO_PROCESS, pid) >= 10
    os.kill(pid, signal.SIGKILL)
    server.process.send_signal(signal.SIGCONT)
    TableAdmin(server).wait(request)
    assert "The table worker was killed" in server.log_text()
    TableAdmin(server).compact(table.full_name)
    assert len(table.files()) == 1 and ids(table) == list(range(20))
    assert sum("/data/" in key for key in stored(server, table)[1]) == 3


@pytest.mark.parametrize("ending", ["stop", "kill"])
def test_a_stopped_worker_ends_with_its_server(idle_worker, ending):
    server, *_, pid = idle_worker
    os.kill(pid, signal.SIGSTOP)
    server.process.send_signal(signal.SIGCONT)
    if ending == "stop":
        assert server.stop() == 0
    else:
        server.kill()
    wait_for(lambda: status_of(pid)[:1] in ([], ["Z"]))


def bitmap(*values, key=0):
    """A 64-bit Roaring bitmap with one array container, in the order given."""
    return struct.pack(f"<QiIIHHI{len(values)}H", 1, key, 12346, 1, 0, len(values) - 1, 16, *values)


def framed(content, magic=VECTOR_MAGIC):
    return struct.pack(">I", len(content) + 4) + magic + content + struct.pack(">I", zlib.crc32(magic + content))


def commit_vector(table, blob, **fields):
    place = {"referenced_data_file": table.files()[0].path, "content_offset": 4, "content_size_in_bytes": len(blob)}
    file = table.raw_file(b"PFA1" + blob, 2, content=POSITION_DELETES, file_format="PUFFIN", **place)
    file.fields |= fields
    table.commit([file])
    return file


GOOD_VECTOR = framed(bitmap(1, 2))
BAD_VECTORS = {
    "checksum": (GOOD_VECTOR[:-5] + b"\1" + GOOD_VECTOR[-4:], {}, "wrong checksum"),
    "magic": (framed(bitmap(1, 2), b"ABCD"), {}, "wrong magic number"),
    "length": (GOOD_VECTOR + b"\0", {}, "wrong length"),
    "truncated bitmap": (framed(bitmap(1, 2)[:-1]), {}, "bitmap is malformed"),
    "unsorted bitmap": (framed(bitmap(2, 1)), {}, "bitmap is malformed"),
    "negative key": (framed(bitmap(1, 2, key=-1)), {}, "bitmap is malformed"),
    "endless bitmaps": (framed(b"\xff" * 8 + bitmap(1, 2)[8:]), {}, "bitmap is malformed"),
    "fewer rows": (framed(bitmap(1)), {}, "another row count"),
    "more rows": (framed(bitmap(1, 2, 3)), {}, "another row count"),
    "past the end": (GOOD_VECTOR, {"content_offset": 1 << 20}, "outside the file"),
    "oversized": (GOOD_VECTOR, {"content_size_in_bytes": 1 << 30}, "larger than 64 MiB"),
}


def test_the_handmade_vector_is_valid(rig):
    table = rig.table(3)
    commit_vector(table, GOOD_VECTOR)
    assert rig.admin.compact(table.full_name)["outcome"] == "changed"
    assert ids(table) == [0, *range(3, 20)] and table.files(POSITION_DELETES) == []


@pytest.mark.parametrize("fault", BAD_VECTORS)
def test_a_bad_deletion_vector_gives_a_reason(rig, fault):
    blob, fields, reason = BAD_VECTORS[fault]
    table = rig.table(3)
    commit_vector(table, blob, **fields)
    rig.compaction_changes_nothing(table, reason)


def positions(path, values, kind="int64"):
    return parquet_bytes(pyarrow.table({"file_path": [path] * len(values), "pos": pyarrow.array(values, kind)}))


BAD_DELETE_FILES = {
    "garbage": (lambda path: b"x" * 100, {}, "cannot be read"),
    "oversized footer": (lambda path: positions(path, [1])[:-8] + b"\xff\xff\xff\x7fPAR1", {}, "cannot be read"),
    "damaged page": (lambda path: b"PAR1" + b"\xff" * 30 + positions(path, [1])[34:], {}, "cannot be read"),
    "no position": (lambda path: parquet_bytes(pyarrow.table({"file_path": [path]})), {}, "no column pos"),
    "wrong type": (lambda path: positions(path, [1], "int32"), {}, "wrong type"),
    "null": (lambda path: positions(path, [1, None]), {}, "null path or position"),
    "negative": (lambda path: positions(path, [-1]), {}, "negative position"),
    "wrong size": (lambda path: positions(path, [1]), {"file_size_in_bytes": 1 << 40}, "its manifest says"),
    "orc": (lambda path: b"ORC", {"file_format": "ORC"}, "Parquet"),
    "encrypted": (lambda path: positions(path, [1]), {"key_metadata": b"key"}, "encrypted"),
}


@pytest.mark.parametrize("fault", BAD_DELETE_FILES)
@pytest.mark.parametrize("scope", ["file", "partition"])
def test_a_bad_position_delete_file_gives_a_reason(rig, fault, scope):
    make, fields, reason = BAD_DELETE_FILES[fault]
    table = rig.table()
    path = table.files()[0].path
    fields = fields | ({"referenced_data_file": path} if scope == "file" else {})
    table.commit([table.raw_file(make(path), 1, content=POSITION_DELETES, **fields)])
    rig.compaction_changes_nothing(table, reason)
