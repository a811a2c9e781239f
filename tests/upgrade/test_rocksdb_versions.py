"""Drives move both ways among the previous release, the source build and the build under test.

The release's programs bring another RocksDB than the system's. In each turn, one build rewrites the tables and blob
files of the build before it, and leaves the output of its own flushes and compactions to the next.
"""

import concurrent.futures
import itertools
import re

import pytest

from harness.packing import reconciliation
from harness.releases import MatchingFirn
from harness.server import find_binary
from harness.sites import eventually
from upgrade.test_drives_0_2_0 import restore

BUCKET = "turns"
SIZES = [100, 2_000, 16_000, 20_000]  # In a table, in a blob file (two sizes), and in segments with index rows.
KEYS_PER_ROUND = 32
ROUNDS_MAX = 60  # A stop flushes. The metadata compacts after 4 flushes, and an index after 8.
# Each build follows each other one once.
ROUTES = {2: [0, 1, 0], 3: [0, 1, 2, 0, 2, 1, 0]}


class Store:
    """A server, and the bodies that it must have."""

    def __init__(self, server, rng):
        self.server, self.rng = server, rng
        self.bodies, self.rounds = {}, itertools.count()

    def request_all(self, send, keys):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            return list(pool.map(lambda key: send(self.server.wire(), f"/{BUCKET}/{key}", key), keys))

    def write_round(self):
        """Adds, replaces and deletes keys all over the range, so that a compaction must merge the tables."""
        number = next(self.rounds)
        old = self.rng.sample(sorted(self.bodies), min(len(self.bodies), KEYS_PER_ROUND // 2))
        deleted, replaced = old[::2], old[1::2]
        keys = [f"{index:03}/round-{number}" for index in range(KEYS_PER_ROUND)] + replaced
        self.bodies |= {key: self.rng.randbytes(size) for key, size in zip(keys, itertools.cycle(SIZES))}
        statuses = self.request_all(lambda wire, path, key: wire.put(path, body=self.bodies[key]).status, keys)
        assert set(statuses) == {200}
        assert set(self.request_all(lambda wire, path, _: wire.delete(path).status, deleted)) <= {204}
        for key in deleted:
            del self.bodies[key]

    def check(self):
        pages = self.server.client().get_paginator("list_objects_v2").paginate(Bucket=BUCKET)
        assert [row["Key"] for page in pages for row in page.get("Contents", [])] == sorted(self.bodies)
        wrong = self.request_all(lambda wire, path, key: wire.get(path).body != self.bodies[key] and key, self.bodies)
        assert not any(wrong), sorted(filter(None, wrong))
        for job in ("fsck", "verify"):
            found = self.server.run_job(job)
            assert found["problems"] == 0, found
        assert {drive["state"] for drive in self.server.status()["drives"]} == {"in"}

    def files(self):
        """The names of the RocksDB files, by their database and kind."""
        state = self.server.drives[0] / "meta" / "state"
        kinds = [(state, "*.sst"), (state, "*.blob"), *((drive / "index", "*.sst") for drive in self.server.drives)]
        return {folder / pattern: {path.name for path in folder.glob(pattern)} for folder, pattern in kinds}

    def compact(self, inherited):
        """Writes and restarts until compactions have replaced an inherited file and a new one of each kind."""
        seen, pending = {kind: set() for kind in inherited}, list(inherited)
        for _ in range(ROUNDS_MAX):
            self.write_round()
            assert self.server.stop() == 0
            files = self.files()
            self.server.start()
            for kind in pending:
                seen[kind] |= files[kind] - inherited[kind]
            pending = [kind for kind in pending if seen[kind] <= files[kind]
                       or (inherited[kind] and inherited[kind] <= files[kind])]
            if not pending:
                return
        raise AssertionError(f"not compacted: {pending}")

    def index_identities(self):
        """An index that cannot be read is rebuilt from the segments. Only its new identity shows that."""
        return [(drive / "index" / "IDENTITY").read_text() for drive in self.server.drives]

    def rocksdb_version(self):
        newest = max((self.server.drives[0] / "index").glob("OPTIONS-*[0-9]"))
        return re.search(r"rocksdb_version=(\S+)", newest.read_text())[1]


def move_after_stop(server, binary):
    assert server.stop() == 0
    server.binary = binary


def move_after_kill(server, binary):
    server.kill()
    server.binary = binary


def move_by_backup(server, binary):
    backup = server.root / "backup"
    MatchingFirn(server).text("metadata", "backup", backup)
    move_after_stop(server, binary)
    restore([server], backup)
    backup.unlink()


@pytest.mark.parametrize("move", [move_after_stop, move_after_kill, move_by_backup])
def test_the_builds_read_and_compact_each_others_tables(earlier, source_build, make_server, tmp_path, rng, move):
    builds = list(dict.fromkeys(binary.resolve() for binary in (earlier, source_build, find_binary())))
    assert len(builds) > 1, "the previous release is the only build"
    server = make_server(drives=[tmp_path / f"drive{number}" for number in range(3)],
                         flags=["--erasure", "2+1", "--pack-after", "0", "--reclaim-grace", "1"])
    server.binary = builds[0]  # The drives get its feature level.
    server.start().client().create_bucket(Bucket=BUCKET)
    store = Store(server, rng)
    identities, inherited, used = store.index_identities(), store.files(), [store.rocksdb_version()]
    for index in ROUTES[len(builds)][1:]:
        store.compact(inherited)
        store.write_round()  # After kill -9, these are only in the log and the segments.
        move(server, builds[index])
        inherited = store.files()
        assert all(inherited.values()), inherited
        server.start()
        eventually(lambda: reconciliation(server) in (None, "done"), explain=server.log_tail)
        store.check()
        assert store.index_identities() == identities
        used.append(store.rocksdb_version())
    store.compact(inherited)
    store.check()
    assert store.index_identities() == identities
    assert not re.findall(r"(?im)^.*(?:corrupt|damaged|index rebuilt).*$", server.log_text())
    print(f"{len(builds)} builds, {len(store.bodies)} objects, RocksDB {' > '.join(used)}")
